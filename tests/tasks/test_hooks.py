"""Tests of registered hooks, of the isolation of jobs, and of the event loop that sync code shares."""

import asyncio
import decimal
import functools
import gc
import logging
import os
import runpy
import sys
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

from glassraft import (
    AsyncJobQueue,
    BadArgument,
    Cancel,
    GiveUp,
    JobQueue,
    JobTimedOut,
    Snooze,
    after_job,
    around_job,
    before_job,
    current_job,
    on_job_failure,
    on_process_start,
    on_process_stop,
    remove_hook,
    task,
)
from glassraft.attempts import hooks, invocation, process_hooks, tracing
from glassraft.attempts.attempt_outcome import AttemptOutcome
from glassraft.attempts.hooks import JobLifecycleHooks
from glassraft.attempts.shared_event_loop import BlockingAwaiter
from glassraft.jobqueue.validators import MAX_ERROR_BYTES
from glassraft.tasks import registry
from glassraft.testing import drain
from tests.support.forks import run_in_fork
from tests.support.scripts import run_script

pytestmark = pytest.mark.usefixtures("tasks_as_before")

TIMEOUT_S = 30.0
JOB: dict[str, Any] = {
    **{"id": "j1", "task": "t", "queue": "q", "attempt": 1, "token": 1, "timeout_ms": None},
    **{"args": [], "kwargs": {}, "failures": 0, "max_attempts": 1},
}
tenant = ContextVar("tenant", default="nobody")

Run = Callable[..., AttemptOutcome]


def as_async(function: Callable[..., Any]) -> Callable[..., Any]:
    async def wrapper(*args: Any) -> Any:
        await asyncio.sleep(0)
        return function(*args)

    return wrapper


def run_sync(
    function: Callable[[], Any], worker_hooks: JobLifecycleHooks = hooks.NO_HOOKS, rules: Any = None, **job: Any
) -> Any:
    registry._tasks_by_name["t"] = registry.Task("t", function, **rules or {})
    return invocation.run_task(JOB | job, hooks=worker_hooks)


def run_async(
    function: Callable[[], Any], worker_hooks: JobLifecycleHooks = hooks.NO_HOOKS, rules: Any = None, **job: Any
) -> Any:
    registry._tasks_by_name["t"] = registry.Task("t", as_async(function), **rules or {})
    return asyncio.run(invocation.run_task_async(JOB | job, hooks=worker_hooks))


@pytest.fixture(params=[run_sync, run_async], ids=["sync task", "async task"])
def run(request: pytest.FixtureRequest) -> Any:
    """A function that runs a function as a job's task and returns the outcome."""
    return request.param


@pytest.fixture(params=[lambda function: function, as_async], ids=["sync hook", "async hook"])
def make_hook(request: pytest.FixtureRequest) -> Any:
    return request.param


def fail() -> None:
    raise ValueError("no")


# Hooks around a job


def test_hooks_nest_in_order_of_registration(run: Run, make_hook: Any) -> None:
    seen: list[str] = []

    def enclose(name: str) -> Iterator[None]:
        seen.append(f"in {name}")
        try:
            yield
        finally:
            seen.append(f"out {name}")

    for name in "ab":
        around_job(lambda job, name=name: enclose(name))
        before_job(make_hook(lambda job, name=name: seen.append(f"before {name}")))
        on_job_failure(make_hook(lambda job, error, name=name: seen.append(f"{error} {name}")))
        after_job(make_hook(lambda job, name=name: seen.append(f"after {name}")))
    own = JobLifecycleHooks(
        make_hook(lambda job: seen.append("before w")), make_hook(lambda job: seen.append("after w"))
    )
    assert run(fail, own).error == "ValueError: no"
    assert ", ".join(seen) == (
        "in a, in b, before w, before a, before b, no a, no b, after b, after a, after w, out b, out a"
    )


def set_tenant(job: object) -> Iterator[None]:
    token = tenant.set("acme")
    try:
        yield
    except ValueError:
        pass  # An attempt to suppress the failure.
    finally:
        tenant.reset(token)


