"""Damage to the nodes' files, and the way in which a simulated node repairs itself.

A node finds damage when it starts, when it reads the damaged data, or when it scrubs its files. It then stops, checks
all its files, and does what a real node does:

    "replay"    The queue file is damaged and the log is complete: apply the log to an empty queue.
    "snapshot"  The queue file is damaged and the log is compacted: keep voting, and wait for a snapshot.
    "compact"   A log entry is damaged that the queue has applied: compact the log past it.
    "waiting"   Anything else in the Raft file is damaged, or the leader reports that the node has lost entries: take
                no part in Raft, and ask to be removed. The stages "removed", "rejoining" and "done" follow.

A waiting node checks its files again at each start, and resumes if they are back and it has not yet reached a leader.

While faults are injected, the process can be killed at each step. This module injects whatever it is asked to.
faults/damage_kinds.py keeps the random faults inside the guarantee.
"""

import re
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Final

from glassraft.jobqueue.machine.state_machine import OutOfOrderEntry
from glassraft.raft.messages import EMPTY_LOG_POSITION, LogPosition
from glassraft.replica.disk_damage import LostAcknowledgedEntries
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.world.damageable_files import DamageTarget, FileFault
from glassraft.simulation.world.membership_admin import MembershipChange, RequestResultForwarder
from glassraft.simulation.world.rejoin import Rejoin
from glassraft.storage.node_identity import DamagedFile, DamagedQueueFile, DamagedRaftFile
from glassraft.storage.repair import RepairRefused

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

KILL_DURING_REPAIR_PROBABILITY: Final = 0.15
"""Probability that a node's process is killed at a step of its repair, while faults are being injected."""

MAX_DOWNTIME_DURING_REPAIR_S: Final = 1.0


def _describe(cause: Exception | str) -> str:
    """Return the text of an error without the directory of a run on real files, which differs from run to run."""
    return re.sub(r"\S*[/\\](?=node-\d)", "", str(cause))


