"""The second program that is recorded: what nodes do with their files before and after their turns.

    python -m glassraft.evaluation.power_loss.lifecycle_workload FOLDER SERVERS BACKUP

Each folder of FOLDER is a node's, and its name says what happens there: `starts.n3.17` is the 17th, in which n3 starts
from what a power failure left; others go on alone, or are restored from BACKUP. Next: real.py, the third.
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
"""When clusters begin anew."""


def start(
    place: durability_checks.Place, identity: Identity, says: durability_checks.Teller, backup: Path
) -> None:
    """A node opens what is there, leads a new term, catches up with its log, compacts it, and is stopped."""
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
    """A node that was killed does the same; its write-ahead log has its length, so that a start writes nothing."""
    durability_checks.short_logs(1)
    try:
        start(place, identity, says, backup)
    finally:
        durability_checks.short_logs(durability_checks.LENGTHENED_PAGES)


def go_on_alone(
    place: durability_checks.Place, identity: Identity, says: durability_checks.Teller, backup: Path
) -> None:
    """A survivor begins a new cluster, as node/recovery.py does once it has asked the others."""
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
    """A new node begins with a backup, as node/bootstrap_server.py lets it."""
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
"""The one folder that is not there before."""

LIVES: Final[
    Mapping[str, Callable[[durability_checks.Place, Identity, durability_checks.Teller, Path], None]]
] = {
    "starts": start,
    "starts again": start_again,
    "goes on alone": go_on_alone,
    "is restored": restore,
}


def main(root: Path, servers: int, backup: Path) -> None:
    """One after the other."""
    for folder in [*sorted(root.iterdir()), root / NEW]:
        life, node, _ = folder.name.split(".")
        identity = durability_checks.identity_of(int(node.removeprefix("n")), servers)
        place = durability_checks.place_of(folder, identity)
        LIVES[life](place, identity, durability_checks.Teller(folder, identity), backup)


if __name__ == "__main__":
    durability_checks.short_logs(durability_checks.LENGTHENED_PAGES)
    main(Path(sys.argv[1]), int(sys.argv[2]), Path(sys.argv[3]))
