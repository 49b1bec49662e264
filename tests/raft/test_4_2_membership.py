"""Membership changes, which add or remove one server at a time (diss. §4)."""

import pytest

from glassraft.raft.configuration import Configuration
from glassraft.raft.extensions import membership
from glassraft.raft.inputs import ChangeMembership
from glassraft.raft.messages import AppendEntriesReply, Entry, RequestVoteReply
from glassraft.raft.ready import ProposalAppended, RejectedClientRequest
from glassraft.raft.settings import Settings
from tests.raft.cluster import run_scenario
from tests.raft.single_server import (
    ServerHarness,
    ServerOutput,
    append_entries,
    append_ok,
    append_rejection,
    entry,
    make_leader,
    request_vote,
    vote_reply,
)

ADD_4 = ChangeMembership("add 4", "add", 4)


def acknowledge(node: ServerHarness, *senders: int, match: int | None = None) -> ServerOutput:
    """Deliver successful replies from `senders` up to index `match`, which defaults to the end of the log."""
    server = node.server
    match = server.log.last_index if match is None else match
    return node.step(*(append_ok(sender, server.current_term, match, server.round) for sender in senders))


def leader_with_learner() -> ServerHarness:
    """Return a leader of three that has committed the entry adding learner n4, whose log is still empty."""
    node = make_leader()
    node.step(ADD_4)
    acknowledge(node, 2, 3)
    node.step(append_rejection(4, node.server.current_term, node.server.round, conflict=(1, 0)))
    return node


# Adding (§4.2.1)


def test_new_server_is_learner_until_caught_up() -> None:
    node = leader_with_learner()
    assert node.server.configuration == Configuration((1, 2, 3), (4,))
    output = acknowledge(node, 4)
    assert node.server.configuration == Configuration((1, 2, 3, 4))
    assert output.appended == [ProposalAppended("add 4", 3, 1)]  # the request completes when this entry commits


def test_add_is_rejected_if_learner_catches_up_too_slowly() -> None:
    node = leader_with_learner()
    rejected: list[RejectedClientRequest] = []
    for _ in range(membership.MAX_CATCH_UP_ROUNDS):
        node.wait(node.server.settings.election_longest_s)
        acknowledge(node, 2, 3)
        rejected += acknowledge(node, 4).rejected
    assert rejected == [RejectedClientRequest("add 4", "not_caught_up")]
    assert node.server.configuration.learners == (4,)
    assert not node.server.membership.pending_adds


def test_learner_that_catches_up_after_rejection_is_still_promoted() -> None:
    node = leader_with_learner()
    for _ in range(membership.MAX_CATCH_UP_ROUNDS):
        node.wait(node.server.settings.election_longest_s)
        acknowledge(node, 4)
    output = acknowledge(node, 4)
    assert node.server.configuration == Configuration((1, 2, 3, 4))
    assert not output.appended


def test_new_leader_promotes_learner_added_by_previous_leader() -> None:
    node = ServerHarness(terms=[1])
    learning = node.server.write_configuration(Configuration((1, 2, 3), (4,)), 0.0)
    node.step(append_entries(prev=(1, 1), entries=[Entry(2, 1, "configuration", learning)]))
    node.become_leader()
    acknowledge(node, 2, 3)
    acknowledge(node, 4)
    assert node.server.configuration == Configuration((1, 2, 3, 4))


def test_repeated_add_completes_together_with_first() -> None:
    node = leader_with_learner()
    again = node.step(ChangeMembership("again", "add", 4))
    assert not again.rejected
    assert [appended.completion for appended in acknowledge(node, 4).appended] == ["add 4", "again"]


def test_pending_add_is_rejected_when_leader_is_deposed() -> None:
    node = leader_with_learner()
    output = node.step(append_entries(sender=2, term=9))
    assert output.rejected == [RejectedClientRequest("add 4", "deposed")]


def test_pending_add_is_rejected_when_learner_is_removed() -> None:
    node = leader_with_learner()
    output = node.step(ChangeMembership("remove 4", "remove", 4))
    assert output.rejected == [RejectedClientRequest("add 4", "removed")]
    assert [appended.completion for appended in output.appended] == ["remove 4"]


def test_single_voter_commits_alone_until_learner_is_promoted() -> None:
    node = make_leader(1)
    node.step(ChangeMembership("add 2", "add", 2))
    assert node.server.commit_index == 2
    node.step(append_rejection(2, 1, node.server.round, conflict=(1, 0)))
    acknowledge(node, 2)
    assert node.server.configuration == Configuration((1, 2))
    assert node.server.commit_index == 2  # the majority includes n2 from here on
    acknowledge(node, 2)
    assert node.server.commit_index == 3


def test_server_outside_any_configuration_starts_no_election() -> None:
    outside = run_scenario("cluster 1 spare=1", "timeout n2").nodes[2]
    assert (outside.server.role, outside.server.current_term) == ("follower", 0)
    assert outside.server.next_deadline > outside.clock.monotonic()


# Servers outside the configuration (§4.2.2)


def test_vote_is_granted_to_candidate_outside_configuration() -> None:
    node = ServerHarness(settings=Settings())
    output = node.step(request_vote(sender=4, term=1))
    assert output.only(RequestVoteReply, 4).vote_granted


