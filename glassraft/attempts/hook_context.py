"""The calls of the hooks around one run of a task.

Hooks run in the task's process and share its context variables. Sync hooks run in the task's thread. Async hooks run
in the event loop of async jobs, and a sync task waits for them. An exception in a before or around hook fails the
attempt (hook_failures.py), because the task may rely on that hook. One in tracing or any other hook is only logged.
"""

import inspect
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress
from functools import partial
from types import TracebackType
from typing import TYPE_CHECKING, Any, Final

from glassraft.attempts.current_job_context import CurrentJob
from glassraft.attempts.hook_failures import HookFailure
from glassraft.attempts.hooks import NO_HOOKS, JobLifecycleHooks, has_registered_hooks, name_of, registered_hooks
from glassraft.attempts.process_hooks import LOGGER
from glassraft.tasks.outcomes import Cancel, Snooze

if TYPE_CHECKING:
    from glassraft.attempts.shared_event_loop import BlockingAwaiter

HOOK_FAILURE_LISTENERS: Final[dict[str, Callable[[CurrentJob, BaseException, HookFailure], object]]] = {}
"""By task name, the functions that send Django's signals if a hook ends an attempt, which the task cannot notice."""


class HookContext:
    """A context manager, for `with` or `async with`, that calls the hooks around one run of a task.

    The logic is written once, as coroutines. Under `with` they block instead of suspending, so they need no loop.
    """

    def __init__(
        self,
        hooks: JobLifecycleHooks,
        job: CurrentJob,
        trace: Callable[[CurrentJob], object] | None,
        log_failure: Callable[[BaseException, HookFailure | None], None],
    ) -> None:
        """Combine the registered hooks with a worker's, which count as registered first.

        `trace` encloses all hooks. `log_failure` is called inside the around hooks, so that the log record gets the
        context that they set up.
        """
        self._job = job
        self._worker_hooks = hooks
        self._trace = trace
        self._log_failure = log_failure
        self._exits: list[tuple[object, Callable[..., object]]] = []
        """The around hooks that have been entered, each with its exit method."""
        self._has_entered_all = False
        self._has_hooks = has_registered_hooks() or trace is not None or hooks != NO_HOOKS
        self._is_async = False
        self._awaiter: BlockingAwaiter | None = None
        self.failure: HookFailure | None = None

    @property
    def has_awaited_hook(self) -> bool:
        """Whether an async hook of this sync run has used the shared event loop."""
        return self._awaiter is not None

    def __enter__(self) -> None:
        if self._has_hooks:
            _run_without_loop(self._enter())

    def __exit__(self, _: object, error: BaseException | None, traceback: TracebackType | None) -> None:
        if self._has_hooks or error is not None:
            _run_without_loop(self._exit(error))

    async def __aenter__(self) -> None:
        self._is_async = True
        if self._has_hooks:
            await self._enter()

    async def __aexit__(self, _: object, error: BaseException | None, traceback: TracebackType | None) -> None:
        if self._has_hooks or error is not None:
            await self._exit(error)

    async def _enter(self) -> None:
        hook = None
        try:
            for hook in _hooks("around_job", self._trace, self._worker_hooks.around):
                await self._enter_around_hook(hook)
            self._has_entered_all = True
            for hook in _hooks("before_job", self._worker_hooks.before):
                await self._resolve(hook(self._job))
        except BaseException as error:
            self.failure = HookFailure(name_of(hook), has_task_returned=False)
            await self._exit(error)
            raise

    async def _exit(self, error: BaseException | None) -> None:
        try:
            if error is not None:
                await self._report(error)
            if self._has_entered_all:
                for hook in reversed(_hooks("after_job", self._worker_hooks.after)):
                    await self._call("after", hook)
        except BaseException as interruption:  # The attempt fails, so the around hooks must not commit it.
            error = interruption
            raise
        finally:
            await self._exit_around_hooks(error)

    async def _report(self, error: BaseException) -> None:
        """Pass the exception that ends the attempt to the failure hooks and the log."""
        if self.failure is not None and (listener := HOOK_FAILURE_LISTENERS.get(self._job.task)):
            await self._call("signal", listener, error, self.failure)
        if not isinstance(error, Snooze | Cancel):
            for hook in _hooks("on_job_failure", self._worker_hooks.on_failure):
                await self._call("on_failure", hook, error)
            self._log_failure(error, self.failure)

    async def _call(self, kind: str, hook: Callable[..., object], *args: object) -> None:
        try:
            await self._resolve(hook(self._job, *args))
        except Exception:
            LOGGER.exception("the %s hook failed for %s %s", kind, self._job.id, self._job.task)

    async def _enter_around_hook(self, hook: Callable[..., object]) -> None:
        try:
            manager = hook(self._job)
            if inspect.iscoroutine(manager):
                manager = await self._resolve(manager)
            enter, leave = _find_context_methods(hook, manager, prefer_async=self._is_async)
            await self._resolve(enter())
            self._exits.append((hook, leave))
        except Exception:
            if hook is not self._trace:
                raise
            LOGGER.exception("the around hook failed before %s %s", self._job.id, self._job.task)

    async def _exit_around_hooks(self, error: BaseException | None) -> None:
        """Leave the around hooks, innermost first. None of them can suppress or replace an earlier exception."""
        if not self._exits:
            return
        hook, leave = self._exits.pop()
        traceback = error.__traceback__ if error is not None else None
        try:
            await self._resolve(leave(None if error is None else type(error), error, traceback))
        except BaseException as raised:
            if error is None and hook is not self._trace:  # For example, its commit has failed.
                error = raised
                traceback = raised.__traceback__
                self.failure = HookFailure(name_of(hook), has_task_returned=True)
                await self._report(raised)
                raise
            if not isinstance(raised, Exception):  # The job was interrupted during the hook.
                raise
            if raised is not error:
                LOGGER.exception("the around hook failed after %s %s", self._job.id, self._job.task)
        finally:
            if error is not None:
                error.__traceback__ = traceback  # A generator that catches the exception adds its own frame.
            await self._exit_around_hooks(error)

    async def _resolve(self, value: object) -> object:
        """Return a hook's result, awaiting it if the hook is async."""
        if not isinstance(value, Awaitable):
            return value
        if self._is_async:
            return await value
        if self._awaiter is None:
            from glassraft.attempts.shared_event_loop import BlockingAwaiter

            self._awaiter = BlockingAwaiter()
        return self._awaiter.wait_for(value)


