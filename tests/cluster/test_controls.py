"""Tests of `NodeProcessControls`, which applies the window's actions to real node processes."""

import sys
import time
from collections.abc import Collection
from contextlib import closing
from itertools import combinations
from pathlib import Path
from typing import get_args

import pytest

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.events import Fold, MessageRecord, merge_by_time, read_all
from glassraft.gui.controllers.base import NodeOperation
from glassraft.gui.controllers.node_processes import AttachedClusterControls, NodeProcessControls
from glassraft.gui.controllers.sample_jobs import BURST_JOBS, JOB_BY_KIND
from glassraft.rpc.xmlrpc_faults import Fault
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, PortAllocator, eventually, write_config

pytestmark = pytest.mark.thorough


def test_controls_kill_and_restart_node(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(2)
    with closing(NodeProcessControls(cluster.supervisor)) as controls:
        assert controls.can_perform_operation("kill", 2) == (True, "")
        assert controls.can_perform_operation("restart", 2) == (False, "n2 is already running")
        controls.perform_node_operation("kill", 2)
        assert controls.can_perform_operation("kill", 2) == (False, "n2 is not running")
        controls.perform_node_operation("restart", 2)
        assert cluster.supervisor.wait_ready(2, 20)
        assert controls.event_log_path(2).exists()


@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot pause a process")
def test_only_running_node_can_pause_and_only_paused_node_can_resume(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    with closing(NodeProcessControls(cluster.supervisor)) as controls:
        assert controls.can_perform_operation("resume", 1) == (False, "n1 is not paused")
        controls.perform_node_operation("pause", 1)
        assert controls.can_perform_operation("pause", 1) == (False, "n1 is already paused")
        assert controls.can_perform_operation("resume", 1) == (True, "")
        controls.perform_node_operation("resume", 1)
        assert cluster.leader().id == 1


def test_sample_jobs_are_submitted(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.leader()
    with JobQueue(cluster.config.path) as queue, closing(NodeProcessControls(cluster.supervisor)) as controls:
        assert controls.can_perform_operation("submit", 0) == (True, "")
        controls.submit_sample_jobs()
        assert [job["task"] for job in queue.list()["jobs"]] == ["nap"]
        assert controls.submit_many_jobs() == f"{len(BURST_JOBS)} sample jobs submitted"
        assert {job["task"] for job in queue.list()["jobs"]} == {job["task"] for job in BURST_JOBS}
        for kind, job in JOB_BY_KIND.items():
            controls.submit_sample_job(kind)
            assert queue.list()["jobs"][0]["task"] == job["task"]
        for listed in queue.list()["jobs"]:
            details = queue.get(listed["id"])
            assert (details["lease_ms"], details["backoff_delays"]) == (10_000, "[1000]")


@pytest.mark.parametrize("allow_faults", [False, True])
def test_attached_controls_offer_changes_only_with_faults_and_never_act_on_processes(
    ports: PortAllocator, tmp_path: Path, allow_faults: bool
) -> None:
    config = write_config(tmp_path, ports.take(3), allow_faults=allow_faults)
    with closing(AttachedClusterControls(config)) as controls:
        assert controls.can_perform_operation("why", 0)[0]
        for action in ("submit", "set_links", "disturb_links"):
            assert controls.can_perform_operation(action, 0)[0] == allow_faults
        for action in (*get_args(NodeOperation), "add_node"):
            assert controls.can_perform_operation(action, 1) == (False, "this window did not start the nodes")


@pytest.mark.lengthy
def test_attached_controls_submit_a_job_and_isolate_the_leader_which_steps_down(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, allow_faults=True)
    cluster.leader()
    with JobQueue(cluster.config.path) as queue, closing(AttachedClusterControls(cluster.config)) as controls:
        controls.submit_sample_jobs()
        assert [job["task"] for job in queue.list()["jobs"]] == ["nap"]
        old = cluster.leader().id
        others = cluster.followers(old)
        controls.set_network_link_faults([(old, other) for other in others], cut=True)
        new = cluster.leader(other_than=old)
        eventually(lambda: cluster.state(old)["role"] != "leader")
        job = queue.submit("primes", 1, 10)  # the other two nodes form a majority
        assert cluster.state(old)["last_log_index"] < cluster.state(new.id)["last_log_index"]
        controls.set_network_link_faults([(old, other) for other in others], cut=False)
        cluster.wait_until_caught_up()
        assert queue.get(job)["state"] == "ready"


def finished_messages(cluster: Cluster, since: float) -> list[MessageRecord]:
    """Return the messages sent after `since` that have been delivered or lost."""
    fold = Fold()
    for event in read_all(cluster.config.folders.logs, merge_by_time):
        fold.apply(event)
    return [each for each in fold.messages.values() if each.sent_ts > since and not each.under_way]


def messages_between(
    messages: list[MessageRecord], senders: Collection[int], receivers: Collection[int]
) -> list[MessageRecord]:
    """Return the messages that a node in `senders` sent to a node in `receivers`."""
    return [each for each in messages if each.src in senders and each.dst in receivers]


@pytest.mark.lengthy
def test_link_delay_loss_and_one_way_cut_take_effect_and_heal(make_cluster: MakeCluster) -> None:
    """The faults apply to the links of two nodes, and the test passes whichever of the two is the leader."""
    cluster = make_cluster(5, allow_faults=True, heartbeat_ms=20, election_timeout_ms=(1_000, 1_500))
    leader = cluster.leader().id
    slow, lossy, unreachable, another = cluster.followers(leader)
    healthy = (leader, another)
    with closing(NodeProcessControls(cluster.supervisor)) as controls:
        assert controls.can_perform_operation("set_links", 0)[0]
        controls.set_network_link_faults([(each, slow) for each in healthy], cut=False, delay_ms=150)
        controls.set_network_link_faults([(each, lossy) for each in healthy], cut=False, loss=50)
        controls.set_network_link_faults([(each, unreachable) for each in healthy], cut=True, one_way=True)
        since = time.time() + 0.2

        def collect_messages() -> list[MessageRecord]:
            messages = finished_messages(cluster, since)
            arrived = [each for each in messages if each.received_ts is not None]
            counts = [
                len(messages_between(messages, healthy, [lossy])) > 100,
                len(messages_between(arrived, healthy, [slow])) > 10,
                len(messages_between(arrived, [slow], healthy)) > 10,
                messages_between(arrived, [unreachable], healthy),
            ]
            return messages if all(counts) else []

        messages = eventually(collect_messages)
        controls.set_network_link_faults(list(combinations(cluster.config.members(), 2)), cut=False)

    for direction in ((healthy, [slow]), ([slow], healthy)):
        assert all(
            each.received_ts - each.sent_ts >= 0.149
            for each in messages_between(messages, *direction)
            if each.received_ts is not None
        )
    both_directions = messages_between(messages, healthy, [lossy]) + messages_between(messages, [lossy], healthy)
    assert 0.25 < sum(each.lost is not None for each in both_directions) / len(both_directions) < 0.75
    assert {each.lost for each in messages_between(messages, healthy, [unreachable])} == {"cut off"}
    agreed = cluster.wait_until_caught_up()
    assert len(agreed) == 5
    assert all(state["role"] in ("leader", "follower") for state in agreed.values())


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot pause a process")
def test_paused_node_does_not_prevent_healing_other_links(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, allow_faults=True)
    with closing(NodeProcessControls(cluster.supervisor)) as controls:
        controls.set_network_link_faults([(1, 2), (1, 3)], cut=True)
        controls.perform_node_operation("pause", 2)
        with pytest.raises(GlassraftError, match="n2 did not respond"):
            controls.set_network_link_faults([(1, 2), (1, 3)], cut=False)
        cluster.leader()  # n1 and n3 form a majority


@pytest.mark.lengthy
def test_cutting_links_requires_allow_faults_and_running_node(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    with closing(NodeProcessControls(cluster.supervisor)) as controls:
        assert controls.can_perform_operation("set_links", 0) == (False, "set allow_faults to true in config.json")
        with pytest.raises(Fault, match="does not allow faults"):
            controls.set_network_link_faults([(1, 2)], cut=True)
        cluster.kill(1)
        with pytest.raises(GlassraftError, match="neither n1 nor"):
            controls.set_network_link_faults([(1, 2)], cut=True)


@pytest.mark.lengthy
def test_controls_add_and_remove_node(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.leader()
    with closing(NodeProcessControls(cluster.supervisor)) as controls:
        assert controls.add_node() == "n2 was started as a learner, and will vote once it has caught up"
        eventually(lambda: cluster.state(1)["members"] == [1, 2], 20)
        controls.perform_node_operation("remove", 2)
        assert cluster.state(1)["members"] == [1]
        cluster.kill(1)
        cluster.kill(2)
        with pytest.raises(GlassraftError, match="no node is running"):
            controls.add_node()
