"""Tests that every change to a queue file is detected, and that nothing else is reported as damage."""

import errno
import sqlite3
import sys
import threading
from contextlib import closing
from random import Random

import pytest

from glassraft.jobqueue.commands import commands, schedule_options
from glassraft.jobqueue.machine.state_machine import OutOfOrderEntry
from glassraft.raft.messages import Entry
from glassraft.storage import page_checksums, queue_file, queue_store, sqlite_pages
from glassraft.storage.checksum_file import checksum_file_path
from glassraft.storage.node_identity import DamagedQueueFile, StatementFailed
from glassraft.storage.page_checksums import PageChecksums
from glassraft.storage.queue_store import QueueStore
from glassraft.storage.sqlite_pages import RawFile, checksum_pages, wal_path
from tests.storage.samples import (
    IDENTITY,
    START_MS,
    flip_bit,
    flip_bit_in_text,
    read_files,
    restore_files,
    submit_entries,
)


def commit(store, count=1, text="x"):
    first = store.machine.applied_index + 1
    store.apply_entries(submit_entries(first, first + count - 1, text=text))
    store.commit_transaction()


def apply_command(store, op, arguments):
    command = commands.encode_command(op, arguments, START_MS)
    [outcome] = store.apply_entries([Entry(store.machine.applied_index + 1, 1, "command", command)])
    return outcome.response


def scrub(store):
    return sum(store.scrub())


@pytest.fixture
def path(new_node):
    """A closed queue file with 300 jobs."""
    with closing(QueueStore(new_node.queue, IDENTITY)) as store:
        commit(store, 1, "account-1000")
        commit(store, 299)
    return new_node.queue


@pytest.fixture
def store(path):
    with closing(QueueStore(path, IDENTITY)) as opened:
        yield opened


@pytest.mark.lengthy
def test_any_flipped_bit_is_detected_at_startup(path):
    files, random = read_files(path.parent), Random(1)
    size = len(files[path.name])
    # SQLite's header and the row of the last applied entry decide how the rest is read.
    offsets = [*range(0, 108), *range(8192 - 260, 8192, 3), *(random.randrange(size) for _ in range(60))]
    for offset in offsets:
        restore_files(path.parent, files)
        flip_bit(path, offset, 1 << random.randrange(8))
        with pytest.raises(DamagedQueueFile):
            QueueStore(path, IDENTITY).close()


def test_scrub_detects_damage_in_open_file_and_reports_it(store, path):
    found = []
    store.on_damage = found.append
    assert scrub(store) >= path.stat().st_size
    flip_bit(path, path.stat().st_size - 1)
    with pytest.raises(DamagedQueueFile, match=r"page \d+ does not match its checksum") as raised:
        scrub(store)
    assert found == [raised.value]
    with pytest.raises(DamagedQueueFile), store.open_reader():
        pass


def test_damage_is_not_hidden_by_rewriting_its_page(store, path):
    flip_bit_in_text(path, b"c0ffee")  # Every commit rewrites this page.
    with pytest.raises(DamagedQueueFile, match="page 2"):
        commit(store)
    store.close()
    with pytest.raises(DamagedQueueFile, match="page 2"):
        QueueStore(path, IDENTITY)


@pytest.mark.parametrize("found_by", ["scrub", "checkpoint"])
def test_damage_in_wal_of_open_file_is_detected(store, path, monkeypatch, found_by):
    commit(store, 1, "account-2000")
    flip_bit_in_text(wal_path(path), b"account-2000")
    monkeypatch.setattr(queue_store, "CHECKPOINT_PAGES", 1)
    with pytest.raises(DamagedQueueFile, match="write-ahead log"):
        scrub(store) if found_by == "scrub" else commit(store)


def test_damage_in_wal_is_detected_when_its_page_is_rewritten(store, path):
    commit(store)
    flip_bit_in_text(wal_path(path), b"c0ffee")  # Every commit rewrites this page.
    with pytest.raises(DamagedQueueFile, match="write-ahead log"):
        commit(store)


