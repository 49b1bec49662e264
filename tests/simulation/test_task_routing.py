"""Simulations in which workers support different tasks: no job may starve while a worker could run it."""

from collections.abc import Iterator
from itertools import islice
from unittest.mock import patch

import pytest

from glassraft.jobqueue.machine.dispatch import worker_task_matching
from glassraft.jobqueue.machine.dispatch.worker_task_matching import ClaimableJobFinder
from glassraft.simulation.single_run import draw_run_inputs, simulate

EXPECTED_PROPERTIES = ("No job starves while a suitable worker is idle", "Every job is finished")


def iter_specialised_seeds(first: int = 1) -> Iterator[int]:
    return (seed for seed in range(first, first + 400) if draw_run_inputs(seed).settings.specialised_workers)


@pytest.mark.lengthy
def test_specialised_workers_finish_all_jobs() -> None:
    """The limits are lowered so that the leader scans few rows at a time and saves its cursor."""
    left_to_others = 0
    with (
        patch.object(worker_task_matching, "MAX_ROWS_PER_TASK_SCAN", 3),
        patch.object(worker_task_matching, "MIN_ROWS_SCANNED_TO_SAVE_CURSOR", 1),
    ):
        for seed in islice(iter_specialised_seeds(), 12):
            result = simulate(seed)
            assert result.failure is None, f"seed {seed} fails {result.failure}"
            left_to_others += result.coverage["left_to_others"]
    assert left_to_others


@pytest.mark.lengthy
def test_leader_that_skips_newly_ready_jobs_is_detected() -> None:
    """The mutated leader resumes at its cursor and ignores jobs that became ready before that position."""
    with (
        patch.object(worker_task_matching, "MAX_ROWS_PER_TASK_SCAN", 3),
        patch.object(worker_task_matching, "MIN_ROWS_SCANNED_TO_SAVE_CURSOR", 1),
        patch.object(ClaimableJobFinder, "_add_ready_jobs_to_scan_cursors", lambda self: None),
    ):
        seeds = iter_specialised_seeds(first=33)  # Starting at a seed that once caught it only saves time.
        failures = (simulate(seed).failure for seed in seeds)
        found = next(islice((failure for failure in failures if failure is not None), 1))
    assert found.property in EXPECTED_PROPERTIES
