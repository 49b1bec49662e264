"""The leader's periodic check of the nodes' clocks, disks and versions, which produces health warnings.

The GetCluster and Stats RPCs return the result. The event log records when each warning starts and ends.
"""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from glassraft.replica.cluster_clock import BELIEVED_AFTER_S
from glassraft.replica.low_disk import enough_have_room, refused_for, short_nodes
from glassraft.replica.peer_status import PeerStatus

if TYPE_CHECKING:
    from glassraft.replica.replica import Replica

LOOK_EVERY_S: Final = 1.0

ASTRAY_MS: Final = 5_000
"""Milliseconds by which a node's clock may differ from the median before the leader reports a warning."""


class HealthWarning(NamedTuple):
    """A problem that needs an operator but does not stop the cluster: its subject and a message with a remedy."""

    about: str
    text: str


class Overview:
    """The leader's view of cluster health, updated by the Ready loop.

    Any thread may read `nodes` and `warnings`, because they are replaced and never modified.
    """

    def __init__(self) -> None:
        self.nodes: Mapping[str, Mapping[str, Any]] = {}
        """Per node ID: `machine` (supported state machine version, or 0), `shortage` and `clock_ahead_ms`."""
        self.troubles: tuple[HealthWarning, ...] = ()
        self._look_at = 0.0
        self._leads_since: float | None = None

    def look(self, replica: "Replica", now: float) -> None:
        """Run the health checks if they are due, and log each warning that has started or ended."""
        if self._leads_since is None:
            self._leads_since = now
        if now < self._look_at:
            return
        self._look_at = now + LOOK_EVERY_S
        self.nodes = _nodes(replica, now)
        clocks = (*_of_all_clocks(replica), *_of_clocks(self.nodes))
        disks = (*_of_disks(replica, self.nodes, now), *_of_snapshots(replica))
        troubles = (*clocks, *disks, *_of_schedules(replica), *_of_pause(replica))
        before = {trouble.about for trouble in self.troubles}
        after = {trouble.about for trouble in troubles}
        for trouble in troubles:
            if trouble.about not in before:
                replica.recorder.trouble(*trouble, is_over=False)
        for trouble in self.troubles:
            if trouble.about not in after:
                replica.recorder.trouble(*trouble, is_over=True)
        self.troubles = troubles

    def forget(self) -> None:
        """Discard all health information, because this node is not the leader."""
        self.nodes, self.troubles, self._look_at = {}, (), 0.0
        self._leads_since = None

    def leads_for_s(self, now: float) -> float:
        """Return the seconds for which this node has been the leader, or 0 if it is not the leader."""
        return 0.0 if self._leads_since is None else now - self._leads_since


def _nodes(replica: "Replica", now: float) -> Mapping[str, Mapping[str, Any]]:
    machine, own = replica.queue.machine, replica.server.id
    ahead_ms = replica.cluster_clock.ahead_ms(now, replica.clock.wall_ms())
    shortage = replica.room.excess(now, machine.cluster.max_bytes) or replica.room.shortage(now)
    standing = PeerStatus(machine.capabilities.version, shortage)
    nodes: dict[str, Mapping[str, Any]] = {}
    for node in sorted(replica.server.members):
        known = standing if node == own else replica.standings.of(node, now)
        nodes[str(node)] = {
            "machine": known.version if known else 0,
            "shortage": known.shortage if known else "",
            "clock_ahead_ms": ahead_ms.get(node),
        }
    return nodes


def _of_all_clocks(replica: "Replica") -> Iterator[HealthWarning]:
    ahead_s = replica.cluster_clock.doubted_ms / 1_000
    if ahead_s:
        yield HealthWarning(
            "the clocks",
            f"a majority of the nodes' clocks has leapt {ahead_s:,.0f} s ahead: if that is wrong, set them back within "
            f"{BELIEVED_AFTER_S:g} s, because then the cluster's time follows them, and never goes back",
        )


def _of_clocks(nodes: Mapping[str, Mapping[str, Any]]) -> Iterator[HealthWarning]:
    for node, seen in nodes.items():
        ahead_ms = seen["clock_ahead_ms"]
        if ahead_ms is not None and abs(ahead_ms) > ASTRAY_MS:
            side = "ahead of" if ahead_ms > 0 else "behind"
            yield HealthWarning(
                f"clock of n{node}",
                f"the clock of n{node} is {abs(ahead_ms) / 1_000:.1f} s {side} the median of the nodes' clocks, "
                "which is the cluster's time: set it right",
            )


def _of_disks(
    replica: "Replica", nodes: Mapping[str, Mapping[str, Any]], now: float
) -> Iterator[HealthWarning]:
    for node, seen in nodes.items():
        if seen["shortage"]:
            is_spared = int(node) != replica.server.id and enough_have_room(
                replica, short_nodes(replica, now), now
            )
            text = (
                f"no room on n{node}, so it gets no more entries while the others go on; {seen['shortage']}"
            )
            yield HealthWarning(
                f"room on n{node}", text if is_spared else refused_for(int(node), seen["shortage"])
            )


def _of_snapshots(replica: "Replica") -> Iterator[HealthWarning]:
    snapshots, leader = replica.snapshots, replica.server.id
    waiting = [node for node, progress in replica.server.progress.items() if progress.transfer]
    if not waiting:
        snapshots.failure = ""  # there may be space by the time another snapshot is needed
    elif snapshots.failure:
        for node in waiting:
            yield HealthWarning(
                f"copy for n{node}",
                f"n{node} needs a copy of the whole queue to catch up, and n{leader}, which leads, cannot make one; "
                f"{snapshots.failure}, or hand the lead over",
            )


def _of_schedules(replica: "Replica") -> Iterator[HealthWarning]:
    by_zone: dict[str, list[str]] = {}
    for name, zone in replica.firings.held(replica.queue.machine, replica.now_ms()):
        by_zone.setdefault(zone, []).append(name)
    for zone, names in by_zone.items():
        others = f" and {len(names) - 1} more" if len(names) > 1 else ""
        text = f"schedule {names[0]!r}{others} cannot fire: {no_zone(replica.server.id, zone)}"
        yield HealthWarning(f"time zone {zone}", text)


def _of_pause(replica: "Replica") -> Iterator[HealthWarning]:
    if replica.queue.machine.cluster.paused:
        yield HealthWarning(
            "the pause",
            "the whole cluster is paused, as a restored one is at first: no job starts until somebody resumes it "
            "(python jobs.py cluster resume)",
        )


def no_zone(node: int, zone: str) -> str:
    """Return the warning for a leader that lacks a schedule's time zone."""
    return (
        f"the system of n{node}, which leads, knows no time zone {zone!r}: install its time zones there (tzdata), "
        "or hand the lead over"
    )
