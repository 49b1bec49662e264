"""Execution of jobs in the calling thread, for `JobQueue.inline` and `testing.drain`.

Each job is claimed, run and reported as a worker would do it, so states, history, progress, keys, limits and
dependencies behave normally. Unlike in a worker, a running job cannot time out or be stopped.
"""

import threading
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from glassraft.api_types import ClaimedJob
from glassraft.attempts import invocation, process_hooks
from glassraft.attempts.attempt_outcome import AttemptOutcome
from glassraft.attempts.current_job_context import NullWorkerChannel, WorkerChannel
from glassraft.client.client import JobQueue
from glassraft.embedded.clock import ManualClock
from glassraft.errors import BadArgument, GlassraftError, JobFailed
from glassraft.jobqueue.canonical_json import parse
from glassraft.jobqueue.commands.records import NON_RETRYABLE_COMPLETION_ERRORS, Release, Renewal
from glassraft.jobqueue.states import DEAD, READY, SCHEDULED
from glassraft.jobqueue.validators import HOUR_MS, SECOND_MS
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.tasks.job_handle import Progress
from glassraft.tasks.job_specs import JobSpec, get_declared_attempts
from glassraft.tasks.options import encode_open_options
from glassraft.tasks.outcomes import Cancel, Snooze

if TYPE_CHECKING:
    from glassraft.embedded.transport import EmbeddedTransport

INLINE_WORKER_NAME: Final = "in this thread"
JOB_LEASE_S: Final = HOUR_MS / SECOND_MS
"""Seconds of the lease on a job that runs in the calling thread: the maximum, because nothing renews it."""


def run_ready(
    queue: JobQueue, *, raise_errors: bool = False, retry: bool = True, should_stop: Callable[[], bool] = lambda: False
) -> Sequence[str]:
    """Run jobs from all queues in the calling thread until none is ready, and return their IDs.

    With `raise_errors`, raise the first failure after recording it. Without `retry`, a failed job is dead at once.
    `should_stop` is checked after each job.
    """
    ran = []
    for job, error in _run_attempts(queue, raise_errors=raise_errors, retry=retry):
        if raise_errors and error is not None:
            raise error
        ran.append(job)
        if should_stop():
            break
    return ran


def _run_attempts(queue: JobQueue, *, raise_errors: bool, retry: bool) -> Iterator[tuple[str, BaseException | None]]:
    """Run ready jobs, and yield each one's ID and any failure. `raise_errors` applies to waits inside a task."""
    run_others = partial(run_ready, queue, raise_errors=raise_errors, retry=retry)
    process_hooks.start_process_until_exit()
    while (job := _claim_next_job(queue)) is not None:
        yield job["id"], _run_attempt(queue, job, _InlineWorkerChannel(queue, job, run_others), retry)


def _run_attempt(queue: JobQueue, job: ClaimedJob, channel: WorkerChannel, retry: bool) -> BaseException | None:
    """Run a claimed job and report its outcome. Return the exception if the attempt failed, but raise Ctrl-C."""
    errors: list[BaseException] = []
    outcome = invocation.run_task(job, channel, is_inline=True, on_error=errors.append)
    if outcome.ok:
        return report_success(queue, job, parse(outcome.result), outcome.submit, retry)
    failure = report_unsuccessful_attempt(queue, job, outcome._replace(retry=retry and outcome.retry))
    if not errors or isinstance(errors[0], Snooze | Cancel):
        return failure
    if isinstance(errors[0], KeyboardInterrupt) and threading.current_thread() is threading.main_thread():
        raise errors[0]
    return errors[0]


class _InlineWorkerChannel(NullWorkerChannel):
    """The stand-in for a worker of a job that runs in the calling thread. It writes progress directly to the queue."""

    def __init__(self, queue: JobQueue, job: ClaimedJob, run_others: Callable[[], object]) -> None:
        self.queue_client: JobQueue = queue
        self._job = job
        self._run_others = run_others

    def report_progress(self, progress: Progress) -> None:
        item = (self._job["id"], self._job["token"], *progress)
        self.queue_client.extend(INLINE_WORKER_NAME, [item], lease=JOB_LEASE_S)

    def set_blocked_on_other_jobs(self, is_waiting: bool) -> None:
        """Run ready jobs when the task starts waiting, because no worker exists to run the awaited job."""
        if is_waiting:
            self._run_others()