def test_entries_are_accepted_from_leader_outside_configuration() -> None:
    node = ServerHarness()
    output = node.step(append_entries(sender=4, entries=[entry(1, 1)]))
    assert output.only(AppendEntriesReply, 4).success
    assert node.server.leader_id == 4


# Removing (§4.2.2)


def test_leader_stops_contacting_unreachable_removed_server() -> None:
    node = make_leader()
    node.step(ChangeMembership("remove 3", "remove", 3))
    acknowledge(node, 2)
    assert set(node.server.membership.removed_peers) == {3}
    node.time_out()
    node.wait(node.server.settings.election_longest_s)
    assert not node.server.membership.removed_peers
    assert not node.wait(node.server.settings.heartbeat_s).sent_to(3)


def test_higher_term_from_removed_server_does_not_depose_leader() -> None:
    node = make_leader()
    node.step(ChangeMembership("remove 3", "remove", 3))
    node.step(append_rejection(3, term=9, round=node.server.round, why="term_is_stale"))
    assert node.is_leader()


def test_removed_server_does_not_count_towards_commit() -> None:
    node = make_leader(4)
    node.step(ChangeMembership("remove 4", "remove", 4))
    node.step(append_ok(4, 1, 2, node.server.round))
    assert node.server.commit_index == 1
    acknowledge(node, 2)
    assert node.server.commit_index == 2


@pytest.mark.parametrize(
    ("change", "server", "why"),
    [
        ("add", 3, "change_under_way"),
        ("remove", 9, "change_under_way"),
        ("add", 5, "change_under_way"),
        ("remove", 3, "change_under_way"),
    ],
)
def test_change_is_rejected_while_another_is_uncommitted(change: str, server: int, why: str) -> None:
    node = make_leader()
    node.step(ADD_4)
    output = node.step(ChangeMembership("other", change, server))  # type: ignore[arg-type]
    assert output.rejected == [RejectedClientRequest("other", why)]


def test_not_member_is_reported_only_after_removal_commits() -> None:
    """After a premature reply, an operator might reset a server that the next leader counts as a voter."""
    node = make_leader()
    node.step(ChangeMembership("remove 3", "remove", 3))
    again = ChangeMembership("again", "remove", 3)
    assert node.step(again).rejected == [RejectedClientRequest("again", "change_under_way")]
    acknowledge(node, 2)
    assert node.step(again).rejected == [RejectedClientRequest("again", "not_member")]


def test_already_member_is_reported_only_after_promotion_commits() -> None:
    node = leader_with_learner()
    acknowledge(node, 4)
    again = ChangeMembership("again", "add", 4)
    assert node.step(again).rejected == [RejectedClientRequest("again", "change_under_way")]
    acknowledge(node, 2, 3)
    assert node.step(again).rejected == [RejectedClientRequest("again", "already_member")]


def test_follower_rejects_membership_change() -> None:
    assert ServerHarness().step(ADD_4).rejected == [RejectedClientRequest("add 4", "not_leader")]


def test_change_is_rejected_until_leader_commits_in_its_term() -> None:
    node = ServerHarness()
    node.time_out()
    node.step(vote_reply(2, term=1))
    assert node.is_leader()
    assert node.step(ADD_4).rejected == [RejectedClientRequest("add 4", "term_not_committed")]
    acknowledge(node, 2)
    assert not node.step(ADD_4).rejected


# Removals that would lose the quorum


def test_removal_is_rejected_if_remaining_responsive_voters_lack_majority() -> None:
    """n3 is down, and an operator removes n2 by mistake. The cluster could never undo that change."""
    node = make_leader()
    node.wait(0.1)
    acknowledge(node, 2)
    node.wait(node.server.settings.election_longest_s - 0.05)
    acknowledge(node, 2)
    wrong = node.step(ChangeMembership("remove 2", "remove", 2))
    assert wrong.rejected == [RejectedClientRequest("remove 2", "no_quorum_left")]
    right = node.step(ChangeMembership("remove 3", "remove", 3))
    assert not right.rejected
    assert node.server.configuration == Configuration((1, 2))


def new_leader_with_reply_from_n2() -> ServerHarness:
    """Return a leader of three that has committed its no-op entry, and has no reply from n3."""
    node = ServerHarness()
    node.time_out()
    node.step(vote_reply(2, term=1))
    acknowledge(node, 2)
    return node


@pytest.mark.parametrize("id", [1, 2])
def test_new_leader_never_accepts_removal_that_depends_on_dead_voter(id: int) -> None:
    node = new_leader_with_reply_from_n2()
    for why in ("change_under_way", "no_quorum_left"):
        node.wait(0.6 * node.server.settings.election_longest_s)
        acknowledge(node, 2)
        assert node.step(ChangeMembership("remove", "remove", id)).rejected == [RejectedClientRequest("remove", why)]


@pytest.mark.parametrize("log_matches", [True, False])
def test_new_leader_accepts_removal_once_needed_voter_replies(log_matches: bool) -> None:
    node = new_leader_with_reply_from_n2()
    node.wait(0.01)
    round = node.server.round
    node.step(append_ok(3, 1, 1, round) if log_matches else append_rejection(3, 1, round, conflict=(1, 0)))
    assert not node.step(ChangeMembership("remove 2", "remove", 2)).rejected


def test_new_leader_removes_silent_voter_without_waiting() -> None:
    assert not new_leader_with_reply_from_n2().step(ChangeMembership("remove 3", "remove", 3)).rejected
