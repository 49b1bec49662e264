"""Tests that an export whose jobs need deleted dependencies is rejected before any job is submitted."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from glassraft import JobQueue

Run = Callable[..., tuple[int, str]]


@pytest.fixture
def queue(monkeypatch: pytest.MonkeyPatch) -> Iterator[JobQueue]:
    with JobQueue.embedded() as queue:
        monkeypatch.setattr(queue, "cluster_id", lambda: "one")
        yield queue


@pytest.fixture
def exported(queue: JobQueue) -> list[Any]:
    """Return an unrelated job, a cancelled job whose dependency was purged, and a job that depends on the latter."""
    unrelated = queue.submit("mail")
    first = queue.submit("extract")
    second = queue.submit("load", after=[first])
    third = queue.submit("report", after=[second])
    queue.cancel(first)
    queue.wait([second, third], 30)
    queue.purge(first)
    return [queue.get(each) for each in (unrelated, second, third)]


@pytest.fixture
def submit(run: Run, tmp_path: Path) -> Run:
    def submit(jobs: list[Any], *flags: object) -> tuple[int, str]:
        path = tmp_path / "jobs.jsonl"
        path.write_text("\n".join(map(json.dumps, jobs)))
        return run("submit", "--unchecked", "--from", path, *flags)

    return submit


def test_no_job_is_submitted_if_a_later_request_would_fail(exported: list[Any], submit: Run, queue: JobQueue) -> None:
    status, output = submit([exported[0]] * 1_000 + [exported[1]])
    assert status != 0
    assert queue.stats()["queues"]["default"]["ready"] == 1
    assert "on line 1001 " in output


@pytest.mark.parametrize("skip", [0, 1])
def test_error_names_the_lines_and_those_of_dependents(skip: int, exported: list[Any], submit: Run) -> None:
    status, output = submit(exported[::-1], "--skip", skip)
    assert status != 0
    assert "on line 2 " in output
    assert "delete the jobs on lines 1, 2" in output
    assert exported[1]["after"][0] in output


def test_job_is_accepted_once_the_dependency_is_removed(exported: list[Any], submit: Run) -> None:
    assert submit(exported)[0] != 0
    exported[1]["after"] = []
    assert submit(exported)[0] == 0


def test_skipped_job_is_exempt(exported: list[Any], submit: Run) -> None:
    assert submit(exported[:2], "--skip", 2)[0] == 0


def test_job_with_a_key_is_exempt(exported: list[Any], submit: Run, queue: JobQueue) -> None:
    first = queue.submit("extract")
    holder = queue.submit("load", after=[first], key="held", unique_for="1h")
    queue.cancel(first)
    queue.wait([holder], 30)
    queue.purge(first)
    assert submit([exported[0], queue.get(holder)])[0] == 0


@pytest.mark.parametrize("is_batch", [False, True])
def test_dependency_that_this_cluster_has_is_accepted(
    is_batch: bool, exported: list[Any], submit: Run, queue: JobQueue
) -> None:
    dependency = queue.get_batch(queue.batch("pages"))["id"] if is_batch else queue.submit("extract")
    exported[1] |= {"after": [dependency], "deleted_dependencies": {dependency: "failed"}}
    assert submit(exported)[0] == 0


@pytest.mark.parametrize("outcome", ["succeeded", "empty"])
def test_deleted_dependency_that_was_met_is_dropped(outcome: str, exported: list[Any], submit: Run) -> None:
    [dependency] = exported[1]["after"]
    exported[1]["deleted_dependencies"] = {dependency: outcome}
    status, output = submit(exported)
    assert status == 0
    assert "the copies run without them" in output
