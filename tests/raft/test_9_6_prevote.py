"""Pre-vote (diss. §9.6), and the denial of votes while a leader is alive (diss. §4.2.3)."""

import pytest

from glassraft.raft.messages import AppendEntriesReply, RequestVote, RequestVoteReply
from glassraft.raft.ready import HardState
from glassraft.raft.settings import DEFAULT_SETTINGS, Settings
from tests.raft.cluster import agreed_leader_id, run_scenario
from tests.raft.single_server import (
    ServerHarness,
    append_entries,
    make_leader,
    pre_vote_reply,
    pre_vote_request,
    request_vote,
    vote_reply,
)
from tests.support.sampling import mostly_thorough

PRE_VOTE_ONLY = Settings(check_quorum=False)
SCENARIO_OPTIONS = "pre_vote=on check_quorum=on"
"""The scenario options that match the defaults of a real node."""


def make_server(size: int = 3, **options: object) -> ServerHarness:
    """Return a server with pre-vote and check-quorum enabled, as on a real node."""
    return ServerHarness(size, settings=DEFAULT_SETTINGS, **options)  # type: ignore[arg-type]


# Requesting pre-votes


def test_timeout_starts_pre_vote_without_changing_term_or_vote() -> None:
    node = make_server(term=3, voted_for=2, terms=[1, 3])
    output = node.time_out()
    assert (node.server.role, node.server.current_term, node.server.voted_for) == ("follower", 3, 2)
    assert node.disk.hard_state == HardState(3, 2)
    request = output.only(RequestVote, 3)
    assert (request.pre_vote, request.term, request.transfer) == (True, 4, False)
    assert (request.last_log.index, request.last_log.term) == (2, 3)


def test_starting_pre_vote_clears_leader_id() -> None:
    node = make_server()
    node.step(append_entries(sender=2, term=1))
    assert node.server.leader_id == 2
    output = node.time_out()
    assert node.server.leader_id is None
    assert ("leader", {"leader_id": None}) in [(event.event, event.fields) for event in output.trace_events]


def test_majority_of_pre_votes_starts_election() -> None:
    node = make_server(5)
    node.time_out()
    assert not node.step(pre_vote_reply(2)).messages
    output = node.step(pre_vote_reply(3))
    assert (node.server.role, node.server.current_term) == ("candidate", 1)
    assert node.disk.hard_state == (1, 1)
    assert not output.only(RequestVote).pre_vote


def test_pre_vote_does_not_count_as_vote() -> None:
    node = make_server(3)
    node.time_out()
    node.step(pre_vote_reply(2), pre_vote_reply(3))
    assert node.server.role == "candidate"
    node.step(vote_reply(2))
    assert node.server.role == "leader"


def test_denied_pre_votes_start_no_election() -> None:
    node = make_server(3)
    node.time_out()
    node.step(pre_vote_reply(2, granted=False), pre_vote_reply(3, granted=False))
    assert (node.server.role, node.server.current_term) == ("follower", 0)


def test_duplicate_pre_vote_counts_once() -> None:
    node = make_server(5)
    node.time_out()
    node.step(pre_vote_reply(2), pre_vote_reply(2), pre_vote_reply(2))
    assert node.server.role == "follower"


def test_pre_vote_from_earlier_round_is_ignored() -> None:
    node = make_server(3)
    node.time_out()
    node.time_out()
    node.step(pre_vote_reply(2, round=1))
    assert node.server.role == "follower"
    node.step(pre_vote_reply(2, round=2))
    assert node.server.role == "candidate"


def test_pre_vote_from_voter_with_lower_term_counts() -> None:
    # The server's earlier elections failed, so no peer has reached its term. It must not wait for them forever.
    node = make_server(3, term=7)
    node.time_out()
    node.step(pre_vote_reply(2, term=3))
    assert (node.server.role, node.server.current_term) == ("candidate", 8)


def test_higher_term_in_pre_vote_denial_is_adopted() -> None:
    node = make_server(3, term=2)
    node.time_out()
    node.step(pre_vote_reply(2, term=9, granted=False), pre_vote_reply(3, term=2))
    assert (node.server.role, node.server.current_term) == ("follower", 9)


def test_append_entries_from_leader_cancels_pre_vote() -> None:
    node = make_server(3, term=1)
    node.time_out()
    node.step(append_entries(sender=3, term=1), pre_vote_reply(2))
    assert (node.server.role, node.server.leader_id) == ("follower", 3)


def test_granting_vote_cancels_pre_vote() -> None:
    node = make_server(3, term=1)
    node.time_out()
    node.step(request_vote(2, term=1), pre_vote_reply(3))
    assert (node.server.role, node.server.current_term) == ("follower", 1)


def test_candidate_can_win_its_term_during_next_pre_vote() -> None:
    node = make_server(5)
    node.time_out()
    node.step(pre_vote_reply(2), pre_vote_reply(3))
    output = node.time_out()
    assert (node.server.role, node.server.current_term) == ("candidate", 1)
    assert (output.only(RequestVote).pre_vote, output.only(RequestVote).term) == (True, 2)
    node.step(vote_reply(2), vote_reply(3))
    assert (node.server.role, node.server.current_term) == ("leader", 1)
    node.step(pre_vote_reply(4, round=2), pre_vote_reply(5, round=2))
    assert (node.server.role, node.server.current_term) == ("leader", 1)


def test_single_server_elects_itself() -> None:
    node = make_server(1)
    node.time_out()
    assert (node.server.role, node.server.current_term) == ("leader", 1)


@pytest.mark.parametrize("size", mostly_thorough([1, 2, 3, 4, 5, 7], 1, 2, 3, 4, 5))
def test_cluster_agrees_on_one_leader(size: int) -> None:
    assert agreed_leader_id(run_scenario(f"cluster {size} {SCENARIO_OPTIONS}", "run 5"))


