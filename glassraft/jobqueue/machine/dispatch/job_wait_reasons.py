"""Explanations of why a job has not started, produced by testing each condition for dispatching it in turn.

The conditions use the state machine's own dispatch code, so an explanation cannot disagree with a Take. All queries
are bounded. Call this module only between commands, on the thread that applies them.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from glassraft.explanation_types import Answer, Condition, build_answer
from glassraft.jobqueue import ids
from glassraft.jobqueue.figures import format_exact_duration
from glassraft.jobqueue.machine.dispatch import queue_partition_selection, queue_partitions, queues
from glassraft.jobqueue.machine.dispatch.queue_limits import (
    TokenBucket,
    count_free_job_slots,
    count_jobs_allowed_by_rate_limit,
)
from glassraft.jobqueue.machine.dispatch.queue_partition_cache import NO_PARTITION
from glassraft.jobqueue.machine.dispatch.worker_task_matching import ClaimableJobFinder
from glassraft.jobqueue.machine.jobs.retry import find_unique_key_conflict
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V9
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.workflows import job_batches, restoration
from glassraft.jobqueue.machine.workflows.link_statuses import (
    DEPENDENCY_STATUS_AWAITS_ANY_OUTCOME,
    DEPENDENCY_STATUS_PENDING,
)
from glassraft.jobqueue.states import CANCELLED, DEAD, FINISHED_STATES, READY, RUNNING, WAITING
from glassraft.jobqueue.stored_messages import reword_job_error
from glassraft.jobqueue.validators import WORKER_UNRESPONSIVE_AFTER_MS
from glassraft.jobqueue.wording import FAILED_ATTEMPT_EVENTS, format_current_attempt
from glassraft.util.console import escape_to_single_line, format_duration_ms, truncate_to_width
from glassraft.util.plurals import format_count

MAX_JOBS_COUNTED_AHEAD: Final = 100
"""Maximum number of jobs that are counted ahead of a waiting job. A higher count would not help the reader."""
MAX_ROWS_SCANNED_AHEAD: Final = 200
"""Maximum number of rows scanned to count the jobs ahead of a waiting job. This takes about a millisecond."""
MAX_PARTITIONED_JOBS_COUNTED_AHEAD: Final = 5
"""Maximum number of jobs counted ahead of a job in a queue with tenants, where each costs as much as a claim."""
MAX_ERROR_CHARS: Final = 200

FIRST_PENDING_DEPENDENCY_SQL: Final = (
    "SELECT after FROM dependencies INDEXED BY dependencies_of_jobs"
    f" WHERE job = ? AND status IN ({DEPENDENCY_STATUS_PENDING}, "
    f"{DEPENDENCY_STATUS_AWAITS_ANY_OUTCOME}) ORDER BY after LIMIT 1"
)
JOB_TIMESTAMPS_AND_ERROR_SQL: Final = "SELECT submitted_ms, taken_ms, finished_ms, error FROM jobs WHERE id = ?"
NTH_JOB_HISTORY_EVENT_SQL: Final = "SELECT event, error FROM history WHERE job = ? AND n = ?"
BULK_OPERATION_EXISTS_SQL: Final = "SELECT 1 FROM bulk WHERE id = ?"


class QueueWorkerAvailability(NamedTuple):
    """The workers of one queue, as known to the leader from their recent requests."""

    active: Sequence[str] = ()
    """Names of the workers that are requesting jobs, most recent request first."""
    last_contact_ago_ms: int = 0
    """Milliseconds since the leader last heard from an active worker."""
    tasks: frozenset[str] | None = frozenset()
    """The tasks that the active workers can run, or None if one of the workers accepts any task."""
    quiet: Sequence[str] = ()
    """Names of the workers that were instructed to claim no more jobs."""
    silent: Sequence[str] = ()
    """Names of the workers that requested jobs but have been silent for a long time."""
    preferred_queues: Sequence[str] = ()
    """Other queues that an active worker serves in preference to this one."""
    is_complete: bool = True
    """Whether all workers are known. It is False shortly after an election, when some may not have called yet."""
    problems: Sequence[tuple[str, str]] = ()
    """The active workers whose processes do not start, each with its name and its description of the problem."""

    def may_support_task(self, task: str) -> bool:
        return self.tasks is None or task in self.tasks


class WaitExplanationContext(NamedTuple):
    """The leader's information about time, the log and workers that is not in the queue's tables."""

    now_ms: int
    """The current cluster time, for durations and predictions. Conditions are tested at the last command's time."""
    last_index: int
    """Index of the last log entry, whether or not it has been applied."""
    get_workers: Callable[[str], QueueWorkerAvailability]
    has_waiting_take: Callable[[str, str], bool]
    """A function that returns whether an idle worker is waiting for a job of the given queue and task."""


