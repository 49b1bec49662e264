"""Tests that a backup replaces only that of a related cluster."""

import hashlib
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from glassraft import BadBackup, JobQueue
from glassraft.cli.app import main
from glassraft.jobqueue import backup_file
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.cluster_ids import make_new_cluster_id_for_restore, new_cluster_id
from tests.conftest import MakeCluster


def back_up(cluster_id: str, path: Path) -> None:
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
        schema.create(connection)
        connection.execute("UPDATE applied SET cluster_id = ?", (cluster_id,))
        content = connection.serialize()
    backup_file.write(path, [content], hashlib.sha256(content).hexdigest(), 0, "0.1.0")


def read_cluster_ids(directory: Path) -> list[str]:
    ids = []
    for path in sorted(directory.iterdir()):
        with backup_file.open_database(path) as connection:
            ids.append(backup_file.read_backup_metadata(connection, path).cluster_id)
    return ids


@pytest.mark.parametrize("first", ["0123abcd", "4-0123abcd", "11-0123abcd-my-name"])
def test_cluster_replaces_its_own_backup_after_any_number_of_restores(first: str, tmp_path: Path) -> None:
    second = make_new_cluster_id_for_restore(first)
    third = make_new_cluster_id_for_restore(second)
    for cluster_id in (first, first, third, second, make_new_cluster_id_for_restore(first)):
        back_up(cluster_id, tmp_path / "orders")
        assert read_cluster_ids(tmp_path) == [cluster_id]


def test_each_unrelated_cluster_keeps_one_file_over_several_nights(tmp_path: Path) -> None:
    original, *others = (new_cluster_id() for _ in range(3))
    back_up(original, tmp_path / "orders")
    for cluster_id in (others[0], others[0], others[1], others[1]):
        with pytest.raises(BadBackup, match=r"orders was kept.* The new backup is .*orders\.cluster-"):
            back_up(cluster_id, tmp_path / "orders")
    kept, *beside = read_cluster_ids(tmp_path)
    assert (kept, sorted(beside)) == (original, sorted(others))


def test_backup_whose_cluster_is_unreadable_is_kept(tmp_path: Path) -> None:
    path = tmp_path / "orders"
    back_up(new_cluster_id(), path)
    damaged = path.read_bytes().replace(b"CREATE TABLE", b"CREATE T?BLE")
    path.write_bytes(damaged)
    with pytest.raises(BadBackup, match="was kept"):
        back_up(new_cluster_id(), path)
    assert path.read_bytes() == damaged


@pytest.mark.lengthy
def test_empty_cluster_keeps_the_backup_and_a_restored_one_replaces_it(
    make_cluster: MakeCluster, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "orders.backup"
    with JobQueue(make_cluster(1).config.path) as queue:
        queue.submit("pay")
        good = queue.backup(path)

    assert main(["backup", str(path), "--cluster", str(make_cluster(1).config.path)]) == 1
    [beside] = tmp_path.glob("orders.backup.*")
    assert beside.name in capsys.readouterr().err
    backup_file.read(beside).verify()
    assert backup_file.read(path) == good

    for _ in range(2):
        before = backup_file.read(path)
        assert main(["backup", str(path), "--cluster", str(make_cluster(1, backup=path).config.path)]) == 0
        assert backup_file.read(path) != before
