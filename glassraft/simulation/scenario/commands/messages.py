"""Scenario commands that cut links and that hold, release, drop, duplicate or reorder messages."""

import itertools
from typing import TYPE_CHECKING

from glassraft.raft.messages import Message
from glassraft.simulation.scenario.network import Pick, every
from glassraft.simulation.scenario.syntax import ScenarioError, count, one_of, whole, word
from glassraft.simulation.trace_text import TEXTS

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario

ANY = "*"


@word("cut n1", "cut n1 n2 | n3 n4 n5", "cut n1 -> n3")
def cut(scenario: "Scenario", words: list[str]) -> None:
    """isolate a node, partition the network into groups, or cut one direction of a link"""
    count(words, 1)
    network = scenario.world.network
    if "->" in words:
        sender, receiver = _ends(scenario, words)
        if sender is None or receiver is None:
            raise ScenarioError("a cut is between nodes with names, not *")
        network.cut([(sender, receiver)])
        return scenario.world.tell_links()
    network.cut(_links_between(scenario, words))
    scenario.world.tell_links()


@word("heal [n1 n2 | n3]")
def heal(scenario: "Scenario", words: list[str]) -> None:
    """restore all network links, or only those between the given groups"""
    network = scenario.world.network
    if words:
        for link in _links_between(scenario, words):
            network.cut_links.pop(link, None)
    else:
        network.heal()
    scenario.world.tell_links()


def _links_between(scenario: "Scenario", words: list[str]) -> list[tuple[int, int]]:
    """Return both directions of every link between the groups. A single group is paired with all other nodes."""
    groups = [_ids(scenario, group.split()) for group in " ".join(words).split("|")]
    if not all(groups):
        raise ScenarioError("there is a node missing beside |")
    if len(groups) == 1:
        groups.append([id for id in scenario.world.nodes if id not in groups[0]])
    pairs = [(a, b) for one, other in itertools.combinations(groups, 2) for a in one for b in other]
    return [link for a, b in pairs for link in ((a, b), (b, a))]


@word("hold n1 -> n3 [Kind]")
def hold(scenario: "Scenario", words: list[str]) -> None:
    """hold back matching messages from now on; * matches any node"""
    count(words, 1)
    scenario.world.network.keep_back(" ".join(words), pick(scenario, words))


@word("release [n1 -> n3 [Kind [2]]]")
def release(scenario: "Scenario", words: list[str]) -> None:
    """deliver held messages and stop holding such messages; 2 selects only the second match"""
    network = scenario.world.network
    chosen = _held(scenario, words)
    for name in [" ".join(words)] if words else list(network.holding):
        network.let_go(name)
    network.release(chosen)


@word("drop [n1 -> n3 [Kind [2]]]")
def drop(scenario: "Scenario", words: list[str]) -> None:
    """drop the matching held messages"""
    with scenario.silence():
        scenario.world.network.drop(_held(scenario, words))


@word("duplicate [n1 -> n3 [Kind [2]]]")
def duplicate(scenario: "Scenario", words: list[str]) -> None:
    """duplicate the matching held messages"""
    scenario.world.network.duplicate(_held(scenario, words))


@word("aside n1 -> n3 [Kind [2]]")
def aside(scenario: "Scenario", words: list[str]) -> None:
    """set held messages aside, so that `flow` does not deliver them"""
    count(words, 1)
    scenario.world.network.put_aside(_held(scenario, words))


@word("flow")
def flow(scenario: "Scenario", words: list[str]) -> None:
    """deliver all held messages and those that they cause, except for messages set aside"""
    count(words, 0, 0)
    scenario.world.network.flow()


@word("reorder [n1 -> n3 [Kind]]")
def reorder(scenario: "Scenario", words: list[str]) -> None:
    """reverse the order of the matching held messages"""
    scenario.world.network.reorder(pick(scenario, words))


def pick(scenario: "Scenario", words: list[str]) -> Pick:
    """Parse `n1 -> n3 Kind` into a message filter. `*` matches any node, and omitted parts match everything."""
    if not words:
        return every
    sender, receiver = _ends(scenario, words)
    kinds = {kind.__name__ for kind in TEXTS}
    kind = one_of(words[3], sorted(kinds), "kind of message") if len(words) == 4 else None

    def chosen(message: Message) -> bool:
        return (
            sender in (None, message.sender)
            and receiver in (None, message.receiver)
            and kind in (None, type(message).__name__)
        )

    return chosen


def _held(scenario: "Scenario", words: list[str]) -> Pick:
    """Parse a filter for held messages, in which a number N after the kind selects only the Nth match."""
    if len(words) != 5:
        return pick(scenario, words)
    alike, which = pick(scenario, words[:4]), whole(words[4], "which of them")
    there = sum(alike(carried.message) for carried in scenario.world.network.held)
    if there < which:
        raise ScenarioError(f"only {there} such messages wait")
    places = itertools.count(1)
    return lambda message: alike(message) and next(places) == which


def _ends(scenario: "Scenario", words: list[str]) -> tuple[int | None, int | None]:
    if len(words) not in (3, 4) or words[1] != "->":
        raise ScenarioError(
            f"{' '.join(words)!r} chooses no messages; write n1 -> n3, * -> n3 or n1 -> n3 Kind"
        )
    sender, receiver = (None if end == ANY else _ids(scenario, [end])[0] for end in (words[0], words[2]))
    return sender, receiver


def _ids(scenario: "Scenario", names: list[str]) -> list[int]:
    return [node.id for node in scenario.nodes(names)]