class _StartCondition(NamedTuple):
    """One condition for starting a job, with the explanation to show if it is the first unmet condition."""

    condition: Condition
    conclusion: str = ""
    earliest_start_ms: int = 0
    """The cluster time before which the condition cannot be met, or 0 if none is known."""


@dataclass(frozen=True, slots=True)
class _JobToExplain:
    """A job whose waiting is being explained, with the tables, workers and leader information needed for that."""

    store: Store
    matching: ClaimableJobFinder
    job: Job
    view: WaitExplanationContext
    workers: QueueWorkerAvailability

    def format_time_until(self, at_ms: int) -> str:
        return format_duration_ms(at_ms - self.view.now_ms)

    def format_time_since(self, ms: int) -> str:
        return format_duration_ms(self.view.now_ms - ms)


def explain_why_job_waits(
    store: Store, matching: ClaimableJobFinder, job_id: int, view: WaitExplanationContext
) -> Answer | None:
    """Explain why a job is waiting, or report that it is running or finished. Return None if it does not exist."""
    id_string = ids.format_job_id(job_id)
    job = store.job(job_id)
    if job is None:
        entry = store.id_to_log_index(job_id)
        return (
            _explain_submit_not_yet_applied(store, id_string, entry) if store.index < entry <= view.last_index else None
        )
    context = _JobToExplain(store, matching, job, view, view.get_workers(job.queue))
    submitted_ms, taken_ms, finished_ms, error = store.read(JOB_TIMESTAMPS_AND_ERROR_SQL, (job_id,)).fetchone()
    submitted = Condition("the job has been submitted", True, f"{context.format_time_since(submitted_ms)} ago")
    if job.state == RUNNING:
        return _explain_running_job(context, id_string, submitted, taken_ms)
    if job.state in FINISHED_STATES:
        return _explain_finished_job(context, id_string, submitted, finished_ms, error)
    checks = [
        _StartCondition(submitted),
        *_check_dependencies_and_start_time(context),
        *_check_queue_pause_and_limits(context),
        *_check_queue_partition_limits(context),
        *_check_queue_position(context),
        *_check_worker_availability(context),
    ]
    unmet = [check for check in checks if check.condition.holds is False]
    unknown = [check for check in checks if check.condition.holds is None]
    conclusion = _describe_missed_deadline(context, unmet) or next(
        (check.conclusion for check in unmet + unknown), "Nothing is blocking the job: a worker is about to claim it."
    )
    return build_answer(f"Why is job {id_string} waiting?", [check.condition for check in checks], conclusion)


def _describe_missed_deadline(context: _JobToExplain, unmet: Sequence[_StartCondition]) -> str:
    """Describe why the job cannot start before its deadline, or return "" if it may."""
    deadline_ms, rules = context.job.deadline_ms, context.store.rules
    if deadline_ms is None:
        return ""
    if rules.deadline_has_passed(deadline_ms, max(context.view.now_ms, context.store.now_ms)):
        return "The job's deadline has passed, so no further attempt will start."
    for check in unmet:
        if rules.deadline_has_passed(deadline_ms, check.earliest_start_ms):
            return (
                f"The job will miss its deadline in {context.format_time_until(deadline_ms)}: "
                f"it must wait {context.format_time_until(check.earliest_start_ms)} until {check.condition.words}."
            )
    return ""


def explain_missing_job(store: Store, job_id: int, last_index: int) -> str:
    """Return a message for an ID that matches no job, such as the ID of a batch or of a deleted job."""
    id_string = ids.format_job_id(job_id)
    batch = job_batches.find_by_id(store, job_id)
    if batch is not None:
        return f"{id_string} is the ID of batch {batch.name!r}, not of a job"
    if store.read(BULK_OPERATION_EXISTS_SQL, (job_id,)).fetchone() is not None:
        return f"{id_string} is the ID of a bulk operation, not of a job"
    if not 1 <= store.id_to_log_index(job_id) <= last_index:
        return f"there is no job {id_string}: this cluster has not issued that ID, so it may belong to another cluster"
    return f"there is no job {id_string}: it was deleted or never existed"


