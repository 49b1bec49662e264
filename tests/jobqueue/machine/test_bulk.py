"""Tests for bulk Cancel, Retry and Purge by filter, which run in bounded steps and report their progress."""

from itertools import pairwise
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.jobs import bulk
from tests.support.queue_driver import START_MS, QueueDriver, all_rows

CHECKS = {"Cancel": commands.check_cancel, "Retry": commands.check_retry, "Purge": commands.check_purge}


def begin(queue: QueueDriver, op: str, /, **wanted: Any) -> str:
    """Start a bulk operation and return its ID."""
    return str(queue.told(op, CHECKS[op](wanted))["bulk"])


def progress(queue: QueueDriver, operation: str) -> dict[str, Any]:
    found = queue.reader.get_bulk_progress(operation)
    assert found is not None
    return found


def finish(queue: QueueDriver, operation: str) -> dict[str, Any]:
    """Apply Ticks until the operation is done, and return its final progress."""
    while not progress(queue, operation)["is_done"]:
        queue.tick()
    return progress(queue, operation)


def states(queue: QueueDriver) -> dict[str, int]:
    return {state: n for state, n in queue.machine.counts().items() if n}


def make_dead(queue: QueueDriver, count: int, **options: Any) -> list[str]:
    jobs = []
    while len(jobs) < count:
        jobs += queue.submit_many([{"task": "task", **options}] * min(1_000, count - len(jobs)))
    while taken := queue.take(count=1_000, queues=[options.get("queue", "default")]):
        items = [[job, token, "error", "", False] for job, token in taken]
        queue.answer("Fail", commands.check_fail(items))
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
def test_a_filter_means_queue_state_task_tag_batch_partition_and_submitted_before(
    queue: QueueDriver, wanted: dict[str, Any], hit: set[str]
) -> None:
    queue.told("OpenBatch", commands.check_open_batch("night"))
    ids = {
        "a1": queue.submit(queue="a"),
        "a2": queue.submit(queue="a", tags=["red", "blue"], batch="night"),
        "b1": queue.submit(queue="b", tags=["red"]),
    }
    queue.pass_time(500)
    ids["t1"] = queue.submit("other", tags=["blue"], batch="night")
    ids["later"] = queue.submit(queue="a", delay_ms=60_000)
    done = finish(queue, begin(queue, "Cancel", **wanted))
    cancelled = {name for name, job in ids.items() if queue.get(job)["state"] == "cancelled"}
    assert (cancelled, done["changed"]) == (hit, len(hit))


def test_a_filter_covers_ids_up_to_the_commands_own_index(queue: QueueDriver) -> None:
    queue.submit()
    operation = begin(queue, "Cancel", queue="default")
    later = queue.submit()
    finish(queue, operation)
    assert states(queue) == {"cancelled": 1, "ready": 1}
    assert queue.get(later)["state"] == "ready"


@pytest.mark.thorough
def test_20_000_jobs_are_retried_in_steps_and_nobody_has_to_wait(queue: QueueDriver) -> None:
    jobs = make_dead(queue, 20_000)
    operation = begin(queue, "Retry", state="dead")
    assert states(queue) == {"dead": 20_000}
    steps = 0
    done = [0]
    while not progress(queue, operation)["is_done"]:
        before = queue.machine.counts()["dead"]
        mine = queue.submit("mine", priority=1_000)
        assert 0 < before - queue.machine.counts()["dead"] <= 64 or progress(queue, operation)["is_done"]
        job, token = queue.take_one()
        assert (job, queue.complete(job, token)["state"]) == (mine, "succeeded")
        steps += 1
        done.append(progress(queue, operation)["done"])
        if steps % 20 == 0:
            queue.restart()
    assert done == sorted(done)
    assert (done[-1], progress(queue, operation)["changed"]) == (1_000, 20_000)
    assert states(queue) == {"ready": 20_000, "succeeded": steps}
    assert queue.events(jobs[-1])[-1] == "retried"


