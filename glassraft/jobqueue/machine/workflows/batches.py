"""Batches: named sets of jobs that accept new jobs until they are closed, with job counts by state.

Batches and jobs share one ID space, so a job can depend on a batch of any size through a single link. Transitions
are collected while a command is applied, and counted once per batch at its end. A job's final state stays counted
after the job is deleted. A batch is finished once it is closed and all its jobs have finished.
"""

from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from glassraft.jobqueue import ids
from glassraft.jobqueue.fields import DAY_MS
from glassraft.jobqueue.machine.rejections import refuse
from glassraft.jobqueue.machine.store import Rejection, Store
from glassraft.jobqueue.states import NOWHERE, STATES, UNFINISHED

MAX_BATCHES: Final = 100_000
RETENTION_MS: Final = 7 * DAY_MS
"""Minimum milliseconds for which a finished batch is retained. It also remains while any of its jobs does."""

OPENED: Final = "opened"
CLOSED: Final = "closed"
FINISHED: Final = "finished"
PRUNED: Final = "pruned"


class Batch(NamedTuple):
    """A row of the `batches` table."""

    id: int
    name: str
    opened_ms: int
    closed_ms: int | None
    finished_ms: int | None
    linked: int
    brings_back: int
    kept: int
    waiting: int
    scheduled: int
    ready: int
    running: int
    succeeded: int
    dead: int
    cancelled: int

    @property
    def counts(self) -> dict[str, int]:
        return {state: getattr(self, state) for state in STATES}

    @property
    def bad(self) -> int:
        """The number of the batch's jobs that are dead or cancelled."""
        return self.dead + self.cancelled

    @property
    def is_over(self) -> bool:
        """Whether the batch is closed and all its jobs have finished."""
        return self.closed_ms is not None and not any(getattr(self, state) for state in UNFINISHED)


_COLUMNS: Final = ", ".join(Batch._fields)
BY_ID: Final = f"SELECT {_COLUMNS} FROM batches WHERE id = ?"
NEEDLESS: Final = (
    "SELECT id, name FROM batches WHERE finished_ms IS NOT NULL AND kept = 0 AND NOT EXISTS"
    " (SELECT 1 FROM dependencies INDEXED BY dependencies_held WHERE after = batches.id AND held = 1)"
    " ORDER BY id LIMIT 1"
)
BY_NAME: Final = f"SELECT {_COLUMNS} FROM batches INDEXED BY batches_by_name WHERE name = ?"


