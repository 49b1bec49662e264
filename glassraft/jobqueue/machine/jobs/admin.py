"""Administrative commands on jobs given by ID: Cancel, Retry, Purge and Update.

Each job gets its own response: {"jobs": [{"job", "ok": true, "state", ...} or {"job", "ok": false, "why",
"message", "state"}, ...]}.
"""

from collections.abc import Callable
from functools import partial
from typing import Any, TypeAlias

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.jobs import unique_keys
from glassraft.jobqueue.machine.jobs.attempts import CANCELLED_BY_HAND, ask_to_stop, end_unstarted
from glassraft.jobqueue.machine.jobs.retry import key_holder, retry_job
from glassraft.jobqueue.machine.jobs.submit import no_room
from glassraft.jobqueue.machine.jobs.update import Changes, change
from glassraft.jobqueue.machine.rejections import refused_item
from glassraft.jobqueue.machine.retention import id_ranges
from glassraft.jobqueue.machine.retention.delete import Finished, remove
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.workflows.dependencies import count_removed, is_needed, must_wait
from glassraft.jobqueue.states import (
    CANCELLED,
    FINISHED,
    NOWHERE,
    READY,
    RUNNING,
    SCHEDULED,
    SUCCEEDED,
    WAITING,
)

Act: TypeAlias = Callable[[str, Job], dict[str, Any]]
"""A function that acts on one job, given its ID string and its row, and returns the job's response."""


def cancel(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Cancel the listed jobs: immediately if they are not running, or else by asking their workers to stop.

    Each job's response has its state. For a running job, that is "running", with "cancel_requested" set.
    """
    return _each(store, arguments["jobs"], canceller(store))


def canceller(store: Store) -> Act:

    def cancel_one(text: str, job: Job) -> dict[str, Any]:
        if job.state == RUNNING:
            ask_to_stop(store, job)
            return {"job": text, "ok": True, "state": RUNNING, "cancel_requested": True}
        if job.state in FINISHED and job.state != CANCELLED:
            return _wrong_state(text, job, "so it can no longer be cancelled")
        if job.state != CANCELLED:
            end_unstarted(store, job, "cancelled", CANCELLED, CANCELLED_BY_HAND)
        return {"job": text, "ok": True, "state": CANCELLED}

    return cancel_one


def retry(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Retry the listed dead or cancelled jobs. Each job's response has its new state.

    A job gets `attempts` attempts, or as many as it was submitted with. Attempt numbers and fencing tokens keep
    increasing, the backoff restarts, and a deadline that has passed is dropped. With `dependents` (the default),
    jobs that were cancelled because of a retried job run again after it.
    """
    attempts: int | None = arguments.get("attempts")
    dependents: bool = arguments.get("dependents", True)
    return _each(store, arguments["jobs"], retrier(store, attempts, dependents=dependents))


def retrier(store: Store, attempts: int | None, *, dependents: bool) -> Act:

    def retry_one(text: str, job: Job) -> dict[str, Any]:
        if job.state not in FINISHED or job.state == SUCCEEDED:
            return _wrong_state(text, job, "and only a dead or cancelled job can be tried again")
        holder = key_holder(store, job)
        if holder is not None:
            return _key_held(text, job, job.queue, holder)
        full = no_room(store, [job.queue])
        if full is not None:
            return refused_item(text, job, full.code_name, full.message)
        if must_wait(store):
            return _busy(text, job)
        return {"job": text, "ok": True, "state": retry_job(store, job, attempts, dependents=dependents)}

    return retry_one


def purge(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Delete the listed finished jobs with their results and histories. Each job's response has the state "".

    A job that did not succeed releases its unique key, so that its work can be submitted again.
    """
    return _each(store, arguments["jobs"], purger(store))


def purger(store: Store) -> Act:

    def purge_one(text: str, job: Job) -> dict[str, Any]:
        if job.state not in FINISHED:
            return _wrong_state(text, job, "and only a finished job can be purged: cancel it first")
        if not store.rules.may_be_removed(is_needed=is_needed(store, job)):
            return _wrong_state(text, job, "but a job that comes after it is not finished")
        if must_wait(store):
            return _busy(text, job)
        count_removed(store, job)
        id_ranges.single_out(store, [job.id])
        remove(store, [Finished.alone(job)], "purged")
        return {"job": text, "ok": True, "state": NOWHERE}

    return purge_one


def update(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Apply Update, which changes waiting, scheduled or ready jobs. Each job's response has its new state."""

    def update_one(item: dict[str, Any], text: str, job: Job) -> dict[str, Any]:
        if job.state not in (WAITING, SCHEDULED, READY):
            return _wrong_state(text, job, "so it can no longer be changed")
        queue = item.get("queue", job.queue)
        if queue != job.queue:
            full = no_room(store, [queue])
            if full is not None:
                return refused_item(text, job, full.code_name, full.message)
            held = None if job.key is None else unique_keys.holder(store, queue, job.key)
            if held is not None:
                return _key_held(text, job, queue, held.job)
        changes = Changes(
            item.get("args"),
            item.get("kwargs"),
            item.get("priority"),
            item.get("at_ms"),
            item.get("delay_ms"),
            queue,
        )
        return {"job": text, "ok": True, "state": change(store, job, changes)}

    return {"jobs": [_one(store, item["job"], partial(update_one, item)) for item in arguments["items"]]}


def _each(store: Store, texts: list[str], act: Act) -> dict[str, Any]:
    return {"jobs": [_one(store, text, act) for text in texts]}


def _one(store: Store, text: str, act: Act) -> dict[str, Any]:
    job = store.job(ids.from_text(text))
    if job is None:
        return refused_item(text, None, "not_found", f"there is no job {text}")
    return act(text, job)


def _key_held(text: str, job: Job, queue: str, holder: int) -> dict[str, Any]:
    message = f"the key {job.key!r} of job {text} is held in queue {queue!r} by job {ids.to_text(holder)}"
    return refused_item(text, job, "key_held", message)


def _busy(text: str, job: Job) -> dict[str, Any]:
    return refused_item(
        text, job, "busy", "the jobs before it in this command come after too many: ask again"
    )


def _wrong_state(text: str, job: Job, because: str) -> dict[str, Any]:
    return refused_item(text, job, "wrong_state", f"job {text} is {job.state}, {because}")
