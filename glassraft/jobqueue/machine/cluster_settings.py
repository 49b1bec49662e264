"""The SetCluster and SetMachineVersion commands, which change cluster-wide settings."""

from dataclasses import asdict, replace
from typing import Any

from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands import cluster_settings
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V3, STATE_MACHINE_V13
from glassraft.jobqueue.machine.store import Store


def apply_cluster_settings(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Change cluster-wide settings and return all of them as {"settings"}. A null value restores the default."""
    changes: dict[str, int | None] = arguments["set"]
    defaults = asdict(cluster_settings.DEFAULTS)
    new_values = {name: defaults[name] if value is None else value for name, value in changes.items()}
    was_paused = store.cluster.paused
    store.cluster = replace(store.cluster, **new_values)
    if store.cluster.paused != was_paused and store.is_version_at_least(STATE_MACHINE_V13):
        _hold_or_release_schedules(store)
    store.write_rows("cluster default", [(name,) for name, value in changes.items() if value is None])
    store.write_rows("cluster setting", [(name, value) for name, value in changes.items() if value is not None])
    store.chosen_settings -= changes.keys()
    store.chosen_settings |= {name for name, value in changes.items() if value is not None}
    store.oldest_finished_ms.clear()  # A chosen limit also applies to spared jobs, which are older.
    settings = asdict(store.cluster)
    # Responses are stored and enter the digest, so they must match those of nodes that run an older version.
    if not store.is_version_at_least(STATE_MACHINE_V3):
        del settings["paused"]
    return {"settings": settings}


def _hold_or_release_schedules(store: Store) -> None:
    """Keep the schedules due during a pause, so that `catch_up` decides on their missed runs afterwards."""
    store.holds_schedules = bool(store.cluster.paused)
    if store.holds_schedules:
        store.write_rows("cluster setting", [(schema.HOLDS_SCHEDULES, 1)])
    else:
        store.write_rows("cluster default", [(schema.HOLDS_SCHEDULES,)])


def upgrade_state_machine_version(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Raise the state machine version, which enables newer behaviour, and return {"version"}. It never decreases."""
    if arguments["version"] > store.machine_version:
        store.machine_version = arguments["version"]
        store.write_rows("machine version", [(store.machine_version,)])
        schema.add_tables_up_to(store.machine_version, store.read)
    return {"version": store.machine_version}


def encode_version_upgrade(version: int) -> str:
    return canonical({"version": version})
