"""A cluster that lost its majority for good goes on as a new one: what the raft files of both keep of that.

The best survivor's begins the new cluster, and knows whom it left behind. Theirs say, once they were told, that they
are retired. Next: node/recovery.py, who decides it; node/fencing.py, who tells them.
"""

import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any, Final, NamedTuple

from glassraft.jobqueue.machine.restoring import Beginning, go_on
from glassraft.raft.configuration import parse_addresses
from glassraft.raft.messages import LogPosition
from glassraft.storage import snapshot_file
from glassraft.storage.identity import Identity, WrongFile, connect, translated_errors
from glassraft.storage.snapshot_file import SnapshotNames
from glassraft.util import host_port

TABLES: Final = (
    "CREATE TABLE IF NOT EXISTS retired (successor TEXT NOT NULL) STRICT",
    "CREATE TABLE IF NOT EXISTS left_behind (cluster_id TEXT NOT NULL, node_id INTEGER NOT NULL,"
    " address TEXT NOT NULL) STRICT",
)
"""Only files that need them have them."""


class LeftBehind(NamedTuple):
    """A node of the old cluster, which may come back and does not know yet that this is over."""

    cluster_id: str
    node_id: int
    address: str


def retire(connection: sqlite3.Connection, successor: str) -> None:
    """Within a transaction."""
    _make_tables(connection)
    connection.execute("INSERT INTO retired VALUES (?)", (successor,))


def refuse_retired(connection: sqlite3.Connection, path: Path, node_id: int) -> None:
    """Raises WrongFile where the node was told that its cluster goes on without it."""
    found = _rows(connection, "retired", "SELECT successor FROM retired")
    if found:
        raise WrongFile(f"{path} is retired: {what_to_do_when_retired(node_id, found[0][0])}")


def what_to_do_when_retired(node_id: int, successor: str) -> str:
    """Why a node does not go on, and how it comes back."""
    return (
        f"a majority of its cluster was given up for lost, and {successor} went on as a new cluster. Move the files of "
        f"n{node_id} away (they may hold what is missing there), then let it join: python node.py --id {node_id} "
        f"--join {successor}"
    )


def left_behind(connection: sqlite3.Connection) -> list[LeftBehind]:
    """Whom this node's cluster has left behind."""
    rows = _rows(connection, "left_behind", "SELECT cluster_id, node_id, address FROM left_behind")
    return [LeftBehind(*row) for row in rows]


def copy_queue(
    queue_file: Path, names: SnapshotNames, identity: Identity, at_ms: int
) -> tuple[LogPosition, str]:
    """Copy a survivor's queue, which has applied its whole log, for the new cluster.

    Returns where the log of that begins, and the copy's name. Until the raft file names it, a start removes it.
    """
    copy = names.made
    snapshot_file.make(queue_file, copy)
    with translated_errors(copy), closing(connect(copy)) as connection:
        connection.execute("PRAGMA synchronous = FULL")
        connection.execute("BEGIN")
        go_on(
            connection, Beginning(identity.cluster_id, identity.configuration_text(), at_ms), identity.node_id
        )
        connection.execute("COMMIT")
        base = snapshot_file.last_applied(connection, copy)
    target = names.installed(base.index)
    snapshot_file.put_in_place(copy, target)
    return base, target.name


def go_on_alone(
    connection: sqlite3.Connection, identity: Identity, base: LogPosition, queue_file: str
) -> None:
    """Within a transaction: the file is the new cluster's first node's, and remembers the others of the old one."""
    execute = connection.execute
    _make_tables(connection)
    (old,) = execute("SELECT cluster_id FROM identity").fetchone()
    (members,) = execute("SELECT configuration FROM membership ORDER BY idx DESC LIMIT 1").fetchone()
    connection.executemany(
        "INSERT INTO left_behind VALUES (?, ?, ?)",
        [
            (old, id, host_port.to_text(*address))
            for id, address in parse_addresses(members).items()
            if id != identity.node_id
        ],
    )
    for table in ("log", "terms", "membership"):
        execute(f"DELETE FROM {table}")
    execute("UPDATE identity SET cluster_id = ?, members = ?", (identity.cluster_id, identity.members_text()))
    execute("UPDATE hard_state SET voted_for = NULL")
    # Not of index 0: config.json lists the old members, and has no say in this cluster.
    execute("INSERT INTO membership VALUES (?, ?, ?)", (base.index, base.term, identity.configuration_text()))
    execute("UPDATE snapshot SET idx = ?, term = ?, queue_file = ?", (base.index, base.term, queue_file))


def _make_tables(connection: sqlite3.Connection) -> None:
    for statement in TABLES:
        connection.execute(statement)


def _rows(connection: sqlite3.Connection, table: str, query: str) -> list[Any]:
    is_there = connection.execute("SELECT 1 FROM sqlite_master WHERE name = ?", (table,)).fetchone()
    return connection.execute(query).fetchall() if is_there else []
