"""A job's history: its last moves, numbered from 1.

What the job's own row tells has no row in the table of history: that it was submitted as ready, its last taking,
and its completion. So a job that succeeds at once has none, which is a third less to write, to keep and to remove.
A taking gets its row when anything but the completion follows. Before the machine's third version every move had one.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from glassraft.jobqueue.states import NOWHERE, READY, RUNNING, SUCCEEDED

HISTORY_KEPT: Final = 50

TOLD_BY_THE_JOB: Final = ("taken", "completed")
"""Events that get no row when they happen."""


def whole(job: Mapping[str, Any], rows: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """The moves that are kept of a job, from its row in the table of jobs and its `rows` in that of history."""
    written = {row["n"]: row for row in rows}
    last = job["history_n"]
    return [written.get(n) or _told(job, n) for n in range(max(1, last - HISTORY_KEPT + 1), last + 1)]


def _told(job: Mapping[str, Any], n: int) -> dict[str, Any]:
    attempt = {"attempt": job["attempt"], "token": job["token"], "worker": job["worker"]}
    if n == 1:
        ms, event, before, after = job["submitted_ms"], "submitted", NOWHERE, READY
        attempt = {"attempt": 0, "token": 0}
    elif n == job["history_n"] and job["state"] == SUCCEEDED:
        ms, event, before, after = job["finished_ms"], "completed", RUNNING, SUCCEEDED
    else:
        ms, event, before, after = job["taken_ms"], "taken", READY, RUNNING
    return {"n": n, "ms": ms, "event": event, "before": before, "after": after, **attempt}
