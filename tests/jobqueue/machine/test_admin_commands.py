"""Tests for the Cancel, Retry and Purge commands."""

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from tests.support.queue_driver import SESSION, QueueDriver, all_rows


def make_running_job(queue: QueueDriver, **options: object) -> tuple[str, int]:
    """Submit a job, claim it and mark it as started. Return its ID and fencing token."""
    job = queue.submit(**options)
    _, token = queue.take_one()
    queue.extend(job, token)
    return job, token


def make_dead_job(queue: QueueDriver, **options: object) -> str:
    job, token = make_running_job(queue, **options)
    queue.fail(job, token, retry=False)
    return job


def test_job_that_is_not_running_is_cancelled_immediately(queue: QueueDriver) -> None:
    ready, scheduled = queue.submit(), queue.submit(delay_ms=1_000)
    assert queue.cancel(ready, scheduled) == [
        {"job": ready, "ok": True, "state": "cancelled"},
        {"job": scheduled, "ok": True, "state": "cancelled"},
    ]
    assert queue.take(count=2) == []
    assert queue.machine.next_timer_due_ms() is None
    assert (queue.get(ready)["error"], queue.events(ready)) == ("cancelled on request", ["submitted", "cancelled"])


def test_cancel_request_is_reported_by_next_extend(queue: QueueDriver) -> None:
    job, token = make_running_job(queue)
    assert queue.cancel(job) == [{"job": job, "ok": True, "state": "running", "cancel_requested": True}]
    assert queue.extend(job, token)["cancel_requested"] is True
    assert queue.get(job)["cancel_requested_ms"] == queue.now_ms


def test_job_can_succeed_after_cancel_request(queue: QueueDriver) -> None:
    job, token = make_running_job(queue)
    queue.cancel(job)
    assert queue.complete(job, token, 7)["state"] == "succeeded"
    assert queue.get(job)["result"] == 7


def test_fail_release_or_expiry_after_cancel_request_cancels_job(queue: QueueDriver) -> None:
    failed, token = make_running_job(queue)
    queue.cancel(failed)
    response = queue.fail(failed, token, "ValueError: no")
    assert response["state"] == "cancelled"
    assert queue.fail(failed, token, "ValueError: no") == response
    released, token = make_running_job(queue)
    queue.cancel(released)
    assert queue.release(released, token)["state"] == "cancelled"
    lost, token = make_running_job(queue)
    queue.cancel(lost)
    queue.tick(30_000)
    assert queue.state(lost) == "cancelled"
    assert queue.get(failed)["history"][-1]["error"] == "ValueError: no"
    assert {queue.get(job)["error"] for job in (failed, released, lost)} == {"cancelled on request"}
    assert queue.take(count=3) == []


def test_running_job_is_cancelled_after_grace_period(queue: QueueDriver) -> None:
    job, token = make_running_job(queue)
    queue.extend(job, token, lease_ms=3_600_000)
    queue.pass_time(5_000)
    queue.cancel(job)
    queue.pass_time(10_000)
    queue.cancel(job)  # a second request does not change the grace period
    assert queue.extend(job, token, lease_ms=3_600_000)["lease_until_ms"] == queue.now_ms + 20_000
    queue.tick(19_999)
    assert queue.state(job) == "running"
    queue.tick(1)
    assert queue.state(job) == "cancelled"
    assert queue.events(job) == ["submitted", "taken", "cancel_requested", "cancelled"]
    assert queue.complete(job, token)["why"] == "stale_token"


def test_outage_does_not_count_towards_cancel_grace_period(queue: QueueDriver) -> None:
    job, token = make_running_job(queue)
    queue.cancel(job)
    queue.new_leader(600_000)
    queue.tick(29_000)
    assert queue.complete(job, token)["ok"]


def test_cancel_rejects_succeeded_or_unknown_job_and_is_idempotent(queue: QueueDriver) -> None:
    job, token = make_running_job(queue)
    queue.complete(job, token)
    before = queue.get(job)
    [response, missing] = queue.cancel(job, "c16j00")
    assert (response["why"], response["state"]) == ("wrong_state", "succeeded")
    assert (missing["why"], missing["state"]) == ("not_found", "")
    assert queue.get(job) == before
    cancelled = queue.submit()
    assert queue.cancel(cancelled) == queue.cancel(cancelled)


