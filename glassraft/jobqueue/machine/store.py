"""The machine's book: its tables, the little that is kept of them in memory, and the only way to write.

Every change of a command goes through `Store.write`, which also records it for the digest: a
chain of SHA-256 over the rows written, by which two nodes that differ are found at once.
`Store.move` takes a job along a line of the table of transitions, with its count and history.
Who decides what to write: submitting.py, running.py, by_hand.py, due.py and sessions.py.
"""

import hashlib
import sqlite3
from collections.abc import Sequence
from dataclasses import astuple, replace
from typing import Any, Final, NamedTuple, TypeAlias

from glassraft.errors import GlassraftError
from glassraft.jobqueue import ids, states
from glassraft.jobqueue.batch_lookup import look_up
from glassraft.jobqueue.commands import cluster_settings
from glassraft.jobqueue.machine.dispatch.limits import QueueSettings
from glassraft.jobqueue.machine.dispatch.partition_cache import PartitionMarks
from glassraft.jobqueue.machine.initial_state import first_entry
from glassraft.jobqueue.machine.jobs import history
from glassraft.jobqueue.machine.jobs.counts import Counts
from glassraft.jobqueue.machine.rules import QueueRules
from glassraft.jobqueue.machine.schema import KIND_CASCADE, KIND_COMES_DUE, KIND_DEADLINE, REMOVALS
from glassraft.jobqueue.machine.versions import V3
from glassraft.jobqueue.machine.write_behind import WriteBehind
from glassraft.jobqueue.states import RUNNING, SCHEDULED
from glassraft.util.json_encoder import make_encoder

TRACEBACKS_KEPT: Final = 10

SKIPPED: Final = 256
"""How many jobs a Take passes over in a queue, at most."""

PAYLOADS: Final = ("job arguments", "job result")
"""Rows of an id and texts that can be long, which go into the digest as they are: to escape them takes too long."""

_encode = make_encoder()


ScheduleEvent: TypeAlias = tuple[str, int | None, str, str, str]
"""What became of a schedule: its name, when it was or is due, the event (see schedules.py), the job and the reason."""


class Rejection(NamedTuple):
    """A command that changed nothing but the time: the fault's name, a sentence, and details in data."""

    code_name: str
    message: str
    detail: dict[str, Any]


class BrokenQueue(GlassraftError):
    """The queue's tables are not what the machine left there: the node must stop."""


class Job(NamedTuple):
    """What the machine reads of a job's row."""

    id: int
    state: str
    queue: str
    partition: str | None
    priority: int
    task: str
    token: int
    worker: str | None
    attempt: int
    failures: int
    never_started: int
    releases: int
    max_attempts: int
    attempts_allowed: int | None
    timeout_ms: int | None
    lease_ms: int | None
    at_ms: int
    lease_until_ms: int | None
    lease_cap_ms: int | None
    started: int
    cancel_requested_ms: int | None
    history_n: int
    deadline_ms: int | None
    retention_ms: int | None
    size: int
    key: str | None
    waits_for: int
    delay_ms: int | None
    linked: int
    brings_back: int
    on_dependency: str | None
    prune_ms: int | None
    backoff_base_ms: int | None
    backoff_factor: int | None
    backoff_cap_ms: int | None
    unknown_since_ms: int | None
    tags: str | None
    batch: int | None
    on_dead: str | None
    backoff_delays: str | None


COLUMNS: Final = ", ".join(Job._fields)
_BY_ID: Final = f"SELECT {COLUMNS} FROM jobs WHERE id = ?"
_BY_IDS: Final = f"SELECT {COLUMNS} FROM jobs WHERE id IN ({{}}) ORDER BY id"
_READY: Final = (
    f"SELECT {COLUMNS} FROM jobs INDEXED BY jobs_ready"
    " WHERE queue = ? AND state = 'ready' AND partition IS NULL ORDER BY priority DESC, id LIMIT ?"
)
_READY_OF_ALL: Final = (
    f"SELECT {COLUMNS} FROM jobs INDEXED BY jobs_ready"
    " WHERE queue = ? AND state = 'ready' AND partition IS NULL"
    f" UNION ALL SELECT {COLUMNS} FROM jobs INDEXED BY jobs_ready_with"
    " WHERE queue = ? AND state = 'ready' AND partition IS NOT NULL ORDER BY priority DESC, id LIMIT ?"
)
"""Of a queue in which some jobs have a partition: two indexes, merged as they are read."""

