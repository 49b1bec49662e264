"""Conversion of queue settings between the API, with rates in seconds, and the wire format, in milliseconds."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.tasks.job_specs import in_ms


def as_queues(queues: Sequence[str] | Mapping[str, int]) -> Sequence[str] | Mapping[str, int]:
    """Return a Take request's queues as a JSON-serializable list of names or dictionary of weights."""
    return dict(queues) if isinstance(queues, Mapping) else list(queues)


class WireRate(list[int]):
    """A rate limit as `[starts, milliseconds]`, marked so that `JobQueue.set_queue` does not convert it again."""


RATES: Final = ("rate", "partition_rate")


def as_told(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Wrap the rates in a node's queue settings in `WireRate`, so that they can be passed back unchanged."""
    found: dict[str, Any] = {
        name: WireRate(value) if name in RATES and value is not None else value
        for name, value in settings.items()
    }
    if "partitions" in found:
        found["partitions"] = {
            partition: limits and as_told(limits) for partition, limits in found["partitions"].items()
        }
    return found


def settings_in_ms(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Convert each rate in a queue's settings from `(starts, seconds)` to `[starts, milliseconds]`."""
    wire = dict(settings)
    for name in RATES:
        if wire.get(name) is not None and not isinstance(wire[name], WireRate):
            match wire[name]:
                case (starts, seconds):
                    wire[name] = [starts, in_ms(seconds)]
                case other:
                    raise BadArgument(
                        f"{name} is (starts, seconds), such as (100, 60), and not {str(other)[:60]!r}"
                    )
    if isinstance(wire.get("partitions"), Mapping):
        wire["partitions"] = {
            partition: None if limits is None else settings_in_ms(limits)
            for partition, limits in wire["partitions"].items()
        }
    return wire
