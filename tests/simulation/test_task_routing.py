"""Simulations in which workers support different tasks: no job may starve while a worker could run it."""

from itertools import islice
from unittest.mock import patch

import pytest

from glassraft.jobqueue.machine.dispatch import matching
from glassraft.jobqueue.machine.dispatch.matching import TaskMatcher
from glassraft.simulation.run import plan_run, simulate

SPECIALISTS = [seed for seed in range(1, 400) if plan_run(seed).settings.specialised_workers]
CAUGHT = ("No job starves beside a worker that knows its task", "Every job is finished")


@pytest.mark.thorough
def test_workers_that_know_different_tasks_finish_all_jobs() -> None:
    """The limits are lowered so that the leader scans few rows at a time and saves its cursor."""
    left = 0
    with patch.object(matching, "MAX_ROWS_PER_TASK_SCAN", 3), patch.object(matching, "MIN_ROWS_TO_SAVE_CURSOR", 1):
        for seed in SPECIALISTS[:12]:
            result = simulate(seed)
            assert result.failure is None, f"seed {seed} fails {result.failure}"
            left += result.coverage["left_to_others"]
    assert left


def test_a_leader_that_forgets_jobs_is_seen() -> None:
    """The mutated leader resumes at its cursor and ignores jobs that became ready before that position."""
    with (
        patch.object(matching, "MAX_ROWS_PER_TASK_SCAN", 3),
        patch.object(matching, "MIN_ROWS_TO_SAVE_CURSOR", 1),
        patch.object(TaskMatcher, "_add_newly_ready_to_cursors", lambda self: None),
    ):
        failures = (simulate(seed).failure for seed in SPECIALISTS)
        found = next(islice((failure for failure in failures if failure is not None), 1))
    assert found.property in CAUGHT