# Receiving pre-vote requests


def test_granting_pre_vote_changes_no_state() -> None:
    node = make_server(3, term=4, voted_for=3)
    deadline = node.server.election_deadline
    reply = node.step(pre_vote_request(2, term=5)).only(RequestVoteReply)
    assert (reply.vote_granted, reply.pre_vote, reply.term, reply.round) == (True, True, 4, 1)
    assert node.disk.hard_state == (4, 3)
    assert node.server.election_deadline == deadline
    assert node.step(pre_vote_request(3, term=5)).only(RequestVoteReply, 3).vote_granted


def test_pre_vote_request_with_much_higher_term_does_not_change_term() -> None:
    node = make_server(3, term=4)
    assert node.step(pre_vote_request(2, term=99)).only(RequestVoteReply).vote_granted
    assert node.server.current_term == 4


def test_pre_vote_for_current_term_is_denied() -> None:
    reply = make_server(3, term=4).step(pre_vote_request(2, term=4)).only(RequestVoteReply)
    assert (reply.vote_granted, reply.term, reply.why) == (False, 4, "may_grant_pre_vote")


def test_pre_vote_for_stale_term_is_denied_with_current_term() -> None:
    reply = make_server(3, term=4).step(pre_vote_request(2, term=2)).only(RequestVoteReply)
    assert (reply.vote_granted, reply.term, reply.why) == (False, 4, "term_is_stale")


def test_pre_vote_is_denied_if_candidate_log_is_behind() -> None:
    reply = make_server(3, term=4, terms=[1, 4]).step(pre_vote_request(2, term=5, last=(9, 1))).only(RequestVoteReply)
    assert (reply.vote_granted, reply.why) == (False, "candidate_log_is_up_to_date")


# Denying votes while a leader is alive


def follower_with_leader(settings: Settings = DEFAULT_SETTINGS) -> ServerHarness:
    """Return a follower in term 5 that has just received a heartbeat from its leader, n3."""
    node = ServerHarness(3, term=5, settings=settings)
    node.step(append_entries(sender=3, term=5))
    return node


def test_pre_vote_is_denied_while_leader_is_alive() -> None:
    reply = follower_with_leader().step(pre_vote_request(2, term=6)).only(RequestVoteReply)
    assert (reply.vote_granted, reply.term, reply.why) == (False, 5, "leader_is_alive")


def test_vote_is_denied_and_term_ignored_while_leader_is_alive() -> None:
    node = follower_with_leader()
    reply = node.step(request_vote(2, term=9)).only(RequestVoteReply)
    assert (reply.vote_granted, reply.term, reply.why) == (False, 5, "leader_is_alive")
    assert node.disk.hard_state == (5, None)


def test_votes_are_granted_after_minimum_election_timeout() -> None:
    node = follower_with_leader()
    node.now += DEFAULT_SETTINGS.election_shortest_s - 0.001
    assert not node.step(request_vote(2, term=6)).only(RequestVoteReply).vote_granted
    node.now += 0.002
    assert node.step(pre_vote_request(2, term=6)).only(RequestVoteReply).vote_granted
    assert node.step(request_vote(2, term=6)).only(RequestVoteReply).vote_granted


def test_live_leader_blocks_only_pre_votes_without_check_quorum() -> None:
    assert not follower_with_leader(PRE_VOTE_ONLY).step(pre_vote_request(2, term=6)).only(RequestVoteReply).vote_granted
    assert follower_with_leader(PRE_VOTE_ONLY).step(request_vote(2, term=6)).only(RequestVoteReply).vote_granted


def test_leader_in_contact_with_majority_denies_votes() -> None:
    node = make_leader(settings=DEFAULT_SETTINGS)
    output = node.step(pre_vote_request(2, term=2, last=(9, 1)), request_vote(3, term=7, last=(9, 1)))
    assert [m.why for m in output.messages if isinstance(m, RequestVoteReply)] == ["leader_is_alive"] * 2
    assert (node.server.role, node.server.current_term) == ("leader", 1)


def test_leader_out_of_contact_with_majority_grants_votes() -> None:
    node = make_leader(settings=DEFAULT_SETTINGS)
    node.now += DEFAULT_SETTINGS.election_shortest_s
    assert node.step(pre_vote_request(2, term=2, last=(9, 1))).only(RequestVoteReply).vote_granted
    assert node.step(request_vote(2, term=2, last=(9, 1))).only(RequestVoteReply).vote_granted
    assert (node.server.role, node.server.current_term) == ("follower", 2)


def test_stale_leader_is_sent_current_term() -> None:
    # Otherwise, the leader and a server with a higher term would ignore each other forever.
    node = make_server(3, term=9)
    reply = node.step(append_entries(sender=3, term=5)).only(AppendEntriesReply, 3)
    assert (reply.success, reply.term) == (False, 9)


def test_server_with_inflated_term_rejoins_cluster() -> None:
    world = run_scenario(f"cluster 3 leader=n1 {SCENARIO_OPTIONS}", "crash n3")
    world.nodes[3].disk.save_hard_state_and_log(HardState(40, 3), None, ())
    world.nodes[3].start()
    world.run_for(5.0)
    assert {node.server.current_term for node in world.running_nodes} == {41}
    assert agreed_leader_id(world)


def test_server_returning_from_partition_does_not_disrupt_leader() -> None:
    world = run_scenario(f"cluster 5 leader=n1 {SCENARIO_OPTIONS}", "cut n5", "run 25", "heal", "run 10")
    assert {(node.server.leader_id, node.server.current_term) for node in world.running_nodes} == {(1, 1)}
