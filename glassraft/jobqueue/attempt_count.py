"""How often a job was tried, as people count it: what was given back, or never began, is no try.

`attempt` counts those, too, since each had a token of its own.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.jobqueue.states import RUNNING, SUCCEEDED

FAILED: Final = ("failed", "lease_expired", "timed_out")
"""The events that end a try."""


def this_try(failures: int, allowed: int) -> str:
    """Which it is, after so many that failed."""
    return f"try {failures + 1} of {allowed}"


def tried(job: Mapping[str, Any]) -> str:
    """Of a job as the queue shows it: "2 of 5"."""
    tries = job["failures"] + (job["state"] in (RUNNING, SUCCEEDED))
    return f"{tries} of {job.get('attempts_allowed', job['max_attempts'])}"


def of_events(events: Sequence[str], failures: int) -> Sequence[int]:
    """For each event of a job's history, the last of which may be all that is kept, the number of its try.

    `failures`: how many failed until now; a retry by hand counts anew.
    """
    retried = max((at for at, event in enumerate(events) if event == "retried"), default=0)
    before = 0 if retried else failures - sum(event in FAILED for event in events)
    numbers = []
    for event in events:
        before = 0 if event == "retried" else before
        numbers.append(before + 1)
        before += event in FAILED
    return numbers
