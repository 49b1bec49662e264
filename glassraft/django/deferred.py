"""The deferral of `enqueue` until the caller's transactions have committed, for the option `ENQUEUE_ON_COMMIT`.

A backend cannot know which database a task will read. It therefore waits for every transaction that is open in the
calling thread, and submits nothing if one of them is rolled back.
"""

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, partial
from typing import Any, Final
from weakref import WeakValueDictionary

from django.db import connections
from django.tasks.exceptions import TaskResultDoesNotExist

from glassraft.client.client import JobQueue
from glassraft.django.commit import Commit, log_skipped_job
from glassraft.django.commit_callbacks import make_commit_callback
from glassraft.django.error_log import log_error
from glassraft.django.results import find_job_id
from glassraft.jobqueue.ids import is_deferred_id
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.tasks.job_handle import Job
from glassraft.tasks.job_specs import get_dependencies

LOGGER: Final = logging.getLogger("glassraft.django")


def list_connections_in_transaction() -> list[Any]:
    """Return the calling thread's connections that are in an atomic block.

    The blocks in which a `TestCase` wraps each test do not count, because they never commit, and do not exist in
    production. Django ignores them in the same way for `atomic(durable=True)`.
    """
    return [
        connection
        for connection in connections.all(initialized_only=True)
        if not all(getattr(block, "_from_testcase", False) for block in connection.atomic_blocks)
    ]


@cache
def log_hint_once(alias: str) -> None:
    LOGGER.warning(
        "a task was enqueued inside a transaction, so it may run before the commit: set ENQUEUE_ON_COMMIT in the "
        "OPTIONS of TASKS[%r] to True, or to False to silence this message",
        alias,
    )


def submit_spec(queue: JobQueue, spec: Mapping[str, Any], known_job_ids: Mapping[str, str]) -> Job[Any]:
    """Submit a job whose `after` may hold deferred IDs. Those that `known_job_ids` lacks are looked up by tag.

    Raises:
        Fault: `not_found` if a deferred result has no job.
    """

    def resolve(dependency: Any) -> Any:
        if not is_deferred_id(dependency):
            return dependency
        try:
            return known_job_ids.get(dependency) or find_job_id(queue, dependency)
        except TaskResultDoesNotExist:
            message = f"its dependency, job {dependency}, does not exist: it was not submitted, or was deleted"
            raise Fault.named("not_found", message) from None

    options = dict(spec)
    task = options.pop("task")
    if dependencies := get_dependencies(spec):
        options["after"] = [*map(resolve, dependencies)]
    job: Job[Any] = queue.submit(task, **options)
    return job


@dataclass
class _DeferredJob:
    queue: JobQueue
    spec: Mapping[str, Any]
    result_id: str
    on_submitted: Callable[[Job[Any]], None]
    uncommitted_count: int
    dependencies: Sequence["_DeferredJob"]
    """The jobs in `after` that were still deferred. Their tags may find nothing, if other jobs hold their keys."""
    callback_error: BaseException | None = None
    job_id: str = ""

    @property
    def description(self) -> str:
        return f"task {self.spec['task']} (result {self.result_id})"


_deferred_jobs: Final[WeakValueDictionary[str, _DeferredJob]] = WeakValueDictionary()
"""The jobs that wait for a commit, by deferred ID. Their commit callbacks keep them alive."""


def defer(
    queue: JobQueue,
    spec: Mapping[str, Any],
    result_id: str,
    open_connections: Sequence[Any],
    on_submitted: Callable[[Job[Any]], None],
) -> None:
    """Submit a job once all the connections have committed. If that fails, the last commit raises the error."""
    deferred_ids = filter(is_deferred_id, get_dependencies(spec))
    dependencies = [*filter(None, map(_deferred_jobs.get, deferred_ids))]
    job = _DeferredJob(queue, spec, result_id, on_submitted, len(open_connections), dependencies)
    _deferred_jobs[result_id] = job
    for connection in open_connections:
        connection.on_commit(make_commit_callback(connection, partial(_count_commit, job)))


def _count_commit(job: _DeferredJob, commit: Commit) -> None:
    job.uncommitted_count -= 1
    if commit.callback_error is not None:
        job.callback_error = commit.callback_error
    if job.uncommitted_count > 0:
        return
    if job.callback_error is not None:  # It may be that of another database's commit.
        log_skipped_job(job.description, job.callback_error)
    else:
        _submit(job, commit)


def _submit(job: _DeferredJob, commit: Commit) -> None:
    known_job_ids = {each.result_id: each.job_id for each in job.dependencies}
    submitted = commit.submit(job.description, job.queue, partial(submit_spec, job.queue, job.spec, known_job_ids))
    if submitted is None:
        return
    job.job_id = submitted.id
    try:
        job.on_submitted(submitted)
    except Exception as error:
        log_error(f"task {job.spec['task']} has job {job.job_id}, but its enqueue then raised {error!r}", error)
