"""Tests of secrets and TLS on real clusters, including enabling both in a rolling restart without a failed call."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from glassraft.auth.provisioning import create_secrets_file, make_certificates
from glassraft.client.client import JobQueue
from glassraft.config import load
from glassraft.errors import GlassraftError
from glassraft.supervisor.supervisor import SCRIPTS_DIR
from tests.conftest import MakeCluster
from tests.node.node_process import Hand
from tests.support.live_cluster import Cluster, Ports, eventually, submitting, write_config


def submit(queue: JobQueue, number: int) -> str:
    return queue.submit("later", number)


def restart_all(cluster: Cluster, **settings: object) -> None:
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
def test_a_running_cluster_gets_secrets_and_tls(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    config = cluster.config.path
    create_secrets_file(config.parent / "secrets.json")
    make_certificates(config.parent / "tls", "test", dict.fromkeys((1, 2, 3), "127.0.0.1"))
    cluster.leader()
    with submitting(config, submit) as first:  # a client without credentials
        restart_all(cluster, secrets="secrets.json", tls="tls", access="offered")
    with submitting(config, submit) as second:  # a client started now has credentials
        restart_all(cluster, access="required")
    stranger = JobQueue([("127.0.0.1", cluster.config.node(1).port)], timeout_s=5)
    with stranger, pytest.raises(GlassraftError, match="this cluster speaks TLS"):
        stranger.submit("later")
    with JobQueue(config) as queue:
        assert sum(queue.stats()["states"].values()) == len(first) + len(second)


NESTED = """
from glassraft import task

@task
def inner(number: int) -> int:
    return number + 1

@task
def outer(number: int) -> int:
    return inner.submit(number).result(timeout=60)
"""


@pytest.mark.thorough
def test_a_workers_own_processes_call_as_it_does(make_cluster: MakeCluster, tmp_path: Path) -> None:
    create_secrets_file(tmp_path / "secrets.json")
    cluster = make_cluster(3, secrets=str(tmp_path / "secrets.json"))
    (tmp_path / "nested.py").write_text(NESTED)
    command = [sys.executable, str(SCRIPTS_DIR / "jobs.py"), "worker", "--config", str(cluster.config.path)]
    with subprocess.Popen([*command, "--tasks", str(tmp_path / "nested.py")]) as worker:
        try:
            with JobQueue(cluster.config.path) as queue:
                assert queue.submit("outer", 41).result(timeout=120) == 42
        finally:
            worker.terminate()


@pytest.mark.thorough
def test_a_new_server_without_the_clusters_secrets_is_told_what_it_lacks(
    make_cluster: MakeCluster, ports: Ports, tmp_path: Path
) -> None:
    create_secrets_file(tmp_path / "secrets.json")
    cluster = make_cluster(1, secrets=str(tmp_path / "secrets.json"))
    config = write_config(tmp_path / "new", ports.take(2))
    status, errors = Hand(config, "--join", str(cluster.config.node(1)), id=2).end_with_errors()
    assert status == 2
    assert f'write "secrets" and "tls" into {config.path} as its other machines have them' in errors
