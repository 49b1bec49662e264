"""Handling of stop signals in the supervising process, whose main thread either waits or runs a window.

Nodes treat signals differently, and have their own handlers in node/shutdown.py.
"""

import contextlib
import signal
import sys
from collections.abc import Iterator
from queue import Empty, SimpleQueue

from glassraft.util.hangup import hangup

POLL_S = 0.1


class StopSignals:
    """A receiver for SIGINT, SIGTERM and similar signals. Its handler queues them, which is safe at any point."""

    def __init__(self) -> None:
        """Install the signal handlers.

        Raises:
            ValueError: The caller is not the main thread.
        """
        self.came = False
        """True once `wait` has received a stop signal."""
        self._came: SimpleQueue[int] = SimpleQueue()
        self._interrupts = False
        numbers = [signal.SIGINT, signal.SIGTERM, *hangup()]
        if sys.platform == "win32":
            numbers.append(signal.SIGBREAK)
        else:  # the parent may have left SIGCHLD ignored, which would discard the children's exit statuses
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        for number in numbers:
            signal.signal(number, self._take)

    def wait(self) -> bool:
        """Return True if a stop signal arrives within 0.1 seconds. On Windows, an untimed wait would miss it."""
        try:
            self._came.get(timeout=POLL_S)
            self.came = True
            return True
        except Empty:
            return False

    @contextlib.contextmanager
    def interrupting(self) -> Iterator[None]:
        """Make a stop signal interrupt the main thread during the block, which closes a window that runs there.

        Raises:
            KeyboardInterrupt: A stop signal is already pending, or arrives during the block.
        """
        self._interrupts = True
        try:
            if not self._came.empty():
                raise KeyboardInterrupt
            yield
        finally:
            self._interrupts = False

    def _take(self, number: int, _frame: object) -> None:
        if self._interrupts:
            self._interrupts = False
            raise KeyboardInterrupt
        self._came.put(number)
