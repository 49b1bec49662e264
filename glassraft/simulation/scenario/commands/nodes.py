"""Scenario commands that control timers, clocks, processes and disks."""

from typing import TYPE_CHECKING

from glassraft.simulation.faults.disk_wipe import SEED, answer
from glassraft.simulation.faults.kinds import EFFECTS
from glassraft.simulation.scenario.syntax import ScenarioError, count, one_of, positive, whole, word
from glassraft.simulation.world.node import ArmedCut
from glassraft.simulation.world.snapshots import STANDS_S

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario
    from glassraft.simulation.world.node import Node


@word("timeout n1 n2")
def timeout(scenario: "Scenario", words: list[str]) -> None:
    """fire the election timers of the given nodes"""
    count(words, 1)
    for node in scenario.running(words):
        if node.server.role == "leader":
            raise ScenarioError(f"n{node.id} leads: it has no election timer")
        scenario.world.fire_timer(node)


@word("heartbeat n1")
def heartbeat(scenario: "Scenario", words: list[str]) -> None:
    """fire the leader's heartbeat timer"""
    count(words, 1)
    for node in scenario.running(words):
        if node.server.role != "leader":
            raise ScenarioError(f"n{node.id} does not lead: it has no heartbeat")
        scenario.world.fire_timer(node)


@word("wait 0.5")
def wait(scenario: "Scenario", words: list[str]) -> None:
    """advance time by the given seconds; a due timer fires only when its node next runs"""
    count(words, 1, 1)
    scenario.world.stand_still(positive(words[0], "the time to wait"))


@word("run 5")
def run(scenario: "Scenario", words: list[str]) -> None:
    """advance time by the given seconds, firing each timer when it is due"""
    count(words, 1, 1)
    scenario.world.let_run(positive(words[0], "the time to run"))


@word("crash n1 n2", "crash n1 before send [3]")
def crash(scenario: "Scenario", words: list[str]) -> None:
    """kill nodes immediately, or one node just before its next (here third) such effect"""
    count(words, 1)
    if "before" in words:
        return _crash_before(scenario, words)
    for node in scenario.running(words):
        scenario.world.end(node, power=False)


def _crash_before(scenario: "Scenario", words: list[str]) -> None:
    count(words, 3, 4)
    if words[1] != "before":
        raise ScenarioError(f"one process can end before an effect, not {words[: words.index('before')]}")
    effect = one_of(words[2], EFFECTS, "effect")
    which = whole(words[3], "which of them") if len(words) == 4 else 1
    scenario.running(words[:1])[0].armed.append(ArmedCut(effect, which - 1, 0.0, power=False))


@word("unplug n1 n2")
def unplug(scenario: "Scenario", words: list[str]) -> None:
    """cut the power to the given nodes, which also loses their unsynced writes"""
    count(words, 1)
    for node in scenario.running(words):
        scenario.world.end(node, power=True)


@word("restart n1 n2")
def restart(scenario: "Scenario", words: list[str]) -> None:
    """restart the given nodes from the state on their disks"""
    count(words, 1)
    for node in scenario.nodes(words):
        if node.replica is not None:
            raise ScenarioError(f"n{node.id} is up already")
        if node.id in scenario.emptied:
            _start_as_new(scenario, node)
        else:
            node.start()


@word("machine")
def machine(scenario: "Scenario", words: list[str]) -> None:
    """start an additional node that is not yet a cluster member"""
    count(words, 0, 0)
    scenario.world.add_machine()


@word("pause n1")
def pause(scenario: "Scenario", words: list[str]) -> None:
    """suspend the node's process, leaving its connections open"""
    count(words, 1)
    for node in scenario.running(words):
        node.paused = True


@word("resume n1")
def resume(scenario: "Scenario", words: list[str]) -> None:
    """resume a paused node, which then processes everything that arrived during the pause"""
    count(words, 1)
    for node in scenario.running(words):
        if not node.paused:
            raise ScenarioError(f"n{node.id} is not paused")
        node.resume()


@word("rate n1 0.5")
def rate(scenario: "Scenario", words: list[str]) -> None:
    """set the speed of the node's clocks; 0.5 is half speed"""
    count(words, 2, 2)
    scenario.nodes(words[:1])[0].clock.set_rate(positive(words[1], "a clock's rate"))


@word("stall n1")
def stall(scenario: "Scenario", words: list[str]) -> None:
    """stall the node's queue disk, which blocks queue syncs and making or verifying snapshots"""
    count(words, 1)
    for node in scenario.running(words):
        node.queue_stands = True


@word("unstall n1")
def unstall(scenario: "Scenario", words: list[str]) -> None:
    """end the node's disk stall and finish the blocked work"""
    count(words, 1)
    for node in scenario.running(words):
        node.queue_stands = False
    scenario.world.let_run(STANDS_S)


@word("empty n1")
def empty(scenario: "Scenario", words: list[str]) -> None:
    """wipe the node's disk and start it as a new node, unless a peer rejects it"""
    count(words, 1, 1)
    [node] = scenario.running(words)
    scenario.world.end(node, power=True)
    _start_as_new(scenario, node)


def _start_as_new(scenario: "Scenario", node: "Node") -> None:
    """Start a wiped node as a newcomer. It stays down if a running node knows that bootstrap is complete."""
    world = scenario.world
    met = [answer(other, world.founders) for other in world.nodes.values() if other.replica is not None]
    if any(world.parts.rules.newcomer_is_refused(*each, str(node.id), SEED) for each in met):
        scenario.emptied.add(node.id)
        scenario.write(f"n{node.id} is refused as a new node: the cluster has begun", node.id)
    else:
        scenario.emptied.discard(node.id)
        world.replace_machine(node.id)
