"""The child process that runs a student's code for process_grading.py.

It reads one JSON request per line and answers each with one line. The first request is the file to load. If one
call of a handler takes too long, `faulthandler` writes the stack to the same pipe and ends the process. It does so from
a thread of its own that needs no lock, so it also stops code that sleeps, or that loops inside a built-in function.
"""

import faulthandler
import json
import os
import sys
import time
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, Final, TextIO

from glassraft.lab.checks import explain_error, find_check, isolate_from_process, run_check
from glassraft.lab.errors import StudentError
from glassraft.lab.loading import load_source
from glassraft.lab.runs.event_files import write_event_files
from glassraft.lab.verdict import LOAD_CHECK, Failure

WATCHDOG_RESTART_INTERVAL_S: Final = 0.1


class _Watchdog:
    """A timer that writes the stack to a file and ends the process."""

    def __init__(self, timeout_s: float, file: TextIO) -> None:
        self._timeout_s = timeout_s
        self._file = file
        self._next_restart = 0.0

    def restart(self) -> None:
        """Start the timer again, unless it has only just started. Each start creates a thread."""
        if (now := time.monotonic()) >= self._next_restart:
            self._next_restart = now + WATCHDOG_RESTART_INTERVAL_S
            faulthandler.dump_traceback_later(self._timeout_s + WATCHDOG_RESTART_INTERVAL_S, exit=True, file=self._file)

    def cancel(self) -> None:
        faulthandler.cancel_dump_traceback_later()
        self._next_restart = 0.0


def main() -> None:
    requests, answers = _take_standard_streams()
    setup = json.loads(requests.readline())
    _limit_resources(setup["memory_limit"], setup["file_size_limit"])
    faulthandler.enable(answers)
    vars(os).update(fork=_refuse_to_fork, forkpty=_refuse_to_fork)
    watchdog = _Watchdog(setup["watchdog_s"], answers)

    def answer(failure: Failure | None) -> None:
        watchdog.cancel()
        print(json.dumps({"failure": failure and asdict(failure)}), file=answers, flush=True)

    watchdog.restart()
    try:
        with isolate_from_process():
            submission = load_source(setup["source"], setup["filename"], on_print=lambda text: None)
    except StudentError as error:
        return answer(explain_error(LOAD_CHECK, error))
    answer(None)
    submission = replace(submission, on_step=watchdog.restart)
    for line in requests:
        request: dict[str, Any] = json.loads(line)
        watchdog.restart()
        failure, history = run_check(submission, find_check(request["check"]), shrink=setup["shrink"])
        if request["directory"] is not None:
            watchdog.cancel()  # Writing a long run takes seconds, and calls no handler.
            write_event_files(history, failure, setup["filename"], Path(request["directory"]))
        answer(failure)
        del history  # It counts towards the memory limit of the next check.


def _take_standard_streams() -> tuple[TextIO, TextIO]:
    """Return the pipes from and to the parent, and leave the student's code only the null device."""
    pipes = open(os.dup(0), encoding="utf-8"), open(os.dup(1), "w", encoding="utf-8")  # noqa: SIM115
    null = os.open(os.devnull, os.O_RDWR)
    os.dup2(null, 0)
    os.dup2(null, 1)
    return pipes


def _refuse_to_fork() -> None:
    """Prevent a fork in a handler, which would double the number of processes at every call."""
    raise OSError("a solution must not start processes, because the lab runs every node itself")


def _limit_resources(memory_bytes: int | None, file_bytes: int | None) -> None:
    """Limit the address space and the size of files. Windows enforces neither limit, and macOS only the second."""
    if sys.platform != "win32":
        import resource

        limits = {resource.RLIMIT_CORE: 0, resource.RLIMIT_AS: memory_bytes, resource.RLIMIT_FSIZE: file_bytes}
        for kind, limit in limits.items():
            if limit is not None:
                with suppress(ValueError, OSError):  # The limit is unsupported, or lower already.
                    resource.setrlimit(kind, (limit, limit))


if __name__ == "__main__":
    main()
