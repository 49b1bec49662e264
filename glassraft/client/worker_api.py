"""What a worker takes from the queue and tells it: attempts, from their lease to their end.

Tokens make all but Take safe to ask again without a session. Next: client.py, the rest of the queue.
"""

import json
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Final, NamedTuple

from glassraft.client.coalescing import RequestCoalescer
from glassraft.client.queue_settings import as_queues
from glassraft.client.transport import Transport
from glassraft.client.workers import Taken, completed_as_wire
from glassraft.errors import GlassraftError
from glassraft.jobqueue.canonical import canonical
from glassraft.rpc.codec import carriable
from glassraft.rpc.faults import Fault
from glassraft.tasks.job_specs import JobSpec, as_mapping, in_ms, job_text, split

FOR_GOOD: Final = ("bad_argument", "too_large", "batch_closed")
"""Why a completion is refused that the next attempt's would be refused for, too."""


class _Completion(NamedTuple):
    """An attempt that succeeded, with its result in JSON."""

    job: str
    token: int
    result: str


class AttemptCalls:
    """A part of JobQueue, which has the calls that this makes."""

    _calls: Transport
    _in_session: Callable[..., dict[str, Any]]
    _completions: RequestCoalescer[_Completion, str] | None = None
    """Of threads that complete jobs at the same time; none in a queue of this process."""
    _takes: Callable[[str, str, int], RequestCoalescer[float, Taken]] | None = None
    """By worker, queues and lease: of threads that take a job each at the same time."""

    def take(
        self,
        worker: str,
        queues: Sequence[str] | Mapping[str, int] = ("default",),
        count: int = 1,
        *,
        lease: float = 30.0,
        wait: float = 0.0,
        about: Mapping[str, Any] | None = None,
    ) -> Taken:
        """Lease up to `count` ready jobs for `lease` seconds, waiting up to `wait` (60) for the first.

        `queues` are served in their order, or, as a mapping of weights, in one drawn by weight each time.
        Each job has id, token, task, args, kwargs, queue, attempt, timeout_ms and more. An answer
        that is lost on its way is asked for again, and is the same jobs. `about`: what `workers.list` is to show
        of the worker, any of host, pid, slots, running, executor and quiet.
        """
        params = worker, canonical(as_queues(queues)), in_ms(lease)
        wait_ms = in_ms(wait)
        if self._takes is None or count != 1 or about:  # a Worker takes for all of its slots
            return self._take(*params, count, wait_ms, *_told(about))
        return self._takes(*params).ask(time.monotonic() + wait_ms / 1000, 0)

    def _take(self, worker: str, queues: str, lease_ms: int, count: int, wait_ms: int, *about: str) -> Taken:
        params = worker, queues, count, lease_ms, wait_ms, *about
        answer = self._in_session("Take", *params, wait_s=wait_ms / 1000)
        return Taken(json.loads(answer["jobs"]), is_quiet=answer.get("quiet", False))

    def _taking_together(self, worker: str, queues: str, lease_ms: int) -> RequestCoalescer[float, Taken]:
        """Each says until when he waits. Together they get what is there; for more, each waits by himself."""
        take = partial(self._take, worker, queues, lease_ms)

        def some(waits_until: Sequence[float]) -> Sequence[Taken | None]:
            jobs = take(len(waits_until), 0)
            now = time.monotonic()
            without = [
                None if until > now and not jobs.is_quiet else Taken((), is_quiet=jobs.is_quiet)
                for until in waits_until[len(jobs) :]
            ]
            return [*(Taken([job]) for job in jobs), *without]

        return RequestCoalescer(lambda until: take(1, in_ms(max(0.0, until - time.monotonic()))), some)

    def extend(
        self,
        worker: str,
        items: Iterable[Sequence[Any]],
        *,
        lease: float = 30.0,
        about: Mapping[str, Any] | None = None,
    ) -> Any:
        """Keep leases alive: items are (job, token), or with progress (job, token, fraction, note).

        Returns an answer for each: {"job", "ok"} and lease_until_ms, or why not. One that is
        to be cancelled has cancel_requested, true. More than fit into a command go in several. `about`: as take's.
        """
        return self._in_parts("Extend", items, worker, in_ms(lease), about=_told(about))

    def complete(self, job: str, token: int, result: Any = None, submit: Iterable[JobSpec] = ()) -> str:
        """The attempt succeeded. Returns the job's state. Fault stale_token where it is another's by now.

        The jobs in `submit` come to be together with the completion, exactly once, or neither does.
        """
        jobs = ",".join(job_text(as_mapping(each)) for each in submit)
        text = canonical(result)
        if jobs:
            return str(self._calls.call("Complete", str(job), token, text, f"[{jobs}]")["state"])
        done = _Completion(str(job), token, text)
        return (
            self._complete_one(done) if self._completions is None else self._completions.ask(done, len(text))
        )

    def _complete_one(self, done: _Completion) -> str:
        return str(self._calls.call("Complete", *done)["state"])

    def _complete_some(self, items: Sequence[_Completion]) -> Sequence[str | GlassraftError]:
        listed = ",".join(f"[{canonical(done.job)},{done.token},{done.result}]" for done in items)
        answers = json.loads(self._calls.call("CompleteMany", f"[{listed}]")["jobs"])
        return [str(answer["state"]) if answer["ok"] else refusal(answer) for answer in answers]

    def complete_many(self, items: Iterable[Sequence[Any]]) -> Any:
        """Many attempts succeeded: (job, token, result), or (job, token, result, submit) each, as complete has them.

        Returns an answer for each, as extend does. More than fit into a command (1,000, 4 MiB) go in several; their
        tokens make it safe to ask again.
        """
        return self._in_parts("CompleteMany", (completed_as_wire(item) for item in items))

    def fail_many(self, items: Iterable[Sequence[Any]]) -> Any:
        """Many attempts failed: (job, token, error, traceback, retry) each. Returns an answer for each."""
        wire = (
            (job, token, carriable(error), carriable(traceback), retry)
            for job, token, error, traceback, retry in items
        )
        return self._in_parts("FailMany", wire)

    def release_many(self, items: Iterable[Sequence[Any]]) -> Any:
        """Give many jobs back: (job, token, delay, reason, task_is_unknown, cancels_itself) each.

        Returns an answer for each. What the last two mean: see release and cancel_attempt.
        """
        wire = ((job, token, in_ms(delay), carriable(why), *more) for job, token, delay, why, *more in items)
        return self._in_parts("ReleaseMany", wire)

    def _in_parts(
        self, method: str, items: Iterable[Sequence[Any]], *params: Any, about: Sequence[str] = ()
    ) -> Sequence[dict[str, Any]]:
        answers: list[dict[str, Any]] = []
        for part in split(canonical(tuple(item)) for item in items):
            answer = self._calls.call(method, *params, f"[{','.join(part)}]", *about)
            answers += json.loads(answer["jobs"])
        return answers

    def fail(self, job: str, token: int, error: str, traceback: str = "", *, retry: bool = True) -> str:
        """The attempt failed: the job is tried again after a while, or is dead. Returns its state."""
        params = (str(job), token, carriable(error), carriable(traceback), retry)
        return str(self._calls.call("Fail", *params)["state"])

    def release(
        self,
        job: str,
        token: int,
        delay: float = 0.0,
        reason: str = "",
        *,
        task_is_unknown: bool = False,
    ) -> str:
        """Give a job back, to run in `delay` seconds at the earliest; the attempt does not count.

        `task_is_unknown`: because this worker knows no such task. A job that only such workers take is dead
        after a day, or what the cluster says.
        """
        more = (True,) if task_is_unknown else ()
        return str(
            self._calls.call("Release", str(job), token, in_ms(delay), carriable(reason), *more)["state"]
        )

    def tell_unknown(self, worker: str, tasks: Iterable[str], queue: str, task: str) -> Mapping[str, bool]:
        """The worker, which was given a job of a `task` of `queue` that it does not know, knows these tasks alone.

        From now on it gets jobs of these, and of tasks that nobody knows. Returns `others`, whether another worker may
        know `task`, and `at_once`: give the job back without a delay, whoever may know it. Nodes of an earlier release
        do not say `at_once`: they would hand it out again and again; or they raise Fault unknown_method.
        """
        params = (worker, canonical(sorted(tasks)), queue, task)
        return dict(self._calls.call("TellTasks", *params))

    def tell_end(self, worker: str, life: str) -> None:
        """The worker ends that told `life` about itself. Fault unknown_method from nodes of an earlier release."""
        self._calls.call("TellEnd", worker, life)

    def cancel_attempt(self, job: str, token: int, reason: str = "") -> str:
        """The attempt's own task wants the job cancelled: at once, with this reason as its error. Returns its state."""
        params = (str(job), token, 0, carriable(reason), False, True)
        return str(self._calls.call("Release", *params)["state"])


def _told(about: Mapping[str, Any] | None) -> Sequence[str]:
    """What a worker tells of itself, where it does."""
    return (canonical(about),) if about else ()


def refusal(answer: Mapping[str, Any]) -> Fault:
    """What one of many jobs was refused with."""
    return Fault.named(answer["why"], answer["message"], {"state": answer["state"]})
