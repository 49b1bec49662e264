"""What a task can learn of the job that it is run for, and tell of it.

    from glassraft import current_job

    @task
    def export(rows):
        for done, row in enumerate(rows):
            if current_job().cancelled():
                return "stopped"
            current_job().progress(done / len(rows), f"row {done}")

calling.py sets it around each call of a task; what the task tells goes through a channel, which is another
for each way of running tasks (worker/).

What the jobs returned that a job came after: current_job().results().
"""

import logging
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, ParamSpec, Protocol, TypeVar, overload

from glassraft.errors import BadArgument, NoJob, ResultsGone
from glassraft.jobqueue.fields import MAX_NOTE
from glassraft.jobqueue.states import SUCCEEDED
from glassraft.rpc.faults import Fault
from glassraft.tasks.default_queue import default_queue, offering
from glassraft.tasks.job import Progress
from glassraft.tasks.job_specs import spec_of
from glassraft.tasks.tracing import traced

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue
    from glassraft.tasks.job import Job
    from glassraft.tasks.registry import Submittable

P = ParamSpec("P")
R = TypeVar("R")


class Channel(Protocol):
    """Between a job that runs and the worker that runs it. Any thread of the task may call."""

    @property
    def queue(self) -> "JobQueue | None":
        """The worker's, where it is in this process: there the job submits if its program names no other."""

    def is_told_to_stop(self) -> bool:
        """Whether somebody wants the job to stop."""

    def tell(self, progress: Progress) -> None:
        """How far the job is. Quick: the worker sends the last that was told."""

    def wait(self, is_waiting: bool) -> None:
        """The job waits for another from now on, or no longer. Quick: its slot is lent meanwhile."""


class NoChannel:
    """Where nobody listens while the task runs."""

    queue: "JobQueue | None" = None

    def is_told_to_stop(self) -> bool:
        """Nobody could have said so."""
        return False

    def tell(self, progress: Progress) -> None:
        """Nobody hears it."""

    def wait(self, is_waiting: bool) -> None:
        """Nobody hears it."""


NO_CHANNEL: Final = NoChannel()


