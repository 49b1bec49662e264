"""What one job answers when calls come one at a time: the model behind the check of the clients' histories.

Written from docs/guarantees.md and not from the machine, so that a mistake in the one is not in the
other. Clients see a job's state, tokens and refusals. What time does is written into the history
as operations that nobody answers: the end of a lease may happen once it can have come, or later, or never.

The kinds of operations, with their arguments and results:

    submit   Submission                 anything; or REFUSED
    get      None                       the state, or None: there is no such job, or no more
    take     the lease (s)              the token. No operation for jobs that were not handed out
    extend   token                      "running", or REFUSED
    complete token                      "succeeded", or REFUSED
    fail     (token, whether to retry)  the state it went to, or REFUSED
    release  token                      the state it went to, or REFUSED
    cancel   None                       "cancelled", "running" (it was told to stop), or REFUSED
    retry    attempts, or None          the state it went to, or REFUSED
    update   None                       the state it went to, or REFUSED
    purge    None                       "gone", or REFUSED
    expire   token                      made by `with_ends_of_leases`

A Take that is repeated tells no more of jobs whose lease has ended meanwhile: history.py notes an
unanswered `take` of each job that the log says was leased.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final

from glassraft.simulation.checks.linearizability import Operation

REFUSED: Final = "refused"
"""The result of a call that was told that it changes nothing."""

MAX_NEVER_STARTED: Final = 20
"""A job dies after so many leases in a row that ran out without a sign of life."""
MAX_RELEASES: Final = 1_000
"""And after it was given back so often in a row."""

UNSTARTED: Final = ("waiting", "scheduled", "ready")
RETRIED: Final = ("dead", "cancelled")
FINISHED: Final = ("succeeded", *RETRIED)


@dataclass(frozen=True, slots=True)
class Submission:
    """What was asked for: how often it may be tried, and what may come of it without anybody's asking."""

    max_attempts: int = 10
    is_delayed: bool = False
    comes_after: bool = False
    follows: bool = False
    """Whether a bad end before it cancels it, and a retry there brings it back."""
    has_deadline: bool = False
    has_key: bool = False
    """Another submission may put it off, and give it a deadline."""
    may_be_cancelled: bool = False
    """By its schedule, which fires again."""
    may_be_pruned: bool = False
    may_be_swept: bool = False
    """Cancelled, tried again or purged with all others of a filter."""

    @property
    def may_be_too_late(self) -> bool:
        """Whether a deadline may end it: its own, or that of another submission with its key."""
        return self.has_deadline or self.has_key


@dataclass(frozen=True, slots=True)
class Job:
    """A job between two operations."""

    state: str
    token: int | None = None
    """Of the attempt that is running. None where the answer that told it was lost: it may be any new one."""
    highest_token: int = 0
    attempts: int = 0
    limit: int = 0
    ended: frozenset[tuple[str, int, str]] = frozenset()
    """How each attempt was ended by its worker: (kind, token, state it went to)."""
    asked: Submission = Submission()
    told_to_stop: bool = False

    def __str__(self) -> str:
        token = "an unknown token" if self.token is None else f"token {self.token}"
        return f"running under {token}" if self.state == "running" else self.state

    def may_hold(self, token: int | None) -> bool:
        """Whether the attempt with this token may be the one that runs."""
        if self.state != "running" or self.token is None or token is None:
            return self.state == "running" and (token is None or token > self.highest_token)
        return token == self.token

    def surely_holds(self, token: int) -> bool:
        """Whether no other attempt can be the one that runs."""
        return self.state == "running" and token == self.token


ABSENT: Final = Job("absent")
"""There is no such job."""

BY_ITSELF: Final = {"waiting": ("scheduled", "ready"), "scheduled": ("ready",)}
"""States that every job leaves without anybody's asking, and those it goes to."""


def _moves_by_itself(job: Job) -> Iterable[Job]:
    """Where time, other jobs or its schedule may take it next."""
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
    """Its attempts begin anew, and its tokens go on."""
    return replace(
        job, state=state, attempts=0, limit=_limit(attempts or job.asked.max_attempts), told_to_stop=False
    )


def _limit(max_attempts: int) -> int:
    return min(max_attempts, MAX_NEVER_STARTED)


def reachable(job: Job) -> Sequence[Job]:
    """The job, and all that it may have become by itself."""
    found = [job]
    for each in found:
        found += [further for further in _moves_by_itself(each) if further not in found]
    return found


class JobModel:
    """The queue's promises about one job (docs/guarantees.md)."""

    initial = ABSENT

    def apply(self, state: Job, operation: Operation) -> Iterable[Job]:
        """The states that may follow (linearizability.Model)."""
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
        return []  # a second job would have come to be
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
    """A worker ends its attempt. Told again it gets the first answer; a token that is over changes nothing."""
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
    """Tried again, now or later; dead only when it was tried often enough; and never if it was told to stop."""
    if job.told_to_stop:
        return ("cancelled",)
    if not retry:
        return ("dead",)
    dead = ("dead",) if job.attempts >= job.limit else ()
    return ("ready", "scheduled", *dead, *_by_deadline(job))


def _by_deadline(job: Job) -> tuple[str, ...]:
    return ("dead", "cancelled") if job.asked.may_be_too_late else ()


# By hand


def _cancel(job: Job, operation: Operation) -> Iterable[Job]:
    if job.state == "running":
        return _told(operation, "running", replace(job, told_to_stop=True))
    if job.state in (*UNSTARTED, "cancelled"):
        return _told(operation, "cancelled", replace(job, state="cancelled"))
    return _told(operation, REFUSED, job)


def _retry(job: Job, operation: Operation) -> Iterable[Job]:
    """Refused, too, where another job holds its key."""
    refused = _told(operation, REFUSED, job) if job.state not in RETRIED or job.asked.has_key else []
    if job.state not in RETRIED:
        return refused
    states = ("ready", "waiting") if job.asked.comes_after else ("ready",)
    again = [_told(operation, state, _again(job, state, operation.argument)) for state in states]
    return [*refused, *(each for told in again for each in told)]


def _update(job: Job, operation: Operation) -> Iterable[Job]:
    """Refused, too, where another job holds its key in the queue that it is to go to."""
    refused = _told(operation, REFUSED, job) if job.state not in UNSTARTED or job.asked.has_key else []
    if job.state not in UNSTARTED:
        return refused
    states = ("waiting",) if job.state == "waiting" else ("ready", "scheduled")
    told = [_told(operation, state, replace(job, state=state)) for state in states]
    return [*refused, *(each for one in told for each in one)]


def _purge(job: Job, operation: Operation) -> Iterable[Job]:
    """Refused, too, where a job that comes after it is not finished."""
    refused = _told(operation, REFUSED, job)
    if job.state not in FINISHED:
        return refused
    return [*refused, *_told(operation, "gone", replace(job, state="gone"))]


def _told(operation: Operation, result: str, after: Job) -> list[Job]:
    """What the job is after an operation with this result, if it can have been told so."""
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
    """The history, and for each lease its end: an operation that nobody answers, from when it can come.

    `fastest` is how many seconds the cluster's time may go on in one of the history's, at most.
    """
    complete = list(history)
    for operation in tuple(complete):
        if operation.kind == "take":
            ends_at = operation.call_at + operation.argument / fastest
            token = operation.result if operation.is_answered else None
            complete.append(Operation("time", ends_at, None, "expire", operation.key, token))
    return complete
