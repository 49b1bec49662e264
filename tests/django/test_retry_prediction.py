"""Tests of the prediction of whether a job's next attempt can start before its deadline."""

import pytest

from glassraft.attempts.current_job_context import NULL_WORKER_CHANNEL, CurrentJob
from glassraft.django.retry_prediction import will_run_again
from glassraft.embedded.clock import ManualClock
from glassraft.tasks.outcomes import Snooze
from glassraft.testing import isolated_queue


@pytest.mark.parametrize(("elapsed_s", "expected"), [(0, True), (39, True), (41, False)])
def test_time_spent_in_the_attempt_counts_towards_the_deadline(elapsed_s: float, expected: bool) -> None:
    with isolated_queue(ManualClock()) as queue:
        queue.submit("report", start_within=60)
        [claimed] = queue.take("w1")
        job = CurrentJob.of(claimed, NULL_WORKER_CHANNEL)
        assert will_run_again(job, Snooze(20), elapsed_s) is expected
