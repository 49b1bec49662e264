"""Waiting until jobs are finished: for some of them, for each as it comes, and for the result of one.

A wait is told when a job ends, and lasts no longer than it was asked for, also where nobody answers.
Next: client.py, the rest of the queue.
"""

import json
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

from glassraft.client.transport import Transport
from glassraft.errors import GlassraftError, JobFailed, NoQuorum, NotFinished
from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.commands.job_options import HIGHEST
from glassraft.jobqueue.fields import LIMITS
from glassraft.jobqueue.states import FINISHED, SUCCEEDED
from glassraft.tasks.current import awaited_first, lending
from glassraft.tasks.job import Job
from glassraft.tasks.job_specs import Duration, in_ms

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue

R = TypeVar("R")

LONGEST_POLL_S: Final = 20.0
"""Wait asks again after so long at most, so that a leader that vanished is noticed."""

LAST_LOOK_S: Final = 1.0
"""Once the time is over, a cluster that gives no answer is asked for so long yet."""

SHORT_POLL_S: Final = 1.0
WAIT_AT_ONCE: Final = 100
"""How many jobs one call waits for: their results have to fit into one answer."""


class Waits:
    """A part of JobQueue, which has the calls that this makes."""

    _calls: Transport
    _in_session: Callable[..., dict[str, Any]]

    def wait(self, jobs: Iterable[str], timeout_s: Duration | None = None) -> dict[str, dict[str, Any]]:
        """Wait until all these jobs are finished, or the time is over (None: for ever).

        Returns those that are finished, by id: {"id", "state"} and "result" or "error". Leader
        changes are waited out.
        """
        waiting = dict.fromkeys(ids.to_text(ids.from_text(job)) for job in jobs)
        finishing = self.finishing(waiting, as_seconds(timeout_s))
        return {outcome["id"]: outcome for some in finishing for outcome in some}

    def as_finished(self, jobs: Iterable[Job[R]], timeout: Duration | None = None) -> Iterator[Job[R]]:
        """The jobs, each as soon as it is finished. Raises NotFinished when `timeout` seconds are over first."""
        timeout = as_seconds(timeout)
        known = {ids.to_text(ids.from_text(job)): job for job in jobs}
        waiting = dict.fromkeys(known)
        for some in self.finishing(waiting, timeout):
            yield from (known[outcome["id"]] for outcome in some)
        if waiting:
            raise NotFinished(f"{len(waiting)} jobs have not finished within {timeout:g} s; they go on")

    def finishing(
        self,
        waiting: dict[str, None],
        timeout_s: float | None,
        poll_s: float | Callable[[], float] = LONGEST_POLL_S,
    ) -> Iterator[Sequence[dict[str, Any]]]:
        """What finishes of these, some at a time, until all have or the time is over; it is taken out of `waiting`.

        A hundred are asked about in turn, for `poll_s` at most (or what that says each time), and none may be what an
        answer brings. When the time is over, all are asked about once more: what has finished by then is told, however
        long its taker took.
        """
        deadline = float("inf") if timeout_s is None else time.monotonic() + timeout_s
        forward = awaited_first(waiting) if timeout_s != 0 else ()
        line = deque(waiting)
        looked_at_last = 0
        while waiting:
            left_s = max(0.0, deadline - time.monotonic())
            part = [line.popleft() for _ in range(min(WAIT_AT_ONCE, len(line)))]
            # Half of what is left, since another leader may have to be asked for as long again.
            wait_s = left_s if left_s <= LAST_LOOK_S else left_s / 2
            if line:
                wait_s = min(wait_s, SHORT_POLL_S * len(part) / len(waiting))
            else:
                wait_s = min(wait_s, poll_s() if callable(poll_s) else poll_s)
            outcomes = self._finished_of(part, 0.0 if forward else wait_s, left_s)
            for outcome in outcomes:
                del waiting[outcome["id"]]
            line.extend(job for job in part if job in waiting)
            if forward:
                self._bring_forward([job for job in forward if job in waiting])
                forward = ()
            # In a row, once the time is over: an answer may not have room for all that have finished.
            looked_at_last = 0 if outcomes or left_s else looked_at_last + len(part)
            yield outcomes
            if looked_at_last >= len(waiting):
                return

    def _bring_forward(self, jobs: Sequence[str]) -> None:
        """What a task waits for comes before all else in its queue.

        The slot that is lent meanwhile is for that: many of these tasks would else take it for one another.
        """
        for start in range(0, len(jobs), LIMITS.max_items):
            some = [{"job": job, "priority": HIGHEST} for job in jobs[start : start + LIMITS.max_items]]
            with suppress(GlassraftError):  # whoever waits is told
                self._in_session("Update", canonical(some))

    def _finished_of(self, jobs: Sequence[str], wait_s: float, left_s: float) -> Sequence[dict[str, Any]]:
        """Those that are finished, as soon as one is; no more than fit into an answer.

        Whoever leads in the end has the time to wait as long, even where that is more than the `left_s` in all.
        """
        timeout_s = max(min(self._calls.timeout_s, left_s - wait_s), wait_s, LAST_LOOK_S)
        with lending() if wait_s else nullcontext():
            answer = self._calls.call(
                "Wait", canonical(jobs), in_ms(wait_s), timeout_s=timeout_s, wait_s=wait_s, changes=False
            )
        found: Sequence[dict[str, Any]] = json.loads(answer["jobs"])
        return found

    def result(self, job: str, timeout_s: Duration | None = None) -> Any:
        """The result of a job, once it has succeeded. Raises JobFailed, or NotFinished after `timeout_s`."""
        timeout_s = as_seconds(timeout_s)
        with or_not_known(f"job {job} has finished", timeout_s):
            finished = self.wait([job], timeout_s)
        outcome = next(iter(finished.values()), None)
        return value_of(outcome or finished_since(cast("JobQueue", self), job, timeout_s))


