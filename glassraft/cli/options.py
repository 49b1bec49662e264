"""What the commands' arguments share: how one is added, which cluster is meant, times.

Next: submitting.py and its neighbours, which add their commands here.

Whole numbers and sizes such as 20GiB, as they are typed.
"""

import argparse
import os
import re
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NoReturn

from glassraft.cli import exit_codes
from glassraft.client.addresses import CLUSTER_VARIABLE, cluster_named, named_here
from glassraft.client.client import JobQueue
from glassraft.errors import BadArgument
from glassraft.jobqueue import times
from glassraft.util.console import command_line

SESSION_TTL_S: Final = 600
PATIENCE_S: Final = 15.0

Run = Callable[[argparse.Namespace], int | None]
"""Returns the exit status, if that is not 0."""


_NO_OPTION: Final = "\0"
"""Marks what stands behind `--` while options are looked for; no argument of a program can have it."""


class OneLineParser(argparse.ArgumentParser):
    """Says what is wrong in one line, as every error is said, and where the rest can be read.

    Options stand before, behind and between the arguments.
    """

    _is_mixing = False

    def parse_known_args(self, args: Any = None, namespace: Any = None) -> Any:
        """Both kinds by themselves, since argparse takes all arguments that can be empty at the first of them."""
        commands = [each for each in self._get_positional_actions() if each.nargs == argparse.PARSER]
        given = list(sys.argv[1:] if args is None else args)
        for each in commands:
            self._refuse_early(given, dict(each.choices or {}))
        if self._is_mixing or commands:
            return super().parse_known_args(args, namespace)
        if "--" in given:
            end = given.index("--")
            given[end:] = [_NO_OPTION + text for text in given[end + 1 :]]
        self._is_mixing = True
        try:
            found, others = self.parse_known_intermixed_args(given, namespace)
        finally:
            self._is_mixing = False
        for name, value in vars(found).items():
            setattr(found, name, _as_typed(value))
        return found, _as_typed(others)

    def parse_args(self, args: Any = None, namespace: Any = None) -> Any:
        """What is left over is said by the command that does not take it, whose --help shows what it takes."""
        found, left = self.parse_known_args(args, namespace)
        if left:
            named = next((text for text in left if text.endswith(".py")), "")
            hint = (
                f"; tasks are named with {command_line('--tasks', named)}"
                if named and "tasks" in found
                else ""
            )
            getattr(found, "command", self).error(f"unrecognized arguments: {' '.join(left)}{hint}")
        return found

    def _refuse_early(self, given: Sequence[str], commands: Mapping[str, argparse.ArgumentParser]) -> None:
        """An option of a command that stands before it: argparse would take the option's value for the command."""
        values = 0
        for text in given:
            name, has_value, _ = text.partition("=")
            if values:
                values -= 1
            elif not text.startswith("-") or text == "--":
                return
            elif known := [
                each for option, each in self._option_string_actions.items() if option.startswith(name)
            ]:
                values = 1 if known[0].nargs is None and not has_value else 0
            else:
                named = [each for each in given if each in commands] or commands
                takes = [each for each in named if name in commands[each]._option_string_actions]
                if takes:
                    command = takes[0] if len(takes) == 1 else "COMMAND"
                    self.error(f"{name} belongs behind the command: {self.prog} {command} {name} ...")
                return

    def error(self, message: str) -> NoReturn:
        """End with the status of what is refused."""
        print(f"{self.prog}: {message}; {self.prog} --help shows what it takes", file=sys.stderr)
        sys.exit(exit_codes.REFUSED)


def _as_typed(value: Any) -> Any:
    if isinstance(value, list):
        return [_as_typed(each) for each in value]
    return value.removeprefix(_NO_OPTION) if isinstance(value, str) else value


class Commands:
    """Where a group of commands adds its own; every one gets the options that all have."""

    def __init__(self, subparsers: Any, everywhere: argparse.ArgumentParser) -> None:
        self._subparsers = subparsers
        self._everywhere = everywhere

    def add(self, name: str, run: Run, about: str) -> argparse.ArgumentParser:
        """One command, and the function that runs it: it is given the arguments."""
        made: argparse.ArgumentParser = self._subparsers.add_parser(
            name,
            parents=[self._everywhere],
            help=about,
            description=about[0].upper() + about[1:] + ".",
            epilog=exit_codes.TEXT,
            formatter_class=argparse.RawDescriptionHelpFormatter,
        )
        made.set_defaults(run=run, command=made)
        return made

    def group(self, name: str, run: Run, about: str) -> "Commands":
        """A command that has commands of its own; `run` is what it does without one."""
        made = self.add(name, run, about)
        return Commands(made.add_subparsers(metavar="COMMAND", title="commands"), self._everywhere)


