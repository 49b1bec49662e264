"""The lab's command line: `python -m glassraft.lab` in a checkout, and `glassraft lab` once installed.

Each command sets `run`, a function that takes the parsed options and returns the exit status, or None for success.
"""

import argparse
import sys
from collections.abc import Sequence
from typing import Final

from glassraft.cli import exit_codes
from glassraft.errors import GlassraftError
from glassraft.lab.commands import grade_class, new, playground, replay, test
from glassraft.lab.errors import StudentError
from glassraft.util.console import with_console_error_handling
from glassraft.util.secret_hiding import SecretHidingParser
from glassraft.util.suggested_commands import format_command

COMMAND_MODULES: Final = (new, test, replay, playground, grade_class)

STUDENT_ERROR_STATUS: Final = 1


def build_parser() -> argparse.ArgumentParser:
    """Return the parser of all the lab's commands."""
    parser = SecretHidingParser(
        prog=format_command("lab"),
        description="Write your own Raft, test it, and replay its failures. Begin with `new DIRECTORY`.",
    )
    subparsers = parser.add_subparsers(title="commands", metavar="COMMAND")
    for module in COMMAND_MODULES:
        module.add_command(subparsers)
    return parser


@with_console_error_handling
def main(arguments: Sequence[str] | None = None) -> int:
    """Run a command of the lab and return its exit status."""
    parser = build_parser()
    options = parser.parse_args(arguments)
    if "run" not in options:
        parser.print_help()
        return 0
    try:
        status: int | None = options.run(options)
        return status or 0
    except StudentError as error:
        print(error.format_with_frames(), file=sys.stderr)
        return STUDENT_ERROR_STATUS
    except GlassraftError as error:
        print(f"{parser.prog}: {error}", file=sys.stderr)
        return exit_codes.REQUEST_REJECTED
