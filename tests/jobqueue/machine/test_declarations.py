"""A job by name gets its task's stored options, and one that came before them moves to the declared queue."""

import tracemalloc
from typing import Any

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.declarations import check_drop_declaration_command
from glassraft.jobqueue.commands.job_options import OPTIONS_BEFORE_CLAIM
from glassraft.jobqueue.commands.key_order import prepare_for_retries
from glassraft.jobqueue.commands.schedule_options import check_schedule_name
from glassraft.jobqueue.machine import cluster_settings, timers
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V12, STATE_MACHINE_V13
from tests.support.queue_driver import SESSION, QueueDriver

DECLARED = {"queue": "mail", "partition": "eu", "priority": 3, "tags": ["x"]}
DEBOUNCED = {"on_conflict": "debounce", "max_wait_ms": 5_000}


def read(queue: QueueDriver, job: str) -> dict[str, Any]:
    return {name: value for name, value in queue.get(job).items() if name in DECLARED}


def reject(queue: QueueDriver, /, **options: Any) -> Any:
    return queue.command("Submit", commands.check_submit_jobs_command([{"task": "task", **options}])).rejection


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, DECLARED),
        ({"queue": "other", "priority": 0}, DECLARED | {"queue": "other", "priority": 0}),
        ({"queue": None, "tags": None}, {"queue": "default", "partition": "eu", "priority": 3}),
        ({"complete": True}, {"queue": "default", "priority": 0}),
        (dict.fromkeys(OPTIONS_BEFORE_CLAIM), {"queue": "default", "priority": 0}),
    ],
)
def test_value_overrides_and_null_cancels_an_option(queue: QueueDriver, options: Any, expected: Any) -> None:
    queue.declare("task", DECLARED)
    queue.restart()
    job = queue.submit(**options)
    queue.run_due_timers()
    assert read(queue, job) == expected


def test_schedule_follow_up_and_handler_get_the_options(queue: QueueDriver) -> None:
    queue.declare("mail", DECLARED | DEBOUNCED)
    queue.set_schedule(job={"task": "mail", "key": "k"})
    queue.fire()
    queue.submit_many([{"task": "t"}, {"task": "t", "on_dead": "mail"}])
    first, second = queue.take(2)
    queue.execute("Complete", commands.check_complete_jobs_command([[*first, None, [{"task": "mail"}]]]))
    queue.fail(*second, retry=False)
    assert [read(queue, job["id"]) for job in queue.reader.list_jobs(task="mail")["jobs"]] == [DECLARED] * 3


def test_declared_debounce_keeps_the_last_version(queue: QueueDriver) -> None:
    queue.declare("task", DEBOUNCED)
    [job] = {queue.submit(key="k", delay_ms=60_000, args=[version]) for version in range(3)}
    assert queue.get(job)["args"] == [2]
    queue.tick(DEBOUNCED["max_wait_ms"])
    assert queue.state(job) == "ready"


def test_option_that_does_not_fit_is_left_out(queue: QueueDriver) -> None:
    queue.declare("task", DEBOUNCED | {"start_within_ms": 1_000})
    without_key = queue.submit(deadline_ms=queue.now_ms + 9_000)
    assert queue.get(without_key)["deadline_ms"] == queue.now_ms + 9_000
    [job] = {queue.submit(key="k", after=[without_key], args=[version]) for version in range(2)}
    assert queue.get(job)["args"] == [0]


def test_retried_submission_survives_a_declaration_and_an_upgraded_leader(queue: QueueDriver) -> None:
    old, new = (
        prepare_for_retries(commands.check_submit_jobs_command([{"task": "task", **nulls}]))
        for nulls in ({}, dict.fromkeys(OPTIONS_BEFORE_CLAIM))
    )
    first = queue.command("Submit", old, SESSION, 1, 1).response
    queue.declare("task", DECLARED)
    assert old != new
    assert [queue.command("Submit", each, SESSION, 1, 1).response for each in (old, new)] == [first] * 2


def test_ambiguous_name_needs_a_queue_until_one_declaration_is_dropped(queue: QueueDriver) -> None:
    queue.declare("task", {"queue": "billing"}, DECLARED)
    assert "`glassraft declarations drop task --queue billing`" in reject(queue).message
    assert "`glassraft declarations drop task --queue mail`" in reject(queue).message
    assert reject(queue, queue="neither").code_name == "bad_argument"
    assert read(queue, queue.submit(queue="mail")) == DECLARED
    assert read(queue, queue.submit(queue="neither", complete=True))["queue"] == "neither"
    drop = check_drop_declaration_command("task", "billing")
    queue.execute("DropDeclaration", drop)
    assert read(queue, queue.submit()) == DECLARED
    assert queue.command("DropDeclaration", drop).rejection.code_name == "not_found"


