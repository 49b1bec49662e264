"""Tests of keys that are held for other work than the submitted job's."""

import sqlite3
from collections.abc import Iterator
from typing import Any

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.records import NON_RETRYABLE_COMPLETION_ERRORS
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.cluster_settings import encode_version_upgrade
from glassraft.jobqueue.machine.store import Rejection
from glassraft.jobqueue.validators import DAY_MS
from tests.support import queue_driver
from tests.support.queue_driver import QueueDriver

KEYED = {"task": "ship", "key": "k", "unique_for_ms": 90 * DAY_MS}
POLICIES = ["return", "replace", "refuse", "debounce"]
OTHER_WORK = [{"task": "invoice"}, {"partition": "bob"}]


def reject(queue: QueueDriver, *items: dict[str, Any]) -> Rejection:
    before = queue.machine.job_counts_by_state()
    rejection = queue.command("Submit", commands.check_submit_jobs_command(list(items))).rejection
    assert rejection is not None
    assert rejection.code_name == "key_held"
    assert queue.machine.job_counts_by_state() == before
    return rejection


def run_all(queue: QueueDriver) -> None:
    while claims := queue.take(count=100):
        queue.execute_items("Complete", commands.check_complete_jobs_command([[*claim, None] for claim in claims]))
        queue.run_due_timers()


def run_and_prune_all(queue: QueueDriver) -> None:
    run_all(queue)
    for _ in range(3):
        queue.tick(8 * DAY_MS)
        queue.run_due_timers()
    assert queue.reader.list_jobs()["jobs"] == []


def complete_with(queue: QueueDriver, *items: dict[str, Any]) -> dict[str, Any]:
    queue.submit("parent", queue="parents")
    completion = [*queue.take_one(queues=["parents"]), None, list(items)]
    [response] = queue.execute_items("Complete", commands.check_complete_jobs_command([completion]))
    return dict(response)


def open_batch(queue: QueueDriver, name: str) -> str:
    return str(queue.execute("OpenBatch", commands.check_open_job_batch_command(name))["batch"])


def keyed(*keys: str) -> list[dict[str, Any]]:
    return [{**KEYED, "key": key} for key in keys]


def jobs_of(queue: QueueDriver, task: str) -> list[dict[str, Any]]:
    return [queue.get(job) for job in sorted(each["id"] for each in queue.reader.list_jobs(task=task)["jobs"])]


# Another task or partition


@pytest.mark.parametrize("policy", POLICIES)
@pytest.mark.parametrize("other", OTHER_WORK)
def test_key_of_other_work_is_rejected_until_it_expires(queue: QueueDriver, other: dict[str, Any], policy: str) -> None:
    item = {"task": "ship", "key": "k", "on_conflict": policy, **other}
    assert "held by item 0 of the same submission" in reject(queue, KEYED, item).message
    [holder] = queue.submit_many([KEYED])
    assert reject(queue, item).detail["holder"] == holder
    run_and_prune_all(queue)
    assert "name in the key" in reject(queue, item).message
    assert queue.submit_many([KEYED]) == [holder]
    queue.tick(90 * DAY_MS)
    assert queue.submit_many([item]) != [holder]


def test_keys_of_jobs_that_are_pruned_together_keep_their_tasks(queue: QueueDriver) -> None:
    items = [*keyed("a", "b"), {**KEYED, "partition": "bob"}, {"task": "plain"}]
    jobs = queue.submit_many(items)
    run_and_prune_all(queue)
    assert queue.submit_many(items[:3]) == jobs[:3]
    assert reject(queue, *({**item, "task": "invoice"} for item in items[:3])).detail["items"] == [0, 1, 2]


def test_key_keeps_its_task_when_its_job_moves_to_another_queue(queue: QueueDriver) -> None:
    [holder] = queue.submit_many([{**KEYED, "queue": "first"}])
    assert queue.update(holder, queue="default")["ok"]
    other = queue.submit("invoice", key="k", queue="first")
    queue.complete(*queue.take_one())
    queue.purge(holder)
    assert queue.update(other, queue="default")["why"] == "key_held"
    reject(queue, {"task": "invoice", "key": "k"})


