"""Tests of searching the arguments, which are stored as compact JSON, for an excerpt of formatted JSON."""

import pytest

from glassraft.jobqueue.commands.text_conditions import build_arguments_condition
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V11
from tests.jobqueue.machine.bulk_driver import finish_bulk, start_bulk
from tests.jobqueue.queries.job_listing import list_all
from tests.support.queue_driver import QueueDriver


@pytest.mark.parametrize(
    "text", ['"customer": 4711', 'tomer": 4711, "name": "Zoë, B', "[1, 5]", "[\n  1,\n  5\n]", r'"path": "C:\\a"']
)
def test_excerpt_selects_its_job_in_list_and_bulk_operation(queue: QueueDriver, text: str) -> None:
    job = queue.submit(args=[[1, 5]], kwargs={"customer": 4711, "name": "Zoë, B", "path": "C:\\a"})
    queue.submit(args=[[15]], kwargs={"customer": 12, "name": "Zoë,B", "path": "C:a"})
    assert list_all(queue, arguments=text) == [job]
    finish_bulk(queue, start_bulk(queue, "Cancel", arguments=text))
    assert list_all(queue, state="cancelled") == [job]


@pytest.mark.parametrize("text", ["1, 5", "[ ]", "[1 5]", '"Zoë, B"', "[a], b"])
def test_other_spaces_are_significant(queue: QueueDriver, text: str) -> None:
    queue.submit(args=["1,5", [], [15], "Zoë,B", "[a],b"])
    assert list_all(queue, arguments=text) == []


def test_bulk_operation_of_an_earlier_version_still_needs_compact_json(queue: QueueDriver) -> None:
    queue.submit(kwargs={"customer": 4711})
    for text, expected in (('"customer": 4711', 0), ('"customer":4711', 1)):
        condition, values = build_arguments_condition(text, STATE_MACHINE_V11)
        assert queue.connection.execute(f"SELECT count(*) FROM jobs WHERE {condition}", values).fetchone() == (
            expected,
        )
