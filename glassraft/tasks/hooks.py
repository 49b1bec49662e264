"""What a worker calls around each job, for error trackers, tracing and what tasks share.

They run where the task runs: in its process and its thread, or in its event loop. One that raises is logged
and changes nothing for the job. Next: calling.py, which calls them.
"""

import logging
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from types import TracebackType
from typing import Any, Final

from glassraft.tasks.current import CurrentJob
from glassraft.tasks.outcomes import Cancel, Snooze

LOG: Final = logging.getLogger("glassraft.hooks")


@dataclass(frozen=True, slots=True)
class Hooks:
    """Each may be absent. For tasks in other processes they must be functions of a module, which is imported there."""

    before: Callable[[CurrentJob], object] | None = None
    """Called before the task."""
    after: Callable[[CurrentJob], object] | None = None
    """Called after the task, however it ended; not where its process was ended."""
    on_failure: Callable[[CurrentJob, BaseException], object] | None = None
    """Called with what the task raised, unless it said Snooze or Cancel; before `after`."""
    around: Callable[[CurrentJob], AbstractContextManager[Any]] | None = None
    """Gives a context manager, inside of which the other hooks and the task run. It sees what the task raises."""


NO_HOOKS: Final = Hooks()


class HookedRun:
    """One run of a task, as a context manager inside of which the task is called."""

    def __init__(self, hooks: Hooks, job: CurrentJob) -> None:
        self._hooks = hooks
        self._job = job
        self._around: AbstractContextManager[Any] | None = None

    def __enter__(self) -> None:
        if self._hooks.around is not None:
            try:
                made = self._hooks.around(self._job)
                made.__enter__()
                self._around = made  # only what was entered is left
            except Exception:
                LOG.exception("the hook around failed before %s %s", self._job.id, self._job.task)
        _call("before", self._hooks.before, self._job)

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        if error is not None and not isinstance(error, Snooze | Cancel):
            _call("on_failure", self._hooks.on_failure, self._job, error)
        _call("after", self._hooks.after, self._job)
        if self._around is not None:
            try:
                self._around.__exit__(kind, error, traceback)  # what it swallows still is the job's failure
            except Exception as raised:
                if raised is not error:  # a @contextmanager raises again what it was given
                    LOG.exception("the hook around failed after %s %s", self._job.id, self._job.task)


def _call(name: str, hook: Callable[..., object] | None, job: CurrentJob, *more: object) -> None:
    if hook is None:
        return
    try:
        hook(job, *more)
    except Exception:
        LOG.exception("the hook %s failed for %s %s", name, job.id, job.task)
