"""Tests of backup files: they are written atomically, and damaged ones are rejected."""

import hashlib
import sqlite3
import sys
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from glassraft.jobqueue import backup_file
from glassraft.jobqueue.backup_file import Backup, BadBackup
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.queries.reader import QueueReader
from tests.support.queue_driver import new_queue, remove_checksum_columns

CHUNK_BYTES = 1_000


def make_queue_file(path: Path, change: str = "SELECT 1") -> bytes:
    """Create an empty queue file, run the SQL statement `change` on it and return its bytes."""
    with closing(sqlite3.connect(path, isolation_level=None)) as connection:
        schema.create(connection)
        connection.execute(change)
    return path.read_bytes()


def write_backup(path: Path, content: bytes, sha256: str = "") -> Backup:
    chunks = (content[at : at + CHUNK_BYTES] for at in range(0, len(content), CHUNK_BYTES))
    return backup_file.write(path, chunks, sha256 or hashlib.sha256(content).hexdigest(), 1_700_000_000_000, "1.2")


@pytest.fixture
def backup(tmp_path: Path) -> Backup:
    return write_backup(tmp_path / "backup", make_queue_file(tmp_path / "queue.db"))


def test_backup_round_trips(backup: Backup, tmp_path: Path) -> None:
    read = backup_file.read(backup.path)
    read.verify_checksum()
    assert read == backup
    assert (read.size, read.made_ms, read.release) == ((tmp_path / "queue.db").stat().st_size, 1_700_000_000_000, "1.2")
    with backup_file.open_database(read.path) as connection:
        assert backup_file.read_backup_metadata(connection, read.path).index == 0
    read.copy_to(tmp_path / "copy.db")
    assert (tmp_path / "copy.db").read_bytes() == (tmp_path / "queue.db").read_bytes()


def test_backup_opens_with_plain_sqlite(backup: Backup) -> None:
    with closing(sqlite3.connect(backup.path)) as connection:
        assert connection.execute("PRAGMA integrity_check").fetchone() == ("ok",)
        assert connection.execute("SELECT count(*) FROM jobs").fetchone() == (0,)


@pytest.mark.skipif(sys.platform == "win32", reason="the imitated share needs a POSIX path")
def test_backup_is_readable_from_windows_share(backup: Backup, monkeypatch: pytest.MonkeyPatch) -> None:
    r"""Python converts \\host\orders to file://host/orders, but SQLite rejects a URI with a host."""
    monkeypatch.setattr(Path, "as_uri", lambda path: f"file:/{path}")
    with backup_file.open_database(backup.path) as connection:
        assert backup_file.read_backup_metadata(connection, backup.path).index == 0


def test_backup_is_synced_before_it_is_renamed_and_its_directory_afterwards(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    target = tmp_path.resolve() / "backup"
    syncs: list[tuple[bytes | Path, bool]] = []
    monkeypatch.setattr(backup_file, "sync_file", lambda path: syncs.append((path.read_bytes(), target.exists())))
    monkeypatch.setattr(backup_file, "sync_directory", lambda path: syncs.append((path, target.exists())))
    write_backup(target, make_queue_file(tmp_path / "queue.db"))
    assert syncs == [(target.read_bytes(), False), (target.parent, True)]


def interrupted_chunks(content: bytes) -> Iterator[bytes]:
    yield content
    raise KeyboardInterrupt


@pytest.mark.parametrize("is_there", [False, True], ids=["a new one", "one in the place of another"])
def test_failed_write_leaves_directory_unchanged(backup: Backup, tmp_path: Path, is_there: bool) -> None:
    path = backup.path if is_there else tmp_path / "new"
    before = sorted(tmp_path.iterdir())
    with pytest.raises(KeyboardInterrupt):
        backup_file.write(path, interrupted_chunks(b"x"), "", 0, "")
    with pytest.raises(BadBackup, match="was corrupted in transit"):
        write_backup(path, b"another", hashlib.sha256(b"one").hexdigest())
    assert sorted(tmp_path.iterdir()) == before
    backup.verify_checksum()


@pytest.mark.skipif(sys.platform == "win32", reason="creating a symbolic link needs a privilege")
@pytest.mark.parametrize("is_there", [False, True])
def test_writing_through_symlink_preserves_link(backup: Backup, tmp_path: Path, is_there: bool) -> None:
    """The link may point to another disk."""
    disk, link = tmp_path / "disk", tmp_path / "latest"
    disk.mkdir()
    if is_there:
        backup.path.rename(disk / "orders")
    link.symlink_to(disk / "orders")
    write_backup(link, make_queue_file(tmp_path / "newer.db"))
    assert link.is_symlink()
    assert [file.name for file in disk.iterdir()] == ["orders"]
    backup_file.read(link).verify_checksum()


def test_file_that_is_not_a_backup_is_not_overwritten(tmp_path: Path) -> None:
    (tmp_path / "config.json").write_text("{}")
    with pytest.raises(BadBackup, match="is not a Glassraft backup"):
        write_backup(tmp_path / "config.json", b"")
    assert (tmp_path / "config.json").read_text() == "{}"


def flip_bit(at: int) -> Callable[[bytes], bytes]:
    return lambda data: data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]


