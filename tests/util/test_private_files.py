"""Tests that new files with jobs are private, that existing ones keep their modes, and that `doctor` reports them."""

import json
import os
import stat
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest

from glassraft import JobQueue
from glassraft.auth.secret_generation import create_secrets_file, rotate_account_secret
from glassraft.cli.commands.doctor import check_files_are_private
from glassraft.config import load
from glassraft.events.launcher_log import record_launcher_event
from glassraft.events.rotating_log_files import RotatingFile
from glassraft.gui.event_sources.recorded_runs import pack_run_archive
from glassraft.narration.log_printer import write_readable_log
from glassraft.storage import repair, snapshot_file
from glassraft.storage.backup_restore import PendingBackupRestore
from glassraft.util.private_files import is_open_to_other_users
from tests.cluster.log_limits import SHORT_LOG_LIMITS
from tests.support.live_cluster import eventually

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="Windows has no file modes")
needs_root = pytest.mark.skipif(sys.platform == "win32" or os.geteuid() != 0, reason="needs a second user")

OTHER_USER = 54321


@pytest.fixture(autouse=True)
def permissive_umask() -> Iterator[None]:
    previous = os.umask(0)
    yield
    assert os.umask(previous) == 0


@pytest.fixture
def public() -> Iterator[Path]:
    """A directory that every user can enter. The parents of `tmp_path` are private."""
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        os.chmod(name, 0o755)
        yield Path(name)


