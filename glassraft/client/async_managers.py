"""Asyncio versions of the `Schedules` and `Workers` managers."""

from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING, Any, Protocol, TypeVar

from glassraft.api_types import ScheduleDetails, ScheduleRun, ScheduleSummary, ScheduleVersion, WorkerDetails
from glassraft.client.schedules import Schedules
from glassraft.client.workers import Workers

if TYPE_CHECKING:
    from glassraft.tasks.registry import Submittable

R = TypeVar("R")


class ThreadPoolRunner(Protocol):
    """The signature of `AsyncJobQueue.call`."""

    def __call__(self, call: Callable[[], R], /) -> Awaitable[R]:
        """Run a blocking function in a thread pool and return an awaitable for its result."""


class AsyncSchedules:
    """Async version of `Schedules`, available as `AsyncJobQueue.schedules`."""

    def __init__(self, sync: Schedules, call: ThreadPoolRunner) -> None:
        self._sync, self._call = sync, call

    async def set(self, name: str, task: "str | Submittable[..., Any]", *args: Any, **options: Any) -> ScheduleVersion:
        """Async version of `Schedules.set`."""
        return await self._call(lambda: self._sync.set(name, task, *args, **options))

    async def drop(self, name: str) -> None:
        """Async version of `Schedules.drop`."""
        await self._call(lambda: self._sync.drop(name))

    async def run(self, name: str) -> ScheduleRun:
        """Async version of `Schedules.run`."""
        return await self._call(lambda: self._sync.run(name))

    async def list(self, *, stale: bool = False) -> Sequence[ScheduleSummary]:
        """Async version of `Schedules.list`."""
        return await self._call(lambda: self._sync.list(stale=stale))

    async def get(self, name: str, *, stale: bool = False) -> ScheduleDetails:
        """Async version of `Schedules.get`."""
        return await self._call(lambda: self._sync.get(name, stale=stale))


class AsyncWorkers:
    """Async version of `Workers`, available as `AsyncJobQueue.workers`."""

    def __init__(self, sync: Workers, call: ThreadPoolRunner) -> None:
        self._sync, self._call = sync, call

    async def list(self) -> Sequence[WorkerDetails]:
        """Async version of `Workers.list`."""
        return await self._call(self._sync.list)

    async def quiet(self, worker: str) -> None:
        """Async version of `Workers.quiet`."""
        await self._call(lambda: self._sync.quiet(worker))

    async def resume(self, worker: str) -> None:
        """Async version of `Workers.resume`."""
        await self._call(lambda: self._sync.resume(worker))
