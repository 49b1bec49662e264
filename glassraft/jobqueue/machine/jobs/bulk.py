"""Cancel, Retry and Purge of all jobs that match a filter, in small steps that do not block other commands.

A row of the `bulk` table records an operation's progress. The operation covers the jobs that existed when it was
requested, in ID order, and tests each job once, as it is at that point. A step changes and scans a bounded number
of rows. It scans by batch, tag, partition, state and queue, or task if the filter allows, or else by ID.
"""

import heapq
import json
import sqlite3
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any, Final, NamedTuple

from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.commands.filters import STATES_OF
from glassraft.jobqueue.fields import DAY_MS, LAST_INSTANT_MS
from glassraft.jobqueue.machine.jobs import admin
from glassraft.jobqueue.machine.store import Rejection, Store
from glassraft.jobqueue.machine.workflows.dependencies import must_wait

MAX_BULK: Final = 1_000
"""Maximum number of stored bulk operations, whether running or finished."""
RETENTION_MS: Final = DAY_MS
"""Milliseconds for which a finished bulk operation is retained."""
CHANGED_AT_ONCE: Final = 64
"""Maximum number of jobs that one step changes. It is small because concurrent submissions wait for the step."""
LOOKED_AT_ONCE: Final = 1_024
"""Maximum number of rows that one step of a bulk operation scans."""
ROWS_PER_CHANGE: Final = 16
"""Number of scanned rows that use as much of a step's budget as one changed job."""

COUNT: Final = "SELECT count(*) FROM bulk"
ONE: Final = "SELECT arguments, op, finished_ms, at, looked_at, changed, refused FROM bulk WHERE id = ?"
FIRST: Final = "SELECT id FROM jobs ORDER BY id LIMIT 1"

BY_BATCH: Final = (
    "SELECT id FROM jobs INDEXED BY jobs_by_batch"
    " WHERE batch = (SELECT id FROM batches WHERE name = ?) AND id > ? AND id < ? ORDER BY id LIMIT ?"
)
BY_TAG: Final = "SELECT id FROM tags WHERE tag = ? AND id > ? AND id < ? ORDER BY id LIMIT ?"
BY_STATE: Final = (
    "SELECT id FROM jobs INDEXED BY jobs_by_state"
    " WHERE state = ? AND queue = ? AND id > ? AND id < ? ORDER BY id LIMIT ?"
)
BY_TASK: Final = (
    "SELECT id FROM jobs INDEXED BY jobs_by_task WHERE task = ? AND id > ? AND id < ? ORDER BY id LIMIT ?"
)
BY_PARTITION: Final = (
    "SELECT id FROM jobs INDEXED BY jobs_by_partition"
    " WHERE partition = ? AND id > ? AND id < ? ORDER BY id LIMIT ?"
)
BY_ID: Final = "SELECT id FROM jobs WHERE id > ? AND id < ? ORDER BY id LIMIT ?"
SEEN: Final = "SELECT state, queue, task, partition, submitted_ms FROM jobs WHERE id = ?"
TAGGED: Final = "SELECT 1 FROM tags WHERE tag = ? AND id = ?"


class _Progress(NamedTuple):
    """A bulk operation's progress: the last job ID scanned, and the numbers of jobs scanned, changed and rejected."""

    at: int
    looked_at: int
    changed: int
    refused: int


