"""Tests of low-rate polling: when it starts and stops, and that fast scans yield the same state as full parsing."""

import json
import os
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import groupby
from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest

from glassraft import JobQueue
from glassraft.events import Event, EventWriter, decode_event, list_node_ids, read_node
from glassraft.events.records import EventRecord
from glassraft.gui.event_sources import adaptive_poll_rate
from glassraft.gui.event_sources.adaptive_poll_rate import (
    BUSY_CLUSTER_EVENT_BYTES_PER_S,
    FULL_RATE_POLLING_DURATION_S,
    PollPolicy,
    has_too_few_cpus,
)
from glassraft.gui.event_sources.live_cluster import LiveClusterEventSource
from glassraft.gui.event_sources.routine_batches import RoutineBatch, are_routine, make_routine_batch
from glassraft.gui.model import event_history
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.event_history import EventHistory
from glassraft.gui.playback.playback import Playback
from glassraft.gui.scene.history.playback_controls import SLOW_POLLING_NOTICE
from glassraft.simulation.scenario import Scenario, run_transcript, split_by_cluster
from glassraft.simulation.single_run import simulate
from glassraft.simulation.world import event_recording
from glassraft.supervisor import fetch_node_status
from tests.conftest import MakeCluster
from tests.gui.conftest import OpenWindow
from tests.gui.drivers import panel_texts
from tests.gui.event_streams import make_batch

pytestmark = pytest.mark.thorough

IDS = (1, 2, 3)


def read_event_lines(directory: Path, node: int) -> list[str]:
    return (directory / f"node-{node}.jsonl").read_text().splitlines()


def to_json_array(lines: list[str]) -> str:
    return f"[{','.join(lines)}]"


def scan_lines(lines: list[str], until: float = float("inf")) -> RoutineBatch | None:
    """Scan the lines as a poller does. Return None unless they are all routine events."""
    text = to_json_array(lines)
    events = list(map(decode_event, json.loads(text)))
    return make_routine_batch(text, events, until) if are_routine(events, len(lines)) else None


def node_snapshot(model: ClusterModel, id: int) -> object:
    node = model.node(id)
    return node.whole(), node.last_seq, node.timer_started


# Fast scanning


