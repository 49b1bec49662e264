"""Tests of `LiveSource` and the model against real nodes that are killed, paused and removed."""

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import closing

import pytest

from glassraft.events import read_node
from glassraft.gui.event_sources.live import LiveSource
from glassraft.gui.state.model import Model
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import Supervisor, ask_state
from glassraft.supervisor.admin_client import remove_server, transfer_leadership
from tests.conftest import MakeCluster


@pytest.fixture
def sources() -> Iterator[list[LiveSource]]:
    """Yield a list of sources, which are stopped after the test."""
    opened: list[LiveSource] = []
    yield opened
    for source in opened:
        source.stop()


def watch(model: Model, source: LiveSource, until: Callable[[], bool]) -> None:
    """Feed the source's items to the model, as a window does, until the condition is true."""
    deadline = time.monotonic() + 20
    while not until():
        assert time.monotonic() < deadline, {id: model.node_state(id) for id in model.ids}
        model.enqueue(source.drain())
        model.advance(time.time())
        time.sleep(0.01)


@pytest.mark.thorough
def test_a_real_cluster_is_watched_through_a_kill_and_a_pause(
    make_cluster: MakeCluster, sources: list[LiveSource]
) -> None:
    cluster = make_cluster(3)
    source, model = LiveSource(cluster.config.nodes, cluster.config.log_file), Model([1, 2, 3])
    sources.append(source)
    source.start()
    watch(model, source, lambda: model.leader is not None and all(map(model.is_running, model.ids)))
    first = model.leader
    assert first is not None
    cluster.supervisor.kill(first.id)
    watch(model, source, lambda: model.node_state(first.id) == "killed")
    written = list(read_node(cluster.config.folders.logs, first.id))
    assert model.node(first.id).last_seq == written[-1]["seq"], "also what it could tell nobody"
    watch(model, source, lambda: model.leader is not None)
    second = model.leader
    assert second is not None
    assert second.id != first.id
    assert model.timelines[first.id].current_span is None
    cluster.supervisor.restart(first.id)
    watch(model, source, lambda: model.is_running(first.id) and model.node(first.id).last_index >= second.last_index)
    told = [sentence.text for sentence in model.sentences if sentence.node == first.id]
    assert "was killed; its log stays on disk" in told
    assert any(text.startswith("comes up again as process ") for text in told)
    if sys.platform != "win32":
        pause_and_resume(model, source, cluster.supervisor, first.id)
    state = ask_state(cluster.config, first.id)
    watch(model, source, lambda: model.node(first.id).term >= state["term"])
    assert model.node(first.id).pid == state["pid"]


@pytest.mark.thorough
def test_who_joined_elsewhere_is_watched_and_who_is_removed_is_marked(
    make_cluster: MakeCluster, sources: list[LiveSource]
) -> None:
    """The source is configured with two of the three members, and learns of the third from their events."""
    cluster = make_cluster(3)
    source, model = LiveSource(cluster.config.nodes[:2]), Model([1, 2])
    sources.append(source)
    source.start()
    watch(model, source, lambda: model.ids == (1, 2, 3) and model.is_running(3))
    with closing(LeaderClient(list(cluster.config.addresses().values()))) as calls:
        transfer_leadership(calls, 1)
        watch(model, source, lambda: model.leader is not None and model.leader.id == 1)
        remove_server(calls, 3, timeout_s=20)
    watch(model, source, lambda: model.node_state(3) == "outside")


def pause_and_resume(model: Model, source: LiveSource, supervisor: Supervisor, id: int) -> None:
    """Check that a paused node is shown as paused rather than killed, and that its timeline has a paused span."""
    supervisor.pause(id)
    watch(model, source, lambda: model.node_state(id) == "paused")
    supervisor.resume(id)
    watch(model, source, lambda: model.is_running(id))
    assert any(span.paused for span in model.timelines[id].spans)
