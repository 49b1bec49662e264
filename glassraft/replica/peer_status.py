"""What each node tells its leader beside Raft: what it can apply, whether it has room, and if it cannot call it.

It travels in replies to the leader, once a second, as the clocks do in all. Pure. Next: overview.py.
"""

from collections.abc import Iterable
from typing import Final, NamedTuple

TOLD_EVERY_S: Final = 1.0
COUNTS_FOR_S: Final = 5.0
"""A node that was not heard for so long may have changed, and its disk is not what jobs wait for."""


class PeerStatus(NamedTuple):
    """One node's word of itself: the version of the machine that it can apply, and why it has no room, if so."""

    version: int
    shortage: str = ""
    cannot_call: bool = False
    """Whether it hears its leader, and cannot call it."""


class Telling:
    """A node's own: whether its leader is to be told again."""

    def __init__(self) -> None:
        self._leader = 0
        self._tell_at = 0.0

    def is_due(self, leader: int, now: float) -> bool:
        """Whether this leader was not told within the last second."""
        return leader != self._leader or now >= self._tell_at

    def told(self, leader: int, now: float) -> None:
        """It is told now."""
        self._leader, self._tell_at = leader, now + TOLD_EVERY_S


class PeerStatusTable:
    """A leader's: what the others said last, and when (monotonic seconds)."""

    def __init__(self) -> None:
        self._heard: dict[int, tuple[PeerStatus, float]] = {}
        self._is_short = self._is_unreached = False

    def heard(self, node: int, standing: PeerStatus, now: float) -> None:
        """This node said so."""
        self._heard[node] = standing, now
        self._is_short = any(each.shortage for each, _ in self._heard.values())
        self._is_unreached = any(each.cannot_call for each, _ in self._heard.values())

    def forget(self) -> None:
        """This node does not lead any longer: nobody tells it."""
        self._heard.clear()
        self._is_short = self._is_unreached = False

    def of(self, node: int, now: float) -> PeerStatus | None:
        """What this node said of itself; None where it did not, or too long ago."""
        standing, heard_at = self._heard.get(node, (None, 0.0))
        return standing if now - heard_at <= COUNTS_FOR_S else None

    def shortages(self, now: float) -> dict[int, str]:
        """The nodes that have no room, with why."""
        if not self._is_short:
            return {}
        known = {node: self.of(node, now) for node in sorted(self._heard)}
        return {node: each.shortage for node, each in known.items() if each is not None and each.shortage}

    def cannot_call(self, now: float) -> frozenset[int]:
        """The nodes that hear this one, and cannot call it."""
        if not self._is_unreached:
            return frozenset()
        known = {node: self.of(node, now) for node in self._heard}
        return frozenset(node for node, each in known.items() if each is not None and each.cannot_call)

    def version(self, nodes: Iterable[int], now: float) -> int:
        """The version that all these nodes said lately they can apply; 0 where one of them did not."""
        known = [self.of(node, now) for node in nodes]
        return min((each.version if each else 0 for each in known), default=0)
