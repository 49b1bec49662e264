"""Tests for the explanations of why a job is waiting, with one case for each condition that a Take checks."""

import random
from typing import Any

import pytest

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch.job_wait_reasons import (
    MAX_ROWS_SCANNED_AHEAD,
    QueueWorkerAvailability,
    WaitExplanationContext,
)
from tests.jobqueue.machine.wait_explanations import BUSY_WORKER, blocking_reason, explain_waiting
from tests.support.queue_driver import QueueDriver, new_queue


def test_explains_queue_concurrency_limit(queue: QueueDriver) -> None:
    queue.set_queue(max_running=2)
    *_, third = queue.submit_many([{"task": "t"}] * 3)
    queue.take(count=2)
    queue.pass_time(5_000)
    answer = explain_waiting(queue, third)
    assert answer.question == f"Why is job {third} waiting?"
    assert [(each.words, each.holds, each.values) for each in answer.conditions] == [
        ("the job has been submitted", True, "5 s ago"),
        ("its start time has been reached", True, ""),
        ("its queue is not paused", True, "default"),
        ("its queue is below the concurrency limit", False, "2 of 2 running"),
        ("it is next in its queue", None, ""),
        ("a worker is polling its queue", None, "w1, last seen 3 s ago"),
        ("one of those workers has a free slot", None, "2 running in its queue"),
    ]
    assert (
        answer.conclusion
        == "Queue 'default' has reached its concurrency limit (2 of 2 running): a job must finish first."
    )


def test_explains_unfinished_dependencies(queue: QueueDriver) -> None:
    first, second = queue.submit_many([{"task": "t"}] * 2)
    queue.take()
    job = queue.submit(after=[first, second])
    condition = "its dependencies have finished"
    assert blocking_reason(explain_waiting(queue, job)) == (
        condition,
        "2 remaining",
        f"The job depends on job {first}, which is running, and on 1 more.",
    )
    queue.complete(first, queue.get(first)["token"])
    queue.run_due_timers()
    assert blocking_reason(explain_waiting(queue, job)) == (
        condition,
        "1 remaining",
        f"The job depends on job {second}, which is ready.",
    )


def test_explains_future_start_time(queue: QueueDriver) -> None:
    job = queue.submit(delay_ms=90_000, deadline_ms=queue.now_ms + 600_000)
    queue.pass_time(30_000)
    answer = explain_waiting(queue, job)
    assert blocking_reason(answer) == (
        "its start time has been reached",
        "in 1 min",
        "The job is scheduled to start in 1 min.",
    )
    assert (answer.conditions[2].words, answer.conditions[2].values) == ("its deadline has not passed", "in 9.5 min")


def test_explains_retry_backoff(queue: QueueDriver) -> None:
    job = queue.submit(backoff={"delays_ms": [20_000]})
    queue.fail(*queue.take_one(), error="ValueError: no\nmore")
    assert blocking_reason(explain_waiting(queue, job)) == (
        "its start time has been reached",
        "in 20 s",
        "Attempt 1 of 10 failed (ValueError: no); the next may start in 20 s.",
    )


def test_explains_delay_after_release(queue: QueueDriver) -> None:
    job = queue.submit("mend")
    queue.release(*queue.take_one(), delay_ms=5_000, reason="no task mend", task_is_unknown=True)
    expected = "A worker that does not know task 'mend' released the job; it can be claimed again in 5 s."
    assert explain_waiting(queue, job).conclusion == expected
    queue.tick(5_000)
    queue.release(*queue.take_one(), delay_ms=7_000, reason="not now")
    assert (
        explain_waiting(queue, job).conclusion
        == "The job's worker released it (not now); it can be claimed again in 7 s."
    )


def test_deadline_is_reported_as_passed_only_after_next_command(queue: QueueDriver) -> None:
    """As in a Take, the deadline is compared with the time of the last command."""
    queue.submit_many([{"task": "t"}] * 300)
    job = queue.submit(deadline_ms=queue.now_ms + 1_000)
    queue.pass_time(2_000)
    assert explain_waiting(queue, job).conditions[2].holds is True
    queue.tick()
    assert explain_waiting(queue, job).conclusion.startswith(
        "No: it was cancelled 0 ms ago: its deadline passed before"
    )