@pytest.mark.parametrize(
    ("damage", "complaint"),
    [
        (flip_bit(5_000), r"damaged \(SHA-256 checksum mismatch"),
        (lambda data: data[:-1_000], "not a complete backup: it is truncated"),
        (lambda data: data[:4_096] + data[8_192:], "is damaged: it has"),
        (lambda data: b"", "is not a Glassraft backup"),
        (lambda data: b"PK" + data, "is not a Glassraft backup"),
        (lambda data: data.replace(b'"glassraft_backup": 1', b'"glassraft_backup": 2'), "by a newer Glassraft"),
    ],
    ids=["a bit", "its end", "a page", "empty", "foreign", "newer"],
)
def test_damaged_backup_is_rejected_with_reason(
    backup: Backup, damage: Callable[[bytes], bytes], complaint: str, tmp_path: Path
) -> None:
    backup.path.write_bytes(damage(backup.path.read_bytes()))
    with pytest.raises(BadBackup, match=complaint):
        backup_file.read(backup.path).verify_checksum()
    with pytest.raises(BadBackup, match=complaint):
        backup_file.read(backup.path).copy_to(tmp_path / "copy.db")
    assert not (tmp_path / "copy.db").exists()


def make_damaged_queue(part: str) -> bytes:
    """Return a queue file with one changed bit in a job's arguments or in an index."""
    with new_queue() as queue:
        queue.submit("pay_invoice", args=["account-1000"])
        data = queue.connection.serialize()
    in_arguments = data.rindex(b"account-1000")
    in_index = data.rindex(b"pay_invoice", 0, in_arguments)  # The indexes of `jobs` precede that table.
    return flip_bit(in_arguments if part == "arguments" else in_index)(data)


@pytest.mark.parametrize(("part", "complaint"), [("arguments", "do not match their checksum"), ("index", "index")])
def test_damaged_queue_neither_replaces_a_backup_nor_passes_the_check(
    backup: Backup, part: str, complaint: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(BadBackup, match=f"was not written.*{complaint}"):
        write_backup(backup.path, make_damaged_queue(part))
    assert backup_file.read(backup.path) == backup
    assert not list(backup.path.parent.glob("*.part"))
    backup.verify()

    monkeypatch.setattr(backup_file, "_verify_before_replacing", lambda *_: None)  # as an older client would
    with pytest.raises(BadBackup, match=f"is damaged.*{complaint}"):
        write_backup(backup.path, make_damaged_queue(part)).verify()


def test_backup_without_checksum_columns_passes_the_check(tmp_path: Path) -> None:
    with new_queue() as queue:
        job = queue.submit(args=[1])
        remove_checksum_columns(queue.connection)
        backup = write_backup(tmp_path / "backup", queue.connection.serialize())
    backup.verify()
    with backup_file.open_database(backup.path) as connection:
        assert QueueReader(connection).get_job(job)["args"] == [1]


@pytest.mark.parametrize("column", ["format", "machine_version"])
def test_backup_from_newer_version_is_rejected(tmp_path: Path, column: str) -> None:
    backup = write_backup(tmp_path / "backup", make_queue_file(tmp_path / "q.db", f"UPDATE applied SET {column} = 99"))
    with backup_file.open_database(backup.path) as connection, pytest.raises(BadBackup, match=r"newer Glassraft.* 99"):
        backup_file.read_backup_metadata(connection, backup.path)


def test_missing_file_raises_bad_backup(tmp_path: Path) -> None:
    with pytest.raises(BadBackup, match="No such file"):
        backup_file.read(tmp_path / "nothing")
