"""Long polling for jobs: Take requests wait in the leader's memory and enter the log only when a job exists.

The oldest request is served first, and no more are woken than there are ready or pending jobs (pending_jobs.py).
Disconnected workers are skipped, and a worker that has reported its tasks is matched with jobs of those tasks. A
request gets an empty response only after every entry that preceded it is applied, however short its timeout. The
caller supplies the time.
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
"""Seconds to cache a failed search for jobs. It can go stale without a log entry, as when a worker exits."""
MOST_REMEMBERED = 1_000


@dataclass(slots=True)
class _Waiting:
    """A Take request that is waiting for jobs."""

    take: TakeArrived
    known_from: int
    """The last log index when the request arrived. Once it is applied, earlier jobs and responses are visible."""
    may_be_answered: bool
    """True if the request has not yet been checked for a stored response to an earlier attempt."""


class LongPolls:
    """The Take requests that wait on a leader, and the jobs reserved for those that are already proposed."""

    def __init__(self, machine: StateMachine, now_ms: Callable[[], int]) -> None:
        """`now_ms` returns the cluster time."""
        self._machine = machine
        self._now_ms = now_ms
        self._waiting: deque[_Waiting] = deque()
        self.has_news = False
        """True if a Take or Submit arrived after the last `wake`. Waking at once puts both in one batch."""
        self._promised: dict[tuple[tuple[str, ...], bool], int] = {}
        """Number of reserved jobs, keyed by the queues and by whether specific jobs were chosen."""
        self._chosen: set[int] = set()
        self._looks_on = False
        """True if a search on behalf of a waiting request stopped before it had examined all ready jobs."""
        self._foreseen = PendingJobs(machine)
        self._unmatched: dict[tuple[tuple[str, ...], frozenset[str]], tuple[int, float]] = {}
        """Failed searches, keyed by queues and tasks: the applied index at the time, and the expiry time."""

    @property
    def next_deadline(self) -> float:
        """The monotonic time at which `wake` must next be called, unless an entry is applied earlier."""
        if not self._waiting:  # fast path: this runs after every iteration
            return NEVER
        if self._looks_on:
            return 0.0
        applied = self._machine.applied_index
        return min([each.take.until for each in self._waiting if each.known_from <= applied], default=NEVER)

    def add(self, take: TakeArrived, last_index: int) -> None:
        """Add a Take request for the next `wake` to consider.

        `last_index` is the end of the log. If the request is a retry, its first attempt is at or before that index.
        """
        self._waiting.append(_Waiting(take, last_index, bool(take.command.session)))
        self.has_news = True

    def submitted(self, arguments: str, index: int) -> None:
        """Record a Submit appended at `index`, whose jobs may satisfy a waiting request."""
        self._foreseen.submitted(arguments, index)
        self.has_news = True

    def wake(self, now: float) -> list[CommandArrived]:
        """Return the Take commands to propose, oldest first, and resolve expired requests with `NoJobsReady`."""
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
            if knows is not None:  # task matching considers only jobs that are already applied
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
        """Return ready jobs that match a worker's tasks, and whether the search must be continued later.

        A failed search is cached until the next entry is applied, since many workers may have the same tasks.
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
        """Return True if the request is a retry with a stored response.

        One check is enough, because only an entry that preceded the request can have stored the response.
        """
        if not waiting.may_be_answered:
            return False
        waiting.may_be_answered = False
        command = waiting.take.command
        return self._machine.was_answered(command.session, command.number)

    def is_awaited(self, queue: str, task: str) -> bool:
        """Return True if a waiting worker would accept a job with this queue and task."""
        return any(
            queue in each.take.queues
            and ((knows := each.take.knows()) is None or task in knows.tasks)
            and each.take.is_alive()
            for each in self._waiting
        )

    def refuse_all(self, why: str) -> None:
        """Reject all waiting requests and drop all reservations, after a loss of leadership or at shutdown."""
        refused, self._waiting = self._waiting, deque()
        self._promised.clear()
        self._chosen.clear()
        self._foreseen.forget()
        for waiting in refused:
            waiting.take.command.completion.resolve(NotServed(why))

    def _promised_of(self, queues: Sequence[str], kinds: Sequence[bool] = (False, True)) -> int:
        """Return an upper bound on the number of jobs in these queues that proposed Takes have reserved."""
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
        """Put a request back at the front of the line, because the pending jobs that it expected did not appear."""
        self._waiting.appendleft(_Waiting(take, known_from=0, may_be_answered=False))

    def _look_again(self, answered: CommandArrived) -> None:
        """Make any waiting retry of a finished Take check again for the stored response.

        A retry can wait next to its original if the leader did not notice that the original's connection closed.
        """
        for waiting in self._waiting:
            command = waiting.take.command
            if (command.session, command.number) == (answered.session, answered.number):
                waiting.known_from, waiting.may_be_answered = 0, True


class _Promised:
    """The completion of a proposed Take, which releases the Take's job reservation when it is resolved."""

    def __init__(
        self, takes: LongPolls, take: TakeArrived, count: int, chosen: Sequence[int], *, is_sure: bool
    ) -> None:
        """`jobs_were_ready` is False if the reservation relies only on Submits that are not yet applied."""
        self._takes = takes
        self._take = take
        self._count = count
        self._chosen = chosen
        self._is_sure = is_sure

    def resolve(self, result: Result) -> None:
        self._takes._kept(self._take, self._count, self._chosen)
        if not self._is_sure and isinstance(result, Applied) and result.outcome.answer == {"jobs": []}:
            self._takes._wait_on(self._take)
        else:
            self._take.command.completion.resolve(result)
