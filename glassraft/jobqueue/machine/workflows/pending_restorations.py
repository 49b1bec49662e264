"""The retried jobs and batches whose timers have yet to restore their dependents.

Each has a row in the `due` table that never becomes due, so that it can be found without scanning the other timers.
That row is deleted at the latest when the real timer has finished its work.
"""

from typing import Final

from glassraft.jobqueue.machine.schema import TIMER_KIND_UPDATE_DEPENDENTS
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V11
from glassraft.jobqueue.machine.store import Store

NEVER_MS: Final = 2**62
_KEY_PREFIX: Final = (NEVER_MS, TIMER_KIND_UPDATE_DEPENDENTS)
OLDEST_PENDING_SQL: Final = "SELECT id FROM due WHERE at_ms = ? AND kind = ? ORDER BY id LIMIT 1"


def add(store: Store, object_id: int) -> None:
    if store.is_version_at_least(STATE_MACHINE_V11):
        store.write_rows("due", [(*_KEY_PREFIX, object_id)])


def discard(store: Store, object_id: int) -> None:
    if store.is_version_at_least(STATE_MACHINE_V11):
        store.write_rows("due done", [(*_KEY_PREFIX, object_id)])


def find_oldest(store: Store) -> int | None:
    row = store.read(OLDEST_PENDING_SQL, _KEY_PREFIX).fetchone()
    return None if row is None else int(row[0])
