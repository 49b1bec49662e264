"""The choice of the exception that decides a job's outcome if its task raises an exception group.

`asyncio.TaskGroup` wraps even a single exception in a group. The exception with the most final outcome decides: a
permanent failure, then `Cancel`, then a failure that is retried, and last `Snooze`, which thus never hides an error.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from enum import IntEnum, auto
from functools import partial
from typing import TYPE_CHECKING, Any

from glassraft.tasks.outcomes import Cancel, Snooze

if TYPE_CHECKING:
    from glassraft.tasks.registry import Task


class _Finality(IntEnum):
    SNOOZED = auto()
    RETRIED = auto()
    CANCELLED = auto()
    DEAD = auto()


def find_decisive_error(task: "Task[..., Any]", error: BaseException) -> BaseException:
    """Return the exception to which the task's retry rules apply. That is `error` itself unless it is a group."""
    if not _is_decided_by_members(task, error):
        return error
    return max(_iter_leaves(task, error), key=partial(_rank, task))


@contextmanager
def unwrap_snooze_or_cancel(task: "Task[..., Any]") -> Iterator[None]:
    """Replace a group with its `Snooze` or `Cancel` if that decides, so that hooks and tracing see no failure."""
    try:
        yield
    except BaseExceptionGroup as group:
        decisive = find_decisive_error(task, group)
        if not isinstance(decisive, Snooze | Cancel):
            raise
        context = decisive.__context__
        try:
            raise decisive
        finally:
            decisive.__context__ = context  # It shows whether the task was handling an interruption.


def _is_decided_by_members(task: "Task[..., Any]", error: BaseException) -> bool:
    """Return True for a group, unless `retry_on` or `give_up_on` names a class of groups that it belongs to."""
    if not isinstance(error, BaseExceptionGroup):
        return False
    rules = (*(task.retry_on or ()), *task.give_up_on)
    return not any(issubclass(rule, BaseExceptionGroup) and isinstance(error, rule) for rule in rules)


def _iter_leaves(task: "Task[..., Any]", group: BaseException) -> Iterator[BaseException]:
    pending = [group]
    while pending:
        error = pending.pop()
        if isinstance(error, BaseExceptionGroup) and _is_decided_by_members(task, error):
            pending += reversed(error.exceptions)
        else:
            yield error


def _rank(task: "Task[..., Any]", error: BaseException) -> tuple[_Finality, float]:
    """Return the finality of an exception's outcome, and its delay, so that the longest `Snooze` is chosen."""
    match error:
        case Snooze():
            return _Finality.SNOOZED, error.seconds
        case Cancel():
            return _Finality.CANCELLED, 0.0
        case _ if task.may_retry(error):
            return _Finality.RETRIED, 0.0
        case _:
            return _Finality.DEAD, 0.0