@pytest.mark.lengthy
@pytest.mark.parametrize("seed", [0, 1, 3, 315])  # 315: a proposal in the last round of an iteration
def test_fast_scan_yields_same_state_as_full_parsing(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Split runs with faults into random batches. Skipped events must cause no false or unchecked invariant."""
    with_many_states = lambda *args, **kwargs: EventWriter(*args, **kwargs | {"ring": 30})  # noqa: E731
    monkeypatch.setattr(event_recording, "EventWriter", with_many_states)
    simulate(seed, record=tmp_path)
    random, scanned_count = Random(seed), 0
    for id in list_node_ids(tmp_path):
        lines, full_model, scanned_model = read_event_lines(tmp_path, id), ClusterModel([id]), ClusterModel([id])
        has_started = True
        while lines:
            count = random.choice((1, 3, 10, 40))
            batch, lines = lines[:count], lines[count:]
            events, routine = [json.loads(line) for line in batch], scan_lines(batch)
            routine = None if has_started else routine  # events after a start are always parsed in full
            has_started = events[-1]["event"] == "start"
            for event in events:
                full_model._apply_new_item(event["ts"], decode_event(event), animate=True)
            for item in [routine] if routine else map(decode_event, events):
                scanned_model._apply_new_item(events[-1]["ts"], item, animate=True)
            scanned_count += len(batch) if routine else 0
            assert node_snapshot(scanned_model, id) == node_snapshot(full_model, id), batch
        assert scanned_model.invariants is not None
        assert (scanned_model.invariants.broken, scanned_model.invariants.unchecked) == ([], 0)
        assert not any("earlier term" in each.text for each in scanned_model.sentences) or any(
            "earlier term" in each.text for each in full_model.sentences
        )
    assert scanned_count > 200


@pytest.fixture(scope="module")
def busy_run(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a directory with the event files of three nodes that commit 120 jobs, some of them in batches."""
    directory = tmp_path_factory.mktemp("busy")
    jobs = "".join(f"propose n1 {' '.join(f'j{n}x{m}' for m in range(1 + n % 3))}\n" for n in range(60))
    run_transcript(split_by_cluster(f"cluster 3\ntimeout n1\n{jobs}heartbeat n1\n")[0], Scenario(record=directory))
    return directory


def replay_run(directory: Path, *, low_rate: bool, every_s: float = 1.0) -> Playback:
    """Feed the whole run to a model in batches of `every_s` seconds, and return its playback."""
    history = EventHistory()
    model = ClusterModel(IDS, history)
    end = 0.0
    for id in IDS:
        for _, group in groupby(read_event_lines(directory, id), lambda line: json.loads(line)["ts"] // every_s):
            lines = list(group)
            events = [json.loads(line) for line in lines]
            end = max(end, events[-1]["ts"])
            model.enqueue_event_source_items(
                [(low_rate and scan_lines(lines)) or make_batch(id, events, events[-1]["ts"], caught_up=False)]
            )
    start = next(read_node(directory, 1))["ts"] // every_s * every_s
    for step in range(-2, round((end - start) / every_s) + 3):
        model.advance_to_wall_time(start + step * every_s + 0.18, budget_s=10)
    return Playback(model, history, live=True)


def test_fast_scan_counts_and_narrates_all_jobs(busy_run: Path) -> None:
    model = replay_run(busy_run, low_rate=True).present
    assert model.metrics.submitted == replay_run(busy_run, low_rate=False).present.metrics.submitted == 120
    assert model.metrics.job_counts_by_state() == {"ready": 120}
    assert model.metrics.median_commit_latency_ms() is not None
    runs = [each.text.partition(": ")[2] for each in model.sentences if each.text.startswith("applies ")]
    assert sum(1 if each.startswith("job ") else int(each.split()[0]) for each in runs) == 120
    assert not [each.text for each in model.sentences if "cannot commit" in each.text]


@pytest.mark.parametrize("piece", [event_history.HISTORY_RECORDS_PER_CHUNK, 16])
def test_seek_into_scanned_events_restores_exact_state(
    piece: int, busy_run: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(event_history, "HISTORY_RECORDS_PER_CHUNK", piece)
    scanned, parsed = replay_run(busy_run, low_rate=True), replay_run(busy_run, low_rate=False)
    assert scanned.present.version < parsed.present.version / 2, "less was read"
    timestamps = [event["ts"] for event in read_node(busy_run, 2) if event["event"] == "append"]
    for timestamp in Random(1).sample(timestamps, 12):
        for playback in (scanned, parsed):
            playback.seek(timestamp + 0.001)
        assert [node_snapshot(scanned.model, id) for id in IDS] == [node_snapshot(parsed.model, id) for id in IDS]
    everything = timestamps[0], timestamps[-1], 100_000
    assert [timed_item.item for timed_item in scanned.history_items_between(*everything)] == [
        timed_item.item for timed_item in parsed.history_items_between(*everything)
    ]


def test_scan_stops_at_given_timestamp(busy_run: Path) -> None:
    lines = read_event_lines(busy_run, 1)[-50:]
    events: list[Event] = [json.loads(line) for line in lines]
    part = scan_lines(lines, until=events[29]["ts"])
    assert part is not None
    assert json.loads(part.text)[: part.count] == events[:30]
    assert (part.count, part.seq, part.first_ts, part.last_ts) == (
        30,
        events[29]["seq"],
        events[0]["ts"],
        events[29]["ts"],
    )
    assert scan_lines(lines, until=events[0]["ts"] - 1) is None
    assert scan_lines([]) is None


def test_only_normal_replication_events_are_routine(tmp_path: Path) -> None:
    script = "cluster 3\ntimeout n1\ncut n3\npropose n1 a\nheal\ntimeout n2\npropose n2 b\n"
    run_transcript(split_by_cluster(script)[0], Scenario(record=tmp_path))
    non_routine_counts: Counter[str] = Counter()
    for id in IDS:
        for line in read_event_lines(tmp_path, id):
            event = json.loads(line)
            is_non_routine = (
                event["event"]
                not in ("send", "receive", "append", "commit", "apply", "progress", "timer", "state", "lost")
                or (event["event"] in ("send", "receive") and event["kind"].startswith("RequestVote"))
                or (event["event"] == "send" and event.get("success") is False)
                or (event["event"] == "append" and any(row[2] != "command" for row in event["entries"]))
            )
            assert (scan_lines([line]) is None) == is_non_routine, line
            non_routine_counts[event["event"]] += is_non_routine
    assert all(non_routine_counts[name] for name in ("role", "vote", "send", "append", "links"))


@pytest.mark.parametrize(("outcome", "expected"), [("ok", True), ("key_held", True), ("no_quorum", False)])
def test_response_is_routine_only_if_client_was_served(outcome: str, expected: bool) -> None:
    line = '{"ts":1.0,"mono":1.0,"clock":1,"node":1,"seq":1,"event":"answer","term":1,"method":"Submit","ms":1.5,'
    assert (scan_lines([f'{line}"outcome":"{outcome}"}}']) is not None) == expected


def test_batch_with_gap_is_not_routine(busy_run: Path) -> None:
    events = list(read_node(busy_run, 1))[-20:]
    events = list(map(decode_event, events))
    assert are_routine(events, 20)
    assert not are_routine(events, 21)


# Polling policy


class FakeClock:
    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.now, self.offset_s = 1000.0, 0.0
        monkeypatch.setattr(adaptive_poll_rate, "wall_clock", lambda: self.now)
        monkeypatch.setattr(adaptive_poll_rate, "time", SimpleNamespace(time=lambda: self.now + self.offset_s))

    def is_low_rate_after(self, seconds: float, policy: PollPolicy, bytes_per_s: float) -> bool:
        """Advance time while the nodes write `bytes_per_s` in total. Return True if polling is at the low rate."""
        for _ in range(round(seconds * 4)):
            self.now += 0.25
            for id in IDS:
                policy.record_event_bytes(id, round(bytes_per_s / 12))
        return policy.align_timestamp_if_polling_slowly(self.now) is not None


def test_low_rate_requires_busy_cluster_and_idle_user(monkeypatch: pytest.MonkeyPatch) -> None:
    clock, busy, quiet = FakeClock(monkeypatch), 2 * BUSY_CLUSTER_EVENT_BYTES_PER_S, BUSY_CLUSTER_EVENT_BYTES_PER_S / 2
    policy = PollPolicy(allow_low_rate=True)
    assert not clock.is_low_rate_after(2 * FULL_RATE_POLLING_DURATION_S, policy, quiet)
    assert clock.is_low_rate_after(2, policy, busy)
    assert policy.align_timestamp_if_polling_slowly(1022.7) == 1022.0
    policy.request_full_rate_polling()
    assert not clock.is_low_rate_after(FULL_RATE_POLLING_DURATION_S - 1, policy, busy)
    assert clock.is_low_rate_after(2, policy, busy)
    assert not clock.is_low_rate_after(2, policy, quiet)
    assert not clock.is_low_rate_after(3, policy, busy), "it does not flicker"
    assert clock.is_low_rate_after(FULL_RATE_POLLING_DURATION_S, policy, busy)
    clock.offset_s = -600.0
    assert not clock.is_low_rate_after(1, policy, busy)
    assert not clock.is_low_rate_after(2 * FULL_RATE_POLLING_DURATION_S, PollPolicy(allow_low_rate=False), busy)


def test_full_rate_request_wakes_sleeping_poller(monkeypatch: pytest.MonkeyPatch) -> None:
    clock, policy = FakeClock(monkeypatch), PollPolicy(allow_low_rate=True)
    assert clock.is_low_rate_after(2 * FULL_RATE_POLLING_DURATION_S, policy, 2 * BUSY_CLUSTER_EVENT_BYTES_PER_S)
    policy.sleep(0.001)
    sleeper = threading.Thread(target=policy.sleep, args=(3600,), daemon=True)
    sleeper.start()
    sleeper.join(0.05)
    assert sleeper.is_alive()
    policy.request_full_rate_polling()
    sleeper.join(30)
    assert not sleeper.is_alive()


@pytest.mark.parametrize(
    ("processors", "hosts", "is_so"),
    [
        (2, ["127.0.0.1", "localhost", "::1"], True),
        (4, ["127.0.0.1"] * 3, True),
        (5, ["127.0.0.1"] * 3, False),
        (2, ["127.0.0.1", "127.0.0.1", "10.0.0.3"], False),
        (2, ["queue.example"], False),
    ],
)
def test_cpus_are_too_few_only_if_shared_with_local_nodes(
    processors: int, hosts: list[str], is_so: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "process_cpu_count", lambda: processors)
    assert has_too_few_cpus(hosts) == is_so


@contextmanager
def submitting_continuously(queue: JobQueue) -> Iterator[None]:
    """Submit jobs from a background thread, whose last call returns before the block ends."""
    stop = threading.Event()

    def submit() -> None:
        while not stop.wait(0.002):
            queue.submit("busy")

    thread = threading.Thread(target=submit)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


@pytest.mark.lengthy
def test_low_rate_on_real_cluster_ends_on_user_input_or_leader_kill(
    make_cluster: MakeCluster, open_window: OpenWindow, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(adaptive_poll_rate, "BUSY_CLUSTER_EVENT_BYTES_PER_S", 1)
    monkeypatch.setattr(adaptive_poll_rate, "FULL_RATE_POLLING_DURATION_S", 1.5)
    cluster = make_cluster(3)
    source = LiveClusterEventSource(cluster.config.nodes, cluster.config.log_file)
    source.poll_policy.allow_low_rate = True  # regardless of the number of CPUs
    driver = open_window(source, list(IDS))
    model = driver.window.model

    def is_low_rate() -> bool:
        return SLOW_POLLING_NOTICE in panel_texts(driver, "time")

    with JobQueue(cluster.config.path) as queue, submitting_continuously(queue):
        driver.wait_until(is_low_rate, 60)
        since, committed = model.now, model.commit_index
        driver.wait_until(lambda: is_low_rate() and model.commit_index > committed + 20 and model.now > since + 1, 60)
        until = model.now
        driver.screen.move_pointer("cluster", 300, 200)
        driver.wait_until(lambda: not is_low_rate() and bool(model.traffic.animations))
        kinds = {
            timed_item.item.event
            for timed_item in driver.window.playback.history_items_between(since, until, 10_000)
            if isinstance(timed_item.item, EventRecord)
        }
        assert kinds >= {"send", "receive", "append", "commit", "apply"}
        driver.wait_until(is_low_rate, 60)
        assert model.leader is not None
        killed = model.leader.id
        cluster.supervisor.kill(killed)
        driver.wait_until(lambda: model.leader is not None and model.leader.id != killed, 60)
        term = model.leader.term
        # Each node is polled separately, so the vote can arrive after the news of the leader.
        driver.wait_until(
            lambda: any(each.text.startswith("votes for") and each.term == term for each in model.sentences), 60
        )
    driver.wait_until(
        lambda: (
            model.metrics.submitted
            and model.commit_index == fetch_node_status(cluster.config, model.leader.id)["commit_index"]
        ),
        60,
    )
    assert model.invariants is not None
    assert (model.invariants.broken, model.invariants.unchecked) == ([], 0)
