"""Tests that a rate limit gets back the token of a job whose worker did not know its task."""

from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V3
from tests.jobqueue.machine.model_driver import ModelDriver
from tests.support.queue_driver import QueueDriver, new_queue

PERIOD_MS = 10_000

for_each_limit = pytest.mark.parametrize("limit", ["rate", "partition_rate"])


@pytest.fixture
def queue() -> Iterator[QueueDriver]:
    with closing(ModelDriver()) as driver:
        yield driver


def limit_and_fill(queue: QueueDriver, limit: str, starts: int, **options: Any) -> None:
    queue.set_queue(**{limit: [starts, PERIOD_MS]})
    queue.submit_many([{"task": "t", **options}] * 10)


@for_each_limit
@pytest.mark.parametrize("options", [{}, {"partition": "acme"}])
def test_unknown_task_does_not_use_up_rate_limit(queue: QueueDriver, limit: str, options: dict[str, Any]) -> None:
    limit_and_fill(queue, limit, 3, **options)
    first, second, third = queue.take(10)
    queue.pass_time(20)
    queue.release(*first, task_is_unknown=True)
    queue.release(*second, task_is_unknown=True)
    queue.complete(*third)
    queue.restart()
    assert len(queue.take(10)) == 2


@for_each_limit
def test_release_of_job_that_may_have_run_is_not_refunded(queue: QueueDriver, limit: str) -> None:
    limit_and_fill(queue, limit, 1)
    queue.release(*queue.take_one())
    assert queue.take() == []


@for_each_limit
def test_repeated_release_is_refunded_once(queue: QueueDriver, limit: str) -> None:
    limit_and_fill(queue, limit, 2)
    first, _ = queue.take(10)
    queue.release(*first, task_is_unknown=True)
    queue.release(*first, task_is_unknown=True)
    assert len(queue.take(10)) == 1


@for_each_limit
@pytest.mark.parametrize("held_ms", [PERIOD_MS, 2 * PERIOD_MS])
def test_late_refund_keeps_starts_a_period_apart(queue: QueueDriver, limit: str, held_ms: int) -> None:
    limit_and_fill(queue, limit, 1)
    unknown = queue.take_one()
    queue.tick(held_ms)
    queue.take_one()
    queue.release(*unknown, task_is_unknown=True)
    queue.tick(PERIOD_MS - 1)
    assert queue.take() == []
    queue.tick(1)
    assert len(queue.take(10)) == 1


@for_each_limit
def test_overlapping_claims_are_both_refunded(queue: QueueDriver, limit: str) -> None:
    limit_and_fill(queue, limit, 2)
    first = queue.take_one()
    queue.pass_time(20)
    for claimed in (first, queue.take_one()):
        queue.release(*claimed, task_is_unknown=True)
    assert len(queue.take(10)) == 2


@for_each_limit
def test_reported_run_time_does_not_increase_refund(queue: QueueDriver, limit: str) -> None:
    queue.set_queue(**{limit: [10, 1_000]})
    queue.submit_many([{"task": "t"}] * 20)
    unknown, *_ = queue.take(10)
    queue.pass_time(300)
    queue.execute("Release", commands.check_release_jobs_command([[*unknown, 0, "", True]], run_ms=[0]))
    assert len(queue.take(10)) == 3 + 1


@for_each_limit
def test_version_3_refunds_nothing(limit: str) -> None:
    with new_queue() as queue:
        queue.connection.execute("UPDATE applied SET machine_version = ?", (STATE_MACHINE_V3,))
        queue.restart()
        limit_and_fill(queue, limit, 1)
        queue.release(*queue.take_one(), task_is_unknown=True)
        assert queue.take() == []
