"""Tests for batches: opening and closing, job counts, dependencies on a batch, cycle detection and retention."""

from typing import Any

import hypothesis.strategies as st
import pytest
from hypothesis import given, settings

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.store import Rejection
from glassraft.jobqueue.machine.workflows import batches
from glassraft.jobqueue.states import FINISHED, STATES
from tests.support.queue_driver import QueueDriver, new_queue

DAY_MS = 86_400_000


def open_batch(queue: QueueDriver, name: str = "b") -> str:
    return str(queue.told("OpenBatch", commands.check_open_batch(name))["batch"])


def close_batch(queue: QueueDriver, name: str = "b") -> dict[str, int]:
    """Close the batch and return its non-zero job counts."""
    answer = queue.told("CloseBatch", commands.check_close_batch(name))
    return {state: n for state, n in answer["counts"].items() if n}


def counts(queue: QueueDriver, name: str = "b") -> dict[str, int]:
    found = queue.reader.get_batch(name)
    assert found is not None
    return {state: n for state, n in found["counts"].items() if n}


def refused(queue: QueueDriver, op: str, arguments: str) -> Rejection:
    refusal = queue.command(op, arguments).rejection
    assert refusal is not None
    return refusal


def run(queue: QueueDriver, how: str = "complete", **options: Any) -> str:
    """Claim a job, complete or fail it, and run the timers that result."""
    job, token = queue.take_one(**options)
    if how == "complete":
        queue.complete(job, token)
    else:
        queue.fail(job, token, retry=False)
    queue.resolve()
    return job


def test_a_batch_keeps_counts_by_state_as_it_goes(queue: QueueDriver) -> None:
    open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 3 + [{"task": "t", "batch": "b", "delay_ms": 9_000}])
    queue.submit()
    assert counts(queue) == {"ready": 3, "scheduled": 1}
    run(queue)
    run(queue, "fail")
    queue.take_one()
    assert counts(queue) == {"succeeded": 1, "dead": 1, "running": 1, "scheduled": 1}


def test_an_unknown_or_closed_batch_is_refused_saying_which(queue: QueueDriver) -> None:
    into = commands.check_submit([{"task": "t"}, {"task": "t", "batch": "b"}])
    unknown = refused(queue, "Submit", into)
    assert (unknown.code_name, unknown.detail) == ("not_found", {"item": 1, "batch": "b"})
    open_batch(queue)
    close_batch(queue)
    closed = refused(queue, "Submit", into)
    assert (closed.code_name, closed.detail) == ("batch_closed", {"item": 1, "batch": "b"})
    assert queue.machine.counts()["ready"] == 0
    assert refused(queue, "CloseBatch", commands.check_close_batch("c")).code_name == "not_found"


def test_what_is_gone_is_told_before_the_batch_is_looked_at(queue: QueueDriver) -> None:
    open_batch(queue)
    close_batch(queue)
    job = {"task": "t", "batch": "b", "after": ["c16j00"]}
    assert refused(queue, "Submit", commands.check_submit([job])).detail["after"] == "c16j00"


def test_an_open_batch_is_gone_on_with_and_a_closed_one_is_not_opened_again(queue: QueueDriver) -> None:
    first = open_batch(queue)
    assert queue.told("OpenBatch", commands.check_open_batch("b")) == {"batch": first, "name": "b", "how": "existing"}
    close_batch(queue)
    assert refused(queue, "OpenBatch", commands.check_open_batch("b")).code_name == "batch_closed"
    unnamed = queue.told("OpenBatch", commands.check_open_batch(""))
    assert unnamed["name"] == unnamed["batch"]


def test_a_job_comes_after_a_batch_of_any_size_at_a_flat_cost(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 500)
    total = queue.submit(queue="total", after=[batch])
    assert queue.connection.execute("SELECT count(*) FROM dependencies").fetchone() == (1,)
    for job, token in queue.take(count=500):
        queue.complete(job, token)
    queue.resolve()
    assert (queue.state(total), counts(queue)) == ("waiting", {"succeeded": 500})  # the batch is still open
    close_batch(queue)
    queue.resolve()
    assert queue.state(total) == "ready"
    assert queue.get(total)["after"] == [batch]


