"""Tests of low-rate polling: when it starts and stops, and that fast scans yield the same state as full parsing."""

import json
import os
import threading
from collections import Counter
from collections.abc import Iterator
from itertools import groupby
from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest

from glassraft import JobQueue
from glassraft.events import Event, EventWriter, list_node_ids, read_node
from glassraft.gui.event_sources import poll_policy
from glassraft.gui.event_sources.base import EventBatch
from glassraft.gui.event_sources.fast_scan import ScannedBatch, match_routine_events, scan_batch
from glassraft.gui.event_sources.live import LiveSource
from glassraft.gui.event_sources.poll_policy import BUSY_BYTES_PER_S, FULL_RATE_DURATION_S, PollPolicy, has_too_few_cpus
from glassraft.gui.scene.playback_controls import LOW_RATE_NOTICE
from glassraft.gui.state import event_history as tapes
from glassraft.gui.state.event_history import EventHistory
from glassraft.gui.state.model import Model
from glassraft.gui.state.playback import Playback
from glassraft.simulation.run import simulate
from glassraft.simulation.scenario import Scenario, run_transcript, split_by_cluster
from glassraft.simulation.world import recording
from glassraft.supervisor import ask_state
from tests.conftest import MakeCluster
from tests.gui.conftest import OpenWindow, shown

IDS = (1, 2, 3)


def lines_of(folder: Path, node: int) -> list[str]:
    return (folder / f"node-{node}.jsonl").read_text().splitlines()


def as_answer(lines: list[str]) -> str:
    return f"[{','.join(lines)}]"


def skimmed(lines: list[str], until: float = float("inf")) -> ScannedBatch | None:
    """Scan the lines as a poller does. Return None unless they are all routine events."""
    rare = match_routine_events(as_answer(lines), len(lines))
    return None if rare is None else scan_batch(as_answer(lines), rare, until)


def known(model: Model, id: int) -> object:
    node = model.node(id)
    return node.whole(), node.last_seq, node.timer_started


# Fast scanning


