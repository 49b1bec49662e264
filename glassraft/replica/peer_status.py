"""The status that each follower attaches to an AppendEntries reply once per second. It is not part of Raft."""

from collections.abc import Iterable
from typing import Final, NamedTuple

TOLD_EVERY_S: Final = 1.0
COUNTS_FOR_S: Final = 5.0
"""Seconds for which a status report is valid. After that, the leader treats the status as unknown."""


class PeerStatus(NamedTuple):
    """A node's report of its newest supported state machine version, its disk space and its connectivity."""

    version: int
    shortage: str = ""
    cannot_call: bool = False
    """True if the node receives its leader's messages but cannot connect to the leader."""


class Telling:
    """The timer that decides when a follower next reports its status to the leader."""

    def __init__(self) -> None:
        self._leader = 0
        self._tell_at = 0.0

    def is_due(self, leader: int, now: float) -> bool:
        """Return True if the leader has changed or the report interval has elapsed."""
        return leader != self._leader or now >= self._tell_at

    def told(self, leader: int, now: float) -> None:
        self._leader, self._tell_at = leader, now + TOLD_EVERY_S


class PeerStatusTable:
    """The leader's record of each follower's latest status and the monotonic time at which it arrived."""

    def __init__(self) -> None:
        self._heard: dict[int, tuple[PeerStatus, float]] = {}
        self._is_short = self._is_unreached = False

    def heard(self, node: int, standing: PeerStatus, now: float) -> None:
        self._heard[node] = standing, now
        self._is_short = any(each.shortage for each, _ in self._heard.values())
        self._is_unreached = any(each.cannot_call for each, _ in self._heard.values())

    def forget(self) -> None:
        self._heard.clear()
        self._is_short = self._is_unreached = False

    def of(self, node: int, now: float) -> PeerStatus | None:
        """Return a node's latest status, or None if there is none or it has expired."""
        standing, heard_at = self._heard.get(node, (None, 0.0))
        return standing if now - heard_at <= COUNTS_FOR_S else None

    def shortages(self, now: float) -> dict[int, str]:
        """Return the reason for each node that recently reported low disk space."""
        if not self._is_short:
            return {}
        known = {node: self.of(node, now) for node in sorted(self._heard)}
        return {node: each.shortage for node, each in known.items() if each is not None and each.shortage}

    def cannot_call(self, now: float) -> frozenset[int]:
        """Return the followers that recently reported that they cannot connect to this leader."""
        if not self._is_unreached:
            return frozenset()
        known = {node: self.of(node, now) for node in self._heard}
        return frozenset(node for node, each in known.items() if each is not None and each.cannot_call)

    def version(self, nodes: Iterable[int], now: float) -> int:
        """Return the newest state machine version that all `nodes` support, or 0 if any status is unknown."""
        known = [self.of(node, now) for node in nodes]
        return min((each.version if each else 0 for each in known), default=0)
