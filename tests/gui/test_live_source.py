"""Tests of how `LiveSource` handles a node's responses, rejections and shutdown."""

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Protocol

import pytest

from glassraft.config import NodeAddress
from glassraft.events import Event
from glassraft.events.reader import read_events_after
from glassraft.gui.event_sources import live
from glassraft.gui.event_sources.live import LiveSource
from glassraft.gui.state.model import Model
from glassraft.rpc.faults import Fault
from glassraft.rpc.server import RpcServer
from tests.gui.conftest import OpenWindow, shown
from tests.gui.event_streams import Script
from tests.support.live_cluster import eventually

PATIENCE_S = 20.0

Answer = Callable[[int], list[Event]]


class Watched:
    """A `LiveSource` and a model, connected to a fake node n1 that serves the events supplied by the test."""

    def __init__(self, answer: Answer, log: Path | None) -> None:
        def events(since: int) -> dict[str, Any]:
            found = answer(since)
            return {"events": json.dumps(found), "next": found[-1]["seq"] if found else since}

        self.server = RpcServer("127.0.0.1", 0, name="n1")
        self.server.register_function(events, "Events")
        self.server.start()
        nodes = [NodeAddress(1, "127.0.0.1", self.server.port)]
        self.source, self.model = LiveSource(nodes, lambda id: log), Model([1])
        self.source.start()

    def until(self, is_so: Callable[[Model], object]) -> None:
        """Feed the source's items to the model, as a window does, until the condition is true."""
        deadline = time.monotonic() + PATIENCE_S
        while not is_so(self.model):
            assert time.monotonic() < deadline, [each.text for each in self.model.sentences]
            self.model.enqueue(self.source.drain())
            self.model.advance(time.time())
            time.sleep(0.01)

    def stop(self) -> None:
        self.source.stop()
        self.server.stop(0.0)


class Watch(Protocol):
    """A factory for harnesses, which are stopped after the test."""

    def __call__(self, answer: Answer, log: Path | None = None) -> Watched: ...


@pytest.fixture
def watch() -> Iterator[Watch]:
    with ExitStack() as stack:

        def make(answer: Answer, log: Path | None = None) -> Watched:
            watched = Watched(answer, log)
            stack.callback(watched.stop)
            return watched

        yield make


def test_the_window_says_why_a_node_tells_it_nothing(watch: Watch) -> None:
    def refuse(since: int) -> list[Event]:
        raise Fault.named("unauthorised", "apps may not call Events: that takes the right watch")

    watched = watch(refuse)
    watched.until(lambda model: model.sentences)
    [said] = watched.model.sentences
    assert said.text == "tells nothing: apps may not call Events: that takes the right watch"
    assert watched.model.node_state(1) == "unknown"


def test_what_is_over_in_a_moment_is_not_told(watch: Watch) -> None:
    asked = []

    def refuse(since: int) -> list[Event]:
        asked.append(since)
        raise Fault.named("busy", "too many calls wait")

    watched = watch(refuse)
    watched.until(lambda model: len(asked) > 3)
    assert not watched.model.sentences


