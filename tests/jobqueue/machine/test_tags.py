"""Tests for tags, and for listing jobs by tag and submission time."""

from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.jobs import bulk
from glassraft.jobqueue.queries import batches, reader
from tests.support.queue_driver import QueueDriver


def listed(queue: QueueDriver, /, **wanted: Any) -> list[str]:
    return [job["id"] for job in queue.reader.list(**wanted)["jobs"]]


def test_jobs_are_listed_by_tag_with_state_queue_task_and_age(queue: QueueDriver) -> None:
    first = queue.submit(tags=["b", "a", "a"])
    other = queue.submit("other", queue="q", tags=["a"])
    queue.pass_time(1_000)
    late = queue.submit(tags=["a"], delay_ms=9_000)
    queue.submit(tags=["c"])
    assert queue.get(first)["tags"] == ["a", "b"]
    assert listed(queue, tag="a") == [late, other, first]
    assert listed(queue, tag="a", state="ready") == [other, first]
    assert listed(queue, tag="a", queue="q") == listed(queue, tag="a", task="other") == [other]
    assert listed(queue, tag="a", since_ms=queue.now_ms) == [late]
    assert listed(queue, tag="a", before_ms=queue.now_ms) == [other, first]
    assert listed(queue, tag="none") == []


def test_an_age_ends_the_list_and_begins_it_without_a_look_at_what_is_newer(queue: QueueDriver) -> None:
    jobs = []
    for _ in range(10):
        jobs.append(queue.submit())
        queue.pass_time(1_000)
    third_ms = queue.get(jobs[3])["submitted_ms"]
    assert listed(queue, before_ms=third_ms) == jobs[2::-1]
    assert listed(queue, since_ms=third_ms, before_ms=third_ms + 1_001) == [jobs[4], jobs[3]]
    assert listed(queue, before_ms=0) == listed(queue, since_ms=queue.now_ms) == []
    with pytest.raises(BadArgument, match="before_ms must be"):
        queue.reader.list(before_ms=-1)


def test_a_page_looks_at_few_rows_and_may_be_short_with_a_next(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED", 4)
    wanted = queue.submit("other", tags=["a"])
    queue.submit_many([{"task": "t", "tags": ["a"]}] * 6)
    page = queue.reader.list(tag="a", task="other")
    assert (page["jobs"], bool(page["next"])) == ([], True)
    page = queue.reader.list(tag="a", task="other", after=page["next"])
    assert ([job["id"] for job in page["jobs"]], page["next"]) == ([wanted], "")


def test_tags_go_with_their_job(queue: QueueDriver) -> None:
    job = queue.submit(tags=["a", "b"])
    queue.cancel(job)
    queue.purge(job)
    assert queue.connection.execute("SELECT count(*) FROM tags").fetchone() == (0,)


@pytest.mark.parametrize("wrong", ["a", [""], [7], ["x"] * 21, ["a\n"]])
def test_wrong_tags_are_refused(wrong: object) -> None:
    with pytest.raises(BadArgument):
        commands.check_submit([{"task": "t", "tags": wrong}])


@pytest.mark.parametrize(
    ("query", "values"),
    [
        (reader.SELECT_BY_TAG, ("a", 1, 1)),
        (reader.SELECT_BY_BATCH, (1, 1, 1)),
        (reader.SELECT_BY_TASK, ("a", 1, 1)),
        (batches.SELECT_JOB_AT_OR_BELOW_ID, (1,)),
        (bulk.SCAN_BY_BATCH, ("a", 1, 1, 1)),
        (bulk.SCAN_BY_TAG, ("a", 1, 1, 1)),
        (bulk.SCAN_BY_STATE, ("dead", "a", 1, 1, 1)),
        (bulk.SCAN_BY_TASK, ("a", 1, 1, 1)),
        (bulk.SCAN_BY_ID, (1, 1, 1)),
    ],
)
def test_no_list_and_no_filter_scans_or_sorts(queue: QueueDriver, query: str, values: tuple[Any, ...]) -> None:
    plan = [row[3] for row in queue.connection.execute(f"EXPLAIN QUERY PLAN {query}", values)]
    steps = [step for step in plan if not step.startswith("SCALAR SUBQUERY")]  # a heading, not a step
    assert all(step.startswith("SEARCH") for step in steps), plan
