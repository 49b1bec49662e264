"""The user's side of batches and of operations on many jobs: what JobQueue.batch and JobQueue.retry_where return.

    with queue.batch("invoices 2026-11") as batch:
        for customer in customers:
            batch.submit(invoice, customer)
    report = queue.submit_many([total.options(after=[batch]).spec("2026-11")])

Each is its id, a text, as a job is. Next: workflows.py, what is built on them.
"""

import math
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple, ParamSpec, TypeVar, overload

from glassraft.client.waiting import LAST_LOOK_S, as_seconds, or_not_known
from glassraft.errors import NotFinished
from glassraft.tasks.job import Job
from glassraft.tasks.job_specs import Duration, JobSpec, as_mapping, instant_ms, spec_of

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue
    from glassraft.tasks.registry import Submittable

P = ParamSpec("P")
R = TypeVar("R")
T = TypeVar("T")

FIRST_POLL_S: Final = 0.02
LONGEST_POLL_S: Final = 1.0


class Batch(str):
    """A named set of jobs, open until it is closed. Jobs may come after it: after=[batch].

    As a context it is closed at the end; where the block raises it stays open, so that nobody takes a part
    for the whole.
    """

    __slots__ = ("_queue", "name")
    _queue: "JobQueue"
    name: str

    @classmethod
    def of(cls, queue: "JobQueue", id: str, name: str) -> "Batch":
        """The batch of this id and name."""
        batch = cls(id)
        batch._queue = queue
        batch.name = name
        return batch

    @property
    def id(self) -> str:
        """As a job's."""
        return str(self)

    def __enter__(self) -> "Batch":
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None:
            self.close()

    @overload
    def submit(self, task: "Submittable[P, R]", /, *args: P.args, **kwargs: P.kwargs) -> Job[R]: ...
    @overload
    def submit(
        self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> Job[Any]: ...
    def submit(self, task: Any, /, *args: Any, **kwargs: Any) -> Job[Any]:
        """Submit one job into it, as JobQueue.submit does. Fault batch_closed where it is closed."""
        return self.submit_many([spec_of(task, args, kwargs)])[0]

    def submit_many(self, jobs: Iterable[JobSpec]) -> list[Job[Any]]:
        """Submit jobs into it, as JobQueue.submit_many does."""
        return self._queue.submit_many({**as_mapping(job), "batch": self.name} for job in jobs)

    def close(self) -> dict[str, int]:
        """No further job comes into it: now it can be over. Returns its counts by state."""
        return self._queue.close_batch(self.name)

    def refresh(self, timeout: float = math.inf) -> dict[str, Any]:
        """All about it now, as JobQueue.get_batch tells it."""
        return self._queue.get_batch(self.name, timeout=timeout)

    @property
    def counts(self) -> dict[str, int]:
        """How many of its jobs are in which state now."""
        counts: dict[str, int] = self.refresh()["counts"]
        return counts

    def wait(self, timeout: Duration | None = None) -> dict[str, int]:
        """Wait until it is closed and all its jobs have finished; returns its counts. Raises NotFinished."""
        timeout = as_seconds(timeout)
        with or_not_known(f"batch {self.name} is over", timeout):
            for found in polled(self.refresh, timeout):
                if found["is_finished"]:
                    counts: dict[str, int] = found["counts"]
                    return counts
        raise not_over(self, timeout)


class BulkProgress(NamedTuple):
    """How far an operation on many jobs has come: the part of the ids that it has looked at, and what it did."""

    is_done: bool
    fraction: float
    changed: int
    """Jobs that were cancelled (or told to stop), retried or purged."""
    refused: int
    """Jobs of the filter with which that could not be done, such as one that an unfinished job comes after."""


class Bulk(str):
    """An operation on all jobs of a filter. The nodes go on with it also when nobody waits."""

    __slots__ = ("_queue",)
    _queue: "JobQueue"

    @classmethod
    def of(cls, queue: "JobQueue", id: str) -> "Bulk":
        """The operation of this id."""
        bulk = cls(id)
        bulk._queue = queue
        return bulk

    @property
    def id(self) -> str:
        """By which JobQueue.get_bulk knows it for a day after it is done."""
        return str(self)

    def refresh(self, timeout: float = math.inf) -> dict[str, Any]:
        """All about it now, as JobQueue.get_bulk tells it."""
        return self._queue.get_bulk(self, timeout=timeout)

    @property
    def progress(self) -> BulkProgress:
        """How far it is now."""
        return progress_of(self.refresh())

    def wait(self, timeout: Duration | None = None) -> BulkProgress:
        """Wait until it is done. Raises NotFinished after `timeout` seconds."""
        timeout = as_seconds(timeout)
        with or_not_known(f"the operation {self} is done", timeout):
            for found in polled(self.refresh, timeout):
                if found["is_done"]:
                    return progress_of(found)
        raise not_done(self, timeout)


def progress_of(found: Mapping[str, Any]) -> BulkProgress:
    """What GetBulk answers, as users see it."""
    return BulkProgress(found["is_done"], found["done"] / 1_000, found["changed"], found["refused"])


def filter_as_wire(wanted: Mapping[str, Any]) -> dict[str, Any]:
    """A filter as the nodes take it: `before` and `since`, moments, become milliseconds since the epoch."""
    wire = {name: value for name, value in wanted.items() if value is not None}
    for name in ("before", "since"):
        if name in wire:
            wire[f"{name}_ms"] = instant_ms(wire.pop(name))
    return wire


def not_over(batch: str, timeout: float | None) -> NotFinished:
    """A batch is waited for no longer."""
    return NotFinished(f"batch {batch} is not over within {timeout:g} s; it goes on")


def not_done(bulk: str, timeout: float | None) -> NotFinished:
    """An operation is waited for no longer."""
    return NotFinished(f"the operation {bulk} is not done within {timeout:g} s; it goes on")


def polled(ask: Callable[[float], T], timeout: float | None) -> Iterator[T]:
    """What `ask` answers, again and again, less and less often, until the time is over."""
    for patience_s, pause_s in looks(timeout):
        yield ask(patience_s)
        time.sleep(pause_s)


def looks(timeout: float | None) -> Iterator[tuple[float, float]]:
    """How many seconds each look may take, and how many to sleep after it: more and more, and 0 after the last one."""
    deadline = math.inf if timeout is None else time.monotonic() + timeout
    pause_s = FIRST_POLL_S
    while (left_s := deadline - time.monotonic()) > 0:
        yield max(left_s, LAST_LOOK_S), min(pause_s, left_s)
        pause_s = min(LONGEST_POLL_S, 2 * pause_s)
    yield LAST_LOOK_S, 0.0
