"""A server that has lost its state machine keeps voting, and is sent a snapshot although its log is complete."""

from random import Random

import pytest

from glassraft.raft.inputs import (
    ChangeMembership,
    PauseReplication,
    Propose,
    SnapshotMade,
    SnapshotNeedReported,
    SnapshotVerified,
    TransferLeadership,
)
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotReply,
    LogPosition,
    RequestVoteReply,
    TimeoutNow,
)
from glassraft.raft.server import Server
from tests.raft.sample_snapshots import DATA, SMALL_LIMITS, chunk, chunk_reply, leader_with_entries, snapshot_meta
from tests.raft.single_server import ServerHarness, ServerOutput, append_entries, append_ok, entries, request_vote


def damaged_follower() -> ServerHarness:
    """Return a follower without a state machine, whose log holds the entries 5 to 10 of term 1."""
    node = ServerHarness(terms=[1] * 10, term=2)
    node.disk.compact(LogPosition(1, 4))
    node.server = Server(
        1,
        (1, 2, 3),
        random=Random(1),
        hard_state=node.disk.hard_state,
        log=node.disk.open(),
        settings=SMALL_LIMITS,
        needs_snapshot=True,
    )
    return node


def acknowledge(node: ServerHarness, peer: int = 2) -> ServerOutput:
    return node.step(append_ok(peer, 1, node.server.log.last_index, node.server.round))


def leader_sending_snapshot() -> tuple[ServerHarness, InstallSnapshot]:
    """Return a leader whose up-to-date follower n2 has asked for a snapshot, and the first chunk."""
    node = leader_with_entries(10)
    node.step(SnapshotNeedReported(2, True))
    assert acknowledge(node).background_work == ["snapshot"]
    return node, node.step(SnapshotMade(snapshot_meta(11, 1))).only(InstallSnapshot)


# The damaged server


def test_entries_are_acknowledged_but_neither_applied_nor_compacted() -> None:
    node = damaged_follower()
    assert (node.server.commit_index, node.server.last_applied) == (4, 4)
    output = node.step(append_entries(term=2, prev=(10, 1), entries=entries(2, 2, first=11), commit=12))
    assert output.only(AppendEntriesReply).match_index == 12
    assert (output.committed, output.background_work) == ([], [])
    node.wait(0.01)
    assert (node.server.commit_index, node.server.log.base.index) == (12, 4)


def test_server_votes_but_never_campaigns() -> None:
    node = damaged_follower()
    assert node.time_out().messages == []
    node.step(TimeoutNow(2, 1, 2))
    assert (node.server.role, node.server.current_term) == ("follower", 2)
    assert node.step(request_vote(term=3, last=(10, 1))).only(RequestVoteReply).vote_granted


@pytest.mark.parametrize("index", [4, 7, 10])
def test_snapshot_behind_commit_index_is_installed_and_later_entries_are_applied(index: int) -> None:
    node = damaged_follower()
    node.step(append_entries(term=2, prev=(10, 1), commit=10))
    snapshot = snapshot_meta(index, 1)
    node.step(chunk(snapshot, 0, DATA))
    output = node.step(SnapshotVerified(snapshot))
    assert [install.keeps_log for install in output.installs] == [True]
    assert [entry.index for entry in output.committed] == list(range(index + 1, 11))
    assert not node.server.needs_snapshot
    node.time_out()
    assert node.server.role == "candidate"


def test_snapshot_beyond_log_replaces_it() -> None:
    node, snapshot = damaged_follower(), snapshot_meta(20, 2)
    node.step(chunk(snapshot, 0, DATA), SnapshotVerified(snapshot))
    assert (node.server.needs_snapshot, node.server.log.base.index, node.server.last_applied) == (False, 20, 20)


def test_snapshot_that_ends_before_log_is_declined() -> None:
    node = damaged_follower()
    output = node.step(chunk(snapshot_meta(3, 1), 0, DATA))
    assert output.only(InstallSnapshotReply).installed
    assert output.chunks == []
    assert node.server.needs_snapshot


# Its leader


def test_entries_are_replicated_and_committed_during_transfer() -> None:
    node, first = leader_sending_snapshot()
    assert node.step(Propose("p", "c")).only(AppendEntries).entries
    assert [entry.index for entry in acknowledge(node).committed] == [12]
    assert node.step(chunk_reply(2, first, 4)).only(InstallSnapshot).offset == 4


def test_verifying_follower_is_polled_once_per_heartbeat_interval() -> None:
    node, first = leader_sending_snapshot()
    node.step(chunk_reply(2, first, len(DATA)))
    assert acknowledge(node).messages == []
    node.wait(2 * SMALL_LIMITS.heartbeat_s)
    assert acknowledge(node).only(InstallSnapshot).data == b""


def test_transfer_ends_when_follower_reports_no_need() -> None:
    node, _ = leader_sending_snapshot()
    node.step(SnapshotNeedReported(2, False))
    assert acknowledge(node).background_work == ["drop"]


def test_declined_snapshot_is_replaced_after_next_report() -> None:
    node, first = leader_sending_snapshot()
    node.step(chunk_reply(2, first, len(DATA), installed=True))
    assert acknowledge(node).background_work == ["drop"]
    node.step(SnapshotNeedReported(2, True))
    assert acknowledge(node).background_work == ["snapshot"]


def test_paused_follower_gets_snapshot_only_after_it_resumes() -> None:
    node = leader_with_entries(10)
    node.step(PauseReplication(frozenset({2})), SnapshotNeedReported(2, True))
    assert acknowledge(node).background_work == []
    node.step(PauseReplication(frozenset()))
    assert acknowledge(node).background_work == ["snapshot"]


def test_leadership_is_not_transferred_to_follower_without_state_machine() -> None:
    node, _ = leader_sending_snapshot()
    assert [rejected.why for rejected in node.step(TransferLeadership("t", 2)).rejected] == ["target_in_repair"]
    node.step(TransferLeadership("t")).only(TimeoutNow, 3)


def test_leader_does_not_remove_itself_if_successors_would_depend_on_follower_without_state_machine() -> None:
    node, _ = leader_sending_snapshot()
    assert [rejected.why for rejected in node.step(ChangeMembership("r", "remove", 1)).rejected] == ["no_quorum_left"]
    assert node.step(ChangeMembership("r", "remove", 3)).appended
