"""Tests that a real node catches up from a snapshot if the leader has compacted the entries that it needs."""

import threading

import pytest

from glassraft.events.reader import read_node
from tests.cluster.log_limits import SHORT_LOG_LIMITS
from tests.cluster.submitter import Submitter, job_ids
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, eventually


def queue_file_names(cluster: Cluster, node_id: int) -> set[str]:
    """Return the names of a node's queue and snapshot files, without its Raft file or SQLite's auxiliary files."""
    names = {path.name for path in cluster.config.folders.data.glob(f"node-{node_id}.*.db")}
    return names - {f"node-{node_id}.raft.db"}


@pytest.mark.thorough
def test_lagging_node_catches_up_from_snapshot_under_load(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, limits=SHORT_LOG_LIMITS)
    leader = cluster.leader().id
    follower = cluster.followers(leader)[0]
    submitter = Submitter(cluster)
    jobs = {submitter.submit()}
    last_index = cluster.wait_until_caught_up()[follower]["last_log_index"]
    cluster.kill(follower)
    for _ in range(120):
        jobs.add(submitter.submit())
    eventually(lambda: cluster.state(leader)["first_log_index"] > last_index + 1)

    caught_up = threading.Event()

    def keep_submitting() -> None:
        while not caught_up.is_set():
            jobs.add(submitter.submit())

    submitting = threading.Thread(target=keep_submitting)
    submitting.start()
    try:
        cluster.restart(follower)
        eventually(lambda: cluster.state(follower)["last_applied"] > last_index + 120)
    finally:
        caught_up.set()
        submitting.join()

    states = cluster.wait_until_caught_up()
    assert len({state["digest"] for state in states.values()}) == 1
    assert job_ids(cluster) == jobs
    installs = [event for event in read_node(cluster.config.folders.logs, follower) if event["event"] == "install"]
    assert installs
    assert states[follower]["first_log_index"] > last_index + 1
    eventually(lambda: queue_file_names(cluster, follower) == {f"node-{follower}.queue.{installs[-1]['index']}.db"})
    eventually(lambda: queue_file_names(cluster, leader) == {f"node-{leader}.queue.db"})

    cluster.kill(follower)
    cluster.restart(follower)
    assert cluster.wait_until_caught_up()[follower]["digest"] == cluster.state(leader)["digest"]