FIRST_LEASE: Final = (
    "SELECT lease_until_ms FROM jobs INDEXED BY jobs_leased"
    " WHERE state = 'running' ORDER BY lease_until_ms, id LIMIT 1"
)
FIRST_DUE: Final = "SELECT at_ms FROM due ORDER BY at_ms, kind, id LIMIT 1"
FIRST_TO_PRUNE: Final = "SELECT min(prune_ms) FROM jobs INDEXED BY jobs_to_prune WHERE prune_ms IS NOT NULL"
FIRST_SCHEDULE: Final = (
    "SELECT due_ms FROM schedules INDEXED BY schedules_due"
    " WHERE due_ms IS NOT NULL ORDER BY due_ms, name LIMIT 1"
)
FIRST_SESSION_CHECK: Final = "SELECT min(check_ms) FROM sessions"


class Store:
    """The tables behind one connection, whose transactions are the caller's."""

    rules = QueueRules()
    """Whatever applies commands asks these by name."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._tables = WriteBehind(connection)
        self.read = self._tables.read
        self.drain = self._tables.drain
        self.drain_if_many = self._tables.drain_if_many
        row = connection.execute(
            "SELECT applied_index, applied_term, digest, now_ms, lease_gap_ms, machine_version, cluster_id"
            " FROM applied WHERE one = 1"
        ).fetchone()
        if row is None:
            raise BrokenQueue("the queue's file says not what was applied: its table `applied` is empty")
        self.index: int = row[0]
        self.term: int = row[1]
        self.digest: str = row[2]
        self.now_ms: int = row[3]
        self.lease_gap_ms: int = row[4]
        self.machine_version: int = row[5]
        self._first_entry = first_entry(row[6])
        changed = connection.execute("SELECT setting, value FROM cluster ORDER BY setting")
        self.cluster = replace(cluster_settings.DEFAULTS, **dict(changed))
        self.counts = Counts(connection)
        self.settings: dict[str, QueueSettings] = {
            queue: replace(QueueSettings(*values), paused=bool(paused), fair=bool(fair))
            for queue, paused, fair, *values in connection.execute(
                "SELECT queue, paused, fair, paused, max_running, starts, per_ms, tokens, tokens_ms, fair,"
                " partition_max_running, partition_starts, partition_per_ms, partition_since, forgotten,"
                " sweep_after FROM queues ORDER BY queue"
            )
        }
        self.partitions = PartitionMarks(connection, self.settings)
        self.rows_read = 0  # by the Take that is being applied
        self.relinked = 0
        """Links that the command being applied wrote or removed, with the jobs that run again or go."""
        self.done_at = 0
        """The index of the entry that did what is being applied: an earlier one, where a command was repeated."""
        self.sessions: int = connection.execute("SELECT count(*) FROM sessions").fetchone()[0]
        self.session_marks: dict[str, tuple[int, int]] = {}  # of sessions.py: low and highest answered
        self.first_session_check_ms: int | None = None
        self.find_first_session_check()
        self.batches: int = connection.execute("SELECT count(*) FROM batches").fetchone()[0]
        self.batch_moves: dict[tuple[int, str, str], int] = {}  # of batches.py: jobs by batch, from and to
        self._last_position = ids.POSITIONS
        self.transitions: list[tuple[int, str, str]] = []
        self.removed: list[tuple[str, Sequence[int]]] = []
        self.events: list[tuple[str, dict[str, Any]]] = []
        self.schedule_events: list[ScheduleEvent] = []
        self._first_schedule: tuple[int | None] | None = None
        self._written: list[tuple[str, Sequence[tuple[Any, ...]]]] = []
        self._payloads: list[str] = []
        self._first_due_ms: int | None = None
        self._first_due_exact = False
        self.first_due_ms()
        self.first_surplus_ms: dict[tuple[str, str], int] = {}  # of pruning.py
        self.first_to_prune_ms: int | None = None
        """When a job's retention is over, cluster time: never later than the first is; None where none will be."""
        self.find_first_to_prune()

    @property
    def lease_now_ms(self) -> int:
        """Lease time: cluster time less the gaps at changes of leader."""
        return self.now_ms - self.lease_gap_ms

    def since(self, version: int) -> bool:
        """Whether the machine has been raised to this version: what that brought counts (versions.py)."""
        return self.machine_version >= version

    def new_id(self, position: int = 0) -> int:
        """The id of the job, batch or operation at this position of the command that is being applied."""
        return ids.number(self._first_entry + self.index, position)

    def entry_of(self, number: int) -> int:
        """The index of the entry that an id belongs to: none of this log's where it is another cluster's."""
        return number // ids.POSITIONS - self._first_entry

    # One command, from begin to seal

    def begin(self, index: int, term: int) -> None:
        """The entry at `index` is being applied."""
        self.index = index
        self.term = term
        self.transitions = []
        self.removed = []
        self.schedule_events = []
        self.events = []
        self._last_position = ids.POSITIONS
        self.rows_read = 0
        self.relinked = 0
        self.done_at = index

    def seal(self) -> None:
        """The entry is applied: its rows, and the time, go into the digest."""
        record = _encode([self.digest, self.index, self.now_ms, self.lease_gap_ms, self._written])
        self.digest = hashlib.sha256("".join((record, *self._payloads)).encode("ascii")).hexdigest()
        self._written.clear()
        self._payloads.clear()

    def flush(self) -> None:
        """What is kept in memory reaches its tables, before the caller commits."""
        self.drain()
        self.counts.flush()
        self._connection.execute(
            "UPDATE applied SET applied_index = ?, applied_term = ?, digest = ?, now_ms = ?, lease_gap_ms = ?"
            " WHERE one = 1",
            (self.index, self.term, self.digest, self.now_ms, self.lease_gap_ms),
        )

    def add_lease_gap(self, gap_ms: int) -> None:
        """Lease time falls behind cluster time by so much more; readers are to know it at once."""
        self.lease_gap_ms += gap_ms
        self._connection.execute("UPDATE applied SET lease_gap_ms = ? WHERE one = 1", (self.lease_gap_ms,))
        self.expect_less()

    def keep_configuration(self, text: str) -> None:
        """Who belongs to the cluster, as of the entry that is being applied."""
        self._connection.execute("UPDATE applied SET configuration = ? WHERE one = 1", (text,))

    # Writing

    def write(self, name: str, rows: Sequence[tuple[Any, ...]]) -> None:
        """Runs the statement of schema.WRITES once for each of the rows, and records it for the digest.

        `rows` must not change afterwards.
        """
        if not rows:
            return
        self._tables.write(name, rows)
        if name in PAYLOADS and self.since(V3):
            self._payloads += [text for _, *texts in rows for text in texts]
            rows = [row[:1] for row in rows]
        self._written.append((name, rows))

    def remove(self, jobs: Sequence[int]) -> None:
        """Takes jobs out of all tables that have rows for each."""
        if jobs:
            ranges = self._tables.remove(jobs)
            if self.since(V3):
                self._written.append(("job gone", ranges))
            else:
                self._written += [(name, [(job,) for job in jobs]) for name in REMOVALS]

    def move(
        self,
        jobs: Sequence[Job],
        event: str,
        after: str,
        *,
        error: str | None = None,
        token: int | None = None,
        worker: str | None = None,
    ) -> list[int]:
        """Notes that `jobs` go to state `after`; the caller writes their rows, with the numbers returned.

        A number is that of the move in the job's history, which keeps the last 50. `token` and
        `worker` are given where the move begins an attempt.
        """
        numbers = []
        told_apart = self.partitions.told_apart
        for job in jobs:
            states.check(event, job.state, after)
            self.counts.moved(job.queue, event, job.state, after)
            if job.batch is not None:
                self.moved_in_batch(job.batch, job.state, after)
            if job.partition is not None or job.queue in told_apart:
                self.partitions.moved(job.queue, job.partition, job.state, after)
            self.transitions.append((job.id, job.state, after))
            numbers.append(job.history_n + 1)
        if event not in history.TOLD_BY_THE_JOB or not self.since(V3):
            self._write_history(jobs, event, after, error, token, worker)
        for job, n in zip(jobs, numbers, strict=True):
            if n > history.HISTORY_KEPT:
                self.write("history cut", [(job.id, n - history.HISTORY_KEPT)])
                self.write("tracebacks cut", [(job.id, n - history.HISTORY_KEPT)])
        return numbers

    def _write_history(
        self,
        jobs: Sequence[Job],
        event: str,
        after: str,
        error: str | None,
        token: int | None,
        worker: str | None,
    ) -> None:
        if self.since(V3):
            self.write("history of taking", [(job.id,) for job in jobs if job.state == RUNNING])
        rows = []
        for job in jobs:
            attempt = (job.attempt, job.token, job.worker)
            if token is not None:
                attempt = (job.attempt + 1, token, worker)
            rows.append((job.id, job.history_n + 1, self.now_ms, event, job.state, after, *attempt, error))
        self.write("history", rows)

    def moved_in_batch(self, batch: int, before: str, after: str) -> None:
        """A job of this batch went from one state to another: batches.py counts it."""
        where = (batch, before, after)
        self.batch_moves[where] = self.batch_moves.get(where, 0) + 1

    def position_from_behind(self) -> int:
        """A place for the id of a job that this command submits beside those that it was given: the last free one."""
        self._last_position -= 1
        return self._last_position

    def add_traceback(self, job: int, n: int, traceback: str) -> None:
        """The traceback that belongs to row `n` of the job's history; the last 10 are kept."""
        self.write("traceback", [(job, n, traceback)])
        too_old = self.read(
            "SELECT n FROM tracebacks WHERE job = ? ORDER BY n DESC LIMIT 1 OFFSET ?", (job, TRACEBACKS_KEPT)
        ).fetchone()
        if too_old:
            self.write("tracebacks cut", [(job, too_old[0])])

    def schedule(self, rows: Sequence[tuple[int, int]]) -> None:
        """Jobs that come due: (at_ms, job) each."""
        self.write("due", [(at_ms, KIND_COMES_DUE, job) for at_ms, job in rows])
        for at_ms, _ in rows:
            self.expect(at_ms)

    def set_deadlines(self, rows: Sequence[tuple[int, int]]) -> None:
        """Jobs that have a deadline: (deadline_ms, job) each."""
        self.write("due", [(at_ms, KIND_DEADLINE, job) for at_ms, job in rows])
        for at_ms, _ in rows:
            self.expect(at_ms)

    def cascade(self, number: int, at_ms: int | None = None) -> None:
        """The links of this job or batch are to be looked at, or this bulk operation goes on: now, or then."""
        at_ms = self.now_ms if at_ms is None else at_ms
        self.write("due", [(at_ms, KIND_CASCADE, number)])
        self.expect(at_ms)

    def forget_times(self, job: Job) -> None:
        """A job is finished: neither its time nor its deadline is awaited any longer."""
        if job.state == SCHEDULED:
            self.write("due done", [(job.at_ms, KIND_COMES_DUE, job.id)])
        if job.deadline_ms is not None:
            self.write("due done", [(job.deadline_ms, KIND_DEADLINE, job.id)])
        self.expect_less()

    def expect_pruning(self, prune_ms: int) -> None:
        """A job is finished that may be pruned from then on."""
        if self.first_to_prune_ms is None or prune_ms < self.first_to_prune_ms:
            self.first_to_prune_ms = prune_ms

    def may_prune(self) -> bool:
        """Whether a job's retention is over."""
        if self._is_time_to_prune():
            self.find_first_to_prune()  # the one that was expected may be tried again by now
        return self._is_time_to_prune()

    def _is_time_to_prune(self) -> bool:
        return self.first_to_prune_ms is not None and self.first_to_prune_ms <= self.now_ms

    def find_first_to_prune(self) -> None:
        """When the next job may be pruned, kept in memory so that most commands need not ask."""
        self.first_to_prune_ms = self.read(FIRST_TO_PRUNE).fetchone()[0]

    # What comes due first: a bound that is never too late, made exact when somebody asks

    def expect(self, at_ms: int) -> None:
        """A row of `due` or a lease has its time at `at_ms`, cluster time."""
        if self._first_due_ms is None or at_ms < self._first_due_ms:
            self._first_due_ms = at_ms

    def expect_less(self) -> None:
        """A row of `due` or a lease is gone or later, perhaps the first."""
        self._first_due_exact = False

    def first_due_ms(self) -> int | None:
        """The cluster time of the next row of `due`, end of a lease, or start that a rate allows; None: of none."""
        if not self._first_due_exact:
            lease = self.read(FIRST_LEASE).fetchone()
            due = self.read(FIRST_DUE).fetchone()
            times = ([lease[0] + self.lease_gap_ms] if lease else []) + ([due[0]] if due else [])
            tokens = (settings.token_comes_ms(self.now_ms) for settings in self.settings.values())
            times += [comes_ms for comes_ms in tokens if comes_ms is not None]
            times += self.partitions.next_ms(self.read, self.now_ms)
            self._first_due_ms = min(times, default=None)
            self._first_due_exact = True
        return self._first_due_ms

    def is_due(self, now_ms: int) -> bool:
        """Whether anything has its time by `now_ms`, cluster time."""
        if self._first_due_ms is None or self._first_due_ms > now_ms:
            return False
        first = self.first_due_ms()
        return first is not None and first <= now_ms

    # Which schedule is due first: that is for the leader, since no calendar is read here

    def schedules_changed(self) -> None:
        """Another schedule may be due first now."""
        self._first_schedule = None

    def first_schedule_ms(self) -> int | None:
        """When the first schedule is due, cluster time; None where none is."""
        if self._first_schedule is None:
            row = self.read(FIRST_SCHEDULE).fetchone()
            self._first_schedule = (None,) if row is None else row
        return self._first_schedule[0]

    # Settings of queues

    def set_settings(self, queue: str, settings: QueueSettings) -> None:
        """A queue's settings are these from now on."""
        self.settings[queue] = settings
        self.write("queue", [(queue, *astuple(settings))])
        self._settings_changed(queue)
        comes_ms = settings.token_comes_ms(self.now_ms)
        if comes_ms is not None:
            self.expect(comes_ms)

    def forget_settings(self, queue: str) -> None:
        """A queue's settings say nothing any more."""
        self.settings.pop(queue)
        self.write("queue gone", [(queue,)])
        self._settings_changed(queue)

    def drop_settings(self, queue: str) -> None:
        """A queue without jobs is there no more, and nothing is remembered of its partitions."""
        self.settings.pop(queue, None)
        for name in ("queue gone", "all partition limits gone", "partitions gone"):
            self.write(name, [(queue,)])
        self.partitions.drop(queue)
        self._settings_changed(queue)

    def _settings_changed(self, queue: str) -> None:
        self.partitions.settings_changed(queue)
        self.expect_less()

    # Reading

    def job(self, number: int) -> Job | None:
        """The job's row as it is now."""
        row = self.read(_BY_ID, (number,)).fetchone()
        return None if row is None else Job._make(row)

    def jobs(self, numbers: Sequence[int]) -> dict[int, Job]:
        """The rows of those that there are, by their numbers."""
        return {row[0]: Job._make(row) for row in look_up(self.read, _BY_IDS, numbers)}

    def ready(self, queue: str, count: int) -> list[Job]:
        """The next jobs of a queue that may be taken: by priority, then by id.

        Those whose deadline has passed are passed over, as many as SKIPPED: the next commands end them.
        """
        jobs: list[Job] = []
        if queue in self.partitions.in_use:
            rows = self.read(_READY_OF_ALL, (queue, queue, count + SKIPPED))
        else:
            rows = self.read(_READY, (queue, count + SKIPPED))
        for row in rows:
            self.rows_read += 1
            job = Job._make(row)
            if not self.rules.deadline_has_passed(job.deadline_ms, self.now_ms):
                jobs.append(job)
                if len(jobs) == count:
                    break
        return jobs

    def find_first_session_check(self) -> None:
        """When the next session is to be looked at, kept in memory so that most commands need not ask."""
        self.first_session_check_ms = self.read(FIRST_SESSION_CHECK).fetchone()[0]
