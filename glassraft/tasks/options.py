"""Types and early validation for the job options that `@task` and `Task.options` accept.

jobqueue/commands/job_options.py describes the options. Type checkers cannot read its table, so they are annotated here.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Literal, TypedDict

from glassraft.jobqueue.commands.job_options import check_job
from glassraft.tasks.job_specs import OPTIONS_REQUIRING_UNIQUE_KEY, Duration, Instant, job_to_wire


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


def check_options(name: str, options: Mapping[str, Any]) -> None:
    """Raise `BadArgument` if these job options are invalid for every job of the named task, whatever its arguments."""
    needs_key = "key" not in options and any(option in options for option in OPTIONS_REQUIRING_UNIQUE_KEY)
    check_job(job_to_wire({"task": name, **options, **({"key": "any"} if needs_key else {})}))
