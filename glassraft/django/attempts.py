"""The task context and the signals that Django's API prescribes for each attempt at a job in a worker."""

import json
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from traceback import format_exception
from typing import Any, Final

from django.tasks import TaskContext, TaskResult, TaskResultStatus, signals, task_backends
from django.utils import timezone

from glassraft.attempts.current_job_context import current_job, get_claimed_job, get_queue_of_job
from glassraft.attempts.hook_failures import HookFailure
from glassraft.django import results
from glassraft.django.json_values import to_json_value
from glassraft.django.retry_prediction import will_run_again
from glassraft.errors import BadArgument, GlassraftError
from glassraft.jobqueue.validators import DEFAULT_COMMAND_SIZE_LIMITS, SizeLimits, check_payload_size, encode_payload
from glassraft.tasks.exception_groups import find_decisive_error
from glassraft.tasks.outcomes import Cancel, GiveUp, Snooze
from glassraft.tasks.registry import TASKS

_FIELDS_FROM_HISTORY: Final = ("enqueued_at", "started_at", "worker_ids", "errors")


class InvalidReturnValue(GiveUp, TypeError):
    """A task returned a value that is not JSON or is too large. A retry would repeat the work and fail again."""


class _RunningTaskResult(TaskResult):
    """The `TaskResult` of a running job, which reads the job's history only if one of its fields is used.

    Most jobs therefore cost no extra request, and can start while the cluster elects a leader.
    """

    job_id = ""
    is_first_claim = False

    def __getattr__(self, name: str) -> Any:
        if name not in _FIELDS_FROM_HISTORY:
            raise AttributeError(f"'TaskResult' object has no attribute {name!r}")
        stored = results.result_of_job(self.task, task_backends[self.backend].queue.get(self.job_id))
        for each in _FIELDS_FROM_HISTORY:
            try:
                object.__getattribute__(self, each)
            except AttributeError:
                object.__setattr__(self, each, getattr(stored, each))
        return getattr(self, name)

    @property
    def attempts(self) -> int:
        return 1 if self.is_first_claim else len(self.worker_ids)


class Attempt:
    """The current job's attempt. An exception in a signal receiver is logged and does not affect the job."""

    def __init__(self, task: Any, alias: str, args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
        job, now = current_job(), timezone.now()
        self._job = job
        self._started_at = time.monotonic()
        task = results.task_of_job(task, get_claimed_job(job), alias)
        self._sender = type(task_backends[alias])
        result_id = results.result_id_of_job(job.id, job.tags)
        self._result = results.new_result(task, result_id, args, kwargs, result_class=_RunningTaskResult)
        self._update(job_id=job.id)
        self._update(status=TaskResultStatus.RUNNING, last_attempted_at=now, is_first_claim=job.attempt == 1)
        for name in _FIELDS_FROM_HISTORY:
            object.__delattr__(self._result, name)
        if job.attempt == 1:
            self._update(started_at=now, errors=[])
        self.context_arguments = [TaskContext(task_result=self._result)] if task.takes_context else []

    def report_start(self) -> None:
        signals.task_started.send_robust(self._sender, task_result=self._result)

    def report_return(self, value: Any) -> Any:
        """Send `task_finished` for a task that returned `value`, and return the job's result."""
        if isinstance(value, Snooze | Cancel | GiveUp):
            raise value
        try:
            value = json.loads(json.dumps(to_json_value(value)))  # Keys become strings, as in a JSONField.
            self._check_result_size(encode_payload(value, "result"))  # Django's check allows NaN and any size.
        except (TypeError, ValueError, BadArgument) as error:
            raise InvalidReturnValue(f"the task's return value cannot be stored: {error}") from None
        self._finish(status=TaskResultStatus.SUCCESSFUL, finished_at=timezone.now(), _return_value=value)
        return value

    def report_error(self, error: BaseException, hook_failure: HookFailure | None = None) -> None:
        """Send `task_finished` for a task or hook that raised `error`. Call this while handling the exception."""
        cause = find_decisive_error(TASKS[self._job.task], error)
        if not isinstance(cause, Snooze):
            path = f"{type(cause).__module__}.{type(cause).__qualname__}"
            with suppress(GlassraftError):  # An outage must not replace the task's own exception.
                self._result.errors.append(
                    results.JobError(exception_class_path=path, traceback="".join(format_exception(error)))
                )
        if will_run_again(self._job, cause, time.monotonic() - self._started_at, hook_failure):
            self._finish(status=TaskResultStatus.READY)
        else:  # Django logs FAILED as an error, which it also mails to the admins.
            self._finish(status=TaskResultStatus.FAILED, finished_at=timezone.now())

    def _check_result_size(self, encoded: str) -> None:
        """Raise `TooLarge` if the cluster would reject a result. Only a result above the default costs a request."""
        if len(encoded) <= DEFAULT_COMMAND_SIZE_LIMITS.max_payload_bytes:
            return
        try:
            limit = get_queue_of_job(self._job).get_cluster()["settings"]["payload_bytes"]
        except GlassraftError:  # An outage must not discard the result.
            return
        check_payload_size(encoded, "result", SizeLimits(max_payload_bytes=limit))

    def _finish(self, **fields: Any) -> None:
        self._update(**fields)
        signals.task_finished.send_robust(self._sender, task_result=self._result)

    def _update(self, **fields: Any) -> None:
        for name, value in fields.items():
            object.__setattr__(self._result, name, value)  # Django's results are frozen.
