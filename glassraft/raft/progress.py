"""A leader's record of each follower: how far its log matches, and what is in flight to it."""

import math
from collections import deque
from dataclasses import dataclass, field
from typing import NamedTuple

from glassraft.raft.messages import LogPosition, SnapshotMeta


@dataclass(slots=True)
class SnapshotTransfer:
    """The state of a snapshot that a leader is sending to one follower."""

    snapshot: SnapshotMeta | None = None
    """The snapshot that is being sent, or None before the first chunk."""
    offset: int = 0
    """The byte offset that the follower needs next."""
    round_in_flight: int | None = None
    """The sequence number of the one chunk that awaits a reply, if any."""
    sent_at: float = 0.0
    may_send: bool = False
    """Whether the follower has replied and needs another chunk."""
    round_without_timeout: int = 0
    """The sequence number of the last chunk whose reply or loss the transport has promised to report."""


@dataclass(slots=True)
class RecentRoundTrips:
    """The shortest round trip in the current period and in the previous one. It is 0 until one period has passed."""

    shortest_s: float = 0.0
    shortest_in_period_s: float = 0.0
    period_ends_at: float = -math.inf

    def add(self, round_trip_s: float, now: float, period_s: float) -> None:
        if now >= self.period_ends_at:
            self.shortest_s, self.shortest_in_period_s = self.shortest_in_period_s, round_trip_s
            self.period_ends_at = now + period_s
        if round_trip_s < self.shortest_in_period_s:
            self.shortest_in_period_s = round_trip_s
        if round_trip_s < self.shortest_s:
            self.shortest_s = round_trip_s


class BatchInFlight(NamedTuple):
    """An unacknowledged batch of entries. `size` is the number of bytes in its commands."""

    round: int
    last_index: int
    size: int
    sent_at: float


@dataclass(slots=True)
class Pipeline:
    """The speed of the link to one follower, and the batches in flight on it if it is slow."""

    batches: list[BatchInFlight] = field(default_factory=list)
    """The batches in flight, oldest first. Each continues where the previous one ends."""
    is_full: bool = False
    """Whether the next batch is too large to join those in flight."""
    probing_since_round: int | None = 0
    """Unless it is None, batches are sent one at a time until one with a higher sequence number is acknowledged."""
    any_round_trip: RecentRoundTrips = field(default_factory=RecentRoundTrips)
    """The round trips of heartbeats and batches. The shortest is that of the link itself."""
    batch_round_trip: RecentRoundTrips = field(default_factory=RecentRoundTrips)
    """The round trips of batches only, which include the follower's disk sync."""
    average_batch_round_trip_s: float = 0.0
    timed_heartbeat: tuple[int, float] | None = None
    """The sequence number and send time of the heartbeat whose round trip is being measured."""


@dataclass(slots=True)
class Progress:
    """A leader's record of one follower, including its `nextIndex` and `matchIndex` (Figure 2)."""

    next_index: int
    match_index: int = 0
    round_in_flight: int | None = None
    """The sequence number of the batch of entries that awaits a reply, if any. With pipelining, of the oldest."""
    sent_at: float = 0.0
    must_send: bool = True
    """Whether an AppendEntries is due even without entries, as a heartbeat or to confirm a read."""
    waits_for_heartbeat: bool = False
    """Whether the last batch could not be delivered, so that the retry waits for the next heartbeat."""

    # The remaining fields belong to the extensions.
    last_reply_at: float = 0.0
    """The monotonic time of the follower's last reply."""
    sent_index: int = 0
    """The index of the last entry in the most recent batch."""
    round_trip_s: float = 0.0
    """The time from sending the most recent acknowledged batch to receiving its reply."""
    pipeline: Pipeline = field(default_factory=Pipeline)
    deferred_until: float = 0.0
    """The time at which a deferred follower is sent its next entries, unless a majority needs it earlier."""
    deferred_until_bytes: int = 0
    """The value of the leader's `proposed_bytes` above which the follower is no longer deferred."""
    transfer: SnapshotTransfer | None = None
    """The snapshot transfer in progress, if the follower's next entry has been compacted (§7)."""
    retain_after: int | None = None
    """After a snapshot transfer: the index above which entries are retained until the follower catches up."""
    unacknowledged_rounds: deque[tuple[int, float]] = field(default_factory=deque)
    """The sequence number and send time of each unacknowledged request. Only lease reads use them."""
    lease_start: float = -math.inf
    """The time from which the follower votes for no other server, for the shortest election timeout."""
    first_round: int = 0
    """The lowest sequence number of a request to this follower since it was added to the cluster."""
    match_known_in_round: int = 0
    """The leader's last sequence number at the time when `match_index` changed."""
    lost_entry: LogPosition | None = None
    """An entry that this voter acknowledged and then lost. The term is 0 if the leader had compacted the entry."""
    wants_snapshot: bool = False
    """Whether the follower has reported that it has no state machine."""
    created_at: float = 0.0
    """The time at which the leader began this record. It is also `last_reply_at` until the first reply."""
    round_without_timeout: int = 0
    """The sequence number of the last batch whose reply or loss the transport has promised to report."""

    @property
    def is_batch_in_transit(self) -> bool:
        """True if the batch in flight is large, and the transport is still delivering it."""
        return self.round_in_flight == self.round_without_timeout

    @property
    def optimistic_match_index(self) -> int:
        """The index of the last entry that the follower has, or that is in flight to it."""
        return self.match_index if self.round_in_flight is None else self.sent_index
