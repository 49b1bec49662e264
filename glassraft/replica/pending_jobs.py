"""Jobs that a leader's log brings and that can be taken as soon as it is applied up to there.

So a Take can follow their Submit into the log at once, and both are committed together. What is foreseen may yet not
come, such as the jobs of a Submit that was answered before: then the Take finds nothing, and waits on.
Next: takes.py, the Takes that wait.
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
"""A job with none but these options waits for nothing."""
MOST_BYTES: Final = 64 * 1024
"""Of a Submit that is looked into: a longer one takes its time in any case."""


class _Submit:
    """One in the log that is not applied."""

    def __init__(self, index: int, arguments: str) -> None:
        self.index = index
        self._arguments = arguments

    @cached_property
    def jobs(self) -> Counter[str]:
        """How many of each queue will be ready; looked up only where a Take waits."""
        items = json.loads(self._arguments)["jobs"]
        return Counter(item.get("queue", DEFAULT_QUEUE) for item in items if item.keys() <= READY_AT_ONCE)


class PendingJobs:
    """One leader's."""

    def __init__(self, machine: StateMachine) -> None:
        self._machine = machine
        self._submits: deque[_Submit] = deque()

    def submitted(self, arguments: str, index: int) -> None:
        """A Submit is in the log, at `index`."""
        self._forget_applied()
        # Before the third version a Take in vain used up its number.
        if len(arguments) <= MOST_BYTES and self._machine.version >= V3:
            self._submits.append(_Submit(index, arguments))

    def count(self, queues: Iterable[str]) -> int:
        """How many jobs of these queues are on their way; none of one that may be paused or limited."""
        self._forget_applied()
        if not self._submits:
            return 0
        free = [queue for queue in queues if self._machine.is_free(queue)]
        return sum([submit.jobs[queue] for submit in self._submits for queue in free])

    def _forget_applied(self) -> None:
        while self._submits and self._submits[0].index <= self._machine.applied_index:
            self._submits.popleft()

    def forget(self) -> None:
        """This node leads no longer."""
        self._submits.clear()
