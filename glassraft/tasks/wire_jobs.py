"""Conversion of a job spec to the wire format, which has JSON values, and times in milliseconds.

This module checks only what the conversion needs. The nodes validate the rest (jobqueue/commands/job_options.py).
A spec may have options that are in milliseconds already, such as `delay_ms`, because the API returns those.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple

from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import encode_in_order, parse
from glassraft.jobqueue.commands.job_options import (
    COMPLETE,
    JOB_OPTION_VALIDATORS,
    JOB_OPTIONS_BY_NAME,
    OPTIONS_BEFORE_CLAIM,
    WITHOUT,
    job_option_names,
    replace_marks_by_nulls,
)
from glassraft.tasks.job_specs import (
    DEFAULT_JOB_OPTIONS_BY_TASK,
    WIRE_NAME_BY_DECLARED_OPTION,
    JobSpec,
    get_dependencies,
    has_dependencies_by_list_index,
    merge_shared_options,
    normalise_job_spec,
)
from glassraft.tasks.times import duration_to_ms, seconds_to_ms, time_option_to_ms
from glassraft.tasks.trace_context import get_trace_context
from glassraft.tasks.typed_calls import (
    TASKS_BY_NAME,
    encode_handler_arguments,
    encode_job_arguments,
    suggest_typed_task,
)
from glassraft.util.multi_value_mappings import LostValues
from glassraft.util.signatures import get_signature

_OPTIONS_SENT_AS_MS: Final = job_option_names("duration", "timestamp")
_NULLS_OF_COMPLETE_JOB: Final = dict.fromkeys(OPTIONS_BEFORE_CLAIM)


class WireJob(NamedTuple):
    """A job that is ready to be sent. It shares nothing with its spec, and is never converted again."""

    text: str
    """The job as JSON."""
    dependency_count: int
    has_positions: bool
    """Whether the job depends on others by their positions in its command."""
    may_replace_or_refuse: bool
    """Whether its `on_conflict` does anything but return the job that holds its key."""


def encode_jobs(specs: Iterable[JobSpec]) -> list[WireJob]:
    """Convert specs with the current trace context, each before the next is read: a generator may reuse its values."""
    trace = get_trace_context()
    return [encode_job(spec, trace) for spec in specs]


def encode_job(spec: JobSpec | WireJob, trace: Mapping[str, str] | None = None) -> WireJob:
    """Convert any form of job spec, with its task's defaults. `trace` applies unless the spec has its own.

    Raise `BadArgument` if that is not possible, and name any argument that is not serializable.
    """
    if isinstance(spec, WireJob):
        return spec
    job = job_to_wire(encode_job_arguments(normalise_job_spec(spec)))
    if trace:
        job.setdefault("trace", trace)
    try:
        text = encode_in_order(job)
    except BadArgument:
        check_arguments_serializable(job)
        raise
    count = len(get_dependencies(job))
    has_positions = count > 0 and has_dependencies_by_list_index(job)
    return WireJob(text, count, has_positions, job.get("on_conflict") not in (None, "return"))


def job_to_wire(job: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a job spec to wire format. Range checks are left to the nodes.

    None is omitted, unless it must cancel the task's value. The spec of a task that is registered here has all its
    options already, so it cancels the cluster's declaration. Nulls do that in a way that a node of 0.11.0 accepts.
    """
    if WITHOUT in job or COMPLETE in job:  # The spec was read from a schedule or an export.
        job = replace_marks_by_nulls(job)
    task = job.get("task")
    wire: dict[str, Any] = _NULLS_OF_COMPLETE_JOB.copy() if isinstance(task, str) and task in TASKS_BY_NAME else {}
    for name, value in job.items():
        if value is None:
            if wire_name := WIRE_NAME_BY_DECLARED_OPTION.get(name):
                wire.setdefault(wire_name, None)
            continue
        if name == "after" and any(isinstance(each, list | tuple) for each in get_dependencies(job)):
            raise BadArgument("after must be a flat list of jobs: for a group or map, use after=first.jobs")
        if name == "partition" and value == 0 and value is not False:  # The nodes reject only other numbers.
            raise BadArgument(f"partition must be a string, not {value!r}: convert it with str()")
        if name == "backoff":
            wire[name] = _backoff_to_wire(value)
        elif name == "on_dead":
            wire[name] = _on_dead_option_to_wire(value)
        elif name in JOB_OPTION_VALIDATORS:  # This includes times that are already in milliseconds.
            wire[name] = value
        elif name in _OPTIONS_SENT_AS_MS:
            wire[f"{name}_ms"] = time_option_to_ms(name, value)
        else:
            raise BadArgument(f"unknown job option {name!r}; expected one of {', '.join(JOB_OPTIONS_BY_NAME)}")
    return wire


