"""The part of the core that returns the jobs of tasks that this worker does not know."""

from typing import Final

from glassraft.jobqueue.commands.records import ReleaseKind
from glassraft.worker.core.actions import WARNING, Step
from glassraft.worker.core.attempt import Attempt
from glassraft.worker.core.events import Advised
from glassraft.worker.core.outbox import Outbox
from glassraft.worker.core.outcome_reports import OutcomeReport, build_release_report
from glassraft.worker.core.task_list import TaskList

MAX_REQUEUE_DELAY_S: Final = 300.0
MAX_IMMEDIATE_REQUEUES: Final = 100
"""Maximum consecutive times that a job whose task is unknown here is returned, undelayed, for other workers to claim.

This is far below the number of releases that the queue treats as an error.
"""


class UnknownTasks:
    """The jobs whose release waits for the leader to report whether other workers know their task."""

    def __init__(self, step: Step, outbox: Outbox, task_list: TaskList) -> None:
        self._step = step
        self._outbox = outbox
        self._task_list = task_list
        self.pending: dict[tuple[str, str], dict[Attempt, str]] = {}
        """The attempts and the reasons for their release, by queue and task."""

    def add(self, attempt: Attempt, reason: str) -> None:
        queue, task = attempt.job["queue"], attempt.job["task"]
        self._task_list.forget(task)  # A task can be registered here and yet be missing in a job process.
        self._task_list.send(queue, task)
        self.pending.setdefault((queue, task), {})[attempt] = reason

    def on_response(self, event: Advised) -> None:
        for attempt, reason in self.pending.pop((event.queue, event.task), {}).items():
            self._outbox.add(self._build_report(attempt, reason + event.hint, event))

    def _build_report(self, attempt: Attempt, reason: str, event: Advised) -> OutcomeReport:
        """Build the release of a job. If this worker could get the job again, its delay doubles each time."""
        releases, delay_s = attempt.job.get("releases", 0), 0.0
        if event.advice.get("others") and releases < MAX_IMMEDIATE_REQUEUES:
            return build_release_report(attempt, reason, f"was released for other workers: {reason}")
        if event.advice.get("at_once"):
            self._step.log_job(WARNING, attempt, "is waiting for a worker that knows its task: %s", reason)
        else:
            delay_s = min(2.0 ** min(releases, 20), MAX_REQUEUE_DELAY_S)
            self._step.log_job(WARNING, attempt, "was released with a delay of %g s: %s", delay_s, reason)
        return build_release_report(attempt, reason, "", delay_s=delay_s, kind=ReleaseKind.UNKNOWN_TASK)
