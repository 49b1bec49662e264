"""The rule that keeps suspect jobs apart, so that a job that kills its worker does not hit the same neighbours again.

The jobs that were lost with a process or a worker are all suspect, because any of them may have been the cause. A
worker runs one of them at a time. That would be too slow for the long jobs of a host that has failed, so a job that
has run for a while admits the next one, unless either of them is on its last attempt.
"""

import time
from typing import Final

from glassraft.worker.job_attempt_tracking import Attempt, ClaimedAttempts
from glassraft.worker.prefetch_policy import MAX_BUFFER_WAIT_S

SEPARATION_S: Final = 10.0
"""Seconds for which a suspect job runs before another may start, if both have attempts to spare."""
MIN_POSTPONEMENT_S: Final = 0.25


class SuspectJobs:
    """The suspect jobs that a worker has started and not yet reported. Only the thread that claims jobs uses it."""

    def __init__(self, claimed_attempts: ClaimedAttempts) -> None:
        self._claimed_attempts = claimed_attempts
        self._admitted: list[Attempt] = []

    def admit_or_postpone(self, attempt: Attempt) -> float:
        """Wait briefly for a suspect job's turn. Return 0 if it may start, or else the seconds to postpone it by."""
        now = time.monotonic()
        self._admitted = [each for each in self._admitted if each in self._claimed_attempts]
        others = [each for each in self._admitted if must_run_apart(attempt, each, now)]
        running_s = max((now - each.started_at for each in others if not each.is_finished), default=0.0)
        wait_s = 0.0 if running_s > MAX_BUFFER_WAIT_S else MAX_BUFFER_WAIT_S
        if not self._claimed_attempts.wait_until_reported(others, attempt.claimed_at + wait_s):
            return min(max(MIN_POSTPONEMENT_S, running_s / 2), SEPARATION_S)
        self._admitted.append(attempt)
        return 0.0


def must_run_apart(new: Attempt, running: Attempt, now: float) -> bool:
    """Return whether a running suspect job keeps another from starting."""
    if running.is_waiting_for_jobs():  # It may be waiting for the new job.
        return False
    return new.is_final_attempt or running.is_final_attempt or now - running.started_at < SEPARATION_S