@pytest.mark.parametrize("other_queue", ["billing", "default"])
def test_ambiguous_run_and_handler_are_dead_until_they_are_retried(queue: QueueDriver, other_queue: str) -> None:
    queue.set_schedule(job={"task": "task"})
    queue.submit_many([{"task": "t", "on_dead": "task"}])
    queue.declare("task", {"queue": other_queue}, DECLARED)
    queue.fire()
    queue.fail(*queue.take_one(), retry=False)
    jobs = [job["id"] for job in queue.reader.list_jobs(task="task")["jobs"]]
    assert [queue.state(job) for job in jobs] == ["dead", "dead"]
    assert all(f"declarations drop task --queue {other_queue}`" in queue.get(job)["error"] for job in jobs)
    queue.execute("DropDeclaration", check_drop_declaration_command("task", other_queue))
    for job in jobs:
        queue.retry(job)
    queue.run_due_timers()
    assert [(queue.state(job), queue.get(job)["queue"]) for job in jobs] == [("ready", "mail")] * 2


@pytest.mark.parametrize("is_running", [False, True])
def test_ambiguous_run_does_not_cancel_the_previous_job(queue: QueueDriver, is_running: bool) -> None:
    queue.declare("task", DECLARED)
    queue.set_schedule(job={"task": "task"}, overlap="cancel")
    previous = queue.fire()["job"]
    if is_running:
        queue.take_one(queues=["mail"])
    events = queue.events(previous)
    queue.declare("task", {"queue": "billing"}, DECLARED)
    assert (queue.fire()["event"], queue.events(previous)) == ("skipped", events)
    queue.execute("DropDeclaration", check_drop_declaration_command("task", "billing"))
    assert queue.fire()["event"] == "fired"
    assert queue.events(previous)[-1].startswith("cancel")


def test_ambiguous_name_is_rejected_in_a_new_schedule_and_a_manual_run(queue: QueueDriver) -> None:
    queue.set_schedule(job={"task": "task"})
    queue.declare("task", {"queue": "billing"}, DECLARED)
    assert queue.execute("RunSchedule", check_schedule_name("s"))["event"] == "refused"
    queue.set_schedule(job={"task": "task"})  # An application may repeat this at every start.
    queue.set_schedule("chosen", job={"task": "task", "queue": "mail"})
    with pytest.raises(AssertionError, match="different modules declare the task 'task'"):
        queue.set_schedule("new", job={"task": "task"})
    assert not queue.reader.list_jobs()["jobs"]


@pytest.mark.parametrize("options", [{}, DECLARED | {"complete": True}])
def test_key_of_an_early_job_covers_the_declared_partition(queue: QueueDriver, options: Any) -> None:
    job = queue.submit(key="k", unique_for_ms=3_600_000)
    queue.declare("task", DECLARED)
    queue.run_due_timers()
    assert queue.submit(key="k", **options) == job
    assert "another partition" in reject(queue, key="k", partition="us").message
    queue.complete(*queue.take_one(queues=["mail"]))
    queue.purge(job)
    assert queue.submit(key="k", **options) == job


@pytest.mark.parametrize("chosen", [{"partition": "us"}, {"partition": None}, {"partition": ""}, {"complete": True}])
@pytest.mark.parametrize("is_early", [False, True])
def test_key_of_a_job_that_chose_its_partition_does_not_cover_the_declared_one(
    queue: QueueDriver, chosen: Any, is_early: bool
) -> None:
    queue.declare("other" if is_early else "task", DECLARED)
    holder = {"key": "k", "queue": "mail", "unique_for_ms": 3_600_000, **chosen}
    job = queue.submit(**holder)
    queue.declare("task", DECLARED)
    for policy in ("return", "replace", "debounce"):
        assert "another partition" in reject(queue, key="k", on_conflict=policy).message
    queue.complete(*queue.take_one(queues=["mail"]))
    queue.purge(job)
    assert "another partition" in reject(queue, key="k").message
    assert queue.submit(**holder) == job


def test_key_of_a_job_by_name_covers_a_partition_that_a_deployment_adds(queue: QueueDriver) -> None:
    queue.declare("task", {"queue": "mail"})
    job = queue.submit(key="k")
    queue.declare("task", DECLARED)
    assert queue.submit(key="k") == job
    queue.submit(task="parent")
    follow_ups = [{"task": "task", "key": "k"}]
    queue.execute("Complete", commands.check_complete_jobs_command([[*queue.take_one(), None, follow_ups]]))
    assert [each["id"] for each in queue.reader.list_jobs(task="task")["jobs"]] == [job]