def _explain_submit_not_yet_applied(store: Store, id_string: str, entry: int) -> Answer:
    applied = Condition("the job has been submitted", False, f"log index {entry}, lastApplied {store.index}")
    return Answer(
        f"Why is job {id_string} waiting?",
        (applied,),
        "The job's entry is in the leader's log, but has not been applied yet: "
        "it must first be replicated to a majority.",
    )


# Running and finished jobs


def _explain_running_job(context: _JobToExplain, id_string: str, submitted: Condition, taken_ms: int) -> Answer:
    job, store = context.job, context.store
    which = format_current_attempt(job.failures, job.attempt_limit)
    taken = Condition("a worker has claimed it", True, f"{job.worker}, {which}")
    left_ms = (job.lease_until_ms or 0) + store.lease_gap_ms - context.view.now_ms
    holds = Condition(
        "its lease is valid", left_ms > 0, f"{format_duration_ms(left_ms)} left" if left_ms > 0 else "expired"
    )
    conclusion = f"No: {job.worker} claimed it {context.format_time_since(taken_ms)} ago."
    if job.cancel_requested_ms is not None:
        conclusion += f" Cancellation was requested {context.format_time_since(job.cancel_requested_ms)} ago."
    if holds.holds:
        conclusion += " If the worker has died, the job stays claimed until its lease expires."
    else:
        conclusion += " The worker has not renewed its lease, so it is about to lose the job."
    return Answer(f"Is job {id_string} waiting?", (submitted, taken, holds), conclusion)


def _explain_finished_job(
    context: _JobToExplain, id_string: str, submitted: Condition, finished_ms: int, error: str | None
) -> Answer:
    job = context.job
    ago = f"{context.format_time_since(finished_ms)} ago"
    ended = {DEAD: "died", CANCELLED: "was cancelled"}.get(job.state, job.state)
    detail = f": {_shorten_error(error)}" if error and job.state in (DEAD, CANCELLED) else ""
    by = f" Its last worker was {job.worker}." if job.worker else " No worker ever claimed it."
    finished = Condition("it has finished", True, f"{job.state}, {ago}")
    conclusion = f"No: it {ended} {ago}{detail}.{by}"
    if context.store.is_version_at_least(STATE_MACHINE_V9) and restoration.is_restorable(context.store, job):
        now_ms = max(context.view.now_ms, context.store.now_ms)
        conclusion = f"No: a dependency cancelled it {ago}. {_describe_how_to_restore(context.store, job, now_ms)}"
    elif job.state == CANCELLED and job.cancel_requested_ms is not None and job.waits_for:
        conclusion += " It was also cancelled on request, so it will not be restored."
    return Answer(f"Is job {id_string} waiting?", (submitted, finished), conclusion)


def _describe_how_to_restore(store: Store, job: Job, now_ms: int) -> str:
    """Return what keeps a job cancelled after a dependency has cancelled it, and the remedy."""
    if restoration.is_too_late_to_restore(store, job, now_ms):
        return "Its deadline has passed, so it will not be restored. Retry this job itself to run it anyway."
    failed_ids = restoration.list_failed_dependencies(store, job)
    if not failed_ids:
        if holder := find_unique_key_conflict(store, job):
            return f"Job {ids.format_job_id(holder)} now holds its key. Retry this job once the key is free."
        return "None of its dependencies is still failed. Retry this job itself to run it."
    jobs = store.find_jobs_by_ids(failed_ids)
    batches = {each: job_batches.find_by_id(store, each) for each in failed_ids if each not in jobs}
    if deleted_ids := [each for each, batch in batches.items() if batch is None]:
        name = ids.format_job_id(deleted_ids[0])
        return f"Its dependency {name} failed and was deleted. Retry this job itself to run it without that result."
    first_id, *other_ids = failed_ids
    others = f", and {len(other_ids):,} more of its dependencies failed" if other_ids else ""
    # Retrying a job that a dependency has cancelled would override that dependency.
    remedy = "To restore this job, retry the jobs that failed first, and not those that they cancelled."
    if batch := batches.get(first_id):
        failures = format_count(batch.unsuccessful_count, "dead or cancelled job")
        return f"Batch {batch.name!r} has {failures}{others}. {remedy} If one was deleted, retry this job itself."
    problem = f"Job {ids.format_job_id(first_id)} is {jobs[first_id].state}"
    if jobs[first_id].state == CANCELLED and restoration.is_too_late_to_restore(store, jobs[first_id], now_ms):
        problem += " and past its deadline"
        remedy = "Retry the jobs that failed first, and then that job itself."
    elif restoration.is_restorable(store, jobs[first_id]):
        problem += " because of its own dependency"
    elif not other_ids:
        remedy = "Retry that job to restore this one."
    return f"{problem}{others}. {remedy}"


