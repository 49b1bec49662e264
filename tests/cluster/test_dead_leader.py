"""Tests of fast elections: followers wait for the full election timeout only if the leader may still be alive."""

import pytest

from glassraft.errors import GlassraftError
from glassraft.events import read_node
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, eventually

ELECTION_TIMEOUT_MS = (4_000, 5_000)


def wait_for_agreed_leader(cluster: Cluster) -> int:
    """Wait until every node knows the leader, and return the leader's ID."""
    leader = cluster.leader().id
    eventually(lambda: all(cluster.state(id)["leader_id"] == leader for id in cluster.config.members()))
    return leader


def fast_election_timeouts_s(cluster: Cluster) -> list[float]:
    """Return the election timeouts, in seconds, that nodes logged after detecting that the leader had exited."""
    events = (event for id in cluster.config.members() for event in read_node(cluster.config.folders.logs, id))
    return [event["duration"] for event in events if event["event"] == "timer" and event["why"] == "leader_is_gone"]


@pytest.mark.lengthy
def test_killed_leader_triggers_fast_election_but_paused_leader_does_not(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, election_timeout_ms=ELECTION_TIMEOUT_MS)
    leader = wait_for_agreed_leader(cluster)
    cluster.supervisor.pause(leader)
    with pytest.raises(GlassraftError):
        cluster.leader(2.0, other_than=leader)
    cluster.supervisor.resume(leader)
    cluster.wait_until_caught_up()
    assert fast_election_timeouts_s(cluster) == []

    leader = wait_for_agreed_leader(cluster)
    cluster.kill(leader)
    cluster.leader(other_than=leader)
    assert max(eventually(lambda: fast_election_timeouts_s(cluster))) < ELECTION_TIMEOUT_MS[0] / 1_000


@pytest.mark.lengthy
def test_fast_elections_can_be_disabled(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, election_timeout_ms=ELECTION_TIMEOUT_MS, raft={"quick_elections": False})
    leader = wait_for_agreed_leader(cluster)
    cluster.kill(leader)
    with pytest.raises(GlassraftError):
        cluster.leader(2.0, other_than=leader)
    assert fast_election_timeouts_s(cluster) == []
