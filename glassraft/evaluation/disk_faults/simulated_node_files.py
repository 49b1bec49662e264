"""The storage of a simulated node in a trial: real files, and nothing but the production code to judge them.

The simulator's own disks keep a second copy of what they should contain. A trial cannot use those, because it changes
the files behind their back.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from random import Random
from typing import Any

from glassraft.errors import StorageError
from glassraft.evaluation.disk_faults.file_damage import NodeDirectory
from glassraft.raft.configuration import Configuration
from glassraft.raft.log import Log
from glassraft.storage import node_files, repair
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.node_identity import DamagedRaftFile, Identity


class SimulatedNodeFiles:
    """A node's two databases, as the simulator's `DamageableFiles`. `raft` and `queue` are the node's disks."""

    may_be_damaged = True
    """Like a real node, it checks its files after any error."""

    def __init__(self, raft_file: Path, identity: Identity) -> None:
        self.raft_file = raft_file
        self._identity = replace(identity, cluster_id="")  # `--accept-damage` can change it.
        self._opened: NodeFiles | None = None
        self.raft, self.queue = _RaftDisk(self), _QueueDisk(self)
        node_files.create(raft_file, raft_file.with_name(f"node-{identity.node_id}.queue.db"), identity)

    @property
    def opened(self) -> NodeFiles:
        assert self._opened is not None, f"{self.raft_file} is closed"
        return self._opened

    @property
    def needs_snapshot(self) -> bool:
        return self._opened is not None and self._opened.needs_snapshot

    def verify_and_repair(self, *, thorough: bool) -> list[tuple[str, str]]:
        try:
            self._opened = repair.open_and_repair(self.raft_file, self._identity, thorough)
        except DamagedRaftFile as damage:
            if repair.salvage_cluster(self.raft_file) is None:  # A real node would not know whom to ask.
                raise repair.RepairRefused(f"{damage}: remove the node, then add it again with --join") from damage
            raise
        return [(each.kind, each.cause) for each in self._opened.repairs]

    def scrub(self) -> None:
        for _ in chain(self.opened.raft.scrub(), self.opened.queue.scrub()):
            pass

    def close_after_error(self) -> None:
        self.close()

    def make_second_check(self) -> Callable[[], bool]:
        needed = repair.count_needed_transactions(self.raft_file)
        return partial(repair.is_raft_file_back, self.raft_file, self._identity, needed)

    def set_aside(self) -> None:
        repair.set_aside_files(self.raft_file)

    def close(self) -> None:
        opened, self._opened = self._opened, None
        if opened is not None:
            with suppress(StorageError):  # The next start finds out why.
                opened.close()

    def kill(self) -> None:
        NodeDirectory(self.raft_file).close_as_if_killed(self.close)


class _RaftDisk:
    """The open `RaftStore`, with the few additions that the simulator's `RaftStorage` needs."""

    def __init__(self, files: SimulatedNodeFiles) -> None:
        self._files = files

    def __getattr__(self, name: str) -> Any:
        return getattr(self._files.opened.raft, name)

    def open(self) -> Log:
        return self._files.opened.log

    def configuration_history(self, first: Configuration) -> Sequence[tuple[int, Configuration]]:
        return self._files.opened.raft.load_configurations()

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        self._files.close()


class _QueueDisk:
    """The open `QueueStore`, with the few additions that the simulator's `QueueStorage` needs."""

    def __init__(self, files: SimulatedNodeFiles) -> None:
        self._files = files

    def __getattr__(self, name: str) -> Any:
        return getattr(self._files.opened.queue, name)

    def open(self) -> None:
        """Do nothing, because both databases are opened together."""

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        """Do nothing, because both databases are closed together."""
