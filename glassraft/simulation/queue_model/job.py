"""The options and state of a job in the reference model."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.jobs import history
from glassraft.jobqueue.states import CANCELLED, DEAD, FINISHED_STATES, RUNNING, STATE_OF_NONEXISTENT_JOB


@dataclass(slots=True, eq=False)
class Job:
    """A job in the queue's reference model. Times are cluster time, but the clock for leases pauses in outages."""

    number: int
    options: Mapping[str, Any]
    """The job's options as they were submitted, and those that a worker has supplied."""
    queue: str
    priority: int
    args: str
    kwargs: str
    deadline_ms: int | None
    batch: int | None = None
    state: str = STATE_OF_NONEXISTENT_JOB
    """The job's state, such as "ready". It is `STATE_OF_NONEXISTENT_JOB` again once the job has been deleted."""
    ready_at_ms: int = 0
    """Cluster time at which the job became ready or will become ready."""
    delay_ms: int | None = None
    """Milliseconds for which the job waits after its last dependency has finished, before it becomes ready."""
    dependencies: dict[int, int] = field(default_factory=dict)
    """Whether each job or job batch that this job depends on is pending or done, as a `DEPENDENCY_*` value by ID."""
    attempts_allowed: int | None = None
    """Number of attempts that the last manual retry gave."""
    declared_attempts: int | None = None
    """The first `max_attempts` that a worker sent for the job's task."""
    attempt: int = 0
    token: int = 0
    failures: int = 0
    unextended_leases: int = 0
    releases: int = 0
    lease_until_ms: int = 0
    lease_cap_ms: int | None = None
    extended: bool = False
    """Whether the start of the latest attempt is on record, by an extension of its lease or by its claim."""
    is_suspect: bool = False
    cancel_requested: bool = False
    unknown_task_since_ms: int | None = None
    revives_dependents: bool = False
    """Whether the job's last manual retry also restores the dependent jobs that its failure had cancelled."""
    is_restorable: bool = False
    """Whether a dependency has cancelled the job, and no user has cancelled or retried it since."""
    is_held: bool = False
    """Whether the job keeps waiting until the bulk operation that has retried it has retried all other jobs."""
    is_superseded: bool = False
    """Whether a debounced job has taken over the job's key, so that the job gets no further attempts."""
    may_move: bool = False
    """Whether the job is in the default queue only because its task had no declaration."""
    may_have_returned: bool = False
    """Whether the current command has ended the job's attempt or retried it."""
    deadline_handled: bool = False
    submitted_ms: int = 0
    finished_ms: int = 0
    finished_term: int = 0
    prune_ms: int | None = None
    """Cluster time at which the finished job may be deleted, or None while other jobs depend on it."""
    history: list[tuple[str, int, str]] = field(default_factory=list)
    """The job's recent transitions, each as (event, fencing token, new state)."""
    is_spared: bool = False
    """Whether the finished job is exempt from its queue's limit on jobs in that state."""
    claimed_ms: int = 0
    result: str | None = None
    """The JSON of the result with which the job has succeeded."""

    def __str__(self) -> str:
        under = f" under token {self.token}" if self.state == RUNNING else ""
        return (self.state or "nowhere") + under

    @property
    def id_text(self) -> str:
        """The job's ID in the string form that clients see."""
        return ids.format_job_id(self.number)

    @property
    def submitted_arguments_or_job_id(self) -> Any:
        """A value that identifies the job in a simulation: its original arguments, or its ID if it had none."""
        return tuple(json.loads(self.options.get("args", "[]"))) or self.number

    @property
    def argument_size_bytes(self) -> int:
        return len(self.args) + len(self.kwargs)

    @property
    def is_removed(self) -> bool:
        return self.state == STATE_OF_NONEXISTENT_JOB

    @property
    def is_finished(self) -> bool:
        return self.state in FINISHED_STATES

    @property
    def is_on_last_attempt(self) -> bool:
        """Whether one more failure makes the job dead."""
        return self.failures + 1 >= self.max_failures

    @property
    def start_deadline_to_enforce_ms(self) -> int | None:
        """The job's start deadline if it still has to be enforced, otherwise None."""
        return None if self.deadline_handled or self.is_finished else self.deadline_ms

    @property
    def task(self) -> str:
        return str(self.options["task"])

    @property
    def partition(self) -> str:
        """The tenant (queue partition) to which the job belongs, or "" if it has none."""
        return self.options.get("partition") or ""

    @property
    def tags(self) -> tuple[str, ...]:
        return tuple(self.options.get("tags", ()))

    @property
    def uniqueness_key(self) -> str | None:
        """The key that prevents duplicates of this job within its queue, if it has one."""
        return self.options.get("key")

    @property
    def max_attempts(self) -> int:
        return int(self.options.get("max_attempts") or self.declared_attempts or 10)

    @property
    def max_failures(self) -> int:
        """Number of failures, since the submission or the last manual retry, at which the job is dead."""
        return self.attempts_allowed or self.max_attempts

    @property
    def lease_ms(self) -> int | None:
        """The job's own lease duration, which overrides the one that the worker requests."""
        return self.options.get("lease_ms")

    @property
    def timeout_ms(self) -> int | None:
        """Maximum duration of one attempt, or None if unlimited."""
        return self.options.get("timeout_ms")

    def accept_declared_options(self, declared: Mapping[str, Any]) -> bool:
        """Add the task's options about which the submitter has said nothing. Return whether there were any."""
        settled = {*self.options, *self.options.get("without", ())}
        if self.uniqueness_key is None or self.options.get("on_conflict") == "debounce":
            settled.add("unique_for_ms")
        self.options = {**self.options, **{name: declared[name] for name in declared if name not in settled}}
        return not settled.issuperset(declared)

    def set_state(self, state: str, event: str = "") -> None:
        """Change the job's state and append the transition to its bounded history."""
        self.may_have_returned |= self.state in (RUNNING, DEAD, CANCELLED)
        self.state = state
        self.is_spared = False
        self.history = [*self.history, (event, self.token, state)][-history.MAX_JOB_HISTORY :]