def everywhere(**defaults: Any) -> argparse.ArgumentParser:
    """The options that every command takes. Given before and after the command's name, the later counts."""
    parser = argparse.ArgumentParser(add_help=False, **defaults)
    parser.add_argument(
        "--cluster",
        "--config",
        metavar="FILE|HOST:PORT,...",
        help=f"the cluster's config.json, or any of its nodes' addresses ({CLUSTER_VARIABLE})",
    )
    parser.add_argument("--json", action="store_true", help="answer in JSON, for programs")
    parser.add_argument("--patience", type=seconds, metavar="S", help="how long to look for a leader (15 s)")
    return parser


def queue_of(options: argparse.Namespace) -> JobQueue:
    """The queue of the cluster that is meant. Raises ConfigError or BadArgument where there is none."""
    patience_s = PATIENCE_S if options.patience is None else options.patience
    return JobQueue(cluster_of(options), timeout_s=patience_s, session_ttl_s=SESSION_TTL_S)


def cluster_of(options: argparse.Namespace) -> str | Path:
    """Its config.json or its nodes' addresses: as said, or as the environment says, or this checkout's."""
    return options.cluster or named_here()


def config_of(options: argparse.Namespace) -> Path | None:
    """The config.json that is meant; None where addresses are."""
    found = cluster_named(os.fspath(cluster_of(options)))
    return found if isinstance(found, Path) else None


# Values


def seconds(text: str) -> float:
    """A time such as 90, 1.5s, 10m, 1h30m or 7d, in seconds, as an argument."""
    return _argument(times.seconds, text)


def instant(text: str) -> float:
    """A moment to come such as 2026-12-24T18:00, local unless it has an offset, as an argument."""
    return _argument(lambda text: times.to_come(times.instant(text)), text)


def _argument(read: Callable[[str], float], text: str) -> float:
    """What argparse takes: it names the option where the value is refused."""
    try:
        return read(text)
    except BadArgument as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def given(options: argparse.Namespace, names: Sequence[str]) -> dict[str, Any]:
    """Those of the options that were given."""
    return {name: getattr(options, name) for name in names if getattr(options, name) is not None}


# Arguments that several commands take


def add_ids(made: argparse.ArgumentParser) -> None:
    """Jobs' ids, one at least."""
    made.add_argument("ids", nargs="+", metavar="ID")


def add_within(made: argparse.ArgumentParser) -> None:
    """For commands that wait."""
    made.add_argument("--within", type=seconds, metavar="S", help="wait no longer than this (for ever)")


def add_stale(made: argparse.ArgumentParser) -> None:
    """For commands that read."""
    made.add_argument("--stale", action="store_true", help="take any node's word, also without a quorum")


def is_stale(options: argparse.Namespace) -> bool:
    """Whether any node may answer: where a group's command is left out, nobody can say so."""
    return getattr(options, "stale", False)


_UNITS: Final = {"": 1, "b": 1, "kib": 1024, "mib": 1024**2, "gib": 1024**3, "tib": 1024**4}
_SIZE: Final = re.compile(r"(\d+(?:\.\d+)?)\s*([a-z]*)")


def whole_number(name: str, text: str, *, is_size: bool) -> int:
    """A whole number, or, where `is_size`, bytes such as 20GiB. Raises BadArgument."""
    match = _SIZE.fullmatch(text.strip().lower())
    units = _UNITS if is_size else {"": 1}
    if match is None or match[2] not in units:
        known = ", or with KiB, MiB, GiB or TiB" if is_size else ""
        raise BadArgument(f"{name} takes a whole number{known}, not {text!r}")
    return round(float(match[1]) * units[match[2]])


def size(text: str) -> int:
    """Bytes, as an argument: argparse names the option where it is refused."""
    try:
        return whole_number("it", text, is_size=True)
    except BadArgument as error:
        raise argparse.ArgumentTypeError(str(error)) from None