@pytest.mark.sampled(3)
@pytest.mark.parametrize("place", ["database", "write-ahead log"])
@pytest.mark.parametrize("source", ["schedule", "on_dead"])
def test_job_from_damaged_template_is_not_handed_out(store, path, source, place):
    job = {"task": "pay", "args": ["account-2000"]}
    if source == "schedule":
        schedule = schedule_options.check_set_schedule_command("rent", {"job": job, "every_ms": 60_000})
        apply_command(store, "SetSchedule", schedule)
        command = "RunSchedule", schedule_options.check_schedule_name("rent")
    else:
        apply_command(
            store, "Submit", commands.check_submit_jobs_command([{"task": "x", "queue": "q", "on_dead": job}])
        )
        [(id, token)] = apply_command(store, "Take", commands.check_claim_jobs_command("w", ["q"], 1, 30_000))["jobs"]
        command = "Fail", commands.check_fail_jobs_command([[id, token, "error", "", False]])
    store.commit_transaction()
    if place == "database":
        store._file.pages.checkpoint()
    flip_bit_in_text(path if place == "database" else wal_path(path), b"account-2000")
    store.connection.execute("PRAGMA shrink_memory")  # SQLite reads the page again.
    apply_command(store, *command)
    with pytest.raises(DamagedQueueFile):
        store.reader_in_current_transaction()


def test_scrub_ends_without_error_if_snapshot_replaces_file_during_slice(store, path, monkeypatch):
    snapshot = path.with_name("node-1.queue.300.db")
    store.create_snapshot(snapshot)
    drop_from_cache = RawFile.drop_from_cache

    def install_snapshot_first(file, offset, size):
        if store.database_path == path:
            store.switch_to_snapshot_file(snapshot.name)
            store.remove_pre_snapshot_databases()
        drop_from_cache(file, offset, size)

    monkeypatch.setattr(RawFile, "drop_from_cache", install_snapshot_first)
    scrub(store)
    assert store.database_path == snapshot


def test_unreadable_sector_counts_as_damage(store, monkeypatch):
    def fail(*arguments):
        raise OSError(errno.EIO, "Input/output error")

    monkeypatch.setattr(page_checksums, "checksum_pages", fail)
    with pytest.raises(DamagedQueueFile, match="cannot read page 1"):
        scrub(store)


def test_damaged_file_is_never_copied_for_snapshot(store, path, tmp_path):
    flip_bit_in_text(path, b"account-1000")
    with pytest.raises(DamagedQueueFile):
        store.create_snapshot(tmp_path / "snapshot.db")
    assert not (tmp_path / "snapshot.db").exists()


def test_large_file_is_verified_by_scrub_or_thorough_open(path, monkeypatch):
    monkeypatch.setattr(queue_file, "MAX_BYTES_VERIFIED_AT_STARTUP", 0)
    flip_bit_in_text(path, b"account-1000")
    QueueStore(path, IDENTITY).close()
    with pytest.raises(DamagedQueueFile):
        QueueStore(path, IDENTITY, thorough=True)


def test_checkpointed_wal_that_loses_its_tail_is_detected(store, path, monkeypatch):
    """SQLite would lay the old pages at the start of the WAL over the newer database."""
    commit(store)
    monkeypatch.setattr(queue_store, "CHECKPOINT_PAGES", 1)
    commit(store, 1, "account-2000")
    files = read_files(path.parent)
    store.close()
    restore_files(path.parent, files)
    flip_bit_in_text(wal_path(path), b"account-2000")
    with pytest.raises(DamagedQueueFile, match="went back from 302 to 301"):
        QueueStore(path, IDENTITY)


def test_older_copy_is_damage_unless_it_is_accepted(path):
    older = path.read_bytes()
    with closing(QueueStore(path, IDENTITY)) as store:
        commit(store)
    path.write_bytes(older)
    files = read_files(path.parent)
    with pytest.raises(DamagedQueueFile, match="lost synced writes"):
        QueueStore(path, IDENTITY)
    restore_files(path.parent, files)
    with closing(QueueStore(path, IDENTITY, accepts_older_copy=True)) as store:
        assert store.machine.applied_index == 300


