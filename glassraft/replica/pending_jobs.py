"""Prediction of the jobs that will be ready once the Submits in a leader's log are applied.

This lets a waiting Take follow a Submit into the log immediately, so that both commit together. A prediction can
be wrong, for example if the Submit is a retry. The Take then finds no job and continues to wait.
"""

import json
from collections import Counter, deque
from collections.abc import Iterable
from functools import cached_property
from typing import Final

from glassraft.jobqueue.machine.jobs.submit import DEFAULT_QUEUE, PLAIN
from glassraft.jobqueue.machine.machine import StateMachine
from glassraft.jobqueue.machine.versions import V3

READY_AT_ONCE: Final = PLAIN - {"at_ms"}
"""The job options that never prevent a job from being ready as soon as it is submitted."""
MOST_BYTES: Final = 64 * 1024
"""Maximum size of a Submit that is parsed to predict its jobs. A larger one is slow in any case."""


class _Submit:
    """A Submit command that is in the log but not yet applied."""

    def __init__(self, index: int, arguments: str) -> None:
        self.index = index
        self._arguments = arguments

    @cached_property
    def jobs(self) -> Counter[str]:
        """The number of immediately ready jobs per queue. It is computed only if a Take is waiting."""
        items = json.loads(self._arguments)["jobs"]
        return Counter(item.get("queue", DEFAULT_QUEUE) for item in items if item.keys() <= READY_AT_ONCE)


class PendingJobs:
    """The jobs of the Submit commands that a leader has appended but not yet applied."""

    def __init__(self, machine: StateMachine) -> None:
        self._machine = machine
        self._submits: deque[_Submit] = deque()

    def submitted(self, arguments: str, index: int) -> None:
        """Record a Submit command that was appended to the log at `index`."""
        self._forget_applied()
        # Before version 3, a Take that found no job still used up its sequence number.
        if len(arguments) <= MOST_BYTES and self._machine.version >= V3:
            self._submits.append(_Submit(index, arguments))

    def count(self, queues: Iterable[str]) -> int:
        """Return the number of pending jobs in these queues, ignoring queues that may be paused or limited."""
        self._forget_applied()
        if not self._submits:
            return 0
        free = [queue for queue in queues if self._machine.is_free(queue)]
        return sum([submit.jobs[queue] for submit in self._submits for queue in free])

    def _forget_applied(self) -> None:
        while self._submits and self._submits[0].index <= self._machine.applied_index:
            self._submits.popleft()

    def forget(self) -> None:
        self._submits.clear()
