"""Tests of `cancel`, `retry` and `purge` with filters, and of bulk operations, batches and tags."""

import json
from contextlib import nullcontext
from typing import Any
from unittest.mock import Mock

import pytest

import jobs  # noqa: F401  # Registers the sample tasks.
from glassraft.cli import exit_codes, options
from glassraft.cli.format import batches
from glassraft.client.batches import Bulk
from glassraft.errors import NoQuorum
from tests.conftest import MakeCluster


@pytest.mark.lengthy
def test_jobs_are_cancelled_retried_and_purged_by_filter(make_cluster: MakeCluster, call: Any) -> None:
    target = ("--cluster", make_cluster(1).config.path)
    assert call("batches", "open", "night", *target)[0] == 0
    for tag in ("red", "red", "blue"):
        assert call("submit", "nap", 0, "--tag", tag, "--batch", "night", "--on-dead", "nap", *target)[0] == 0
    assert call("submit", "nap", 0, *target)[0] == 0

    listed = json.loads(call("list", "--tag", "red", "--json", *target)[1])["jobs"]
    assert [job["tags"] for job in listed] == [["red"], ["red"]]
    assert len(json.loads(call("list", "--batch", "night", "--newer-than", "1h", "--json", *target)[1])["jobs"]) == 3
    assert json.loads(call("list", "--older-than", "1h", "--json", *target)[1])["jobs"] == []

    assert call("cancel", "--tag", "red", "--batch", "night", *target) == (0, "2 jobs cancelled or asked to stop", "")
    assert call("purge", "--arguments", "4711", "--newer-than", "1h", *target)[1] == "0 jobs purged"
    assert call("stats", "--by-task", "nap", *target)[1].splitlines()[1].split()[:3] == ["nap", "2", "2"]
    assert "night" in call("batches", *target)[1]
    assert call("batches", "close", "night", *target)[1].splitlines()[1] == "  jobs       3  1 ready, 2 cancelled"
    status, out, _ = call("submit", "nap", 0, "--batch", "night", *target)
    assert (status, out) == (exit_codes.REQUEST_REJECTED, "")
    assert call("retry", "--state", "cancelled", "--queue", "default", *target)[1] == "2 jobs retried"
    bulk = call("cancel", "--queue", "default", "--detach", *target)[1]
    done = json.loads(call("bulk", bulk, "--wait", "--json", *target)[1])
    assert (done["is_done"], done["changed"], done["op"]) == (True, 4, "Cancel")
    assert call("purge", "--task", "nap", *target)[1] == "4 jobs purged"
    assert json.loads(call("batches", "show", "night", "--json", *target)[1])["counts"]["cancelled"] == 3


@pytest.mark.parametrize("arguments", [("cancel",), ("purge", "c16j00", "--state", "dead")])
def test_command_requires_either_job_ids_or_filter(call: Any, arguments: tuple[str, ...]) -> None:
    status, _, message = call(*arguments)
    assert status == exit_codes.REQUEST_REJECTED
    assert message == "jobs.py: specify either job IDs or a filter such as --state or --queue"


@pytest.mark.parametrize(
    ("command", "error", "continues"),
    [
        ("retry --state dead", NoQuorum, True),
        ("retry --state dead", KeyboardInterrupt, True),
        ("purge --state dead", NoQuorum, False),
        ("bulk b7 --wait", NoQuorum, False),
        ("bulk b7 --wait", KeyboardInterrupt, True),
    ],
)
def test_operation_is_said_to_continue_after_ctrl_c_or_an_outage_that_follows_its_start(
    call: Any, monkeypatch: pytest.MonkeyPatch, command: str, error: type[BaseException], continues: bool
) -> None:
    queue = Mock(get_bulk=Mock(side_effect=error), purge_where=Mock(side_effect=error))
    queue.retry_where.return_value = queue.bulk.return_value = Bulk.of(queue, "b7")
    monkeypatch.setattr(options, "open_queue", lambda _: nullcontext(queue))
    status, _, message = call(*command.split())
    assert status == (exit_codes.NO_QUORUM if error is NoQuorum else exit_codes.INTERRUPTED)
    assert ("the operation continues on the cluster; `bulk b7` shows" in message) == continues


def test_bulk_progress_reports_rejected_jobs() -> None:
    progress = {"op": "Purge", "changed": 1_200, "refused": 3, "is_done": False, "done": 500}
    assert batches.format_bulk_progress(progress) == "1,200 jobs purged so far; 3 could not be changed"
    progress["refusals"] = [{"job": "a1", "ok": False, "message": "job a1 is running"}]
    assert batches.format_bulk_status(progress).splitlines()[1:] == [
        "job a1 is running",
        "and 2 more; `list` with the same filter shows them",
    ]
    assert batches.format_batch_list([]) == "no batches"
