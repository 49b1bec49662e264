"""The asyncio twin of client.py: the same names, to be awaited.

    async with AsyncJobQueue("config.json") as queue:
        job = await queue.submit(primes, 1, 100)
        print(await job.result())

Its calls are JobQueue's, on threads of their own: so there is one client, with one way to find the leader and
to try again. A wait is cut into short calls, so that one that is cancelled leaves no thread behind for long.
"""

import asyncio
import os
from collections.abc import AsyncIterator, Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from typing import TYPE_CHECKING, Any, Final, Generic, ParamSpec, TypeVar, overload

from glassraft.client.addresses import Nodes
from glassraft.client.async_bulk import AsyncManyJobs
from glassraft.client.async_managers import AsyncSchedules, AsyncWorkers
from glassraft.client.client import JobQueue
from glassraft.client.transport import Transport
from glassraft.client.waiting import as_seconds, finished_since, or_not_known, value_of
from glassraft.embedded.clock import Clock
from glassraft.errors import NotFinished
from glassraft.explanation import Answer
from glassraft.jobqueue import ids
from glassraft.rpc.faults import Fault
from glassraft.tasks.job import JobId, Progress, progress_of
from glassraft.tasks.job_specs import Duration, JobSpec

if TYPE_CHECKING:
    from glassraft.jobqueue.backup_file import Backup
    from glassraft.tasks.registry import Submittable

P = ParamSpec("P")
R = TypeVar("R")
R_co = TypeVar("R_co", covariant=True)

THREADS: Final = 32
"""So many calls are under way at a time, and as many that wait for jobs; further ones wait for a thread."""

POLL_S: Final = 1.0
SHORTEST_POLL_S: Final = 0.05
"""A call that waits is answered after this, so that others get its thread: the sooner, the more there are."""


class AsyncJob(JobId, Generic[R_co]):
    """One job, as jobqueue.tasks.job.Job: its id, which can be asked. `await job.state` is a call, too."""

    __slots__ = ("_queue",)
    _queue: "AsyncJobQueue"

    @classmethod
    def of(cls, queue: "AsyncJobQueue", id: str) -> "AsyncJob[R_co]":
        """The job of this id. Nobody is asked whether there is one."""
        job: AsyncJob[R_co] = cls(id)
        job._queue = queue
        job.how = id.how if isinstance(id, JobId) else ""
        return job

    @property
    async def state(self) -> str:
        """The job's state now."""
        return str((await self.refresh())["state"])

    @property
    async def progress(self) -> Progress | None:
        """What it told of its progress last."""
        return progress_of(await self.refresh())

    async def refresh(self) -> dict[str, Any]:
        """All about it now."""
        return await self._queue.get(self)

    async def wait(self, timeout: Duration | None = None) -> bool:
        """Wait until it is finished, or for `timeout` seconds. Returns whether it is finished."""
        return bool(await self._queue.wait([self], timeout))

    async def result(self, timeout: Duration | None = None) -> R_co:
        """What it returned. Raises JobFailed, or NotFinished after `timeout` seconds."""
        value: R_co = await self._queue.result(self, timeout)
        return value

    async def cancel(self) -> str:
        """Cancel it."""
        return await self._queue.cancel(self)

    async def retry(self, attempts: int = 0) -> str:
        """Run it again, where it is dead or cancelled."""
        return await self._queue.retry(self, attempts)


