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

PIECE = 1_000


def queue_file(path: Path, change: str = "SELECT 1") -> bytes:
    """Create an empty queue file, run the SQL statement `change` on it and return its bytes."""
    with closing(sqlite3.connect(path, isolation_level=None)) as connection:
        schema.create(connection)
        connection.execute(change)
    return path.read_bytes()


def write(path: Path, content: bytes, sha256: str = "") -> Backup:
    pieces = (content[at : at + PIECE] for at in range(0, len(content), PIECE))
    return backup_file.write(path, pieces, sha256 or hashlib.sha256(content).hexdigest(), 1_700_000_000_000, "1.2")


@pytest.fixture
def backup(tmp_path: Path) -> Backup:
    return write(tmp_path / "backup", queue_file(tmp_path / "queue.db"))


def test_it_is_read_as_it_was_written(backup: Backup, tmp_path: Path) -> None:
    read = backup_file.read(backup.path)
    read.check()
    assert read == backup
    assert (read.size, read.made_ms, read.release) == ((tmp_path / "queue.db").stat().st_size, 1_700_000_000_000, "1.2")
    with backup_file.open_database(read.path) as connection:
        assert backup_file.read_applied_state(connection, read.path).index == 0
    read.copy_to(tmp_path / "copy.db")
    assert (tmp_path / "copy.db").read_bytes() == (tmp_path / "queue.db").read_bytes()


def test_anybody_opens_it_with_sqlite(backup: Backup) -> None:
    with closing(sqlite3.connect(backup.path)) as connection:
        assert connection.execute("PRAGMA integrity_check").fetchone() == ("ok",)
        assert connection.execute("SELECT count(*) FROM jobs").fetchone() == (0,)


@pytest.mark.skipif(sys.platform == "win32", reason="imitates it")
def test_it_is_read_from_a_windows_share(backup: Backup, monkeypatch: pytest.MonkeyPatch) -> None:
    r"""Python converts \\host\orders to file://host/orders, but SQLite rejects a URI with a host."""
    monkeypatch.setattr(Path, "as_uri", lambda path: f"file:/{path}")
    with backup_file.open_database(backup.path) as connection:
        assert backup_file.read_applied_state(connection, backup.path).index == 0


def breaking_off(content: bytes) -> Iterator[bytes]:
    yield content
    raise KeyboardInterrupt


@pytest.mark.parametrize("is_there", [False, True], ids=["a new one", "one in the place of another"])
def test_it_is_there_whole_or_not_at_all(backup: Backup, tmp_path: Path, is_there: bool) -> None:
    path = backup.path if is_there else tmp_path / "new"
    before = sorted(tmp_path.iterdir())
    with pytest.raises(KeyboardInterrupt):
        backup_file.write(path, breaking_off(b"x"), "", 0, "")
    with pytest.raises(BadBackup, match="has changed on its way"):
        write(path, b"another", hashlib.sha256(b"one").hexdigest())
    assert sorted(tmp_path.iterdir()) == before
    backup.check()


@pytest.mark.skipif(sys.platform == "win32", reason="links are not for everybody there")
@pytest.mark.parametrize("is_there", [False, True])
def test_a_link_stays_one(backup: Backup, tmp_path: Path, is_there: bool) -> None:
    """The link may point to another disk."""
    disk, link = tmp_path / "disk", tmp_path / "latest"
    disk.mkdir()
    if is_there:
        backup.path.rename(disk / "orders")
    link.symlink_to(disk / "orders")
    write(link, queue_file(tmp_path / "newer.db"))
    assert link.is_symlink()
    assert [file.name for file in disk.iterdir()] == ["orders"]
    backup_file.read(link).check()


def test_no_other_file_is_written_over(tmp_path: Path) -> None:
    (tmp_path / "config.json").write_text("{}")
    with pytest.raises(BadBackup, match="is no backup"):
        write(tmp_path / "config.json", b"")
    assert (tmp_path / "config.json").read_text() == "{}"


def changed(at: int) -> Callable[[bytes], bytes]:
    return lambda data: data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]


@pytest.mark.parametrize(
    ("damage", "complaint"),
    [
        (changed(5_000), r"damaged \(its SHA-256"),
        (lambda data: data[:-1_000], "not a whole backup: its end is missing"),
        (lambda data: data[:4_096] + data[8_192:], "is damaged: it has"),
        (lambda data: b"", "is no backup"),
        (lambda data: b"PK" + data, "is no backup"),
        (lambda data: data.replace(b'"glassraft_backup": 1', b'"glassraft_backup": 2'), "by a newer Glassraft"),
    ],
    ids=["a bit", "its end", "a page", "empty", "foreign", "newer"],
)
def test_what_is_wrong_with_it_is_said(
    backup: Backup, damage: Callable[[bytes], bytes], complaint: str, tmp_path: Path
) -> None:
    backup.path.write_bytes(damage(backup.path.read_bytes()))
    with pytest.raises(BadBackup, match=complaint):
        backup_file.read(backup.path).check()
    with pytest.raises(BadBackup, match=complaint):
        backup_file.read(backup.path).copy_to(tmp_path / "copy.db")
    assert not (tmp_path / "copy.db").exists()


@pytest.mark.parametrize("column", ["format", "machine_version"])
def test_a_newer_queue_is_refused(tmp_path: Path, column: str) -> None:
    backup = write(tmp_path / "backup", queue_file(tmp_path / "q.db", f"UPDATE applied SET {column} = 99"))
    with backup_file.open_database(backup.path) as connection, pytest.raises(BadBackup, match=r"newer Glassraft.* 99"):
        backup_file.read_applied_state(connection, backup.path)


def test_a_file_that_is_not_there(tmp_path: Path) -> None:
    with pytest.raises(BadBackup, match="No such file"):
        backup_file.read(tmp_path / "nothing")
