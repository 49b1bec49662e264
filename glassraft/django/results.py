"""The conversion of a job and its history to Django's `TaskResult`."""

import builtins
import re
import secrets
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import fields
from datetime import UTC, datetime
from typing import Any, Final

from django.conf import settings
from django.tasks import TaskResult, TaskResultStatus
from django.tasks.base import TaskError
from django.tasks.exceptions import TaskResultDoesNotExist
from django.utils import timezone

from glassraft.api_types import HistoryEvent, JobDetails
from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError, JobFailed
from glassraft.jobqueue.ids import is_deferred_id
from glassraft.jobqueue.states import CANCELLED, DEAD, RUNNING, SUCCEEDED
from glassraft.tasks.job_handle import Job
from glassraft.tasks.job_specs import get_dependencies

_STATUS_BY_STATE: Final = {
    RUNNING: TaskResultStatus.RUNNING,
    SUCCEEDED: TaskResultStatus.SUCCESSFUL,
    DEAD: TaskResultStatus.FAILED,
    CANCELLED: TaskResultStatus.FAILED,
}
_EXCEPTION_NAME_PATTERN: Final = re.compile(r"^([^\W\d][\w.<>]*)(?::|$)", re.MULTILINE)
"""The class name in an error as Python formats it. Only the indented lines of a `SyntaxError` come before it."""


def make_deferred_id() -> str:
    """Return the ID of a result whose job does not exist yet. The job will have it as a tag, which is indexed."""
    return f"deferred-{secrets.token_hex(16)}"


