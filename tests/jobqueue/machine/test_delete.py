"""Tests that deleting jobs removes their rows from all tables and leaves the jobs between them intact."""

import sqlite3
from contextlib import closing
from random import Random

import pytest

from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.write_behind import WriteBehind

TABLES = {"jobs": "id", "arguments": "job", "results": "job", "history": "job", "tracebacks": "job"}


def fill(tables: WriteBehind, jobs: list[int]) -> None:
    """Insert one row per job into each table."""
    tables.write("plain job", [(job, "succeeded", "q", "t", 0, 0, 0, 1, *[None] * 5, 0) for job in jobs])
    tables.write("job arguments", [(job, "[]", "{}") for job in jobs])
    tables.write("job result", [(job, "null") for job in jobs])
    tables.write("history", [(job, 1, 0, "submitted", "", "ready", 0, 0, None, None) for job in jobs])
    tables.write("traceback", [(job, 1, "") for job in jobs])


@pytest.mark.parametrize("share", [0.02, 0.5, 0.9, 1.0])
def test_those_and_no_others_go(share: float) -> None:
    chance = Random(f"{share}")
    jobs = sorted(chance.sample(range(10_000), 300))
    with closing(sqlite3.connect(":memory:")) as connection:
        schema.create(connection)
        tables = WriteBehind(connection)
        fill(tables, jobs)
        gone = [job for job in jobs if chance.random() < share] or jobs[:1]
        chance.shuffle(gone)
        tables.delete_jobs([*gone, gone[0], 10_001])  # includes a duplicate and a nonexistent ID
        for table, column in TABLES.items():
            left = [job for (job,) in connection.execute(f"SELECT {column} FROM {table} ORDER BY 1")]
            assert left == [job for job in jobs if job not in gone], table


def test_a_range_ends_only_where_a_job_stays() -> None:
    with closing(sqlite3.connect(":memory:")) as connection:
        schema.create(connection)
        tables = WriteBehind(connection)
        fill(tables, [1, 2, 1024, 1025, 2048, 3072, 4096])
        assert tables.delete_jobs([2, 1, 1024, 2048, 4096]) == [(1, 1024), (2048, 2048), (4096, 4096)]


def test_what_lies_between_two_is_not_read_however_much_that_is() -> None:
    with closing(sqlite3.connect(":memory:")) as connection:
        schema.create(connection)
        tables = WriteBehind(connection)
        fill(tables, list(range(5_000)))
        steps = 0

        def count() -> int:
            nonlocal steps
            steps += 1
            return 0

        tables.drain()
        connection.set_progress_handler(count, 1)
        tables.delete_jobs([0, 4_999])
        connection.set_progress_handler(None, 1)
        assert steps < 1_000
        assert connection.execute("SELECT count(*) FROM jobs").fetchone() == (4_998,)
