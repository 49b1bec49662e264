"""Tests for `on_dead` jobs, for submissions by a running attempt, and for jobs that cancel themselves."""

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import cluster_settings, commands
from glassraft.jobqueue.machine import timers
from tests.support.queue_driver import QueueDriver


def submitted_on(queue: QueueDriver) -> dict[str, object]:
    """Return the only `alert` job, which `on_dead` submitted."""
    [shown] = queue.reader.list(task="alert")["jobs"]
    return queue.get(str(shown["id"]))


def test_a_death_submits_the_task_with_the_jobs_id_in_one_step(queue: QueueDriver) -> None:
    job = queue.submit(on_dead="alert", max_attempts=1)
    assert queue.get(job)["on_dead"] == {"task": "alert"}
    _, token = queue.take_one()
    outcome = queue.command("Fail", commands.check_fail([[job, token, "no", "", True]]))
    alert = submitted_on(queue)
    assert (alert["args"], alert["state"], alert["queue"]) == ([job], "ready", "default")
    assert [(before, after) for _, before, after in outcome.transitions] == [("running", "dead"), ("", "ready")]


def test_its_form_is_that_of_a_job_and_its_own_arguments_come_behind(queue: QueueDriver) -> None:
    queue.submit(
        max_attempts=1,
        on_dead={"task": "alert", "args": ["mail"], "kwargs": {"to": "ops"}, "queue": "ops", "priority": 9},
    )
    job, token = queue.take_one()
    queue.fail(job, token)
    alert = submitted_on(queue)
    assert (alert["args"], alert["kwargs"]) == ([job, "mail"], {"to": "ops"})
    assert (alert["queue"], alert["priority"]) == ("ops", 9)


@pytest.mark.parametrize(
    "wrong",
    [
        {"args": []},
        7,
        {"task": "alert", "colour": 1},
        {"task": "alert", "after": [0]},
        {"task": "alert", "on_dead": "alert"},
        {"task": "alert", "batch": "b"},
    ],
)
def test_a_wrong_form_is_refused_at_submission(wrong: object) -> None:
    with pytest.raises(BadArgument):
        commands.check_submit([{"task": "t", "on_dead": wrong}])


def test_neither_success_nor_cancelling_submits_it(queue: QueueDriver) -> None:
    job = queue.submit(on_dead="alert")
    queue.complete(*queue.take_one())
    cancelled = queue.submit(on_dead="alert")
    queue.cancel(cancelled)
    assert queue.reader.list(task="alert")["jobs"] == []
    assert queue.state(job) == "succeeded"


def test_every_death_counts_also_by_time_and_once_each(queue: QueueDriver) -> None:
    job = queue.submit(on_dead="alert", max_attempts=1, deadline_ms=queue.now_ms + 60_000)
    _, token = queue.take_one()
    queue.extend(job, token)
    queue.tick(30_001)  # the lease expires
    queue.resolve()
    assert queue.state(job) == "dead"
    assert len(queue.reader.list(task="alert")["jobs"]) == 1
    queue.retry(job)
    again, token = queue.take_one()
    assert (again, queue.fail(job, token)["state"]) == (job, "dead")
    assert len(queue.reader.list(task="alert")["jobs"]) == 2


def test_a_full_queue_leaves_the_job_dead_and_its_error_says_so(queue: QueueDriver) -> None:
    queue.told("SetCluster", cluster_settings.check_set_cluster({"max_unfinished": 2}))
    queue.submit(max_attempts=1, on_dead={"task": "alert", "queue": "ops"})
    queue.submit_many([{"task": "t", "queue": "ops"}] * 2)
    job, token = queue.take_one()
    assert queue.fail(job, token, "no")["state"] == "dead"
    error = "no; alert was not submitted: queue 'ops' holds 2 unfinished jobs of at most 2"
    assert (queue.get(job)["error"], queue.get(job)["history"][-1]["error"]) == (error, error)
    assert queue.reader.list(task="alert")["jobs"] == []


def test_the_dead_jobs_own_place_in_a_full_queue_is_free_for_it(queue: QueueDriver) -> None:
    queue.told("SetCluster", cluster_settings.check_set_cluster({"max_unfinished": 1}))
    job = queue.submit(max_attempts=1, on_dead="alert")
    _, token = queue.take_one()
    queue.fail(job, token)
    assert submitted_on(queue)["state"] == "ready"


def test_ids_are_enough_where_a_thousand_jobs_die_in_one_command_and_more_by_time(queue: QueueDriver) -> None:
    item = {"task": "t", "on_dead": "alert", "max_attempts": 1}
    queue.submit_many([item] * 1_000)
    lost = queue.take(count=100)
    queue.answer("Extend", commands.check_extend("w1", lost, 1_000))
    queue.pass_time(31_000)
    taken = queue.take(count=900, lease_ms=3_600_000)
    queue.resolve()
    more = queue.submit_many([item] * 1_000)
    taken += [each for each in queue.take(count=1_000, lease_ms=1_000) if each[0] in set(more)][:100]
    queue.answer("Extend", commands.check_extend("w1", taken[-100:], 1_000))
    queue.pass_time(2_000)  # 100 leases have expired, but no command has applied that yet
    died = queue.answer("Fail", commands.check_fail([[*each, "no", "", False] for each in taken]))
    assert sum(each["ok"] for each in died) >= 900
    queue.resolve()
    alerts = queue.connection.execute("SELECT count(*), count(DISTINCT id) FROM jobs WHERE task = 'alert'").fetchone()
    assert alerts == (queue.machine.counts()["dead"],) * 2
    assert ids.IDS_PER_ENTRY - 1_000 < timers.MAX_TIMERS_PER_COMMAND  # without a lower timer budget, IDs would run out


def test_a_submission_by_an_attempt_counts_only_while_its_token_is_valid(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one()
    by = commands.check_submit([{"task": "next"}], by=(job, token))
    assert queue.command("Submit", by).rejection is None
    queue.fail(job, token)
    refusal = queue.command("Submit", by).rejection
    assert refusal is not None
    assert (refusal.code_name, refusal.detail) == ("stale_token", {"state": "scheduled"})
    assert len(queue.reader.list(task="next")["jobs"]) == 1


def test_a_job_that_cancels_itself_has_its_own_reason_as_its_error(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one()
    arguments = commands.check_release([[job, token, 0, "the customer has left", False, True]])
    assert queue.answer("Release", arguments) == [{"job": job, "ok": True, "state": "cancelled"}]
    assert queue.answer("Release", arguments) == [{"job": job, "ok": True, "state": "cancelled"}]
    assert queue.get(job)["error"] == "the customer has left"
    told = queue.submit()
    _, token = queue.take_one()
    queue.cancel(told)
    queue.answer("Release", commands.check_release([[told, token, 0, "I was told to", False, True]]))
    assert queue.get(told)["error"] == "I was told to"
