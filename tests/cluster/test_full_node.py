"""Tests of a real node at which more callers wait than it has connections."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from glassraft import JobQueue
from glassraft.config import Config
from tests.conftest import MakeCluster
from tests.support.live_cluster import eventually

pytestmark = pytest.mark.lengthy

TIMEOUT_S = 120


def wait_until_callers_take_turns(config: Config) -> None:
    eventually(lambda: "take turns" in config.log_file(1).with_suffix(".log").read_text("utf-8"))


@pytest.mark.parametrize("limit", [1, 4])
def test_worker_finishes_job_for_which_surplus_clients_wait(make_cluster: MakeCluster, limit: int) -> None:
    config = make_cluster(1, limits={"max_connections": limit}).config
    with ThreadPoolExecutor(12) as pool, closing(JobQueue(config.path, timeout_s=TIMEOUT_S)) as queue:
        job = queue.submit("render")
        waits = [pool.submit(job.result) for _ in range(12)]
        wait_until_callers_take_turns(config)
        with closing(JobQueue(config.path, timeout_s=TIMEOUT_S)) as worker:
            [claimed] = worker.take("worker", ["default"], 1, lease=TIMEOUT_S)
            [renewal] = worker.extend("worker", [(job.id, claimed["token"])], lease=TIMEOUT_S)
            assert renewal["ok"]
            worker.complete(job.id, claimed["token"], 42)
        assert [wait.result(TIMEOUT_S) for wait in waits] == [42] * 12


def test_client_submits_jobs_for_which_surplus_workers_wait(make_cluster: MakeCluster) -> None:
    config = make_cluster(1, limits={"max_connections": 2}).config
    with ThreadPoolExecutor(40) as pool, closing(JobQueue(config.path, timeout_s=TIMEOUT_S)) as queue:
        claims = [pool.submit(queue.take, f"w{n}", ["default"], 1, lease=TIMEOUT_S, wait=60) for n in range(40)]
        wait_until_callers_take_turns(config)
        jobs = queue.submit_many({"task": "render"} for _ in claims)
        assert sorted(job["id"] for claim in claims for job in claim.result(TIMEOUT_S)) == sorted(jobs)
