"""The interface through which the simulator damages a node's files and runs the checks and repairs of its storage.

in_memory_files.py models those checks. sqlite_files.py damages real bytes and runs the production code.
"""

from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING, Final, Literal, Protocol, get_args

if TYPE_CHECKING:
    from glassraft.simulation.world.raft_disk import RaftDiskContents

DamageTarget = Literal["raft", "queue"]
"""One of a node's two databases: the Raft file with term, vote and log, or the queue file."""

DamageKind = Literal["bit_flip", "zeroed_page", "truncation", "lost_file", "rollback"]
"""A way to damage one file. A truncation loses its latest synced writes, and a rollback restores the kept copy."""

OperatorMistake = Literal["lost_side_files", "lost_wal", "moved_file", "foreign_write", "vacuum"]
"""Damage that a person or a script causes. `lost_side_files` leaves only `*.db` of both databases."""

DAMAGE_TARGETS: Final[tuple[DamageTarget, ...]] = get_args(DamageTarget)
DAMAGE_KINDS: Final[tuple[DamageKind, ...]] = get_args(DamageKind)

FileFault = DamageKind | OperatorMistake


class DamageableFiles(Protocol):
    """The Raft file and the queue file of one simulated node, with their checksums."""

    copied_contents: "RaftDiskContents | None"
    """The contents of the Raft file when `keep_copy` was last called, if ever."""

    @property
    def may_be_damaged(self) -> bool:
        """Whether injected damage may remain in the files. Only the simulator knows this, not the node."""

    @property
    def needs_snapshot(self) -> bool:
        """Whether the queue file is an empty placeholder that only a snapshot can fill."""

    def damage(self, target: DamageTarget, kind: FileFault, random: Random, index: int | None = None) -> str:
        """Damage one file and describe the damage. Return "" if there is nothing to damage in this way.

        `index` is the log entry that a bit flip or a zeroed page hits, or 0 for the term and vote. If it is None,
        the place is random.
        """

    def checkpoint_from_outside(self) -> None:
        """Let another program checkpoint each database that it can open. This is never damage."""

    def move_raft_file_back(self) -> None:
        """Undo the damage `moved_file`."""

    def keep_copy(self) -> None:
        """Copy all the files, for a later rollback."""

    def restore_copy(self) -> None:
        """Replace all the files of a stopped node with the kept copy, which no check of the node can detect."""

    def scrub(self) -> None:
        """Check all the stored data of a running node, and raise `DamagedFile` if any is damaged."""

    def close_after_error(self) -> None:
        """Close the files in order, as a node does that has found damage. This saves the contents of a deleted WAL."""

    def make_second_check(self) -> Callable[[], bool]:
        """Return the check that decides at each later start whether the Raft file, which is now suspect, is back."""

    def verify_and_repair(self, *, thorough: bool) -> list[tuple[str, str]]:
        """Check the files of a starting node, and return the kind and the cause of each local repair made.

        Raises:
            DamagedRaftFile: The node must leave the cluster and rejoin.
            RepairRefused: The node must stop.
        """

    def set_aside(self) -> None:
        """Give up the files of a node that is about to rejoin with empty ones."""
