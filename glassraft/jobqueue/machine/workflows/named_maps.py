"""Named maps: batches that are filled by several commands, all of which a caller may repeat after a crash.

A map has an owner, if a job submits it, and a checksum of all its jobs. Each command that adds
jobs leaves one row with their positions and IDs, so a repeat creates only the missing jobs, even if the others have
been pruned or it divides them into commands differently. The rows are deleted with the batch.
"""

import json
from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple, Self

from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V12
from glassraft.jobqueue.machine.store import Rejection, Store

MAP_OF_BATCH_SQL: Final = "SELECT owner, checksum FROM maps WHERE batch = ?"
MAP_SIZE_SQL: Final = "SELECT stop FROM map_parts WHERE batch = ? ORDER BY stop DESC LIMIT 1"
MAP_PARTS_SQL: Final = "SELECT start, stop, first_job, jobs FROM map_parts WHERE batch = ? AND stop > ? ORDER BY stop"
REPEATABLE_MAP_SQL: Final = (
    "SELECT 1 FROM maps JOIN jobs ON jobs.id = owner WHERE maps.batch = {} AND jobs.state != 'succeeded'"
)
"""SQL that returns a row if a batch belongs to a map whose owner may have another attempt."""


class MapIdentity(NamedTuple):
    """The values that must be equal for one call of `map` to be a repeat of another."""

    owner: int | None
    checksum: str

    @classmethod
    def from_wire(cls, fields: dict[str, Any]) -> Self:
        return cls(ids.parse_job_id(fields["job"]) if "job" in fields else None, fields["checksum"])


def is_map_command(store: Store, arguments: dict[str, Any]) -> bool:
    return "map" in arguments and store.is_version_at_least(STATE_MACHINE_V12)


def is_owner(store: Store, batch: int, caller: MapIdentity) -> bool:
    """Return whether the caller is an attempt of the job that submitted a batch's map."""
    recorded = _find_map(store, batch)
    return recorded is not None and store.rules.may_repeat_closed_map(recorded.owner, caller.owner)


def begin_or_repeat(store: Store, batch: int, caller: MapIdentity, *, is_open: bool) -> Rejection | None:
    """Record the map that fills a batch, or check that the caller repeats it.

    An open map without jobs is replaced, so that a caller can correct an item that was rejected.
    """
    if is_open and not _count_jobs(store, batch):
        store.write_rows("map", [(batch, *caller)])
        return None
    return _check_is_same_map(store, batch, caller)


def submit_part(
    store: Store,
    arguments: dict[str, Any],
    create_jobs: Callable[[Store, Sequence[dict[str, Any]]], dict[str, Any] | Rejection],
) -> dict[str, Any] | Rejection:
    """Create those of a command's jobs that their map still lacks, and respond as to any other submission."""
    items, fields = arguments["jobs"], arguments["map"]
    batch, start = ids.parse_job_id(fields["batch"]), fields["position"]
    rejection = _check_is_same_map(store, batch, MapIdentity.from_wire(fields))
    if rejection is not None:
        return rejection
    size = _count_jobs(store, batch)
    if start > size:
        message = f"the map of batch {fields['batch']} has {size:,} jobs: continue there, not at position {start:,}"
        return Rejection("bad_argument", message, {"batch": fields["batch"]})
    existing = _read_job_ids(store, batch, start, start + len(items))
    missing = items[len(existing) :]
    response = create_jobs(store, missing) if missing else {"jobs": []}
    if isinstance(response, Rejection):
        return response
    if missing:
        irregular_ids = canonical(response["jobs"]) if "how" in response else None
        store.write_rows("map part", [(batch, size, size + len(missing), store.new_job_id(), irregular_ids)])
    if not existing:
        return response
    how = ["existing"] * len(existing) + response.get("how", ["new"] * len(missing))
    return {"jobs": existing + response["jobs"], "how": how}


def may_be_repeated(store: Store, batch: int) -> bool:
    """Return whether a batch belongs to a map whose owner has neither succeeded nor been deleted."""
    if not store.is_version_at_least(STATE_MACHINE_V12):
        return False
    return store.read(REPEATABLE_MAP_SQL.format("?"), (batch,)).fetchone() is not None


def delete_map(store: Store, batch: int) -> None:
    """Delete the rows of the map that filled a batch, if there is one."""
    if store.is_version_at_least(STATE_MACHINE_V12):
        store.write_rows("map gone", [(batch,)])
        store.write_rows("map parts gone", [(batch,)])


def _find_map(store: Store, batch: int) -> MapIdentity | None:
    row = store.read(MAP_OF_BATCH_SQL, (batch,)).fetchone()
    return None if row is None else MapIdentity._make(row)


def _count_jobs(store: Store, batch: int) -> int:
    row = store.read(MAP_SIZE_SQL, (batch,)).fetchone()
    return 0 if row is None else int(row[0])


def _read_job_ids(store: Store, batch: int, start: int, stop: int) -> list[str]:
    """Return the IDs of the jobs that a map has so far at the positions from `start` to before `stop`."""
    found: list[str] = []
    for part_start, part_stop, first_job, irregular_ids in store.read(MAP_PARTS_SQL, (batch, start)):
        if part_start >= stop:
            break
        if irregular_ids is None:
            part = [ids.format_job_id(first_job + offset) for offset in range(part_stop - part_start)]
        else:
            part = json.loads(irregular_ids)
        found += part[max(0, start - part_start) : stop - part_start]
    return found


def _check_is_same_map(store: Store, batch: int, caller: MapIdentity) -> Rejection | None:
    recorded = _find_map(store, batch)
    batch_id = ids.format_job_id(batch)
    if recorded is None:
        return Rejection("not_found", f"batch {batch_id} has no map: open it first", {"batch": batch_id})
    if recorded.owner != caller.owner:
        owner = "a program outside any job" if recorded.owner is None else f"job {ids.format_job_id(recorded.owner)}"
        problem = f"was begun by {owner}: run that again to complete it, or give this map another name"
    elif not store.rules.map_has_same_jobs(recorded.checksum, caller.checksum):
        problem = (
            "was begun with other items or another `then`: "
            "repeat it with the same ones in the same order, or give this map another name"
        )
    else:
        return None
    return Rejection("bad_argument", f"the map of batch {batch_id} {problem}", {"batch": batch_id})
