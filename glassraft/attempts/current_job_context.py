"""The context of a running job: `current_job`, `CurrentJob` and `JobLogFilter`.

invocation.py sets the current job around each call of a task. The task communicates with its worker through a
`WorkerChannel`, which each executor implements.
"""

import logging
import sys
import threading
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, Protocol, overload

from glassraft.attempts.dependency_results import fetch_dependency_results
from glassraft.errors import BadArgument, NoJob
from glassraft.jobqueue.validators import MAX_PROGRESS_NOTE_LENGTH
from glassraft.queue_choice import queue_of_job, use_as_worker_client
from glassraft.tasks.argument_copies import copy_job_spec
from glassraft.tasks.job_handle import Progress
from glassraft.tasks.job_specs import build_job_spec
from glassraft.tasks.trace_context import get_trace_context
from glassraft.util.at_fork import init_now_and_after_fork
from glassraft.util.real_numbers import to_builtin_number

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue
    from glassraft.tasks.job_handle import Job
    from glassraft.tasks.registry import Submittable


_PROGRESS_TOLERANCE: Final = 0.001
"""How far progress may lie outside 0 to 1. This covers the rounding error of a sum of 10,000 32-bit floats."""


class WorkerChannel(Protocol):
    """The interface through which a running task communicates with its worker, from any of the task's threads."""

    @property
    def queue_client(self) -> "JobQueue | None":
        """The worker's `JobQueue`, if the worker is in this process. The task uses it if no default queue is set."""

    def is_stop_requested(self) -> bool:
        """Return True if the worker has asked the task to stop."""

    def is_worker_stopping(self) -> bool:
        """Return True if the worker has begun to shut down."""

    def report_progress(self, progress: Progress) -> None:
        """Record the job's progress without blocking. The worker sends only the latest value."""

    def set_blocked_on_other_jobs(self, is_waiting: bool) -> None:
        """Record, without blocking, whether the task waits for other jobs, so the worker can run one in its place."""


class NullWorkerChannel:
    """A stand-in for a task's worker that discards all progress reports and never requests a stop."""

    queue_client: "JobQueue | None" = None

    def is_stop_requested(self) -> bool:
        return False

    def is_worker_stopping(self) -> bool:
        return False

    def report_progress(self, progress: Progress) -> None: ...

    def set_blocked_on_other_jobs(self, is_waiting: bool) -> None: ...


NULL_WORKER_CHANNEL: Final = NullWorkerChannel()


