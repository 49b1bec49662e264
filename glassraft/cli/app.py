"""The command line from its first argument to its exit status.

A group of commands is a module with `add_commands`; GROUPS lists them. Every error is one line on
the error output, and has its exit status in statuses.py.
"""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import glassraft
from glassraft.cli import exit_codes
from glassraft.cli.commands import (
    auth,
    backup,
    batches,
    bulk,
    cluster,
    completion,
    doctor,
    inspect_jobs,
    launch,
    manage_jobs,
    queues,
    run_worker,
    schedules,
    submit,
    watch,
    workers,
)
from glassraft.cli.commands.launch import run_program
from glassraft.cli.options import Commands, OneLineParser, everywhere
from glassraft.errors import GlassraftError
from glassraft.util import console
from glassraft.util.build_id import build
from glassraft.worker.signals import end_program_soon, is_left_behind

GROUPS: Final = (
    submit,
    inspect_jobs,
    watch,
    workers,
    manage_jobs,
    bulk,
    batches,
    queues,
    schedules,
    cluster,
    backup,
    run_worker,
    auth,
    doctor,
    launch,
    completion,
)


class ShowVersion(argparse.Action):
    """As argparse's own, but the build is only looked up when it is asked for."""

    def __call__(self, parser: argparse.ArgumentParser, *_: object) -> None:
        """Says it, and ends."""
        print(f"glassraft {glassraft.__version__}, build {build()}")
        parser.exit()


@console.program
def main(arguments: Sequence[str] | None = None) -> int:
    """Runs one command with the tasks that are registered; returns the exit status."""
    status = _run(arguments)
    if arguments is None and is_left_behind():  # else somebody's program goes on afterwards
        end_program_soon(status)
    return status


def _run(arguments: Sequence[str] | None) -> int:
    try:
        run_program(sys.argv[1:] if arguments is None else arguments)
        options = parser().parse_args(arguments)
        status: int | None = options.run(options)
        return status or 0
    except KeyboardInterrupt:
        return exit_codes.INTERRUPTED
    except GlassraftError as error:
        print(console.in_line(f"{Path(sys.argv[0]).name}: {error}"), file=sys.stderr)
        return exit_codes.status_of(error)


def parser() -> argparse.ArgumentParser:
    """All commands with their arguments."""
    made = OneLineParser(
        description="Submit jobs to a Glassraft cluster, see what becomes of them, and run them.",
        epilog=exit_codes.TEXT,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        parents=[everywhere()],
    )
    made.add_argument("--version", action=ShowVersion, nargs=0, help="say which version and build this is")
    # A command's own copies leave alone what was said before its name.
    shared = everywhere(argument_default=argparse.SUPPRESS)
    commands = Commands(made.add_subparsers(metavar="COMMAND", required=True), shared)
    for group in GROUPS:
        group.add_commands(commands)
    made.set_defaults(parser=parser)  # for `completion`, which shows it
    return made
