"""Tests of a real cluster with `raft.lease_reads` enabled."""

import json

import pytest

from tests.cluster.stdlib_client import StdlibClient
from tests.conftest import MakeCluster


@pytest.mark.lengthy
def test_lease_reads_work_before_and_after_leadership_transfer(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, raft={"lease_reads": True})
    with StdlibClient(cluster) as client:
        job = client.call_in_session("Submit", '{"task": "nothing"}')["job"]
        for _ in range(20):
            assert json.loads(client.call("Get", job, False)["job"])["state"] == "ready"
        target = client.leader.id % 3 + 1
        assert client.call("TransferLeadership", target)["leader_id"] == target
    with StdlibClient(cluster) as client:
        assert client.leader.id == target
        assert json.loads(client.call("Get", job, False)["job"])["state"] == "ready"