def test_explains_paused_queue(queue: QueueDriver) -> None:
    job = queue.submit(queue="letters & <bills>")
    queue.set_queue("letters & <bills>", paused=True)
    assert blocking_reason(explain_waiting(queue, job)) == (
        "its queue is not paused",
        "letters & <bills>",
        "Queue 'letters & <bills>' is paused: none of its jobs can start until it is resumed.",
    )


def test_explains_queue_rate_limit(queue: QueueDriver) -> None:
    """A token is added every 20 s, and 5 s have elapsed since the last start."""
    *_, last = queue.submit_many([{"task": "t"}] * 4)
    queue.set_queue(rate=[3, 60_000])
    queue.take(count=4)
    queue.pass_time(5_000)
    assert blocking_reason(explain_waiting(queue, last)) == (
        "its queue's rate limit allows a start",
        "3 per 1 min",
        "Queue 'default' has reached its rate limit (3 per 1 min): the next job can start in 15 s.",
    )


def test_explains_partition_concurrency_and_rate_limits(queue: QueueDriver) -> None:
    queue.set_queue(partition_max_running=1, partitions={"bob": {"max_running": None, "rate": [1, 10_000]}})
    jobs = [{"task": "t", "partition": name} for name in ("ada", "ada", "bob", "bob")]
    _, ada, _, bob = queue.submit_many(jobs)
    assert len(queue.take(count=4)) == 2
    assert blocking_reason(explain_waiting(queue, ada)) == (
        "its partition is below the concurrency limit",
        "1 of 1 running",
        "Partition 'ada' has reached its concurrency limit (1 of 1 running): a job must finish first.",
    )
    queue.pass_time(4_000)
    queue.set_queue(partitions={"bob": {"max_running": 2, "rate": [1, 10_000]}})
    assert blocking_reason(explain_waiting(queue, bob)) == (
        "its partition's rate limit allows a start",
        "1 per 10 s",
        "Partition 'bob' has reached its rate limit (1 per 10 s): the next job can start in 6 s.",
    )


def test_explains_number_of_jobs_ahead(queue: QueueDriver) -> None:
    """The job with the higher priority is next, although it was submitted last."""
    job, other = queue.submit_many([{"task": "t"}] * 2)
    urgent = queue.submit(priority=5)
    condition = "it is next in its queue"
    assert blocking_reason(explain_waiting(queue, job)) == (
        condition,
        "1",
        f"1 job is ahead of this one: {urgent} is next.",
    )
    assert blocking_reason(explain_waiting(queue, other)) == (
        condition,
        "2",
        f"2 jobs are ahead of this one: {urgent} is next.",
    )
    queue.submit_many([{"task": "t", "priority": 1}] * 200)
    assert blocking_reason(explain_waiting(queue, job))[1] == "100 or more"


def test_jobs_ahead_exclude_tasks_that_no_worker_supports(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "foreign"}] * 3)
    known = queue.submit("a")
    job = queue.submit("a")
    knows_a = QueueWorkerAvailability(("w1",), 0, frozenset("a"))
    assert blocking_reason(explain_waiting(queue, job, knows_a))[1:] == (
        "1",
        f"1 job is ahead of this one: {known} is next.",
    )
    assert explain_waiting(queue, known, knows_a).conclusion.startswith("The job is next")
    queue.submit_many([{"task": "foreign", "priority": 1}] * MAX_ROWS_SCANNED_AHEAD)
    answer = explain_waiting(queue, known, knows_a, awaited=True)
    assert answer.reason is None
    assert answer.conclusion == (
        "Too many jobs are ahead of this one to check them all, "
        "and no worker knows the tasks of those that were checked."
    )


def test_jobs_ahead_follow_round_robin_order_in_fair_queue(queue: QueueDriver) -> None:
    """Partition "ada" was served last, so the job of "bob" is next, although it was submitted later."""
    queue.set_queue(fair=True)
    jobs = [{"task": "t", "partition": name} for name in ("ada", "ada", "ada", "bob")]
    _, second, third, bob = queue.submit_many(jobs)
    queue.take()
    assert blocking_reason(explain_waiting(queue, second))[2] == f"1 job is ahead of this one: {bob} is next."
    assert blocking_reason(explain_waiting(queue, third))[2] == f"2 jobs are ahead of this one: {bob} is next."
    assert explain_waiting(queue, bob).conclusion.startswith("The job is next")


