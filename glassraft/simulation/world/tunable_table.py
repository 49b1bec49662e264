"""The production constants that a simulation may override, and how to detect that each limit was reached.

Each has small values at which a run of a few seconds reaches the limit but still makes progress.
`EXCLUDED_CONSTANTS` lists the constants that are never overridden, with the reasons.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, Literal

from glassraft.jobqueue.machine.dispatch.partition_selection import BY_PRIORITY
from glassraft.jobqueue.machine.dispatch.partitions import TO_OPEN
from glassraft.jobqueue.machine.sessions import TO_CHECK
from glassraft.jobqueue.machine.store import Rejection
from glassraft.jobqueue.states import READY
from glassraft.raft import core

Kind = Literal["", "one by one", "in pieces"]


@dataclass(frozen=True)
class Tunable:
    """A numeric constant of production code that a simulation may override with a small value."""

    path: str
    """Dotted path of the constant, relative to the `glassraft` package."""
    small: tuple[float, ...]
    text: str
    """Description for the coverage report of what happens when the limit is reached."""
    function: str
    """The function that uses the constant, as "module:qualified_name" relative to the `glassraft` package."""
    before: Callable[..., bool] | None = None
    """Predicate that detects the limit before a watched call, given the limit and the call's arguments."""
    after: Callable[..., bool] | None = None
    """Predicate that detects the limit after a watched call, given the limit, the result and the arguments."""
    kind: Kind = ""
    """The kind of run that always overrides this tunable. If empty, any run with overrides may do so."""

    along: Mapping[str, float] = field(default_factory=dict)
    """Overrides applied together with this tunable, for constants that must remain smaller than it."""

    @property
    def module(self) -> str:
        """The full name of the module that defines the constant."""
        return f"glassraft.{self.path.rpartition('.')[0]}"

    @property
    def name(self) -> str:
        """The name of the constant within its module."""
        return self.path.rpartition(".")[2]


def _waits_to_apply(server: Any) -> bool:
    return bool(server.last_applied < min(server.commit_index, server.durable_index))


RAFT: Final = (
    Tunable(
        "raft.core.APPLY_BATCH_ENTRIES",
        (1,),
        "batches of committed entries that were full",
        "raft.core:CoreServer._take_committed",
        after=lambda bound, entries, server: len(entries) >= bound,
        kind="one by one",
    ),
    Tunable(
        "raft.core.APPLY_BATCH_BYTES",
        (1, 1_000),
        "batches of committed entries that ended for their bytes",
        "raft.core:CoreServer._take_committed",
        after=lambda bound, entries, server: (
            0 < len(entries) < core.APPLY_BATCH_ENTRIES and _waits_to_apply(server)
        ),
        kind="in pieces",
    ),
    Tunable(
        "raft.log.TAIL_ENTRIES",
        (1, 4),
        "times when entries were read from a disk, since a log keeps few in memory",
        "raft.log:Log.slice",
        before=lambda bound, log, first, **_: log.first_index <= first < log._tail_first,
    ),
    Tunable(
        "raft.log.TAIL_BYTES",
        (1, 1_000),
        "times when a log had too many bytes in memory",
        "raft.log:Log.release",
        before=lambda bound, log, *_: log._tail_size > bound * 5 // 4,
    ),
    Tunable(
        "raft.extensions.membership.CATCH_UP_ROUNDS",
        (1,),
        "learners that did not catch up within the rounds that they have",
        "raft.extensions.membership:_start_next_round",
        before=lambda bound, server, learner, catch_up: catch_up.round >= bound,
    ),
)

