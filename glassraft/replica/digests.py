"""Finds two nodes whose queues differ, at once: heartbeats carry the leader's digest.

Applying is deterministic, so all nodes that applied index N have the same digest. If two have
not, at least one would give wrong answers from now on: it must stop, and say so. Which one, the
majority decides: a follower that differs tells its leader, and a leader from whom a majority
differs stops. Where it does not, the follower does.
"""

from array import array
from bisect import bisect_right
from collections.abc import Collection
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError

REMEMBERED: Final = 4_096
"""At least so many digests, and up to twice as many."""

LENGTH: Final = 64
"""Of a digest: SHA-256 in hex."""

PATIENCE_S: Final = 1.0
"""So long a follower that differs goes on: time for some heartbeats, by which the leader hears of all who do."""

WHAT_TO_DO: Final = "keep its files, and replace it by a new server"


class QueuesDiffer(GlassraftError):
    """This node's queue is not that of the others, although all applied the same commands."""


class Difference(NamedTuple):
    """This node's digest after the index at which its leader had another, and since when that is known."""

    leader: int
    applied: int
    digest: str
    since: float


class Digests:
    """The digests at the last indexes that this node applied up to, and who has others."""

    def __init__(self) -> None:
        self.difference: Difference | None = None
        """From the leader's; it is told with every reply."""
        # Packed: an object for each would lie scattered among what each turn makes and drops, and slow that.
        self._indexes = array("q")
        self._digests = bytearray()
        self._contradicting: set[int] = set()

    def remember(self, index: int, digest: str) -> None:
        """This node has applied up to `index`, and this is its digest there. The indexes rise."""
        self._indexes.append(index)
        self._digests += digest.encode().ljust(LENGTH)
        if len(self._indexes) >= 2 * REMEMBERED:
            del self._indexes[:REMEMBERED], self._digests[: REMEMBERED * LENGTH]

    def _mine(self, index: int) -> str | None:
        """None where this node did not stop at that index, or too long ago."""
        place = bisect_right(self._indexes, index) - 1
        if place < 0 or self._indexes[place] != index:
            return None
        return self._digests[place * LENGTH : (place + 1) * LENGTH].decode().rstrip()

    def hear_leader(self, leader: int, index: int, digest: str, now: float) -> None:
        """The leader's digest at this index. Raises QueuesDiffer once it has been another for PATIENCE_S."""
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
        """A follower's digest at this index, which differs from its leader's; returns all who have said so."""
        if self._mine(index) not in (None, digest):
            self._contradicting.add(follower)
        return self._contradicting

    def agrees(self, follower: int) -> None:
        """It answers without a digest: who differs tells it each time. It may be a new server by now."""
        self._contradicting.discard(follower)

    def lead_no_longer(self) -> None:
        """Nobody contradicts this node now."""
        self._contradicting.clear()
