"""Grading a file in child processes, with limits on time and memory. The calling process runs none of its code.

The children run the checks ahead of time, but the results are taken in order, so the number of processes does not
change the report. Nor does a slow machine: the watchdog times single handlers, a check whose process has ended is run
again, and the time limit leaves a stage unfinished instead of failed. The limits are not a security sandbox.
"""

import json
import os
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Final, Self

from glassraft.errors import BadArgument
from glassraft.lab.checks import (
    Check,
    complete_failure,
    explain_error,
    explain_exit,
    explain_timeout,
    explain_unfinished,
    find_check,
)
from glassraft.lab.errors import StudentError
from glassraft.lab.grader import DEFAULT_SEEDS, WATCHDOG_S, Plan, Update, abandon_plan, follow_plan, make_plan
from glassraft.lab.loading import default_stages, read_source
from glassraft.lab.verdict import LOAD_CHECK, STAGES, Failure, Report, failure_from_json

DEFAULT_MEMORY_LIMIT: Final = 1 << 30
MAX_SCRATCH_FILE_BYTES: Final = 16 << 20

_ANSWER_PREFIX: Final = '{"failure": '
_PACKAGE_PARENT: Final = Path(__file__).resolve().parents[2]
_CHILD_PROGRAM: Final = "import sys; sys.path.insert(0, sys.argv[1]); import glassraft.lab.grading_child as m; m.main()"
"""The program of a child. It imports this copy of Glassraft, whatever the working directory contains."""


def grade_file(
    path: str | os.PathLike[str],
    stages: Sequence[str] | None = None,
    seeds: Sequence[int] = DEFAULT_SEEDS,
    *,
    checks: Sequence[str] = (),
    keep_going: bool = False,
    jobs: int = 1,
    time_limit_s: float | None = None,
    memory_limit: int | None = DEFAULT_MEMORY_LIMIT,
    watchdog_s: float = WATCHDOG_S,
    on_update: Callable[[Update], None] = lambda update: None,
    scratch_directory: str | None = None,
    stop: threading.Event | None = None,
) -> Report:
    """Grade a file as `grade` does, and return the report. Whatever is wrong with the file is a failure in it.

    Args:
        path: The student's file.
        stages: The stages to grade, or None for those that `default_stages` returns.
        seeds: The random seeds of each stage.
        checks: The IDs of the checks to run instead of whole stages.
        keep_going: Whether the stages after a failed one are graded too.
        jobs: The number of child processes.
        time_limit_s: The time for the whole file, after which the remaining stages are unfinished.
        memory_limit: The address space of each child in bytes. Only Linux enforces it.
        watchdog_s: The time for one call of a handler.
        on_update: Receives the progress and each result, on the calling thread.
        scratch_directory: The directory in which the children run and create temporary files. `path` is relative to
            it, and the size of the files that the children write is limited.
        stop: An event with which another thread can end the grading, as the time limit would.

    Raises:
        BadArgument: A stage or a check does not exist.
    """
    filename = os.fspath(path)
    try:
        source = read_source(os.path.join(scratch_directory or "", filename))
    except StudentError as error:
        plan = make_plan(stages or STAGES, seeds, checks)
        return _report_load_failure(filename, plan, explain_error(LOAD_CHECK, error), on_update)
    plan = make_plan(default_stages(source) if stages is None else stages, seeds, checks)
    with _ChildPool(filename, source, jobs, time_limit_s, memory_limit, watchdog_s, scratch_directory, stop) as pool:
        if failure := pool.result(LOAD_CHECK):
            return _report_load_failure(filename, plan, failure, on_update)

        def get_failure(check: Check) -> Failure | None:
            if check is plan[check.stage][0]:
                pool.start_only([each.id for each in plan[check.stage]])
            return pool.result(check.id)

        for update in follow_plan(filename, plan, get_failure, keep_going=keep_going):
            if isinstance(update, Report):
                return update
            on_update(update)
    raise AssertionError("the last update is the report")


@contextmanager
def open_check_runner(
    filename: str, scratch_directory: str, time_limit_s: float, memory_limit: int, stop: threading.Event
) -> Iterator[Callable[[str], Failure | None]]:
    """Yield a function that runs the check with a given ID, and returns its failure without shrinking the run.

    The arguments are those of `grade_file`. Raises `StudentError` if the file cannot be read.
    """
    source = read_source(os.path.join(scratch_directory, filename))
    with _ChildPool(
        filename, source, 1, time_limit_s, memory_limit, WATCHDOG_S, scratch_directory, stop, shrink=False
    ) as pool:
        yield pool.result


def record_file(path: str | os.PathLike[str], check_id: str, directory: Path) -> Failure | None:
    """Do what `record` does, in a child process.

    Raises:
        BadArgument: The check does not exist, or the directory cannot be created.
        StudentError: The file cannot be loaded, or failed in a way that leaves no run to record.
    """
    filename, check = os.fspath(path), find_check(check_id)
    source = read_source(filename)
    try:
        directory.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise BadArgument(f"cannot create the directory {directory}: {error.strerror}") from None
    with _ChildPool(filename, source, 1, None, DEFAULT_MEMORY_LIMIT, WATCHDOG_S, record_to=directory) as pool:
        failure = pool.result(LOAD_CHECK) or pool.result(check.id)
    if failure is not None and not failure.replay_command:
        raise StudentError(failure.explanation, failure.line, filename=filename)
    return failure


def _report_load_failure(filename: str, plan: Plan, failure: Failure, on_update: Callable[[Update], None]) -> Report:
    report = abandon_plan(filename, plan, (), failure)
    for stage in report.stages:
        on_update(stage)
    return report