@pytest.mark.parametrize(
    ("takers", "holds", "conclusion"),
    [
        (QueueWorkerAvailability(), False, "No worker is polling queue 'default': start one."),
        (
            QueueWorkerAvailability(quiet=["w1", "w2"]),
            False,
            "All workers of queue 'default' are quiet and do not claim jobs: w1, w2.",
        ),
        (
            QueueWorkerAvailability(silent=["w1"]),
            False,
            "No worker is polling queue 'default' any more; it was last polled by w1.",
        ),
        (
            QueueWorkerAvailability(is_complete=False),
            None,
            "The leader is new and has not seen a worker of queue 'default' yet: try again in a few seconds.",
        ),
    ],
)
def test_explains_absence_of_active_workers(
    queue: QueueDriver, takers: QueueWorkerAvailability, holds: bool | None, conclusion: str
) -> None:
    """Without a worker, the jobs that are ahead do not matter."""
    queue.submit()
    answer = explain_waiting(queue, queue.submit(), takers)
    assert answer.conditions[-1].words == "a worker is polling its queue"
    assert (answer.conditions[-1].holds, answer.conclusion) == (holds, conclusion)


def test_explains_task_that_no_worker_supports(queue: QueueDriver) -> None:
    job = queue.submit("mend")
    answer = explain_waiting(queue, job, QueueWorkerAvailability(("w1", "w2"), 0, frozenset("ab")))
    assert blocking_reason(answer) == (
        "one of those workers knows its task",
        "mend",
        "No worker of queue 'default' knows task 'mend': start one that does, "
        "or restart the workers if the task's file has changed.",
    )
    assert answer.conditions[-3].values == "w1 and 1 more, last seen 0 ms ago"
    queue.submit("a", priority=1)
    conclusion = explain_waiting(queue, job, QueueWorkerAvailability(("w1",), 0, frozenset("ab"))).conclusion
    assert conclusion.endswith("is next. Also, no worker of queue 'default' knows task 'mend'.")


def test_explains_that_next_job_waits_for_free_worker(queue: QueueDriver) -> None:
    job = queue.submit()
    expected = "The job is next: the first worker of queue 'default' with a free slot will claim it."
    assert blocking_reason(explain_waiting(queue, job)) == (
        "one of those workers has a free slot",
        "0 running in its queue",
        expected,
    )
    silent = explain_waiting(queue, job, QueueWorkerAvailability(("w1",), 40_000, None)).conclusion
    assert silent == f"{expected} The workers were last seen 40 s ago: check that they are still running."
    queue.submit_many([{"task": "t", "queue": "urgent"}] * 2)
    busy = explain_waiting(
        queue, job, QueueWorkerAvailability(("w1",), 0, None, preferred_queues=["idle", "urgent"])
    ).conclusion
    assert busy == f"{expected} However, one of the workers serves queue 'urgent' first, which has 2 ready jobs."
    answer = explain_waiting(queue, job, awaited=True)
    assert (answer.reason, answer.conclusion) == (None, "Nothing is blocking the job: a worker is about to claim it.")


def test_running_and_finished_jobs_are_reported_as_not_waiting(queue: QueueDriver) -> None:
    done, dead, cancelled, running = queue.submit_many([{"task": "t", "max_attempts": 1}] * 4)
    queue.complete(*queue.take_one())
    queue.fail(*queue.take_one(worker="w2"), error="ValueError: no.")
    queue.cancel(cancelled)
    queue.take(worker="w3", lease_ms=30_000)
    queue.pass_time(12_000)
    assert explain_waiting(queue, done).question == f"Is job {done} waiting?"
    assert explain_waiting(queue, done).conclusion == "No: it succeeded 12 s ago. Its last worker was w1."
    assert explain_waiting(queue, dead).conclusion == "No: it died 12 s ago: ValueError: no. Its last worker was w2."
    expected = "No: it was cancelled 12 s ago: cancelled on request. No worker ever claimed it."
    assert explain_waiting(queue, cancelled).conclusion == expected
    answer = explain_waiting(queue, running)
    caveat = "If the worker has died, the job stays claimed until its lease expires."
    assert answer.conclusion == f"No: w3 claimed it 12 s ago. {caveat}"
    assert [(each.words, each.values) for each in answer.conditions] == [
        ("the job has been submitted", "12 s ago"),
        ("a worker has claimed it", "w3, attempt 1 of 1"),
        ("its lease is valid", "18 s left"),
    ]
    queue.cancel(running)
    queue.pass_time(1_000)
    assert (
        explain_waiting(queue, running).conclusion
        == f"No: w3 claimed it 13 s ago. Cancellation was requested 1 s ago. {caveat}"
    )


