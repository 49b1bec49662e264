"""The `playground` command, which lets a student deliver each message and fire each timer of their own Raft."""

import argparse
from pathlib import Path

from glassraft.gui import DisplayMissing
from glassraft.gui.display_options import add_theme_options, theme_from_arguments
from glassraft.lab.commands.edit_warning import warn_after_edit
from glassraft.lab.loading import REFERENCE_PATH, load_file
from glassraft.util import text_file_decoding
from glassraft.util.suggested_commands import format_command


def add_command(subparsers: "argparse._SubParsersAction[argparse.ArgumentParser]") -> None:
    parser = subparsers.add_parser(
        "playground",
        help="deliver the messages and fire the timers of your Raft by clicking",
        description="Run your Raft in the playground, where you deliver each message and can undo every step.",
    )
    parser.add_argument("file", type=Path, nargs="?", metavar="FILE", help="your Raft (default: the reference)")
    start = parser.add_mutually_exclusive_group()
    start.add_argument("--nodes", type=int, default=3, metavar="N", help="the number of nodes, 3 to 7 (default: 3)")
    start.add_argument("--script", type=Path, help="continue from a script that you saved in the playground")
    add_theme_options(parser)
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> None:
    """Show the playground until its window is closed."""
    from glassraft.lab.playground_window import FilePlaygroundWindow
    from glassraft.lab.student_playground import create_playground

    submission = load_file(options.file or REFERENCE_PATH)
    script = None if options.script is None else text_file_decoding.read_text(options.script)
    playground = create_playground(submission, options.nodes if script is None else script)
    try:
        window = FilePlaygroundWindow(playground, submission, theme_from_arguments(options))
        warn_after_edit(window, submission.path, lambda: window.submission.source, "Press Enter to run the new code.")
        window.run()
    except DisplayMissing as error:
        raise DisplayMissing(f"{error}. {format_command('lab test', submission.path)} needs no display") from None
    finally:
        playground.close()
