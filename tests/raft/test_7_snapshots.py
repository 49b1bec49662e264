"""Log compaction, and snapshots for followers that need compacted entries (§7)."""

from dataclasses import replace
from random import Random
from typing import Any

import pytest

from glassraft.raft import log
from glassraft.raft.assertions import InvariantViolation
from glassraft.raft.configuration import Configuration
from glassraft.raft.inputs import (
    Propose,
    RequestUndelivered,
    SnapshotDamaged,
    SnapshotFailed,
    SnapshotMade,
    SnapshotVerified,
    StateMachineSynced,
)
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotReply,
    LogPosition,
    SnapshotMeta,
)
from glassraft.raft.rules import Rules
from glassraft.raft.server import Server
from glassraft.simulation.mutants.raft import DiscardsLogSuffixOnSnapshot
from tests.raft.sample_snapshots import (
    DATA,
    SMALL_LIMITS,
    chunk,
    chunk_reply,
    current_snapshot,
    leader_needing_snapshot,
    leader_with_entries,
    snapshot_meta,
)
from tests.raft.single_server import (
    ServerHarness,
    ServerOutput,
    append_entries,
    append_ok,
    append_rejection,
    entries,
    make_leader,
)

# Compaction


def test_log_is_compacted_only_up_to_synced_index() -> None:
    node = leader_with_entries(10, synced=False)
    node.wait(0.01)
    assert node.server.log.first_index == 1
    node.step(StateMachineSynced(4))
    for _ in range(10):
        node.wait(0.01)
    assert node.server.log.base == LogPosition(1, 4)
    assert node.disk.contents.base == LogPosition(1, 4)


def test_compaction_proceeds_in_batches_and_keeps_tail() -> None:
    node = leader_with_entries(10, synced=False)
    node.now += 0.01
    output = node.step(StateMachineSynced(11))
    assert [
        (event.fields["was"], event.fields["first"]) for event in output.trace_events if event.event == "compact"
    ] == [(1, 3)]
    for _ in range(10):
        node.wait(0.01)
    assert node.server.log.first_index == 9, "three are kept, and a stride is two"


def test_large_entries_reduce_kept_tail_and_compaction_batch(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log, "LARGE_ENTRY_BYTES", 1)
    monkeypatch.setattr(log, "ENTRY_SIZE_AVERAGING_WINDOW", 1)
    node = leader_with_entries(10, synced=False)
    node.now += 0.01
    output = node.step(StateMachineSynced(11))
    assert [event.fields["first"] for event in output.trace_events if event.event == "compact"] == [2]
    for _ in range(10):
        node.wait(0.01)
    assert node.server.log.first_index == 11


def test_sync_is_requested_once_when_a_batch_can_be_compacted() -> None:
    node = make_leader(settings=SMALL_LIMITS)
    requested = []
    for number in range(7):
        output = node.step(Propose(number, "x"))
        requested.append(output.background_work)
        last = node.server.log.last_index
        requested.append(node.step(append_ok(2, 1, last, output.only(AppendEntries).round)).background_work)
    assert [work for each in requested for work in each] == ["sync"]


def test_leader_without_quorum_does_not_compact_and_rejects_when_full() -> None:
    node = make_leader(settings=replace(SMALL_LIMITS, uncommitted_entries=10))
    node.step(StateMachineSynced(node.server.last_applied))
    output = node.step(*(Propose(number, "x") for number in range(20)))
    assert [rejected.why for rejected in output.rejected] == ["full"] * 10
    for _ in range(20):
        node.wait(0.01)
    assert node.server.log.first_index == 1


def test_term_lookups_work_after_compaction() -> None:
    node = leader_with_entries(10)
    base = node.server.log.base
    assert node.server.log.term_at(base.index) == base.term
    assert node.server.log.last_index_of_term(1) == 11
    assert node.server.log.first_index_of_term_at(base.index + 1) == base.index + 1


def test_append_overlapping_compacted_entries_is_accepted() -> None:
    """Compacted entries are committed, so every leader has them (§5.4)."""
    node = ServerHarness(terms=[1, 1, 1, 1, 1, 1], term=1, applied=6, settings=SMALL_LIMITS)
    node.step(StateMachineSynced(6))
    assert node.server.log.base.index == 2
    reply = node.step(append_entries(term=1, prev=(1, 1), entries=entries(1, 1, 1, first=2))).only(AppendEntriesReply)
    assert (reply.success, reply.match_index) == (True, 4)
    reply = node.step(append_entries(term=1, prev=(1, 1), round=2)).only(AppendEntriesReply)
    assert (reply.success, reply.match_index) == (True, 2), "as far as the log is compacted, at least"
    assert node.server.log.last_index == 6


