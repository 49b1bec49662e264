"""What the processes for jobs know of the program around a worker: they run its file again, under another name.

So tasks may stand in the program itself. What was typed into a notebook or at a prompt they cannot run, and what
stands in no `if __name__ == "__main__":` they do once more. multiprocessing.spawn has the same rules.
"""

import ast
import multiprocessing
import os
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from types import FrameType
from typing import Any, Final

from glassraft.errors import BadArgument, NoJob
from glassraft.tasks.current import current_job
from glassraft.tasks.registry import Task, modules_of
from glassraft.tasks.source_location import PROGRAM

_AGAIN: Final = (
    "each process for jobs runs {file}, too, and would start a worker{where}: put that below "
    '`if __name__ == "__main__":`, or run jobs in threads, Worker(queue, executor="threads")'
)


_is_for_jobs = False


def serve_jobs() -> None:
    """This process was started for the jobs of a worker elsewhere."""
    global _is_for_jobs
    _is_for_jobs = True


def is_started_again() -> bool:
    """Whether a worker that is made now is that of a module which starts one as it is imported, here for jobs."""
    if _runs_the_program():
        frame: FrameType | None = sys._getframe()
        while frame is not None and frame.f_code.co_name != "<module>":
            frame = frame.f_back
        return frame is not None and frame.f_globals.get("__name__") not in PROGRAM
    try:
        return _is_for_jobs and not current_job()  # a task may have a worker of its own
    except NoJob:
        return True


def known_here_alone(known: Iterable[Task[..., Any]]) -> set[str]:
    """The names of those tasks that no other process can have."""
    file = _run_again()
    return {task.name for task in known if _is_of_program(task) and (file is None or _is_typed(task))}


def changed_file(known: Iterable[Task[..., Any]], since: float) -> str:
    """The name of a file with tasks that was written since then, so that there may be more by now; "" without one."""
    for module in (*modules_of(known), "__main__"):
        file: str | None = getattr(sys.modules.get(module), "__file__", None)
        with suppress(OSError):
            if file and os.path.getmtime(file) > since:
                return os.path.basename(file)
    return ""


def _is_of_program(task: Task[..., Any]) -> bool:
    if not task.place.is_of_program:
        return False
    function = task.function
    return getattr(function, "__module__", "") in PROGRAM or "<locals>" in getattr(
        function, "__qualname__", ""
    )


def _is_typed(task: Task[..., Any]) -> bool:
    """At a prompt that a program's file has led to."""
    return hasattr(sys, "ps1") and not os.path.exists(task.place.file)


def _run_again() -> Path | None:
    """The program's file; None where there is none, or where it is a package's or a folder's __main__.py."""
    main = sys.modules["__main__"]
    name = getattr(getattr(main, "__spec__", None), "name", "")
    file = getattr(main, "__file__", None)
    if file is None or name.rpartition(".")[2] == "__main__" or Path(file).stem == "ipython":
        return None
    return Path(file)


def check_main_guard() -> None:
    """Raises BadArgument where a process for jobs would come to the line that is being run now, and start a worker.

    An `if` around that line is taken for the guard, whatever it asks.
    """
    file = _run_again()
    frame: FrameType | None = sys._getframe()
    while frame is not None and not _is_the_program(frame):
        frame = frame.f_back
    if file is None or frame is None or not file.is_file():
        return
    line = frame.f_lineno
    ifs = [each for each in ast.walk(ast.parse(file.read_bytes())) if isinstance(each, ast.If)]
    if not any(each.lineno <= line <= (each.end_lineno or line) for each in ifs):
        raise BadArgument(_AGAIN.format(file=file.name, where=f" at line {line}"))


def end_if_run_again() -> None:
    """Ends this process where it was started for jobs, and the program's file starts a worker in it after all."""
    if _runs_the_program():
        print(_AGAIN.format(file="the program's file", where=""), file=sys.stderr, flush=True)
        os._exit(1)


def _runs_the_program() -> bool:
    """Whether this process was started for functions of the program, and runs its file first."""
    return getattr(multiprocessing.current_process(), "_inheriting", False)


def _is_the_program(frame: FrameType) -> bool:
    return frame.f_code.co_name == "<module>" and frame.f_globals.get("__name__") == "__main__"
