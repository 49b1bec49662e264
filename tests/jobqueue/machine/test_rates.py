"""Tests for the throughput statistics: jobs per second over the last minute, maintained incrementally."""

import hypothesis.strategies as st
import pytest
from hypothesis import given

from glassraft.jobqueue.machine.jobs.counts import MINUTE_MS, JobRateCounter
from tests.support.queue_driver import QueueDriver, all_rows, new_queue


def test_rate_is_averaged_over_last_minute() -> None:
    recent = JobRateCounter()
    start_ms = 1_000 * MINUTE_MS
    for _ in range(60):
        recent.add(30, 1_000)
    assert recent.per_second(start_ms + 59_999) == 30
    assert recent.per_second(start_ms + MINUTE_MS) == 30
    assert recent.per_second(start_ms + MINUTE_MS + 45_000) == pytest.approx(7.5)
    assert recent.per_second(start_ms + 2 * MINUTE_MS) == 0


@pytest.mark.thorough
@given(st.lists(st.tuples(st.integers(0, 70_000), st.integers(1, 9)), min_size=1, max_size=60), st.integers(0, 200_000))
def test_rate_estimate_is_bounded_by_counts_of_last_two_minutes(steps: list[tuple[int, int]], later_ms: int) -> None:
    """The estimate covers at least the current minute's jobs, and at most those of the previous minute as well."""
    now_ms = 5 * MINUTE_MS
    added: list[tuple[int, int]] = []
    recent = JobRateCounter()
    for elapsed_ms, jobs in steps:
        now_ms += elapsed_ms
        recent.add(jobs, now_ms // MINUTE_MS)
        added.append((now_ms, jobs))
    now_ms += later_ms
    counted = recent.per_second(now_ms) * MINUTE_MS / 1_000
    minute = now_ms // MINUTE_MS
    assert counted <= sum(jobs for ms, jobs in added if ms // MINUTE_MS >= minute - 1) + 1e-6
    assert counted >= sum(jobs for ms, jobs in added if ms // MINUTE_MS == minute) - 1e-6


def run_workload(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "t"}] * 60)
    for _ in range(12):
        queue.complete(*queue.take_one())
    queue.fail(*queue.take_one())


def test_stats_report_submitted_completed_and_failed_per_second(queue: QueueDriver) -> None:
    queue.pass_time(-queue.now_ms % MINUTE_MS)
    run_workload(queue)
    assert queue.reader.stats()["rates"] == {"default": {"submitted": 1.0, "completed": 0.2, "failed": 0.017}}
    queue.restart()
    queue.submit_many([{"task": "t"}] * 60)
    assert queue.reader.stats()["rates"]["default"]["submitted"] == 2.0


def test_rates_and_ages_advance_while_queue_is_idle(queue: QueueDriver) -> None:
    """An idle queue applies no commands, so the caller supplies the current time."""
    queue.pass_time(-queue.now_ms % MINUTE_MS)
    run_workload(queue)
    later = queue.reader.stats(queue.now_ms + 3 * MINUTE_MS)
    assert later["rates"] == {}
    assert later["oldest_ready_ms"] == {"default": 3 * MINUTE_MS}
    assert queue.reader.stats(0)["oldest_ready_ms"] == {"default": 0}


def test_rates_are_independent_of_command_batching() -> None:
    with new_queue() as one, new_queue() as other:
        run_workload(one)
        for index, term, kind, command in one.log:
            other.machine.apply(index, term, kind, command)
        other.machine.flush()
        assert all_rows(one.connection) == all_rows(other.connection)
        assert JobRateCounter(*one.connection.execute("SELECT minute, recent, before FROM counts").fetchone())
