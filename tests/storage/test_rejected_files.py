"""Tests that unusable node files are rejected with an error that names the problem and the remedy."""

import errno
import itertools
import os
import shutil
import sqlite3
import subprocess
import sys
from collections.abc import Callable
from contextlib import closing, nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from glassraft.errors import StorageError
from glassraft.raft.ready import HardState
from glassraft.storage import node_files, sqlite_files
from glassraft.storage.node_identity import (
    DamagedFile,
    DamagedRaftFile,
    DiskFailed,
    Identity,
    MissingOrMismatchedFile,
    read_identity_from_file,
    translate_storage_errors,
)
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.snapshot_file import remove_database
from glassraft.util import fsync
from tests.storage.conftest import NodeDirectory
from tests.storage.samples import IDENTITY, identity_with, save_entries, submit_entries


def execute_sql(path: Path, *statements: str) -> None:
    """Run SQL statements directly on a closed file, bypassing the store."""
    with closing(sqlite3.connect(path)) as connection:
        for statement in statements:
            connection.execute(statement)
        connection.commit()


def create_with_entries(directory: NodeDirectory, entries: int = 300) -> None:
    """Create a node's files with applied entries, and checkpoint both so that their WALs are empty."""
    directory.create()
    files = directory.open()
    written = submit_entries(1, entries)
    save_entries(files.raft, written)
    files.queue.apply_entries(written)
    files.close()
    for path in (directory.raft, directory.queue):
        execute_sql(path, "PRAGMA wal_checkpoint(TRUNCATE)")


def test_new_node_has_empty_state(new_node: NodeDirectory) -> None:
    files = new_node.open()
    assert files.raft.hard_state == HardState(0, None)
    assert files.raft.identity == IDENTITY
    assert files.log.last_index == 0
    assert files.queue.machine.applied_index == 0


def test_identity_is_readable_without_opening_store(new_node: NodeDirectory, tmp_path: Path) -> None:
    assert read_identity_from_file(new_node.raft) == IDENTITY
    assert read_identity_from_file(tmp_path / "nothing.db") is None


@pytest.mark.parametrize(
    ("configured", "says"),
    [
        (identity_with(node_id=2), "belongs to n1, not to n2: give each node its own files"),
        (
            identity_with(cluster="other"),
            'belongs to the cluster "test", but config.json describes "other".*python cluster.py --fresh',
        ),
        (
            identity_with(members={1: "127.0.0.1:7401"}),
            r"was created for 3 nodes .* but 1 nodes .* Editing the member list can lose",
        ),
        (identity_with(members={**IDENTITY.members, 3: "127.0.0.1:9999"}), r"n3 at 127.0.0.1:7403\), .* but .*9999"),
        (identity_with(cluster_id="decaf"), r"another cluster with the same name \(ID c0ffee, not decaf\)"),
    ],
)
def test_mismatched_identity_is_rejected_with_difference(
    new_node: NodeDirectory, configured: Identity, says: str
) -> None:
    with pytest.raises(MissingOrMismatchedFile, match=says) as raised:
        new_node.open(configured)
    assert str(new_node.raft) in str(raised.value)


def test_empty_cluster_id_accepts_stored_cluster_id(new_node: NodeDirectory) -> None:
    assert new_node.open(identity_with(cluster_id="")).raft.identity.cluster_id == "c0ffee"


@pytest.mark.parametrize("which", ["raft", "queue"])
def test_file_from_newer_version_is_rejected(new_node: NodeDirectory, which: str) -> None:
    execute_sql(getattr(new_node, which), "PRAGMA user_version = 99")
    with pytest.raises(
        MissingOrMismatchedFile,
        match=r"written by a newer Glassraft version \(format 99; this version reads format 2\)",
    ):
        new_node.open()


def test_queue_tables_in_other_format_are_rejected(new_node: NodeDirectory) -> None:
    execute_sql(new_node.queue, "UPDATE applied SET format = 1")
    with pytest.raises(
        MissingOrMismatchedFile, match=r"format 1, but this Glassraft version reads format \d+: use the version"
    ):
        new_node.open()


