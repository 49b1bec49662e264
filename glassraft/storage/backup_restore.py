"""Creating a new node's files from a backup: the queue is copied first, and the Raft file once the cluster forms.

node/bootstrap.py runs both steps, and jobqueue/machine/backup_restore.py adapts the queue's contents.

A restored cluster's log starts at the current time in seconds * 2^20, and IDs keep the old cluster's offset. No ID or
token is ever reused, whatever the old cluster did after the backup and however often it is restored. The cost is
indexes of sixteen digits, which permanently reflect a first clock that was years ahead.
"""

from contextlib import closing
from pathlib import Path

from glassraft.jobqueue import backup_file
from glassraft.jobqueue.machine.backup_restore import RestoreParameters, prepare_queue_from_backup
from glassraft.storage.expected_tables import TablesDiffer, describe_missing_in_queue, describe_missing_indexes
from glassraft.storage.node_files import restored_queue_path
from glassraft.storage.node_identity import (
    Identity,
    check_database_header,
    open_sqlite_connection,
    translate_storage_errors,
)
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.snapshot_file import (
    check_free_space,
    read_last_applied_position,
    remove_database,
    rename_durably,
)
from glassraft.util.fsync import make_directory_durably, sync_directory, sync_file


class PendingBackupRestore:
    """A queue database that was copied from a backup and verified, for a new node to use once its cluster forms."""

    def __init__(self, path: Path, raft_file: Path, queue_file: Path) -> None:
        """Copy and verify the backup at `path`. Raises `BadBackup` or `DiskFailed`, and then leaves no copy behind."""
        self._raft_file, self._queue_file = raft_file, queue_file
        self._copy = copy = restored_queue_path(queue_file)
        backup = backup_file.read(path)
        self.sha256 = backup.sha256
        with translate_storage_errors(copy):
            make_directory_durably(copy.parent)
            remove_database(copy)
            check_free_space(backup.size, copy)
        try:
            backup.copy_to(copy)
            with translate_storage_errors(copy), closing(open_sqlite_connection(copy)) as connection:
                check_database_header(connection, path)
                backup_file.verify_contents(connection, path)
                if missing := describe_missing_in_queue(connection) or describe_missing_indexes(connection):
                    raise TablesDiffer(path, missing, "start a new cluster without this backup")
                self.cluster_id = backup_file.read_backup_metadata(connection, path).cluster_id
        except BaseException:
            remove_database(copy)
            raise

    def finish(self, identity: Identity, at_ms: int) -> None:
        """Make the copied backup the queue of a cluster restored at `at_ms`, and create the node's Raft file."""
        copy = self._copy
        beginning = RestoreParameters(identity.cluster_id, identity.encode_initial_configuration(), at_ms)
        with translate_storage_errors(copy):
            with closing(open_sqlite_connection(copy)) as connection:
                connection.execute("BEGIN")
                prepare_queue_from_backup(connection, beginning, identity.node_id)
                connection.execute("COMMIT")
                base = read_last_applied_position(connection, copy)
            sync_file(copy)
            remove_database(self._queue_file)
            sync_directory(copy.parent)
        RaftStore.create(self._raft_file, identity, self._queue_file.name, base)
        rename_durably(copy, self._queue_file)