def _claim_next_job(queue: JobQueue) -> ClaimedJob | None:
    names = [name for name, counts in queue.stats()["queues"].items() if counts.get(READY)]
    claimed = queue.take(INLINE_WORKER_NAME, names, 1, lease=JOB_LEASE_S) if names else ()
    if not claimed:
        return None
    [job] = claimed
    task = job["task"]
    attempts = get_declared_attempts([task]).get(task) if "max_attempts_from" in job else None
    try:
        options = encode_open_options(task, job.get("open_options", 0))
    except BadArgument:
        queue.release(job["id"], job["token"])
        raise
    if attempts or options:
        renewal = Renewal(job["id"], job["token"], max_attempts=attempts, options=options)
        queue.extend(INLINE_WORKER_NAME, [renewal.to_wire()], lease=JOB_LEASE_S)
        job["max_attempts"] = attempts or job["max_attempts"]
        job["timeout_ms"] = options.get("timeout_ms", job["timeout_ms"])
    return job


def report_success(
    queue: JobQueue, job: ClaimedJob, result: Any, submit: Sequence[JobSpec], retry: bool = True
) -> GlassraftError | None:
    """Mark a job as succeeded. If its result or follow-up jobs are rejected, fail the attempt and return the error."""
    try:
        queue.complete(job["id"], job["token"], result, submit)
    except GlassraftError as error:
        is_permanent = isinstance(error, BadArgument) or (
            isinstance(error, Fault) and error.name in NON_RETRYABLE_COMPLETION_ERRORS
        )
        outcome = AttemptOutcome(False, error=f"completion was rejected: {error}", retry=retry and not is_permanent)
        report_unsuccessful_attempt(queue, job, outcome)
        return error
    return None


def report_unsuccessful_attempt(queue: JobQueue, job: ClaimedJob, outcome: AttemptOutcome) -> JobFailed | None:
    """Report that a task failed, postponed its job (`Snooze`) or cancelled it. Log and return a failure."""
    if outcome.cancel:
        queue.cancel_attempt(job["id"], job["token"], outcome.error)
        return None
    if outcome.snooze_s is None:
        error = outcome.error
        state = queue.fail(job["id"], job["token"], error, outcome.traceback, retry=outcome.retry)
    else:
        delay_ms = round(1_000 * outcome.snooze_s)
        release = Release(job["id"], job["token"], delay_ms, outcome.error, pending_calls=outcome.pending_calls)
        state = queue._worker_client.report_one(release)
        if state != DEAD:
            return None
        error = queue.get(job["id"]).get("error", "")
    if not outcome.is_logged:
        log = invocation.LOGGER.error if state == DEAD else invocation.LOGGER.warning
        cause = outcome.traceback.rstrip() or error
        log("%s %s failed in attempt %d and is now %s:\n%s", job["id"], job["task"], job["attempt"], state, cause)
    return JobFailed(job["id"], state, error)


def next_scheduled_job_due_ms(queue: JobQueue) -> int | None:
    """Return when the earliest scheduled job is due, in epoch milliseconds, or None if no job is scheduled."""
    earliest: int | None = None
    after = ""
    while True:
        page = queue.list(state=SCHEDULED, limit=1_000, after=after)
        for job in page["jobs"]:
            earliest = job["at_ms"] if earliest is None else min(earliest, job["at_ms"])
        after = page["next"]
        if not after:
            return earliest


class InlineJobQueue(JobQueue):
    """An in-process queue that runs all runnable jobs in the calling thread after each command.

    Jobs run after the command has returned, because jobs that they submit may use the same session.
    """

    def __init__(self, transport: "EmbeddedTransport", clock: ManualClock, *, raise_errors: bool = False) -> None:
        """Wrap the transport of an in-process queue, which must use `clock` as its time source."""
        super().__init__(transport)
        self._plain_client = JobQueue(transport)
        self._embedded = transport
        self._clock = clock
        self._raise_errors = raise_errors

    def _call_in_session(self, method: str, *params: Any, **options: Any) -> dict[str, Any]:
        response = super()._call_in_session(method, *params, **options)
        self._run_until_idle()
        return response

    def _run_until_idle(self) -> None:
        """Run all jobs before raising a failure, because any job that was left would run in an unrelated command."""
        errors: list[BaseException] = []
        while True:
            attempts = _run_attempts(self._plain_client, raise_errors=self._raise_errors, retry=not self._raise_errors)
            errors += [error for _, error in attempts if self._raise_errors and error is not None]
            next_ms = next_scheduled_job_due_ms(self._plain_client)
            if next_ms is None:
                break
            self._embedded.suspend_leases_until(next_ms)  # The caller may itself be a running task.
            self._clock.move(max(0, next_ms - self._clock.now_ms()) / SECOND_MS)
        if errors:
            raise errors[0]
