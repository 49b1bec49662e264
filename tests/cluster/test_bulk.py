"""Tests of bulk operations, batches and large commands on a real cluster, including leader failures."""

import json
import time
from contextlib import closing

import pytest

from glassraft.client.client import JobQueue
from glassraft.rpc.leader_client import LeaderClient
from tests.conftest import MakeCluster

JOB_COUNT = 6_000
TIMEOUT_S = 120.0


@pytest.mark.lengthy
def test_bulk_operation_survives_leader_failure_and_does_not_block_submit(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    with JobQueue(str(cluster.config.path)) as queue:
        queue.submit_many({"task": "t", "tags": ["many"]} for _ in range(JOB_COUNT))
        assert queue.cancel_where(tag="many").wait(TIMEOUT_S).changed == JOB_COUNT
        bulk = queue.retry_where(state="cancelled")
        started = time.monotonic()
        queue.submit("own", queue="own")
        assert time.monotonic() - started < TIMEOUT_S / 10
        leader = cluster.leader()
        cluster.kill(leader.id)
        done = bulk.wait(TIMEOUT_S)
        assert (done.changed, done.refused, done.fraction) == (JOB_COUNT, 0, 1.0)
        assert queue.stats()["queues"]["default"]["ready"] == JOB_COUNT
        cluster.restart(leader.id)
        assert len({state["digest"] for state in cluster.wait_until_caught_up().values()}) == 1


@pytest.mark.lengthy
def test_batch_counts_survive_leader_change(make_cluster: MakeCluster) -> None:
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
        assert batch.wait(TIMEOUT_S)["succeeded"] == 20
        assert queue.take("w", ["total"], wait=TIMEOUT_S / 4)[0]["id"] == total


@pytest.mark.lengthy
def test_large_command_replicates_despite_encoding_overhead(make_cluster: MakeCluster) -> None:
    """The call is 7 MB, but the AppendEntries request is 8.7 MB, because it nests JSON within JSON.

    A command that the leader accepted and the followers rejected would block all replication.
    """
    cluster = make_cluster(2, election_timeout_ms=(2_000, 4_000))  # parsing is slow on a loaded host
    arguments = ['<r n="7"><v>1</v></r>' * 8_700]
    jobs = json.dumps([{"task": "t", "args": arguments}] * 17)
    client = LeaderClient(list(cluster.config.addresses().values()), try_timeout_s=TIMEOUT_S)
    with closing(client), JobQueue(str(cluster.config.path)) as queue:
        submitted = json.loads(client.call("SubmitMany", "", 0, 0, jobs, timeout_s=TIMEOUT_S)["jobs"])
        assert queue.get(submitted[16])["args"] == arguments
        assert queue.submit("t").state == "ready"
        assert len({state["digest"] for state in cluster.wait_until_caught_up().values()}) == 1
