"""Tests that job lists and progress reports are correct, and do a bounded amount of work however many jobs exist."""

import itertools
import random
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from glassraft.jobqueue.queries import job_batches, reader
from tests.jobqueue.queries.job_listing import list_all
from tests.support.queue_driver import QueueDriver, new_queue


@pytest.fixture
def queue() -> Iterator[QueueDriver]:
    with new_queue() as driver:
        yield driver


def count_steps(queue: QueueDriver, query: Callable[[], object]) -> int:
    """Return the number of instructions that SQLite executes for a query, in tens."""
    steps = itertools.count()
    queue.connection.set_progress_handler(lambda: next(steps) < 0, 10)
    query()
    queue.connection.set_progress_handler(None, 0)
    return next(steps)


@pytest.mark.lengthy
@pytest.mark.parametrize(("max_rows", "max_scans"), [(1, 64), (5, 64), (5, 1), (5_000, 64)])
def test_pages_contain_each_match_once_for_every_combination_of_filters(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch, max_rows: int, max_scans: int
) -> None:
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED_PER_PAGE", max_rows)
    monkeypatch.setattr(reader, "MAX_INDEX_SCANS_PER_JOB_LISTING", max_scans)
    rng = random.Random(1)
    choices = {"state": ["ready", "scheduled"], "queue": "ab", "task": "tu", "partition": "pq", "tag": "xy"}
    rows = [{name: rng.choice(values) for name, values in choices.items()} for _ in range(80)]
    jobs = queue.submit_many(
        [
            {name: row[name] for name in ("queue", "task", "partition")}
            | {"tags": [row["tag"]], "delay_ms": 1_000 * (row["state"] == "scheduled")}
            for row in rows
        ]
    )
    for values in itertools.product(*([None, *each] for each in choices.values())):
        wanted = {name: value for name, value in zip(choices, values, strict=True) if value}
        expected = [job for job, row in zip(jobs, rows, strict=True) if wanted.items() <= row.items()]
        assert list_all(queue, **wanted) == expected[::-1], wanted


@pytest.mark.parametrize("common", [{"tag": "x"}, {"partition": "p"}, {"task": "t"}])
def test_one_selective_filter_finds_old_job_on_first_page(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch, common: dict[str, Any]
) -> None:
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED_PER_PAGE", 10)
    oldest, *_ = queue.submit_many([{"task": "t", "tags": ["x"], "partition": "p"}] * 50)
    queue.cancel(oldest)
    page = queue.reader.list_jobs(state="cancelled", **common)
    assert ([job["id"] for job in page["jobs"]], page["next"]) == ([oldest], "")
    assert queue.reader.list_jobs(state="dead", **common) == {"jobs": [], "next": ""}


def test_work_of_lists_and_estimates_does_not_grow_with_number_of_jobs(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED_PER_PAGE", 50)
    monkeypatch.setattr(job_batches, "MAX_ROWS_COUNTED", 20)
    filters: list[dict[str, Any]] = [{}, {"state": "ready"}, {"queue": "a", "task": "u"}, {"tag": "x", "task": "u"}]
    queries = [lambda wanted=wanted: queue.reader.list_jobs(limit=5, **wanted) for wanted in filters]
    queries.append(lambda: job_batches.estimate_remaining_rows(queue.connection, "Cancel", {"task": "t"}, 0, 2**62))
    steps = []
    for count in (200, 2_000):
        for _ in range(count // 100):
            queue.submit_many([{"task": "t", "queue": "a", "tags": ["x"]}, {"task": "u", "queue": "b"}] * 100)
        steps.append([count_steps(queue, query) for query in queries])
    assert all(many <= 1.5 * few + 5 for few, many in zip(*steps, strict=True)), steps


def test_estimate_of_remaining_rows_is_close(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(job_batches, "MAX_ROWS_COUNTED", 100)
    for _ in range(200):
        queue.submit_many([{"task": "t"}, {"task": "u"}] * 5)
    assert 800 <= job_batches.estimate_remaining_rows(queue.connection, "Cancel", {"task": "t"}, 0, 2**62) <= 1_200
