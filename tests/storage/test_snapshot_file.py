"""Tests of snapshot files: creating one while the queue is being written, verifying it and installing it."""

import hashlib
import os
import shutil
import sqlite3
import threading
from dataclasses import replace
from pathlib import Path

import pytest

from glassraft.raft.configuration import Configuration
from glassraft.raft.messages import LogPosition, SnapshotMeta
from glassraft.storage import snapshot_file
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.node_identity import DamagedFile, DiskFailed
from glassraft.storage.queue_store import QueueStore
from tests.storage.conftest import NodeDirectory
from tests.storage.samples import IDENTITY, identity_with, submit_entries

VOTERS = Configuration((1, 2, 3))


def open_with_entries(directory: NodeDirectory, count: int = 20) -> NodeFiles:
    """Open the node's files, then save, apply and commit `count` entries."""
    files = directory.open()
    files.raft.save_hard_state_and_log(None, None, submit_entries(1, count))
    files.queue.apply_entries(submit_entries(1, count))
    files.queue.commit_transaction()
    return files


def create_snapshot(directory: NodeDirectory, target: Path) -> SnapshotMeta:
    created = snapshot_file.create(directory.queue, target)
    return SnapshotMeta(created.last, "s", created.size, created.sha256, VOTERS, 0)


def test_snapshot_contains_only_committed_state(new_node: NodeDirectory, tmp_path: Path) -> None:
    files = open_with_entries(new_node)
    files.queue.apply_entries(submit_entries(21, 25))  # Not committed.
    snapshot = snapshot_file.create(new_node.queue, tmp_path / "s.db")
    files.queue.apply_entries(submit_entries(26, 30))
    assert snapshot.last == LogPosition(1, 20)
    assert snapshot.size == (tmp_path / "s.db").stat().st_size
    assert snapshot.sha256 == hashlib.sha256((tmp_path / "s.db").read_bytes()).hexdigest()


def test_snapshot_is_not_created_if_disk_space_is_low(
    new_node: NodeDirectory, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    open_with_entries(new_node)
    usage = shutil.disk_usage(tmp_path)._replace(free=snapshot_file.MIN_FREE_DISK_BYTES + 4_096)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage)
    with pytest.raises(DiskFailed, match=r"needs [0-9,]+ bytes free"):
        snapshot_file.create(new_node.queue, tmp_path / "s.db")
    assert not (tmp_path / "s.db").exists()


def test_snapshot_contains_no_raft_tables(new_node: NodeDirectory, tmp_path: Path) -> None:
    open_with_entries(new_node)
    snapshot_file.create(new_node.queue, tmp_path / "s.db")
    with sqlite3.connect(tmp_path / "s.db") as connection:
        tables = {name for (name,) in connection.execute("SELECT name FROM sqlite_master WHERE type = 'table'")}
    connection.close()
    assert not tables & {"hard_state", "log", "terms", "membership"}


def test_verified_snapshot_opens_as_queue_of_another_node(new_node: NodeDirectory, tmp_path: Path) -> None:
    files = open_with_entries(new_node)
    target = tmp_path / "s.db"
    snapshot = create_snapshot(new_node, target)
    other = identity_with(node_id=2)
    assert snapshot_file.verify(target, snapshot, other) == IDENTITY.encode_initial_configuration()
    installed_path = tmp_path / "node-2.queue.20.db"
    snapshot_file.rename_durably(target, installed_path)
    queue = QueueStore(installed_path, other)
    try:
        assert queue.machine.state_digest == files.queue.machine.state_digest
        assert queue.machine.applied_index == 20
        assert not target.exists()
    finally:
        queue.close()


def test_directory_is_synced_after_the_snapshot_and_its_checksums_are_renamed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("received.db", "received.db-checksums"):
        (tmp_path / name).touch()
    synced: list[list[str]] = []
    monkeypatch.setattr(snapshot_file, "sync_directory", lambda directory: synced.append(sorted(os.listdir(directory))))
    snapshot_file.rename_durably(tmp_path / "received.db", tmp_path / "installed.db")
    assert synced[-1:] == [["installed.db", "installed.db-checksums"]]


