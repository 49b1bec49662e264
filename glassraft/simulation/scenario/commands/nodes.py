"""Scenario commands that control timers, clocks, processes and disks."""

import math
from typing import TYPE_CHECKING

from glassraft.raft.extensions.snapshots import request_snapshot_creation
from glassraft.simulation.scenario.commands.workers import control_workers
from glassraft.simulation.scenario.syntax import (
    ScenarioError,
    check_arg_count,
    parse_choice,
    parse_positive_float,
    parse_positive_int,
    scenario_command,
)
from glassraft.simulation.world.node import CRASH_POINTS, CrashPoint
from glassraft.simulation.world.rejoin import WIPED_NODE_BOOTSTRAP_RANDOM_SEED, make_bootstrap_reply
from glassraft.simulation.world.snapshots import DISK_STALL_POLL_INTERVAL_S

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario
    from glassraft.simulation.world.node import Node


@scenario_command("timeout n1 n2", help="fire the election timers of the given nodes")
def fire_election_timers(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    for node in scenario.running(args):
        if node.server.role == "leader":
            raise ScenarioError(f"n{node.id} is the leader, so it has no election timer")
        if scenario.student_server is not None and math.isinf(node.server.election_deadline):
            raise ScenarioError(f"n{node.id} has not called reset_election_timer() since its timer last expired")
        scenario.world.fire_timer(node)


@scenario_command("heartbeat n1", help="fire the leader's heartbeat timer")
def fire_heartbeat_timer(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    for node in scenario.running(args):
        if node.server.role != "leader":
            raise ScenarioError(f"n{node.id} is not the leader, so it sends no heartbeats")
        scenario.world.fire_timer(node)


@scenario_command("snapshot n1", help="in the lab, take a snapshot of what a node has applied, and call on_snapshot")
def take_snapshots(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    if scenario.student_server is None:
        raise ScenarioError("Glassraft's Raft compacts automatically: use the cluster options kept and compact")
    if not scenario.student_server.HAS_SNAPSHOTS:
        raise ScenarioError("Figure 2 has no snapshots, which need `class Raft(SnapshotNode)`")
    for node in scenario.running(args):
        if node.server.last_applied <= node.server.log.base.index:
            raise ScenarioError(f"n{node.id} has no applied entries to compact: commit a job first")
        request_snapshot_creation(node.server)
        node.run_raft_loop()


@scenario_command("wait 0.5", help="advance time by the given seconds; a due timer fires only when its node next runs")
def skip_time(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1, 1)
    scenario.world.skip_time(parse_positive_float(args[0], "the time to wait"))


@scenario_command("run 5", help="advance time by the given seconds, firing each timer when it is due")
def run_for_seconds(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1, 1)
    scenario.world.run_for(parse_positive_float(args[0], "the time to run"))


@scenario_command("play 5", help="like `run`, but every message takes 0.1 s, including those that are withheld")
def play_for_seconds(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1, 1)
    scenario.world.play_for(parse_positive_float(args[0], "the time to play"))


@scenario_command(
    "crash n1 n2",
    "crash w1",
    "crash n1 before send [3]",
    help="kill nodes or workers now, or one node just before its next (here third) action of a kind, such as send",
)
def crash_nodes(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    if "before" in args:
        return _set_crash_point(scenario, args)
    for node in scenario.running(control_workers(scenario, "kill", args)):
        scenario.world.kill_node(node, power=False)


def _set_crash_point(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 3, 4)
    if args[1] != "before":
        raise ScenarioError(f"`before` applies to exactly one node, not {args[: args.index('before')]}")
    effect = parse_choice(args[2], CRASH_POINTS, "crash point")
    occurrence = parse_positive_int(args[3], "the occurrence number") if len(args) == 4 else 1
    scenario.running(args[:1])[0].crash_points.append(CrashPoint(effect, occurrence - 1, 0.0, is_power_failure=False))


@scenario_command("unplug n1 n2", help="cut the power to the given nodes, which also loses their unsynced writes")
def cut_power(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    for node in scenario.running(args):
        scenario.world.kill_node(node, power=True)


@scenario_command("restart n1 n2 w1", help="restart nodes from the state on their disks, or workers without their jobs")
def restart_nodes(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    for node in scenario.nodes(control_workers(scenario, "restart", args)):
        if node.replica is not None:
            raise ScenarioError(f"n{node.id} is already running")
        scenario.require_not_waiting(node)
        if node.id in scenario.emptied:
            _start_as_new_node(scenario, node)
        else:
            node.start()


@scenario_command("machine", help="start an additional node that is not yet a cluster member")
def add_spare_node(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 0, 0)
    scenario.world.add_spare_node()


@scenario_command("pause n1 w1", help="suspend the processes of nodes or workers, leaving their connections open")
def pause_nodes(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    for node in scenario.running(control_workers(scenario, "pause", args)):
        node.paused = True
        node.record_event("fault", kind="pause")


@scenario_command(
    "resume n1 w1",
    help="resume paused nodes or workers; a node then processes everything that arrived during the pause",
)
def resume_nodes(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    for node in scenario.running(control_workers(scenario, "resume", args)):
        if not node.paused:
            raise ScenarioError(f"n{node.id} is not paused")
        node.paused = False
        node.record_event("fault", kind="resume")
        node.run_raft_loop()


@scenario_command("rate n1 0.5", help="set the speed of the node's clocks; 0.5 is half speed")
def set_clock_rate(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 2)
    scenario.nodes(args[:1])[0].clock.set_rate(parse_positive_float(args[1], "the clock rate"))


@scenario_command(
    "stall n1", help="stall I/O on the node's queue database, which blocks syncs and making or verifying snapshots"
)
def stall_disk(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    for node in scenario.running(args):
        node.is_queue_disk_stalled = True


@scenario_command("unstall n1", help="end the node's disk stall and finish the blocked work")
def unstall_disk(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    for node in scenario.running(args):
        node.is_queue_disk_stalled = False
    scenario.world.run_for(DISK_STALL_POLL_INTERVAL_S)


@scenario_command("empty n1", help="wipe the node's disk and start it as a new node, unless a peer rejects it")
def wipe_disk(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1, 1)
    [node] = scenario.running(args)
    scenario.world.stop_node_with_wiped_disk(node)
    _start_as_new_node(scenario, node)


def _start_as_new_node(scenario: "Scenario", node: "Node") -> None:
    """Start a node with a wiped disk as if it were new. It stays down if a peer knows that the cluster has formed."""
    world = scenario.world
    replies = [
        make_bootstrap_reply(other, world.initial_members)
        for other in world.nodes.values()
        if other.replica is not None
    ]
    if any(
        world.components.rules.newcomer_is_refused(*each, str(node.id), WIPED_NODE_BOOTSTRAP_RANDOM_SEED)
        for each in replies
    ):
        scenario.emptied.add(node.id)
        scenario.write(f"n{node.id} is rejected as a new node: the cluster is already bootstrapped", node.id)
    else:
        scenario.emptied.discard(node.id)
        world.replace_with_empty_node(node.id)
