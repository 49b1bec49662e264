"""Membership changes, which add or remove one server at a time (diss. §4)."""

import pytest

from glassraft.raft.configuration import Configuration
from glassraft.raft.extensions import membership
from glassraft.raft.inputs import ChangeMembership
from glassraft.raft.messages import AppendEntriesReply, Entry, RequestVoteReply
from glassraft.raft.ready import ProposalAppended, Rejected
from glassraft.raft.settings import Settings
from tests.raft.cluster import cluster
from tests.raft.single_server import Done, Single, append_entries, entry, leader, ok, refusal, request_vote, vote

ADD_4 = ChangeMembership("add 4", "add", 4)


def answers(single: Single, *senders: int, match: int | None = None) -> Done:
    """Deliver successful replies from `senders` up to index `match`, which defaults to the end of the log."""
    server = single.server
    match = server.log.last_index if match is None else match
    return single.step(*(ok(sender, server.current_term, match, server.round) for sender in senders))


def with_learner() -> Single:
    """Return a leader of three that has committed the entry adding learner n4, whose log is still empty."""
    single = leader()
    single.step(ADD_4)
    answers(single, 2, 3)
    single.step(refusal(4, single.server.current_term, single.server.round, conflict=(1, 0)))
    return single


# Adding (§4.2.1)


def test_a_new_server_is_a_learner_until_it_has_all() -> None:
    single = with_learner()
    assert single.server.configuration == Configuration((1, 2, 3), (4,))
    done = answers(single, 4)
    assert single.server.configuration == Configuration((1, 2, 3, 4))
    assert done.placed == [ProposalAppended("add 4", 3, 1)]  # the request completes when this entry commits


def test_a_slow_learner_is_not_made_a_voter_and_who_asked_is_told() -> None:
    single = with_learner()
    refused: list[Rejected] = []
    for _ in range(membership.CATCH_UP_ROUNDS):
        single.wait(single.server.settings.election_longest_s)
        answers(single, 2, 3)
        refused += answers(single, 4).refused
    assert refused == [Rejected("add 4", "not_caught_up")]
    assert single.server.configuration.learners == (4,)
    assert not single.server.membership.pending_adds


def test_a_learner_that_is_fast_at_last_is_made_a_voter_though_nobody_waits() -> None:
    single = with_learner()
    for _ in range(membership.CATCH_UP_ROUNDS):
        single.wait(single.server.settings.election_longest_s)
        answers(single, 4)
    done = answers(single, 4)
    assert single.server.configuration == Configuration((1, 2, 3, 4))
    assert not done.placed


def test_a_new_leader_makes_an_earlier_leaders_learner_a_voter() -> None:
    single = Single(terms=[1])
    learning = single.server.write_configuration(Configuration((1, 2, 3), (4,)), 0.0)
    single.step(append_entries(prev=(1, 1), entries=[Entry(2, 1, "configuration", learning)]))
    single.lead()
    answers(single, 2, 3)
    answers(single, 4)
    assert single.server.configuration == Configuration((1, 2, 3, 4))


def test_who_adds_a_learner_again_waits_with_the_first() -> None:
    single = with_learner()
    again = single.step(ChangeMembership("again", "add", 4))
    assert not again.refused
    assert [placed.completion for placed in answers(single, 4).placed] == ["add 4", "again"]


def test_a_deposed_leader_tells_who_waits_for_a_learner() -> None:
    single = with_learner()
    done = single.step(append_entries(sender=2, term=9))
    assert done.refused == [Rejected("add 4", "deposed")]


def test_a_learner_that_is_removed_was_not_added() -> None:
    single = with_learner()
    done = single.step(ChangeMembership("remove 4", "remove", 4))
    assert done.refused == [Rejected("add 4", "removed")]
    assert [placed.completion for placed in done.placed] == ["remove 4"]


def test_a_lone_voter_with_a_learner_commits_alone() -> None:
    single = leader(1)
    single.step(ChangeMembership("add 2", "add", 2))
    assert single.server.commit_index == 2
    single.step(refusal(2, 1, single.server.round, conflict=(1, 0)))
    answers(single, 2)
    assert single.server.configuration == Configuration((1, 2))
    assert single.server.commit_index == 2  # the majority includes n2 from here on
    answers(single, 2)
    assert single.server.commit_index == 3


