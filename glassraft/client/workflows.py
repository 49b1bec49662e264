"""Functions that submit jobs with dependencies between them: `chain`, `group`, `map`, `on_success`, `on_failure`.

They are built entirely on the job options `after`, `batch` and `on_dead`. Jobs are given as job specs:
`task.spec(...)`, or any other form that `JobQueue.submit_many` accepts. Functions that submit jobs can raise the
errors of that method.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from glassraft.client.batches import Batch
from glassraft.client.named_maps import NamedMap
from glassraft.errors import BadArgument
from glassraft.queue_choice import default_queue
from glassraft.tasks.argument_copies import copy_job_spec, copy_plain_containers
from glassraft.tasks.job_handle import Job
from glassraft.tasks.job_specs import (
    JobSpec,
    TaskCallSpec,
    normalise_job_spec,
    reject_map_with_key,
    reject_submitted_jobs,
    resolve_django_task,
)
from glassraft.tasks.typed_calls import encode_job_arguments

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue
    from glassraft.tasks.registry import Submittable


class Group(NamedTuple):
    """The jobs submitted by `group`.

    Attributes:
        jobs: The parallel jobs, in the order given.
        then: The job that runs after all of them, or None.
    """

    jobs: Sequence[Job[Any]]
    then: Job[Any] | None


class Mapped[R](NamedTuple):
    """The jobs submitted by `map`.

    Attributes:
        jobs: One job per item, in the order of the items.
        batch: The closed batch that contains `jobs`.
        then: The job that runs after all of them, or None.
    """

    jobs: Sequence[Job[R]]
    batch: Batch
    then: Job[Any] | None


def chain(*jobs: JobSpec, queue: "JobQueue | None" = None) -> Sequence[Job[Any]]:
    """Submit jobs that run one after another.

    Each job starts after the previous one succeeds, and can read its result with `current_job().results()`. If a
    job is dead or cancelled, the rest are cancelled by default. The chain is submitted atomically.

    Example:

        jobs = chain(download.spec(url), convert.spec("pdf"), notify.spec("ada"))
        print(jobs[-1].result())

    Args:
        *jobs: Up to 1,000 job specs, such as `task.spec(...)`. See `JobQueue.submit_many` for the other forms.
        queue: The client to submit to, or None for the default queue.

    Returns:
        The submitted jobs, in order.

    Raises:
        BadArgument: A spec is malformed, or the chain does not fit into one command (1,000 jobs and 4 MiB).
        NoQueue: `queue` is None and no default queue is set.
    """
    return (queue or default_queue()).submit_many(build_chain_specs(jobs))


def build_chain_specs(jobs: Sequence[JobSpec]) -> Sequence[Mapping[str, Any]]:
    """Return the job specs with dependencies added, so that each job runs after the previous one in the list."""
    reject_submitted_jobs(jobs)
    specs = _normalise_specs(jobs)
    return [_add_dependencies(job, [position - 1]) if position else job for position, job in enumerate(specs)]


def group(*jobs: JobSpec, then: JobSpec | None = None, queue: "JobQueue | None" = None) -> Group:
    """Submit jobs that run in parallel, and optionally one more that runs after all of them.

    A group that fits into one command (1,000 jobs including `then`, and 4 MiB) is submitted atomically. Use `map`
    for larger groups.

    Example:

        thumbnails = group(resize.spec("a.png"), resize.spec("b.png"), then=publish.spec())
        print(thumbnails.then.result())

    Args:
        *jobs: Job specs, such as `task.spec(...)`. See `JobQueue.submit_many` for the other forms.
        then: Spec of a job that runs after all `jobs` have succeeded. If one of them is dead or cancelled, this
            job is cancelled, unless it has `on_dependency="run"`.
        queue: The client to submit to, or None for the default queue.

    Returns:
        The parallel jobs and the `then` job.

    Raises:
        BadArgument: A spec is malformed, or `then` is given and the group does not fit into one command.
        Fault: `key_held` if a held key would change the order of the results that `then` receives.
        NoQueue: `queue` is None and no default queue is set.
    """
    submitted = (queue or default_queue()).submit_many(build_group_specs(jobs, then))
    return Group(submitted[: len(jobs)], None if then is None else submitted[-1])


def build_group_specs(jobs: Sequence[JobSpec], then: JobSpec | None) -> Sequence[Mapping[str, Any]]:
    """Return the specs of parallel jobs, followed by the spec `then` with a dependency on all of them."""
    reject_submitted_jobs([*jobs, then])
    specs = _normalise_specs(jobs)
    return specs if then is None else [*specs, _add_dependencies(then, range(len(specs)))]


def _normalise_specs(jobs: Sequence[JobSpec]) -> list[Mapping[str, Any]]:
    for job in jobs:
        if isinstance(job, Iterator) or (isinstance(job, list | tuple) and job and isinstance(job[0], Mapping)):
            raise BadArgument("pass the jobs as separate arguments: unpack the list with *")
    return [normalise_job_spec(job) for job in jobs]


def map[R](
    task: "Submittable[Any, R]",
    items: Iterable[Any],
    *,
    then: JobSpec | None = None,
    name: str = "",
    queue: "JobQueue | None" = None,
) -> Mapped[R]:
    """Submit one job per item in a batch, and optionally one more job that runs after all of them.

    The number of items is not limited to one command, so the submission is not atomic. If it is interrupted, the
    batch stays open and `then` does not run. The jobs' results are kept until `then` has finished.

    A map with a `name` is safe to repeat: the repeat submits only the missing jobs, and returns all of them. Once
    its batch is closed, only another attempt of the job that submitted it may repeat it. A map without a name
    submits new jobs each time, so give one to a map in a task that may be retried.

    Args:
        task: The task to run for each item.
        items: The arguments of each job. A tuple is unpacked; any other item is passed as the only argument.
        then: Spec of a job that runs after all jobs of the batch have succeeded.
        name: Name of a new or open batch or of a map to repeat, or `""` for a new batch that is named after
            its ID.
        queue: The client to submit to, or None for the default queue.

    Returns:
        The jobs, their batch and the `then` job.

    Raises:
        BadArgument: `task` is not a task or has a `key`, or an item does not fit its signature.
        Fault: `batch_closed` if a closed batch has this name, and the caller may not repeat it. `bad_argument` if
            another job began the map, or if a repeat differs in the number or order of the jobs, or in their tasks,
            arguments, queues or partitions. `key_held` if another job holds the key of `then`, because that job
            would not wait for this batch; the items have been submitted by then.
        NoQueue: `queue` is None and no default queue is set.
        PartlySubmitted: Only some of the jobs were submitted.
    """
    task = resolve_django_task(task)
    if not hasattr(task, "spec"):  # `from glassraft import *` shadows the built-in `map`.
        raise BadArgument(f"map needs a task, not {task!r}; Python's built-in map is available as builtins.map")
    reject_map_with_key(task)
    if then is not None:  # Capture or reject it before any submission.
        then = copy_job_spec(encode_job_arguments(normalise_job_spec(then)))
    target = queue or default_queue()
    specs = (task.spec(*(item if isinstance(item, tuple) else (item,))) for item in items)
    if name:
        return _submit_named_map(NamedMap(target, name, specs, then), then)
    batch = target.batch(name)
    jobs = batch.submit_many(specs)
    last = None if then is None else target.submit_many([_add_dependencies(then, [batch])])[0]
    batch.close()
    return Mapped(jobs, batch, last)


def _submit_named_map(named: NamedMap, then: JobSpec | None) -> Mapped[Any]:
    named.open()
    jobs = named.submit_items()
    last = None if then is None else named.submit_then(_add_dependencies(then, [named.batch]))
    named.close()
    return Mapped(jobs, named.batch, last)


def on_success(jobs: str | Iterable[str], then: JobSpec, *, queue: "JobQueue | None" = None) -> Job[Any]:
    """Submit a job that runs after existing jobs or batches have succeeded, and return it.

    Args:
        jobs: The ID of one job or batch, or up to 1,000 such IDs.
        then: Spec of the job to submit.
        queue: The client to submit to, or None for the default queue.

    Raises:
        BadArgument: `jobs` is a job spec.
        Fault: `not_found` if one of `jobs` does not exist.
        NoQueue: `queue` is None and no default queue is set.
    """
    if isinstance(jobs, TaskCallSpec):
        raise BadArgument("on_success needs submitted jobs, not a job spec: use chain(a.spec(...), b.spec(...))")
    dependencies = [jobs] if isinstance(jobs, str) else list(jobs)
    return (queue or default_queue()).submit_many([_add_dependencies(then, dependencies)])[0]


def on_failure(job: JobSpec, then: "Submittable[Any, Any] | str | JobSpec") -> Mapping[str, Any]:
    """Return a copy of a job spec with a handler that is submitted if the job dies.

    This function only sets the `on_dead` option. Pass its result to `JobQueue.submit_many`, `chain` or `group`.

    Args:
        job: Spec of the job.
        then: The handler: a task, a task name, or a job spec such as `("alert", ["by mail"])`. It receives the
            dead job's ID before its own arguments.

    Raises:
        BadArgument: `job` is malformed or already has an `on_dead` option.
    """
    spec = normalise_job_spec(job)
    if spec.get("on_dead") is not None:
        raise BadArgument("the job already has an on_dead handler, and only one is allowed")
    return TaskCallSpec(copy_plain_containers({**spec, "on_dead": then}))


def _add_dependencies(job: JobSpec, dependencies: Iterable[str | int]) -> Mapping[str, Any]:
    spec = normalise_job_spec(job)
    return {**spec, "after": [*(spec.get("after") or ()), *dependencies]}
