"""Tests of trace context propagation and task spans, using a stub of OpenTelemetry."""

import asyncio
import importlib
import json
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import Executor
from pathlib import Path
from typing import Any

import pytest

from glassraft import AsyncJobQueue, JobQueue, using
from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.job_options import MAX_TRACE_CONTEXT_LENGTH
from glassraft.tasks import tracing
from glassraft.worker import Worker, fetcher
from tests.support.queue_driver import QueueDriver
from tests.support.workers import at_work, tasks_of
from tests.tasks import traced_tasks

KNOWN = tasks_of(traced_tasks)
LONG_S = 60.0
PARENT = "00-" + "a1" * 16 + "-" + "b2" * 8 + "-01"


def forget_the_library() -> None:
    tracing._is_opentelemetry_installed.cache_clear()
    for name in [name for name in sys.modules if name.split(".")[0] == "opentelemetry"]:
        del sys.modules[name]


@pytest.fixture(autouse=True)
def spans(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Callable[[], list[dict[str, Any]]]]:
    """Make the stub importable without importing it, and yield a function that returns the finished spans."""
    file = tmp_path / "spans"
    monkeypatch.syspath_prepend(str(Path(__file__).parent / "stub_opentelemetry"))
    monkeypatch.setenv("STUB_OPENTELEMETRY_FILE", str(file))
    forget_the_library()
    yield lambda: [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []
    forget_the_library()


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as queue:
        yield queue


def span(**baggage: str) -> Any:
    """Return a span for the submitting application, with `baggage` added to its context."""
    context, trace = (importlib.import_module(f"opentelemetry.{name}") for name in ("context", "trace"))
    context.attach({**context.get_current(), **baggage})
    options = {"record_exception": False, "set_status_on_exception": False}
    return trace.get_tracer("glassraft").start_as_current_span("program", **options)


def run_all(queue: JobQueue, jobs: Any, executor: str | Executor = "threads") -> None:
    with at_work(Worker(queue, KNOWN, slots=2, executor=executor)):
        assert len(queue.wait(jobs, LONG_S)) == len(jobs)


def test_a_task_runs_in_the_context_it_was_submitted_in_in_every_executor(
    queue: JobQueue,
    executor: str | Executor,
    spans: Callable[[], list[dict[str, Any]]],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(fetcher, "TAKE_WAIT_S", 0.2)
    with span(baggage="customer=7") as mine:
        jobs = [queue.submit(traced_tasks.tells_baggage), queue.submit(traced_tasks.awaits)]
    run_all(queue, jobs, executor)
    assert [job.result(1) for job in jobs] == ["customer=7"] * 2
    ended = {each["name"]: each for each in spans()}
    assert ended.keys() == {"program", "tells_baggage", "awaits"}
    for job, name in zip(jobs, ("tells_baggage", "awaits"), strict=True):
        assert (ended[name]["trace"], ended[name]["parent"]) == (mine.context.trace_id, mine.context.span_id)
        assert ended[name]["kind"] == "CONSUMER"
        assert ended[name]["attributes"] == {
            "messaging.system": "glassraft",
            "messaging.operation.type": "process",
            "messaging.destination.name": "default",
            "messaging.message.id": job,
            "glassraft.attempt": 1,
        }
        assert ended[name]["exceptions"] == []


def test_every_way_to_submit_takes_the_context_along(queue: JobQueue) -> None:
    async def ways() -> list[str]:
        twin = AsyncJobQueue(queue)
        try:
            return [await twin.submit("t"), *await twin.submit_many([("t", [])])]
        finally:
            await twin.close()

    with span() as mine, using(queue):
        jobs = [queue.submit("t"), *queue.submit_many([("t", []), {"task": "t"}]), traced_tasks.breaks.submit()]
        jobs += [queue.batch("b").submit("t"), *asyncio.run(ways())]
    here = f"00-{mine.context.trace_id}-{mine.context.span_id}-01"
    assert [queue.get(job)["trace"] for job in jobs] == [{"traceparent": here}] * 7
    assert "trace" not in queue.get(queue.submit("t")), "nobody's span is current any more"


def test_what_a_task_submits_with_its_completion_is_of_its_trace(spans: Callable[[], list[dict[str, Any]]]) -> None:
    with JobQueue.inline() as queue, span() as mine:
        queue.submit(traced_tasks.tells_baggage, "awaits")
    first, second, _ = spans()
    assert [first["name"], second["name"]] == ["tells_baggage", "awaits"]
    assert first["trace"] == second["trace"] == mine.context.trace_id
    assert second["parent"] not in ("", first["parent"])


def test_what_a_task_raises_is_recorded_and_a_snooze_is_no_failure(
    queue: JobQueue, spans: Callable[[], list[dict[str, Any]]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(fetcher, "TAKE_WAIT_S", 0.2)
    with span():
        jobs = [queue.submit(traced_tasks.breaks), queue.submit(traced_tasks.snoozes)]
    run_all(queue, jobs)
    ended = [each for each in spans() if each["name"] == "breaks"]
    assert [(each["exceptions"], each["status"]) for each in ended] == [
        (["ValueError('no')"], ["ERROR", "ValueError: no"])
    ]
    snoozed = [each for each in spans() if each["name"] == "snoozes"]
    assert [each["attributes"]["glassraft.attempt"] for each in snoozed] == [1, 2]
    assert [(each["exceptions"], each["status"][0]) for each in snoozed] == [([], "UNSET")] * 2
    shown = queue.get(jobs[0])["history"][-1]
    assert "tracing.py" not in shown["traceback"]


def test_who_does_not_use_the_library_neither_imports_it_nor_sends_a_trace() -> None:
    with JobQueue.inline() as queue:
        job = queue.submit("snoozes")
        assert "trace" not in job.refresh()
        assert job.state == "succeeded"
    assert "opentelemetry" not in sys.modules


def test_a_job_with_a_trace_runs_where_the_library_is_not_installed(
    monkeypatch: pytest.MonkeyPatch, spans: Callable[[], list[dict[str, Any]]]
) -> None:
    monkeypatch.setattr(tracing, "find_spec", lambda name: None)
    with JobQueue.inline() as queue:
        assert queue.submit("snoozes", trace={"traceparent": PARENT}).state == "succeeded"
    assert spans() == []


def test_a_job_without_a_trace_begins_one_where_the_library_is_used(spans: Callable[[], list[dict[str, Any]]]) -> None:
    importlib.import_module("opentelemetry.trace")
    with JobQueue.inline() as queue:
        assert "trace" not in queue.submit(traced_tasks.tells_baggage).refresh()
    [ended] = spans()
    assert (ended["name"], ended["parent"]) == ("tells_baggage", "")
    assert ended["trace"]


def test_a_trace_that_was_given_stays(queue: JobQueue) -> None:
    given = {"traceparent": PARENT, "uber-trace-id": "another propagator's"}
    with span():
        assert queue.get(queue.submit("t", trace=given))["trace"] == given
        assert queue.get(queue.submit(traced_tasks.breaks.options(trace=given)))["trace"] == given


def test_what_does_not_fit_stays_behind_and_never_keeps_a_job_from_its_queue(queue: JobQueue) -> None:
    with span(baggage="x" * MAX_TRACE_CONTEXT_LENGTH, tracestate="vendor=1"):
        trace = queue.get(queue.submit("t"))["trace"]
    assert trace.keys() == {"traceparent", "tracestate"}


def test_a_library_that_fails_changes_nothing_for_the_job(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def broken(*_: Any) -> Any:
        raise RuntimeError("misconfigured")

    propagate = importlib.import_module("opentelemetry.propagate")
    monkeypatch.setattr(propagate, "extract", broken)
    monkeypatch.setattr(propagate, "inject", broken)
    with JobQueue.inline() as queue, span():
        job = queue.submit("snoozes", trace={"traceparent": PARENT})
        assert job.state == "succeeded"
        assert "the hook around failed" in caplog.text
        assert "trace" not in queue.submit("snoozes").refresh()
    assert "the trace context does not travel" in caplog.text


# State machine


def test_a_job_keeps_its_trace_and_tells_whoever_takes_it(queue_driver: QueueDriver) -> None:
    trace = {"traceparent": PARENT, "tracestate": "ü=1"}
    job = queue_driver.submit(trace=trace)
    queue_driver.submit()
    assert queue_driver.get(job)["trace"] == trace
    taken = [
        queue_driver.reader.get_claimed_jobs([commands.ids.from_text(job)]) for job, _ in queue_driver.take(count=2)
    ]
    assert [each.get("trace") for [each] in taken] == [trace, None]


def test_who_meets_a_keys_holder_leaves_it_its_trace(queue_driver: QueueDriver) -> None:
    first = queue_driver.submit(key="k", trace={"traceparent": PARENT})
    other = {"traceparent": PARENT.replace("a", "c")}
    assert queue_driver.submit(key="k", on_conflict="replace", args=[2], trace=other) == first
    shown = queue_driver.get(first)
    assert (shown["args"], shown["trace"]) == ([2], {"traceparent": PARENT})


@pytest.mark.parametrize(
    "wrong", [7, "00-", [], {"traceparent": 1}, {1: "a"}, {"baggage": "x" * MAX_TRACE_CONTEXT_LENGTH}]
)
def test_a_trace_is_an_object_of_texts_up_to_1_kib(wrong: object) -> None:
    with pytest.raises(BadArgument, match="trace"):
        commands.check_submit([{"task": "t", "trace": wrong}])


def test_an_empty_trace_is_none() -> None:
    assert commands.check_submit([{"task": "t", "trace": {}}]) == commands.check_submit([{"task": "t"}])


def test_a_job_without_a_trace_is_written_as_ever(queue_driver: QueueDriver) -> None:
    statements: list[str] = []
    queue_driver.connection.set_trace_callback(statements.append)
    queue_driver.submit()
    queue_driver.get(queue_driver.submit(trace={"traceparent": PARENT}))
    written = [each for each in statements if each.startswith("INSERT INTO jobs ")]
    assert ["trace" in each for each in written] == [False, True]


@pytest.fixture
def queue_driver() -> Iterator[QueueDriver]:
    driver = QueueDriver()
    yield driver
    driver.close()
