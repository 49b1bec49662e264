"""Removal of arguments and results, and of the texts that may quote them, for `hide_arguments`.

An error message such as `KeyError: 'ada@example.org'` reveals an argument, so only the exception's type is kept. A
traceback is reduced to its file names, line numbers and function names. A text field is hidden unless it is listed
here, so a field that a later release adds is hidden too.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final, cast

from glassraft.api_types import BulkDetails, JobDetails, JobSummary, ScheduleDetails, ScheduleRun, TaskError
from glassraft.explanation_types import Answer
from glassraft.jobqueue.commands.job_filters import TEXT_FILTERS
from glassraft.rpc.xmlrpc_faults import Fault

HIDDEN: Final = "(hidden)"

_VISIBLE_FIELDS: Final = frozenset(
    {"id", "state", "queue", "task", "worker", "tags", "batch", "partition", "after", "event", "from", "to"}
    | {"on_dependency", "on_conflict", "backoff", "backoff_delays"}
)
_OMITTED_FIELDS: Final = frozenset({"result", "trace"})

_EXCEPTION_TYPE: Final = re.compile(r"(?:\w+\.)*\w*(?:Error|Exception|Timeout|Exit|DoesNotExist)(?=:|\Z)", re.ASCII)
"""A task that raises `GiveUp` chooses its whole message, so not every word before a colon is the name of a type."""
_QUEUE_MESSAGE: Final = re.compile(r"cancelled by hand|job \w+, which it comes after, is (?:dead|cancelled)")
_FRAME: Final = re.compile(r'^[ |]+(File "[^"\n]+", line \d+, in [\w<>.]+)$', re.MULTILINE)


def hide_in_summary(job: JobSummary) -> JobSummary:
    return cast(JobSummary, _hide_fields(job))


def hide_in_job(job: JobDetails) -> JobDetails:
    return cast(JobDetails, _hide_fields(job))


def hide_in_schedule(schedule: ScheduleDetails) -> ScheduleDetails:
    history = [_hide_rejection(event) for event in schedule["history"]]
    return cast(ScheduleDetails, {**schedule, "job": _hide_fields(schedule["job"]), "history": history})


def hide_in_schedule_run(run: ScheduleRun) -> ScheduleRun:
    return cast(ScheduleRun, _hide_rejection(run))


def hide_in_task_errors(errors: Sequence[TaskError]) -> list[TaskError]:
    """Merge the groups of errors by their exception's type. A group that another one includes is not counted twice."""
    merged: dict[str, TaskError] = {}
    for error in errors:
        if not any(other is not error and error["text"].startswith(other["text"]) for other in errors):
            text = _hide_error(error["text"])
            group = merged.setdefault(text, {"text": text, "example": text, "jobs": 0, "dead": 0})
            group["jobs"] += error["jobs"]
            group["dead"] += error["dead"]
    return sorted(merged.values(), key=lambda group: -group["jobs"])


def hide_in_answer(answer: Answer, job: JobDetails) -> Answer:
    """Remove the conclusion if the job has an error that it could quote. Read `job` after `answer`.

    The answer's wording cannot show this, because it depends on the leader's release.
    """
    has_error = job.get("error") or any(event.get("error") for event in job["history"])
    return replace(answer, conclusion="") if has_error else answer


def hide_in_bulk(operation: BulkDetails) -> BulkDetails:
    """Hide the text for which another client's bulk operation searches."""
    shown = {name: HIDDEN if name in TEXT_FILTERS else value for name, value in operation["filter"].items()}
    return cast(BulkDetails, {**operation, "filter": shown})


def hide_in_fault(fault: Fault) -> str:
    """Return a fault's message without the unique key that it may quote."""
    return "another job holds this job's key" if fault.name == "key_held" else fault.message


def _hide_fields(record: Mapping[str, Any]) -> dict[str, Any]:
    return {name: _hide_field(name, value) for name, value in record.items() if name not in _OMITTED_FIELDS}


def _hide_field(name: str, value: Any) -> Any:
    match name:
        case "args" | "kwargs" | "arguments":
            return type(value)()
        case "history":
            return [_hide_fields(event) for event in value]
        case "on_dead":
            return _hide_fields(value) | {"args": "[]", "kwargs": "{}"}
        case "error":
            return _hide_error(value)
        case "traceback":
            return "".join(f"  {frame}\n" for frame in _FRAME.findall(value)) or HIDDEN
    return value if name in _VISIBLE_FIELDS or isinstance(value, int | float) else HIDDEN


def _hide_error(error: str) -> str:
    if not error or _QUEUE_MESSAGE.fullmatch(error):
        return error
    match = _EXCEPTION_TYPE.match(error)
    return f"{match[0]}: {HIDDEN}" if match else HIDDEN


def _hide_rejection(run: Mapping[str, Any]) -> Mapping[str, Any]:
    """Hide why a schedule's job was rejected, because the reason may quote its key."""
    return {**run, "reason": HIDDEN} if run["event"] == "refused" else run
