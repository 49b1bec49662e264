"""Tests for bulk Cancel, Retry and Purge by filter, which run in bounded steps and report their progress."""

from itertools import pairwise
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.jobs import bulk_operations
from tests.jobqueue.machine.bulk_driver import finish_bulk, get_progress, start_bulk
from tests.support.queue_driver import START_MS, QueueDriver, all_rows


def nonzero_counts(queue: QueueDriver) -> dict[str, int]:
    return {state: n for state, n in queue.machine.job_counts_by_state().items() if n}


def make_dead_jobs(queue: QueueDriver, count: int, **options: Any) -> list[str]:
    jobs = []
    while len(jobs) < count:
        jobs += queue.submit_many([{"task": "task", **options}] * min(1_000, count - len(jobs)))
    while taken := queue.take(count=1_000, queues=[options.get("queue", "default")]):
        items = [[job, token, "error", "", False] for job, token in taken]
        queue.execute_items("Fail", commands.check_fail_jobs_command(items))
    return jobs


@pytest.mark.parametrize(
    ("wanted", "hit"),
    [
        ({"state": "ready"}, {"a1", "a2", "b1", "t1"}),
        ({"queue": "a"}, {"a1", "a2", "later"}),
        ({"queue": "a", "state": "scheduled"}, {"later"}),
        ({"task": "other"}, {"t1"}),
        ({"tag": "red"}, {"a2", "b1"}),
        ({"tag": "red", "queue": "b"}, {"b1"}),
        ({"batch": "night"}, {"a2", "t1"}),
        ({"batch": "night", "queue": "a"}, {"a2"}),
        ({"batch": "day"}, set()),
        ({"partition": "nobody's"}, set()),
        ({"queue": "a", "task": "other"}, set()),
        ({"before_ms": 1_700_000_000_500}, {"a1", "a2", "b1"}),
        ({"before_ms": 1_700_000_000_500, "tag": "red"}, {"a2", "b1"}),
    ],
)
def test_filter_selects_by_queue_state_task_tag_batch_partition_and_age(
    queue: QueueDriver, wanted: dict[str, Any], hit: set[str]
) -> None:
    queue.execute("OpenBatch", commands.check_open_job_batch_command("night"))
    ids = {
        "a1": queue.submit(queue="a"),
        "a2": queue.submit(queue="a", tags=["red", "blue"], batch="night"),
        "b1": queue.submit(queue="b", tags=["red"]),
    }
    queue.pass_time(500)
    ids["t1"] = queue.submit("other", tags=["blue"], batch="night")
    ids["later"] = queue.submit(queue="a", delay_ms=60_000)
    done = finish_bulk(queue, start_bulk(queue, "Cancel", **wanted))
    cancelled = {name for name, job in ids.items() if queue.get(job)["state"] == "cancelled"}
    assert (cancelled, done["changed"]) == (hit, len(hit))


def test_filter_excludes_jobs_submitted_after_the_command(queue: QueueDriver) -> None:
    queue.submit()
    operation = start_bulk(queue, "Cancel", queue="default")
    later = queue.submit()
    finish_bulk(queue, operation)
    assert nonzero_counts(queue) == {"cancelled": 1, "ready": 1}
    assert queue.get(later)["state"] == "ready"


@pytest.mark.lengthy
def test_bulk_retry_of_5_000_jobs_does_not_block_other_commands(queue: QueueDriver) -> None:
    jobs = make_dead_jobs(queue, 5_000)
    operation = start_bulk(queue, "Retry", state="dead")
    assert nonzero_counts(queue) == {"dead": 5_000}
    steps = 0
    done = [0]
    while not get_progress(queue, operation)["is_done"]:
        before = queue.machine.job_counts_by_state()["dead"]
        urgent = queue.submit("mine", priority=1_000)
        assert (
            0 < before - queue.machine.job_counts_by_state()["dead"] <= 64 or get_progress(queue, operation)["is_done"]
        )
        job, token = queue.take_one()
        assert (job, queue.complete(job, token)["state"]) == (urgent, "succeeded")
        steps += 1
        done.append(get_progress(queue, operation)["done"])
        if steps % 5 == 0:
            queue.restart()
    assert done == sorted(done)
    assert (done[-1], get_progress(queue, operation)["changed"]) == (1_000, 5_000)
    assert nonzero_counts(queue) == {"ready": 5_000, "succeeded": steps}
    assert queue.events(jobs[-1])[-1] == "retried"


@pytest.mark.sampled(3)
@pytest.mark.parametrize("wanted", [{"queue": "default"}, {"task": "task"}, {"before_ms": START_MS + 1}])
def test_progress_is_based_on_job_count_not_id_range(queue: QueueDriver, wanted: dict[str, Any]) -> None:
    for _ in range(200):
        queue.submit()
    queue.submit_many([{"task": "task"}] * 1_000)
    queue.pass_time(1_000)
    queue.submit_many([{"task": "other", "queue": "other"}] * 1_000)
    operation = start_bulk(queue, "Cancel", **wanted)
    for _ in range(6):
        queue.tick()
    status = get_progress(queue, operation)
    assert status["looked_at"] == 6 * 64
    assert status["done"] == 1_000 * 6 * 64 // 1_200


