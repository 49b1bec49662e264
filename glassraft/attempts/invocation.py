"""Invocation of a job's task, and conversion of its return value or exception to an `AttemptOutcome`.

Every exception is captured and reported, including `SystemExit`. The worker's executors and the inline queue all
run tasks through `run_task` or `run_task_async`.
"""

import inspect
import json
import logging
import os
import pickle
import sys
import time
import traceback
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from contextvars import copy_context
from types import TracebackType
from typing import Any, Final

from glassraft.attempts import current_job_context, django_connections, tracing
from glassraft.attempts.attempt_outcome import TOO_LATE_OUTCOME, AttemptOutcome
from glassraft.attempts.current_job_context import NULL_WORKER_CHANNEL, CurrentJob, WorkerChannel
from glassraft.attempts.hook_context import HookContext
from glassraft.attempts.hook_failures import HookFailure
from glassraft.attempts.hooks import NO_HOOKS, JobLifecycleHooks
from glassraft.attempts.pending_calls import LOST_CALLS_MESSAGE, has_lost_calls, list_pending_calls
from glassraft.attempts.process_hooks import has_awaited_process_hook
from glassraft.attempts.repeated_cancellation import await_despite_repeated_cancellation
from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import encode_in_order
from glassraft.jobqueue.validators import MAX_ERROR_BYTES, MAX_TRACEBACK_BYTES, TooLarge, encode_payload
from glassraft.tasks import exception_groups
from glassraft.tasks.exception_groups import find_decisive_error, unwrap_snooze_or_cancel
from glassraft.tasks.job_specs import JobSpec
from glassraft.tasks.outcomes import Cancel, GiveUp, JobTimedOut, Snooze
from glassraft.tasks.registry import TASKS, Task
from glassraft.tasks.typed_calls import suggest_typed_task
from glassraft.tasks.wire_jobs import WireJob, encode_job
from glassraft.util.multi_value_mappings import LostValues

LOGGER: Final = logging.getLogger("glassraft.worker")

_CALLING_MODULES: Final = (
    __name__,
    django_connections.__name__,
    exception_groups.__name__,
    await_despite_repeated_cancellation.__module__,
    HookContext.__module__,
    "glassraft.attempts.shared_event_loop",
)


class _InvalidResultError(BadArgument):
    """A task's return value is not JSON-serializable or is too large, or it lacks follow-up jobs."""


def run_task(
    job: Mapping[str, Any],
    channel: WorkerChannel = NULL_WORKER_CHANNEL,
    hooks: JobLifecycleHooks = NO_HOOKS,
    *,
    whole_process: bool = False,
    is_inline: bool = False,
    prefers_own_loop: bool = False,
    on_error: Callable[[BaseException], None] = lambda _: None,
) -> AttemptOutcome:
    """Run a claimed job's task in the calling thread. Set `whole_process` if no other job runs in this process.

    The job gets a copy of the thread's context variables, so that later jobs do not see its changes. Set
    `is_inline` if the thread is the application's and not a worker's, so that its database connections stay open.
    With `prefers_own_loop`, an async task gets a new event loop, unless an async hook has run in the shared one and
    may have left something there that the task needs. `on_error` receives the exception that ends the attempt.
    """
    return copy_context().run(
        _run_task_in_own_context, job, channel, hooks, whole_process, is_inline, prefers_own_loop, on_error
    )


