"""The repairs that a node makes locally when it opens damaged files, and the copies that it keeps.

The Raft file holds the node's promises: its vote and the entries that it has acknowledged. The queue file can be
derived from the log or from a snapshot. A damaged queue file is therefore replaced, and the node keeps voting. A
damaged log entry that the queue has already applied is compacted away. After any other damage to the Raft file, the
node must leave the cluster and join it again, which glassraft/node/ arranges.

A suspect file may be the best copy that is left. It stays in place, and is checked again at each start, until its
replacement is verified or the node's removal is committed. salvage.py uses it if no node is above suspicion.

A damaged Raft file is not patched. Protocol-aware recovery (Alagappan et al., FAST 2018) fetches single damaged entries
from other nodes. That needs each entry's identity to be stored apart from the entry, which SQLite does not offer.
Removal and rejoining need no new safety argument. The cost is a full copy, and a wait if the other voters are not a
majority.
"""

import shutil
import time
from collections.abc import Callable, Iterable
from contextlib import closing, suppress
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.errors import StorageError
from glassraft.raft.configuration import Address, parse_addresses, parse_configuration
from glassraft.raft.messages import LogPosition
from glassraft.storage import DAMAGED_DIRECTORY, node_files
from glassraft.storage.address_overrides import load_address_overrides
from glassraft.storage.node_files import LocalRepair, NodeFiles
from glassraft.storage.node_files_copy import read_row
from glassraft.storage.node_identity import (
    DamagedFile,
    DamagedQueueFile,
    DamagedRaftFile,
    DiskFailed,
    Identity,
    MissingOrMismatchedFile,
    fetch_required_row,
    open_read_only,
    translate_storage_errors,
)
from glassraft.storage.queue_store import QueueStore
from glassraft.storage.raft_checksums import DamagedLogEntry, read_verified_seal
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.snapshot_file import SnapshotPaths
from glassraft.storage.transaction_count import read_transaction_count
from glassraft.util.fsync import make_directory_durably, sync_directory
from glassraft.util.private_files import create_if_missing
from glassraft.util.suggested_commands import format_command

MAX_REPAIRS_PER_DAY: Final = 3
DAY_S: Final = 24 * 3600
_TIME_FORMAT: Final = "%Y%m%dT%H%M%S.%fZ"


class RepairRefused(StorageError):
    """The node's files are damaged, and it must stop: no other node has a copy, or its disk keeps failing."""


class NoOtherCopy(RepairRefused):
    """According to its files, the damaged node is the only voter. The error's cause is the damage."""

    def __init__(self, damage: DamagedFile, node_id: int) -> None:
        super().__init__(
            f"{damage}, and no other node has a copy: put back any file that was moved, or restore a backup in another "
            f"directory, or verify and use what is left with {format_command('node --id', node_id, '--accept-damage')}"
        )


class SalvagedCluster(NamedTuple):
    """The cluster ID and members in the readable files of a damaged node. The members may be out of date."""

    cluster_id: str
    addresses: dict[int, Address]
    voters: tuple[int, ...]


def open_and_repair(raft_file: Path, identity: Identity, thorough: bool = False) -> NodeFiles:
    """Open a node's files like `node_files.open_files`, and make any repair that needs no membership change.

    Raises:
        DamagedRaftFile: The node must leave the cluster and join it again. Its files are still in place.
        RepairRefused: The node must stop.
    """
    try:
        return _open_with_local_repair(raft_file, identity, thorough)
    except DamagedRaftFile as damage:
        cluster = salvage_cluster(raft_file)
        if cluster is not None and cluster.voters == (identity.node_id,):
            raise NoOtherCopy(damage, identity.node_id) from damage
        raise


def count_needed_transactions(raft_file: Path) -> int:
    """Return the number of transactions that a suspect Raft file must have before it can be trusted again."""
    with translate_storage_errors(raft_file):
        counted = read_transaction_count(raft_file)
    (sealed,) = read_row(raft_file, "SELECT transactions FROM seal", int)
    return max(counted.transactions if counted else 0, sealed or 0)


def is_raft_file_back(raft_file: Path, identity: Identity, needed_transactions: int | None) -> bool:
    """Return True if a suspect Raft file and its queue now pass every check, for example after a finished move."""
    if needed_transactions is None:
        return False
    try:
        files = node_files.open_files(raft_file, identity, thorough=True)
    except DamagedFile, MissingOrMismatchedFile:
        return False
    with closing(files):
        return files.raft.transaction_count >= needed_transactions


