"""Tests of a real cluster with `raft.pre_vote` off, as in the checkout's config.json."""

import pytest

from glassraft import JobQueue
from glassraft.supervisor.admin_client import set_network_faults
from tests.conftest import MakeCluster
from tests.support.live_cluster import eventually


@pytest.mark.lengthy
def test_reconnected_follower_deposes_leader_and_cluster_recovers(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, raft={"pre_vote": False}, allow_faults=True)
    leader = cluster.leader()
    isolated, other = cluster.followers(leader.id)
    links = [(isolated, leader.id), (isolated, other)]
    set_network_faults(cluster.config.addresses(), links, cut=True)
    with JobQueue(cluster.config.path, timeout_s=60) as queue:
        job = queue.submit("pay", 1)
        risen = eventually(lambda: (state := cluster.state(isolated))["term"] > cluster.leader().term + 2 and state)
        assert risen["role"] == "candidate"
        set_network_faults(cluster.config.addresses(), links, cut=False)
        cluster.leader(after_term=risen["term"])
        cluster.wait_until_caught_up()
        assert queue.get(job.id)["state"] == "ready"