class DiskDamage:
    """The damage injected into a world's nodes, and the repairs that are in progress."""

    def __init__(self, world: "World") -> None:
        self._world = world
        self._random = world.random_stream("disk damage")
        self.refusals: dict[int, str] = {}
        """The reason why a node stopped instead of repairing itself, by node ID."""
        self._needs_thorough_check: set[int] = set()
        """IDs of the nodes that have found damage and have not yet opened their files again."""
        self._rollbacks: dict[Node, tuple[int, LogPosition]] = {}
        """The term and the last log position that each node had when its directory was rolled back."""

    # Damage

    def damage(self, node: "Node", target: DamageTarget, kind: FileFault, index: int | None = None) -> str:
        """Damage a file of a running or stopped node, which does not notice yet. See `DamageableFiles.damage`."""
        text = node.files.damage(target, kind, self._random, index)
        if text:
            self._world.damage_checks.on_damaged(node)
            self._world.coverage.record_hit(f"damage_{kind}")
            self._world.coverage.record_hit(f"damaged_{target}_files")
            self._world.coverage.record_hit("damage_while_down", node.replica is None)
            self._world.add_transcript_line(f"n{node.id} has a disk fault: {text}")
        return text

    def roll_back_directory(self, node: "Node") -> None:
        """Replace all the files of a stopped node with the copy that `node.files.keep_copy` made."""
        self._world.checks.on_rolled_back(node)
        last_index = node.disk.last_index
        self._rollbacks[node] = node.disk.hard_state.term, LogPosition(node.disk.term_at(last_index), last_index)
        node.files.restore_copy()
        self._world.damage_checks.on_damaged(node)
        self._world.coverage.record_hit("directories_rolled_back")
        self._world.add_transcript_line(f"n{node.id} is rolled back to a copy that ends at {node.disk.last_index}")

    def is_being_repaired(self, node: "Node") -> bool:
        """Return whether the node has damage that it has not yet found, or has not yet finished repairing."""
        if node in self._rollbacks:
            _, last = self._rollbacks[node]
            if not node.disk.has_entry(last.index, last.term):
                return True
        return node.files.may_be_damaged or bool(self.repair_stage(node))

    def is_impaired(self, node: "Node") -> bool:
        """Return whether the node is being repaired, or the leader of its term may still report its rollback."""
        may_be_reported = node in self._rollbacks and self._rollbacks[node][0] >= node.disk.hard_state.term
        return may_be_reported or self.is_being_repaired(node)

    def leaves_majority_intact(self, node: "Node") -> bool:
        """Return whether this node is an initial member, and a majority of those stays intact if it is damaged."""
        members = self._world.initial_members
        intact = [id for id in members if id != node.id and not self.is_impaired(self._world.nodes[id])]
        return node.id in members and len(intact) > len(members) // 2

    # Detection

    def scrub(self, node: "Node") -> None:
        """Let a running node check all its stored data, and repair itself if it finds damage."""
        try:
            node.files.scrub()
        except DamagedFile as error:
            self._world.coverage.record_hit("damage_found_by_scrub")
            self._stop_and_repair(node, error)

    def on_node_error(self, node: "Node", error: Exception) -> None:
        """Handle an error in a node's Raft loop or background thread. Raise it again unless damage explains it."""
        if isinstance(error, LostAcknowledgedEntries):
            self._world.coverage.record_hit("lost_entries_reported")
        elif isinstance(error, DamagedFile) or (node.files.may_be_damaged and not isinstance(error, PropertyViolation)):
            self._world.coverage.record_hit("damage_found_in_use")
        elif isinstance(error, OutOfOrderEntry) and node.files.needs_snapshot:
            self._world.stop_node_for_repair(node)  # Only a scenario continues after the violation behind this.
            return node.record_event("fault", kind="kill")
        else:
            raise error
        self._stop_and_repair(node, error)

    def _stop_and_repair(self, node: "Node", error: Exception) -> None:
        world = self._world
        self._report_damage(node, error)
        node.files.close_after_error()
        world.stop_node_for_repair(node)
        if isinstance(error, LostAcknowledgedEntries):
            return self._start_rejoin(node, error)
        self._needs_thorough_check.add(node.id)
        downtime_s = self.draw_downtime_s(node)
        if downtime_s:
            return world.schedule_fault_undo(downtime_s, partial(world.restart_node, node))
        repairs_before = world.damage_checks.repair_counts[node.id]
        node.start()
        if not isinstance(error, DamagedFile) and world.damage_checks.repair_counts[node.id] == repairs_before:
            raise error

    def _report_damage(self, node: "Node", error: Exception) -> None:
        file = "queue" if isinstance(error, DamagedQueueFile) else "raft"
        self._world.on_damage_found(node, file, _describe(error))

    # Repair

    def check_files_before_start(self, node: "Node") -> bool:
        """Check and repair the files of a starting node. Return False if it must take no part in Raft."""
        world = self._world
        if (rejoin := world.rejoins.get(node.id)) is not None and rejoin.must_node_stay_down:
            if not (isinstance(rejoin, SelfRepair) and rejoin.is_raft_file_back()):
                return False
            rejoin.step = "done"
            world.coverage.record_hit("suspicions_dropped")
            world.on_repair_stage(node, "done", "the files are complete again")
        is_thorough = node.id in self._needs_thorough_check
        self._needs_thorough_check.discard(node.id)
        self.refusals.pop(node.id, None)
        try:
            repairs = node.files.verify_and_repair(thorough=is_thorough)
        except RepairRefused as refusal:
            self._refuse_repair(node, _describe(refusal))
            return False
        except DamagedRaftFile as error:
            if not is_thorough:
                self._report_damage_at_start(node, error)
            self._start_rejoin(node, error)
            return False
        for kind, cause in repairs:
            if not is_thorough:
                self._report_damage_at_start(node, DamagedFile(cause) if kind == "compact" else DamagedQueueFile(cause))
            world.on_repair_stage(node, kind, _describe(cause))
        return True

    def _report_damage_at_start(self, node: "Node", error: Exception) -> None:
        self._world.coverage.record_hit("damage_found_at_start")
        self._report_damage(node, error)

    def _refuse_repair(self, node: "Node", reason: str) -> None:
        self.refusals[node.id] = reason
        self._world.on_repair_stage(node, "refused", reason)

    def _start_rejoin(self, node: "Node", cause: Exception) -> None:
        world = self._world
        is_member = node.id in world.checks.committed_configuration().members
        if not is_member and self.repair_stage(node) != "rejoining":
            return self._refuse_repair(node, f"{_describe(cause)}, and n{node.id} is not a member of the cluster")
        world.on_repair_stage(node, "waiting", _describe(cause))
        is_refutable = isinstance(cause, DamagedRaftFile) and self.repair_stage(node) != "rejoining"
        if node.id in world.rejoins:
            world.rejoins[node.id].step = "done"  # The new files were damaged before the node was promoted.
        rejoin = world.rejoins[node.id] = SelfRepair(world, node.id)
        if is_refutable:
            rejoin.second_check = node.files.make_second_check()
        world.call_later(0.0, rejoin.try_next_recovery_step)

    def draw_downtime_s(self, node: "Node") -> float:
        """Decide whether the node is killed at this step of its repair. Return the seconds until its restart, or 0."""
        if self._world.is_fault_free or self._random.random() >= KILL_DURING_REPAIR_PROBABILITY:
            return 0.0
        self._world.coverage.record_hit("kills_during_repair")
        self._world.add_transcript_line(f"n{node.id} is killed during its repair")
        return self._random.uniform(0.05, MAX_DOWNTIME_DURING_REPAIR_S)

    def joined_after(self, node: "Node") -> LogPosition:
        """Return the position that the log of a node that is repairing itself must reach before it may vote."""
        rejoin = self._world.rejoins.get(node.id)
        return rejoin.removal_position if isinstance(rejoin, SelfRepair) and not rejoin.is_done else EMPTY_LOG_POSITION

    def repair_stage(self, node: "Node") -> str:
        """Return "waiting", "rejoining" or "snapshot" during a repair, "refused" after a refusal, and otherwise ""."""
        rejoin = self._world.rejoins.get(node.id)
        if rejoin is not None and not rejoin.is_done:
            return "waiting" if rejoin.must_node_stay_down else "rejoining"
        if node.id in self.refusals:
            return "refused"
        return "snapshot" if node.files.needs_snapshot else ""


