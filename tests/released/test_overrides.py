"""Subclasses written for earlier releases still take effect, although the methods that they override have changed."""

import runpy
import zipfile
from random import Random
from unittest.mock import patch

import pytest

from glassraft.events import Fold, ReplayedNode
from glassraft.raft import election
from glassraft.raft.inputs import TransferLeadership
from glassraft.raft.messages import AppendEntries, LogPosition, RequestVote
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings
from glassraft.rpc.server import RpcServer
from glassraft.simulation.mutants.base import MUTANT_REGISTRY
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.scenario import regenerate_transcript
from tests.raft.single_server import ServerHarness, make_leader
from tests.released.archives import extract
from tests.support.scripts import ROOT


class OldStyle(Server):
    def open_term(self):
        self.note("old", "")
        super().open_term()


class NewStyle(Server):
    def append_noop(self):
        self.trace("new", "")
        super().append_noop()


class OldOnNew(NewStyle):
    def open_term(self):
        self.note("old", "")
        super().open_term()


class OldMixin:
    def open_term(self):
        self.note("old", "")
        super().open_term()


@pytest.mark.parametrize(
    ("bases", "expected"),
    [
        ((OldStyle,), ["old"]),
        ((OldOnNew,), ["old", "new"]),
        ((NewStyle, OldStyle), ["new", "old"]),
        ((OldMixin, Server), ["old"]),
    ],
)
def test_each_override_runs_once_whichever_name_it_has(bases, expected):
    node = ServerHarness(server_class=type("Subclass", bases, {}))
    events = [each.event for each in node.become_leader().trace_events]
    assert [event for event in events if event in ("old", "new")] == expected
    assert node.terms == [1]


def test_override_of_a_property_takes_effect():
    class Closed(Server):
        takes_proposals = property(lambda self: False)

    assert make_leader().server.takes_proposals
    assert not make_leader(server_class=Closed).server.accepts_proposals


def test_override_of_a_method_that_became_a_function_is_called():
    class Recording(Server):
        def transferred(self, ticket):
            super().transferred(ticket=f"seen {ticket}")

    for server_class, expected in (Recording, "seen t"), (Server, "t"):
        node = make_leader(server_class=server_class)
        node.step(TransferLeadership("t", 2))
        assert node.server.hand_over is node.server.transfer is not None
        output = node.step(AppendEntries(2, 1, 2, LogPosition(1, 1), (), 0, 1))
        assert [each.ticket for each in output.transferred] == [expected]


def test_override_receives_a_renamed_keyword_under_its_old_name():
    class Echo(RpcServer):
        def answer(self, body, at_once=False):
            return body, at_once

    with Echo("127.0.0.1", 0, vital=["Ping"]) as server:
        assert server.execute_call(b"call", synchronous=True) == (b"call", True)


def test_override_of_a_replayed_nodes_apply_receives_a_dictionary():
    seen = []

    class Recording(ReplayedNode):
        def apply(self, event):
            seen.append(event)
            super().apply(event)

    event = {"ts": 1.0, "mono": 1.0, "clock": 1, "node": 1, "seq": 1, "event": "term", "term": 2, "was": 0}
    fold = Fold()
    fold.nodes[1] = Recording(1)
    fold.apply(event)
    assert (seen, fold.nodes[1].term) == ([event], 2)


def test_pre_vote_is_true_only_while_one_is_running():
    node = ServerHarness(settings=Settings(pre_vote=True))
    assert not node.server.pre_vote
    node.time_out()
    assert node.server.pre_vote
    assert (node.server.pre_vote.term, node.server.pre_vote.votes) == (1, {1: True})


def test_campaign_marks_its_requests_as_a_transfer():
    node = ServerHarness()
    election.campaign(node.server, "test", transfer=True)
    assert node.step().only(RequestVote, 2).transfer


def test_server_accepts_its_noop_command_under_the_old_name():
    assert Server(1, [1], random=Random(1), opening=str).noop_command is str


# The release's own broken rules


@pytest.fixture(scope="module")
def released_mutants(tmp_path_factory):
    """The broken rules of 56c858f by name, defined by running that release's source with the current package."""
    stored = extract("56c858f.tar.xz", tmp_path_factory.mktemp("release"))
    with zipfile.ZipFile(stored / "run.pyz") as source, patch.dict(MUTANT_REGISTRY, clear=True):
        for name in ("broken_queue", "broken"):
            runpy.run_path(source.extract(f"glassraft/simulation/{name}.py", stored))
        return dict(MUTANT_REGISTRY)


@pytest.mark.thorough
def test_released_broken_rules_play_their_scenarios_like_the_current_ones(released_mutants):
    assert len(released_mutants) == 66
    different = []
    with patch.dict(MUTANTS, released_mutants):
        for name in released_mutants:
            transcript = (ROOT / "lessons" / "rules" / f"{name}.txt").read_text("utf-8")
            different += [name] if regenerate_transcript(transcript) != transcript else []
    assert different == []
