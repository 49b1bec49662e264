"""The dashboard's pages and forms, used as a browser without JavaScript uses them."""

import re
from collections.abc import Iterator

import pytest

from glassraft import JobQueue
from glassraft.embedded.clock import ManualClock
from glassraft.jobqueue.queries import reader
from tests.web.sample_queue import MARKUP, add_dead_job, fill_queue

pytest.importorskip("flask")

from tests.web.visitor import Visitor


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock(1_800_000_000)


@pytest.fixture
def queue(clock: ManualClock) -> Iterator[JobQueue]:
    with JobQueue.embedded(clock=clock) as embedded:
        yield embedded


@pytest.fixture
def visitor(queue: JobQueue) -> Visitor:
    return Visitor(queue)


def test_each_page_of_an_empty_queue_explains_what_is_missing(visitor: Visitor) -> None:
    assert "No jobs yet" in visitor.open("/")
    assert "No queues yet" in visitor.follow("Queues")
    assert "No jobs yet" in visitor.follow("Jobs")
    assert "No schedules" in visitor.follow("Schedules")
    assert "No workers" in visitor.follow("Workers")
    assert "This queue has no nodes" in visitor.follow("Nodes")


def test_markup_and_control_characters_are_shown_as_text_on_every_page(queue: JobQueue, visitor: Visitor) -> None:
    for label, url in fill_queue(queue, MARKUP + "\u202e", MARKUP + "\u202e\x9b\r").items():
        text = visitor.open(url)
        assert "<img src=x" not in visitor.html, label
        assert not re.search("[\u202e\x9b]", text), label
        assert label == "nodes" or MARKUP + r"\u202e" in text, label


@pytest.mark.thorough
@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize("name", ["a/b", "..", "/", "a?b=c&d#e", "100%2F", "日本語 é", " padded ", "+", "😀" * 200])
def test_any_name_works_in_links_and_forms_under_a_prefix(queue: JobQueue, clock: ManualClock, name: str) -> None:
    job = add_dead_job(queue, name, queue_name=name)
    visitor = Visitor(queue, "/admin/jobs")
    visitor.open("/queues")
    visitor.follow(name.strip())
    assert "was paused" in visitor.press("Pause")
    assert queue.get_queue(name)["settings"] == {"paused": True}
    visitor.press("Resume")
    assert not queue.get_queue(name)["settings"].get("paused")
    visitor.follow("Show jobs")
    visitor.submit_filters("Retry all…")
    visitor.press("Retry 1 job")
    clock.move(1)
    assert queue.get(job)["state"] == "ready"


def test_huge_arguments_are_cut_and_remain_available_as_json(queue: JobQueue, visitor: Visitor) -> None:
    job = queue.submit("import", "x" * 200_000)
    assert "cut after 20,000 characters" in visitor.open(f"/jobs/{job}")
    assert len(visitor.html) < 40_000
    assert "x" * 200_000 in visitor.follow("Whole job as JSON")


def test_paging_keeps_the_filter_and_reaches_every_job(queue: JobQueue, visitor: Visitor) -> None:
    jobs = queue.submit_many([{"task": "send", "queue": ("mail", "other")[n % 2]} for n in range(140)])
    assert "70 jobs" in visitor.open("/jobs?queue=mail")
    seen = re.findall(r'id="job-(\w+)"', visitor.html)
    assert "Next page" not in visitor.follow("Next page")
    assert seen + re.findall(r'id="job-(\w+)"', visitor.html) == jobs[::2][::-1]


def test_full_last_page_has_an_exact_count_and_no_next_page(queue: JobQueue, visitor: Visitor) -> None:
    queue.submit_many([{"task": "send"}] * 50)
    assert "Next page" not in visitor.open("/jobs?task=send")
    assert "Cancel 50 jobs?" in visitor.submit_filters("Cancel all…")


def test_overview_links_to_dead_jobs_that_its_search_does_not_reach(
    queue: JobQueue, visitor: Visitor, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reader, "MAX_INDEX_SCANS_PER_JOB_LISTING", 0)
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED_PER_PAGE", 2)
    add_dead_job(queue, "charge")
    queue.submit_many([{"task": "send"}] * 3)
    assert "No job is dead" not in visitor.open("/")
    visitor.follow("All 1")
    assert "charge" in visitor.follow("Search older jobs")