@dataclass(frozen=True, slots=True)
class CurrentJob:
    """`attempt` counts from 1. An outside store can refuse a `token` below the last it saw of this job."""

    id: str
    task: str
    queue: str
    attempt: int
    token: int
    deadline: float | None
    """Seconds since the epoch, from which on no further attempt starts; None without one."""
    timeout: float | None
    """Seconds that an attempt may run; None without a limit."""
    failures: int = 0
    """How many attempts failed before this one; `attempt` counts those that were given back, too."""
    after: Sequence[str] = ()
    """The jobs and batches that this one came after, by their ids."""
    _channel: Channel = field(default=NO_CHANNEL, repr=False)
    _on_success: list[Mapping[str, Any]] = field(default_factory=list, repr=False)
    _awaited: set[str] = field(default_factory=set, repr=False)

    @classmethod
    def of(cls, job: Mapping[str, Any], channel: Channel) -> "CurrentJob":
        """The job as Take answered it."""
        return cls(
            job["id"],
            job["task"],
            job["queue"],
            job["attempt"],
            job["token"],
            _seconds(job.get("deadline_ms")),
            _seconds(job["timeout_ms"]),
            job.get("failures", 0),
            tuple(job.get("after", ())),
            channel,
        )

    @overload
    def submit_on_success(
        self, task: "Submittable[P, Any]", /, *args: P.args, **kwargs: P.kwargs
    ) -> None: ...
    @overload
    def submit_on_success(
        self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> None: ...
    def submit_on_success(self, task: Any, /, *args: Any, **kwargs: Any) -> None:
        """Submit a job together with this one's completion: exactly once, and only if it succeeds.

        What it takes is what JobQueue.submit takes.
        """
        self._on_success.extend(traced([spec_of(task, args, kwargs)]))

    @overload
    def submit(self, task: "Submittable[P, R]", /, *args: P.args, **kwargs: P.kwargs) -> "Job[R]": ...
    @overload
    def submit(
        self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> "Job[Any]": ...
    def submit(self, task: Any, /, *args: Any, **kwargs: Any) -> "Job[Any]":
        """Submit a job at once, to the queue that glassraft.configure named, unless this attempt is over.

        Fault stale_token where another attempt runs by now, or none: so an attempt that was cut off submits nothing.
        """
        [job] = default_queue().submit_many([spec_of(task, args, kwargs)], by=(self.id, self.token))
        return job

    def results(self) -> "Mapping[str, Any]":
        """What the jobs returned that this one came after, by their ids: how a chain, a group or a map hands on.

        Those that did not succeed are left out. Raises ResultsGone where a batch's are pruned, NoQueue, and what
        JobQueue.wait raises.
        """
        return results_of(self.after, default_queue()) if self.after else {}

    def cancelled(self) -> bool:
        """Whether somebody wants it to stop. It may still return a result; after 30 s it is ended."""
        return self._channel.is_told_to_stop()

    def progress(self, fraction: float | None = None, note: str = "") -> None:
        """How far it is, from 0 to 1, and a note of up to 200 characters; job.progress reads it.

        As often as you like: the worker sends what was told last, every two seconds at most. Raises BadArgument.
        """
        if fraction is not None and (type(fraction) not in (int, float) or not 0 <= fraction <= 1):
            raise BadArgument(f"a job's progress is a number from 0 to 1, not {fraction!r}")
        if not isinstance(note, str):
            raise BadArgument(f"a progress note is text, not {note!r}")
        self._channel.tell(Progress(fraction, note[:MAX_NOTE]))


def _seconds(ms: int | None) -> float | None:
    return None if ms is None else ms / 1_000


_of_process: CurrentJob | None = None
_of_context: ContextVar[CurrentJob | None] = ContextVar("current job", default=None)


def current_job() -> CurrentJob:
    """The job that is being run. Raises NoJob outside of a worker."""
    current = _current()
    if current is None:
        raise NoJob("no job is being run here: this function was called, not submitted")
    return current


def _current() -> CurrentJob | None:
    return _of_context.get() or _of_process  # a task's own threads ask for that of their process


@contextmanager
def running(
    job: Mapping[str, Any], channel: Channel = NO_CHANNEL, *, whole_process: bool = False
) -> Iterator[CurrentJob]:
    """What is called inside, in this thread, is called for this job; `whole_process`: in any thread."""
    global _of_process
    mine = CurrentJob.of(job, channel)
    before = _of_context.set(mine)
    if whole_process:
        _of_process = mine
    try:
        with offering(channel.queue):
            yield mine
    finally:
        _of_context.reset(before)
        if whole_process:
            _of_process = None


def awaited_first(jobs: Iterable[str]) -> Sequence[str]:
    """Those of `jobs` for which the job that runs here waits for the first time; none where none runs here."""
    mine = _current()
    if mine is None:
        return ()
    new = [job for job in jobs if job not in mine._awaited]
    mine._awaited.update(new)
    if new and _holds_a_loop_up():
        logging.getLogger("glassraft.worker").warning(
            "%s %s waits for another job in its event loop, and no other async job of this process goes on meanwhile: "
            "await the result of an AsyncJobQueue, or asyncio.to_thread(job.result)",
            *(mine.id, mine.task),
        )
    return new


def _holds_a_loop_up() -> bool:
    asyncio = sys.modules.get("asyncio")
    return asyncio is not None and asyncio._get_running_loop() is not None


@contextmanager
def lending() -> Iterator[None]:
    """Inside, the job that runs here, if any, does nothing but wait for others: its worker may run one meanwhile."""
    mine = _current()
    if mine is None:
        yield
        return
    mine._channel.wait(True)
    try:
        yield
    finally:
        mine._channel.wait(False)


def jobs_on_success(job: CurrentJob) -> tuple[Mapping[str, Any], ...]:
    """What the job wants to be submitted with its completion."""
    return tuple(job._on_success)


class JobLogFilter(logging.Filter):
    """Puts `job`, `task`, `attempt` and `tried` into log records, for formats such as "%(job)s %(task)s %(message)s".

    Add it to a handler. Outside of a job they are "-", "-", 0 and 0. `tried` is 1 in the first try; it does not count
    what was given back. Every record passes.
    """

    def filter(self, record: logging.LogRecord) -> bool:
        """Called for each record, in the thread that logs it."""
        current = _current()
        record.job, record.task, record.attempt, record.tried = (
            (current.id, current.task, current.attempt, current.failures + 1) if current else ("-", "-", 0, 0)
        )
        return True


def results_of(earlier: Sequence[str], queue: "JobQueue") -> dict[str, Any]:
    """What these jobs returned, and all jobs of these batches, by id: of those that have succeeded.

    Raises ResultsGone where some of a batch are pruned: a part must not be taken for the whole.
    """
    try:
        finished = queue.wait(earlier, 0.0)
    except Fault as error:
        if error.name != "not_found":
            raise
        if len(earlier) > 1:  # one of them is a batch, or gone
            return {id: result for each in earlier for id, result in results_of([each], queue).items()}
        finished = queue.wait(_members(earlier[0], queue), 0.0)
    return {id: outcome["result"] for id, outcome in finished.items() if "result" in outcome}


def _members(batch: str, queue: "JobQueue") -> list[str]:
    """The batch's succeeded jobs, in the order of their submission; none where there is no such batch."""
    jobs: list[str] = []
    after = ""
    while True:
        page = queue.list(batch=batch, state=SUCCEEDED, limit=1_000, after=after)
        jobs += [job["id"] for job in page["jobs"]]
        after = page["next"]
        if not after:
            break
    succeeded = _succeeded(batch, queue)
    if len(jobs) < succeeded:
        raise ResultsGone(
            f"of the {succeeded:,} jobs of batch {batch} that have succeeded, {len(jobs):,} are left: the others were "
            "pruned. Let a queue keep more of them (kept_succeeded), for longer, or have the jobs store their results"
        )
    return jobs[::-1]


def _succeeded(batch: str, queue: "JobQueue") -> int:
    try:
        return int(queue.get_batch(batch)["counts"][SUCCEEDED])
    except Fault as error:
        if error.name != "not_found":
            raise
        return 0
