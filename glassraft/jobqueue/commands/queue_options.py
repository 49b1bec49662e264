"""The settings of a queue with their validators, and the weighted order in which a worker polls queues.

docs/how-to/rate-limits.md shows the same settings.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.validators import (
    DAY_MS,
    Validator,
    bool_validator,
    check_name,
    int_validator,
    reject_unknown_options,
    short_repr,
)

MAX_CONCURRENCY_LIMIT: Final = 1_000_000
MAX_RATE_LIMIT: Final = (1_000_000, DAY_MS)
MAX_QUEUES_PER_CLAIM: Final = 1_000
MAX_QUEUE_WEIGHT: Final = 1_000_000
MAX_TENANT_OVERRIDES_PER_COMMAND: Final = 1_000


def _check_concurrency_limit(value: Any) -> int | None:
    return None if value is None else int_validator("max_running", 1, MAX_CONCURRENCY_LIMIT)(value)


def _check_rate_limit(value: Any) -> list[int] | None:
    if value is None:
        return None
    if not isinstance(value, list | tuple) or len(value) != 2:
        raise BadArgument(f"rate must be [starts, milliseconds], not {short_repr(value)}")
    return [
        int_validator("a rate limit's number of starts", 1, MAX_RATE_LIMIT[0])(value[0]),
        int_validator("a rate limit's period in milliseconds", 1, MAX_RATE_LIMIT[1])(value[1]),
    ]


_TENANT_LIMIT_VALIDATORS: Final[Mapping[str, Validator]] = {
    "max_running": _check_concurrency_limit,
    "rate": _check_rate_limit,
}


def _check_tenant_limit_overrides(value: Any) -> dict[str, Any]:
    """Validate the limits of individual queue partitions (tenants). None restores a partition's default limits."""
    if not isinstance(value, Mapping) or len(value) > MAX_TENANT_OVERRIDES_PER_COMMAND:
        raise BadArgument(
            f"partitions must be an object of up to {MAX_TENANT_OVERRIDES_PER_COMMAND:,} names, not {short_repr(value)}"
        )
    checked: dict[str, Any] = {}
    for partition, limits in value.items():
        name = check_name(partition, "partition") if partition else ""
        if limits is not None:
            if not isinstance(limits, Mapping) or not limits:
                raise BadArgument(f"the limits of partition {short_repr(name)} must be an object, or null")
            reject_unknown_options(limits, _TENANT_LIMIT_VALIDATORS, "unknown partition limit")
            limits = {key: _TENANT_LIMIT_VALIDATORS[key](limit) for key, limit in limits.items()}
        checked[name] = limits
    return checked


SETTING_VALIDATORS: Final[Mapping[str, Validator]] = {
    "paused": bool_validator("paused"),
    "max_running": _check_concurrency_limit,
    "rate": _check_rate_limit,
    "fair": bool_validator("fair"),
    "partition_max_running": _check_concurrency_limit,
    "partition_rate": _check_rate_limit,
    "partitions": _check_tenant_limit_overrides,
}
"""The validator for each queue setting. A limit of None means unlimited."""


def check_settings(settings: Any) -> dict[str, Any]:
    if not isinstance(settings, Mapping):
        raise BadArgument(f"settings must be an object, not {short_repr(settings)}")
    reject_unknown_options(settings, SETTING_VALIDATORS, "unknown queue setting")
    return {key: SETTING_VALIDATORS[key](value) for key, value in settings.items()}


def weighted_shuffle(weights: Mapping[Any, Any], random: Callable[[], float]) -> Sequence[str]:
    """Return queue names in a random order, filling each position with a probability proportional to weight.

    The order is drawn before a Take is proposed and is stored in the command, so applying it is deterministic.
    """
    check_weight = int_validator("a queue's weight", 1, MAX_QUEUE_WEIGHT)
    keys = {check_name(queue, "queue"): random() ** (1 / check_weight(each)) for queue, each in weights.items()}
    return sorted(keys, key=lambda queue: (-keys[queue], queue))