def _run_task_in_own_context(
    job: Mapping[str, Any],
    channel: WorkerChannel,
    hooks: JobLifecycleHooks,
    whole_process: bool,
    is_inline: bool,
    prefers_own_loop: bool,
    on_error: Callable[[BaseException], None],
) -> AttemptOutcome:
    if _is_too_late(job):
        return TOO_LATE_OUTCOME
    task = TASKS.get(job["task"])
    if task is None:
        return _unknown_task_outcome(job)
    _copy_decimal_context()
    failure = FailureLogger(job, channel, task)
    with current_job_context.use_as_current_job(job, channel, whole_process=whole_process) as context:
        hook_context = HookContext(hooks, context, tracing.make_tracing_hook(job), failure.log)
        try:
            connections = nullcontext() if is_inline else django_connections.around_job()
            with connections, hook_context, unwrap_snooze_or_cancel(task):
                args, kwargs = task.decode_call(job["args"], job["kwargs"])
                with _exit_forked_children():
                    result = task.function(*args, **kwargs)
                if inspect.isawaitable(result):
                    has_async_hooks = hook_context.has_awaited_hook or has_awaited_process_hook()
                    result = _wait_for(result, is_inline, in_own_loop=prefers_own_loop and not has_async_hooks)
                return _outcome_from_result(task, context, result)
        except BaseException as error:
            on_error(error)
            return _outcome_from_error(task, context, error, hook_context.failure, failure.has_logged)
        finally:
            # A missing or closed stdout must not change the job's outcome.
            with suppress(Exception):
                sys.stdout.flush()


async def run_task_async(
    job: Mapping[str, Any], channel: WorkerChannel = NULL_WORKER_CHANNEL, hooks: JobLifecycleHooks = NO_HOOKS
) -> AttemptOutcome:
    """Run a claimed job's `async def` task. Give each job its own asyncio task, and so its own context variables."""
    if _is_too_late(job):
        return TOO_LATE_OUTCOME
    task = TASKS.get(job["task"])
    if task is None:
        return _unknown_task_outcome(job)
    _copy_decimal_context()
    failure = FailureLogger(job, channel, task)
    with current_job_context.use_as_current_job(job, channel) as context:
        hook_context = HookContext(hooks, context, tracing.make_tracing_hook(job), failure.log)
        try:
            async with django_connections.around_async_job(), hook_context:
                args, kwargs = task.decode_call(job["args"], job["kwargs"])
                with unwrap_snooze_or_cancel(task), _exit_forked_children():
                    result = await await_despite_repeated_cancellation(task, task.function(*args, **kwargs))
                return _outcome_from_result(task, context, result)
        except BaseException as error:
            return _outcome_from_error(task, context, error, hook_context.failure, failure.has_logged)


def may_retry_after_timeout(name: str, done: AttemptOutcome) -> bool:
    """Apply the task's retry rules to a timeout, which counts as `JobTimedOut` however the task was stopped."""
    task = TASKS.get(name)
    if task is None:
        return True
    if issubclass(JobTimedOut, task.give_up_on):
        return False
    has_raised_retryable_error = bool(done.traceback) and done.retry
    # `retry_on=Exception` means every error, although `JobTimedOut` is not an `Exception`.
    return has_raised_retryable_error or task.may_retry(JobTimedOut()) or Exception in (task.retry_on or ())


def ensure_picklable(outcome: AttemptOutcome) -> AttemptOutcome:
    """Return the outcome with follow-up jobs that can be pickled, or a permanent failure if one is invalid.

    Call this after the hooks, which see a success in a thread too, where only the worker's client rejects the job.
    """
    if not outcome.submit:
        return outcome
    try:
        return outcome._replace(submit=tuple(map(_encode_for_worker, outcome.submit)))
    except Exception as error:  # The application's objects can raise any exception.
        return AttemptOutcome(False, error=f"completion was rejected: {error}"[:MAX_ERROR_BYTES], retry=False)


def _encode_for_worker(spec: Mapping[str, Any]) -> JobSpec | WireJob:
    """Encode a follow-up job, unless it may need the defaults or the types of a task that only the worker knows."""
    if spec["task"] not in TASKS:
        with suppress(BadArgument):
            copy: JobSpec = json.loads(encode_in_order(spec))
            return copy
    try:
        return encode_job(spec)
    except BadArgument:
        with suppress(Exception):  # Custom pickling code can raise any exception.
            pickle.loads(pickle.dumps(spec, pickle.HIGHEST_PROTOCOL))
            return spec
        raise


