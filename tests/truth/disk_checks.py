"""Checks of the statements about full and damaged disks, and about repairs."""

import re

from glassraft.gui.statements.fault_statements import DamageInjected
from glassraft.narration.node_records import DamageFound, NodeStopped, RepairProgressed, WarningChanged
from tests.truth.registry import checks
from tests.truth.state import TrueDisk, Truth


def _check_description(text: str, disk: TrueDisk) -> None:
    if entry := re.search(r"log entry (\d+)", text):
        assert int(entry[1]) in disk.damaged_indexes
    elif "restored from an older copy" in text:
        assert disk.is_rolled_back
    else:
        assert any(damage and damage in text for damage in (disk.queue_damage, disk.raft_damage))


@checks(DamageInjected)
def check_injected_damage(statement: DamageInjected, truth: Truth) -> None:
    assert statement.node == truth.subject
    assert not truth.steps(statement.node)[0].disk.is_damaged
    _check_description(statement.description, truth.nodes[statement.node].disk)


@checks(DamageFound)
def check_found_damage(record: DamageFound, truth: Truth) -> None:
    assert record.node == truth.subject
    _check_description(record.damage, truth.nodes[record.node].disk)


@checks(RepairProgressed)
def check_repair(record: RepairProgressed, truth: Truth) -> None:
    """A node reports a local repair while it is down, so its next start shows what it has done."""
    assert record.node == truth.subject
    node = truth.nodes[record.node]
    states = truth.history.states[node.id]
    damage = next(each.disk for each in reversed(states) if each.ts <= truth.ts and each.disk.is_damaged)
    restarted = next((each for each in states if each.ts >= truth.ts and each.process == "running"), None)
    is_member = node.id in truth.leader.members
    is_voter = node.id in truth.leader.voters
    is_true_by_stage = {
        "waiting": node.disk.is_damaged and node.process != "running" and is_member,
        "removed": node.disk.is_damaged and not is_member and truth.leader.commit_index == truth.leader.last_index,
        "rejoining": node.disk == TrueDisk(repair_stage="rejoining") and not is_voter,
        "replay": damage.queue_damage and restarted.applied_index == restarted.snapshot_index == 0,
        "snapshot": damage.queue_damage and node.disk.repair_stage == "snapshot" and is_voter,
        "compact": damage.damaged_indexes and restarted.snapshot_index >= max(damage.damaged_indexes),
        "done": node.disk == TrueDisk() and node.process == "running" and is_voter,
    }
    assert is_true_by_stage[record.stage]


@checks(NodeStopped)
def check_stop(record: NodeStopped, truth: Truth) -> None:
    """A simulated node exits without a command only if it cannot be repaired."""
    assert record.node == truth.subject
    node = truth.nodes[record.node]
    assert node.process != "running"
    assert node.disk.repair_stage == "refused"
    assert record.has_failed
    assert record.is_unrepaired
    _check_description(record.reason, node.disk)


@checks(WarningChanged)
def check_warning(record: WarningChanged, truth: Truth) -> None:
    assert record.node == truth.subject
    words = re.search(r"n(\d+) (is low on storage|has lost log entries|was damaged)", record.warning)
    assert words, "the warning has no condition"
    node = truth.nodes[int(words[1])]
    is_present_by_problem = {
        "is low on storage": node.disk.is_full,
        "has lost log entries": node.id in truth.nodes[record.node].uncounted_followers,
        "was damaged": node.disk.repair_stage == "snapshot",
    }
    assert is_present_by_problem[words[2]] != record.is_over
