"""Tests for unique keys, which prevent duplicate jobs in a queue, and for the Update command."""

from collections.abc import Callable
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.validators import DAY_MS
from tests.support.queue_driver import SESSION, QueueDriver


def submitted(queue: QueueDriver, *items: dict[str, Any]) -> dict[str, Any]:
    outcome = queue.command("Submit", commands.check_submit([{"task": "t", **item} for item in items]))
    assert outcome.response is not None
    return outcome.response


def test_a_key_is_held_until_its_job_is_finished(queue: QueueDriver) -> None:
    first = queue.submit(key="k")
    assert submitted(queue, {"key": "k"}) == {"jobs": [first], "how": ["existing"]}
    _, token = queue.take_one()
    assert submitted(queue, {"key": "k"})["jobs"] == [first]
    queue.complete(first, token)
    assert queue.submit(key="k") != first


def test_a_key_is_unique_in_its_queue_only(queue: QueueDriver) -> None:
    assert queue.submit(key="k") != queue.submit(key="k", queue="other")


def test_a_key_is_unique_whatever_the_partition(queue: QueueDriver) -> None:
    first = queue.submit(key="k", partition="ada")
    assert submitted(queue, {"key": "k", "partition": "eve"}) == {"jobs": [first], "how": ["existing"]}


def test_unique_for_holds_the_key_of_a_finished_job(queue: QueueDriver) -> None:
    first = queue.submit(key="k", unique_for_ms=5_000)
    queue.complete(*queue.take_one())
    queue.purge(first)
    queue.tick(4_999)
    assert submitted(queue, {"key": "k"}) == {"jobs": [first], "how": ["existing"]}
    queue.tick(1)
    assert queue.submit(key="k") != first
    assert queue.machine.next_due_ms() is None


@pytest.mark.parametrize(
    "end", [lambda queue, job: queue.fail(*queue.take_one(), retry=False), lambda queue, job: queue.cancel(job)]
)
def test_purged_without_a_success_a_job_lets_its_key_go(
    queue: QueueDriver, end: Callable[[QueueDriver, str], Any]
) -> None:
    """This lets a corrected job be submitted with the same key."""
    first = queue.submit(key="k", unique_for_ms=DAY_MS)
    end(queue, first)
    assert submitted(queue, {"key": "k"}) == {"jobs": [first], "how": ["existing"]}
    queue.purge(first)
    assert queue.machine.next_due_ms() is None
    second = queue.submit(key="k", unique_for_ms=DAY_MS)
    assert submitted(queue, {"key": "k"}) == {"jobs": [second], "how": ["existing"]}


def test_a_dead_job_that_is_pruned_lets_its_key_go(queue: QueueDriver) -> None:
    """Otherwise the key would stay held, with no job left that an operator could purge to release it."""
    first = queue.submit(key="k", unique_for_ms=90 * DAY_MS)
    queue.fail(*queue.take_one(), retry=False)
    queue.pass_time(31 * DAY_MS)
    queue.tick()
    assert queue.reader.get(first) is None
    assert queue.submit(key="k") != first


def test_a_job_that_is_purged_leaves_the_key_to_who_holds_it(queue: QueueDriver) -> None:
    first = queue.submit(key="k")
    queue.cancel(first)
    second = queue.submit(key="k")
    queue.purge(first)
    assert submitted(queue, {"key": "k"}) == {"jobs": [second], "how": ["existing"]}


def test_in_one_command_the_first_wins(queue: QueueDriver) -> None:
    answer = submitted(queue, {"key": "k"}, {}, {"key": "k", "on_conflict": "replace", "priority": 5})
    first, other, again = answer["jobs"]
    assert (first, answer["how"]) == (again, ["new", "new", "existing"])
    assert queue.get(first)["priority"] == 0
    assert other != first


def test_replace_gives_a_waiting_holder_new_arguments_and_time(queue: QueueDriver) -> None:
    """This is debouncing: the last submission within the delay is the one that runs."""
    job = queue.submit("t", key="k", args=[1], delay_ms=1_000)
    queue.pass_time(900)
    again = {"key": "k", "args": [2], "delay_ms": 1_000, "priority": 3, "on_conflict": "replace"}
    assert submitted(queue, again) == {"jobs": [job], "how": ["replaced"]}
    queue.tick(999)
    assert queue.state(job) == "scheduled"
    queue.tick(1)
    shown = queue.get(job)
    assert (shown["state"], shown["args"], shown["priority"]) == ("ready", [2], 3)
    queue.take_one()
    assert submitted(queue, again)["how"] == ["existing"]
    assert queue.get(job)["args"] == [2]


