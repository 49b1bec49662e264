"""Tests that job IDs and fencing tokens keep increasing if an embedded queue's file is restored or replaced."""

import shutil
import sqlite3
import time
from contextlib import closing
from pathlib import Path

import pytest

from glassraft import DamagedQueue, JobQueue, StorageError
from glassraft.storage import queue_file
from glassraft.storage.checksum_file import ChecksumFile
from glassraft.storage.page_checksums import PageChecksums, record_damage
from glassraft.storage.queue_store import QueueStore
from glassraft.storage.transaction_count import TransactionCountWriter

YEAR_9999_S = 253_370_764_800


class Program:
    """A program that remembers every job ID and fencing token that its queue has issued."""

    def __init__(self, directory: Path) -> None:
        directory.mkdir()
        self.directory = directory
        self.file = directory / "queue.db"
        self.ids: list[str] = []
        self.tokens: list[int] = []

    def run_job(self, queue: JobQueue) -> None:
        job = queue.submit("task").id
        [claimed] = queue.take("worker")
        queue.complete(job, claimed["token"])
        self.ids.append(job)
        self.tokens.append(claimed["token"])

    def run(self) -> None:
        with JobQueue.embedded(self.file) as queue:
            self.run_job(queue)

    def run_until_killed(self) -> None:
        with JobQueue.embedded(self.file) as queue:
            for _ in range(2):
                self.run_job(queue)
            killed = self.copy_directory("killed")
        self.restore_directory(killed)

    def copy_directory(self, name: str) -> Path:
        copy = self.directory.with_name(name)
        shutil.rmtree(copy, ignore_errors=True)
        return shutil.copytree(self.directory, copy, ignore=shutil.ignore_patterns(".*"))

    def restore_directory(self, copy: Path) -> None:
        shutil.rmtree(self.directory)
        shutil.copytree(copy, self.directory)

    def delete(self, *suffixes: str) -> None:
        for suffix in suffixes:
            Path(f"{self.file}{suffix}").unlink(missing_ok=True)

    def list_ids(self) -> list[str]:
        with JobQueue.embedded(self.file) as queue:
            return sorted(job["id"] for job in queue.list()["jobs"])

    def assert_ids_and_tokens_increased(self) -> None:
        assert self.ids == sorted(set(self.ids))
        assert self.tokens == sorted(set(self.tokens))


@pytest.fixture
def program(tmp_path: Path) -> Program:
    program = Program(tmp_path / "program")
    program.run()
    return program


# Restores


@pytest.mark.parametrize("was_killed", [False, True])
def test_file_that_is_restored_twice_repeats_nothing(program: Program, was_killed: bool) -> None:
    copy = program.copy_directory("copy") / "queue.db"
    for _ in range(2):
        if was_killed:
            program.run_until_killed()
            program.delete("-wal", "-shm")
        else:
            program.run()
        shutil.copyfile(copy, program.file)
    program.run()
    program.assert_ids_and_tokens_increased()
    assert program.list_ids() == [program.ids[0], program.ids[-1]]


@pytest.mark.parametrize("was_killed", [False, True])
def test_directory_that_is_restored_twice_repeats_nothing(program: Program, was_killed: bool) -> None:
    if was_killed:
        program.run_until_killed()
    copy = program.copy_directory("copy")
    for _ in range(3):
        program.restore_directory(copy)
        program.run()
    program.assert_ids_and_tokens_increased()


def test_restored_sqlite_backup_of_an_open_queue_repeats_nothing(program: Program, tmp_path: Path) -> None:
    with JobQueue.embedded(program.file) as queue:
        with closing(sqlite3.connect(program.file)) as source, closing(sqlite3.connect(tmp_path / "copy.db")) as target:
            source.backup(target)
        program.run_job(queue)
    for _ in range(2):
        shutil.copyfile(tmp_path / "copy.db", program.file)
        program.delete("-checksums")
        program.run()
    program.assert_ids_and_tokens_increased()


def test_accepted_loss_of_the_wal_repeats_nothing(program: Program) -> None:
    program.run_until_killed()
    program.delete("-wal", "-shm")
    with pytest.raises(DamagedQueue, match=r"it has lost \d synced transactions"):
        program.run()
    program.delete("-checksums")
    program.run()
    program.assert_ids_and_tokens_increased()


