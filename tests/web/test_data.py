"""Tests of the dashboard's data layer on an embedded queue, including the hiding of arguments."""

import traceback
from collections.abc import Iterator
from dataclasses import replace

import pytest
from werkzeug.exceptions import BadRequest, Conflict, NotFound

from glassraft import JobQueue
from glassraft.explanation_types import Answer
from glassraft.jobqueue.queries import reader
from glassraft.web.models import Dependency
from tests.support.live_cluster import eventually
from tests.web.support import make_app, open_data, post, submit_dead_job

PRIVATE = "ada_lovelace"


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as queue:
        yield queue


def test_jobs_are_paged_and_counted(queue: JobQueue) -> None:
    jobs = queue.submit_many([{"task": "a"}, {"task": "b", "queue": "other"}] * 3)[::-1]
    with open_data(make_app(queue)) as data:
        first = data.jobs({"state": "ready", "task": "", "unrelated": "x"}, limit=4)
        second = data.jobs({"state": "ready"}, first.next, limit=4)
        assert [job["id"] for job in (*first.jobs, *second.jobs)] == jobs
        assert (first.total, first.is_search_incomplete, second.next) == (6, False, "")
        assert [data.jobs({"task": "a"}, limit=limit).total for limit in (2, 4)] == [None, 3]
        assert (data.count({"queue": "other"}), data.count({"queue": "none"})) == (3, 0)


def test_search_that_stops_early_says_so(queue: JobQueue, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED_PER_PAGE", 2)
    queue.submit_many([{"task": "a"}, {"task": "b", "queue": "other"}] * 3)
    with open_data(make_app(queue)) as data:
        page = data.jobs({"task": "a", "queue": "other"})
    assert (page.jobs, page.total, page.is_search_incomplete) == ([], None, True)


def test_dependencies_include_jobs_and_batches(queue: JobQueue) -> None:
    first, batch = queue.submit("first"), queue.batch("import")
    last = queue.submit("last", after=[first, batch])
    with open_data(make_app(queue)) as data:
        assert data.dependencies(data.job(last)) == [
            Dependency(first, "job", "first", "ready"),
            Dependency(batch, "batch", "import", "open"),
        ]


def test_bulk_operation_spares_jobs_submitted_after_its_confirmation(queue: JobQueue) -> None:
    seen = queue.submit("a")
    before_ms = queue.get(seen)["submitted_ms"] + 1
    eventually(lambda: queue.stats()["now_ms"] > before_ms)
    unseen = queue.submit("a")
    with open_data(make_app(queue)) as data:
        operation = data.start_bulk("cancel", {"task": "a"}, before_ms)
        eventually(lambda: data.bulk(operation)["is_done"])
    assert [queue.get(job)["state"] for job in (seen, unseen)] == ["cancelled", "ready"]


def test_rejections_become_http_errors(queue: JobQueue) -> None:
    job = queue.submit("a")
    with open_data(make_app(queue)) as data:
        for error, call in (
            (BadRequest, lambda: data.job("not an ID")),
            (BadRequest, lambda: data.jobs({"state": "asleep"})),
            (BadRequest, lambda: data.start_bulk("purge", {"state": ""})),
            (NotFound, lambda: data.job("c16j00")),
            (NotFound, lambda: data.set_paused("misspelt", True)),
            (Conflict, lambda: data.apply("retry", job)),
        ):
            with pytest.raises(error):
                call()
    assert list(queue.stats()["settings"]) == []


def format_private_error() -> str:
    try:
        try:
            raise KeyError(PRIVATE)
        except KeyError as error:
            raise ExceptionGroup(f"line 1\n  {PRIVATE}", [error]) from error
    except ExceptionGroup:
        return traceback.format_exc()


def submit_private_jobs(queue: JobQueue) -> list[str]:
    """Put the private text into every field that can hold an argument, and return the jobs."""
    options = {"kwargs": {PRIVATE: 1}, "trace": {"baggage": PRIVATE}, "on_dead": {"task": "tell", "args": [PRIVATE]}}
    error, frames = f"KeyError: {PRIVATE}", format_private_error()
    jobs = [
        submit_dead_job(queue, PRIVATE, error=error, traceback=frames, key=PRIVATE, **options),
        submit_dead_job(queue, error=f"{PRIVATE}: chosen by the task"),
    ]
    for finish in (
        lambda job, token: queue.complete(job, token, PRIVATE),
        lambda job, token: queue.fail(job, token, error),
        lambda job, token: queue.release(job, token, 600, PRIVATE),
        lambda job, token: queue.cancel_attempt(job, token, PRIVATE),
        lambda job, token: queue.extend("w1", [(job, token, 0.5, PRIVATE)]),
    ):
        jobs.append(queue.submit("send", queue="mail", backoff={"base": 600}))
        finish(jobs[-1], queue.take("w1", ["mail"], 1)[0]["token"])
    jobs.append(queue.submit("send", queue="mail", key=PRIVATE))
    queue.schedules.set("daily", "send", PRIVATE, every="24h", queue="mail", key=PRIVATE, on_conflict="refuse")
    assert PRIVATE in queue.schedules.run("daily")["reason"]
    return jobs


@pytest.mark.thorough
def test_hidden_arguments_are_absent_from_data_and_pages(queue: JobQueue) -> None:
    jobs = submit_private_jobs(queue)
    app = make_app(queue, hide_arguments=True)
    with open_data(app) as data:
        values = [data.jobs({}), data.schedules(), data.schedule("daily"), data.run_schedule("daily")]
        assert PRIVATE not in repr([*values, *map(data.job, jobs), *map(data.why, jobs)])
        dead = data.job(jobs[0])
    assert dead["error"] == "KeyError: (hidden)"
    assert "in format_private_error" in dead["history"][-1]["traceback"]
    paths = ["/", "/jobs", "/workers", "/schedule?name=daily", "/matching/purge?queue=mail"]
    paths += [f"/jobs/{job}{suffix}" for job in jobs for suffix in ("", "/json", "/purge")]
    for path in paths:
        response = app.test_client().get(path)
        assert (response.status_code, PRIVATE in response.text) == (200, False), path
    rejected = post(app.test_client(), f"/jobs/{jobs[0]}/retry", follow_redirects=True).text
    assert "another job holds" in rejected.lower()
    assert PRIVATE not in rejected


def test_explanation_hides_errors_however_the_nodes_word_it(queue: JobQueue, monkeypatch: pytest.MonkeyPatch) -> None:
    def explain_in_other_words(job: str) -> Answer:
        answer = JobQueue.why(queue, job)
        return replace(answer, conditions=tuple(replace(each, words="its time has come") for each in answer.conditions))

    *jobs, never_failed = submit_private_jobs(queue)
    monkeypatch.setattr(queue, "why", explain_in_other_words)
    client = make_app(queue, hide_arguments=True).test_client()
    assert [job for job in jobs if PRIVATE in client.get(f"/jobs/{job}").text] == []
    assert "The job is next" in client.get(f"/jobs/{never_failed}").text


def test_arguments_are_shown_by_default(queue: JobQueue) -> None:
    client = make_app(queue).test_client()
    assert all(PRIVATE in client.get(f"/jobs/{job}").text for job in submit_private_jobs(queue))
