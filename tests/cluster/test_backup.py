"""Tests of backing up a running cluster and restoring the backup into a new cluster."""

import json
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from glassraft import JobQueue
from glassraft.cli import main
from glassraft.jobqueue import backup_file
from glassraft.rpc.client import Connection
from glassraft.rpc.xmlrpc_faults import Fault
from tests.conftest import MakeCluster
from tests.node.conftest import RunNode
from tests.node.in_process import fail_to_start
from tests.node.node_process import ROOT
from tests.support.live_cluster import Cluster, PortAllocator, eventually, write_config

INDEX_GAP = 2**32
EXIT_REJECTED = 2


@pytest.fixture(scope="module")
def backups(ports: PortAllocator, tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Path, str]:
    """A backup with one job, a later backup of the same cluster, and the ID of that job."""
    directory = tmp_path_factory.mktemp("backups")
    with closing(Cluster(write_config(directory, ports.take(1)))) as cluster:
        cluster.start()
        with JobQueue(cluster.config.path) as queue:
            job = queue.submit("t").id
            queue.backup(directory / "one")
            queue.submit("t")
            queue.backup(directory / "other")
    return directory / "one", directory / "other", job


def visible_state(queue: JobQueue) -> dict[str, Any]:
    """Return all user-visible queue state except the cluster's paused flag, which a restore sets."""
    jobs = [dict(queue.get(job["id"])) for job in queue.list(limit=1_000)["jobs"]]
    names = sorted({job["queue"] for job in jobs})
    cluster = queue.get_cluster()["settings"]
    return {
        "jobs": jobs,
        "queues": {name: queue.get_queue(name) for name in names},
        "settings": {name: value for name, value in cluster.items() if name != "paused"},
        "schedules": [queue.schedules.get(each["name"]) for each in queue.schedules.list()],
        "batches": queue.get_batch("night"),
    }


def populate(queue: JobQueue) -> None:
    """Create every kind of queue state, chosen so that no job runs or expires during the test."""
    first = queue.submit("t", 1, key="k", tags=["a"], partition="ada", queue="q", priority=3)
    queue.submit("t", after=[first], queue="q", on_dead={"task": "sorry"})
    queue.submit("t", delay=100_000, retention=700_000, timeout=5, backoff={"delays": [1, 2]})
    queue.batch("night")
    queue.submit("t", batch="night", queue="q")
    done = queue.submit("t", {"x": "\x00ü"}, queue="done")
    [taken] = queue.take("w", ["done"], 1)
    queue.complete(done.id, taken["token"], {"r": [1, None]})
    queue.set_queue("q", max_running=1, rate=(5, 60), fair=True, partitions={"ada": {"max_running": 2}})
    queue.set_cluster(cancel_grace=5, kept_dead=2_000)
    queue.schedules.set("nightly", "t", cron="0 3 * * *", zone="UTC")


