"""Signal handling and process exit for applications that run a worker."""

import multiprocessing
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from types import FrameType
from typing import Any, Final

from glassraft.util.hangup import hangup

SIGNALS = (signal.SIGTERM, signal.SIGINT)

LEFT_BEHIND_S: Final = 2.0
"""Seconds that an exiting worker process waits for threads and processes left behind by its tasks."""

_handled: Final[dict[int, tuple[object, Any]]] = {}
"""The worker's handler and the previous handler, by signal number."""


def handle(number: int, handler: Callable[[int, FrameType | None], object]) -> Any:
    """Install a signal handler for this process only, and return the previous one. Main thread only.

    Processes that a task forks get the previous handler back. This matters because `multiprocessing.Pool`, for
    example, stops its processes with SIGTERM.
    """
    before = signal.signal(number, handler)
    _handled[number] = (handler, before)
    return before


def _or_default(handler: Any) -> Any:
    # None means that the handler was not installed by Python
    return signal.SIG_DFL if handler is None else handler


if sys.platform != "win32":
    _forking: Final = threading.local()

    def _hold_back() -> None:
        """Block the handled signals during a fork. The child would lose any that arrive before its handlers are
        restored.
        """
        _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, _handled)

    def _let_through() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)

    def _as_before() -> None:
        for number, (handler, before) in _handled.items():
            if signal.getsignal(number) is handler:
                signal.signal(number, _or_default(before))
        _let_through()

    os.register_at_fork(before=_hold_back, after_in_parent=_let_through, after_in_child=_as_before)


@contextmanager
def stopped_by_signals(stop: Callable[[], None]) -> Iterator[None]:
    """Call `stop` in a new thread on each SIGTERM or Ctrl-C within the block. Main thread only.

    SIGHUP calls `stop` only if it is the first signal, because a closing terminal may send two and should not
    cause an immediate stop.
    """
    is_told = False

    def on_signal(number: int, frame: object) -> None:
        nonlocal is_told
        if not is_told or number in SIGNALS:
            is_told = True
            # The signal may have interrupted the main thread while it held a lock that `stop` needs.
            threading.Thread(target=stop, daemon=True).start()

    numbers = (*SIGNALS, *hangup())
    before = [handle(number, on_signal) for number in numbers]
    try:
        yield
    finally:
        for number, handler in zip(numbers, before, strict=True):
            signal.signal(number, _or_default(handler))


def is_left_behind() -> bool:
    """Return True if threads or processes started by tasks or their modules may prevent this process from exiting.

    Daemon threads count too, because Python joins the threads of a pool even if they are daemons.
    """
    return threading.active_count() > 1 or bool(multiprocessing.active_children())


def end_program_soon(status: int = 0) -> None:
    """Force this process to exit with `status` if it is still running after `FORCED_EXIT_DELAY_S`.

    A job in a thread keeps running after its worker has released it, and Python would wait for any pool that the
    job started.
    """

    def end() -> None:
        time.sleep(LEFT_BEHIND_S)
        for process in multiprocessing.active_children():
            process.kill()
        with suppress(OSError, ValueError):
            sys.stdout.flush()
        os._exit(status)

    threading.Thread(target=end, name="end", daemon=True).start()
