"""Creating a new node's files from a backup: the queue is copied first, and the rest follows at bootstrap.

node/bootstrap_server.py runs both steps, and jobqueue/machine/restoring.py adapts the queue's contents.
"""

from contextlib import closing
from pathlib import Path

from glassraft.jobqueue import backup_file
from glassraft.jobqueue.machine.restoring import Beginning, begin_anew
from glassraft.storage.identity import Identity, check_header, check_soundness, connect, translated_errors
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.snapshot_file import last_applied, look_for_room, remove
from glassraft.util.fsync import make_folder, sync_file, sync_folder


class Copied:
    """A verified copy of a backup's queue in a new node's data directory, waiting for the cluster to bootstrap."""

    def __init__(self, path: Path, raft_file: Path, queue_file: Path) -> None:
        """Copy and verify the backup at `path`. Raises `BadBackup` or `DiskFailed`, and then leaves no copy behind."""
        self._raft_file, self._queue_file = raft_file, queue_file
        self._copy = copy = queue_file.with_name(f"{queue_file.name}.new")
        backup = backup_file.read(path)
        self.sha256 = backup.sha256
        with translated_errors(copy):
            make_folder(copy.parent)
            remove(copy)
            look_for_room(backup.size, copy)
        try:
            backup.copy_to(copy)
            with translated_errors(copy), closing(connect(copy)) as connection:
                check_header(connection, path)
                check_soundness(connection, path)
                self.cluster_id = backup_file.applied(connection, path).cluster_id
        except BaseException:
            remove(copy)
            raise

    def finish(self, identity: Identity, at_ms: int) -> None:
        """Install the copy as the queue of a cluster restored at `at_ms`. Creating the Raft file completes the node."""
        copy = self._copy
        beginning = Beginning(identity.cluster_id, identity.configuration_text(), at_ms)
        with translated_errors(copy):
            with closing(connect(copy)) as connection:
                connection.execute("BEGIN")
                begin_anew(connection, beginning, identity.node_id)
                connection.execute("COMMIT")
                base = last_applied(connection, copy)
            sync_file(copy)
            remove(self._queue_file)
            copy.replace(self._queue_file)
            sync_folder(copy.parent)
        RaftStore.create(self._raft_file, identity, self._queue_file.name, base)
