"""What @task and .options() take of a job's options, in seconds, for type checkers and for a check at once. Pure.

job_specs.py puts them as they travel, job_options.py has their ranges.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Literal, TypedDict

from glassraft.jobqueue.commands.job_options import check_job
from glassraft.tasks.job_specs import ABOUT_A_KEY, Duration, Instant, as_wire


class TaskOptions(TypedDict, total=False):
    """What all jobs of a task can have in common."""

    queue: str
    priority: int
    max_attempts: int
    timeout: Duration
    """How long an attempt may run."""
    backoff: Mapping[str, Duration | Sequence[Duration]]
    """Any of base (s), factor and cap (s); or delays (s): a list, of which the last one holds on."""
    lease: Duration
    start_within: Duration
    """From submission, after which no attempt starts."""
    retention: Duration
    """How long a job is kept once finished."""
    unique_for: Duration
    on_conflict: Literal["return", "replace", "refuse"]
    on_dependency: Literal["cancel", "run"]
    tags: Sequence[str]
    on_dead: Any
    """A task, its name, or a job in any spelling: submitted with the job's id where it dies."""
    partition: str
    """Whose job it is, such as a customer: for limits and fairness."""


class CallOptions(TaskOptions, total=False):
    """What one job can have as well."""

    delay: Duration
    at: Instant
    deadline: Instant
    key: str
    after: Sequence[str]
    """Ids of jobs and batches."""
    batch: str
    """The name of an open one."""
    trace: Mapping[str, str]
    """The trace context that the task runs in, instead of the one in which it is submitted."""


def check_options(name: str, options: Mapping[str, Any]) -> None:
    """Raises BadArgument where no job of this task could be submitted with these options."""
    needs_key = "key" not in options and any(option in options for option in ABOUT_A_KEY)
    check_job(as_wire({"task": name, **options, **({"key": "any"} if needs_key else {})}))
