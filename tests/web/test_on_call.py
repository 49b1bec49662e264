"""The pages with which an operator finds a job, a failing task or the reason why nothing runs."""

from collections.abc import Iterator

import pytest

from glassraft import JobQueue
from glassraft.embedded.clock import ManualClock
from glassraft.jobqueue.queries import reader
from tests.web.sample_queue import add_dead_job
from tests.web.test_pages import Visitor


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
def queue(clock: ManualClock) -> Iterator[JobQueue]:
    with JobQueue.embedded(clock=clock) as embedded:
        yield embedded


def test_error_of_task_leads_to_retry_with_real_count(queue: JobQueue, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED_PER_PAGE", 7)
    add_dead_job(queue, "charge", error="OSError: down")
    for n in range(56):
        add_dead_job(queue, "charge", error=f"KeyError: no customer {n}")
    visitor = Visitor(queue)
    assert "57 of 57 (100%)" in visitor.open("/tasks")
    visitor.follow("charge")
    assert "Retry 56 jobs?" in visitor.follow("Retry these…")
    assert "Purge 57 jobs?" in visitor.open("/matching/purge?newer_than=1h")
    assert "No jobs to purge" in visitor.open("/matching/purge?older_than=1h")
    visitor.open("/jobs?older_than=yesterday", 400)


def test_long_search_shows_progress_and_continues(queue: JobQueue, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED_PER_PAGE", 6)
    monkeypatch.setattr("glassraft.web.data.MAX_SEARCH_S", 0)
    oldest, *_ = [queue.submit("send", 4711 + n) for n in range(10)]
    visitor = Visitor(queue)
    assert "% complete" in visitor.open("/jobs?arguments=4711")
    assert 'http-equiv="refresh"' in visitor.html
    assert oldest in visitor.follow("Search older jobs")


def test_hidden_text_can_be_neither_searched_nor_read(queue: JobQueue) -> None:
    add_dead_job(queue, "charge", "secret", error="KeyError: secret")
    visitor = Visitor(queue, hide_arguments=True)
    for path in ("/jobs?arguments=s", "/jobs?error=s", "/matching/retry?error=s"):
        visitor.open(path, 403)
    for path in ("/task?name=charge", f"/bulk/{queue.cancel_where(arguments='secret')}"):
        assert "(hidden)" in visitor.open(path)
        assert "secret" not in visitor.html


def test_old_job_of_schedule_is_shown_as_dead_when_it_dies(queue: JobQueue, clock: ManualClock) -> None:
    queue.schedules.set("nightly", "report", every=3_600, max_attempts=1)
    queue.schedules.run("nightly")
    [old] = queue.take("w1", ["default"])
    for _ in range(4):
        add_dead_job(queue, "other")
    clock.move(1)
    queue.fail(old["id"], old["token"], "died last of all")
    assert "died last of all" in Visitor(queue).open("/")
    for path in ("/schedules", "/schedule?name=nightly"):
        assert "dead" in Visitor(queue).open(path)


@pytest.mark.parametrize("path", ["/", "/queues", "/queue?name=default", "/jobs", "/tasks", "/task?name=send"])
def test_missing_worker_is_flagged_wherever_jobs_are_shown(queue: JobQueue, path: str) -> None:
    queue.submit_many([{"task": "send"}] * 2)
    assert "no active worker" in Visitor(queue).open(path)
    queue.take("w1", ["default"])
    assert "no active worker" not in Visitor(queue).open(path)


def test_worker_page_shows_elapsed_time_and_omits_prefetched_jobs(queue: JobQueue, clock: ManualClock) -> None:
    running, buffered = queue.submit_many([{"task": "send"}] * 2)
    queue.take("w1", ["default"], prefetch=1)
    clock.move(1.9)
    text = Visitor(queue).open("/worker?name=w1")
    assert running in text
    assert buffered not in text
    assert "1.9 s so far" in text