def _open_with_local_repair(raft_file: Path, identity: Identity, thorough: bool) -> NodeFiles:
    try:
        files = node_files.open_files(raft_file, identity, thorough)
    except DamagedQueueFile as damage:
        repair = _replace_queue_file(raft_file, identity, damage)
    except DamagedLogEntry as damage:
        repair = _compact_past_entry(raft_file, identity, damage)
    else:
        with suppress(DiskFailed):  # The node's own files are usable, and the next start tries again.
            if _unfinished_directory(raft_file).exists():  # The last repair was interrupted just before its end.
                _finish_copy(raft_file)
        return files
    files = node_files.open_files(raft_file, identity, thorough=True, placeholder=repair.kind == "snapshot")
    return replace(files, repairs=(repair,))


def _replace_queue_file(raft_file: Path, identity: Identity, damage: DamagedQueueFile) -> LocalRepair:
    """Replace the queue file with an empty one if the log can refill it. Otherwise leave it until a snapshot comes."""
    with closing(RaftStore(raft_file, identity)) as raft:
        queue_file = raft_file.parent / raft.queue_file
        is_compacted = raft.last_compacted_position.index > 0
        if is_compacted and raft.load_configurations()[-1][1].voters == (identity.node_id,):
            raise NoOtherCopy(damage, identity.node_id) from damage
        check_repair_allowed(raft_file, str(damage))
        if is_compacted:
            return LocalRepair("snapshot", str(damage), queue_file)
        for _ in raft.verify_entries():
            pass
        _keep(raft_file, raft_file.parent.glob(f"{queue_file.name}*"))
        QueueStore.create(queue_file, node_files.queue_identity(raft, identity))
    return LocalRepair("replay", str(damage), _finish_copy(raft_file))


def _compact_past_entry(raft_file: Path, identity: Identity, damage: DamagedLogEntry) -> LocalRepair:
    """Discard the log up to the last applied entry if that removes the damage (§7). Otherwise raise `damage`."""
    with closing(RaftStore(raft_file, identity)) as raft:
        applied = _read_synced_position(raft_file.parent / raft.queue_file, node_files.queue_identity(raft, identity))
        if applied is None or applied.index <= raft.last_compacted_position.index or not raft.has_position(applied):
            raise damage
        for _ in raft.verify_entries(applied.index + 1):
            pass
    check_repair_allowed(raft_file, str(damage))
    _keep(raft_file, raft_file.parent.glob(f"{raft_file.name}*"), _copy_whole_file)
    with closing(RaftStore(raft_file, identity)) as raft:
        raft.compact(applied)
    return LocalRepair("compact", str(damage), _finish_copy(raft_file))


def _read_synced_position(queue_file: Path, identity: Identity) -> LogPosition | None:
    """Verify and sync a queue file, and return its last applied entry. Return None if it is damaged or missing."""
    if queue_file.exists():
        with suppress(DamagedQueueFile), closing(QueueStore(queue_file, identity, thorough=True)) as queue:
            queue.flush_to_disk()
            return LogPosition(queue.machine.applied_term, queue.machine.applied_index)
    return None


# The copies of damaged files


def list_damaged_copies(raft_file: Path) -> list[Path]:
    """Return the directories that hold a node's damaged files, oldest first. There is one per repair."""
    return sorted((raft_file.parent / DAMAGED_DIRECTORY).glob(f"{SnapshotPaths(raft_file).file_name_prefix}-*"))


def check_repair_allowed(raft_file: Path, cause: str = "") -> None:
    """Raise `RepairRefused` if the node has had `MAX_REPAIRS_PER_DAY` repairs, so its disk must be failing."""
    recent = [path for path in list_damaged_copies(raft_file) if abs(time.time() - _time_of_copy(path)) < DAY_S]
    if len(recent) >= MAX_REPAIRS_PER_DAY:
        raise RepairRefused(
            f"{cause or f'the files in {raft_file.parent} are damaged'}, after {len(recent)} repairs within a day: "
            f"the disk keeps failing, so replace it. To allow another repair, move {recent[0].parent} away"
        )


