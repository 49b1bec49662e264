"""The `JobQueue` methods that wait for jobs to finish.

They use long polls, so they return as soon as a job finishes. They honour their timeout even if the cluster does
not respond.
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
"""Maximum duration of one Wait request in seconds, so that the client notices a leader that has disappeared."""

LAST_LOOK_S: Final = 1.0
"""Minimum number of seconds that a poll may take to get a response, even after the caller's timeout."""

SHORT_POLL_S: Final = 1.0
WAIT_AT_ONCE: Final = 100
"""Maximum number of jobs in one Wait request, so that their results fit into one response."""


class Waits:
    """The methods of `JobQueue` that wait for jobs to finish."""

    _calls: Transport
    _in_session: Callable[..., dict[str, Any]]

    def wait(self, jobs: Iterable[str], timeout_s: Duration | None = None) -> dict[str, dict[str, Any]]:
        """Wait until all the given jobs have finished or the timeout expires.

        If a task calls this method, the awaited jobs are raised to the highest priority, and the worker may run
        another job in the task's slot while it waits.

        Args:
            jobs: IDs of the jobs.
            timeout_s: Seconds or another duration to wait, or None to wait indefinitely.

        Returns:
            The outcome of each finished job by ID, as a dictionary of `id`, `state`, and `result` or `error`.
            Jobs that are unfinished when the timeout expires are omitted.

        Raises:
            Fault: `not_found` if one of the jobs does not exist.
        """
        waiting = dict.fromkeys(ids.to_text(ids.from_text(job)) for job in jobs)
        finishing = self.finishing(waiting, as_seconds(timeout_s))
        return {outcome["id"]: outcome for some in finishing for outcome in some}

    def as_finished(self, jobs: Iterable[Job[R]], timeout: Duration | None = None) -> Iterator[Job[R]]:
        """Yield each of the given jobs as soon as it finishes, successfully or not.

        Args:
            jobs: The jobs to wait for.
            timeout: Seconds or another duration to wait in total, or None to wait indefinitely.

        Raises:
            NotFinished: The timeout expired first. The remaining jobs keep running.
            Fault: `not_found` if one of the jobs does not exist.
        """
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
        """Poll for finished jobs. This is the low-level generator behind `wait` and `as_finished`.

        Jobs are polled round-robin, up to 100 per request. After the timeout, every remaining job is checked once
        more, so that a slow consumer does not miss jobs that have finished.

        Args:
            waiting: A dictionary whose keys are canonical job IDs. Finished jobs are removed from it.
            timeout_s: Seconds to wait in total, or None to wait indefinitely.
            poll_s: Maximum duration of one long poll in seconds, or a function that returns it.

        Yields:
            The outcomes from each request, in the format of `wait`. The sequence may be empty.

        Raises:
            Fault: `not_found` if one of the jobs does not exist.
        """
        deadline = float("inf") if timeout_s is None else time.monotonic() + timeout_s
        forward = awaited_first(waiting) if timeout_s != 0 else ()
        line = deque(waiting)
        looked_at_last = 0
        while waiting:
            left_s = max(0.0, deadline - time.monotonic())
            part = [line.popleft() for _ in range(min(WAIT_AT_ONCE, len(line)))]
            # Use half of the remaining time, because a leader change may repeat the whole long poll.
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
            # After the timeout, count only consecutive empty polls: a response may omit finished jobs for size.
            looked_at_last = 0 if outcomes or left_s else looked_at_last + len(part)
            yield outcomes
            if looked_at_last >= len(waiting):
                return

    def _bring_forward(self, jobs: Sequence[str]) -> None:
        """Give the highest priority to jobs that the current task is waiting for.

        Otherwise the slot that the task lends out could go to more tasks that only wait.
        """
        for start in range(0, len(jobs), LIMITS.max_items):
            some = [{"job": job, "priority": HIGHEST} for job in jobs[start : start + LIMITS.max_items]]
            with suppress(GlassraftError):  # The Wait request reports any real problem.
                self._in_session("Update", canonical(some))

    def _finished_of(self, jobs: Sequence[str], wait_s: float, left_s: float) -> Sequence[dict[str, Any]]:
        """Send one Wait request, and return the outcomes of as many finished jobs as fit into the response.

        The call's timeout lets a new leader repeat the full `wait_s`, even if that exceeds `remaining_s`.
        """
        timeout_s = max(min(self._calls.timeout_s, left_s - wait_s), wait_s, LAST_LOOK_S)
        with lending() if wait_s else nullcontext():
            answer = self._calls.call(
                "Wait", canonical(jobs), in_ms(wait_s), timeout_s=timeout_s, wait_s=wait_s, changes=False
            )
        found: Sequence[dict[str, Any]] = json.loads(answer["jobs"])
        return found

    def result(self, job: str, timeout_s: Duration | None = None) -> Any:
        """Wait for a job to finish and return its result.

        Args:
            job: ID of the job.
            timeout_s: Seconds or another duration to wait, or None to wait indefinitely. The job keeps running
                after a timeout.

        Raises:
            JobFailed: The job is dead or was cancelled.
            NotFinished: The timeout expired before the job was seen to finish.
            Fault: `not_found` if the job does not exist.
        """
        timeout_s = as_seconds(timeout_s)
        with or_not_known(f"job {job} has finished", timeout_s):
            finished = self.wait([job], timeout_s)
        outcome = next(iter(finished.values()), None)
        return value_of(outcome or finished_since(cast("JobQueue", self), job, timeout_s))


def as_seconds(timeout: Duration | None) -> float | None:
    """Convert a timeout to seconds, keeping None. Raise `BadArgument` if it is not a duration."""
    return timeout if timeout is None or isinstance(timeout, int | float) else in_ms(timeout) / 1_000


def value_of(outcome: Mapping[str, Any]) -> Any:
    """Return the result in a job's outcome, or raise `JobFailed` if the job did not succeed."""
    if outcome["state"] == SUCCEEDED:
        return outcome["result"]
    raise JobFailed(outcome["id"], outcome["state"], outcome.get("error", ""))


def finished_since(queue: "JobQueue", job: str, timeout_s: float | None) -> Mapping[str, Any]:
    """Fetch a job once more after a wait has timed out, and return its details if it has finished.

    Otherwise raise `NotFinished` with the reason why the job is waiting, or with its last error.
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
    """Convert a `NoQuorum` raised after the timeout into `NotFinished`. `condition` describes what was awaited."""
    began = time.monotonic()
    try:
        yield
    except NoQuorum as error:
        if timeout_s is None or time.monotonic() - began < timeout_s:
            raise
        raise NotFinished(f"whether {what} is not known after {timeout_s:g} s: {error}") from error


def why_waiting(queue: "JobQueue", job: str) -> str:
    """Return a sentence on why a job is not being claimed, or "" if nothing blocks it or the request fails."""
    with suppress(GlassraftError):
        answer = queue.why(job)
        return answer.conclusion if answer.reason else ""
    return ""
