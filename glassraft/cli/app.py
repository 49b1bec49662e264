"""The entry point of the command line, which parses the arguments, runs a command and returns its exit status.

Each module in `COMMAND_MODULES` registers its commands in `add_commands`. An error is printed as one line on
standard error and mapped to an exit status by exit_codes.py.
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
    """A `--version` action that computes the build ID only when the option is used."""

    def __call__(self, parser: argparse.ArgumentParser, *_: object) -> None:
        """Print the version and exit."""
        print(f"glassraft {glassraft.__version__}, build {build()}")
        parser.exit()


@console.program
def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command with the registered tasks, and return its exit status.

    Args:
        arguments: The command-line arguments, or None to use `sys.argv`.
    """
    status = _run(arguments)
    if arguments is None and is_left_behind():  # a caller that passes arguments may want to keep running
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
    """Build the argument parser for all commands."""
    made = OneLineParser(
        description="Submit jobs to a Glassraft cluster, see what becomes of them, and run them.",
        epilog=exit_codes.TEXT,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        parents=[everywhere()],
    )
    made.add_argument("--version", action=ShowVersion, nargs=0, help="say which version and build this is")
    # With SUPPRESS, a command's defaults do not overwrite global options given before the command name.
    shared = everywhere(argument_default=argparse.SUPPRESS)
    commands = Commands(made.add_subparsers(metavar="COMMAND", required=True), shared)
    for group in GROUPS:
        group.add_commands(commands)
    made.set_defaults(parser=parser)  # used by the `completion` command
    return made
