"""Conversion of job specs from the Python API, in seconds, to the wire format, in milliseconds and JSON.

This module checks only what the conversion needs. The nodes validate the rest (jobqueue/commands/job_options.py).
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from itertools import repeat
from typing import Any, Final, TypeAlias

from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.commands.commands import MAX_LINKS
from glassraft.jobqueue.commands.job_options import JOB_OPTIONS
from glassraft.jobqueue.fields import LIMITS
from glassraft.jobqueue.times import instant, refuse_date, seconds, to_come

Duration: TypeAlias = float | str | timedelta
"""A duration: seconds, a string such as `"10m"` or `"1h30m"`, or a `timedelta`."""
Instant: TypeAlias = float | str | datetime
"""A time: epoch seconds, a string such as `"2026-12-24 18:00"`, or a `datetime`. Local unless it has an offset."""

JobSpec: TypeAlias = Mapping[str, Any] | Sequence[Any]
"""A job to submit: a mapping of `task`, `args`, `kwargs` and options, `(name, args)`, or `(name, args, kwargs)`."""

_PLAIN: Final = (
    *("task", "args", "kwargs", "queue", "priority", "max_attempts"),
    *("key", "on_conflict", "after", "on_dependency", "tags", "batch", "partition", "trace"),
)
_INSTANTS: Final = ("at", "deadline")
_SECONDS: Final = ("delay", "at", "deadline", "start_within", "timeout", "lease", "retention", "unique_for")


def in_ms(duration: Duration) -> int:
    """Convert a duration to whole milliseconds. Raise `BadArgument` if it is invalid."""
    if isinstance(duration, str):
        duration = seconds(duration)
    return _ms(duration.total_seconds() if isinstance(duration, timedelta) else duration, "a timedelta")


def instant_ms(moment: Instant) -> int:
    """Convert a point in time to milliseconds since the epoch. Raise `BadArgument` if it is invalid."""
    if isinstance(moment, str):
        moment = instant(moment)
    if isinstance(moment, datetime):
        try:
            moment = moment.timestamp()
        except (ValueError, OverflowError, OSError) as error:  # For example, datetime.max east of Greenwich.
            raise BadArgument(f"{moment} is no time that can be kept: {error}") from None
    return _ms(moment, "a datetime")


def _ms(seconds: float, other: str) -> int:
    if type(seconds) not in (int, float) or not 0 <= seconds < 1e12:
        raise BadArgument(f"a time must be a number of seconds from 0, or {other}, not {seconds!r}")
    return round(seconds * 1_000)


def time_ms(name: str, value: Any) -> int:
    """Convert the duration or time in option `name` to milliseconds. A `BadArgument` includes the option's name."""
    try:
        if name not in _INSTANTS:
            return in_ms(value)
        if isinstance(value, str):
            value = to_come(instant(value))
        refuse_date(value)
        return instant_ms(value)
    except BadArgument as error:
        raise BadArgument(f"{name}: {error}") from None


def _backoff(parts: Mapping[str, Any]) -> dict[str, Any]:
    if not isinstance(parts, Mapping):
        raise BadArgument(f"a backoff has parts, as in {{'base': 2}}, and is not {str(parts)[:60]!r}")
    if any(part in parts for part in ("base_ms", "cap_ms", "delays_ms")):
        return dict(parts)  # Already in wire format.
    unknown = set(parts) - {"base", "factor", "cap", "delays"}
    if unknown:
        raise BadArgument(f"backoff has no part {min(unknown)!r}; those known are base, factor, cap, delays")
    ms: dict[str, Any] = {f"{part}_ms": in_ms(parts[part]) for part in ("base", "cap") if part in parts}
    if "delays" in parts:
        if not isinstance(parts["delays"], list | tuple):
            raise BadArgument(
                f"backoff's delays must be a list of seconds, not {str(parts['delays'])[:60]!r}"
            )
        ms["delays_ms"] = [in_ms(each) for each in parts["delays"]]
    return ms | ({"factor": _ms(parts["factor"], "a factor")} if "factor" in parts else {})


def _on_dead(value: Any) -> Any:
    """Convert an `on_dead` value (a task, task name or job spec) to wire format, including the task's options."""
    if isinstance(value, str):
        name, general = value, OPTIONS_OF_TASKS.get(value, {})
    elif hasattr(value, "job_options"):
        name, general = value.name, value.job_options
    else:
        try:
            return as_wire(as_mapping(value))
        except BadArgument as error:
            raise BadArgument(f"on_dead: {error}") from None
    # An `on_dead` job cannot have these options, so drop them from the task's defaults.
    possible = {
        option: each for option, each in general.items() if option not in ("on_dependency", "on_dead")
    }
    wire = as_wire(over(possible, {"task": name}))
    return wire if len(wire) > 1 else name


OPTIONS_OF_TASKS: Final[dict[str, Mapping[str, Any]]] = {}
"""Default job options of each registered task, by task name. `@task` adds the entries."""

_INSTEAD: Final = {"at": "delay", "delay": "at", "deadline": "start_within", "start_within": "deadline"}
ABOUT_A_KEY: Final = ("unique_for", "on_conflict")