def open_batch(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply OpenBatch, which creates a batch or finds the open one with that name.

    Return {"batch": id, "name", "how": "new" or "existing"}. A closed batch cannot be reopened, because its
    dependents may already have run.
    """
    number = store.new_id()
    name: str = arguments.get("name") or ids.to_text(number)
    known = by_name(store, name)
    if known is not None:
        if known.closed_ms is not None:
            return _closed(name)
        return {"batch": ids.to_text(known.id), "name": name, "how": "existing"}
    if store.batches >= MAX_BATCHES and not _forget_one(store):
        message = f"there are {MAX_BATCHES:,} batches, as many as may be: close some, and purge their jobs"
        return Rejection("full", message, {"batches": MAX_BATCHES})
    store.batches += 1
    store.write("batch", [(number, name, store.now_ms)])
    _tell(store, OPENED, name)
    return {"batch": ids.to_text(number), "name": name, "how": "new"}


def close_batch(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply CloseBatch, after which the batch accepts no jobs. It is idempotent, and returns {"batch", "counts"}."""
    batch = by_name(store, arguments["name"])
    if batch is None:
        return _not_found(arguments["name"])
    if batch.closed_ms is None:
        store.write("batch closed", [(store.now_ms, batch.id)])
        _tell(store, CLOSED, batch.name)
        batch = _counted(store, batch, batch._replace(closed_ms=store.now_ms))
    return {"batch": ids.to_text(batch.id), "counts": batch.counts}


def by_id(store: Store, number: int) -> Batch | None:
    """Return the batch with this ID, or None. Its counts include the current command's transitions."""
    settle(store)
    return _find(store, BY_ID, number)


def by_name(store: Store, name: str) -> Batch | None:
    """Return the batch with this name, or None. Its counts include the current command's transitions."""
    settle(store)
    return _find(store, BY_NAME, name)


def numbers_of(store: Store, items: Sequence[dict[str, Any]]) -> dict[str, int] | Rejection:
    """Return the IDs of the batches that the items name, by name, or a rejection if one is missing or closed."""
    named = [(position, item["batch"]) for position, item in enumerate(items) if "batch" in item]
    known = {name: by_name(store, name) for name in dict.fromkeys(name for _, name in named)}
    numbers = {name: batch.id for name, batch in known.items() if batch and batch.closed_ms is None}
    if len(numbers) == len(known):
        return numbers
    refusals = {name: _not_found(name) if batch is None else _closed(name) for name, batch in known.items()}
    wrong = [(position, refusals[name].message) for position, name in named if name not in numbers]
    first = refusals[items[wrong[0][0]]["batch"]]
    refusal = refuse(first.code_name, items, wrong, first.detail)
    assert refusal is not None
    return refusal


def settle(store: Store) -> None:
    """Apply the job transitions that were recorded since the last call to the counts of their batches."""
    if not store.batch_moves:
        return
    moves: dict[int, list[tuple[str, str, int]]] = {}
    for (number, before, after), jobs in store.batch_moves.items():
        moves.setdefault(number, []).append((before, after, jobs))
    store.batch_moves = {}
    for number in sorted(moves):
        batch = _find(store, BY_ID, number)
        if batch is None:
            continue
        counts: dict[str, Any] = batch.counts
        kept = batch.kept
        for before, after, jobs in moves[number]:
            if after == NOWHERE:
                kept -= jobs  # the job's final state stays counted
                continue
            counts[after] += jobs
            if before == NOWHERE:
                kept += jobs
            else:
                counts[before] -= jobs
        _counted(store, batch, batch._replace(kept=kept, **counts))


def bring_back(store: Store, number: int, brings_back: bool) -> None:
    """Record whether the dependents that a batch cancelled are retried once it has no dead or cancelled jobs."""
    batch = _find(store, BY_ID, number)
    if batch is not None and batch.linked and bool(batch.brings_back) != brings_back:
        store.write("batch brings back", [(int(brings_back), number)])


def prune(store: Store, batch: Batch, *, is_needed: bool) -> None:
    """Delete a finished batch that has no jobs or unfinished dependents, once its retention period has expired."""
    if batch.finished_ms is None or batch.kept or is_needed:
        return
    if store.now_ms < batch.finished_ms + RETENTION_MS:
        store.cascade(batch.id, batch.finished_ms + RETENTION_MS)
        return
    _forget(store, batch.id, batch.name)


def _forget_one(store: Store) -> bool:
    """Delete the oldest finished batch without jobs or unfinished dependents. Return False if there is none."""
    row = store.read(NEEDLESS).fetchone()
    if row is None:
        return False
    _forget(store, *row)
    return True


def _forget(store: Store, number: int, name: str) -> None:
    store.write("batch gone", [(number,)])
    store.batches -= 1
    _tell(store, PRUNED, name)


def _counted(store: Store, was: Batch, now: Batch) -> Batch:
    """Write a batch's new counts and return the batch. Schedule a cascade step if dependents or pruning need one."""
    finished_ms = was.finished_ms
    if not now.is_over:
        finished_ms = None
    elif finished_ms is None:
        finished_ms = store.now_ms
        _tell(store, FINISHED, now.name, jobs=sum(now.counts.values()), bad=now.bad)
    now = now._replace(finished_ms=finished_ms)
    store.write("batch counted", [(finished_ms, now.kept, *now.counts.values(), now.id)])
    has_news = now.is_over > was.is_over or bool(now.bad) != bool(was.bad)
    if (now.linked and has_news) or (now.is_over and not now.kept):
        store.cascade(now.id)
    return now


def _find(store: Store, query: str, what: int | str) -> Batch | None:
    row = store.read(query, (what,)).fetchone()
    return None if row is None else Batch._make(row)


def _tell(store: Store, what: str, name: str, **counts: int) -> None:
    store.events.append(("batch", {"batch": name, "what": what, **counts}))


def _closed(name: str) -> Rejection:
    message = f"batch {name!r} is closed, so no job can come into it: open one with another name"
    return Rejection("batch_closed", message, {"batch": name})


def _not_found(name: str) -> Rejection:
    return Rejection("not_found", f"there is no batch {name!r}: open it first", {"batch": name})
