"""Tests for batches: opening and closing, job counts, dependencies on a batch, cycle detection and retention."""

from typing import Any

import hypothesis.strategies as st
import pytest
from hypothesis import given, settings

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.store import Rejection
from glassraft.jobqueue.machine.workflows import job_batches
from glassraft.jobqueue.states import FINISHED_STATES, STATES
from tests.support.queue_driver import QueueDriver, new_queue

DAY_MS = 86_400_000


def open_batch(queue: QueueDriver, name: str = "b") -> str:
    return str(queue.execute("OpenBatch", commands.check_open_job_batch_command(name))["batch"])


def close_batch(queue: QueueDriver, name: str = "b") -> dict[str, int]:
    """Close the batch and return its non-zero job counts."""
    response = queue.execute("CloseBatch", commands.check_close_job_batch_command(name))
    return {state: n for state, n in response["counts"].items() if n}


def batch_counts(queue: QueueDriver, name: str = "b") -> dict[str, int]:
    found = queue.reader.get_batch(name)
    assert found is not None
    return {state: n for state, n in found["counts"].items() if n}


def expect_rejection(queue: QueueDriver, op: str, arguments: str) -> Rejection:
    rejection = queue.command(op, arguments).rejection
    assert rejection is not None
    return rejection


def finish_next_job(queue: QueueDriver, outcome: str = "complete", **options: Any) -> str:
    """Claim a job, complete or fail it, and run the timers that result."""
    job, token = queue.take_one(**options)
    if outcome == "complete":
        queue.complete(job, token)
    else:
        queue.fail(job, token, retry=False)
    queue.run_due_timers()
    return job


def test_batch_counts_track_job_states(queue: QueueDriver) -> None:
    open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 3 + [{"task": "t", "batch": "b", "delay_ms": 9_000}])
    queue.submit()
    assert batch_counts(queue) == {"ready": 3, "scheduled": 1}
    finish_next_job(queue)
    finish_next_job(queue, "fail")
    queue.take_one()
    assert batch_counts(queue) == {"succeeded": 1, "dead": 1, "running": 1, "scheduled": 1}


def test_submit_to_unknown_or_closed_batch_is_rejected_with_its_name(queue: QueueDriver) -> None:
    arguments = commands.check_submit_jobs_command([{"task": "t"}, {"task": "t", "batch": "b"}])
    unknown = expect_rejection(queue, "Submit", arguments)
    assert (unknown.code_name, unknown.detail) == ("not_found", {"item": 1, "batch": "b"})
    open_batch(queue)
    close_batch(queue)
    closed = expect_rejection(queue, "Submit", arguments)
    assert (closed.code_name, closed.detail) == ("batch_closed", {"item": 1, "batch": "b"})
    assert queue.machine.job_counts_by_state()["ready"] == 0
    assert expect_rejection(queue, "CloseBatch", commands.check_close_job_batch_command("c")).code_name == "not_found"


def test_missing_dependency_is_reported_before_closed_batch(queue: QueueDriver) -> None:
    open_batch(queue)
    close_batch(queue)
    job = {"task": "t", "batch": "b", "after": ["c16j00"]}
    assert expect_rejection(queue, "Submit", commands.check_submit_jobs_command([job])).detail["after"] == "c16j00"


def test_open_batch_reuses_open_batch_and_rejects_closed_one(queue: QueueDriver) -> None:
    first = open_batch(queue)
    assert queue.execute("OpenBatch", commands.check_open_job_batch_command("b")) == {
        "batch": first,
        "name": "b",
        "how": "existing",
    }
    close_batch(queue)
    assert expect_rejection(queue, "OpenBatch", commands.check_open_job_batch_command("b")).code_name == "batch_closed"
    unnamed = queue.execute("OpenBatch", commands.check_open_job_batch_command(""))
    assert unnamed["name"] == unnamed["batch"]


@pytest.mark.thorough
def test_dependency_on_large_batch_uses_one_link_and_waits_for_close(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 500)
    total = queue.submit(queue="total", after=[batch])
    assert queue.connection.execute("SELECT count(*) FROM dependencies").fetchone() == (1,)
    for job, token in queue.take(count=500):
        queue.complete(job, token)
    queue.run_due_timers()
    assert (queue.state(total), batch_counts(queue)) == ("waiting", {"succeeded": 500})  # the batch is still open
    close_batch(queue)
    queue.run_due_timers()
    assert queue.state(total) == "ready"
    assert queue.get(total)["after"] == [batch]


