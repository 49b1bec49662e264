"""The sequential specification of one job, used to check client histories for linearizability.

The model follows docs/guarantees.md rather than the state machine's code, so that the two do not share mistakes.
Clients observe a job's state, its fencing tokens and rejections. Lease expiry is added to the history as an
operation without a response: it may take effect at any time after the earliest possible expiry, or never.

    Kind     Argument                   Result
    submit   Submission                 any value, or REJECTED
    get      None                       the state, or None if the job does not exist
    take     lease duration in seconds  the token (recorded only for jobs that were claimed)
    extend   token                      "running", or REJECTED
    complete token                      "succeeded", or REJECTED
    fail     (token, whether to retry)  the new state, or REJECTED
    release  token                      the new state, or REJECTED
    cancel   None                       "cancelled", "running" (cancellation requested), or REJECTED
    retry    attempts, or None          the new state, or REJECTED
    update   None                       the new state, or REJECTED
    purge    None                       "gone", or REJECTED
    expire   token                      none (added by `with_lease_expiries`)

The response to a retried Take request omits jobs whose lease has ended in the meantime. For each such job in the
log, client_history.py records a `take` without a response.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final

from glassraft.simulation.checks.linearizability import Operation

REFUSED: Final = "refused"
"""The recorded result of an operation that the queue rejected, and that therefore had no effect."""

MAX_NEVER_STARTED: Final = 20
"""Number of consecutive leases that may expire without an extension before the job is dead."""
MAX_RELEASES: Final = 1_000
"""Number of consecutive releases after which a job is dead."""

UNSTARTED: Final = ("waiting", "scheduled", "ready")
RETRIED: Final = ("dead", "cancelled")
FINISHED: Final = ("succeeded", *RETRIED)


@dataclass(frozen=True, slots=True)
class Submission:
    """The options of a submitted job that determine which transitions it can make without a request."""

    max_attempts: int = 10
    is_delayed: bool = False
    comes_after: bool = False
    follows: bool = False
    """Whether the job is cancelled when a dependency fails, and revived when that one is retried."""
    has_deadline: bool = False
    has_key: bool = False
    """Whether the job has a uniqueness key, so another submission can delay it or set its deadline."""
    may_be_cancelled: bool = False
    """Whether the job's schedule may cancel it when the schedule fires again."""
    may_be_pruned: bool = False
    may_be_swept: bool = False
    """Whether a bulk operation with a filter may cancel, retry or purge the job."""

    @property
    def may_be_too_late(self) -> bool:
        """Whether the job may have a deadline, either its own or from a submission with the same key."""
        return self.has_deadline or self.has_key


@dataclass(frozen=True, slots=True)
class Job:
    """The model's state of one job between two operations."""

    state: str
    token: int | None = None
    """Fencing token of the running attempt. None if the response was lost, so any new token may match."""
    highest_token: int = 0
    attempts: int = 0
    limit: int = 0
    ended: frozenset[tuple[str, int, str]] = frozenset()
    """The attempts that a worker has ended, each as (operation kind, token, resulting state)."""
    asked: Submission = Submission()
    told_to_stop: bool = False

    def __str__(self) -> str:
        token = "an unknown token" if self.token is None else f"token {self.token}"
        return f"running under {token}" if self.state == "running" else self.state

    def may_hold(self, token: int | None) -> bool:
        """Return True if the running attempt may have this fencing token."""
        if self.state != "running" or self.token is None or token is None:
            return self.state == "running" and (token is None or token > self.highest_token)
        return token == self.token

    def surely_holds(self, token: int) -> bool:
        return self.state == "running" and token == self.token


ABSENT: Final = Job("absent")
"""The model state of a job that has not been submitted."""

BY_ITSELF: Final = {"waiting": ("scheduled", "ready"), "scheduled": ("ready",)}
"""The states that any job can leave without a request, each with its possible successors."""


