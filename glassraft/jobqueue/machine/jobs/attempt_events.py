"""The events about single attempts that a node logs: expired leases, rejected fencing tokens and sample payments.

They only read the tables, so they affect neither the replicated state nor a response. events/records.py describes
their fields.
"""

from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.payment_notes import parse_payment_note
from glassraft.jobqueue.states import STATE_OF_NONEXISTENT_JOB, SUCCEEDED

MAX_EVENTS_PER_TYPE: Final = 20
"""The most events of one type that a log entry causes. The last of them counts the others."""

ATTEMPT_HISTORY_SQL: Final = "SELECT event, worker FROM history WHERE job = ? AND token = ? ORDER BY n"
RUNNING_ATTEMPT_SQL: Final = "SELECT worker, note FROM jobs WHERE id = ? AND token = ? AND state = 'running'"


def record_expiry(store: Store, job: Job, state: str) -> None:
    """Record that the lease of `job` has expired, and that it is now in `state`."""
    _add_event(store, "lease_expired", job.id, job.worker, job.token, state=state)


def record_rejection(store: Store, op: str, job_id: int, job: Job | None, token: int) -> None:
    """Record that an item of the command `op` has an invalid fencing token.

    A healthy worker's renewal can arrive just after its own report. That is not fencing, so it is not recorded.
    """
    if job is None:
        _add_event(
            store,
            "rejected",
            job_id,
            "",
            token,
            op=op,
            current_token=0,
            current_worker="",
            state=STATE_OF_NONEXISTENT_JOB,
        )
        return
    history = dict(store.read(ATTEMPT_HISTORY_SQL, (job_id, token)))
    has_reported = (job.state, job.token) == (SUCCEEDED, token) or "failed" in history or "released" in history
    if op == "Extend" and has_reported:
        return
    worker = job.worker if token == job.token else next(iter(history.values()), "")
    current = {"current_token": job.token, "current_worker": job.worker or "", "state": job.state}
    _add_event(store, "rejected", job_id, worker, token, op=op, **current)


def record_payment(store: Store, job_id: int, token: int, note: str) -> None:
    """Record a running attempt's progress note if it is its first about a payment. Call this before storing it."""
    payment = parse_payment_note(note)
    if payment is None or (attempt := store.read(RUNNING_ATTEMPT_SQL, (job_id, token)).fetchone()) is None:
        return
    worker, stored_note = attempt
    is_repeated_item = any(fields["job"] == ids.format_job_id(job_id) for fields in _list_events(store, "payment"))
    if not is_repeated_item and parse_payment_note(stored_note or "") is None:
        _add_event(store, "payment", job_id, worker, token, count=payment.payments, skipped=payment.skipped)


def _add_event(store: Store, name: str, job_id: int, worker: str | None, token: int, **fields: object) -> None:
    earlier = _list_events(store, name)
    if len(earlier) == MAX_EVENTS_PER_TYPE:
        earlier[-1]["others"] = earlier[-1].get("others", 0) + 1
        return
    attempt = {"index": store.index, "job": ids.format_job_id(job_id), "worker": worker or "", "token": token}
    store.events.append((name, attempt | fields))


def _list_events(store: Store, name: str) -> list[dict[str, Any]]:
    return [fields for each, fields in store.events if each == name]
