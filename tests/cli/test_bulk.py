"""Tests of `cancel`, `retry` and `purge` with filters, and of bulk operations, batches and tags."""

import json
from typing import Any

import pytest

import jobs  # noqa: F401  # Registers the sample tasks.
from glassraft.cli import exit_codes
from glassraft.cli.format import batches
from tests.conftest import MakeCluster


def test_many_jobs_are_cancelled_retried_and_purged_by_what_they_have_in_common(
    make_cluster: MakeCluster, call: Any
) -> None:
    at = ("--cluster", make_cluster(1).config.path)
    assert call("batches", "open", "night", *at)[0] == 0
    for tag in ("red", "red", "blue"):
        assert call("submit", "nap", 0, "--tag", tag, "--batch", "night", "--on-dead", "nap", *at)[0] == 0
    assert call("submit", "nap", 0, *at)[0] == 0

    listed = json.loads(call("list", "--tag", "red", "--json", *at)[1])["jobs"]
    assert [job["tags"] for job in listed] == [["red"], ["red"]]
    assert len(json.loads(call("list", "--batch", "night", "--newer-than", "1h", "--json", *at)[1])["jobs"]) == 3
    assert json.loads(call("list", "--older-than", "1h", "--json", *at)[1])["jobs"] == []

    assert call("cancel", "--tag", "red", "--batch", "night", *at) == (0, "2 jobs cancelled or told to stop", "")
    assert "night" in call("batches", *at)[1]
    assert call("batches", "close", "night", *at)[1].splitlines()[1] == "  jobs       3  1 ready, 2 cancelled"
    status, out, _ = call("submit", "nap", 0, "--batch", "night", *at)
    assert (status, out) == (exit_codes.REJECTED, "")
    assert call("retry", "--state", "cancelled", "--queue", "default", *at)[1] == "2 jobs retried"
    bulk = call("cancel", "--queue", "default", "--detach", *at)[1]
    done = json.loads(call("bulk", bulk, "--wait", "--json", *at)[1])
    assert (done["is_done"], done["changed"], done["op"]) == (True, 4, "Cancel")
    assert call("purge", "--task", "nap", *at)[1] == "4 jobs purged"
    assert json.loads(call("batches", "show", "night", "--json", *at)[1])["counts"]["cancelled"] == 3


@pytest.mark.parametrize("arguments", [("cancel",), ("purge", "c16j00", "--state", "dead")])
def test_either_ids_or_a_filter(call: Any, arguments: tuple[str, ...]) -> None:
    status, _, said = call(*arguments)
    assert status == exit_codes.REJECTED
    assert said == "jobs.py: give the jobs' ids, or what they have in common such as --state or --queue"


def test_what_is_refused_is_told() -> None:
    found = {"op": "Purge", "changed": 1_200, "refused": 3, "is_done": False, "done": 500}
    assert batches.format_bulk_progress(found) == "1,200 jobs purged so far; 3 could not be"
    assert batches.format_batch_list([]) == "no batches"
