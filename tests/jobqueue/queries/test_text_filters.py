"""Tests that text filters match what users see, and keep their earlier meaning in older state machine versions."""

import itertools

import pytest

from glassraft.jobqueue import ids, stored_messages
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.jobs import bulk_operations
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from tests.jobqueue.machine.bulk_driver import finish_bulk, get_progress, start_bulk
from tests.jobqueue.queries.job_listing import list_all
from tests.support.queue_driver import QueueDriver


def purge_where(queue: QueueDriver, **wanted: str) -> int:
    return int(finish_bulk(queue, start_bulk(queue, "Purge", **wanted))["changed"])


def test_arguments_match_only_if_the_decoded_text_does(queue: QueueDriver) -> None:
    pieces = ["", "…", "\\", "u", "2026", "026", "26", "6", "\n", "n", "😀", "de00", "*", "?"]
    texts = sorted({"".join(each) for each in itertools.product(pieces, repeat=2)} | {"\\u2026", "…[x"})
    jobs = queue.submit_many([{"task": "t", "args": [text]} for text in texts])
    for search in filter(None, texts):
        expected = {job for job, text in zip(jobs, texts, strict=True) if search in text}
        assert set(list_all(queue, arguments=search)) == expected, search


def test_errors_of_the_queue_match_as_stored_and_as_displayed(queue: QueueDriver) -> None:
    never_started = queue.submit()
    while queue.take():
        queue.tick(60_000)
    batch = queue.execute("OpenBatch", commands.check_open_job_batch_command("night"))["batch"]
    member = queue.submit(batch="night")
    dependents = [queue.submit(after=[each]) for each in (member, batch)]
    queue.cancel(member)
    queue.run_due_timers()
    for job in (never_started, *dependents, member):
        [stored] = queue.connection.execute("SELECT error FROM jobs WHERE id = ?", [ids.parse_job_id(job)]).fetchone()
        displayed = queue.get(job)["error"]
        assert displayed != stored
        assert list_all(queue, error=stored) == list_all(queue, error=displayed.upper()) == [job]
        assert purge_where(queue, error=displayed) == 1


def test_error_of_a_task_does_not_match_wording_that_is_not_displayed(queue: QueueDriver) -> None:
    queue.submit(max_attempts=1)
    queue.fail(*queue.take_one(), "ValueError: the order was cancelled by hand")
    assert list_all(queue, error="on request") == []


@pytest.mark.parametrize("text", ["Request", "REQ", " request", "n request", "on reques", "on"])
def test_part_of_on_request_matches_only_jobs_whose_stored_error_contains_it(queue: QueueDriver, text: str) -> None:
    failed = queue.submit(max_attempts=1)
    queue.fail(*queue.take_one(), "OSError: timeout on request 7")
    queue.submit(max_attempts=1)
    queue.fail(*queue.take_one(), "JobFailed: job a100 is cancelled: cancelled by hand")
    cancelled = queue.submit()
    queue.cancel(cancelled)
    assert list_all(queue, error=text) == [failed]
    assert finish_bulk(queue, start_bulk(queue, "Retry", error=text))["changed"] == 1
    assert (queue.state(failed), queue.state(cancelled)) == ("ready", "cancelled")


def test_part_of_on_request_matches_other_displayed_errors(queue: QueueDriver) -> None:
    batch = queue.execute("OpenBatch", commands.check_open_job_batch_command("night"))["batch"]
    member = queue.submit(batch="night")
    dependent = queue.submit(after=[batch])
    queue.cancel(member)
    queue.run_due_timers()
    assert list_all(queue, error="on ") == [dependent]


def test_edited_wording_does_not_change_a_bulk_operation(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stored_messages, "_JOB_ERRORS", [("by hand", "manually")])
    queue.cancel(queue.submit())
    assert purge_where(queue, error="manually") == 0
    assert purge_where(queue, error="on request") == 1


@pytest.mark.parametrize(
    ("version", "wanted", "matches"),
    [
        (8, {"arguments": "2026"}, 20),
        (9, {"arguments": "2026"}, 0),
        (8, {"error": "on request"}, 0),
        (9, {"error": "on request"}, 20),
        (9, {"error": "Request"}, 20),
        (10, {"error": "Request"}, 0),
        (10, {"error": "On Request"}, 20),
        (10, {"error": "cancelled on"}, 20),
        (12, {"arguments": 'soon…",page=2'}, 0),
        (13, {"arguments": 'soon…",page=2'}, 20),
    ],
)
def test_bulk_operation_keeps_the_meaning_that_list_had_at_its_start(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch, version: int, wanted: dict[str, str], matches: int
) -> None:
    monkeypatch.setattr(bulk_operations, "MAX_TEXT_SCANNED_AT_ONCE", 1)
    queue.set_version(version)
    queue.cancel(*queue.submit_many([{"task": "t", "args": ["More soon…"], "kwargs": {"page": 2}}] * 20))
    assert len(list_all(queue, **wanted)) == matches
    operation = start_bulk(queue, "Purge", **wanted)
    assert not get_progress(queue, operation)["is_done"]
    queue.set_version(LATEST_STATE_MACHINE_VERSION)
    assert finish_bulk(queue, operation)["changed"] == matches