async def set_tenant_async(job: object) -> AsyncIterator[None]:
    with contextmanager(set_tenant)(job):
        await asyncio.sleep(0)
        yield
        await asyncio.sleep(0)


@pytest.mark.parametrize(
    "hook",
    [set_tenant, set_tenant_async, contextmanager(set_tenant), asynccontextmanager(set_tenant_async)],
    ids=["generator", "async generator", "context manager", "async context manager"],
)
def test_around_hook_sets_variables_but_cannot_suppress_failure(
    run: Run, hook: Any, caplog: pytest.LogCaptureFixture
) -> None:
    around_job(hook)
    assert run(tenant.get).result == '"acme"'
    outcome = run(fail)
    assert outcome.error == "ValueError: no"
    assert "set_tenant" not in outcome.traceback
    assert "glassraft/tasks" not in outcome.traceback
    assert "hook failed" not in caplog.text


def test_hook_sees_variables_that_the_task_set(run: Run, make_hook: Any) -> None:
    seen = []
    before_job(make_hook(lambda job: tenant.set("before")))
    after_job(make_hook(lambda job: seen.append(tenant.get())))
    run(lambda: (seen.append(tenant.get()), tenant.set("task"))[0])
    assert seen == ["before", "task"]


# Exceptions in hooks


def make_committing_hook(error: BaseException, *, is_async: bool = False) -> Any:
    def commit(job: object) -> Iterator[None]:
        try:
            yield
        finally:
            raise error

    async def commit_async(job: object) -> AsyncIterator[None]:
        with contextmanager(commit)(job):
            await asyncio.sleep(0)
            yield

    return commit_async if is_async else commit


@pytest.mark.parametrize("register", [before_job, around_job])
@pytest.mark.parametrize("rules", [{}, {"retry_on": OSError}, {"give_up_on": ValueError}])
def test_exception_before_the_task_is_always_retried(run: Run, make_hook: Any, register: Any, rules: Any) -> None:
    calls: list[str] = []
    hook = register(make_hook(lambda job: fail()))
    outcome = run(lambda: calls.append("task"), rules=rules)
    assert (outcome.ok, outcome.retry, calls) == (False, True, [])
    assert outcome.error == f"ValueError: no\nThe task did not run, because the hook {hook.__name__} failed."


@pytest.mark.parametrize("args", [(), ("secret",), ("secret é" * MAX_ERROR_BYTES,)], ids=["bare", "short", "long"])
def test_error_of_a_hook_keeps_its_explanation_and_can_be_redacted(run: Run, args: tuple[str, ...]) -> None:
    from glassraft.web.redaction import _hide_fields  # Only this test needs Flask.

    @before_job
    def connect(job: object) -> None:
        raise OSError(*args)

    outcome = run(lambda: None)
    assert outcome.error.endswith("the hook connect failed.")
    assert len(outcome.error.encode()) <= MAX_ERROR_BYTES
    shown = _hide_fields({"error": outcome.error, "traceback": outcome.traceback})
    assert shown["error"] == "OSError: (hidden)"
    assert shown["traceback"].endswith(", in connect\n")


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize(
    ("rules", "is_retried"),
    [
        ({}, False),
        ({"retry_on": KeyError}, False),
        ({"retry_on": OSError}, True),
        ({"retry_on": OSError, "give_up_on": TimeoutError}, False),
    ],
)
def test_failed_commit_is_retried_only_if_retry_on_lists_it(
    run: Run, is_async: bool, rules: Any, is_retried: bool, caplog: pytest.LogCaptureFixture
) -> None:
    error = TimeoutError("locked")
    hook = around_job(make_committing_hook(error, is_async=is_async))
    outcome = run(lambda: current_job().submit_on_success("next"), rules=rules, max_attempts=3)
    assert (outcome.ok, outcome.retry, outcome.submit) == (False, is_retried, ())
    assert outcome.error == f"TimeoutError: locked\nThe task had returned, but the hook {hook.__name__} failed."
    assert [each.exc_info and each.exc_info[1] for each in caplog.records] == ([] if is_retried else [error])


