"""The options with which a job can be submitted, and a validator for each.

docs/reference/options.md shows the same table.
"""

from collections.abc import Mapping
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.validators import (
    DAY_MS,
    DEFAULT_COMMAND_SIZE_LIMITS,
    HOUR_MS,
    MAX_DURATION_MS,
    MAX_TIMESTAMP_MS,
    MIN_RETENTION_MS,
    SECOND_MS,
    SizeLimits,
    Validator,
    check_name,
    check_payload_size,
    choice_validator,
    encode_payload_any_size,
    int_validator,
    name_validator,
    reject_unknown_options,
    short_repr,
)

MAX_PRIORITY: Final = 1_000


def _check_args(value: Any) -> Any:
    if not isinstance(value, list | tuple):
        raise BadArgument(f"args must be a list, not {short_repr(value)}")
    return encode_payload_any_size(value, "args") if value else None


def _check_kwargs(value: Any) -> Any:
    if not isinstance(value, Mapping):
        raise BadArgument(f"kwargs must be an object, not {short_repr(value)}")
    return encode_payload_any_size(dict(value), "kwargs") if value else None


MAX_BACKOFF_LIST_LENGTH: Final = 100


def _check_backoff_delays(value: Any) -> list[int]:
    if not isinstance(value, list | tuple) or not 1 <= len(value) <= MAX_BACKOFF_LIST_LENGTH:
        raise BadArgument(
            f"backoff.delays_ms must be a list of 1 to {MAX_BACKOFF_LIST_LENGTH} delays, not {short_repr(value)}"
        )
    return [_check_backoff_delay(each) for each in value]


_check_backoff_delay = int_validator("a delay in backoff.delays_ms", 0, 30 * DAY_MS)

_BACKOFF_VALIDATORS: Final[Mapping[str, Validator]] = {
    "base_ms": int_validator("backoff.base_ms", 0, DAY_MS),
    "factor": int_validator("backoff.factor (thousandths)", 1_000, 100_000),
    "cap_ms": int_validator("backoff.cap_ms", 0, 30 * DAY_MS),
    "delays_ms": _check_backoff_delays,
}


def _check_backoff(value: Any) -> dict[str, Any]:
    if not isinstance(value, Mapping):
        raise BadArgument(f"backoff must be an object, not {short_repr(value)}")
    reject_unknown_options(value, _BACKOFF_VALIDATORS, "unknown backoff option")
    if "delays_ms" in value and len(value) > 1:
        raise BadArgument("backoff.delays_ms lists every delay and cannot be combined with base_ms, factor or cap_ms")
    return {key: _BACKOFF_VALIDATORS[key](part) for key, part in value.items()}


check_lease_duration = int_validator("lease_ms", SECOND_MS, HOUR_MS)

DEBOUNCE_POLICY: Final = "debounce"
DUPLICATE_JOB_POLICIES: Final = ("return", "replace", "refuse", DEBOUNCE_POLICY)
FAILED_DEPENDENCY_POLICIES: Final = ("cancel", "run")
MAX_DEPENDENCIES_PER_JOB: Final = 1_000


def _check_dependencies(value: Any) -> Any:
    """Validate a job's dependencies: job IDs, or list positions of jobs that the same command submits earlier."""
    if not isinstance(value, list | tuple) or len(value) > MAX_DEPENDENCIES_PER_JOB:
        raise BadArgument(
            f"after must be a list of up to {MAX_DEPENDENCIES_PER_JOB} IDs or positions, not {short_repr(value)}"
        )
    check_position = int_validator("a position in after", 0, ids.IDS_PER_LOG_ENTRY - 1)
    return [
        check_position(each) if isinstance(each, int) else ids.format_job_id(ids.parse_job_id(each)) for each in value
    ] or None


MAX_TAGS: Final = 20


def _check_tags(value: Any) -> Any:
    """Validate a job's tags and return them sorted, without duplicates."""
    if not isinstance(value, list | tuple) or len(value) > MAX_TAGS:
        raise BadArgument(f"tags must be a list of up to {MAX_TAGS} names, not {short_repr(value)}")
    return sorted({check_name(tag, "a tag") for tag in value}) or None


def _check_dead_job_handler(value: Any) -> Any:
    """Validate the handler job that runs if a job fails for good. It may have no dependencies, batch or handler."""
    job = _check_options({"task": value} if isinstance(value, str) else value)
    for option in ("after", "on_dependency", "batch", "on_dead"):
        if option in job:
            raise BadArgument(f"the job in on_dead cannot have the option {option}")
    if is_debounced(job):
        raise BadArgument("the job in on_dead cannot be debounced, because it handles one particular dead job")
    return job


def _check_queue_partition_name(value: Any) -> Any:
    """Validate the name of a queue partition (a tenant of the queue). An empty name selects the default one."""
    return check_name(value, "partition") if value else None


MAX_TRACE_CONTEXT_LENGTH: Final = 1_024
"""Maximum JSON length of a job's distributed-tracing context. IDs need a few hundred characters; baggage the rest."""


def _check_trace_context(value: Any) -> Any:
    """Validate a distributed-tracing context, which maps arbitrary string keys to strings."""
    if not isinstance(value, Mapping) or not all(isinstance(text, str) for entry in value.items() for text in entry):
        raise BadArgument(f"trace must be an object with string values, not {short_repr(value)}")
    size = len(canonical(dict(value)))
    if size > MAX_TRACE_CONTEXT_LENGTH:
        raise BadArgument(f"trace must be at most {MAX_TRACE_CONTEXT_LENGTH} characters of JSON, not {size}")
    return dict(value) or None