REPLICA: Final = (
    Tunable(
        "replica.ready_loop.APPLIED_AT_ONCE",
        (1,),
        "batches applied with looks at the clock between",
        "replica.ready_loop:_apply",
        before=lambda bound, replica, entries, now: len(entries) > bound,
        kind="in pieces",
    ),
    Tunable(
        "replica.ready_loop.LONG_TURN_S",
        (0.0,),
        "turns that applied a part of a batch, since they took long",
        "replica.ready_loop:_apply",
        after=lambda bound, all_applied, *_: not all_applied,
        kind="in pieces",
    ),
    Tunable(
        "replica.ready_loop.ROUNDS_A_TURN",
        (1, 2),
        "turns that ended after so many rounds, with more to do",
        "replica.ready_loop:run_once",
        after=lambda bound, has_more, replica, inputs: (
            has_more and core.APPLY_BATCH_ENTRIES > 1 and not _waits_to_apply(replica.server)
        ),
        kind="in pieces",
    ),
    Tunable(
        "replica.ready_loop.QUEUE_COMMIT_S",
        (0.0, 1.0),
        "commits of a queue's file that nobody waited for",
        "replica.ready_loop:_commit_queue",
        before=lambda bound, replica: replica.commit_due <= replica.clock.monotonic(),
    ),
    Tunable(
        "replica.replica.PENDING_S",
        (0.3,),
        "commands that nobody committed while their client was kept waiting",
        "replica.ready_loop:run_once",
        before=lambda bound, replica, inputs: any(
            pending.until <= replica.clock.monotonic() for pending in replica.pending.values()
        ),
    ),
    Tunable(
        "replica.digests.REMEMBERED",
        (1, 2),
        "digests forgotten for later ones",
        "replica.digests:Digests.remember",
        before=lambda bound, digests, index, digest: len(digests._indexes) + 1 >= 2 * bound,
    ),
    Tunable(
        "replica.cluster_clock.BEST_COUNTS_FOR",
        (1,),
        "clocks believed though an earlier message said more",
        "replica.cluster_clock:ClusterClock.heard",
        before=lambda bound, clock, node, wall_ms, now: (
            (best := clock._heard.get(node)) is not None
            and best.offset_ms > wall_ms - now * 1000
            and now - best.said_at > bound * clock._heard_for_s
        ),
    ),
    Tunable(
        "replica.cluster_clock.LEAP_MS",
        (1_000,),
        "looks at clocks that were too far ahead to be believed at once",
        "replica.cluster_clock:ClusterClock._is_doubted",
        after=lambda bound, is_doubted, clock, ahead_ms, now: is_doubted,
        # A clock jump that is accepted late must not expire leases.
        along={"replica.proposals.SLEPT_MS": 500},
    ),
    Tunable(
        "replica.cluster_clock.BELIEVED_AFTER_S",
        (0.5, 2.0),
        "looks at clocks that were believed in the end",
        "replica.cluster_clock:ClusterClock._is_doubted",
        after=lambda bound, is_doubted, clock, ahead_ms, now: (
            not is_doubted and clock._ahead_since is not None
        ),
    ),
    Tunable(
        "replica.proposals.SLEPT_MS",
        (50, 500),
        "leaps of time that ended no lease",
        "replica.proposals:propose",
        after=lambda bound, _, replica, item, now: replica.cluster_clock.leapt_ms > bound,
    ),
    Tunable(
        "replica.schedules.FIRED_AT_ONCE",
        (1,),
        "times when as many schedules were due as are fired at once",
        "replica.schedules:Firings.due",
        after=lambda bound, fired, *_: len(fired) >= bound,
    ),
    Tunable(
        "replica.schedules.CAUGHT_UP",
        (1, 2),
        "firings that left out due times, since too many had passed",
        "replica.schedules:last_times",
        after=lambda bound, times, next_after, due_ms, now_ms, most: most == bound and times[0] > due_ms,
    ),
    Tunable(
        "replica.schedules.ON_TIME_MS",
        (100, 1_000),
        "due times that were missed",
        "replica.schedules:firing",
        after=lambda bound, arguments, *_, **__: arguments is not None and '"for_ms":null' in arguments,
    ),
    Tunable(
        "replica.peer_status.TOLD_EVERY_S",
        (0.05, 0.3),
        "replies that told the leader nothing of their node, since it knew",
        "replica.peer_status:Telling.is_due",
        after=lambda bound, is_due, *_: not is_due,
    ),
    Tunable(
        "replica.peer_status.COUNTS_FOR_S",
        (0.5, 1.5),
        "times when what a node had said of itself was too old",
        "replica.peer_status:PeerStatusTable.of",
        after=lambda bound, standing, standings, node, now: standing is None and node in standings._heard,
    ),
)

