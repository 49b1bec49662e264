"""Tests of searching for arguments as a list of jobs shows them, such as `"a.png",width=80`."""

import itertools
from typing import Any

import pytest

from glassraft.jobqueue.wording import format_argument_preview
from glassraft.util.console import escape_to_single_line
from tests.jobqueue.machine.bulk_driver import finish_bulk, start_bulk
from tests.jobqueue.queries.job_listing import list_all
from tests.support.queue_driver import QueueDriver

VALUES = [
    4711,
    47110,
    -1.5,
    None,
    "4711",
    "Zoë 😀",
    'a "b",c=1',
    "C:\\x9b",
    "a\n\x9b\u202e",
    [1, "x"],
    {"id": 7},
    "YQ==",
]


def read_rows(queue: QueueDriver) -> dict[str, str]:
    jobs = queue.reader.list_jobs(limit=1_000)["jobs"]
    return {job["id"]: escape_to_single_line(format_argument_preview(job["arguments"])) for job in jobs}


@pytest.mark.thorough
def test_row_finds_its_job_and_only_jobs_whose_rows_contain_it(queue: QueueDriver) -> None:
    calls: list[dict[str, Any]] = [{"args": [value]} for value in VALUES]
    for first, second in itertools.product(VALUES, repeat=2):
        calls += [{"args": [first], "kwargs": {"größe": second}}, {"kwargs": {"to": first, "my name": second}}]
    queue.submit_many([{"task": "t", **call} for call in calls])
    rows = read_rows(queue)
    for job, row in rows.items():
        found = list_all(queue, arguments=row)
        assert job in found, row
        assert [rows[each] for each in found if row not in rows[each]] == [], row


@pytest.mark.parametrize(
    "text",
    [
        'customer=4711,name="Kunde 4711"',
        'Customer=4711,NAME="kunde 47',
        "customer=4711,",
        'a.pdf",customer=4711',
        '4711,name="Kunde 4711",copies=2',
    ],
)
def test_part_of_a_row_selects_its_job_in_list_and_bulk_operation(queue: QueueDriver, text: str) -> None:
    job = queue.submit(args=["a.pdf"], kwargs={"customer": 4711, "name": "Kunde 4711", "copies": 2})
    queue.submit(args=["a.pdf"], kwargs={"customer": 47110, "name": "Kunde 4711", "copies": 2})
    queue.submit(args=["a.pdf"], kwargs={"old_customer": 4711, "name": "Kunde 4711", "copies": 20})
    assert list_all(queue, arguments=text) == [job]
    finish_bulk(queue, start_bulk(queue, "Cancel", arguments=text))
    assert list_all(queue, state="cancelled") == [job]


def test_row_that_ends_inside_a_long_string_finds_its_job(queue: QueueDriver) -> None:
    jobs = [queue.submit(kwargs={"id": 10**n, "text": "é\\" * 100}) for n in range(8)]
    rows = read_rows(queue)
    assert [list_all(queue, arguments=rows[job]) for job in jobs] == [[job] for job in jobs]


@pytest.mark.parametrize("text", ["customer=", "shop=1,customer=", "shop=1,customer=47", "shop=1,paid=true"])
def test_missing_or_partial_value_and_skipped_argument_select_nothing(queue: QueueDriver, text: str) -> None:
    queue.submit(kwargs={"shop": 1, "customer": 4711, "paid": True})
    assert list_all(queue, arguments=text) == []
