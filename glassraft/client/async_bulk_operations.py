"""Asyncio wrappers for job batches, workflows, and bulk operations on all jobs that match a filter.

They wrap batches.py, bulk_operations.py and workflows.py, and keep the same names.
"""

import asyncio
import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, overload

from glassraft.api_types import BatchDetails, BatchPage, BulkDetails
from glassraft.attempts.current_job_context import free_worker_slot_while_waiting
from glassraft.client import workflows
from glassraft.client.batches import (
    Batch,
    Bulk,
    BulkProgress,
    iter_poll_timeouts_and_pauses,
    make_batch_timeout_error,
    make_bulk_timeout_error,
    parse_bulk_progress,
)
from glassraft.client.busy_backoff import skip_poll_if_busy
from glassraft.client.stalled_waits import StallDetector
from glassraft.client.wait_for_jobs import convert_no_quorum_to_timeout, timeout_to_seconds
from glassraft.tasks.argument_copies import copy_plain_containers
from glassraft.tasks.job_specs import JobSpec
from glassraft.tasks.times import Duration

if TYPE_CHECKING:
    from glassraft.client.async_client import AsyncJob
    from glassraft.client.client import JobQueue
    from glassraft.tasks.registry import Submittable


class AsyncBatch(str):
    """An asyncio handle for a named set of jobs, like `Batch`. Use `async with await queue.batch(name) as batch`."""

    __slots__ = ("_batch", "_queue", "name")
    _queue: "AsyncBulkOperationsMixin"
    _batch: Batch
    name: str

    @classmethod
    def of(cls, queue: "AsyncBulkOperationsMixin", batch: Batch) -> "AsyncBatch":
        """Wrap the synchronous handle `batch` so that it can be used through an asyncio client. Not a coroutine."""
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
    async def submit[**P, R](
        self, task: "Submittable[P, R]", /, *args: P.args, **kwargs: P.kwargs
    ) -> "AsyncJob[R]": ...
    @overload
    async def submit(
        self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> "AsyncJob[Any]": ...
    async def submit(self, task: Any, /, *args: Any, **kwargs: Any) -> "AsyncJob[Any]":
        """Submit one job to the batch and return the job. See `Batch.submit`."""
        args, kwargs = copy_plain_containers((args, kwargs))
        return self._queue.job(await self._queue._send(lambda: self._batch.submit(task, *args, **kwargs)))

    async def submit_many(self, jobs: Iterable[JobSpec]) -> "list[AsyncJob[Any]]":
        """Submit several jobs to the batch and return them in order. See `Batch.submit_many`."""
        jobs = copy_plain_containers(jobs)
        return _to_async_jobs(self._queue, await self._queue._send(lambda: self._batch.submit_many(jobs)))

    async def close(self) -> dict[str, int]:
        """Close the batch to new jobs, so that it can finish, and return its job counts. See `Batch.close`."""
        return await self._queue._send(self._batch.close)

    async def refresh(self, timeout: float = math.inf) -> BatchDetails:
        """Fetch the batch's current details, including its job counts. See `Batch.refresh`."""
        return await self._queue._send(lambda: self._batch.refresh(timeout))

    @property
    async def counts(self) -> dict[str, int]:
        """The number of the batch's jobs in each state, like `Batch.counts`. Use `await batch.counts`."""
        return await self._queue._send(lambda: self._batch.counts)

    async def wait(self, timeout: Duration | None = None) -> dict[str, int]:
        """Wait until the batch is closed and all its jobs have finished; return its job counts. See `Batch.wait`."""
        timeout = timeout_to_seconds(timeout)
        stall_detector = StallDetector(self._queue.sync, timeout)
        must_free_slot = timeout != 0
        with convert_no_quorum_to_timeout(f"batch {self.name} has finished", timeout), ExitStack() as stack:
            for call_timeout_s, pause_s in iter_poll_timeouts_and_pauses(timeout):
                with skip_poll_if_busy(is_last=not pause_s):
                    status = await self._queue.call(partial(self._batch.refresh, call_timeout_s))
                    if status["is_finished"]:
                        return status["counts"]
                if must_free_slot:  # An inline queue runs jobs here, which must not block the event loop.
                    await self._queue.call(lambda: stack.enter_context(free_worker_slot_while_waiting()))
                    must_free_slot = False
                else:
                    await self._queue.call(lambda: stall_detector.check([self]))
                    await asyncio.sleep(pause_s)  # Sleeping on a pool thread would block other calls.
        raise make_batch_timeout_error(self, timeout)


class AsyncBulk(str):
    """An asyncio handle for an operation that cancels, retries or purges all matching jobs, like `Bulk`."""

    __slots__ = ("_bulk", "_queue")
    _queue: "AsyncBulkOperationsMixin"
    _bulk: Bulk

    @classmethod
    def of(cls, queue: "AsyncBulkOperationsMixin", bulk: Bulk) -> "AsyncBulk":
        """Wrap the synchronous handle `bulk` so that it can be used through an asyncio client. Not a coroutine."""
        handle = cls(bulk)
        handle._queue, handle._bulk = queue, bulk
        return handle

    @property
    def id(self) -> str:
        """The bulk operation's ID as a plain string."""
        return str(self)

    async def refresh(self, timeout: float = math.inf) -> BulkDetails:
        """Fetch the bulk operation's current details, including its filter and progress. See `Bulk.refresh`."""
        return await self._queue._send(lambda: self._bulk.refresh(timeout))

    @property
    async def progress(self) -> BulkProgress:
        """The bulk operation's current progress, like `Bulk.progress`. Use `await bulk.progress`."""
        return await self._queue._send(lambda: self._bulk.progress)

    async def wait(self, timeout: Duration | None = None) -> BulkProgress:
        """Wait for the bulk operation to finish and return its final progress. See `Bulk.wait`."""
        timeout = timeout_to_seconds(timeout)
        with convert_no_quorum_to_timeout(f"bulk operation {self} has finished", timeout):
            for call_timeout_s, pause_s in iter_poll_timeouts_and_pauses(timeout):
                with skip_poll_if_busy(is_last=not pause_s):
                    status = await self._queue.call(partial(self._bulk.refresh, call_timeout_s))
                    if status["is_done"]:
                        return parse_bulk_progress(status)
                await asyncio.sleep(pause_s)
        raise make_bulk_timeout_error(self, timeout)


class AsyncGroup(NamedTuple):
    """The jobs submitted by `AsyncJobQueue.group` or `map`, like `Group` and `Mapped`. Only `map` sets `batch`."""

    jobs: "Sequence[AsyncJob[Any]]"
    then: "AsyncJob[Any] | None"
    batch: AsyncBatch | None = None


class AsyncBulkOperationsMixin(ABC):
    """The methods of `AsyncJobQueue` for bulk operations, batches and workflows."""

    sync: "JobQueue"

    @abstractmethod
    async def call[R](self, call: Callable[[], R]) -> R:
        """Run a blocking function in the client's thread pool and return its result."""

    @abstractmethod
    async def _send[R](self, request: Callable[[], R], /) -> R:
        """Run an ordinary request like `call`, but count an outage during its wait for a thread towards its timeout."""

    @abstractmethod
    def job(self, id: str) -> "AsyncJob[Any]":
        """Return an `AsyncJob` handle for a job ID."""

    async def cancel_where(self, **wanted: Any) -> AsyncBulk:
        """Start cancelling all existing jobs that match a filter. See `JobQueue.cancel_where`."""
        return AsyncBulk.of(self, await self._send(lambda: self.sync.cancel_where(**wanted)))

    async def retry_where(self, *, attempts: int = 0, dependents: bool = True, **wanted: Any) -> AsyncBulk:
        """Start retrying all dead and cancelled jobs that match a filter. See `JobQueue.retry_where`."""
        return AsyncBulk.of(
            self, await self._send(lambda: self.sync.retry_where(attempts=attempts, dependents=dependents, **wanted))
        )

    async def purge_where(self, **wanted: Any) -> AsyncBulk:
        """Start deleting all finished jobs that match a filter. See `JobQueue.purge_where`."""
        return AsyncBulk.of(self, await self._send(lambda: self.sync.purge_where(**wanted)))

    def bulk(self, id: str) -> AsyncBulk:
        """Return a handle for the bulk operation with this ID. Not a coroutine. See `JobQueue.bulk`."""
        return AsyncBulk.of(self, self.sync.bulk(id))

    async def get_bulk(self, bulk: str) -> BulkDetails:
        """Return a bulk operation's filter and progress, like `JobQueue.get_bulk` but without `timeout`."""
        return await self._send(lambda: self.sync.get_bulk(bulk))

    async def batch(self, name: str = "") -> AsyncBatch:
        """Open a new batch of jobs, or return the open batch that has the given name. See `JobQueue.batch`."""
        return AsyncBatch.of(self, await self._send(lambda: self.sync.batch(name)))

    async def close_batch(self, name: str) -> dict[str, int]:
        """Close a batch to new jobs, so that it can finish, and return its job counts. See `JobQueue.close_batch`."""
        return await self._send(lambda: self.sync.close_batch(name))

    async def get_batch(self, name: str, *, stale: bool = False) -> BatchDetails:
        """Return a job batch's status and job counts, like `JobQueue.get_batch` but without `timeout`."""
        return await self._send(lambda: self.sync.get_batch(name, stale=stale))

    async def list_batches(self, after: str = "", *, stale: bool = False) -> BatchPage:
        """Return one page of up to 1,000 job batches, newest first. See `JobQueue.list_batches`."""
        return await self._send(lambda: self.sync.list_batches(after, stale=stale))

    async def chain(self, *jobs: JobSpec) -> "Sequence[AsyncJob[Any]]":
        """Submit jobs to this queue that run one after another. See `glassraft.chain`."""
        jobs = copy_plain_containers(jobs)
        return _to_async_jobs(self, await self._send(lambda: workflows.chain(*jobs, queue=self.sync)))

    async def group(self, *jobs: JobSpec, then: JobSpec | None = None) -> AsyncGroup:
        """Submit jobs that run in parallel, and optionally one that runs after them. See `glassraft.group`."""
        jobs, then = copy_plain_containers((jobs, then))
        submitted = await self._send(lambda: workflows.group(*jobs, then=then, queue=self.sync))
        return AsyncGroup(
            _to_async_jobs(self, submitted.jobs), None if submitted.then is None else self.job(submitted.then)
        )

    async def map[R](
        self, task: "Submittable[Any, R]", items: Iterable[Any], *, then: JobSpec | None = None, name: str = ""
    ) -> AsyncGroup:
        """Submit one job per item in a batch, and optionally one that runs after them. See `glassraft.map`."""
        items, then = copy_plain_containers((items, then))
        submitted = await self._send(lambda: workflows.map(task, items, then=then, name=name, queue=self.sync))
        last = None if submitted.then is None else self.job(submitted.then)
        return AsyncGroup(_to_async_jobs(self, submitted.jobs), last, AsyncBatch.of(self, submitted.batch))

    async def on_success(self, jobs: str | Iterable[str], then: JobSpec) -> "AsyncJob[Any]":
        """Submit a job that runs after existing jobs or batches have succeeded. See `glassraft.on_success`."""
        jobs, then = copy_plain_containers((jobs, then))
        return self.job(await self._send(lambda: workflows.on_success(jobs, then, queue=self.sync)))


def _to_async_jobs(queue: "AsyncBulkOperationsMixin", jobs: Iterable[str]) -> "list[AsyncJob[Any]]":
    return [queue.job(job) for job in jobs]
