"""Tests that the pages claim no more than is known, and keep what the visitor has entered."""

import html
import re
from collections.abc import Iterator
from urllib.parse import urlencode

import pytest

from glassraft import JobQueue
from glassraft.embedded.clock import ManualClock
from tests.web.sample_queue import add_dead_job

pytest.importorskip("flask")

from glassraft.web.data import DashboardData
from tests.web.visitor import Visitor


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock(1_800_000_000)  # 2027-01-15 08:00:00 UTC


@pytest.fixture
def queue(clock: ManualClock) -> Iterator[JobQueue]:
    with JobQueue.embedded(clock=clock) as embedded:
        yield embedded


@pytest.fixture
def visitor(queue: JobQueue) -> Visitor:
    return Visitor(queue)


def test_quiet_and_resume_are_requested_until_the_worker_acknowledges(queue: JobQueue, visitor: Visitor) -> None:
    queue.take("w1", about={"quiet": False})
    visitor.open("/workers")
    for button, is_quiet, status in (("Quiet", True, "quiet"), ("Resume", False, "active")):
        assert "Worker w1 was asked to" in visitor.press(button)
        assert queue.take("w1", about={"quiet": not is_quiet}).is_quiet == is_quiet
        assert f"w1 {button.lower()} requested" in visitor.open("/workers")
        queue.take("w1", about={"quiet": is_quiet})
        assert f"w1 {status}" in visitor.open("/workers")
        assert "requested" not in visitor.html


def test_worker_is_reported_missing_only_by_a_leader(visitor: Visitor, monkeypatch: pytest.MonkeyPatch) -> None:
    assert "w1 not seen recently" in visitor.open("/worker?name=w1")
    monkeypatch.setattr(DashboardData, "workers", lambda _: None)
    assert "w1 status unknown" in visitor.open("/worker?name=w1")


def test_purge_by_age_shows_its_cutoffs_and_leads_back_to_the_same_list(
    queue: JobQueue, clock: ManualClock, visitor: Visitor
) -> None:
    add_dead_job(queue, "old")
    clock.move(7_200)
    recent = add_dead_job(queue, "recent")
    period = "Submitted since2027-01-15 07:00:00 UTC Submitted before2027-01-15 09:00:00 UTC"
    visitor.open("/jobs?state=dead&older_than=1h&newer_than=3h")
    assert period in visitor.submit_filters("Purge all…")
    assert period in visitor.press("Purge 1 job")
    assert recent not in visitor.follow("Back to the jobs")
    assert 'name="older_than" value="1h"' in visitor.html
    assert 'name="newer_than" value="3h"' in visitor.html
    assert queue.get(recent)["state"] == "dead"


@pytest.mark.parametrize("note", ["short", "long enough for the page to indent the arguments " * 2])
def test_arguments_are_found_as_the_page_of_their_job_shows_them(queue: JobQueue, visitor: Visitor, note: str) -> None:
    job = queue.submit("bill", kwargs={"customer": 4711, "items": [1, {"Zoë": "a\nb"}], "note": note})
    other = queue.submit("bill", kwargs={"customer": 12})
    visitor.open(f"/jobs/{job}")
    [shown] = re.findall(r'aria-label="Keyword arguments">(.*?)&#34;note', visitor.html, re.DOTALL)
    for text in ('"customer": 4711', html.unescape(shown).replace("\n", " ")):
        found = visitor.open(f"/jobs?{urlencode({'arguments': text})}")
        assert (job.id in found, other.id in found) == (True, False), text


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("older_than=2+huors", "A duration must be"),
        ("state=lost", "lost"),
        ("after=x", "is not a job ID"),
        ("queue=%00", "control characters"),
    ],
)
def test_invalid_filter_is_explained_above_the_form(visitor: Visitor, query: str, message: str) -> None:
    text = visitor.open(f"/jobs?task=bill&{query}", 400)
    assert message in text
    assert "No jobs" not in text
    assert 'name="task" value="bill"' in visitor.html
    assert "No jobs yet" in visitor.follow("Clear")


@pytest.mark.parametrize(("delay", "shown"), [("47h", "2 d"), ("110m", "1.8 h"), ("90s", "1.5 min")])
def test_page_and_why_agree_on_when_a_job_starts(queue: JobQueue, visitor: Visitor, delay: str, shown: str) -> None:
    job = queue.submit("report", delay=delay)
    for text in (visitor.open(f"/jobs/{job}"), repr(queue.why(job))):
        assert set(re.findall(r"in ([\d.]+ (?:d|h|min|s))\b", text)) == {shown}


def test_why_states_the_period_of_a_rate_limit_exactly(queue: JobQueue, visitor: Visitor) -> None:
    queue.set_queue("default", rate=(1, 100))
    _, held = queue.submit_many([{"task": "send"}] * 2)
    queue.take("w1")
    assert "1 per 100 s" in visitor.open(f"/jobs/{held}")


def test_bulk_button_acts_on_a_filter_that_was_typed_but_not_applied(queue: JobQueue, visitor: Visitor) -> None:
    kept, _ = add_dead_job(queue, "charge"), add_dead_job(queue, "mail")
    visitor.open("/jobs?state=dead")
    assert "Purge 1 job?" in visitor.submit_filters("Purge all…", task="mail")
    visitor.press("Purge 1 job")
    assert [job["id"] for job in queue.list()["jobs"]] == [kept]


def test_bulk_button_keeps_the_error_pattern_and_rejects_an_emptied_form(queue: JobQueue, visitor: Visitor) -> None:
    for error in ("OSError: down", "KeyError: 'id'", "KeyError: 'id'"):
        add_dead_job(queue, "charge", error=error)
    visitor.open("/task?name=charge")
    visitor.follow("OSError: down")
    assert "Retry 1 job?" in visitor.submit_filters("Retry all…")
    visitor.open("/jobs?task=charge")
    assert "at least one filter" in visitor.submit_filters("Purge all…", status=400, task="")
