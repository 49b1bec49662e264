"""Failed work that outlasts its queue's limit on finished jobs, from state machine version 12.

Dead jobs, and jobs that a dependency cancelled, can still be retried. Unless an operator has set `kept_dead` or
`kept_cancelled`, such a job is therefore *spared* when it would be pruned as a surplus. It then stops counting towards
the limit, and lasts for its retention period. A spared dead job is also *trimmed*: it loses its tracebacks and all but
the last event of its history, which are nearly all of its size.

Jobs are spared in the order in which they finished. The `spared` table has their number per queue and state, and the
position of the latest one, after which the next search begins.
"""

from collections.abc import Sequence
from typing import Final

from glassraft.jobqueue.commands import cluster_settings
from glassraft.jobqueue.machine.schema import SPARED
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V12
from glassraft.jobqueue.machine.store import Job, SparedJobs, Store
from glassraft.jobqueue.states import DEAD, SUCCEEDED

MAX_WHOLE_DEAD_JOBS: Final = cluster_settings.DEFAULTS.kept_dead
"""Number of a queue's dead jobs, the latest, that are not trimmed."""
MIN_WHOLE_DEAD_JOBS: Final = cluster_settings.MIN_RETAINED_JOBS_LIMIT
"""The same while the database is nearly full."""
NEARLY_FULL_PERCENT: Final = 75
"""Share of `max_bytes` above which the leader requests more trimming. Replicas may disagree on a database's size."""
TRIM_BATCH_SIZE: Final = 256
"""Number of jobs that a command may trim, in addition to one per item, so that trimming keeps pace with failures."""

NONE_SPARED: Final = SparedJobs(0, 0, 0)

WHOLE_DEAD_JOBS_SQL: Final = (
    "SELECT id, history_n FROM jobs INDEXED BY jobs_finished"
    " WHERE state = 'dead' AND queue = ? AND (finished_ms, id) > (?, ?) AND prune_ms IS NOT NULL"
    " ORDER BY finished_ms, id LIMIT ?"
)
FINISH_TIME_SQL: Final = "SELECT finished_ms FROM jobs WHERE id = ?"
ERROR_SQL: Final = "SELECT error FROM jobs WHERE id = ?"
WAS_CANCELLED_BY_DEPENDENCY_SQL: Final = (
    "SELECT 1 FROM jobs JOIN history ON job = id AND n = history_n WHERE id = ? AND event = 'dependency_ended'"
)


def is_enabled(store: Store, state: str) -> bool:
    return (
        state != SUCCEEDED
        and store.is_version_at_least(STATE_MACHINE_V12)
        and f"kept_{state}" not in store.chosen_settings
    )


def get_spared(store: Store, queue: str, state: str) -> SparedJobs:
    """Return the jobs that are exempt from a queue's limit. A limit that an operator has set exempts none."""
    return store.spared.get((queue, state), NONE_SPARED) if is_enabled(store, state) else NONE_SPARED


def count_unspared(store: Store, queue: str, state: str) -> int:
    return store.counts.count_jobs(queue, state) - get_spared(store, queue, state).jobs


def was_cancelled_by_dependency(store: Store, job_id: int) -> bool:
    return store.read(WAS_CANCELLED_BY_DEPENDENCY_SQL, (job_id,)).fetchone() is not None


def spare(store: Store, queue: str, state: str, job_ids: Sequence[int]) -> None:
    """Exempt jobs from their queue's limit. They must be in the order in which they finished."""
    if job_ids:
        store.write_rows("job marked", [(SPARED, job_id) for job_id in job_ids])
        (finished_ms,) = store.read(FINISH_TIME_SQL, (job_ids[-1],)).fetchone()
        jobs = get_spared(store, queue, state).jobs + len(job_ids)
        _save(store, queue, state, SparedJobs(jobs, finished_ms, job_ids[-1]))


def on_job_retried(store: Store, job: Job) -> None:
    """Stop sparing a job, and return a trimmed job's error to its last event. Call this before the row changes."""
    if job.started & SPARED:
        if job.state == DEAD:
            (error,) = store.read(ERROR_SQL, (job.id,)).fetchone()
            store.write_rows("history noted", [(error, job.id, job.history_n)])
        store.write_rows("job unmarked", [(SPARED, job.id)])
        subtract(store, job.queue, job.state, 1)


def subtract(store: Store, queue: str, state: str, jobs: int) -> None:
    """Record that spared jobs were retried or deleted."""
    spared = store.spared[queue, state]
    _save(store, queue, state, spared._replace(jobs=spared.jobs - jobs))


def _save(store: Store, queue: str, state: str, spared: SparedJobs) -> None:
    if spared.jobs:
        store.spared[queue, state] = spared
        store.write_rows("spared", [(queue, state, *spared)])
    else:
        del store.spared[queue, state]
        store.write_rows("spared gone", [(queue, state)])
    store.oldest_finished_ms.pop((queue, state), None)


# Trimming


def trim_dead_jobs(store: Store, item_count: int, *, is_nearly_full: bool) -> None:
    """Spare and trim some of the oldest dead jobs beyond the limit, before a command with `item_count` items.

    The last event stays, so that a repeated Fail receives its original response. The job's row has that event's error.
    """
    budget = TRIM_BATCH_SIZE + item_count
    for queue, surplus in _list_surpluses(store, MIN_WHOLE_DEAD_JOBS if is_nearly_full else MAX_WHOLE_DEAD_JOBS):
        jobs = _find_whole_dead_jobs(store, queue, min(budget, surplus))
        store.write_rows("tracebacks cut", jobs)
        store.write_rows("history cut", [(job_id, n - 1) for job_id, n in jobs])
        store.write_rows("history noted", [(None, job_id, n) for job_id, n in jobs])
        spare(store, queue, DEAD, [job_id for job_id, _ in jobs])
        budget -= len(jobs)
        if not budget:
            break


def has_trimming_backlog(store: Store) -> bool:
    """Return whether more jobs wait to be trimmed than the next command would handle."""
    return _can_trim_below(store, MAX_WHOLE_DEAD_JOBS + TRIM_BATCH_SIZE)


def must_trim_for_space(store: Store, used_bytes: int) -> bool:
    is_nearly_full = 100 * used_bytes > NEARLY_FULL_PERCENT * store.cluster.max_bytes
    return is_nearly_full and _can_trim_below(store, MIN_WHOLE_DEAD_JOBS)


def _can_trim_below(store: Store, limit: int) -> bool:
    return any(_find_whole_dead_jobs(store, queue, 1) for queue, _ in _list_surpluses(store, limit))


def _list_surpluses(store: Store, limit: int) -> list[tuple[str, int]]:
    """Return each queue that has more than `limit` whole dead jobs, with the difference."""
    if store.counts.dead_job_count <= limit or not is_enabled(store, DEAD):
        return []
    keys = sorted(store.counts.find_queues_over_job_limit({DEAD: limit}))
    return [(queue, surplus) for queue, _ in keys if (surplus := count_unspared(store, queue, DEAD) - limit) > 0]


def _find_whole_dead_jobs(store: Store, queue: str, count: int) -> list[tuple[int, int]]:
    """Return the ID and the number of the last event of a queue's oldest whole dead jobs."""
    return store.read(WHOLE_DEAD_JOBS_SQL, (queue, *get_spared(store, queue, DEAD).position, count)).fetchall()
