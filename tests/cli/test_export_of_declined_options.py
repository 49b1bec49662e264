"""The copy of an exported job keeps the options that it lacked, and is made of a finished job only on request."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from glassraft import BadArgument, JobQueue, task
from glassraft.cli.format.jobs import format_job_details
from glassraft.cli.job_file import parse_jobs, validate_jobs
from glassraft.jobqueue.commands.job_options import check_job

pytestmark = pytest.mark.usefixtures("tasks_as_before")


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as queue:
        yield queue


def copy_job(queue: JobQueue, job: str, **flags: Any) -> dict[str, Any]:
    """Return the job's copy as a Submit command stores it."""
    [line] = validate_jobs([(1, json.loads(json.dumps(queue.get(job))))], "f", flags, 0, is_checked=False)
    return check_job(line.job)


@pytest.mark.parametrize(
    ("options", "declined"),
    [
        ({}, None),
        ({"key": "k", "timeout": 5, "backoff": {"delays": [1]}, "on_dead": "alert"}, None),
        ({"backoff": {"factor": 2}, "unique_for": None}, None),
        ({"timeout": None, "on_dead": None, "lease": 5}, ["on_dead", "timeout_ms"]),
        ({"key": "k", "unique_for": None, "backoff": None}, ["backoff", "unique_for_ms"]),
    ],
)
def test_copy_declines_the_same_options(queue: JobQueue, options: dict[str, Any], declined: list[str] | None) -> None:
    assert copy_job(queue, queue.submit("report", **options)).get("without") == declined


def test_flag_supplies_a_declined_option(queue: JobQueue) -> None:
    copy = copy_job(queue, queue.submit("report", timeout=None, lease=None), timeout=5)
    assert (copy["timeout_ms"], copy["without"]) == (5_000, ["lease_ms"])


def test_handler_keeps_its_none_if_its_task_is_imported(queue: JobQueue) -> None:
    task(name="alert", timeout=5)(lambda job: None)
    job = queue.submit("report", on_dead={"task": "alert", "timeout": None})
    assert copy_job(queue, job)["on_dead"] == {"task": "alert", "without": ["timeout_ms"], "complete": True}


def test_details_name_the_declined_options(queue: JobQueue) -> None:
    lines = format_job_details(queue.submit("report", timeout=None, on_dead=None).refresh()).splitlines()
    assert ["without", "on_dead,", "timeout"] in [line.split() for line in lines]


@pytest.mark.parametrize(
    ("states", "done", "expected"),
    [
        (["succeeded", "cancelled", "dead"], None, None),
        (["succeeded", "cancelled", "dead"], "skip", [2]),
        (["succeeded", "cancelled", "dead"], "repeat", [0, 1, 2]),
        (["succeeded", "cancelled"], None, [0, 1]),
        (["ready", "dead"], None, [0, 1]),
    ],
)
def test_export_that_mixes_done_and_other_jobs_needs_a_choice(queue, states, done, expected):
    jobs = [queue.get(queue.submit("report", number)) | {"state": state} for number, state in enumerate(states)]
    text = "\n".join(map(json.dumps, jobs))
    if expected is None:
        with pytest.raises(
            BadArgument, match=r"2 succeeded or cancelled jobs with 1 other job.*--done skip.*--done repeat"
        ):
            parse_jobs(text, "f", {}, is_checked=False)
    else:
        assert [line.job["args"][0] for line in parse_jobs(text, "f", {}, is_checked=False, done=done)] == expected


def test_copy_gets_nothing_from_a_declaration(queue):
    assert copy_job(queue, queue.submit("report"))["complete"]
