"""A queue without a cluster: commands are validated and applied to the state machine, and the test controls time."""

import json
import sqlite3
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands import commands, schedule_options
from glassraft.jobqueue.commands.cluster_settings import check_cluster_settings_command
from glassraft.jobqueue.commands.declarations import Declaration, check_options_before_claim, encode_declare_commands
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.state_machine import EntryApplyResult, StateMachine
from glassraft.jobqueue.queries.reader import QueueReader

START_MS = 1_700_000_000_000
SESSION = "5e" * 16


def empty_queue() -> sqlite3.Connection:
    """Return a new in-memory database with the queue's tables."""
    connection = sqlite3.connect(":memory:", isolation_level=None)
    schema.create(connection)
    return connection


class QueueDriver:
    """A driver that proposes, applies and commits commands one at a time, like a single-node cluster."""

    def __init__(self) -> None:
        self.connection = empty_queue()
        self.machine = StateMachine(self.connection)
        self.reader = QueueReader(self.connection)
        self.now_ms = START_MS
        self.numbers: dict[str, int] = {}
        self.log: list[tuple[int, int, str, str]] = []

    def close(self) -> None:
        self.connection.close()

    def apply(self, kind: str, command: str) -> EntryApplyResult:
        index = self.machine.applied_index + 1
        self.log.append((index, 1, kind, command))
        self.connection.execute("BEGIN")
        outcome = self.machine.apply(index, 1, kind, command)
        self.machine.flush()
        self.connection.execute("COMMIT")
        return outcome

    def restart(self) -> None:
        """Simulate a node restart by creating a new state machine on the same database."""
        self.machine = StateMachine(self.connection)

    def set_version(self, version: int) -> None:
        """Switch to any state machine version, even a lower one."""
        self.connection.execute("UPDATE applied SET machine_version = ?", (version,))
        self.restart()

    def pass_time(self, ms: int) -> None:
        """Advance the clock without applying a command, so the state machine does not see the new time yet."""
        self.now_ms += ms

    def tick(self, ms: int = 0) -> EntryApplyResult:
        """Advance the clock and apply a Tick."""
        self.pass_time(ms)
        return self.command("Tick", commands.encode_time_tick_command())

    def new_leader(self, gap_ms: int, idle_ms: int = 0) -> EntryApplyResult:
        """Let `gap_ms` pass, of which the old leader was idle for `idle_ms`, and apply a new leader's no-op."""
        self.pass_time(gap_ms)
        return self.apply("noop", commands.encode_noop(self.now_ms, idle_ms))

    def command(self, op: str, arguments: str, session: str = "", number: int = 0, low: int = 0) -> EntryApplyResult:
        session = commands.validate_session_fields(session, number, low)
        return self.apply("command", commands.encode_command(op, arguments, self.now_ms, session, number, low))

    def execute_items(self, op: str, arguments: str) -> list[Any]:
        """Apply a command that must not be rejected, and return its per-job responses."""
        outcome = self.command(op, arguments)
        assert outcome.rejection is None
        assert outcome.response is not None
        jobs: list[Any] = outcome.response["jobs"]
        return jobs

    def submit(self, task: str = "task", **options: Any) -> str:
        [job] = self.submit_many([{"task": task, **options}])
        return job

    def submit_many(self, items: Sequence[dict[str, Any]]) -> list[str]:
        return self.execute_items("Submit", commands.check_submit_jobs_command(items))

    def take(
        self, count: int = 1, worker: str = "w1", queues: Sequence[str] = ("default",), lease_ms: int = 30_000
    ) -> list[list[Any]]:
        return self.execute_items("Take", commands.check_claim_jobs_command(worker, list(queues), count, lease_ms))

    def take_one(self, **options: Any) -> tuple[str, int]:
        [[job, token]] = self.take(**options)
        return job, token

    def extend(self, job: str, token: int, *progress: Any, lease_ms: int = 30_000) -> dict[str, Any]:
        [response] = self.execute_items(
            "Extend", commands.check_extend_leases_command("w1", [[job, token, *progress]], lease_ms)
        )
        return response

    def complete(self, job: str, token: int, result: Any = None) -> dict[str, Any]:
        [response] = self.execute_items("Complete", commands.check_complete_jobs_command([[job, token, result]]))
        return response

    def fail(
        self, job: str, token: int, error: str = "ValueError: no", traceback: str = "", retry: bool = True
    ) -> dict[str, Any]:
        [response] = self.execute_items(
            "Fail", commands.check_fail_jobs_command([[job, token, error, traceback, retry]])
        )
        return response

    def release(
        self, job: str, token: int, delay_ms: int = 0, reason: str = "", task_is_unknown: bool = False
    ) -> dict[str, Any]:
        item = [job, token, delay_ms, reason, task_is_unknown]
        [response] = self.execute_items("Release", commands.check_release_jobs_command([item]))
        return response

    def cancel(self, *jobs: str) -> list[Any]:
        return self.execute_items("Cancel", commands.check_cancel_jobs_command(jobs))

    def retry(self, *jobs: str, attempts: int | None = None) -> list[Any]:
        return self.execute_items("Retry", commands.check_retry_jobs_command(jobs, attempts))

    def update(self, job: str, **changes: Any) -> dict[str, Any]:
        [response] = self.execute_items("Update", commands.check_update_jobs_command([{"job": job, **changes}]))
        return response

    def set_queue(self, queue: str = "default", **settings: Any) -> dict[str, Any]:
        outcome = self.command("SetQueue", commands.check_queue_settings_command(queue, settings))
        assert outcome.response is not None
        return outcome.response

    def declare(self, task: str, *options: dict[str, Any]) -> None:
        """Replace a task's declarations with one from a module of its own for each set of options."""
        declared = tuple(
            Declaration(f"m{n}", f"m{n}", check_options_before_claim(each)) for n, each in enumerate(options)
        )
        [arguments] = encode_declare_commands({task: declared})
        self.execute("Declare", arguments)

    def set_cluster(self, **settings: Any) -> dict[str, Any]:
        response = self.execute("SetCluster", check_cluster_settings_command(settings))
        found: dict[str, Any] = response["settings"]
        return found

    def set_schedule(self, name: str = "s", due_ms: int | None = None, **schedule: Any) -> dict[str, Any]:
        """Set a schedule as a leader would after computing `due_ms`, which defaults to one minute from now."""
        options = {"job": {"task": "t"}, **schedule}
        options = options if "cron" in options else {"every_ms": 60_000, **options}
        checked = json.loads(schedule_options.check_set_schedule_command(name, options))
        checked["due_ms"] = self.now_ms + 60_000 if due_ms is None else due_ms
        return self.execute("SetSchedule", canonical(checked))

    def fire(self, name: str = "s", next_ms: int | None = None, **overrides: Any) -> dict[str, Any]:
        """Fire a schedule with its stored version and due time. `overrides` replaces the command's fields."""
        version, due_ms = self.connection.execute(
            "SELECT version, due_ms FROM schedules WHERE name = ?", (name,)
        ).fetchone()
        fields = {"version": version, "due_ms": due_ms, **overrides}
        fields.setdefault("for_ms", fields["due_ms"])
        next_ms = fields["due_ms"] + 60_000 if next_ms is None else next_ms
        return self.execute("FireSchedule", schedule_options.encode_fire_schedule(name, next_ms=next_ms, **fields))

    def execute(self, op: str, arguments: str) -> dict[str, Any]:
        """Apply a command that must not be rejected, and return its whole response."""
        outcome = self.command(op, arguments)
        assert outcome.response is not None, outcome.rejection
        return outcome.response

    def purge(self, *jobs: str) -> list[Any]:
        return self.execute_items("Purge", commands.check_purge_jobs_command(jobs))

    def get(self, job: str) -> dict[str, Any]:
        details = self.reader.get_job(job)
        assert details is not None
        return details

    def state(self, job: str) -> str:
        return str(self.get(job)["state"])

    def events(self, job: str) -> list[str]:
        return [row["event"] for row in self.get(job)["history"]]

    def run_due_timers(self) -> None:
        """Apply Ticks, as a leader does, until no timer is due."""
        while self.machine.needs_command_to_advance_time(self.now_ms):
            self.tick()


@contextmanager
def new_queue() -> Iterator[QueueDriver]:
    queue = QueueDriver()
    try:
        yield queue
    finally:
        queue.close()


def all_rows(connection: sqlite3.Connection) -> dict[str, list[Any]]:
    """Return the sorted rows of every table, by table name."""
    tables = [row[0] for row in connection.execute("SELECT name FROM sqlite_master WHERE type = 'table'")]
    return {table: sorted(connection.execute(f"SELECT * FROM {table}"), key=repr) for table in tables}


def remove_checksum_columns(connection: sqlite3.Connection) -> None:
    """Give a queue the tables of a release without checksums."""
    connection.execute("DROP TRIGGER reset_outdated_checksum")
    for table, columns in (("arguments", "args, kwargs"), ("results", "result")):
        connection.execute(f"CREATE TABLE old (job INTEGER PRIMARY KEY, {columns})")
        connection.execute(f"INSERT INTO old SELECT job, {columns} FROM {table}")
        connection.execute(f"DROP TABLE {table}")
        connection.execute(f"ALTER TABLE old RENAME TO {table}")