def test_key_does_not_cover_the_partition_of_another_module(queue: QueueDriver) -> None:
    queue.declare("task", {"queue": "billing"}, DECLARED)
    queue.submit(key="k", queue="billing")
    assert "another partition" in reject(queue, key="k", queue="billing", partition="eu").message


def test_job_that_found_a_declaration_stays_in_the_default_queue(queue: QueueDriver) -> None:
    queue.declare("task", {"priority": 1})
    job = queue.submit()
    queue.declare("task", DECLARED)
    queue.run_due_timers()
    assert queue.get(job)["queue"] == "default"


def test_items_of_one_submission_with_one_key_need_the_same_partition(queue: QueueDriver) -> None:
    queue.declare("task", DECLARED)
    items = [{"task": "task", "key": "k", **each} for each in ({"partition": None}, {})]
    assert "another partition" in queue.command("Submit", commands.check_submit_jobs_command(items)).rejection.message


def test_key_from_before_the_upgrade_covers_the_declared_partition(queue: QueueDriver) -> None:
    queue.set_version(STATE_MACHINE_V12)
    job = queue.submit(key="k")
    queue.execute("SetMachineVersion", cluster_settings.encode_version_upgrade(STATE_MACHINE_V13))
    queue.declare("task", DECLARED)
    assert queue.submit(key="k", queue="default") == job


def test_early_jobs_move_in_bounded_steps_and_no_worker_claims_them_before(queue: QueueDriver) -> None:
    count = 3 * timers.MAX_TIMERS_PER_COMMAND
    queue.submit_many([{"task": "task", "delay_ms": 9_000 * (n % 2)} for n in range(count)])
    queue.declare("task", DECLARED)
    assert 0 < len(queue.tick().transitions) <= timers.MAX_TIMERS_PER_COMMAND
    assert not queue.take(count)
    queue.run_due_timers()
    counts = queue.reader.stats()["queues"]["mail"]
    assert (counts["ready"], counts["scheduled"]) == (count // 2, count // 2)


def test_job_whose_queue_was_chosen_stays(queue: QueueDriver) -> None:
    jobs = queue.submit_many([{"task": "task", **each} for each in ({"queue": "default"}, {"queue": None}, {}, {})])
    queue.update(jobs[2], queue="default")
    queue.declare("task", DECLARED)
    queue.run_due_timers()
    assert [queue.get(job)["queue"] for job in jobs] == ["default"] * 3 + ["mail"]


def test_running_job_moves_when_it_is_retried(queue: QueueDriver) -> None:
    job = queue.submit()
    attempt = queue.take_one()
    queue.declare("task", DECLARED)
    queue.run_due_timers()
    queue.fail(*attempt)
    queue.run_due_timers()
    assert (queue.get(job)["queue"], queue.events(job)[-1]) == ("mail", "moved")


def test_job_is_dead_if_its_key_is_held_in_the_declared_queue(queue: QueueDriver) -> None:
    job, holder = queue.submit(key="k"), queue.submit(key="k", queue="mail")
    queue.declare("task", DECLARED)
    queue.run_due_timers()
    assert queue.state(job) == "dead"
    assert holder in queue.get(job)["error"]
    queue.cancel(holder)
    queue.retry(job)
    queue.run_due_timers()
    assert (queue.state(job), queue.get(job)["queue"]) == ("ready", "mail")


def test_job_from_before_the_upgrade_stays(queue: QueueDriver) -> None:
    queue.set_version(STATE_MACHINE_V12)
    job = queue.submit()
    queue.execute("SetMachineVersion", cluster_settings.encode_version_upgrade(STATE_MACHINE_V13))
    queue.declare("task", DECLARED)
    queue.run_due_timers()
    assert queue.take_one()[0] == job


@pytest.mark.parametrize(("version", "is_held"), [(STATE_MACHINE_V12, False), (STATE_MACHINE_V13, True)])
def test_pause_holds_schedules_from_version_13(queue: QueueDriver, version: int, is_held: bool) -> None:
    queue.set_version(version)
    due_ms = queue.set_schedule()["due_ms"]
    queue.set_cluster(paused=1)
    queue.restart()
    assert queue.machine.next_schedule_due_ms() == (None if is_held else due_ms)
    queue.set_cluster(paused=0)
    assert queue.machine.next_schedule_due_ms() == due_ms


def test_list_of_schedules_does_not_hold_all_their_arguments(queue: QueueDriver) -> None:
    count, size = 100, 50_000
    for number in range(count):
        queue.set_schedule(f"s{number}", job={"task": "task", "args": ["x" * size]})
    queue.declare("task", DECLARED)
    tracemalloc.start()
    try:
        listed = queue.reader.list_schedules()["schedules"]
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert [each["queue"] for each in listed] == ["mail"] * count
    assert peak < count * size / 4
