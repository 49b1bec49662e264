"""The part of the core that renews job leases. A renewal also records a job's start and reports its progress."""

from collections.abc import Collection, Sequence
from typing import Final

from glassraft.api_types import LeaseRenewal
from glassraft.jobqueue.commands.records import Renewal
from glassraft.worker.core.actions import SendRenewals, Step
from glassraft.worker.core.attempt import Attempt, State
from glassraft.worker.core.backoff import RetryBackoff
from glassraft.worker.core.events import RenewalFailed, Renewed

FIRST_LEASE_RENEWAL_DELAY_S: Final = 1.0
"""Seconds from the start of an attempt to its first job lease renewal, which proves to the queue that it started.

The renewal always precedes the job's timeout, so that an attempt that times out is counted.
"""
CANCELLED_JOB_RENEWAL_INTERVAL_S: Final = 2.0
"""Seconds between lease renewals of a cancelled job, so that it is aborted soon after its lease expires."""
MIN_PROGRESS_REPORT_INTERVAL_S: Final = 2.0
"""Minimum seconds between job lease renewals that only report new progress. Each costs a Raft log entry."""


class Leases:
    """The sender of all due renewals in one request."""

    def __init__(self, step: Step) -> None:
        self._step = step
        self._backoff = RetryBackoff(step)
        self._in_flight: dict[Attempt, Renewal] = {}
        self._sent_at = 0.0

    def send_if_due(self, attempts: Collection[Attempt]) -> None:
        """Renew the leases that are due, and record starts once a task is about to be called.

        Spawning a job process can take seconds. If the worker dies during that time, no attempt is used.
        """
        if self._in_flight or not self._backoff.may_send():
            return
        records_starts = any(each.state is State.READY for each in attempts)
        self._sent_at = self._step.now
        self._in_flight = {
            each: _build_renewal(each)
            for each in attempts
            if each.needs_lease and (self._step.now >= _due_at(each) or (records_starts and each.must_record_start))
        }
        if self._in_flight:
            self._step.emit(SendRenewals(list(self._in_flight.values())))

    def on_response(self, event: Renewed) -> Sequence[tuple[Attempt, LeaseRenewal]]:
        """Record the renewals, and return each attempt with its response."""
        sent, self._in_flight = self._in_flight, {}
        self._backoff.record_success()
        for attempt, renewal in sent.items():
            attempt.renewed_at, attempt.reported_progress = self._sent_at, renewal.progress
        return list(zip(sent, event.responses, strict=True))

    def on_failure(self, event: RenewalFailed) -> None:
        self._in_flight = {}
        self._backoff.record_failure("cannot renew leases", event.error)


def _build_renewal(attempt: Attempt) -> Renewal:
    job = attempt.job
    return Renewal(job["id"], job["token"], attempt.progress, attempt.max_attempts_to_record, attempt.options_to_record)


def _due_at(attempt: Attempt) -> float:
    times = [attempt.renewed_at + attempt.renewal_interval_s]
    if attempt.renewed_at <= attempt.started_at:
        times.append(attempt.started_at + min(FIRST_LEASE_RENEWAL_DELAY_S, attempt.timeout_s / 2))
    if attempt.is_cancelled:
        times.append(attempt.renewed_at + CANCELLED_JOB_RENEWAL_INTERVAL_S)
    if attempt.progress != attempt.reported_progress:
        times.append(attempt.renewed_at + MIN_PROGRESS_REPORT_INTERVAL_S)
    return min(times)
