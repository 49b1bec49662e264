"""Tests of `ProcessControls`, which applies the window's actions to real node processes."""

import sys
import time
from collections.abc import Collection
from contextlib import closing
from itertools import combinations

import pytest

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.events import Fold, MessageRecord, merge_by_time, read_all
from glassraft.gui.controllers.live import SAMPLE_JOBS, SLEEP_JOBS, ProcessControls
from glassraft.rpc.faults import Fault
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, eventually


def test_clicks_reach_the_processes(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    follower = cluster.followers(cluster.leader().id)[0]
    with closing(ProcessControls(cluster.supervisor)) as controls:
        assert controls.can_perform("kill", follower) == (True, "")
        assert controls.can_perform("restart", follower) == (False, f"n{follower} runs already")
        controls.change_node("kill", follower)
        assert controls.can_perform("kill", follower) == (False, f"n{follower} is not running")
        controls.change_node("restart", follower)
        assert cluster.supervisor.wait_ready(follower, 20)
        assert controls.log_path(follower).exists()


@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot pause a process")
def test_pausing_and_resuming_take_turns(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    with closing(ProcessControls(cluster.supervisor)) as controls:
        assert controls.can_perform("resume", 1) == (False, "n1 is not paused")
        controls.change_node("pause", 1)
        assert controls.can_perform("pause", 1) == (False, "n1 is paused already")
        assert controls.can_perform("resume", 1) == (True, "")
        controls.change_node("resume", 1)
        assert cluster.leader().id == 1


def test_sample_jobs_are_submitted(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.leader()
    with JobQueue(cluster.config.path) as queue, closing(ProcessControls(cluster.supervisor)) as controls:
        assert controls.can_perform("submit", 0) == (True, "")
        assert controls.submit_sample_jobs() == f"{len(SAMPLE_JOBS) + len(SLEEP_JOBS)} sample jobs submitted"
        assert {job["task"] for job in queue.list()["jobs"]} == {task for task, _ in SAMPLE_JOBS}


def test_a_leader_that_is_cut_off_is_followed_by_another_and_steps_down(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, allow_faults=True)
    old = cluster.leader().id
    others = [id for id in (1, 2, 3) if id != old]
    with JobQueue(cluster.config.path) as queue, closing(ProcessControls(cluster.supervisor)) as controls:
        assert controls.can_perform("set_links", 0)[0]
        controls.set_links([(old, other) for other in others], cut=True)
        new = cluster.leader(other_than=old)
        eventually(lambda: cluster.state(old)["role"] != "leader")
        job = queue.submit("primes", 1, 10)  # the other two nodes form a majority
        assert cluster.state(old)["last_log_index"] < cluster.state(new.id)["last_log_index"]
        controls.set_links([(old, other) for other in others], cut=False)
        cluster.caught_up()
        assert queue.get(job)["state"] == "ready"


def ended(cluster: Cluster, since: float) -> list[MessageRecord]:
    """Return the messages sent after `since` that have been delivered or lost."""
    fold = Fold()
    for event in read_all(cluster.config.folders.logs, merge_by_time):
        fold.apply(event)
    return [each for each in fold.messages.values() if each.sent_ts > since and not each.under_way]


def between(flights: list[MessageRecord], some: Collection[int], others: Collection[int]) -> list[MessageRecord]:
    """Return the messages that a node in `senders` sent to a node in `receivers`."""
    return [each for each in flights if each.src in some and each.dst in others]


@pytest.mark.thorough
def test_links_are_slow_lossy_or_cut_one_way_as_the_events_show_and_heal(make_cluster: MakeCluster) -> None:
    """The faults apply to the links of two nodes, and the test passes whichever of the two is the leader."""
    cluster = make_cluster(5, allow_faults=True, heartbeat_ms=20, election_timeout_ms=(1_000, 1_500))
    leader = cluster.leader().id
    slow, lossy, deaf, another = cluster.followers(leader)
    two = (leader, another)
    with closing(ProcessControls(cluster.supervisor)) as controls:
        controls.set_links([(each, slow) for each in two], cut=False, delay_ms=150)
        controls.set_links([(each, lossy) for each in two], cut=False, loss=50)
        controls.set_links([(each, deaf) for each in two], cut=True, one_way=True)
        since = time.time() + 0.2

        def enough() -> list[MessageRecord]:
            flights = ended(cluster, since)
            arrived = [each for each in flights if each.received_ts is not None]
            counts = [
                len(between(flights, two, [lossy])) > 100,
                len(between(arrived, two, [slow])) > 10,
                len(between(arrived, [slow], two)) > 10,
                between(arrived, [deaf], two),
            ]
            return flights if all(counts) else []

        flights = eventually(enough)
        controls.set_links(list(combinations(cluster.config.members(), 2)), cut=False)

    for way in ((two, [slow]), ([slow], two)):
        assert all(
            each.received_ts - each.sent_ts >= 0.149 for each in between(flights, *way) if each.received_ts is not None
        )
    both_ways = between(flights, two, [lossy]) + between(flights, [lossy], two)
    assert 0.25 < sum(each.lost is not None for each in both_ways) / len(both_ways) < 0.75
    assert {each.lost for each in between(flights, two, [deaf])} == {"cut off"}
    agreed = cluster.caught_up()
    assert len(agreed) == 5
    assert all(state["role"] in ("leader", "follower") for state in agreed.values())


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot pause a process")
def test_one_that_is_paused_keeps_no_other_link_cut(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, allow_faults=True)
    with closing(ProcessControls(cluster.supervisor)) as controls:
        controls.set_links([(1, 2), (1, 3)], cut=True)
        controls.change_node("pause", 2)
        with pytest.raises(GlassraftError, match="n2 did not answer"):
            controls.set_links([(1, 2), (1, 3)], cut=False)
        cluster.leader()  # n1 and n3 form a majority


def test_links_are_cut_only_where_that_is_allowed(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    with closing(ProcessControls(cluster.supervisor)) as controls:
        assert controls.can_perform("set_links", 0) == (False, "config.json does not say allow_faults")
        with pytest.raises(Fault, match="does not allow faults"):
            controls.set_links([(1, 2)], cut=True)
        cluster.kill(1)
        with pytest.raises(GlassraftError, match="neither n1 nor"):
            controls.set_links([(1, 2)], cut=True)


def test_a_node_is_added_and_another_removed(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.leader()
    with closing(ProcessControls(cluster.supervisor)) as controls:
        assert controls.add_node() == "n2 was started, and votes once it has caught up"
        eventually(lambda: cluster.state(1)["members"] == [1, 2], 20)
        controls.change_node("remove", 2)
        assert cluster.state(1)["members"] == [1]
        cluster.kill(1)
        cluster.kill(2)
        with pytest.raises(GlassraftError, match="no node runs"):
            controls.add_node()
