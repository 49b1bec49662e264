"""Tests that damaged arguments and results are never returned or edited, and that older files gain checksums."""

import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing

import pytest

from glassraft.jobqueue import ids, payload_checksums
from glassraft.jobqueue.payload_checksums import DamagedPayload, add_and_verify_checksums, verify_checksums
from glassraft.jobqueue.queries.reader import QueueReader
from tests.support.queue_driver import QueueDriver, all_rows, new_queue, remove_checksum_columns

OLD_UPDATE_SQL = "UPDATE arguments SET args = coalesce(?, args), kwargs = coalesce(?, kwargs) WHERE job = ?"
"""How a release without checksums edits a job."""

ARGUMENT_DAMAGE = [
    "UPDATE arguments SET args = replace(args, '1000', '9000')",
    "UPDATE arguments SET kwargs = replace(kwargs, '5', '7')",
    "UPDATE arguments SET args = CAST(args AS BLOB)",
    "UPDATE arguments SET args = CAST(x'5bff5d' AS TEXT)",
    "UPDATE arguments SET checksum = checksum + 1",
    "UPDATE arguments SET job = job + 1",
    "DELETE FROM arguments",
    "UPDATE jobs SET task = 'pax'",
]
RESULT_DAMAGE = [
    "UPDATE results SET result = '9'",
    "UPDATE results SET result = CAST(result AS BLOB)",
    "UPDATE results SET result = CAST(x'ff' AS TEXT)",
    "UPDATE results SET job = job + 1",
    "UPDATE results SET job = job - 1",
]


@pytest.fixture
def queue() -> Iterator[QueueDriver]:
    with new_queue() as driver:
        yield driver


def submit_payment(queue: QueueDriver, **options: str) -> str:
    return queue.submit("pay", args=["account-1000"], kwargs={"amount": 5}, **options)


def damage(queue: QueueDriver, statement: str) -> None:
    """Change the tables as a bad disk would, which fires no trigger."""
    queue.connection.execute("DROP TRIGGER reset_outdated_checksum")
    queue.connection.execute(statement)


USES: dict[str, Callable[[QueueDriver, str], object]] = {
    "get": lambda queue, job: queue.get(job),
    "list": lambda queue, job: queue.reader.list_jobs(),
    "take": lambda queue, job: queue.reader.get_claimed_jobs([ids.parse_job_id(queue.take_one()[0])]),
    "update": lambda queue, job: queue.update(job, kwargs={}),
    "replace": lambda queue, job: queue.submit("pay", key="k", on_conflict="replace"),
    "verify": lambda queue, job: verify_checksums(queue.connection),
    "accept": lambda queue, job: add_and_verify_checksums(queue.connection),
}


@pytest.mark.sampled(5)
@pytest.mark.parametrize("statement", ARGUMENT_DAMAGE)
@pytest.mark.parametrize("use", USES)
def test_damaged_arguments_are_never_used(queue: QueueDriver, use: str, statement: str) -> None:
    job = submit_payment(queue, key="k")
    damage(queue, statement)
    if use == "replace" and "task" in statement:  # Only a submission of the holder's task reads its arguments.
        with pytest.raises(DamagedPayload):
            queue.submit("pax", key="k", on_conflict="replace")
        use = "get"
    with pytest.raises(DamagedPayload):
        USES[use](queue, job)


@pytest.mark.parametrize("statement", RESULT_DAMAGE)
def test_damaged_result_is_never_returned(queue: QueueDriver, statement: str) -> None:
    job = submit_payment(queue)
    queue.complete(*queue.take_one(), result=1)
    damage(queue, statement)
    for read in (queue.reader.get_job, queue.reader.get_job_outcome, lambda _: verify_checksums(queue.connection)):
        with pytest.raises(DamagedPayload):
            read(job)


@pytest.mark.parametrize("changes", [{"args": [2]}, {"kwargs": {}}, {"args": ["account-1000"]}, {"priority": 1}])
def test_edited_job_keeps_a_valid_checksum(queue: QueueDriver, changes: dict[str, object]) -> None:
    job = submit_payment(queue)
    queue.update(job, **changes)
    assert queue.get(job).items() >= changes.items()
    assert queue.connection.execute("SELECT count(checksum) FROM arguments").fetchone() == (1,)


@pytest.mark.parametrize(("account", "checksums_left"), [("account-2000", 0), ("account-1000", 1)])
def test_edit_by_an_older_release_is_not_damage(queue: QueueDriver, account: str, checksums_left: int) -> None:
    job = submit_payment(queue)
    queue.connection.execute(OLD_UPDATE_SQL, (f'["{account}"]', None, ids.parse_job_id(job)))
    assert queue.get(job)["args"] == [account]
    assert queue.connection.execute("SELECT count(checksum) FROM arguments").fetchone() == (checksums_left,)


def fill(queue: QueueDriver) -> list[str]:
    jobs = [submit_payment(queue) for _ in range(7)]
    for number in range(4):
        queue.complete(*queue.take_one(), result=number or None)
    return jobs


@pytest.mark.thorough
@pytest.mark.parametrize("limit", ["MAX_ROWS_PER_TRANSACTION", "MAX_BYTES_PER_TRANSACTION"])
def test_adding_checksums_resumes_after_any_interruption(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch, limit: str
) -> None:
    monkeypatch.setattr(payload_checksums, limit, 2)
    fill(queue)
    expected = all_rows(queue.connection)
    for statements_allowed in range(1_000):
        remove_checksum_columns(queue.connection)
        was_interrupted = add_checksums_until_interrupted(queue.connection, statements_allowed)
        add_and_verify_checksums(queue.connection)
        assert all_rows(queue.connection) == expected
        if not was_interrupted:
            break
    assert statements_allowed > 10


def add_checksums_until_interrupted(connection: sqlite3.Connection, statements_allowed: int) -> bool:
    started: list[str] = []
    connection.set_trace_callback(started.append)
    connection.set_progress_handler(lambda: len(started) == statements_allowed + 1, 1)
    try:
        add_and_verify_checksums(connection)
    except sqlite3.OperationalError:
        return True
    finally:
        connection.set_progress_handler(None, 1)
        connection.set_trace_callback(None)
        connection.rollback()
    return False


def test_complete_file_is_accepted_without_a_write(queue: QueueDriver) -> None:
    fill(queue)
    queue.connection.execute("PRAGMA query_only = 1")
    add_and_verify_checksums(queue.connection)


def test_file_without_checksum_columns_can_be_read(queue: QueueDriver) -> None:
    jobs = fill(queue)
    expected = [queue.get(job) for job in jobs]
    remove_checksum_columns(queue.connection)
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
        queue.connection.backup(connection)
        verify_checksums(connection)
        assert [QueueReader(connection).get_job(job) for job in jobs] == expected
