"""The partition settings of the SetQueue command: fairness, default limits and overrides by partition name.

New limits apply immediately, because a Take checks them directly. The rows' open flags follow in bounded steps.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch import partitions
from glassraft.jobqueue.machine.dispatch.limits import NO_LIMIT, PartitionException, QueueSettings
from glassraft.jobqueue.machine.store import Rejection, Store

MAX_EXCEPTIONS: Final = 1_000
"""Maximum number of partitions with their own limits in one queue. These overrides are held in memory."""

_OF_ALL: Final = ("fair", "partition_max_running", "partition_rate")


def find_too_many(store: Store, queue: str, changes: Mapping[str, Any]) -> Rejection | None:
    """Return a rejection if the changes would give a queue too many partition overrides, or else None."""
    named: Mapping[str, Any] = changes.get("partitions", {})
    known = set(store.partitions.exceptions.get(queue, ()))
    known.update(name for name, limits in named.items() if limits is not None)
    known.difference_update(name for name, limits in named.items() if limits is None)
    if len(known) <= MAX_EXCEPTIONS:
        return None
    message = f"{MAX_EXCEPTIONS:,} partitions of a queue may have limits of their own: change the default"
    return Rejection("full", message, {"queue": queue, "partitions": MAX_EXCEPTIONS})


def change(store: Store, queue: str, changes: Mapping[str, Any]) -> None:
    """Apply the partition settings among the changes of a SetQueue command, if there are any."""
    named: Mapping[str, Any] = changes.get("partitions", {})
    if not named and not any(name in changes for name in _OF_ALL):
        return
    partitions.settle(store)
    before = queue in store.partitions.told_apart
    for partition, limits in sorted(named.items()):
        _set_exception(store, queue, partition, limits)
    settings = _with_defaults(store, store.settings[queue], changes)
    is_all = settings != store.settings[queue]
    store.set_settings(queue, settings)
    if is_all or before != (queue in store.partitions.told_apart):
        partitions.begin_sweep(store, queue)
        return
    for partition in sorted(named):
        store.partitions.change_of(queue, partition)


def _with_defaults(store: Store, settings: QueueSettings, changes: Mapping[str, Any]) -> QueueSettings:
    settings = replace(
        settings,
        fair=changes.get("fair", settings.fair),
        partition_max_running=changes.get("partition_max_running", settings.partition_max_running),
    )
    if "partition_rate" not in changes:
        return settings
    starts, per_ms = changes["partition_rate"] or (None, settings.partition_per_ms)
    if (starts, per_ms) == (settings.partition_starts, settings.partition_per_ms):
        return settings
    since = ids.number(store.index, 0)
    return replace(settings, partition_starts=starts, partition_per_ms=per_ms, partition_since=since)


def _set_exception(store: Store, queue: str, partition: str, limits: Mapping[str, Any] | None) -> None:
    exceptions = store.partitions.exceptions.setdefault(queue, {})
    if limits is None:
        exceptions.pop(partition, None)
        store.write("partition limits gone", [(queue, partition)])
        return
    known = exceptions.get(partition, PartitionException())
    if "max_running" in limits:
        known = replace(known, max_running=limits["max_running"] or NO_LIMIT)
    if "rate" in limits:
        starts, per_ms = limits["rate"] or (NO_LIMIT, known.per_ms)
        if (starts, per_ms) != (known.starts, known.per_ms):
            known = replace(known, starts=starts, per_ms=per_ms, since=ids.number(store.index, 0))
    exceptions[partition] = known
    row = (known.max_running, known.starts, known.per_ms, known.since)
    store.write("partition limits", [(queue, partition, *row)])


def shown(store: Store, queue: str, changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return a queue's partition settings for a SetQueue response, with only the overrides that it named."""
    settings = store.settings[queue]
    default = settings.partition_limits
    exceptions = store.partitions.exceptions.get(queue, {})
    named = {
        partition: as_shown(exceptions[partition]) if partition in exceptions else None
        for partition in changes.get("partitions", {})
    }
    rate = None if default.starts is None else [default.starts, default.per_ms]
    answer = {"fair": settings.fair, "partition_max_running": default.max_running, "partition_rate": rate}
    return answer | ({"partitions": named} if named else {})


def as_shown(exception: PartitionException) -> dict[str, Any]:
    """Return an override in SetQueue's format, in which an absent key keeps the default and null means no limit."""
    found: dict[str, Any] = {}
    if exception.max_running is not None:
        found["max_running"] = exception.max_running or None
    if exception.starts is not None:
        found["rate"] = [exception.starts, exception.per_ms] if exception.starts else None
    return found