# The leader's side


def test_snapshot_is_sent_if_next_entry_is_compacted() -> None:
    node, output = leader_needing_snapshot()
    assert output.background_work == ["snapshot"]
    assert not output.sent_to(3)
    snapshot = current_snapshot(node)
    sent = node.step(SnapshotMade(snapshot)).only(InstallSnapshot, 3)
    assert (sent.snapshot, sent.offset, sent.data, sent.done) == (snapshot, 0, DATA[:4], False)


def test_next_chunk_starts_at_offset_requested_by_follower() -> None:
    node, _ = leader_needing_snapshot()
    first = node.step(SnapshotMade(current_snapshot(node))).only(InstallSnapshot, 3)
    second = node.step(chunk_reply(3, first, 4)).only(InstallSnapshot, 3)
    assert (second.offset, second.data, second.done) == (4, DATA[4:8], False)
    again = node.step(chunk_reply(3, second, 2)).only(InstallSnapshot, 3)
    assert (again.offset, again.data) == (2, DATA[2:6])
    last = node.step(chunk_reply(3, again, 8)).only(InstallSnapshot, 3)
    assert (last.data, last.done) == (DATA[8:], True)


def test_only_one_chunk_is_in_flight_and_late_reply_is_ignored() -> None:
    node, _ = leader_needing_snapshot()
    first = node.step(SnapshotMade(current_snapshot(node))).only(InstallSnapshot, 3)
    assert not node.step(Propose("t", "x")).sent_to(3)
    second = node.step(chunk_reply(3, first, 4)).only(InstallSnapshot, 3)
    assert not node.step(chunk_reply(3, first, 0)).sent_to(3)
    assert node.step(chunk_reply(3, second, 8)).only(InstallSnapshot, 3).offset == 8


def test_undelivered_chunk_is_resent_when_follower_replies_again() -> None:
    node, _ = leader_needing_snapshot()
    first = node.step(SnapshotMade(current_snapshot(node))).only(InstallSnapshot, 3)
    assert not node.step(RequestUndelivered(3, first.round)).sent_to(3)
    heartbeat = node.wait(0.2).only(AppendEntries, 3)
    assert node.step(append_rejection(3, 1, heartbeat.round, conflict=(4, 0))).only(InstallSnapshot, 3).offset == 0


def test_unacknowledged_chunk_is_resent() -> None:
    node, _ = leader_needing_snapshot()
    node.step(SnapshotMade(current_snapshot(node)))
    output = node.wait(SMALL_LIMITS.election_shortest_s)
    assert [type(message) for message in output.sent_to(3)] == [AppendEntries, InstallSnapshot]


def test_replication_resumes_after_snapshot_is_installed() -> None:
    node, _ = leader_needing_snapshot()
    snapshot = current_snapshot(node)
    first = node.step(SnapshotMade(snapshot)).only(InstallSnapshot, 3)
    node.step(Propose("t", "x"))
    output = node.step(chunk_reply(3, first, 10, installed=True))
    following = output.only(AppendEntries, 3)
    assert following.prev_log == snapshot.last
    assert [entry.command for entry in following.entries] == ["x"]
    assert output.background_work == [], "the snapshot is needed until the follower agrees"
    assert "drop" in node.step(append_ok(3, 1, snapshot.last.index + 1, following.round)).background_work


def test_entries_after_snapshot_are_retained_up_to_limit() -> None:
    node, _ = leader_needing_snapshot()
    snapshot = current_snapshot(node)
    node.step(SnapshotMade(snapshot))
    dropped_at = 0
    for number in range(20):
        output = node.step(Propose(number, "x"))
        appended = [message for message in output.sent_to(2) if isinstance(message, AppendEntries)]
        requested = (
            output.background_work
            + node.step(append_ok(2, 1, node.server.log.last_index, appended[-1].round)).background_work
        )
        node.now += 0.01
        requested += node.step(StateMachineSynced(node.server.last_applied)).background_work
        entries_after = node.server.log.last_index - snapshot.last.index
        if "drop" in requested:
            dropped_at = entries_after
        elif not dropped_at:
            assert node.server.log.base.index <= snapshot.last.index
    assert (
        SMALL_LIMITS.kept_for_snapshot
        <= dropped_at
        <= SMALL_LIMITS.kept_for_snapshot + 2 * SMALL_LIMITS.compact_entries
    )


def test_failed_snapshot_creation_is_retried_later() -> None:
    node, _ = leader_needing_snapshot()
    assert node.step(SnapshotFailed()).background_work == []
    assert node.wait(SMALL_LIMITS.snapshot_again_s / 2).background_work == []
    assert "snapshot" in node.wait(SMALL_LIMITS.snapshot_again_s).background_work


