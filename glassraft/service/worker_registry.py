"""The workers of a cluster, in the leader's memory: what they tell of themselves with each Take and Extend.

One that was given a job of a task that it does not know tells its tasks, too. Nothing of it is logged. After a change
of leader the new one knows nobody, and hears from all within seconds; a worker that was quiet says so, and stays
quiet. Next: worker_calls.py, which lists them.
"""

import threading
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.fields import check_name, refuse_unknown, shown
from glassraft.jobqueue.machine.dispatch.matching import Knows
from glassraft.jobqueue.machine.dispatch.wait_reasons import Takers

FORGET_S: Final = 300.0
"""A worker that was not heard of for so long is listed no more."""
MOST: Final = 10_000

SILENT_S: Final = 60.0
"""A worker that asks is heard this often at least, since no Take waits for longer."""
MOST_QUEUES_NAMED: Final = 20
"""Of those that workers look at before another."""
HEARD_FROM_ALL_S: Final = 10.0
"""Whoever leads for so long has heard of all workers."""

_ABOUT: Final[Mapping[str, type]] = {
    "host": str,
    "pid": int,
    "slots": int,
    "running": int,
    "executor": str,
    "quiet": bool,
    "life": str,
}
"""What a worker may tell of itself. `life` is another for each: a new one may have the name of an earlier one."""
_LONGEST: Final = 200

MOST_TASKS: Final = 10_000
"""That one worker may name."""
TASKS_HOLD_S: Final = 1.0
"""What the workers of a queue know all together is worked out so often, at most."""


def check_about(about: Any) -> Mapping[str, Any]:
    """What a worker tells of itself, or a BadArgument."""
    if not isinstance(about, Mapping):
        raise BadArgument(f"about must be an object, not {shown(about)}")
    refuse_unknown(about, _ABOUT, "a worker has no")
    for key, value in about.items():
        if type(value) is not _ABOUT[key] or len(str(value)) > _LONGEST:
            raise BadArgument(f"about.{key} must be of type {_ABOUT[key].__name__}, not {shown(value)}")
    return about


def check_tasks(tasks: Any) -> frozenset[str]:
    """The names of the tasks that a worker knows, or a BadArgument."""
    if not isinstance(tasks, list) or len(tasks) > MOST_TASKS:
        raise BadArgument(f"tasks must be a list of at most {MOST_TASKS:,} names, not {shown(tasks)}")
    return frozenset(check_name(task, "task") for task in tasks)


@dataclass(slots=True)
class _Seen:
    at: float
    queues: Sequence[str]
    about: Mapping[str, Any]
    is_quiet: bool
    lives: Sequence[str]
    """The last ones that had its name."""
    tasks: frozenset[str] | None = None
    """None where it has not said: it may know any."""


def _known_together(workers: Iterable[_Seen]) -> frozenset[str] | None:
    """The tasks that at least one of them knows; None where one has not said."""
    told = {seen.tasks for seen in workers}
    return None if None in told else frozenset().union(*(tasks for tasks in told if tasks))


