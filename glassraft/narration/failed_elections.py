"""Detection of a lost majority from one node's events. A node that is not the leader sees only that elections fail."""

from dataclasses import dataclass
from typing import Final

from glassraft.narration.election_records import MajorityMissing

MIN_FAILED_ELECTIONS: Final = 2
"""One failed election is an ordinary split vote, however long it takes."""

FAILOVER_GRACE_S: Final = 3.0
STARTUP_GRACE_S: Final = 20.0
"""Seconds for which a node that has just started waits for its peers to start too."""


@dataclass
class FailedElections:
    """The elections and PreVotes that a node has begun since it last knew a leader."""

    node: int
    grace_s: float = FAILOVER_GRACE_S
    _count: int = 0
    _first_at: float = 0.0
    _is_reported: bool = False

    def begin_next(self, now: float, needed: int) -> MajorityMissing | None:
        """Count an election that begins at the monotonic time `now`. Report once that the earlier ones have failed."""
        failed = self._count
        self._count += 1
        if not failed:
            self._first_at = now
        if self._is_reported or failed < MIN_FAILED_ELECTIONS or now - self._first_at < self.grace_s:
            return None
        self._is_reported = True
        return MajorityMissing(self.node, needed, int(now - self._first_at))
