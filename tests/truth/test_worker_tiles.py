"""Every drawn owner, token and lease is the state machine's: live, in a late window, after a rewind and in a recording.

A random user causes faults, while three workers claim jobs, renew them, stall and report with stale tokens.
"""

import os
from contextlib import ExitStack, closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from random import Random
from typing import NamedTuple

import pytest

from glassraft.gui.drawing.shapes import Rect, Text
from glassraft.gui.model.lease_clock import LeaseClock
from glassraft.gui.model.workers import Workers
from glassraft.gui.narration.worker_text import is_cluster_busy
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.cluster_diagram import cluster_panel
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.ids import format_job_id
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.narration.node_and_job_wording import name_job
from glassraft.raft.messages import Entry
from glassraft.simulation.actors.retrying_client_call import CallOutcome
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.world import World
from tests.support.sampling import mostly_lengthy
from tests.truth.activity import START_TIME, BusyWorld
from tests.truth.recording import Recorder
from tests.truth.simulated_cluster import SimulatedCluster
from tests.truth.state import History, Setting, Truth
from tests.truth.viewings import DURATION_S, Viewing

SEEDS = range(int(os.environ.get("GLASSRAFT_SEEDS", "6")))
QUICK_SEED = 4
SEED_WITH_OUTAGE = 3
LEASE_MS = 4_000
REWINDS = 12
TOLERANCE_MS = 100
"""The error that a bar may have. A pixel of it is about 30 ms."""


class TrueLease(NamedTuple):
    worker: str
    token: int
    until_ms: int
    length_ms: int


class QueueState(NamedTuple):
    """The state machine after an entry."""

    lease_time_ms: int
    leases: dict[str, TrueLease]


class Bar(NamedTuple):
    """A drawn bar, as the lease time that it implies."""

    truth: Truth
    lease_time_ms: float
    is_frozen: bool
    is_renewed: bool


class RenewingWorker:
    """A worker that submits a job if it finds none. It sometimes stalls beyond its lease, and then continues."""

    def __init__(self, world: BusyWorld, name: str) -> None:
        self._world = world
        self._name = name
        self._random = world.random_stream(name)
        self._claim()

    def _claim(self) -> None:
        arguments = commands.check_claim_jobs_command(self._name, ["long"], 1, LEASE_MS)
        self._world.send("Take", arguments, self._on_claimed)

    def _on_claimed(self, outcome: CallOutcome) -> None:
        if outcome.value and outcome.value["jobs"]:
            self._work(outcome.value["jobs"][0], self._random.randint(1, 6))
        else:
            job = {"task": "resize", "queue": "long", "max_attempts": 20, "backoff": {"delays_ms": [0]}}
            self._world.send("Submit", commands.check_submit_jobs_command([job]))
            self._world.call_later(0.5, self._claim)

    def _work(self, claim: list[object], renewals: int, _: CallOutcome | None = None) -> None:
        if renewals:
            arguments = commands.check_extend_leases_command(self._name, [claim], LEASE_MS)
            send = partial(self._world.send, "Extend", arguments, partial(self._work, claim, renewals - 1))
        else:
            arguments = commands.check_complete_jobs_command([[*claim, None]])
            send = partial(self._world.send, "Complete", arguments, lambda outcome: self._claim())
        self._world.call_later(self._random.choices((1.3, 6.0), (6, 1))[0], send)


def make_cluster(world: BusyWorld, recorder: Recorder) -> SimulatedCluster:
    if not world.time.now:  # A late window is the second on its world.
        for name in ("w2", "w3"):
            RenewingWorker(world, name)
    return SimulatedCluster(world, recorder)


