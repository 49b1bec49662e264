"""Tests that the same log produces the same rows and digest, regardless of transaction boundaries and restarts."""

import os
import sqlite3
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any

import hypothesis.strategies as st
import pytest
from hypothesis import given, settings

from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.sql_write_buffer import BUFFERED_INSERT_STATEMENT_NAMES, GROUPED_UPDATE_STATEMENTS
from glassraft.jobqueue.machine.state_machine import StateMachine
from tests.jobqueue.machine.mixed_workload import Entry, a_day_at_the_queue
from tests.support.queue_driver import START_MS, QueueDriver, all_rows, empty_queue, new_queue

pytestmark = pytest.mark.thorough


def replay(log: Sequence[Entry], commits: set[int], restarts: set[int]) -> tuple[str, dict[str, list[Any]]]:
    """Apply the log, committing after each index in `commits` and restarting after each in `restarts`."""
    with closing(empty_queue()) as connection:
        machine = StateMachine(connection)
        connection.execute("BEGIN")
        for entry in log:
            machine.apply(*entry)
            if entry[0] in commits or entry[0] in restarts or entry is log[-1]:
                machine.flush()
                connection.execute("COMMIT")
                if entry[0] in restarts:
                    machine = StateMachine(connection)
                connection.execute("BEGIN")
        return machine.state_digest, all_rows(connection)


@pytest.fixture(scope="module")
def log() -> Iterator[list[Entry]]:
    with new_queue() as queue:
        yield a_day_at_the_queue(queue)


@pytest.fixture(scope="module")
def expected_state(log: list[Entry]) -> tuple[str, dict[str, list[Any]]]:
    return replay(log, commits={entry[0] for entry in log}, restarts=set())


@pytest.mark.lengthy
@settings(max_examples=15, deadline=None)
@given(cuts=st.sets(st.integers(1, 250)), restarts=st.sets(st.integers(1, 250), max_size=20))
def test_state_is_independent_of_transaction_boundaries_and_restarts(
    log: list[Entry], expected_state: tuple[str, dict[str, list[Any]]], cuts: set[int], restarts: set[int]
) -> None:
    assert replay(log, cuts, restarts) == expected_state


def test_reapplying_lost_transaction_produces_same_state(
    log: list[Entry], expected_state: tuple[str, dict[str, list[Any]]]
) -> None:
    """After a power failure the database is behind the log, and the node resumes from the database's index."""
    with closing(empty_queue()) as connection:
        machine = StateMachine(connection)
        lost: set[int] = set()
        while machine.applied_index < len(log):
            connection.execute("BEGIN")
            for entry in log[machine.applied_index :][:20]:
                machine.apply(*entry)
            machine.flush()
            if machine.applied_index % 40 == 0 and machine.applied_index not in lost:
                lost.add(machine.applied_index)
                connection.execute("ROLLBACK")
                machine = StateMachine(connection)
            else:
                connection.execute("COMMIT")
        assert (machine.state_digest, all_rows(connection)) == expected_state


def test_digest_differs_if_task_arguments_or_timestamp_differ() -> None:
    def digest(job: dict[str, Any], timestamp_ms: int = START_MS) -> str:
        with new_queue() as queue:
            queue.now_ms = timestamp_ms
            queue.submit_many([job])
            return queue.machine.state_digest

    assert digest({"task": "t"}) == digest({"task": "t"})
    assert digest({"task": "t"}) != digest({"task": "u"})
    assert digest({"task": "t"}) != digest({"task": "t", "args": [1]})
    assert digest({"task": "t"}) != digest({"task": "t"}, START_MS + 1)


def test_digest_changes_with_every_command(queue: QueueDriver) -> None:
    seen = set()
    for _ in range(5):
        queue.tick()
        seen.add(queue.machine.state_digest)
    assert len(seen) == 5


def test_digests_still_differ_after_differing_rows_are_deleted() -> None:
    """Each digest is chained to the previous one, so a difference persists even after its rows are deleted."""
    digests = set()
    for task in ("t", "u"):
        with new_queue() as queue:
            job = queue.submit(task)
            queue.cancel(job)
            queue.purge(job)
            assert all_rows(queue.connection)["jobs"] == []
            digests.add(queue.machine.state_digest)
    assert len(digests) == 2


WORKLOAD_SCRIPT = (
    "from tests.support.queue_driver import new_queue\n"
    "from tests.jobqueue.machine.mixed_workload import a_day_at_the_queue\n"
    "with new_queue() as queue:\n"
    "    a_day_at_the_queue(queue)\n"
    "    print(queue.machine.state_digest)\n"
)


@pytest.mark.parametrize(("hash_seed", "zone"), [("1", "UTC"), ("2", "Asia/Kathmandu")])
def test_digest_is_independent_of_hash_seed_locale_and_time_zone(
    expected_state: tuple[str, dict[str, list[Any]]], hash_seed: str, zone: str
) -> None:
    environment = {**os.environ, "PYTHONHASHSEED": hash_seed, "TZ": zone, "LC_ALL": "C"}
    done = subprocess.run(
        [sys.executable, "-c", WORKLOAD_SCRIPT],
        cwd=Path(__file__).parents[3],
        env=environment,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert (done.stdout.strip(), done.stderr) == (expected_state[0], "")


def test_apply_does_not_read_clock(
    log: list[Entry], expected_state: tuple[str, dict[str, list[Any]]], monkeypatch: pytest.MonkeyPatch
) -> None:
    def read() -> None:
        raise AssertionError("a clock was read")

    for clock in ("time", "time_ns", "monotonic", "monotonic_ns", "perf_counter"):
        monkeypatch.setattr(time, clock, read)
    replayed = replay(log, commits=set(), restarts=set())
    monkeypatch.undo()
    assert replayed == expected_state


def test_every_write_is_covered_by_digest(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every write that reaches SQLite must be a statement from schema.py, except for writes of derived data."""
    statements: list[str] = []
    queue.connection.set_trace_callback(statements.append)
    a_day_at_the_queue(queue)
    queue.connection.set_trace_callback(None)
    known = [*schema.WRITE_STATEMENTS.values(), *schema.DELETE_JOBS_STATEMENTS.values()]
    known += GROUPED_UPDATE_STATEMENTS.values()
    known += [schema.multi_row_insert(name, 1) for name in BUFFERED_INSERT_STATEMENT_NAMES]
    heads = {sql.split("(")[0].split(" SET ")[0].split(" WHERE ")[0].strip() for sql in known}
    written = {sql.split("(")[0].split(" SET ")[0].split(" WHERE ")[0].strip() for sql in statements}
    derived = {"UPDATE applied", "REPLACE INTO counts", "DELETE FROM counts"}
    derived |= {"REPLACE INTO task_counts", "DELETE FROM task_counts"}
    others = {sql for sql in written - heads - derived if not sql.startswith(("SELECT", "BEGIN", "COMMIT", "--"))}
    assert others == set()


def test_on_disk_queue_matches_in_memory_queue(
    log: list[Entry], expected_state: tuple[str, dict[str, list[Any]]], tmp_path: Path
) -> None:
    with closing(sqlite3.connect(tmp_path / "queue.db", isolation_level=None)) as connection:
        schema.create(connection)
        connection.execute("BEGIN")
        machine = StateMachine(connection)
        for entry in log:
            machine.apply(*entry)
        machine.flush()
        connection.execute("COMMIT")
        assert (machine.state_digest, all_rows(connection)) == expected_state