def cancel(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply Cancel. With a filter, start a bulk operation and return {"bulk": id}. Else see `admin.cancel`."""
    return _begin(store, "Cancel", arguments) if "filter" in arguments else admin.cancel(store, arguments)


def retry(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply Retry. With a filter, start a bulk operation and return {"bulk": id}. Else see `admin.retry`."""
    return _begin(store, "Retry", arguments) if "filter" in arguments else admin.retry(store, arguments)


def purge(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply Purge. With a filter, start a bulk operation and return {"bulk": id}. Else see `admin.purge`."""
    return _begin(store, "Purge", arguments) if "filter" in arguments else admin.purge(store, arguments)


def _begin(store: Store, op: str, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    if store.read(COUNT).fetchone()[0] >= MAX_BULK:
        message = (
            f"there are {MAX_BULK:,} operations on many jobs, done within the last day or not: try later"
        )
        return Rejection("full", message, {"bulk": MAX_BULK})
    number = store.new_id()
    least = store.read(FIRST).fetchone()
    first = number if least is None else min(least[0], number)
    store.write("bulk", [(number, canonical(arguments), op, store.now_ms, first, first - 1)])
    store.cascade(number)
    _tell(store, number, op, "began", _Progress(0, 0, 0, 0))
    return {"bulk": ids.to_text(number)}


def step(store: Store, number: int, budget: int) -> int:
    """Advance a bulk operation by up to `budget` changed jobs, and return the budget used.

    The next step is scheduled. For a finished operation, that step deletes it after its retention period.
    """
    row = store.read(ONE, (number,)).fetchone()
    if row is None:
        return 0
    text, op, finished_ms, *counted = row
    if finished_ms is not None:
        store.write("bulk gone", [(number,)])
        return 0
    arguments = json.loads(text)
    begun = _Progress(*counted)
    budget = min(budget, CHANGED_AT_ONCE)
    progress, is_over = _go_on(store, op, arguments, begun, number, budget)
    finished_ms = store.now_ms if is_over else None
    store.write("bulk went on", [(*progress, finished_ms, number)])
    store.cascade(number, store.now_ms + RETENTION_MS if is_over else None)
    if is_over:
        _tell(store, number, op, "done", progress)
    looked_at = progress.looked_at - begun.looked_at
    return min(budget, progress.changed - begun.changed + looked_at // ROWS_PER_CHANGE)


def _go_on(
    store: Store, op: str, arguments: dict[str, Any], progress: _Progress, until: int, budget: int
) -> tuple[_Progress, bool]:
    """Scan the next jobs and act on matches. Return the progress, and whether all IDs below `end_id` are done."""
    wanted = arguments["filter"]
    states = _states(op, wanted)
    act = _action(store, op, arguments)
    rows = max(1, min(LOOKED_AT_ONCE, budget * ROWS_PER_CHANGE))
    at, looked_at, changed, refused = progress
    left = budget
    seen = 0
    # Read all IDs before changing any job, because a change moves rows within the scanned indexes.
    for number in list(islice(_walk(store, wanted, states, at, until, rows), rows)):
        if left <= 0 or must_wait(store):
            return _Progress(at, looked_at + seen, changed, refused), False
        at = number
        seen += 1
        row = store.read(SEEN, (number,)).fetchone()
        if row is not None and row[4] >= wanted.get("before_ms", LAST_INSTANT_MS):
            # Cluster time never decreases, so all later jobs are too new as well.
            return _Progress(until - 1, looked_at + seen, changed, refused), True
        job = store.job(number) if row is not None and _is_meant(store, wanted, states, number, row) else None
        if job is not None:
            is_done = act(ids.to_text(number), job)["ok"]
            changed, refused = changed + is_done, refused + (not is_done)
            left -= 1
    is_over = seen < rows
    return _Progress(until - 1 if is_over else at, looked_at + seen, changed, refused), is_over


def _walk(
    store: Store, wanted: dict[str, Any], states: tuple[str, ...], at: int, until: int, rows: int
) -> Iterator[int]:
    """Return ascending job IDs between `after_id` and `end_id` that include all matches of the filter.

    The scans are merged by ID. Scanning one state at a time would miss a job that changes state between steps.
    """

    def found(query: str, *values: object) -> Iterator[int]:
        return (number for (number,) in store.read(query, (*values, at, until, rows)))

    return heapq.merge(*[found(query, *values) for query, *values in _walks(wanted, states)])


def _walks(wanted: dict[str, Any], states: tuple[str, ...]) -> list[tuple[str, *tuple[str, ...]]]:
    """Return the queries that scan the most selective index for a filter, each with its leading parameters."""
    if "batch" in wanted:
        return [(BY_BATCH, wanted["batch"])]  # required: no other code checks the batch
    if "tag" in wanted:
        return [(BY_TAG, wanted["tag"])]
    if "partition" in wanted:
        return [(BY_PARTITION, wanted["partition"])]
    if "queue" in wanted:
        return [(BY_STATE, state, wanted["queue"]) for state in states]
    if "task" in wanted:
        return [(BY_TASK, wanted["task"])]
    return [(BY_ID,)]


def rows_left(connection: sqlite3.Connection, op: str, wanted: dict[str, Any], at: int, until: int) -> int:
    """Return the number of rows that a bulk operation has yet to scan after `after_id`, for progress reports."""
    return sum(
        connection.execute(f"SELECT count(*) FROM ({query})", (*values, at, until, -1)).fetchone()[0]
        for query, *values in _walks(wanted, _states(op, wanted))
    )


def _states(op: str, wanted: dict[str, Any]) -> tuple[str, ...]:
    return (wanted["state"],) if "state" in wanted else STATES_OF[op]


def _is_meant(
    store: Store, wanted: dict[str, Any], states: tuple[str, ...], number: int, row: Sequence[Any]
) -> bool:
    if row[0] not in states:
        return False
    parts = dict(zip(("queue", "task", "partition"), row[1:4], strict=True))
    if any(name in wanted and wanted[name] != value for name, value in parts.items()):
        return False
    return "tag" not in wanted or store.read(TAGGED, (wanted["tag"], number)).fetchone() is not None


def _action(store: Store, op: str, arguments: dict[str, Any]) -> admin.Act:
    if op == "Cancel":
        return admin.canceller(store)
    if op == "Retry":
        return admin.retrier(store, arguments.get("attempts"), dependents=arguments.get("dependents", True))
    return admin.purger(store)


def _tell(store: Store, number: int, op: str, what: str, progress: _Progress) -> None:
    fields = {"bulk": ids.to_text(number), "op": op, "what": what}
    store.events.append(("bulk", fields | {"changed": progress.changed, "refused": progress.refused}))
