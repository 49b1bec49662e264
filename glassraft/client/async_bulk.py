"""The asyncio twins of client_many.py, client_batches.py and workflows.py: the same names, to be awaited.

async with await queue.batch("invoices") as batch:
    await batch.submit(invoice, customer)
"""

import asyncio
import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, ParamSpec, TypeVar, overload

from glassraft.client import workflows
from glassraft.client.batches import Batch, Bulk, BulkProgress, looks, not_done, not_over, progress_of
from glassraft.client.waiting import as_seconds, or_not_known
from glassraft.tasks.job_specs import Duration, JobSpec

if TYPE_CHECKING:
    from glassraft.client.async_client import AsyncJob
    from glassraft.client.client import JobQueue
    from glassraft.tasks.registry import Submittable

P = ParamSpec("P")
R = TypeVar("R")


class AsyncBatch(str):
    """A batch, as client_batches.Batch: its id, which jobs can come after."""

    __slots__ = ("_batch", "_queue", "name")
    _queue: "AsyncManyJobs"
    _batch: Batch
    name: str

    @classmethod
    def of(cls, queue: "AsyncManyJobs", batch: Batch) -> "AsyncBatch":
        """The twin of a batch."""
        made = cls(batch)
        made._queue, made._batch, made.name = queue, batch, batch.name
        return made

    @property
    def id(self) -> str:
        """As a job's."""
        return str(self)

    async def __aenter__(self) -> "AsyncBatch":
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None:
            await self.close()

    @overload
    async def submit(
        self, task: "Submittable[P, R]", /, *args: P.args, **kwargs: P.kwargs
    ) -> "AsyncJob[R]": ...
    @overload
    async def submit(
        self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> "AsyncJob[Any]": ...
    async def submit(self, task: Any, /, *args: Any, **kwargs: Any) -> "AsyncJob[Any]":
        """Submit one job into it."""
        return self._queue.job(await self._queue.call(lambda: self._batch.submit(task, *args, **kwargs)))

    async def submit_many(self, jobs: Iterable[JobSpec]) -> "list[AsyncJob[Any]]":
        """Submit jobs into it."""
        return _twins(self._queue, await self._queue.call(lambda: self._batch.submit_many(jobs)))

    async def close(self) -> dict[str, int]:
        """No further job comes into it."""
        return await self._queue.call(self._batch.close)

    async def refresh(self, timeout: float = math.inf) -> dict[str, Any]:
        """All about it now."""
        return await self._queue.call(lambda: self._batch.refresh(timeout))

    @property
    async def counts(self) -> dict[str, int]:
        """How many of its jobs are in which state now."""
        return await self._queue.call(lambda: self._batch.counts)

    async def wait(self, timeout: Duration | None = None) -> dict[str, int]:
        """Wait until it is closed and all its jobs have finished; returns its counts. Raises NotFinished."""
        timeout = as_seconds(timeout)
        with or_not_known(f"batch {self.name} is over", timeout):
            for patience_s, pause_s in looks(timeout):
                found = await self.refresh(patience_s)
                if found["is_finished"]:
                    counts: dict[str, int] = found["counts"]
                    return counts
                await asyncio.sleep(pause_s)  # not on a thread: there, waits would keep others from calling
        raise not_over(self, timeout)


class AsyncBulk(str):
    """An operation on many jobs, as client_batches.Bulk."""

    __slots__ = ("_bulk", "_queue")
    _queue: "AsyncManyJobs"
    _bulk: Bulk

    @classmethod
    def of(cls, queue: "AsyncManyJobs", bulk: Bulk) -> "AsyncBulk":
        """The twin of an operation."""
        made = cls(bulk)
        made._queue, made._bulk = queue, bulk
        return made

    @property
    def id(self) -> str:
        """As a job's."""
        return str(self)

    async def refresh(self, timeout: float = math.inf) -> dict[str, Any]:
        """All about it now."""
        return await self._queue.call(lambda: self._bulk.refresh(timeout))

    @property
    async def progress(self) -> BulkProgress:
        """How far it is now."""
        return await self._queue.call(lambda: self._bulk.progress)

    async def wait(self, timeout: Duration | None = None) -> BulkProgress:
        """Wait until it is done. Raises NotFinished."""
        timeout = as_seconds(timeout)
        with or_not_known(f"the operation {self} is done", timeout):
            for patience_s, pause_s in looks(timeout):
                found = await self.refresh(patience_s)
                if found["is_done"]:
                    return progress_of(found)
                await asyncio.sleep(pause_s)
        raise not_done(self, timeout)


class AsyncGroup(NamedTuple):
    """As workflows.Group, and with the batch as workflows.Mapped; None where there is none."""

    jobs: "Sequence[AsyncJob[Any]]"
    then: "AsyncJob[Any] | None"
    batch: AsyncBatch | None = None


class AsyncManyJobs(ABC):
    """A part of AsyncJobQueue, which has the first three."""

    sync: "JobQueue"

    @abstractmethod
    async def call(self, call: Callable[[], R]) -> R:
        """What `call` returns, on one of the queue's threads."""

    @abstractmethod
    def job(self, id: str) -> "AsyncJob[Any]":
        """The job of this id."""

    async def cancel_where(self, **wanted: Any) -> AsyncBulk:
        """Cancel all jobs that a filter means."""
        return AsyncBulk.of(self, await self.call(lambda: self.sync.cancel_where(**wanted)))

    async def retry_where(self, *, attempts: int = 0, dependents: bool = True, **wanted: Any) -> AsyncBulk:
        """Run all dead and cancelled jobs again that a filter means."""
        return AsyncBulk.of(
            self,
            await self.call(
                lambda: self.sync.retry_where(attempts=attempts, dependents=dependents, **wanted)
            ),
        )

    async def purge_where(self, **wanted: Any) -> AsyncBulk:
        """Remove all finished jobs that a filter means."""
        return AsyncBulk.of(self, await self.call(lambda: self.sync.purge_where(**wanted)))

    def bulk(self, id: str) -> AsyncBulk:
        """The operation of this id."""
        return AsyncBulk.of(self, self.sync.bulk(id))

    async def get_bulk(self, bulk: str) -> dict[str, Any]:
        """How far such an operation has come."""
        return await self.call(lambda: self.sync.get_bulk(bulk))

    async def batch(self, name: str = "") -> AsyncBatch:
        """Open a batch, or go on with the open one of this name."""
        return AsyncBatch.of(self, await self.call(lambda: self.sync.batch(name)))

    async def close_batch(self, name: str) -> dict[str, int]:
        """Close a batch."""
        return await self.call(lambda: self.sync.close_batch(name))

    async def get_batch(self, name: str, *, stale: bool = False) -> dict[str, Any]:
        """A batch, with its counts."""
        return await self.call(lambda: self.sync.get_batch(name, stale=stale))

    async def list_batches(self, after: str = "", *, stale: bool = False) -> dict[str, Any]:
        """A page of batches."""
        return await self.call(lambda: self.sync.list_batches(after, stale=stale))

    async def chain(self, *jobs: JobSpec) -> "Sequence[AsyncJob[Any]]":
        """As workflows.chain."""
        return _twins(self, await self.call(lambda: workflows.chain(*jobs, queue=self.sync)))

    async def group(self, *jobs: JobSpec, then: JobSpec | None = None) -> AsyncGroup:
        """As workflows.group."""
        made = await self.call(lambda: workflows.group(*jobs, then=then, queue=self.sync))
        return AsyncGroup(_twins(self, made.jobs), None if made.then is None else self.job(made.then))

    async def map(
        self,
        task: "Submittable[Any, R]",
        items: Iterable[Any],
        *,
        then: JobSpec | None = None,
        name: str = "",
    ) -> AsyncGroup:
        """As workflows.map."""
        made = await self.call(lambda: workflows.map(task, items, then=then, name=name, queue=self.sync))
        last = None if made.then is None else self.job(made.then)
        return AsyncGroup(_twins(self, made.jobs), last, AsyncBatch.of(self, made.batch))

    async def on_success(self, jobs: str | Iterable[str], then: JobSpec) -> "AsyncJob[Any]":
        """As workflows.on_success. on_failure needs no queue."""
        return self.job(await self.call(lambda: workflows.on_success(jobs, then, queue=self.sync)))


def _twins(queue: "AsyncManyJobs", jobs: Iterable[str]) -> "list[AsyncJob[Any]]":
    return [queue.job(job) for job in jobs]
