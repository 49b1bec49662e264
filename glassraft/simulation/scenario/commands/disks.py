"""Scenario commands that damage a node's files. The node repairs itself as described in faults/disk_damage.py."""

from typing import TYPE_CHECKING

from glassraft.simulation.scenario.syntax import (
    ScenarioError,
    check_arg_count,
    parse_choice,
    parse_positive_int,
    scenario_command,
)
from glassraft.simulation.world.damageable_files import DAMAGE_KINDS, DAMAGE_TARGETS, FileFault
from glassraft.simulation.world.raft_disk import InMemoryRaftDisk

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario
    from glassraft.simulation.world.node import Node


@scenario_command(
    "damage n1 queue lost_file",
    "damage n1 raft lost_side_files",
    "damage n1 raft bit_flip [3|vote]",
    help="damage a file, or log entry 3, or the vote; other kinds are zeroed_page, truncation and rollback",
)
def damage_file(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 3, 4)
    [node] = scenario.nodes(args[:1])
    target = DAMAGE_TARGETS[DAMAGE_TARGETS.index(parse_choice(args[1], DAMAGE_TARGETS, "file"))]
    kinds: tuple[FileFault, ...] = (*DAMAGE_KINDS, "lost_side_files") if target == "raft" else DAMAGE_KINDS
    kind = kinds[kinds.index(parse_choice(args[2], kinds, "kind of damage"))]
    if kind == "rollback":
        _require_copy(node)
    index = None
    if len(args) == 4:
        if target != "raft" or kind not in ("bit_flip", "zeroed_page"):
            raise ScenarioError("only a bit flip or a zeroed page in the Raft file has a place")
        index = 0 if args[3] == "vote" else parse_positive_int(args[3], "the index of the entry")
    text = scenario.world.disk_damage.damage(node, target, kind, index)
    if not text:
        missing = f"entry {index}" if index else "write that it could lose"
        raise ScenarioError(f"the {target} file of n{node.id} has no {missing}")
    assert isinstance(node.disk, InMemoryRaftDisk)
    node.record_event("fault", kind="damage", text=text, indexes=sorted(node.disk.damaged_indexes))
    scenario.write(f"n{node.id} has a disk fault: {text}", node.id)


@scenario_command("scrub n1 n2", help="let the given nodes verify all their stored data, and repair any damage")
def scrub_files(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    for node in scenario.running(args):
        if node.paused:
            raise ScenarioError(f"n{node.id} is paused")
        scenario.world.disk_damage.scrub(node)


@scenario_command("repair n1", help="let a damaged node ask now to be removed, or to be added again; `run` also does")
def continue_repair(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1, 1)
    [node] = scenario.nodes(args)
    stage = scenario.world.disk_damage.repair_stage(node)
    if stage == "snapshot":
        raise ScenarioError(f"n{node.id} waits for a snapshot, and asks for it in its reply to a heartbeat")
    if stage not in ("waiting", "rejoining"):
        raise ScenarioError(f"n{node.id} is not waiting to be removed or added")
    if stage == "rejoining" and scenario.running(args)[0].paused:
        raise ScenarioError(f"n{node.id} is paused")
    scenario.world.rejoins[node.id].try_step()


@scenario_command("copy n1", help="keep a copy of the node's files, for `restore` or a rollback")
def copy_files(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1, 1)
    [node] = scenario.nodes(args)
    if scenario.world.disk_damage.is_being_repaired(node):
        raise ScenarioError(f"n{node.id} is damaged: copy its files before the damage or after the repair")
    node.files.keep_copy()


@scenario_command(
    "restore n1", help="replace all the files of a stopped node with the copy; the node cannot detect this"
)
def restore_files(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1, 1)
    [node] = scenario.nodes(args)
    if node.replica is not None:
        raise ScenarioError(f"n{node.id} is running: stop it first with `crash n{node.id}`")
    _require_copy(node)
    scenario.world.disk_damage.roll_back_directory(node)
    scenario.write(f"n{node.id} is restored from a copy whose log ends at {node.disk.last_index}", node.id)


def _require_copy(node: "Node") -> None:
    if node.files.copied_contents is None:
        raise ScenarioError(f"there is no copy of the files of n{node.id}: make one first with `copy n{node.id}`")
