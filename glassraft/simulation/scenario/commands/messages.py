"""Words about messages: links that are cut, and messages that are held, released, dropped, doubled, turned around."""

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
    """lose what goes between these groups, or one and all others, or one way"""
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
    """all links carry messages again, or those between these groups"""
    network = scenario.world.network
    if words:
        for link in _links_between(scenario, words):
            network.cut_links.pop(link, None)
    else:
        network.heal()
    scenario.world.tell_links()


def _links_between(scenario: "Scenario", words: list[str]) -> list[tuple[int, int]]:
    """Both ways between any two of these groups; or between one, and all others."""
    groups = [_ids(scenario, group.split()) for group in " ".join(words).split("|")]
    if not all(groups):
        raise ScenarioError("there is a node missing beside |")
    if len(groups) == 1:
        groups.append([id for id in scenario.world.nodes if id not in groups[0]])
    pairs = [(a, b) for one, other in itertools.combinations(groups, 2) for a in one for b in other]
    return [link for a, b in pairs for link in ((a, b), (b, a))]


@word("hold n1 -> n3 [Kind]")
def hold(scenario: "Scenario", words: list[str]) -> None:
    """keep such messages back from now on; * is any node"""
    count(words, 1)
    scenario.world.network.keep_back(" ".join(words), pick(scenario, words))


@word("release [n1 -> n3 [Kind [2]]]")
def release(scenario: "Scenario", words: list[str]) -> None:
    """send what is held on its way, and hold such messages no longer; 2: the second alone"""
    network = scenario.world.network
    chosen = _held(scenario, words)
    for name in [" ".join(words)] if words else list(network.holding):
        network.let_go(name)
    network.release(chosen)


@word("drop [n1 -> n3 [Kind [2]]]")
def drop(scenario: "Scenario", words: list[str]) -> None:
    """lose what is held"""
    with scenario.silence():
        scenario.world.network.drop(_held(scenario, words))


@word("duplicate [n1 -> n3 [Kind [2]]]")
def duplicate(scenario: "Scenario", words: list[str]) -> None:
    """double what is held"""
    scenario.world.network.duplicate(_held(scenario, words))


@word("aside n1 -> n3 [Kind [2]]")
def aside(scenario: "Scenario", words: list[str]) -> None:
    """what is held stays so while all others flow"""
    count(words, 1)
    scenario.world.network.put_aside(_held(scenario, words))


@word("flow")
def flow(scenario: "Scenario", words: list[str]) -> None:
    """all that is held arrives, and what comes of it, but for what was put aside"""
    count(words, 0, 0)
    scenario.world.network.flow()


@word("reorder [n1 -> n3 [Kind]]")
def reorder(scenario: "Scenario", words: list[str]) -> None:
    """turn what is held around: the last that was sent will arrive first"""
    scenario.world.network.reorder(pick(scenario, words))


def pick(scenario: "Scenario", words: list[str]) -> Pick:
    """`n1 -> n3 Kind` chooses messages; * is any node, no kind is every kind, nothing is everything."""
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
    """Chooses among the messages that are held; a number behind the kind, the one in that place among those alike."""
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
