"""An outside store in which each job has its effect once, and a worker whose tasks write to it.

This is what docs/guide.md asks of such a store: in one transaction it refuses a token lower than the last
it saw of the job (a fence), skips a job whose id it has already, and else records the effect with the id.
Next: effects.py, which kills workers and nodes meanwhile. `python -m glassraft.evaluation.harness.effect_store worker
--cluster config.json` runs a worker, as jobs.py does.
"""

import contextlib
import sqlite3
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from glassraft.cli import main
from glassraft.tasks.current import current_job
from glassraft.tasks.registry import task

RECORD = "evaluation.record"
SLEEP = "evaluation.sleep"
NO_OP = "evaluation.no_op"
NOW = "evaluation.now"

RECORDED = "recorded"
ALREADY = "already there"
REFUSED = "refused"
"""What may come of a write: `REFUSED` is a token lower than one that was seen before."""

BUSY_S = 30.0
"""How long a write waits for the others': SQLite lets one in at a time."""

TABLES = """
CREATE TABLE IF NOT EXISTS effects (job TEXT PRIMARY KEY, mark INTEGER NOT NULL, token INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS tokens (job TEXT PRIMARY KEY, token INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS writes (job TEXT NOT NULL, token INTEGER NOT NULL, outcome TEXT NOT NULL);
"""


class Sink:
    """The store, one file; for any number of processes at once. A context manager."""

    def __init__(self, path: str | Path) -> None:
        self._connection = sqlite3.connect(path, timeout=BUSY_S, isolation_level=None)

    def __enter__(self) -> "Sink":
        return self

    def __exit__(self, *_: object) -> None:
        self._connection.close()

    def create(self) -> None:
        """Make the tables. Once, before anybody writes."""
        self._connection.execute("PRAGMA journal_mode = WAL")
        self._connection.executescript(TABLES)

    def write(self, job: str, token: int, mark: int) -> str:
        """The effect of a job's attempt: RECORDED, ALREADY or REFUSED, and noted as that, in one transaction."""
        with self._transaction():
            outcome = self._outcome(job, token)
            if outcome == RECORDED:
                self._connection.execute("INSERT INTO effects VALUES (?, ?, ?)", (job, mark, token))
            if outcome != REFUSED:
                self._connection.execute("INSERT OR REPLACE INTO tokens VALUES (?, ?)", (job, token))
            self._connection.execute("INSERT INTO writes VALUES (?, ?, ?)", (job, token, outcome))
        return outcome

    def _outcome(self, job: str, token: int) -> str:
        last = self._connection.execute("SELECT token FROM tokens WHERE job = ?", (job,)).fetchone()
        if last is not None and token < last[0]:
            return REFUSED
        known = self._connection.execute("SELECT 1 FROM effects WHERE job = ?", (job,)).fetchone()
        return RECORDED if known is None else ALREADY

    @contextlib.contextmanager
    def _transaction(self) -> Iterator[None]:
        self._connection.execute("BEGIN IMMEDIATE")
        try:
            yield
        except BaseException:
            self._connection.execute("ROLLBACK")
            raise
        self._connection.execute("COMMIT")

    def effects(self) -> list[tuple[str, int]]:
        """Every effect: the job's id and its mark."""
        return self._connection.execute("SELECT job, mark FROM effects ORDER BY job").fetchall()

    def count(self, outcome: str) -> int:
        """How many writes ended so."""
        found = self._connection.execute(
            "SELECT count(*) FROM writes WHERE outcome = ?", (outcome,)
        ).fetchone()
        return int(found[0])


@task(name=RECORD)
def record(path: str, mark: int) -> int:
    """Writes the mark to the sink, and gives it back."""
    job = current_job()
    with Sink(path) as sink:
        sink.write(job.id, job.token, mark)
    return mark


@task(name=SLEEP)
def sleep(seconds: float) -> int:
    """Does nothing for so long; the attempt in which it did."""
    time.sleep(seconds)
    return current_job().attempt


@task(name=NO_OP)
def no_op() -> None:
    """Nothing at all."""


@task(name=NOW)
def now() -> float:
    """When it began: seconds since the epoch, by this machine's clock."""
    return time.time()


if __name__ == "__main__":
    sys.exit(main())
