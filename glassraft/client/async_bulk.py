"""Asyncio versions of batches, bulk operations and workflows.

They wrap batches.py, bulk.py and workflows.py, and keep the same names.
"""

import asyncio
import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, ParamSpec, TypeVar, overload

from glassraft.api_types import BatchDetails, BatchPage, BulkDetails
from glassraft.client import workflows
from glassraft.client.batches import (
    Batch,
    Bulk,
    BulkProgress,
    batch_timeout_error,
    bulk_timeout_error,
    parse_bulk_progress,
    poll_schedule,
)
from glassraft.client.waiting import no_quorum_as_timeout, timeout_to_seconds
from glassraft.tasks.job_specs import Duration, JobSpec

if TYPE_CHECKING:
    from glassraft.client.async_client import AsyncJob
    from glassraft.client.client import JobQueue
    from glassraft.tasks.registry import Submittable

P = ParamSpec("P")
R = TypeVar("R")


class AsyncBatch(str):
    """Async version of `Batch`. Use it as `async with await queue.batch("invoices") as batch`."""

    __slots__ = ("_batch", "_queue", "name")
    _queue: "AsyncBulkMixin"
    _batch: Batch
    name: str

    @classmethod
    def of(cls, queue: "AsyncBulkMixin", batch: Batch) -> "AsyncBatch":
        """Async counterpart of `Batch.of`: wrap the synchronous `batch` for use through `queue`. Not a coroutine."""
        handle = cls(batch)
        handle._queue, handle._batch, handle.name = queue, batch, batch.name
        return handle

    @property
    def id(self) -> str:
        """The batch's ID as a plain string."""
        return str(self)

    async def __aenter__(self) -> "AsyncBatch":
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None:
            await self.close()

    @overload
    async def submit(self, task: "Submittable[P, R]", /, *args: P.args, **kwargs: P.kwargs) -> "AsyncJob[R]": ...
    @overload
    async def submit(
        self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> "AsyncJob[Any]": ...
    async def submit(self, task: Any, /, *args: Any, **kwargs: Any) -> "AsyncJob[Any]":
        """Async version of `Batch.submit`."""
        return self._queue.job(await self._queue.call(lambda: self._batch.submit(task, *args, **kwargs)))

    async def submit_many(self, jobs: Iterable[JobSpec]) -> "list[AsyncJob[Any]]":
        """Async version of `Batch.submit_many`."""
        return _to_async_jobs(self._queue, await self._queue.call(lambda: self._batch.submit_many(jobs)))

    async def close(self) -> dict[str, int]:
        """Async version of `Batch.close`."""
        return await self._queue.call(self._batch.close)

    async def refresh(self, timeout: float = math.inf) -> BatchDetails:
        """Async version of `Batch.refresh`."""
        return await self._queue.call(lambda: self._batch.refresh(timeout))

    @property
    async def counts(self) -> dict[str, int]:
        """Async version of `Batch.counts`. Use it as `await batch.counts`."""
        return await self._queue.call(lambda: self._batch.counts)

    async def wait(self, timeout: Duration | None = None) -> dict[str, int]:
        """Async version of `Batch.wait`."""
        timeout = timeout_to_seconds(timeout)
        with no_quorum_as_timeout(f"batch {self.name} is over", timeout):
            for call_timeout_s, pause_s in poll_schedule(timeout):
                status = await self.refresh(call_timeout_s)
                if status["is_finished"]:
                    return status["counts"]
                await asyncio.sleep(pause_s)  # Sleeping on a pool thread would block other calls.
        raise batch_timeout_error(self, timeout)


class AsyncBulk(str):
    """Async version of `Bulk`."""

    __slots__ = ("_bulk", "_queue")
    _queue: "AsyncBulkMixin"
    _bulk: Bulk

    @classmethod
    def of(cls, queue: "AsyncBulkMixin", bulk: Bulk) -> "AsyncBulk":
        """Async counterpart of `Bulk.of`: wrap the synchronous `bulk` for use through `queue`. Not a coroutine."""
        handle = cls(bulk)
        handle._queue, handle._bulk = queue, bulk
        return handle

    @property
    def id(self) -> str:
        """The bulk operation's ID as a plain string."""
        return str(self)

    async def refresh(self, timeout: float = math.inf) -> BulkDetails:
        """Async version of `Bulk.refresh`."""
        return await self._queue.call(lambda: self._bulk.refresh(timeout))

    @property
    async def progress(self) -> BulkProgress:
        """Async version of `Bulk.progress`. Use it as `await bulk.progress`."""
        return await self._queue.call(lambda: self._bulk.progress)

    async def wait(self, timeout: Duration | None = None) -> BulkProgress:
        """Async version of `Bulk.wait`."""
        timeout = timeout_to_seconds(timeout)
        with no_quorum_as_timeout(f"the operation {self} is done", timeout):
            for call_timeout_s, pause_s in poll_schedule(timeout):
                status = await self.refresh(call_timeout_s)
                if status["is_done"]:
                    return parse_bulk_progress(status)
                await asyncio.sleep(pause_s)
        raise bulk_timeout_error(self, timeout)


class AsyncGroup(NamedTuple):
    """Async version of `Group` and `Mapped`. `batch` is set by `AsyncJobQueue.map` and is None for a group."""

    jobs: "Sequence[AsyncJob[Any]]"
    then: "AsyncJob[Any] | None"
    batch: AsyncBatch | None = None


class AsyncBulkMixin(ABC):
    """The methods of `AsyncJobQueue` for bulk operations, batches and workflows."""

    sync: "JobQueue"

    @abstractmethod
    async def call(self, call: Callable[[], R]) -> R:
        """Run a blocking function in the client's thread pool and return its result."""

    @abstractmethod
    def job(self, id: str) -> "AsyncJob[Any]":
        """Return an `AsyncJob` handle for a job ID."""

    async def cancel_where(self, **wanted: Any) -> AsyncBulk:
        """Async version of `JobQueue.cancel_where`."""
        return AsyncBulk.of(self, await self.call(lambda: self.sync.cancel_where(**wanted)))

    async def retry_where(self, *, attempts: int = 0, dependents: bool = True, **wanted: Any) -> AsyncBulk:
        """Async version of `JobQueue.retry_where`."""
        return AsyncBulk.of(
            self, await self.call(lambda: self.sync.retry_where(attempts=attempts, dependents=dependents, **wanted))
        )

    async def purge_where(self, **wanted: Any) -> AsyncBulk:
        """Async version of `JobQueue.purge_where`."""
        return AsyncBulk.of(self, await self.call(lambda: self.sync.purge_where(**wanted)))

    def bulk(self, id: str) -> AsyncBulk:
        """Return an `AsyncBulk` handle, like `JobQueue.bulk`. Not a coroutine."""
        return AsyncBulk.of(self, self.sync.bulk(id))

    async def get_bulk(self, bulk: str) -> BulkDetails:
        """Async version of `JobQueue.get_bulk`, without the `timeout` parameter."""
        return await self.call(lambda: self.sync.get_bulk(bulk))

    async def batch(self, name: str = "") -> AsyncBatch:
        """Async version of `JobQueue.batch`."""
        return AsyncBatch.of(self, await self.call(lambda: self.sync.batch(name)))

    async def close_batch(self, name: str) -> dict[str, int]:
        """Async version of `JobQueue.close_batch`."""
        return await self.call(lambda: self.sync.close_batch(name))

    async def get_batch(self, name: str, *, stale: bool = False) -> BatchDetails:
        """Async version of `JobQueue.get_batch`, without the `timeout` parameter."""
        return await self.call(lambda: self.sync.get_batch(name, stale=stale))

    async def list_batches(self, after: str = "", *, stale: bool = False) -> BatchPage:
        """Async version of `JobQueue.list_batches`."""
        return await self.call(lambda: self.sync.list_batches(after, stale=stale))

    async def chain(self, *jobs: JobSpec) -> "Sequence[AsyncJob[Any]]":
        """Async version of `glassraft.chain` that submits to this queue."""
        return _to_async_jobs(self, await self.call(lambda: workflows.chain(*jobs, queue=self.sync)))

    async def group(self, *jobs: JobSpec, then: JobSpec | None = None) -> AsyncGroup:
        """Async version of `glassraft.group` that submits to this queue."""
        submitted = await self.call(lambda: workflows.group(*jobs, then=then, queue=self.sync))
        return AsyncGroup(
            _to_async_jobs(self, submitted.jobs), None if submitted.then is None else self.job(submitted.then)
        )

    async def map(
        self, task: "Submittable[Any, R]", items: Iterable[Any], *, then: JobSpec | None = None, name: str = ""
    ) -> AsyncGroup:
        """Async version of `glassraft.map` that submits to this queue and returns an `AsyncGroup`."""
        submitted = await self.call(lambda: workflows.map(task, items, then=then, name=name, queue=self.sync))
        last = None if submitted.then is None else self.job(submitted.then)
        return AsyncGroup(_to_async_jobs(self, submitted.jobs), last, AsyncBatch.of(self, submitted.batch))

    async def on_success(self, jobs: str | Iterable[str], then: JobSpec) -> "AsyncJob[Any]":
        """Async version of `glassraft.on_success` that submits to this queue."""
        return self.job(await self.call(lambda: workflows.on_success(jobs, then, queue=self.sync)))


def _to_async_jobs(queue: "AsyncBulkMixin", jobs: Iterable[str]) -> "list[AsyncJob[Any]]":
    return [queue.job(job) for job in jobs]
