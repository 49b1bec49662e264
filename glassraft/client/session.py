"""The client's side of a session (diss. §6.3): thread-safe allocation of sequence numbers.

The nodes store the response to each number, which lets them deduplicate retries.
"""

import secrets
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from glassraft.jobqueue.commands.commands import MAX_PENDING_COMMANDS_PER_SESSION
from glassraft.jobqueue.validators import HOUR_MS, SECOND_MS

SESSION_TTL_S: Final = HOUR_MS // SECOND_MS


class Session:
    """A client session's ID and its outstanding sequence numbers.

    Command 1 creates the session on the nodes, so later commands wait until it has a response.
    """

    def __init__(self, ttl_s: int) -> None:
        self.id = secrets.token_hex(16) + (f"-{ttl_s}" if ttl_s != SESSION_TTL_S else "")
        self.is_established = False
        self.has_ended = False
        self._last_number = 0
        self._outstanding: set[int] = set()
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        """Signals a freed sequence number. `with` statements use `_lock` directly, because `Condition` is written
        in Python, and an interrupt just after it acquires the lock would leave the lock held.
        """

    @contextmanager
    def reserve_sequence_number(self, timeout_s: float) -> Iterator[tuple[int, int] | None]:
        """Yield a new sequence number and the lowest unanswered one, or None after a timeout or the session's end."""
        number, reservation = 0, None
        try:
            with self._lock:
                in_time = self._changed.wait_for(
                    lambda: self.has_ended or self._can_reserve_sequence_number(), max(0.0, timeout_s)
                )
                if in_time and not self.has_ended:
                    number = self._last_number = self._last_number + 1
                    self._outstanding.add(number)
                    reservation = number, min(self._outstanding)
            yield reservation
        finally:
            if number:
                with self._lock:
                    self._outstanding.discard(number)
                    self.has_ended = self.has_ended or not self.is_established
                    self._changed.notify_all()

    def reuse_last_number(self) -> None:
        """Make the next command a retry of the current one. No other thread may use the session."""
        with self._lock:
            self._last_number -= 1
            self.is_established = True  # The session must outlast this command, even if it was the first.

    def end(self) -> None:
        """Mark the session as ended, and wake the threads that are waiting for a sequence number."""
        with self._lock:
            self.has_ended = True
            self._changed.notify_all()

    def _can_reserve_sequence_number(self) -> bool:
        if not self._outstanding:
            return True
        return self.is_established and self._last_number + 1 - min(self._outstanding) < MAX_PENDING_COMMANDS_PER_SESSION
