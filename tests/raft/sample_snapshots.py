"""A sample snapshot, the messages that transfer it, and leaders with compacted logs."""

from dataclasses import replace
from typing import Any

from glassraft.raft.configuration import Configuration
from glassraft.raft.inputs import Propose, StateMachineSynced
from glassraft.raft.messages import AppendEntries, InstallSnapshot, InstallSnapshotReply, LogPosition, SnapshotMeta
from glassraft.raft.settings import Settings
from glassraft.simulation.scenario.commands.create_cluster import BASIC_RAFT_SETTINGS
from tests.raft.single_server import ServerHarness, ServerOutput, append_ok, append_rejection, make_leader

SMALL_LIMITS = replace(BASIC_RAFT_SETTINGS, kept_entries=3, kept_for_snapshot=12, compact_entries=2, chunk_bytes=4)
DATA = b"0123456789"


def snapshot_meta(index: int, term: int, id: str = "s", **other: Any) -> SnapshotMeta:
    """Return the metadata of a snapshot that contains `DATA`."""
    fields: dict[str, Any] = {"size": len(DATA), "sha256": "", "configuration_index": 0, **other}
    return SnapshotMeta(LogPosition(term, index), id, configuration=Configuration((1, 2, 3)), **fields)


def chunk(
    snapshot: SnapshotMeta, offset: int, data: bytes, term: int = 2, sender: int = 2, round: int = 1
) -> InstallSnapshot:
    is_last = offset + len(data) == snapshot.size
    return InstallSnapshot(sender, 1, term, snapshot, offset, data, is_last, round)


def chunk_reply(sender: int, request: InstallSnapshot, offset: int, installed: bool = False) -> InstallSnapshotReply:
    return InstallSnapshotReply(sender, 1, request.term, request.round, offset, installed)


def leader_with_entries(count: int, settings: Settings = SMALL_LIMITS, synced: bool = True) -> ServerHarness:
    """Return a leader that has applied `count` entries after its no-op, and compacted its log if `synced`."""
    node = make_leader(settings=settings, snapshot=DATA)
    for number in range(count):
        output = node.step(Propose(number, f"c{number}"))
        last = node.server.log.last_index
        node.step(*(append_ok(peer, 1, last, output.only(AppendEntries, peer).round) for peer in (2, 3)))
    if synced:
        node.step(StateMachineSynced(node.server.last_applied))
        while node.wait(0.01).trace_events:
            pass
    return node


def commit_without_n3(node: ServerHarness, count: int) -> None:
    """Commit `count` entries that n3 does not acknowledge, and compact the log."""
    for number in range(count):
        output = node.step(Propose(number, f"d{number}"))
        node.step(append_ok(2, 1, node.server.log.last_index, output.only(AppendEntries, 2).round))
    node.step(StateMachineSynced(node.server.last_applied))
    while node.server.log.last_index - node.server.log.base.index > 4:
        before = node.server.log.base
        node.wait(0.01)
        assert node.server.log.base != before


def leader_needing_snapshot() -> tuple[ServerHarness, ServerOutput]:
    """Return a leader, and its output when n3 replies again after missing entries that are compacted."""
    node = leader_with_entries(2)
    commit_without_n3(node, 12)
    heartbeat = node.wait(SMALL_LIMITS.election_shortest_s).only(AppendEntries, 3)
    assert heartbeat.prev_log == node.server.log.base
    return node, node.step(append_rejection(3, 1, heartbeat.round, conflict=(4, 0)))


def current_snapshot(node: ServerHarness, id: str = "s") -> SnapshotMeta:
    last = node.server.log.term_and_index_at(node.server.last_applied)
    return snapshot_meta(last.index, last.term, id)
