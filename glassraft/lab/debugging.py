"""Running one check in the calling process, so that `breakpoint()` in a student's code can use the terminal.

No watchdog runs, because the student may stay at the prompt. The limit on steps still ends an endless loop.
"""

import ast

from glassraft.lab.checks import Check, run_check
from glassraft.lab.errors import StudentError
from glassraft.lab.grader import follow_plan, make_plan
from glassraft.lab.loading import load_file, read_source
from glassraft.lab.verdict import Failure, Report
from glassraft.util.breakpoints import temporarily_handled_breakpoints


def calls_breakpoint(filename: str) -> bool:
    """Return whether a file names `breakpoint`. Return False if it cannot be parsed, which the grader reports."""
    try:
        tree = ast.parse(read_source(filename))
    except StudentError, SyntaxError, ValueError, RecursionError, MemoryError:
        return False
    return any(isinstance(node, ast.Name) and node.id == "breakpoint" for node in ast.walk(tree))


def debug_check(filename: str, check_id: str) -> Report:
    """Run a check once, stopping at each `breakpoint()`. Quitting pdb skips the rest of them.

    A failing run is not shrunk, because each repetition would stop again.

    Raises:
        BadArgument: The check does not exist.
        StudentError: The file cannot be loaded.
    """
    plan = make_plan((), (), [check_id])
    with temporarily_handled_breakpoints("run the check in the foreground", on_quit=lambda: None):
        submission = load_file(filename)

        def get_failure(check: Check) -> Failure | None:
            failure, _ = run_check(submission, check, shrink=False, is_interactive=True)
            return failure

        *_, report = follow_plan(filename, plan, get_failure, keep_going=False)
    assert isinstance(report, Report)
    return report