def _backoff_to_wire(parts: Mapping[str, Any]) -> dict[str, Any]:
    if not isinstance(parts, Mapping):
        raise BadArgument(f"backoff must be a dict such as {{'base': 2}}, not {str(parts)[:60]!r}")
    if any(part in parts for part in ("base_ms", "cap_ms", "delays_ms")):
        return dict(parts)  # Already in wire format.
    unknown = set(parts) - {"base", "factor", "cap", "delays"}
    if unknown:
        raise BadArgument(f"unknown backoff option {min(unknown)!r}; expected one of base, factor, cap, delays")
    ms: dict[str, Any] = {f"{part}_ms": duration_to_ms(parts[part]) for part in ("base", "cap") if part in parts}
    if "delays" in parts:
        if not isinstance(parts["delays"], list | tuple):
            raise BadArgument(f"backoff's delays must be a list of seconds, not {str(parts['delays'])[:60]!r}")
        ms["delays_ms"] = [duration_to_ms(each) for each in parts["delays"]]
    return ms | ({"factor": seconds_to_ms(parts["factor"], "a factor")} if "factor" in parts else {})


def _on_dead_option_to_wire(value: Any) -> Any:
    """Convert `on_dead`, the job to submit if another one dies, to wire format, with its task's default options."""
    if isinstance(value, str):
        name, defaults = value, DEFAULT_JOB_OPTIONS_BY_TASK.get(value, {})
    elif hasattr(value, "to_submittable"):  # A Django task.
        defaults = normalise_job_spec({"task": value})
        name = defaults["task"]
    elif hasattr(value, "job_options"):
        name, defaults = value.name, value.job_options
    else:
        try:
            job = normalise_job_spec(value)
            stored = {part: parse(job[part]) for part in ("args", "kwargs") if isinstance(job.get(part), str)}
            return job_to_wire(encode_handler_arguments({**job, **stored}))  # The API returns them as JSON text.
        except BadArgument as error:
            raise BadArgument(f"on_dead: {error}") from None
    # An `on_dead` job cannot have these options, so drop them from the task's defaults.
    allowed = {option: each for option, each in defaults.items() if option not in ("on_dependency", "on_dead")}
    wire = job_to_wire(merge_shared_options(allowed, {"task": name}))
    return wire if len(wire) > 1 else name


def check_arguments_serializable(job: Mapping[str, Any], first_position: int = 0) -> None:
    """Raise `BadArgument`, with the parameter's name and a remedy, if an argument of a wire-format job is not JSON."""
    args, kwargs = job.get("args"), job.get("kwargs")
    positional = enumerate(args, first_position) if isinstance(args, list | tuple) else ()
    by_name = kwargs.items() if isinstance(kwargs, Mapping) else ()
    for name, value in (*positional, *by_name):
        try:
            encode_in_order(value)
        except BadArgument as error:
            task = str(job.get("task"))
            parameter = _describe_parameter(task, name)
            remedy = "" if isinstance(error, LostValues) else suggest_typed_task(value)
            raise BadArgument(f"task {task!r}, {parameter}: {error}{remedy}") from None
    if isinstance(job.get("on_dead"), Mapping):
        check_arguments_serializable(job["on_dead"], first_position=1)


def _describe_parameter(task: str, keyword_or_position: str | int) -> str:
    """Name the parameter that receives an argument, or number the argument if the task is not registered here."""
    if not isinstance(keyword_or_position, int):
        return f"parameter {keyword_or_position!r}"
    if task in TASKS_BY_NAME:
        with suppress(TypeError, ValueError):  # There are too many arguments, or a built-in has no signature.
            bound = get_signature(TASKS_BY_NAME[task].function).bind_partial(*range(keyword_or_position + 1))
            return f"parameter {[*bound.arguments][-1]!r}"
    return f"argument {keyword_or_position + 1}"
