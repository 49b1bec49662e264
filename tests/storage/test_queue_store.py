"""Tests of the queue file. It may lag behind the log, as after a power failure, but is never half-written."""

import sqlite3
import threading
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from random import Random
from typing import NamedTuple

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.state_machine import UnknownCommand
from glassraft.raft.messages import Entry
from glassraft.storage import queue_store
from glassraft.storage.checksum_file import checksum_file_path
from glassraft.storage.node_identity import DiskFailed
from glassraft.storage.queue_store import MAX_IDLE_READERS, QueueStore
from glassraft.storage.sqlite_files import measure_used_and_free_bytes
from glassraft.storage.sqlite_pages import wal_path
from tests.storage.conftest import NodeDirectory
from tests.storage.samples import IDENTITY, save_entries, submit_entries, submit_entry, take_entry

BATCH_SIZE = 7


def apply_remaining(directory: NodeDirectory, entries: list[Entry], batch: int = BATCH_SIZE) -> str:
    """Apply the entries that the queue has not applied yet, and return its digest."""
    store = QueueStore(directory.queue, IDENTITY)
    try:
        remaining = entries[store.machine.applied_index :]
        for first in range(0, len(remaining), batch):
            store.apply_entries(remaining[first : first + batch])
            store.commit_transaction()
        assert store.machine.applied_index == len(entries)
        return store.machine.state_digest
    finally:
        store.close()


def mixed_entries(length: int) -> list[Entry]:
    """Return a mix of Submit and Take entries."""
    return [take_entry(index, 2) if index % 5 == 0 else submit_entry(index) for index in range(1, length + 1)]


def test_readers_see_applied_entries_only_after_commit(new_node: NodeDirectory) -> None:
    store = new_node.open().queue
    store.apply_entries(submit_entries(1, 3))
    with store.open_reader() as reader:
        assert reader.stats()["applied_index"] == 0
    assert store.reader_in_current_transaction().stats()["applied_index"] == 0, "the applied row is written by commit"
    assert store.reader_in_current_transaction().get_job(ids.format_job_id(ids.make_job_id(2, 0))) is not None
    store.commit_transaction()
    with store.open_reader() as reader:
        assert reader.stats()["applied_index"] == 3


def test_close_commits_applied_entries(new_node: NodeDirectory) -> None:
    files = new_node.open()
    entries = submit_entries(1, 3)
    save_entries(files.raft, entries)
    files.queue.apply_entries(entries)
    digest = files.queue.machine.state_digest
    files.close()
    machine = new_node.open().queue.machine
    assert (machine.applied_index, machine.state_digest) == (3, digest)


def apply_and_commit(store: QueueStore, entries: Sequence[Entry]) -> None:
    """Apply and commit entries. Either step may fail, since some rows are buffered until the commit."""
    store.apply_entries(entries)
    store.commit_transaction()


def test_command_that_fails_midway_is_rolled_back(new_node: NodeDirectory) -> None:
    """Closing the files must not commit it either: a half-applied command would make the replica diverge for good."""
    entries = mixed_entries(40)
    files = new_node.open()
    save_entries(files.raft, entries)
    store = files.queue
    store.apply_entries(entries[:20])
    store.commit_transaction()
    history_writes = 0

    def fail_in_the_middle(action: int, table: str | None, *_: object) -> int:
        nonlocal history_writes
        if action == sqlite3.SQLITE_INSERT and table == "history":
            history_writes += 1
            return sqlite3.SQLITE_DENY
        return sqlite3.SQLITE_OK

    # History rows are written after job rows, so the failure comes in the middle of a command.
    store.connection.set_authorizer(fail_in_the_middle)
    store.connection.execute("SELECT 1").fetchone()
    new_statements = [Entry(21, 1, "command", entries[20].command)]
    with pytest.raises(Exception, match=r"prohibited|authorized|damaged"):
        apply_and_commit(store, new_statements)
    store.connection.set_authorizer(None)
    assert history_writes
    files.close()
    assert new_node.open().queue.machine.applied_index == 20
    new_node.close()
    digest = apply_remaining(new_node, entries)
    new_node.queue.unlink()
    QueueStore.create(new_node.queue, IDENTITY)
    assert apply_remaining(new_node, entries) == digest


