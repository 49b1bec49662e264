"""Tests of the retry rules for a task that raises an exception group."""

import asyncio
from contextlib import AsyncExitStack

import pytest

from glassraft import Cancel, GiveUp, JobQueue, Snooze, task
from glassraft.attempts.hooks import NO_HOOKS, JobLifecycleHooks
from glassraft.attempts.invocation import run_task, run_task_async
from glassraft.attempts.repeated_cancellation import INTERRUPTION_MESSAGE
from glassraft.tasks.registry import TASKS
from glassraft.testing import ManualClock, drain

pytestmark = pytest.mark.usefixtures("tasks_as_before")


class UploadErrors(ExceptionGroup):
    pass


def group(*errors):
    return ExceptionGroup("unhandled errors in a TaskGroup", errors)


def claim_job(of_task):
    with JobQueue.embedded() as queue:
        queue.submit(of_task)
        [job] = queue.take("worker", ["default"], 1)
    return job


def run_once(error, **rules):
    """Return the state, the number of failures and the details of a job whose first attempt raises `error`."""

    @task(name=f"raises-{len(TASKS)}", **rules)
    def raises():
        raise error

    with JobQueue.embedded(clock=ManualClock()) as queue:
        job = queue.submit(raises)
        drain(queue)
        details = job.refresh()
    return details["state"], details["failures"], details


@pytest.mark.sampled(3)
@pytest.mark.parametrize("rules", [{}, {"retry_on": OSError}, {"retry_on": Exception}, {"give_up_on": LookupError}])
@pytest.mark.parametrize("error", [OSError("down"), KeyError("k"), GiveUp("declined"), Cancel("paid"), Snooze(60)])
def test_group_of_one_kind_ends_like_the_bare_exception(error, rules):
    *bare_outcome, bare = run_once(error, **rules)
    *outcome, grouped = run_once(group(group(error), error), **rules)
    assert (outcome, grouped.get("error")) == (bare_outcome, bare.get("error"))


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("errors", "state", "failures", "message"),
    [
        ((Snooze(60), OSError("down")), "scheduled", 1, "OSError: down"),
        ((Snooze(60), KeyError("k")), "dead", 1, "KeyError: 'k'"),
        ((OSError("down"), KeyError("k")), "dead", 1, "KeyError: 'k'"),
        ((OSError("down"), GiveUp("declined")), "dead", 1, "GiveUp: declined"),
        ((Cancel("paid"), KeyError("k")), "dead", 1, "KeyError: 'k'"),
        ((Cancel("paid"), OSError("down"), Snooze(60)), "cancelled", 0, "paid"),
        ((Snooze(5), Snooze(60)), "scheduled", 0, "snoozed for 60 s"),
    ],
)
@pytest.mark.parametrize("order", [list, reversed])
def test_most_final_outcome_wins_in_a_mixed_group(errors, state, failures, message, order):
    *outcome, details = run_once(group(*order(errors)), retry_on=OSError)
    assert outcome == [state, failures]
    assert details["history"][-1]["error"].endswith(message)


def test_traceback_shows_every_exception_of_the_group():
    *_, details = run_once(group(OSError("down"), KeyError("currency")))
    traceback = details["history"][-1]["traceback"]
    assert "OSError: down" in traceback
    assert "KeyError: 'currency'" in traceback


@pytest.mark.parametrize(
    ("error", "rules", "state"),
    [
        (group(GiveUp()), {"retry_on": ExceptionGroup}, "scheduled"),
        (group(OSError()), {"give_up_on": ExceptionGroup}, "dead"),
        (group(Snooze(1)), {"give_up_on": BaseExceptionGroup}, "dead"),
        (group(UploadErrors("uploads", [KeyError()])), {"retry_on": UploadErrors}, "scheduled"),
        (group(KeyError()), {"retry_on": UploadErrors}, "dead"),
    ],
)
def test_rule_that_names_a_group_class_applies_to_the_whole_group(error, rules, state):
    assert run_once(error, **rules)[:2] == (state, 1)


def test_snooze_in_a_task_group_is_no_failure_for_hooks():
    async def request():
        raise Snooze(60)

    @task
    async def snoozes_in_task_group():
        async with asyncio.TaskGroup() as requests:
            requests.create_task(request())

    failures = []
    hooks = JobLifecycleHooks(on_failure=lambda _, error: failures.append(error))
    outcome = asyncio.run(run_task_async(claim_job(snoozes_in_task_group), hooks=hooks))
    assert (outcome.snooze_s, outcome.is_deliberate, failures) == (60, False, [])