@pytest.mark.parametrize("which", ["raft", "queue"])
@pytest.mark.parametrize("content", [b"", b"SQLite format 3\0"])
def test_empty_or_header_only_file_is_rejected(new_node: NodeDirectory, which: str, content: bytes) -> None:
    getattr(new_node, which).write_bytes(content)
    with pytest.raises(StorageError, match=r"not a Glassraft file|damaged"):
        new_node.open()


@pytest.mark.parametrize("which", ["raft", "queue"])
def test_database_of_another_application_is_rejected(new_node: NodeDirectory, which: str) -> None:
    path = getattr(new_node, which)
    path.unlink()
    execute_sql(path, "CREATE TABLE theirs (x)")
    with pytest.raises(MissingOrMismatchedFile, match="is not a Glassraft file: move it away"):
        new_node.open()


@pytest.mark.parametrize("which", ["raft", "queue"])
def test_file_that_is_not_a_database_is_rejected(new_node: NodeDirectory, which: str) -> None:
    getattr(new_node, which).write_text("dear diary, " * 1000)
    with pytest.raises(DamagedFile, match="is damaged"):
        new_node.open()


def test_damaged_pages_are_detected_at_startup(node_dir: NodeDirectory) -> None:
    create_with_entries(node_dir)
    with node_dir.raft.open("r+b") as file:
        for page in range(4, node_dir.raft.stat().st_size // 4096):
            file.seek(page * 4096)
            file.write(os.urandom(64))
    with pytest.raises(DamagedFile, match="is damaged"):
        node_dir.open()


@pytest.mark.thorough
@pytest.mark.parametrize("which", ["raft", "queue"])
@pytest.mark.parametrize("kept", [100, 4096, 0.5, 0.9])
def test_truncated_file_is_rejected(node_dir: NodeDirectory, which: str, kept: float) -> None:
    create_with_entries(node_dir)
    path = getattr(node_dir, which)
    size = path.stat().st_size
    with path.open("r+b") as file:
        file.truncate(int(size * kept) if isinstance(kept, float) else kept)
    with pytest.raises(StorageError, match=r"damaged|not a Glassraft file"):
        node_dir.open()


@pytest.mark.parametrize(
    "statement",
    ["DROP TABLE log", "DROP TABLE identity", "DELETE FROM identity", "DELETE FROM hard_state", "DELETE FROM snapshot"],
)
def test_raft_file_missing_table_or_row_is_reported_as_damaged(new_node: NodeDirectory, statement: str) -> None:
    execute_sql(new_node.raft, statement)
    with pytest.raises(DamagedFile, match="is damaged"):
        new_node.open()


@pytest.mark.parametrize("statement", ["DROP TABLE jobs", "DROP TABLE applied", "DELETE FROM applied"])
def test_queue_file_missing_table_or_row_is_reported_as_damaged(new_node: NodeDirectory, statement: str) -> None:
    execute_sql(new_node.queue, statement)
    with pytest.raises(DamagedFile, match="is damaged"):
        new_node.open()


def test_programming_error_is_not_reported_as_damage(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    store.close()
    with pytest.raises(sqlite3.ProgrammingError, match="closed"):
        store.load_log()


def test_syntax_error_is_not_reported_as_damage(new_node: NodeDirectory) -> None:
    with (
        pytest.raises(StorageError, match=r"SQLite rejected a statement.*syntax error") as raised,
        closing(sqlite3.connect(new_node.raft)) as connection,
        translate_storage_errors(new_node.raft),
    ):
        connection.execute("SELECT term FROM hard_state STRICTLY SPEAKING")
    assert not isinstance(raised.value, DamagedFile | DiskFailed)


def test_old_sqlite_is_rejected_with_required_version(new_node: NodeDirectory, monkeypatch: pytest.MonkeyPatch) -> None:
    """The SQLite of RHEL 9 would report "malformed database schema" for a valid file."""
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 34, 1))
    monkeypatch.setattr(sqlite3, "sqlite_version", "3.34.1")
    new_node.raft.with_name("other").mkdir()
    openers: list[Callable[[], object]] = [
        new_node.open_raft,
        lambda: read_identity_from_file(new_node.raft),
        lambda: RaftStore.create(new_node.raft.with_name("other") / "new.db", IDENTITY, ""),
    ]
    for opener in openers:
        with pytest.raises(StorageError, match=r"has SQLite 3\.34\.1, but a node needs 3\.37\.0 or later"):
            opener()


