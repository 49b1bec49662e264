"""Simulations with workers that prefetch: the runs reach the cases, and the checks detect broken rules."""

from collections import Counter
from dataclasses import replace
from unittest.mock import patch

import pytest

from glassraft.jobqueue.machine.dispatch import prefetch
from glassraft.simulation.actors.workers import Worker
from glassraft.simulation.checks.queue_invariants import REFERENCE_MODEL_INVARIANT_NAME
from glassraft.simulation.queue_model.model import QueueModel
from glassraft.simulation.single_run import Result, draw_run_inputs, simulate

pytestmark = pytest.mark.thorough

MAX_SEEDS = 200


def simulate_with_prefetch(seed: int, bounds: dict[str, int] | None = None) -> Result:
    settings = replace(draw_run_inputs(seed).settings, prefetch=True, mixed_workload=False, bounds=bounds or {})
    return simulate(seed, settings)


def first_violated_property(bounds: dict[str, int] | None = None) -> str:
    failures = (simulate_with_prefetch(seed, bounds).failure for seed in range(MAX_SEEDS))
    return next(failure.property for failure in failures if failure is not None)


def test_workers_prefetch_release_jobs_and_crash_with_a_buffer() -> None:
    counts: Counter[str] = Counter()
    for seed in range(4, MAX_SEEDS):  # In the earlier seeds, no worker dies with a buffer.
        result = simulate_with_prefetch(seed)
        assert result.failure is None, f"seed {seed} fails {result.failure}"
        counts.update(result.coverage)
        if counts["released_from_a_buffer"] and counts["workers_died_with_a_buffer"]:
            break
    assert counts["jobs_prefetched"] > counts["released_from_a_buffer"] > 0
    assert counts["workers_died_with_a_buffer"]


def test_prefetch_of_any_job_is_detected() -> None:
    with patch.object(prefetch, "may_wait_in_buffer", lambda store, job: True):
        assert first_violated_property() == REFERENCE_MODEL_INVARIANT_NAME


def test_job_that_dies_in_a_buffer_is_detected() -> None:
    """The model shares the mistake here, so only the independent check can notice it."""
    with (
        patch.object(prefetch, "may_wait_in_buffer", lambda store, job: True),
        patch.object(QueueModel, "reason_not_to_prefetch", lambda self, job: ""),
        patch.object(Worker, "_add_to_buffer", lambda self, jobs: None),
    ):
        limit = {"jobqueue.machine.jobs.attempts.MAX_CONSECUTIVE_UNRENEWED_LEASES": 2}
        assert first_violated_property(limit) == "No job dies in a buffer"
