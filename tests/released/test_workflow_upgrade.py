"""Jobs and workflows that are retried or replaced across the upgrades from state machine versions 8 to 10."""

import random
import time
from contextlib import closing
from uuid import uuid4

import pytest

from glassraft import JobQueue, chain
from glassraft.config import load
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from tests.released.archives import extract
from tests.released.mixed_cluster import MixedCluster
from tests.support.live_cluster import Cluster, eventually, reserve_released_block, submit_continuously, write_config

pytestmark = pytest.mark.thorough

RELEASE_WITH_VERSION_8 = "0738c962"
RELEASE_WITH_VERSION_9 = "50353e12"
RELEASE_WITH_VERSION_10 = "7725c426"


def wait_for_latest_version(queue):
    eventually(lambda: queue.get_cluster()["machine_version"] == LATEST_STATE_MACHINE_VERSION)


def test_last_step_of_stored_group_waits_for_both_dead_jobs(tmp_path):
    config = load(extract(f"{RELEASE_WITH_VERSION_8}.tar.xz", tmp_path) / "config.json")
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


@pytest.mark.lengthy
@pytest.mark.parametrize("commit", [RELEASE_WITH_VERSION_8])
def test_digests_stay_equal_if_workflows_are_retried_throughout_rolling_upgrade(release, tmp_path, ports):
    config = write_config(tmp_path / "cluster", ports.take(3))
    rng = random.Random(1)
    with closing(MixedCluster(config, release)) as cluster, JobQueue(config.path, timeout_s=60) as queue:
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


def retry_failed_requests(queue):
    """Retry a dead job by its error, and return the state of an unrelated job that was cancelled."""
    name = uuid4().hex
    failed = queue.submit("fetch", queue=name)
    [claimed] = queue.take("w", queues=[name])
    queue.fail(failed, claimed["token"], "RequestException: down", retry=False)
    cancelled = queue.submit("refund", queue=name)
    queue.cancel(cancelled)
    listed = queue.list(queue=name, error="Request")["jobs"]
    assert queue.retry_where(queue=name, error="Request").wait(60).changed == len(listed)
    assert queue.get(failed)["state"] == "ready"
    return queue.get(cancelled)["state"]


def submit_corrected_prices(queue):
    """Submit 10 and then 12 in one command, for a free key and for a held one, and return the stored prices."""
    free_key = uuid4().hex
    held_key = uuid4().hex
    queue.submit("set_price", 8, key=held_key)
    jobs = queue.submit_many(
        {"task": "set_price", "args": [price], "key": key, "on_conflict": "replace"}
        for price in (10, 12)
        for key in (free_key, held_key)
    )
    return {queue.get(job)["args"][0] for job in jobs}


@pytest.mark.lengthy
@pytest.mark.parametrize("commit", [RELEASE_WITH_VERSION_9])
def test_rules_for_bulk_retries_and_replacements_change_only_after_rolling_upgrade(release, tmp_path, ports):
    config = write_config(tmp_path / "cluster", ports.take(3))
    with closing(MixedCluster(config, release)) as cluster, JobQueue(config.path, timeout_s=60) as queue:
        cluster.start()
        for id in config.members():
            assert retry_failed_requests(queue) == "ready"
            assert submit_corrected_prices(queue) == {10}
            cluster.assert_converged_without_incident()
            cluster.supervisor.stop(id)
            assert retry_failed_requests(queue) == "ready"
            assert submit_corrected_prices(queue) == {10}
            cluster.upgrade_at_next_start(id)
            cluster.restart(id)
        wait_for_latest_version(queue)
        assert retry_failed_requests(queue) == "cancelled"
        assert submit_corrected_prices(queue) == {12}
        cluster.assert_converged_without_incident()


def make_dead_workflow(queue):
    """Return a chain in a queue of its own. Its first and last steps are dead, and the one between is cancelled."""
    step = {"task": "step", "queue": uuid4().hex}
    jobs = chain(step, step, step | {"on_dependency": "run"}, queue=queue)
    for _ in range(2):
        [claimed] = eventually(lambda: queue.take("w", [step["queue"]]))
        queue.fail(claimed["id"], claimed["token"], "down", retry=False)
    return jobs


def submit_other_job(queue, number):
    time.sleep(0.02)
    return queue.submit("other", number)


@pytest.mark.lengthy
@pytest.mark.parametrize("commit", [RELEASE_WITH_VERSION_10])
def test_dead_workflows_are_retried_in_order_only_after_rolling_upgrade_under_load(release, tmp_path, ports):
    config = write_config(tmp_path / "cluster", ports.take(3))
    with closing(MixedCluster(config, release)) as cluster, JobQueue(config.path, timeout_s=60) as queue:
        cluster.start()
        by_ids = make_dead_workflow(queue)
        by_filter = make_dead_workflow(queue)
        with submit_continuously(config.path, submit_other_job):
            for id in config.members():
                results = queue.retry_many(make_dead_workflow(queue)[::2])
                assert [result["state"] for result in results] == ["ready", "ready"]
                cluster.upgrade_at_next_start(id)
                cluster.restart(id)
            wait_for_latest_version(queue)
            queue.retry_many(by_ids[::2])
            assert queue.retry_where(state="dead").wait(60).changed == 2
            for job in (*by_ids, *by_filter):
                [claimed] = eventually(lambda job=job: queue.take("w", [queue.get(job)["queue"]], count=3))
                assert claimed["id"] == job
                queue.complete(job, claimed["token"])
        cluster.assert_converged_without_incident()
