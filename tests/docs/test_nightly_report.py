"""The manual's nightly report stores one exact summary per day, after lost workers and outages."""

from collections import Counter
from datetime import UTC, datetime

import pytest

import glassraft
from glassraft import current_job, task
from glassraft.testing import ManualClock, drain, isolated_queue
from tests.support.examples import find_examples
from tests.support.scripts import ROOT

DAY_S = 86_400
START = datetime(2027, 3, 2, tzinfo=UTC)
SUMMARIES = [("2027-03-01", 3, 12), ("2027-03-02", 3, 24), ("2027-03-03", 3, 36)]


@pytest.fixture
def clock():
    return ManualClock(START.timestamp())


@pytest.fixture
def queue(clock, tasks_as_before):
    with isolated_queue(clock) as queue:
        yield queue


@pytest.fixture
def query(queue, tmp_path, monkeypatch):
    """Run the example as a script, store three days of orders, and return the example's function `query`."""
    monkeypatch.chdir(tmp_path)
    [source] = [each for each in find_examples(ROOT / "docs/how-to/periodic-jobs.md") if "# nightly.py" in each]
    example = {"__name__": "__main__"}
    with monkeypatch.context() as patch:
        patch.setattr(glassraft, "JobQueue", lambda: queue)
        patch.setattr(queue, "close", lambda: None)
        exec(source, example)
    for day in (1, 2, 3):
        for customer, cents in (("eve", 1), ("ada", 2), ("bob", 4), ("ada", 5)):
            example["query"]("INSERT INTO orders VALUES (?, ?, ?)", customer, f"2027-03-0{day}", day * cents)
    return example["query"]


def count_jobs(queue):
    return Counter((job["task"], job["state"]) for job in queue.list()["jobs"])


def jobs_of_nights(count):
    per_night = {"sales_report": 1, "customer_total": 3, "store_summary": 1}
    return {(name, "succeeded"): count * jobs for name, jobs in per_night.items()}


@pytest.mark.parametrize("method", ["OpenMap", "SubmitToMap", "CloseBatch"])
def test_report_is_exact_if_its_attempt_is_lost_and_retried_on_the_next_day(queue, query, clock, monkeypatch, method):
    call = queue._call_in_session

    def lose_first_attempt(called, *params, **options):
        response = call(called, *params, **options)
        if called == method and current_job().attempt == 1:
            raise ConnectionError
        return response

    clock.move(3 * 3_600)
    with monkeypatch.context() as patch:
        patch.setattr(queue, "_call_in_session", lose_first_attempt)
        drain()
    assert count_jobs(queue)["sales_report", "scheduled"] == 1
    clock.move(22 * 3_600)
    drain()
    assert query("SELECT * FROM summaries") == SUMMARIES[:1]
    assert count_jobs(queue) == jobs_of_nights(1)


def test_report_is_exact_if_the_completion_of_every_job_is_lost_once(queue, query, clock, monkeypatch):
    complete, lost = queue.complete, set()

    def lose_first_completion(job, token, *rest):
        if job in lost:
            return complete(job, token, *rest)
        lost.add(job)
        return queue.release(job, token)

    monkeypatch.setattr(queue, "complete", lose_first_completion)
    clock.move(3 * 3_600)
    drain()
    assert len(lost) == 5
    assert query("SELECT * FROM summaries") == SUMMARIES[:1]
    assert count_jobs(queue) == jobs_of_nights(1)


def test_every_day_of_an_outage_gets_its_own_summary(queue, query, clock):
    clock.move(3 * DAY_S)
    drain()
    assert query("SELECT * FROM summaries ORDER BY day") == SUMMARIES
    assert count_jobs(queue) == jobs_of_nights(3)


def test_report_without_a_due_time_needs_a_day(queue, query):
    without_day = queue.submit("sales_report")
    queue.submit("sales_report", "2027-03-02")
    drain()
    assert without_day.state == "dead"
    assert "pass the day" in queue.get(without_day)["error"]
    assert query("SELECT * FROM summaries") == SUMMARIES[1:2]


def test_only_a_run_that_was_due_has_a_due_time(queue, clock):
    seen = []
    note_due = task(name="note_due")(lambda: seen.append(current_job().due))
    queue.schedules.set("note", note_due, cron="@daily")
    note_due.submit()
    queue.schedules.run("note")
    drain()
    clock.move(2.5 * DAY_S)
    drain()
    assert seen == [None, None, START.timestamp() + 2 * DAY_S]