TIME: Final = (
    Tunable(
        "jobqueue.machine.timers.DUE_BUDGET",
        (2, 3, 8),  # With 1, a step of a bulk operation has no budget left for a job.
        "commands that left something due to the next",
        "jobqueue.machine.timers:_handle",
        after=lambda bound, left, *_: left <= 0,
    ),
    Tunable(
        "jobqueue.machine.machine.LEASE_TICK_MS",
        (50, 200),
        "Ticks proposed while jobs ran, since no other command came",
        "jobqueue.machine.machine:StateMachine._run",
        before=lambda bound, machine, command, text: (
            command["op"] == "Tick"
            and not command["a"]
            and bool(machine._store.counts.running)
            and command["t"] - machine.now_ms >= bound
        ),
    ),
    Tunable(
        "jobqueue.machine.sessions.EXPIRY_BUDGET",
        (1,),
        "commands that left sessions to be looked at to the next",
        "jobqueue.machine.sessions:expire",
        before=lambda bound, store: _more_than(bound, store, TO_CHECK, store.now_ms),
    ),
    Tunable(
        "jobqueue.machine.sessions.MARKS_KEPT",
        (1, 2),
        "times when the marks of all sessions were forgotten",
        "jobqueue.machine.sessions:_marks",
        before=lambda bound, store, session: (
            session not in store.session_marks and len(store.session_marks) >= bound
        ),
    ),
    Tunable(
        "jobqueue.machine.retention.pruning.PRUNE_BUDGET",
        (1, 2),
        "commands that pruned as many jobs as they may",
        "jobqueue.machine.retention.pruning:_removable",
        before=lambda bound, store, jobs: len(jobs) >= bound,
    ),
    Tunable(
        "jobqueue.machine.retention.pruning.PRUNE_EVERY",
        (1, 2),
        "commands that left the pruning to a later one",
        "jobqueue.machine.retention.pruning:prune",
        before=lambda bound, store, adding, *, is_tick: (
            adding < bound
            and store.index % bound != 0
            and not is_tick
            and store.first_to_prune_ms is not None
            and store.first_to_prune_ms <= store.now_ms
        ),
    ),
    Tunable(
        "jobqueue.machine.retention.pruning.PRUNED_WITHIN_MS",
        (1, 1_000),
        "Ticks that pruned what no other command had",
        "jobqueue.machine.retention.pruning:prune",
        before=lambda bound, store, adding, *, is_tick: (
            is_tick
            and store.first_to_prune_ms is not None
            and store.first_to_prune_ms + bound <= store.now_ms
        ),
    ),
)

