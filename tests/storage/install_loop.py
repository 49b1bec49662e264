"""A process that installs snapshots in an endless loop, so that test_kill.py can kill it.

    python -m tests.storage.install_loop DIRECTORY SEED [STEP]

If STEP is given, the process kills itself right after that step of its second installation. It prints "begins
INDEX" before each installation and "has INDEX" after it. A second connection keeps the queue file open, as a user's
sqlite3 shell would. The snapshots come from a second node in the same directory, which has only a queue file.
"""

import os
import signal
import sqlite3
import sys
from pathlib import Path
from random import Random

from glassraft.raft.configuration import Configuration
from glassraft.raft.messages import SnapshotMeta
from glassraft.raft.ready import HardState, SnapshotChunk, SnapshotInstallation
from glassraft.replica.snapshots import SnapshotManager
from glassraft.storage import node_files, snapshot_file
from glassraft.storage.queue_store import QueueStore
from glassraft.storage.snapshot_file import SnapshotPaths
from tests.storage.samples import IDENTITY, identity_with, submit_entries

STEPS = ("written", "checked", "placed", "committing", "installed", "opened", "removed")


class StepKiller:
    """Sends SIGKILL to this process at a given step of the second installation."""

    def __init__(self, step: str) -> None:
        self._step = step
        self._remaining = 2

    def reached(self, step: str) -> None:
        if step == self._step:
            self._remaining -= 1
            if not self._remaining:
                os.kill(os.getpid(), signal.SIGKILL)


def main(directory: Path, seed: str, step: str) -> None:
    """Install snapshots until the process is killed."""
    killer = StepKiller(step)
    random = Random(seed)
    source = QueueStore(directory / "node-2.queue.db", identity_with(node_id=2))
    files = node_files.open_files(directory / "node-1.raft.db", IDENTITY)
    raft_file = directory / "node-1.raft.db"
    paths = SnapshotPaths(raft_file)
    manager = SnapshotManager(paths, files.raft.identity, files.queue, lambda work: None)
    files.raft.save_hard_state_and_log(files.raft.hard_state, None, [])  # The first write also commits the open mark.
    files.raft.connection.set_trace_callback(
        lambda statement: killer.reached("committing") if statement == "COMMIT" else None
    )
    term = files.raft.hard_state.term
    print("ready", flush=True)
    while True:
        applied = source.machine.applied_index
        source.apply_entries(submit_entries(applied + 1, applied + random.randrange(1, 30)))
        source.commit_transaction()
        copy = directory / "copy.db"
        created = snapshot_file.create(source.database_path, copy)
        snapshot = SnapshotMeta(created.last, "s", created.size, created.sha256, Configuration((1, 2, 3)), 0)
        other_connection = sqlite3.connect(files.queue.database_path)
        other_connection.execute("SELECT count(*) FROM jobs").fetchone()
        print("begins", created.last.index, flush=True)
        for offset in range(0, created.size, 40_000):
            manager.write_chunk(SnapshotChunk(snapshot, offset, snapshot_file.read_chunk(copy, offset, 40_000)))
        killer.reached("written")
        incoming = manager._get_incoming_snapshot(snapshot)
        incoming.configuration = snapshot_file.verify(incoming.path, snapshot, files.raft.identity)
        killer.reached("checked")
        file, configuration = manager.install_file(snapshot)
        killer.reached("placed")
        term += 1
        files.raft.install_snapshot(
            HardState(term, 1), None, [], SnapshotInstallation(snapshot, False), file, configuration
        )
        print("has", created.last.index, flush=True)
        killer.reached("installed")
        files.queue.switch_to_snapshot_file(file)
        killer.reached("opened")
        files.queue.remove_pre_snapshot_databases()
        killer.reached("removed")
        other_connection.close()


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2], sys.argv[3] if len(sys.argv) > 3 else "")
