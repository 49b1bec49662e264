"""The status that each follower attaches to an AppendEntries reply once per second. It is not part of Raft."""

from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

REPORT_INTERVAL_S: Final = 1.0
STATUS_TTL_S: Final = 5.0
"""Seconds for which a status report is valid. After that, the leader treats the status as unknown."""


class PeerStatus(NamedTuple):
    """A node's report of its newest supported state machine version, its disk space and its connectivity."""

    machine_version: int
    low_disk_reason: str = ""
    cannot_reach_leader: bool = False
    """True if the node receives its leader's messages but cannot connect to the leader."""
    needs_snapshot: bool = False
    """True if the node has lost its state machine, and waits for a snapshot to replace it."""


class StatusReportTimer:
    def __init__(self) -> None:
        self._leader = 0
        self._next_report_at = 0.0

    def is_due(self, leader: int, now: float) -> bool:
        """Return True if the leader has changed or the report interval has elapsed."""
        return leader != self._leader or now >= self._next_report_at

    def mark_sent(self, leader: int, now: float) -> None:
        self._leader, self._next_report_at = leader, now + REPORT_INTERVAL_S

    def make_due(self) -> None:
        """Attach the status to the next reply, because the leader should not have to wait for it."""
        self._leader = 0


class PeerStatusTable:
    """The leader's record of each follower's latest status and the monotonic time at which it arrived."""

    def __init__(self) -> None:
        self._statuses: dict[int, tuple[PeerStatus, float]] = {}
        self._any_low_disk = self._any_cannot_reach_leader = False

    def record_peer_status(self, node: int, status: PeerStatus, now: float) -> None:
        self._statuses[node] = status, now
        self._update_summary()

    def retain(self, nodes: Collection[int]) -> None:
        """Forget the statuses of all other nodes, since a new node may soon join with one of their IDs."""
        self._statuses = {node: report for node, report in self._statuses.items() if node in nodes}
        self._update_summary()

    def _update_summary(self) -> None:
        self._any_low_disk = any(each.low_disk_reason for each, _ in self._statuses.values())
        self._any_cannot_reach_leader = any(each.cannot_reach_leader for each, _ in self._statuses.values())

    def get(self, node: int, now: float) -> PeerStatus | None:
        """Return a node's latest status, or None if there is none or it has expired."""
        status, received_at = self._statuses.get(node, (None, 0.0))
        return status if now - received_at <= STATUS_TTL_S else None

    def low_disk_reasons(self, now: float) -> dict[int, str]:
        """Return the reason for each node that recently reported low disk space."""
        if not self._any_low_disk:
            return {}
        statuses = {node: self.get(node, now) for node in sorted(self._statuses)}
        return {
            node: each.low_disk_reason for node, each in statuses.items() if each is not None and each.low_disk_reason
        }

    def followers_unable_to_reach_leader(self, now: float) -> frozenset[int]:
        """Return the followers that recently reported that they cannot connect to this leader."""
        if not self._any_cannot_reach_leader:
            return frozenset()
        statuses = {node: self.get(node, now) for node in self._statuses}
        return frozenset(node for node, each in statuses.items() if each is not None and each.cannot_reach_leader)

    def common_state_machine_version(self, nodes: Iterable[int], now: float) -> int:
        """Return the newest state machine version that all `nodes` support, or 0 if any of them has not reported."""
        statuses = [self.get(node, now) for node in nodes]
        return min((each.machine_version if each else 0 for each in statuses), default=0)