def test_schedule_whose_key_another_task_holds_is_refused(queue: QueueDriver) -> None:
    queue.submit_many([KEYED])
    queue.set_schedule(every_ms=60_000, job={"task": "invoice", "key": "k"})
    firing = queue.fire()
    assert firing["event"] == "refused"
    assert "whose task is 'ship'" in firing["reason"]


@pytest.mark.parametrize("policy", POLICIES)
@pytest.mark.parametrize("other", OTHER_WORK)
def test_follow_up_job_loses_a_key_of_other_work(queue: QueueDriver, other: dict[str, Any], policy: str) -> None:
    item = {"task": "ship", "key": "k", "on_conflict": policy, "args": [1], **other}
    assert complete_with(queue, KEYED, item)["state"] == "succeeded"
    assert complete_with(queue, item)["state"] == "succeeded"
    created = [queue.get(job["id"]) for job in queue.reader.list_jobs(state="ready")["jobs"]]
    assert sorted((job["args"], job.get("key")) for job in created) == [([], "k"), ([1], None), ([1], None)]


def test_follow_up_job_is_still_deduplicated_or_refused_by_its_own_task(queue: QueueDriver) -> None:
    queue.submit_many([KEYED])
    assert complete_with(queue, KEYED)["state"] == "succeeded"
    assert complete_with(queue, {**KEYED, "on_conflict": "refuse"})["why"] == "key_held"
    assert len(jobs_of(queue, "ship")) == 1


def test_on_dead_job_loses_the_key_of_the_dead_job(queue: QueueDriver) -> None:
    [job] = queue.submit_many([{**KEYED, "on_dead": {"task": "alert", "key": "k"}}])
    queue.fail(*queue.take_one(), retry=False)
    assert [(each["args"], each.get("key")) for each in jobs_of(queue, "alert")] == [([job], None)]


# Workflows


@pytest.mark.parametrize("is_pruned", [False, True])
def test_holder_that_lacks_a_dependency_or_the_batch_is_rejected(queue: QueueDriver, is_pruned: bool) -> None:
    open_batch(queue, "old")
    first, _ = queue.submit_many([*keyed("first"), {**KEYED, "batch": "old"}])
    if is_pruned:
        run_and_prune_all(queue)
    open_batch(queue, "new")
    assert "lacks a dependency" in reject(queue, {"task": "pay"}, {**KEYED, "after": [0]}).message
    assert "lacks a dependency" in reject(queue, {**KEYED, "after": [first]}).message
    assert "not in batch 'new'" in reject(queue, {**KEYED, "batch": "new"}).message
    assert "not in batch 'new'" in reject(queue, {**KEYED, "key": "first", "batch": "new"}).message


def test_chain_whose_steps_share_a_key_is_rejected(queue: QueueDriver) -> None:
    reject(queue, KEYED, {**KEYED, "after": [0]})


def test_error_names_the_cause_if_the_batch_of_the_holder_has_expired(queue: QueueDriver) -> None:
    open_batch(queue, "b")
    queue.submit_many([{**KEYED, "batch": "b"}])
    queue.execute("CloseBatch", commands.check_close_job_batch_command("b"))
    run_and_prune_all(queue)
    open_batch(queue, "b")
    assert "whose batch no longer exists" in reject(queue, {**KEYED, "batch": "b"}).message


@pytest.mark.parametrize(
    ("items", "cause"),
    [
        ([{"task": "pay"}, {**KEYED, "after": [0]}], "lacks a dependency"),
        ([{**KEYED, "batch": "b"}], "not in batch 'b'"),
        ([*keyed("new", "k"), {"task": "total", "after": [0, 1]}], "another order"),
        ([{**KEYED, "on_conflict": "refuse"}, {**KEYED, "batch": "b"}], "not in batch 'b'"),
    ],
)
def test_completion_is_rejected_for_good_if_a_holder_is_outside_the_workflow_of_a_follow_up_job(
    queue: QueueDriver, items: list[dict[str, Any]], cause: str
) -> None:
    open_batch(queue, "b")
    queue.submit_many([KEYED])
    response = complete_with(queue, *items)
    assert response["why"] in NON_RETRYABLE_COMPLETION_ERRORS
    assert cause in response["message"]
    assert [job["task"] for job in queue.reader.list_jobs()["jobs"]] == ["parent", "ship"]


