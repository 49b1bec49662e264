"""The real worker's core holds in the simulator, and the checks detect a core whose rules are broken."""

import math
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from random import Random
from typing import Any
from unittest.mock import patch

import pytest

from glassraft.simulation import __main__ as command
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.coverage import COVERAGE_DESCRIPTIONS, REAL_WORKER_DESCRIPTIONS
from glassraft.simulation.multi_seed_runner import simulate_seed_batch
from glassraft.simulation.real_workers import executor
from glassraft.simulation.real_workers.processes import Defect
from glassraft.simulation.real_workers.workload import TASK
from glassraft.simulation.real_workers.world import (
    BROKEN_WORKER_CHOICES,
    MIXED_POOLS,
    SYNC_POOLS,
    TASKS,
    RealWorkerWorld,
    draw_settings,
)
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.simulation.world.world import make_node_in_memory
from glassraft.worker.core import leases, outcome_reports, process_pool, suspect_jobs, worker_core
from glassraft.worker.core.attempt import Attempt, State
from glassraft.worker.core.outbox import Outbox
from glassraft.worker.core.readiness import Readiness
from glassraft.worker.core.settings import PoolKind, PoolSettings
from glassraft.worker.core.task_list import TaskList
from glassraft.worker.core.worker_core import WorkerCore

MAX_SEEDS = 200
PROGRESS = "No slot stays free while a job waits"


def test_every_property_holds() -> None:
    summary = simulate_seed_batch([0], real_workers=True)
    assert not summary.failures
    assert set(summary.coverage) <= {*COVERAGE_DESCRIPTIONS, *REAL_WORKER_DESCRIPTIONS}


@pytest.mark.thorough
def test_same_seed_prints_same_transcript(capsys: pytest.CaptureFixture[str]) -> None:
    transcripts = []
    for _ in range(2):
        assert command.main(["--real-workers", "--seed", "0"]) == 0
        transcripts.append(capsys.readouterr().out)
    assert transcripts[0] == transcripts[1]
    assert "work succeeded in" in transcripts[0]


@pytest.mark.lengthy
def test_seeds_reach_every_situation_and_every_property_holds(capsys: pytest.CaptureFixture[str]) -> None:
    with patch.object(command, "format_coverage_table", wraps=command.format_coverage_table) as format_table:
        assert command.main(["--real-workers", "--seeds", "20"]) == 0
    assert "   never" not in capsys.readouterr().out
    coverage, _ = format_table.call_args.args
    assert set(coverage) <= {*COVERAGE_DESCRIPTIONS, *REAL_WORKER_DESCRIPTIONS}


@contextmanager
def idle_world() -> Iterator[RealWorkerWorld]:
    """Yield a world with one node and a healthy worker, and without faults or a producer."""
    settings = replace(draw_settings(Random(0)), nodes=1, workers=1)
    world = RealWorkerWorld(0, settings, UNMUTATED_NODE_COMPONENTS, make_node_in_memory)
    try:
        world.clients[0].stopped = True
        world.run(10.0)
        yield world
    finally:
        world.nodes[1].close()


# The separation of suspect jobs


class OneSuspectAtATime:
    """The rule of release 22dfa11b, without its blocking wait of up to 0.1 s for the other job's report."""

    SEPARATION_S = 10.0

    def __init__(self, random: Random) -> None:
        self._admitted: list[Attempt] = []

    def admit_or_postpone(self, attempts: Sequence[Attempt], waiting: Collection[Attempt]) -> dict[Attempt, float]:
        delays = {}
        for new in (each for each in attempts if each.is_suspect):
            now = new.renewed_at  # This is the time of the claim.
            run_times = [
                now - each.started_at
                for each in self._admitted
                if each.state is not State.CLOSED
                and (new.is_final_attempt or each.is_final_attempt or now - each.started_at < self.SEPARATION_S)
            ]
            if run_times:
                delays[new] = min(max(0.25, max(run_times) / 2), self.SEPARATION_S)
            else:
                self._admitted.append(new)
        return delays


def run_jobs_through_one_crash(duration_s: int, max_attempts: int) -> RealWorkerWorld:
    """Crash a worker while it runs two healthy jobs, and let its replacement finish them."""
    with idle_world() as world:
        kwargs = {"duration_ms": 1_000 * duration_s, "behaviour": "return"}
        job = {"task": TASK, "kwargs": kwargs, "max_attempts": max_attempts, "lease_ms": 10_000}
        world.clients[0]._send_submission([job | {"args": [number]} for number in range(2)], world.time.now)
        world.run(2.0)
        world.live_workers[0].crash()
        assert world.run(300.0, lambda: world.queue_checks.is_all_work_finished)
    return world


def test_jobs_that_were_lost_once_restart_together() -> None:
    assert not run_jobs_through_one_crash(15, max_attempts=10).coverage["jobs_postponed"]


