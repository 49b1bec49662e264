"""Dependencies between jobs: what each job waits for, and which jobs must be kept for their dependents.

A row of the `dependencies` table links a dependent job to one dependency, which is a job or a whole batch. The
link's status records whether the dependency's outcome has been processed. `held` is 1 while the dependent is
unfinished, which protects the dependency from pruning and purging. cascade.py propagates outcomes to dependents.
"""

from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from glassraft.jobqueue import ids
from glassraft.jobqueue.batch_lookup import STATES_OF, look_up
from glassraft.jobqueue.machine.rejections import refuse
from glassraft.jobqueue.machine.retention import id_ranges
from glassraft.jobqueue.machine.retention.delete import Finished
from glassraft.jobqueue.machine.store import Job, Rejection, Store
from glassraft.jobqueue.machine.versions import V3
from glassraft.jobqueue.machine.workflows import batches
from glassraft.jobqueue.machine.workflows.batches import Batch
from glassraft.jobqueue.states import FINISHED, SUCCEEDED

PENDING: Final = 0
COUNTED: Final = 1
CANCELLED_IT: Final = 2
"""Link status: the dependency died or was cancelled, and that cancelled the dependent."""
PENDING_TO_RUN: Final = 3
"""Link status for batches only: the dependent waits until the batch finishes, even if some of its jobs fail."""

EARLIER: Final = "SELECT after FROM dependencies INDEXED BY dependencies_of_jobs WHERE job = ? ORDER BY after"
HELD: Final = "SELECT 1 FROM dependencies INDEXED BY dependencies_held WHERE after = ? AND held = 1 LIMIT 1"

RUN_ANYWAY: Final = "run"

RELINKED_AT_ONCE: Final = 10_000
"""Approximate maximum number of dependency links that one command restores or deletes."""
LINKS: Final = "SELECT count(*) FROM dependencies INDEXED BY dependencies_of_jobs WHERE job = ?"


def must_wait(store: Store) -> bool:
    """Return whether the current command has restored or deleted as many dependency links as it may.

    The rest is left for later commands, because a long command would delay the leader's heartbeats.
    """
    return store.since(V3) and store.relinked >= RELINKED_AT_ONCE


class Links(NamedTuple):
    """A new job's dependencies: the number that it must wait for, and its rows for the `dependencies` table."""

    waits_for: int
    rows: Sequence[tuple[int, int, int]]
    ended: Sequence[int]
    """IDs of dependencies that have already died or been cancelled, and so cancel the new job immediately."""
    batches: Sequence[int]


class Earlier:
    """The dependencies of a command's items. Each is read only once, since many items may name the same ones.

    `job_ids` holds the items' IDs, which other items may refer to by position. `first_id` is the first new ID.
    """

    def __init__(
        self, store: Store, items: Sequence[dict[str, Any]], numbers: Sequence[int], first: int
    ) -> None:
        self._store = store
        self.first = first
        texts = {each for item in items for each in item.get("after", ()) if isinstance(each, str)}
        parsed = {text: ids.from_text(text) for text in texts}
        self.named = [
            [numbers[each] if isinstance(each, int) else parsed[each] for each in item.get("after", ())]
            for item in items
        ]
        """The dependency IDs of each item, in the order submitted."""
        all_named = sorted({number for named in self.named for number in named})
        self.states = dict(look_up(store.read, STATES_OF, all_named))
        """The state of each dependency that is an existing job."""
        self._batches: dict[int, Batch | None] = {}

    def of(self, position: int) -> list[int]:
        """Return the sorted, distinct dependency IDs of the item at `position`."""
        return sorted(set(self.named[position]))

    def batch(self, number: int) -> Batch | None:
        """Return the batch with this ID, with up-to-date counts, or None if there is none."""
        if self._store.batch_moves:
            self._batches.clear()
        if number not in self._batches:
            self._batches[number] = batches.by_id(self._store, number)
        return self._batches[number]


