"""Tests of disk and size limits on real nodes: submissions are rejected, but operations that free space work."""

import contextlib
import json
import time

import pytest

from glassraft import Fault
from glassraft.client.client import JobQueue
from glassraft.supervisor import LeaderWatch
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, eventually


@pytest.mark.lengthy
def test_low_disk_on_all_nodes_rejects_submissions_and_warns(make_cluster: MakeCluster) -> None:
    """Each node is configured to keep 1 TiB free, which is more than the test's disk has."""
    cluster = make_cluster(3, disk={"min_free_bytes": 2**40, "min_free_percent": 90})
    accepted: list[str] = []
    with JobQueue(str(cluster.config.path)) as queue:
        with pytest.raises(
            Fault, match=r"n\d is low on storage, so new submissions are rejected; its disk has .* free"
        ) as caught:
            # accepted until the followers report to the new leader
            accepted.extend(queue.submit("t") for _ in range(100))
        assert caught.value.name == "full"
        assert len(queue.take("w", count=100)) == len(accepted)
        nodes = eventually(lambda: low_disk_statuses(queue))
        assert all(node["shortage"].startswith("its disk has") for node in nodes.values())
        assert len(queue.stats()["troubles"]) == 3
    warnings: list[str] = []
    with contextlib.closing(LeaderWatch(cluster.config, lambda picture: None, warnings.append)):
        eventually(lambda: len(warnings) >= 3)
        time.sleep(1.5)
    assert sorted(text.split(",")[0] for text in warnings) == [f"n{id} is low on storage" for id in (1, 2, 3)]


def restart_with_min_free(cluster: Cluster, node: int, min_free_bytes: int) -> None:
    """Restart one node with a new `min_free_bytes`. The other nodes keep their current setting."""
    path = cluster.config.path
    value = json.loads(path.read_text(encoding="utf-8"))
    value["disk"] = {"min_free_bytes": min_free_bytes, "min_free_percent": 0}
    path.write_text(json.dumps(value), encoding="utf-8")
    cluster.restart(node)


@pytest.mark.lengthy
def test_low_disk_on_one_follower_pauses_only_its_replication(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    low_disk_node = cluster.followers(cluster.leader().id)[0]
    restart_with_min_free(cluster, low_disk_node, 2**40)
    with JobQueue(str(cluster.config.path)) as queue:
        # A new leader pauses replication to a follower only after the third node has reported free space.
        eventually(lambda: all(node["machine"] for node in queue.get_cluster()["nodes"].values()))
        warnings = eventually(lambda: queue.stats()["troubles"])
        assert warnings[0].startswith(
            f"n{low_disk_node} is low on storage, so replication to it is paused "
            "while the other nodes continue; its disk"
        )
        before = cluster.state(low_disk_node)["last_log_index"]
        for _ in range(10):
            queue.submit("t")
        assert cluster.state(low_disk_node)["last_log_index"] == before
        restart_with_min_free(cluster, low_disk_node, 0)
        cluster.wait_until_caught_up()
        assert eventually(lambda: not queue.stats()["troubles"])


def low_disk_statuses(queue: JobQueue) -> dict[str, dict[str, str]] | None:
    """Return the status of each node once all have reported low disk space, or None until then."""
    nodes: dict[str, dict[str, str]] = queue.get_cluster()["nodes"]
    return nodes if all(node["shortage"] and node["machine"] for node in nodes.values()) else None


def fill_to_limit(queue: JobQueue) -> list[str]:
    """Submit jobs until the queue exceeds `max_bytes`, which takes about a second. Return the accepted jobs."""
    queue.set_cluster(max_bytes=1024**2)
    jobs: list[str] = []
    with pytest.raises(Fault, match=r"uses .* more than max_bytes \(1,048,576 bytes\): purge") as caught:
        jobs.extend(queue.submit("t", "x" * 200_000) for _ in range(10_000))
    assert caught.value.name == "full"
    return jobs


@pytest.mark.lengthy
def test_submissions_over_max_bytes_are_rejected_until_purge(make_cluster: MakeCluster) -> None:
    with JobQueue(str(make_cluster(1).config.path)) as queue:
        jobs = fill_to_limit(queue)
        assert len(jobs) >= 4
        while taken := queue.take("w", count=len(jobs)):
            queue.complete_many((job["id"], job["token"], None) for job in taken)
        queue.purge_many(jobs)
        assert eventually(lambda: queue.submit("t"))


@pytest.mark.thorough
def test_embedded_queue_enforces_max_bytes() -> None:
    with JobQueue.embedded() as queue:
        assert len(fill_to_limit(queue)) >= 4
        assert queue.take("w", count=100)
