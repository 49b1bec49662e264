"""The simple view's list of the steps of a submission.

A step has the same words before and after it is ticked off, so the reader sets the pace. If the leader fails before the
commit, a second list follows the entry and the client's retry.

The list follows a retry only for the Submit button. Ten seconds after the submission, up to four events replace the
steps. Those of an interrupted submission stay until the retry has its response and another fault or election follows.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, Literal

from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.replication_rounds import Round
from glassraft.gui.model.submissions import Interruption, Submission
from glassraft.narration.statement import Statement
from glassraft.util.plurals import format_count

Mark = Literal["pending", "done", "failed"]

RETRY_EXPECTED_S: Final = 6.0
"""Seconds after an election within which a client finds the new leader, unless it has given up."""

FINISHED_STEPS_DISPLAY_S: Final = 10.0

INTERRUPTION_PHRASES: Final = {"killed": "was killed", "stopped": "stopped", "deposed": "lost its leadership"}


@dataclass(frozen=True, slots=True)
class Step(Statement):
    """A line of the list about the entry that `leader` appends at `log_index` in `term`."""

    leader: int
    term: int
    log_index: int
    mark: Mark


@dataclass(frozen=True, slots=True)
class SendStep(Step):
    @property
    def text(self) -> str:
        return f"The client sends a job to n{self.leader}, the leader of term {self.term}."


@dataclass(frozen=True, slots=True)
class AppendStep(Step):
    voter_count: int

    @property
    def text(self) -> str:
        text = f"n{self.leader} appends it as entry {self.log_index}."
        return text if self.voter_count == 1 else f"{text} That alone does not make it safe."


@dataclass(frozen=True, slots=True)
class CommitStep(Step):
    majority: int
    voter_count: int

    @property
    def text(self) -> str:
        return f"Once a majority ({self.majority} of {self.voter_count}) confirms, it is committed and safe."


@dataclass(frozen=True, slots=True)
class RespondStep(Step):
    @property
    def text(self) -> str:
        return "The client gets a response. Without one, it must retry."


@dataclass(frozen=True, slots=True)
class InterruptionStep(Step):
    cause: Interruption
    copy_count: int
    voter_count: int
    late_copy_count: int = 0
    """The copies that arrived afterwards. `copy_count` does not include them."""

    @property
    def text(self) -> str:
        copies = f"{self.copy_count} of {self.voter_count} copies"
        text = f"n{self.leader} {INTERRUPTION_PHRASES[self.cause]} at {copies}, before the commit."
        if self.late_copy_count:
            text += f" Its messages still reached {format_count(self.late_copy_count, 'more node')}."
        return text


@dataclass(frozen=True, slots=True)
class NoResponseStep(Step):
    may_have_error: bool

    @property
    def text(self) -> str:
        return f"The client got no {'confirmation' if self.may_have_error else 'response'}, so it must retry."


@dataclass(frozen=True, slots=True)
class SurvivalStep(Step):
    """The fate of an uncommitted entry. `successor` is the later leader whose commit decided it."""

    successor: int | None

    @property
    def text(self) -> str:
        if self.mark == "pending":
            return f"Entry {self.log_index} survives if the next leader has it and commits it."
        successor = "Another leader" if self.successor is None else f"n{self.successor}"
        if self.mark == "failed":
            return f"{successor} was elected without entry {self.log_index}, so that entry is lost."
        if self.successor == self.leader:
            return f"{successor} was elected again, and committed entry {self.log_index} after all."
        return f"{successor} was elected with entry {self.log_index}, and committed it."


@dataclass(frozen=True, slots=True)
class RetryStep(Step):
    """The client's retry. Once that has its response, `job` is the name of the request's only job."""

    job: str | None = None
    is_duplicate: bool = False

    @property
    def text(self) -> str:
        if self.job is None:
            return "The client repeats its request until a leader responds."
        if self.is_duplicate:
            return f"The retry was recognised as a duplicate of job {self.job}."
        return f"The retry reached a majority, and created job {self.job}."


def find_followed_submission(model: ClusterModel, present: ClusterModel, round: Round | None) -> Submission | None:
    """Return the first attempt of the latest request in `model`, or of the request that is drawn arriving in `round`.

    `present` may be ahead of `model`. It reveals that a request is a retry before the displayed events do.
    A request that needed a retry is followed until the next fault, because its steps explain the old leader's repair.
    """
    if model.now < model.rounds.crowded_until:
        return None
    if round is not None and round.operation == "Submit" and _is_request_arriving(model, round):
        latest = Submission(round.leader, round.term, round.entry_index, len(model.voters))
    elif model.submissions.recent:
        latest = model.submissions.recent[-1]
    else:
        return None
    known = present.submissions.find(latest.log_index, latest.term) or latest
    first, *retries = model.submissions.list_attempts(known.request) or [latest]
    response_times = [each.acknowledged_at for each in retries if each.acknowledged_at is not None]
    if response_times and _has_fault_since(model, present, max(response_times)):
        return None
    return first


def _has_fault_since(model: ClusterModel, present: ClusterModel, at: float) -> bool:
    """Return whether a node was killed, stopped or paused, or a link got a fault, between `at` and the model's time."""
    times = [] if model.link_fault_at is None else [model.link_fault_at]
    for timeline in present.timelines.values():  # A rewound model has no timelines from before its checkpoint.
        times += [marker.ts for marker in timeline.markers if marker.kind in ("killed", "stopped")]
        times += [span.start for span in timeline.spans if span.paused]
    return any(at <= ts <= model.now for ts in times)


