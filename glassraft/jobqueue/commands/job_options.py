"""The options with which a job can be submitted, and a validator for each.

docs/reference.md shows the same table.
"""

from collections.abc import Mapping
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.fields import (
    DAY_MS,
    HOUR_MS,
    LAST_INSTANT_MS,
    LEAST_RETENTION_MS,
    LIMITS,
    LONGEST_MS,
    SECOND_MS,
    Check,
    Limits,
    check_name,
    integer,
    named,
    one_of,
    refuse_large,
    refuse_unknown,
    shown,
    unmeasured,
)

HIGHEST: Final = 1_000


def _arguments_list(value: Any) -> Any:
    if not isinstance(value, list | tuple):
        raise BadArgument(f"args must be a list, not {shown(value)}")
    return unmeasured(value, "args") if value else None


def _arguments_object(value: Any) -> Any:
    if not isinstance(value, Mapping):
        raise BadArgument(f"kwargs must be an object, not {shown(value)}")
    return unmeasured(dict(value), "kwargs") if value else None


MAX_DELAYS: Final = 100


def _delays(value: Any) -> list[int]:
    if not isinstance(value, list | tuple) or not 1 <= len(value) <= MAX_DELAYS:
        raise BadArgument(f"backoff.delays_ms must be a list of 1 to {MAX_DELAYS} delays, not {shown(value)}")
    return [_delay(each) for each in value]


_delay = integer("a delay in backoff.delays_ms", 0, 30 * DAY_MS)

_BACKOFF: Final[Mapping[str, Check]] = {
    "base_ms": integer("backoff.base_ms", 0, DAY_MS),
    "factor": integer("backoff.factor (thousandths)", 1_000, 100_000),
    "cap_ms": integer("backoff.cap_ms", 0, 30 * DAY_MS),
    "delays_ms": _delays,
}


def _backoff(value: Any) -> dict[str, Any]:
    if not isinstance(value, Mapping):
        raise BadArgument(f"backoff must be an object, not {shown(value)}")
    refuse_unknown(value, _BACKOFF, "backoff has no part")
    if "delays_ms" in value and len(value) > 1:
        raise BadArgument(
            "backoff.delays_ms stands alone: it says each delay, without base_ms, factor and cap_ms"
        )
    return {key: _BACKOFF[key](part) for key, part in value.items()}


check_lease = integer("lease_ms", SECOND_MS, HOUR_MS)

ON_CONFLICT: Final = ("return", "replace", "refuse")
ON_DEPENDENCY: Final = ("cancel", "run")
MAX_AFTER: Final = 1_000


def _after(value: Any) -> Any:
    """Validate a job's dependencies, which are job IDs or positions of earlier items in the same command."""
    if not isinstance(value, list | tuple) or len(value) > MAX_AFTER:
        raise BadArgument(f"after must be a list of up to {MAX_AFTER} ids or positions, not {shown(value)}")
    position = integer("a position in after", 0, ids.POSITIONS - 1)
    return [
        position(each) if isinstance(each, int) else ids.to_text(ids.from_text(each)) for each in value
    ] or None


MAX_TAGS: Final = 20


def _tags(value: Any) -> Any:
    """Validate a job's tags and return them sorted, without duplicates."""
    if not isinstance(value, list | tuple) or len(value) > MAX_TAGS:
        raise BadArgument(f"tags must be a list of up to {MAX_TAGS} names, not {shown(value)}")
    return sorted({check_name(tag, "a tag") for tag in value}) or None


def _on_dead(value: Any) -> Any:
    """Validate the job to submit when a job dies: a task name, or a job without dependencies, batch or `on_dead`."""
    job = _check_options({"task": value} if isinstance(value, str) else value)
    for option in ("after", "on_dependency", "batch", "on_dead"):
        if option in job:
            raise BadArgument(f"the job in on_dead takes no {option}")
    return job


def _partition(value: Any) -> Any:
    """Validate a queue partition name. An empty name selects the default partition."""
    return check_name(value, "partition") if value else None


MAX_TRACE: Final = 1_024
"""Maximum length of a trace context's JSON. IDs and state need a few hundred characters, and the rest is baggage."""


