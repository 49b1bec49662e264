"""The `playground` command, which lets a student deliver each message and fire each timer of their own Raft."""

import argparse
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from glassraft.events.records import Verdict
from glassraft.gui import DisplayMissing
from glassraft.gui.display_options import add_theme_options, theme_from_arguments
from glassraft.lab.commands.edit_warning import warn_after_edit
from glassraft.lab.errors import StudentError
from glassraft.lab.loading import REFERENCE_PATH, Submission, calls_persist, load_file
from glassraft.util import text_file_decoding
from glassraft.util.suggested_commands import format_command

if TYPE_CHECKING:
    from glassraft.playground.playground import Playground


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
    from glassraft.gui.windows.playground import PlaygroundWindow

    submission = load_file(options.file or REFERENCE_PATH)
    script = None if options.script is None else text_file_decoding.read_text(options.script)
    playground = create_playground(submission, options.nodes if script is None else script)
    label = Path(submission.path).name + ("" if calls_persist(submission) else ", persisted automatically")
    try:
        window = PlaygroundWindow(playground, label=label, theme=theme_from_arguments(options))
        warn_after_edit(window, submission.path, submission.source)
        window.run()
    except DisplayMissing as error:
        raise DisplayMissing(f"{error}. {format_command('lab test', submission.path)} needs no display") from None
    finally:
        playground.close()


def create_playground(submission: Submission, start: int | str) -> "Playground":
    """Return a playground that runs a submission. `start` is a number of nodes or the text of a script.

    Like the first stages of the grader, it saves the state of a Raft that does not call `persist` yet.
    """
    from glassraft.lab.adapter import server_class
    from glassraft.playground.playground import Playground, StudentRaft

    server = server_class(submission, persist_automatically=not calls_persist(submission), on_print=_print_with_node)
    arguments = [] if Path(submission.path) == Path(REFERENCE_PATH) else [str(submission.path)]
    raft = StudentRaft(server, partial(_describe_error, submission), arguments)
    return Playground.with_node_count(start, raft) if isinstance(start, int) else Playground.from_script(start, raft)


def _print_with_node(id: int, text: str) -> None:
    print(f"n{id}: {text.rstrip()}", flush=True)


def _describe_error(submission: Submission, error: Exception) -> Verdict | None:
    if not isinstance(error, StudentError) or error.node_id is None:
        return None
    print(error.format_with_frames(), flush=True)
    place = f" in {error.frames[-1].function}" if error.frames else ""
    lines = submission.source.split("\n")
    return Verdict(
        node=error.node_id,
        check="",
        rule=f"Your code failed{place} on n{error.node_id}.",
        section="",
        explanation=error.message,
        file=Path(submission.path).name,
        line=error.line,
        line_text=lines[error.line - 1].strip() if error.line else "",
    )
