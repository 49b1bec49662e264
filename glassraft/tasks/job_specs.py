"""Jobs as users write them, in seconds, put as they travel, in milliseconds and JSON. Pure.

The nodes check them (job_options.py); here is only what units and JSON need. Next: client.py.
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
"""Seconds, or a text such as "10m" or "1h30m", or a timedelta."""
Instant: TypeAlias = float | str | datetime
"""Seconds since the epoch, or a text such as "2026-12-24 18:00", or a datetime: local time without an offset."""

JobSpec: TypeAlias = Mapping[str, Any] | Sequence[Any]
"""A job: a mapping of task, args, kwargs and options, or (task, args), or (task, args, kwargs)."""

_PLAIN: Final = (
    *("task", "args", "kwargs", "queue", "priority", "max_attempts"),
    *("key", "on_conflict", "after", "on_dependency", "tags", "batch", "partition", "trace"),
)
_INSTANTS: Final = ("at", "deadline")
_SECONDS: Final = ("delay", "at", "deadline", "start_within", "timeout", "lease", "retention", "unique_for")


def in_ms(duration: Duration) -> int:
    """A duration as the nodes take it. Raises BadArgument."""
    if isinstance(duration, str):
        duration = seconds(duration)
    return _ms(duration.total_seconds() if isinstance(duration, timedelta) else duration, "a timedelta")


def instant_ms(moment: Instant) -> int:
    """A moment as the nodes take it. Raises BadArgument."""
    if isinstance(moment, str):
        moment = instant(moment)
    if isinstance(moment, datetime):
        try:
            moment = moment.timestamp()
        except (ValueError, OverflowError, OSError) as error:  # datetime.max, east of Greenwich
            raise BadArgument(f"{moment} is no time that can be kept: {error}") from None
    return _ms(moment, "a datetime")


def _ms(seconds: float, other: str) -> int:
    if type(seconds) not in (int, float) or not 0 <= seconds < 1e12:
        raise BadArgument(f"a time must be a number of seconds from 0, or {other}, not {seconds!r}")
    return round(seconds * 1_000)


def time_ms(name: str, value: Any) -> int:
    """The time that an option has, as the nodes take it. BadArgument names the option."""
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
        return dict(parts)  # as the nodes take it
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
    """A task, by its name or itself, with its options; or a job in any spelling."""
    if isinstance(value, str):
        name, general = value, OPTIONS_OF_TASKS.get(value, {})
    elif hasattr(value, "job_options"):
        name, general = value.name, value.job_options
    else:
        try:
            return as_wire(as_mapping(value))
        except BadArgument as error:
            raise BadArgument(f"on_dead: {error}") from None
    # What it has for jobs that come after others, or die, is not for this one.
    possible = {
        option: each for option, each in general.items() if option not in ("on_dependency", "on_dead")
    }
    wire = as_wire(over(possible, {"task": name}))
    return wire if len(wire) > 1 else name


OPTIONS_OF_TASKS: Final[dict[str, Mapping[str, Any]]] = {}
"""What @task says of all jobs of a task, by its name: tasks.py fills it."""

_INSTEAD: Final = {"at": "delay", "delay": "at", "deadline": "start_within", "start_within": "deadline"}
ABOUT_A_KEY: Final = ("unique_for", "on_conflict")


def over(general: Mapping[str, Any], own: Mapping[str, Any]) -> dict[str, Any]:
    """A job with its own options, and the general ones where it does not say otherwise."""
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
    """A job as `submit` is called for it: of a task with its own arguments, or of a name, kwargs and options."""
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
    """A job as JSON for the nodes, which check it. Raises BadArgument, which names the argument that is no JSON."""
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
    """A job's options as the nodes take them. They check them; here only what JSON and units need."""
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
        elif name in JOB_OPTIONS:  # a time in milliseconds, as the nodes call it
            wire[name] = value
        else:
            known = ", ".join((*_PLAIN, *_SECONDS, "backoff", "on_dead"))
            raise BadArgument(f"a job has no option {name!r}; those known are {known}")
    return wire


def earlier(job: Mapping[str, Any]) -> Sequence[Any]:
    """The ids and positions that the job comes after; none where that is no list, which the nodes refuse."""
    after = job.get("after")
    return after if isinstance(after, list | tuple) else ()


def has_positions(job: Mapping[str, Any]) -> bool:
    """Whether the job comes after others by their positions in its command."""
    return any(isinstance(each, int) for each in earlier(job))


def as_mapping(job: JobSpec) -> Mapping[str, Any]:
    """A job in any of its spellings, with the options of its task where this program knows it. Raises BadArgument."""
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
    """What a job can take in a command, where its arguments are JSON within JSON, and on the wire, in XML."""
    more = sum(weight * text.count(mark) for mark, weight in _ESCAPED.items() if mark in text)
    return len(text) + more + 100


def split(texts: Iterable[str], links: Iterable[int] = repeat(0)) -> Iterator[Sequence[str]]:
    """Commands' worth of items, each JSON, within its limits; an item beyond them stands alone, to be refused.

    `links`: how many others each job comes after.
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
