"""A task is called for a job, and what came of it is put so that any process can read it.

Whatever a task raises, even SystemExit, is told and never lost. Whoever runs tasks calls `call` or `call_async`:
the worker's processes, threads and loops (worker/), and inline.py. Next: hooks.py, current.py.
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
    """What came of a call, in a form that any process can read: canonical JSON, or what went wrong."""

    ok: bool
    result: str = ""
    error: str = ""
    traceback: str = ""
    submit: Sequence[Mapping[str, Any]] = ()
    """Jobs that come to be with its completion, as JobQueue.submit_many takes them."""
    retry: bool = True
    """Whether a failed job is worth another attempt."""
    snooze_s: float | None = None
    """The task asked to be run again after so long, for the reason in `error`."""
    cancel: bool = False
    """The task asked for its job to be cancelled, for the reason in `error`."""
    is_unknown: bool = False
    """Where it was to run nobody knows the task."""


class _CannotBeKept(BadArgument):
    """What a task returned is no JSON, or too much of it."""


def call(
    job: Mapping[str, Any],
    channel: Channel = NO_CHANNEL,
    hooks: Hooks = NO_HOOKS,
    *,
    whole_process: bool = False,
) -> Done:
    """Runs a job, as Take answered it, here and now. `whole_process`: nothing else runs in this process meanwhile."""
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
            # There may be none, or nobody who reads it: that is not what came of the job.
            with suppress(Exception):
                sys.stdout.flush()


async def call_async(job: Mapping[str, Any], channel: Channel = NO_CHANNEL, hooks: Hooks = NO_HOOKS) -> Done:
    """Runs a job whose task is an `async def`, in the event loop that awaits this."""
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
    """The same, for another process; a failure where it hands on what cannot be sent there, such as a lambda."""
    try:
        pickle.dumps(done.submit, pickle.HIGHEST_PROTOCOL)
    except Exception as error:  # each class may have errors of its own
        return Done(False, error=f"what it hands on cannot be sent: {error}", retry=False)
    return done


@contextmanager
def _copies_end() -> Iterator[None]:
    """A process that the task forks, and that comes back out of it, ends here, as Python would end it.

    It has this one's connections, and would answer for this job and the next ones.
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
    """What an async function returns, on an event loop of its own."""
    import asyncio  # only for those who have such tasks

    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return asyncio.run(coroutine)
    # Whoever submits to an inline queue from a coroutine has a loop in this thread already.
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(copy_context().run, asyncio.run, coroutine).result()


def _kept(job: CurrentJob, result: Any) -> Done:
    """A result as it is reported; what a task says by returning it is raised."""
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
        case _CannotBeKept():  # it has done its work, and would return the same again
            return Done(False, error=str(error), retry=False)
    frames = error.__traceback__.tb_next if error.__traceback__ else None  # without this file's own
    text = "".join(traceback.format_exception(type(error), error, frames))
    said = "".join(traceback.format_exception_only(type(error), error)).strip()
    return Done(False, error=said, traceback=text, retry=task.may_retry(error))
