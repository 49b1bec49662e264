"""Tests of a running task's context: `current_job`, progress, snoozing, hooks and log records."""

import asyncio
import logging
import sys
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from datetime import timedelta
from typing import Any

import pytest

from glassraft import BadArgument, Snooze, current_job
from glassraft.tasks import invocation, registry
from glassraft.tasks.current import CurrentJob, JobLogFilter
from glassraft.tasks.hooks import Hooks
from glassraft.tasks.job import Progress
from glassraft.worker import Worker, fetcher
from tests.support.in_memory_queue import MachineQueue
from tests.support.workers import at_work

TAKEN: dict[str, Any] = {
    **{"id": "c16j00", "queue": "q", "attempt": 3, "token": 77, "timeout_ms": 5_000, "deadline_ms": 90_000},
    **{"args": [], "kwargs": {}},
}
"""A job as it appears in a Take response."""


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> Any:
    """Return a function that runs a callable as a job's task and returns the outcome."""

    def call(function: Any, hooks: Hooks = invocation.NO_HOOKS, **more: Any) -> invocation.AttemptOutcome:
        monkeypatch.setitem(registry._tasks, "t", registry.Task("t", function))
        return invocation.run_task({**TAKEN, "task": "t"}, hooks=hooks, **more)

    return call


def test_a_task_is_told_the_job_s_id_attempt_token_and_deadline(calls: Any) -> None:
    def task() -> Any:
        mine = current_job()
        return [mine.id, mine.attempt, mine.token, mine.deadline, mine.timeout, mine.task, mine.queue]

    assert calls(task).result == '["c16j00",3,77,90.0,5.0,"t","q"]'


@pytest.mark.parametrize("how_long", [300, "5m", timedelta(minutes=5)])
def test_a_task_snoozes_for_any_time_that_an_option_takes(calls: Any, how_long: Any) -> None:
    def task() -> None:
        raise Snooze(how_long, "the bank sleeps")

    done = calls(task)
    assert (done.snooze_s, done.error) == (300, "the bank sleeps")


def test_a_time_that_has_passed_is_now(calls: Any) -> None:
    def task() -> None:
        raise Snooze(-0.2)

    assert calls(task).snooze_s == 0


@pytest.mark.parametrize("how_long", ["soon", float("nan"), float("inf"), None])
def test_a_snooze_without_a_time_is_a_failure_that_is_told(calls: Any, how_long: Any) -> None:
    """Regression: the delay was parsed too late to report an error, so the job stayed running or kept rerunning."""

    def task() -> None:
        raise Snooze(how_long, "the bank sleeps")

    assert "BadArgument: a time " in calls(task).error


class Unread:
    """An output stream whose reader has closed the pipe."""

    def write(self, text: str) -> int:
        return len(text)

    def flush(self) -> None:
        raise BrokenPipeError


@pytest.mark.parametrize("output", [None, Unread()], ids=["none", "unread"])
def test_an_output_that_nobody_reads_is_not_what_came_of_a_job(
    calls: Any, monkeypatch: pytest.MonkeyPatch, output: Any
) -> None:
    monkeypatch.setattr(sys, "stdout", output)
    assert calls(lambda: 1).result == "1"


class Told:
    """A fake channel that records progress and always requests a stop."""

    queue = None

    def __init__(self) -> None:
        self.progress: list[Progress] = []

    def is_stop_requested(self) -> bool:
        return True

    def report_progress(self, progress: Progress) -> None:
        self.progress.append(progress)


def test_a_task_tells_how_far_it_is_and_reads_that_it_is_to_stop(calls: Any) -> None:
    def task() -> bool:
        current_job().progress(0.25, "n" * 300)
        current_job().progress(note="on")
        with pytest.raises(BadArgument, match="from 0 to 1"):
            current_job().progress(2)
        return current_job().cancelled()

    told = Told()
    assert calls(task, channel=told).result == "true"
    assert told.progress == [Progress(0.25, "n" * 200), Progress(None, "on")]


def recording(seen: list[str]) -> Hooks:
    @contextmanager
    def around(job: CurrentJob) -> Iterator[None]:
        seen.append(f"around {job.id}")
        try:
            yield
        finally:
            seen.append("left")

    return Hooks(
        before=lambda job: seen.append(f"before {job.id}"),
        after=lambda job: seen.append("after"),
        on_failure=lambda job, error: seen.append(f"failed {error}"),
        around=around,
    )


