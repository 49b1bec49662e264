"""Detection of diverged state machines, using the digest that each heartbeat carries.

Applying entries is deterministic, so all nodes have the same digest at the same index. If two differ, one would
give wrong responses and must stop. The majority decides which: a follower reports a mismatch to its leader, and
the leader stops if a majority disagrees with it. Otherwise, the follower stops.
"""

from array import array
from bisect import bisect_right
from collections.abc import Collection
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError

REMEMBERED: Final = 4_096
"""Number of recent digests that a node retains. Up to twice as many accumulate before they are trimmed."""

LENGTH: Final = 64
"""Length of a digest in characters: a SHA-256 hash in hexadecimal."""

PATIENCE_S: Final = 1.0
"""Seconds that a mismatched follower keeps running, so that the leader can collect all mismatch reports."""

WHAT_TO_DO: Final = "keep its files, and replace it by a new server"


class QueuesDiffer(GlassraftError):
    """This node's state machine differs from those of the others, although they applied the same commands."""


class Difference(NamedTuple):
    """A follower's digest at an index where the leader's digest differs, and the time of detection."""

    leader: int
    applied: int
    digest: str
    since: float


class Digests:
    """A node's recent state machine digests by log index, and the mismatches with its peers."""

    def __init__(self) -> None:
        self.difference: Difference | None = None
        """The current mismatch with the leader, if any. It is reported in every AppendEntries reply."""
        # Packed arrays: one object per digest would fragment the heap and slow down each iteration.
        self._indexes = array("q")
        self._digests = bytearray()
        self._contradicting: set[int] = set()

    def remember(self, index: int, digest: str) -> None:
        """Record this node's digest after applying the entry at `index`. Indexes must increase."""
        self._indexes.append(index)
        self._digests += digest.encode().ljust(LENGTH)
        if len(self._indexes) >= 2 * REMEMBERED:
            del self._indexes[:REMEMBERED], self._digests[: REMEMBERED * LENGTH]

    def _mine(self, index: int) -> str | None:
        """Return this node's digest at `index`, or None if none was recorded there or it has been discarded."""
        place = bisect_right(self._indexes, index) - 1
        if place < 0 or self._indexes[place] != index:
            return None
        return self._digests[place * LENGTH : (place + 1) * LENGTH].decode().rstrip()

    def hear_leader(self, leader: int, index: int, digest: str, now: float) -> None:
        """Compare the leader's digest with ours. Raise `StateMachineDiverged` if a mismatch has persisted."""
        mine = self._mine(index)
        if mine is None:
            return
        if mine == digest:
            self.difference = None
        elif self.difference is None or self.difference.leader != leader:
            self.difference = Difference(leader, index, mine, now)
        elif now - self.difference.since > PATIENCE_S:
            raise QueuesDiffer(
                f"after index {index} this node's queue has the digest {mine[:12]} and n{leader}'s, which leads, "
                f"has {digest[:12]}: {WHAT_TO_DO}"
            )

    def hear_follower(self, follower: int, index: int, digest: str) -> Collection[int]:
        """Record a follower's mismatch report, and return all followers that disagree with this leader."""
        if self._mine(index) not in (None, digest):
            self._contradicting.add(follower)
        return self._contradicting

    def agrees(self, follower: int) -> None:
        """Clear the mismatch of a follower that replied without a digest. It may have been replaced."""
        self._contradicting.discard(follower)

    def lead_no_longer(self) -> None:
        """Discard the followers' mismatch reports, because this node is not the leader."""
        self._contradicting.clear()
