"""Tests for unique keys, which prevent duplicate jobs in a queue, and for the Update command."""

from collections.abc import Callable
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.validators import DAY_MS
from tests.support.queue_driver import SESSION, QueueDriver


def submit_items(queue: QueueDriver, *items: dict[str, Any]) -> dict[str, Any]:
    outcome = queue.command("Submit", commands.check_submit_jobs_command([{"task": "task", **each} for each in items]))
    assert outcome.response is not None
    return outcome.response


def test_key_is_held_until_job_finishes(queue: QueueDriver) -> None:
    first = queue.submit(key="k")
    assert submit_items(queue, {"key": "k"}) == {"jobs": [first], "how": ["existing"]}
    _, token = queue.take_one()
    assert submit_items(queue, {"key": "k"})["jobs"] == [first]
    queue.complete(first, token)
    assert queue.submit(key="k") != first


def test_key_is_unique_per_queue(queue: QueueDriver) -> None:
    assert queue.submit(key="k") != queue.submit(key="k", queue="other")


def test_key_is_unique_across_partitions_before_version_12(queue: QueueDriver) -> None:
    queue.set_version(11)
    first = queue.submit(key="k", partition="ada")
    assert submit_items(queue, {"key": "k", "partition": "eve"}) == {"jobs": [first], "how": ["existing"]}


def test_unique_for_holds_key_after_job_finishes(queue: QueueDriver) -> None:
    first = queue.submit(key="k", unique_for_ms=5_000)
    queue.complete(*queue.take_one())
    queue.purge(first)
    queue.tick(4_999)
    assert submit_items(queue, {"key": "k"}) == {"jobs": [first], "how": ["existing"]}
    queue.tick(1)
    assert queue.submit(key="k") != first
    assert queue.machine.next_timer_due_ms() is None


@pytest.mark.parametrize(
    "end", [lambda queue, job: queue.fail(*queue.take_one(), retry=False), lambda queue, job: queue.cancel(job)]
)
def test_purging_dead_or_cancelled_job_releases_key(queue: QueueDriver, end: Callable[[QueueDriver, str], Any]) -> None:
    """This lets a corrected job be submitted with the same key."""
    first = queue.submit(key="k", unique_for_ms=DAY_MS)
    end(queue, first)
    assert submit_items(queue, {"key": "k"}) == {"jobs": [first], "how": ["existing"]}
    queue.purge(first)
    assert queue.machine.next_timer_due_ms() is None
    second = queue.submit(key="k", unique_for_ms=DAY_MS)
    assert submit_items(queue, {"key": "k"}) == {"jobs": [second], "how": ["existing"]}


def test_pruning_dead_job_releases_key(queue: QueueDriver) -> None:
    """Otherwise the key would stay held, with no job left that an operator could purge to release it."""
    first = queue.submit(key="k", unique_for_ms=90 * DAY_MS)
    queue.fail(*queue.take_one(), retry=False)
    queue.pass_time(31 * DAY_MS)
    queue.tick()
    assert queue.reader.get_job(first) is None
    assert queue.submit(key="k") != first


def test_purging_former_holder_does_not_release_key(queue: QueueDriver) -> None:
    first = queue.submit(key="k")
    queue.cancel(first)
    second = queue.submit(key="k")
    queue.purge(first)
    assert submit_items(queue, {"key": "k"}) == {"jobs": [second], "how": ["existing"]}


@pytest.mark.parametrize("is_held", [False, True])
@pytest.mark.parametrize("first_policy", ["return", "replace", "debounce"])
def test_last_replacement_wins_if_key_repeats_in_one_command(
    queue: QueueDriver, first_policy: str, is_held: bool
) -> None:
    if is_held:
        queue.submit(key="k", args=[0])
    response = submit_items(
        queue,
        {"key": "k", "args": [1], "on_conflict": first_policy, "start_within_ms": 500},
        {"key": "k", "args": [2], "on_conflict": "replace", "delay_ms": 100},
        {"key": "k", "args": [3], "on_conflict": "replace", "delay_ms": 1_000, "priority": 5},
        {"key": "k", "args": [4]},
    )
    [job] = set(response["jobs"])
    assert response["how"][1:] == ["replaced", "replaced", "existing"]
    queue.tick(999)
    assert queue.state(job) == "scheduled"
    queue.tick(1)
    details = queue.get(job)
    assert (details["state"], details["args"], details["priority"]) == ("ready", [3], 5)