class AsyncJobQueue(AsyncManyJobs):
    """A queue for programs with asyncio. Each method is JobQueue's of that name, and raises what that does."""

    def __init__(self, nodes: Nodes | Transport | JobQueue | None = None, **options: Any) -> None:
        """As JobQueue; or around a JobQueue that is there, which this leaves open when it is closed."""
        self._is_borrowed = isinstance(nodes, JobQueue)
        self.sync = nodes if isinstance(nodes, JobQueue) else JobQueue(nodes, **options)
        self._threads = ThreadPoolExecutor(THREADS, thread_name_prefix="glassraft-async")
        self._waits = ThreadPoolExecutor(THREADS, thread_name_prefix="glassraft-waits")
        self._waiting = 0
        self._is_closed = False
        self.schedules = AsyncSchedules(self.sync.schedules, self.call)
        """What submits jobs again and again."""
        self.workers = AsyncWorkers(self.sync.workers, self.call)
        """Who runs jobs, and who is to take no more."""

    @classmethod
    def embedded(
        cls, path: str | os.PathLike[str] | None = None, *, clock: Clock | None = None
    ) -> "AsyncJobQueue":
        """As JobQueue.embedded."""
        return cls._owning(JobQueue.embedded(path, clock=clock))

    @classmethod
    def inline(cls) -> "AsyncJobQueue":
        """As JobQueue.inline; jobs are run by the thread that submits them, and the event loop goes on."""
        return cls._owning(JobQueue.inline())

    @classmethod
    def _owning(cls, queue: JobQueue) -> "AsyncJobQueue":
        made = cls(queue)
        made._is_borrowed = False
        return made

    async def __aenter__(self) -> "AsyncJobQueue":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """End all connections. Calls under way fail."""
        self._is_closed = True
        if not self._is_borrowed:
            await asyncio.to_thread(self.sync.close)
        for threads in (self._threads, self._waits):
            await asyncio.to_thread(threads.shutdown)

    # Submitting

    @overload
    async def submit(
        self, task: "Submittable[P, R]", /, *args: P.args, **kwargs: P.kwargs
    ) -> AsyncJob[R]: ...
    @overload
    async def submit(
        self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> AsyncJob[Any]: ...
    async def submit(self, task: Any, /, *args: Any, **kwargs: Any) -> AsyncJob[Any]:
        """Submit one job."""
        return self.job(await self.call(lambda: self.sync.submit(task, *args, **kwargs)))

    async def submit_many(
        self, jobs: Iterable[JobSpec], *, by: tuple[str, int] | None = None
    ) -> list[AsyncJob[Any]]:
        """Submit many jobs."""
        return [self.job(job) for job in await self.call(lambda: self.sync.submit_many(jobs, by=by))]

    # Asking

    def job(self, id: str) -> AsyncJob[Any]:
        """The job of this id."""
        return AsyncJob.of(self, id)

    async def get(self, job: str, *, stale: bool = False) -> dict[str, Any]:
        """All about a job."""
        return await self.call(lambda: self.sync.get(job, stale=stale))

    async def why(self, job: str) -> Answer:
        """Why a job waits, or that it does not."""
        return await self.call(lambda: self.sync.why(job))

    async def list(self, *, stale: bool = False, **wanted: Any) -> dict[str, Any]:
        """A page of jobs."""
        return await self.call(lambda: self.sync.list(stale=stale, **wanted))

    async def stats(self, *, stale: bool = False) -> dict[str, Any]:
        """How many jobs there are by queue and state."""
        return await self.call(lambda: self.sync.stats(stale=stale))

    async def wait(self, jobs: Iterable[str], timeout_s: Duration | None = None) -> dict[str, dict[str, Any]]:
        """Wait until all these jobs are finished, or the time is over."""
        waiting = dict.fromkeys(ids.to_text(ids.from_text(job)) for job in jobs)
        finished: dict[str, dict[str, Any]] = {}
        async for outcomes in self._finished_of(waiting, as_seconds(timeout_s)):
            finished |= {outcome["id"]: outcome for outcome in outcomes}
        return finished

    async def as_finished(
        self, jobs: Iterable[AsyncJob[R]], timeout: Duration | None = None
    ) -> AsyncIterator[AsyncJob[R]]:
        """The jobs, each as soon as it is finished."""
        timeout = as_seconds(timeout)
        known = {ids.to_text(ids.from_text(job)): job for job in jobs}
        waiting = dict.fromkeys(known)
        async for outcomes in self._finished_of(waiting, timeout):
            for outcome in outcomes:
                yield known[outcome["id"]]
        if waiting:
            raise NotFinished(f"{len(waiting)} jobs have not finished within {timeout:g} s; they go on")

    async def result(self, job: str, timeout_s: Duration | None = None) -> Any:
        """The result of a job."""
        timeout_s = as_seconds(timeout_s)
        with or_not_known(f"job {job} has finished", timeout_s):
            finished = await self.wait([job], timeout_s)
        for outcome in finished.values():
            return value_of(outcome)
        return value_of(await self.call(lambda: finished_since(self.sync, job, timeout_s)))

    async def _finished_of(
        self, waiting: dict[str, None], timeout_s: float | None
    ) -> AsyncIterator[Sequence[dict[str, Any]]]:
        """What finishes of these until all are or the time is over; it is taken out of `waiting`."""
        steps = self.sync.finishing(waiting, timeout_s, self._poll_s)
        self._waiting += 1
        try:
            while (outcomes := await self._on(self._waits, lambda: next(steps, None))) is not None:
                yield outcomes
        finally:
            self._waiting -= 1

    def _poll_s(self) -> float:
        """Each who waits has his turn within POLL_S or so."""
        return max(SHORTEST_POLL_S, POLL_S * min(1.0, THREADS / max(1, self._waiting)))

    # By hand

    async def cancel(self, job: str) -> str:
        """Cancel a job."""
        return await self.call(lambda: self.sync.cancel(job))

    async def cancel_many(self, jobs: Iterable[str]) -> Sequence[dict[str, Any]]:
        """Cancel jobs."""
        return await self.call(lambda: self.sync.cancel_many(jobs))

    async def retry(self, job: str, attempts: int = 0, *, dependents: bool = True) -> str:
        """Run a dead or cancelled job again."""
        return await self.call(lambda: self.sync.retry(job, attempts, dependents=dependents))

    async def retry_many(
        self, jobs: Iterable[str], attempts: int = 0, *, dependents: bool = True
    ) -> Sequence[dict[str, Any]]:
        """Run dead or cancelled jobs again."""
        return await self.call(lambda: self.sync.retry_many(jobs, attempts, dependents=dependents))

    async def purge(self, job: str) -> None:
        """Remove a finished job."""
        await self.call(lambda: self.sync.purge(job))

    async def purge_many(self, jobs: Iterable[str]) -> Sequence[dict[str, Any]]:
        """Remove finished jobs."""
        return await self.call(lambda: self.sync.purge_many(jobs))

    async def update(self, job: str, **changes: Any) -> str:
        """Change a job that does not run yet."""
        return await self.call(lambda: self.sync.update(job, **changes))

    async def get_queue(self, queue: str, start: str = "", *, stale: bool = False) -> dict[str, Any]:
        """One queue with its partitions."""
        return await self.call(lambda: self.sync.get_queue(queue, start, stale=stale))

    async def drop_queue(self, queue: str) -> None:
        """Remove a queue that has no jobs."""
        await self.call(lambda: self.sync.drop_queue(queue))

    async def set_queue(self, queue: str, **settings: Any) -> dict[str, Any]:
        """Change a queue's settings."""
        return await self.call(lambda: self.sync.set_queue(queue, **settings))

    async def set_cluster(self, **settings: Any) -> dict[str, Any]:
        """Change what the whole cluster allows."""
        return await self.call(lambda: self.sync.set_cluster(**settings))

    async def get_cluster(self, *, stale: bool = False) -> dict[str, Any]:
        """What the cluster allows, and how its nodes are."""
        return await self.call(lambda: self.sync.get_cluster(stale=stale))

    async def backup(self, path: str | os.PathLike[str]) -> "Backup":
        """Write all that the cluster has committed by now to a file."""
        return await self.call(lambda: self.sync.backup(path))

    async def call(self, call: Callable[[], R]) -> R:
        """What `call` returns, on one of the queue's threads, in the caller's context."""
        return await self._on(self._threads, call)

    async def _on(self, threads: ThreadPoolExecutor, call: Callable[[], R]) -> R:
        if self._is_closed:
            raise Fault.named("shutting_down", "this queue is closed")
        return await asyncio.get_running_loop().run_in_executor(threads, copy_context().run, call)