def test_manual_retry_grants_original_or_requested_attempts(queue: QueueDriver) -> None:
    job = make_dead_job(queue, max_attempts=2, backoff={"base_ms": 0})
    for attempts, expected in ((None, 2), (1, 1), (3, 3), (None, 2)):
        assert queue.retry(job, attempts=attempts)[0]["state"] == "ready"
        assert "finished_ms" not in queue.get(job)
        for n in range(expected):
            _, token = queue.take_one()
            assert queue.fail(job, token)["state"] == ("dead" if n == expected - 1 else "ready")
    assert queue.get(job)["attempt"] == 9


def test_manual_retry_is_rejected_if_queue_is_full(queue: QueueDriver) -> None:
    job = queue.submit()
    queue.cancel(job)
    queue.set_cluster(max_unfinished=1)
    queue.submit()
    [response] = queue.retry(job)
    assert (response["why"], response["state"]) == ("full", "cancelled")
    assert response["message"] == "queue 'default' holds 1 unfinished jobs of at most 1"


def test_fencing_token_increases_across_manual_retry(queue: QueueDriver) -> None:
    job, old = make_running_job(queue)
    queue.fail(job, old, retry=False)
    queue.retry(job)
    _, new = queue.take_one()
    assert new > old
    assert queue.complete(job, old)["why"] == "stale_token"
    assert queue.extend(job, new)["ok"]


def test_manual_retry_clears_cancel_request(queue: QueueDriver) -> None:
    job, token = make_running_job(queue)
    queue.cancel(job)
    queue.release(job, token)
    queue.retry(job)
    _, token = queue.take_one()
    assert "cancel_requested" not in queue.extend(job, token)
    assert queue.fail(job, token)["state"] == "scheduled"


@pytest.mark.parametrize("state", ["ready", "succeeded"])
def test_retry_of_ready_or_succeeded_job_is_rejected(queue: QueueDriver, state: str) -> None:
    job = queue.submit()
    if state == "succeeded":
        queue.complete(*queue.take_one())
    assert queue.retry(job)[0]["why"] == "wrong_state"
    assert queue.state(job) == state


def test_purge_deletes_all_rows_of_job(queue: QueueDriver) -> None:
    one, token = make_running_job(queue)
    queue.complete(one, token, "result")
    other = make_dead_job(queue)
    queue.retry(other)
    queue.fail(*queue.take_one(), traceback="traceback", retry=False)
    assert queue.purge(one, other) == [{"job": one, "ok": True, "state": ""}, {"job": other, "ok": True, "state": ""}]
    rows = all_rows(queue.connection)
    assert [rows[table] for table in ("jobs", "arguments", "results", "history", "tracebacks", "due")] == [[]] * 6
    assert queue.machine.job_counts_by_state() == dict.fromkeys(queue.machine.job_counts_by_state(), 0)
    assert queue.purge(one)[0]["why"] == "not_found"
    assert queue.complete(one, token)["why"] == "not_found"


def test_purge_of_unfinished_job_is_rejected(queue: QueueDriver) -> None:
    job = queue.submit()
    [response] = queue.purge(job)
    assert (response["why"], response["state"]) == ("wrong_state", "ready")
    assert queue.state(job) == "ready"


def test_repeated_retry_in_session_executes_once(queue: QueueDriver) -> None:
    job = make_dead_job(queue)
    arguments = commands.check_retry_jobs_command([job])
    first = queue.command("Retry", arguments, SESSION, 1, 1)
    queue.fail(*queue.take_one(), retry=False)
    assert queue.command("Retry", arguments, SESSION, 1, 1).response == first.response
    assert queue.state(job) == "dead"


@pytest.mark.parametrize(
    ("jobs", "attempts"), [([], None), ("c16j00", None), (["nonsense"], None), (["c16j00"], 0), (["c16j00"], "3")]
)
def test_invalid_retry_arguments_are_rejected(jobs: object, attempts: object) -> None:
    with pytest.raises(BadArgument):
        commands.check_retry_jobs_command(jobs, attempts)