class SelfRepair(Rejoin):
    """The removal and return of a node with a damaged Raft file, which the node itself requests.

    The current step is durable. A kill loses only the replies that the process was waiting for.
    """

    def __init__(self, world: "World", id: int) -> None:
        super().__init__(world, id, "remove" if world.components.repair_rules.must_be_removed_first() else "set aside")
        self._down_until = 0.0
        self.second_check: Callable[[], bool] | None = None
        """The check that can end the repair, until the node has requested its removal."""

    def is_raft_file_back(self) -> bool:
        return self.second_check is not None and self.second_check()

    @property
    def _node(self) -> "Node":
        return self._world.nodes[self.id]

    def try_step(self) -> None:
        world, node = self._world, self._node
        if self.step == "add":
            if node.replica is not None and not node.paused:
                super().try_step()
        elif world.time.now >= self._down_until:
            is_setting_aside = self.step == "set aside"
            if is_setting_aside and self._is_killed():
                return
            super().try_step()
            if is_setting_aside:
                world.on_repair_stage(self._node, "rejoining", "the damaged files are set aside")
            else:
                self._is_killed()

    def _is_killed(self) -> bool:
        downtime_s = self._world.disk_damage.draw_downtime_s(self._node)
        self._down_until = self._world.time.now + downtime_s
        return downtime_s > 0

    def _request_change(self, change: MembershipChange, completion: RequestResultForwarder) -> None:
        if self._world.membership_admin.request_own_change(change, self.id, completion):
            self.second_check = None
        else:
            self._world.coverage.record_hit("repairs_without_a_leader")

    def _on_removed(self) -> None:
        if self._world.time.now >= self._down_until:
            self._world.on_repair_stage(self._node, "removed", "the cluster has committed the removal")
            super()._on_removed()

    def _on_promoted(self) -> None:
        if self._node.replica is not None:
            super()._on_promoted()
            self._node.running_replica.is_rejoining = False
            self._world.on_repair_stage(self._node, "done", "the node is a voter again")
