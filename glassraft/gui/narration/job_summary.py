"""The simple view's sentence about the latest job: its state, any failure, and its survival of a change of leader."""

from dataclasses import dataclass
from typing import Final, Literal, assert_never

from glassraft.events import ReplayedNode
from glassraft.events.job_changes import FAILURE_CAUSES, JobState
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.recent_jobs import RecentJob
from glassraft.jobqueue.states import FINISHED_STATES
from glassraft.narration.job_statements import CAUSE_PHRASES
from glassraft.narration.statement import Statement

Origin = Literal["own leader", "later leader", "retry"]
"""How a job came to be committed: by the leader that accepted it, by a later one, or only after it had been lost."""

RECENT_CLAIM_S: Final = 10.0
"""Seconds for which a claim is evidence that its worker is alive. After that, the window knows only of the lease."""


@dataclass(frozen=True, slots=True)
class JobProgress(Statement):
    """The state of a job, with the cause that put it there and the number of its latest attempt."""

    name: str
    state: JobState
    cause: str | None
    attempt: int | None
    new_leader: int | None
    """The current leader, if another node is known to have accepted the job in an earlier term."""
    is_replicated: bool
    origin: Origin | None = None
    is_claim_recent: bool = True

    @property
    def text(self) -> str:
        job = f"Job {self.name}"
        after_attempt = f" after attempt {self.attempt}" if self.attempt else ""
        reason = f": {CAUSE_PHRASES[self.cause]}" if self.cause in CAUSE_PHRASES else ""
        match self.state:
            case "scheduled" | "ready" if self.cause in FAILURE_CAUSES:
                in_attempt = f" in attempt {self.attempt}" if self.attempt else ""
                retry = "has not started yet" if self.state == "ready" else "waits for a delay to pass"
                return f"{job} failed{in_attempt}{reason}. Its retry {retry}."
            case "waiting" | "scheduled" | "ready" | "running" if self._has_survived:
                return self._safety  # Workers and leases would distract from what Raft has done.
            case "waiting":
                return f"{self._safety} It waits for other jobs to finish."
            case "scheduled":
                return f"{self._safety} It is delayed{after_attempt}, so no worker may claim it yet."
            case "ready":
                return f"{self._safety} It waits for a free worker{after_attempt}."
            case "running" if not self.is_claim_recent:
                return f"{self._lease} If its worker dies, it can run again when the lease expires."
            case "running" if self.attempt is not None and self.attempt > 1:
                return f"{self._safety} A worker has claimed it again, as attempt {self.attempt}."
            case "running":
                return f"{self._safety} A worker has claimed it."
            case "succeeded" if self.new_leader is not None:
                return f"{self._safety} It is done."
            case "succeeded":
                return f"{job} is done. Its outcome is committed in the log too."
            case "dead":
                return f"{job} is dead{after_attempt}{reason}. It runs again only if a client retries it."
            case "cancelled":
                return f"{job} is cancelled. Its outcome is committed in the log too."
            case "":
                return f"{job} has been removed."
            case _:
                assert_never(self.state)

    @property
    def _has_survived(self) -> bool:
        return self.new_leader is not None and self.origin in ("own leader", None)

    @property
    def _lease(self) -> str:
        """The first sentence about a leased job. The outcome of a change of leader has priority."""
        if self.origin in ("retry", "later leader"):
            return self._safety
        return f"Job {self.name} is committed, and a worker (not a node) holds a lease on it."

    @property
    def _safety(self) -> str:
        if self.origin == "retry":
            return f"Job {self.name} exists only because the client retried."
        if self.origin == "later leader":
            return f"Job {self.name} was committed only after an election."
        if self.new_leader is not None and self.origin == "own leader":
            return f"Job {self.name} has survived: a majority stored it, and no node that lacks it can win their votes."
        if self.new_leader is not None:
            return f"Job {self.name} has survived: the new leader, n{self.new_leader}, has it too."
        if self.is_replicated:
            return f"Job {self.name} is committed: a majority of the nodes store it, so it survives a dead leader."
        return f"Job {self.name} is committed: the only node stores it, so it survives a restart."


def describe_job(model: ClusterModel, job: RecentJob, leader: ReplayedNode) -> JobProgress:
    has_survived = _is_from_earlier_leader(model, job, leader) or is_slowed_job_of_previous_leader(model, job, leader)
    new_leader = leader.id if has_survived else None
    cause = job.interruption or job.cause
    is_replicated = len(model.voters) > 1
    origin = _find_origin(model, job)
    is_claim_recent = job.entered_at is not None and model.now < job.entered_at + RECENT_CLAIM_S
    return JobProgress(job.name, job.state, cause, job.attempt, new_leader, is_replicated, origin, is_claim_recent)


def is_slowed_job_of_previous_leader(model: ClusterModel, job: RecentJob, leader: ReplayedNode) -> bool:
    """Return whether the user watched the previous leader replicate a job, which has since succeeded.

    Its survival is the outcome of the user's experiment, even if it finished while the window was paused.
    """
    submission = model.submissions.find(job.entry_index, job.entry_term)
    if submission is None or not submission.was_slowed or submission.leader == leader.id or job.state != "succeeded":
        return False
    earlier_terms = (term for term in model.leader_changes.leaders_by_term if term < leader.term)
    return submission.term == max(earlier_terms, default=None)


def _find_origin(model: ClusterModel, job: RecentJob) -> Origin | None:
    submission = model.submissions.find(job.entry_index, job.entry_term)
    if submission is None or not submission.is_committed:
        return None
    if submission in model.submissions.list_attempts(submission.request)[1:]:
        return "retry"
    return "own leader" if submission.is_committed_in_own_term else "later leader"


def _is_from_earlier_leader(model: ClusterModel, job: RecentJob, leader: ReplayedNode) -> bool:
    """Return whether another node is known to have accepted the job, which was unfinished at the leader's election."""
    if job.entry_term is None or job.entry_term >= leader.term:
        return False
    if job.state in FINISHED_STATES and leader.term_at(job.change_index or 0) != leader.term:
        return False  # Times cannot decide this, because a lagging node applies old entries after its election.
    return model.leader_changes.leaders_by_term.get(job.entry_term) not in (None, leader.id)