def test_grouped_snooze_that_handles_an_interruption_is_deliberate():
    snooze = Snooze(60)
    snooze.__context__ = asyncio.CancelledError()

    @task
    def snoozes_in_group():
        raise group(snooze)

    assert run_task(claim_job(snoozes_in_group)).is_deliberate


def interrupt(function, hooks=NO_HOOKS):
    """Return the outcome of an async job that is cancelled, as at its timeout, once it sets its argument."""

    async def run():
        has_started = asyncio.Event()

        @task(name=f"interrupted-{len(TASKS)}")
        async def interrupted():
            return await function(has_started)

        job = asyncio.create_task(run_task_async(claim_job(interrupted), hooks=hooks))
        await has_started.wait()
        job.cancel(INTERRUPTION_MESSAGE)
        return await job

    return asyncio.run(run())


async def raise_when_cancelled(error, has_started):
    try:
        has_started.set()
        await asyncio.Event().wait()
    finally:
        raise error


async def in_task_group(coroutine):
    async with asyncio.TaskGroup() as children:
        children.create_task(coroutine)


async def in_nested_task_groups(coroutine):
    await in_task_group(in_task_group(coroutine))


async def in_task_group_with_cleanup(coroutine):
    async with AsyncExitStack() as connections:
        connections.push_async_callback(asyncio.sleep, 0)
        await in_task_group(coroutine)


@pytest.mark.sampled(4)
@pytest.mark.parametrize("wrap", [in_task_group, in_nested_task_groups, in_task_group_with_cleanup])
@pytest.mark.parametrize("make_error", [lambda: GiveUp("half sent"), lambda: Snooze(60), lambda: Cancel("paid")])
def test_interrupted_child_of_a_task_group_chooses_the_outcome(wrap, make_error):
    bare = interrupt(lambda has_started: raise_when_cancelled(make_error(), has_started))
    grouped = interrupt(lambda has_started: wrap(raise_when_cancelled(make_error(), has_started)))
    for field in ("error", "retry", "snooze_s", "cancel", "is_deliberate"):
        assert getattr(grouped, field) == getattr(bare, field)


def test_async_hook_finishes_after_an_interrupted_task_group():
    finished = []

    async def after(job):
        await asyncio.sleep(0)
        finished.append(job)

    hooks = JobLifecycleHooks(after=after)
    outcome = interrupt(lambda has_started: in_task_group(raise_when_cancelled(Snooze(60), has_started)), hooks)
    assert (outcome.snooze_s, len(finished)) == (60, 1)


def test_task_can_replace_the_error_of_its_interrupted_task_group():
    async def translates(has_started):
        try:
            await in_task_group(raise_when_cancelled(OSError("half sent"), has_started))
        except ExceptionGroup:
            return Snooze(60)

    assert interrupt(translates).snooze_s == 60


def test_interruption_during_the_handling_of_an_earlier_group_stays_an_interruption():
    async def handles_group(has_started):
        try:
            raise group(GiveUp("declined"))
        except ExceptionGroup:
            has_started.set()
            await asyncio.Event().wait()

    assert "CancelledError" in interrupt(handles_group).error


async def time_out():
    await asyncio.wait_for(asyncio.Event().wait(), 0.001)


async def give_up_when_a_sibling_fails():
    async with asyncio.TaskGroup() as children:
        children.create_task(raise_when_cancelled(GiveUp("half sent"), asyncio.Event()))
        children.create_task(time_out())


@pytest.mark.parametrize("fail", [lambda: in_task_group(time_out()), give_up_when_a_sibling_fails])
def test_error_caught_before_the_interruption_does_not_decide_the_outcome(fail):
    async def falls_back(has_started):
        try:
            await fail()
        except* TimeoutError, GiveUp:
            has_started.set()
            await asyncio.Event().wait()

    assert "CancelledError" in interrupt(falls_back).error


def test_error_caught_after_the_interruption_does_not_decide_the_outcome():
    async def falls_back(has_started):
        try:
            await in_task_group(raise_when_cancelled(OSError("half sent"), has_started))
        except* OSError:
            await asyncio.sleep(0)  # From Python 3.13, this is cancelled.

    assert "OSError" not in interrupt(falls_back).error
