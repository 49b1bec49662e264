"""Tests that a real cluster fires each due time of a schedule exactly once, even if leaders are killed."""

import pytest

from glassraft.client.client import JobQueue
from tests.conftest import MakeCluster
from tests.support.live_cluster import eventually

INTERVAL_MS = 1_000


@pytest.mark.lengthy
def test_each_due_time_fires_once_despite_leader_failures(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    with JobQueue(cluster.config.path) as queue:
        first_ms = queue.schedules.set("s", "nothing", every=1, overlap="allow", catch_up="all")["due_ms"]
        for fired in (2, 4):
            eventually(lambda fired=fired: len(queue.schedules.get("s")["history"]) >= fired)
            leader = cluster.leader()
            cluster.kill(leader.id)
            cluster.leader(other_than=leader.id)
            cluster.restart(leader.id)
        eventually(lambda: len(queue.schedules.get("s")["history"]) >= 6)
        queue.schedules.set("s", "nothing", every=3_600, overlap="allow")
        history = queue.schedules.get("s")["history"]
        due = [row["due_ms"] for row in history]
        assert due == [first_ms + n * INTERVAL_MS for n in range(len(due))]
        assert {row["event"] for row in history} == {"fired"}
        jobs = {job["id"] for job in queue.list()["jobs"]}
        assert jobs == {row["job"] for row in history}