def _moves_by_itself(job: Job) -> Iterable[Job]:
    """Yield the states to which time, other jobs, a schedule or a bulk operation can move the job."""
    asked, state = job.asked, job.state
    may_be_cancelled = asked.may_be_cancelled or asked.may_be_swept
    to = list(BY_ITSELF.get(state, ()))
    if state in UNSTARTED:
        to += ["cancelled", "dead"] if asked.may_be_too_late else []
        to += ["cancelled"] if may_be_cancelled or (asked.follows and state == "waiting") else []
        to += ["scheduled"] if asked.has_key and state == "ready" else []
    elif state == "running" and may_be_cancelled and not job.told_to_stop:
        yield replace(job, told_to_stop=True)
    elif state in FINISHED:
        to += ["gone"] if asked.may_be_pruned or asked.may_be_swept else []
    yield from (replace(job, state=each) for each in to)
    if (state == "cancelled" and asked.follows) or (state in RETRIED and asked.may_be_swept):
        yield from (_again(job, each) for each in ("waiting", "ready"))


def _again(job: Job, state: str, attempts: int | None = None) -> Job:
    """Return the job as it is after a manual retry, which resets the attempt count but not the tokens."""
    return replace(
        job, state=state, attempts=0, limit=_limit(attempts or job.asked.max_attempts), told_to_stop=False
    )


def _limit(max_attempts: int) -> int:
    return min(max_attempts, MAX_NEVER_STARTED)


def reachable(job: Job) -> Sequence[Job]:
    """Return the job's current state and all states that it can reach without a request."""
    found = [job]
    for each in found:
        found += [further for further in _moves_by_itself(each) if further not in found]
    return found


class JobModel:
    """The sequential specification of one job, according to docs/guarantees.md."""

    initial = ABSENT

    def apply(self, state: Job, operation: Operation) -> Iterable[Job]:
        if operation.kind == "submit":
            return _submit(state, operation)
        if state is ABSENT:
            is_told_so = not operation.is_answered or operation.result in (None, REFUSED)
            return [state] if is_told_so else []
        apply = APPLY[operation.kind]
        return [after for before in reachable(state) for after in apply(before, operation)]


def _submit(job: Job, operation: Operation) -> Iterable[Job]:
    if operation.is_answered and operation.result == REFUSED:
        return [job]
    if job is not ABSENT:
        return []  # the submission would have created a second job
    asked: Submission = operation.argument
    state = "waiting" if asked.comes_after else "scheduled" if asked.is_delayed else "ready"
    return [Job(state, limit=_limit(asked.max_attempts), asked=asked)]


def _get(job: Job, operation: Operation) -> Iterable[Job]:
    shown = None if job.state == "gone" else job.state
    return [job] if not operation.is_answered or operation.result == shown else []


def _take(job: Job, operation: Operation) -> Iterable[Job]:
    token: int | None = operation.result if operation.is_answered else None
    if job.state != "ready" or (token is not None and token <= job.highest_token):
        return []
    highest = job.highest_token if token is None else token
    return [replace(job, state="running", token=token, highest_token=highest, attempts=job.attempts + 1)]


def _extend(job: Job, operation: Operation) -> Iterable[Job]:
    token = operation.argument
    if not operation.is_answered:
        return [job]
    may_be_told_so = not job.surely_holds(token) if operation.result == REFUSED else job.may_hold(token)
    return [job] if may_be_told_so else []


def _complete(job: Job, operation: Operation) -> Iterable[Job]:
    return _end(job, operation, operation.argument, ("succeeded",))


def _fail(job: Job, operation: Operation) -> Iterable[Job]:
    token, retry = operation.argument
    return _end(job, operation, token, _after_a_failure(job, retry=retry))


def _release(job: Job, operation: Operation) -> Iterable[Job]:
    after = ("ready", "scheduled", *_by_deadline(job))
    if job.told_to_stop:
        after = ("cancelled",)
    elif job.attempts >= MAX_RELEASES:
        after += ("dead",)
    return _end(job, operation, operation.argument, after)