@pytest.mark.thorough
def test_restored_cluster_has_all_backed_up_state(
    make_cluster: MakeCluster, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    def run(*arguments: object) -> str:
        status = main([*map(str, arguments)])
        output = capsys.readouterr()
        assert (status, output.err) == (0, "")
        return output.out

    old = make_cluster(2)
    follower = old.config.node(old.followers(old.leader().id)[0])
    file = tmp_path / "backup"
    with JobQueue(old.config.path) as queue:
        populate(queue)
        running = queue.submit("t", queue="running").id
        [lost] = queue.take("w", ["running"], 1)
        expected = visible_state(queue)
        summary = json.loads(run("backup", file, "--cluster", follower, "--json"))
        queue.submit("t", queue="too late")
        last_index = old.state(follower.id)["last_log_index"]
    assert (summary["jobs"]["running"], summary["jobs"]["succeeded"], summary["schedules"]) == (1, 1, 1)
    assert json.loads(run("backup", "--check", file, "--json")) == summary
    assert "1 running" in run("backup", "--check", file)

    new = make_cluster(3, backup=file)
    new.leader()
    with JobQueue(new.config.path) as queue:
        eventually(lambda: queue.get(running)["state"] == "ready")
        found = visible_state(queue)
        original_jobs = [job for job in expected["jobs"] if job["id"] != running]
        assert [job for job in found["jobs"] if job["id"] != running] == [
            with_restored_prune_time(job, found) for job in original_jobs
        ]
        assert {**found, "jobs": []} == {**expected, "jobs": [], "queues": found["queues"]}
        assert found["queues"]["q"] == expected["queues"]["q"]
        assert queue.take("w", ["q", "running"], 9) == []
        with pytest.raises(Fault, match="no longer valid"):
            queue.complete(running, lost["token"], None)
        assert run("cluster", "resume", "--cluster", new.config.path) == "resumed\n"
        [taken] = queue.take("w", ["running"], 1)
        assert taken["token"] > last_index + INDEX_GAP
        assert queue.submit("t").id > max(job["id"] for job in expected["jobs"])
        identities = {state["cluster"] for state in new.wait_until_caught_up().values()}
        assert len(identities) == 1
        assert identities != {old.state(1)["cluster"]}
        assert len({state["digest"] for state in new.wait_until_caught_up().values()}) == 1


def with_restored_prune_time(job: dict[str, Any], found: dict[str, Any]) -> dict[str, Any]:
    """Return the job with its restored prune time. Time since the backup does not count towards retention."""
    if "prune_ms" not in job:
        return job
    [now] = [each for each in found["jobs"] if each["id"] == job["id"]]
    assert 0 <= now["prune_ms"] - job["prune_ms"] < 120_000
    return job | {"prune_ms": now["prune_ms"]}


@pytest.mark.lengthy
def test_cluster_keeps_serving_during_backup(make_cluster: MakeCluster, tmp_path: Path) -> None:
    """The backup causes no election, and contains every job that was acknowledged before it started."""
    cluster = make_cluster(3, heartbeat_ms=100, election_timeout_ms=(1_000, 2_000))  # long timeouts for a loaded host
    term = cluster.leader().term
    with JobQueue(cluster.config.path) as queue:
        jobs = [job.id for job in queue.submit_many([("t", ["x" * 5_000])] * 500)]
        backup_process = subprocess.Popen(
            [sys.executable, "jobs.py", "backup", tmp_path / "b", "--cluster", cluster.config.path],
            cwd=ROOT,
            stdout=subprocess.DEVNULL,
        )
        while backup_process.poll() is None:
            queue.submit("t")
    assert backup_process.returncode == 0
    backup = backup_file.read(tmp_path / "b")
    assert backup.size > 500 * 5_000
    with backup_file.open_database(backup.path) as connection:
        assert connection.execute("SELECT count(*) FROM jobs").fetchone()[0] >= len(jobs)
    assert cluster.leader().term == term
    eventually(lambda: not list(cluster.config.folders.data.glob("*.backup.db*")))


@pytest.mark.lengthy
def test_killed_backup_does_not_create_target_file(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster = make_cluster(1)
    with JobQueue(cluster.config.path) as queue:
        for _ in range(30):  # On a busy host, a single large request would time out.
            queue.submit_many([("t", ["x" * 50_000])] * 20)
        backup_process = subprocess.Popen(
            [sys.executable, "jobs.py", "backup", tmp_path / "b", "--cluster", cluster.config.path], cwd=ROOT
        )
        eventually(lambda: list(tmp_path.glob("b.*.part")))
        backup_process.kill()
        backup_process.wait()
        assert not (tmp_path / "b").exists()
        queue.backup(tmp_path / "b").verify_checksum()  # succeeds once the node has abandoned the first backup


@pytest.mark.lengthy
def test_all_nodes_must_restore_same_backup(
    backups: tuple[Path, Path, str], ports: PortAllocator, tmp_path: Path, run_node: RunNode
) -> None:
    """Each node restores its own copy. A node that is killed before bootstrap completes starts from scratch."""
    one, other, job = backups
    taken = ports.take(2)
    configs = {id: write_config(tmp_path / str(id), taken) for id in (1, 2)}
    first = run_node(configs[1], "--new", "--from", str(one))
    with closing(Connection(*configs[1].addresses()[1])) as calls:
        eventually(lambda: calls.connect() is None)  # n1 has restored its copy and is waiting for n2
    assert list(configs[1].folders.data.glob("*.new"))
    first.close()
    assert not configs[1].raft_file(1).exists()
    first = run_node(configs[1], "--new", "--from", str(one))
    assert first.process.stdout is not None
    assert "is waiting for n2" in first.process.stdout.readline()
    for words in (["--from", str(other)], []):
        status, errors = fail_to_start(configs[2], "--new", *words, id=2)
        assert (status, "n1 was started with a different backup" in errors) == (EXIT_REJECTED, True), errors
    run_node(configs[2], "--new", "--from", str(one), id=2).wait_until_serving()
    with JobQueue(configs[1].path) as queue:
        assert [each["id"] for each in queue.list()["jobs"]] == [job]


@pytest.mark.lengthy
def test_new_once_with_backup_expires_sessions_and_works_for_restart(
    backups: tuple[Path, Path, str], ports: PortAllocator, tmp_path: Path, run_node: RunNode
) -> None:
    """A service unit uses the same command for every start."""
    backup, _, _ = backups
    config = write_config(tmp_path, ports.take(1))
    node = run_node(config, "--new-once", "--from", str(backup)).wait_until_leader()
    with pytest.raises(Fault, match="session") as caught:
        node.call("Submit", "5e" * 16, 2, 2, '{"task":"t"}')
    assert caught.value.name == "session_expired"
    assert node.stop() == 0
    assert run_node(config, "--new-once", "--from", str(backup)).wait_until_serving().stop() == 0


@pytest.mark.thorough
def test_from_option_requires_new(ports: PortAllocator, tmp_path: Path) -> None:
    config = write_config(tmp_path, ports.take(1))
    for words in (["--from", "b"], ["--from", "b", "--join", str(config.node(1))]):
        status, errors = fail_to_start(config, *words)
        assert status == EXIT_REJECTED
        assert "it requires --new" in errors