def _hooks(kind: str, *first: Callable[..., object] | None) -> Sequence[Callable[..., object]]:
    """Return the given hooks and then the registered ones. A hook that is both is returned once."""
    registered = registered_hooks(kind)
    return [hook for hook in first if hook is not None and hook not in registered] + registered


def _find_context_methods(
    hook: object, manager: Any, *, prefer_async: bool
) -> tuple[Callable[[], object], Callable[..., object]]:
    """Return the functions that enter and leave the generator or context manager that an around hook returned."""
    if inspect.isgenerator(manager):
        manager = contextmanager(partial(_identity, manager))()
    elif inspect.isasyncgen(manager):
        manager = asynccontextmanager(partial(_identity, manager))()
    is_sync = hasattr(manager, "__enter__")
    if hasattr(manager, "__aenter__") and (prefer_async or not is_sync):
        return manager.__aenter__, manager.__aexit__
    if is_sync:
        return partial(_enter_and_discard, manager), manager.__exit__
    raise TypeError(
        f"the around hook {name_of(hook)} returned {manager!r}: it must yield once, or return a context manager"
    )


def _identity(value: Any) -> Any:
    return value


def _enter_and_discard(manager: Any) -> None:
    manager.__enter__()  # The value may be awaitable, but it is not meant to be awaited.


def _run_without_loop(coroutine: Coroutine[Any, Any, None]) -> None:
    """Run a coroutine that never suspends."""
    with suppress(StopIteration):
        coroutine.send(None)
