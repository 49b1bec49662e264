"""Which jobs come after which: what a job waits for, and what is kept because somebody waits.

A row of `dependencies` stands for one job that comes after another. Its status says whether the
other's end was counted; `held` is 1 while the later job is not finished, so that the earlier one is
neither pruned nor purged. Where a job comes after a batch, one row stands for all of the batch. What one
job's end does to others is cascade.py's.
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
"""The earlier job's bad end cancelled the later one."""
PENDING_TO_RUN: Final = 3
"""Only of a batch: as PENDING, but no bad end cancels the later job, which waits until the batch is over."""

EARLIER: Final = "SELECT after FROM dependencies INDEXED BY dependencies_of_jobs WHERE job = ? ORDER BY after"
HELD: Final = "SELECT 1 FROM dependencies INDEXED BY dependencies_held WHERE after = ? AND held = 1 LIMIT 1"

RUN_ANYWAY: Final = "run"

RELINKED_AT_ONCE: Final = 10_000
"""Links of jobs that one command brings back or removes, about."""
LINKS: Final = "SELECT count(*) FROM dependencies INDEXED BY dependencies_of_jobs WHERE job = ?"


def must_wait(store: Store) -> bool:
    """Whether this command has written or removed as many links as one may.

    The rest is for the next, or no node would hear its leader meanwhile.
    """
    return store.since(V3) and store.relinked >= RELINKED_AT_ONCE


class Links(NamedTuple):
    """What a new job comes after: how many of those it waits for, and the rows that say so."""

    waits_for: int
    rows: Sequence[tuple[int, int, int]]
    ended: Sequence[int]
    """Those that ended badly already: they act at once."""
    batches: Sequence[int]
    """Those that are batches."""


class Earlier:
    """What the items of a command come after, each job and batch looked up once: many may name the same thousand.

    `numbers` are those of the items, which others may name by position; `first` is the first new job's.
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
        """Of each item, as it was written."""
        all_named = sorted({number for named in self.named for number in named})
        self.states = dict(look_up(store.read, STATES_OF, all_named))
        """Of the jobs among them that there are."""
        self._batches: dict[int, Batch | None] = {}

    def of(self, position: int) -> list[int]:
        """What an item comes after, in order."""
        return sorted(set(self.named[position]))

    def batch(self, number: int) -> Batch | None:
        """The batch as it is now."""
        if self._store.batch_moves:
            self._batches.clear()
        if number not in self._batches:
            self._batches[number] = batches.by_id(self._store, number)
        return self._batches[number]


def find_missing(items: Sequence[dict[str, Any]], earlier: Earlier) -> Rejection | None:
    """Why an item cannot come after a job: there never was one, or it is no more.

    Only by position can it come after one of its own command.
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
    """What a job that is about to be added comes after; find_missing has found nothing."""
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
    """Writes the links of jobs that were added."""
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
    """A job that ran or was cancelled is to run again; returns how many jobs it has to wait for."""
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
    """Bad ends that there are already were known when it was retried, so they do not cancel it again."""
    if state is not None:
        return COUNTED if state in FINISHED else PENDING
    batch = batches.by_id(store, earlier)
    if batch is None or batch.is_over:
        return COUNTED
    return PENDING_TO_RUN if batch.bad or job.on_dependency == RUN_ANYWAY else PENDING


def count_removed(store: Store, job: Job | Finished) -> None:
    """The job is removed, with the links by which it came after others."""
    if job.linked and store.since(V3):
        store.relinked += store.read(LINKS, (job.id,)).fetchone()[0]


def is_needed(store: Store, job: Job | Finished | Batch) -> bool:
    """Whether an unfinished job comes after it."""
    return bool(job.linked) and store.read(HELD, (job.id,)).fetchone() is not None
