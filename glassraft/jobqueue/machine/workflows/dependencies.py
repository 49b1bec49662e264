"""Dependencies between jobs: what each job waits for, and which jobs must be kept for their dependents.

A row of the `dependencies` table links a dependent job to one dependency, which is a job or a whole batch. The
link's status records the dependency's outcome once it is processed. `held` is 1 while the dependent is
unfinished, which protects the dependency from pruning and purging. outcome_propagation.py updates the dependents.
"""

from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from glassraft.jobqueue import ids
from glassraft.jobqueue.job_row_lookup import JOB_STATES_SQL, fetch_job_rows
from glassraft.jobqueue.machine.rejections import reject_command
from glassraft.jobqueue.machine.retention import prunable_job_id_ranges
from glassraft.jobqueue.machine.retention.delete_job_rows import FinishedJob
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V3, STATE_MACHINE_V9
from glassraft.jobqueue.machine.store import Job, Rejection, Store
from glassraft.jobqueue.machine.workflows import job_batches
from glassraft.jobqueue.machine.workflows.job_batches import Batch
from glassraft.jobqueue.machine.workflows.link_statuses import (
    AWAITED_STATUSES,
    DEPENDENCY_STATUS_AWAITS_ANY_OUTCOME,
    DEPENDENCY_STATUS_PENDING,
    DEPENDENCY_STATUS_RESOLVED,
    OUTCOME_BY_STATUS,
    choose_outcome_status,
)
from glassraft.jobqueue.states import FINISHED_STATES, SUCCEEDED

DEPENDENT_JOBS_SQL: Final = (
    "SELECT job FROM dependencies INDEXED BY dependencies_by_status WHERE after = ? AND status = ? ORDER BY job LIMIT ?"
)
LINK_STATUSES_SQL: Final = (
    "SELECT after, status FROM dependencies INDEXED BY dependencies_of_jobs WHERE job = ? ORDER BY after"
)
JOB_DEPENDENCIES_SQL: Final = (
    "SELECT after FROM dependencies INDEXED BY dependencies_of_jobs WHERE job = ? ORDER BY after"
)
HAS_UNFINISHED_DEPENDENT_SQL: Final = (
    "SELECT 1 FROM dependencies INDEXED BY dependencies_held WHERE after = ? AND held = 1 LIMIT 1"
)

DEPENDENCY_FAILURE_POLICY_RUN: Final = "run"

MAX_DEPENDENCY_CHANGES_PER_COMMAND: Final = 10_000
"""Approximate maximum number of dependency rows that one command deletes or resets for retried jobs."""
COUNT_DEPENDENCIES_SQL: Final = "SELECT count(*) FROM dependencies INDEXED BY dependencies_of_jobs WHERE job = ?"


def is_dependency_change_budget_spent(store: Store) -> bool:
    """Return whether the current command has reached its limit on deleted or reset dependency rows.

    The rest is left for later commands, because a long command would delay the leader's heartbeats.
    """
    return (
        store.is_version_at_least(STATE_MACHINE_V3)
        and store.dependency_rows_changed >= MAX_DEPENDENCY_CHANGES_PER_COMMAND
    )


class NewJobDependencies(NamedTuple):
    """A new job's dependencies: the number that it must wait for, and its rows for the `dependencies` table."""

    waits_for: int
    rows: Sequence[tuple[int, int, int]]
    failed_ids: Sequence[int]
    """IDs of dependencies that have already died or been cancelled, and so cancel the new job immediately."""
    batch_ids: Sequence[int]


class DependencyLookup:
    """A cache of the jobs and job batches on which newly submitted jobs depend, so that each is read only once.

    `job_ids` holds the items' IDs, which other items may refer to by position. `first_id` is the first new ID.
    """

    def __init__(self, store: Store, items: Sequence[dict[str, Any]], job_ids: Sequence[int], first_id: int) -> None:
        self.store = store
        self.first_id = first_id
        id_strings = {each for item in items for each in item.get("after", ()) if isinstance(each, str)}
        parsed = {id_string: ids.parse_job_id(id_string) for id_string in id_strings}
        self.ids_by_item = [
            [job_ids[each] if isinstance(each, int) else parsed[each] for each in item.get("after", ())]
            for item in items
        ]
        """The IDs on which each submitted job depends, in submission order."""
        all_named = sorted({number for named in self.ids_by_item for number in named})
        self.states = dict(fetch_job_rows(store.read, JOB_STATES_SQL, all_named))
        """The state of each dependency that is an existing job."""
        self._batches: dict[int, Batch | None] = {}

    def dependency_ids(self, position: int) -> list[int]:
        """Return the sorted, distinct IDs on which the submitted job at `position` depends."""
        return sorted(set(self.ids_by_item[position]))

    def find_job_batch(self, batch_id: int) -> Batch | None:
        if self.store.batch_transitions:
            self._batches.clear()
        if batch_id not in self._batches:
            self._batches[batch_id] = job_batches.find_by_id(self.store, batch_id)
        return self._batches[batch_id]


def check_dependencies_exist(items: Sequence[dict[str, Any]], lookup: DependencyLookup) -> Rejection | None:
    """Return a rejection if a submitted job depends on a job that never existed or was deleted, or else None.

    An item can refer to another item of the same command only by position.
    """
    missing = []
    for position, item in enumerate(items):
        for each, dependency_id in zip(item.get("after", ()), lookup.ids_by_item[position], strict=True):
            is_new = isinstance(each, int) and dependency_id >= lookup.first_id
            if not is_new and dependency_id not in lookup.states and lookup.find_job_batch(dependency_id) is None:
                missing.append((position, ids.format_job_id(dependency_id)))
                break
    invalid = [(position, f"there is no job {missing_id} that it could come after") for position, missing_id in missing]
    return reject_command("not_found", items, invalid, {"after": missing[0][1]} if missing else {})


