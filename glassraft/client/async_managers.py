"""The asyncio twins of what stands apart in a JobQueue, `schedules` and `workers`: the same names, to be awaited."""

from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING, Any, Protocol, TypeVar

from glassraft.client.schedules import Schedules
from glassraft.client.workers import Workers

if TYPE_CHECKING:
    from glassraft.tasks.registry import Submittable

R = TypeVar("R")


class OnThreads(Protocol):
    """How AsyncJobQueue calls."""

    def __call__(self, call: Callable[[], R], /) -> Awaitable[R]:
        """What `call` returns, on one of the queue's threads."""


class AsyncSchedules:
    """As client_schedules.Schedules."""

    def __init__(self, sync: Schedules, call: OnThreads) -> None:
        self._sync, self._call = sync, call

    async def set(
        self, name: str, task: "str | Submittable[..., Any]", *args: Any, **options: Any
    ) -> dict[str, Any]:
        """Submit a job again and again, with the options of Schedules.set."""
        return await self._call(lambda: self._sync.set(name, task, *args, **options))

    async def drop(self, name: str) -> None:
        """Remove a schedule."""
        await self._call(lambda: self._sync.drop(name))

    async def run(self, name: str) -> dict[str, Any]:
        """Fire now."""
        return await self._call(lambda: self._sync.run(name))

    async def list(self, *, stale: bool = False) -> Sequence[dict[str, Any]]:
        """All schedules."""
        return await self._call(lambda: self._sync.list(stale=stale))

    async def get(self, name: str, *, stale: bool = False) -> dict[str, Any]:
        """One schedule, with its history."""
        return await self._call(lambda: self._sync.get(name, stale=stale))


class AsyncWorkers:
    """As client_workers.Workers."""

    def __init__(self, sync: Workers, call: OnThreads) -> None:
        self._sync, self._call = sync, call

    async def list(self) -> Sequence[dict[str, Any]]:
        """Those heard of lately."""
        return await self._call(self._sync.list)

    async def quiet(self, worker: str) -> None:
        """Have a worker take no more jobs."""
        await self._call(lambda: self._sync.quiet(worker))

    async def resume(self, worker: str) -> None:
        """Have it take jobs again."""
        await self._call(lambda: self._sync.resume(worker))
