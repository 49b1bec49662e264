"""Tests of the model checker: it finds a violation if a rule is broken, and none otherwise."""

import pytest

from glassraft.raft.inputs import TimerTick
from glassraft.simulation import __main__ as command
from glassraft.simulation.exhaustive.cluster import SearchBounds
from glassraft.simulation.exhaustive.history import FIGURE_3_PROPERTIES
from glassraft.simulation.exhaustive.search import search
from glassraft.simulation.exhaustive.server_state import FrozenServer, ServerConfig, freeze_server, thaw_server
from glassraft.simulation.exhaustive.shard import SearchPlan
from glassraft.simulation.mutants.raft import MUTANTS

KIND = ServerConfig(members=(1, 2, 3))
SMALL = SearchBounds(nodes=3, terms=2, entries=0, crashes=0)


def test_a_server_is_what_it_was_after_it_was_frozen() -> None:
    server = thaw_server(FrozenServer(1), KIND)
    server.step(TimerTick(), server.next_deadline)
    frozen = freeze_server(server, server.hard_state)
    assert (frozen.role, frozen.term, frozen.voted_for) == ("candidate", 1, 1)
    assert freeze_server(thaw_server(frozen, KIND), frozen.persisted) == frozen


def test_no_property_breaks_in_any_state_of_a_small_cluster() -> None:
    result = search(SearchPlan(SMALL))
    assert (result.is_complete, result.violation) == (True, "")
    assert (result.states, result.depth) == (1321, 9)


def test_several_processes_visit_the_same_states() -> None:
    result = search(SearchPlan(SMALL), jobs=2)
    assert (result.is_complete, result.states, result.depth) == (True, 1321, 9)


@pytest.mark.thorough
def test_nor_with_every_order_of_messages() -> None:
    result = search(SearchPlan(SMALL, by_messages=True))
    assert (result.is_complete, result.violation, result.states) == (True, "", 28_614)


@pytest.mark.thorough
def test_nor_with_a_command_a_crash_and_a_late_message() -> None:
    assert search(SearchPlan(SMALL._replace(entries=1, crashes=1))).is_complete
    assert search(SearchPlan(SMALL._replace(late_messages=1))).is_complete


def test_a_broken_rule_is_found_in_the_fewest_moves() -> None:
    result = search(SearchPlan(SMALL, "votes-twice", checked_properties=FIGURE_3_PROPERTIES))
    assert (result.violation, len(result.counterexample)) == ("Election Safety", 2)
    assert MUTANTS["votes-twice"].violated_property == "One vote a term", "which is what Election Safety rests on"


def test_the_command_tells_what_it_visited(capsys: pytest.CaptureFixture[str]) -> None:
    assert command.main(["--exhaustive", "--entries", "0", "--crashes", "0"]) == 0
    told = capsys.readouterr().out
    assert "3 nodes, 2 terms: 1,321 states" in told
    assert "No property was broken." in told


def test_the_command_tells_the_shortest_run_that_breaks_a_property(capsys: pytest.CaptureFixture[str]) -> None:
    assert command.main(["--exhaustive", "--broken", "votes-twice", "--crashes", "0"]) == 1
    told = capsys.readouterr().out
    assert "1. n1 stands for election: reaches n2" in told
    assert "BROKEN One vote a term; no property breaks in fewer than 2 moves" in told


def test_the_command_says_how_far_it_came(capsys: pytest.CaptureFixture[str]) -> None:
    assert command.main(["--exhaustive", "--most-states", "100"]) == 3
    assert "Stopped before the end: up to 2 moves no property can be broken" in capsys.readouterr().out
