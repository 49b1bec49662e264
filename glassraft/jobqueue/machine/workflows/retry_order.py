"""The order in which one command retries its jobs: each after those of its dependencies that are retried too.

A retried job overrides the dependencies that are still failed, so any other order would start it too early. The order
of IDs is sufficient, except that a job can be older than the members of a batch on which it depends.
"""

from collections.abc import Iterable, Iterator

from glassraft.jobqueue.machine.store import Store
from glassraft.jobqueue.machine.workflows.dependencies import JOB_DEPENDENCIES_SQL, is_dependency_change_budget_spent
from glassraft.jobqueue.states import CANCELLED, DEAD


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

    def list_dependencies(object_id: int) -> list[int]:
        if object_id in members_by_batch:
            return members_by_batch[object_id]
        if not members_by_batch or object_id not in failed or is_dependency_change_budget_spent(store):
            return []
        return [dependency_id for (dependency_id,) in store.read(JOB_DEPENDENCIES_SQL, (object_id,))]

    listed = set(sorted_ids)
    unvisited = listed | members_by_batch.keys()
    path: list[tuple[int | None, Iterator[int]]] = [(None, iter(sorted_ids))]
    while path:
        object_id, remaining = path[-1]
        following = next((each for each in remaining if each in unvisited), None)
        if following is not None:
            unvisited.remove(following)
            path.append((following, iter(list_dependencies(following))))
        else:
            path.pop()
            if object_id in listed:
                yield object_id
