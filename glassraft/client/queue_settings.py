"""Queues as users write them, with rates in seconds, put as they travel, in milliseconds. Pure."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.tasks.job_specs import in_ms


def as_queues(queues: Sequence[str] | Mapping[str, int]) -> Sequence[str] | Mapping[str, int]:
    """The queues of a Take as they travel: names in order, or a weight for each."""
    return dict(queues) if isinstance(queues, Mapping) else list(queues)


class WireRate(list[int]):
    """[starts, milliseconds], as nodes tell a rate. Given back as it is, it means the same."""


RATES: Final = ("rate", "partition_rate")


def as_told(settings: Mapping[str, Any]) -> dict[str, Any]:
    """A queue's settings as nodes tell them, which `settings_in_ms` takes back."""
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
    """A queue's settings as the nodes take them: each rate is (starts, seconds) here, [starts, ms] there."""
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
