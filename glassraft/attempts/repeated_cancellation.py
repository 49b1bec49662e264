"""The outcome of an async task whose `TaskGroup` cancels the job for a second time."""

from collections.abc import Awaitable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from glassraft.tasks.exception_groups import find_decisive_error
from glassraft.tasks.outcomes import Cancel, GiveUp, Snooze

if TYPE_CHECKING:
    from glassraft.tasks.registry import Task

INTERRUPTION_MESSAGE: Final = "the worker has interrupted the job"
"""The message with which a worker cancels an async job. A `TaskGroup` repeats the cancellation without it."""


async def await_despite_repeated_cancellation(task: "Task[..., Any]", call: Awaitable[Any]) -> Any:
    """Await a task's call, and keep its outcome although a `TaskGroup` cancels the job for a second time.

    From Python 3.13, a `TaskGroup` that is cancelled and then raises a group cancels its parent again. That would
    replace the group at the next `await`, in the task's own cleanup or in a hook, or discard the job's outcome.
    """
    import asyncio  # Imported lazily, because it is slow to import and most processes do not need it.

    try:
        result = await call
    except asyncio.CancelledError as cancellation:
        group = _find_replaced_group(task, cancellation)
        if group is None:
            raise
    except Exception, BaseExceptionGroup:
        await _receive_pending_cancellation()
        raise
    else:
        await _receive_pending_cancellation()
        return result
    raise group


def _find_replaced_group(task: "Task[..., Any]", cancellation: BaseException) -> BaseException | None:
    """Return the group that a repeated cancellation replaced, if it holds the task's answer to the first one.

    An ordinary error is no such answer. The task may have caught it, because the exception's context is the same in an
    `except` block as in a `finally` block.
    """
    import asyncio

    group = cancellation.__context__
    if INTERRUPTION_MESSAGE in cancellation.args or not isinstance(group, BaseExceptionGroup):
        return None
    decisive = find_decisive_error(task, group)
    is_chosen_outcome = isinstance(decisive, GiveUp | Snooze | Cancel)
    return group if is_chosen_outcome and isinstance(decisive.__context__, asyncio.CancelledError) else None


async def _receive_pending_cancellation() -> None:
    """Let a requested cancellation arrive here. `uncancel` would hide it from the cleanup of Django's connections."""
    import asyncio

    current = asyncio.current_task()
    if current is not None and current.cancelling():
        with suppress(asyncio.CancelledError):
            await asyncio.sleep(0)
