"""A user's view of a queue before and after one call, in the terms of docs/how-to/workflows.md.

These records hold only what the user asked for and what the queue reported. They predict nothing.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from glassraft import BatchDetails, JobDetails, NotFinished, ResultsGone

FAILED = ("dead", "cancelled")
UNFINISHED = ("waiting", "scheduled", "ready", "running")


@dataclass
class View:
    """The jobs and batches at one moment. A deleted one keeps its last details."""

    now_ms: int
    specs: Mapping[str, Mapping[str, Any]]
    jobs: dict[str, JobDetails] = field(default_factory=dict)
    batches: dict[str, BatchDetails] = field(default_factory=dict)
    deleted: set[str] = field(default_factory=set)
    cancelled_by_user: set[str] = field(default_factory=set)
    ever_retried: set[str] = field(default_factory=set)
    # For each job that the user retried by its ID, the dependencies that have been failed ever since.
    overrides: dict[str, set[str]] = field(default_factory=dict)

    def state(self, job: str) -> str | None:
        return self.jobs[job]["state"] if job in self.jobs else None

    def jobs_in(self, *states: str) -> list[str]:
        return [job for job, details in self.jobs.items() if details["state"] in states and job not in self.deleted]

    def dependencies(self, job: str) -> list[str]:
        return self.specs[job]["after"]

    def members(self, dependency: str) -> list[str]:
        """Return the jobs of a batch, or a job itself."""
        if dependency not in self.batches:
            return [dependency]
        return [job for job in self.jobs if self.specs[job].get("batch") == self.batches[dependency]["name"]]

    def inputs(self, job: str) -> set[str]:
        """Return the jobs that a job depends on, directly or as members of a batch."""
        return {member for dependency in self.dependencies(job) for member in self.members(dependency)}

    def is_failed(self, dependency: str) -> bool:
        return any(self.state(job) in FAILED for job in self.members(dependency))

    def is_unfinished(self, dependency: str) -> bool:
        is_open = dependency in self.batches and self.batches[dependency]["is_open"]
        return is_open or any(self.state(job) in UNFINISHED for job in self.members(dependency))

    def failed_dependencies(self, job: str) -> set[str]:
        return set(filter(self.is_failed, self.dependencies(job)))

    def unfinished_dependencies(self, job: str) -> set[str]:
        return set(filter(self.is_unfinished, self.dependencies(job)))

    def runs_after_failure(self, job: str) -> bool:
        return self.specs[job].get("on_dependency") == "run"

    def is_past_deadline(self, job: str) -> bool:
        return "deadline_ms" in self.jobs[job] and self.jobs[job]["deadline_ms"] <= self.now_ms

    def is_key_held_by_another(self, job: str) -> bool:
        keys = [self.specs[other].get("key") for other in self.jobs_in(*UNFINISHED) if other != job]
        return "key" in self.specs[job] and self.specs[job]["key"] in keys

    def cancelled_by_dependency(self) -> set[str]:
        cancelled = set(self.jobs_in("cancelled")) - self.cancelled_by_user
        return {job for job in cancelled if self.jobs[job]["history"][-1]["event"] == "dependency_ended"}


@dataclass
class Call:
    """One call, and the existing jobs that it selected by ID or by filter."""

    text: str
    cancelled: list[str] = field(default_factory=list)
    retried: list[str] = field(default_factory=list)
    by_filter: bool = False
    restores: bool = False
    is_last: bool = False
    results: dict[str, Mapping[str, Any] | type[ResultsGone | NotFinished]] = field(default_factory=dict)
    explanations: dict[str, str] = field(default_factory=dict)


@dataclass
class Step:
    before: View
    call: Call
    after: View

    def moved(self, sources: tuple[str | None, ...], targets: tuple[str, ...]) -> set[str]:
        """Return the jobs that went from a source state to a target state. A new job comes from None."""
        return {job for job in self.after.jobs_in(*targets) if self.before.state(job) in sources}

    def is_retried_for_certain(self, job: str) -> bool:
        """Return False for a selected job that may have been restored before its turn."""
        return job not in self.before.cancelled_by_dependency()

    @property
    def revived(self) -> set[str]:
        """The jobs that were retried or restored."""
        return self.moved(FAILED, UNFINISHED)

    @property
    def restored(self) -> set[str]:
        return self.revived - set(self.call.retried)

    @property
    def stopped_waiting(self) -> set[str]:
        return self.moved((None, "waiting", *FAILED), ("scheduled", "ready", "running"))

    @property
    def left_cancelled(self) -> set[str]:
        """The cancelled jobs that did not come back with one of their dependencies."""
        revived = self.revived
        return {job for job in self.moved(("cancelled",), ("cancelled",)) if self.after.inputs(job) & revived}
