"""Detection of dependency cycles: a job that joins a batch (a group of jobs) must not also wait for that batch.

A job depends only on earlier jobs, so a cycle needs an open batch, whose jobs can be newer than its dependents.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from glassraft.jobqueue.machine.rejections import reject_command
from glassraft.jobqueue.machine.store import Rejection, Store
from glassraft.jobqueue.machine.workflows import dependencies, job_batches
from glassraft.jobqueue.machine.workflows.dependencies import DependencyLookup
from glassraft.jobqueue.states import CANCELLED, DEAD, WAITING

MAX_CYCLE_SEARCH_VISITS: Final = 1_000
"""Maximum number of jobs and job batches that one search for cycles visits. Longer cycles go undetected."""

JOB_IDS_IN_JOB_BATCH_SQL: Final = "SELECT id FROM jobs INDEXED BY jobs_by_batch WHERE batch = ? ORDER BY id LIMIT ?"


def check_for_cycles(
    store: Store, items: Sequence[dict[str, Any]], lookup: DependencyLookup, batch_ids: Mapping[str, int]
) -> Rejection | None:
    """Return a rejection if a submitted job would wait for itself, and otherwise None.

    That happens if the job depends, directly or indirectly, on the batch that it joins.
    """
    candidates = [
        (position, batch_ids[item["batch"]])
        for position, item in enumerate(items)
        if "batch" in item and "after" in item
    ]
    if not candidates:
        return None
    search = _CycleSearch(store, items, lookup, batch_ids)
    invalid = [
        (position, f"it would wait for itself: it comes after what waits for batch {items[position]['batch']!r}")
        for position, batch in candidates
        if search.depends_on_job_batch(position, batch)
    ]
    return reject_command("bad_argument", items, invalid, {})


class _CycleSearch:
    """A search through the transitive dependencies of jobs that are being submitted and are not yet stored."""

    def __init__(
        self, store: Store, items: Sequence[dict[str, Any]], lookup: DependencyLookup, batch_ids: Mapping[str, int]
    ) -> None:
        self._store = store
        self._first_new_id = lookup.first_id
        self._item_dependencies = [lookup.dependency_ids(position) for position in range(len(items))]
        self._new_batch_members: dict[int, list[int]] = {}
        for position, item in enumerate(items):
            if "batch" in item:
                self._new_batch_members.setdefault(batch_ids[item["batch"]], []).append(lookup.first_id + position)
        self._ids_with_dependents = {object_id for after in self._item_dependencies for object_id in after}
        self._remaining_visits = MAX_CYCLE_SEARCH_VISITS
        self._independent_ids: dict[int, set[int]] = {}
        """For each job batch, the IDs of the jobs and batches that the search has found to be independent of it."""

    def depends_on_job_batch(self, position: int, batch: int) -> bool:
        if batch not in self._independent_ids:
            known = job_batches.find_by_id(self._store, batch)
            self._independent_ids[batch] = set()
            if known is not None and known.linked:
                self._ids_with_dependents.add(batch)
        if batch not in self._ids_with_dependents:
            return False  # the batch has no dependents
        seen = set(self._independent_ids[batch])
        stack = list(self._item_dependencies[position])
        while stack and self._remaining_visits > 0:
            object_id = stack.pop()
            if object_id == batch:
                return True
            if object_id not in seen:
                seen.add(object_id)
                self._remaining_visits -= 1
                stack += self._direct_dependencies(object_id)
        self._independent_ids[batch] = seen
        return False

    def _direct_dependencies(self, object_id: int) -> Iterable[int]:
        """Return the IDs that a job or batch directly waits for, or would wait for again after a retry."""
        if object_id >= self._first_new_id:
            return self._item_dependencies[object_id - self._first_new_id]
        job = self._store.job(object_id)
        if job is not None:
            if job.state not in (WAITING, DEAD, CANCELLED):
                return ()
            return [
                dependency_id
                for (dependency_id,) in self._store.read(dependencies.JOB_DEPENDENCIES_SQL, (object_id,)).fetchall()
            ]
        batch = job_batches.find_by_id(self._store, object_id)
        new = self._new_batch_members.get(object_id, [])
        if batch is None or not (batch.waiting or batch.unsuccessful_count):
            return new
        return new + [
            member
            for (member,) in self._store.read(JOB_IDS_IN_JOB_BATCH_SQL, (object_id, self._remaining_visits)).fetchall()
        ]