JOBS: Final = (
    Tunable(
        "jobqueue.machine.jobs.history.HISTORY_KEPT",
        (4, 8),
        "moves of jobs that had the longest history",
        "jobqueue.machine.store:Store.move",
        after=lambda bound, numbers, *_, **__: any(n > bound for n in numbers),
    ),
    Tunable(
        "jobqueue.machine.store.SKIPPED",
        (1,),
        "Takes that passed over as many jobs whose deadline had passed as they may",
        "jobqueue.machine.store:Store.ready",
        after=lambda bound, jobs, store, queue, count: (
            len(jobs) < count and store.counts.of(queue, READY) >= count + bound
        ),
    ),
    Tunable(
        "jobqueue.machine.jobs.attempts.MAX_TAKEN_BYTES",
        (1,),
        "Takes that got fewer jobs for the bytes of their arguments",
        "jobqueue.machine.jobs.attempts:_that_fit",
        after=lambda bound, fitting, jobs: len(fitting) < len(jobs),
    ),
    Tunable(
        "jobqueue.machine.jobs.attempts.MAX_NEVER_STARTED",
        (2, 3),
        "jobs whose leases ran out before a start as often as may be",
        "jobqueue.machine.jobs.attempts:lease_ran_out",
        before=lambda bound, store, job: not job.started and job.never_started + 1 >= bound,
    ),
    Tunable(
        "jobqueue.machine.jobs.attempts.MAX_RELEASES",
        (2, 3),
        "jobs that were given back as often as may be",
        "jobqueue.machine.jobs.attempts:_give_back",
        before=lambda bound, store, job, *_, **__: job.releases + 1 >= bound,
    ),
    Tunable(
        "jobqueue.machine.jobs.attempts.TIMEOUT_GRACE_MS",
        (3_000,),  # With less, a lease would be shorter than the one granted to the worker.
        "leases that ended at the machine's own end of a job's timeout",
        "jobqueue.machine.jobs.attempts:lease_ran_out",
        before=lambda bound, store, job: (
            job.timeout_ms is not None and job.lease_until_ms == job.lease_cap_ms
        ),
    ),
    Tunable(
        "jobqueue.batch_lookup.LOOKED_UP_AT_ONCE",
        (1, 2),
        "jobs that were looked up in several steps",
        "jobqueue.batch_lookup:look_up",
        before=lambda bound, read, query, jobs: len(jobs) > bound,
    ),
    Tunable(
        "jobqueue.machine.workflows.dependencies.RELINKED_AT_ONCE",
        (1,),
        "commands that left jobs to be brought back or removed to the next",
        "jobqueue.machine.workflows.dependencies:must_wait",
        after=lambda bound, must_wait, store: must_wait,
    ),
    Tunable(
        "jobqueue.machine.write_behind.MANY",
        (1, 5),
        "times when so many rows waited that they were written at once",
        "jobqueue.machine.write_behind:WriteBehind.drain_if_many",
        before=lambda bound, rows: rows.most_added() >= bound,
    ),
    Tunable(
        "jobqueue.machine.jobs.bulk.MAX_BULK",
        (1, 2),
        "operations on all jobs of a filter refused, since there were too many",
        "jobqueue.machine.jobs.bulk:_begin",
        after=lambda bound, answer, *_: _is_full(answer, "bulk"),
    ),
    Tunable(
        "jobqueue.machine.jobs.bulk.CHANGED_AT_ONCE",
        (1, 2),
        "steps of such an operation that changed as many as one may",
        "jobqueue.machine.jobs.bulk:_go_on",
        after=lambda bound, result, store, op, arguments, begun, *_: (
            result[0].changed + result[0].refused - begun.changed - begun.refused >= bound
        ),
    ),
    Tunable(
        "jobqueue.machine.jobs.bulk.LOOKED_AT_ONCE",
        (1, 3),
        "steps that looked at as many rows as one may",
        "jobqueue.machine.jobs.bulk:_go_on",
        after=lambda bound, result, store, op, arguments, begun, *_: (
            result[0].looked_at - begun.looked_at >= bound
        ),
    ),
    Tunable(
        "jobqueue.machine.jobs.bulk.ROWS_PER_CHANGE",
        (1, 2),
        "steps that looked at as many rows as their budget was worth",
        "jobqueue.machine.jobs.bulk:_go_on",
        after=lambda bound, result, store, op, arguments, begun, until, budget: (
            result[0].looked_at - begun.looked_at >= budget * bound
        ),
    ),
    Tunable(
        "jobqueue.machine.schedules.HISTORY_KEPT",
        (1, 3),
        "firings of schedules that had the longest history",
        "jobqueue.machine.schedules:_note",
        before=lambda bound, store, schedule, *_: schedule.history_n >= bound,
    ),
    Tunable(
        "jobqueue.machine.schedules.MAX_SCHEDULES",
        (1, 2),
        "schedules refused, since there were too many",
        "jobqueue.machine.machine:StateMachine._run",
        after=lambda bound, answer, *_: _is_full(answer, "schedules"),
    ),
    Tunable(
        "jobqueue.commands.commands.MAX_OPEN",
        (1, 2),
        "calls as far above the lowest open one as may be",
        "simulation.actors.clients:Session.open",
        after=lambda bound, numbers, session: numbers[0] - numbers[1] + 1 >= bound,
    ),
    Tunable(
        "storage.raft_store.READ_BYTES",
        (1, 1_000),
        "reads of entries from a file that ended for their bytes",
        "storage.raft_store:RaftStore.read_some",
        after=lambda bound, entries, store, first, last: len(entries) <= last - first,
    ),
)

WORKERS: Final = (
    Tunable(
        "jobqueue.machine.dispatch.matching.LOOKED_AT",
        (2, 5),
        "looks for jobs that a worker knows which ended before the last ready one",
        "jobqueue.machine.dispatch.matching:Matching._look_on",
        after=lambda bound, _, matching, *__: matching._is_cut,
        along={"jobqueue.machine.dispatch.matching.WORTH_KEEPING": 1},
    ),
    Tunable(
        "jobqueue.machine.dispatch.matching.WORTH_KEEPING",
        (1, 3),
        "such looks whose end was remembered",
        "jobqueue.machine.dispatch.matching:Matching._remember",
        before=lambda bound, *_: True,
    ),
    Tunable(
        "jobqueue.machine.dispatch.matching.MOST_NOTED",
        (1, 3),
        "times when all were forgotten, since too many jobs had become ready",
        "jobqueue.machine.dispatch.matching:Matching.applied",
        before=lambda bound, matching, transitions: (
            bool(matching._places)
            and len(matching._noted) + sum(state == READY for _, _, state in transitions) > bound
        ),
    ),
    Tunable(
        "replica.long_polls.MOST_REMEMBERED",
        (1,),
        "times when it was forgotten who had been looked for in vain",
        "replica.long_polls:LongPolls._choose",
        before=lambda bound, takes, *_: len(takes._unmatched) >= bound,
    ),
    Tunable(
        "replica.long_polls.LOOK_AGAIN_S",
        (0.05, 0.3),
        "looks for a worker that was looked for in vain, though nothing was applied since",
        "replica.long_polls:LongPolls._choose",
        before=lambda bound, takes, take, knows, count, now: (
            0.0 < takes._unmatched.get((take.queues, knows.tasks), (0, 0.0))[1] <= now
        ),
    ),
)

