"""The leader's periodic check of the nodes' clocks, disks and versions, which produces health warnings.

The GetCluster and Stats RPCs return the result. The event log records when each warning starts and ends.
"""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from glassraft.replica.cluster_clock import CATCH_UP_SPEED, CLOCK_JUMP_CONFIRM_DELAY_S
from glassraft.replica.low_disk_handling import disk_full_message, low_disk_nodes, majority_has_space
from glassraft.replica.peer_status import PeerStatus
from glassraft.util.suggested_commands import format_command

if TYPE_CHECKING:
    from glassraft.replica.replica import Replica

CHECK_INTERVAL_S: Final = 1.0

MAX_CLOCK_SKEW_MS: Final = 5_000
"""Milliseconds by which a node's clock may differ from the median before the leader reports a warning."""


class HealthWarning(NamedTuple):
    """A problem that needs an operator but does not stop the cluster: its subject and a message with a remedy."""

    subject: str
    message: str


class HealthMonitor:
    """The leader's periodic check of the nodes' clocks, disks and versions, run by the node's Raft loop.

    Any thread may read `nodes` and `warnings`, because they are replaced and never modified.
    """

    def __init__(self) -> None:
        self.nodes: Mapping[str, Mapping[str, Any]] = {}
        """Per node ID: state machine version or 0 (`machine`), low-disk reason (`shortage`), `clock_ahead_ms`, and
        `repair`, which is "snapshot" or "lost_entries" for a damaged follower and otherwise "".
        """
        self.warnings: tuple[HealthWarning, ...] = ()
        self._next_check_at = 0.0
        self._leader_since: float | None = None

    def check(self, replica: "Replica", now: float) -> None:
        """Run the health checks if they are due, and log each warning that has started or ended."""
        if self._leader_since is None:
            self._leader_since = now
        if now < self._next_check_at:
            return
        self._next_check_at = now + CHECK_INTERVAL_S
        self.nodes = _node_statuses(replica, now)
        clocks = (
            *_clock_jump_warnings(replica),
            *_time_ahead_warnings(replica, now),
            *_clock_skew_warnings(self.nodes),
        )
        disks = (*_disk_warnings(replica, self.nodes, now), *_snapshot_warnings(replica), *_repair_warnings(replica))
        warnings = (*clocks, *disks, *_missing_time_zone_warnings(replica), *_cluster_paused_warnings(replica))
        before = {warning.subject for warning in self.warnings}
        after = {warning.subject for warning in warnings}
        for warning in warnings:
            if warning.subject not in before:
                replica.recorder.record_health_warning(*warning, is_over=False)
        for warning in self.warnings:
            if warning.subject not in after:
                replica.recorder.record_health_warning(*warning, is_over=True)
        self.warnings = warnings

    def check_soon_if_repair_changed(self, replica: "Replica", node: int) -> None:
        """Make the next check due if a follower's repair has begun or ended, which can take less than an interval."""
        status = self.nodes.get(str(node))
        if status is not None and status["repair"] != _repair_status(replica, node):
            self._next_check_at = 0.0

    def leadership_duration_s(self, now: float) -> float:
        """Return the seconds for which this node has been the leader, or 0 if it is not the leader."""
        return 0.0 if self._leader_since is None else now - self._leader_since


def _node_statuses(replica: "Replica", now: float) -> Mapping[str, Mapping[str, Any]]:
    machine, own_id = replica.queue.machine, replica.server.id
    ahead_ms = replica.cluster_clock.clock_skews_ms(now, replica.clock.wall_ms())
    low_disk_reason = replica.disk_monitor.database_too_large_message(
        now, machine.current_cluster_settings.max_bytes
    ) or replica.disk_monitor.low_disk_reason(now)
    own_status = PeerStatus(machine.capabilities.version, low_disk_reason)
    nodes: dict[str, Mapping[str, Any]] = {}
    for node in sorted(replica.server.members):
        status = own_status if node == own_id else replica.as_leader().peer_statuses.get(node, now)
        nodes[str(node)] = {
            "machine": status.machine_version if status else 0,
            "shortage": status.low_disk_reason if status else "",
            "clock_ahead_ms": ahead_ms.get(node),
            "repair": _repair_status(replica, node),
        }
    return nodes


def _repair_status(replica: "Replica", node: int) -> str:
    progress = replica.server.progress.get(node)
    if progress is None:
        return ""
    if progress.lost_entry is not None:
        return "lost_entries"
    return "snapshot" if progress.wants_snapshot else ""