@pytest.mark.parametrize(("refusal", "is_failure"), [(errno.ENOTSUP, False), (errno.EIO, True)])
def test_macos_falls_back_to_fsync_only_if_full_fsync_is_unsupported(
    refusal: int, is_failure: bool, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def full_sync(descriptor: int, command: int) -> None:
        raise OSError(refusal, os.strerror(refusal))

    synced: list[int] = []
    monkeypatch.setattr(sys, "platform", "darwin")
    monkeypatch.setattr(fsync, "fcntl", SimpleNamespace(fcntl=full_sync, F_FULLFSYNC=51), raising=False)
    monkeypatch.setattr(os, "fsync", synced.append)
    file = tmp_path / "file"
    file.touch()
    with pytest.raises(OSError, match=os.strerror(refusal)) if is_failure else nullcontext():
        fsync.sync_file(file)
    assert bool(synced) is not is_failure


def test_missing_raft_file_prevents_startup(new_node: NodeDirectory) -> None:
    new_node.raft.unlink()
    with pytest.raises(DamagedRaftFile, match="although the node's other files do"):
        new_node.open()
    new_node.queue.unlink()
    with pytest.raises(MissingOrMismatchedFile, match=r"does not exist.*start it with --new.*must not resume"):
        new_node.open()
    assert not new_node.raft.exists()


@pytest.mark.parametrize(("kept", "lost"), [("raft", "queue"), ("queue", "raft")])
def test_create_does_not_overwrite_either_database(new_node: NodeDirectory, kept: str, lost: str) -> None:
    getattr(new_node, lost).unlink()
    before = getattr(new_node, kept).read_bytes()
    with pytest.raises(MissingOrMismatchedFile, match="must not overwrite it"):
        new_node.create()
    assert getattr(new_node, kept).read_bytes() == before


@pytest.mark.parametrize("files_done", [0, 1])
def test_interrupted_create_can_be_retried(
    node_dir: NodeDirectory, monkeypatch: pytest.MonkeyPatch, files_done: int
) -> None:
    """A file gets its final name only once it is complete, so a node may be killed while it creates its files."""
    write_header = sqlite_files.write_database_header
    calls = itertools.count()

    def write_header_or_die(connection: sqlite3.Connection, version: int) -> None:
        if next(calls) == files_done:
            raise KeyboardInterrupt
        write_header(connection, version)

    with monkeypatch.context() as patched:
        patched.setattr(sqlite_files, "write_database_header", write_header_or_die)
        with pytest.raises(KeyboardInterrupt):
            node_dir.create()
    assert (node_dir.raft.exists(), node_dir.queue.exists()) == (files_done == 1, False)
    if not files_done:
        node_dir.create()
    assert node_dir.open().log.last_index == 0
    assert not list(node_dir.raft.parent.glob("*.new"))


@pytest.mark.parametrize("leftover", ["raft", "queue"])
def test_new_node_ignores_wal_of_deleted_file(node_dir: NodeDirectory, leftover: str) -> None:
    node_dir.create()
    files = node_dir.open()
    written = submit_entries(1, 50)
    save_entries(files.raft, written)
    files.queue.apply_entries(written)
    files.queue.commit_transaction()
    path = getattr(node_dir, leftover)
    wal = path.with_name(path.name + "-wal").read_bytes()
    assert wal
    files.close()
    node_dir.raft.unlink()
    node_dir.queue.unlink()
    path.with_name(path.name + "-wal").write_bytes(wal)
    node_dir.create()
    reopened = node_dir.open()
    assert (reopened.log.last_index, reopened.queue.machine.applied_index) == (0, 0)


def test_missing_queue_file_is_rebuilt_from_log(node_dir: NodeDirectory) -> None:
    create_with_entries(node_dir, 20)
    remove_database(node_dir.queue)
    files = node_dir.open()
    assert files.queue.machine.applied_index == 0
    files.queue.apply_entries(files.log.slice(1, max_entries=100, max_bytes=1 << 20))
    assert files.queue.machine.applied_index == 20


def test_missing_queue_file_with_leftover_wal_is_recreated_empty(node_dir: NodeDirectory) -> None:
    node_dir.create()
    files = node_dir.open()
    written = submit_entries(1, 20)
    save_entries(files.raft, written)
    files.queue.apply_entries(written)
    files.queue.commit_transaction()
    wal_path = node_dir.queue.with_name(node_dir.queue.name + "-wal")
    wal = wal_path.read_bytes()
    files.close()
    remove_database(node_dir.queue)
    wal_path.write_bytes(wal)
    assert node_dir.open().queue.machine.applied_index == 0


def test_queue_ahead_of_log_is_rejected(node_dir: NodeDirectory) -> None:
    create_with_entries(node_dir, 10)
    store = node_dir.open_raft()
    save_entries(store, [], truncate_from=6)
    store.close()
    with pytest.raises(DamagedRaftFile, match=r"lost synced writes: .* entry 10 of term 1, .*ends at index 5"):
        node_dir.open()


def test_queue_that_conflicts_with_log_is_rejected(node_dir: NodeDirectory) -> None:
    """Another leader overwrote part of the log, and the queue file dates from before that."""
    create_with_entries(node_dir, 10)
    store = node_dir.open_raft()
    save_entries(store, submit_entries(5, 20, term=2), truncate_from=5)
    store.close()
    with pytest.raises(DamagedRaftFile, match="has applied entry 10 of term 1"):
        node_dir.open()


def test_queue_file_of_another_node_is_rejected(new_node: NodeDirectory, tmp_path: Path) -> None:
    other_dir = tmp_path / "theirs"
    node_files.create(other_dir / "node-2.raft.db", other_dir / "node-2.queue.db", identity_with(node_id=2))
    shutil.copy(other_dir / "node-2.queue.db", new_node.queue)
    with pytest.raises(
        MissingOrMismatchedFile, match=r"belongs to n2 of the cluster c0ffee, .*restore the matching file"
    ):
        new_node.open()


def test_file_in_use_by_same_process_is_rejected(new_node: NodeDirectory) -> None:
    first = new_node.open()
    with pytest.raises(DiskFailed, match="is in use by another process: stop that node first"):
        new_node.open()
    with pytest.raises(DiskFailed, match="in use by another process"):
        read_identity_from_file(new_node.raft)
    save_entries(first.raft, submit_entries(1, 1))
    assert first.raft.load_log().last_index == 1


@pytest.mark.thorough
def test_file_in_use_by_another_process_is_rejected(new_node: NodeDirectory) -> None:
    script = (
        "import sys\n"
        "from pathlib import Path\n"
        "from glassraft.storage.raft_store import RaftStore\n"
        "from tests.storage.samples import IDENTITY\n"
        "store = RaftStore(Path(sys.argv[1]), IDENTITY)\n"
        "print('open', flush=True)\n"
        "sys.stdin.read()\n"
    )
    command = [sys.executable, "-c", script, str(new_node.raft)]
    root = Path(__file__).parents[2]
    with subprocess.Popen(command, cwd=root, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        assert other.stdout is not None
        assert other.stdin is not None
        assert other.stdout.readline().strip() == b"open"
        with pytest.raises(DiskFailed, match="is in use by another process"):
            new_node.open()
        other.stdin.close()
    new_node.open()


def test_uncreatable_data_directory_raises_disk_failed(tmp_path: Path) -> None:
    """The path lies below a regular file, because permissions would not stop root."""
    (tmp_path / "data").write_text("not a folder")
    raft, queue = tmp_path / "data" / "node-1.raft.db", tmp_path / "data" / "node-1.queue.db"
    with pytest.raises(DiskFailed, match=r"data: .*: choose another data directory"):
        node_files.create(raft, queue, IDENTITY)


@pytest.mark.parametrize(
    "open_it",
    [lambda place: place.open(), lambda place: read_identity_from_file(place.raft)],
    ids=["open", "read_identity_from_file"],
)
def test_directory_at_raft_file_path_raises_disk_failed(
    node_dir: NodeDirectory, open_it: Callable[[NodeDirectory], object]
) -> None:
    node_dir.raft.mkdir()
    with pytest.raises(DiskFailed, match="check the free disk space and the permissions"):
        open_it(node_dir)


def test_rejected_file_is_closed(new_node: NodeDirectory) -> None:
    """An open file could not be reopened correctly or, on Windows, moved away."""
    for _ in range(3):
        with pytest.raises(MissingOrMismatchedFile):
            new_node.open(identity_with(node_id=2))
    new_node.open()