def _shorten_error(error: str) -> str:
    first_line = reword_job_error(error).partition("\n")[0]
    return truncate_to_width(escape_to_single_line(first_line), MAX_ERROR_CHARS).rstrip(".")


# The conditions that a Take checks


def _check_dependencies_and_start_time(context: _JobToExplain) -> Iterator[_StartCondition]:
    """Yield whether a job's dependencies, start time and deadline each allow it to start."""
    job, store = context.job, context.store
    if job.state == WAITING:
        values = f"{job.waits_for:,} remaining"
        yield _StartCondition(
            Condition("its dependencies have finished", False, values), _describe_pending_dependency(context)
        )
    is_due = job.state == READY or (job.state == WAITING and job.at_ms <= context.view.now_ms)
    left = "" if is_due else f"in {context.format_time_until(job.at_ms)}"
    yield _StartCondition(
        Condition("its start time has been reached", is_due, left),
        "" if is_due else _describe_job_start_delay(context, left),
        job.at_ms,
    )
    if job.deadline_ms is not None:
        is_late = store.rules.deadline_has_passed(job.deadline_ms, store.now_ms)
        yield _StartCondition(
            Condition("its deadline has not passed", not is_late, f"in {context.format_time_until(job.deadline_ms)}")
        )


def _describe_pending_dependency(context: _JobToExplain) -> str:
    found = context.store.read(FIRST_PENDING_DEPENDENCY_SQL, (context.job.id,)).fetchone()
    if found is None:
        return "The job's last dependency has finished, so it is about to be unblocked."
    dependency = context.store.job(found[0])
    batch = job_batches.find_by_id(context.store, found[0])
    description = f"job {ids.format_job_id(found[0])}"
    if dependency is not None:
        description += f", which is {dependency.state}"
    elif batch is not None:
        unfinished = batch.waiting + batch.scheduled + batch.ready + batch.running
        state = "open" if batch.closed_ms is None else f"closed and has {format_count(unfinished, 'unfinished job')}"
        description = f"batch {batch.name!r}, which is {state}"
    more = context.job.waits_for - 1
    return f"The job depends on {description}{f', and on {more:,} more' if more > 0 else ''}."


def _describe_job_start_delay(context: _JobToExplain, left: str) -> str:
    job = context.job
    event, error = context.store.read(NTH_JOB_HISTORY_EVENT_SQL, (job.id, job.history_n)).fetchone()
    detail = f" ({_shorten_error(error)})" if error else ""
    if event in FAILED_ATTEMPT_EVENTS:
        return f"Attempt {job.failures} of {job.attempt_limit} failed{detail}; the next may start {left}."
    if event == "released" and job.unknown_since_ms is not None:
        return f"A worker that does not know task {job.task!r} released the job; it can be claimed again {left}."
    if event == "released":
        return f"The job's worker released it{detail}; it can be claimed again {left}."
    return f"The job is scheduled to start {left}."


def _check_queue_pause_and_limits(context: _JobToExplain) -> Iterator[_StartCondition]:
    """Yield whether each pause and limit of a job's queue lets it start, mirroring the dispatch code's checks."""
    store, queue = context.store, context.job.queue
    if store.cluster.paused:
        yield _StartCondition(
            Condition("the cluster is not paused", False),
            "The cluster is paused: no job can start until it is resumed.",
        )
    settings = store.settings.get(queue)
    yield _StartCondition(
        Condition("its queue is not paused", settings is None or not settings.paused, queue),
        f"Queue {queue!r} is paused: none of its jobs can start until it is resumed.",
    )
    if settings is None:
        return
    name = f"Queue {queue!r}"
    yield from _check_concurrency_limit(
        "its queue is below the concurrency limit", name, settings.max_running, store.counts.count_jobs(queue, RUNNING)
    )
    yield from _check_rate_limit(context, "its queue's rate limit allows a start", name, settings.token_bucket)
    if store.partitions.has_too_many_token_buckets(queue):
        yield _StartCondition(
            Condition("its queue can track another rate-limited partition", False),
            f"Too many partitions of queue {queue!r} have reached their rate limit: "
            "no job can start until one of those limits refills.",
        )