PARTITIONS: Final = (
    Tunable(
        "jobqueue.machine.dispatch.partitions.OPENED_AT_ONCE",
        (1,),
        "commands that left partitions to be opened to the next",
        "jobqueue.machine.dispatch.partitions:advance",
        before=lambda bound, store: _more_than(bound, store, TO_OPEN, store.now_ms),
    ),
    Tunable(
        "jobqueue.machine.dispatch.partitions.SWEPT_AT_ONCE",
        (1, 2),
        "steps after which partitions were left whose limits had changed",
        "jobqueue.machine.dispatch.partitions:sweep",
        after=lambda bound, _, store, queue: store.settings[queue].sweep_after is not None,
    ),
    Tunable(
        "jobqueue.machine.dispatch.partitions.IDLE_REMEMBERED",
        (0, 1),
        "times when a fair queue had more partitions without jobs than it remembers",
        "jobqueue.machine.dispatch.partitions:forget",
        before=lambda bound, store, queue, most: (
            (settings := store.settings.get(queue)) is not None
            and settings.fair
            and store.partitions.idle.get(queue, 0) > bound
        ),
    ),
    Tunable(
        "jobqueue.machine.dispatch.partition_cache.MAX_BUCKETS",
        (1, 2),
        "times when a queue stood, since it remembered too many buckets",
        "jobqueue.machine.dispatch.partition_cache:PartitionMarks.stalled",
        after=lambda bound, queues, marks: bool(queues),
        along={"jobqueue.machine.dispatch.partitions.IDLE_REMEMBERED": 0},
    ),
    Tunable(
        "jobqueue.machine.dispatch.partition_settings.MAX_EXCEPTIONS",
        (1, 2),
        "limits refused, since too many partitions had their own",
        "jobqueue.machine.machine:StateMachine._run",
        after=lambda bound, answer, *_: _is_full(answer, "partitions"),
    ),
    Tunable(
        "jobqueue.machine.dispatch.partition_selection.LOOKED_AT",
        (1,),
        "times when what could start was counted in some partitions only",
        "jobqueue.machine.dispatch.partition_selection:startable",
        before=lambda bound, store, queue: _more_than(bound, store, f"{BY_PRIORITY} LIMIT ?", queue),
    ),
)

TAKES: Final = (
    Tunable(
        "replica.pending_jobs.MOST_BYTES",
        (0, 100),
        "Submits that were too long to have a Take follow them at once",
        "replica.pending_jobs:PendingJobs.submitted",
        before=lambda bound, foreseen, arguments, index: len(arguments) > bound,
    ),
)

RESTS: Final = (
    Tunable(
        "raft.extensions.flow_control.MAX_DEFERRED_BYTES",
        (1, 500),
        "followers that rested no longer, since much had gathered for them",
        "raft.extensions.flow_control:_deferred_until",
        after=lambda bound, until, server, progress: (
            server.now < progress.deferred_until
            and server.flow_control.proposed_bytes > progress.deferred_until_bytes
        ),
    ),
    Tunable(
        "raft.extensions.flow_control.REPLY_WAIT_FRACTION",
        (0.0, 0.1),
        "followers that rested no longer, since another had not answered soon",
        "raft.extensions.flow_control:_deferred_until",
        after=lambda bound, until, server, progress: 0.0 < until <= server.now < progress.deferred_until,
    ),
)

LOG_SIZE: Final = (
    Tunable(
        "raft.log.LARGE_ENTRY_BYTES",
        (100,),
        "times when a log kept fewer entries, since they were large",
        "raft.log:Log.scale_for_entry_size",
        after=lambda bound, fewer, log, entries: fewer < entries,
    ),
)

