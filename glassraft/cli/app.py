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
    cluster,
    completion,
    doctor,
    init,
    inspect_data,
    inspect_jobs,
    launch_programs,
    logs,
    manage_jobs,
    monitor_and_export,
    queues,
    run_worker,
    schedules,
    submit,
    web,
    workers,
)
from glassraft.cli.commands.launch_programs import dispatch_to_node_or_gui_script
from glassraft.cli.options import CommandRegistry, OneLineErrorParser, build_global_parser
from glassraft.errors import GlassraftError
from glassraft.jobqueue.wording import reword_stored_message
from glassraft.util import console
from glassraft.util.build_id import compute_build_id
from glassraft.worker.signals import has_leftover_threads_or_processes, schedule_forced_exit

COMMAND_MODULES: Final = (
    init,
    submit,
    inspect_jobs,
    monitor_and_export,
    web,
    workers,
    manage_jobs,
    batches,
    queues,
    schedules,
    cluster,
    backup,
    run_worker,
    auth,
    doctor,
    inspect_data,
    logs,
    launch_programs,
    completion,
)


class VersionAction(argparse.Action):
    """A `--version` action that computes the build ID only when the option is used."""

    def __call__(self, parser: argparse.ArgumentParser, *_: object) -> None:
        print(f"glassraft {glassraft.__version__}, build {compute_build_id()}")
        parser.exit()


@console.with_console_error_handling
def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command that the command line names, and return its exit status.

    Args:
        arguments: The command-line arguments, or None to use `sys.argv`.
    """
    status = _parse_and_run_subcommand(arguments)
    # A caller that passes arguments may want to keep running.
    if arguments is None and has_leftover_threads_or_processes():
        schedule_forced_exit(status)
    return status


def _parse_and_run_subcommand(arguments: Sequence[str] | None) -> int:
    try:
        dispatch_to_node_or_gui_script(sys.argv[1:] if arguments is None else arguments)
        options = build_parser().parse_args(arguments)
        status: int | None = options.run(options)
        return status or 0
    except KeyboardInterrupt:
        return exit_codes.INTERRUPTED
    except GlassraftError as error:
        message = reword_stored_message(console.shorten_message(str(error)))
        print(console.escape_to_single_line(f"{Path(sys.argv[0]).name}: {message}"), file=sys.stderr)
        return exit_codes.exit_status_for_error(error)


def build_parser() -> argparse.ArgumentParser:
    root = OneLineErrorParser(
        description="Submit, inspect and run jobs on a Glassraft cluster.",
        epilog=exit_codes.HELP_EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        parents=[build_global_parser()],
    )
    root.add_argument("--version", action=VersionAction, nargs=0, help="show the version and build ID, and exit")
    commands = CommandRegistry(root.add_subparsers(metavar="COMMAND", required=True))
    for module in COMMAND_MODULES:
        module.add_commands(commands)
    root.set_defaults(parser=build_parser)  # used by the `completion` command
    return root
