"""Tests of how `LiveClusterEventSource` handles a node's responses, rejections and shutdown."""

import json
import os
import socket
import subprocess
import sys
import time
import xmlrpc.client
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Protocol

import pytest

from glassraft.config import NodeAddress
from glassraft.events import Event
from glassraft.events.reader import read_events_after_seq
from glassraft.gui.event_sources import live_cluster
from glassraft.gui.event_sources.live_cluster import LiveClusterEventSource
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.rpc import sockets
from glassraft.rpc.server import RpcServer
from glassraft.rpc.xmlrpc_faults import Fault
from tests.gui.conftest import OpenWindow
from tests.gui.drivers import panel_texts
from tests.gui.event_streams import EventScript
from tests.support.live_cluster import eventually

TIMEOUT_S = 20.0

EventsHandler = Callable[[int], list[Event]]


class LiveSourceHarness:
    """A `LiveClusterEventSource` and a model, connected to a fake node n1 that serves the events supplied by the
    test."""

    def __init__(self, handler: EventsHandler, log: Path | None) -> None:
        def events(since: int) -> dict[str, Any]:
            found = handler(since)
            return {"events": json.dumps(found), "next": found[-1]["seq"] if found else since}

        self.server = RpcServer("127.0.0.1", 0, name="n1")
        self.server.register_function(events, "Events")
        self.server.start()
        nodes = [NodeAddress(1, "127.0.0.1", self.server.port)]
        self.source, self.model = LiveClusterEventSource(nodes, lambda id: log), ClusterModel([1])
        self.source.start()

    def poll_until(self, condition: Callable[[ClusterModel], object]) -> None:
        """Feed the source's items to the model, as a window does, until the condition is true."""
        deadline = time.monotonic() + TIMEOUT_S
        while not condition(self.model):
            assert time.monotonic() < deadline, [each.text for each in self.model.sentences]
            self.model.enqueue_event_source_items(self.source.take_pending_updates())
            self.model.advance_to_wall_time(time.time())
            time.sleep(0.01)

    def stop(self) -> None:
        self.source.stop()
        self.server.stop(0.0)


class MakeHarness(Protocol):
    """A factory for harnesses, which are stopped after the test."""

    def __call__(self, handler: EventsHandler, log: Path | None = None) -> LiveSourceHarness: ...


@pytest.fixture
def make_harness() -> Iterator[MakeHarness]:
    with ExitStack() as stack:

        def make(handler: EventsHandler, log: Path | None = None) -> LiveSourceHarness:
            harness = LiveSourceHarness(handler, log)
            stack.callback(harness.stop)
            return harness

        yield make


def test_unauthorised_rejection_is_reported_with_reason(make_harness: MakeHarness) -> None:
    def reject(since: int) -> list[Event]:
        raise Fault.named("unauthorised", "apps may not call Events: that takes the right watch")

    harness = make_harness(reject)
    harness.poll_until(lambda model: model.sentences)
    [sentence] = harness.model.sentences
    assert sentence.text == "does not provide its events: apps may not call Events: that takes the right watch"
    assert harness.model.node_availability(1) == "unknown"


def test_node_that_starts_and_stops_between_two_polls_is_shown(make_harness: MakeHarness, tmp_path: Path) -> None:
    script, log = EventScript(time.time(), [1]), tmp_path / "node-1.jsonl"
    script.start(1)
    pid = exited_pid()
    served = [{**event, "pid": pid} for event in script.events]
    log.write_text("".join(json.dumps(event) + "\n" for event in served))
    harness = make_harness(lambda since: served[since:], log)
    harness.poll_until(lambda model: model.is_node_running(1))
    harness.server.stop(0.0)
    harness.poll_until(lambda model: not model.is_node_running(1))
    last = {"node": 1, "term": 0, "ts": time.time(), "clock": 1000, "seq": served[-1]["seq"] + 1}
    with log.open("a") as file:
        print(json.dumps({**last, "event": "stop", "reason": "an exception"}), file=file)
    harness.poll_until(lambda model: any("an exception" in each.text for each in model.sentences))


def test_transient_busy_rejection_is_not_reported(make_harness: MakeHarness) -> None:
    calls = []

    def reject(since: int) -> list[Event]:
        calls.append(since)
        raise Fault.named("busy", "too many calls wait")

    harness = make_harness(reject)
    harness.poll_until(lambda model: len(calls) > 3)
    assert not harness.model.sentences