def test_refuse_refuses_the_whole_command(queue: QueueDriver) -> None:
    job = queue.submit(key="k")
    items = [{"task": "t"}, {"task": "t", "key": "k", "on_conflict": "refuse"}]
    outcome = queue.command("Submit", commands.check_submit(items), SESSION, 1, 1)
    assert outcome.rejection is not None
    assert outcome.rejection.code_name == "key_held"
    assert outcome.rejection.detail == {"item": 1, "key": "k", "holder": job}
    assert queue.machine.counts()["ready"] == 1


def test_a_retry_by_hand_takes_the_key_again_or_is_refused(queue: QueueDriver) -> None:
    first = queue.submit(key="k", unique_for_ms=5_000)
    queue.cancel(first)
    assert queue.retry(first)[0]["ok"]
    queue.tick(60_000)  # the key does not expire while the job is unfinished
    assert queue.submit(key="k") == first
    queue.cancel(first)
    queue.tick(5_000)
    second = queue.submit(key="k")
    [answer] = queue.retry(first)
    assert (answer["why"], answer["state"]) == ("key_held", "cancelled")
    assert answer["message"].endswith(f"by job {second}")


def test_a_retry_by_hand_takes_a_key_that_came_free(queue: QueueDriver) -> None:
    first = queue.submit(key="k")
    queue.cancel(first)
    assert queue.retry(first)[0]["ok"]
    assert submitted(queue, {"key": "k"}) == {"jobs": [first], "how": ["existing"]}


def test_what_was_cancelled_with_an_earlier_job_stays_so_while_another_holds_its_key(queue: QueueDriver) -> None:
    earlier = queue.submit()
    job = queue.submit(key="k", after=[earlier])
    queue.cancel(earlier)
    queue.resolve()
    another = queue.submit(key="k")
    queue.retry(earlier)
    queue.resolve()
    assert [queue.state(each) for each in (earlier, job, another)] == ["ready", "cancelled", "ready"]


def test_an_update_changes_what_does_not_run(queue: QueueDriver) -> None:
    first, second = queue.submit_many([{"task": "t"}, {"task": "t", "delay_ms": 60_000}])
    assert queue.update(second, delay_ms=0, priority=2, args=[7], kwargs={"x": 1})["state"] == "ready"
    assert queue.update(first, at_ms=queue.now_ms + 10)["state"] == "scheduled"
    shown = queue.get(second)
    assert (shown["priority"], shown["args"], shown["kwargs"]) == (2, [7], {"x": 1})
    assert queue.update(second, args=[])["ok"]
    assert (queue.get(second)["args"], queue.get(second)["kwargs"]) == ([], {"x": 1})
    assert [job for job, _ in queue.take(count=2)] == [second]
    assert queue.update(second, priority=1)["why"] == "wrong_state"
    assert queue.update("c16j00", priority=1)["why"] == "not_found"


def test_an_update_changes_what_waits_for_others(queue: QueueDriver) -> None:
    first = queue.submit()
    waiting = queue.submit(after=[first], delay_ms=60_000)
    assert queue.update(waiting, at_ms=queue.now_ms, priority=5, args=[7])["state"] == "waiting"
    queue.complete(*queue.take_one())
    queue.resolve()
    shown = queue.get(waiting)
    assert (shown["state"], shown["priority"], shown["args"]) == ("ready", 5, [7])


def test_an_update_moves_a_job_to_another_queue_with_its_key(queue: QueueDriver) -> None:
    job = queue.submit(key="k")
    assert queue.update(job, queue="other")["ok"]
    assert submitted(queue, {"key": "k", "queue": "other"})["jobs"] == [job]
    back = queue.submit(key="k")
    assert queue.update(job, queue="default")["why"] == "key_held"
    assert [taken for taken, _ in queue.take(queues=["other"])] == [job]
    assert [taken for taken, _ in queue.take(queues=["default"])] == [back]
    stats = queue.reader.stats()["queues"]
    assert (stats["default"]["running"], stats["other"]["running"]) == (1, 1)


def test_no_update_moves_a_job_to_a_queue_that_is_full(queue: QueueDriver) -> None:
    queue.submit(queue="full")
    job = queue.submit()
    queue.set_cluster(max_unfinished=1)
    assert queue.update(job, queue="full")["why"] == "full"
    assert queue.get(job)["queue"] == "default"


def test_a_take_counts_the_bytes_of_changed_arguments(queue: QueueDriver) -> None:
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
def test_wrong_options_are_refused(item: dict[str, Any]) -> None:
    with pytest.raises(BadArgument):
        commands.check_submit([{"task": "t", **item}])