def test_replace_returns_other_task_of_the_same_command_before_version_12(queue: QueueDriver) -> None:
    queue.set_version(11)
    other_task = {"task": "remind", "key": "k", "args": [2], "on_conflict": "replace"}
    response = submit_items(queue, {"key": "k", "args": [1]}, other_task)
    [job] = set(response["jobs"])
    assert (response["how"], queue.get(job)["args"]) == (["new", "existing"], [1])


def test_job_replaced_in_the_same_command_keeps_its_dependencies(queue: QueueDriver) -> None:
    correction = {"key": "k", "args": [2], "on_conflict": "replace"}
    first, job, _ = submit_items(queue, {}, {"key": "k", "after": [0]}, correction)["jobs"]
    details = queue.get(job)
    assert (details["state"], details["after"], details["args"]) == ("waiting", [first], [2])
    queue.complete(*queue.take_one())
    queue.run_due_timers()
    assert queue.state(job) == "ready"


def test_first_item_wins_if_key_repeats_in_one_command_before_version_10(queue: QueueDriver) -> None:
    queue.set_version(9)
    response = submit_items(queue, {"key": "k"}, {}, {"key": "k", "on_conflict": "replace", "priority": 5})
    first, other, again = response["jobs"]
    assert (first, response["how"]) == (again, ["new", "new", "existing"])
    assert queue.get(first)["priority"] == 0
    assert other != first


def test_replace_updates_arguments_and_start_time_of_unclaimed_holder(queue: QueueDriver) -> None:
    """This is debouncing: the last submission within the delay is the one that runs."""
    job = queue.submit(key="k", args=[1], delay_ms=1_000)
    queue.pass_time(900)
    again = {"key": "k", "args": [2], "delay_ms": 1_000, "priority": 3, "on_conflict": "replace"}
    assert submit_items(queue, again) == {"jobs": [job], "how": ["replaced"]}
    queue.tick(999)
    assert queue.state(job) == "scheduled"
    queue.tick(1)
    details = queue.get(job)
    assert (details["state"], details["args"], details["priority"]) == ("ready", [2], 3)
    queue.take_one()
    assert submit_items(queue, again)["how"] == ["existing"]
    assert queue.get(job)["args"] == [2]


def test_on_conflict_refuse_rejects_whole_command(queue: QueueDriver) -> None:
    job = queue.submit(key="k")
    items = [{"task": "t"}, {"task": "task", "key": "k", "on_conflict": "refuse"}]
    outcome = queue.command("Submit", commands.check_submit_jobs_command(items), SESSION, 1, 1)
    assert outcome.rejection is not None
    assert outcome.rejection.code_name == "key_held"
    assert outcome.rejection.detail == {"item": 1, "key": "k", "holder": job}
    assert queue.machine.job_counts_by_state()["ready"] == 1


def test_manual_retry_reacquires_key_unless_another_job_holds_it(queue: QueueDriver) -> None:
    first = queue.submit(key="k", unique_for_ms=5_000)
    queue.cancel(first)
    assert queue.retry(first)[0]["ok"]
    queue.tick(60_000)  # the key does not expire while the job is unfinished
    assert queue.submit(key="k") == first
    queue.cancel(first)
    queue.tick(5_000)
    second = queue.submit(key="k")
    [response] = queue.retry(first)
    assert (response["why"], response["state"]) == ("key_held", "cancelled")
    assert response["message"].endswith(f"by job {second}")


def test_manual_retry_reacquires_released_key(queue: QueueDriver) -> None:
    first = queue.submit(key="k")
    queue.cancel(first)
    assert queue.retry(first)[0]["ok"]
    assert submit_items(queue, {"key": "k"}) == {"jobs": [first], "how": ["existing"]}


def test_dependent_stays_cancelled_if_another_job_holds_its_key(queue: QueueDriver) -> None:
    earlier = queue.submit()
    job = queue.submit(key="k", after=[earlier])
    queue.cancel(earlier)
    queue.run_due_timers()
    another = queue.submit(key="k")
    queue.retry(earlier)
    queue.run_due_timers()
    assert [queue.state(each) for each in (earlier, job, another)] == ["ready", "cancelled", "ready"]