def test_restarting_one_suspect_at_a_time_violates_progress(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(worker_core, "SuspectJobs", OneSuspectAtATime)
    with pytest.raises(PropertyViolation, match=PROGRESS):
        run_jobs_through_one_crash(15, max_attempts=10)


@pytest.mark.thorough
def test_last_attempts_may_be_separated_for_a_minute() -> None:
    assert run_jobs_through_one_crash(90, max_attempts=2).coverage["jobs_postponed"]


def test_longer_separation_violates_progress(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(suspect_jobs, "MAX_TOTAL_WAIT_S", 65.0)
    with pytest.raises(PropertyViolation, match=PROGRESS):
        run_jobs_through_one_crash(90, max_attempts=2)


# A broken worker next to a healthy one


def run_next_to_broken_worker(pools: Sequence[PoolSettings], broken: Sequence[PoolKind], defect: Defect) -> None:
    with idle_world() as world:
        world.start_worker(dict.fromkeys(broken, defect), pools=pools, slots=8)
        for number in range(12):
            kwargs = {"duration_ms": 1, "behaviour": "return"}
            jobs = [{"task": task, "args": [number, task], "kwargs": kwargs, "max_attempts": 1} for task in TASKS]
            world.clients[0]._send_submission(jobs, world.time.now)
            world.run(3.1)
        assert world.queue_checks.is_all_work_finished


@pytest.mark.thorough
@pytest.mark.parametrize("defect", Defect)
@pytest.mark.parametrize(("pools", "broken"), BROKEN_WORKER_CHOICES)
def test_broken_worker_leaves_the_jobs_to_a_healthy_one(
    pools: Sequence[PoolSettings], broken: Sequence[PoolKind], defect: Defect
) -> None:
    run_next_to_broken_worker(pools, broken, defect)


@pytest.mark.parametrize(
    ("owner", "rule", "replacement", "pools", "violated"),
    [
        (Readiness, "limit_free_slots", lambda _, count: count, SYNC_POOLS, "A worker claims only for ready slots"),
        (TaskList, "send", lambda *_: None, MIXED_POOLS, PROGRESS),
        (process_pool, "START_FAILURE_DELAY_S", 600, SYNC_POOLS, "A failed start is retried"),
    ],
)
def test_broken_rule_for_failing_starts_is_detected(
    monkeypatch: pytest.MonkeyPatch,
    owner: object,
    rule: str,
    replacement: object,
    pools: Sequence[PoolSettings],
    violated: str,
) -> None:
    monkeypatch.setattr(owner, rule, replacement)
    with pytest.raises(PropertyViolation, match=violated):
        run_next_to_broken_worker(pools, [PoolKind.SYNC], Defect.FAILS)


# Broken rules in random runs

correct_pop = Outbox.pop_held_completions
correct_on_prepared = WorkerCore._on_prepared


def drop_later_completions(outbox: Outbox) -> Sequence[outcome_reports.OutcomeReport]:
    return correct_pop(outbox)[:1]


def enter_phase_without_time_limit(core: WorkerCore, phase: worker_core.Phase, max_duration_s: float) -> None:
    core.phase = phase


def fail_unstarted_job(attempt: Attempt, reason: str, *_: object) -> outcome_reports.OutcomeReport:
    return outcome_reports.OutcomeReport(attempt, outcome_reports.build_failure(attempt, reason), "")


def ignore_withdrawn_job(core: WorkerCore, event: Any) -> None:
    if event.attempt.state is State.ASSIGNED:
        correct_on_prepared(core, event)


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("owner", "rule", "broken", "violated"),
    [
        (worker_core, "SuspectJobs", OneSuspectAtATime, PROGRESS),
        (Attempt, "must_record_start", False, "Starts are bounded"),
        (worker_core, "build_unstarted_report", fail_unstarted_job, "A job that never began uses no attempt"),
        (Outbox, "pop_held_completions", drop_later_completions, "A live worker's outcome is not lost"),
        (leases, "_due_at", lambda attempt: math.inf, "A live worker keeps its leases"),
        (WorkerCore, "_on_prepared", ignore_withdrawn_job, "Each start is answered once"),
    ],
)
def test_broken_rule_is_detected(
    monkeypatch: pytest.MonkeyPatch, owner: object, rule: str, broken: object, violated: str
) -> None:
    monkeypatch.setattr(owner, rule, broken)
    failures = (simulate_seed_batch([seed], real_workers=True).failures.get(seed) for seed in range(MAX_SEEDS))
    assert violated in (failure.property for failure in failures if failure)


def test_shutdown_without_time_limits_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(WorkerCore, "_enter", enter_phase_without_time_limit)
    monkeypatch.setattr(executor, "OBEYS_SIGNAL_PROBABILITY", 0.0)
    with idle_world() as world:
        job = {"task": TASK, "args": [0], "kwargs": {"duration_ms": 60_000, "behaviour": "return"}}
        world.clients[0]._send_submission([job], world.time.now)
        world.run(2.0)
        world.live_workers[0].stop(immediately=False)
        with pytest.raises(PropertyViolation, match="A worker stops in time"):
            world.run(10.0)
