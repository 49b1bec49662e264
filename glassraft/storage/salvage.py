"""Resuming service from a suspect node's files, if no other node has a better copy.

node/accept_damage.py decides whether that is so. Every step here keeps the old files, and can be repeated after a kill.
"""

from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from glassraft.jobqueue.payload_checksums import verify_checksums
from glassraft.raft.log import Log
from glassraft.raft.messages import EMPTY_LOG_POSITION, LogPosition
from glassraft.storage.checksum_file import checksum_file_path, delete_checksum_file
from glassraft.storage.forced_recovery import copy_queue_for_new_cluster
from glassraft.storage.node_files import list_queue_files
from glassraft.storage.node_files_copy import NodeFilesCopy, read_row
from glassraft.storage.node_identity import DamagedFile, Identity, open_read_only, translate_storage_errors
from glassraft.storage.offline_export import OfflineExport
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.repair import set_aside_files
from glassraft.storage.snapshot_file import SnapshotPaths, remove_database, rename_durably

_APPLIED_SQL = "SELECT applied_term, applied_index FROM applied"
_LAST_ENTRY_SQL = "SELECT term, idx FROM log ORDER BY idx DESC LIMIT 1"


def read_copy_position(raft_file: Path, log: Log | None = None) -> LogPosition:
    """Return the last log entry that a node's files seem to reach without a gap. This verifies nothing.

    Pass the node's `log` if it has the Raft file open.
    """
    queues = [_read_position(path, _APPLIED_SQL) for path in list_queue_files(raft_file)]
    applied = max(queues, default=EMPTY_LOG_POSITION)
    base = log.base if log else _read_position(raft_file, "SELECT term, idx FROM snapshot")
    last = log.last if log else _read_position(raft_file, _LAST_ENTRY_SQL)
    return max(applied, last) if base.index <= applied.index else applied


def _read_position(path: Path, query: str) -> LogPosition:
    term, index = read_row(path, query, int, int)
    return LogPosition(term or 0, index or 0)


def verify_copy(copy: NodeFilesCopy, report: Callable[[str], None]) -> tuple[Path, LogPosition]:
    """Apply the intact part of the log to the copy's queue, and verify the result as far as possible.

    Return that queue file and its last entry. `report` receives what may be missing or wrong. Raises `DamagedFile`
    if the file's structure or a job's payload is damaged, because every other node would inherit that.
    """
    queue_file = OfflineExport(copy.raft_file.parent, copy.id, report).bring_queue_up_to_date(copy)
    position = _read_position(queue_file, _APPLIED_SQL)
    if not position.index:
        raise DamagedFile.at(queue_file, "it is missing, empty or unreadable")
    with translate_storage_errors(queue_file), closing(open_read_only(queue_file)) as connection:
        (result,) = connection.execute("PRAGMA integrity_check(1)").fetchone()
        if result != "ok":
            raise DamagedFile.at(queue_file, " ".join(result.split()))
        verify_checksums(connection)
    return queue_file, position


def accept_queue_file(queue_file: Path) -> None:
    """Let a node use its suspect queue file as it is. The next start computes new checksums."""
    with translate_storage_errors(queue_file):
        delete_checksum_file(checksum_file_path(queue_file))


def rebuild_as_new_cluster(raft_file: Path, verified: Path, old: Identity, new: Identity, at_ms: int) -> Path:
    """Replace a node's files with those of the one-node cluster `new`, and return the directory of the old files.

    `verified` is the queue file from `verify_copy`. `old` lists the members that the new cluster must retire.
    """
    names = SnapshotPaths(raft_file)
    base, queue_file = copy_queue_for_new_cluster(verified, names, new, at_ms)
    unfinished = names.outgoing_snapshot_path
    RaftStore.create(unfinished, old, queue_file, base)
    with closing(RaftStore(unfinished, old)) as raft:
        raft.force_new_cluster(new, base, queue_file)
    kept_in = set_aside_files(raft_file, spared=queue_file)
    rename_durably(unfinished, raft_file)
    remove_database(unfinished)
    return kept_in