def test_exception_of_the_task_takes_precedence_over_that_of_a_hook(run: Run, caplog: pytest.LogCaptureFixture) -> None:
    around_job(make_committing_hook(OSError("cannot roll back")))
    outcome = run(fail)
    assert (outcome.error, outcome.retry) == ("ValueError: no", True)
    assert "cannot roll back" in caplog.text
    assert run(lambda: Snooze(5)).snooze_s == 5


@pytest.mark.parametrize(
    ("register", "hook", "expected"),
    [
        (around_job, lambda job: fail(), "failure ValueError, rollback"),
        (before_job, lambda job: fail(), "failure ValueError, after, rollback"),
        (around_job, make_committing_hook(OSError()), "task, after, failure OSError, rollback"),
        (after_job, lambda job: sys.exit(), "task, rollback"),
        (after_job, lambda job: fail(), "task, after, commit"),
    ],
)
def test_other_hooks_see_the_failure_of_a_hook(run: Run, register: Any, hook: Any, expected: str) -> None:
    seen = []

    @around_job
    def in_transaction(job: object) -> Iterator[None]:
        try:
            yield
        except BaseException:
            seen.append("rollback")
            raise
        seen.append("commit")

    on_job_failure(lambda job, error: seen.append(f"failure {type(error).__name__}"))
    after_job(lambda job: seen.append("after"))
    register(hook)
    assert run(lambda: seen.append("task")).ok == expected.endswith("commit")
    assert ", ".join(seen) == expected


@pytest.mark.parametrize("has_task_returned", [False, True])
@pytest.mark.parametrize(
    ("error", "field", "value"), [(Snooze(5), "snooze_s", 5), (Cancel(), "cancel", True), (GiveUp(), "retry", False)]
)
def test_hook_can_choose_the_outcome(
    run: Run, has_task_returned: bool, error: Exception, field: str, value: object
) -> None:
    around_job(make_committing_hook(error) if has_task_returned else mock.Mock(side_effect=error))
    assert getattr(run(int), field) == value


def test_timeout_in_a_commit_is_retried_like_any_timeout() -> None:
    around_job(make_committing_hook(JobTimedOut()))
    assert invocation.may_retry_after_timeout("t", run_sync(int))


def test_around_hook_without_a_context_manager_fails_the_attempt(run: Run) -> None:
    around_job(lambda job: None)
    assert "it must yield once, or return a context manager" in run(int).error


def test_failure_of_tracing_is_only_logged(run: Run, caplog: pytest.LogCaptureFixture) -> None:
    for trace in (lambda job: fail(), make_committing_hook(OSError())):
        with mock.patch.object(tracing, "make_tracing_hook", return_value=trace):
            assert run(int).ok
    assert [each.levelno for each in caplog.records] == [logging.ERROR] * 2


def test_inline_job_runs_once_if_a_hook_fails_afterwards_and_drain_raises_that_exception() -> None:
    mails: list[str] = []
    send = task(name="send")(lambda: mails.append("mail"))
    around_job(make_committing_hook(OSError("no metrics")))
    with JobQueue.inline() as queue:
        assert (queue.submit(send).state, mails) == ("dead", ["mail"])
    with JobQueue.embedded() as queue:
        job = queue.submit(send)
        with pytest.raises(OSError, match="no metrics"):
            drain(queue, raise_errors=True)
        assert job.state == "dead"


def test_around_hook_is_left_if_job_is_cancelled_during_another_hook() -> None:
    seen = []

    @around_job
    def enclose(job: object) -> Iterator[None]:
        try:
            yield
        finally:
            seen.append("left")

    @before_job
    async def cancel(job: object) -> None:
        asyncio.current_task().cancel()  # type: ignore[union-attr]
        await asyncio.sleep(0)

    assert not run_async(lambda: seen.append("task")).ok
    assert seen == ["left"]


# Registration


