"""Printing on a separate thread, so that a slow or stopped terminal cannot stall a node.

A node prints its log and its warnings from the Raft loop. Under the launcher, a thread that waited for the terminal
would stop reading its node's pipe, so the node's next `print` would block that loop.
"""

import heapq
import itertools
import threading
from collections import Counter, defaultdict, deque
from collections.abc import Callable
from typing import NamedTuple

from glassraft.util.plurals import format_count

MAX_BACKLOG_BYTES = 32 * 1024 * 1024
"""Approximate memory per source for waiting lines. The oldest are dropped, because a crash's error comes last."""

LINE_OVERHEAD_BYTES = 160

Write = Callable[[str], None]


class _WaitingLine(NamedTuple):
    number: int
    text: str
    write: Write

    @property
    def size_bytes(self) -> int:
        return LINE_OVERHEAD_BYTES + len(self.text)


class BackgroundPrinter:
    """A printer that never blocks its callers between `start` and `finish`, and otherwise prints directly.

    Each source has its own backlog, so that a flood from one does not displace the lines of another. Thread-safe.
    """

    def __init__(self, write_notice: Write) -> None:
        """Create a printer that reports dropped lines through `write_notice`."""
        self._write_notice = write_notice
        self._changed = threading.Condition()
        self._backlogs: defaultdict[str, deque[_WaitingLine]] = defaultdict(deque)
        self._backlog_bytes: Counter[str] = Counter()
        self._dropped: Counter[str] = Counter()
        self._line_numbers = itertools.count()
        self._thread: threading.Thread | None = None
        self._is_running = False
        self._is_finishing = False

    def start(self) -> None:
        with self._changed:
            self._is_running = True
            self._is_finishing = False
        self._thread = threading.Thread(target=self._run, name="printer", daemon=True)
        self._thread.start()

    def print(self, source: str, text: str, write: Write) -> None:
        """Pass `text` to `write` after all earlier texts. Consecutive ones may be joined by line breaks."""
        with self._changed:
            if self._is_running:
                self._add_to_backlog(source, _WaitingLine(next(self._line_numbers), text, write))
                return
        write(text)

    def finish(self, timeout_s: float | None) -> bool:
        """Wait until the backlog is printed and the thread has ended. Return False on timeout."""
        if self._thread is None:
            return True
        with self._changed:
            self._is_finishing = True
            self._changed.notify()
        self._thread.join(timeout_s)
        return not self._thread.is_alive()

    def _add_to_backlog(self, source: str, line: _WaitingLine) -> None:
        backlog = self._backlogs[source]
        backlog.append(line)
        self._backlog_bytes[source] += line.size_bytes
        while self._backlog_bytes[source] > MAX_BACKLOG_BYTES:
            self._backlog_bytes[source] -= backlog.popleft().size_bytes
            self._dropped[source] += 1
        self._changed.notify()

    def _run(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._backlogs or self._is_finishing)
                if not self._backlogs:
                    self._is_running = False
                    return
                backlogs = list(self._backlogs.values())
                dropped = self._dropped.copy()
                self._backlogs.clear()
                self._backlog_bytes.clear()
                self._dropped.clear()
            self._write_batch(backlogs, dropped)

    def _write_batch(self, backlogs: list[deque[_WaitingLine]], dropped: Counter[str]) -> None:
        """Write the lines in their original order and in few calls, to keep up with a burst."""
        for source, count in dropped.items():
            self._write_notice(f"Dropped {format_count(count, 'line')} from {source}: the output could not keep up.")
        for write, lines in itertools.groupby(heapq.merge(*backlogs), key=lambda line: line.write):
            write("\n".join(line.text for line in lines))
