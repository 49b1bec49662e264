"""The rule that decides whether a node's log names each job, or only counts their changes.

Jobs are named while at most two per second are submitted, and at most two per second succeed. A load that is higher on
average can still have quiet moments. Their lines come from a reserve that recovers by one line per two seconds, so
that they cannot rotate the log away.
"""

import math
from typing import Final

from glassraft.events.job_changes import JobChangeCounts
from glassraft.narration.allowance import SUMMARY_INTERVAL_S, Allowance

NAMED_JOBS_PER_S: Final = 2.0
SHORT_AVERAGE_S: Final = 30.0
LONG_AVERAGE_S: Final = 600.0

CHANGES_PER_JOB: Final = 30
"""The changes of a job that uses all ten default attempts. This limits the lines about jobs that do not succeed."""
MAX_NAMED_PER_EVENT: Final = 300
"""The most changes that are named in one step, because writing their lines delays the Raft loop."""
MAX_LISTED: Final = 4
"""The most operations or removed jobs of one event that are listed individually."""

RESERVE_LINES: Final = 15_000
"""Enough to name two jobs per second for as long as a single burst affects the long average."""
RESERVE_LINES_PER_S: Final = 0.5
_REPLICATION_LINES_PER_STEP: Final = 2


class JobLoad:
    """A node's recent load of jobs. Times are monotonic."""

    def __init__(self) -> None:
        self.busy_until = -math.inf
        """The time until which changes are only counted."""
        self.flooded_until = -math.inf
        """The time until which the node is so busy that it limits the names of dead jobs too."""
        self._high_average_until = -math.inf
        self._submissions = _allow_jobs_for(SHORT_AVERAGE_S)
        self._successes = _allow_jobs_for(SHORT_AVERAGE_S)
        self._changes = _allow_jobs_for(SHORT_AVERAGE_S, CHANGES_PER_JOB)
        self._long_submissions = _allow_jobs_for(LONG_AVERAGE_S)
        self._long_successes = _allow_jobs_for(LONG_AVERAGE_S)
        self._reserve = Allowance(RESERVE_LINES, RESERVE_LINES_PER_S)

    def add(self, counts: JobChangeCounts, now: float) -> None:
        """Record the changes of one step. Removals cost little, so that yesterday's load hides no job of today."""
        submissions = successes = changes = 0
        for (before, after), count in counts.items():
            changes += count if after else min(count, MAX_LISTED)
            if not before:
                submissions += count
            if after == "succeeded":
                successes += count

        has_few_submissions = self._submissions.take(now, submissions)
        has_few_changes = self._changes.take(now, changes)
        if not (has_few_submissions and has_few_changes) or changes > MAX_NAMED_PER_EVENT:
            if now >= self.busy_until:
                self._successes.use_up(now)  # The jobs of a burst get no second allowance when they run.
            self.busy_until = self.flooded_until = now + SUMMARY_INTERVAL_S
        if not self._successes.take(now, successes):
            self.busy_until = now + SUMMARY_INTERVAL_S

        if not self._long_submissions.take(now, submissions):
            self._high_average_until = now + LONG_AVERAGE_S
        if not self._long_successes.take(now, successes):
            self._high_average_until = now + LONG_AVERAGE_S
        is_quiet_moment = self.busy_until <= now < self._high_average_until
        if is_quiet_moment and not self._reserve.take(now, changes + _REPLICATION_LINES_PER_STEP):
            self.busy_until = now + SUMMARY_INTERVAL_S


def _allow_jobs_for(average_s: float, units_per_job: int = 1) -> Allowance:
    per_s = NAMED_JOBS_PER_S * units_per_job
    return Allowance(per_s * average_s, per_s)
