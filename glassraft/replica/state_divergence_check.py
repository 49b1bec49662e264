"""Detection of diverged state machines, by comparing a hash of their contents (digest) that heartbeats carry.

Applying entries is deterministic, so all nodes have the same digest at the same index. If two differ, one would
give wrong responses and must stop. The majority decides which: a follower reports a mismatch to its leader, and the
leader stops if a majority disagrees with it. Otherwise, the follower stops.

A follower reports a difference for a second before it exits. Otherwise, a leader with the wrong state would stop all
followers in turn. During that second, a wrong follower can serve stale reads.
"""

from array import array
from bisect import bisect_right
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError

RETAINED_HASH_COUNT: Final = 4_096
"""Number of recent state machine hashes that a node retains. Up to twice as many accumulate before trimming."""

DIGEST_LENGTH: Final = 64
"""Length of a state machine hash (SHA-256) in hexadecimal characters."""

MISMATCH_GRACE_S: Final = 1.0
"""Seconds that a follower whose state differs from the leader's keeps running, so that all such reports arrive."""

DIVERGENCE_ADVICE_MESSAGE: Final = (
    "keep this node's files, and replace it with a new node. If you have changed a command, it may not be "
    "deterministic: correct it, and start the cluster with --fresh if its jobs are disposable"
)


class StateMachineDiverged(GlassraftError):
    """This node's state machine differs from those of the others, although they applied the same commands."""


class StateHashMismatch(NamedTuple):
    """A follower's state machine hash at a log index where the leader's differs, and the time of detection."""

    leader: int
    applied: int
    digest: str
    since: float


class LeaderStateHash(NamedTuple):
    """A leader's state machine hash at a log index."""

    leader: int
    applied: int
    digest: str


class StateHashTracker:
    """A node's recent state machine hashes by log index, and any difference from its leader's."""

    def __init__(self) -> None:
        self.mismatch: StateHashMismatch | None = None
        """How this node's state machine hash differs from the leader's, if it does. Sent in AppendEntries replies."""
        # Packed arrays: one object per digest would fragment the heap and slow down each iteration.
        self._indexes = array("q")
        self._digests = bytearray()
        self._previous_leader_hash: LeaderStateHash | None = None

    def record_own_hash(self, index: int, digest: str) -> None:
        """Record this node's state machine hash after applying the entry at `index`. Indexes must increase."""
        self._indexes.append(index)
        self._digests += digest.encode().ljust(DIGEST_LENGTH)
        if len(self._indexes) >= 2 * RETAINED_HASH_COUNT:
            del self._indexes[:RETAINED_HASH_COUNT], self._digests[: RETAINED_HASH_COUNT * DIGEST_LENGTH]

    def _state_hash_at_index(self, index: int) -> str | None:
        """Return this node's state machine hash at `index`, or None if none was recorded or it has been discarded."""
        position = bisect_right(self._indexes, index) - 1
        if position < 0 or self._indexes[position] != index:
            return None
        return self._digests[position * DIGEST_LENGTH : (position + 1) * DIGEST_LENGTH].decode().rstrip()

    def compare_with_leader(self, leader: int, index: int, digest: str, now: float) -> None:
        """Compare the leader's state machine hash with ours. Raise `StateMachineDiverged` if they keep differing.

        Under steady load, each hash arrives before this node has applied its index, so the previous one is compared.
        """
        previous = self._previous_leader_hash
        self._previous_leader_hash = LeaderStateHash(leader, index, digest)
        if self._state_hash_at_index(index) is None and previous is not None and previous.leader == leader:
            index = previous.applied
            digest = previous.digest
        own_digest = self._state_hash_at_index(index)
        if own_digest is None:
            return
        if own_digest == digest:
            self.mismatch = None
        elif self.mismatch is None or self.mismatch.leader != leader:
            self.mismatch = StateHashMismatch(leader, index, own_digest, now)
        elif now - self.mismatch.since > MISMATCH_GRACE_S:
            raise StateMachineDiverged(
                f"this node's state machine has diverged: after index {index} its digest is {own_digest[:12]}, but "
                f"that of the leader, n{leader}, is {digest[:12]}: {DIVERGENCE_ADVICE_MESSAGE}"
            )

    def differs(self, index: int, digest: str) -> bool:
        """Return True if this node still has its hash at `index`, and that is not `digest`."""
        return self._state_hash_at_index(index) not in (None, digest)
