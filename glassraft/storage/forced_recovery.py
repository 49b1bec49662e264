"""Storage operations for recovering a cluster that has permanently lost its majority.

The most up-to-date survivor starts a new cluster and records the old cluster's other members. Once notified,
those mark their own files as retired. node/forced_recovery.py runs the recovery and node/post_recovery_fencing.py
notifies them.
"""

import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.jobqueue.machine.backup_restore import RestoreParameters, move_queue_to_new_cluster
from glassraft.raft.configuration import Address, parse_addresses
from glassraft.raft.messages import LogPosition
from glassraft.storage import snapshot_file
from glassraft.storage.node_identity import (
    Identity,
    MissingOrMismatchedFile,
    open_sqlite_connection,
    translate_storage_errors,
)
from glassraft.storage.snapshot_file import SnapshotPaths
from glassraft.storage.sqlite_files import query_if_table_exists
from glassraft.util import host_port
from glassraft.util.suggested_commands import format_command

RECOVERY_SCHEMA: Final = (
    "CREATE TABLE IF NOT EXISTS retired (successor TEXT NOT NULL) STRICT",
    "CREATE TABLE IF NOT EXISTS left_behind (cluster_id TEXT NOT NULL, node_id INTEGER NOT NULL,"
    " address TEXT NOT NULL) STRICT",
)
"""The tables that record a forced recovery. They are created only in Raft files that need them."""


class ExcludedNode(NamedTuple):
    """A node left out of the new cluster by a forced recovery. It may restart unaware that it was replaced."""

    cluster_id: str
    node_id: int
    address: str


def mark_cluster_replaced(connection: sqlite3.Connection, successor: str) -> None:
    """Mark a Raft file as unusable, because the cluster at `successor` replaced its own. Call within a transaction."""
    _create_recovery_tables(connection)
    connection.execute("INSERT INTO retired VALUES (?)", (successor,))


def check_not_retired_by_recovery(connection: sqlite3.Connection, path: Path, node_id: int) -> None:
    """Raise `MissingOrMismatchedFile` if a forced recovery has replaced the node's cluster.

    Such a node must not start again.
    """
    found = query_if_table_exists(connection, "retired", "SELECT successor FROM retired")
    if found:
        raise MissingOrMismatchedFile(f"{path} is retired: {format_cluster_replaced_message(node_id, found[0][0])}")


def format_cluster_replaced_message(node_id: int, successor: str) -> str:
    """Return the message that explains that a node's cluster was replaced, and how the node can join the new one."""
    return (
        f"a majority of this node's cluster was declared lost, and {successor} was recovered as a new cluster. Move "
        f"the files of n{node_id} away (they may contain entries that the new cluster lacks), then join it: "
        f"{format_command('node --id', node_id, '--join', successor)}"
    )


def read_excluded_nodes(connection: sqlite3.Connection) -> list[ExcludedNode]:
    """Return the members of the old cluster that were excluded when this node was recovered."""
    rows = query_if_table_exists(connection, "left_behind", "SELECT cluster_id, node_id, address FROM left_behind")
    return [ExcludedNode(*row) for row in rows]


def copy_queue_for_new_cluster(
    queue_file: Path, names: SnapshotPaths, identity: Identity, at_ms: int
) -> tuple[LogPosition, str]:
    """Copy the surviving node's queue database for the new cluster. The queue must have applied the whole log.

    Return the new log's base and the copy's file name. A restart deletes the copy until the Raft file refers to it.
    """
    copy = names.outgoing_snapshot_path
    snapshot_file.create(queue_file, copy)
    with translate_storage_errors(copy), closing(open_sqlite_connection(copy)) as connection:
        connection.execute("PRAGMA synchronous = FULL")
        connection.execute("BEGIN")
        move_queue_to_new_cluster(
            connection,
            RestoreParameters(identity.cluster_id, identity.encode_initial_configuration(), at_ms),
            identity.node_id,
        )
        connection.execute("COMMIT")
        base = snapshot_file.read_last_applied_position(connection, copy)
    target = names.installed_snapshot_path(base.index)
    snapshot_file.rename_durably(copy, target)
    return base, target.name


def force_new_cluster(
    connection: sqlite3.Connection,
    identity: Identity,
    base: LogPosition,
    queue_file: str,
    current_addresses: dict[int, Address] | None = None,
) -> None:
    """Rewrite the Raft file for a new single-node cluster and record the old members. Call within a transaction."""
    execute = connection.execute
    _create_recovery_tables(connection)
    (old_cluster_id,) = execute("SELECT cluster_id FROM identity").fetchone()
    (members,) = execute("SELECT configuration FROM membership ORDER BY idx DESC LIMIT 1").fetchone()
    connection.executemany(
        "INSERT INTO left_behind VALUES (?, ?, ?)",
        [
            (old_cluster_id, id, host_port.format_address(*(current_addresses or {}).get(id, address)))
            for id, address in parse_addresses(members).items()
            if id != identity.node_id
        ],
    )
    for table in ("log", "terms", "membership", "joined"):
        execute(f"DELETE FROM {table}")
    execute("UPDATE identity SET cluster_id = ?, members = ?", (identity.cluster_id, identity.encode_members()))
    execute("UPDATE hard_state SET voted_for = NULL")
    # The index is not 0, so that the old member list in config.json is ignored for the new cluster.
    execute("INSERT INTO membership VALUES (?, ?, ?)", (base.index, base.term, identity.encode_initial_configuration()))
    execute("UPDATE snapshot SET idx = ?, term = ?, queue_file = ?", (base.index, base.term, queue_file))


def _create_recovery_tables(connection: sqlite3.Connection) -> None:
    for statement in RECOVERY_SCHEMA:
        connection.execute(statement)
