"""The part of the core that decides when a worker in burst mode stops.

A job of this worker can make others ready, so an empty response proves nothing unless the worker had finished and
reported all its jobs when it sent the claim. Such a worker often runs unattended, so it also stops, with an error,
instead of waiting for a cluster or a job process that keeps failing.
"""

import math
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.worker.core import events
from glassraft.worker.core.actions import Step
from glassraft.worker.core.claims import Claims
from glassraft.worker.core.settings import LEASE_S
from glassraft.worker.core.slots import Slots

REPORT_PATIENCE_S: Final = LEASE_S
"""Seconds for which a burst retries its last reports. After a lease has expired, its job may run again anyway."""


class Burst:
    """The rule that ends a burst, and the error with which it ended, if any."""

    def __init__(self, step: Step, claims: Claims, slots: Slots) -> None:
        self._step = step
        self._claims = claims
        self._slots = slots
        self._readiness = slots.readiness
        self._reports_failing_since = math.inf
        self.error: GlassraftError | None = None

    def is_over(self, event: events.Event) -> bool:
        """Return whether the worker should stop, now that the core has handled `event`."""
        if isinstance(event, events.Reported):
            self._reports_failing_since = math.inf
        if isinstance(event, events.ReportFailed):
            return self._gives_up_reporting(event.error)
        if not self._claims.is_worker_idle():
            return False
        if isinstance(event, events.ClaimFailed):
            self.error = event.error
            return True
        found_no_job = isinstance(event, events.Claimed) and not event.jobs and self._claims.was_idle_at_claim
        impaired = self._readiness.list_impaired_pools()
        if found_no_job or not self._readiness.limit_free_slots(1):
            for pool in impaired:
                if pool.keeps_failing:
                    self.error = GlassraftError(f"the worker cannot start {pool.kind.value}: {pool.failure}")
                    return True
        return found_no_job and not impaired  # The leader withholds the jobs of an impaired pool.

    def _gives_up_reporting(self, error: GlassraftError) -> bool:
        now = self._step.now
        self._reports_failing_since = min(self._reports_failing_since, now)
        if self._slots.has_live_jobs() or now < self._reports_failing_since + REPORT_PATIENCE_S:
            return False
        self.error = error
        return True
