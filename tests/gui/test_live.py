"""Tests of `LiveClusterEventSource` and the model against real nodes that are killed, paused and removed."""

import json
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import closing

import pytest

from glassraft import JobQueue
from glassraft.events import read_node
from glassraft.gui.event_sources.live_cluster import LiveClusterEventSource
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import Supervisor, fetch_node_status
from glassraft.supervisor.admin_client import remove_server, transfer_leadership
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, eventually


@pytest.fixture
def sources() -> Iterator[list[LiveClusterEventSource]]:
    """Yield a list of sources, which are stopped after the test."""
    opened: list[LiveClusterEventSource] = []
    yield opened
    for source in opened:
        source.stop()


def poll_until(model: ClusterModel, source: LiveClusterEventSource, condition: Callable[[], bool]) -> None:
    """Feed the source's items to the model, as a window does, until the condition is true."""
    deadline = time.monotonic() + 20
    while not condition():
        assert time.monotonic() < deadline, {id: model.node_availability(id) for id in model.node_ids}
        model.enqueue_event_source_items(source.take_pending_updates())
        model.advance_to_wall_time(time.time())
        time.sleep(0.01)


@pytest.mark.lengthy
def test_model_tracks_real_cluster_through_kill_and_pause(
    make_cluster: MakeCluster, sources: list[LiveClusterEventSource]
) -> None:
    cluster = make_cluster(3)
    source, model = LiveClusterEventSource(cluster.config.nodes, cluster.config.log_file), ClusterModel([1, 2, 3])
    sources.append(source)
    source.start()
    poll_until(model, source, lambda: model.leader is not None and all(map(model.is_node_running, model.node_ids)))
    first = model.leader
    assert first is not None
    cluster.supervisor.kill(first.id)
    poll_until(model, source, lambda: model.node_availability(first.id) == "killed")
    written = list(read_node(cluster.config.folders.logs, first.id))
    assert model.node(first.id).last_seq == written[-1]["seq"], "also what it could tell nobody"
    poll_until(model, source, lambda: model.leader is not None)
    second = model.leader
    assert second is not None
    assert second.id != first.id
    assert model.timelines[first.id].current_span is None
    cluster.supervisor.restart(first.id)
    poll_until(
        model, source, lambda: model.is_node_running(first.id) and model.node(first.id).last_index >= second.last_index
    )
    texts = [sentence.text for sentence in model.sentences if sentence.node == first.id]
    assert "was killed; its log stays on disk" in texts
    assert sum(" as process " in text for text in texts) == 2, "it starts and restarts"
    if sys.platform != "win32":
        check_pause_and_resume(model, source, cluster.supervisor, first.id)
    state = fetch_node_status(cluster.config, first.id)
    poll_until(model, source, lambda: model.node(first.id).term >= state["term"])
    assert model.node(first.id).pid == state["pid"]


@pytest.mark.lengthy
def test_unconfigured_member_is_discovered_and_its_removal_is_shown(
    make_cluster: MakeCluster, sources: list[LiveClusterEventSource]
) -> None:
    """The source is configured with two of the three members, and learns of the third from their events."""
    cluster = make_cluster(3)
    source, model = LiveClusterEventSource(cluster.config.nodes[:2]), ClusterModel([1, 2])
    sources.append(source)
    source.start()
    poll_until(model, source, lambda: model.node_ids == (1, 2, 3) and model.is_node_running(3))
    with closing(LeaderClient(list(cluster.config.addresses().values()))) as client:
        transfer_leadership(client, 1)
        poll_until(model, source, lambda: model.leader is not None and model.leader.id == 1)
        remove_server(client, 3, timeout_s=20)
    poll_until(model, source, lambda: model.node_availability(3) == "outside")


@pytest.mark.lengthy
def test_jobs_from_before_a_restart_and_new_jobs_have_their_results(
    make_cluster: MakeCluster, sources: list[LiveClusterEventSource]
) -> None:
    def run_job(result: str) -> str:
        with JobQueue(list(cluster.config.addresses().values())) as queue:
            queue.submit("greet")
            [job] = queue.take("w", wait=20)
            queue.complete(job["id"], job["token"], result)
            return str(job["id"])

    cluster = make_cluster(3)
    earlier = run_job("hello\nworld")
    cluster.wait_until_caught_up()
    eventually(lambda: all(read_state(cluster, id, earlier) == "succeeded" for id in (1, 2, 3)))
    for action in (cluster.kill, cluster.restart):
        for id in (1, 2, 3):
            action(id)
    source, model = LiveClusterEventSource(cluster.config.nodes), ClusterModel([1, 2, 3])
    sources.append(source)
    source.start()
    later = run_job("x" * 500)
    poll_until(model, source, lambda: sum(bool(job.result) for job in model.metrics.jobs.values()) == 2)
    assert [(job.id, job.task, job.state, job.result) for job in model.metrics.jobs.values()] == [
        (earlier, "greet", "succeeded", "hello\\nworld"),
        (later, "greet", "succeeded", "x" * 77 + "..."),
    ]
    assert model.metrics.jobs[earlier].name.isdecimal()
    assert model.metrics.submitted == 1
    poll_until(model, source, lambda: model.metrics.job_counts_by_state() is not None)
    assert model.metrics.job_counts_by_state().total() == 2
    entries = model.metrics.catalog.entries.values()
    assert [each.operation for each in entries if each.job == earlier] == ["Submit", "Take", "Complete"]
    assert "hello" not in cluster.config.log_file(1).read_text("utf-8")


def read_state(cluster: Cluster, id: int, job: str) -> str:
    """Return a job's state as it is saved in one node's file."""
    with cluster.connection(id) as connection:
        return str(json.loads(connection.call("Get", job, True)["job"])["state"])


def check_pause_and_resume(
    model: ClusterModel, source: LiveClusterEventSource, supervisor: Supervisor, id: int
) -> None:
    """Check that a paused node is shown as paused rather than killed, and that its timeline has a paused span."""
    supervisor.pause(id)
    poll_until(model, source, lambda: model.node_availability(id) == "paused")
    supervisor.resume(id)
    poll_until(model, source, lambda: model.is_node_running(id))
    assert any(span.paused for span in model.timelines[id].spans)