@pytest.mark.parametrize(
    "change", [{}, {"task": "u"}, {"priority": 5_000}, {"delay_ms": 1, "at_ms": 1}, {"job": "x", "priority": 1}, 7]
)
def test_wrong_changes_are_refused(change: Any) -> None:
    with pytest.raises(BadArgument):
        commands.check_update([{"job": "c16j00", **change} if isinstance(change, dict) else change])


def test_replace_leaves_a_job_alone_that_was_taken_once(queue: QueueDriver) -> None:
    """An external store that deduplicates by job ID would skip the replaced arguments."""
    job = queue.submit("t", key="k", args=["invoice A"])
    queue.fail(*queue.take_one())
    assert queue.state(job) == "scheduled"
    again = {"key": "k", "args": ["invoice B"], "on_conflict": "replace"}
    assert submitted(queue, again) == {"jobs": [job], "how": ["existing"]}
    assert (queue.state(job), queue.get(job)["args"]) == ("scheduled", ["invoice A"])


def test_a_completion_hands_its_key_on(queue: QueueDriver) -> None:
    """A job that resubmits itself with the same key forms a loop whose runs never overlap."""
    queue.submit(key="poll")
    for on_conflict in ("return", "refuse", "replace"):
        job, token = queue.take_one()
        items = [{"task": "poll", "key": "poll", "on_conflict": on_conflict}]
        [answer] = queue.answer("Complete", commands.check_complete([[job, token, None, items]]))
        assert answer["state"] == "succeeded"
        [following] = [each["id"] for each in queue.reader.list(state="ready")["jobs"]]
        assert submitted(queue, {"key": "poll"}) == {"jobs": [following], "how": ["existing"]}


def test_a_completion_that_is_refused_keeps_its_key(queue: QueueDriver) -> None:
    job = queue.submit(key="k")
    _, token = queue.take_one()
    items = [{"task": "t", "key": "k"}, {"task": "t", "after": ["c16j00"]}]
    [answer] = queue.answer("Complete", commands.check_complete([[job, token, None, items]]))
    assert answer["why"] == "not_found"
    assert submitted(queue, {"key": "k"}) == {"jobs": [job], "how": ["existing"]}


def test_a_key_that_outlives_its_job_is_not_handed_on(queue: QueueDriver) -> None:
    job = queue.submit(key="k", unique_for_ms=5_000)
    _, token = queue.take_one()
    [answer] = queue.answer("Complete", commands.check_complete([[job, token, None, [{"task": "t", "key": "k"}]]]))
    assert answer["state"] == "succeeded"
    assert queue.machine.counts()["ready"] == 0


def test_a_death_that_submits_under_its_own_key_changes_nothing_of_the_dead(queue: QueueDriver) -> None:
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


def test_replace_leaves_another_tasks_job_alone(queue: QueueDriver) -> None:
    """Otherwise, the `charge` task would run with the reminder's arguments."""
    charge = queue.submit("charge", key="invoice 17", args=[17, 100], delay_ms=5_000)
    items = [{"task": "remind", "key": "invoice 17", "args": [17, "ada"], "on_conflict": "replace"}]
    refusal = queue.command("Submit", commands.check_submit(items)).rejection
    assert refusal is not None
    assert (refusal.code_name, refusal.detail["holder"]) == ("key_held", charge)
    assert queue.get(charge)["args"] == [17, 100]


def test_replace_replaces_the_deadline_with_the_time(queue: QueueDriver) -> None:
    """A debounced job must not miss its deadline because it was first submitted long ago."""
    first = {"key": "k", "delay_ms": 5_000, "start_within_ms": 8_000, "on_conflict": "replace"}
    [job] = submitted(queue, first)["jobs"]
    for _ in range(3):
        queue.tick(4_000)
        assert submitted(queue, first)["how"] == ["replaced"]
    queue.tick(5_000)
    assert queue.state(job) == "ready"
    queue.tick(3_000)
    assert queue.state(job) == "cancelled"


def test_a_job_whose_key_is_held_needs_nothing_that_it_names(queue: QueueDriver) -> None:
    """An outbox may resubmit a job long after its dependencies were deleted and its batch was closed."""
    queue.command("OpenBatch", commands.check_open_batch("b"))
    first = queue.submit()
    chain = [{"task": "t", "key": "k", "after": [first], "batch": "b", "unique_for_ms": 30 * DAY_MS}]
    [job] = queue.submit_many(chain)
    for _ in range(2):
        queue.complete(*queue.take_one())
    queue.command("CloseBatch", commands.check_close_batch("b"))
    queue.answer("Purge", commands.check_purge([job]))
    queue.answer("Purge", commands.check_purge([first]))
    assert submitted(queue, *chain) == {"jobs": [job], "how": ["existing"]}
