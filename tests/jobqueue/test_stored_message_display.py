"""Tests for the display wording of the messages that the state machine stores."""

import pytest

from glassraft.jobqueue.stored_messages import reword_job_error, reword_message


@pytest.mark.parametrize(
    ("stored", "displayed"),
    [
        ("cancelled by hand", "cancelled on request"),
        (
            "job c16j00 is succeeded, so it can no longer be cancelled",
            "job c16j00 has succeeded, so it can no longer be cancelled",
        ),
        (
            "token 7 of job c16j00 is no longer valid: it is succeeded",
            "token 7 of job c16j00 is no longer valid: it has succeeded",
        ),
        ("job c16j00, which it comes after, is dead", "its dependency, job c16j00, is dead"),
        (
            "a job of batch 'b', which it comes after, is dead or cancelled",
            "it depends on batch 'b', in which a job is dead or cancelled",
        ),
        (
            "item 3: there is no job c16j00 that it could come after",
            "item 3: its dependency, job c16j00, does not exist",
        ),
        (
            "there are 10,000 batches, as many as may be: close some, and purge their jobs",
            "the cluster has reached its limit of 10,000 batches: close some, and purge their jobs",
        ),
        (
            "number 3 of the session is below 5, the lowest that its client awaits",
            "sequence number 3 is stale: the session's lowest pending number is 5",
        ),
        (
            "number 3 of the session was a Submit, so it cannot be a Take: number commands anew",
            "sequence number 3 was already used for Submit and cannot be reused for Take: "
            "use a new number for each command",
        ),
        (
            "number 3 of the session was another Submit, which is done: number commands anew",
            "sequence number 3 was already used for a different Submit command: use a new number for each command",
        ),
        (
            "number 3 of the session was a Take, whose leases are all over: take under the next number",
            "sequence number 3 belongs to a Take whose leases have all ended: claim jobs with the next number",
        ),
    ],
)
def test_stored_message_is_reworded_and_keeps_its_values(stored: str, displayed: str) -> None:
    assert displayed in (reword_job_error(stored), reword_message(stored))


@pytest.mark.parametrize(
    "error", ["", "ValueError: cancelled by hand", "KeyError: job 5 is succeeded", "lease expired"]
)
def test_other_messages_are_unchanged(error: str) -> None:
    assert reword_job_error(error) == error
