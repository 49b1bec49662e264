"""Snapshots in the replica: the order of effects in the Raft loop, and the background work of `SnapshotManager`."""

import re
import shutil
import sqlite3
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from queue import SimpleQueue

import pytest

from glassraft.jobqueue.machine.state_machine import StateMachine
from glassraft.raft.configuration import Configuration
from glassraft.raft.inputs import SnapshotDamaged, SnapshotFailed, SnapshotVerified, StateMachineSynced
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, InstallSnapshot, LogPosition, SnapshotMeta
from glassraft.raft.progress import SnapshotTransfer
from glassraft.raft.ready import SnapshotChunk
from glassraft.raft.settings import Settings
from glassraft.replica.cluster_health import CHECK_INTERVAL_S
from glassraft.replica.loop_inputs import BackgroundWorkFailed, Input, SnapshotTaken
from glassraft.replica.snapshots import BackgroundThread, SnapshotManager
from glassraft.storage import node_files, snapshot_file
from glassraft.storage.inspection import inspect_node
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.node_identity import DamagedFile, DiskFailed, Identity
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.snapshot_file import SnapshotPaths
from tests.replica.fakes import SETTINGS, ReplicaHarness, submit_entry

IDENTITY = Identity("c0ffee", "test", 1, {1: "127.0.0.1:7401", 2: "127.0.0.1:7402", 3: "127.0.0.1:7403"})
VOTERS = Configuration((1, 2, 3))
META = SnapshotMeta(LogPosition(2, 9), "s", 8, "", VOTERS, 0)
EAGER_COMPACTION: Settings = replace(SETTINGS, kept_entries=2, compact_entries=1)


def chunk(offset: int, data: bytes) -> InstallSnapshot:
    return InstallSnapshot(2, 1, 3, META, offset, data, offset + len(data) == META.size, 1)


def test_snapshot_is_written_verified_and_installed_in_order() -> None:
    harness = ReplicaHarness()
    assert harness.collect_effects(harness.incoming(chunk(0, b"0123"))) == [
        "save (3, None) []",
        "write 0..4",
        "send InstallSnapshotReply n2",
    ]
    assert harness.collect_effects(harness.incoming(chunk(4, b"4567"))) == [
        "write 4..8",
        "send InstallSnapshotReply n2",
        "check s",
    ]
    harness.queue.machine = _with_applied_index(harness.queue.machine, 9)
    assert harness.collect_effects(SnapshotVerified(META)) == [
        "put in place s",
        "install s.db None",
        "go on from s.db",
        "remove left",
    ]
    assert harness.server.log.base == META.last


def test_verified_snapshot_is_installed_before_chunk_of_next_is_written() -> None:
    """Both are in one `Ready`. Writing the new chunk first would discard the verified snapshot before its install."""
    harness = ReplicaHarness()
    harness.run_once(harness.incoming(chunk(0, b"01234567")))
    harness.queue.machine = _with_applied_index(harness.queue.machine, 9)
    later = SnapshotMeta(LogPosition(3, 15), "later", 8, "", VOTERS, 0)
    first_chunk = InstallSnapshot(3, 1, 4, later, 0, b"abcd", False, 1)
    effects = harness.collect_effects(SnapshotVerified(META), harness.incoming(first_chunk))
    assert effects.index("put in place s") < effects.index("write 0..4")
    assert harness.server.log.base == META.last


def test_snapshot_install_wakes_job_waiters() -> None:
    harness = ReplicaHarness()
    harness.run_once(harness.incoming(chunk(0, b"01234567")))
    with harness.job_waiters.watch_for_finish([1]) as finished:
        harness.run_once(SnapshotVerified(META))
        assert finished.is_set()


def test_log_is_compacted_only_after_queue_is_synced() -> None:
    harness = ReplicaHarness(settings=EAGER_COMPACTION)
    harness.become_leader()
    effects = []
    for _ in range(4):
        harness.submit()
        effects += [effect for effect in harness.effects if effect.startswith(("sync", "compact"))]
        harness.effects.clear()
    assert effects == ["sync 2"]
    harness.advance_clock(0.01)
    assert "compact 1" in harness.collect_effects(StateMachineSynced(2))


