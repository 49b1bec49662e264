"""Creating and opening a node's two databases together: the Raft file and the job queue file.

A node without files can start only as a new node. If it rejoined as a voter after losing its vote and log, it could
violate Raft's safety guarantees.

A received snapshot keeps its own file name, which the Raft file records. If it were renamed over the queue's file,
SQLite would replay the old `-wal` file into it. Leftover files are deleted at the next start.
"""

from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal, NamedTuple

from glassraft.raft.log import Log
from glassraft.raft.messages import EMPTY_LOG_POSITION, LogPosition
from glassraft.storage.checksum_file import checksum_file_path
from glassraft.storage.node_identity import (
    DamagedQueueFile,
    DamagedRaftFile,
    DiskFailed,
    Identity,
    MissingOrMismatchedFile,
)
from glassraft.storage.queue_store import QueueStore
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.snapshot_file import SnapshotPaths, remove_database, rename_durably
from glassraft.storage.transaction_count import count_file_path
from glassraft.util.fsync import make_directory_durably
from glassraft.util.suggested_commands import format_command


class LocalRepair(NamedTuple):
    """A repair made while opening a node's files (see repair.py): its kind, the damage, and where the old files are."""

    kind: Literal["replay", "snapshot", "compact"]
    cause: str
    kept_in: Path


@dataclass(frozen=True, slots=True)
class NodeFiles:
    """A node's open Raft store, queue store and log, verified to be consistent with each other."""

    raft: RaftStore
    queue: QueueStore
    log: Log
    repairs: tuple[LocalRepair, ...] = ()
    suspect_queue: Path | None = None
    """The queue file for which a placeholder stands in. It stays in place until a snapshot has replaced it."""

    @property
    def needs_snapshot(self) -> bool:
        """Whether the queue is an empty placeholder for a damaged one, which the compacted log cannot refill."""
        return self.queue.machine.applied_index == 0 < self.log.base.index

    def close(self) -> None:
        try:
            self.queue.prepare_for_maintenance()
            self.queue.close()
        finally:
            self.raft.close()


def list_queue_files(raft_file: Path) -> list[Path]:
    """Return the queue files next to a Raft file. A placeholder or a snapshot can add one to the one in use."""
    return sorted(raft_file.parent.glob(f"{SnapshotPaths(raft_file).file_name_prefix}.queue.*db"))


def check_node_is_new(raft_file: Path) -> None:
    """Raise `MissingOrMismatchedFile` if the node already has a database."""
    for path in (raft_file, *list_queue_files(raft_file)):
        if path.exists():
            raise MissingOrMismatchedFile(
                f"{path} already exists, and a new node must not overwrite it: start the node without --new"
            )


def create(
    raft_file: Path, queue_file: Path, identity: Identity, joined_after: LogPosition = EMPTY_LOG_POSITION
) -> None:
    """Create a new node's files. The Raft file comes first, because a queue file without it shows that it was lost.

    Raises `MissingOrMismatchedFile` if a database exists, and `DiskFailed` if the directory is not writable.
    """
    check_node_is_new(raft_file)
    try:
        make_directory_durably(raft_file.parent)
    except OSError as error:
        raise DiskFailed(f"{raft_file.parent}: {error.strerror}: choose another data directory") from error
    RaftStore.create(raft_file, identity, queue_file.name, joined_after=joined_after)
    QueueStore.create(queue_file, identity)


def backup_path(queue_file: Path) -> Path:
    """Return the path, next to the queue file, at which a node stores a backup until it is downloaded."""
    return queue_file.with_name(f"{queue_file.name.partition('.queue.')[0]}.backup.db")


def remove_stale_files(raft_file: Path, *queue_files: str) -> None:
    """Delete temporary snapshots and backups, and all queue files except `queue_files`.

    Call this only at startup, when none of them is open.
    """
    names = SnapshotPaths(raft_file)
    for pattern in ("snapshot.db", "backup.db", "incoming.*.db", "queue.db", "queue.*.db"):
        for path in list(raft_file.parent.glob(f"{names.file_name_prefix}.{pattern}*")):
            name = path.name[: path.name.rindex(".db")] + ".db"
            if name not in queue_files:
                remove_database(path.with_name(name))


def open_files(raft_file: Path, identity: Identity, thorough: bool = False, *, placeholder: bool = False) -> NodeFiles:
    """Open and verify a node's files, and check them against its `identity`. An empty cluster ID matches any.

    Large files are verified only in part, unless `thorough` is set. With `placeholder`, an empty queue is opened, and
    the node's own is left alone. Raises `MissingOrMismatchedFile`, `DamagedRaftFile`, `DamagedQueueFile` or
    `DiskFailed`, or `UnknownCommand` if the queue needs a newer version.
    """
    _check_raft_file_exists(raft_file, identity.node_id)
    with ExitStack() as on_failure:
        raft = on_failure.enter_context(closing(RaftStore(raft_file, identity, thorough)))
        if thorough or raft.is_small:
            for _ in raft.verify_entries():
                pass
        log = raft.load_log()
        queue_file, stored = raft_file.parent / raft.queue_file, queue_identity(raft, identity)
        suspect = queue_file if placeholder else None
        if placeholder:
            queue_file = SnapshotPaths(raft_file).placeholder_path
            QueueStore.create(queue_file, stored)
        elif not queue_file.exists():
            _create_missing_queue_file(raft, queue_file, stored)
        queue = on_failure.enter_context(closing(QueueStore(queue_file, stored, thorough=thorough)))
        queue.check_matches_log(log)
        files = NodeFiles(raft, queue, log, suspect_queue=suspect)
        if files.needs_snapshot and not placeholder:
            raise DamagedQueueFile.at(queue_file, f"it is empty, but the log starts after index {log.base.index}")
        remove_stale_files(raft_file, raft.queue_file, queue_file.name)
        on_failure.pop_all()
    return files


def _create_missing_queue_file(raft: RaftStore, queue_file: Path, identity: Identity) -> None:
    """Finish the creation or restore of a node that was killed during it, or raise `DamagedQueueFile`."""
    is_compacted, restored = raft.last_compacted_position.index > 0, restored_queue_path(queue_file)
    if is_compacted and raft.transaction_count == 1 and restored.exists():
        rename_durably(restored, queue_file)
    elif is_compacted or checksum_file_path(queue_file).exists():
        raise DamagedQueueFile(f"{queue_file} does not exist")
    else:
        QueueStore.create(queue_file, identity)  # Replaying the log rebuilds the queue.


def restored_queue_path(queue_file: Path) -> Path:
    """Return the path that the queue from a backup has until the node's Raft file exists."""
    return queue_file.with_name(f"{queue_file.name}.new")


def _check_raft_file_exists(raft_file: Path, id: int) -> None:
    if raft_file.exists():
        return
    if count_file_path(raft_file).exists() or list_queue_files(raft_file):
        raise DamagedRaftFile(f"{raft_file} does not exist, although the node's other files do")
    raise MissingOrMismatchedFile(
        f"{raft_file} does not exist. If n{id} has never run, start it with --new-once. Otherwise it has lost its "
        "vote and its log, and must not resume as the same member: remove it "
        f"({format_command('cluster remove', id)}), then join it as a new node "
        f"({format_command('node --id', id, '--join', 'HOST:PORT')})"
    )


def queue_identity(raft: RaftStore, configured: Identity) -> Identity:
    """Return the identity of the queue file that belongs to a Raft file."""
    stored = raft.identity
    return replace(configured, cluster_id=stored.cluster_id, members=stored.members or configured.members)