def test_update_changes_ready_or_scheduled_job_but_not_running_job(queue: QueueDriver) -> None:
    first, second = queue.submit_many([{"task": "t"}, {"task": "t", "delay_ms": 60_000}])
    assert queue.update(second, delay_ms=0, priority=2, args=[7], kwargs={"x": 1})["state"] == "ready"
    assert queue.update(first, at_ms=queue.now_ms + 10)["state"] == "scheduled"
    details = queue.get(second)
    assert (details["priority"], details["args"], details["kwargs"]) == (2, [7], {"x": 1})
    assert queue.update(second, args=[])["ok"]
    assert (queue.get(second)["args"], queue.get(second)["kwargs"]) == ([], {"x": 1})
    assert [job for job, _ in queue.take(count=2)] == [second]
    assert queue.update(second, priority=1)["why"] == "wrong_state"
    assert queue.update("c16j00", priority=1)["why"] == "not_found"


def test_update_changes_job_waiting_for_dependencies(queue: QueueDriver) -> None:
    first = queue.submit()
    waiting = queue.submit(after=[first], delay_ms=60_000)
    assert queue.update(waiting, at_ms=queue.now_ms, priority=5, args=[7])["state"] == "waiting"
    queue.complete(*queue.take_one())
    queue.run_due_timers()
    details = queue.get(waiting)
    assert (details["state"], details["priority"], details["args"]) == ("ready", 5, [7])


def test_update_moves_job_and_key_to_another_queue(queue: QueueDriver) -> None:
    job = queue.submit(key="k")
    assert queue.update(job, queue="other")["ok"]
    assert submit_items(queue, {"key": "k", "queue": "other"})["jobs"] == [job]
    back = queue.submit(key="k")
    assert queue.update(job, queue="default")["why"] == "key_held"
    assert [taken for taken, _ in queue.take(queues=["other"])] == [job]
    assert [taken for taken, _ in queue.take(queues=["default"])] == [back]
    stats = queue.reader.stats()["queues"]
    assert (stats["default"]["running"], stats["other"]["running"]) == (1, 1)


def test_update_into_full_queue_is_rejected(queue: QueueDriver) -> None:
    queue.submit(queue="full")
    job = queue.submit()
    queue.set_cluster(max_unfinished=1)
    assert queue.update(job, queue="full")["why"] == "full"
    assert queue.get(job)["queue"] == "default"


def test_take_size_limit_counts_updated_arguments(queue: QueueDriver) -> None:
    jobs = queue.submit_many([{"task": "t"}] * 40)
    for job in jobs:
        queue.update(job, args=["x" * 260_000])
    assert len(queue.take(count=100)) == 32


@pytest.mark.parametrize(
    "item",
    [
        {"unique_for_ms": 5},
        {"on_conflict": "refuse"},
        {"key": "k", "on_conflict": "ignore"},
        {"key": ""},
        {"key": "k", "unique_for_ms": -1},
    ],
)
def test_invalid_key_options_are_rejected(item: dict[str, Any]) -> None:
    with pytest.raises(BadArgument):
        commands.check_submit_jobs_command([{"task": "t", **item}])


@pytest.mark.parametrize(
    "change", [{}, {"task": "u"}, {"priority": 5_000}, {"delay_ms": 1, "at_ms": 1}, {"job": "x", "priority": 1}, 7]
)
def test_invalid_update_is_rejected(change: Any) -> None:
    with pytest.raises(BadArgument):
        commands.check_update_jobs_command([{"job": "c16j00", **change} if isinstance(change, dict) else change])


def test_replace_does_not_change_previously_claimed_job(queue: QueueDriver) -> None:
    """An external store that deduplicates by job ID would skip the replaced arguments."""
    job = queue.submit(key="k", args=["invoice A"])
    queue.fail(*queue.take_one())
    assert queue.state(job) == "scheduled"
    again = {"key": "k", "args": ["invoice B"], "on_conflict": "replace"}
    assert submit_items(queue, again) == {"jobs": [job], "how": ["existing"]}
    assert (queue.state(job), queue.get(job)["args"]) == ("scheduled", ["invoice A"])