def _repair_warnings(replica: "Replica") -> Iterator[HealthWarning]:
    for node, progress in replica.server.progress.items():
        if progress.lost_entry is not None:
            yield HealthWarning(
                f"log of n{node}",
                f"n{node} has lost log entries that it had acknowledged, up to index {progress.lost_entry.index}, so "
                "it no longer counts towards a majority; it should now leave and rejoin automatically. If this warning "
                f"persists, stop n{node}, remove it "
                f"({format_command('cluster remove', node)}), move its files away, and start it with --join",
            )
        elif progress.wants_snapshot:
            yield HealthWarning(
                f"queue of n{node}",
                f"the queue file of n{node} was damaged; it still votes and stores entries, but cannot lead until it "
                "has received a snapshot: check its disk",
            )


def _clock_jump_warnings(replica: "Replica") -> Iterator[HealthWarning]:
    ahead_s = replica.cluster_clock.unconfirmed_jump_ms / 1_000
    if ahead_s:
        yield HealthWarning(
            "the clocks",
            f"the clocks of a majority of the nodes jumped {ahead_s:,.0f} s ahead: if that is a mistake, set them "
            f"back within {CLOCK_JUMP_CONFIRM_DELAY_S:g} s, because cluster time then follows them and never moves "
            "backwards",
        )


def _time_ahead_warnings(replica: "Replica", now: float) -> Iterator[HealthWarning]:
    lead_ms = replica.cluster_clock.lead_ms(now, replica.clock.wall_ms())
    if lead_ms > MAX_CLOCK_SKEW_MS:
        yield HealthWarning("cluster time", time_ahead_message("cluster time", lead_ms))


def time_ahead_message(subject: str, lead_ms: float) -> str:
    lead_s = lead_ms / 1_000
    return (
        f"{subject} is {lead_s:,.0f} s ahead of the system clock, which was set back: start times and deadlines come "
        "early, and delays and leases last twice as long. If the clock is wrong, correct it; otherwise use delay and "
        f"start_within instead of at and deadline until it catches up in {lead_s / (1 - CATCH_UP_SPEED):,.0f} s"
    )


def _clock_skew_warnings(nodes: Mapping[str, Mapping[str, Any]]) -> Iterator[HealthWarning]:
    for node, status in nodes.items():
        ahead_ms = status["clock_ahead_ms"]
        if ahead_ms is not None and abs(ahead_ms) > MAX_CLOCK_SKEW_MS:
            side = "ahead of" if ahead_ms > 0 else "behind"
            yield HealthWarning(
                f"clock of n{node}",
                f"the clock of n{node} is {abs(ahead_ms) / 1000:.1f} s {side} cluster time (the median of the nodes' "
                "clocks): synchronise it",
            )


def _disk_warnings(replica: "Replica", nodes: Mapping[str, Mapping[str, Any]], now: float) -> Iterator[HealthWarning]:
    for node, status in nodes.items():
        if status["shortage"]:
            is_paused = int(node) != replica.server.id and majority_has_space(
                replica, low_disk_nodes(replica, now), now
            )
            message = (
                f"n{node} is low on storage, so replication to it is paused while the other nodes continue; "
                f"{status['shortage']}"
            )
            yield HealthWarning(
                f"room on n{node}", message if is_paused else disk_full_message(int(node), status["shortage"])
            )


def _snapshot_warnings(replica: "Replica") -> Iterator[HealthWarning]:
    snapshots, leader = replica.snapshots, replica.server.id
    waiting = [node for node, progress in replica.server.progress.items() if progress.transfer]
    if not waiting:
        snapshots.last_error = ""  # there may be space by the time another snapshot is needed
    elif snapshots.last_error:
        for node in waiting:
            yield HealthWarning(
                f"copy for n{node}",
                f"n{node} needs a snapshot to catch up, but the leader, n{leader}, cannot create one; "
                f"{snapshots.last_error}, or transfer leadership",
            )


def _missing_time_zone_warnings(replica: "Replica") -> Iterator[HealthWarning]:
    by_zone: dict[str, list[str]] = {}
    for name, zone in replica.as_leader().scheduler.schedules_missing_time_zone(
        replica.queue.machine, replica.now_ms()
    ):
        by_zone.setdefault(zone, []).append(name)
    for zone, names in by_zone.items():
        others = f" and {len(names) - 1} more" if len(names) > 1 else ""
        message = f"schedule {names[0]!r}{others} cannot run: {missing_time_zone_message(replica.server.id, zone)}"
        yield HealthWarning(f"time zone {zone}", message)


def _cluster_paused_warnings(replica: "Replica") -> Iterator[HealthWarning]:
    if replica.queue.machine.current_cluster_settings.paused:
        yield HealthWarning(
            "the pause",
            "the whole cluster is paused, as it is after a restore: no job starts until you resume it "
            f"({format_command('cluster resume')})",
        )


def missing_time_zone_message(node: int, zone: str) -> str:
    return (
        f"the time zone {zone!r} is unknown on the host of the leader, n{node}: install tzdata there, or transfer "
        "leadership"
    )
