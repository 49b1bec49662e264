"""Attempt numbers as shown to users, which exclude attempts that were released or never started.

A job's `attempt` field includes those attempts, because each of them had its own fencing token.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.jobqueue.states import RUNNING, SUCCEEDED

FAILED: Final = ("failed", "lease_expired", "timed_out")
"""The job history events that count as a failed attempt."""


def this_try(failures: int, allowed: int) -> str:
    """Return a label for a job's current attempt, such as "try 2 of 5"."""
    return f"try {failures + 1} of {allowed}"


def tried(job: Mapping[str, Any]) -> str:
    """Return the attempts that a job has used and is allowed, such as "2 of 5"."""
    tries = job["failures"] + (job["state"] in (RUNNING, SUCCEEDED))
    return f"{tries} of {job.get('attempts_allowed', job['max_attempts'])}"


def of_events(events: Sequence[str], failures: int) -> Sequence[int]:
    """Return the number of the attempt to which each event in a job's history belongs.

    The oldest events may be missing, so the numbers are derived from `failures`, the job's current failure count.
    A manual retry restarts the numbering.
    """
    retried = max((at for at, event in enumerate(events) if event == "retried"), default=0)
    before = 0 if retried else failures - sum(event in FAILED for event in events)
    numbers = []
    for event in events:
        before = 0 if event == "retried" else before
        numbers.append(before + 1)
        before += event in FAILED
    return numbers