@dataclass(frozen=True, slots=True)
class CurrentJob:
    """The running job as seen by its task. `current_job` returns it.

    Attributes:
        id: ID of the job.
        task: Name of the task.
        queue: Name of the job's queue.
        attempt: Number of this attempt, starting at 1. Snoozed, interrupted and lost attempts are counted too.
        token: Fencing token, which increases with each attempt of the job. An external store can use it to reject
            writes from an older attempt.
        deadline: Time from which no further attempt starts, in seconds since the epoch, or None.
        timeout: Maximum duration of an attempt in seconds, or None.
        failures: Number of earlier attempts that failed.
        after: IDs of the jobs and batches that this job depends on.
    """

    id: str
    task: str
    queue: str
    attempt: int
    token: int
    deadline: float | None
    timeout: float | None
    failures: int = 0
    after: Sequence[str] = ()
    _channel: WorkerChannel = field(default=NULL_WORKER_CHANNEL, repr=False)
    _follow_up_jobs: list[Mapping[str, Any]] = field(default_factory=list, repr=False)
    _awaited_jobs: set[str] = field(default_factory=set, repr=False)
    _claimed_job: Mapping[str, Any] = field(default_factory=dict, repr=False)
    _mapped_batches: set[str] = field(default_factory=set, repr=False)

    @classmethod
    def of(cls, job: Mapping[str, Any], channel: WorkerChannel) -> "CurrentJob":
        """Create the context of a claimed job. Tasks use `current_job` instead.

        Args:
            job: A job as returned by `JobQueue.take`.
            channel: The link to the worker that runs the job.
        """
        return cls(
            job["id"],
            job["task"],
            job["queue"],
            job["attempt"],
            job["token"],
            _ms_to_seconds(job.get("deadline_ms")),
            _ms_to_seconds(job["timeout_ms"]),
            job.get("failures", 0),
            tuple(job.get("after", ())),
            channel,
            _claimed_job=job,
        )

    @property
    def args(self) -> tuple[Any, ...]:
        """The job's positional arguments, as JSON values even if the task is typed. The values are not copies."""
        return tuple(self._claimed_job.get("args", ()))

    @property
    def kwargs(self) -> Mapping[str, Any]:
        """The job's keyword arguments, as JSON values even if the task is typed. The values are not copies."""
        return dict(self._claimed_job.get("kwargs", {}))

    @property
    def key(self) -> str | None:
        """The job's unique key, or None."""
        return self._claimed_job.get("key")

    @property
    def due(self) -> float | None:
        """The time for which a schedule submitted the job, in seconds since the epoch.

        It is the same in every attempt, however late. It is None for any other job, including a schedule's manual run.
        """
        return _ms_to_seconds(self._claimed_job.get("due_ms"))

    @property
    def tags(self) -> tuple[str, ...]:
        """The job's tags, sorted."""
        return tuple(self._claimed_job.get("tags", ()))

    @overload
    def submit_on_success[**P](self, task: "Submittable[P, Any]", /, *args: P.args, **kwargs: P.kwargs) -> None: ...
    @overload
    def submit_on_success(
        self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> None: ...
    def submit_on_success(self, task: Any, /, *args: Any, **kwargs: Any) -> None:
        """Submit a follow-up job atomically with this job's completion.

        The follow-up job is submitted exactly once if this attempt succeeds, and not at all otherwise. After a
        `Snooze`, the job is dead if it returns without repeating the call.

        Args:
            task: A task or a task name, as for `JobQueue.submit`.
            *args: Positional arguments for the task.
            **kwargs: Keyword arguments for a task object, or job options for a task name.

        Raises:
            BadArgument: `task` is not a task or a name, or the arguments do not fit the task's signature.
        """
        spec = copy_job_spec(build_job_spec(task, args, kwargs))
        if spec.get("trace") is None and (trace := get_trace_context()):
            spec["trace"] = trace
        self._follow_up_jobs.append(spec)

    @overload
    def submit[**P, R](self, task: "Submittable[P, R]", /, *args: P.args, **kwargs: P.kwargs) -> "Job[R]": ...
    @overload
    def submit(
        self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> "Job[Any]": ...
    def submit(self, task: Any, /, *args: Any, **kwargs: Any) -> "Job[Any]":
        """Submit a job immediately, provided that this attempt is still current, and return the job.

        The job goes to this job's cluster. It remains submitted if this attempt later fails; `submit_on_success`
        avoids that.

        Args:
            task: A task or a task name, as for `JobQueue.submit`.
            *args: Positional arguments for the task.
            **kwargs: Keyword arguments for a task object, or job options for a task name.

        Raises:
            Fault: `stale_token` if this attempt is no longer current, or any fault of `JobQueue.submit`.
            NoQueue: Neither a default queue nor the worker's queue is available.
        """
        [job] = get_queue_of_job(self).submit_many([build_job_spec(task, args, kwargs)], by=(self.id, self.token))
        return job

    def results(self) -> "Mapping[str, Any]":
        """Fetch the results of the jobs that this job depends on, as in a `chain`, `group` or `map`.

        Returns:
            The results by job ID, with the oldest dependency first. A batch's jobs take its place, also oldest first.
            Jobs that did not succeed are omitted.

        Raises:
            ResultsGone: A dependency that succeeded, or whose outcome is unknown, has been pruned or purged.
            NotFinished: A dependency is unfinished, and this job was retried manually or has had over 50 events.
            NoQuorum: The cluster was unavailable for the client's whole timeout.
            NoQueue: Neither a default queue nor the worker's queue is available.
        """
        return fetch_dependency_results(self.after, get_queue_of_job(self), self.id) if self.after else {}

    def cancelled(self) -> bool:
        """Return True if the task should stop, for example because its job was cancelled.

        To stop, raise `Cancel`. If the task returns within the cluster's `cancel_grace` (normally 30 seconds) of a
        cancellation, the job succeeds and its dependents run. After that time, the attempt is ended.
        """
        return self._channel.is_stop_requested()

    def worker_is_stopping(self) -> bool:
        """Return True once the worker has begun to shut down.

        The task then has the worker's grace period (normally 25 seconds) to finish, or to save its place and raise
        `Snooze`. `cancelled` stays False until that period ends. On Dask or in your own process pool, this method
        always returns False.
        """
        return self._channel.is_worker_stopping()

    def progress(self, fraction: float | None = None, note: str = "") -> None:
        """Report the job's progress, which clients read from `Job.progress`.

        Calls are cheap: the worker sends only the latest value, at most once every two seconds, and again with the
        outcome of the attempt.

        Args:
            fraction: Fraction of the work that is done, from 0 to 1, or None to report only a note. A rounding
                error of up to 0.001 at either end is ignored.
            note: A status message, which is truncated to 200 characters.

        Raises:
            BadArgument: `fraction` is not a number from 0 to 1, or `note` is not a string.
        """
        if fraction is not None:
            fraction = _normalise_fraction(fraction)
        if not isinstance(note, str):
            raise BadArgument(f"a progress note must be a string, not {note!r}")
        self._channel.report_progress(Progress(fraction, note[:MAX_PROGRESS_NOTE_LENGTH]))


def _normalise_fraction(fraction: object) -> float:
    """Return reported progress as a number from 0 to 1, which the nodes require, or raise `BadArgument`."""
    number: float = to_builtin_number(fraction)
    if type(number) not in (int, float) or not -_PROGRESS_TOLERANCE <= number <= 1 + _PROGRESS_TOLERANCE:
        raise BadArgument(f"a job's progress must be a number from 0 to 1, not {fraction!r}")
    return min(max(number, 0.0), 1.0)


def _ms_to_seconds(ms: int | None) -> float | None:
    return None if ms is None else ms / 1_000


_process_wide_current_job: CurrentJob | None = None
_current_job_var: ContextVar[Sequence[CurrentJob]] = ContextVar("current job", default=())
"""The job, in a list that is emptied when it ends, because threads and asyncio tasks keep copies of the context."""


def current_job() -> CurrentJob:
    """Return the job that the calling task is running for.

    Example:

        @task
        def export(rows):
            job = current_job()
            for done, row in enumerate(rows):
                if job.cancelled():
                    raise Cancel("stopped on request")
                write(row)
                job.progress((done + 1) / len(rows))

    Raises:
        NoJob: No job is running, for example because the task was called directly instead of being submitted, or
            because the calling thread or asyncio task has outlived its job.
    """
    current = _find_current_job()
    if current is None:
        raise NoJob(
            "there is no current job: the function was called directly instead of being submitted as a job, "
            "or its job has ended"
        )
    return current


def describe_current_job() -> str:
    """Return the current job's ID and task, as in the worker's log, or "" outside a job."""
    current = _find_current_job()
    return "" if current is None else f"{current.id} {current.task}"


def _find_current_job() -> CurrentJob | None:
    # Threads that a task starts fall back to the process-wide job.
    return next(iter(_current_job_var.get()), _process_wide_current_job)


@contextmanager
def use_as_current_job(
    job: Mapping[str, Any], channel: WorkerChannel = NULL_WORKER_CHANNEL, *, whole_process: bool = False
) -> Iterator[CurrentJob]:
    """Make `job` the current job within the block.

    This affects only the calling context, unless `whole_process` extends it to all threads.
    """
    global _process_wide_current_job
    current = CurrentJob.of(job, channel)
    holder = [current]
    token = _current_job_var.set(holder)
    if whole_process:
        _process_wide_current_job = current
    try:
        with use_as_worker_client(channel.queue_client):
            yield current
    finally:
        holder.clear()
        _current_job_var.reset(token)
        if whole_process:
            _process_wide_current_job = None


def record_awaited_jobs(jobs: Iterable[str]) -> Sequence[str]:
    """Record that the running task waits for `jobs`, and return the newly awaited ones (none outside a task)."""
    current = _find_current_job()
    if current is None:
        return ()
    new = [job for job in jobs if job not in current._awaited_jobs]
    current._awaited_jobs.update(new)
    if new and _is_in_event_loop():
        logging.getLogger("glassraft.worker").warning(
            "%s %s is blocking its event loop while it waits for another job, which stalls all async jobs of this "
            "process: await the result of an AsyncJobQueue, or use asyncio.to_thread(job.result)",
            *(current.id, current.task),
        )
    return new


def _is_in_event_loop() -> bool:
    asyncio = sys.modules.get("asyncio")
    return asyncio is not None and asyncio._get_running_loop() is not None


class _WaitCounter:
    """The number of waits in progress per running job. A task can wait in several threads at once."""

    def __init__(self) -> None:
        init_now_and_after_fork(self)

    def init_fork_unsafe_state(self) -> None:
        self._lock = threading.Lock()
        self._counts: dict[int, int] = {}

    def begin_wait(self, job: CurrentJob) -> None:
        with self._lock:
            self._counts[id(job)] = self._counts.get(id(job), 0) + 1
        job._channel.set_blocked_on_other_jobs(True)  # Not under the lock, because an inline queue runs jobs here.

    def end_wait(self, job: CurrentJob) -> None:
        with self._lock:
            if remaining := self._counts.pop(id(job), 1) - 1:
                self._counts[id(job)] = remaining
            else:
                job._channel.set_blocked_on_other_jobs(False)


_WAIT_COUNTER: Final = _WaitCounter()


@contextmanager
def free_worker_slot_while_waiting() -> Iterator[None]:
    """Mark the current job, if there is one, as waiting within the block.

    Its worker can run one more job in the meantime.
    """
    current = _find_current_job()
    if current is None:
        yield
        return
    try:
        _WAIT_COUNTER.begin_wait(current)
        yield
    finally:
        _WAIT_COUNTER.end_wait(current)


def get_follow_up_jobs(job: CurrentJob) -> tuple[Mapping[str, Any], ...]:
    """Return the specs of the jobs that the task asked to submit if it succeeds (`submit_on_success`)."""
    return tuple(job._follow_up_jobs)


def get_map_owner() -> tuple[str, set[str]]:
    """Return the current job's ID, or "", and the mutable set of the batches that its attempt has filled by `map`."""
    current = _find_current_job()
    return ("", set()) if current is None else (current.id, current._mapped_batches)


def get_queue_of_job(job: CurrentJob) -> "JobQueue":
    """Return a client for the queue that holds the job, which need not be the default queue."""
    return queue_of_job(getattr(job._channel, "queue_client", None))  # A test may pass None to `CurrentJob.of`.


def get_claimed_job(job: CurrentJob) -> Mapping[str, Any]:
    """Return the job as `JobQueue.take` returned it."""
    return job._claimed_job


class JobLogFilter(logging.Filter):
    """A logging filter that adds details of the current job to every record and rejects none.

    Add it to a handler to use these attributes in a format such as `"%(job)s %(task)s %(message)s"`:

    - `job`: ID of the job, or `"-"` outside a job.
    - `task`: Name of the task, or `"-"` outside a job.
    - `attempt`: Number of the attempt, or 0 outside a job.
    - `tried`: Number of earlier failures plus 1, or 0 outside a job. Unlike `attempt`, it does not count snoozed
      and released attempts.
    """

    def filter(self, record: logging.LogRecord) -> bool:
        """Add the job attributes to a log record and return True.

        Args:
            record: The record to annotate. The job is taken from the calling thread.
        """
        current = _find_current_job()
        record.job, record.task, record.attempt, record.tried = (
            (current.id, current.task, current.attempt, current.failures + 1) if current else ("-", "-", 0, 0)
        )
        return True