def _check_queue_partition_limits(context: _JobToExplain) -> Iterator[_StartCondition]:
    """Yield whether the concurrency and rate limits of a job's queue partition (tenant) allow it to start."""
    store, job = context.store, context.job
    row = queue_partitions.find_partition(store, job.queue, job.partition or NO_PARTITION)
    if job.queue not in store.partitions.partitioned_queues or row is None:
        return
    limits = store.partitions.effective_limits(job.queue, row.partition)
    name = f"Partition {row.partition!r}" if row.partition else "The set of jobs without a partition"
    yield from _check_concurrency_limit(
        "its partition is below the concurrency limit", name, limits.max_running, row.running
    )
    bucket = queue_partitions.token_bucket(store, row, limits)
    yield from _check_rate_limit(context, "its partition's rate limit allows a start", name, bucket)


def _check_concurrency_limit(label: str, name: str, max_running: int | None, running: int) -> Iterator[_StartCondition]:
    if max_running is not None:
        yield _StartCondition(
            Condition(label, count_free_job_slots(max_running, running) > 0, f"{running:,} of {max_running:,} running"),
            f"{name} has reached its concurrency limit ({running:,} of {max_running:,} running): "
            "a job must finish first.",
        )


def _check_rate_limit(
    context: _JobToExplain, label: str, name: str, bucket: TokenBucket | None
) -> Iterator[_StartCondition]:
    if bucket is not None:
        now_ms = context.store.now_ms
        next_token_ms = bucket.next_token_ms(now_ms) or now_ms
        rate = f"{bucket.starts:,} per {format_exact_duration(bucket.per_ms / 1_000)}"
        yield _StartCondition(
            Condition(label, count_jobs_allowed_by_rate_limit(bucket, now_ms) > 0, rate),
            f"{name} has reached its rate limit ({rate}): "
            f"the next job can start in {context.format_time_until(next_token_ms)}.",
            next_token_ms,
        )


def _check_queue_position(context: _JobToExplain) -> Iterator[_StartCondition]:
    """Yield whether a job is next in its queue, ignoring jobs ahead of it that no worker can run."""
    job, workers = context.job, context.workers
    if job.state != READY or not workers.active:
        return
    ahead, is_truncated = _find_jobs_ahead(context)
    label = "it is next in its queue"
    if not ahead:
        unknown = f"no worker can run the first {MAX_ROWS_SCANNED_AHEAD:,} jobs ahead of it"
        yield _StartCondition(
            Condition(label, None if is_truncated else True, unknown if is_truncated else ""),
            "Too many jobs are ahead of this one to check them all, "
            "and no worker knows the tasks of those that were checked.",
        )
        return
    limit = (
        MAX_PARTITIONED_JOBS_COUNTED_AHEAD
        if job.queue in context.store.partitions.partitioned_queues
        else MAX_JOBS_COUNTED_AHEAD
    )
    count = f"{len(ahead)} or more" if len(ahead) >= limit else f"{len(ahead)}"
    jobs = "1 job is" if len(ahead) == 1 else f"{count} jobs are"
    conclusion = f"{jobs} ahead of this one: {ids.format_job_id(ahead[0])} is next."
    if not workers.may_support_task(job.task):
        conclusion += f" Also, no worker of queue {job.queue!r} knows task {job.task!r}."
    yield _StartCondition(Condition(label, False, count), conclusion)


