"""Conversion of cluster settings between the API's seconds and the wire format's milliseconds.

The nodes validate the values (see jobqueue/commands/cluster_settings.py).
"""

from collections.abc import Mapping
from typing import Any, Final

from glassraft.jobqueue.commands.cluster_settings import RANGES
from glassraft.tasks.job_specs import time_ms

_MS: Final = "_ms"
TIMES: Final = frozenset(name.removesuffix(_MS) for name in RANGES if name.endswith(_MS))
"""Names of the cluster settings that are durations."""


def settings_as_wire(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Convert durations to milliseconds, keeping None, which restores a default. May raise `BadArgument`."""
    wire = {}
    for name, value in settings.items():
        if name in TIMES:
            wire[name + _MS] = None if value is None else time_ms(name, value)
        else:
            wire[name] = int(value) if name == "paused" and isinstance(value, bool) else value
    return wire


def settings_in_seconds(settings: Mapping[str, int]) -> dict[str, float]:
    """Convert the durations in a node's cluster settings to seconds, and drop their `_ms` suffix."""
    return {
        name.removesuffix(_MS): value / 1_000 if name.endswith(_MS) else value
        for name, value in settings.items()
    }