check_max_attempts = int_validator("max_attempts", 1, 10_000)

JOB_OPTION_VALIDATORS: Final[Mapping[str, Validator]] = {
    "task": name_validator("task"),
    "args": _check_args,
    "kwargs": _check_kwargs,
    "queue": name_validator("queue"),
    "priority": int_validator("priority", -MAX_PRIORITY, MAX_PRIORITY),
    "delay_ms": int_validator("delay_ms", 0, MAX_DURATION_MS),
    "at_ms": int_validator("at_ms", 0, MAX_TIMESTAMP_MS),
    "timeout_ms": int_validator("timeout_ms", SECOND_MS, 30 * DAY_MS),
    "max_attempts": check_max_attempts,
    "backoff": _check_backoff,
    "lease_ms": check_lease_duration,
    "deadline_ms": int_validator("deadline_ms", 0, MAX_TIMESTAMP_MS),
    "start_within_ms": int_validator("start_within_ms", 0, MAX_DURATION_MS),
    "after": _check_dependencies,
    "on_dependency": choice_validator("on_dependency", FAILED_DEPENDENCY_POLICIES),
    "key": name_validator("key"),
    "partition": _check_queue_partition_name,
    "unique_for_ms": int_validator("unique_for_ms", 0, MAX_DURATION_MS),
    "on_conflict": choice_validator("on_conflict", DUPLICATE_JOB_POLICIES),
    "max_wait_ms": int_validator("max_wait_ms", 0, MAX_DURATION_MS),
    "retention_ms": int_validator("retention_ms", MIN_RETENTION_MS, MAX_DURATION_MS),
    "tags": _check_tags,
    "batch": name_validator("batch"),
    "on_dead": _check_dead_job_handler,
    "trace": _check_trace_context,
}
"""The validator for each job option. An option whose value is None is treated as omitted."""


def check_job(item: Any, limits: SizeLimits = DEFAULT_COMMAND_SIZE_LIMITS) -> dict[str, Any]:
    """Validate a job and return it as a command stores it, with `args` and `kwargs` as JSON strings."""
    job = _check_options(item)
    _check_argument_sizes(job, limits)
    return job


def _check_options(item: Any) -> dict[str, Any]:
    """Validate all options of a job, except for the size of its arguments."""
    if not isinstance(item, Mapping):
        raise BadArgument(f"a job must be an object, not {short_repr(item)}")
    reject_unknown_options(item, JOB_OPTION_VALIDATORS, "unknown job option")
    job = {}
    for key, value in item.items():
        if value is not None:
            checked = JOB_OPTION_VALIDATORS[key](value)
            if checked is not None:
                job[key] = checked
    if "task" not in job:
        raise BadArgument("a job needs a task")
    if "delay_ms" in job and "at_ms" in job:
        raise BadArgument("a job may have delay_ms or at_ms, but not both")
    if "deadline_ms" in job and "start_within_ms" in job:
        raise BadArgument("a job may have deadline_ms or start_within_ms, but not both")
    if "key" not in job and ("unique_for_ms" in job or "on_conflict" in job):
        raise BadArgument("unique_for_ms and on_conflict require a key")
    if is_debounced(job):
        _check_debounce_options(job)
    elif "max_wait_ms" in job:
        raise BadArgument('max_wait_ms requires a key and on_conflict="debounce"')
    return job


def is_debounced(job: Mapping[str, Any]) -> bool:
    return job.get("on_conflict") == DEBOUNCE_POLICY


def _check_debounce_options(job: Mapping[str, Any]) -> None:
    """Reject the options that belong to one submission, which a later submission that replaces it would lose."""
    for option in ("after", "batch", "unique_for_ms"):
        if job.get(option):
            raise BadArgument(
                f"a debounced job cannot have the option {option}, because it stands for several submissions: "
                'remove the option, or use on_conflict="replace"'
            )


def _check_argument_sizes(checked: Mapping[str, Any], limits: SizeLimits) -> None:
    if "on_dead" in checked:
        _check_argument_sizes(checked["on_dead"], limits)
    for option in ("args", "kwargs"):
        if option in checked:
            check_payload_size(checked[option], option, limits)


UPDATABLE_OPTIONS: Final = ("args", "kwargs", "priority", "delay_ms", "at_ms", "queue")


def check_job_update(item: Any, limits: SizeLimits = DEFAULT_COMMAND_SIZE_LIMITS) -> dict[str, Any]:
    """Validate a change to one job: its ID and the options to change."""
    if not isinstance(item, Mapping):
        raise BadArgument(f"an update must be an object, not {short_repr(item)}")
    reject_unknown_options(item, ("job", *UPDATABLE_OPTIONS), "unknown update field")
    changes = {
        key: JOB_OPTION_VALIDATORS[key](value) for key, value in item.items() if key != "job" and value is not None
    }
    if not changes:
        raise BadArgument(f"an update must change at least one of {', '.join(UPDATABLE_OPTIONS)}")
    if "delay_ms" in changes and "at_ms" in changes:
        raise BadArgument("an update may have delay_ms or at_ms, but not both")
    for part, empty in (("args", "[]"), ("kwargs", "{}")):
        if part in changes:
            changes[part] = changes[part] or empty
    _check_argument_sizes(changes, limits)
    return {"job": ids.format_job_id(ids.parse_job_id(item.get("job", ""))), **changes}
