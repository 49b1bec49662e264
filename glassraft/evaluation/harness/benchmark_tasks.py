"""The tasks that the benchmarks' workers run, and a database that records each job's side effect exactly once.

The database follows the recipe in docs/how-to/idempotency.md for data that has no ID.
In one transaction, it rejects a fencing token lower than the
job's last one, skips a job whose ID it already has, and otherwise records the effect with the ID. To start a worker
with these tasks, run `python -m glassraft.evaluation.harness.benchmark_tasks worker --cluster config.json`.
"""

import contextlib
import os
import sqlite3
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from glassraft.attempts.current_job_context import current_job
from glassraft.cli import main
from glassraft.evaluation.harness.execution_log import Execution, append_execution
from glassraft.tasks.registry import task

RECORD_SIDE_EFFECT_TASK_NAME = "evaluation.record"
SLEEP_TASK = "evaluation.sleep"
LOGGED_SLEEP_TASK = "evaluation.logged_sleep"
NO_OP_TASK = "evaluation.no_op"
CURRENT_TIME_TASK = "evaluation.now"

OUTCOME_EFFECT_RECORDED = "recorded"
OUTCOME_EFFECT_ALREADY_RECORDED = "already there"
OUTCOME_STALE_FENCING_TOKEN = "refused"
"""The result of a job's write that is rejected because a later attempt, with a higher fencing token, has written."""

SQLITE_BUSY_TIMEOUT_S = 30.0
"""Seconds that a write waits for the database lock, since SQLite allows one writer at a time."""

SIDE_EFFECT_SCHEMA_SQL = """
CREATE TABLE IF NOT EXISTS effects (job TEXT PRIMARY KEY, mark INTEGER NOT NULL, token INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS tokens (job TEXT PRIMARY KEY, token INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS writes (job TEXT NOT NULL, token INTEGER NOT NULL, outcome TEXT NOT NULL);
"""


class SideEffectDatabase:
    """A SQLite database that records each job's side effect at most once. Several processes may use it at once."""

    def __init__(self, path: str | Path) -> None:
        self._connection = sqlite3.connect(path, timeout=SQLITE_BUSY_TIMEOUT_S, isolation_level=None)

    def __enter__(self) -> "SideEffectDatabase":
        return self

    def __exit__(self, *_: object) -> None:
        self._connection.close()

    def create_tables(self) -> None:
        """Create the tables. Call this once, before any process writes."""
        self._connection.execute("PRAGMA journal_mode = WAL")
        self._connection.executescript(SIDE_EFFECT_SCHEMA_SQL)

    def record_once(self, job: str, token: int, mark: int) -> str:
        """Record a job's side effect unless it is a duplicate or stale, in one transaction. Return the outcome."""
        with self._transaction():
            outcome = self._decide_write_outcome(job, token)
            if outcome == OUTCOME_EFFECT_RECORDED:
                self._connection.execute("INSERT INTO effects VALUES (?, ?, ?)", (job, mark, token))
            if outcome != OUTCOME_STALE_FENCING_TOKEN:
                self._connection.execute("INSERT OR REPLACE INTO tokens VALUES (?, ?)", (job, token))
            self._connection.execute("INSERT INTO writes VALUES (?, ?, ?)", (job, token, outcome))
        return outcome

    def _decide_write_outcome(self, job: str, token: int) -> str:
        last = self._connection.execute("SELECT token FROM tokens WHERE job = ?", (job,)).fetchone()
        if last is not None and token < last[0]:
            return OUTCOME_STALE_FENCING_TOKEN
        known = self._connection.execute("SELECT 1 FROM effects WHERE job = ?", (job,)).fetchone()
        return OUTCOME_EFFECT_RECORDED if known is None else OUTCOME_EFFECT_ALREADY_RECORDED

    @contextlib.contextmanager
    def _transaction(self) -> Iterator[None]:
        self._connection.execute("BEGIN IMMEDIATE")
        try:
            yield
        except BaseException:
            self._connection.execute("ROLLBACK")
            raise
        self._connection.execute("COMMIT")

    def recorded_effects(self) -> list[tuple[str, int]]:
        """Return the job ID and the unique submission number of every recorded side effect."""
        return self._connection.execute("SELECT job, mark FROM effects ORDER BY job").fetchall()

    def attempts_that_wrote(self) -> set[tuple[str, int]]:
        """Return the job ID and fencing token of every attempt that tried to record a side effect."""
        return set(self._connection.execute("SELECT job, token FROM writes"))

    def count_writes(self, outcome: str) -> int:
        """Return how many attempts to record a side effect had the given outcome, such as being a duplicate."""
        found = self._connection.execute("SELECT count(*) FROM writes WHERE outcome = ?", (outcome,)).fetchone()
        return int(found[0])


@task(name=RECORD_SIDE_EFFECT_TASK_NAME)
def record_side_effect(path: str, mark: int) -> int:
    """Record the job's unique number `mark` as its side effect in the database at `path`, and return that number."""
    job = current_job()
    with SideEffectDatabase(path) as store:
        store.record_once(job.id, job.token, mark)
    return mark


@task(name=SLEEP_TASK)
def sleep(seconds: float) -> int:
    """Sleep for `seconds` as a benchmark job, and return the job's attempt number."""
    time.sleep(seconds)
    return current_job().attempt


@task(name=LOGGED_SLEEP_TASK)
def logged_sleep(log: str, seconds: float, padding: str = "") -> None:
    """Sleep for `seconds`, and append the execution to the file `log`. `padding` only enlarges the arguments."""
    started_at = time.monotonic()
    if seconds:
        time.sleep(seconds)
    append_execution(log, Execution(started_at, time.monotonic(), worker=str(os.getppid())))


@task(name=NO_OP_TASK)
def no_op() -> None:
    """Do nothing, so that a benchmark measures only the overhead of the queue."""


@task(name=CURRENT_TIME_TASK)
def current_time() -> float:
    """Return the time at which the job started, in seconds since the epoch on the worker's clock."""
    return time.time()


if __name__ == "__main__":
    sys.exit(main())
