"""The order in which one command retries its jobs: each after those of its dependencies that are retried too.

A retried job overrides the dependencies that are still failed, so any other order would start it too early. The order
of IDs is sufficient, except that a job can be older than the members of a batch on which it depends. From state
machine version 12, the search also passes through the cancelled jobs that are not listed, which may be restored.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V12
from glassraft.jobqueue.machine.store import Store
from glassraft.jobqueue.machine.workflows import job_batches
from glassraft.jobqueue.machine.workflows.dependencies import JOB_DEPENDENCIES_SQL, is_dependency_change_budget_spent
from glassraft.jobqueue.machine.workflows.dependency_cycles import JOB_IDS_IN_JOB_BATCH_SQL
from glassraft.jobqueue.states import CANCELLED, DEAD

MAX_UNLISTED_VISITS: Final = 10_000
"""Maximum number of jobs and batches that the search visits besides the listed jobs and their batches."""


def iter_in_dependency_order(store: Store, job_ids: Iterable[int]) -> Iterator[int]:
    """Yield each distinct ID once, by a depth-first search from the oldest job.

    The search is lazy, so that it reads no more links once the caller's retries have spent the command's budget.
    """
    sorted_ids = sorted(set(job_ids))
    failed = {id: job for id, job in store.find_jobs_by_ids(sorted_ids).items() if job.state in (DEAD, CANCELLED)}
    members_by_batch: dict[int, list[int]] = {}
    for job in failed.values():
        if job.batch is not None:
            members_by_batch.setdefault(job.batch, []).append(job.id)

    listed = set(sorted_ids)
    may_have_newer_dependencies = store.is_version_at_least(STATE_MACHINE_V12) and store.batch_count and len(failed) > 1
    remaining_visits = MAX_UNLISTED_VISITS if may_have_newer_dependencies else 0

    def list_dependencies(object_id: int) -> list[int]:
        members = members_by_batch.get(object_id, [])
        if not (members_by_batch or remaining_visits) or is_dependency_change_budget_spent(store):
            return members
        job = store.job(object_id)
        if object_id in failed or (job is not None and job.state == CANCELLED):
            return [dependency_id for (dependency_id,) in store.read(JOB_DEPENDENCIES_SQL, (object_id,))]
        if job is None and remaining_visits and (batch := job_batches.find_by_id(store, object_id)) and batch.cancelled:
            return members + [each for (each,) in store.read(JOB_IDS_IN_JOB_BATCH_SQL, (object_id, remaining_visits))]
        return members

    known = listed | members_by_batch.keys()
    visited: set[int] = set()
    path: list[tuple[int | None, Iterator[int]]] = [(None, iter(sorted_ids))]
    while path:
        object_id, remaining = path[-1]
        following = next(
            (each for each in remaining if each not in visited and (each in known or remaining_visits)), None
        )
        if following is not None:
            visited.add(following)
            path.append((following, iter(list_dependencies(following))))
            remaining_visits -= following not in known
        else:
            path.pop()
            if object_id in listed:
                yield object_id
