"""Logs that have lost acknowledged or committed entries, and servers that are removed and added again at once."""

from dataclasses import replace
from functools import partial

import pytest

from glassraft.raft.assertions import LeaderLacksCommittedEntries
from glassraft.raft.inputs import ChangeMembership, Propose, Read, TransferLeadership
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, LogPosition, Message, RequestVoteReply
from glassraft.raft.server import Server
from glassraft.raft.settings import DEFAULT_SETTINGS
from tests.raft.sample_snapshots import DATA, chunk, snapshot_meta
from tests.raft.single_server import (
    ServerHarness,
    ServerOutput,
    append_entries,
    append_ok,
    append_rejection,
    entries,
    make_leader,
    request_vote,
)


def reject_next_heartbeat(node: ServerHarness, peer: int, conflict: tuple[int, int] = (1, 0)) -> ServerOutput:
    request = node.wait(1.01 * node.server.settings.heartbeat_s).only(AppendEntries, peer)
    return node.step(append_rejection(peer, request.term, request.round, conflict))


def acknowledge(node: ServerHarness, *peers: int) -> ServerOutput:
    server = node.server
    return node.step(*(append_ok(peer, server.current_term, server.log.last_index, server.round) for peer in peers))


# A follower's log goes backwards


@pytest.mark.parametrize(
    ("conflict", "is_lost"),
    [((3, 0), True), ((4, 0), False), ((2, 1), True), ((2, 2), False), ((4, 1), False)],
    ids=["too short", "ends at match", "other term at match", "same term at match", "conflict above match"],
)
def test_rejection_shows_loss_only_if_it_contradicts_match_index(conflict: tuple[int, int], is_lost: bool) -> None:
    node = ServerHarness(terms=[1, 2, 2, 3, 3], term=3)
    node.become_leader()
    node.step(append_ok(2, 4, 3, node.server.round))
    reject_next_heartbeat(node, 2, conflict)
    assert node.server.progress[2].lost_entry == (LogPosition(2, 3) if is_lost else None)


def test_rejection_of_request_sent_before_acknowledgement_is_no_evidence() -> None:
    node = make_leader()
    node.step(append_rejection(2, 1, node.server.progress[2].match_known_in_round, conflict=(1, 0)))
    assert (node.server.progress[2].lost_entry, node.server.progress[2].match_index) == (None, 1)


def test_voter_that_lost_entries_gets_only_heartbeats() -> None:
    node = make_leader()
    notice = reject_next_heartbeat(node, 2).only(AppendEntries)
    assert notice.entries == ()
    assert node.step(append_rejection(2, 1, notice.round, conflict=(1, 0))).messages == []
    assert node.step(Propose("p", "c")).sent_to(2) == []


def test_lost_acknowledgement_does_not_count_for_commitment() -> None:
    node = make_leader(5)
    node.step(Propose("p", "c"))
    late = append_ok(2, 1, 2, node.server.round)
    node.step(late)
    reject_next_heartbeat(node, 2, conflict=(2, 0))
    node.step(late)
    assert acknowledge(node, 3).committed == []
    assert acknowledge(node, 4).committed


def test_voter_that_lost_entries_confirms_no_read() -> None:
    node = make_leader(5)
    node.step(Read("r"))
    acknowledge(node, 2)
    reject_next_heartbeat(node, 2)
    reject_next_heartbeat(node, 2)
    assert acknowledge(node, 3).reads == []
    assert acknowledge(node, 4).reads == ["r"]


def test_voter_that_lost_entries_supports_no_lease() -> None:
    node = make_leader(settings=replace(DEFAULT_SETTINGS, lease_reads=True))
    node.wait(DEFAULT_SETTINGS.election_shortest_s)  # n3's part of the lease expires
    node.step(append_ok(2, 1, 1, node.wait(1.01 * DEFAULT_SETTINGS.heartbeat_s).only(AppendEntries).round))
    assert node.step(Read("before")).reads == ["before"]
    reject_next_heartbeat(node, 2)
    assert node.step(Read("after")).reads == []


def test_leader_steps_down_if_only_voter_that_lost_entries_replies() -> None:
    node = make_leader(settings=DEFAULT_SETTINGS)
    notices = 0
    while node.is_leader():
        node.step(append_rejection(2, 1, node.server.round, conflict=(1, 0)))
        notices += len(node.time_out().sent_to(2))
        assert notices < 100
    assert notices > 1