@pytest.mark.parametrize(
    ("decorator", "function", "message"),
    [
        (before_job, lambda: None, r"define it as <lambda>\(job\)"),
        (on_job_failure, lambda job: None, r"\(job, error\)"),
        (on_process_start, lambda job: None, "wrong parameters"),
        (after_job, set_tenant, "is a generator.*use @around_job"),
        (before_job, contextmanager(set_tenant), "is a generator.*use @around_job"),
        (on_process_start, asynccontextmanager(set_tenant_async), "is a generator.*use one hook each"),
        (before_job, "name", "must decorate a function"),
    ],
)
def test_unusable_hook_is_rejected_where_it_is_defined(decorator: Any, function: Any, message: str) -> None:
    with pytest.raises(BadArgument, match=message):
        decorator(function)


def test_hook_runs_once_if_it_is_registered_again_or_also_given_to_the_worker(tmp_path: Path) -> None:
    file, seen = tmp_path / "mine.py", []
    file.write_text("import glassraft\n@glassraft.before_job\ndef note(job):\n    seen.append(version)\n")
    for version in (1, 2):
        note = runpy.run_path(str(file), {"seen": seen, "version": version})["note"]
    before_job(note)
    run_sync(int, JobLifecycleHooks(before=note))
    remove_hook(note)
    run_sync(int)
    assert seen == [2]


# Hooks of a process


def test_process_hooks_run_once_for_two_workers_in_one_process(make_hook: Any) -> None:
    seen: list[str] = []
    on_process_start(make_hook(lambda: seen.append("start")))
    on_process_stop(make_hook(lambda: seen.append("stop")))
    on_process_stop(make_hook(fail))
    process_hooks.start_process(make_hook(lambda: seen.append("first")))
    process_hooks.start_process(make_hook(lambda: seen.append("second")))
    process_hooks.stop_process()
    assert seen == ["first", "start", "second"]
    process_hooks.stop_process()
    assert seen[3:] == ["stop"]


def test_inline_queue_runs_start_hooks_once_and_runs_no_job_if_one_fails() -> None:
    seen: list[str] = []
    note = task(name="note")(lambda: seen.append("job"))
    on_process_start(lambda: seen.append("start"))
    on_process_start(fail)
    with JobQueue.inline() as queue:
        with pytest.raises(ValueError, match="no"):
            queue.submit(note)
        remove_hook(fail)
        queue.submit(note)
    assert seen == ["start", "job", "job"]


def test_start_hook_can_submit_to_an_inline_queue() -> None:
    seen: list[str] = []
    note = task(name="note")(lambda text: seen.append(text))

    @on_process_start
    async def warm_up() -> None:
        async with AsyncJobQueue(queue) as async_queue:
            await async_queue.submit(note, "hook")

    with JobQueue.inline() as queue:
        queue.submit(note, "test")
    assert sorted(seen) == ["hook", "test"]


@pytest.mark.thorough
def test_stop_hook_runs_at_exit_in_the_loop_of_the_inline_jobs(tmp_path: Path) -> None:
    source = """
import asyncio, glassraft

@glassraft.task
async def connect():
    global loop, reader
    loop, reader = asyncio.get_running_loop(), asyncio.create_task(asyncio.Event().wait())
    await asyncio.to_thread(int)

@glassraft.on_process_stop
async def disconnect():
    print(asyncio.get_running_loop() is loop, reader.done())

with glassraft.JobQueue.inline() as queue:
    queue.submit(connect)
"""
    assert run_script(source, tmp_path) == ("True False\n", "")


# Isolation


def test_context_variables_do_not_leak_into_the_next_job(run: Run) -> None:
    precision = decimal.getcontext().prec

    def read_and_change() -> list[object]:
        found = [tenant.get(), decimal.getcontext().prec]
        tenant.set("acme")
        decimal.getcontext().prec = 3
        return found

    assert [run(read_and_change).result for _ in range(2)] == [f'["nobody",{precision}]'] * 2


# The shared event loop


def test_decorated_async_task_and_async_hooks_use_one_loop_in_all_threads() -> None:
    loops = set()
    barrier = asyncio.Barrier(3)

    async def note_loop(*_: object) -> None:
        loops.add(asyncio.get_running_loop())

    async def meet() -> None:
        await note_loop()
        await asyncio.wait_for(barrier.wait(), TIMEOUT_S)

    before_job(note_loop)
    registry._tasks_by_name["t"] = registry.Task("t", functools.wraps(meet)(lambda: meet()))
    with ThreadPoolExecutor(3) as threads:
        assert all(outcome.ok for outcome in threads.map(invocation.run_task, [JOB] * 30))
    assert len(loops) == 1


