"""Validation of the filters with which Cancel, Retry and Purge can select jobs instead of listing their IDs.

machine/jobs/bulk.py processes the matching jobs incrementally.
"""

from collections.abc import Mapping
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.fields import LAST_INSTANT_MS, Check, integer, named, refuse_unknown, shown
from glassraft.jobqueue.states import CANCELLED, DEAD, FINISHED, UNFINISHED

STATES_OF: Final[Mapping[str, tuple[str, ...]]] = {
    "Cancel": UNFINISHED,
    "Retry": (DEAD, CANCELLED),
    "Purge": FINISHED,
}
"""The job states that each bulk operation acts on. Its filter matches no others."""

FILTERS: Final[Mapping[str, Check]] = {
    "state": named("state"),
    "queue": named("queue"),
    "task": named("task"),
    "tag": named("tag"),
    "batch": named("batch"),
    "partition": named("partition"),
    "before_ms": integer("before_ms", 0, LAST_INSTANT_MS),
}


def check_filter(op: str, wanted: Mapping[str, Any]) -> dict[str, Any]:
    """Return a validated job filter, or raise `BadArgument`. `before_ms` matches jobs submitted before that time."""
    refuse_unknown(wanted, FILTERS, "a filter has no part")
    checked = {name: FILTERS[name](value) for name, value in wanted.items() if value is not None}
    if not checked:
        raise BadArgument(f"a filter says at least one of {', '.join(FILTERS)}")
    state = checked.get("state")
    if state is not None and state not in STATES_OF[op]:
        raise BadArgument(f"{op} is for jobs that are {', '.join(STATES_OF[op])}, not {shown(state)}")
    return checked