def test_voter_counts_again_if_it_has_the_entry_after_all() -> None:
    node = make_leader()
    reject_next_heartbeat(node, 2)
    acknowledge(node, 2)
    assert (node.server.progress[2].lost_entry, node.server.progress[2].match_index) == (None, 1)


def test_voter_that_lost_entries_can_be_removed_but_not_relied_on() -> None:
    node = make_leader()
    reject_next_heartbeat(node, 2)
    output = node.step(TransferLeadership("t", 2), ChangeMembership("r", "remove", 3))
    assert [rejected.why for rejected in output.rejected] == ["target_in_repair", "no_quorum_left"]
    assert node.step(ChangeMembership("r", "remove", 2)).appended


def test_learner_that_lost_entries_is_sent_them_again() -> None:
    node = make_leader()
    node.step(ChangeMembership("a", "add", 4))
    acknowledge(node, 4)
    request = reject_next_heartbeat(node, 4).only(AppendEntries, 4)
    output = node.step(append_rejection(4, 1, request.round, conflict=(1, 0)))
    assert [entry.index for entry in output.only(AppendEntries, 4).entries] == [1, 2]


def test_removed_server_with_empty_log_is_ignored() -> None:
    node = make_leader()
    node.step(ChangeMembership("r", "remove", 3))
    assert reject_next_heartbeat(node, 3).messages == []


def test_late_reply_from_before_removal_does_not_count_for_new_member_with_same_id() -> None:
    node = make_leader()
    node.step(ChangeMembership("r", "remove", 3))
    acknowledge(node, 2)
    late = append_ok(3, 1, 2, node.server.round)
    node.step(ChangeMembership("a", "add", 3))
    node.step(late)
    assert node.server.progress[3].match_index == 0


def rejoined_server() -> ServerHarness:
    """Return a server that rejoined after entry 3 of term 2, and has only an entry from when it was still a voter."""
    return ServerHarness(terms=[1], server_class=partial(Server, joined_after=LogPosition(2, 3)))  # type: ignore[arg-type]


def test_rejoined_server_takes_part_in_elections_only_once_its_log_reaches_its_joining() -> None:
    node = rejoined_server()
    assert node.time_out().messages == []
    assert node.step(request_vote(term=3, last=(2, 1))).only(RequestVoteReply).why == "log_reaches_joining"
    node.step(append_entries(term=4, prev=(1, 1), entries=entries(2, 2, first=2)))
    assert node.step(request_vote(term=5, last=(3, 2))).only(RequestVoteReply).vote_granted


def test_rejoined_server_rejects_leader_from_before_its_joining() -> None:
    assert rejoined_server().step(append_entries(term=1)).only(AppendEntriesReply).why == "term_is_stale"


# The leader lacks committed entries


def follower_with_committed_entries() -> ServerHarness:
    """Return a follower that has committed the entries up to 6 and compacted those up to 3."""
    node = ServerHarness(terms=[1, 2, 2, 2, 2, 2, 2], term=2, applied=6)
    node.server.log.compact(3)
    return node


@pytest.mark.parametrize(
    "message",
    [
        append_entries(term=3, prev=(4, 2), entries=entries(3, 3, 3, first=5)),
        append_entries(term=3, prev=(5, 3)),
        append_entries(term=3, prev=(3, 1)),
        append_entries(term=3, prev=(1, 1), entries=entries(3, first=2)),
        chunk(snapshot_meta(5, 3), 0, DATA, term=3),
        chunk(snapshot_meta(2, 3), 0, DATA, term=3),
        chunk(snapshot_meta(9, 1), 0, DATA, term=3),
    ],
    ids=["entries", "previous entry", "base", "compacted", "snapshot", "compacted snapshot", "snapshot of older term"],
)
def test_request_that_contradicts_committed_entries_stops_server_unchanged(message: Message) -> None:
    node = follower_with_committed_entries()
    with pytest.raises(LeaderLacksCommittedEntries):
        node.step(message)
    ready = node.ready()
    assert (node.server.log.last, ready.truncate_from, ready.entries, ready.chunks) == ((2, 7), None, (), [])


def test_uncommitted_entries_are_still_replaced() -> None:
    node = follower_with_committed_entries()
    request = append_entries(term=3, prev=(1, 1), entries=entries(2, 2, 2, 2, 2, 3, first=2))
    assert node.step(request).only(AppendEntriesReply).success


def test_deposed_leader_may_lack_committed_entries() -> None:
    output = follower_with_committed_entries().step(append_entries(term=1, prev=(5, 1)))
    assert output.only(AppendEntriesReply).why == "term_is_stale"