def test_dependency_on_finished_batch_is_satisfied_immediately(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    close_batch(queue)
    assert queue.state(queue.submit(after=[batch])) == "ready"


def test_first_dead_job_cancels_dependents_of_open_batch(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 2)
    total = queue.submit(queue="total", after=[batch])
    finish_next_job(queue, "fail")
    details = queue.get(total)
    assert (details["state"], details["error"]) == (
        "cancelled",
        "it depends on batch 'b', in which a job is dead or cancelled",
    )
    late = queue.submit(queue="total", after=[batch])
    queue.run_due_timers()
    assert queue.state(late) == "cancelled"


def test_on_dependency_run_waits_for_whole_batch_despite_failure(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 2)
    total = queue.submit(queue="total", after=[batch], on_dependency="run")
    finish_next_job(queue, "fail")
    close_batch(queue)
    queue.run_due_timers()
    assert queue.state(total) == "waiting"
    finish_next_job(queue)
    assert queue.state(total) == "ready"


def test_dependent_is_restored_once_all_dead_batch_jobs_are_retried(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 2)
    close_batch(queue)
    total = queue.submit(queue="total", after=[batch])
    bad = [finish_next_job(queue, "fail"), finish_next_job(queue, "fail")]
    assert queue.state(total) == "cancelled"
    queue.retry(bad[0])
    queue.run_due_timers()
    assert queue.state(total) == "cancelled"
    queue.retry(bad[1])
    queue.run_due_timers()
    assert queue.state(total) == "waiting"
    finish_next_job(queue)
    finish_next_job(queue)
    assert queue.state(total) == "ready"


def test_retried_dependent_ignores_earlier_batch_failures(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 2)
    total = queue.submit(queue="total", after=[batch])
    finish_next_job(queue, "fail")
    queue.retry(total)
    assert queue.state(total) == "waiting"
    finish_next_job(queue)
    close_batch(queue)
    queue.run_due_timers()
    assert queue.state(total) == "ready"


def test_follow_up_job_can_depend_on_batch_of_completing_job(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit(batch="b")
    close_batch(queue)
    job, token = queue.take_one()
    queue.execute_items(
        "Complete", commands.check_complete_jobs_command([[job, token, 1, [{"task": "t", "after": [batch]}]]])
    )
    queue.run_due_timers()
    assert queue.machine.job_counts_by_state()["ready"] == 1


def test_dependency_cycle_through_batch_is_rejected(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    report = queue.submit(after=[batch])
    other = open_batch(queue, "other")
    queue.submit(batch="other", after=[report])
    cycles = [
        {"task": "t", "batch": "b", "after": [batch]},
        {"task": "t", "batch": "b", "after": [report]},
        {"task": "t", "batch": "b", "after": [other]},
    ]
    rejection = expect_rejection(
        queue, "Submit", commands.check_submit_jobs_command([{"task": "t", "batch": "b"}, *cycles])
    )
    assert (rejection.code_name, rejection.detail) == ("bad_argument", {"item": 1, "items": [1, 2, 3]})
    assert rejection.message.startswith("item 1: it would wait for itself")
    in_one = [{"task": "t", "after": [batch]}, {"task": "t", "batch": "b", "after": [0]}]
    assert expect_rejection(queue, "Submit", commands.check_submit_jobs_command(in_one)).detail == {"item": 1}
    assert batch_counts(queue) == {}
    queue.submit(batch="b", after=[queue.submit()])  # accepted: this dependency does not wait for the batch


def test_cycle_through_cancelled_job_is_rejected(queue: QueueDriver) -> None:
    """A retry would make the cancelled job wait for the batch again."""
    batch = open_batch(queue)
    report = queue.submit(after=[batch])
    queue.cancel(report)
    rejection = expect_rejection(
        queue, "Submit", commands.check_submit_jobs_command([{"task": "t", "batch": "b", "after": [report]}])
    )
    assert rejection.code_name == "bad_argument"


def test_cycle_is_detected_after_many_acyclic_items(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit(after=[batch])
    chain = queue.submit(delay_ms=1_000)
    for _ in range(4):
        chain = queue.submit(after=[chain])
    items = [{"task": "t", "batch": "b", "after": [chain]}] * 300
    cycle = {"task": "t", "batch": "b", "after": [batch]}
    assert expect_rejection(queue, "Submit", commands.check_submit_jobs_command([*items, cycle])).detail == {
        "item": 300
    }


def test_existing_key_holder_is_not_added_to_batch_before_version_12(queue: QueueDriver) -> None:
    queue.set_version(11)
    open_batch(queue)
    holder = queue.submit(key="k")
    assert queue.submit(key="k", batch="b") == holder
    assert batch_counts(queue) == {}


def test_purged_job_remains_in_batch_counts(queue: QueueDriver) -> None:
    open_batch(queue)
    job = queue.submit(batch="b")
    finish_next_job(queue)
    queue.purge(job)
    assert batch_counts(queue) == {"succeeded": 1}
    assert queue.reader.list_jobs(batch="b")["jobs"] == []


def test_finished_batch_is_deleted_after_a_week_once_its_jobs_are_deleted(queue: QueueDriver) -> None:
    open_batch(queue)
    job = queue.submit(batch="b", retention_ms=9 * DAY_MS)
    close_batch(queue)
    finish_next_job(queue)
    queue.tick(8 * DAY_MS)
    assert queue.reader.get_batch("b") is not None
    queue.purge(job)
    queue.run_due_timers()
    assert queue.reader.get_batch("b") is None
    open_batch(queue)
    close_batch(queue)
    queue.tick(7 * DAY_MS - 1)
    queue.run_due_timers()
    assert queue.reader.get_batch("b") is not None
    queue.tick(1)
    assert queue.reader.get_batch("b") is None
    assert queue.connection.execute("SELECT count(*) FROM due").fetchone() == (0,)


def test_batch_is_retained_while_it_has_unfinished_dependent(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    close_batch(queue)
    total = queue.submit(after=[batch], delay_ms=30 * DAY_MS)
    queue.tick(8 * DAY_MS)
    queue.run_due_timers()
    assert queue.reader.get_batch("b") is not None
    queue.cancel(total)
    queue.run_due_timers()
    assert queue.reader.get_batch("b") is None


def test_schedule_submits_to_open_batch_and_is_rejected_by_closed_one(queue: QueueDriver) -> None:
    open_batch(queue)
    queue.set_schedule(overlap="allow", job={"task": "t", "batch": "b", "tags": ["x"], "on_dead": "alert"})
    assert queue.fire()["event"] == "fired"
    assert batch_counts(queue) == {"ready": 1}
    close_batch(queue)
    response = queue.fire()
    assert (response["event"], response["reason"]) == (
        "refused",
        "batch 'b' is closed, so no job can come into it: open one with another name",
    )


def test_open_batch_is_rejected_at_batch_limit(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(job_batches, "MAX_BATCHES", 1)
    open_batch(queue)
    queue.restart()
    assert expect_rejection(queue, "OpenBatch", commands.check_open_job_batch_command("c")).code_name == "full"


def test_closing_completed_batch_emits_closed_and_finished_events(queue: QueueDriver) -> None:
    open_batch(queue)
    queue.submit(batch="b")
    job, token = queue.take_one()
    queue.complete(job, token)
    closed = queue.command("CloseBatch", commands.check_close_job_batch_command("b"))
    assert closed.events == [
        ("batch", {"batch": "b", "what": "closed"}),
        ("batch", {"batch": "b", "what": "finished", "jobs": 1, "bad": 0}),
    ]


STEPS = st.lists(
    st.one_of(
        st.tuples(st.just("submit"), st.sampled_from(["a", "b"])),
        st.tuples(st.sampled_from(["complete", "fail", "cancel", "retry", "purge", "tick"]), st.integers(0, 9)),
        st.tuples(st.just("close"), st.sampled_from(["a", "b"])),
    ),
    max_size=60,
)


@pytest.mark.thorough
@given(STEPS)
@settings(max_examples=60, deadline=None)
def test_batch_counts_match_job_scan_after_random_operations(steps: list[tuple[str, Any]]) -> None:
    with new_queue() as queue:
        for name in ("a", "b"):
            open_batch(queue, name)
        jobs: list[str] = []
        purged: dict[str, list[str]] = {"a": [], "b": []}
        for step, value in steps:
            if step == "submit":
                delay = {"delay_ms": 1_000} if len(jobs) % 3 else {}
                item = {"task": "t", "batch": value, **delay}
                outcome = queue.command("Submit", commands.check_submit_jobs_command([item]))
                jobs += outcome.response["jobs"] if outcome.response else []
            elif step == "close":
                close_batch(queue, value)
            elif step == "tick":
                queue.tick(value * 1_000)
            elif step in ("complete", "fail"):
                for job, token in queue.take():
                    queue.extend(job, token)
                    queue.complete(job, token) if step == "complete" else queue.fail(job, token, retry=False)
            elif jobs:
                job = jobs[value % len(jobs)]
                before = queue.reader.get_job(job)
                getattr(queue, step)(job)
                if before is not None and queue.reader.get_job(job) is None:
                    purged[before["batch"]].append(before["state"])
            for name in ("a", "b"):
                found = queue.reader.get_batch(name)
                assert found is not None
                states = [job["state"] for job in queue.reader.list_jobs(batch=name)["jobs"]] + purged[name]
                assert found["counts"] == {state: states.count(state) for state in STATES}
                is_finished = not found["is_open"] and all(state in FINISHED_STATES for state in states)
                assert found["is_finished"] == is_finished == ("finished_ms" in found)


def test_id_of_a_named_batch_is_accepted_from_version_9(queue: QueueDriver) -> None:
    queue.set_version(8)
    batch = open_batch(queue)
    submission = commands.check_submit_jobs_command([{"task": "t", "batch": name} for name in (batch, "b")])
    closing = commands.check_close_job_batch_command(batch)
    assert expect_rejection(queue, "Submit", submission).code_name == "not_found"
    assert expect_rejection(queue, "CloseBatch", closing).code_name == "not_found"
    queue.set_version(9)
    queue.execute("Submit", submission)
    assert close_batch(queue, batch) == {"ready": 2}
    assert expect_rejection(queue, "Submit", submission).code_name == "batch_closed"


def test_name_of_a_batch_takes_precedence_over_the_id_of_another(queue: QueueDriver) -> None:
    name = open_batch(queue)
    open_batch(queue, name)
    queue.submit(batch=name)
    assert close_batch(queue, name) == {"ready": 1}
    assert batch_counts(queue, "b") == {}