def test_completion_passes_key_to_follow_up_job(queue: QueueDriver) -> None:
    """A job that resubmits itself with the same key forms a loop whose runs never overlap."""
    queue.submit("poll", key="poll")
    for on_conflict in ("return", "refuse", "replace"):
        job, token = queue.take_one()
        items = [{"task": "poll", "key": "poll", "on_conflict": on_conflict}]
        [response] = queue.execute_items("Complete", commands.check_complete_jobs_command([[job, token, None, items]]))
        assert response["state"] == "succeeded"
        [following] = [each["id"] for each in queue.reader.list_jobs(state="ready")["jobs"]]
        assert submit_items(queue, {"task": "poll", "key": "poll"}) == {"jobs": [following], "how": ["existing"]}


def test_job_keeps_key_if_completion_is_rejected(queue: QueueDriver) -> None:
    job = queue.submit(key="k")
    _, token = queue.take_one()
    items = [{"task": "t", "key": "k"}, {"task": "t", "after": ["c16j00"]}]
    [response] = queue.execute_items("Complete", commands.check_complete_jobs_command([[job, token, None, items]]))
    assert response["why"] == "not_found"
    assert submit_items(queue, {"key": "k"}) == {"jobs": [job], "how": ["existing"]}


def test_key_with_unique_for_is_not_passed_to_follow_up_job(queue: QueueDriver) -> None:
    job = queue.submit(key="k", unique_for_ms=5_000)
    _, token = queue.take_one()
    [response] = queue.execute_items(
        "Complete", commands.check_complete_jobs_command([[job, token, None, [{"task": "task", "key": "k"}]]])
    )
    assert response["state"] == "succeeded"
    assert queue.machine.job_counts_by_state()["ready"] == 0


def test_on_dead_with_same_key_does_not_replace_dead_job(queue: QueueDriver) -> None:
    """Regression: the dying job's row still showed it as waiting for a retry, so it could be replaced."""
    job = queue.submit(
        key="k",
        unique_for_ms=3_600_000,
        start_within_ms=60_000,
        backoff={"delays_ms": [1_000]},
        on_dead={"task": "alert", "key": "k", "on_conflict": "replace"},
    )
    queue.fail(*queue.take_one())
    queue.tick(60_000)
    assert queue.state(job) == "dead"
    assert queue.get(job)["args"] == []


def test_replace_is_rejected_if_holder_has_different_task(queue: QueueDriver) -> None:
    """Otherwise, the `charge` task would run with the reminder's arguments."""
    charge = queue.submit("charge", key="invoice 17", args=[17, 100], delay_ms=5_000)
    items = [{"task": "remind", "key": "invoice 17", "args": [17, "ada"], "on_conflict": "replace"}]
    rejection = queue.command("Submit", commands.check_submit_jobs_command(items)).rejection
    assert rejection is not None
    assert (rejection.code_name, rejection.detail["holder"]) == ("key_held", charge)
    assert queue.get(charge)["args"] == [17, 100]


def test_replace_also_updates_deadline(queue: QueueDriver) -> None:
    """A debounced job must not miss its deadline because it was first submitted long ago."""
    first = {"key": "k", "delay_ms": 5_000, "start_within_ms": 8_000, "on_conflict": "replace"}
    [job] = submit_items(queue, first)["jobs"]
    for _ in range(3):
        queue.tick(4_000)
        assert submit_items(queue, first)["how"] == ["replaced"]
    queue.tick(5_000)
    assert queue.state(job) == "ready"
    queue.tick(3_000)
    assert queue.state(job) == "cancelled"


def test_duplicate_submission_ignores_missing_dependency_and_closed_batch(queue: QueueDriver) -> None:
    """An outbox may resubmit a job long after its dependencies were deleted and its batch was closed."""
    queue.command("OpenBatch", commands.check_open_job_batch_command("b"))
    first = queue.submit()
    chain = [{"task": "task", "key": "k", "after": [first], "batch": "b", "unique_for_ms": 30 * DAY_MS}]
    [job] = queue.submit_many(chain)
    for _ in range(2):
        queue.complete(*queue.take_one())
    queue.command("CloseBatch", commands.check_close_job_batch_command("b"))
    queue.execute_items("Purge", commands.check_purge_jobs_command([job]))
    queue.execute_items("Purge", commands.check_purge_jobs_command([first]))
    assert submit_items(queue, *chain) == {"jobs": [job], "how": ["existing"]}
