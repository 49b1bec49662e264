"""The random disk faults, which stay inside the guarantee of docs/guarantees.md.

A fault is skipped if it would leave that guarantee. These cases are therefore never drawn:

- Damage on half of the initial members or more at once. A node counts until its repair is complete.
- More than `MAX_DAMAGES_PER_NODE` faults on one node, after which it may rightly refuse another repair.
- Damage to a write that is not yet synced, which no node can tell from a torn write.
- A write by another program between a power failure and the next start, when no fingerprint may match the queue file.
- A rollback of a whole directory to a copy with another term or vote, because the node could then vote twice.
- A rollback of a whole directory that loses a configuration entry, an uncommitted entry, or an entry that is not on
  a majority of the voters without this node. The node could then help to elect a leader that lacks the entry.

The last two are needed because such a node cannot detect its loss, and a leader notices it only if the node had
acknowledged the lost entries to that same leader.

Runs with disk faults have no other removals and no fault sequences. In-memory disks model what the checksums find,
including latent damage; on real files, the production code decides. Some faults imitate operators and their scripts:

- Only `*.db` survives a crash: the node leaves and rejoins.
- A write-ahead log is deleted under a running node: it reopens its files, and is repaired only if it is killed first.
- Another program writes to the queue file or vacuums it: the queue is rebuilt from the log or a snapshot.
- Another program checkpoints, with the node running or crashed: the node needs no repair.
- The Raft file is missing at one start and then returns: the node resumes, unless it has requested its removal.
"""

from dataclasses import dataclass
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Final

from glassraft.simulation.faults.kinds import Fault, IsolateNode, NodeFault, random_duration, random_target_node
from glassraft.simulation.world.damageable_files import DAMAGE_KINDS, DAMAGE_TARGETS, DamageTarget, FileFault

if TYPE_CHECKING:
    from glassraft.simulation.random_world import RandomWorld
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.raft_disk import RaftDiskContents

MAX_DAMAGES_PER_NODE: Final = 3

ROLLBACK_RETRY_INTERVAL_S: Final = 0.2
"""Seconds between checks of whether a directory can be rolled back without leaving the guarantee."""


PARTIAL_LOG_POLL_INTERVAL_S: Final = 0.01
WRITE_LOCK_POLL_INTERVAL_S: Final = 0.01


def _may_damage(world: "RandomWorld", node: "Node") -> bool:
    return (
        not world.is_fault_free
        and node.replica is not None
        and world.damage_checks.damage_counts[node.id] < MAX_DAMAGES_PER_NODE
        and world.disk_damage.leaves_majority_intact(node)
    )


@dataclass(frozen=True)
class DamageFile(NodeFault):
    """A fault that damages one file of a node, and then lets the node scrub its files until the damage is gone."""

    target: DamageTarget
    kind: FileFault
    down_s: float = 0.0
    """Seconds for which the node is down, having crashed just before the damage. With 0, it keeps running."""
    scrub_interval_s: float = 1.0
    delay_s: float = 0.0
    """Seconds from `at` until the damage. A rollback returns to a copy that is made at `at`."""
    power: bool = False

    @classmethod
    def create_random(cls, random: Random, at: float) -> Fault:
        target, kind = random.choice(DAMAGE_TARGETS), random.choice((*DAMAGE_KINDS, "bit_flip", "bit_flip"))
        down_s = random.choice((0.0, random_duration(random, 1.0)))
        delay_s = random_duration(random, 1.0) if kind == "rollback" else 0.0
        scrub_interval_s = random_duration(random, 4.0)
        return cls(
            at, random_target_node(random), target, kind, down_s, scrub_interval_s, delay_s, random.random() < 0.4
        )

    @classmethod
    def create_random_mistake(cls, random: Random, at: float) -> Fault:
        who, down_s, scrub_interval_s = random_target_node(random), random_duration(random, 1.0), random.uniform(0.1, 4)
        mistakes = (
            cls(at, who, "raft", "lost_side_files", down_s, scrub_interval_s, power=random.random() < 0.4),
            cls(at, who, random.choice(DAMAGE_TARGETS), "lost_wal", 0.0, scrub_interval_s),
            cls(at, who, "queue", "foreign_write", random.choice((0.0, down_s)), scrub_interval_s),
            cls(at, who, "queue", "vacuum", random.choice((0.0, down_s)), scrub_interval_s),
        )
        return random.choice(mistakes)

    def inject_at_node(self, world: "RandomWorld", node: "Node") -> None:
        if self.kind == "rollback":
            node.files.keep_copy()
        world.call_later(self.delay_s, partial(self._damage, world, node))

    def _damage(self, world: "RandomWorld", node: "Node") -> None:
        if node.clock.busy_until > world.time.now:  # Wait for the write to be synced.
            return world.call_at(node.clock.busy_until, partial(self._damage, world, node))
        if not _may_damage(world, node):
            return
        if self.down_s:
            world.crash_node(node, self.down_s, power=self.power)
        elif self.kind in ("foreign_write", "vacuum") and node.queue.connection.in_transaction:
            return world.call_later(WRITE_LOCK_POLL_INTERVAL_S, partial(self._damage, world, node))
        if world.disk_damage.damage(node, self.target, self.kind):
            world.call_later(self.scrub_interval_s, partial(self._scrub, world, node))

    def _scrub(self, world: "RandomWorld", node: "Node") -> None:
        if world.nodes[node.id] is node and node.files.may_be_damaged:
            if node.replica is not None and not node.paused and node.clock.busy_until <= world.time.now:
                incarnation = node.incarnation
                world.disk_damage.scrub(node)
                if node.replica is not None and node.incarnation == incarnation:
                    # In real files, the damage may be harmless, or may matter only to SQLite's recovery.
                    node.record_event("stop", reason="a restart to reopen its files", failed=False)
                    world.stop_node_for_repair(node)
                    node.start()
            world.call_later(self.scrub_interval_s, partial(self._scrub, world, node))