@pytest.mark.parametrize("at", [0.0, 0.5, 0.999])
def test_verify_detects_single_flipped_bit(new_node: NodeDirectory, tmp_path: Path, at: float) -> None:
    open_with_entries(new_node)
    target = tmp_path / "s.db"
    snapshot = create_snapshot(new_node, target)
    data = bytearray(target.read_bytes())
    data[int(at * len(data))] ^= 1
    target.write_bytes(data)
    with pytest.raises(DamagedFile, match="SHA-256"):
        snapshot_file.verify(target, snapshot, IDENTITY)


def test_verify_rejects_mismatched_metadata(new_node: NodeDirectory, tmp_path: Path) -> None:
    open_with_entries(new_node)
    target = tmp_path / "s.db"
    snapshot = create_snapshot(new_node, target)
    for wrong_metadata in (
        replace(snapshot, last=LogPosition(1, 21)),
        replace(snapshot, size=snapshot.size + 1),
        replace(snapshot, configuration=Configuration((1, 2))),
    ):
        with pytest.raises(DamagedFile):
            snapshot_file.verify(target, wrong_metadata, IDENTITY)
    with pytest.raises(DamagedFile):
        snapshot_file.verify(target, snapshot, identity_with(cluster_id="another"))


def test_verify_detects_corrupt_pages_despite_matching_checksum(new_node: NodeDirectory, tmp_path: Path) -> None:
    open_with_entries(new_node, 200)
    target = tmp_path / "s.db"
    snapshot_file.create(new_node.queue, target)
    data = bytearray(target.read_bytes())
    for offset in range(4096 * 3, len(data), 4096):
        data[offset : offset + 64] = b"\xff" * 64
    target.write_bytes(data)
    bad = SnapshotMeta(LogPosition(1, 200), "s", len(data), hashlib.sha256(data).hexdigest(), VOTERS, 0)
    with pytest.raises(DamagedFile):
        snapshot_file.verify(target, bad, IDENTITY)


def test_chunks_reassemble_to_identical_file(new_node: NodeDirectory, tmp_path: Path) -> None:
    open_with_entries(new_node)
    source, target = tmp_path / "s.db", tmp_path / "t.db"
    size = create_snapshot(new_node, source).size
    for offset in range(0, size, 1000):
        snapshot_file.write_chunk(target, offset, snapshot_file.read_chunk(source, offset, 1000))
    assert target.read_bytes() == source.read_bytes()


def test_unwritable_snapshot_path_raises_disk_failed(new_node: NodeDirectory, tmp_path: Path) -> None:
    open_with_entries(new_node)
    with pytest.raises(DiskFailed):
        snapshot_file.create(new_node.queue, tmp_path / "nowhere" / "s.db")


def test_queue_switches_to_snapshot_while_old_file_is_being_read(new_node: NodeDirectory, tmp_path: Path) -> None:
    files = open_with_entries(new_node)
    target = tmp_path / "node-1.queue.20.db"
    snapshot = create_snapshot(new_node, target)
    snapshot_file.verify(target, snapshot, IDENTITY)
    files.queue.apply_entries(submit_entries(21, 22))
    removal = threading.Thread(target=files.queue.remove_pre_snapshot_databases)
    with files.queue.open_reader() as reader:
        files.queue.switch_to_snapshot_file(target.name)
        removal.start()
        assert len(reader.list_jobs()["jobs"]) == 20, "who reads the old file reads on"
        assert new_node.queue.exists()
    removal.join()
    assert files.queue.machine.applied_index == 20
    assert not new_node.queue.exists()
    files.queue.apply_entries(submit_entries(21, 23))
    files.queue.commit_transaction()
    with files.queue.open_reader() as reader:
        assert len(reader.list_jobs()["jobs"]) == 23


def test_synced_queue_keeps_applied_index_after_reopen(new_node: NodeDirectory) -> None:
    files = open_with_entries(new_node)
    files.queue.flush_to_disk()
    new_node.close()
    assert new_node.open().queue.machine.applied_index == 20