def test_unknown_command_leaves_queue_at_last_commit(new_node: NodeDirectory) -> None:
    files = new_node.open()
    entries = submit_entries(1, 5)
    save_entries(files.raft, entries)
    files.queue.apply_entries(entries[:3])
    files.queue.commit_transaction()
    with pytest.raises(UnknownCommand):
        files.queue.apply_entries([entries[3], Entry(5, 1, "command", '{"op":"Fly","t":1,"v":1}')])
    files.close()
    machine = new_node.open().queue.machine
    assert machine.applied_index == 3


def test_full_disk_during_apply_raises_disk_failed_and_rolls_back(new_node: NodeDirectory) -> None:
    files = new_node.open()
    entries = [submit_entry(index, text="x" * 2000) for index in range(1, 101)]
    save_entries(files.raft, entries)
    files.queue.apply_entries(entries[:10])
    files.queue.commit_transaction()
    pages = files.queue.connection.execute("PRAGMA page_count").fetchone()[0]
    files.queue.connection.execute(f"PRAGMA max_page_count = {pages + 5}")
    with pytest.raises(DiskFailed, match=r"queue\.db: database or disk is full: check the free disk space"):
        apply_and_commit(files.queue, entries[10:])
    files.close()
    assert new_node.open().queue.machine.applied_index == 10
    new_node.close()
    apply_remaining(new_node, entries)


@pytest.mark.parametrize("error", ["full", "not authorized"])
@pytest.mark.parametrize("goes_on", [False, True])
def test_failed_flush_of_buffered_rows_rolls_back_their_commands(
    new_node: NodeDirectory, error: str, goes_on: bool
) -> None:
    """A query also flushes the buffered rows, and then only the caller of that query sees the error."""
    files = new_node.open()
    entries = submit_entries(1, 65, text="x" * 2000)
    save_entries(files.raft, entries)
    store = files.queue
    store.apply_entries(entries[:64])
    if error == "full":
        pages = store.connection.execute("PRAGMA page_count").fetchone()[0]
        store.connection.execute(f"PRAGMA max_page_count = {pages + 10}")
    else:
        store.connection.set_authorizer(lambda _, table, *__: sqlite3.SQLITE_DENY * (table == "history"))
    with pytest.raises(sqlite3.DatabaseError, match=error):
        store.machine.due_schedules(0, 1)
    store.connection.set_authorizer(None)
    if goes_on:
        with pytest.raises(DiskFailed, match="rolled back the latest changes"):
            store.apply_entries(entries[64:])
    files.close()
    assert new_node.open().queue.machine.applied_index == 0


def test_close_succeeds_if_final_commit_fails(new_node: NodeDirectory, monkeypatch: pytest.MonkeyPatch) -> None:
    files = new_node.open()
    entries = submit_entries(1, 3)
    save_entries(files.raft, entries)
    files.queue.apply_entries(entries)

    def failing_flush() -> None:
        error = sqlite3.OperationalError("disk I/O error")
        error.sqlite_errorcode = sqlite3.SQLITE_IOERR
        raise error

    monkeypatch.setattr(files.queue.machine, "flush", failing_flush)
    with pytest.raises(DiskFailed, match="disk I/O error"):
        files.queue.commit_transaction()
    files.close()
    assert new_node.open().queue.machine.applied_index == 0


# Power failure: the queue's commits are not synced, so any suffix of its WAL may be lost


class CrashImage(NamedTuple):
    """The bytes of an open queue's files, the entries that it has applied, and its final digest."""

    path: Path
    file: bytes
    checksums: bytes
    wal: bytes
    entries: list[Entry]
    digest: str

    def restore(self, wal: bytes) -> None:
        self.path.write_bytes(self.file)
        checksum_file_path(self.path).write_bytes(self.checksums)
        wal_path(self.path).write_bytes(wal)


@pytest.fixture
def crash_image(new_node: NodeDirectory, monkeypatch: pytest.MonkeyPatch) -> CrashImage:
    entries, path = mixed_entries(60), new_node.queue
    store = QueueStore(path, IDENTITY)
    for first in range(0, 60, BATCH_SIZE):
        monkeypatch.setattr(queue_store, "CHECKPOINT_PAGES", 1 if first == 2 * BATCH_SIZE else 4_000)
        store.apply_entries(entries[first : first + BATCH_SIZE])
        store.commit_transaction()
    contents = (each.read_bytes() for each in (path, checksum_file_path(path), wal_path(path)))
    image = CrashImage(path, *contents, entries, store.machine.state_digest)
    store.close()
    return image