def test_follow_up_job_that_depends_on_the_completing_job_is_an_ordinary_duplicate(queue: QueueDriver) -> None:
    for _ in range(2):
        queue.submit("parent", queue="parents")
        job, token = queue.take_one(queues=["parents"])
        completion = [job, token, None, [{**KEYED, "after": [job]}]]
        assert queue.execute_items("Complete", commands.check_complete_jobs_command([completion]))[0]["ok"]
    assert len(jobs_of(queue, "ship")) == 1


@pytest.mark.parametrize("shape", ["chain", "group", "batch"])
def test_repeated_workflow_returns_the_existing_jobs_at_every_stage(queue: QueueDriver, shape: str) -> None:
    a, b, c = keyed("a", "b", "c")
    batch = open_batch(queue, "b")
    items = {
        "chain": [a, {**b, "after": [0]}, {**c, "after": [1]}],
        "group": [a, b, {**c, "after": [0, 1]}],
        "batch": [{**a, "batch": "b"}, {**b, "batch": batch}, {**c, "after": [batch]}],
    }[shape]
    jobs = queue.submit_many(items)
    queue.execute("CloseBatch", commands.check_close_job_batch_command("b"))
    for _ in jobs:
        assert queue.submit_many(items) == jobs
        queue.complete(*queue.take_one())
        queue.run_due_timers()
    run_and_prune_all(queue)
    assert queue.submit_many(items) == jobs


def test_group_is_rejected_only_if_a_duplicate_moves_or_removes_a_result(queue: QueueDriver) -> None:
    a, b = queue.submit_many(keyed("a", "b"))
    then = {"task": "total", "after": [0, 1]}
    for keys in [("new", "a"), ("b", "a"), ("a", "a"), ("new", "new")]:
        rejection = reject(queue, *keyed(*keys), then)
        assert rejection.detail["item"] == 1
        assert "another order" in rejection.message
    reject(queue, *keyed("a"), {"task": "total", "after": [b, 0]})
    assert queue.submit_many(keyed("b", "a", "a")) == [b, a, a]
    for keys in [("a", "b"), ("b", "new")]:
        *jobs, last = queue.submit_many([*keyed(*keys), then])
        assert queue.get(last)["after"] == jobs


# Version 11


@pytest.fixture
def old_queue(monkeypatch: pytest.MonkeyPatch) -> Iterator[QueueDriver]:
    """Yield a queue that was created at version 11, and so lacks the columns of version 12."""
    connection = sqlite3.connect(":memory:", isolation_level=None)
    schema.create(connection, "11-")
    monkeypatch.setattr(queue_driver, "empty_queue", lambda: connection)
    with queue_driver.new_queue() as queue:
        yield queue


def test_any_holder_is_returned_before_version_12(old_queue: QueueDriver) -> None:
    queue = old_queue
    open_batch(queue, "b")
    [holder] = queue.submit_many([KEYED])
    other = {"task": "invoice", "key": "k", "partition": "bob", "batch": "b", "after": [0]}
    assert queue.submit_many([{"task": "pay"}, other, {"task": "total", "after": [0, 1]}])[1] == holder
    assert complete_with(queue, {"task": "invoice", "key": "k"})["state"] == "succeeded"
    assert jobs_of(queue, "invoice") == []
    for policy in ("replace", "refuse", "debounce"):
        rejection = reject(queue, {"task": "invoice", "key": "k", "on_conflict": policy})
        assert rejection.message == f"the key 'k' of queue 'default' is held by job {holder}"


def test_keys_held_at_the_upgrade_are_compared_unless_their_job_is_gone(old_queue: QueueDriver) -> None:
    queue = old_queue
    [pruned] = queue.submit_many(keyed("pruned"))
    run_and_prune_all(queue)
    chain = [*keyed("a"), {**KEYED, "key": "b", "after": [0]}]
    jobs = queue.submit_many(chain)
    queue.complete(*queue.take_one())
    queue.command("SetMachineVersion", encode_version_upgrade(12))
    for _ in range(2):
        assert queue.submit_many(chain) == jobs
        assert queue.submit_many(keyed("pruned")) == [pruned]
        reject(queue, {"task": "invoice", "key": "a"})
        reject(queue, {"task": "invoice", "key": "b"})
        queue.run_due_timers()
        run_and_prune_all(queue)
        queue.restart()
