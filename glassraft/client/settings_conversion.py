"""Conversion of queue and cluster settings between the API's seconds and the wire format's milliseconds.

The nodes validate the values (see queue_options.py and cluster_settings.py in jobqueue/commands).
"""

from collections.abc import Mapping
from typing import Any, Final, cast

from glassraft.api_types import ClusterSettings, PartitionLimits, QueueSettings
from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.cluster_settings import SETTING_RANGES
from glassraft.tasks.times import duration_to_ms, time_option_to_ms

_MS_SUFFIX: Final = "_ms"
DURATION_SETTINGS: Final = frozenset(
    name.removesuffix(_MS_SUFFIX) for name in SETTING_RANGES if name.endswith(_MS_SUFFIX)
)
"""Names of the cluster settings that are durations."""


class WireFormatRateLimit(list[int]):
    """A rate limit as `[starts, milliseconds]`, marked so that `JobQueue.set_queue` does not convert it again."""


RATE_LIMIT_SETTING_NAMES: Final = ("rate", "partition_rate")


def queue_settings_from_wire[QueueOrPartitionSettingsT: (QueueSettings, PartitionLimits)](
    settings: QueueOrPartitionSettingsT,
) -> QueueOrPartitionSettingsT:
    """Mark the rate limits that a node returned as being in milliseconds.

    `set_queue` can then send them back unchanged.
    """
    converted: dict[str, Any] = {
        name: WireFormatRateLimit(value) if name in RATE_LIMIT_SETTING_NAMES and isinstance(value, list) else value
        for name, value in settings.items()
    }
    if "partitions" in converted:
        converted["partitions"] = {
            partition: limits and queue_settings_from_wire(limits)
            for partition, limits in converted["partitions"].items()
        }
    return cast(QueueOrPartitionSettingsT, converted)


def queue_settings_to_wire(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Convert each rate in a queue's settings from `(starts, seconds)` to `[starts, milliseconds]`."""
    wire = dict(settings)
    for name in RATE_LIMIT_SETTING_NAMES:
        if wire.get(name) is not None and not isinstance(wire[name], WireFormatRateLimit):
            match wire[name]:
                case list([starts, int(period)]):
                    raise BadArgument(
                        f"{name} {wire[name]} is ambiguous, because a saved rate has its period in milliseconds: give "
                        f'the unit, as in [{starts}, "{period}s"] or [{starts}, "{period}ms"], or a tuple with seconds'
                    )
                case (starts, seconds):
                    wire[name] = [starts, duration_to_ms(seconds)]
                case other:
                    raise BadArgument(f"{name} must be (starts, seconds), such as (100, 60), not {str(other)[:60]!r}")
    if isinstance(wire.get("partitions"), Mapping):
        wire["partitions"] = {
            partition: None if limits is None else queue_settings_to_wire(limits)
            for partition, limits in wire["partitions"].items()
        }
    return wire


def cluster_settings_to_wire(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Convert the durations in cluster settings to milliseconds, or raise `BadArgument`. None (reset) is kept."""
    wire = {}
    for name, value in settings.items():
        if name in DURATION_SETTINGS:
            wire[name + _MS_SUFFIX] = None if value is None else time_option_to_ms(name, value)
        else:
            wire[name] = int(value) if name == "paused" and isinstance(value, bool) else value
    return wire


def cluster_settings_from_wire(settings: Mapping[str, Any]) -> ClusterSettings:
    """Convert the durations in a node's cluster settings to seconds, and drop their `_ms` suffix."""
    converted = {
        name.removesuffix(_MS_SUFFIX): value / 1_000 if name.endswith(_MS_SUFFIX) else value
        for name, value in settings.items()
    }
    return cast(ClusterSettings, converted)
