"""Detection of dependency cycles, in which a job joins a batch and depends on something that waits for that batch.

A job depends only on earlier jobs, so a cycle needs an open batch, whose jobs can be newer than its dependents.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from glassraft.jobqueue.machine.rejections import refuse
from glassraft.jobqueue.machine.store import Rejection, Store
from glassraft.jobqueue.machine.workflows import batches, dependencies
from glassraft.jobqueue.machine.workflows.dependencies import Earlier
from glassraft.jobqueue.states import CANCELLED, DEAD, WAITING

LOOKED_AT: Final = 1_000
"""Maximum number of jobs and batches visited per command. A longer cycle goes undetected, and its jobs wait."""

MEMBERS: Final = "SELECT id FROM jobs INDEXED BY jobs_by_batch WHERE batch = ? ORDER BY id LIMIT ?"


def find_circles(
    store: Store, items: Sequence[dict[str, Any]], earlier: Earlier, into: Mapping[str, int]
) -> Rejection | None:
    """Return a rejection if any item would wait for its own batch, or else None. `batch_ids` maps names to IDs."""
    asking = [
        (position, into[item["batch"]])
        for position, item in enumerate(items)
        if "batch" in item and "after" in item
    ]
    if not asking:
        return None
    ahead = _Ahead(store, items, earlier, into)
    wrong = [
        (
            position,
            f"it would wait for itself: it comes after what waits for batch {items[position]['batch']!r}",
        )
        for position, batch in asking
        if ahead.waits_for(position, batch)
    ]
    return refuse("bad_argument", items, wrong, {})


class _Ahead:
    """A search of the transitive dependencies of a command's items, which are not yet in the tables."""

    def __init__(
        self,
        store: Store,
        items: Sequence[dict[str, Any]],
        earlier: Earlier,
        into: Mapping[str, int],
    ) -> None:
        self._store = store
        self._first = earlier.first
        self._after = [earlier.of(position) for position in range(len(items))]
        self._members: dict[int, list[int]] = {}
        for position, item in enumerate(items):
            if "batch" in item:
                self._members.setdefault(into[item["batch"]], []).append(earlier.first + position)
        self._awaited = {number for after in self._after for number in after}
        self._left = LOOKED_AT
        self._harmless: dict[int, set[int]] = {}
        """For each batch, the jobs and batches that are known not to depend on it."""

    def waits_for(self, position: int, batch: int) -> bool:
        """Return whether the item at `position` depends on the batch, directly or transitively."""
        if batch not in self._harmless:
            known = batches.by_id(self._store, batch)
            self._harmless[batch] = set()
            if known is not None and known.linked:
                self._awaited.add(batch)
        if batch not in self._awaited:
            return False  # the batch has no dependents
        seen = set(self._harmless[batch])
        to_look_at = list(self._after[position])
        while to_look_at and self._left > 0:
            number = to_look_at.pop()
            if number == batch:
                return True
            if number not in seen:
                seen.add(number)
                self._left -= 1
                to_look_at += self._before(number)
        self._harmless[batch] = seen
        return False

    def _before(self, number: int) -> Iterable[int]:
        """Return the IDs that a job or batch directly waits for, or would wait for again after a retry."""
        if number >= self._first:
            return self._after[number - self._first]
        job = self._store.job(number)
        if job is not None:
            if job.state not in (WAITING, DEAD, CANCELLED):
                return ()
            return [earlier for (earlier,) in self._store.read(dependencies.EARLIER, (number,)).fetchall()]
        batch = batches.by_id(self._store, number)
        new = self._members.get(number, [])
        if batch is None or not (batch.waiting or batch.bad):
            return new
        return new + [member for (member,) in self._store.read(MEMBERS, (number, self._left)).fetchall()]