def test_many_queues_are_paged_and_can_be_searched(queue: JobQueue, visitor: Visitor) -> None:
    queue.submit_many([{"task": "send", "queue": f"tenant-{n:02}"} for n in range(60)])
    assert "All 60 queues" in visitor.open("/")
    assert "tenant-50" not in visitor.open("/queues")
    assert "tenant-50" in visitor.follow("Next page")
    assert re.findall(r"tenant-\d+", visitor.open("/queues?search=ANT-59")) == ["tenant-59"]


def test_job_page_says_why_the_job_waits_and_links_to_its_dependency(queue: JobQueue, visitor: Visitor) -> None:
    export = queue.submit("export", queue="reports")
    queue.set_queue("reports", paused=True)
    mail = queue.submit("mail", after=[export])
    assert f"The job depends on job {export}, which is ready." in visitor.open(f"/jobs/{mail}")
    assert "Not met: Its queue is not paused" in visitor.follow("export")


def test_history_shows_each_attempt_with_its_duration(queue: JobQueue, clock: ManualClock, visitor: Visitor) -> None:
    job = queue.submit("charge", max_attempts=2, backoff={"delays": [1]})
    for seconds in (3, 5):
        (claimed,) = queue.take("worker")
        clock.move(seconds)
        queue.fail(job, claimed["token"], f"Timeout: {seconds}", f"traceback of {seconds}")
        clock.move(10)
    assert re.search(
        "attempt 2 · ran 5 s.*traceback of 5.*attempt 1 · ran 3 s.*traceback of 3", visitor.open(f"/jobs/{job}")
    )


def test_one_job_can_be_retried_cancelled_and_purged(queue: JobQueue, visitor: Visitor) -> None:
    job = add_dead_job(queue, "charge")
    visitor.open(f"/find?id=+{job.upper()}+")
    assert f"Job {job} was retried." in visitor.press("Retry")
    visitor.follow("Cancel…")
    assert queue.get(job)["state"] == "ready"
    assert f"Job {job} was cancelled." in visitor.press("Cancel the job")
    assert "cannot be undone" in visitor.follow("Purge…")
    assert f"Job {job} was purged." in visitor.press("Purge the job")
    assert job in visitor.open(f"/jobs/{job}", 404)


def test_action_that_a_colleague_has_already_taken_is_reported(queue: JobQueue, visitor: Visitor) -> None:
    job = add_dead_job(queue, "charge")
    visitor.open(f"/jobs/{job}")
    queue.retry(job)
    assert "Nothing was changed" in visitor.press("Retry")


def test_bulk_action_changes_only_what_was_confirmed(queue: JobQueue, clock: ManualClock, visitor: Visitor) -> None:
    other = queue.submit("resize")
    queue.submit_many([{"task": "send"}] * 3)
    visitor.open("/jobs?task=send")
    assert "Cancel 3 jobs?" in visitor.submit_filters("Cancel all…")
    clock.move(1)
    later = queue.submit("send")
    visitor.press("Cancel 3 jobs")
    clock.move(1)
    assert [job["id"] for job in queue.list(state="ready")["jobs"]] == [later, other]


@pytest.mark.parametrize("typed", ["caf%C3%A9+", "cafe%CC%81"])
def test_other_spelling_of_a_queue_is_counted_like_the_queue(queue: JobQueue, visitor: Visitor, typed: str) -> None:
    queue.submit_many([{"task": "send", "queue": "café"}] * 60)
    queue.submit("send", queue="café", delay=60)
    assert "61 jobs" in visitor.open(f"/jobs?queue={typed}")
    assert "Cancel 61 jobs?" in visitor.submit_filters("Cancel all…")
    assert "No limits" in visitor.open(f"/queue?name={typed}")


def test_bulk_action_finds_a_batch_by_its_id_as_the_list_does(
    queue: JobQueue, clock: ManualClock, visitor: Visitor
) -> None:
    batch = queue.batch("import")
    job = queue.submit("send", batch="import")
    visitor.open(f"/matching/cancel?batch={batch}")
    visitor.press("Cancel 1 job")
    clock.move(1)
    assert queue.get(job)["state"] == "cancelled"