def test_step_scans_bounded_rows_even_without_matches(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bulk_operations, "MAX_JOBS_SCANNED_AT_ONCE", 100)
    for _ in range(5):
        queue.submit_many([{"task": "task", "partition": "ada"}] * 100)
    operation = start_bulk(queue, "Cancel", partition="ada", task="other")
    scanned = [0]
    while not get_progress(queue, operation)["is_done"]:
        queue.tick()
        scanned.append(get_progress(queue, operation)["looked_at"])
    steps = [after - before for before, after in pairwise(scanned)]
    assert (max(steps), scanned[-1]) == (100, 500)


def test_job_that_changes_state_during_bulk_cancel_is_still_cancelled(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "task"}] * 600)
    last = queue.submit(priority=1, backoff={"base_ms": 60_000})
    job, token = queue.take_one()
    operation = start_bulk(queue, "Cancel", queue="default")
    queue.tick()
    assert queue.fail(job, token)["state"] == "scheduled"  # the job's state changes during the operation
    assert get_progress(queue, operation)["is_done"] is False
    finish_bulk(queue, operation)
    assert nonzero_counts(queue) == {"cancelled": 601}
    assert queue.get(last)["error"] == "cancelled on request"


def test_job_that_cannot_be_purged_is_counted_as_rejected(queue: QueueDriver) -> None:
    [dead] = make_dead_jobs(queue, 1)
    queue.submit(after=[dead], on_dependency="run", delay_ms=60_000)
    done = finish_bulk(queue, start_bulk(queue, "Purge", state="dead"))
    assert (done["changed"], done["refused"]) == (0, 1)


def test_bulk_cancel_requests_cancellation_of_running_job(queue: QueueDriver) -> None:
    queue.submit()
    job, token = queue.take_one()
    finish_bulk(queue, start_bulk(queue, "Cancel", state="running"))
    assert queue.extend(job, token)["cancel_requested"] is True


def test_finished_operation_is_retained_for_one_day(queue: QueueDriver) -> None:
    operation = start_bulk(queue, "Purge", queue="default")
    finish_bulk(queue, operation)
    queue.tick(86_399_999)
    assert get_progress(queue, operation)["is_done"]
    queue.tick(1)
    assert queue.reader.get_bulk_progress(operation) is None
    assert queue.connection.execute("SELECT count(*) FROM due").fetchone() == (0,)


def test_empty_or_invalid_filter_is_rejected(queue: QueueDriver) -> None:
    with pytest.raises(BadArgument, match="a filter must specify at least one of state, queue"):
        commands.check_cancel_jobs_command({})
    with pytest.raises(BadArgument, match="unknown filter field 'colour'"):
        commands.check_cancel_jobs_command({"colour": "red"})
    with pytest.raises(BadArgument, match="Retry applies only to jobs that are dead, cancelled, not 'ready'"):
        commands.check_retry_jobs_command({"state": "ready"})


def test_bulk_operation_is_rejected_at_operation_limit(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bulk_operations, "MAX_STORED_BULK_OPERATIONS", 1)
    start_bulk(queue, "Cancel", queue="a")
    rejection = queue.command("Cancel", commands.check_cancel_jobs_command({"queue": "a"})).rejection
    assert rejection is not None
    assert rejection.code_name == "full"


@pytest.mark.thorough
def test_bulk_operations_are_deterministic_across_restarts(queue: QueueDriver) -> None:
    make_dead_jobs(queue, 300, tags=["x"])
    finish_bulk(queue, start_bulk(queue, "Retry", tag="x"))
    finish_bulk(queue, start_bulk(queue, "Cancel", tag="x"))
    other = QueueDriver()
    for index, term, kind, command in queue.log:
        other.machine.apply(index, term, kind, command)
        other.restart() if index % 3 == 0 and not other.machine.flush() else None
    other.machine.flush()
    assert (other.machine.state_digest, all_rows(other.connection)) == (
        queue.machine.state_digest,
        all_rows(queue.connection),
    )
    other.close()


def test_cancel_and_retry_of_unlinked_jobs_need_no_statement_per_job(queue: QueueDriver) -> None:
    jobs = queue.submit_many([{"task": "task"}] * bulk_operations.MAX_JOBS_CHANGED_AT_ONCE)
    for op in ("Cancel", "Retry"):
        operation = start_bulk(queue, op, queue="default")
        statements: list[str] = []
        queue.connection.set_trace_callback(statements.append)
        queue.tick()
        queue.connection.set_trace_callback(None)
        assert get_progress(queue, operation)["changed"] == len(jobs)
        assert len(statements) < len(jobs)


def test_job_that_is_restored_earlier_in_the_same_step_is_not_retried_again(queue: QueueDriver) -> None:
    excluded = queue.submit("other")
    first = queue.submit()
    queue.submit(after=[excluded])  # Its retry applies the pending restorations first.
    dependent = queue.submit(after=[first])
    queue.cancel(excluded, first)
    queue.run_due_timers()
    assert finish_bulk(queue, start_bulk(queue, "Retry", task="task"))["changed"] == 1
    assert queue.state(dependent) == "waiting"
    assert queue.events(dependent).count("retried") == 1
