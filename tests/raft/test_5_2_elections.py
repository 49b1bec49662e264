"""Leader election (§5.2), and the RequestVote receiver rules of Figure 2."""

from dataclasses import replace
from random import Random

import pytest

from glassraft.raft.inputs import Propose, TimerTick
from glassraft.raft.messages import AppendEntries, RequestVote, RequestVoteReply
from glassraft.raft.rules import Rules
from glassraft.raft.server import Server
from glassraft.simulation.faults.fault_schedule import FaultSchedulePhase
from glassraft.simulation.scenario.commands.create_cluster import BASIC_RAFT_SETTINGS
from glassraft.simulation.single_run import draw_run_inputs, simulate
from glassraft.simulation.world.swappable_node_classes import NodeComponents
from tests.raft.cluster import agreed_leader_id, run_scenario
from tests.raft.single_server import ServerHarness, append_entries, make_leader, request_vote, vote_reply
from tests.support.sampling import mostly_thorough

SETTINGS = replace(BASIC_RAFT_SETTINGS, heartbeat_s=0.1, election_shortest_s=0.6, election_longest_s=1.2)


# Starting an election


def test_server_starts_as_follower_with_persisted_term_and_vote() -> None:
    server = ServerHarness(term=7, voted_for=2).server
    assert (server.role, server.current_term, server.voted_for, server.leader_id) == ("follower", 7, 2, None)


def test_follower_starts_election_on_timeout() -> None:
    node = ServerHarness(term=3, voted_for=2, terms=[1, 3])
    output = node.time_out()
    assert (node.server.role, node.server.current_term, node.server.voted_for) == ("candidate", 4, 1)
    assert [(m.receiver, type(m)) for m in output.messages] == [(2, RequestVote), (3, RequestVote)]
    request = output.only(RequestVote)
    assert (request.sender, request.term) == (1, 4)
    assert (request.last_log.index, request.last_log.term) == (2, 3)


def test_follower_starts_no_election_before_timeout() -> None:
    node = ServerHarness()
    assert not node.wait(0.599).messages
    assert node.server.role == "follower"


def test_election_timeouts_are_randomised_over_whole_interval() -> None:
    node = ServerHarness(settings=SETTINGS)
    timeouts = []
    for _ in range(300):
        started = node.now = node.server.next_deadline
        node.step(TimerTick())
        timeouts.append(node.server.next_deadline - started)
    assert 0.6 <= min(timeouts) < 0.62
    assert 1.18 < max(timeouts) <= 1.2


def test_randomised_timeouts_resolve_split_votes() -> None:
    # The paper's Figure 16, top: with identical timeouts, split votes would repeat forever.
    class FixedTimeout(Rules):
        def election_timeout_s(self, shortest_s: float, longest_s: float, random: Random) -> float:
            return shortest_s

    settings = replace(draw_run_inputs(0).settings, nodes=4, raft=BASIC_RAFT_SETTINGS)
    no_faults = (FaultSchedulePhase(0.0),)
    failure = simulate(0, settings, schedule=no_faults, parts=NodeComponents(FixedTimeout())).failure
    assert failure is not None
    assert failure.property == "A leader is elected in time"
    assert simulate(0, settings, schedule=no_faults).failure is None


def test_candidate_without_majority_starts_new_election_on_timeout() -> None:
    node = ServerHarness(5)
    node.time_out()
    node.step(vote_reply(2))
    output = node.time_out()
    assert node.server.current_term == 2
    assert [m.term for m in output.messages] == [2, 2, 2, 2]
    node.step(vote_reply(3, term=2))
    assert node.server.role == "candidate"  # the vote of term 1 does not count in term 2


# Winning


@pytest.mark.parametrize(("size", "needed"), [(2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4)])
def test_candidate_becomes_leader_with_majority_of_votes(size: int, needed: int) -> None:
    node = ServerHarness(size)
    node.time_out()
    for voter in range(2, needed):
        node.step(vote_reply(voter))
        assert node.server.role == "candidate"
    node.step(vote_reply(needed))
    assert node.server.role == "leader"


