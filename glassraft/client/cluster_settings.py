"""Conversion of cluster settings between the API's seconds and the wire format's milliseconds.

The nodes validate the values (see jobqueue/commands/cluster_settings.py).
"""

from collections.abc import Mapping
from typing import Any, Final, cast

from glassraft.api_types import ClusterSettings
from glassraft.jobqueue.commands.cluster_settings import SETTING_RANGES
from glassraft.tasks.job_specs import time_option_to_ms

_MS_SUFFIX: Final = "_ms"
DURATION_SETTINGS: Final = frozenset(
    name.removesuffix(_MS_SUFFIX) for name in SETTING_RANGES if name.endswith(_MS_SUFFIX)
)
"""Names of the cluster settings that are durations."""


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
