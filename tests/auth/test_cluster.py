"""Tests of secrets and TLS on real clusters, including enabling both in a rolling restart without a failed call."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from glassraft.auth.secret_generation import create_secrets_file, make_certificates
from glassraft.client.client import JobQueue
from glassraft.config import load
from glassraft.errors import GlassraftError
from glassraft.supervisor.supervisor import SCRIPTS_DIR
from tests.conftest import MakeCluster
from tests.node.in_process import fail_to_start
from tests.support.live_cluster import Cluster, PortAllocator, eventually, submit_continuously, write_config


def submit(queue: JobQueue, number: int) -> str:
    return queue.submit("later", number)


def rolling_restart(cluster: Cluster, **settings: object) -> None:
    """Write the settings to config.json and restart the nodes one at a time."""
    path = cluster.config.path
    changed = path.with_suffix(".new")
    changed.write_text(json.dumps(json.loads(path.read_text()) | settings))
    changed.replace(path)  # atomic, because a client may read the file concurrently
    cluster.config = load(path)
    for id in cluster.config.members():
        committed = max(cluster.state(each)["commit_index"] for each in cluster.config.members())
        cluster.restart(id)
        eventually(lambda: cluster.state(id)["last_applied"] >= committed)  # noqa: B023  # called immediately


@pytest.mark.lengthy
@pytest.mark.skipif(shutil.which("openssl") is None, reason="openssl is not installed")
def test_secrets_and_tls_can_be_enabled_without_losing_calls(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    config = cluster.config.path
    create_secrets_file(config.parent / "secrets.json")
    make_certificates(config.parent / "tls", "test", dict.fromkeys((1, 2, 3), "127.0.0.1"))
    cluster.leader()
    with submit_continuously(config, submit) as first:  # a client without credentials
        rolling_restart(cluster, secrets="secrets.json", tls="tls", access="offered")
    with submit_continuously(config, submit) as second:  # a client started now has credentials
        rolling_restart(cluster, access="required")
    plaintext_client = JobQueue([("127.0.0.1", cluster.config.node(1).port)], timeout_s=5)
    with plaintext_client, pytest.raises(GlassraftError, match="this cluster requires TLS"):
        plaintext_client.submit("later")
    with JobQueue(config) as queue:
        assert sum(queue.stats()["states"].values()) == len(first) + len(second)


NESTED_TASKS = """
from pathlib import Path
from glassraft import JobQueue, task
from glassraft.config import reader

reader.DEFAULT_PATH = Path(__file__).with_name("missing.json")  # Hide the checkout's config.json.
queue = JobQueue()

@task
def inner(number: int) -> int:
    return number + 1

@task
def outer(number: int) -> int:
    return queue.submit(inner, inner.submit(number).result(timeout=60)).result(timeout=60)
"""


@pytest.mark.thorough
def test_worker_subprocesses_use_worker_credentials(make_cluster: MakeCluster, tmp_path: Path) -> None:
    create_secrets_file(tmp_path / "secrets.json")
    cluster = make_cluster(1, secrets=str(tmp_path / "secrets.json"))
    (tmp_path / "nested.py").write_text(NESTED_TASKS)
    command = [sys.executable, str(SCRIPTS_DIR / "jobs.py"), "worker", "--config", str(cluster.config.path)]
    with subprocess.Popen([*command, "--tasks", str(tmp_path / "nested.py")]) as worker:
        try:
            with JobQueue(cluster.config.path) as queue:
                assert queue.submit("outer", 40).result(timeout=120) == 42
        finally:
            worker.terminate()


@pytest.mark.thorough
def test_join_without_secrets_fails_and_names_missing_settings(
    make_cluster: MakeCluster, ports: PortAllocator, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("glassraft.node.join.CONTACT_TIMEOUT_S", 1.0)
    create_secrets_file(tmp_path / "secrets.json")
    cluster = make_cluster(1, secrets=str(tmp_path / "secrets.json"))
    config = write_config(tmp_path / "new", ports.take(2))
    status, errors = fail_to_start(config, "--join", str(cluster.config.node(1)), id=2)
    assert status == 2
    assert f'set "secrets" and "tls" in {config.path} as on the other hosts' in errors