def test_copy_that_was_opened_first_replaces_a_damaged_file(program: Program, monkeypatch: pytest.MonkeyPatch) -> None:
    copy = program.copy_directory("copy") / "queue.db"
    program.run_until_killed()
    program.delete("-wal", "-shm")
    with pytest.raises(DamagedQueue):
        program.run()
    set_system_clock(monkeypatch, time.time() + 60)
    JobQueue.embedded(copy).close()
    shutil.copyfile(copy, program.file)
    program.run()
    program.assert_ids_and_tokens_increased()


def test_damaged_file_with_a_long_wal_is_not_mistaken_for_a_copy(
    program: Program, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A reader that blocks checkpoints lets the write-ahead log grow beyond its usual limit."""
    monkeypatch.setattr("glassraft.embedded.queue_file.CHECKPOINT_PAGES", 1)
    program.run_until_killed()
    checksums = ChecksumFile.load(program.file)
    assert checksums is not None
    record_damage(checksums, "a row has changed")
    with closing(sqlite3.connect(program.file)) as connection:
        connection.execute("VACUUM")
    with pytest.raises(DamagedQueue, match="a row has changed"):
        program.run()


def test_new_file_has_other_ids_and_higher_tokens(program: Program) -> None:
    program.delete("", "-checksums")
    program.run()
    assert program.ids[0] != program.ids[1]
    assert program.tokens[0] < program.tokens[1]


def test_skipped_indexes_are_not_reported_as_lost_transactions(
    program: Program, monkeypatch: pytest.MonkeyPatch
) -> None:
    program.run_until_killed()
    older = program.copy_directory("copy") / "queue.db"
    set_system_clock(monkeypatch, time.time() + 3_600)
    program.run_until_killed()
    program.delete("-wal", "-shm")
    shutil.copyfile(older, program.file)
    with pytest.raises(DamagedQueue, match=r"\(it has lost synced transactions\)"):
        program.run()


# Faults while the file is opened


def set_system_clock(monkeypatch: pytest.MonkeyPatch, now_s: float) -> None:
    monkeypatch.setattr(time, "time", lambda: now_s)
    monkeypatch.setattr(time, "time_ns", lambda: int(now_s) * 10**9)


@pytest.mark.parametrize("wrong_s", [0, YEAR_9999_S])
def test_file_works_during_and_after_a_wrong_clock(
    program: Program, wrong_s: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patched:
        set_system_clock(patched, wrong_s)
        program.run()
    program.run()
    program.assert_ids_and_tokens_increased()


def test_write_lock_of_another_program_raises_storage_error(program: Program, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(queue_file, "WRITE_LOCK_TIMEOUT_MS", 0)
    with closing(sqlite3.connect(program.file, isolation_level=None)) as editor:
        editor.execute("BEGIN IMMEDIATE")
        with pytest.raises(StorageError, match="lock"):
            program.run()
    program.run()
    assert program.list_ids() == program.ids


def test_full_disk_raises_storage_error(program: Program, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail_to_commit(pages: PageChecksums) -> None:
        error = sqlite3.OperationalError("database or disk is full")
        error.sqlite_errorcode = sqlite3.SQLITE_FULL
        raise error

    with monkeypatch.context() as patched:
        patched.setattr(PageChecksums, "commit", fail_to_commit)
        with pytest.raises(StorageError, match="disk is full"):
            program.run()
    program.run()
    assert program.list_ids() == program.ids


@pytest.mark.parametrize("step", ["commit_transaction", "checkpoint"])
def test_file_opens_after_a_kill_before_a_step_of_opening(
    program: Program, step: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    run_step, copies = getattr(QueueStore, step), []

    def copy_and_run_step(store: QueueStore) -> object:
        if not copies:
            copies.append(program.copy_directory("killed"))
        return run_step(store)

    monkeypatch.setattr(QueueStore, step, copy_and_run_step)
    program.list_ids()
    program.restore_directory(copies[0])
    program.run()
    assert program.list_ids() == program.ids


def test_file_opens_after_a_power_failure_and_a_checkpoint_by_sqlite(
    program: Program, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The count file is synced only when the queue opens, so a power failure can undo its later writes."""
    count_file, synced = Path(f"{program.file}-count"), []
    monkeypatch.setattr(TransactionCountWriter, "sync", lambda writer: synced.append(count_file.read_bytes()))
    program.run_until_killed()
    count_file.write_bytes(synced[-1])
    with closing(sqlite3.connect(program.file)) as connection:
        connection.execute("SELECT * FROM jobs").fetchall()
    assert program.list_ids() == program.ids