def _time_of_copy(directory: Path) -> float:
    try:
        return datetime.strptime(directory.name.rpartition("-")[2], _TIME_FORMAT).replace(tzinfo=UTC).timestamp()
    except ValueError:  # An operator has renamed it.
        return 0.0


def set_aside_queue_file(raft_file: Path, suspect: Path) -> Path:
    """Move a queue file that a snapshot has replaced into a new directory under `damaged`, and return that."""
    _keep(raft_file, raft_file.parent.glob(f"{suspect.name}*"))
    return _finish_copy(raft_file)


def set_aside_files(raft_file: Path, spared: str = "") -> Path:
    """Move a node's databases, except `spared`, into a new directory under `damaged`, and return it. None may be open.

    If a kill interrupts this, calling it again moves the remaining files into the same directory.
    """
    prefix = SnapshotPaths(raft_file).file_name_prefix
    files = [*raft_file.parent.glob(f"{prefix}.queue.*"), *raft_file.parent.glob(f"{raft_file.name}*")]
    files = [path for path in files if path.name != spared]
    copies = list_damaged_copies(raft_file)
    if copies and not files and not _unfinished_directory(raft_file).exists():
        return copies[-1]
    _keep(raft_file, files)
    return _finish_copy(raft_file)


def _unfinished_directory(raft_file: Path) -> Path:
    return raft_file.parent / DAMAGED_DIRECTORY / f"{SnapshotPaths(raft_file).file_name_prefix}.unfinished"


def _keep(
    raft_file: Path,
    files: Iterable[Path],
    transfer: Callable[[Path, Path], object] = lambda path, target: path.replace(target),
) -> None:
    """Move or copy files into the directory of the repair in progress."""
    unfinished = _unfinished_directory(raft_file)
    with translate_storage_errors(raft_file):
        make_directory_durably(unfinished)
        # Databases go first. Until its side files follow, a missing database is recognised as lost.
        for path in sorted(files, key=lambda path: path.suffix != ".db"):
            transfer(path, unfinished / path.name)
        sync_directory(unfinished)
        sync_directory(raft_file.parent)


def _copy_whole_file(path: Path, target: Path) -> None:
    try:
        create_if_missing(target)
        shutil.copyfile(path, target)
    except OSError:
        target.unlink(missing_ok=True)  # A partial copy would occupy the last free space.
        raise


def _finish_copy(raft_file: Path) -> Path:
    """Give the directory of kept files its final name, and return that.

    This is the last step of a repair, so attempts that a kill or a full disk interrupts count as one repair.
    """
    unfinished = _unfinished_directory(raft_file)
    target = unfinished.with_name(f"{unfinished.stem}-{datetime.now(UTC):{_TIME_FORMAT}}")
    with translate_storage_errors(raft_file):
        unfinished.rename(target)
        sync_directory(target.parent)
    return target


# The cluster of a damaged node


def salvage_cluster(raft_file: Path) -> SalvagedCluster | None:
    """Return the cluster ID and members from the readable database that reaches furthest into the log.

    That is the Raft file, unless it has lost writes.
    """
    found: list[tuple[int, SalvagedCluster]] = []
    for path in (raft_file, *node_files.list_queue_files(raft_file)):
        with suppress(StorageError, ValueError, TypeError):
            cluster_id, members, index = _read_cluster(path, is_raft_file=path == raft_file)
            addresses = parse_addresses(members)
            with suppress(StorageError):  # The file of changed addresses may be damaged too.
                addresses = load_address_overrides(raft_file, cluster_id).parse_addresses(members)
            found.append((int(index), SalvagedCluster(cluster_id, addresses, parse_configuration(members).voters)))
    return max(found, key=lambda each: each[0])[1] if found else None


def _read_cluster(path: Path, *, is_raft_file: bool) -> tuple[str, str, int]:
    query = "SELECT cluster_id, configuration, applied_index FROM applied"
    with translate_storage_errors(path), closing(open_read_only(path)) as connection:
        if is_raft_file:
            read_verified_seal(connection, path)
            query = "SELECT cluster_id, configuration, last_idx FROM identity, seal, membership ORDER BY idx DESC"
        cluster_id, configuration, index = fetch_required_row(connection, path, f"{query} LIMIT 1")
    return cluster_id, configuration, index