def test_a_window_that_stood_still_itself_takes_no_node_for_paused(
    watch: Watch, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After Ctrl-Z and `fg`, the response timeout has long expired through no fault of the node."""
    asked, lost_s, true_clock = [], [0.0], live.wall_clock

    def answer(since: int) -> list[Event]:
        asked.append(since)
        if len(asked) == 1:
            lost_s[0] = 5.0
            time.sleep(0.1)
        return []

    monkeypatch.setattr(live, "RESPONSE_TIMEOUT_S", 0.05)
    monkeypatch.setattr(live, "wall_clock", lambda: true_clock() + lost_s[0])
    source = watch(answer).source
    eventually(lambda: len(asked) > 1)
    assert "silent" not in [getattr(item, "state", "") for item in source.drain()][:1]


def test_a_node_whose_events_cannot_be_read_is_asked_again_and_told_of(watch: Watch) -> None:
    asked = []

    def answer(since: int) -> list[Event]:
        asked.append(since)
        return [{"seq": 1}]

    watched = watch(answer)
    watched.until(lambda model: model.sentences and len(asked) > 2)
    assert watched.model.sentences[0].text.startswith("tells nothing: its events cannot be read")


def test_the_queue_is_asked_about_again_though_an_answer_cannot_be_read(
    watch: Watch, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked = []

    def stats(stale: bool) -> dict[str, Any]:
        asked.append(stale)
        return {}

    monkeypatch.setattr(live, "OVERVIEW_INTERVAL_S", 0.01)
    watched = watch(lambda since: [])
    watched.server.register_function(stats, "Stats")
    watched.until(lambda model: len(asked) > 2)


def ended_process() -> int:
    """Return the PID of a process that has exited."""
    process = subprocess.Popen([sys.executable, "-c", ""])
    process.wait()
    return process.pid


@pytest.mark.skipif(sys.platform == "win32", reason="there it is not asked whether a process runs")
@pytest.mark.parametrize("stops", [True, False])
def test_a_node_that_stops_was_not_killed_though_it_says_so_after_it_has_ceased_to_listen(
    stops: bool, watch: Watch, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    looks = []

    def look(log: Path, seq: int) -> list[Event]:
        looks.append(seq)
        return read_events_after(log, seq)

    monkeypatch.setattr(live, "read_events_after", look)
    monkeypatch.setattr(live, "NODE_SHUTDOWN_TIMEOUT_S", PATIENCE_S)
    script, log = Script(time.time(), [1]), tmp_path / "node-1.jsonl"
    script.start(1)
    pid = os.getpid() if stops else ended_process()
    for event in script.events:
        event["pid"] = pid
    log.write_text("".join(json.dumps(event) + "\n" for event in script.events))
    watched = watch(lambda since: script.events[since:], log)
    watched.until(lambda model: model.is_running(1))
    watched.server.stop(0.0)
    if stops:
        watched.until(lambda model: len(looks) > 3)
        assert watched.model.is_running(1)
        with log.open("a") as file:
            file.write(json.dumps(script.write(1, "stop", reason="stopped by SIGINT")) + "\n")
    watched.until(lambda model: not model.is_running(1))
    seen = "stopped" if stops else "killed"
    assert watched.model.node_state(1) == seen
    assert [mark.kind for mark in watched.model.timelines[1].markers] == [seen]


def test_a_window_begins_anew_with_another_cluster(open_window: OpenWindow) -> None:
    """`cluster.py --fresh` creates a new cluster at the same addresses."""
    old, new = Script(time.time() - 5, [1, 2, 3]), Script(time.time(), [1])
    for script, cluster_id, jobs in ((old, "old", 7), (new, "new", 2)):
        script.start(1)
        next(event for event in script.events if event["event"] == "state")["cluster_id"] = cluster_id
        script.elect(1)
        script.append(1, jobs)
        script.commit(1, jobs + 1, 0)
        script.apply(1, 1, jobs + 1, *((f"{cluster_id}{at}", "", "ready") for at in range(jobs)))
    old.timer(1)  # the old cluster has more events than the new one
    running = [old]

    def events(since: int) -> dict[str, Any]:
        found = running[0].events[since if since <= len(running[0].events) else 0 :]
        return {"events": json.dumps(found), "next": len(running[0].events)}

    server = RpcServer("127.0.0.1", 0, name="n1")
    server.register_function(events, "Events")
    server.start()
    try:
        person = open_window(LiveSource([NodeAddress(1, "127.0.0.1", server.port)]), [1])
        window = person.window
        person.waits(lambda: window.model.metrics.submitted == 7)
        person.presses("1", "Right")
        running[0] = new
        person.waits(lambda: window.model.metrics.submitted == 2)
        assert (window.model.commit_index, window.model.ids, window.view.selected) == (3, (1,), None)
        assert window.model.start_time == new.zero
        assert set(window.model.metrics.jobs) == {"new0", "new1"}
        person.waits(lambda: "another cluster runs here now" in shown(person, "cluster"))
    finally:
        server.stop(0.0)


def test_a_clock_that_is_set_back_stops_no_picture(open_window: OpenWindow, monkeypatch: pytest.MonkeyPatch) -> None:
    script, true_time = Script(time.time(), [1]), time.time
    script.start(1)

    def events(since: int) -> dict[str, Any]:
        return {"events": json.dumps(script.events[since:]), "next": len(script.events)}

    server = RpcServer("127.0.0.1", 0, name="n1")
    server.register_function(events, "Events")
    server.start()
    try:
        person = open_window(LiveSource([NodeAddress(1, "127.0.0.1", server.port)]), [1])
        model = person.window.model
        person.waits(lambda: model.is_running(1))
        monkeypatch.setattr(time, "time", lambda: true_time() - 600)
        script.zero, seen = time.time(), model.now
        script.term(1, 7)
        person.waits(lambda: model.node(1).term == 7 and model.now > seen + 0.5)
    finally:
        server.stop(0.0)
