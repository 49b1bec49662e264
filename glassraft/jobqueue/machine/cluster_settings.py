"""SetCluster and SetMachineVersion: what holds for the whole cluster, not for one queue.

Next: cluster_settings.py, the settings with their ranges; machine.py, which operations a version has.
"""

from dataclasses import asdict, replace
from typing import Any

from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.commands import cluster_settings
from glassraft.jobqueue.machine.store import Book
from glassraft.jobqueue.machine.versions import THIRD


def set_cluster(book: Book, arguments: dict[str, Any]) -> dict[str, Any]:
    """Changes the settings that are given, null to the default. Answers {"settings": all as they are now}."""
    changes: dict[str, int | None] = arguments["set"]
    defaults = asdict(cluster_settings.DEFAULTS)
    now = {name: defaults[name] if value is None else value for name, value in changes.items()}
    book.cluster = replace(book.cluster, **now)
    book.write("cluster default", [(name,) for name, value in changes.items() if value is None])
    book.write("cluster setting", [(name, value) for name, value in changes.items() if value is not None])
    settings = asdict(book.cluster)
    if not book.since(THIRD):  # answers are stored, and so in the digest: older nodes must give the same
        del settings["paused"]
    return {"settings": settings}


def set_machine_version(book: Book, arguments: dict[str, Any]) -> dict[str, Any]:
    """Commands of this version may follow from now on. It never falls. Answers {"version"}."""
    if arguments["version"] > book.machine_version:
        book.machine_version = arguments["version"]
        book.write("machine version", [(book.machine_version,)])
    return {"version": book.machine_version}


def machine_version(version: int) -> str:
    """SetMachineVersion's arguments."""
    return canonical({"version": version})