def build_dependency_rows(job: int, item: dict[str, Any], lookup: DependencyLookup) -> NewJobDependencies:
    """Return the dependency rows for a job that is about to be inserted. All its dependencies must exist."""
    rows = []
    failed_ids = []
    named_batches = []
    runs_anyway = item.get("on_dependency") == DEPENDENCY_FAILURE_POLICY_RUN
    for dependency_id in lookup.dependency_ids(job - lookup.first_id):
        state = lookup.states.get(dependency_id, "")
        batch = lookup.find_job_batch(dependency_id) if not state and dependency_id < lookup.first_id else None
        if batch is not None:
            named_batches.append(dependency_id)
            status = _job_batch_dependency_status(lookup.store, batch, runs_anyway=runs_anyway)
            has_failed = bool(batch.unsuccessful_count)
        else:
            is_done = state == SUCCEEDED or (state in FINISHED_STATES and runs_anyway)
            status = choose_status_for_job(lookup.store, state) if is_done else DEPENDENCY_STATUS_PENDING
            has_failed = state in FINISHED_STATES
        rows.append((dependency_id, job, status))
        if has_failed and status == DEPENDENCY_STATUS_PENDING:
            failed_ids.append(dependency_id)
    return NewJobDependencies(sum(status in AWAITED_STATUSES for _, _, status in rows), rows, failed_ids, named_batches)


def _job_batch_dependency_status(store: Store, batch: Batch, *, runs_anyway: bool) -> int:
    if batch.is_finished and (runs_anyway or not batch.unsuccessful_count):
        return choose_outcome_status(store, has_failed=bool(batch.unsuccessful_count))
    return DEPENDENCY_STATUS_AWAITS_ANY_OUTCOME if runs_anyway else DEPENDENCY_STATUS_PENDING


def insert_dependency_rows(store: Store, new: Sequence[NewJobDependencies]) -> None:
    rows = [row for each in new for row in each.rows]
    store.write_rows("dependency", rows)
    prunable_job_id_ranges.detach_jobs_from_id_ranges(
        store, sorted({dependency_id for dependency_id, _, status in rows if status not in AWAITED_STATUSES})
    )
    store.write_rows(
        "job linked", [(dependency_id,) for dependency_id in sorted({dependency_id for dependency_id, _, _ in rows})]
    )
    store.write_rows(
        "batch linked",
        [(dependency_id,) for dependency_id in sorted({batch_id for each in new for batch_id in each.batch_ids})],
    )
    for dependency_id in sorted({dependency_id for each in new for dependency_id in each.failed_ids}):
        store.set_timer_to_update_dependents(dependency_id)


def reset_dependencies_for_retry(store: Store, job: Job) -> int:
    """Derive a job's links from the current states of its dependencies, and return how many it must wait for.

    Dependencies that have already failed neither delay nor cancel the job.
    """
    rows = []
    old_statuses = dict(store.read(LINK_STATUSES_SQL, (job.id,)).fetchall())
    states = dict(fetch_job_rows(store.read, JOB_STATES_SQL, list(old_statuses)))
    for dependency_id, old_status in old_statuses.items():
        if dependency_id in states:
            status = choose_status_for_job(store, states[dependency_id])
        elif batch := job_batches.find_by_id(store, dependency_id):
            status = choose_status_for_batch(store, job, batch)
        elif old_status in OUTCOME_BY_STATUS and store.is_version_at_least(STATE_MACHINE_V9):
            status = old_status
        else:
            status = DEPENDENCY_STATUS_RESOLVED
        rows.append((status, dependency_id, job.id))
    store.write_rows("dependency again", rows)
    store.dependency_rows_changed += len(rows)
    return sum(status in AWAITED_STATUSES for status, _, _ in rows)


def choose_status_for_job(store: Store, state: str) -> int:
    """Return the status of a link to a job in this state, if an earlier failure is not to cancel the dependent."""
    if state in FINISHED_STATES:
        return choose_outcome_status(store, has_failed=state != SUCCEEDED)
    return DEPENDENCY_STATUS_PENDING


def choose_status_for_batch(store: Store, dependent: Job, batch: Batch) -> int:
    """Return the status of a link to a batch, if an earlier failure is not to cancel the dependent."""
    runs_anyway = bool(batch.unsuccessful_count) or dependent.on_dependency == DEPENDENCY_FAILURE_POLICY_RUN
    return _job_batch_dependency_status(store, batch, runs_anyway=runs_anyway)


def compute_start_time_ms(store: Store, job: Job) -> int:
    """Return when a job may start if its last dependency finishes now. Its delay starts at this point."""
    return max(job.at_ms, store.now_ms) if job.delay_ms is None else store.now_ms + job.delay_ms


def count_deleted_dependency_rows(store: Store, job: Job | FinishedJob) -> None:
    """Count a deleted job's dependency rows towards the limit on rows that the current command may change."""
    if job.linked and store.is_version_at_least(STATE_MACHINE_V3):
        store.dependency_rows_changed += store.read(COUNT_DEPENDENCIES_SQL, (job.id,)).fetchone()[0]


def has_unfinished_dependents(store: Store, job: Job | FinishedJob | Batch) -> bool:
    return bool(job.linked) and store.read(HAS_UNFINISHED_DEPENDENT_SQL, (job.id,)).fetchone() is not None
