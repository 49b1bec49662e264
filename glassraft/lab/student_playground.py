"""A playground that runs a student's Raft, and repeats the student's moves after the file has been edited."""

import io
from contextlib import nullcontext, redirect_stdout
from functools import partial
from pathlib import Path

from glassraft.events.records import Verdict
from glassraft.lab.adapter import server_class
from glassraft.lab.errors import StudentError
from glassraft.lab.loading import REFERENCE_PATH, Submission, calls_persist
from glassraft.playground.playground import Playground, StudentRaft


def create_playground(submission: Submission, start: int | str) -> Playground:
    """Return a playground that runs a submission. `start` is a number of nodes or the text of a script.

    Like the first stages of the grader, it saves the state of a Raft that does not call `persist` yet.
    """
    server = server_class(submission, persist_automatically=not calls_persist(submission), on_print=_print_with_node)
    arguments = [] if Path(submission.path) == Path(REFERENCE_PATH) else [str(submission.path)]
    raft = StudentRaft(server, partial(_describe_error, submission), arguments)
    return Playground.with_node_count(start, raft) if isinstance(start, int) else Playground.from_script(start, raft)


def repeat_moves(submission: Submission, earlier: Playground) -> Playground:
    """Return a playground that runs a submission, with the branches and the current step of an earlier one.

    A move that is no longer possible stays in the history as a skipped step, so the next version can make it again.
    Only the steps that lead to the current one print their output.
    """
    playground = create_playground(submission, earlier.root.line)
    copies, current_path = {earlier.root: playground.root}, set(earlier.current.path_from_root)
    try:
        for step in earlier.steps:
            if step.parent is not None:
                playground.current = copies[step.parent]
                with nullcontext() if step in current_path else redirect_stdout(io.StringIO()):
                    playground.run_step(step.line, record_errors=True)
            copies[step] = playground.current
            playground.current.branch_name = step.branch_name
    except Exception:
        playground.close()
        raise
    last_to_redo = earlier.current
    while last_to_redo.children:
        last_to_redo = last_to_redo.children[-1]
    playground.go_to_step(copies[last_to_redo])
    playground.go_to_step(copies[earlier.current])
    return playground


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
