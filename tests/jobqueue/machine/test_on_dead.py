"""Tests for `on_dead` jobs, for submissions by a running attempt, and for jobs that cancel themselves."""

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import cluster_settings, commands
from glassraft.jobqueue.machine import timers
from tests.support.queue_driver import QueueDriver


def get_alert_job(queue: QueueDriver) -> dict[str, object]:
    """Return the only `alert` job, which `on_dead` submitted."""
    [summary] = queue.reader.list_jobs(task="alert")["jobs"]
    return queue.get(str(summary["id"]))


def test_on_dead_job_is_submitted_atomically_with_dead_job_id(queue: QueueDriver) -> None:
    job = queue.submit(on_dead="alert", max_attempts=1)
    assert queue.get(job)["on_dead"] == {"task": "alert"}
    _, token = queue.take_one()
    outcome = queue.command("Fail", commands.check_fail_jobs_command([[job, token, "no", "", True]]))
    alert = get_alert_job(queue)
    assert (alert["args"], alert["state"], alert["queue"]) == ([job], "ready", "default")
    assert [(before, after) for _, before, after in outcome.transitions] == [("running", "dead"), ("", "ready")]


def test_on_dead_accepts_job_options_and_prepends_job_id_to_args(queue: QueueDriver) -> None:
    queue.submit(
        max_attempts=1,
        on_dead={"task": "alert", "args": ["mail"], "kwargs": {"to": "ops"}, "queue": "ops", "priority": 9},
    )
    job, token = queue.take_one()
    queue.fail(job, token)
    alert = get_alert_job(queue)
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
def test_invalid_on_dead_is_rejected_at_submission(wrong: object) -> None:
    with pytest.raises(BadArgument):
        commands.check_submit_jobs_command([{"task": "t", "on_dead": wrong}])


def test_on_dead_is_not_submitted_on_success_or_cancellation(queue: QueueDriver) -> None:
    job = queue.submit(on_dead="alert")
    queue.complete(*queue.take_one())
    cancelled = queue.submit(on_dead="alert")
    queue.cancel(cancelled)
    assert queue.reader.list_jobs(task="alert")["jobs"] == []
    assert queue.state(job) == "succeeded"


def test_on_dead_is_submitted_once_per_death_including_lease_expiry(queue: QueueDriver) -> None:
    job = queue.submit(on_dead="alert", max_attempts=1, deadline_ms=queue.now_ms + 60_000)
    _, token = queue.take_one()
    queue.extend(job, token)
    queue.tick(30_001)  # the lease expires
    queue.run_due_timers()
    assert queue.state(job) == "dead"
    assert len(queue.reader.list_jobs(task="alert")["jobs"]) == 1
    queue.retry(job)
    again, token = queue.take_one()
    assert (again, queue.fail(job, token)["state"]) == (job, "dead")
    assert len(queue.reader.list_jobs(task="alert")["jobs"]) == 2


def test_on_dead_rejected_by_full_queue_is_noted_in_job_error(queue: QueueDriver) -> None:
    queue.execute("SetCluster", cluster_settings.check_cluster_settings_command({"max_unfinished": 2}))
    queue.submit(max_attempts=1, on_dead={"task": "alert", "queue": "ops"})
    queue.submit_many([{"task": "t", "queue": "ops"}] * 2)
    job, token = queue.take_one()
    assert queue.fail(job, token, "no")["state"] == "dead"
    error = "no; alert was not submitted: queue 'ops' holds 2 unfinished jobs of at most 2"
    assert (queue.get(job)["error"], queue.get(job)["history"][-1]["error"]) == (error, error)
    assert queue.reader.list_jobs(task="alert")["jobs"] == []


def test_on_dead_job_can_use_queue_capacity_freed_by_dead_job(queue: QueueDriver) -> None:
    queue.execute("SetCluster", cluster_settings.check_cluster_settings_command({"max_unfinished": 1}))
    job = queue.submit(max_attempts=1, on_dead="alert")
    _, token = queue.take_one()
    queue.fail(job, token)
    assert get_alert_job(queue)["state"] == "ready"


@pytest.mark.thorough
def test_on_dead_ids_are_unique_if_failures_and_expiries_share_a_command(queue: QueueDriver) -> None:
    item = {"task": "t", "on_dead": "alert", "max_attempts": 1}
    queue.submit_many([item] * 1_000)
    lost = queue.take(count=100)
    queue.execute_items("Extend", commands.check_extend_leases_command("w1", lost, 1_000))
    queue.pass_time(31_000)
    taken = queue.take(count=900, lease_ms=3_600_000)
    queue.run_due_timers()
    more = queue.submit_many([item] * 1_000)
    taken += [each for each in queue.take(count=1_000, lease_ms=1_000) if each[0] in set(more)][:100]
    queue.execute_items("Extend", commands.check_extend_leases_command("w1", taken[-100:], 1_000))
    queue.pass_time(2_000)  # 100 leases have expired, but no command has applied that yet
    died = queue.execute_items("Fail", commands.check_fail_jobs_command([[*each, "no", "", False] for each in taken]))
    assert sum(each["ok"] for each in died) >= 900
    queue.run_due_timers()
    alerts = queue.connection.execute("SELECT count(*), count(DISTINCT id) FROM jobs WHERE task = 'alert'").fetchone()
    assert alerts == (queue.machine.job_counts_by_state()["dead"],) * 2
    assert (
        ids.IDS_PER_LOG_ENTRY - 1_000 < timers.MAX_TIMERS_PER_COMMAND
    )  # without a lower timer budget, IDs would run out


def test_submit_by_attempt_requires_valid_fencing_token(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one()
    by = commands.check_submit_jobs_command([{"task": "next"}], by=(job, token))
    assert queue.command("Submit", by).rejection is None
    queue.fail(job, token)
    rejection = queue.command("Submit", by).rejection
    assert rejection is not None
    assert (rejection.code_name, rejection.detail) == ("stale_token", {"state": "scheduled"})
    assert len(queue.reader.list_jobs(task="next")["jobs"]) == 1


def test_self_cancelled_job_records_its_reason_as_error(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one()
    arguments = commands.check_release_jobs_command([[job, token, 0, "the customer has left", False, True]])
    assert queue.execute_items("Release", arguments) == [{"job": job, "ok": True, "state": "cancelled"}]
    assert queue.execute_items("Release", arguments) == [{"job": job, "ok": True, "state": "cancelled"}]
    assert queue.get(job)["error"] == "the customer has left"
    cancel_requested = queue.submit()
    _, token = queue.take_one()
    queue.cancel(cancel_requested)
    queue.execute_items(
        "Release", commands.check_release_jobs_command([[cancel_requested, token, 0, "I was told to", False, True]])
    )
    assert queue.get(cancel_requested)["error"] == "I was told to"
