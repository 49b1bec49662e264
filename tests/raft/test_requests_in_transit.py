"""Large requests that need longer than an election timeout on a slow link."""

from glassraft.raft.inputs import Propose, RequestInTransit, RequestUndelivered, SnapshotMade
from glassraft.raft.messages import AppendEntries, InstallSnapshot
from tests.raft.sample_snapshots import chunk_reply, current_snapshot, leader_needing_snapshot
from tests.raft.single_server import append_ok, make_leader


def make_leader_with_batch_in_transit():
    node = make_leader()
    batch = node.step(Propose("client", "large")).only(AppendEntries)
    node.step(RequestInTransit(2, batch.round))
    return node, batch


def test_heartbeats_with_new_rounds_continue_while_batch_is_in_transit():
    node, batch = make_leader_with_batch_in_transit()
    heartbeats = [node.time_out().only(AppendEntries) for _ in range(50)]
    assert node.now > 3 * node.server.settings.election_longest_s
    assert not any(heartbeat.entries for heartbeat in heartbeats)
    assert len({request.round for request in (batch, *heartbeats)}) == 51
    assert node.step(append_ok(2, 1, 2, batch.round)).committed == list(batch.entries)


def test_batch_that_is_lost_in_transit_is_resent_with_next_heartbeat():
    node, batch = make_leader_with_batch_in_transit()
    node.step(RequestUndelivered(2, batch.round))
    assert node.time_out().only(AppendEntries).entries == batch.entries


def test_following_batch_times_out_as_usual():
    node, batch = make_leader_with_batch_in_transit()
    following = node.step(append_ok(2, 1, 2, batch.round), Propose("client", "small")).only(AppendEntries)
    node.step(RequestInTransit(2, batch.round))  # A late notice must not apply to another request.
    assert node.wait(node.server.settings.election_longest_s).only(AppendEntries).entries == following.entries


def test_chunk_in_transit_is_sent_once_and_its_reply_counts():
    node, _ = leader_needing_snapshot()
    first = node.step(SnapshotMade(current_snapshot(node))).only(InstallSnapshot, 3)
    node.step(RequestInTransit(3, first.round))
    sent = [message for _ in range(50) for message in node.time_out().sent_to(3)]
    assert {type(message) for message in sent} == {AppendEntries}
    assert node.step(chunk_reply(3, first, len(first.data))).only(InstallSnapshot, 3).offset == len(first.data)