def report_damaged_snapshot(node: ServerHarness, snapshot: SnapshotMeta) -> ServerOutput:
    """Let n3 receive the whole snapshot and request it again as if damaged. Return the leader's output."""
    first = node.wait(SMALL_LIMITS.election_shortest_s).only(InstallSnapshot, 3)
    whole = node.step(chunk_reply(3, first, snapshot.size))
    assert not whole.sent_to(3), "it is being checked"
    heartbeat = node.wait(0.2).only(AppendEntries, 3)
    empty = node.step(append_rejection(3, 1, heartbeat.round, conflict=(4, 0))).only(InstallSnapshot, 3)
    return node.step(chunk_reply(3, empty, 0))


@pytest.mark.parametrize("id", ["another", "s"])
def test_snapshot_reported_damaged_is_dropped_and_recreated_later(id: str) -> None:
    """Otherwise, a snapshot that is damaged on the leader would be resent forever.

    The new snapshot may be identical: if a follower that is needed for a majority was merely restarted, nothing has
    been applied in the meantime.
    """
    node, _ = leader_needing_snapshot()
    snapshot = current_snapshot(node)
    node.step(SnapshotMade(snapshot))
    output = report_damaged_snapshot(node, snapshot)
    assert [event.event for event in output.trace_events] == ["doubt"]
    assert (output.sent_to(3), output.background_work) == ([], ["drop"])
    heartbeat = node.wait(0.2).only(AppendEntries, 3)
    output = node.step(append_rejection(3, 1, heartbeat.round, conflict=(4, 0)))
    assert (output.sent_to(3), output.background_work) == ([], [])
    assert "snapshot" in node.wait(SMALL_LIMITS.snapshot_again_s).background_work
    another = current_snapshot(node, id)
    assert node.step(SnapshotMade(another)).only(InstallSnapshot, 3).snapshot == another


def run_with_silent_peer(node: ServerHarness, peer: int, seconds: float) -> list[str]:
    """Run for `seconds` without replies from `peer`, and return the background work that the leader requested."""
    requested: list[str] = []
    for _ in range(round(seconds / 0.5)):
        output = node.wait(0.5)
        requested += output.background_work
        last = node.server.log.last_index
        for request in output.sent_to(5 - peer):
            assert isinstance(request, AppendEntries)
            requested += node.step(append_ok(5 - peer, 1, last, request.round)).background_work
    return requested


def test_snapshot_is_dropped_if_follower_stays_silent() -> None:
    node, _ = leader_needing_snapshot()
    snapshot = current_snapshot(node)
    node.step(SnapshotMade(snapshot))
    assert "drop" not in run_with_silent_peer(node, 3, SMALL_LIMITS.silent_given_up_s - 2)
    assert "drop" in run_with_silent_peer(node, 3, 4)


def test_entries_retained_after_snapshot_are_compacted_if_follower_stays_silent() -> None:
    node, _ = leader_needing_snapshot()
    snapshot = current_snapshot(node)
    first = node.step(SnapshotMade(snapshot)).only(InstallSnapshot, 3)
    for number in range(8):
        output = node.step(Propose(number, "x"))
        node.step(append_ok(2, 1, node.server.log.last_index, output.only(AppendEntries, 2).round))
    following = node.step(chunk_reply(3, first, 10, installed=True)).only(AppendEntries, 3)
    node.step(append_ok(3, 1, snapshot.last.index, following.round))
    node.step(StateMachineSynced(node.server.last_applied))
    run_with_silent_peer(node, 3, SMALL_LIMITS.silent_given_up_s - 2)
    assert node.server.log.base.index <= snapshot.last.index
    run_with_silent_peer(node, 3, 6)
    assert node.server.log.base.index > snapshot.last.index


def test_leader_drops_snapshot_when_stepping_down() -> None:
    node, _ = leader_needing_snapshot()
    node.step(SnapshotMade(current_snapshot(node)))
    assert "drop" in node.step(append_entries(term=5, sender=2, prev=(1, 1))).background_work


# The follower's side


def make_follower(**options: Any) -> ServerHarness:
    return ServerHarness(settings=SMALL_LIMITS, term=2, **options)


def receive_snapshot(node: ServerHarness, snapshot: SnapshotMeta) -> ServerOutput:
    """Deliver a snapshot in three chunks, and return the output for the last one."""
    node.step(chunk(snapshot, 0, DATA[:4]))
    node.step(chunk(snapshot, 4, DATA[4:8]))
    return node.step(chunk(snapshot, 8, DATA[8:]))


