"""Pure functions that format the cluster's settings and the status of its nodes."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.cli.format.jobs import table
from glassraft.client.cluster_settings import TIMES
from glassraft.jobqueue.commands.cluster_settings import MEANING

SIZES: Final = ("payload_bytes", "max_bytes")


def settings(found: Mapping[str, float]) -> str:
    meaning = {name.removesuffix("_ms"): text for name, text in MEANING.items()}
    rows = [[name, setting(name, value), meaning.get(name, "")] for name, value in found.items()]
    return table(["SETTING", "VALUE", ""], rows)


def cluster(found: Mapping[str, Any]) -> str:
    """Format the cluster's health warnings, each node's status as the leader sees it, and the settings."""
    parts = [f"warning: {text}" for text in found["troubles"]]
    if found["nodes"]:
        rows = [[f"n{node}", *_node(seen)] for node, seen in found["nodes"].items()]
        parts.append(table(["NODE", "CLOCK", "ROOM", "CAN APPLY"], rows))
    return "\n".join([*parts, f"machine version {found['machine_version']}", "", settings(found["settings"])])


def _node(seen: Mapping[str, Any]) -> Sequence[str]:
    ahead_ms = seen["clock_ahead_ms"]
    if not seen["machine"]:
        return ("not heard", "", "")
    clock = "not heard" if ahead_ms is None else f"{ahead_ms / 1_000:+.3f} s"
    return clock, "none" if seen["shortage"] else "enough", f"version {seen['machine']}"


def size(count: float) -> str:
    """Format a byte count approximately, such as "512 B", "256 KiB" or "8 GiB"."""
    for unit, one in (("TiB", 1024**4), ("GiB", 1024**3), ("MiB", 1024**2), ("KiB", 1024)):
        if count >= one:
            return f"{count / one:.4g} {unit}"
    return f"{count:.0f} B"


def exactly(seconds: float) -> str:
    """Format a duration in the largest unit that divides it exactly, such as "90 min", "12 h" or "2.5 s"."""
    for unit, size in (("d", 86_400), ("h", 3_600), ("min", 60)):
        if seconds >= size and seconds % size == 0:
            return f"{seconds / size:.0f} {unit}"
    return f"{seconds:g} s"


def setting(name: str, value: float) -> str:
    """Format a setting's value with its unit."""
    if name in TIMES:
        return exactly(value)
    return size(value) if name in SIZES else f"{value:,}"
