"""Tests a rolling upgrade of nodes and workers under load, from the last release to the current version."""

import io
import subprocess
import sys
import tarfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.cli import main
from glassraft.config import Config
from glassraft.supervisor import Supervisor
from tests.support.live_cluster import Cluster, Ports, eventually, submitting, write_config

RELEASE = "ef30842"
TODAY = Path(__file__).resolve().parents[2]


@pytest.fixture
def release(tmp_path: Path) -> Path:
    """A checkout of the last release."""
    archive = subprocess.run(["git", "-C", str(TODAY), "archive", RELEASE], capture_output=True)
    if archive.returncode:
        pytest.skip(f"this checkout does not have the commit {RELEASE}")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        files.extractall(tmp_path / "release", filter="data")
    return tmp_path / "release"


@contextmanager
def worker(program: Path, config: Config) -> Iterator[None]:
    """Run a worker with the sample tasks from the given checkout."""
    command = [sys.executable, str(program / "jobs.py"), "worker", "--config", str(config.path)]
    with subprocess.Popen(command) as process:
        try:
            yield
        finally:
            process.terminate()


def submit(queue: JobQueue, number: int) -> str:
    """Submit a small job. Every fifth call also submits a large job that no worker claims."""
    time.sleep(0.01)
    if number % 5 == 0:
        queue.submit("large", 'say "x" ' * 10_000, queue="large")
    return queue.submit("primes", 1, 10)


def change_everything(queue: JobQueue, id: int) -> None:
    """Run commands whose responses and rows must be identical on both versions, or else a node would stop."""
    queue.set_cluster(max_unfinished=100_000 + id)
    queue.set_queue("other", max_running=id)
    queue.schedules.set("often", "primes", 1, 10, every=3600)
    later = queue.submit("primes", 1, 10, queue="other", delay=3600)
    nodes = ",".join(f"{host}:{port}" for host, port in queue.nodes)
    assert main(["export", "--full", "--limit", "1", "--cluster", nodes]) == 0
    queue.update(later, priority=5)
    queue.cancel(later)


@pytest.mark.lengthy
def test_nodes_and_workers_are_replaced_one_by_one(release: Path, tmp_path: Path, ports: Ports) -> None:
    config = write_config(tmp_path / "cluster", ports.take(3))
    programs = dict.fromkeys(config.members(), release)

    def command(id: int) -> list[str]:
        new = [] if config.raft_file(id).exists() else ["--new", "0123456789abcdef"]
        program = str(programs[id] / "node.py")
        return [sys.executable, program, "--id", str(id), "--config", str(config.path), "--supervised", *new]

    cluster = Cluster(config)
    cluster.supervisor = Supervisor(config, node_command=command)
    with ExitStack() as stack:
        stack.callback(cluster.close)
        cluster.start()
        cluster.leader()
        with submitting(config.path, submit) as jobs, JobQueue(config.path) as queue:
            with worker(release, config), worker(TODAY, config):  # One worker is newer than the nodes.
                eventually(lambda: queue.stats()["states"]["succeeded"] > 20)
                leader = cluster.leader().id
                for id in (*cluster.followers(leader), leader):
                    change_everything(queue, id)
                    cluster.supervisor.stop(id)
                    programs[id] = TODAY
                    done = queue.stats()["states"]["succeeded"]
                    cluster.restart(id)
                    eventually(lambda done=done: queue.stats()["states"]["succeeded"] > done + 20)
            with worker(TODAY, config):
                eventually(lambda: queue.get_cluster()["machine_version"] > 2)
        with JobQueue(config.path) as queue, worker(TODAY, config):
            assert {each["state"] for each in queue.wait(jobs, 120).values()} == {"succeeded"}
            assert queue.stats()["states"]["succeeded"] == len(jobs)
        assert len({state["digest"] for state in cluster.caught_up().values()}) == 1