def test_duplicate_vote_counts_once() -> None:
    node = ServerHarness(5)
    node.time_out()
    node.step(vote_reply(2), vote_reply(2), vote_reply(2))
    assert node.server.role == "candidate"


def test_denied_votes_are_not_counted() -> None:
    node = ServerHarness(3)
    node.time_out()
    node.step(vote_reply(2, granted=False), vote_reply(3, granted=False))
    assert node.server.role == "candidate"


def test_single_server_elects_itself_and_commits_alone() -> None:
    node = ServerHarness(1)
    output = node.time_out()
    assert node.server.role == "leader"
    assert [entry.kind for entry in output.committed] == ["noop"]
    output = node.step(Propose("t", "a"))
    assert [entry.command for entry in output.committed] == ["a"]
    assert not output.messages


@pytest.mark.parametrize("size", mostly_thorough([1, 2, 3, 4, 5, 7], 1, 2, 3, 4, 5))
def test_cluster_agrees_on_one_leader(size: int) -> None:
    assert agreed_leader_id(run_scenario(f"cluster {size}", "run 5"))


def test_new_leader_sends_append_entries_to_all_peers_immediately() -> None:
    output = ServerHarness().become_leader()
    assert {m.receiver for m in output.messages if isinstance(m, AppendEntries)} == {2, 3}


def test_new_leader_without_noop_sends_empty_heartbeat_immediately() -> None:
    class NoNoopServer(Server):
        def append_noop(self) -> None: ...

    request = ServerHarness(server_class=NoNoopServer, terms=[1], term=1).become_leader().only(AppendEntries)
    assert (request.entries, request.prev_log.index) == ((), 1)


def test_heartbeats_are_sent_only_when_due() -> None:
    node = make_leader(settings=SETTINGS)
    node.now = node.server.next_deadline - 0.001
    assert not node.step(TimerTick()).messages
    heartbeat = node.time_out()
    assert [type(m) for m in heartbeat.messages] == [AppendEntries, AppendEntries]
    assert node.server.next_deadline == pytest.approx(node.now + 0.1)


def test_leader_starts_no_election() -> None:
    node = make_leader(settings=SETTINGS)
    node.wait(100.0)
    assert (node.server.role, node.server.current_term) == ("leader", 1)


# Losing


def test_candidate_steps_down_for_leader_of_same_term() -> None:
    node = ServerHarness(term=3)
    node.time_out()
    node.step(append_entries(sender=3, term=4))
    assert (node.server.role, node.server.leader_id) == ("follower", 3)
    assert node.disk.hard_state == (4, 1)  # its vote for itself is retained


def test_candidate_ignores_leader_of_earlier_term() -> None:
    node = ServerHarness(term=3)
    node.time_out()
    node.step(append_entries(sender=3, term=3))
    assert (node.server.role, node.server.leader_id) == ("candidate", None)


def test_votes_received_after_losing_election_are_ignored() -> None:
    node = ServerHarness(5)
    node.time_out()
    node.step(append_entries(sender=3, term=1))
    node.step(vote_reply(2), vote_reply(4), vote_reply(5))
    assert node.server.role == "follower"


# Receiving RequestVote (Figure 2)


def test_vote_is_persisted_before_reply_is_sent() -> None:
    node = ServerHarness()
    node.server.step(request_vote(3, term=1), 0.0)
    ready = node.ready()
    assert ready.hard_state == (1, 3)
    assert ready.messages_now == []
    assert [m.vote_granted for m in ready.messages_after if isinstance(m, RequestVoteReply)] == [True]


def test_only_first_candidate_of_term_is_granted_vote() -> None:
    node = ServerHarness()
    output = node.step(request_vote(2, term=1), request_vote(3, term=1))
    assert output.only(RequestVoteReply, 2).vote_granted
    rejected = output.only(RequestVoteReply, 3)
    assert (rejected.vote_granted, rejected.why) == (False, "may_grant_vote")


