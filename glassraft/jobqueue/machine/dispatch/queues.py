"""The commands that configure and delete a queue, and the enforcement of its limits when workers claim jobs.

Pausing a queue stops only Take. Limits hold across all workers and leaders, because Take is a replicated command.
They count valid fencing tokens, so a disconnected worker may still run a job that another has restarted.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch import queue_partition_selection, queue_partition_settings, queue_partitions
from glassraft.jobqueue.machine.dispatch.queue_limits import QueueSettings
from glassraft.jobqueue.machine.dispatch.queue_partition_cache import NO_PARTITION
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V4
from glassraft.jobqueue.machine.store import Job, Rejection, Store
from glassraft.jobqueue.states import READY, RUNNING, STATES

MAX_QUEUES_WITH_SETTINGS: Final = 1_000
"""Maximum number of queues with settings. All of them are scanned to find the next rate-limited start."""

CLAIM_TIME_SQL: Final = "SELECT taken_ms FROM jobs WHERE id = ?"


def change_queue_settings(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Change the given settings of a queue, and return all its settings: {"paused", "max_running", ...}."""
    queue: str = arguments["queue"]
    changes: dict[str, Any] = arguments["set"]
    existing = store.settings.get(queue)
    if (
        existing is None
        and len(store.settings) >= MAX_QUEUES_WITH_SETTINGS
        and not _delete_unneeded_settings_row(store)
    ):
        message = f"{MAX_QUEUES_WITH_SETTINGS:,} queues have settings, and no more may"
        return Rejection("full", message, {"queue": queue, "queues": MAX_QUEUES_WITH_SETTINGS})
    rejection = queue_partition_settings.check_number_of_overrides(store, queue, changes)
    if rejection is not None:
        return rejection
    settings = existing or QueueSettings()
    settings = replace(settings, paused=changes.get("paused", settings.paused))
    settings = replace(settings, max_running=changes.get("max_running", settings.max_running))
    if "rate" in changes:
        starts, per_ms = changes["rate"] or (None, settings.per_ms)
        settings = settings.with_rate_limit(starts, per_ms, store.now_ms)
    store.set_queue_settings(queue, settings)
    queue_partition_settings.apply_changes(store, queue, changes)
    rate = None if settings.starts is None else [settings.starts, settings.per_ms]
    response = {"paused": settings.paused, "max_running": settings.max_running, "rate": rate}
    return response | queue_partition_settings.describe_settings(store, queue, changes)


def _delete_unneeded_settings_row(store: Store) -> bool:
    """Delete the settings row of one queue that has only default settings. Return False if there is none."""
    for queue, settings in sorted(store.settings.items()):
        if settings.is_default and not store.partitions.overrides.get(queue):
            store.delete_default_queue_settings(queue)
            return True
    return False


