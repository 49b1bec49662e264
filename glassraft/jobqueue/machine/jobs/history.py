"""A job's history: its most recent state transitions, numbered from 1.

Three events are derived from the job's row and have no row in the `history` table: submission as a ready job, the
latest claim, and completion. A job that succeeds at its first attempt thus has no history rows, which saves a
third of the writes, storage and deletions. A claim gets a row once anything other than completion follows it.
Before state machine version 3, every transition had a row.

Likewise, jobs that succeed together share their entries in two indexes, and only the last of them stores `prune_ms`.
`glassraft show ID` displays the derived values, which `sqlite3` does not show.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from glassraft.jobqueue.machine.schema import SPARED
from glassraft.jobqueue.states import DEAD, READY, RUNNING, STATE_OF_NONEXISTENT_JOB, SUCCEEDED

MAX_JOB_HISTORY: Final = 50

EVENTS_DERIVED_FROM_JOB_ROW: Final = ("taken", "completed")
"""Job events that are not written to the history table, because they can be reconstructed from the job's row."""


def reconstruct_history(job: Mapping[str, Any], rows: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return a job's retained history, given its row in the `jobs` table and its `rows` in the `history` table."""
    written = {row["n"]: row for row in rows}
    last = job["history_n"]
    first = max(1, last - MAX_JOB_HISTORY + 1)
    is_trimmed = job["state"] == DEAD and job["started"] & SPARED
    # Event 2 is written before any later one, so its absence also shows that the earlier events were deleted.
    if is_trimmed or min(written, default=0) > 2:
        first = max(first, min(written))
    if is_trimmed:  # A trimmed job stores its error only once.
        written[last]["error"] = job["error"]
    return [written.get(n) or _history_event_from_job_row(job, n) for n in range(first, last + 1)]


def _history_event_from_job_row(job: Mapping[str, Any], n: int) -> dict[str, Any]:
    attempt = {"attempt": job["attempt"], "token": job["token"], "worker": job["worker"]}
    if n == 1:
        ms, event, before, after = job["submitted_ms"], "submitted", STATE_OF_NONEXISTENT_JOB, READY
        attempt = {"attempt": 0, "token": 0}
    elif n == job["history_n"] and job["state"] == SUCCEEDED:
        ms, event, before, after = job["finished_ms"], "completed", RUNNING, SUCCEEDED
    else:
        ms, event, before, after = job["taken_ms"], "taken", READY, RUNNING
    return {"n": n, "ms": ms, "event": event, "before": before, "after": after, **attempt}
