"""The reports with which a worker whose processes do not start stays in the leader's list, and explains itself there.

Such a worker may send no claim for hours. It repeats the report, because a new leader knows nothing of earlier ones.
"""

import math
from typing import Final

from glassraft.worker.core.actions import SendProblem, Step
from glassraft.worker.core.events import ProblemSent
from glassraft.worker.core.readiness import Readiness

REPORT_INTERVAL_S: Final = 5.0
"""Seconds between reports. The leader forgets a problem that has not been repeated for three times as long."""


class ProblemReports:
    """The last report, and the time of the next."""

    def __init__(self, step: Step, readiness: Readiness) -> None:
        self._step = step
        self._readiness = readiness
        self._last_problem = ""
        self._repeat_at = math.inf
        self._is_in_flight = False

    def send_if_due(self) -> None:
        if self._is_in_flight:
            return
        problem = self._readiness.describe_problem()
        if problem != self._last_problem or self._step.has_reached(self._repeat_at):
            self._last_problem = problem
            self._is_in_flight = True
            self._step.emit(SendProblem(problem))

    def on_response(self, event: ProblemSent) -> None:
        self._is_in_flight = False
        self._repeat_at = self._step.now + REPORT_INTERVAL_S if self._last_problem else math.inf