def test_lone_async_job_runs_in_the_calling_thread() -> None:
    assert run_sync(as_async(threading.get_ident)).result == str(threading.get_ident())


def test_async_jobs_can_submit_async_jobs_to_an_inline_queue_from_a_running_loop() -> None:
    @task
    async def count_down(number: int) -> int:
        return number and 1 + queue.submit(count_down, number - 1).result()

    async def main() -> Any:
        return queue.submit(count_down, 3).result()

    with JobQueue.inline() as queue:
        assert asyncio.run(main()) == 3


def test_interrupted_wait_cancels_the_coroutine_and_lets_it_clean_up() -> None:
    seen = []

    def interrupt() -> None:
        raise KeyboardInterrupt

    async def wait() -> None:
        asyncio.get_running_loop().call_soon(interrupt)
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0)
            seen.append("cleaned up")

    with pytest.raises(KeyboardInterrupt) as raised:
        BlockingAwaiter().wait_for(wait())
    assert isinstance(raised.value.__cause__, asyncio.CancelledError)
    assert seen == ["cleaned up"]
    assert BlockingAwaiter().wait_for(asyncio.sleep(0, "usable")) == "usable"


def test_traceback_of_a_decorated_async_task_starts_in_the_task() -> None:
    assert run_sync(as_async(fail)).traceback.splitlines()[1].endswith("in wrapper")


def test_exit_in_a_decorated_async_task_fails_only_its_job() -> None:
    def leave() -> None:
        raise SystemExit(3)

    assert run_sync(as_async(leave)).error == "SystemExit: 3"
    assert run_sync(as_async(int)).ok


@pytest.mark.lengthy
@pytest.mark.skipif(not hasattr(os, "fork"), reason="the platform has no fork")
def test_forked_child_gets_its_own_loop_and_leaves_the_parents_intact() -> None:
    async def wait_for_thread() -> str:
        async with asyncio.timeout(TIMEOUT_S):  # It expires if the thread cannot wake the loop.
            return await asyncio.get_running_loop().run_in_executor(threads, run_in_fork, in_child)

    def in_child() -> str:
        gc.collect()
        return str(BlockingAwaiter().wait_for(asyncio.sleep(0, "child")))

    BlockingAwaiter().wait_for(asyncio.sleep(0))
    assert run_in_fork(in_child) == "child"
    with ThreadPoolExecutor(1) as threads:
        assert BlockingAwaiter().wait_for(wait_for_thread()) == "child"


# Logging of failures


@pytest.mark.parametrize(
    ("error", "max_attempts", "is_logged"),
    [(ValueError(), 1, True), (ValueError(), 2, False), (GiveUp("no"), 2, True), (Snooze(1), 1, False)],
)
def test_only_a_final_failure_is_logged_with_its_exception(
    run: Run, error: Exception, max_attempts: int, is_logged: bool, caplog: pytest.LogCaptureFixture
) -> None:
    def throw() -> None:
        raise error

    assert run(throw, max_attempts=max_attempts).is_logged == is_logged
    logged = [(each.levelno, each.exc_info and each.exc_info[1]) for each in caplog.records]
    assert logged == [(logging.ERROR, error)] * is_logged


def test_failure_is_left_to_the_worker_if_the_process_has_no_log_handler(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(logging.root, "handlers", [])
    assert not run_sync(fail).is_logged


@pytest.mark.parametrize("register", [around_job, before_job, after_job, on_job_failure, on_process_start])
def test_hook_that_is_registered_during_a_job_fails_it(run: Run, register: Any) -> None:
    outcome = run(lambda: register(lambda *_: None))
    assert "is registered too late for the running job j1 t" in outcome.error
    assert not hooks.has_registered_hooks()


def test_stop_hook_can_be_registered_during_a_job(run: Run) -> None:
    assert run(lambda: on_process_stop(lambda: None) and None).ok