def _kill_group(child: "subprocess.Popen[str]") -> None:
    with suppress(ProcessLookupError, PermissionError):  # macOS raises the latter if only a zombie remains.
        if sys.platform == "win32":
            subprocess.run(["taskkill", "/F", "/T", "/PID", str(child.pid)], capture_output=True)
        else:
            os.killpg(child.pid, signal.SIGKILL)


class _ChildEnded(Exception):
    """A child has ended without an answer. The message is what `faulthandler` wrote, if anything."""


class _ChildPool:
    """Threads that each pass checks to a child process, and replace it if it ends.

    Each child leads a process group, which is killed with it, so the student's code leaves no process behind.
    """

    def __init__(
        self,
        filename: str,
        source: str,
        jobs: int,
        time_limit_s: float | None,
        memory_limit: int | None,
        watchdog_s: float,
        scratch_directory: str | None = None,
        stop: threading.Event | None = None,
        record_to: Path | None = None,
        *,
        shrink: bool = True,
    ) -> None:
        self._filename, self._source, self._record_to = filename, source, record_to
        self._scratch_directory, self._stop = scratch_directory, stop or threading.Event()
        self._setup = {
            "filename": filename,
            "source": source,
            "memory_limit": memory_limit,
            "file_size_limit": MAX_SCRATCH_FILE_BYTES if scratch_directory else None,
            "watchdog_s": watchdog_s,
            "shrink": shrink,
        }
        self._watchdog_s, self._time_limit_s = watchdog_s, time_limit_s
        self._deadline = None if time_limit_s is None else time.monotonic() + time_limit_s
        self._threads = ThreadPoolExecutor(jobs, "grader")
        self._futures: dict[str, Future[Failure | None]] = {}
        self._lock = threading.Lock()
        self._children: list[subprocess.Popen[str]] = []
        self._idle_children: list[subprocess.Popen[str]] = []
        self._is_closed = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._threads.shutdown(wait=False, cancel_futures=True)
        with self._lock:
            self._is_closed = True
            for child in self._children:
                _kill_group(child)
        self._threads.shutdown()
        for child in self._children:
            with suppress(OSError), child:  # This closes the pipes and waits.
                pass

    def start_only(self, check_ids: Sequence[str]) -> None:
        """Start these checks in order, and cancel the others that have not started yet."""
        for future in self._futures.values():
            future.cancel()
        self._futures = {id: self._threads.submit(self._run, id) for id in check_ids}

    def result(self, check_id: str) -> Failure | None:
        """Wait for a check, which is started if necessary, and return its failure."""
        if check_id not in self._futures:
            self.start_only([check_id])
        future = self._futures[check_id]
        while not self._stop.is_set() and (self._deadline is None or time.monotonic() < self._deadline):
            with suppress(TimeoutError):
                return future.result(timeout=0.2)  # On Windows, Ctrl-C cannot interrupt a wait.
        reason = f"Grading reached its time limit of {self._time_limit_s:g} s at {check_id}."
        return self._complete(explain_unfinished(reason))

    def _run(self, check_id: str) -> Failure | None:
        # The system may have suspended or killed the child. If the student's code ended it, that happens again.
        with suppress(_ChildEnded):
            return self._run_once(check_id)
        try:
            return self._run_once(check_id)
        except _ChildEnded as ended:
            return self._complete(self._explain_exit(check_id, str(ended)))

    def _run_once(self, check_id: str) -> Failure | None:
        with self._lock:
            if self._is_closed:
                return None
            is_new = not self._idle_children
            child = self._start_child() if is_new else self._idle_children.pop()
        failure = self._ask(child, self._setup) if is_new else None
        if failure is not None:
            return self._complete(replace(failure, check=check_id))
        if check_id != LOAD_CHECK:
            failure = self._ask(child, {"check": check_id, "directory": self._record_to and str(self._record_to)})
        self._idle_children.append(child)
        return failure and self._complete(failure)

    def _start_child(self) -> "subprocess.Popen[str]":
        environment = {**os.environ, "PYTHONHASHSEED": "0"}  # The hash seed fixes the order of sets of strings.
        if self._scratch_directory:
            environment |= dict.fromkeys(("TMPDIR", "TEMP", "TMP"), self._scratch_directory)
        child = subprocess.Popen(
            [sys.executable, "-P", "-c", _CHILD_PROGRAM, str(_PACKAGE_PARENT)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            cwd=self._scratch_directory,
            env=environment,
            start_new_session=True,
            encoding="utf-8",
            errors="replace",
        )
        self._children.append(child)
        return child

    def _ask(self, child: "subprocess.Popen[str]", request: object) -> Failure | None:
        assert child.stdin is not None
        assert child.stdout is not None
        with suppress(OSError):
            print(json.dumps(request), file=child.stdin, flush=True)
        line = child.stdout.readline()
        if line.startswith(_ANSWER_PREFIX) and line.endswith("\n"):
            failure = json.loads(line)["failure"]
            return failure and failure_from_json(failure)
        # Only `__exit__` waits for a child. Until then, no other process can get the ID of its group.
        raise _ChildEnded(line + child.stdout.read())

    def _explain_exit(self, check_id: str, stack: str) -> Failure:
        """Return the failure for a child that has ended, with the student's line if `stack` has one."""
        escaped = self._filename.encode("ascii", "backslashreplace").decode()
        found = re.search(rf'File "{re.escape(escaped)}", line (\d+)', stack)
        failure = explain_timeout(check_id, self._watchdog_s) if stack.startswith("Timeout") else explain_exit(check_id)
        return replace(failure, line=int(found[1]) if found else None)

    def _complete(self, failure: Failure) -> Failure:
        """Complete a failure here, because only this process knows by which command it was started."""
        return complete_failure(failure, self._filename, self._source, can_replay=bool(failure.replay_command))