@dataclass(frozen=True)
class MoveRaftFile(NodeFault):
    """A fault that restarts a node without its Raft file, and again with it after `away_s` seconds."""

    away_s: float

    @classmethod
    def create_random(cls, random: Random, at: float) -> Fault:
        return cls(at, random_target_node(random), random.choice((0.0, random_duration(random, 1.0))))

    def inject_at_node(self, world: "RandomWorld", node: "Node") -> None:
        if node.clock.busy_until <= world.time.now and _may_damage(world, node) and not node.files.may_be_damaged:
            world.call_later(self.away_s, partial(self._move_back, world, node))
            world.crash_node(node, self.away_s, power=False)
            world.disk_damage.damage(node, "raft", "moved_file")
            node.start()

    def _move_back(self, world: "RandomWorld", node: "Node") -> None:
        if world.nodes[node.id] is node:
            node.files.move_raft_file_back()


@dataclass(frozen=True)
class CheckpointFromOutside(NodeFault):
    """Another program's checkpoint of a node's files, after a crash unless `down_s` is 0. It must cause no repair."""

    down_s: float
    power: bool = False

    @classmethod
    def create_random(cls, random: Random, at: float) -> Fault:
        down_s = random.choice((0.0, random_duration(random, 1.0)))
        return cls(at, random_target_node(random), down_s, random.random() < 0.4)

    def inject_at_node(self, world: "RandomWorld", node: "Node") -> None:
        if self.down_s:
            world.crash_node(node, self.down_s, power=self.power)
        node.files.checkpoint_from_outside()
        world.coverage.record_hit("foreign_checkpoints")
        world.add_transcript_line(f"another program checkpoints the files of n{node.id}")


@dataclass(frozen=True)
class RollBackDirectory(NodeFault):
    """A fault that copies a node's directory, and restores the copy as soon as that loses entries and is safe."""

    down_s: float

    @classmethod
    def create_random(cls, random: Random, at: float) -> Fault:
        return cls(at, random_target_node(random), random_duration(random, 0.6))

    def inject_at_node(self, world: "RandomWorld", node: "Node") -> None:
        if node.replica is not None and not world.is_fault_free and not world.disk_damage.is_impaired(node):
            node.files.keep_copy()
            copy = node.files.copied_contents
            assert copy is not None
            world.call_later(ROLLBACK_RETRY_INTERVAL_S, partial(self._try_rollback, world, node, copy))

    def _try_rollback(self, world: "RandomWorld", node: "Node", copy: "RaftDiskContents") -> None:
        is_replaced = world.nodes[node.id] is not node or node.files.copied_contents is not copy
        if world.is_fault_free or is_replaced or world.disk_damage.is_impaired(node):
            return
        present = node.disk.contents
        lost = [entry for entry in present.entries if not copy.has_entry(entry.index, entry.term)]
        if (
            present.hard_state != copy.hard_state
            or present.base_configuration != copy.base_configuration
            or any(entry.kind == "configuration" for entry in lost)
        ):
            return self.inject_at_node(world, node)
        is_idle = node.clock.busy_until <= world.time.now
        if lost and is_idle and _may_damage(world, node) and _is_log_safe_without_node(world, node):
            world.crash_node(node, self.down_s, power=False)
            world.disk_damage.roll_back_directory(node)
        else:
            world.call_later(ROLLBACK_RETRY_INTERVAL_S, partial(self._try_rollback, world, node, copy))


def _is_log_safe_without_node(world: "RandomWorld", node: "Node") -> bool:
    """Return whether the node's whole log is committed, and is stored on a majority of the voters without it."""
    last, voters = node.server.log.last, world.voter_ids(node)
    others = [world.nodes[id] for id in voters if id != node.id]
    holders = [
        other
        for other in others
        if other.disk.has_entry(last.index, last.term) and not world.disk_damage.is_impaired(other)
    ]
    is_committed = last.index in world.checks.committed and world.checks.committed[last.index][0] == last.term
    return is_committed and len(holders) > len(voters) // 2


@dataclass(frozen=True)
class IsolateRejoiningNode(Fault):
    """A fault that isolates the next rejoining node whose partial log still lists it as a voter."""

    lasts_s: float

    @classmethod
    def create_random(cls, random: Random, at: float) -> Fault:
        return cls(at, random_duration(random, 2.5))

    def inject(self, world: "RandomWorld") -> None:
        if world.is_fault_free:
            return
        for node in world.running_nodes:
            if node.id in world.voter_ids(node) and node.server.log.last < world.disk_damage.joined_after(node):
                world.coverage.record_hit("rejoining_nodes_isolated")
                return IsolateNode(self.at, f"n{node.id}", self.lasts_s).inject_at_node(world, node)
        world.call_later(PARTIAL_LOG_POLL_INTERVAL_S, partial(self.inject, world))