def test_snapshot_is_created_after_queue_commit_once_follower_needs_it() -> None:
    harness = ReplicaHarness(settings=EAGER_COMPACTION)
    harness.become_leader()
    for _ in range(4):
        harness.submit()
    harness.server.progress[3].match_index = 0
    harness.advance_clock(0.01)
    harness.run_once(StateMachineSynced(4))
    harness.advance_clock(0.2)
    assert "make snapshot" not in harness.collect_effects(), "nobody has asked for it"
    [heartbeat] = harness.network.pop_sent(AppendEntries, 3)[-1:]
    lacks_all = AppendEntriesReply(3, 1, heartbeat.term, False, heartbeat.round, conflict_index=1)
    effects = harness.collect_effects(harness.incoming(lacks_all))
    assert effects[-2:] == [f"commit {harness.server.last_applied}", "make snapshot"]


def test_background_failure_stops_node() -> None:
    harness = ReplicaHarness()
    with pytest.raises(DiskFailed):
        harness.run_once(BackgroundWorkFailed(DiskFailed("no")))


def _with_applied_index(machine: StateMachine, index: int) -> StateMachine:
    machine._store.index = index
    return machine


# The snapshot manager


class SnapshotHarness:
    """A node's real files with a `SnapshotManager`, whose results the test reads one at a time."""

    def __init__(self, directory: Path) -> None:
        self.raft_file = directory / "node-1.raft.db"
        node_files.create(self.raft_file, directory / "node-1.queue.db", IDENTITY)
        self.files: NodeFiles = node_files.open_files(self.raft_file, IDENTITY)
        self.paths = SnapshotPaths(self.raft_file)
        self.results: SimpleQueue[Input] = SimpleQueue()
        self.thread = BackgroundThread(self.results.put)
        self.manager = SnapshotManager(self.paths, IDENTITY, self.files.queue, self.thread.submit)
        self.thread.start()
        self.files.queue.apply_entries([submit_entry(index, 1) for index in range(1, 10)])
        self.files.queue.commit_transaction()

    def next_result(self) -> Input:
        return self.results.get(timeout=20)

    def create(self) -> SnapshotMeta:
        self.manager.create()
        taken = self.next_result()
        assert isinstance(taken, SnapshotTaken)
        return SnapshotMeta(taken.last, "s", taken.size, taken.sha256, VOTERS, 0)

    def receive(self, snapshot: SnapshotMeta) -> None:
        """Feed the node's own snapshot back to it in chunks."""
        for offset in range(0, snapshot.size, 10_000):
            data = self.manager.read_outgoing_chunk(snapshot, offset, 10_000)
            self.manager.write_chunk(SnapshotChunk(snapshot, offset, data))


