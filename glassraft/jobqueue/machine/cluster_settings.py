"""SetCluster and SetMachineVersion: what holds for the whole cluster, not for one queue.

Next: cluster_settings.py, the settings with their ranges; machine.py, which operations a version has.
"""

from dataclasses import asdict, replace
from typing import Any

from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.commands import cluster_settings
from glassraft.jobqueue.machine.store import Store
from glassraft.jobqueue.machine.versions import V3


def set_cluster(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Changes the settings that are given, null to the default. Answers {"settings": all as they are now}."""
    changes: dict[str, int | None] = arguments["set"]
    defaults = asdict(cluster_settings.DEFAULTS)
    now = {name: defaults[name] if value is None else value for name, value in changes.items()}
    store.cluster = replace(store.cluster, **now)
    store.write("cluster default", [(name,) for name, value in changes.items() if value is None])
    store.write("cluster setting", [(name, value) for name, value in changes.items() if value is not None])
    settings = asdict(store.cluster)
    if not store.since(V3):  # answers are stored, and so in the digest: older nodes must give the same
        del settings["paused"]
    return {"settings": settings}


def set_machine_version(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Commands of this version may follow from now on. It never falls. Answers {"version"}."""
    if arguments["version"] > store.machine_version:
        store.machine_version = arguments["version"]
        store.write("machine version", [(store.machine_version,)])
    return {"version": store.machine_version}


def machine_version(version: int) -> str:
    """SetMachineVersion's arguments."""
    return canonical({"version": version})