def mode_of(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


def file_modes(directory: Path) -> set[int]:
    return {mode_of(path) for path in directory.rglob("*") if path.is_file()}


def write_config(directory: Path, **settings: object):
    nodes = [{"id": 1, "host": "127.0.0.1", "port": 7401}]
    (directory / "config.json").write_text(json.dumps({"nodes": nodes, **settings}), encoding="utf-8")
    return load(directory / "config.json")


def test_new_directory_is_private_and_existing_one_keeps_its_mode(tmp_path):
    config = write_config(tmp_path)
    config.folders.logs.mkdir(0o755)
    config.make_folders()
    assert (mode_of(config.folders.data), mode_of(config.folders.logs)) == (0o700, 0o755)


def test_embedded_queue_and_its_side_files_are_private(tmp_path):
    with JobQueue.embedded(tmp_path / "queue.db") as queue:
        queue.submit("pay", "IBAN")
        assert (tmp_path / "queue.db-wal").exists()
        assert file_modes(tmp_path) == {0o600}
    assert file_modes(tmp_path) == {0o600}


def test_side_files_of_a_shared_embedded_queue_get_its_mode(tmp_path):
    file = tmp_path / "queue.db"
    JobQueue.embedded(file).close()
    for path in set(tmp_path.iterdir()) - {file}:
        path.unlink()
    file.chmod(0o660)
    with JobQueue.embedded(file) as queue:
        queue.submit("pay", "IBAN")
        assert file_modes(tmp_path) == {0o660}
    assert file_modes(tmp_path) == {0o660}


def test_snapshots_and_copies_for_a_repair_are_private(tmp_path):
    JobQueue.embedded(tmp_path / "queue.db").close()
    snapshot_file.create(tmp_path / "queue.db", tmp_path / "outgoing.db")
    snapshot_file.write_chunk(tmp_path / "incoming.db", 0, b"jobs")
    repair._copy_whole_file(tmp_path / "queue.db", tmp_path / "copy.db")
    assert file_modes(tmp_path) == {0o600}


def test_logs_and_their_exports_are_private_in_a_public_directory(public):
    with closing(RotatingFile(public / "node-1.jsonl", keep=1)) as log:
        log.append(b"")
        log.rotate()
    record_launcher_event(public, 1, 99, "kill", 0.0, "killed")
    write_readable_log(public / "node-1.jsonl", 1)
    (public / "source").mkdir()
    for name in ("visualizer.py", "LICENSE"):
        (public / "source" / name).touch(0o600)
    pack_run_archive(public, public / "run.pyz", public / "source")
    assert {path.name for path in public.glob("*.*")} == {
        *("node-1.jsonl", "node-1.1.jsonl", "launcher.jsonl", "node-1.txt", "run.pyz")
    }
    assert file_modes(public) == {0o600}


@pytest.mark.parametrize("is_moved_away", [False, True])
def test_rotated_log_keeps_its_mode(tmp_path, is_moved_away):
    with closing(RotatingFile(tmp_path / "node-1.log", keep=1)) as log:
        log.append(b"first\n")
        log.path.chmod(0o640)
        if is_moved_away:
            log.path.rename(tmp_path / "elsewhere")
        log.rotate()
    assert [mode_of(path) for path in tmp_path.iterdir()] == [0o640, 0o640]


@needs_root
def test_rotated_log_keeps_its_group(tmp_path):
    with closing(RotatingFile(tmp_path / "node-1.log", keep=1)) as log:
        log.append(b"first\n")
        os.chown(log.path, -1, OTHER_USER)
        log.rotate()
    assert log.path.stat().st_gid == OTHER_USER


@needs_root
def test_launcher_log_that_root_creates_belongs_to_the_owner_of_the_logs(tmp_path):
    os.chown(tmp_path, OTHER_USER, -1)
    record_launcher_event(tmp_path, 1, 99, "kill", 0.0, "killed")
    assert (tmp_path / "launcher.jsonl").stat().st_uid == OTHER_USER


def test_secrets_file_keeps_its_mode_when_a_secret_is_added(tmp_path):
    file = tmp_path / "secrets.json"
    create_secrets_file(file)
    file.chmod(0o400)
    rotate_account_secret(file, "apps", (), only_new=False)
    assert mode_of(file) == 0o400


@pytest.mark.lengthy
def test_backup_is_private_and_keeps_its_mode_when_it_is_replaced(make_cluster, public):
    file = public / "orders.backup"
    with JobQueue(make_cluster(1).config.path) as queue:
        queue.backup(file)
        PendingBackupRestore(file, public / "node-1.raft.db", public / "node-1.queue.db")
        assert file_modes(public) == {0o600}
        file.chmod(0o440)
        queue.backup(file)
        assert mode_of(file) == 0o440
        if os.geteuid() == 0:  # Another user has put a readable backup there.
            os.chown(file, OTHER_USER, OTHER_USER)
            queue.backup(file)
            assert (file.stat().st_uid, mode_of(file)) == (0, 0o600)


@pytest.mark.lengthy
def test_files_of_a_cluster_are_private_and_a_snapshot_keeps_the_mode_of_the_queue(make_cluster):
    cluster = make_cluster(3, limits=SHORT_LOG_LIMITS)
    data, leader = cluster.config.folders.data, cluster.leader().id
    follower = cluster.followers(leader)[0]
    last_index = cluster.wait_until_caught_up()[follower]["last_log_index"]
    assert {mode_of(path) for path in cluster.config.written_files()} == {0o600}
    cluster.kill(follower)
    (data / f"node-{follower}.queue.db").chmod(0o640)
    with JobQueue(cluster.config.path) as queue:
        for _ in range(120):
            queue.submit("pay", "IBAN")
    eventually(lambda: cluster.state(leader)["first_log_index"] > last_index + 1)
    cluster.restart(follower)
    cluster.wait_until_caught_up()
    assert {mode_of(path) for path in data.glob(f"node-{follower}.queue.*.db")} == {0o640}


def test_doctor_reports_public_files_with_a_command_that_closes_them(public):
    config = write_config(public, tls="my tls")
    for name in (
        "data/node-1.raft.db",
        "data/damaged/node-1-x/node-1.queue.db",
        "logs/node-1.log",
        "logs/launcher-w1.log",
        "my tls/node-1.key",
    ):
        (public / name).parent.mkdir(parents=True, exist_ok=True)
        (public / name).touch(0o644)
    findings = list(check_files_are_private(config))
    assert [finding.is_so.rpartition("/")[2] for finding in findings] == ["data", "logs", "my tls"]
    for finding in findings:
        subprocess.run(finding.to_do.partition("run: ")[2], shell=True, check=True)
    assert list(check_files_are_private(config)) == []


def test_readable_file_in_a_private_directory_is_not_open(public):
    (public / "file").touch(0o644)
    assert is_open_to_other_users(public / "file")
    public.chmod(0o700)
    assert not is_open_to_other_users(public / "file")


def test_group_counts_only_if_it_has_another_member(public, monkeypatch):
    """Kubernetes gives a volume's files to the pod's own group, and macOS puts all users into one."""
    file = public / "file"
    file.touch(0o660)
    users = [SimpleNamespace(pw_name="owner", pw_uid=os.geteuid(), pw_gid=file.stat().st_gid)]
    monkeypatch.setattr("pwd.getpwall", lambda: users)
    assert not is_open_to_other_users(file)
    users.append(SimpleNamespace(pw_name="other", pw_uid=OTHER_USER, pw_gid=file.stat().st_gid))
    assert is_open_to_other_users(file)
