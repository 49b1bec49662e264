"""Tests that an action that fails leads back to the page of its button, which can safely be reloaded."""

import re
from collections.abc import Iterator
from typing import NoReturn

import pytest

from glassraft import JobQueue
from glassraft.errors import GlassraftError, NoQuorum, OutcomeUnknown
from glassraft.web.sources import InProcessSource
from tests.web.sample_queue import fill_queue
from tests.web.support import make_app, post, submit_dead_job
from tests.web.visitor import Visitor


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as embedded:
        yield embedded


def fail_changes(monkeypatch: pytest.MonkeyPatch, error: GlassraftError) -> None:
    def fail(_: InProcessSource) -> NoReturn:
        raise error

    monkeypatch.setattr(InProcessSource, "queue_for_changes", fail)


def test_each_button_returns_to_its_page_during_an_outage(queue: JobQueue, monkeypatch: pytest.MonkeyPatch) -> None:
    urls, visitor = fill_queue(queue, "a&b é", "text"), Visitor(queue, "/admin/jobs")
    fail_changes(monkeypatch, NoQuorum("No quorum."))
    for page, button in {
        "overview": "Pause",
        "queue": "Pause",
        "dead job": "Retry",
        "confirm one": "Purge the job",
        "confirm all": "Cancel 4 jobs",
        "schedule": "Run now",
        "workers": "Quiet",
    }.items():
        visitor.open(urls[page])
        title = re.findall("<title>.* · Glassraft", visitor.html)
        assert "No quorum." in visitor.press(button), page
        assert re.findall("<title>.* · Glassraft", visitor.html) == title


def test_notice_does_not_deny_a_change_whose_outcome_is_unknown(
    queue: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    visitor = Visitor(queue)
    visitor.open(f"/jobs/{submit_dead_job(queue)}")
    fail_changes(monkeypatch, OutcomeUnknown("the call may have been applied"))
    text = visitor.press("Retry")
    assert "may have been applied" in text
    assert "Nothing was changed" not in text


def test_button_that_is_no_longer_permitted_returns_to_its_page(queue: JobQueue) -> None:
    page, client = f"/jobs/{submit_dead_job(queue)}", make_app(queue, read_only=True).test_client()
    assert post(client, f"{page}/retry", data={"page": page}).location == page
    client.get("/status")  # as another tab may do in between
    assert "Nothing was changed: this dashboard is read-only" in client.get(page).text


@pytest.mark.parametrize("fields", [{"page": "//example.org/"}, {"page": "/jobs\n"}, {"page": "/", "csrf_token": "b"}])
def test_forged_form_gets_an_error_page_instead(queue: JobQueue, fields: dict[str, str]) -> None:
    client = make_app(queue, read_only=True).test_client()
    assert post(client, f"/jobs/{submit_dead_job(queue)}/retry", data=fields).status_code == 403


def test_pause_returns_to_the_same_search(queue: JobQueue) -> None:
    queue.submit_many([{"task": "send", "queue": name} for name in ("mail", "reports")])
    visitor = Visitor(queue)
    visitor.open("/queues?search=mai")
    text = visitor.press("Pause")
    assert "Queue mail was paused" in text
    assert "reports" not in text
