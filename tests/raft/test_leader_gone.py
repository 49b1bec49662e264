"""Fast elections: a follower that detects its leader's exit grants votes immediately and campaigns early."""

from dataclasses import replace

from glassraft.raft.inputs import LeaderGone
from glassraft.raft.messages import RequestVote, RequestVoteReply
from glassraft.raft.settings import DEFAULT_SETTINGS
from tests.raft.single_server import Single, append_entries, ask_pre_vote, pre_vote, request_vote

LONGEST_S = DEFAULT_SETTINGS.election_longest_s
CANDIDATE = 3


def follower(size: int = 5, **settings: object) -> Single:
    """Return a follower in term 1 that has just received a heartbeat from its leader, n2."""
    single = Single(size, settings=replace(DEFAULT_SETTINGS, **settings), term=1)  # type: ignore[arg-type]
    single.step(append_entries(sender=2, term=1))
    return single


def until_it_stands_s(single: Single) -> float:
    return single.server.election_deadline - single.server.now


def test_it_stands_soon_and_votes_for_others_at_once() -> None:
    single = follower()
    assert not single.step(ask_pre_vote(CANDIDATE, term=2)).the(RequestVoteReply, CANDIDATE).vote_granted
    single.step(LeaderGone(2))
    assert single.server.leader_id is None
    assert until_it_stands_s(single) <= DEFAULT_SETTINGS.hurry_longest_s
    assert single.step(ask_pre_vote(CANDIDATE, term=2)).the(RequestVoteReply, CANDIDATE).vote_granted
    assert single.step(request_vote(CANDIDATE, term=2)).the(RequestVoteReply, CANDIDATE).vote_granted


def test_it_still_asks_first_whether_it_could_win() -> None:
    """If the leader is in fact alive, the peers deny the pre-vote and the cluster is not disrupted."""
    single = follower()
    single.step(LeaderGone(2))
    assert single.time_out().the(RequestVote, 3).pre_vote
    single.step(pre_vote(3, granted=False), pre_vote(4, granted=False), pre_vote(5, granted=False))
    assert (single.server.role, single.server.current_term) == ("follower", 1)


def test_only_its_own_leader_counts() -> None:
    single = follower()
    single.step(LeaderGone(3))
    assert single.server.leader_id == 2
    assert until_it_stands_s(single) > DEFAULT_SETTINGS.hurry_longest_s


def test_a_split_vote_is_tried_again_soon_but_not_for_ever() -> None:
    single = follower()
    single.step(LeaderGone(2))
    gone_at = single.server.now
    while single.server.now < gone_at + LONGEST_S:
        assert until_it_stands_s(single) <= DEFAULT_SETTINGS.hurry_longest_s
        single.time_out()
    assert until_it_stands_s(single) >= DEFAULT_SETTINGS.election_shortest_s


def test_hearing_a_leader_ends_the_hurry() -> None:
    single = follower()
    single.step(LeaderGone(2))
    single.step(append_entries(sender=5, term=2))
    assert until_it_stands_s(single) >= DEFAULT_SETTINGS.election_shortest_s
    assert not single.step(ask_pre_vote(CANDIDATE, term=3)).the(RequestVoteReply, CANDIDATE).vote_granted


def test_a_lease_is_waited_for() -> None:
    """The leader may still serve reads under its lease while no node can connect to it (diss. §6.4.1)."""
    single = follower(lease_reads=True)
    single.step(LeaderGone(2))
    assert single.server.leader_id == 2
    assert not single.step(ask_pre_vote(CANDIDATE, term=2)).the(RequestVoteReply, CANDIDATE).vote_granted
