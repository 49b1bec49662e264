"""Tests of how the nodes' reports are combined, with the network replaced by a table."""

from typing import Any

import pytest

from glassraft.rpc.client_credentials import NO_CREDENTIALS, NodeAddressesAndCredentials
from glassraft.web.node_survey import Address, NodeSurveyor, Survey


def make_report(id: int, role: str, term: int, applied: int | None, members: int = 3) -> dict[str, Any]:
    """Return a node's response to Ping and, unless `applied` is None, to State."""
    ids = range(1, members + 1)
    ping = {"id": id, "role": role, "term": term, "nodes": [[f"n{each}", 1] for each in ids]}
    state = {"addresses": {str(n): f"n{n}:1" for n in ids}, "commit_index": applied, "last_applied": applied}
    return ping if applied is None else ping | state


def survey_twice(monkeypatch: pytest.MonkeyPatch, seeds: list[Address], reports: dict[Address, Any]) -> Survey:
    monkeypatch.setattr(NodeSurveyor, "_ask", lambda self, address: reports.get(address, {"error": "silent"}))
    surveyor = NodeSurveyor(NodeAddressesAndCredentials(seeds, NO_CREDENTIALS))
    first = surveyor.survey()
    assert surveyor.survey() == first
    return first


def test_leader_of_highest_term_counts_and_lag_is_measured_against_it(monkeypatch: pytest.MonkeyPatch) -> None:
    reports = {("n1", 1): make_report(1, "leader", 4, 90), ("n2", 1): make_report(2, "leader", 5, 100)}
    survey = survey_twice(monkeypatch, [("n1", 1)], reports)
    assert survey.leader == ("n2", 1)
    assert [(node.id, node.lag) for node in survey.status.nodes] == [(1, 10), (2, 0), (3, None)]


def test_leader_counts_although_partitioned_node_has_higher_term(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without PreVote, the partitioned node increments its term at every timeout."""
    reports = {("n1", 1): make_report(1, "leader", 4, 90), ("n2", 1): make_report(2, "candidate", 9, 80)}
    reports["n2", 1]["leader_id"] = 0
    survey = survey_twice(monkeypatch, [("n1", 1)], reports)
    assert (survey.leader, survey.status.problem) == (("n1", 1), "")


def test_removed_node_is_left_out_and_most_up_to_date_node_is_read_first(monkeypatch: pytest.MonkeyPatch) -> None:
    reports = {(f"n{id}", 1): make_report(id, "follower", 5, 10 * id, members=2) for id in (1, 2)}
    reports["n3", 1] = make_report(3, "follower", 4, 5)
    survey = survey_twice(monkeypatch, list(reports), reports)
    assert [name for _, name in survey.readable_nodes] == ["n2", "n1"]
    assert (survey.has_majority, survey.status.problem.partition(":")[0]) == (True, "No leader")


@pytest.mark.parametrize("applied", [7, None])
def test_nodes_are_used_at_their_forwarded_ports(monkeypatch: pytest.MonkeyPatch, applied: int | None) -> None:
    reports = {("localhost", id): make_report(id, "leader" if id == 2 else "follower", 5, applied) for id in (1, 2, 3)}
    survey = survey_twice(monkeypatch, list(reports), reports)
    assert survey.leader == ("localhost", 2)
    assert [node.address for node in survey.status.nodes] == ["localhost:1", "localhost:2", "localhost:3"]
