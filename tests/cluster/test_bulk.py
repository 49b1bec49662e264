"""Tests of bulk operations, batches and large commands on a real three-node cluster, including leader failures."""

import json
import time
from contextlib import closing

import pytest

from glassraft.client.client import JobQueue
from glassraft.rpc.leader_client import LeaderClient
from tests.conftest import MakeCluster

JOBS = 6_000
LONG_S = 120.0


@pytest.mark.thorough
def test_an_operation_on_many_jobs_survives_its_leader_and_nobody_waits_for_it(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    with JobQueue(str(cluster.config.path)) as queue:
        queue.submit_many({"task": "t", "tags": ["many"]} for _ in range(JOBS))
        assert queue.cancel_where(tag="many").wait(LONG_S).changed == JOBS
        bulk = queue.retry_where(state="cancelled")
        began = time.monotonic()
        queue.submit("own", queue="own")
        assert time.monotonic() - began < LONG_S / 10
        leader = cluster.leader()
        cluster.kill(leader.id)
        done = bulk.wait(LONG_S)
        assert (done.changed, done.refused, done.fraction) == (JOBS, 0, 1.0)
        assert queue.stats()["queues"]["default"]["ready"] == JOBS
        cluster.restart(leader.id)
        assert len({state["digest"] for state in cluster.caught_up().values()}) == 1


@pytest.mark.thorough
def test_a_batch_keeps_its_counts_over_a_change_of_leader(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    with JobQueue(str(cluster.config.path)) as queue:
        batch = queue.batch("night")
        batch.submit_many({"task": "t"} for _ in range(20))
        [total] = queue.submit_many([{"task": "total", "queue": "total", "after": [batch]}])
        taken = queue.take("w", count=20)
        for job in taken[:10]:
            queue.complete(job["id"], job["token"])
        leader = cluster.leader()
        cluster.kill(leader.id)
        assert {state: n for state, n in batch.counts.items() if n} == {"succeeded": 10, "running": 10}
        for job in taken[10:]:
            queue.complete(job["id"], job["token"])
        assert total.state == "waiting"
        assert batch.close()["succeeded"] == 20
        assert batch.wait(LONG_S)["succeeded"] == 20
        assert queue.take("w", ["total"], wait=LONG_S / 4)[0]["id"] == total


@pytest.mark.thorough
def test_a_large_command_reaches_every_node_whatever_it_grows_to(make_cluster: MakeCluster) -> None:
    """The call is 7 MB, but the AppendEntries request is 8.7 MB, because it nests JSON within JSON.

    A command that the leader accepted and the followers rejected would block all replication.
    """
    cluster = make_cluster(3, election_timeout_ms=(2_000, 4_000))  # parsing is slow on a loaded host
    arguments = ['<r n="7"><v>1</v></r>' * 8_700]
    jobs = json.dumps([{"task": "t", "args": arguments}] * 17)
    calls = LeaderClient(list(cluster.config.addresses().values()))
    with closing(calls), JobQueue(str(cluster.config.path)) as queue:
        submitted = json.loads(calls.call("SubmitMany", "", 0, 0, jobs, timeout_s=LONG_S)["jobs"])
        assert queue.get(submitted[16])["args"] == arguments
        assert queue.submit("t").state == "ready"
        assert len({state["digest"] for state in cluster.caught_up().values()}) == 1