@contextmanager
def _exit_forked_children() -> Iterator[None]:
    """Exit any process that the task forked and that returns from the task, with the status that Python would use.

    Such a process shares its parent's connections, and would otherwise report this job and run later ones.
    """
    original_pid, status = os.getpid(), 0
    try:
        yield
    except SystemExit as error:
        status = error.code if isinstance(error.code, int) else int(error.code is not None)
        raise
    except BaseException:
        status = 1
        if os.getpid() != original_pid:
            traceback.print_exc()
        raise
    finally:
        if os.getpid() != original_pid:
            for output in (sys.stdout, sys.stderr):
                with suppress(Exception):
                    output.flush()
            os._exit(status)


def _copy_decimal_context() -> None:
    """Give the job its own `decimal` context, because `getcontext().prec = 5` modifies that variable in place."""
    decimal = sys.modules.get("decimal")
    if hasattr(decimal, "setcontext"):  # Another thread may still be importing the module.
        decimal.setcontext(decimal.getcontext().copy())  # type: ignore[union-attr]


def _is_too_late(job: Mapping[str, Any]) -> bool:
    return "start_by" in job and time.time() > job["start_by"]


def _unknown_task_outcome(job: Mapping[str, Any]) -> AttemptOutcome:
    return AttemptOutcome(
        False, error=f"task {job['task']!r} is not registered in this process", retry=False, is_unknown_task=True
    )


def _wait_for(awaitable: Awaitable[Any], is_inline: bool, *, in_own_loop: bool) -> Any:
    """Block until a task's awaitable is done in a new event loop or the process's, and return its result."""
    from glassraft.attempts.shared_event_loop import BlockingAwaiter

    async def run() -> Any:
        with _exit_forked_children():
            return await awaitable

    awaiter = BlockingAwaiter(uses_new_loops=in_own_loop)
    return django_connections.wait_for_async_job(run, awaiter.wait_for, is_inline=is_inline)


def _outcome_from_result(task: Task[..., Any], job: CurrentJob, result: Any) -> AttemptOutcome:
    """Convert a task's return value to a successful outcome, or raise it if it is `Snooze`, `Cancel` or `GiveUp`."""
    if isinstance(result, Snooze | Cancel | GiveUp):
        raise result
    if has_lost_calls(job):
        raise _InvalidResultError(LOST_CALLS_MESSAGE)
    try:
        encoded = encode_payload(task.encode_result(result), "result")
    except BadArgument as error:
        remedy = "" if task.is_typed or isinstance(error, TooLarge | LostValues) else suggest_typed_task(result)
        raise _InvalidResultError(f"{job.task} returned a result that cannot be stored: {error}{remedy}") from None
    return AttemptOutcome(True, encoded, submit=current_job_context.get_follow_up_jobs(job))


def _may_retry(task: Task[..., Any], error: BaseException, hook_failure: HookFailure | None) -> bool:
    if hook_failure is not None:
        return hook_failure.may_retry(task, error)
    # After an invalid result, a retry would repeat the work and return the same value.
    return not isinstance(error, _InvalidResultError) and task.may_retry(error)