def test_snapshot_is_written_verified_and_then_installed() -> None:
    node = make_follower()
    snapshot = snapshot_meta(7, 2)
    output = node.step(chunk(snapshot, 0, DATA[:4]))
    assert [(each.offset, each.data) for each in output.chunks] == [(0, DATA[:4])]
    assert output.only(InstallSnapshotReply).offset == 4
    output = receive_snapshot(node, snapshot)
    assert output.background_work == ["check"]
    assert not output.only(InstallSnapshotReply).installed
    assert node.server.last_applied == 0
    output = node.step(SnapshotVerified(snapshot))
    assert [install.keeps_log for install in output.installs] == [False]
    server = node.server
    assert (server.last_applied, server.commit_index, server.log.base) == (7, 7, LogPosition(2, 7))
    assert node.disk.contents.base == LogPosition(2, 7)


def test_follower_accepts_entries_after_installing_snapshot() -> None:
    node = make_follower()
    snapshot = snapshot_meta(7, 2)
    receive_snapshot(node, snapshot)
    node.step(SnapshotVerified(snapshot))
    reply = node.step(append_entries(term=2, prev=(7, 2), entries=entries(2, first=8), commit=8)).only(
        AppendEntriesReply
    )
    assert (reply.success, reply.match_index, node.server.commit_index) == (True, 8, 8)
    assert node.step(chunk(snapshot, 0, DATA[:4], round=9)).only(InstallSnapshotReply).installed


def test_log_is_kept_if_it_contains_last_entry_of_snapshot() -> None:
    node = make_follower(terms=[1, 1, 2, 2, 2])
    snapshot = snapshot_meta(3, 2)
    receive_snapshot(node, snapshot)
    output = node.step(SnapshotVerified(snapshot))
    assert [install.keeps_log for install in output.installs] == [True]
    assert (node.server.log.base.index, node.server.log.last_index) == (3, 5)
    assert [entry.term for entry in node.disk.contents.entries] == [2, 2]


def test_conflicting_log_is_discarded_on_install() -> None:
    node = make_follower(terms=[1, 1, 1, 1, 1])
    snapshot = snapshot_meta(3, 2)
    receive_snapshot(node, snapshot)
    node.step(SnapshotVerified(snapshot))
    assert node.server.log.last == LogPosition(2, 3)


@pytest.mark.parametrize(("rules", "end"), [(Rules(), 5), (DiscardsLogSuffixOnSnapshot(), 3)])
def test_entries_acknowledged_during_verification_are_kept(rules: Rules, end: int) -> None:
    """Another leader, whose log starts earlier, may rely on these entries to commit."""
    node = make_follower(rules=rules)
    snapshot = snapshot_meta(3, 2)
    receive_snapshot(node, snapshot)
    output = node.step(append_entries(term=2, prev=(0, 0), entries=entries(1, 1, 2, 2, 2)))
    assert output.only(AppendEntriesReply).match_index == 5
    node.step(SnapshotVerified(snapshot))
    assert node.disk.last_index == node.server.log.last_index == end


def test_entries_in_same_batch_as_install_are_persisted_after_it() -> None:
    node = make_follower(terms=[1, 1])
    snapshot = snapshot_meta(7, 2)
    receive_snapshot(node, snapshot)
    node.step(SnapshotVerified(snapshot), append_entries(term=2, prev=(7, 2), entries=entries(2, 2, first=8)))
    assert [entry.index for entry in node.disk.contents.entries] == [8, 9]
    assert node.server.durable_index == 9


def test_unpersisted_entries_covered_by_snapshot_are_not_written() -> None:
    node = make_follower(terms=[1])
    snapshot = snapshot_meta(3, 2)
    receive_snapshot(node, snapshot)
    node.step(append_entries(term=2, prev=(1, 1), entries=entries(2, 2, 2, first=2)), SnapshotVerified(snapshot))
    assert node.disk.contents.base == LogPosition(2, 3)
    assert [(entry.index, entry.term) for entry in node.disk.contents.entries] == [(4, 2)]


def test_snapshot_older_than_applied_state_is_not_installed() -> None:
    node = make_follower(terms=[2, 2, 2, 2], applied=1)
    snapshot = snapshot_meta(3, 2)
    receive_snapshot(node, snapshot)
    node.step(append_entries(term=2, prev=(4, 2), commit=4))
    assert node.server.last_applied == 4
    output = node.step(SnapshotVerified(snapshot))
    assert not output.installs
    assert node.step(chunk(snapshot, 0, DATA[:4])).only(InstallSnapshotReply).installed


