"""Types and early validation for the job options that `@task` and `Task.options` accept.

jobqueue/commands/job_options.py describes the options. Type checkers cannot read its table, so they are annotated here.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, Literal, TypedDict

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.job_options import ALL_OPEN_OPTIONS, OPEN_OPTION_BITS, OPTIONS_BEFORE_CLAIM, check_job
from glassraft.tasks.job_specs import (
    DEFAULT_JOB_OPTIONS_BY_TASK,
    OPTIONS_REQUIRING_UNIQUE_KEY,
    WIRE_NAME_BY_DECLARED_OPTION,
)
from glassraft.tasks.times import Duration, Instant
from glassraft.tasks.wire_jobs import job_to_wire


class TaskOptions(TypedDict, total=False):
    """The job options that `@task` accepts as defaults for all jobs of a task. `JobQueue.submit` describes them."""

    queue: str
    priority: int
    max_attempts: int
    timeout: Duration
    backoff: Mapping[str, Duration | Sequence[Duration]]
    lease: Duration
    start_within: Duration
    retention: Duration
    unique_for: Duration
    on_conflict: Literal["return", "replace", "refuse", "debounce"]
    max_wait: Duration
    on_dependency: Literal["cancel", "run"]
    tags: Sequence[str]
    on_dead: Any
    partition: str


class CallOptions(TaskOptions, total=False):
    """The job options that `Task.options` accepts: `TaskOptions`, plus those specific to one job."""

    delay: Duration
    at: Instant
    deadline: Instant
    key: str
    after: Sequence[str]
    batch: str
    trace: Mapping[str, str]


_OPTIONS_OF_ONE_JOB: Final = CallOptions.__optional_keys__ - TaskOptions.__optional_keys__


def check_options(name: str, options: Mapping[str, Any]) -> None:
    """Raise `BadArgument` if these job options are invalid for every job of the named task, whatever its arguments."""
    needs_key = "key" not in options and any(option in options for option in OPTIONS_REQUIRING_UNIQUE_KEY)
    check_job(job_to_wire({"task": name, **options, **({"key": "any"} if needs_key else {})}))


def reject_options_of_one_job(options: Mapping[str, Any]) -> None:
    """Raise `BadArgument` for an option that `@task` cannot declare, because a job by name would not get it."""
    for name, value in options.items():
        if value is not None and name.removesuffix("_ms") in _OPTIONS_OF_ONE_JOB:
            raise BadArgument(f"@task cannot declare {name}: pass it with each job, as in .options({name}=...)")


def encode_declared_options(tasks: Iterable[str]) -> Mapping[str, Mapping[str, Any]]:
    """Return all options that a worker can supply, in wire format, for those of the named tasks that declare any."""
    return {task: options for task in tasks if (options := encode_open_options(task, ALL_OPEN_OPTIONS))}


def encode_options_before_claim(options: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return those of a task's options that the cluster stores, in wire format."""
    return job_to_wire(
        {name: each for name, each in options.items() if WIRE_NAME_BY_DECLARED_OPTION.get(name) in OPTIONS_BEFORE_CLAIM}
    )


def encode_open_options(task: str, open_options: int) -> Mapping[str, Any]:
    """Return those of a task's options whose bits are set in `open_options`, in wire format.

    Raise `BadArgument` if one has become invalid, as `on_dead` can when its task is registered later.
    """
    defaults = DEFAULT_JOB_OPTIONS_BY_TASK.get(task, {})
    names = [
        name for name, wire in WIRE_NAME_BY_DECLARED_OPTION.items() if open_options & OPEN_OPTION_BITS.get(wire, 0)
    ]
    options = {name: defaults[name] for name in names if defaults.get(name) is not None}
    if options:
        try:
            check_options(task, options)
        except BadArgument as error:
            raise BadArgument(f"task {task!r}: {error}") from None
    return job_to_wire(options)
