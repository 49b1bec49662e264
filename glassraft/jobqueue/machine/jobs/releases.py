"""The Release command, with which a worker returns claimed jobs without using up an attempt.

If the worker states that a job never started, its claim is undone: the job keeps its attempt number and its counters,
and its rate limits and its partition's turn are refunded. Responses have the form that attempts.py describes.
"""

from collections.abc import Sequence
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands.records import Release, ReleaseKind
from glassraft.jobqueue.machine.dispatch import queue_partition_selection, queues
from glassraft.jobqueue.machine.jobs.attempts import (
    end_attempt,
    is_fencing_token_valid,
    mark_as_suspect,
    missed_deadline_outcome,
    record_run_times_and_progress,
    respond_to_stale_token,
    would_miss_deadline,
)
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V4, STATE_MACHINE_V5, STATE_MACHINE_V13
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.states import CANCELLED, DEAD, READY, SCHEDULED

MAX_RELEASES_BEFORE_JOB_DIES: Final = 1_000


def release_jobs(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Return claimed jobs to their queues without using up an attempt.

    Each item's response has the job's new state. A job that cancels itself is cancelled with its own reason.
    """
    items = Release.all_from_command(arguments)
    job_ids = [ids.parse_job_id(item.job) for item in items]
    if store.is_version_at_least(STATE_MACHINE_V5):
        _refund_claims(store, items, job_ids)
    record_run_times_and_progress(store, items)  # This overwrites the times of the claims, on which the refunds depend.
    has_buffers = store.is_version_at_least(STATE_MACHINE_V4)
    is_buffer_release = [has_buffers and item.kind is ReleaseKind.NEVER_STARTED for item in items]
    if all(is_buffer_release) and len(set(job_ids)) == len(job_ids):
        return {"jobs": _release_from_buffer(store, items, job_ids)}
    responses = []
    for item, job_id, is_from_buffer in zip(items, job_ids, is_buffer_release, strict=True):
        if is_from_buffer:
            responses += _release_from_buffer(store, [item], [job_id])
        else:
            responses.append(_release_item(store, store.job(job_id), item))
    return {"jobs": responses}


def _refund_claims(store: Store, items: Sequence[Release], job_ids: Sequence[int]) -> None:
    """Refund the rates of the jobs whose task was not called. Refund their turns too, unless the task was unknown."""
    jobs = store.find_jobs_by_ids(job_ids)
    unknown, unstarted = [], []
    for job_id, item in zip(job_ids, items, strict=True):
        if job_id in jobs and is_fencing_token_valid(store, jobs[job_id], item.token):
            job = jobs.pop(job_id)  # A repeated item has no effect.
            if item.kind.is_task_unknown:
                unknown.append(job)
            elif item.kind is ReleaseKind.NEVER_STARTED:
                unstarted.append(job)
    queues.refund_job_starts(store, unknown + unstarted)
    queue_partition_selection.refund_turns(store, unstarted)


def _release_item(store: Store, job: Job | None, item: Release) -> dict[str, Any]:
    if job is None or not is_fencing_token_valid(store, job, item.token):
        return respond_to_stale_token(store, "released", item, job)
    if item.kind is ReleaseKind.LOST:
        mark_as_suspect(store, job)
    if item.pending_calls and store.is_version_at_least(STATE_MACHINE_V13):
        store.write_rows("job pending calls", [(canonical(item.pending_calls), job.id)])
    state = _release_job(store, job, item.delay_ms, item.reason, item.kind)
    if item.kind is ReleaseKind.NEVER_STARTED and store.is_version_at_least(STATE_MACHINE_V5):
        store.write_rows("job attempt number", [(job.attempt - 1, job.id)])
    return {"job": item.job, "ok": True, "state": state}


def _release_from_buffer(store: Store, items: Sequence[Release], job_ids: Sequence[int]) -> list[dict[str, Any]]:
    """Return distinct jobs that never started to their queues. They keep their counters and their last error."""
    responses = []
    groups: dict[tuple[str, int], list[Job]] = {}
    jobs = store.find_jobs_by_ids(job_ids)
    for job_id, item in zip(job_ids, items, strict=True):
        job = jobs.get(job_id)
        if job is not None and is_fencing_token_valid(store, job, item.token) and _can_undo_claim(store, job):
            delay_ms = item.delay_ms if store.is_version_at_least(STATE_MACHINE_V5) else 0
            groups.setdefault((item.reason, delay_ms), []).append(job)
            responses.append({"job": item.job, "ok": True, "state": SCHEDULED if delay_ms else READY})
        else:
            responses.append(_release_item(store, job, item))
    for (reason, delay_ms), group in groups.items():
        _undo_claims(store, group, reason, delay_ms)
    store.invalidate_next_timer_cache()
    return responses


def _can_undo_claim(store: Store, job: Job) -> bool:
    """Return whether a job that never started can return to its queue. If not, an ordinary release ends it."""
    if job.cancel_requested_ms is not None or job.is_superseded:
        return False
    if store.is_version_at_least(STATE_MACHINE_V5):
        return not would_miss_deadline(store, job)
    return job.deadline_ms is None and job.unknown_since_ms is None and not job.is_start_recorded


def _undo_claims(store: Store, jobs: Sequence[Job], reason: str, delay_ms: int) -> None:
    after = SCHEDULED if delay_ms else READY
    earlier_attempts = []
    if store.is_version_at_least(STATE_MACHINE_V5):
        # The history copies the attempt number from the row. These events get 0, because they belong to no attempt.
        earlier_attempts = [(job.attempt - 1, job.id) for job in jobs]
        jobs = [job._replace(attempt=0, at_ms=store.now_ms + delay_ms if delay_ms else job.at_ms) for job in jobs]
        store.write_rows("job attempt number", [(0, job.id) for job in jobs])
    numbers = store.record_job_state_transition(jobs, "released", after, error=reason or None)
    rows = [
        (after, job.at_ms, job.failures, job.never_started, job.releases, None, None, None, n, job.id)
        for job, n in zip(jobs, numbers, strict=True)
    ]
    store.write_rows("job ended", rows)
    store.write_rows("job attempt number", earlier_attempts)
    if delay_ms:
        store.add_job_start_timers([(job.at_ms, job.id) for job in jobs])


def _release_job(store: Store, job: Job, delay_ms: int, reason: str, kind: ReleaseKind) -> str:
    task_is_unknown, cancels_itself = kind.is_task_unknown, kind.cancels_job
    unknown_since_ms = job.unknown_since_ms or store.now_ms if task_is_unknown else None
    releases = job.releases + 1
    after = SCHEDULED if delay_ms else READY
    error = reason or None
    if cancels_itself or store.rules.attempt_ends_cancelled(job.cancel_requested_ms, "released"):
        after = CANCELLED
    elif would_miss_deadline(store, job, delay_ms):
        after, error = missed_deadline_outcome(job)
    elif releases >= MAX_RELEASES_BEFORE_JOB_DIES and not task_is_unknown:
        after = DEAD
        error = f"released too often: {releases} times in a row" + (f" ({reason})" if reason else "")
    elif unknown_since_ms is not None and store.now_ms - unknown_since_ms >= store.cluster.unknown_task_for_ms:
        after, error = DEAD, f"no worker knows task {job.task}"
    if task_is_unknown and store.machine_version == STATE_MACHINE_V4:
        queues.refund_job_starts(store, [job])
    counters: dict[str, Any] = {"failures": job.failures, "releases": releases}
    end_attempt(
        store, job, "released", after, delay_ms=delay_ms, error=error, cancels_itself=cancels_itself, **counters
    )
    if unknown_since_ms is not None and after in (READY, SCHEDULED):
        store.write_rows("task unknown since", [(unknown_since_ms, job.id)])
    return after