def find_missing(items: Sequence[dict[str, Any]], earlier: Earlier) -> Rejection | None:
    """Return a rejection if an item depends on a job that never existed or was deleted, or else None.

    An item can refer to another item of the same command only by position.
    """
    missing = []
    for position, item in enumerate(items):
        for each, number in zip(item.get("after", ()), earlier.named[position], strict=True):
            is_new = isinstance(each, int) and number >= earlier.first
            if not is_new and number not in earlier.states and earlier.batch(number) is None:
                missing.append((position, ids.to_text(number)))
                break
    wrong = [(position, f"there is no job {gone} that it could come after") for position, gone in missing]
    return refuse("not_found", items, wrong, {"after": missing[0][1]} if missing else {})


def links(job: int, item: dict[str, Any], earlier: Earlier) -> Links:
    """Return the dependency links for a job that is about to be inserted. All its dependencies must exist."""
    rows = []
    ended = []
    named_batches = []
    runs_anyway = item.get("on_dependency") == RUN_ANYWAY
    for number in earlier.of(job - earlier.first):
        state = earlier.states.get(number, "")
        batch = earlier.batch(number) if not state and number < earlier.first else None
        if batch is not None:
            named_batches.append(number)
            status = _link_to_batch(batch, runs_anyway=runs_anyway)
            is_bad = bool(batch.bad)
        else:
            is_done = state == SUCCEEDED or (state in FINISHED and runs_anyway)
            status = COUNTED if is_done else PENDING
            is_bad = state in FINISHED
        rows.append((number, job, status))
        if is_bad and status == PENDING:
            ended.append(number)
    return Links(sum(status != COUNTED for _, _, status in rows), rows, ended, named_batches)


def _link_to_batch(batch: Batch, *, runs_anyway: bool) -> int:
    if batch.is_over and (runs_anyway or not batch.bad):
        return COUNTED
    return PENDING_TO_RUN if runs_anyway else PENDING


def add(store: Store, new: Sequence[Links]) -> None:
    """Write the dependency links of newly inserted jobs."""
    rows = [row for each in new for row in each.rows]
    store.write("dependency", rows)
    id_ranges.single_out(store, sorted({earlier for earlier, _, status in rows if status == COUNTED}))
    store.write("job linked", [(number,) for number in sorted({earlier for earlier, _, _ in rows})])
    store.write(
        "batch linked", [(number,) for number in sorted({one for each in new for one in each.batches})]
    )
    for number in sorted({number for each in new for number in each.ended}):
        store.cascade(number)


def wait_again(store: Store, job: Job) -> int:
    """Reset the dependency links of a retried job, and return the number of dependencies that it must wait for."""
    waits_for = 0
    rows = []
    numbers = [earlier for (earlier,) in store.read(EARLIER, (job.id,)).fetchall()]
    states = dict(look_up(store.read, STATES_OF, numbers))
    for earlier in numbers:
        status = _link_again(store, job, earlier, states.get(earlier))
        waits_for += status != COUNTED
        rows.append((status, earlier, job.id))
    store.write("dependency again", rows)
    store.relinked += len(rows)
    return waits_for


def _link_again(store: Store, job: Job, earlier: int, state: str | None) -> int:
    """Return a link's status for a retried job. Failures from before the retry do not cancel the job again."""
    if state is not None:
        return COUNTED if state in FINISHED else PENDING
    batch = batches.by_id(store, earlier)
    if batch is None or batch.is_over:
        return COUNTED
    return PENDING_TO_RUN if batch.bad or job.on_dependency == RUN_ANYWAY else PENDING


def count_removed(store: Store, job: Job | Finished) -> None:
    """Charge the dependency links of a job that is being deleted to the current command's budget."""
    if job.linked and store.since(V3):
        store.relinked += store.read(LINKS, (job.id,)).fetchone()[0]


def is_needed(store: Store, job: Job | Finished | Batch) -> bool:
    return bool(job.linked) and store.read(HELD, (job.id,)).fetchone() is not None