class WorkersSeen:
    """One node's, in the term in which it leads. Any thread may call; `now` is monotonic seconds."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._term = 0
        self._seen: dict[str, _Seen] = {}
        self._known: dict[str, tuple[float, frozenset[str] | None]] = {}
        """Of each queue that was asked for: until when that holds, and what its workers know."""

    def heard(
        self, term: int, worker: str, now: float, about: Mapping[str, Any], queues: Sequence[str] | None
    ) -> None:
        """A call of a worker came; `queues` where it is a Take."""
        with self._lock:
            self._in_term(term)
            seen = self._seen.get(worker)
            if seen is None:
                if len(self._seen) >= MOST:
                    self._forget(now)
                if len(self._seen) < MOST:
                    lives = (about.get("life", ""),)
                    self._seen[worker] = _Seen(now, queues or (), about, about.get("quiet", False), lives)
                return
            life = about.get("life", "")
            if about and life not in seen.lives:  # else one of several that have a name in common
                seen.lives = (*seen.lives[-3:], life)
                seen.is_quiet = about.get("quiet", False)
                seen.tasks = None
            seen.at = now
            seen.queues = seen.queues if queues is None else queues
            seen.about = about or seen.about

    def tells_tasks(self, term: int, worker: str, tasks: frozenset[str]) -> bool:
        """The worker knows these tasks alone. False where no call of it came yet."""
        with self._lock:
            self._in_term(term)
            seen = self._seen.get(worker)
            if seen is not None:
                alike = (each.tasks for each in self._seen.values() if each.tasks == tasks)
                seen.tasks = next(alike, tasks)  # of a thousand workers with one program, one set is kept
                self._known.clear()
            return seen is not None

    def knows(self, worker: str) -> Knows | None:
        """What the worker has said that it knows, and what others do; None where it has not."""
        seen = self._seen.get(worker)
        return None if seen is None or seen.tasks is None else Knows(seen.tasks, self.known_in)

    def known_in(self, queue: str) -> frozenset[str] | None:
        """The tasks that workers of the queue know; None where one of them has not said."""
        now = time.monotonic()
        with self._lock:
            until, known = self._known.get(queue, (0.0, None))
            if now >= until:
                self._forget(now)
                known = _known_together(each for each in self._seen.values() if queue in each.queues)
                if len(self._known) >= MOST:
                    self._known.clear()
                self._known[queue] = now + TASKS_HOLD_S, known
            return known

    def takers_of(self, term: int, queue: str, now: float, leads_for_s: float) -> Takers:
        """Who takes jobs of this queue, as far as this node knows that has led for so long."""
        with self._lock:
            self._in_term(term)
            self._forget(now)
            ours = [(name, seen) for name, seen in self._seen.items() if queue in seen.queues]
            ours.sort(key=lambda each: (-each[1].at, each[0]))
            asking = [each for each in ours if not each[1].is_quiet and now - each[1].at < SILENT_S]
            return Takers(
                names=[name for name, _ in asking],
                heard_ms=int((now - asking[0][1].at) * 1_000) if asking else 0,
                tasks=_known_together(seen for _, seen in asking),
                quiet=[name for name, seen in ours if seen.is_quiet],
                silent=[name for name, seen in ours if not seen.is_quiet and now - seen.at >= SILENT_S],
                first_from=sorted(
                    {name for _, seen in asking for name in seen.queues[: seen.queues.index(queue)]}
                )[:MOST_QUEUES_NAMED],
                # One that was heard with Extend alone has not said yet what it asks for.
                are_all=leads_for_s >= HEARD_FROM_ALL_S and all(seen.queues for seen in self._seen.values()),
            )

    def ended(self, term: int, worker: str, life: str) -> None:
        """The worker is no more, unless another has its name by now."""
        with self._lock:
            self._in_term(term)
            seen = self._seen.get(worker)
            if seen is not None and seen.about.get("life") == life:
                del self._seen[worker]
                self._known.clear()

    def is_quiet(self, worker: str) -> bool:
        """Whether the worker is to take no more."""
        with self._lock:
            seen = self._seen.get(worker)
            return seen is not None and seen.is_quiet

    def set_quiet(self, term: int, worker: str, is_quiet: bool) -> bool:
        """The worker takes no more from now on, or again. False where there is no such worker."""
        with self._lock:
            self._in_term(term)
            seen = self._seen.get(worker)
            if seen is not None:
                seen.is_quiet = is_quiet
            return seen is not None

    def listed(self, term: int, now: float) -> Sequence[Mapping[str, Any]]:
        """By name: worker, queues, seen_ms (how long ago), quiet, and what it tells of itself."""
        with self._lock:
            self._in_term(term)
            self._forget(now)
            return [
                {
                    **seen.about,
                    "worker": name,
                    "queues": list(seen.queues),
                    "seen_ms": int((now - seen.at) * 1_000),
                    "quiet": seen.is_quiet,
                }
                for name, seen in sorted(self._seen.items())
            ]

    def _in_term(self, term: int) -> None:
        if term != self._term:  # what was known in an earlier term may be long out of date
            self._term = term
            self._seen.clear()
            self._known.clear()

    def _forget(self, now: float) -> None:
        for name in [name for name, seen in self._seen.items() if now - seen.at > FORGET_S]:
            del self._seen[name]
