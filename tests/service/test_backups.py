"""Tests of how long a node keeps a backup that is not being read."""

import threading
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import MagicMock, Mock

import pytest

from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service import backups
from glassraft.service.backups import BackupRpcHandlers
from tests.support.live_cluster import eventually


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Mock:
    clock = Mock(return_value=0.0)
    monkeypatch.setattr(backups, "time", SimpleNamespace(monotonic=clock))
    return clock


@pytest.fixture
def backend(tmp_path: Path) -> MagicMock:
    backend = MagicMock()
    backend.queue.database_path = tmp_path / "queue.sqlite"
    backend.queue.create_snapshot = lambda path: SimpleNamespace(size=path.write_bytes(b"jobs"), sha256="")
    return backend


@pytest.fixture
def node(backend: MagicMock, monkeypatch: pytest.MonkeyPatch) -> Iterator[BackupRpcHandlers]:
    monkeypatch.setattr(backups, "await_read_barrier", Mock())
    monkeypatch.setattr(backups, "BACKUP_READY_POLL_TIMEOUT_S", 20.0)
    with closing(BackupRpcHandlers(backend)) as handlers:
        yield handlers


def test_backup_outlasts_a_chunk_on_the_slowest_documented_link() -> None:
    base64_bits = 8 * backups.CHUNK_BYTES * 4 / 3
    assert base64_bits / 128_000 < backups.UNREAD_BACKUP_EXPIRY_S


def test_idle_backup_is_kept_until_another_is_requested(node: BackupRpcHandlers, clock: Mock) -> None:
    first = node.make_backup()["backup"]
    node.read_backup(first, 0)
    clock.return_value = 60.0
    assert node.read_backup(first, 1)["data"] == b"obs"
    clock.return_value = 69.0
    with pytest.raises(Fault, match="busy with another backup"):
        node.make_backup()
    clock.return_value = 71.0
    second = node.make_backup()["backup"]
    assert node.read_backup(second, 0)["data"] == b"jobs"
    with pytest.raises(Fault, match="has expired"):
        node.read_backup(first, 2)


def test_backup_is_not_replaced_while_it_is_created(node: BackupRpcHandlers, backend: MagicMock, clock: Mock) -> None:
    may_finish = threading.Event()
    create = backend.queue.create_snapshot
    backend.queue.create_snapshot = lambda path: may_finish.wait(20) and create(path)
    backup = node.make_backup()["backup"]
    clock.return_value = 600.0
    with pytest.raises(Fault, match="busy with another backup"):
        node.make_backup()
    may_finish.set()
    assert node.read_backup(backup, 0)["data"] == b"jobs"


def test_abandoned_backup_is_deleted(node: BackupRpcHandlers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backups, "UNREAD_BACKUP_EXPIRY_S", 0.0)
    node.make_backup()
    eventually(lambda: node._latest is not None and node._latest.is_deleted)
    assert not list(tmp_path.iterdir())
