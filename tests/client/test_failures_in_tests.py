"""Tests that a task's bug is visible under `drain`, the inline queue and a manual clock."""

import asyncio
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import glassraft
from glassraft import AsyncJobQueue, BadArgument, Cancel, JobFailed, JobQueue, NotFinished, Snooze, current_job, task
from glassraft.client import stalled_waits
from glassraft.jobqueue.machine.jobs import releases
from glassraft.testing import ManualClock, drain


@pytest.fixture(autouse=True)
def tasks(tasks_as_before: None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stalled_waits, "STOPPED_CLOCK_LIMIT_S", 0.01)

    @task
    def buggy() -> None:
        raise KeyError("typo")

    @task
    async def buggy_async() -> None:
        raise KeyError("typo")

    @task
    def waits_for_buggy() -> None:
        buggy.submit().result()

    @task
    def ends(how: str = "") -> Any:
        return {"snooze": Snooze(60), "cancel": Cancel(), "set": {1}}.get(how)

    @task
    def bad_follow_up() -> None:
        current_job().submit_on_success("ends", colour="red")


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
def queue(clock: ManualClock) -> Iterator[JobQueue]:
    with JobQueue.embedded(clock=clock) as embedded, glassraft.using(embedded):
        yield embedded


def test_each_failed_attempt_is_logged_once_with_its_traceback(caplog: pytest.LogCaptureFixture) -> None:
    with JobQueue.inline() as queue:
        assert queue.submit("buggy", max_attempts=2).state == "dead"
    assert [record.levelname for record in caplog.records] == ["WARNING", "ERROR"]
    assert caplog.text.count('raise KeyError("typo")') == 2


@pytest.mark.thorough
def test_traceback_is_printed_if_logging_is_not_configured() -> None:
    code = "from glassraft import *\n@task(max_attempts=1)\ndef buggy(): 1 / 0\nJobQueue.inline().submit(buggy)"
    root = Path(glassraft.__file__).parents[1]
    done = subprocess.run([sys.executable, "-c", code], cwd=root, capture_output=True, text=True, check=True)
    assert "in buggy" in done.stderr


@pytest.mark.parametrize(
    ("spec", "error", "text", "state"),
    [
        (("buggy", []), KeyError, "typo", "scheduled"),
        (("buggy_async", []), KeyError, "typo", "scheduled"),
        (("waits_for_buggy", []), KeyError, "typo", "scheduled"),
        (("ends", ["set"]), BadArgument, "cannot be stored", "dead"),
        (("bad_follow_up", []), BadArgument, "colour", "dead"),
        (("missing", []), JobFailed, "not registered", "dead"),
    ],
)
def test_drain_records_logs_and_raises_the_first_failure(
    queue: JobQueue, caplog: pytest.LogCaptureFixture, spec: Any, error: type[Exception], text: str, state: str
) -> None:
    job, later = queue.submit_many([spec, ("ends", [])])
    with pytest.raises(error, match=text):
        drain(raise_errors=True)
    assert (job.state, later.state) == (state, "ready")
    assert text in caplog.text


def test_snooze_and_cancel_are_not_failures(queue: JobQueue, caplog: pytest.LogCaptureFixture) -> None:
    queue.submit_many([("ends", ["snooze"]), ("ends", ["cancel"])])
    assert [job.state for job in drain(raise_errors=True)] == ["scheduled", "cancelled"]
    assert not caplog.records


def test_inline_failure_is_not_raised_again_by_a_later_submission() -> None:
    with JobQueue.inline(raise_errors=True) as queue:
        with pytest.raises(KeyError):
            queue.submit("buggy")
        assert queue.submit("ends").state == "succeeded"
        [job] = queue.list(task="buggy")["jobs"]
        assert (job["state"], job["attempt"]) == ("dead", 1)


def test_inline_queue_runs_the_remaining_jobs_before_it_raises_the_first_failure() -> None:
    with JobQueue.inline(raise_errors=True) as queue:
        with pytest.raises(KeyError):
            queue.submit_many([{"task": "buggy", "on_dead": "ends"}, ("missing", []), {"task": "ends", "delay": 5}])
        assert [job["state"] for job in queue.list(task="ends")["jobs"]] == ["succeeded"] * 2
        assert queue.submit("ends").state == "succeeded"


@pytest.mark.parametrize("timeout", [None, 30])
@pytest.mark.parametrize("child", [{"task": "ends", "delay": 86_400}, {"task": "buggy"}])
def test_skipping_a_child_s_delay_does_not_expire_its_inline_parent(timeout, child) -> None:
    @task(timeout=timeout)
    def parent() -> bool:
        [job] = queue.submit_many([child])
        return job.wait(1)

    with JobQueue.inline() as queue, glassraft.using(queue):
        job = queue.submit(parent)
        assert (job.result(), job.refresh()["attempt"]) == (True, 1)


@pytest.mark.thorough
def test_job_that_dies_from_snoozing_is_logged_and_raised(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(releases, "MAX_RELEASES_BEFORE_JOB_DIES", 20)
    with JobQueue.inline(raise_errors=True) as queue, pytest.raises(JobFailed, match="dead"):
        queue.submit("ends", "snooze")
    assert [record.levelname for record in caplog.records] == ["ERROR"]


def test_async_inline_queue_raises_the_failure() -> None:
    async def submit() -> None:
        async with AsyncJobQueue.inline(raise_errors=True) as queue:
            await queue.submit("buggy_async")

    with pytest.raises(KeyError):
        asyncio.run(submit())


async def wait_async(queue: JobQueue, job: str | None) -> None:
    async with AsyncJobQueue(queue) as client:
        await (client.result(job) if job else (await client.batch("all")).wait())


WAITS: dict[str, Callable[[JobQueue, Any], object]] = {
    "result": lambda queue, job: job.result(),
    "as_finished": lambda queue, job: list(queue.as_finished([job])),
    "dependent": lambda queue, job: queue.submit("ends", after=[queue.submit("ends", after=[job])]).wait(),
    "batch": lambda queue, job: queue.batch("all").wait(),
    "dependent of batch": lambda queue, job: queue.submit("ends", after=[queue.batch("all")]).result(),
    "async result": lambda queue, job: asyncio.run(wait_async(queue, job)),
    "async batch": lambda queue, job: asyncio.run(wait_async(queue, None)),
}


@pytest.mark.parametrize("wait", WAITS)
def test_endless_wait_behind_a_backoff_names_the_failure(queue: JobQueue, wait: str) -> None:
    job = queue.batch("all").submit("buggy")
    drain()
    with pytest.raises(NotFinished, match=f"{job}.*ManualClock.*KeyError: 'typo'"):
        WAITS[wait](queue, job)


def test_wait_with_a_timeout_is_not_cut_short(queue: JobQueue) -> None:
    job = queue.submit("buggy")
    drain()
    assert not job.wait(0.05)


def test_wait_is_stalled_only_by_a_backoff_while_nothing_moves(
    queue: JobQueue, clock: ManualClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(stalled_waits, "time", SimpleNamespace(monotonic=iter(range(100)).__next__))
    failed, snoozed, delayed = queue.submit("buggy"), queue.submit("ends", "snooze"), queue.submit("ends", delay=60)
    drain()
    running = queue.submit("ends")
    queue.take("worker", ["default"], 1)
    detector = stalled_waits.StallDetector(queue, None)
    detector.check([snoozed, delayed])
    detector.check([failed, running])
    clock.move(0.001)
    detector.check([failed])
    with pytest.raises(NotFinished):
        detector.check([failed])
