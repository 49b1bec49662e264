"""Tests of the decoder of `apply` events, and of the sentences about its records."""

from collections import Counter
from typing import get_args

import pytest

from glassraft.events import records
from glassraft.events.job_changes import JobChange, JobState, count_job_changes, decode_apply, merge_apply_events
from glassraft.jobqueue.states import STATES, TRANSITIONS
from glassraft.narration.job_statements import JobsChanged, describe_change

EVENT = records.Apply.wrap(
    {
        "first": 7,
        "last": 8,
        "jobs": [["a700", "", "ready"], ["a200", "ready", "running"], ["a700", "ready", "running"]],
        "causes": [[7, 1, "submitted", "nap"], [8, 2, "taken", "w1"]],
        "attempts": [[1, 3]],
    }
)


def test_each_change_has_its_entry_cause_and_attempt():
    assert decode_apply(EVENT).changes == [
        JobChange("a700", "", "ready", "submitted", 7, task="nap"),
        JobChange("a200", "ready", "running", "taken", 8, worker="w1", attempt=3),
        JobChange("a700", "ready", "running", "taken", 8, worker="w1", attempt=1),
    ]
    assert count_job_changes(EVENT) == {("", "ready"): 1, ("ready", "running"): 2}


@pytest.mark.parametrize("count", [1, 2, 3, 4])
def test_last_changes_are_decoded_as_in_the_whole_event(count):
    assert decode_apply(EVENT, last_changes=count).changes == decode_apply(EVENT).changes[-count:]


def test_facts_that_an_older_release_did_not_record_are_unknown():
    event = {"first": 7, "last": 8, "jobs": [[2048, "running", "dead"]]}
    assert decode_apply(records.Apply.wrap(event)).changes == [JobChange("a200", "running", "dead")]
    event["causes"] = [[8, 1, "failed", ""]]
    assert decode_apply(records.Apply.wrap(event)).changes == [JobChange("a200", "running", "dead", "failed", 8)]


def test_merged_event_has_the_changes_of_its_parts():
    later = {"first": 9, "last": 9, "jobs": [["a200", "running", "dead"]]}
    later |= {"causes": [[9, 1, "failed", ""]], "attempts": [[0, 3]]}
    changes = [*decode_apply(EVENT).changes, *decode_apply(records.Apply.wrap(later)).changes]
    assert decode_apply(merge_apply_events([EVENT, records.Apply.wrap(later)])) == (7, 9, changes)


def test_records_have_every_state_of_the_queue():
    assert set(get_args(JobState)) == {"", *STATES}


@pytest.mark.parametrize(
    ("before", "after", "cause", "attempt", "expected"),
    [
        ("", "waiting", "submitted", None, "is submitted and waits for other jobs"),
        ("waiting", "scheduled", "dependencies_done", None, "no longer waits for other jobs"),
        ("ready", "scheduled", "updated", None, "is edited (at a client's request)"),
        ("scheduled", "ready", "came_due", None, "is due"),
        ("ready", "running", "taken", 1, "is claimed"),
        ("running", "running", "cancel_requested", None, "is asked to stop"),
        ("running", "ready", "released", None, "is returned to the queue (its worker released it)"),
        ("running", "scheduled", "failed", 1, "is scheduled for a retry (attempt 1, its worker reported a failure)"),
        ("running", "succeeded", "completed", 2, "has succeeded (attempt 2)"),
        ("running", "dead", "timed_out", 3, "is dead (attempt 3, the attempt timed out)"),
        ("running", "dead", None, None, "is dead"),
        ("ready", "cancelled", "deadline_passed", None, "is cancelled (its deadline passed)"),
        ("dead", "ready", "retried", None, "is retried on request"),
        ("dead", "", "deleted", None, "is removed"),
    ],
)
def test_change_is_described_with_what_is_known(before, after, cause, attempt, expected):
    assert describe_change(JobChange("a200", before, after, cause, attempt=attempt)) == expected


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("timeout", "a timeout"),
        ("crash", "that its process died"),
        ("", "a failure"),
        ("of a later release", "a failure"),
    ],
)
def test_failure_is_described_by_its_kind(name, expected):
    event = {"first": 8, "last": 8, "jobs": [["a200", "running", "dead"]], "causes": [[8, 1, "failed", name]]}
    [change] = decode_apply(records.Apply.wrap(event)).changes
    assert describe_change(change) == f"is dead (its worker reported {expected})"


def test_summary_counts_every_possible_change():
    counts = Counter((before, after) for moves in TRANSITIONS.values() for before in moves for after in moves[before])
    parts = JobsChanged(1, 2, counts).text.partition(": ")[2].split(", ")
    assert sum(int(part.split()[0]) for part in parts) == counts.total()