RUNS: Final = (
    Tunable(
        "jobqueue.machine.retention.id_ranges.LONGEST",
        (3, 16),
        "jobs that succeeded together and were kept as a run",
        "jobqueue.machine.retention.id_ranges:joined",
        after=lambda bound, prune_times, *_: None in prune_times,
    ),
)


def _is_full(answer: Any, what: str) -> bool:
    return isinstance(answer, Rejection) and answer.code_name == "full" and what in answer.detail


def _more_than(bound: int, store: Any, query: str, value: object) -> bool:
    """Return whether `query`, which the watched function is about to run, finds more than `limit` rows."""
    return len(store.read(query, (value, bound + 1)).fetchall()) > bound


TUNABLES: Final[Mapping[str, Tunable]] = {
    bound.path: bound
    for bound in (*RAFT, *REPLICA, *TIME, *JOBS, *WORKERS, *PARTITIONS, *TAKES, *RESTS, *LOG_SIZE, *RUNS)
}
"""All tunables by path, in the order of drawing. Append new ones, so that known seeds keep their values."""

KEPT: Final[Mapping[str, str]] = {
    "no bounds but names, formats, units and other constants": """
        jobqueue.canonical jobqueue.machine.workflows.dependencies.PENDING
        jobqueue.machine.workflows.dependencies.COUNTED
        jobqueue.machine.workflows.dependencies.CANCELLED_IT jobqueue.machine.workflows.dependencies.PENDING_TO_RUN
        jobqueue.machine.timers.KIND_LEASE jobqueue.fields jobqueue.ids jobqueue.machine.initial_state
        jobqueue.machine.jobs.counts jobqueue.machine.restoring jobqueue.machine.schema jobqueue.machine.dispatch.limits
        jobqueue.machine.versions
        raft.log.CATCH_UP_TAIL_FACTOR raft.log.SIZE_AVERAGE_ENTRIES raft.rules.CLOCK_DRIFT
        raft.extensions.transfer
        replica.replica.NEVER
        jobqueue.machine.dispatch.matching.NEVER replica.disk_space.GIB replica.long_polls.NEVER storage.identity
        replica.digests.LENGTH storage.raft_store.PAGE_BYTES""",
    "what a user may ask for, and gets unless he does": """
        jobqueue.machine.jobs.backoff jobqueue.commands.cluster_settings jobqueue.commands.commands.MAX_LINKS
        jobqueue.commands.job_options jobqueue.commands.queue_options jobqueue.commands.schedule_options
        jobqueue.machine.jobs.submit""",
    "how much is shown, and how it is looked for: the simulation reads one page": """
        jobqueue.queries.batches jobqueue.queries.queues jobqueue.queries.reader
        jobqueue.machine.rejections jobqueue.machine.dispatch.wait_reasons jobqueue.queries.schedules
        replica.cluster_health""",
    "nobody in a simulation uses what it bounds: batches, tracebacks, calendars, more than two queues": """
        jobqueue.machine.workflows.batches jobqueue.machine.store.TRACEBACKS_KEPT jobqueue.machine.workflows.cycles
        jobqueue.commands.cron jobqueue.machine.dispatch.queues.MAX_SETTINGS replica.schedules.LOOK_AGAIN_S""",
    "looking for jobs of two kinds of workers in two queues ends nowhere with fewer": """
        jobqueue.machine.dispatch.matching.MOST_PLACES""",
    "a run is too short for so many sessions, finished jobs or days, which cluster settings allow": """
        jobqueue.machine.jobs.bulk.RETENTION_MS jobqueue.machine.jobs.counts
        jobqueue.machine.retention.pruning.QUEUES_LOOKED_AT
        jobqueue.machine.retention.pruning.TOGETHER_MS jobqueue.machine.sessions.RESERVED_SHARE""",
    "two queues differ only where a rule is broken, which is seen before": "replica.digests.PATIENCE_S",
    "of threads, other processes, and the operating system's disk, which are not simulated": """
        replica.disk_space replica.low_disk replica.snapshots storage.queue_store
        storage.raft_store.CHECKPOINT_PAGES storage.raft_store.CHECK_SIZE_LIMIT storage.snapshot_file""",
}
"""Constants, or whole modules, that the simulator never overrides, keyed by the reason."""