def test_explains_submission_that_is_not_yet_applied(queue: QueueDriver) -> None:
    queue.submit()
    applied = queue.machine.applied_index
    number = ids.parse_job_id(queue.submit()) + ids.IDS_PER_LOG_ENTRY
    answer = explain_waiting(queue, ids.format_job_id(number), last_index=applied + 2)
    assert blocking_reason(answer) == (
        "the job has been submitted",
        f"log index {applied + 2}, lastApplied {applied + 1}",
        "The job's entry is in the leader's log, but has not been applied yet: "
        "it must first be replicated to a majority.",
    )


def test_explains_purged_or_foreign_job_id(queue: QueueDriver) -> None:
    def missing(text: str) -> str:
        number, end = ids.parse_job_id(text), queue.machine.applied_index
        view = WaitExplanationContext(queue.now_ms, end, lambda queue: BUSY_WORKER, lambda queue, task: False)
        assert queue.machine.explain_why_job_waits(number, view) is None
        return queue.machine.explain_missing_job(number, end)

    job = queue.submit()
    queue.cancel(job)
    queue.purge(job)
    assert missing(job) == f"there is no job {job}: it was deleted or never existed"
    assert missing("m2d17bgg7esc00").endswith("so it may belong to another cluster")


@pytest.mark.thorough
def test_explanation_agrees_with_take_under_random_operations() -> None:
    """With random queue settings, a Take claims exactly the jobs that are reported as not blocked."""
    rng = random.Random(7)
    blocked = taken = 0
    for _ in range(12):
        with new_queue() as queue:
            queue.set_queue(**random_settings(rng))
            for _ in range(25):
                done = apply_random_step(queue, rng)
                queue.run_due_timers()
                known = queue.reader.list_jobs(state="ready", limit=50)["jobs"]
                free = [job["id"] for job in known if explain_waiting(queue, job["id"], awaited=True).reason is None]
                blocked += len(known) - len(free)
                taken += len(free)
                assert [job for job, _ in queue.take()] == free, done
    assert min(blocked, taken) > 40


def random_settings(rng: random.Random) -> dict[str, Any]:
    rate = [rng.randint(1, 4), 5_000]
    all_settings = {
        "max_running": rng.randint(1, 6),
        "rate": rate,
        "fair": True,
        "partition_max_running": rng.randint(1, 3),
        "partition_rate": rate,
        "partitions": {"a": {"max_running": 1}},
    }
    return {name: value for name, value in all_settings.items() if rng.random() < 0.4} | {"paused": False}


def apply_random_step(queue: QueueDriver, rng: random.Random) -> str:
    """Apply a random operation to the queue and return a description of it."""
    running = queue.reader.list_jobs(state="running")["jobs"]
    match rng.randrange(5):
        case 0 | 1:
            options = {"priority": rng.randint(0, 2)} | ({"partition": rng.choice("abc")} if rng.random() < 0.7 else {})
            return queue.submit(**options)
        case 2 if running:
            job = rng.choice(running)["id"]
            queue.complete(job, queue.get(job)["token"])
            return f"completed {job}"
        case 3:
            return str(queue.set_queue(**random_settings(rng)))
        case _:
            queue.tick(rng.randint(1, 3_000))
            return "time"


@pytest.mark.parametrize("cause", ["delay", "rate", "partition_rate", "idle cluster"])
@pytest.mark.parametrize("deadline_in_ms", [30_000, 60_000, 60_001])
def test_no_start_is_promised_at_or_after_the_deadline(queue: QueueDriver, cause: str, deadline_in_ms: int) -> None:
    """Each cause keeps the job from starting for a minute."""
    start_ms = queue.now_ms + 60_000
    if cause.endswith("rate"):
        queue.set_queue(**{cause: [1, 60_000]})
        queue.submit(partition="a")
        queue.complete(*queue.take_one())
    delay_ms = 60_000 if cause == "delay" else 0
    job = queue.submit(partition="a", delay_ms=delay_ms, deadline_ms=queue.now_ms + deadline_in_ms)
    if cause == "idle cluster":
        queue.pass_time(60_000)
    conclusion = explain_waiting(queue, job, awaited=True).conclusion
    queue.tick(start_ms - queue.now_ms)
    queue.take()
    assert queue.get(job)["state"] == ("cancelled" if "deadline" in conclusion else "running")
