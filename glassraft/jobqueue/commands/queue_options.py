"""The settings of a queue with their validators, and the weighted ordering of a Take request's queues.

docs/reference.md shows the same settings.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.fields import DAY_MS, Check, check_name, flag, integer, refuse_unknown, shown

MAX_RUNNING: Final = 1_000_000
MAX_RATE: Final = (1_000_000, DAY_MS)
MAX_QUEUES_OF_TAKE: Final = 1_000
MAX_WEIGHT: Final = 1_000_000
PARTITIONS_AT_ONCE: Final = 1_000


def _max_running(value: Any) -> int | None:
    return None if value is None else integer("max_running", 1, MAX_RUNNING)(value)


def _rate(value: Any) -> list[int] | None:
    if value is None:
        return None
    if not isinstance(value, list | tuple) or len(value) != 2:
        raise BadArgument(f"rate must be [starts, milliseconds], not {shown(value)}")
    return [
        integer("a rate's starts", 1, MAX_RATE[0])(value[0]),
        integer("a rate's ms", 1, MAX_RATE[1])(value[1]),
    ]


_OF_A_PARTITION: Final[Mapping[str, Check]] = {"max_running": _max_running, "rate": _rate}


def _partitions(value: Any) -> dict[str, Any]:
    """Validate limit overrides, keyed by queue partition. None restores a partition's default limits."""
    if not isinstance(value, Mapping) or len(value) > PARTITIONS_AT_ONCE:
        raise BadArgument(
            f"partitions must be an object of up to {PARTITIONS_AT_ONCE:,} names, not {shown(value)}"
        )
    checked: dict[str, Any] = {}
    for partition, limits in value.items():
        name = check_name(partition, "partition") if partition else ""
        if limits is not None:
            if not isinstance(limits, Mapping) or not limits:
                raise BadArgument(f"the limits of partition {shown(name)} must be an object, or null")
            refuse_unknown(limits, _OF_A_PARTITION, "a partition has no limit")
            limits = {key: _OF_A_PARTITION[key](limit) for key, limit in limits.items()}
        checked[name] = limits
    return checked


SETTINGS: Final[Mapping[str, Check]] = {
    "paused": flag("paused"),
    "max_running": _max_running,
    "rate": _rate,
    "fair": flag("fair"),
    "partition_max_running": _max_running,
    "partition_rate": _rate,
    "partitions": _partitions,
}
"""The validator for each queue setting. A limit of None means unlimited."""


def check_settings(settings: Any) -> dict[str, Any]:
    """Validate any subset of the queue settings and return it as a SetQueue command stores it."""
    if not isinstance(settings, Mapping):
        raise BadArgument(f"settings must be an object, not {shown(settings)}")
    refuse_unknown(settings, SETTINGS, "a queue has no setting")
    return {key: SETTINGS[key](value) for key, value in settings.items()}


def in_drawn_order(weights: Mapping[Any, Any], random: Callable[[], float]) -> Sequence[str]:
    """Return queue names in a random order, filling each position with a probability proportional to weight.

    The order is drawn before a Take is proposed and is stored in the command, so applying it is deterministic.
    """
    weight = integer("a queue's weight", 1, MAX_WEIGHT)
    drawn = {check_name(queue, "queue"): random() ** (1 / weight(each)) for queue, each in weights.items()}
    return sorted(drawn, key=lambda queue: (-drawn[queue], queue))
