"""Workers that wait for jobs, in the leader's memory: nothing is logged until there is a job.

The oldest waiter is served first, no more are woken than there are jobs or will be (foreseen.py), and one whose
connection is gone is not served. One that has said what tasks it knows gets jobs of these. Nobody is told that
there is nothing before all is applied that was in the log when he asked, however short his wait.
Pure: time comes in from outside.
"""

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from glassraft.jobqueue.commands.commands import with_chosen
from glassraft.jobqueue.machine.dispatch.matching import Knows
from glassraft.jobqueue.machine.machine import StateMachine
from glassraft.jobqueue.machine.versions import V3
from glassraft.replica.inputs import Applied, CommandArrived, NothingReady, NotServed, Result, TakeArrived
from glassraft.replica.pending_jobs import PendingJobs

NEVER = float("inf")

LOOK_AGAIN_S = 1.0
"""What workers know changes without an entry, too: one of them is gone, say."""
MOST_REMEMBERED = 1_000


@dataclass(slots=True)
class _Waiting:
    """A Take that waits."""

    take: TakeArrived
    known_from: int
    """Once this entry is applied, the queue is known as it was when the Take came, and what it answered before."""
    may_be_answered: bool
    """Whether an earlier answer is still to be looked for."""


class LongPolls:
    """The waiting workers of one leader, and how many jobs those already woken will take."""

    def __init__(self, machine: StateMachine, now_ms: Callable[[], int]) -> None:
        """`now_ms`: cluster time."""
        self._machine = machine
        self._now_ms = now_ms
        self._waiting: deque[_Waiting] = deque()
        self.has_news = False
        """Whether a Take or a Submit has come since wake(): what it leads to goes into the log with it."""
        self._promised: dict[tuple[tuple[str, ...], bool], int] = {}
        """By queues, and whether they are chosen: jobs that the worker knows, or else any."""
        self._chosen: set[int] = set()
        self._looks_on = False
        """Whether there are ready jobs that nobody has looked at yet, for one who waits."""
        self._foreseen = PendingJobs(machine)
        self._unmatched: dict[tuple[tuple[str, ...], frozenset[str]], tuple[int, float]] = {}
        """For whom there was nothing, of which queues: the entry applied last, and until when nobody looks again."""

    @property
    def next_deadline(self) -> float:
        """When wake() tells somebody that there was nothing, if no entry is applied before (monotonic seconds)."""
        if not self._waiting:  # asked after every turn
            return NEVER
        if self._looks_on:
            return 0.0
        applied = self._machine.applied_index
        return min([each.take.until for each in self._waiting if each.known_from <= applied], default=NEVER)

    def add(self, take: TakeArrived, last_index: int) -> None:
        """Queue up; wake() serves it at once if there is a job. `last_index` is where the log ends.

        It may be a retry: the first one's answer, if it has any, comes of an entry up to there.
        """
        self._waiting.append(_Waiting(take, last_index, bool(take.command.session)))
        self.has_news = True

    def submitted(self, arguments: str, index: int) -> None:
        """A Submit is in the log, at `index`: its jobs may be for somebody who waits."""
        self._foreseen.submitted(arguments, index)
        self.has_news = True

    def wake(self, now: float) -> list[CommandArrived]:
        """The Takes to propose now, oldest first. Those whose time is up are told that there was nothing."""
        self.has_news = False
        if not self._waiting:
            return []
        self._looks_on = False
        woken = []
        still_waiting: deque[_Waiting] = deque()
        for waiting in self._waiting:
            take = waiting.take
            is_known = waiting.known_from <= self._machine.applied_index
            if is_known and self._has_answer(waiting):
                woken.append(take.command)
                continue
            ready = self._machine.ready_count(take.queues) - self._promised_of(take.queues)
            available = ready + self._foreseen.count(take.queues)
            chosen: Sequence[int] = ()
            goes_on = False
            knows = take.knows() if available > 0 and self._machine.version >= V3 else None
            if knows is not None:  # of what is there already
                if ready > 0:
                    chosen, goes_on = self._choose(take, knows, min(take.count, ready), now)
                available = len(chosen)
            if available <= 0 and (now < take.until or not is_known or goes_on):
                still_waiting.append(waiting)
            elif available > 0 and take.is_alive():
                woken.append(self._promise(take, min(take.count, available), chosen, is_sure=ready > 0))
            else:
                take.command.completion.resolve(NothingReady())
        self._waiting = still_waiting
        return woken

    def _choose(self, take: TakeArrived, knows: Knows, count: int, now: float) -> tuple[Sequence[int], bool]:
        """The ready jobs for a worker that knows some tasks, and whether there are more to look at.

        Many may wait that know the same: one look serves all, until something happens.
        """
        asked = take.queues, knows.tasks
        index, until = self._unmatched.get(asked, (0, 0.0))
        if index == self._machine.applied_index and now < until:
            return (), False
        matching = self._machine.matching
        others = self._promised_of(take.queues, kinds=(False,))
        found = matching.find(take.queues, count, knows, self._chosen, others, self._now_ms())
        if not found and not matching.goes_on:
            if len(self._unmatched) >= MOST_REMEMBERED:
                self._unmatched.clear()
            self._unmatched[asked] = self._machine.applied_index, now + LOOK_AGAIN_S
        goes_on = matching.goes_on and not found
        self._looks_on |= goes_on
        return found, goes_on

    def _has_answer(self, waiting: _Waiting) -> bool:
        """Whether the command was answered before; looked for once, since only an earlier entry can have done it."""
        if not waiting.may_be_answered:
            return False
        waiting.may_be_answered = False
        command = waiting.take.command
        return self._machine.was_answered(command.session, command.number)

    def is_awaited(self, queue: str, task: str) -> bool:
        """Whether somebody waits now who would get a job of this queue and task."""
        return any(
            queue in each.take.queues
            and ((knows := each.take.knows()) is None or task in knows.tasks)
            and each.take.is_alive()
            for each in self._waiting
        )

    def refuse_all(self, why: str) -> None:
        """This node does not lead any longer, or stops."""
        refused, self._waiting = self._waiting, deque()
        self._promised.clear()
        self._chosen.clear()
        self._foreseen.forget()
        for waiting in refused:
            waiting.take.command.completion.resolve(NotServed(why))

    def _promised_of(self, queues: Sequence[str], kinds: Sequence[bool] = (False, True)) -> int:
        """What is promised to Takes that read one of these queues; never too little."""
        wanted = set(queues)
        return sum(
            count
            for (others, kind), count in self._promised.items()
            if kind in kinds and wanted.intersection(others)
        )

    def _promise(
        self, take: TakeArrived, count: int, chosen: Sequence[int], *, is_sure: bool
    ) -> CommandArrived:
        where = take.queues, bool(chosen)
        self._promised[where] = self._promised.get(where, 0) + count
        self._chosen.update(chosen)
        command = take.command
        return CommandArrived(
            command.op,
            with_chosen(command.arguments, chosen) if chosen else command.arguments,
            _Promised(self, take, count, chosen, is_sure=is_sure),
            command.session,
            command.number,
            command.low,
        )

    def _kept(self, take: TakeArrived, count: int, chosen: Sequence[int]) -> None:
        self._chosen.difference_update(chosen)
        where = take.queues, bool(chosen)
        left = self._promised.get(where, 0) - count
        if left > 0:
            self._promised[where] = left
        else:
            self._promised.pop(where, None)
        if take.command.session:
            self._look_again(take.command)

    def _wait_on(self, take: TakeArrived) -> None:
        """The jobs that were foreseen did not come."""
        self._waiting.appendleft(_Waiting(take, known_from=0, may_be_answered=False))

    def _look_again(self, answered: CommandArrived) -> None:
        """A retry that waits beside the first, whose client is gone unnoticed, has its answer now."""
        for waiting in self._waiting:
            command = waiting.take.command
            if (command.session, command.number) == (answered.session, answered.number):
                waiting.known_from, waiting.may_be_answered = 0, True


class _Promised:
    """A woken Take's ticket: once it is settled, what was promised to it is promised no more."""

    def __init__(
        self, takes: LongPolls, take: TakeArrived, count: int, chosen: Sequence[int], *, is_sure: bool
    ) -> None:
        """`is_sure`: there was a job already."""
        self._takes = takes
        self._take = take
        self._count = count
        self._chosen = chosen
        self._is_sure = is_sure

    def resolve(self, result: Result) -> None:
        """Once, from within the turn."""
        self._takes._kept(self._take, self._count, self._chosen)
        if not self._is_sure and isinstance(result, Applied) and result.outcome.answer == {"jobs": []}:
            self._takes._wait_on(self._take)
        else:
            self._take.command.completion.resolve(result)