@pytest.mark.parametrize("seed", [0, 1, 3, 315])  # 315: a proposal in the last round of an iteration
def test_the_gist_of_routine_folds_to_the_state_that_all_of_it_does(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Split runs with faults into random batches. Skipped events must cause no false or unchecked invariant."""
    with_many_states = lambda *args, **more: EventWriter(*args, **more | {"ring": 30})  # noqa: E731
    monkeypatch.setattr(recording, "EventWriter", with_many_states)
    simulate(seed, record=tmp_path)
    chance, passed_over = Random(seed), 0
    for id in list_node_ids(tmp_path):
        lines, following, glancing = lines_of(tmp_path, id), Model([id]), Model([id])
        has_started = True
        while lines:
            count = chance.choice((1, 3, 10, 40))
            some, lines = lines[:count], lines[count:]
            events, routine = [json.loads(line) for line in some], skimmed(some)
            routine = None if has_started else routine  # events after a start are always parsed in full
            has_started = events[-1]["event"] == "start"
            for event in events:
                following.apply_item(event["ts"], event, animate=True)
            for what in [routine] if routine else events:
                glancing.apply_item(events[-1]["ts"], what, animate=True)
            passed_over += len(some) if routine else 0
            assert known(glancing, id) == known(following, id), some
        assert glancing.invariants is not None
        assert (glancing.invariants.broken, glancing.invariants.unchecked) == ([], 0)
        assert not any("older term" in each.text for each in glancing.sentences) or any(
            "older term" in each.text for each in following.sentences
        )
    assert passed_over > 200


@pytest.fixture(scope="module")
def busy(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a directory with the event files of three nodes that commit 120 jobs, some of them in batches."""
    folder = tmp_path_factory.mktemp("busy")
    jobs = "".join(f"propose n1 {' '.join(f'j{n}x{m}' for m in range(1 + n % 3))}\n" for n in range(60))
    run_transcript(split_by_cluster(f"cluster 3\ntimeout n1\n{jobs}heartbeat n1\n")[0], Scenario(record=folder))
    return folder


def watched(folder: Path, *, glances: bool, every_s: float = 1.0) -> Playback:
    """Feed the whole run to a model in batches of `every_s` seconds, and return its playback."""
    history = EventHistory()
    model = Model(IDS, history)
    end = 0.0
    for id in IDS:
        for _, together in groupby(lines_of(folder, id), lambda line: json.loads(line)["ts"] // every_s):
            lines = list(together)
            events = [json.loads(line) for line in lines]
            end = max(end, events[-1]["ts"])
            model.enqueue([(glances and skimmed(lines)) or EventBatch(id, events, events[-1]["ts"], caught_up=False)])
    begin = next(read_node(folder, 1))["ts"] // every_s * every_s
    for step in range(-2, round((end - begin) / every_s) + 3):
        model.advance(begin + step * every_s + 0.18, budget_s=10)
    return Playback(model, history, live=True)


def test_all_jobs_are_counted_and_told(busy: Path) -> None:
    model = watched(busy, glances=True).present
    assert model.metrics.submitted == watched(busy, glances=False).present.metrics.submitted == 120
    assert model.metrics.job_counts_by_state() == {"ready": 120}
    assert model.metrics.commit_p50_ms() is not None
    runs = [each.text.partition(": ")[2] for each in model.sentences if each.text.startswith("runs ")]
    assert sum(1 if each.startswith("job ") else int(each.split()[0]) for each in runs) == 120
    assert not [each.text for each in model.sentences if "not committed" in each.text]


@pytest.mark.parametrize("piece", [tapes.CHUNK_SIZE, 16])
def test_any_moment_of_what_was_skimmed_is_seen_again_as_it_was(
    piece: int, busy: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tapes, "CHUNK_SIZE", piece)
    glanced, followed = watched(busy, glances=True), watched(busy, glances=False)
    assert glanced.present.version < followed.present.version / 2, "less was read"
    moments = [event["ts"] for event in read_node(busy, 2) if event["event"] == "append"]
    for moment in Random(1).sample(moments, 12):
        for playback in (glanced, followed):
            playback.seek(moment + 0.001)
        assert [known(glanced.model, id) for id in IDS] == [known(followed.model, id) for id in IDS]
    everything = moments[0], moments[-1], 100_000
    assert [thing.item for thing in glanced.items_between(*everything)] == [
        thing.item for thing in followed.items_between(*everything)
    ]


def test_routine_ends_at_the_moment_that_all_nodes_are_seen_at(busy: Path) -> None:
    lines = lines_of(busy, 1)[-50:]
    events: list[Event] = [json.loads(line) for line in lines]
    part = skimmed(lines, until=events[29]["ts"])
    assert part is not None
    assert json.loads(part.text) == events[:30]
    assert (part.count, part.seq, part.first_ts, part.last_ts) == (
        30,
        events[29]["seq"],
        events[0]["ts"],
        events[29]["ts"],
    )
    assert skimmed(lines, until=events[0]["ts"] - 1) is None
    assert skimmed([]) is None


def test_only_the_commits_of_a_leader_that_all_follow_are_routine(tmp_path: Path) -> None:
    script = "cluster 3\ntimeout n1\ncut n3\npropose n1 a\nheal\ntimeout n2\npropose n2 b\n"
    run_transcript(split_by_cluster(script)[0], Scenario(record=tmp_path))
    turns: Counter[str] = Counter()
    for id in IDS:
        for line in lines_of(tmp_path, id):
            event = json.loads(line)
            is_turn = (
                event["event"]
                not in ("send", "receive", "append", "commit", "apply", "progress", "timer", "state", "lost")
                or (event["event"] in ("send", "receive") and event["kind"].startswith("RequestVote"))
                or (event["event"] == "send" and event.get("success") is False)
                or (event["event"] == "append" and any(row[2] != "command" for row in event["entries"]))
            )
            assert (skimmed([line]) is None) == is_turn, line
            turns[event["event"]] += is_turn
    assert all(turns[name] for name in ("role", "vote", "send", "append", "links"))


@pytest.mark.parametrize(("outcome", "is_routine"), [("ok", True), ("key_held", True), ("no_quorum", False)])
def test_clients_who_are_not_served_are_no_routine(outcome: str, is_routine: bool) -> None:
    line = '{"ts":1.0,"mono":1.0,"clock":1,"node":1,"seq":1,"event":"answer","term":1,"method":"Submit","ms":1.5,'
    assert (skimmed([f'{line}"outcome":"{outcome}"}}']) is not None) == is_routine


def test_what_is_spelt_otherwise_or_comes_behind_a_gap_is_no_routine(busy: Path) -> None:
    lines = lines_of(busy, 1)[-20:]
    assert match_routine_events(as_answer(lines), 20) is not None
    assert match_routine_events(as_answer(lines), 21) is None
    assert match_routine_events(json.dumps([json.loads(line) for line in lines]), 20) is None


# Polling policy


class Clock:
    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.now, self.set_by = 1000.0, 0.0
        monkeypatch.setattr(poll_policy, "wall_clock", lambda: self.now)
        monkeypatch.setattr(poll_policy, "time", SimpleNamespace(time=lambda: self.now + self.set_by))

    def passes(self, seconds: float, paid: PollPolicy, bytes_per_s: float) -> bool:
        """Advance time while the nodes write `bytes_per_s` in total. Return True if polling is at the low rate."""
        for _ in range(round(seconds * 4)):
            self.now += 0.25
            for id in IDS:
                paid.record_bytes(id, round(bytes_per_s / 12))
        return paid.low_rate_tick(self.now) is not None


def test_it_glances_only_at_a_busy_cluster_and_when_left_alone(monkeypatch: pytest.MonkeyPatch) -> None:
    clock, busy, calm = Clock(monkeypatch), 2 * BUSY_BYTES_PER_S, BUSY_BYTES_PER_S / 2
    paid = PollPolicy(allow_low_rate=True)
    assert not clock.passes(2 * FULL_RATE_DURATION_S, paid, calm)
    assert clock.passes(2, paid, busy)
    assert paid.low_rate_tick(1022.7) == 1022.0
    paid.request_full_rate()
    assert not clock.passes(FULL_RATE_DURATION_S - 1, paid, busy)
    assert clock.passes(2, paid, busy)
    assert not clock.passes(2, paid, calm)
    assert not clock.passes(3, paid, busy), "it does not flicker"
    assert clock.passes(FULL_RATE_DURATION_S, paid, busy)
    clock.set_by = -600.0
    assert not clock.passes(1, paid, busy)
    assert not clock.passes(2 * FULL_RATE_DURATION_S, PollPolicy(allow_low_rate=False), busy)


def test_who_dozes_between_glances_is_woken_by_a_touch(monkeypatch: pytest.MonkeyPatch) -> None:
    clock, paid = Clock(monkeypatch), PollPolicy(allow_low_rate=True)
    assert clock.passes(2 * FULL_RATE_DURATION_S, paid, 2 * BUSY_BYTES_PER_S)
    paid.sleep(0.001)
    dozer = threading.Thread(target=paid.sleep, args=(3600,), daemon=True)
    dozer.start()
    dozer.join(0.05)
    assert dozer.is_alive()
    paid.request_full_rate()
    dozer.join(30)
    assert not dozer.is_alive()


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
def test_it_glances_only_where_it_takes_processors_from_the_nodes(
    processors: int, hosts: list[str], is_so: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda pid: range(processors), raising=False)
    assert has_too_few_cpus(hosts) == is_so


@pytest.fixture
def submitting() -> Iterator[list[JobQueue]]:
    """Yield a list. A background thread submits jobs continuously to every queue in it."""
    queues: list[JobQueue] = []
    is_over = threading.Event()

    def submit() -> None:
        while not is_over.wait(0.002):
            for queue in list(queues):
                queue.submit("busy")

    thread = threading.Thread(target=submit)
    thread.start()
    yield queues
    is_over.set()
    thread.join()


@pytest.mark.thorough
def test_a_window_glances_at_real_nodes_until_it_is_touched_or_one_is_killed(
    make_cluster: MakeCluster, open_window: OpenWindow, submitting: list[JobQueue], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(poll_policy, "BUSY_BYTES_PER_S", 1)
    monkeypatch.setattr(poll_policy, "FULL_RATE_DURATION_S", 1.5)
    cluster = make_cluster(3)
    source = LiveSource(cluster.config.nodes, cluster.config.log_file)
    source.poll_policy.allow_low_rate = True  # regardless of the number of CPUs
    person = open_window(source, list(IDS))
    model = person.window.model

    def glances() -> bool:
        return LOW_RATE_NOTICE in shown(person, "time")

    with JobQueue(cluster.config.path) as queue:
        submitting.append(queue)
        person.waits(glances, 60)
        since, committed = model.now, model.commit_index
        person.waits(lambda: glances() and model.commit_index > committed + 20 and model.now > since + 1, 60)
        person.points(300, 300)
        person.waits(lambda: not glances() and bool(model.traffic.animations))
        kinds = {
            thing.item["event"]
            for thing in person.window.playback.items_between(since, since + 1, 10_000)
            if isinstance(thing.item, dict)
        }
        assert kinds >= {"send", "receive", "append", "commit", "apply"}
        person.waits(glances, 60)
        assert model.leader is not None
        killed = model.leader.id
        cluster.supervisor.kill(killed)
        person.waits(lambda: model.leader is not None and model.leader.id != killed, 60)
        assert any(each.text.startswith("votes for") and each.term == model.leader.term for each in model.sentences)
        submitting.clear()
        person.waits(
            lambda: (
                model.metrics.submitted
                and model.commit_index == ask_state(cluster.config, model.leader.id)["commit_index"]
            ),
            60,
        )
    assert model.invariants is not None
    assert (model.invariants.broken, model.invariants.unchecked) == ([], 0)
