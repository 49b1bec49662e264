"""Which queue `task.submit(...)` goes to: the one that the program named once, or a test for a while.

There is one for the whole process, over all threads. What a worker runs submits to the worker's own queue where
its program names no other. Without one, a submission is refused: nothing is guessed from files.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

from glassraft.errors import NoQueue

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue

_queue: "JobQueue | None" = None
_offered: "Callable[[], JobQueue] | None" = None
_of_run: "ContextVar[JobQueue | None]" = ContextVar("queue of the worker", default=None)


def configure(queue: "JobQueue | None") -> None:
    """From now on tasks are submitted to this queue; None: to none."""
    global _queue
    _queue = queue


@contextmanager
def using(queue: "JobQueue") -> "Iterator[JobQueue]":
    """While inside, tasks are submitted to this queue; then as before."""
    before = _queue
    configure(queue)
    try:
        yield queue
    finally:
        configure(before)


def offer(make: "Callable[[], JobQueue] | None") -> None:
    """Where none is named in this process, `make` says which queue it is, each time that something is submitted."""
    global _offered
    _offered = make


@contextmanager
def offering(queue: "JobQueue | None") -> Iterator[None]:
    """What is called inside submits to this queue where none is named: of one worker among several in a process."""
    before = _of_run.set(queue)
    try:
        yield
    finally:
        _of_run.reset(before)


def default_queue() -> "JobQueue":
    """The queue that was named, or else offered. Raises NoQueue."""
    found = _queue or _of_run.get() or (_offered and _offered())
    if not found:
        raise NoQueue(
            'no queue is named for tasks: glassraft.configure(JobQueue("config.json")) once, where the program'
            " begins; or name it here, as in queue.submit(task, ...)"
        )
    return found
