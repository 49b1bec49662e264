"""The queries behind Get, List, Stats and the response to a Take request, run on a separate connection.

Every query is read-only and uses an index. A page of a job list examines at most 5,000 rows, so it can be short
and still have a `next` cursor. A `QueueReader` must be used by one thread at a time.
"""

import heapq
import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import islice
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.batch_lookup import STATES_OF, look_up, rows_of
from glassraft.jobqueue.canonical import parse
from glassraft.jobqueue.fields import LAST_INSTANT_MS, check_name, integer
from glassraft.jobqueue.machine.jobs import history
from glassraft.jobqueue.machine.jobs.counts import MINUTE_MS, Recent
from glassraft.jobqueue.machine.schema import GOES_WITH_NEXT, PRUNE_MS_OF_RUN
from glassraft.jobqueue.queries import batches, schedules
from glassraft.jobqueue.queries import queues as queue_reader
from glassraft.jobqueue.states import FINISHED, READY, RUNNING, STATES, SUCCEEDED

PAGE: Final = 100
MAX_PAGE: Final = 1_000
ROWS_LOOKED_AT: Final = 5_000
MOST_WALKS: Final = 64
"""Maximum number of (state, queue) index scans that a job list merges. Beyond this, it filters a scan of all jobs."""
ARGUMENTS_SHOWN: Final = 200
"""Number of characters of a job's JSON arguments that a job list shows."""

_LISTED: Final = (
    "id, state, queue, task, priority, submitted_ms, at_ms, attempt, failures, max_attempts, attempts_allowed,"
    " worker, fraction, note, error, finished_ms, tags, batch, partition"
)
_LISTED_NAMES: Final = _LISTED.split(", ")

ONE: Final = "SELECT * FROM jobs WHERE id = ?"
PRUNE_MS: Final = f"SELECT {PRUNE_MS_OF_RUN} FROM jobs WHERE id = ? AND {GOES_WITH_NEXT}"
HISTORY: Final = (
    "SELECT n, ms, event, before, after, attempt, token, worker, error, traceback"
    " FROM history LEFT JOIN tracebacks USING (job, n) WHERE history.job = ? ORDER BY history.n"
)
APPLIED: Final = "SELECT applied_index, now_ms, lease_gap_ms FROM applied WHERE one = 1"
ALL: Final = f"SELECT {_LISTED} FROM jobs WHERE id < ? ORDER BY id DESC LIMIT ?"
BY_STATE: Final = (
    f"SELECT {_LISTED} FROM jobs INDEXED BY jobs_by_state"
    " WHERE state = ? AND queue = ? AND id < ? ORDER BY id DESC LIMIT ?"
)
BY_TASK: Final = (
    f"SELECT {_LISTED} FROM jobs INDEXED BY jobs_by_task WHERE task = ? AND id < ? ORDER BY id DESC LIMIT ?"
)
NTH_OF_TASK: Final = (
    "SELECT id FROM jobs INDEXED BY jobs_by_task WHERE task = ? AND id < ? ORDER BY id DESC LIMIT 1 OFFSET ?"
)
BY_PARTITION: Final = (
    f"SELECT {_LISTED} FROM jobs INDEXED BY jobs_by_partition"
    " WHERE partition = ? AND id < ? ORDER BY id DESC LIMIT ?"
)
ARGUMENTS: Final = (
    "SELECT substr(args, 2, min(?, length(args) - 2)), substr(kwargs, 2, min(?, length(kwargs) - 2))"
    " FROM arguments WHERE job = ?"
)
_DETAILS: Final = (
    *("id", "token", "queue", "task", "args", "kwargs", "attempt", "failures", "attempts_allowed"),
    *("max_attempts", "releases", "priority", "timeout_ms", "lease_ms", "deadline_ms", "submitted_ms"),
    *("lease_until_ms", "linked", "trace"),
)
DETAILS: Final = (
    f"SELECT {', '.join(_DETAILS)} FROM jobs JOIN arguments ON arguments.job = jobs.id"
    " WHERE id IN ({}) ORDER BY id"
)
COUNTS: Final = "SELECT queue, what, n, minute, recent, before FROM counts ORDER BY queue, what"
OLDEST_READY: Final = (
    "SELECT at_ms FROM jobs INDEXED BY jobs_ready_since"
    " WHERE state = 'ready' AND queue = ? ORDER BY at_ms, id LIMIT 1"
)
BY_TAG: Final = (
    f"SELECT {', '.join(f'jobs.{name.strip()}' for name in _LISTED.split(','))} FROM tags"
    " JOIN jobs ON jobs.id = tags.id WHERE tags.tag = ? AND tags.id < ? ORDER BY tags.id DESC LIMIT ?"
)
BY_BATCH: Final = (
    f"SELECT {_LISTED} FROM jobs INDEXED BY jobs_by_batch WHERE batch = ? AND id < ? ORDER BY id DESC LIMIT ?"
)
AFTER: Final = "SELECT after FROM dependencies INDEXED BY dependencies_of_jobs WHERE job = ? ORDER BY after"
QUEUES: Final = "SELECT queue FROM counts WHERE what = ? ORDER BY queue"
STATE: Final = "SELECT state, error FROM jobs WHERE id = ?"
RESULT: Final = "SELECT result FROM results WHERE job = ?"