def drop_queue(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Delete an empty queue with its settings and counts. Return {}."""
    queue: str = arguments["queue"]
    held = {state: count for state in STATES if (count := store.counts.count_jobs(queue, state))}
    if held:
        summary = ", ".join(f"{count:,} {state}" for state, count in held.items())
        message = f"queue {queue!r} still holds jobs: {summary}; cancel and purge them first"
        return Rejection("not_empty", message, {"queue": queue, "jobs": held})
    if queue not in store.settings and not store.counts.has_queue_ever_had_jobs(queue):
        return Rejection("not_found", f"there is no queue {queue!r}", {"queue": queue})
    store.counts.drop_queue(queue)
    store.drop_queue(queue)
    return {}


def count_jobs_within_queue_limits(store: Store, queue: str) -> int:
    """Return how many of a queue's ready jobs its queue-wide limits allow to start, ignoring per-tenant limits."""
    if store.cluster.paused:
        return 0
    ready = store.counts.count_jobs(queue, READY)
    settings = store.settings.get(queue)
    if settings is None or not ready:
        return ready
    if store.partitions.has_too_many_token_buckets(queue):
        return 0
    return min(ready, settings.count_startable_jobs(store.counts.count_jobs(queue, RUNNING), store.now_ms))


def count_startable_jobs(store: Store, queue: str) -> int:
    """Return the number of jobs that workers could claim from a queue. With per-tenant rules, this is a lower bound."""
    allowed = count_jobs_within_queue_limits(store, queue)
    if allowed and queue in store.partitions.partitioned_queues:
        return min(allowed, queue_partition_selection.count_startable_jobs(store, queue))
    return allowed


def next_jobs_to_claim(store: Store, queues: Sequence[str], wanted: int, *, read_only: bool = False) -> Iterator[Job]:
    """Yield up to `wanted` jobs that may start together, in dispatch order, reading their rows on demand.

    A caller that is not applying a command must pass `read_only`.
    """
    taken = 0
    for queue in queues:
        count = min(wanted - taken, count_jobs_within_queue_limits(store, queue))
        if count <= 0:
            continue
        if queue in store.partitions.partitioned_queues:
            budget = queue_partition_selection.JobSearchBudget(read_only=read_only)
            jobs = queue_partition_selection.iter_jobs_to_claim(store, queue, count, taken, budget)
        else:
            jobs = store.next_ready_jobs(queue, count)
        for job in jobs:
            taken += 1
            yield job


def revalidate_jobs_chosen_by_leader(store: Store, queues: Sequence[str], id_strings: Sequence[str]) -> list[Job]:
    """Return the jobs that the leader chose for a worker, in order, without those that may not start any more.

    In a partitioned queue, other jobs of the same tasks may have become next in line, and are returned instead.
    """
    job_ids = [ids.parse_job_id(id_string) for id_string in id_strings]
    found = store.find_jobs_by_ids(job_ids)
    chosen = [found[job_id] for job_id in job_ids if job_id in found]
    store.rows_read += len(id_strings)
    jobs: list[Job] = []
    for queue in queues:
        in_queue = [job for job in chosen if job.queue == queue]
        count = min(len(in_queue), count_jobs_within_queue_limits(store, queue))
        ready = [job for job in in_queue if _can_job_start(store, job)]
        if queue in store.partitions.partitioned_queues and count:
            ready = _find_next_jobs_for_chosen_tasks(store, in_queue, count, len(jobs)) or _filter_by_tenant_limits(
                store, queue, ready
            )
        jobs += ready[:count]
    return jobs


def _find_next_jobs_for_chosen_tasks(store: Store, chosen: Sequence[Job], count: int, already_taken: int) -> list[Job]:
    """Return the next jobs of a queue with tenants, considering only the tasks that occur among the `chosen` jobs.

    A job that was released as unknown does not replace a chosen one. A worker that lacks the task would release it
    again, and the leader would choose the same job again, without end.
    """
    tasks, chosen_ids = {job.task for job in chosen}, {job.id for job in chosen}
    skips_unknown = store.is_version_at_least(STATE_MACHINE_V4)

    def is_wanted(job: Job) -> bool:
        if skips_unknown and job.unknown_since_ms is not None:
            return job.id in chosen_ids
        return job.task in tasks

    budget = queue_partition_selection.JobSearchBudget(is_wanted)
    return queue_partition_selection.next_jobs_to_claim(store, chosen[0].queue, count, already_taken, budget)


def _filter_by_tenant_limits(store: Store, queue: str, jobs: Sequence[Job]) -> list[Job]:
    """Return the jobs that their queue partitions' (tenants') limits allow to start together, in dispatch order."""
    capacity = queue_partitions.PartitionCapacityTracker(store)
    found = {job.id: job for job in jobs if capacity.try_reserve_job_start(queue, job.partition or NO_PARTITION)}
    return [
        found[id]
        for id in queue_partition_selection.interleave_if_round_robin(
            store, queue, [(job.id, job.partition or NO_PARTITION) for job in found.values()]
        )
    ]


def _can_job_start(store: Store, job: Job) -> bool:
    return job.state == READY and not store.rules.deadline_has_passed(job.deadline_ms, store.now_ms)


def record_job_starts(store: Store, jobs: Sequence[Job]) -> None:
    """Charge newly claimed jobs to their queues' rate limits, and advance the round-robin order of their tenants."""
    if store.settings:
        for queue, count in sorted(Counter(job.queue for job in jobs).items()):
            settings = store.settings.get(queue)
            if settings is not None and settings.starts is not None:
                store.set_queue_settings(queue, settings.after_starting_jobs(count, store.now_ms))
    if store.partitions.changes:
        queue_partition_selection.record_job_starts(store, jobs)


def refund_job_starts(store: Store, jobs: Sequence[Job]) -> None:
    """Return the tokens of running jobs to the rate limits of their queues and tenants, because no task was called."""
    claims: dict[tuple[str, int], list[Job]] = {}
    for job in jobs:
        if job.queue in store.settings:
            claims.setdefault((job.queue, job.token), []).append(job)
    for (queue, _), claimed in claims.items():
        [claimed_ms] = store.read(CLAIM_TIME_SQL, (claimed[0].id,)).fetchone()
        settings = store.settings[queue]
        if (bucket := settings.token_bucket) is not None:
            tokens = bucket.tokens + bucket.refund_for_claim(claimed_ms, len(claimed))
            store.set_queue_settings(queue, replace(settings, tokens=tokens))
        for partition, count in Counter(job.partition or NO_PARTITION for job in claimed).items():
            queue_partitions.refund_job_starts(store, queue, partition, claimed_ms, count)
