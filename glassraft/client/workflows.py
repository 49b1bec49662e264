"""Jobs that come after one another: chain, group, map, on_success and on_failure, on any queue.

Each is built of what a job can be submitted with: `after`, a batch, `on_dead`. A chain or a group is one
command: whole or absent. Jobs are given as `task.spec(...)`, or in any spelling of JobQueue.submit_many. Without
`queue` they go to the one that was named by glassraft.configure.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Generic, NamedTuple, TypeVar

from glassraft.client.batches import Batch
from glassraft.errors import BadArgument
from glassraft.tasks.default_queue import default_queue
from glassraft.tasks.job import Job
from glassraft.tasks.job_specs import JobSpec, as_mapping

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue
    from glassraft.tasks.registry import Submittable

R = TypeVar("R")


class Group(NamedTuple):
    """Jobs that run side by side, and the one that comes after them all."""

    jobs: Sequence[Job[Any]]
    then: Job[Any] | None


class Mapped(NamedTuple, Generic[R]):
    """The jobs of a map, in the order of its items, their batch, and the job that comes after them all."""

    jobs: Sequence[Job[R]]
    batch: Batch
    then: Job[Any] | None


def chain(*jobs: JobSpec, queue: "JobQueue | None" = None) -> Sequence[Job[Any]]:
    """Each job runs once the one before it has succeeded; where one does not, the rest are cancelled."""
    return (queue or default_queue()).submit_many(chained(jobs))


def chained(jobs: Sequence[JobSpec]) -> Sequence[Mapping[str, Any]]:
    """The jobs of a chain, which is one command."""
    listed = _listed(jobs)
    return [_after(job, [position - 1]) if position else job for position, job in enumerate(listed)]


def group(*jobs: JobSpec, then: JobSpec | None = None, queue: "JobQueue | None" = None) -> Group:
    """Jobs side by side, up to 999, and `then` once all have succeeded (or as its on_dependency says)."""
    submitted = (queue or default_queue()).submit_many(grouped(jobs, then))
    return Group(submitted[: len(jobs)], None if then is None else submitted[-1])


def grouped(jobs: Sequence[JobSpec], then: JobSpec | None) -> Sequence[Mapping[str, Any]]:
    """The jobs of a group, which is one command."""
    listed = _listed(jobs)
    return listed if then is None else [*listed, _after(then, range(len(listed)))]


def _listed(jobs: Sequence[JobSpec]) -> list[Mapping[str, Any]]:
    if any(isinstance(job, list | tuple) and isinstance(job[0], Mapping) for job in jobs if job):
        raise BadArgument("jobs are given one by one: put a * before the list of them")
    return [as_mapping(job) for job in jobs]


def map(
    task: "Submittable[Any, R]",
    items: Iterable[Any],
    *,
    then: JobSpec | None = None,
    name: str = "",
    queue: "JobQueue | None" = None,
) -> Mapped[R]:
    """A job of the task for each of the items, as many as there are, in a batch; and `then` after all of them.

    An item is the task's one argument, or a tuple of several. `name` is the batch's, which nobody may
    have closed. Where this is cut off half way, the batch stays open and `then` does not run.
    """
    if not hasattr(task, "spec"):  # after `from glassraft import *`, say
        raise BadArgument(f"map takes a task, and {task!r} is none; Python's own map is builtins.map")
    into = queue or default_queue()
    batch = into.batch(name)
    jobs = batch.submit_many(task.spec(*(item if isinstance(item, tuple) else (item,))) for item in items)
    last = None if then is None else into.submit_many([_after(then, [batch])])[0]
    batch.close()
    return Mapped(jobs, batch, last)


def on_success(jobs: str | Iterable[str], then: JobSpec, *, queue: "JobQueue | None" = None) -> Job[Any]:
    """Submits `then`, which runs once this job, or all of these jobs and batches, have succeeded."""
    earlier = [jobs] if isinstance(jobs, str) else list(jobs)
    return (queue or default_queue()).submit_many([_after(then, earlier)])[0]


def on_failure(job: JobSpec, then: "Submittable[Any, Any] | str | JobSpec") -> Mapping[str, Any]:
    """The same job, yet to be submitted, whose death submits `then`: a task that is called with the dead job's id.

    Further arguments of `then`, and options, are those of a spec in its place: ("alert", ["by mail"]).
    """
    known = as_mapping(job)
    if known.get("on_dead") is not None:
        raise BadArgument("the job has an on_dead already, and there is room for one")
    return {**known, "on_dead": then}


def _after(job: JobSpec, earlier: Iterable[str | int]) -> Mapping[str, Any]:
    known = as_mapping(job)
    return {**known, "after": [*(known.get("after") or ()), *earlier]}