def test_repeated_request_from_same_candidate_is_granted() -> None:
    node = ServerHarness()
    node.step(request_vote(2, term=1))
    assert node.step(request_vote(2, term=1)).only(RequestVoteReply).vote_granted


def test_vote_survives_crash() -> None:
    voted = ("cluster 3", "cut n1", "hold n3 -> n2", "timeout n2", "crash n3", "restart n3", "drop", "heal")
    world = run_scenario(*voted, "cut n2", "timeout n1")  # n1 campaigns in the same term and gets no vote
    assert [node.server.current_term for node in world.running_nodes] == [1, 1, 1]
    assert world.nodes[1].server.role == "candidate"


def test_candidate_and_leader_deny_other_candidates_of_same_term() -> None:
    node = ServerHarness()
    node.time_out()
    assert not node.step(request_vote(2, term=1)).only(RequestVoteReply).vote_granted
    node.step(vote_reply(3))
    assert not node.step(request_vote(2, term=1)).only(RequestVoteReply).vote_granted


# Timers (Figure 2: without receiving AppendEntries from current leader or granting vote)


def resets_election_timer(node: ServerHarness, *events: object) -> bool:
    """Return whether the inputs reset the election timer."""
    node.now += 0.5
    deadline = node.server.election_deadline
    node.step(*events)  # type: ignore[arg-type]
    return node.server.election_deadline >= node.now + 0.6 and node.server.election_deadline != deadline


def test_append_entries_resets_election_timer() -> None:
    assert resets_election_timer(ServerHarness(term=1), append_entries(term=1))


def test_append_entries_resets_election_timer_despite_log_mismatch() -> None:
    assert resets_election_timer(ServerHarness(term=1), append_entries(term=1, prev=(9, 1)))


def test_granting_vote_resets_election_timer() -> None:
    assert resets_election_timer(ServerHarness(term=1), request_vote(term=2))


def test_denying_vote_does_not_reset_election_timer() -> None:
    assert not resets_election_timer(ServerHarness(term=1, terms=[1]), request_vote(term=2))


def test_higher_term_alone_does_not_reset_election_timer() -> None:
    assert not resets_election_timer(ServerHarness(term=1), vote_reply(term=2, granted=False))


def test_stepping_down_as_leader_resets_election_timer() -> None:
    node = make_leader()
    node.now += 50.0
    node.step(vote_reply(2, term=2, granted=False))
    assert node.server.election_deadline >= node.now + 0.6


def test_frequent_appends_reset_timer_but_emit_few_timer_events() -> None:
    node = ServerHarness(settings=SETTINGS)
    timer_events = 0
    for number in range(100):
        node.now = 0.2 + number / 1000
        output = node.step(append_entries(round=number))
        timer_events += sum(event.event == "timer" for event in output.trace_events)
        assert node.server.election_deadline >= node.now + 0.6
    assert timer_events == 2  # at most one event per half heartbeat interval


def test_next_deadline_is_election_timeout_or_heartbeat_depending_on_role() -> None:
    node = ServerHarness()
    assert node.server.next_deadline == node.server.election_deadline
    node.become_leader()
    assert node.server.next_deadline == node.server.heartbeat_due


def test_server_time_never_decreases() -> None:
    server: Server = ServerHarness().server
    server.step(TimerTick(), 0.5)
    server.step(TimerTick(), 0.2)
    assert server.now == 0.5


def test_server_with_empty_configuration_denies_all_votes() -> None:
    """Its files may replace lost ones, which held earlier votes and committed entries."""
    node = ServerHarness(0)
    for pre_vote in (True, False):
        reply = node.step(request_vote(2, term=5)._replace(pre_vote=pre_vote)).only(RequestVoteReply)
        assert (reply.vote_granted, reply.why) == (False, "knows_its_cluster")
    assert node.server.voted_for is None