def _trace(value: Any) -> Any:
    """Validate a distributed-tracing context, which maps arbitrary string keys to strings."""
    if not isinstance(value, Mapping) or not all(
        isinstance(text, str) for entry in value.items() for text in entry
    ):
        raise BadArgument(f"trace must be an object of texts, not {shown(value)}")
    size = len(canonical(dict(value)))
    if size > MAX_TRACE:
        raise BadArgument(f"trace must be up to {MAX_TRACE} characters of JSON, not {size}")
    return dict(value) or None


check_attempts = integer("max_attempts", 1, 10_000)

JOB_OPTIONS: Final[Mapping[str, Check]] = {
    "task": named("task"),
    "args": _arguments_list,
    "kwargs": _arguments_object,
    "queue": named("queue"),
    "priority": integer("priority", -HIGHEST, HIGHEST),
    "delay_ms": integer("delay_ms", 0, LONGEST_MS),
    "at_ms": integer("at_ms", 0, LAST_INSTANT_MS),
    "timeout_ms": integer("timeout_ms", SECOND_MS, 30 * DAY_MS),
    "max_attempts": check_attempts,
    "backoff": _backoff,
    "lease_ms": check_lease,
    "deadline_ms": integer("deadline_ms", 0, LAST_INSTANT_MS),
    "start_within_ms": integer("start_within_ms", 0, LONGEST_MS),
    "after": _after,
    "on_dependency": one_of("on_dependency", ON_DEPENDENCY),
    "key": named("key"),
    "partition": _partition,
    "unique_for_ms": integer("unique_for_ms", 0, LONGEST_MS),
    "on_conflict": one_of("on_conflict", ON_CONFLICT),
    "retention_ms": integer("retention_ms", LEAST_RETENTION_MS, LONGEST_MS),
    "tags": _tags,
    "batch": named("batch"),
    "on_dead": _on_dead,
    "trace": _trace,
}
"""The validator for each job option. An option whose value is None is treated as omitted."""


def check_job(item: Any, limits: Limits = LIMITS) -> dict[str, Any]:
    """Validate a job and return it as a command stores it, with `args` and `kwargs` as canonical JSON strings."""
    job = _check_options(item)
    _refuse_large_arguments(job, limits)
    return job


def _check_options(item: Any) -> dict[str, Any]:
    """Validate all options of a job, except for the size of its arguments."""
    if not isinstance(item, Mapping):
        raise BadArgument(f"a job must be an object, not {shown(item)}")
    refuse_unknown(item, JOB_OPTIONS, "a job has no option")
    job = {}
    for key, value in item.items():
        if value is not None:
            checked = JOB_OPTIONS[key](value)
            if checked is not None:
                job[key] = checked
    if "task" not in job:
        raise BadArgument("a job needs a task")
    if "delay_ms" in job and "at_ms" in job:
        raise BadArgument("a job takes delay_ms or at_ms, not both")
    if "deadline_ms" in job and "start_within_ms" in job:
        raise BadArgument("a job takes deadline_ms or start_within_ms, not both")
    if "key" not in job and ("unique_for_ms" in job or "on_conflict" in job):
        raise BadArgument("unique_for_ms and on_conflict are about a key, and the job has none")
    return job


def _refuse_large_arguments(checked: Mapping[str, Any], limits: Limits) -> None:
    if "on_dead" in checked:
        _refuse_large_arguments(checked["on_dead"], limits)
    for what in ("args", "kwargs"):
        if what in checked:
            refuse_large(checked[what], what, limits)


CHANGES: Final = ("args", "kwargs", "priority", "delay_ms", "at_ms", "queue")
"""The job options that an Update command can change."""


def check_changes(item: Any, limits: Limits = LIMITS) -> dict[str, Any]:
    """Validate one item of an Update command: a job ID and the options to change."""
    if not isinstance(item, Mapping):
        raise BadArgument(f"a change must be an object, not {shown(item)}")
    refuse_unknown(item, ("job", *CHANGES), "an update has no part")
    changes = {
        key: JOB_OPTIONS[key](value) for key, value in item.items() if key != "job" and value is not None
    }
    if not changes:
        raise BadArgument(f"an update changes at least one of {', '.join(CHANGES)}")
    if "delay_ms" in changes and "at_ms" in changes:
        raise BadArgument("an update takes delay_ms or at_ms, not both")
    for part, empty in (("args", "[]"), ("kwargs", "{}")):
        if part in changes:
            changes[part] = changes[part] or empty
    _refuse_large_arguments(changes, limits)
    return {"job": ids.to_text(ids.from_text(item.get("job", ""))), **changes}
