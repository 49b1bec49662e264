"""Argument parsing shared by all commands: the parser class, global options, cluster selection and value types."""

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
"""A function that runs a command and returns its exit status, or None for 0."""


_NO_OPTION: Final = "\0"
"""A prefix that hides the arguments after `--` from option parsing. No real argument can contain it."""


class OneLineParser(argparse.ArgumentParser):
    """An argument parser that reports errors in one line and allows options between positional arguments."""

    _is_mixing = False

    def parse_known_args(self, args: Any = None, namespace: Any = None) -> Any:
        """Parse options and positionals separately. Otherwise argparse fills all optional positionals too early."""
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
        """Parse the arguments, reporting unrecognised ones through the subcommand so that the hint names its --help."""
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
        """Reject a command's option that precedes the command. Otherwise argparse reads its value as the command."""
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
        """Print a one-line error and exit with the status for a rejected request."""
        print(f"{self.prog}: {message}; {self.prog} --help shows what it takes", file=sys.stderr)
        sys.exit(exit_codes.REFUSED)


def _as_typed(value: Any) -> Any:
    if isinstance(value, list):
        return [_as_typed(each) for each in value]
    return value.removeprefix(_NO_OPTION) if isinstance(value, str) else value


class Commands:
    """A builder for subcommands, which adds the global options to each."""

    def __init__(self, subparsers: Any, everywhere: argparse.ArgumentParser) -> None:
        self._subparsers = subparsers
        self._everywhere = everywhere

    def add(self, name: str, run: Run, about: str) -> argparse.ArgumentParser:
        """Add a command that calls `handler` with the parsed arguments, and return the command's parser."""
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
        """Add a command with subcommands. `handler` runs if no subcommand is given."""
        made = self.add(name, run, about)
        return Commands(made.add_subparsers(metavar="COMMAND", title="commands"), self._everywhere)


def everywhere(**defaults: Any) -> argparse.ArgumentParser:
    """Build a parser for the options that all commands accept. If an option is repeated, the last one wins."""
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
    """Return a client for the selected cluster. Raise `ConfigError` or `BadArgument` if there is none."""
    patience_s = PATIENCE_S if options.patience is None else options.patience
    return JobQueue(cluster_of(options), timeout_s=patience_s, session_ttl_s=SESSION_TTL_S)


def cluster_of(options: argparse.Namespace) -> str | Path:
    """Return the config path or node addresses from --cluster, the environment or the checkout, in that order."""
    return options.cluster or named_here()


def config_of(options: argparse.Namespace) -> Path | None:
    """Return the path of the selected cluster's config.json, or None if the cluster is given by addresses."""
    found = cluster_named(os.fspath(cluster_of(options)))
    return found if isinstance(found, Path) else None


# Argument types


def seconds(text: str) -> float:
    """Parse a duration argument such as 90, 1.5s, 10m, 1h30m or 7d into seconds."""
    return _argument(times.seconds, text)


def instant(text: str) -> float:
    """Parse a future time such as 2026-12-24T18:00 into a Unix timestamp. The default time zone is local."""
    return _argument(lambda text: times.to_come(times.instant(text)), text)


def _argument(read: Callable[[str], float], text: str) -> float:
    """Call `parse`, converting `BadArgument` to `ArgumentTypeError` so that argparse names the option."""
    try:
        return read(text)
    except BadArgument as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def given(options: argparse.Namespace, names: Sequence[str]) -> dict[str, Any]:
    """Return the options among `names` that the user specified."""
    return {name: getattr(options, name) for name in names if getattr(options, name) is not None}


# Arguments shared by several commands


def add_ids(made: argparse.ArgumentParser) -> None:
    """Add a positional argument for one or more job IDs."""
    made.add_argument("ids", nargs="+", metavar="ID")


def add_within(made: argparse.ArgumentParser) -> None:
    """Add --within, the timeout of commands that wait."""
    made.add_argument("--within", type=seconds, metavar="S", help="wait no longer than this (for ever)")


def add_stale(made: argparse.ArgumentParser) -> None:
    """Add --stale, which lets any node serve a read."""
    made.add_argument("--stale", action="store_true", help="take any node's word, also without a quorum")


def is_stale(options: argparse.Namespace) -> bool:
    """Return True if --stale was given. The option does not exist if a group's subcommand is omitted."""
    return getattr(options, "stale", False)


_UNITS: Final = {"": 1, "b": 1, "kib": 1024, "mib": 1024**2, "gib": 1024**3, "tib": 1024**4}
_SIZE: Final = re.compile(r"(\d+(?:\.\d+)?)\s*([a-z]*)")


def whole_number(name: str, text: str, *, is_size: bool) -> int:
    """Parse an integer, or a byte size such as 20GiB if `is_size`. Raise `BadArgument` if it is invalid."""
    match = _SIZE.fullmatch(text.strip().lower())
    units = _UNITS if is_size else {"": 1}
    if match is None or match[2] not in units:
        known = ", or with KiB, MiB, GiB or TiB" if is_size else ""
        raise BadArgument(f"{name} takes a whole number{known}, not {text!r}")
    return round(float(match[1]) * units[match[2]])


def size(text: str) -> int:
    """Parse a size argument such as 500MiB into bytes."""
    try:
        return whole_number("it", text, is_size=True)
    except BadArgument as error:
        raise argparse.ArgumentTypeError(str(error)) from None
