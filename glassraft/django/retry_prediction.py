"""The prediction of whether a job will run again, because `task_finished` is sent before the cluster decides that."""

import json
from asyncio import CancelledError
from collections.abc import Mapping
from typing import Any

from glassraft.attempts.attempt_outcome import AttemptOutcome
from glassraft.attempts.current_job_context import CurrentJob, get_claimed_job, get_queue_of_job
from glassraft.attempts.hook_failures import HookFailure
from glassraft.attempts.invocation import may_retry_after_timeout
from glassraft.errors import GlassraftError
from glassraft.jobqueue.ids import parse_job_id
from glassraft.jobqueue.machine.jobs import backoff
from glassraft.tasks.outcomes import Cancel, JobTimedOut, Snooze
from glassraft.tasks.registry import TASKS


def will_run_again(
    job: CurrentJob, error: BaseException, elapsed_s: float, hook_failure: HookFailure | None = None
) -> bool:
    """Return True if another attempt follows the one that has raised `error` after running for `elapsed_s`."""
    if not _allows_another_attempt(job, error, hook_failure):
        return False
    start_within_ms = get_claimed_job(job).get("start_within_ms")
    if start_within_ms is None and not job.cancelled():
        return True
    try:
        details = get_queue_of_job(job).get(job.id)
    except GlassraftError:  # An outage must not replace the task's own exception.
        return True
    if "cancel_requested_ms" in details:
        return False
    return start_within_ms is None or 1_000 * elapsed_s + _next_delay_ms(job, details, error) < start_within_ms


def _allows_another_attempt(job: CurrentJob, error: BaseException, hook_failure: HookFailure | None) -> bool:
    if isinstance(error, Snooze):
        return True
    if isinstance(error, Cancel) or job.failures + 1 >= get_claimed_job(job)["max_attempts"]:
        return False
    if hook_failure is not None and hook_failure.may_retry(TASKS[job.task], error):
        return True
    is_async_timeout = isinstance(error, CancelledError) and job.timeout is not None and job.cancelled()
    if is_async_timeout or isinstance(error, JobTimedOut):
        return may_retry_after_timeout(job.task, AttemptOutcome(False))
    return hook_failure is None and TASKS[job.task].may_retry(error)


def _next_delay_ms(job: CurrentJob, details: Mapping[str, Any], error: BaseException) -> float:
    if isinstance(error, Snooze):
        return 1_000 * error.seconds
    if "backoff_delays" in details:
        return backoff.retry_delay_from_list_ms(json.loads(details["backoff_delays"]), job.failures + 1)
    return backoff.backoff_ms(
        parse_job_id(job.id),
        job.attempt,
        job.failures + 1,
        details.get("backoff_base_ms", backoff.DEFAULT_BASE_MS),
        details.get("backoff_factor", backoff.DEFAULT_FACTOR),
        details.get("backoff_cap_ms", backoff.DEFAULT_CAP_MS),
    )