@pytest.fixture
def snapshots(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[SnapshotHarness]:
    monkeypatch.setattr(RaftStore, "_preallocate_wal", lambda store: None)
    made = SnapshotHarness(tmp_path)
    yield made
    made.thread.stop()
    made.files.close()


def test_sync_reports_synced_index(snapshots: SnapshotHarness) -> None:
    snapshots.manager.start_database_sync(9)
    assert snapshots.next_result() == StateMachineSynced(9)


def test_snapshot_round_trip_replaces_queue_file(snapshots: SnapshotHarness) -> None:
    snapshot = snapshots.create()
    assert snapshot.last == LogPosition(1, 9)
    snapshots.receive(snapshot)
    snapshots.manager.verify_incoming_file(snapshot)
    assert snapshots.next_result() == SnapshotVerified(snapshot)
    assert snapshots.manager.install_file(snapshot) == ("node-1.queue.9.db", IDENTITY.encode_initial_configuration())
    snapshots.files.queue.switch_to_snapshot_file("node-1.queue.9.db")
    snapshots.manager.remove_pre_snapshot_databases()
    snapshots.manager.delete_outgoing_snapshot()
    snapshots.manager.start_database_sync(9)
    assert snapshots.next_result() == StateMachineSynced(9)
    names = {path.name for path in snapshots.raft_file.parent.glob("*.db")}
    assert names == {"node-1.raft.db", "node-1.queue.9.db"}


def test_installed_snapshot_never_takes_name_of_open_queue_file(snapshots: SnapshotHarness) -> None:
    snapshot = snapshots.create()
    for expected in ("node-1.queue.9.db", "node-1.queue.09.db", "node-1.queue.9.db"):
        snapshots.receive(snapshot)
        snapshots.manager.verify_incoming_file(snapshot)
        assert snapshots.next_result() == SnapshotVerified(snapshot)
        assert snapshots.manager.install_file(snapshot)[0] == expected
        snapshots.files.queue.switch_to_snapshot_file(expected)
        snapshots.files.queue.remove_pre_snapshot_databases()


def test_snapshot_that_replaces_placeholder_of_same_index_is_found_by_inspect(
    snapshots: SnapshotHarness, tmp_path_factory: pytest.TempPathFactory
) -> None:
    snapshot, directory = snapshots.create(), tmp_path_factory.mktemp("only the queue file")
    for _ in range(2):
        snapshots.receive(snapshot)
        snapshots.manager.verify_incoming_file(snapshot)
        assert snapshots.next_result() == SnapshotVerified(snapshot)
        name, _ = snapshots.manager.install_file(snapshot)
        snapshots.files.queue.switch_to_snapshot_file(name)
    shutil.copy(snapshots.files.queue.database_path, directory)
    assert inspect_node(directory, 1).queue_file.name == name


def test_snapshot_with_wrong_checksum_is_reported_damaged(snapshots: SnapshotHarness) -> None:
    snapshot = snapshots.create()
    snapshots.receive(snapshot)
    other = replace(snapshot, sha256="0" * 64)
    for offset in range(0, snapshot.size, 10_000):
        snapshots.manager.write_chunk(
            SnapshotChunk(other, offset, snapshots.manager.read_outgoing_chunk(snapshot, offset, 10_000))
        )
    snapshots.manager.verify_incoming_file(other)
    assert snapshots.next_result() == SnapshotDamaged(other)


def test_snapshot_rewritten_during_verification_is_not_verified(
    snapshots: SnapshotHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    snapshot = snapshots.create()
    snapshots.receive(snapshot)
    check = snapshot_file.verify

    def slowly(path: Path, meta: SnapshotMeta, identity: Identity) -> str:
        configuration = check(path, meta, identity)
        snapshots.receive(snapshot)
        return configuration

    monkeypatch.setattr(snapshot_file, "verify", slowly)
    snapshots.manager.verify_incoming_file(snapshot)
    snapshots.manager.start_database_sync(9)
    assert snapshots.next_result() == StateMachineSynced(9), "and not SnapshotVerified"
    with pytest.raises(AssertionError, match="must be verified"):
        snapshots.manager.install_file(snapshot)


def test_full_disk_during_snapshot_creation_does_not_stop_node(
    snapshots: SnapshotHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(source: Path, target: Path) -> None:
        raise DiskFailed("full")

    monkeypatch.setattr(snapshot_file, "create", full)
    snapshots.manager.create()
    assert snapshots.next_result() == SnapshotFailed()


def test_health_warning_lasts_while_snapshot_lacks_disk_space(
    snapshots: SnapshotHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader = ReplicaHarness()
    leader.become_leader()
    leader.replica.snapshots = snapshots.manager
    leader.server.progress[3].transfer = SnapshotTransfer()

    def check_health() -> dict[str, str]:
        leader.advance_clock(CHECK_INTERVAL_S)
        leader.run_once()
        return dict(leader.replica.health.warnings)

    with monkeypatch.context() as patch:
        patch.setattr(snapshot_file, "MIN_FREE_DISK_BYTES", 1 << 60)
        snapshots.manager.create()
        assert snapshots.next_result() == SnapshotFailed()
    warnings = check_health()
    assert warnings.keys() == {"copy for n3"}
    assert re.search(
        r"the leader, n1, cannot create one; .* needs [0-9,]+ bytes free on the disk", warnings["copy for n3"]
    )
    snapshots.create()
    assert check_health() == {}


def test_damaged_queue_is_fatal_and_produces_no_snapshot(snapshots: SnapshotHarness) -> None:
    """Another node, whose queue is intact, can then become the leader."""
    snapshots.files.queue.apply_entries([submit_entry(index, 1) for index in range(10, 500)])
    snapshots.files.queue.commit_transaction()
    snapshots.files.queue.flush_to_disk()
    path = snapshots.files.queue.database_path
    with sqlite3.connect(path) as connection:
        connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    data = bytearray(path.read_bytes())
    for offset in range(4096 * 3, len(data), 4096):
        data[offset : offset + 64] = b"\xff" * 64
    path.write_bytes(data)
    snapshots.manager.create()
    item = snapshots.next_result()
    assert isinstance(item, BackgroundWorkFailed)
    assert isinstance(item.error, DamagedFile)
    assert not snapshots.paths.outgoing_snapshot_path.exists()


def test_failed_sync_is_reported_as_background_failure(
    snapshots: SnapshotHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    def broken() -> None:
        raise DiskFailed("broken")

    monkeypatch.setattr(snapshots.files.queue, "flush_to_disk", broken)
    snapshots.manager.start_database_sync(9)
    assert isinstance(snapshots.next_result(), BackgroundWorkFailed)
