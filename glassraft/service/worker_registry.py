"""The leader's in-memory record of the workers, built from their Take and Extend calls.

A worker also reports its tasks after it receives a job that it cannot run. Nothing here is replicated. A new
leader starts with no workers and learns of them all within seconds, including which of them are quiet (paused).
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
"""Seconds without contact after which a worker is removed from the registry."""
MOST: Final = 10_000

SILENT_S: Final = 60.0
"""Seconds without contact after which a worker counts as silent. No Take request waits longer than this."""
MOST_QUEUES_NAMED: Final = 20
"""Maximum number of higher-priority queues to name when explaining why a job is waiting."""
HEARD_FROM_ALL_S: Final = 10.0
"""Seconds after which a new leader assumes that every worker has contacted it."""

_ABOUT: Final[Mapping[str, type]] = {
    "host": str,
    "pid": int,
    "slots": int,
    "running": int,
    "executor": str,
    "quiet": bool,
    "life": str,
}
"""The fields with which a worker may describe itself. `life` distinguishes incarnations that share a name."""
_LONGEST: Final = 200

MOST_TASKS: Final = 10_000
"""Maximum number of task names that one worker may report."""
TASKS_HOLD_S: Final = 1.0
"""Seconds for which the combined set of tasks that a queue's workers can run is cached."""


def check_about(about: Any) -> Mapping[str, Any]:
    """Validate and return a worker's description of itself, or raise `BadArgument`."""
    if not isinstance(about, Mapping):
        raise BadArgument(f"about must be an object, not {shown(about)}")
    refuse_unknown(about, _ABOUT, "a worker has no")
    for key, value in about.items():
        if type(value) is not _ABOUT[key] or len(str(value)) > _LONGEST:
            raise BadArgument(f"about.{key} must be of type {_ABOUT[key].__name__}, not {shown(value)}")
    return about


def check_tasks(tasks: Any) -> frozenset[str]:
    """Validate a worker's list of task names and return it as a set, or raise `BadArgument`."""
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
    """The IDs of the most recent incarnations that used this worker's name."""
    tasks: frozenset[str] | None = None
    """The tasks that the worker can run, or None if it has not reported them and may run any."""


def _known_together(workers: Iterable[_Seen]) -> frozenset[str] | None:
    """Return the tasks that at least one of the workers can run, or None if any has not reported its tasks."""
    told = {seen.tasks for seen in workers}
    return None if None in told else frozenset().union(*(tasks for tasks in told if tasks))


class WorkersSeen:
    """The workers that have contacted the leader in its current term. Thread-safe; times are monotonic seconds."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._term = 0
        self._seen: dict[str, _Seen] = {}
        self._known: dict[str, tuple[float, frozenset[str] | None]] = {}
        """Per queue, the expiry time of the cache entry and the tasks that the queue's workers can run."""

    def heard(
        self, term: int, worker: str, now: float, about: Mapping[str, Any], queues: Sequence[str] | None
    ) -> None:
        """Record a call from a worker. `queues` is given for a Take and is None for an Extend."""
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
            if about and life not in seen.lives:  # a restart, not one of several that share a name
                seen.lives = (*seen.lives[-3:], life)
                seen.is_quiet = about.get("quiet", False)
                seen.tasks = None
            seen.at = now
            seen.queues = seen.queues if queues is None else queues
            seen.about = about or seen.about

    def tells_tasks(self, term: int, worker: str, tasks: frozenset[str]) -> bool:
        """Record all tasks that a worker can run. Return False if the worker is not registered."""
        with self._lock:
            self._in_term(term)
            seen = self._seen.get(worker)
            if seen is not None:
                alike = (each.tasks for each in self._seen.values() if each.tasks == tasks)
                seen.tasks = next(alike, tasks)  # workers with the same tasks share one set, to save memory
                self._known.clear()
            return seen is not None

    def knows(self, worker: str) -> Knows | None:
        """Return a worker's tasks and a lookup for those of other workers, or None if it has not reported any."""
        seen = self._seen.get(worker)
        return None if seen is None or seen.tasks is None else Knows(seen.tasks, self.known_in)

    def known_in(self, queue: str) -> frozenset[str] | None:
        """Return the tasks that a queue's workers can run, or None if any worker has not reported its tasks."""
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
        """Return a summary of the workers that serve a queue, for explaining why a job is waiting."""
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
                # The queues of a worker that has only called Extend are not known yet.
                are_all=leads_for_s >= HEARD_FROM_ALL_S and all(seen.queues for seen in self._seen.values()),
            )

    def ended(self, term: int, worker: str, life: str) -> None:
        """Remove a worker that has exited, unless another incarnation has taken its name."""
        with self._lock:
            self._in_term(term)
            seen = self._seen.get(worker)
            if seen is not None and seen.about.get("life") == life:
                del self._seen[worker]
                self._known.clear()

    def is_quiet(self, worker: str) -> bool:
        """Return True if the worker is paused and must not be given new jobs."""
        with self._lock:
            seen = self._seen.get(worker)
            return seen is not None and seen.is_quiet

    def set_quiet(self, term: int, worker: str, is_quiet: bool) -> bool:
        """Pause or resume giving jobs to a worker. Return False if the worker is not registered."""
        with self._lock:
            self._in_term(term)
            seen = self._seen.get(worker)
            if seen is not None:
                seen.is_quiet = is_quiet
            return seen is not None

    def listed(self, term: int, now: float) -> Sequence[Mapping[str, Any]]:
        """Return the workers sorted by name, each with its description, queues, quiet flag and `seen_ms` age."""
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
        if term != self._term:  # records from an earlier term may be long out of date
            self._term = term
            self._seen.clear()
            self._known.clear()

    def _forget(self, now: float) -> None:
        for name in [name for name, seen in self._seen.items() if now - seen.at > FORGET_S]:
            del self._seen[name]