def test_node_is_not_marked_paused_if_window_was_suspended(
    make_harness: MakeHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After Ctrl-Z and `fg`, the response timeout has long expired through no fault of the node."""
    calls, clock_jump_s, true_clock = [], [0.0], live_cluster.wall_clock

    def handler(since: int) -> list[Event]:
        calls.append(since)
        if len(calls) == 1:
            clock_jump_s[0] = 5.0
            time.sleep(0.1)
        return []

    monkeypatch.setattr(live_cluster, "RESPONSE_TIMEOUT_S", 0.05)
    monkeypatch.setattr(live_cluster, "wall_clock", lambda: true_clock() + clock_jump_s[0])
    source = make_harness(handler).source
    eventually(lambda: len(calls) > 1)
    assert "silent" not in [getattr(item, "state", "") for item in source.take_pending_updates()][:1]


@pytest.fixture
def first_poll(monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[LiveClusterEventSource, socket.socket]]:
    """Yield a source and the node's end of its connection, where the first byte of a response has already been sent."""
    near, far = socket.socketpair()
    far.sendall(b"H")
    with near, far, socket.create_server(("127.0.0.1", 0)) as paused_node:
        unused, connect = [near], sockets.connect
        monkeypatch.setattr(sockets, "connect", lambda *args: unused.pop() if unused else connect(*args))
        monkeypatch.setattr(sockets, "is_readable", lambda sock: False)  # The early byte would look like a closure.
        monkeypatch.setattr(live_cluster, "RESPONSE_TIMEOUT_S", 0.05)
        source = LiveClusterEventSource([NodeAddress(1, *paused_node.getsockname())])
        yield source, far
        source.stop()


def test_response_that_arrives_slowly_is_not_abandoned(
    first_poll: tuple[LiveClusterEventSource, socket.socket],
) -> None:
    source, node = first_poll
    body = xmlrpc.client.dumps(({"events": "[]", "next": 0},), methodresponse=True).encode()
    source.start()
    for part in (b"TTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(body), body[:50], body[50:]):
        time.sleep(2 * live_cluster.RESPONSE_TIMEOUT_S)
        node.sendall(part)
    assert eventually(source.take_pending_updates)[0].state == "running"


def test_node_that_is_paused_during_a_response_is_noticed(
    first_poll: tuple[LiveClusterEventSource, socket.socket], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(live_cluster, "STALLED_RESPONSE_TIMEOUT_S", 0.5)
    source, _ = first_poll
    source.start()
    assert eventually(source.take_pending_updates)[0].state == "silent"


@pytest.mark.sampled(2)
@pytest.mark.parametrize("state", ["running", "silent"])
def test_time_to_connect_to_a_distant_node_does_not_affect_its_state(
    state: str, make_harness: MakeHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    connect = sockets.connect
    with socket.create_server(("127.0.0.1", 0)) as paused_node:

        def connect_slowly(host: str, port: int, timeout_s: float) -> socket.socket:
            time.sleep(live_cluster.RESPONSE_TIMEOUT_S)
            return connect(host, port if state == "running" else paused_node.getsockname()[1], timeout_s)

        monkeypatch.setattr(sockets, "connect", connect_slowly)
        source = make_harness(lambda since: []).source
        assert eventually(source.take_pending_updates)[0].state == state


def test_malformed_events_are_reported_and_polling_continues(make_harness: MakeHarness) -> None:
    calls = []

    def handler(since: int) -> list[Event]:
        calls.append(since)
        return [{"seq": 1}]

    harness = make_harness(handler)
    harness.poll_until(lambda model: model.sentences and len(calls) > 2)
    assert harness.model.sentences[0].text.startswith("does not provide its events: their format is unknown")


def test_stats_polling_continues_after_malformed_response(
    make_harness: MakeHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls = []

    def stats(stale: bool) -> dict[str, Any]:
        calls.append(stale)
        return {}

    monkeypatch.setattr(live_cluster, "JOB_QUEUE_POLL_INTERVAL_S", 0.01)
    harness = make_harness(lambda since: [])
    harness.server.register_function(stats, "Stats")
    harness.poll_until(lambda model: len(calls) > 2)


def exited_pid() -> int:
    """Return the PID of a process that has exited."""
    process = subprocess.Popen([sys.executable, "-c", ""])
    process.wait()
    return process.pid


@pytest.mark.sampled(2)
@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no signal 0")
@pytest.mark.parametrize("stops", [True, False])
def test_stop_event_written_after_port_closes_distinguishes_stop_from_kill(
    stops: bool, make_harness: MakeHarness, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    reads = []

    def record_read(log: Path, seq: int) -> list[Event]:
        reads.append(seq)
        return read_events_after_seq(log, seq)

    monkeypatch.setattr(live_cluster, "read_events_after_seq", record_read)
    monkeypatch.setattr(live_cluster, "NODE_SHUTDOWN_TIMEOUT_S", TIMEOUT_S)
    script, log = EventScript(time.time(), [1]), tmp_path / "node-1.jsonl"
    script.start(1)
    pid = os.getpid() if stops else exited_pid()
    for event in script.events:
        event["pid"] = pid
    log.write_text("".join(json.dumps(event) + "\n" for event in script.events))
    harness = make_harness(lambda since: script.events[since:], log)
    harness.poll_until(lambda model: model.is_node_running(1))
    harness.server.stop(0.0)
    if stops:
        harness.poll_until(lambda model: len(reads) > 3)
        assert harness.model.node_availability(1) not in ("stopped", "killed")
        with log.open("a") as file:
            file.write(json.dumps(script.write(1, "stop", reason="stopped by SIGINT")) + "\n")
    # A connection that is opened just as the port closes can fail without being refused. The next one is refused.
    harness.poll_until(lambda model: model.node_availability(1) in ("stopped", "killed"))
    seen = "stopped" if stops else "killed"
    assert harness.model.node_availability(1) == seen
    assert [mark.kind for mark in harness.model.timelines[1].markers] == [seen]


def test_window_resets_when_cluster_id_changes(open_window: OpenWindow) -> None:
    """`cluster.py --fresh` creates a new cluster at the same addresses."""
    old, new = EventScript(time.time() - 5, [1, 2, 3]), EventScript(time.time(), [1])
    for script, cluster_id, jobs in ((old, "old", 7), (new, "new", 2)):
        script.start(1)
        next(event for event in script.events if event["event"] == "state")["cluster_id"] = cluster_id
        script.elect(1)
        script.append(1, jobs)
        script.commit(1, jobs + 1, 0)
        script.apply(1, 1, jobs + 1, *((f"{cluster_id}{number}", "", "ready") for number in range(jobs)))
    old.reset_timer(1)  # the old cluster has more events than the new one
    running = [old]

    def events(since: int) -> dict[str, Any]:
        found = running[0].events[since if since <= len(running[0].events) else 0 :]
        return {"events": json.dumps(found), "next": len(running[0].events)}

    server = RpcServer("127.0.0.1", 0, name="n1")
    server.register_function(events, "Events")
    server.start()
    try:
        driver = open_window(LiveClusterEventSource([NodeAddress(1, "127.0.0.1", server.port)]), [1])
        window = driver.window
        driver.wait_until(lambda: window.model.metrics.submitted == 7)
        driver.press("1", "Right")
        running[0] = new
        driver.wait_until(lambda: window.model.metrics.submitted == 2)
        assert (window.model.commit_index, window.model.node_ids, window.view.selected) == (3, (1,), None)
        assert window.model.start_time == new.start_time
        assert set(window.model.metrics.jobs) == {"new0", "new1"}
        driver.wait_until(lambda: "a different cluster now runs at these addresses" in panel_texts(driver, "cluster"))
    finally:
        server.stop(0.0)


def test_window_keeps_updating_after_clock_is_set_back(
    open_window: OpenWindow, monkeypatch: pytest.MonkeyPatch
) -> None:
    script, true_time = EventScript(time.time(), [1]), time.time
    script.start(1)

    def events(since: int) -> dict[str, Any]:
        return {"events": json.dumps(script.events[since:]), "next": len(script.events)}

    server = RpcServer("127.0.0.1", 0, name="n1")
    server.register_function(events, "Events")
    server.start()
    try:
        driver = open_window(LiveClusterEventSource([NodeAddress(1, "127.0.0.1", server.port)]), [1])
        model = driver.window.model
        driver.wait_until(lambda: model.is_node_running(1))
        monkeypatch.setattr(time, "time", lambda: true_time() - 600)
        script.start_time, seen = time.time(), model.now
        script.set_term(1, 7)
        driver.wait_until(lambda: model.node(1).term == 7 and model.now > seen + 0.5)
    finally:
        server.stop(0.0)


def test_node_that_reopens_its_port_for_a_repair_is_not_reported_as_killed(
    make_harness: MakeHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(live_cluster, "REPAIR_RESTART_GRACE_S", 3600.0)
    errors: list[Exception] = []
    classify = live_cluster._classify_connection_error
    monkeypatch.setattr(
        live_cluster, "_classify_connection_error", lambda error: errors.append(error) or classify(error)
    )
    script = EventScript(time.time(), [1])
    script.start(1)
    script.write(1, "damage", file="raft", text="entry 3 is damaged")
    harness = make_harness(lambda since: script.events[since:])
    harness.poll_until(lambda model: model.node(1).repair)
    harness.server.stop(0.0)
    eventually(lambda: len(errors) > 2)
    assert "refusing" not in [getattr(item, "state", "") for item in harness.source.take_pending_updates()]
