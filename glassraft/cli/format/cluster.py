"""Pure functions that format the cluster's settings and the status of its nodes."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.api_types import ClusterDetails, NodeHealth
from glassraft.cli.format.jobs import format_table
from glassraft.client.settings_conversion import DURATION_SETTINGS
from glassraft.jobqueue.commands.cluster_settings import SETTING_DESCRIPTIONS
from glassraft.jobqueue.figures import format_exact_duration

BYTE_SIZE_SETTING_NAMES: Final = ("payload_bytes", "max_bytes")


def format_settings(values: Mapping[str, Any]) -> str:
    meaning = {name.removesuffix("_ms"): text for name, text in SETTING_DESCRIPTIONS.items()}
    rows = [[name, format_setting_value(name, value), meaning.get(name, "")] for name, value in values.items()]
    return format_table(["SETTING", "VALUE", ""], rows)


def format_cluster_status(status: ClusterDetails) -> str:
    """Format the cluster's health warnings, each node's status as the leader sees it, and the settings."""
    parts = [f"warning: {text}" for text in status["troubles"]]
    if status["nodes"]:
        rows = [[f"n{node}", *_format_node_health_row(node_status)] for node, node_status in status["nodes"].items()]
        parts.append(format_table(["NODE", "CLOCK SKEW", "DISK SPACE", "SUPPORTS"], rows))
        parts.append("`cluster members` shows which node is the leader")
    return "\n".join(
        [*parts, f"state machine version {status['machine_version']}", "", format_settings(status["settings"])]
    )


def _format_node_health_row(node_status: NodeHealth) -> Sequence[str]:
    ahead_ms = node_status["clock_ahead_ms"]
    if not node_status["machine"]:
        return ("no contact", "", "")
    clock = "unknown" if ahead_ms is None else f"{ahead_ms / 1_000:+.3f} s"
    return clock, "low" if node_status["shortage"] else "enough", f"version {node_status['machine']}"


def format_size(count: float) -> str:
    """Format a byte count approximately, such as "512 B", "256 KiB" or "8 GiB"."""
    for unit, unit_bytes in (("TiB", 1024**4), ("GiB", 1024**3), ("MiB", 1024**2), ("KiB", 1024)):
        if count >= unit_bytes:
            return f"{count / unit_bytes:.4g} {unit}"
    return f"{count:.0f} B"


def format_setting_value(name: str, value: float) -> str:
    """Format a setting's value with its unit."""
    if name in DURATION_SETTINGS:
        return format_exact_duration(value)
    return format_size(value) if name in BYTE_SIZE_SETTING_NAMES else f"{value:,}"
