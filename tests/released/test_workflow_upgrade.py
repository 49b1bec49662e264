"""Workflows that fail and are retried across the upgrade from state machine version 8."""

import random
from contextlib import closing

import pytest

from glassraft import JobQueue
from glassraft.config import load
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from tests.released.test_stored_files import extract
from tests.released.test_upgrade import MixedCluster
from tests.support.live_cluster import Cluster, eventually, reserve_released_block, write_config
from tests.support.requirements import open_commit_or_skip

pytestmark = pytest.mark.thorough

RELEASE = "0738c962"


def wait_for_latest_version(queue):
    eventually(lambda: queue.get_cluster()["machine_version"] == LATEST_STATE_MACHINE_VERSION)


def test_last_step_of_stored_group_waits_for_both_dead_jobs(tmp_path):
    config = load(extract(f"{RELEASE}.tar.xz", tmp_path) / "config.json")
    with reserve_released_block(), closing(Cluster(config)) as cluster, JobQueue(config.path, timeout_s=60) as queue:
        cluster.start()
        wait_for_latest_version(queue)
        [last] = [job["id"] for job in queue.list(queue="group", state="cancelled")["jobs"]]
        newer, older = [job["id"] for job in queue.list(queue="group", state="dead")["jobs"]]
        queue.retry(older)
        queue.retry(newer)
        eventually(lambda: queue.get(last)["state"] == "waiting")
        assert queue.get(last)["waits_for"] == 2


def fail_and_retry_workflows(queue, rng):
    for _ in range(8):
        with queue.batch() as batch:
            jobs = [queue.submit("total", after=[batch]), batch.submit("part"), batch.submit("part")]
        for _ in range(4):
            options = rng.choice([{}, {}, {"on_dependency": "run"}, {"at": 4_000_000_000}])
            jobs.append(queue.submit("step", after=rng.sample(jobs, 2), **options))
        for job in queue.take("w", count=6):
            if rng.random() < 0.6:
                queue.fail(job["id"], job["token"], "down", retry=False)
            else:
                queue.complete(job["id"], job["token"])
        recent = [job["id"] for job in queue.list(limit=20)["jobs"]]
        queue.cancel_many(rng.sample(recent, 2))
        queue.purge_many(rng.sample(recent, 2))
        queue.retry_many(rng.sample(recent, 4), dependents=rng.random() < 0.7)
        if rng.random() < 0.4:
            queue.retry_where(state="dead")


def test_digests_stay_equal_if_workflows_are_retried_throughout_rolling_upgrade(tmp_path, ports):
    with open_commit_or_skip(RELEASE) as files:
        files.extractall(tmp_path / "release", filter="data")
    config = write_config(tmp_path / "cluster", ports.take(3))
    rng = random.Random(1)
    with closing(MixedCluster(config, tmp_path / "release")) as cluster, JobQueue(config.path, timeout_s=60) as queue:
        cluster.start()
        for id in config.members():
            fail_and_retry_workflows(queue, rng)
            cluster.assert_converged_without_incident()
            cluster.supervisor.stop(id)
            fail_and_retry_workflows(queue, rng)
            cluster.upgrade_at_next_start(id)
            cluster.restart(id)
        wait_for_latest_version(queue)
        fail_and_retry_workflows(queue, rng)
        cluster.assert_converged_without_incident()
