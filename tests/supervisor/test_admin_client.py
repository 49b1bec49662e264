"""Tests of how `admin_client` handles a leader's responses to membership requests."""

from typing import Any

import pytest

from glassraft.errors import GlassraftError, NoQuorum, OutcomeUnknown
from glassraft.rpc.faults import Fault
from glassraft.rpc.leader_search import KnownNodes
from glassraft.supervisor import admin_client


class Leader:
    """A fake `LeaderClient` and connection that returns the given State responses in order, then repeats the last."""

    def __init__(self, *states: dict[str, Any]) -> None:
        self.known_nodes = KnownNodes([("127.0.0.1", 1)])
        self.known_nodes.leader = 0
        self._states = list(states)

    def connection(self, id: int) -> "Leader":
        return self

    def call(self, method: str, **options: Any) -> Any:
        if method == "State":
            return self._states.pop(0) if len(self._states) > 1 else self._states[0]
        return {}


def state(*members: int, changing: bool) -> dict[str, Any]:
    return {"members": [*members], "learners": [], "members_are_changing": changing}


def test_a_removal_counts_once_it_is_committed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(admin_client, "RETRY_INTERVAL_S", 0.0)
    undone = Leader(state(1, 3, changing=True), state(1, 2, 3, changing=False))
    assert admin_client.wait_for_stable_members(undone, 5.0) == {1, 2, 3}


def test_nobody_waits_for_ever_for_a_change() -> None:
    with pytest.raises(GlassraftError, match="the cluster's members are changing: try again"):
        admin_client.wait_for_stable_members(Leader(state(1, 3, changing=True)), 0.0)


def test_a_leader_of_an_earlier_release_does_not_say_whether_they_change() -> None:
    assert admin_client.wait_for_stable_members(Leader({"members": [1], "learners": [4]}), 0.0) == {1, 4}


class Answers:
    """A fake `LeaderClient` that raises the given errors in order, then repeats the last. None means success."""

    def __init__(self, *ends: GlassraftError | None) -> None:
        self._ends = list(ends)

    def call(self, method: str, *params: Any, **options: Any) -> None:
        end = self._ends.pop(0) if len(self._ends) > 1 else self._ends[0]
        if end is not None:
            raise end


LOST = OutcomeUnknown("the outcome of RemoveServer is not known")
UNDER_WAY = Fault.named("change_under_way", "the change before this one is not committed")


@pytest.mark.parametrize("then", [NoQuorum("nothing was done"), UNDER_WAY])
def test_a_removal_in_doubt_stays_so_whatever_later_tries_end_with(
    monkeypatch: pytest.MonkeyPatch, then: GlassraftError
) -> None:
    monkeypatch.setattr(admin_client, "RETRY_INTERVAL_S", 0.0)
    with pytest.raises(OutcomeUnknown, match="the outcome of RemoveServer is not known"):
        admin_client.remove_server(Answers(LOST, then), 3, 0.01)
    with pytest.raises(type(then), match=str(then)):
        admin_client.remove_server(Answers(then), 3, 0.01)


def test_a_removal_in_doubt_is_done_where_the_server_is_no_member(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(admin_client, "RETRY_INTERVAL_S", 0.0)
    admin_client.remove_server(Answers(LOST, Fault.named("not_member", "n3 is no member")), 3, 5.0)


def test_a_refusal_says_nothing_of_an_earlier_removal_in_doubt(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(admin_client, "RETRY_INTERVAL_S", 0.0)
    refusal = Fault.named("no_quorum_left", "start the others first")
    with pytest.raises(OutcomeUnknown, match="is not known: an answer was lost, and now start the others first"):
        admin_client.remove_server(Answers(LOST, refusal), 3, 5.0)