class Audit:
    """Reads the leases from the state machine as entries are applied, and compares frames with them."""

    def __init__(self, history: History, patch: pytest.MonkeyPatch) -> None:
        self._history = history
        self._states = {0: QueueState(0, {})}
        self._running: set[int] = set()
        self.bars: list[Bar] = []
        original = World.on_entry_applied

        def on_applied(world: World, node: Node, entry: Entry, outcome: EntryApplyResult) -> None:
            original(world, node, entry, outcome)
            if entry.index not in self._states:
                self._read_queue(node, entry.index, outcome)

        patch.setattr(World, "on_entry_applied", on_applied)

    def _read_queue(self, node: Node, index: int, outcome: EntryApplyResult) -> None:
        rows = node.machine.find_jobs_by_ids([*self._running, *(job for job, _, _ in outcome.transitions)])
        self._running = {number for number, row in rows.items() if row.state == "running"}
        now_ms, earlier = node.machine.job_lease_clock_ms, self._states[index - 1].leases
        leases = {}
        for row in map(rows.__getitem__, self._running):
            lease = TrueLease(row.worker, row.token, row.lease_until_ms, row.lease_until_ms - now_ms)
            job = format_job_id(row.id)
            leases[job] = earlier[job] if earlier.get(job, ())[:3] == lease[:3] else lease
        self._states[index] = QueueState(now_ms, leases)

    def check_frame(self, context: RenderContext, *, is_complete: bool) -> None:
        """Check the tiles. If the window has seen all events, it must also draw as many leases as it has room for."""
        if not context.model.now:
            return
        truth = self._history.shown_in(context)
        cluster_id = max(node.cluster_id for node in context.model.fold.nodes.values()) if truth.applied_index else ""
        leases = {name_job(job, cluster_id): each for job, each in self._states[truth.applied_index].leases.items()}
        shapes, areas = cluster_panel.draw(replace(context, width=900, height=700))
        texts = {each.key: each.text for each in shapes if isinstance(each, Text)}
        widths = {each.key: each.x1 - each.x0 for each in shapes if isinstance(each, Rect)}
        workers = [area.target[1] for area in areas if area.target[0] == "worker"]
        assert not is_complete or {lease.worker for lease in leases.values()} <= set(workers)
        for number, worker in enumerate(workers):
            rows = [key for row in range(2) if f"{(key := f'worker {number} row {row}')} job" in texts]
            leased_rows = [key for key in rows if f"{key} outcome" not in texts]
            for key in leased_rows:
                lease = leases[texts[f"{key} job"].removeprefix("job ")]
                assert (worker, texts[f"{key} token"]) == (lease.worker, f"token {lease.token}")
                if f"{key} bar" in widths:
                    remaining_ms = widths[f"{key} bar"] / widths[f"{key} track"] * lease.length_ms
                    is_frozen = texts[f"{key} time"] == "frozen"
                    is_renewed = lease.until_ms - lease.length_ms > self._states[lease.token].lease_time_ms
                    self.bars.append(Bar(truth, lease.until_ms - remaining_ms, is_frozen, is_renewed))
            count = sum(lease.worker == worker for lease in leases.values())
            state = texts.get(f"worker {number} state")
            assert state == ("no jobs" if not count else "1 job" if count == 1 else f"{count} jobs") or not (
                state or is_complete
            )
            if is_complete and not is_cluster_busy(context.model):
                has_rejection = any(texts.get(f"{key} outcome", "").startswith("rejected") for key in rows)
                assert len(leased_rows) >= min(count, 2 - has_rejection)

    def check_bars(self) -> None:
        """Check the bars after the run, because only the next entry shows how much lease time had passed."""
        committed = self._history.committed
        for truth, shown_ms, is_frozen, _ in self.bars:
            index, leader = truth.applied_index, truth.leader
            assert shown_ms >= self._states[index].lease_time_ms - TOLERANCE_MS
            if leader is None or len(truth.reachable_from(leader.id)) < truth.majority:
                assert is_frozen
            if index + 1 not in committed or committed[index + 1].term != committed[index].term:
                continue  # An outage counts from the old leader's last heartbeat, which the window does not know.
            before, after = committed[index], committed[index + 1]
            elapsed_ms = self._states[index + 1].lease_time_ms - self._states[index].lease_time_ms
            has_run = abs(elapsed_ms - 1000 * (after.appended_at - before.appended_at)) < TOLERANCE_MS
            if has_run and truth.ts <= after.appended_at and self._had_no_fault(before.appended_at, truth.ts):
                true_ms = self._states[index].lease_time_ms + 1000 * (truth.ts - before.appended_at)
                assert shown_ms == pytest.approx(true_ms, abs=TOLERANCE_MS)
            elif not has_run and self._had_no_fault(before.appended_at, after.appended_at):
                assert shown_ms <= self._states[index + 1].lease_time_ms + TOLERANCE_MS  # An entry was delayed.

    def _had_no_fault(self, start: float, end: float) -> bool:
        """Return whether the leader reached a majority throughout a period."""
        moments = (self._history.at(start + (end - start) * step / 20) for step in range(21))
        return all(each.leader and len(each.reachable_from(each.leader.id)) >= each.majority for each in moments)


def check_run(seed: int, setting: Setting, directory: Path, patch: pytest.MonkeyPatch) -> Audit:
    history, random = History(setting), Random(f"rewinds {seed}")
    recorder = Recorder(history, patch)
    audit = Audit(history, patch)
    viewing = Viewing(Random(seed), recorder, directory, patch, make_cluster)
    with ExitStack() as stack:
        window = viewing.open_window(setting, stack)
        for context in viewing.watch(window):
            audit.check_frame(context, is_complete=setting == "live")
        opened_at, end = window.model.watched_since, window.model.now
        for _ in range(REWINDS):
            audit.check_frame(viewing.seek(window, random.uniform(opened_at, end)), is_complete=setting == "live")
        for node in recorder.world.running_nodes:
            node.event_writer.flush()
    patch.setattr("glassraft.events.records.SIMULATED_HOST_NAME", "")  # The recording must not pass for a scenario's.
    with closing(viewing.open_recording()) as window:
        for _ in range(REWINDS):
            audit.check_frame(viewing.seek(window, START_TIME + random.uniform(0, DURATION_S)), is_complete=True)
    audit.check_bars()
    return audit


@pytest.mark.parametrize("seed", mostly_lengthy(SEEDS, QUICK_SEED))
@pytest.mark.thorough
def test_every_drawn_lease_is_the_state_machines(seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    audit = check_run(seed, "late" if seed % 3 == 2 else "live", tmp_path, monkeypatch)
    assert any(bar.is_renewed for bar in audit.bars)


@pytest.mark.lengthy
@pytest.mark.parametrize("fault", ["lease time never stops", "renewals are ignored"])
def test_wrong_bar_is_caught(fault: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    if fault == "lease time never stops":
        monkeypatch.setattr(LeaseClock, "follow_leader", lambda clock, *_: setattr(clock, "is_running", True))
    else:
        record = Workers._record_grants

        def record_claims(workers: Workers, grants, *rest) -> None:
            record(workers, [each for each in grants if each.log_index == each.token], *rest)

        monkeypatch.setattr(Workers, "_record_grants", record_claims)
    with pytest.raises(AssertionError):
        check_run(SEED_WITH_OUTAGE, "live", tmp_path, monkeypatch)
