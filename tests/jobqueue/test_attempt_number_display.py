"""Tests for the attempt numbers shown to users, which exclude released attempts."""

from glassraft.cli.format import jobs
from glassraft.jobqueue.wording import attempt_number_per_event, format_attempts_used
from tests.support.queue_driver import QueueDriver


def test_released_attempts_are_not_counted(queue: QueueDriver) -> None:
    """The job is released before each of its two failures. Users must see two attempts, not four."""
    job = queue.submit(max_attempts=2, backoff={"base_ms": 0})
    seen = [format_attempts_used(queue.get(job))]
    for _ in range(2):
        queue.release(*queue.take_one(), reason="no such task")
        queue.fail(*queue.take_one())
        seen.append(format_attempts_used(queue.get(job)))
    details = queue.get(job)
    assert (details["state"], details["attempt"]) == ("dead", 4)
    assert seen == ["0 of 2", "1 of 2", "2 of 2"]
    text = jobs.format_job_details(details)
    assert "  attempts         2 of 2\n" in text
    labels = [line.split()[0] for line in text.splitlines()]
    assert [label for label in labels if "attempt" in label] == ["attempts"]
    assert [line.partition("attempt ")[2][:1] for line in text.splitlines() if "attempt " in line] == [*"11112222"]


def test_attempt_numbers_restart_after_manual_retry_and_handle_truncated_history() -> None:
    events = ["taken", "failed", "taken", "timed_out", "retried", "taken", "failed", "taken"]
    assert attempt_number_per_event(events, failures=1) == [1, 1, 2, 2, 1, 1, 1, 2]
    assert attempt_number_per_event(["failed", "taken", "lease_expired", "taken"], failures=7) == [6, 7, 7, 8]
    job = {"state": "running", "failures": 0, "max_attempts": 10, "attempts_allowed": 1}
    assert format_attempts_used(job) == "1 of 1"


def test_job_details_show_backoff_factor_and_label_old_traceback(queue: QueueDriver) -> None:
    job = queue.submit(backoff={"factor": 1500})
    details = queue.get(job)
    details["history"][0]["traceback"] = "ValueError: once"
    lines = jobs.format_job_details(details).splitlines()
    assert ["backoff", "factor", "1.5"] in [line.split() for line in lines]
    assert lines[-2:] == ["last failed attempt", "ValueError: once"]