def test_bulk_retry_names_the_job_that_it_leaves_for_a_dead_dependency(
    queue: JobQueue, clock: ManualClock, visitor: Visitor
) -> None:
    copy = add_dead_job(queue, "copy")
    step = queue.submit("delete", after=[copy])
    clock.move(1)
    visitor.open("/matching/retry?task=delete")
    visitor.press("Retry 1 job")
    [operation] = re.findall(r'<dt>Operation</dt><dd class="mono">(\w+)', visitor.html)
    clock.move(1)
    assert f"{step} is cancelled, and its dependency {copy} has failed" in visitor.open(f"/bulk/{operation}")
    assert queue.get(step)["state"] == "cancelled"


def test_confirmation_admits_that_a_count_is_a_lower_bound(
    queue: JobQueue, visitor: Visitor, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED_PER_PAGE", 50)
    monkeypatch.setattr("glassraft.web.data.MAX_COUNT_S", 0)
    queue.submit_many([{"task": "send"}] * 60)
    assert "at least 50 jobs" in visitor.open("/matching/cancel?task=send")
    assert "Cancel 60 jobs?" in visitor.open("/matching/cancel?queue=default")
    assert "No jobs to purge" in visitor.open("/matching/purge?queue=default")
    assert "<form" not in visitor.html


def test_schedule_can_be_run_and_worker_can_be_made_quiet(queue: JobQueue, visitor: Visitor) -> None:
    queue.schedules.set("hourly", "report", every="1h")
    queue.take("worker")
    assert "every 1 h" in visitor.open("/schedules")
    visitor.follow("hourly")
    assert "was submitted" in visitor.press("Run now")
    assert "No job was submitted" in visitor.press("Run now")
    visitor.follow("Workers")
    visitor.press("Quiet")
    assert queue.workers.list()[0]["quiet"]


def test_read_only_dashboard_with_hidden_arguments_shows_neither_buttons_nor_arguments(queue: JobQueue) -> None:
    visitor = Visitor(queue, read_only=True, hide_arguments=True)
    for label, url in fill_queue(queue, "name", "secret").items():
        assert "secret" not in visitor.open(url), label
        assert 'method="post"' not in visitor.html, label


@pytest.mark.parametrize(
    ("url", "status", "message"),
    [
        ("/nothing", 404, "Not found"),
        ("/jobs/123", 400, "is not a job ID"),
        ("/find?id=a/../b", 400, "is not a job ID"),
        ("/queue", 400, "no 'name' parameter"),
        ("/queue?name=mail", 404, "no queue 'mail'"),
        ("/schedule?name=daily", 404, "daily"),
        ("/matching/purge", 400, "at least one filter"),
        ("/matching/retry?state=ready", 400, "dead or cancelled"),
    ],
)
def test_mistyped_address_gets_an_error_page(visitor: Visitor, url: str, status: int, message: str) -> None:
    assert message in visitor.open(url, status)
    assert "No jobs yet" in visitor.follow("Go to the overview")


def test_charts_have_a_text_alternative_and_a_gap_for_missing_samples(
    queue: JobQueue, clock: ManualClock, visitor: Visitor
) -> None:
    for pause_s in (5, 5, 5, 60, 5):
        clock.move(pause_s)
        queue.submit("send")
        text = visitor.open("/queue?name=default&period=unknown")
    assert "Ready: 5 now, 5 at most." in visitor.html
    assert "Oldest ready job: 1.2 min now" in visitor.html
    assert "unknown" in text


def test_retry_of_cancelled_dependent_warns_that_it_overrides_its_dependencies() -> None:
    with JobQueue.embedded() as queue:
        first = queue.submit("first")
        second = queue.submit("second", after=[first])
        queue.cancel(first)
        visitor = Visitor(queue)
        assert "1 of 1 unfinished" not in visitor.open(f"/jobs/{second}")
        assert "overrides its failed dependencies" in visitor.follow("Retry…")
        visitor.press("Retry the job")
        assert second.state == "ready"
