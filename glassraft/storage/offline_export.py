"""Reading the jobs out of a stopped node's files, which may be damaged, for `inspect --export`."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.state_machine import StateMachine
from glassraft.jobqueue.payload_checksums import emulate_missing_checksum_columns
from glassraft.jobqueue.queries.reader import QueueReader
from glassraft.raft.messages import Entry
from glassraft.storage.node_files_copy import NodeFilesCopy, copy_node_files, open_tolerantly, read_row, read_rows
from glassraft.storage.node_identity import DamagedFile, Identity, open_sqlite_connection
from glassraft.storage.queue_store import QueueStore
from glassraft.util.plurals import format_count
from glassraft.util.suggested_commands import format_command

ENTRIES_PER_TRANSACTION: Final = 1_000

_JOB_IDS_SQL: Final = "SELECT id FROM jobs NOT INDEXED ORDER BY id DESC"
_OTHER_JOB_IDS_SQL: Final = (
    "SELECT id FROM jobs NOT INDEXED ORDER BY id",
    "SELECT id FROM jobs INDEXED BY jobs_by_task ORDER BY task, id",
    "SELECT job FROM arguments",
)
"""Other ways to list the jobs. A scan ends at the first damaged page, but the jobs beyond it can still be looked up."""


class OfflineExport:
    """An export of one node's jobs. `report` receives a line for everything that the reader of the jobs must know."""

    def __init__(self, directory: Path, id: int, report: Callable[[str], None]) -> None:
        self._directory, self._id, self._report = directory, id, report
        self.is_complete = True
        """False once a job was skipped, or may be missing or wrong."""

    def read_jobs(self) -> Iterator[dict[str, Any]]:
        """Yield the jobs as of the end of the node's log, newest first. Raises `BadArgument` if the node is running."""
        with copy_node_files(self._directory, self._id) as copy:
            if copy.is_running:
                raise BadArgument(f"n{self._id} is running: stop it, or use `{format_command('export --full')}`")
            yield from self._read_queue(copy, self.bring_queue_up_to_date(copy))

    def bring_queue_up_to_date(self, copy: NodeFilesCopy) -> Path:
        """Return a queue file in `copy` that has applied as much of the log as is intact. It may not exist."""
        if copy.raft.has_problem:
            self._report_loss(f"{copy.raft.name} is {copy.raft.state}, so the newest changes may be missing")
        queue_file = self._choose_queue_file(copy)
        self._apply_remaining_entries(copy, queue_file)
        return queue_file

    def _report_loss(self, text: str) -> None:
        self.is_complete = False
        self._report(text)

    def _choose_queue_file(self, copy: NodeFilesCopy) -> Path:
        """Return the node's queue file, or a new empty one if that file is damaged and the log can rebuild it."""
        if not copy.queue.has_problem:
            return copy.queue_file
        problem = f"{copy.queue.name} is {copy.queue.state}"
        query = "SELECT cluster_id, idx FROM identity, snapshot"
        cluster_id, compacted_index = read_row(copy.raft_file, query, str, int)
        if compacted_index != 0 or (copy.raft.has_problem and copy.queue_file.exists()):
            self._report_loss(f"{problem}, so jobs may be missing, and fields without a checksum may be wrong")
            return copy.queue_file
        self._report(f"{problem}, so the jobs are rebuilt from the log")
        rebuilt = copy.queue_file.with_name("rebuilt.db")
        QueueStore.create(rebuilt, Identity(cluster_id, "", self._id, {}))
        return rebuilt

    def _apply_remaining_entries(self, copy: NodeFilesCopy, queue_file: Path) -> None:
        (applied,) = read_row(queue_file, "SELECT applied_index FROM applied", int)
        (compacted_index,) = read_row(copy.raft_file, "SELECT idx FROM snapshot", int)
        if applied is None or not copy.raft_file.exists():
            return
        if applied < (compacted_index or 0):
            return self._report_loss(f"log entries {applied + 1} to {compacted_index} are in neither file")
        try:
            _apply_entries(self._read_entries_until_damage(copy, applied + 1), queue_file)
        except Exception as error:  # Damage can cause any error in the state machine.
            self._report_loss(f"the rest of the log cannot be applied: {copy.describe_error(error)}")
        (now_applied,) = read_row(queue_file, "SELECT applied_index FROM applied", int)
        if (now_applied or 0) > applied:
            self._report(
                f"the result includes log entries {applied + 1} to {now_applied}, of which the last may never have "
                "been committed"
            )

    def _read_entries_until_damage(self, copy: NodeFilesCopy, first: int) -> Iterator[Entry]:
        try:
            yield from copy.read_log_entries(first)
        except DamagedFile as damage:
            self._report_loss(f"the rest of the log is skipped: {copy.describe_error(damage)}")

    def _read_queue(self, copy: NodeFilesCopy, queue_file: Path) -> Iterator[dict[str, Any]]:
        if not queue_file.exists():
            return
        skipped = 0
        with closing(open_tolerantly(queue_file)) as connection:
            with suppress(Exception):  # Each job then reports the error.
                emulate_missing_checksum_columns(connection)
            reader = QueueReader(connection)
            for number in _list_job_numbers(queue_file, is_damaged=not self.is_complete):
                id = ids.format_job_id(number)
                try:
                    job = _check_job(reader.get_job(id))
                except Exception as error:  # Damage can cause any error.
                    skipped += 1
                    self._report_loss(f"skipped job {id}: {copy.describe_error(error)}")
                else:
                    yield job
        if skipped:
            self._report(f"skipped {format_count(skipped, 'damaged job')}")


def _apply_entries(entries: Iterable[Entry], queue_file: Path) -> None:
    """Apply log entries to a queue file. `QueueStore` would refuse to open a damaged one."""
    with closing(open_sqlite_connection(queue_file)) as connection:
        connection.execute("PRAGMA synchronous = OFF")
        machine = None
        for entry in entries:
            machine = machine or StateMachine(connection)
            if not connection.in_transaction:
                connection.execute("BEGIN")
            machine.apply(entry.index, entry.term, entry.kind, entry.command)
            if entry.index % ENTRIES_PER_TRANSACTION == 0:
                machine.flush()
                connection.execute("COMMIT")
        if machine and connection.in_transaction:
            machine.flush()
            connection.execute("COMMIT")


def _list_job_numbers(queue_file: Path, *, is_damaged: bool) -> Iterable[int]:
    if not is_damaged:
        return (number for (number,) in read_rows(queue_file, _JOB_IDS_SQL, int))
    queries = (_JOB_IDS_SQL, *_OTHER_JOB_IDS_SQL)
    found = {number for query in queries for (number,) in read_rows(queue_file, query, int)}
    return sorted((number for number in found if number is not None and number >= ids.IDS_PER_LOG_ENTRY), reverse=True)


def _check_job(job: dict[str, Any] | None) -> dict[str, Any]:
    """Return a job, or raise an error if it is missing or damage has turned one of its texts into bytes."""
    if job is None:
        raise LookupError("its row is missing")
    if any(isinstance(value, bytes) for row in (job, *job["history"]) for value in row.values()):
        raise ValueError("one of its fields is unreadable")
    return job