def as_seconds(timeout: Duration | None) -> float | None:
    """How long to wait, as users write times. Raises BadArgument."""
    return timeout if timeout is None or isinstance(timeout, int | float) else in_ms(timeout) / 1_000


def value_of(outcome: Mapping[str, Any]) -> Any:
    """The result in what `wait` returned for a job. Raises JobFailed."""
    if outcome["state"] == SUCCEEDED:
        return outcome["result"]
    raise JobFailed(outcome["id"], outcome["state"], outcome.get("error", ""))


def finished_since(queue: "JobQueue", job: str, timeout_s: float | None) -> Mapping[str, Any]:
    """What came of a job right after it was waited for.

    Else raises NotFinished, with what it is waiting for itself, or what its history tells.
    """
    shown = queue.get(job)
    if shown["state"] in FINISHED:
        return shown
    said = [row["error"] for row in shown["history"] if "error" in row]
    why = f", after: {said[-1]}" if said else ""
    if reason := why_waiting(queue, job):
        why = f". {reason}"
    raise NotFinished(
        f"job {shown['id']} has not finished within {timeout_s:g} s, and goes on: it is {shown['state']}{why}"
    )


@contextmanager
def or_not_known(what: str, timeout_s: float | None) -> Iterator[None]:
    """Whether that is so is waited for: raises NotFinished where nobody could tell until the time was over."""
    began = time.monotonic()
    try:
        yield
    except NoQuorum as error:
        if timeout_s is None or time.monotonic() - began < timeout_s:
            raise
        raise NotFinished(f"whether {what} is not known after {timeout_s:g} s: {error}") from error


def why_waiting(queue: "JobQueue", job: str) -> str:
    """What keeps a job from being taken, in a sentence; "" where nothing does, or nobody can say."""
    with suppress(GlassraftError):
        answer = queue.why(job)
        return answer.conclusion if answer.reason else ""
    return ""
