"""Invocation of a job's task, and conversion of its return value or exception to an `AttemptOutcome`.

Every exception is captured and reported, including `SystemExit`. The worker's executors and the inline queue all
run tasks through `run_task` or `run_task_async`.
"""

import inspect
import os
import pickle
import sys
import traceback
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from contextvars import copy_context
from dataclasses import dataclass
from typing import Any

from glassraft.errors import BadArgument
from glassraft.jobqueue.fields import payload
from glassraft.tasks import current, tracing
from glassraft.tasks.current import NO_CHANNEL, Channel, CurrentJob
from glassraft.tasks.hooks import NO_HOOKS, HookedRun, Hooks
from glassraft.tasks.outcomes import Cancel, GiveUp, Snooze
from glassraft.tasks.registry import TASKS, Task


@dataclass(frozen=True, slots=True)
class Done:
    """The outcome of one attempt, in a form that can be sent between processes. `result` is canonical JSON."""

    ok: bool
    result: str = ""
    error: str = ""
    traceback: str = ""
    submit: Sequence[Mapping[str, Any]] = ()
    """Specs of the follow-up jobs to submit atomically with the completion."""
    retry: bool = True
    """Whether the failed job may be retried."""
    snooze_s: float | None = None
    """Seconds for which the task asked to snooze, with the reason in `error`, or None."""
    cancel: bool = False
    """Whether the task asked to cancel its job, with the reason in `error`."""
    is_unknown: bool = False
    """Whether the task is not registered in the process that was to run it."""


class _CannotBeKept(BadArgument):
    """A task's return value is not JSON-serializable or is too large."""


def call(
    job: Mapping[str, Any],
    channel: Channel = NO_CHANNEL,
    hooks: Hooks = NO_HOOKS,
    *,
    whole_process: bool = False,
) -> Done:
    """Run a claimed job's task in the calling thread. Set `whole_process` if no other job runs in this process."""
    task = TASKS.get(job["task"])
    if task is None:
        return _unknown(job)
    with current.running(job, channel, whole_process=whole_process) as mine:
        try:
            with HookedRun(Hooks(around=tracing.around(job)), mine), HookedRun(hooks, mine):
                with _copies_end():
                    result = task.function(*job["args"], **job["kwargs"])
                    if inspect.iscoroutine(result):
                        result = _awaited(result)
                return _kept(mine, result)
        except BaseException as error:
            return _ended_by(task, error)
        finally:
            # A missing or closed stdout must not change the job's outcome.
            with suppress(Exception):
                sys.stdout.flush()


async def call_async(job: Mapping[str, Any], channel: Channel = NO_CHANNEL, hooks: Hooks = NO_HOOKS) -> Done:
    """Run a claimed job's `async def` task in the current event loop."""
    task = TASKS.get(job["task"])
    if task is None:
        return _unknown(job)
    with current.running(job, channel) as mine:
        try:
            with HookedRun(Hooks(around=tracing.around(job)), mine), HookedRun(hooks, mine):
                with _copies_end():
                    result = await task.function(*job["args"], **job["kwargs"])
                return _kept(mine, result)
        except BaseException as error:
            return _ended_by(task, error)


def sendable(done: Done) -> Done:
    """Return the outcome, or a permanent failure if its follow-up jobs cannot be pickled (a lambda, for example)."""
    try:
        pickle.dumps(done.submit, pickle.HIGHEST_PROTOCOL)
    except Exception as error:  # Custom pickling code can raise any exception.
        return Done(False, error=f"what it hands on cannot be sent: {error}", retry=False)
    return done


@contextmanager
def _copies_end() -> Iterator[None]:
    """Exit a process that the task forked if it returns from the task, with the status that Python would use.

    Such a process shares its parent's connections, and would otherwise report this job and run later ones.
    """
    own, status = os.getpid(), 0
    try:
        yield
    except SystemExit as error:
        status = error.code if isinstance(error.code, int) else int(error.code is not None)
        raise
    except BaseException:
        status = 1
        if os.getpid() != own:
            traceback.print_exc()
        raise
    finally:
        if os.getpid() != own:
            for output in (sys.stdout, sys.stderr):
                with suppress(Exception):
                    output.flush()
            os._exit(status)


def _unknown(job: Mapping[str, Any]) -> Done:
    return Done(False, error=f"no task {job['task']!r} is known here", retry=False, is_unknown=True)


def _awaited(coroutine: Any) -> Any:
    """Run a coroutine to completion in a new event loop and return its result."""
    import asyncio  # Imported lazily because only async tasks need it.

    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return asyncio.run(coroutine)
    # This thread already runs a loop, for example because a coroutine submitted to an inline queue.
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(copy_context().run, asyncio.run, coroutine).result()


def _kept(job: CurrentJob, result: Any) -> Done:
    """Convert a task's return value to a successful outcome. Raise a returned `Snooze`, `Cancel` or `GiveUp`."""
    if isinstance(result, Snooze | Cancel | GiveUp):
        raise result
    try:
        text = payload(result, "result")
    except BadArgument as error:
        raise _CannotBeKept(f"{job.task} returned what cannot be kept: {error}") from None
    return Done(True, text, submit=current.jobs_on_success(job))


def _ended_by(task: Task[..., Any], error: BaseException) -> Done:
    match error:
        case Snooze():
            return Done(False, error=str(error), snooze_s=error.seconds)
        case Cancel():
            return Done(False, error=str(error), cancel=True)
        case _CannotBeKept():  # A retry would repeat the work and return the same value.
            return Done(False, error=str(error), retry=False)
    frames = error.__traceback__.tb_next if error.__traceback__ else None  # Omit this module's frame.
    text = "".join(traceback.format_exception(type(error), error, frames))
    said = "".join(traceback.format_exception_only(type(error), error)).strip()
    return Done(False, error=said, traceback=text, retry=task.may_retry(error))
