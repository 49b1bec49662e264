"""How a program around a worker has it stopped: by signals. hangup.py has it end with its parent."""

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
"""How long a program that runs nothing but a worker waits, once that has ended, for what its tasks left behind."""

_handled: Final[dict[int, tuple[object, Any]]] = {}
"""What a worker has installed for a signal, and what was there before."""


def handle(number: int, handler: Callable[[int, FrameType | None], object]) -> Any:
    """Installs a handler for this process alone, and returns the one before. For the main thread alone.

    What a task forks off has the one before: a multiprocessing.Pool, for one, ends its processes by SIGTERM.
    """
    before = signal.signal(number, handler)
    _handled[number] = (handler, before)
    return before


def _or_default(handler: Any) -> Any:
    return signal.SIG_DFL if handler is None else handler  # None: not set by Python


if sys.platform != "win32":
    _forking: Final = threading.local()

    def _hold_back() -> None:
        """What comes before the new process has the right handlers would be lost in it."""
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
    """Inside, SIGTERM and Ctrl-C call `stop`, on a thread of its own. For the main thread alone.

    So does a closed terminal, where nothing was called before: it may send two signals, and is in no hurry.
    """
    is_told = False

    def on_signal(number: int, frame: object) -> None:
        nonlocal is_told
        if not is_told or number in SIGNALS:
            is_told = True
            # The signal may have come while the main thread held the very lock.
            threading.Thread(target=stop, daemon=True).start()

    numbers = (*SIGNALS, *hangup())
    before = [handle(number, on_signal) for number in numbers]
    try:
        yield
    finally:
        for number, handler in zip(numbers, before, strict=True):
            signal.signal(number, _or_default(handler))


def is_left_behind() -> bool:
    """Whether threads or processes of tasks, or of their modules, may keep this program from its end.

    Daemons, too: Python waits for the threads of a pool, whatever they are.
    """
    return threading.active_count() > 1 or bool(multiprocessing.active_children())


def end_program_soon(status: int = 0) -> None:
    """The program is about to end: let it, but wait no longer than LEFT_BEHIND_S for threads and processes of tasks.

    A job in a thread is given back when its worker stops, and goes on; Python would wait for a pool that it began.
    """

    def end() -> None:
        time.sleep(LEFT_BEHIND_S)
        for process in multiprocessing.active_children():
            process.kill()
        with suppress(OSError, ValueError):
            sys.stdout.flush()
        os._exit(status)

    threading.Thread(target=end, name="end", daemon=True).start()