def test_a_learner_and_a_server_of_no_cluster_never_stand() -> None:
    outside = cluster("cluster 1 spare=1", "timeout n2").nodes[2]
    assert (outside.server.role, outside.server.current_term) == ("follower", 0)
    assert outside.server.next_deadline > outside.clock.monotonic()


# Servers outside the configuration (§4.2.2)


def test_a_server_votes_for_a_candidate_that_is_in_no_configuration_of_its_own() -> None:
    single = Single(settings=Settings())
    done = single.step(request_vote(sender=4, term=1))
    assert done.the(RequestVoteReply, 4).vote_granted


def test_a_server_takes_entries_from_a_leader_that_is_in_no_configuration_of_its_own() -> None:
    single = Single()
    done = single.step(append_entries(sender=4, entries=[entry(1, 1)]))
    assert done.the(AppendEntriesReply, 4).success
    assert single.server.leader_id == 4


# Removing (§4.2.2)


def test_a_removed_server_that_cannot_be_reached_is_given_up() -> None:
    single = leader()
    single.step(ChangeMembership("remove 3", "remove", 3))
    answers(single, 2)
    assert set(single.server.membership.removed_peers) == {3}
    single.time_out()
    single.wait(single.server.settings.election_longest_s)
    assert not single.server.membership.removed_peers
    assert not single.wait(single.server.settings.heartbeat_s).to(3)


def test_a_removed_servers_term_deposes_no_leader() -> None:
    single = leader()
    single.step(ChangeMembership("remove 3", "remove", 3))
    single.step(refusal(3, term=9, round=single.server.round, why="term_is_stale"))
    assert single.leads()


def test_a_removed_server_confirms_no_read_and_commits_nothing() -> None:
    single = leader(4)
    single.step(ChangeMembership("remove 4", "remove", 4))
    single.step(ok(4, 1, 2, single.server.round))
    assert single.server.commit_index == 1
    answers(single, 2)
    assert single.server.commit_index == 2


@pytest.mark.parametrize(
    ("change", "server", "why"),
    [
        ("add", 3, "change_under_way"),
        ("remove", 9, "change_under_way"),
        ("add", 5, "change_under_way"),
        ("remove", 3, "change_under_way"),
    ],
)
def test_what_is_refused_while_a_change_is_under_way(change: str, server: int, why: str) -> None:
    single = leader()
    single.step(ADD_4)
    done = single.step(ChangeMembership("other", change, server))  # type: ignore[arg-type]
    assert done.refused == [Rejected("other", why)]


def test_a_server_is_called_no_member_only_once_that_is_committed() -> None:
    """After a premature reply, an operator might reset a server that the next leader counts as a voter."""
    single = leader()
    single.step(ChangeMembership("remove 3", "remove", 3))
    again = ChangeMembership("again", "remove", 3)
    assert single.step(again).refused == [Rejected("again", "change_under_way")]
    answers(single, 2)
    assert single.step(again).refused == [Rejected("again", "not_member")]


def test_a_server_is_called_a_member_only_once_that_is_committed() -> None:
    single = with_learner()
    answers(single, 4)
    again = ChangeMembership("again", "add", 4)
    assert single.step(again).refused == [Rejected("again", "change_under_way")]
    answers(single, 2, 3)
    assert single.step(again).refused == [Rejected("again", "already_member")]


def test_a_follower_changes_nothing() -> None:
    assert Single().step(ADD_4).refused == [Rejected("add 4", "not_leader")]


def test_a_leader_changes_nothing_before_its_first_commit() -> None:
    single = Single()
    single.time_out()
    single.step(vote(2, term=1))
    assert single.leads()
    assert single.step(ADD_4).refused == [Rejected("add 4", "term_not_committed")]
    answers(single, 2)
    assert not single.step(ADD_4).refused


# Removals that would lose the quorum


def test_a_voter_is_not_removed_while_the_others_that_answer_are_no_majority() -> None:
    """n3 is down, and an operator removes n2 by mistake. The cluster could never undo that change."""
    single = leader()
    single.wait(0.1)
    answers(single, 2)
    single.wait(single.server.settings.election_longest_s - 0.05)
    answers(single, 2)
    wrong = single.step(ChangeMembership("remove 2", "remove", 2))
    assert wrong.refused == [Rejected("remove 2", "no_quorum_left")]
    right = single.step(ChangeMembership("remove 3", "remove", 3))
    assert not right.refused
    assert single.server.configuration == Configuration((1, 2))
