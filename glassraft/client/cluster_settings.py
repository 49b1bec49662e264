"""A cluster's settings as users write them, in seconds, put as they travel, in milliseconds. Pure.

The nodes check them (cluster_settings.py); here is only what units need. Next: client.py.
"""

from collections.abc import Mapping
from typing import Any, Final

from glassraft.jobqueue.commands.cluster_settings import RANGES
from glassraft.tasks.job_specs import time_ms

_MS: Final = "_ms"
TIMES: Final = frozenset(name.removesuffix(_MS) for name in RANGES if name.endswith(_MS))
"""The settings that are times."""


def settings_as_wire(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Times become milliseconds. None, which brings a default back, stays; raises BadArgument."""
    wire = {}
    for name, value in settings.items():
        if name in TIMES:
            wire[name + _MS] = None if value is None else time_ms(name, value)
        else:
            wire[name] = int(value) if name == "paused" and isinstance(value, bool) else value
    return wire


def settings_in_seconds(settings: Mapping[str, int]) -> dict[str, float]:
    """A node's answer as users see it."""
    return {
        name.removesuffix(_MS): value / 1_000 if name.endswith(_MS) else value
        for name, value in settings.items()
    }
