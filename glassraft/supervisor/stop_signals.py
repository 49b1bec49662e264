"""Handling of SIGINT and SIGTERM in the supervising process, whose main thread either waits or runs the GUI.

Nodes treat signals differently, and have their own handlers in node/shutdown.py.
"""

import contextlib
import signal
import sys
from collections.abc import Iterator
from queue import Empty, SimpleQueue

from glassraft.util.stop_with_parent import hangup_signals_to_handle, ignore_hangup_without_terminal

SIGNAL_POLL_INTERVAL_S = 0.1


class StopSignals:
    """A receiver that queues SIGINT, SIGTERM and similar signals, so that they cannot interrupt code at a bad point."""

    def __init__(self) -> None:
        """Install the signal handlers.

        Raises:
            ValueError: The caller is not the main thread.
        """
        self._pending_signals: SimpleQueue[int] = SimpleQueue()
        self._should_interrupt = False
        ignore_hangup_without_terminal()
        numbers = [signal.SIGINT, signal.SIGTERM, *hangup_signals_to_handle()]
        if sys.platform == "win32":
            numbers.append(signal.SIGBREAK)
        else:  # the parent may have left SIGCHLD ignored, which would discard the children's exit statuses
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        for number in numbers:
            signal.signal(number, self._handle_signal)

    def wait(self) -> bool:
        """Return True if a stop signal arrives within 0.1 seconds. Windows cannot interrupt a wait with no timeout."""
        try:
            self._pending_signals.get(timeout=SIGNAL_POLL_INTERVAL_S)
            return True
        except Empty:
            return False

    @contextlib.contextmanager
    def interrupting(self) -> Iterator[None]:
        """Turn a stop signal into `KeyboardInterrupt` during the block, so that it can close the GUI's main loop.

        Raises:
            KeyboardInterrupt: A stop signal is already pending, or arrives during the block.
        """
        self._should_interrupt = True
        try:
            if not self._pending_signals.empty():
                raise KeyboardInterrupt
            yield
        finally:
            self._should_interrupt = False

    def _handle_signal(self, number: int, _frame: object) -> None:
        # Python discards an exception that is raised in a finalizer, so a later signal must interrupt again.
        is_cleaning_up = isinstance(sys.exception(), KeyboardInterrupt)
        if self._should_interrupt and not is_cleaning_up:
            raise KeyboardInterrupt
        self._pending_signals.put(number)