def test_hooks_are_called_around_a_task(calls: Any) -> None:
    seen: list[str] = []
    assert calls(lambda: seen.append("task"), recording(seen)).ok
    assert seen == ["around c16j00", "before c16j00", "task", "after", "left"]


def test_a_hook_is_told_of_a_failure_and_of_nothing_that_is_none(calls: Any) -> None:
    def fails() -> None:
        raise ValueError("no")

    def snoozes() -> None:
        raise Snooze(5)

    for task, expected in ((fails, ["failed no", "after"]), (snoozes, ["after"])):
        seen: list[str] = []
        assert not calls(task, recording(seen)).ok
        assert seen[2:-1] == expected


@pytest.mark.parametrize("name", ["before", "after", "around"])
def test_a_hook_that_raises_changes_nothing_for_the_job(
    calls: Any, name: str, caplog: pytest.LogCaptureFixture
) -> None:
    def broken(job: CurrentJob) -> None:
        raise KeyError("the tracker is down")

    assert calls(lambda: 7, Hooks(**{name: broken})).result == "7"
    assert f"the hook {name} failed" in caplog.text


def test_log_records_of_a_task_name_its_job(calls: Any) -> None:
    log = logging.Logger("mine")
    records: list[tuple[Any, ...]] = []
    handler = logging.Handler()
    handler.emit = lambda record: records.append((record.job, record.task, record.attempt))  # type: ignore[method-assign, attr-defined]
    handler.addFilter(JobLogFilter())
    log.addHandler(handler)

    def task() -> None:
        log.info("here")
        thread = threading.Thread(target=log.info, args=("in a thread of its own",))
        thread.start()
        thread.join()

    assert calls(task, whole_process=True).ok
    log.info("outside")
    assert records == [("c16j00", "t", 3)] * 2 + [("-", "-", 0)]


def test_async_tasks_of_one_loop_know_each_its_own_job(monkeypatch: pytest.MonkeyPatch) -> None:
    async def task() -> str:
        await asyncio.sleep(0.01)
        return current_job().id

    async def run() -> list[str]:
        jobs = [{**TAKEN, "task": "t", "id": each} for each in ("a", "b", "c")]
        return [done.result for done in await asyncio.gather(*map(invocation.run_task_async, jobs))]

    monkeypatch.setitem(registry._tasks, "t", registry.Task("t", task))
    assert asyncio.run(run()) == ['"a"', '"b"', '"c"']


# Tests with a running worker


@contextmanager
def working(queue: MachineQueue, **known: Any) -> Iterator[None]:
    """Run a worker with the thread executor and the given tasks."""
    before = dict(registry._tasks)
    for name, function in known.items():
        registry._tasks[name] = registry.Task(name, function)
    try:
        with at_work(Worker(queue, {name: registry._tasks[name] for name in known}, slots=2, executor="threads")):  # type: ignore[arg-type]
            yield
    finally:
        registry._tasks.clear()
        registry._tasks.update(before)  # Tasks of other tests may have the same names.


@pytest.fixture
def queue(monkeypatch: pytest.MonkeyPatch) -> Iterator[MachineQueue]:
    monkeypatch.setattr(fetcher, "TAKE_WAIT_S", 0.2)
    with closing(MachineQueue()) as made:
        yield made


def test_what_a_task_tells_is_read_while_it_runs(queue: MachineQueue) -> None:
    go_on = threading.Event()

    def task() -> None:
        current_job().progress(0.5, "half")
        assert go_on.wait(30)

    with working(queue, tells=task):
        job = queue.submit("tells")
        shown = queue.until(job, lambda shown: "fraction" in shown)
        assert (shown["fraction"], shown["note"]) == (0.5, "half")
        go_on.set()
        assert queue.finished(job)["state"] == "succeeded"


def test_async_tasks_share_an_event_loop(queue: MachineQueue) -> None:
    """Each task waits for the other, so they must run concurrently."""
    begun: list[int] = []

    async def task() -> int:
        begun.append(id(asyncio.get_running_loop()))
        while len(begun) < 2:
            await asyncio.sleep(0.01)
        return begun[0]

    with working(queue, meets=task):
        jobs = [queue.submit("meets") for _ in range(2)]
        assert [queue.finished(job)["state"] for job in jobs] == ["succeeded"] * 2
    assert begun[0] == begun[1]