@pytest.mark.parametrize(
    "other",
    [snapshot_meta(7, 2, "other"), snapshot_meta(7, 2, size=11), snapshot_meta(7, 2, sha256="x"), snapshot_meta(8, 2)],
    ids=["id", "size", "sha256", "index"],
)
def test_chunks_of_different_snapshots_are_not_mixed(other: SnapshotMeta) -> None:
    node = make_follower()
    node.step(chunk(snapshot_meta(7, 2), 0, DATA[:4]))
    output = node.step(chunk(other, 4, DATA[4:8]))
    assert not output.chunks
    assert output.only(InstallSnapshotReply).offset == 0


def test_duplicate_chunk_is_written_once() -> None:
    node = make_follower()
    snapshot = snapshot_meta(7, 2)
    node.step(chunk(snapshot, 0, DATA[:4]))
    output = node.step(chunk(snapshot, 0, DATA[:4]))
    assert not output.chunks
    assert output.only(InstallSnapshotReply).offset == 4


def test_damaged_snapshot_is_requested_again_from_start() -> None:
    node = make_follower()
    snapshot = snapshot_meta(7, 2)
    receive_snapshot(node, snapshot)
    node.step(SnapshotDamaged(snapshot))
    assert not node.step(SnapshotVerified(snapshot)).installs
    assert node.step(chunk(snapshot, 10, b"")).only(InstallSnapshotReply).offset == 0


def test_damage_report_for_superseded_snapshot_is_ignored() -> None:
    node = make_follower()
    earlier, snapshot = snapshot_meta(7, 2), snapshot_meta(9, 2, "later")
    receive_snapshot(node, earlier)
    node.step(chunk(snapshot, 0, DATA[:4]))
    node.step(SnapshotDamaged(earlier))
    assert node.step(chunk(snapshot, 4, DATA[4:8])).only(InstallSnapshotReply).offset == 8


def test_read_chunk_without_reader_raises_lookup_error() -> None:
    server = Server(1, (1, 2, 3), random=Random(1))
    with pytest.raises(LookupError, match="no snapshot reader"):
        server.read_chunk(snapshot_meta(7, 2), 0, 4)


def test_verification_is_ignored_if_snapshot_transfer_restarted() -> None:
    node = make_follower()
    snapshot = snapshot_meta(7, 2)
    receive_snapshot(node, snapshot)
    node.step(chunk(snapshot_meta(7, 2, "other"), 0, DATA[:4]))
    node.step(chunk(snapshot, 0, DATA[:4]))
    assert not node.step(SnapshotVerified(snapshot)).installs


def test_chunk_with_stale_term_is_rejected() -> None:
    node = make_follower()
    output = node.step(chunk(snapshot_meta(7, 1), 0, DATA[:4], term=1))
    assert not output.chunks
    assert output.only(InstallSnapshotReply).why == "term_is_stale"
    assert output.only(InstallSnapshotReply).term == 2


def test_higher_term_is_persisted_together_with_snapshot() -> None:
    """Otherwise, a crashed server could restart with a term lower than that of its last log entry."""
    node = make_follower()
    snapshot = snapshot_meta(7, 9)
    receive_snapshot(node, replace(snapshot))
    node.server.step(chunk(snapshot, 8, b"", term=9), node.now)
    node.server.step(SnapshotVerified(snapshot), node.now)
    ready = node.ready()
    assert ready.install is not None
    assert ready.hard_state is not None
    assert ready.hard_state.term == 9


def test_install_adopts_configuration_of_snapshot() -> None:
    node = make_follower()
    snapshot = replace(snapshot_meta(7, 2), configuration=Configuration((1, 2, 4)), configuration_index=6)
    receive_snapshot(node, snapshot)
    output = node.step(SnapshotVerified(snapshot))
    assert node.server.peers == (2, 4)
    assert node.server.configurations.at(7) == (6, Configuration((1, 2, 4)))
    assert [event.event for event in output.trace_events] == ["install", "membership"]


def test_chunk_from_second_leader_of_term_raises_invariant_violation() -> None:
    node = make_leader()
    with pytest.raises(InvariantViolation):
        node.step(chunk(snapshot_meta(7, 1), 0, DATA[:4], term=1))


def test_snapshot_is_not_verified_if_another_replaces_it_before_it_is_written() -> None:
    server = Server(1, (1, 2, 3), random=Random(0))
    server.step(chunk(snapshot_meta(5, 2), 0, DATA), 0.0)
    server.step(chunk(snapshot_meta(6, 2, "other"), 0, DATA[:4], term=3, sender=3), 0.0)
    assert server.ready().verify_snapshot is None