@pytest.mark.parametrize("wanted", [{"queue": "default"}, {"task": "task"}, {"before_ms": START_MS + 1}])
def test_progress_counts_jobs_however_far_apart_their_ids_are(queue: QueueDriver, wanted: dict[str, Any]) -> None:
    for _ in range(200):
        queue.submit()
    queue.submit_many([{"task": "task"}] * 1_000)
    queue.pass_time(1_000)
    queue.submit_many([{"task": "other", "queue": "other"}] * 1_000)
    operation = begin(queue, "Cancel", **wanted)
    for _ in range(6):
        queue.tick()
    shown = progress(queue, operation)
    assert shown["looked_at"] == 6 * 64
    assert shown["done"] == 1_000 * 6 * 64 // 1_200


def test_a_step_looks_at_few_rows_also_where_it_finds_nothing(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(bulk, "MAX_SCANNED_PER_STEP", 100)
    for _ in range(5):
        queue.submit_many([{"task": "task", "partition": "ada"}] * 100)
    operation = begin(queue, "Cancel", partition="ada", task="other")
    looked_at = [0]
    while not progress(queue, operation)["is_done"]:
        queue.tick()
        looked_at.append(progress(queue, operation)["looked_at"])
    steps = [after - before for before, after in pairwise(looked_at)]
    assert (max(steps), looked_at[-1]) == (100, 500)


def test_a_job_whose_state_moves_on_meanwhile_is_met_once_as_it_is_then(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "task"}] * 600)
    last = queue.submit(priority=1, backoff={"base_ms": 60_000})
    job, token = queue.take_one()
    operation = begin(queue, "Cancel", queue="default")
    queue.tick()
    assert queue.fail(job, token)["state"] == "scheduled"  # the job's state changes during the operation
    assert progress(queue, operation)["is_done"] is False
    finish(queue, operation)
    assert states(queue) == {"cancelled": 601}
    assert queue.get(last)["error"] == "cancelled by hand"


def test_what_cannot_be_done_to_a_job_is_counted(queue: QueueDriver) -> None:
    [dead] = make_dead(queue, 1)
    queue.submit(after=[dead], on_dependency="run", delay_ms=60_000)
    done = finish(queue, begin(queue, "Purge", state="dead"))
    assert (done["changed"], done["refused"]) == (0, 1)


def test_what_runs_is_told_to_stop(queue: QueueDriver) -> None:
    queue.submit()
    job, token = queue.take_one()
    finish(queue, begin(queue, "Cancel", state="running"))
    assert queue.extend(job, token)["cancel_requested"] is True


def test_an_operation_is_known_for_a_day_once_it_is_done(queue: QueueDriver) -> None:
    operation = begin(queue, "Purge", queue="default")
    finish(queue, operation)
    queue.tick(86_399_999)
    assert progress(queue, operation)["is_done"]
    queue.tick(1)
    assert queue.reader.get_bulk_progress(operation) is None
    assert queue.connection.execute("SELECT count(*) FROM due").fetchone() == (0,)


def test_a_filter_says_something_and_only_what_can_be(queue: QueueDriver) -> None:
    with pytest.raises(BadArgument, match="a filter says at least one of state, queue"):
        commands.check_cancel({})
    with pytest.raises(BadArgument, match="a filter has no part 'colour'"):
        commands.check_cancel({"colour": "red"})
    with pytest.raises(BadArgument, match="Retry is for jobs that are dead, cancelled, not 'ready'"):
        commands.check_retry({"state": "ready"})


def test_operations_at_a_time_are_bounded(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bulk, "MAX_BULK_OPERATIONS", 1)
    begin(queue, "Cancel", queue="a")
    refusal = queue.command("Cancel", commands.check_cancel({"queue": "a"})).rejection
    assert refusal is not None
    assert refusal.code_name == "full"


def test_another_node_does_the_same(queue: QueueDriver) -> None:
    make_dead(queue, 300, tags=["x"])
    finish(queue, begin(queue, "Retry", tag="x"))
    finish(queue, begin(queue, "Cancel", tag="x"))
    other = QueueDriver()
    for index, term, kind, command in queue.log:
        other.machine.apply(index, term, kind, command)
        other.restart() if index % 3 == 0 and not other.machine.flush() else None
    other.machine.flush()
    assert (other.machine.digest, all_rows(other.connection)) == (queue.machine.digest, all_rows(queue.connection))
    other.close()