def test_a_batch_that_is_over_counts_at_once(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    close_batch(queue)
    assert queue.state(queue.submit(after=[batch])) == "ready"


def test_the_first_bad_end_cancels_what_comes_after_while_the_batch_is_open(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 2)
    total = queue.submit(queue="total", after=[batch])
    run(queue, "fail")
    shown = queue.get(total)
    assert (shown["state"], shown["error"]) == (
        "cancelled",
        "a job of batch 'b', which it comes after, is dead or cancelled",
    )
    late = queue.submit(queue="total", after=[batch])
    queue.resolve()
    assert queue.state(late) == "cancelled"


def test_with_run_it_waits_until_all_are_finished_and_the_batch_is_closed(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 2)
    total = queue.submit(queue="total", after=[batch], on_dependency="run")
    run(queue, "fail")
    close_batch(queue)
    queue.resolve()
    assert queue.state(total) == "waiting"
    run(queue)
    assert queue.state(total) == "ready"


def test_what_a_bad_end_cancelled_is_brought_back_once_no_job_of_the_batch_is_bad(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 2)
    close_batch(queue)
    total = queue.submit(queue="total", after=[batch])
    bad = [run(queue, "fail"), run(queue, "fail")]
    assert queue.state(total) == "cancelled"
    queue.retry(bad[0])
    queue.resolve()
    assert queue.state(total) == "cancelled"
    queue.retry(bad[1])
    queue.resolve()
    assert queue.state(total) == "waiting"
    run(queue)
    run(queue)
    assert queue.state(total) == "ready"


def test_a_dependent_that_is_retried_itself_runs_whatever_went_wrong_before(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit_many([{"task": "t", "batch": "b"}] * 2)
    total = queue.submit(queue="total", after=[batch])
    run(queue, "fail")
    queue.retry(total)
    assert queue.state(total) == "waiting"
    run(queue)
    close_batch(queue)
    queue.resolve()
    assert queue.state(total) == "ready"


def test_a_job_can_hand_on_to_what_comes_after_its_own_batch(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit(batch="b")
    close_batch(queue)
    job, token = queue.take_one()
    queue.answer("Complete", commands.check_complete([[job, token, 1, [{"task": "t", "after": [batch]}]]]))
    queue.resolve()
    assert queue.machine.counts()["ready"] == 1


def test_a_job_that_would_wait_for_itself_is_refused(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    report = queue.submit(after=[batch])
    other = open_batch(queue, "other")
    queue.submit(batch="other", after=[report])
    circles = [
        {"task": "t", "batch": "b", "after": [batch]},
        {"task": "t", "batch": "b", "after": [report]},
        {"task": "t", "batch": "b", "after": [other]},
    ]
    refusal = refused(queue, "Submit", commands.check_submit([{"task": "t", "batch": "b"}, *circles]))
    assert (refusal.code_name, refusal.detail) == ("bad_argument", {"item": 1, "items": [1, 2, 3]})
    assert refusal.message.startswith("item 1: it would wait for itself")
    in_one = [{"task": "t", "after": [batch]}, {"task": "t", "batch": "b", "after": [0]}]
    assert refused(queue, "Submit", commands.check_submit(in_one)).detail == {"item": 1}
    assert counts(queue) == {}
    queue.submit(batch="b", after=[queue.submit()])  # accepted: this dependency does not wait for the batch


def test_a_circle_is_seen_behind_a_job_that_may_be_tried_again(queue: QueueDriver) -> None:
    """A retry would make the cancelled job wait for the batch again."""
    batch = open_batch(queue)
    report = queue.submit(after=[batch])
    queue.cancel(report)
    refusal = refused(queue, "Submit", commands.check_submit([{"task": "t", "batch": "b", "after": [report]}]))
    assert refusal.code_name == "bad_argument"


def test_many_harmless_jobs_hide_no_circle(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    queue.submit(after=[batch])
    chain = queue.submit(delay_ms=1_000)
    for _ in range(4):
        chain = queue.submit(after=[chain])
    items = [{"task": "t", "batch": "b", "after": [chain]}] * 300
    circle = {"task": "t", "batch": "b", "after": [batch]}
    assert refused(queue, "Submit", commands.check_submit([*items, circle])).detail == {"item": 300}


def test_a_held_key_brings_no_job_into_a_batch(queue: QueueDriver) -> None:
    open_batch(queue)
    holder = queue.submit(key="k")
    assert queue.submit(key="k", batch="b") == holder
    assert counts(queue) == {}


def test_how_a_job_ended_stays_counted_when_it_is_removed(queue: QueueDriver) -> None:
    open_batch(queue)
    job = queue.submit(batch="b")
    run(queue)
    queue.purge(job)
    assert counts(queue) == {"succeeded": 1}
    assert queue.reader.list(batch="b")["jobs"] == []


def test_a_batch_is_forgotten_a_week_after_it_is_over_once_its_jobs_are_gone(queue: QueueDriver) -> None:
    open_batch(queue)
    job = queue.submit(batch="b", retention_ms=9 * DAY_MS)
    close_batch(queue)
    run(queue)
    queue.tick(8 * DAY_MS)
    assert queue.reader.get_batch("b") is not None
    queue.purge(job)
    queue.resolve()
    assert queue.reader.get_batch("b") is None
    open_batch(queue)
    close_batch(queue)
    queue.tick(7 * DAY_MS - 1)
    queue.resolve()
    assert queue.reader.get_batch("b") is not None
    queue.tick(1)
    assert queue.reader.get_batch("b") is None
    assert queue.connection.execute("SELECT count(*) FROM due").fetchone() == (0,)


def test_a_batch_is_kept_while_an_unfinished_job_comes_after_it(queue: QueueDriver) -> None:
    batch = open_batch(queue)
    close_batch(queue)
    total = queue.submit(after=[batch], delay_ms=30 * DAY_MS)
    queue.tick(8 * DAY_MS)
    queue.resolve()
    assert queue.reader.get_batch("b") is not None
    queue.cancel(total)
    queue.resolve()
    assert queue.reader.get_batch("b") is None


def test_a_schedule_fires_into_an_open_batch_and_is_refused_by_a_closed_one(queue: QueueDriver) -> None:
    open_batch(queue)
    queue.set_schedule(overlap="allow", job={"task": "t", "batch": "b", "tags": ["x"], "on_dead": "alert"})
    assert queue.fire()["event"] == "fired"
    assert counts(queue) == {"ready": 1}
    close_batch(queue)
    answer = queue.fire()
    assert (answer["event"], answer["reason"]) == (
        "refused",
        "batch 'b' is closed, so no job can come into it: open one with another name",
    )


def test_batches_are_bounded(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(batches, "MAX_BATCHES", 1)
    open_batch(queue)
    queue.restart()
    assert refused(queue, "OpenBatch", commands.check_open_batch("c")).code_name == "full"


def test_what_becomes_of_a_batch_is_told(queue: QueueDriver) -> None:
    open_batch(queue)
    queue.submit(batch="b")
    job, token = queue.take_one()
    queue.complete(job, token)
    closed = queue.command("CloseBatch", commands.check_close_batch("b"))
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


@given(STEPS)
@settings(max_examples=60, deadline=None)
def test_the_counts_equal_a_scan_whatever_happens(steps: list[tuple[str, Any]]) -> None:
    with new_queue() as queue:
        for name in ("a", "b"):
            open_batch(queue, name)
        jobs: list[str] = []
        gone: dict[str, list[str]] = {"a": [], "b": []}
        for step, what in steps:
            if step == "submit":
                delay = {"delay_ms": 1_000} if len(jobs) % 3 else {}
                item = {"task": "t", "batch": what, **delay}
                outcome = queue.command("Submit", commands.check_submit([item]))
                jobs += outcome.response["jobs"] if outcome.response else []
            elif step == "close":
                close_batch(queue, what)
            elif step == "tick":
                queue.tick(what * 1_000)
            elif step in ("complete", "fail"):
                for job, token in queue.take():
                    queue.extend(job, token)
                    queue.complete(job, token) if step == "complete" else queue.fail(job, token, retry=False)
            elif jobs:
                job = jobs[what % len(jobs)]
                before = queue.reader.get(job)
                getattr(queue, step)(job)
                if before is not None and queue.reader.get(job) is None:
                    gone[before["batch"]].append(before["state"])
            for name in ("a", "b"):
                found = queue.reader.get_batch(name)
                assert found is not None
                states = [job["state"] for job in queue.reader.list(batch=name)["jobs"]] + gone[name]
                assert found["counts"] == {state: states.count(state) for state in STATES}
                is_over = not found["is_open"] and all(state in FINISHED for state in states)
                assert found["is_finished"] == is_over == ("finished_ms" in found)