_HIDDEN: Final = ("token", "lease_cap_ms", "started", "history_n", "linked", "brings_back", "size")
"""Job columns that are omitted from responses, because they are internal or apply only while the job runs."""


class QueueReader:
    """Read-only queries on the queue's tables, as of the last committed transaction."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection

    def get(self, job: str) -> dict[str, Any] | None:
        """Return all details of a job, including its history, or None if the job does not exist.

        The result always has id, state, queue, task, args, kwargs, priority, submitted_ms, at_ms, max_attempts,
        attempt, failures and history (the last 50 events). A running job also has token, worker and
        lease_until_ms, and a succeeded job has result. Other fields, such as error and finished_ms, are omitted
        if they are unset.
        """
        number = ids.from_text(job)
        with self.one_moment():
            row = next(rows_of(self._connection.execute(ONE, (number,))), None)
            if row is None:
                return None
            shown = {key: value for key, value in row.items() if value is not None and key not in _HIDDEN}
            shown["id"] = ids.to_text(number)
            if "fraction" in shown:
                shown["fraction"] /= 1_000
            args, kwargs = self._connection.execute(
                "SELECT args, kwargs FROM arguments WHERE job = ?", (number,)
            ).fetchone()
            shown["args"], shown["kwargs"] = parse(args), parse(kwargs)
            if row["linked"]:
                shown["after"] = self._after(number)
            for name in ("tags", "on_dead", "trace"):
                if name in shown:
                    shown[name] = parse(shown[name])
            if "batch" in shown:
                shown["batch"] = batches.name_of(self._connection, shown["batch"])
            if row["state"] == RUNNING:
                _, _, gap_ms = self._connection.execute(APPLIED).fetchone()
                shown["token"] = row["token"]
                shown["lease_until_ms"] = row["lease_until_ms"] + gap_ms
            if row["state"] == SUCCEEDED:
                shown.pop("error", None)
                shown["result"] = self._result(number)
                if of_run := self._connection.execute(PRUNE_MS, (number,)).fetchone():
                    shown["prune_ms"] = of_run[0]
            shown["history"] = self._history(row)
            return shown

    def _result(self, number: int) -> Any:
        """Return a job's result. A result of None, which is the most common, needs no row."""
        row = self._connection.execute(RESULT, (number,)).fetchone()
        return None if row is None else parse(row[0])

    def _after(self, number: int) -> Sequence[str]:
        """Return the IDs of the jobs that a job depends on."""
        return [ids.to_text(earlier) for (earlier,) in self._connection.execute(AFTER, (number,))]

    def _history(self, job: Mapping[str, Any]) -> list[dict[str, Any]]:
        rows = []
        for row in history.whole(job, rows_of(self._connection.execute(HISTORY, (job["id"],)))):
            row["from"], row["to"] = row.pop("before"), row.pop("after")
            rows.append({key: value for key, value in row.items() if value is not None})
        return rows

    def states(self, jobs: Sequence[str]) -> dict[str, str]:
        """Return the state of each of the given jobs by ID, omitting jobs that do not exist."""
        numbers = [ids.from_text(job) for job in jobs]
        states = dict(look_up(self._connection.execute, STATES_OF, numbers))
        return {job: states[number] for job, number in zip(jobs, numbers, strict=True) if number in states}

    def outcome(self, job: str) -> dict[str, Any] | None:
        """Return a job's ID and state, plus its result or error once finished. Return None if it does not exist."""
        number = ids.from_text(job)
        with self.one_moment():
            row = self._connection.execute(STATE, (number,)).fetchone()
            if row is None:
                return None
            state, error = row
            shown: dict[str, Any] = {"id": ids.to_text(number), "state": state}
            if state == SUCCEEDED:
                shown["result"] = self._result(number)
            elif state in FINISHED:
                shown["error"] = error or ""
            return shown

    def list(
        self,
        state: str | None = None,
        queue: str | None = None,
        task: str | None = None,
        limit: int = PAGE,
        after: str = "",
        *,
        tag: str | None = None,
        batch: str | None = None,
        partition: str | None = None,
        since_ms: int | None = None,
        before_ms: int | None = None,
    ) -> dict[str, Any]:
        """Return a page of matching jobs, newest first, as {"jobs": [...], "next": cursor or ""}.

        Pass "next" as `after` to get the next page. A page can be short, and only an empty "next" marks the end.
        `since_ms` (inclusive) and `before_ms` (exclusive) bound the submission time. Each job's "arguments" is a
        truncated preview. Raise `BadArgument` if a filter, `limit` or `after` is invalid.
        """
        if state is not None and state not in STATES:
            raise BadArgument(f"there is no state {state!r}; the states are {', '.join(STATES)}")
        names = (("queue", queue), ("task", task), ("tag", tag), ("batch", batch), ("partition", partition))
        for what, name in names:
            if name is not None:
                check_name(name, what)
        if type(limit) is not int or not 1 <= limit <= MAX_PAGE:
            raise BadArgument(f"limit must be a whole number from 1 to {MAX_PAGE}, not {limit!r}")
        for what, instant in (("since_ms", since_ms), ("before_ms", before_ms)):
            if instant is not None:
                integer(what, 0, LAST_INSTANT_MS)(instant)
        below = ids.from_text(after) if after else 2**63 - 1
        with self.one_moment():
            if before_ms is not None:
                below = min(below, batches.first_since(self._connection, before_ms))
            members = None if batch is None else batches.number_of(self._connection, batch)
            jobs: list[dict[str, Any]] = []
            looked_at = 0
            last = 0
            for row in islice(self._walk(state, queue, task, tag, members, partition, below), ROWS_LOOKED_AT):
                if row["submitted_ms"] < (since_ms or 0):
                    break  # all remaining rows are older still
                looked_at += 1
                last = row["id"]
                parts = ((queue, "queue"), (task, "task"), (state, "state"), (members, "batch"))
                if all(wanted in (None, row[name]) for wanted, name in (*parts, (partition, "partition"))):
                    jobs.append(self._listed(row))
                    if len(jobs) == limit:
                        break
            ended = len(jobs) < limit and looked_at < ROWS_LOOKED_AT
            return {"jobs": jobs, "next": "" if ended else ids.to_text(last)}

    def _walk(
        self,
        state: str | None,
        queue: str | None,
        task: str | None,
        tag: str | None,
        batch: int | None,
        partition: str | None,
        below: int,
    ) -> Iterator[dict[str, Any]]:
        """Yield candidate job rows, newest first, using the most selective index for the filters."""
        if tag is not None:
            return self._rows(BY_TAG, tag, below)
        if batch is not None:
            return self._rows(BY_BATCH, batch, below)
        if partition is not None:
            return self._rows(BY_PARTITION, partition, below)
        if task is not None and ((state is None and queue is None) or self._are_few(task, below)):
            return self._rows(BY_TASK, task, below)
        if state is None and queue is None:
            return self._rows(ALL, below)
        states = STATES if state is None else (state,)
        queues = [row[0] for row in self._connection.execute(QUEUES, states)] if queue is None else [queue]
        if len(states) * len(queues) > MOST_WALKS:
            return self._rows(ALL, below)
        walks = [self._rows(BY_STATE, one, other, below) for one in states for other in queues]
        return heapq.merge(*walks, key=lambda row: -row["id"])

    def _are_few(self, task: str, below: int) -> bool:
        """Return True if one page can examine all of a task's jobs below the given ID."""
        return self._connection.execute(NTH_OF_TASK, (task, below, ROWS_LOOKED_AT)).fetchone() is None

    def _rows(self, query: str, *values: object) -> Iterator[dict[str, Any]]:
        for row in self._connection.execute(query, (*values, ROWS_LOOKED_AT)):
            yield dict(zip(_LISTED_NAMES, row, strict=True))

    def _listed(self, row: dict[str, Any]) -> dict[str, Any]:
        parts = self._connection.execute(ARGUMENTS, (ARGUMENTS_SHOWN, ARGUMENTS_SHOWN, row["id"])).fetchone()
        shown = {key: value for key, value in row.items() if value is not None}
        shown["id"] = ids.to_text(row["id"])
        if "tags" in shown:
            shown["tags"] = parse(shown["tags"])
        if "batch" in shown:
            shown["batch"] = batches.name_of(self._connection, shown["batch"])
        shown["arguments"] = ",".join(part for part in parts if part)[:ARGUMENTS_SHOWN]
        if "fraction" in shown:
            shown["fraction"] /= 1_000
        if row["state"] == SUCCEEDED:
            shown.pop("error", None)
        return shown

    def schedules(self, after: str = "") -> dict[str, Any]:
        """Return a page of schedules in name order, starting after the name `after`."""
        with self.one_moment():
            return schedules.list_schedules(self._connection, after)

    def schedule(self, name: str) -> dict[str, Any] | None:
        """Return a schedule with its firing history, or None if it does not exist."""
        with self.one_moment():
            return schedules.get_schedule(self._connection, name)

    def queue(self, name: str, start: str = "") -> dict[str, Any] | None:
        """Return a queue with a page of its partitions, or None if the queue is unknown."""
        with self.one_moment():
            return queue_reader.get_queue(self._connection, name, start)

    def batch(self, name: str) -> dict[str, Any] | None:
        """Return a batch and its job counts by name or ID, or None if it does not exist."""
        with self.one_moment():
            return batches.get_batch(self._connection, name)

    def batches(self, after: str = "") -> dict[str, Any]:
        """Return a page of batches, newest first."""
        with self.one_moment():
            return batches.list_batches(self._connection, after)

    def bulk(self, id: str) -> dict[str, Any] | None:
        """Return the progress of a bulk operation, or None if it is unknown."""
        with self.one_moment():
            return batches.get_bulk(self._connection, id)

    def stats(self, now_ms: int = 0) -> dict[str, Any]:
        """Return job counts by queue and by state, with each queue's rates, settings and oldest ready job's age.

        A queue's counts include the lifetime totals "submitted", "failed" (counted attempts) and "completed".
        "rates" gives these per second over the last minute, for queues with recent activity. `now_ms` is the
        current cluster time, which advances even when no command is applied.
        """
        with self.one_moment():
            index, applied_ms, _ = self._connection.execute(APPLIED).fetchone()
            now_ms = max(now_ms, applied_ms)
            queues: dict[str, dict[str, int]] = {}
            states = dict.fromkeys(STATES, 0)
            oldest = {}
            rates: dict[str, dict[str, float]] = {}
            last_minute = now_ms // MINUTE_MS - 1
            for queue, what, n, *recent in self._connection.execute(COUNTS):
                queues.setdefault(queue, {})[what] = n
                if what in states:
                    states[what] += n
                elif recent[0] >= last_minute:
                    rates.setdefault(queue, {})[what] = round(Recent(*recent).a_second(now_ms), 3)
                if what == READY:
                    (since_ms,) = self._connection.execute(OLDEST_READY, (queue,)).fetchone()
                    oldest[queue] = max(0, now_ms - since_ms)
            return {
                "queues": queues,
                "states": states,
                "oldest_ready_ms": oldest,
                "rates": rates,
                "settings": queue_reader.settings(self._connection),
                "now_ms": now_ms,
                "applied_index": index,
            }

    def details(self, numbers: Sequence[int]) -> Sequence[dict[str, Any]]:
        """Return what a worker needs to run the jobs it claimed, in the given order, omitting jobs without a lease.

        Each job has id, token, queue, task, args, kwargs, attempt, failures, max_attempts, releases, priority,
        submitted_ms, lease_until_ms (cluster time) and after (job IDs). Its own timeout_ms, lease_ms and
        deadline_ms are None if unset, and trace is omitted if unset.
        """
        with self.one_moment():
            _, _, gap_ms = self._connection.execute(APPLIED).fetchone()
            found = {row[0]: row for row in look_up(self._connection.execute, DETAILS, numbers)}
            jobs = []
            for number in numbers:
                job = dict(zip(_DETAILS, found.get(number, ()), strict=False))
                if job.get("lease_until_ms") is None:
                    continue
                job["id"] = ids.to_text(number)
                job["args"], job["kwargs"] = parse(job["args"]), parse(job["kwargs"])
                job["max_attempts"] = job.pop("attempts_allowed") or job["max_attempts"]
                job["lease_until_ms"] += gap_ms
                job["after"] = self._after(number) if job.pop("linked") else []
                trace = job.pop("trace")
                if trace is not None:
                    job["trace"] = parse(trace)
                jobs.append(job)
            return jobs

    @contextmanager
    def one_moment(self) -> Iterator[None]:
        """Run the enclosed queries against one consistent snapshot while the state machine continues to write."""
        if self._connection.in_transaction:
            yield
            return
        self._connection.execute("BEGIN")
        try:
            yield
        finally:
            self._connection.execute("ROLLBACK")