def _outcome_from_error(
    task: Task[..., Any], job: CurrentJob, error: BaseException, hook_failure: HookFailure | None, is_logged: bool
) -> AttemptOutcome:
    # `current_job().cancelled()` is also true after a timeout, so a task that only polls it has not chosen to escape
    # its retries. A task that is handling the interruption has.
    is_cleaning_up = not isinstance(error.__context__, Exception | None)
    match error:
        case Snooze():
            reason = str(error)[:MAX_ERROR_BYTES]
            return AttemptOutcome(
                False,
                error=reason,
                snooze_s=error.seconds,
                pending_calls=list_pending_calls(job),
                is_deliberate=is_cleaning_up,
            )
        case Cancel():
            return AttemptOutcome(False, error=str(error)[:MAX_ERROR_BYTES], cancel=True, is_deliberate=is_cleaning_up)
        case _InvalidResultError():
            return AttemptOutcome(False, error=str(error)[:MAX_ERROR_BYTES], retry=False, is_logged=is_logged)
    formatted = _shorten_traceback(
        traceback.format_exception(type(error), error, _skip_own_frames(error.__traceback__))
    )
    cause = find_decisive_error(task, error)
    message = "".join(traceback.format_exception_only(type(cause), cause)).strip()
    if hook_failure is not None:  # As with an exception's note, the error starts with the class and ends the traceback.
        note = f"\n{hook_failure.describe()}"
        room = MAX_ERROR_BYTES - len(note.encode())
        message = message.encode(errors="replace")[:room].decode(errors="ignore") + note
        formatted = f"{formatted.rstrip()}{note}\n"[-MAX_TRACEBACK_BYTES:]
    message = message[:MAX_ERROR_BYTES]
    gives_up = isinstance(cause, Exception) and isinstance(cause, (GiveUp, *task.give_up_on))
    retry = _may_retry(task, error, hook_failure)
    return AttemptOutcome(False, "", message, formatted, retry=retry, is_logged=is_logged, is_deliberate=gives_up)


def _shorten_traceback(parts: Sequence[str]) -> str:
    """Join the parts of a traceback. If it is too long, cut long messages first, which would displace the frames."""
    if sum(len(part.encode("utf-8", "replace")) for part in parts) > MAX_TRACEBACK_BYTES:
        parts = [part if len(part) <= MAX_ERROR_BYTES else f"{part[:MAX_ERROR_BYTES]}...\n" for part in parts]
    return "".join(parts)[-MAX_TRACEBACK_BYTES:]


def _shorten_logged_traceback(record: logging.LogRecord) -> bool:
    """Give formatters a shortened text for a huge exception. Error trackers still get the exception itself."""
    if record.exc_info:
        parts = traceback.format_exception(*record.exc_info)
        if sum(map(len, parts)) > MAX_TRACEBACK_BYTES:
            record.exc_text = _shorten_traceback(parts).rstrip()
    return True


LOGGER.addFilter(_shorten_logged_traceback)


def _skip_own_frames(frames: TracebackType | None) -> TracebackType | None:
    """Return a traceback without the leading frames that only call the task."""
    while frames is not None and frames.tb_frame.f_globals.get("__name__") in _CALLING_MODULES:
        frames = frames.tb_next
    return frames


class FailureLogger:
    """The logger of a job's final failure, in the process that ran the task and therefore has the exception.

    Error trackers need the exception object to group events and to show the frames. The worker logs every other
    failure, and it logs this one below the error level, so that each dead job causes exactly one error record.
    """

    __slots__ = ("_channel", "_job", "_task", "has_logged")

    def __init__(self, job: Mapping[str, Any], channel: WorkerChannel, task: Task[..., Any]) -> None:
        self._job = job
        self._channel = channel
        self._task = task
        self.has_logged = False

    def log(self, error: BaseException, hook_failure: HookFailure | None) -> None:
        """Log the exception as an error if it makes the job dead.

        Do nothing if logging is not set up in this process.
        """
        job = self._job
        has_attempts_left = job.get("failures", 0) + 1 < job.get("max_attempts", 1)
        will_retry = has_attempts_left and _may_retry(self._task, error, hook_failure)
        if will_retry or self._was_aborted(error) or not _is_logging_set_up():
            return
        LOGGER.error("%s %s failed and will not be retried", job["id"], job["task"], exc_info=error)
        self.has_logged = True

    def _was_aborted(self, error: BaseException) -> bool:
        """Return True if the worker caused the exception. Only the worker knows whether the attempt counts."""
        return self._channel.is_stop_requested() or not isinstance(error, Exception | SystemExit)


def _is_logging_set_up() -> bool:
    """Return False in a job process whose program configures logging only in the worker's process."""
    sentry = sys.modules.get("sentry_sdk")  # Sentry reads log records without installing a handler.
    return LOGGER.hasHandlers() or bool(getattr(sentry, "is_initialized", lambda: False)())