def test_deleting_checksum_file_accepts_page_but_not_changed_arguments(path):
    files = read_files(path.parent)
    flip_bit(path, 80)  # an unused byte of the header
    checksum_file_path(path).unlink()
    QueueStore(path, IDENTITY).close()
    restore_files(path.parent, files)
    flip_bit_in_text(path, b"account-1000")
    checksum_file_path(path).unlink()
    with pytest.raises(DamagedQueueFile, match="arguments of job"):
        QueueStore(path, IDENTITY)


def test_thorough_open_verifies_arguments_even_if_pages_match(store, path):
    store.apply_entries(submit_entries(301, 301))
    store.connection.execute("UPDATE arguments SET checksum = checksum + 1")
    store.close()
    QueueStore(path, IDENTITY).close()
    with pytest.raises(DamagedQueueFile, match="arguments of job"):
        QueueStore(path, IDENTITY, thorough=True)


@pytest.mark.parametrize("obstacle", ["failed command", "reader"])
def test_close_without_checkpoint_does_not_hide_damage(store, path, obstacle):
    with store.open_reader() as reader:
        if obstacle == "reader":
            reader._connection.execute("BEGIN")
            reader.stats()
        commit(store)
        flip_bit_in_text(path, b"nothing")
        if obstacle == "failed command":
            with pytest.raises(OutOfOrderEntry):
                store.apply_entries(submit_entries(1, 1))
        store.close()
    with pytest.raises(DamagedQueueFile, match=r"page \d+ does not match"):
        QueueStore(path, IDENTITY)


@pytest.mark.parametrize("check", [scrub, lambda store: store.create_snapshot(store.database_path.with_name("copy"))])
@pytest.mark.skipif(sys.platform == "win32", reason="an open file cannot be deleted")
def test_wal_that_is_deleted_while_open_is_detected(store, path, check):
    commit(store)
    wal_path(path).unlink()
    with pytest.raises(DamagedQueueFile, match="one of its files was deleted"):
        check(store)


# No false alarms


def test_commit_that_is_interrupted_before_its_pages_are_noted_is_not_damage(store, path, monkeypatch):
    def interrupt(*arguments):
        raise KeyboardInterrupt

    with monkeypatch.context() as patched:
        patched.setattr(PageChecksums, "_add_own_transaction", interrupt)
        with pytest.raises(KeyboardInterrupt):
            commit(store)
    store.close()
    with closing(QueueStore(path, IDENTITY, thorough=True)) as reopened:
        assert reopened.machine.applied_index == 301


def test_faulty_query_does_not_mark_file_as_damaged(store, path):
    with pytest.raises(StatementFailed), store.open_reader() as reader:
        reader._connection.execute("SELECT mistyped FROM jobs")
    store.close()
    QueueStore(path, IDENTITY, thorough=True).close()


def test_killed_queue_opens_although_disk_is_too_full_for_checkpoint(store, path, monkeypatch):
    for text in ("first", "second", "third"):
        commit(store, 5, text)
    store.abandon()
    flip_bit_in_text(wal_path(path), b"second")

    def fail(*arguments):
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patched:
        patched.setattr(PageChecksums, "_run_checkpoint", fail)
        with closing(QueueStore(path, IDENTITY, thorough=True)) as reopened:
            assert reopened.machine.applied_index == 305
            commit(reopened)
            assert scrub(reopened)
    with closing(QueueStore(path, IDENTITY, thorough=True)) as reopened:
        assert reopened.machine.applied_index == 306


@pytest.mark.skipif(sys.platform == "win32", reason="symbolic links need privileges on Windows")
def test_queue_file_may_be_symbolic_link(path, tmp_path):
    path.symlink_to(path.rename(tmp_path / "elsewhere.db"))
    with closing(QueueStore(path, IDENTITY)) as store:
        commit(store)
        assert scrub(store)


def test_damaged_checksum_file_is_computed_again(path):
    intact = checksum_file_path(path).read_bytes()
    for offset in (0, 5, 30, 100, len(intact) - 1):
        flip_bit(checksum_file_path(path), offset)
        QueueStore(path, IDENTITY).close()
        assert checksum_file_path(path).read_bytes() == intact


