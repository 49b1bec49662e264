"""What a leader knows of each follower: how far its log agrees, and what is on its way there.

Only data lives here. Next: replication.py and snapshot.py, which keep it.
"""

from collections import deque
from dataclasses import dataclass, field

from glassraft.raft.messages import SnapshotMeta


@dataclass(slots=True)
class SnapshotTransfer:
    """A snapshot on its way to one follower."""

    snapshot: SnapshotMeta | None = None
    """None until there is one."""
    offset: int = 0
    """What the follower wants next."""
    round_in_flight: int | None = None
    """The round of the chunk that waits for its answer; at most one at a time."""
    sent_at: float = 0.0
    may_send: bool = False
    """The follower was heard, and wants more."""


@dataclass(slots=True)
class Progress:
    """What a leader knows of one follower's log (Figure 2: nextIndex and matchIndex)."""

    next_index: int
    match_index: int = 0
    round_in_flight: int | None = None
    """The round of the AppendEntries that waits for its answer; at most one at a time."""
    sent_at: float = 0.0
    sent_index: int = 0
    """The last entry that it carries."""
    round_trip_s: float = 0.0
    """From the last one that carried entries to its answer."""
    deferred_until: float = 0.0
    """It was sent all that there was, and gets the next entries then, unless a majority needs it."""
    deferred_until_bytes: int = 0
    """Or once the leader's proposed_bytes are more than this."""
    must_send: bool = True
    """A heartbeat is due, or a read needs one."""
    waits_for_heartbeat: bool = False
    """The last one could not be delivered: try again with the next heartbeat, not at once."""
    last_reply_at: float = 0.0
    """When this follower last answered (monotonic seconds)."""
    transfer: SnapshotTransfer | None = None
    """Its next entry is gone from the log: it gets a snapshot (§7)."""
    retain_after: int | None = None
    """It has got a snapshot: what follows stays in the log until it has caught up."""
    unacknowledged_rounds: deque[tuple[int, float]] = field(default_factory=deque)
    """Rounds without an answer, and when each was sent; kept for leases alone."""
    lease_start: float = float("-inf")
    """From then on this follower wants no other leader, for the shortest election timeout."""

    @property
    def expected_index(self) -> int:
        """The last entry that it has, or is being sent."""
        return self.match_index if self.round_in_flight is None else self.sent_index