def _find_jobs_ahead(context: _JobToExplain) -> tuple[Sequence[int], bool]:
    """Return up to `MAX_JOBS_COUNTED_AHEAD` IDs of jobs that precede a job in its queue, and whether the scan was
    cut short."""
    job, store, workers = context.job, context.store, context.workers
    if job.queue in store.partitions.partitioned_queues:
        budget = queue_partition_selection.JobSearchBudget(
            lambda other: other.id == job.id or workers.may_support_task(other.task), read_only=True
        )
        next_jobs = queue_partition_selection.next_jobs_to_claim(
            store, job.queue, MAX_PARTITIONED_JOBS_COUNTED_AHEAD + 1, 0, budget
        )
        found = [other.id for other in next_jobs]
        if job.id in found:
            return found[: found.index(job.id)], False
        if len(found) > MAX_PARTITIONED_JOBS_COUNTED_AHEAD:
            return found[:MAX_PARTITIONED_JOBS_COUNTED_AHEAD], False
        # The job's partition has too little capacity for the jobs that are ahead of it there.
        return [other.id for other in next_jobs if other.partition == job.partition], budget.remaining <= 0
    found = []
    rows = context.matching.iter_ready_jobs(job.queue, workers.tasks)
    for scanned, (other, priority, task, _, deadline_ms, _) in enumerate(rows):
        if (-priority, other) >= (-job.priority, job.id) or len(found) == MAX_JOBS_COUNTED_AHEAD:
            break
        if scanned == MAX_ROWS_SCANNED_AHEAD:
            return found, True
        if workers.may_support_task(task) and not store.rules.deadline_has_passed(deadline_ms, store.now_ms):
            found.append(other)
    return found, False


def _check_worker_availability(context: _JobToExplain) -> Iterator[_StartCondition]:
    """Yield the conditions that a worker polls the job's queue, is healthy, supports its task and is idle."""
    job, workers = context.job, context.workers
    queue = f"queue {job.queue!r}"
    polling = Condition(
        "a worker is polling its queue", True if workers.active else False if workers.is_complete else None
    )
    if not workers.active:
        yield _StartCondition(polling, _describe_missing_workers(workers, queue))
        return
    others = f" and {len(workers.active) - 1} more" if len(workers.active) > 1 else ""
    heard = f"last seen {format_duration_ms(workers.last_contact_ago_ms)} ago"
    yield _StartCondition(Condition(polling.words, True, f"{workers.active[0]}{others}, {heard}"))
    if workers.problems:
        name, problem = workers.problems[0]
        has_healthy_worker = len(workers.problems) < len(workers.active)
        yield _StartCondition(
            Condition("one of those workers can start processes", has_healthy_worker, f"{name} cannot"),
            f"Worker {name} {problem}. Look in its log.",
        )
    if workers.tasks is not None:
        yield _StartCondition(
            Condition("one of those workers knows its task", job.task in workers.tasks, job.task),
            f"No worker of {queue} knows task {job.task!r}: start one that does, "
            "or restart the workers if the task's file has changed.",
        )
    is_free = context.view.has_waiting_take(job.queue, job.task)
    running = "" if is_free else f"{context.store.counts.count_jobs(job.queue, RUNNING):,} running in its queue"
    yield _StartCondition(
        Condition("one of those workers has a free slot", is_free, running),
        _describe_busy_workers(context, queue, heard),
    )


def _describe_busy_workers(context: _JobToExplain, queue: str, heard: str) -> str:
    conclusion = f"The job is next: the first worker of {queue} with a free slot will claim it."
    for other in context.workers.preferred_queues:
        if ready := queues.count_startable_jobs(context.store, other):
            return (
                f"{conclusion} However, one of the workers serves queue {other!r} first, "
                f"which has {format_count(ready, 'ready job')}."
            )
    if context.workers.last_contact_ago_ms > WORKER_UNRESPONSIVE_AFTER_MS:
        return f"{conclusion} The workers were {heard}: check that they are still running."
    return conclusion


def _describe_missing_workers(workers: QueueWorkerAvailability, queue: str) -> str:
    if not workers.is_complete:
        return f"The leader is new and has not seen a worker of {queue} yet: try again in a few seconds."
    if workers.quiet:
        return f"All workers of {queue} are quiet and do not claim jobs: {_format_worker_names(workers.quiet)}."
    if workers.silent:
        return f"No worker is polling {queue} any more; it was last polled by {_format_worker_names(workers.silent)}."
    return f"No worker is polling {queue}: start one."


def _format_worker_names(names: Sequence[Any]) -> str:
    return ", ".join(names[:3]) + (f" and {len(names) - 3} more" if len(names) > 3 else "")
