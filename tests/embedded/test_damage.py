"""Tests that an embedded queue detects damage to its file, and raises no false alarm when its owner moves files."""

import os
import shutil
import sqlite3
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import closing
from functools import partial
from itertools import combinations
from pathlib import Path

import pytest

from glassraft import JobQueue, StorageError, Worker, task
from glassraft.embedded import queue_file
from glassraft.errors import DamagedQueue
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.queries.reader import QueueReader
from glassraft.storage import queue_file as storage_queue_file
from tests.support.scripts import ROOT

REMEDY = r"queue\.db is damaged \(.*replace the file with a copy.*delete queue\.db-checksums"


@task(name="damage.pay")
def pay(account: str) -> None:
    raise AssertionError(f"a job with damaged arguments ran: {account}")


def submit(file: Path, account: str = "account-1000") -> str:
    with JobQueue.embedded(file) as queue:
        return queue.submit(pay, account).id


def list_accounts(file: Path) -> list[str]:
    with JobQueue.embedded(file) as queue:
        return [job["args"][0] for job in reversed(queue.list(full=True)["jobs"])]


def flip_bit(file: Path, text: bytes = b"account-1000") -> None:
    offset = file.read_bytes().index(text)
    with file.open("r+b") as stream:
        stream.seek(offset)
        stream.write(bytes([text[0] ^ 8]))


def damage_and_detect(file: Path) -> None:
    flip_bit(file)
    with pytest.raises(DamagedQueue, match=REMEDY):
        JobQueue.embedded(file)


@pytest.fixture
def file(tmp_path: Path) -> Path:
    submit(tmp_path / "queue.db")
    return tmp_path / "queue.db"


@pytest.fixture
def unverified_at_open(monkeypatch: pytest.MonkeyPatch) -> None:
    """Treat every file like one that is too large to be verified when it is opened."""
    monkeypatch.setattr(storage_queue_file, "MAX_BYTES_VERIFIED_AT_STARTUP", 0)


@pytest.mark.sampled(3)
@pytest.mark.parametrize("text", [b"account-1000", b"SQLite format", b"GLRF", b"embedded", b"CREATE TABLE"])
def test_damaged_file_never_opens(file: Path, text: bytes) -> None:
    flip_bit(file, file.read_bytes()[68:72] if text == b"GLRF" else text)  # the application ID in the header
    for _ in range(2):
        with pytest.raises(DamagedQueue, match=REMEDY):
            JobQueue.embedded(file)


@pytest.mark.parametrize("size", [0, 5_000])
def test_truncated_file_never_opens(file: Path, size: int) -> None:
    file.write_bytes(file.read_bytes()[:size])
    with pytest.raises(DamagedQueue, match=REMEDY):
        JobQueue.embedded(file)


def test_damaged_arguments_are_found_without_the_checksum_file(file: Path) -> None:
    Path(f"{file}-checksums").unlink()
    damage_and_detect(file)


@pytest.mark.usefixtures("unverified_at_open")
def test_damage_found_by_a_read_fails_all_later_calls(file: Path) -> None:
    flip_bit(file)
    with JobQueue.embedded(file) as queue:
        for call in (queue.list, queue.stats, lambda: queue.submit(pay, "a")):
            with pytest.raises(DamagedQueue, match=REMEDY):
                call()


@pytest.mark.lengthy
@pytest.mark.usefixtures("unverified_at_open")
def test_worker_stops_instead_of_running_a_damaged_job(file: Path) -> None:
    flip_bit(file)
    with JobQueue.embedded(file) as queue, pytest.raises(DamagedQueue, match=REMEDY):
        Worker(queue, executor="threads").run()


