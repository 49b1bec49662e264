"""Why a node's process ends: a signal, its parent's end, or whatever goes wrong first."""

import contextlib
import ctypes
import os
import signal
import sys
import threading
from dataclasses import dataclass

from glassraft.util.hangup import hangup, stop_with_parent


@dataclass
class Ending:
    """Why the process ends, told by whoever finds out first; the main thread waits for it."""

    status: int = 0
    reason: str = ""

    def __post_init__(self) -> None:
        self.told = threading.Event()

    def tell(self, status: int, reason: str) -> None:
        """The first reason stands."""
        if not self.told.is_set():
            self.status, self.reason = status, reason
            self.told.set()


def end_with_parent(ending: Ending) -> None:
    """Stop when the parent has gone: its pipe, our standard input, then ends. No orphans on any system.

    A paused process cannot read, so on Linux it also asks for a signal at its parent's death.
    """
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):
            set_parent_death_signal = 1
            ctypes.CDLL(None, use_errno=True).prctl(set_parent_death_signal, signal.SIGKILL, 0, 0, 0)
    stop_with_parent(lambda: ending.tell(0, "the program that started it has ended"))


def end_on_signals(ending: Ending) -> None:
    """SIGTERM and SIGINT stop cleanly; a second one at once. So does a closed terminal, which may send two signals."""

    def on_signal(number: int, frame: object) -> None:
        if ending.told.is_set() and number in (signal.SIGTERM, signal.SIGINT):
            os._exit(128 + number)
        # On a thread of its own: the main thread, which runs this, may hold the very lock that told needs.
        reason = f"stopped by {signal.Signals(number).name}"
        threading.Thread(target=ending.tell, args=(0, reason), name="signal", daemon=True).start()

    for number in (signal.SIGTERM, signal.SIGINT, *hangup()):
        signal.signal(number, on_signal)
