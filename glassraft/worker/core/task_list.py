"""The list of tasks that a worker sends to the leader after it has claimed a job that it cannot run.

The leader then withholds the jobs of other tasks, unless no worker can run them. The list omits the tasks of pools that
are unusable (readiness.py), so it must be sent again when such a pool recovers.

Withholding has these limits:

- If more than 256 withheld jobs are at the front of a fair queue, the worker alternates only between the partitions of
  the next 1,000 jobs.
- If their processes do not start and no other worker can run them, they occupy free slots for five seconds at a time.
  While the remaining sync processes work through a backlog, async jobs wait their turn.
- If the separate process for suspect async jobs fails twice, they share the ordinary one until it starts.
"""

from glassraft.worker.core.actions import SendKnownTasks, Step
from glassraft.worker.core.backoff import RetryBackoff
from glassraft.worker.core.events import Advised
from glassraft.worker.core.process_pool import ProcessPool
from glassraft.worker.core.readiness import Readiness
from glassraft.worker.core.settings import WorkerSettings


class TaskList:
    """The tasks that the worker can run now, and what the leader may believe about them."""

    def __init__(self, settings: WorkerSettings, step: Step, readiness: Readiness) -> None:
        self._step = step
        self._readiness = readiness
        self._backoff = RetryBackoff(step)
        self._known = frozenset(settings.tasks)
        self._in_flight: set[tuple[str, str]] = set()
        self._last_sent_for = ("", "")
        self._omitted: set[ProcessPool] = set()
        """The pools whose tasks the leader's list may lack."""
        self._restoring: set[ProcessPool] = set()
        """The pools whose tasks a request in flight adds to the list again."""

    def forget(self, task: str) -> None:
        self._known -= {task}

    def send(self, queue: str, task: str) -> None:
        """Send the list, and ask whether other workers of this queue can run this task."""
        if (queue, task) in self._in_flight:
            return
        self._last_sent_for = (queue, task)
        self._in_flight.add((queue, task))
        unusable = self._readiness.list_unusable_pools()
        self._omitted.update(unusable)
        runnable = self._known.difference(*(pool.tasks for pool in unusable))
        self._step.emit(SendKnownTasks(runnable, queue, task))

    def restore_if_due(self) -> None:
        if not self._omitted or self._in_flight:  # An older list must not overtake the new one.
            return
        recovered = self._omitted.difference(self._readiness.list_unusable_pools())
        if recovered and self._backoff.may_send():
            self._restoring = recovered
            self._omitted -= recovered
            self.send(*self._last_sent_for)

    def on_response(self, event: Advised) -> None:
        self._in_flight.remove((event.queue, event.task))
        if event.error is None:
            self._backoff.record_success()
        elif self._restoring:
            self._backoff.record_failure("cannot send the list of tasks", event.error)
            self._omitted |= self._restoring
        if not self._in_flight:
            self._restoring = set()