def test_scrub_finds_damage_that_nothing_reads(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(queue_file, "FIRST_SCRUB_DELAY_S", 0.0)
    monkeypatch.setattr(queue_file, "SCRUB_INTERVAL_S", 0.01)
    earlier_threads = set(threading.enumerate())
    with JobQueue.embedded(file) as queue:
        job = queue.job(queue.list()["jobs"][0]["id"])
        flip_bit(file, b"SQLite format")
        flip_bit(file)
        with pytest.raises(DamagedQueue, match=REMEDY):
            job.result(timeout=60)
    assert not any("scrub" in thread.name for thread in set(threading.enumerate()) - earlier_threads)


def test_relative_path_survives_change_of_directory(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    elsewhere = file.parent / "elsewhere"
    elsewhere.mkdir()
    monkeypatch.chdir(file.parent)
    with JobQueue.embedded(file.name) as queue:
        monkeypatch.chdir(elsewhere)
        queue.submit(pay, "account-2000")
    assert list(elsewhere.iterdir()) == []


@pytest.mark.parametrize("damage", ["", "bit flip", "truncation"])
def test_acknowledged_job_in_the_log_of_a_killed_process_is_not_lost_silently(file: Path, damage: str) -> None:
    killed = file.parent / "killed"
    with JobQueue.embedded(file) as queue:
        queue.submit(pay, "account-2000")
        shutil.copytree(file.parent, killed, ignore=shutil.ignore_patterns(".*", "killed"))
    if damage:
        wal = killed / "queue.db-wal"
        flip_bit(wal, b"account-2000") if damage == "bit flip" else wal.write_bytes(b"")
        with pytest.raises(DamagedQueue, match=r"has lost \d synced transaction"):
            JobQueue.embedded(killed / "queue.db")
        (killed / "queue.db-checksums").unlink()
    assert list_accounts(killed / "queue.db") == ["account-1000", "account-2000"][: 1 if damage else 2]


@pytest.mark.thorough
@pytest.mark.parametrize("was_damaged", [False, True])
@pytest.mark.parametrize("copy", ["latest", "earlier", "another queue"])
def test_file_can_be_replaced_without_its_checksums(file: Path, copy: str, was_damaged: bool) -> None:
    kept = file.with_name("kept.db")
    if copy == "another queue":
        submit(kept)
        list_accounts(kept)
    else:
        shutil.copyfile(file, kept)
    if copy == "earlier":
        submit(file, "account-2000")
    if was_damaged:
        damage_and_detect(file)
    shutil.copyfile(kept, file)
    assert list_accounts(file) == list_accounts(file) == ["account-1000"]


@pytest.mark.parametrize("transfer", [shutil.copyfile, shutil.move])
def test_file_opens_elsewhere_without_its_checksums(file: Path, transfer: Callable[[Path, Path], object]) -> None:
    transfer(file, file.with_name("other.db"))
    assert list_accounts(file.with_name("other.db")) == ["account-1000"]


def test_damaged_file_that_is_moved_away_is_kept(file: Path) -> None:
    damage_and_detect(file)
    kept = file.rename(file.with_name("queue.db.damaged"))
    assert list_accounts(file) == []
    assert kept.exists()


def test_file_changed_with_sqlite_opens_once_its_checksums_are_deleted(file: Path) -> None:
    with closing(sqlite3.connect(file, isolation_level=None)) as connection:
        connection.execute("UPDATE arguments SET args = '[\"account-3000\"]'")
    with pytest.raises(DamagedQueue, match=REMEDY):
        JobQueue.embedded(file)
    Path(f"{file}-checksums").unlink()
    assert list_accounts(file) == ["account-3000"]


def test_second_open_and_an_outside_reader_cause_no_false_alarm(file: Path) -> None:
    with JobQueue.embedded(file) as queue:
        with pytest.raises(StorageError, match="already open"):
            JobQueue.embedded(file)
        queue.submit(pay, "account-2000")
        with closing(sqlite3.connect(file)) as connection:
            assert connection.execute("SELECT count(*) FROM jobs").fetchone() == (2,)
        queue.submit(pay, "account-3000")
    assert len(list_accounts(file)) == 3
    assert sorted(path.name for path in file.parent.glob("queue.db*")) == ["queue.db", "queue.db-checksums"]


def copy_while_open(file: Path) -> Path:
    """Return a copy of the queue as a kill would leave it, after a second job."""
    with JobQueue.embedded(file) as queue:
        queue.submit(pay, "account-2000")
        shutil.copytree(file.parent, file.parent / "killed", ignore=shutil.ignore_patterns(".*", "killed"))
    return file.parent / "killed" / file.name


def run_sql_in_another_process(file: Path, statement: str) -> None:
    program = "import sqlite3, sys; c = sqlite3.connect(sys.argv[1]); c.execute(sys.argv[2]).fetchall(); c.close()"
    subprocess.run([sys.executable, "-c", program, file, statement], check=True)


SIDE_FILES = ("-wal", "-count", "-checksums")


@pytest.mark.sampled(3)
@pytest.mark.parametrize("lost", [each for count in (1, 2, 3) for each in combinations(SIDE_FILES, count)], ids="".join)
def test_killed_queue_has_every_job_or_reports_the_loss(file: Path, lost: tuple[str, ...]) -> None:
    killed = copy_while_open(file)
    for suffix in lost:
        Path(f"{killed}{suffix}").unlink()
    if "-wal" in lost:
        for _ in range(2):
            with pytest.raises(DamagedQueue, match=REMEDY):
                JobQueue.embedded(killed)
        Path(f"{killed}-checksums").unlink()
    assert len(list_accounts(killed)) == (1 if "-wal" in lost else 2)


def test_side_files_may_arrive_after_a_first_attempt_to_open(file: Path) -> None:
    killed = copy_while_open(file)
    side_files = {path: path.read_bytes() for path in killed.parent.glob("queue.db-*")}
    for path in side_files:
        path.unlink()
    with pytest.raises(DamagedQueue, match="was not closed"):
        JobQueue.embedded(killed)
    for path, data in side_files.items():
        path.write_bytes(data)
    assert len(list_accounts(killed)) == 2


@pytest.mark.sampled(3)
@pytest.mark.parametrize("statement", ["SELECT * FROM jobs", "PRAGMA wal_checkpoint(TRUNCATE)", "VACUUM"])
def test_killed_queue_opens_after_another_program_has_checkpointed_it(file: Path, statement: str) -> None:
    killed = copy_while_open(file)
    run_sql_in_another_process(killed, statement)
    assert len(list_accounts(killed)) == 2


@pytest.mark.parametrize("method", ["backup", "VACUUM INTO"])
def test_copy_that_sqlite_makes_of_an_open_queue_opens(file: Path, method: str) -> None:
    copy = file.with_name("copy.db")
    with JobQueue.embedded(file) as queue, closing(sqlite3.connect(file)) as source:
        queue.submit(pay, "account-2000")
        if method == "backup":
            with closing(sqlite3.connect(copy)) as target:
                source.backup(target)
        else:
            source.execute("VACUUM INTO ?", (str(copy),))
    assert len(list_accounts(copy)) == 2


@pytest.mark.skipif(sys.platform == "win32", reason="an open file cannot be deleted")
def test_no_job_is_acknowledged_into_a_deleted_wal(file: Path) -> None:
    with JobQueue.embedded(file) as queue:
        queue.submit(pay, "account-2000")
        Path(f"{file}-wal").unlink()
        with pytest.raises(DamagedQueue, match="open it again"):
            queue.submit(pay, "account-3000")
    assert list_accounts(file)[:2] == ["account-1000", "account-2000"]


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="needs open file description locks")
def test_queue_stays_locked_after_its_own_process_has_copied_it(file: Path, tmp_path_factory) -> None:
    with JobQueue.embedded(file) as queue:
        shutil.copytree(file.parent, tmp_path_factory.mktemp("backup"), dirs_exist_ok=True)
        program = "import glassraft, sys; glassraft.JobQueue.embedded(sys.argv[1])"
        second = subprocess.run([sys.executable, "-c", program, file], cwd=ROOT, capture_output=True, text=True)
        assert "already open" in second.stderr
        run_sql_in_another_process(file, "SELECT * FROM jobs")
        queue.submit(pay, "account-2000")
    assert len(list_accounts(file)) == 2


def test_queue_does_not_open_while_a_reader_keeps_its_mark_out_of_the_main_file(file: Path, monkeypatch) -> None:
    monkeypatch.setattr(queue_file, "CHECKPOINT_TIMEOUT_S", 0.0)
    with closing(sqlite3.connect(file, isolation_level=None)) as reader:
        reader.execute("BEGIN")
        reader.execute("SELECT * FROM jobs").fetchall()
        with pytest.raises(StorageError, match="keeps a read transaction open"):
            JobQueue.embedded(file)
    assert list_accounts(file) == ["account-1000"]


def test_inode_number_that_changes_with_the_first_write_is_no_damage(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """macOS gives an empty file on exFAT or FAT32 a provisional number."""

    def stat_with_provisional_number(real_stat, *args, **kwargs):
        status = real_stat(*args, **kwargs)
        return status if status.st_size else os.stat_result((status.st_mode, 1, *status[2:]))

    for name in ("stat", "fstat"):
        monkeypatch.setattr(os, name, partial(stat_with_provisional_number, getattr(os, name)))
    submit(tmp_path / "queue.db")
    assert list_accounts(tmp_path / "queue.db") == ["account-1000"]


def test_intact_file_with_other_tables_is_not_reported_as_damaged(file, monkeypatch):
    with monkeypatch.context() as patched:
        patched.setattr(schema, "CREATE_TABLES_SQL", f"{schema.CREATE_TABLES_SQL}CREATE TABLE kv (key);\n")
        with pytest.raises(StorageError, match=r"is intact, but lacks the table kv, .* use a new file"):
            JobQueue.embedded(file)
    assert list_accounts(file) == ["account-1000"]


def test_sql_error_counts_as_damage_only_if_the_checksums_agree(file, monkeypatch):
    monkeypatch.setattr(QueueReader, "list_schedules", lambda self, *_: self._connection.execute("SELECT * FROM kv"))
    with JobQueue.embedded(file) as queue:
        with pytest.raises(StorageError, match="SQLite rejected a statement: no such table"):
            queue.schedules.list()
        flip_bit(file)
        with pytest.raises(DamagedQueue, match=REMEDY):
            queue.schedules.list()
