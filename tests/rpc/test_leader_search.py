"""Tests of the node counts that `LeaderSearch` reports when a call finds no leader."""

import random
from collections.abc import Mapping, Sequence
from typing import Any

import pytest

from glassraft.errors import NoQuorum, OutcomeUnknown
from glassraft.rpc.leader_search import KnownNodes, LeaderSearch
from glassraft.rpc.xmlrpc_faults import Fault

OLD_VOTERS, NEW_VOTERS = [1, 2, 3, 4, 5, 6], [1, 2, 3, 4, 5]


def membership(node_id: int, voters: Sequence[int], index: int) -> dict[str, Any]:
    return {"node_id": node_id, "members": len(voters), "voters": list(voters), "configuration_index": index}


def diagnose(details_by_node: Mapping[int, Mapping[str, Any]]) -> str:
    """Return the error of a search among six addresses, of which the given ones respond in order with a fault."""
    known = KnownNodes([("127.0.0.1", 7401 + node) for node in range(6)])
    search = LeaderSearch(known, "Take", is_write=True, now=0.0, deadline=1.0, rng=random.Random(1))
    for node, detail in details_by_node.items():
        search.on_fault(node, 0.0, Fault.named("not_leader", "no leader is known yet", detail))
    return str(search.diagnose_failure(lambda node: False))


@pytest.mark.parametrize("order", [(0, 1, 5), (5, 0, 1)], ids=["responds last", "responds first"])
@pytest.mark.parametrize(
    "removed", [membership(6, OLD_VOTERS, 7), membership(6, NEW_VOTERS, 9)], ids=["unaware", "aware of its removal"]
)
def test_removed_node_is_not_counted(removed: dict[str, Any], order: Sequence[int]) -> None:
    details = {0: membership(1, NEW_VOTERS, 9), 1: membership(2, NEW_VOTERS, 9), 5: removed}
    assert diagnose({node: details[node] for node in order}).startswith("no quorum: 2 of 5 nodes reachable, 3 needed")


@pytest.mark.parametrize(("detail", "keeps_waiting"), [({"is_held": True}, True), ({}, False)])
def test_only_a_held_log_restarts_the_timeout(detail: dict[str, Any], keeps_waiting: bool) -> None:
    known = KnownNodes([("127.0.0.1", 7401)])
    search = LeaderSearch(known, "Extend", is_write=True, now=0.0, deadline=15.0, rng=random.Random(1))
    search.on_fault(0, 14.0, Fault.named("busy", "try again", detail))
    assert search.should_give_up(28.0) != keeps_waiting
    assert search.should_give_up(29.0)


def test_node_with_two_addresses_is_counted_once() -> None:
    details = {0: membership(1, NEW_VOTERS, 9), 1: membership(2, NEW_VOTERS, 9), 5: membership(1, NEW_VOTERS, 9)}
    assert diagnose(details).startswith("no quorum: 2 of 5 nodes reachable")


def test_error_is_no_quorum_if_only_a_removed_node_responds() -> None:
    assert diagnose({5: membership(6, NEW_VOTERS, 9)}).startswith("no quorum: 0 of 5 nodes reachable")


@pytest.mark.parametrize(
    "detail",
    [{"members": 5}, {"members": 5, "node_id": [], "voters": 3, "configuration_index": "9"}],
    ids=["incomplete", "malformed"],
)
def test_nodes_that_do_not_identify_themselves_are_counted(detail: dict[str, Any]) -> None:
    assert diagnose({0: detail, 1: detail}).startswith("no quorum: 2 of 5 nodes reachable")


def start_search_among_three_nodes() -> LeaderSearch:
    known = KnownNodes([("127.0.0.1", 7401 + node) for node in range(3)])
    return LeaderSearch(known, "Submit", is_write=True, now=0.0, deadline=15.0, rng=random.Random(1))


REDIRECT = Fault.named("not_leader", "n2 is not the leader", {"host": "127.0.0.1", "port": 7401})


def test_error_names_running_leader_that_needed_more_time() -> None:
    search = start_search_among_three_nodes()
    search.on_fault(1, 0.0, REDIRECT)
    search.on_no_response(0, 15.0, "timed out", sent=True, timed_out=True)
    error = search.diagnose_failure(lambda node: True)
    assert isinstance(error, OutcomeUnknown)
    assert "timed out: 3 of 3 nodes reachable, but the request to 127.0.0.1:7401 needs longer" in str(error)


def test_error_names_leader_that_only_the_client_cannot_reach() -> None:
    search = start_search_among_three_nodes()
    search.on_fault(1, 0.0, REDIRECT)
    search.on_no_response(0, 1.0, "timed out", sent=False, timed_out=True)
    error = search.diagnose_failure(lambda node: node != 0)
    assert isinstance(error, NoQuorum)
    assert str(error).startswith("cannot reach the leader: 2 of 3 nodes reachable, but not 127.0.0.1:7401")


def test_leader_whose_proposal_timed_out_is_retried_until_it_is_deposed() -> None:
    search = start_search_among_three_nodes()
    leader = search.next_node(0.0)
    search.on_fault(leader, 5.0, Fault.named("outcome_unknown", "not committed yet", {"needed": 2}))
    assert search.in_doubt
    assert search.next_node(5.0) == leader
    search.on_fault(leader, 6.0, Fault.named("outcome_unknown", "deposed", {"leader_id": 0}))
    assert search.next_node(6.0) != leader
    assert "no leader: 3 of 3" in str(search.diagnose_failure(lambda node: True))
