"""Tests of how `admin_client` handles a leader's responses to membership requests."""

from typing import Any

import pytest

from glassraft.errors import GlassraftError, NoQuorum, OutcomeUnknown
from glassraft.rpc.leader_search import KnownNodes
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.supervisor import admin_client


class FakeLeader:
    """A fake `LeaderClient` and connection that returns the given State responses in order, then repeats the last."""

    def __init__(self, *states: dict[str, Any]) -> None:
        self.known_nodes = KnownNodes([("127.0.0.1", 1)])
        self.known_nodes.leader = 0
        self._states = list(states)

    def connection(self, id: int) -> "FakeLeader":
        return self

    def call(self, method: str, **options: Any) -> Any:
        if method == "State":
            return self._states.pop(0) if len(self._states) > 1 else self._states[0]
        return {}


def make_state(*members: int, changing: bool) -> dict[str, Any]:
    return {"members": [*members], "learners": [], "members_are_changing": changing}


def test_stable_members_ignores_uncommitted_removal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(admin_client, "RETRY_INTERVAL_S", 0.0)
    leader = FakeLeader(make_state(1, 3, changing=True), make_state(1, 2, 3, changing=False))
    assert admin_client.wait_for_stable_members(leader, 5.0) == {1, 2, 3}


def test_wait_for_stable_members_times_out() -> None:
    with pytest.raises(GlassraftError, match="a membership change is in progress: try again"):
        admin_client.wait_for_stable_members(FakeLeader(make_state(1, 3, changing=True)), 0.0)


class ScriptedClient:
    """A fake `LeaderClient` that raises the given errors in order, then repeats the last. None means success."""

    def __init__(self, *outcomes: GlassraftError | None) -> None:
        self._outcomes = list(outcomes)

    def call(self, method: str, *params: Any, **options: Any) -> None:
        outcome = self._outcomes.pop(0) if len(self._outcomes) > 1 else self._outcomes[0]
        if outcome is not None:
            raise outcome


OUTCOME_UNKNOWN = OutcomeUnknown("the outcome of RemoveServer is unknown")
CHANGE_IN_PROGRESS = Fault.named("change_under_way", "the change before this one is not committed")


@pytest.mark.parametrize("then", [NoQuorum("nothing was done"), CHANGE_IN_PROGRESS])
def test_removal_stays_in_doubt_if_later_attempts_fail(monkeypatch: pytest.MonkeyPatch, then: GlassraftError) -> None:
    monkeypatch.setattr(admin_client, "RETRY_INTERVAL_S", 0.0)
    with pytest.raises(OutcomeUnknown, match="the outcome of RemoveServer is unknown"):
        admin_client.remove_server(ScriptedClient(OUTCOME_UNKNOWN, then), 3, 0.01)
    with pytest.raises(type(then), match=str(then)):
        admin_client.remove_server(ScriptedClient(then), 3, 0.01)


def test_removal_in_doubt_succeeds_if_retry_reports_not_member(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(admin_client, "RETRY_INTERVAL_S", 0.0)
    admin_client.remove_server(ScriptedClient(OUTCOME_UNKNOWN, Fault.named("not_member", "n3 is not a member")), 3, 5.0)


def test_rejection_after_removal_in_doubt_raises_outcome_unknown(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(admin_client, "RETRY_INTERVAL_S", 0.0)
    rejection = Fault.named("no_quorum_left", "start the others first")
    with pytest.raises(
        OutcomeUnknown, match="is unknown: a response was lost, and the retry was rejected: start the others first"
    ):
        admin_client.remove_server(ScriptedClient(OUTCOME_UNKNOWN, rejection), 3, 5.0)