def over(general: Mapping[str, Any], own: Mapping[str, Any]) -> dict[str, Any]:
    """Merge a job's options over its task's defaults, dropping defaults that conflict or need a missing `key`."""
    job = {**general, **own}
    for option, instead in _INSTEAD.items():
        if option in own and instead not in own:
            job.pop(instead, None)
    if job.get("key") is None:
        for option in ABOUT_A_KEY:
            if option not in own:
                job.pop(option, None)
    return job


def spec_of(task: Any, args: Sequence[Any], given: Mapping[str, Any]) -> Mapping[str, Any]:
    """Build a job spec from the arguments of `submit`. For a task name, `keywords` holds `kwargs` and job options."""
    if isinstance(task, str):
        if args and "args" in given:
            raise BadArgument(
                f"task {task!r}: its arguments stand behind the name, or in args=[...], and not in both"
            )
        return as_mapping({"task": task, "args": args, **given})
    if isinstance(task, Mapping) and "task" in task:
        raise BadArgument("a job that is written out already goes to submit_many([...])")
    if not hasattr(task, "spec"):
        raise BadArgument(
            f"{task!r} is no task: put @task before its function, or name one that a worker knows"
        )
    spec: Mapping[str, Any] = task.spec(*args, **given)
    return spec


def job_text(job: Mapping[str, Any]) -> str:
    """Encode a job spec as wire-format JSON. Raise `BadArgument`, naming any argument that is not serializable."""
    wire = as_wire(job)
    try:
        return canonical(wire)
    except BadArgument:
        _check_arguments(wire)
        raise


def _check_arguments(job: Mapping[str, Any]) -> None:
    args, kwargs = job.get("args"), job.get("kwargs")
    by_place = enumerate(args, 1) if isinstance(args, list | tuple) else ()
    by_name = kwargs.items() if isinstance(kwargs, Mapping) else ()
    for name, value in (*by_place, *by_name):
        try:
            canonical(value)
        except BadArgument as error:
            raise BadArgument(f"task {job.get('task')!r}, argument {name}: {error}") from None


def as_wire(job: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a job spec to wire format, omitting None values. Range checks are left to the nodes."""
    wire: dict[str, Any] = {}
    for name, value in job.items():
        if value is None:
            continue
        if name in _PLAIN:
            wire[name] = value
        elif name in _SECONDS:
            wire[f"{name}_ms"] = time_ms(name, value)
        elif name == "backoff":
            wire[name] = _backoff(value)
        elif name == "on_dead":
            wire[name] = _on_dead(value)
        elif name in JOB_OPTIONS:  # A wire-format name, whose value is already in milliseconds.
            wire[name] = value
        else:
            known = ", ".join((*_PLAIN, *_SECONDS, "backoff", "on_dead"))
            raise BadArgument(f"a job has no option {name!r}; those known are {known}")
    return wire


def earlier(job: Mapping[str, Any]) -> Sequence[Any]:
    """Return the IDs and positions in a job's `after` option. A malformed value is left for the nodes to reject."""
    after = job.get("after")
    return after if isinstance(after, list | tuple) else ()


def has_positions(job: Mapping[str, Any]) -> bool:
    """Return True if the job's `after` option refers to other jobs by their position in the same command."""
    return any(isinstance(each, int) for each in earlier(job))


def as_mapping(job: JobSpec) -> Mapping[str, Any]:
    """Convert any form of job spec to a mapping, adding the task's default options if it is registered here."""
    if not isinstance(job, Mapping):
        if hasattr(job, "spec"):
            name = getattr(job, "name", "")
            raise BadArgument(f"a task needs its arguments to be a job: {name}.spec(...)")
        if not isinstance(job, list | tuple) or not 2 <= len(job) <= 3 or not isinstance(job[0], str):
            raise BadArgument(f"a job is a dict, (task, args) or (task, args, kwargs), not {str(job)[:60]!r}")
        job = dict(zip(("task", "args", "kwargs"), job, strict=False))
    name = job.get("task")
    general = OPTIONS_OF_TASKS.get(name) if isinstance(name, str) else None
    return over(general, job) if general else job


_ESCAPED: Final = {'"': 1, "\\": 1, "&": 4, "<": 4, ">": 4}


def _size(text: str) -> int:
    """Estimate an upper bound on a job's size in a command, allowing for JSON-in-JSON and XML escaping."""
    more = sum(weight * text.count(mark) for mark, weight in _ESCAPED.items() if mark in text)
    return len(text) + more + 100


def split(texts: Iterable[str], links: Iterable[int] = repeat(0)) -> Iterator[Sequence[str]]:
    """Split JSON-encoded items into groups that each fit into one command.

    `dependency_counts` has one number per item. An oversized item forms its own group, for the nodes to reject.
    """
    command: list[str] = []
    size = linked = 0
    for text, link in zip(texts, links, strict=False):
        more = _size(text)
        is_full = len(command) == LIMITS.max_items or linked + link > MAX_LINKS
        if command and (is_full or size + more > LIMITS.max_command_bytes):
            yield command
            command, size, linked = [], 0, 0
        command.append(text)
        size += more
        linked += link
    if command:
        yield command
