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
from tests.storage.samples import IDENTITY, but, submissions

STEPS = ("written", "checked", "placed", "committing", "installed", "opened", "removed")


class Killer:
    """Sends SIGKILL to this process at a given step of the second installation."""

    def __init__(self, step: str) -> None:
        self._step = step
        self._left = 2

    def reached(self, step: str) -> None:
        if step == self._step:
            self._left -= 1
            if not self._left:
                os.kill(os.getpid(), signal.SIGKILL)


def main(folder: Path, seed: str, step: str) -> None:
    """Install snapshots until the process is killed."""
    killer = Killer(step)
    random = Random(seed)
    source = QueueStore(folder / "node-2.queue.db", but(node_id=2))
    files = node_files.open_files(folder / "node-1.raft.db", IDENTITY)
    raft_file = folder / "node-1.raft.db"
    names = SnapshotPaths(raft_file)
    keeper = SnapshotManager(names, files.raft.identity, files.queue, lambda work: None)
    files.raft.connection.set_trace_callback(
        lambda statement: killer.reached("committing") if statement == "COMMIT" else None
    )
    term = files.raft.hard_state.term
    print("ready", flush=True)
    while True:
        applied = source.machine.applied_index
        source.apply(submissions(applied + 1, applied + random.randrange(1, 30)))
        source.commit()
        copy = folder / "copy.db"
        made = snapshot_file.create(source.path, copy)
        snapshot = SnapshotMeta(made.last, "s", made.size, made.sha256, Configuration((1, 2, 3)), 0)
        watching = sqlite3.connect(files.queue.path)
        watching.execute("SELECT count(*) FROM jobs").fetchone()
        print("begins", made.last.index, flush=True)
        for offset in range(0, made.size, 40_000):
            keeper.write(SnapshotChunk(snapshot, offset, snapshot_file.read_chunk(copy, offset, 40_000)))
        killer.reached("written")
        incoming = keeper._require_incoming(snapshot)
        incoming.configuration = snapshot_file.verify(incoming.path, snapshot, files.raft.identity)
        killer.reached("checked")
        file, configuration = keeper.install_file(snapshot)
        killer.reached("placed")
        term += 1
        files.raft.install(HardState(term, 1), None, [], SnapshotInstallation(snapshot, False), file, configuration)
        print("has", made.last.index, flush=True)
        killer.reached("installed")
        files.queue.switch_to_file(file)
        killer.reached("opened")
        files.queue.remove_old_files()
        killer.reached("removed")
        watching.close()


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2], sys.argv[3] if len(sys.argv) > 3 else "")
