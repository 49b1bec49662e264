"""A recorded workload: a node's file operations during startup, shutdown, forced recovery and restore.

    python -m glassraft.evaluation.power_loss.lifecycle_workload DIRECTORY SERVERS BACKUP

Each subdirectory of DIRECTORY belongs to one node, and its name selects a function in `LIFECYCLE_CASES`. For
example, `starts.n3.17` is case 17, in which n3 starts from the files that survived a power loss.
"""

import sys
from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Final

from glassraft.evaluation.power_loss import durability_checks
from glassraft.raft.messages import Entry, LogPosition
from glassraft.raft.ready import HardState
from glassraft.storage import node_files, recovery
from glassraft.storage.identity import Identity
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.restoring import Copied
from glassraft.storage.snapshot_file import SnapshotNames

AT_MS: Final = 1_800_000_000_000
"""The fixed cluster time, in milliseconds, at which recovered and restored clusters start."""


def start(
    place: durability_checks.Place, identity: Identity, says: durability_checks.Teller, backup: Path
) -> None:
    """Open the node's files, append an entry in a new term, apply and compact the log, and close the files."""
    with closing(node_files.open_files(place.raft_file, identity)) as files:
        says.durable(durability_checks.found_in(files))
        term, last = files.raft.hard_state.term + 1, files.log.last_index + 1
        files.raft.save(HardState(term, identity.node_id), None, [Entry(last, term, "noop", "")])
        says.durable(durability_checks.found_in(files))
        _apply_all(files, last)
        says.applied(last, files.queue.machine.digest)
        files.queue.sync()
        files.raft.compact(LogPosition(term, last))
        says.durable(durability_checks.found_in(files))


def start_again(
    place: durability_checks.Place, identity: Identity, says: durability_checks.Teller, backup: Path
) -> None:
    """Run `start_and_compact` after a kill, skipping preallocation of the write-ahead log so that opening writes
    nothing.
    """
    durability_checks.short_logs(1)
    try:
        start(place, identity, says, backup)
    finally:
        durability_checks.short_logs(durability_checks.LENGTHENED_PAGES)


def go_on_alone(
    place: durability_checks.Place, identity: Identity, says: durability_checks.Teller, backup: Path
) -> None:
    """Turn a surviving node into a new single-node cluster, as node/recovery.py does after it has queried the peers."""
    with closing(node_files.open_files(place.raft_file, identity)) as files:
        says.durable(durability_checks.found_in(files))
        _apply_all(files, files.log.last_index)
        new = durability_checks.identity_of(identity.node_id, 1, "successor")
        base, queue_file = recovery.copy_queue(files.queue.path, SnapshotNames(place.raft_file), new, AT_MS)
        files.raft.go_on_alone(new, base, queue_file)
    _say_what_is_there(place, identity, says)


def restore(
    place: durability_checks.Place, identity: Identity, says: durability_checks.Teller, backup: Path
) -> None:
    """Initialise a new node from a backup, as node/bootstrap_server.py does."""
    Copied(backup, *place).finish(identity, AT_MS)
    _say_what_is_there(place, identity, says)


def _apply_all(files: NodeFiles, last: int) -> None:
    files.queue.apply(files.raft.read(files.queue.machine.applied_index + 1, last))
    files.queue.commit()


def _say_what_is_there(
    place: durability_checks.Place, identity: Identity, says: durability_checks.Teller
) -> None:
    with closing(node_files.open_files(place.raft_file, replace(identity, cluster_id=""))) as files:
        says.durable(durability_checks.found_in(files))


NEW: Final = "is restored.n1.0"
"""Name of the directory for the restored node. It is the only directory that does not exist beforehand."""

LIVES: Final[
    Mapping[str, Callable[[durability_checks.Place, Identity, durability_checks.Teller, Path], None]]
] = {
    "starts": start,
    "starts again": start_again,
    "goes on alone": go_on_alone,
    "is restored": restore,
}


def main(root: Path, servers: int, backup: Path) -> None:
    """Run the case of each node directory under `root`, one after another."""
    for folder in [*sorted(root.iterdir()), root / NEW]:
        life, node, _ = folder.name.split(".")
        identity = durability_checks.identity_of(int(node.removeprefix("n")), servers)
        place = durability_checks.place_of(folder, identity)
        LIVES[life](place, identity, durability_checks.Teller(folder, identity), backup)


if __name__ == "__main__":
    durability_checks.short_logs(durability_checks.LENGTHENED_PAGES)
    main(Path(sys.argv[1]), int(sys.argv[2]), Path(sys.argv[3]))