@pytest.mark.lengthy
def test_queue_with_truncated_wal_recovers_to_earlier_commit(crash_image: CrashImage, new_node: NodeDirectory) -> None:
    wal, random = crash_image.wal, Random(7)
    lengths = [0, 31, 32, 33, len(wal) // 2, len(wal) - 1, len(wal), *(random.randrange(len(wal)) for _ in range(20))]
    found = set()
    for length in lengths:
        crash_image.restore(wal[:length])
        with closing(QueueStore(crash_image.path, IDENTITY, thorough=True)) as store:
            found.add(store.machine.applied_index)
        assert apply_remaining(new_node, crash_image.entries) == crash_image.digest
    assert found <= {*range(3 * BATCH_SIZE, 60, BATCH_SIZE), 60}, "never between two commits"
    assert len(found) > 4, "the cuts were meant to differ"


def test_queue_with_hole_in_wal_catches_up_from_log(crash_image: CrashImage, new_node: NodeDirectory) -> None:
    """Without a sync, a disk may write later pages but not earlier ones."""
    wal, random = crash_image.wal, Random(11)
    for _ in range(10):
        hole = random.randrange(32, len(wal) - 4096)
        crash_image.restore(wal[:hole] + bytes(4096) + wal[hole + 4096 :])
        assert apply_remaining(new_node, crash_image.entries) == crash_image.digest


# Readers


def test_readers_and_writer_do_not_block_each_other(new_node: NodeDirectory) -> None:
    store = new_node.open().queue
    store.apply_entries(submit_entries(1, 3))
    store.commit_transaction()
    with store.open_reader() as reader:
        reader._connection.execute("BEGIN")
        assert reader.stats()["applied_index"] == 3
        store.apply_entries(submit_entries(4, 6))
        store.commit_transaction()
        assert reader.stats()["applied_index"] == 3, "a reader sees one moment"
        reader._connection.execute("COMMIT")
        assert reader.stats()["applied_index"] == 6


def test_reader_connection_is_reused_even_after_error(new_node: NodeDirectory) -> None:
    store = new_node.open().queue
    with store.open_reader() as reader:
        first = reader._connection
    with pytest.raises(BadArgument), store.open_reader() as reader:
        reader.list_jobs(state="nonsense")
    with store.open_reader() as reader:
        assert reader._connection is first


def test_idle_reader_pool_is_bounded(new_node: NodeDirectory) -> None:
    store = new_node.open().queue
    barrier = threading.Barrier(3 * MAX_IDLE_READERS)

    def read() -> None:
        with store.open_reader() as reader:
            reader.stats()
            barrier.wait(20)

    threads = [threading.Thread(target=read) for _ in range(3 * MAX_IDLE_READERS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(store._readers._idle) == MAX_IDLE_READERS


def test_reader_cannot_write(new_node: NodeDirectory) -> None:
    store = new_node.open().queue
    with pytest.raises(DiskFailed, match="readonly"), store.open_reader() as reader:
        reader._connection.execute("DELETE FROM jobs")


def test_queue_file_is_readable_with_plain_sqlite_during_writes(new_node: NodeDirectory) -> None:
    store = new_node.open().queue
    store.apply_entries(submit_entries(1, 4))
    store.commit_transaction()
    store.apply_entries(submit_entries(5, 6))
    with closing(sqlite3.connect(new_node.queue)) as connection:
        assert connection.execute("SELECT count(*), min(state) FROM jobs").fetchone() == (4, "ready")


def test_deleted_data_counts_as_free_space(node_dir: NodeDirectory) -> None:
    """Files never shrink, so a node whose disk was full must count the free pages inside the file."""
    with closing(sqlite3.connect(node_dir.queue)) as connection:
        connection.execute("CREATE TABLE large (text)")
        connection.executemany("INSERT INTO large VALUES (?)", [("x" * 10_000,)] * 100)
        connection.commit()
        full = measure_used_and_free_bytes(connection)
        connection.execute("DROP TABLE large")
        connection.commit()
        left = measure_used_and_free_bytes(connection)
    assert full.used + full.free == left.used + left.free
    assert left.free - full.free > 1_000_000