def test_sqlite3_may_checkpoint_file_of_killed_node(store, path):
    commit(store)
    files = read_files(path.parent)
    store.close()
    restore_files(path.parent, files)
    with closing(sqlite3.connect(path)) as connection:
        assert connection.execute("SELECT count(*) FROM jobs").fetchone() == (301,)
    with closing(QueueStore(path, IDENTITY)) as reopened:
        assert reopened.machine.applied_index == 301


def test_sqlite3_may_checkpoint_open_file(store, path):
    for mode in ("PASSIVE", "TRUNCATE", "RESTART"):
        commit(store, 20)
        with closing(sqlite3.connect(path)) as connection:
            connection.execute(f"PRAGMA wal_checkpoint({mode})")
        assert scrub(store)
        commit(store, 20)
        assert scrub(store)


def test_torn_checkpoint_is_completed_from_wal(store, path, monkeypatch):
    commit(store, 200)
    before, random = read_files(path.parent), Random(2)
    store.close()
    old, new = before[path.name], path.read_bytes()
    for _ in range(10):
        sectors = [random.choice((old, new))[at : at + 512].ljust(512, b"\0") for at in range(0, len(new), 512)]
        restore_files(path.parent, before | {path.name: b"".join(sectors)})
        with closing(QueueStore(path, IDENTITY, thorough=True)) as reopened:
            assert reopened.machine.applied_index == 500


@pytest.mark.lengthy
@pytest.mark.parametrize("seed", range(4))
def test_random_use_with_readers_rollbacks_and_kills_reports_no_damage(path, monkeypatch, seed):
    monkeypatch.setattr(queue_store, "CHECKPOINT_PAGES", 40)
    random, store = Random(seed), QueueStore(path, IDENTITY)
    with closing(sqlite3.connect(f"{path.as_uri()}?mode=ro", uri=True, isolation_level=None)) as reader:
        for _ in range(60):
            store.connection.execute("PRAGMA cache_size = 4")  # Uncommitted pages then spill into the WAL.
            action = random.choice(["commit"] * 4 + ["rollback", "free", "read", "restart", "kill"])
            if action == "commit":
                commit(store, random.randint(1, 5), "x" * random.choice((1, 20_000)))
            elif action == "read":
                reader.execute("ROLLBACK" if reader.in_transaction else "BEGIN")
                reader.execute("SELECT count(*) FROM jobs").fetchall()
            elif action in ("rollback", "free"):
                index = store.machine.applied_index + 1
                store.apply_entries(submit_entries(index, index))
                store.connection.execute("INSERT INTO results (job, result) VALUES (1, zeroblob(100000))")
                store.connection.execute("DELETE FROM results")
                store.rollback() if action == "rollback" else store.commit_transaction()
            else:
                store.close() if action == "restart" else store.abandon()
                store = QueueStore(path, IDENTITY)
            assert scrub(store)
    store.close()
    QueueStore(path, IDENTITY, thorough=True).close()


@pytest.mark.thorough
def test_scrub_during_writes_and_checkpoints_reports_no_damage(store, monkeypatch):
    monkeypatch.setattr(queue_store, "CHECKPOINT_PAGES", 30)
    found, stop = [], threading.Event()
    store.on_damage = found.append

    def scrub_repeatedly():
        while not stop.is_set():
            scrub(store)

    thread = threading.Thread(target=scrub_repeatedly)
    thread.start()
    try:
        for _ in range(60):
            commit(store, 3, "x" * 3_000)
    finally:
        stop.set()
        thread.join()
    assert found == []


def test_lock_byte_page_is_not_read(tmp_path, monkeypatch):
    monkeypatch.setattr(sqlite_pages, "LOCK_BYTE_OFFSET", 8)
    (tmp_path / "file").write_bytes(b"aaaabbbbccccdddd")
    (tmp_path / "expected").write_bytes(b"aaaabbbb\0\0\0\0dddd")
    with closing(RawFile(tmp_path / "file")) as file, closing(RawFile(tmp_path / "expected")) as expected:
        found = checksum_pages(file, 4, 1, 4)
        monkeypatch.undo()
        assert found == checksum_pages(expected, 4, 1, 4)