def _end(job: Job, operation: Operation, token: int, after: Iterable[str]) -> Iterable[Job]:
    """Apply a complete, fail or release. A repeat gets the first result; a stale token has no effect."""
    told = operation.result if operation.is_answered else None
    results: list[tuple[str, Job]] = []
    if job.may_hold(token):
        results += [(state, _ended(job, operation.kind, token, state)) for state in after]
    if not job.surely_holds(token):
        first = [state for kind, of, state in job.ended if (kind, of) == (operation.kind, token)]
        results.append((first[0] if first else REFUSED, job))
    return [next_job for result, next_job in results if told in (None, result)]


def _ended(job: Job, kind: str, token: int, state: str) -> Job:
    ended = job.ended | {(kind, token, state)}
    return replace(job, state=state, token=None, highest_token=token, ended=ended, told_to_stop=False)


def _expire(job: Job, operation: Operation) -> Iterable[Job]:
    if not job.may_hold(operation.argument):
        return []
    return [replace(job, state=state, token=None, told_to_stop=False) for state in _after_a_failure(job)]


def _after_a_failure(job: Job, *, retry: bool = True) -> tuple[str, ...]:
    if job.told_to_stop:
        return ("cancelled",)
    if not retry:
        return ("dead",)
    dead = ("dead",) if job.attempts >= job.limit else ()
    return ("ready", "scheduled", *dead, *_by_deadline(job))


def _by_deadline(job: Job) -> tuple[str, ...]:
    return ("dead", "cancelled") if job.asked.may_be_too_late else ()


# Administrative operations


def _cancel(job: Job, operation: Operation) -> Iterable[Job]:
    if job.state == "running":
        return _told(operation, "running", replace(job, told_to_stop=True))
    if job.state in (*UNSTARTED, "cancelled"):
        return _told(operation, "cancelled", replace(job, state="cancelled"))
    return _told(operation, REFUSED, job)


def _retry(job: Job, operation: Operation) -> Iterable[Job]:
    """Apply a manual retry, which may also be rejected because another job holds the uniqueness key."""
    refused = _told(operation, REFUSED, job) if job.state not in RETRIED or job.asked.has_key else []
    if job.state not in RETRIED:
        return refused
    states = ("ready", "waiting") if job.asked.comes_after else ("ready",)
    again = [_told(operation, state, _again(job, state, operation.argument)) for state in states]
    return [*refused, *(each for told in again for each in told)]


def _update(job: Job, operation: Operation) -> Iterable[Job]:
    """Apply an update, which may also be rejected because the job's key is held in the target queue."""
    refused = _told(operation, REFUSED, job) if job.state not in UNSTARTED or job.asked.has_key else []
    if job.state not in UNSTARTED:
        return refused
    states = ("waiting",) if job.state == "waiting" else ("ready", "scheduled")
    told = [_told(operation, state, replace(job, state=state)) for state in states]
    return [*refused, *(each for one in told for each in one)]


def _purge(job: Job, operation: Operation) -> Iterable[Job]:
    """Apply a purge, which may also be rejected because an unfinished job depends on this one."""
    refused = _told(operation, REFUSED, job)
    if job.state not in FINISHED:
        return refused
    return [*refused, *_told(operation, "gone", replace(job, state="gone"))]


def _told(operation: Operation, result: str, after: Job) -> list[Job]:
    """Return `[after]` if the operation may have had this result, and an empty list otherwise."""
    return [after] if not operation.is_answered or operation.result == result else []


APPLY: Final = {
    "get": _get,
    "take": _take,
    "extend": _extend,
    "complete": _complete,
    "fail": _fail,
    "release": _release,
    "expire": _expire,
    "cancel": _cancel,
    "retry": _retry,
    "update": _update,
    "purge": _purge,
}


def with_ends_of_leases(history: Iterable[Operation], fastest: float = 1.0) -> list[Operation]:
    """Return the history with an `expire` operation for each lease, starting at its earliest expiry.

    `max_clock_rate` is the maximum number of seconds of cluster time per second of the history.
    """
    complete = list(history)
    for operation in tuple(complete):
        if operation.kind == "take":
            ends_at = operation.call_at + operation.argument / fastest
            token = operation.result if operation.is_answered else None
            complete.append(Operation("time", ends_at, None, "expire", operation.key, token))
    return complete