def without_deferred_dependencies(options: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return job options that can be validated before the deferred IDs in `after` are resolved."""
    dependencies = get_dependencies(options)
    if not any(map(is_deferred_id, dependencies)):
        return options
    return {**options, "after": [each for each in dependencies if not is_deferred_id(each)]}


def result_id_of_job(job_id: str, tags: Sequence[str]) -> str:
    return next(filter(is_deferred_id, tags), job_id)


def find_job_id(queue: JobQueue, result_id: str) -> str:
    """Return the ID of a result's job. Raise `TaskResultDoesNotExist` if a deferred result has no job."""
    if not is_deferred_id(str(result_id)):
        return result_id
    tagged = queue.list(tag=result_id)["jobs"]
    if not tagged:
        raise TaskResultDoesNotExist(result_id)
    return tagged[-1]["id"]  # A later job may have copied the tags of this one.


class JobError(TaskError):
    """A `TaskError` that never imports the path of its exception class, because the path comes from a job."""

    @property
    def exception_class(self) -> type[BaseException]:
        """The class of the exception, or `JobFailed` if this process has not imported it."""
        parts = self.exception_class_path.split(".")
        for length in range(len(parts) - 1, 0, -1):  # The class may be nested, like a model's `DoesNotExist`.
            found: object = sys.modules.get(".".join(parts[:length]))
            for name in parts[length:]:
                found = getattr(found, "__dict__", {}).get(name)
            if isinstance(found, type) and issubclass(found, BaseException):
                return found
        return JobFailed


class EnqueuedTaskResult(TaskResult):
    """The `TaskResult` of a new job, which equals the one that `get_result` returns.

    The response to a submission lacks the cluster's time. To save a request, `enqueued_at` is read on first use.
    """

    @classmethod
    def of(cls, task: Any, job: Job[Any], spec: Mapping[str, Any]) -> Any:
        result_id = result_id_of_job(job.id, spec["tags"] or ())
        result = new_result(task, result_id, spec["args"], spec["kwargs"], result_class=cls)
        object.__delattr__(result, "enqueued_at")
        vars(result).update(_job=job, _local_time=timezone.now())
        return result

    def __getattr__(self, name: str) -> Any:
        if name != "enqueued_at":
            raise AttributeError(f"'TaskResult' object has no attribute {name!r}")
        enqueued_at = self._local_time
        with suppress(GlassraftError):  # The job may have been pruned, or the cluster may be unavailable.
            enqueued_at = _to_datetime(self._job.refresh()["submitted_ms"])
        object.__setattr__(self, name, enqueued_at)
        return enqueued_at

    def __eq__(self, other: object) -> bool:
        """Compare all fields but the task, because `get_result` does not restore the job options of `Task.using`."""
        names = (each.name for each in fields(TaskResult) if each.name != "task")
        return isinstance(other, TaskResult) and all(getattr(self, n) == getattr(other, n) for n in names)


def new_result(
    task: Any,
    result_id: str,
    args: Sequence[Any],
    kwargs: Mapping[str, Any],
    *,
    result_class: Any = TaskResult,
    **known: Any,
) -> Any:
    """Return the `TaskResult` of a job that has not started, except for the `known` fields."""
    times = dict.fromkeys(("enqueued_at", "started_at", "last_attempted_at", "finished_at"))
    defaults = {"status": TaskResultStatus.READY, "errors": [], "worker_ids": [], **times}
    return result_class(task=task, id=result_id, args=args, kwargs=kwargs, backend=task.backend, **defaults | known)


def result_of_job(task: Any, job: JobDetails) -> Any:
    """Return the `TaskResult` of a job as `JobQueue.get` describes it."""
    starts = _starts_of_attempts(job["history"])
    workers = [start.get("worker", "") for start in starts]
    forgotten_attempts = job["failures"] + (job["state"] in (RUNNING, SUCCEEDED)) - len(workers)
    result = new_result(
        task,
        result_id_of_job(job["id"], job.get("tags", ())),
        job["args"],
        job["kwargs"],
        status=_STATUS_BY_STATE.get(job["state"], TaskResultStatus.READY),
        enqueued_at=_to_datetime(job["submitted_ms"]),
        started_at=_to_datetime(starts[0]["ms"]) if starts else None,
        last_attempted_at=_to_datetime(starts[-1]["ms"]) if starts else None,
        finished_at=_to_datetime(job["finished_ms"]) if "finished_ms" in job else None,
        worker_ids=[""] * forgotten_attempts + workers,  # The history holds only the last 50 events.
        errors=[_to_error(event) for event in job["history"] if _is_failure(event)],
    )
    object.__setattr__(result, "_return_value", job.get("result"))
    return result


def task_of_job(task: Any, job: Mapping[str, Any], alias: str) -> Any:
    """Return a declared task with the queue, priority and start time of one of its stored or claimed jobs."""
    is_deferred = job["failures"] == 0 and job.get("at_ms", 0) > job["submitted_ms"]  # A retry overwrites the time.
    run_after = _to_datetime(job["at_ms"]) if is_deferred else None
    return copy_task(task, backend=alias, queue_name=job["queue"], priority=job["priority"], run_after=run_after)


def copy_task(task: Any, **changes: Any) -> Any:
    """Copy a task without validation. A job that was submitted in another way may have any queue and priority."""
    copy = object.__new__(type(task))
    for each in fields(task):
        object.__setattr__(copy, each.name, changes.get(each.name, getattr(task, each.name)))
    return copy


def _starts_of_attempts(history: Sequence[HistoryEvent]) -> list[HistoryEvent]:
    """Return the events in which a worker claimed the job.

    An attempt that ended with a snooze or a release is left out, unless that ended the job, as `Cancel` does.
    """
    released = {event["attempt"] for event in history if event["event"] == "released" and not _is_failure(event)}
    return [event for event in history if event["event"] == "taken" and event["attempt"] not in released]


def _is_failure(event: HistoryEvent) -> bool:
    return event["to"] in (DEAD, CANCELLED) or (bool(event.get("error")) and event["event"] != "released")


def _to_error(event: HistoryEvent) -> JobError:
    """Convert a failure. One without an exception, such as a timeout or a cancellation, has the class `JobFailed`."""
    message = event.get("error") or f"the job is {event['to']}"
    match = _EXCEPTION_NAME_PATTERN.search(message)
    name = match[1] if match else ""
    if "." in name:
        path = name
    elif isinstance(getattr(builtins, name, None), type):
        path = f"builtins.{name}"
    elif name and event.get("traceback"):  # Python omits the module of a class from the main script too.
        path = f"__main__.{name}"
    else:
        path = f"{JobFailed.__module__}.{JobFailed.__qualname__}"
    return JobError(exception_class_path=path, traceback=event.get("traceback") or message)


def _to_datetime(ms: int) -> datetime:
    return datetime.fromtimestamp(ms / 1_000, UTC if settings.USE_TZ else None)
