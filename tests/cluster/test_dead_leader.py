"""Tests of fast elections: followers wait for the full election timeout only if the leader may still be alive."""

import pytest

from glassraft.errors import GlassraftError
from glassraft.events import read_node
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, eventually

TIMEOUT_MS = (4_000, 5_000)


def led(cluster: Cluster) -> int:
    """Wait until every node knows the leader, and return the leader's ID."""
    leader = cluster.leader().id
    eventually(lambda: all(cluster.state(id)["leader_id"] == leader for id in cluster.config.members()))
    return leader


def waits_s(cluster: Cluster) -> list[float]:
    """Return the election timeouts, in seconds, that nodes logged after detecting that the leader had exited."""
    told = (event for id in cluster.config.members() for event in read_node(cluster.config.folders.logs, id))
    return [event["duration"] for event in told if event["event"] == "timer" and event["why"] == "leader_is_gone"]


@pytest.mark.thorough
def test_a_killed_leader_is_not_waited_for(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, election_timeout_ms=TIMEOUT_MS)
    leader = led(cluster)
    cluster.kill(leader)
    cluster.leader(other_than=leader)
    assert max(eventually(lambda: waits_s(cluster))) < TIMEOUT_MS[0] / 1_000


@pytest.mark.thorough
def test_a_paused_leader_gets_its_time(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, election_timeout_ms=TIMEOUT_MS)
    leader = led(cluster)
    cluster.supervisor.pause(leader)
    with pytest.raises(GlassraftError):
        cluster.leader(2.0, other_than=leader)
    cluster.supervisor.resume(leader)
    cluster.caught_up()
    assert waits_s(cluster) == []


@pytest.mark.thorough
def test_it_can_be_left_to_the_timers(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, election_timeout_ms=TIMEOUT_MS, raft={"quick_elections": False})
    leader = led(cluster)
    cluster.kill(leader)
    with pytest.raises(GlassraftError):
        cluster.leader(2.0, other_than=leader)
    assert waits_s(cluster) == []