def _is_request_arriving(model: ClusterModel, round: Round) -> bool:
    leader = model.node(round.leader)
    return leader.term == round.term and leader.last_index < round.entry_index


def is_retry_expected(model: ClusterModel, first: Submission | None) -> bool:
    """Return whether the client of an interrupted submission is about to get its response from a new leader."""
    if first is None or first.request is None or first.interruption is None or _has_response(model, first):
        return False
    return model.now < model.leader_changes.elected_at + RETRY_EXPECTED_S


def _has_response(model: ClusterModel, first: Submission) -> bool:
    return any(each.is_acknowledged for each in model.submissions.list_attempts(first.request))


def _is_outdated(model: ClusterModel, first: Submission) -> bool:
    """Return whether a leader has been elected since the last attempt of a request was committed or lost."""
    latest_term = max(model.leader_changes.leaders_by_term, default=0)
    attempts = model.submissions.list_attempts(first.request) or [first]
    is_decided_earlier = all(each.deciding_term is not None and each.deciding_term < latest_term for each in attempts)
    return is_decided_earlier and not is_retry_expected(model, first)


def are_steps_current(model: ClusterModel, first: Submission) -> bool:
    """Return whether a submission is unfinished, was interrupted, is still slowed or held, or has just finished."""
    if first.acknowledged_at is None:
        return True
    is_slowed = model.is_replicating_slowly and model.node(first.leader).slow_index == first.log_index
    return is_slowed or model.now < first.acknowledged_at + FINISHED_STEPS_DISPLAY_S


def has_worker_changed_since(model: ClusterModel, first: Submission) -> bool:
    """Return whether a request has its response, and a worker has been killed, paused or the like since."""
    change = model.worker_changes.latest
    attempts = model.submissions.list_attempts(first.request) or [first]
    times = [each.acknowledged_at for each in attempts if each.acknowledged_at is not None]
    return change is not None and bool(times) and max(times) < change.at


def list_steps(model: ClusterModel, submission: Submission) -> Sequence[Step]:
    if _is_outdated(model, submission):
        return []
    entry = submission.leader, submission.term, submission.log_index
    voter_count = submission.voter_count
    cause = submission.interruption
    if cause is not None and not submission.is_committed_in_own_term:
        copy_count = len(submission.holders - submission.late_holders)
        return [
            InterruptionStep(*entry, "failed", cause, copy_count, voter_count, len(submission.late_holders)),
            _describe_missing_response(submission),
            _describe_survival(model, submission),
            *_describe_retry(model, submission),
        ]
    steps = [
        SendStep(*entry, "done"),
        AppendStep(*entry, _tick_if(bool(submission.holders)), voter_count),
        CommitStep(*entry, _tick_if(submission.is_committed), voter_count // 2 + 1, voter_count),
    ]
    if submission.is_acknowledged or (cause is None and not submission.has_timed_out):
        return [*steps, RespondStep(*entry, _tick_if(submission.is_acknowledged))]
    return [*steps[1:], _describe_missing_response(submission), *_describe_retry(model, submission)]


def _tick_if(is_done: bool) -> Mark:
    return "done" if is_done else "pending"


def _describe_missing_response(submission: Submission) -> NoResponseStep:
    may_have_error = submission.may_have_failed or submission.interruption != "killed"
    return NoResponseStep(submission.leader, submission.term, submission.log_index, "failed", may_have_error)


def _describe_survival(model: ClusterModel, submission: Submission) -> SurvivalStep:
    entry = submission.leader, submission.term, submission.log_index
    if submission.deciding_term is None:
        return SurvivalStep(*entry, "pending", None)
    successor = model.leader_changes.leaders_by_term.get(submission.deciding_term)
    return SurvivalStep(*entry, "done" if submission.is_committed else "failed", successor)


def _describe_retry(model: ClusterModel, first: Submission) -> Sequence[RetryStep]:
    """Return the step of the retry, unless the events cannot identify one."""
    if first.request is None:
        return []
    entry = first.leader, first.term, first.log_index
    if not _has_response(model, first):
        return [RetryStep(*entry, "pending")]
    return [RetryStep(*entry, "done", name_created_job(model, first), is_duplicate=first.is_committed)]


def name_created_job(model: ClusterModel, submission: Submission) -> str | None:
    """Return the name of the job that any attempt of the same request has created, if that is known."""
    creator = model.submissions.find_committed_attempt(submission.request)
    jobs = None if creator is None else model.metrics.entry_jobs.get((creator.log_index, creator.term))
    return None if jobs is None else jobs.name or None
