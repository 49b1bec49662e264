"""Trace events are complete: replaying them reproduces the server's state at any time."""

import sys
from dataclasses import dataclass, field
from typing import Any

import pytest

from glassraft.raft.inputs import Propose
from glassraft.raft.messages import Entry, Message
from glassraft.raft.ready import TraceEvent
from glassraft.raft.rules import Rules
from glassraft.simulation import single_run
from glassraft.simulation.coverage import COVERAGE_DESCRIPTIONS
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.world.node import Node
from tests.raft.single_server import (
    ServerHarness,
    append_entries,
    append_ok,
    entries,
    make_leader,
    request_vote,
    vote_reply,
)


@dataclass
class ReplayedState:
    """The state of a server, reconstructed from its trace events."""

    term: int
    voted_for: int | None
    log: list[Entry | None]
    """The log entries, with None for each one that a snapshot covers."""
    commit_index: int
    role: str = "follower"
    leader_id: int | None = None
    progress: dict[int, tuple[int, int]] = field(default_factory=dict)

    def apply(self, event: TraceEvent, peers: tuple[int, ...]) -> None:
        fields: dict[str, Any] = event.fields
        if event.event == "term":
            assert fields["was"] == self.term
            self.term, self.voted_for, self.leader_id = event.term, None, None
        elif event.event == "role":
            assert fields["was"] == self.role
            self.role, self.leader_id = fields["role"], fields["leader_id"]
            start = (len(self.log) + 1, 0)
            self.progress = dict.fromkeys(peers, start) if self.role == "leader" else {}
        elif event.event == "leader":
            self.leader_id = fields["leader_id"]
        elif event.event == "vote" and fields["granted"]:
            self.voted_for = fields["candidate"]
        elif event.event == "append":
            self.log += fields["entries"]
        elif event.event == "truncate":
            assert fields["last"] == len(self.log)
            del self.log[fields["first"] - 1 :]
        elif event.event == "install":
            if not fields["keeps_log"]:
                self.log = [None] * fields["index"]
            self.commit_index = max(self.commit_index, fields["index"])
        elif event.event == "commit":
            assert fields["was"] == self.commit_index
            self.commit_index = fields["index"]
        elif event.event == "progress" and fields["peer"] in peers:  # A leader also updates a removed server.
            self.progress[fields["peer"]] = (fields["next"], fields["match"])
        elif event.event == "membership" and self.role == "leader":
            start = (len(self.log) + 1, 0)
            self.progress = {peer: self.progress.get(peer, start) for peer in peers}
        assert event.term == self.term


class ReplayCheckingWorld(RandomWorld):
    """A simulation that replays each node's trace events and compares the result with the node's state."""

    def on_node_started(self, node: Node) -> None:
        if not hasattr(self, "folds"):
            self.folds: dict[int, ReplayedState] = {}
        disk = node.disk.contents  # type: ignore[attr-defined]
        log = [None] * disk.base.index + disk.entries
        self.folds[node.id] = ReplayedState(*disk.hard_state, log, node.server.last_applied)
        super().on_node_started(node)

    def on_trace_event(self, node: Node, event: TraceEvent) -> None:
        self.folds[node.id].apply(event, node.server.peers)
        super().on_trace_event(node, event)

    def on_raft_loop_finished(self, node: Node) -> None:
        super().on_raft_loop_finished(node)
        server, replayed = node.server, self.folds[node.id]
        assert (replayed.term, replayed.voted_for, replayed.role) == (
            server.current_term,
            server.voted_for,
            server.role,
        )
        assert (replayed.leader_id, replayed.commit_index) == (server.leader_id, server.commit_index)
        disk = node.disk.contents  # type: ignore[attr-defined]
        assert len(replayed.log) == server.log.last.index
        saved = node.disk.last_index
        # an iteration's last proposals are persisted by the next one
        assert saved == len(replayed.log) or node._has_pending_work
        unsaved = server.log.slice(saved + 1, max_entries=len(replayed.log), max_bytes=sys.maxsize)
        assert replayed.log[disk.base.index :] == [*disk.entries, *unsaved]
        progress = {peer: (known.next_index, known.match_index) for peer, known in server.progress.items()}
        assert replayed.progress == progress


@pytest.mark.thorough
@pytest.mark.sampled(8, others="lengthy")
@pytest.mark.parametrize("seed", range(20))
def test_replaying_trace_events_reproduces_server_state(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """The run also checks every property, so tests/simulation/test_single_run.py omits these seeds."""
    monkeypatch.setattr(single_run, "RandomWorld", ReplayCheckingWorld)
    result = single_run.simulate(seed)
    assert result.failure is None
    assert result.simulated_s >= 8.0
    assert set(result.coverage) <= set(COVERAGE_DESCRIPTIONS)


def event_names(events: list[TraceEvent]) -> list[str]:
    return [event.event for event in events if event.event != "timer"]


def test_election_emits_trace_events_in_order() -> None:
    node = ServerHarness(3)
    output = node.time_out()
    assert event_names(output.trace_events) == ["term", "role", "vote", "votes"]
    output = node.step(vote_reply(2))
    assert event_names(output.trace_events) == ["votes", "role", "append"]
    tally = output.trace_events[0].fields
    assert (tally["granted"], tally["refused"], tally["needed"]) == ([1, 2], [], 2)


def test_commit_event_lists_servers_that_hold_entry() -> None:
    node = make_leader(5)
    node.step(Propose("t", "a"))
    output = node.step(append_ok(2, 1, 2, 5), append_ok(4, 1, 2, 7))
    (commit,) = (event for event in output.trace_events if event.event == "commit")
    assert commit.fields == {"index": 2, "was": 1, "holders": [1, 2, 4]}


@pytest.mark.parametrize(
    ("message", "event", "why"),
    [
        (request_vote(term=1), "vote", "term_is_stale"),
        (request_vote(term=2, last=(1, 1)), "vote", "may_grant_vote"),
        (request_vote(term=3), "vote", "candidate_log_is_up_to_date"),
        (request_vote(term=3), "term", "term_is_newer"),
        (append_entries(term=2, entries=entries(2)), "truncate", "entry_conflicts"),
        (append_entries(term=2), "leader", "heard_leader_of_its_term"),
        (append_entries(term=2, prev=(1, 1), commit=1), "commit", "follower_commit_index"),
    ],
)
def test_trace_event_names_deciding_rule(message: Message, event: str, why: str) -> None:
    output = ServerHarness(terms=[1], term=2, voted_for=3).step(message)
    assert why in [traced.why for traced in output.trace_events if traced.event == event]


def test_rejection_reasons_are_rule_names() -> None:
    for request in (
        request_vote(term=1),
        request_vote(term=3),
        append_entries(term=1),
        append_entries(term=2, prev=(5, 1)),
    ):
        (reply,) = ServerHarness(terms=[1], term=2, voted_for=3).step(request).messages
        assert hasattr(Rules, reply.why)  # type: ignore[union-attr]


def test_noop_command_comes_from_callback_with_leader_time() -> None:
    node = ServerHarness(1)
    node.server.noop_command = lambda now: f"opened at {now:.1f}"
    node.now = 7.0
    node.time_out()
    assert node.disk.contents.entries == [Entry(1, 1, "noop", "opened at 7.0")]
