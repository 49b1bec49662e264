"""A recorded workload: a simulated cluster that uses real files, and logs each node's guarantees.

    python -m glassraft.evaluation.power_loss.simulated_workload DIRECTORY SEED SECONDS

The Ready loop, storage and snapshots are the production code, and each node has its own directory. Links are cut,
nodes stop and start, and the membership changes.
"""

import os
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from random import Random
from threading import Thread
from typing import Final

from glassraft.evaluation.power_loss import durability_checks
from glassraft.jobqueue.machine.machine import Outcome
from glassraft.raft.log import Log
from glassraft.raft.messages import Entry, LogPosition
from glassraft.raft.ready import HardState, SnapshotInstallation
from glassraft.replica.inputs import Input
from glassraft.simulation import settings
from glassraft.simulation.faults import kinds, plan
from glassraft.simulation.world import sqlite_disks
from glassraft.simulation.world.clock import NodeClock
from glassraft.simulation.world.components import REAL
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.raft_disk import Effect
from glassraft.simulation.world.snapshots import OwnTime
from glassraft.simulation.world.world import World
from glassraft.storage.identity import Identity

KINDS: Final = (
    kinds.Crash.draw,
    kinds.CutTurn.draw,
    kinds.Isolate.draw,
    kinds.Split.draw,
    kinds.AddServer.draw,
    kinds.RemoveServer.draw,
    kinds.Transfer.draw,
)
"""The faults to inject, chosen to exercise the log with elections, truncations, snapshots and membership changes."""


class TellingDisk(sqlite_disks.FileDisk):
    """A Raft disk that logs its state as a guarantee after each durable write. The state is taken from memory."""

    def __init__(self, folder: Path, identity: Identity, effect: Effect) -> None:
        self.says = durability_checks.Teller(folder, identity)
        self.beside: list[Thread] = []
        """The background threads that are running alongside the Ready loop."""
        super().__init__(folder, identity, effect, lambda: False)
        self._say()

    def _say(self) -> None:
        contents = self.contents
        self.says.durable(
            durability_checks.described(
                contents.hard_state, contents.base, contents.queue_file, contents.entries
            )
        )

    def open(self) -> Log:
        """Open the log, and declare durable whatever an interrupted process had saved last."""
        log = super().open()
        self._say()
        return log

    def save(self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]) -> None:
        super().save(hard_state, truncate_from, entries)
        self._say()

    def install(
        self,
        hard_state: HardState | None,
        truncate_from: int | None,
        entries: Sequence[Entry],
        installation: SnapshotInstallation,
        queue_file: str,
        configuration: str,
    ) -> None:
        super().install(hard_state, truncate_from, entries, installation, queue_file, configuration)
        self._say()

    def compact(self, base: LogPosition) -> None:
        super().compact(base)
        self._say()

    def stop(self, random: Random, *, power: bool) -> None:
        """Close the file cleanly. The effects of a power loss are simulated later, during replay."""
        for thread in self.beside:
            thread.join()
        self._unsynced_over = None
        self.files.raft.close()


class TellingQueue(sqlite_disks.FileQueue):
    """A queue store that logs the state machine's digest as a guarantee after each applied entry."""

    def __init__(self, disk: TellingDisk, effect: Effect) -> None:
        super().__init__(disk, effect)
        self._says = disk.says

    def apply(self, entries: Sequence[Entry]) -> list[Outcome]:
        """Apply the entries and log the digest. A simulated node passes one entry at a time."""
        outcomes = super().apply(entries)
        self._says.applied(self.machine.applied_index, self.machine.digest)
        return outcomes

    def sync(self) -> None:
        """Sync the queue file. Entries that the Ready loop commits concurrently do not count as synced."""
        committed = self._committed_index
        self._disk.files.queue.sync()
        self.synced_index = max(self.synced_index, committed)

    def stop(self, random: Random, *, power: bool) -> None:
        """Close the database. A restart reapplies uncommitted changes from the log."""
        self.connection.close()


class BesideTurns(OwnTime):
    """A runner of background work on real threads, so that the work overlaps the Ready loop as in a real node."""

    def __init__(self, node: Node, disk: TellingDisk) -> None:
        super().__init__(node)
        self._beside = disk.beside

    def _begin(self) -> None:
        """Start the next task on a thread, which is joined when the simulation completes the task."""
        work = self._waiting[0]
        came: list[Input | None] = []
        thread = Thread(target=lambda: came.append(work()))

        def end() -> Input | None:
            thread.join()
            self._beside.remove(thread)
            return came[0]

        self._waiting[0] = end
        self._beside.append(thread)
        thread.start()
        super()._begin()


class Snapshots(sqlite_disks.FileSnapshots):
    """The snapshot manager for one incarnation of a node, with its slow work on background threads."""

    def __init__(self, node: Node, disk: TellingDisk, queue: TellingQueue) -> None:
        super().__init__(node, disk, queue)
        self._later = BesideTurns(node, disk).later


def make_node(folder: Path, world: World, id: int, clock: NodeClock, random: Random) -> Node:
    """Create a simulated node that logs its guarantees."""

    def effect(name: str) -> None:
        node.effect(name)

    disk = TellingDisk(folder / f"n{id}", durability_checks.identity_of(id, len(world.members)), effect)
    queue = TellingQueue(disk, effect)
    node = Node(world, id, clock, random, disk, queue, lambda node: Snapshots(node, disk, queue))
    return node


def play(folder: Path, seed: str, seconds: float) -> None:
    """Simulate a fault phase of `seconds` simulated seconds, followed by a recovery phase."""
    random = Random(seed)
    drawn = replace(settings.draw(random, 3), client_widths=(4, 4), client_gap_s=0.05, client_loss=0.0)
    world = World(seed, drawn, REAL, lambda *node: make_node(folder, *node))
    (storm,) = plan.draw(random, (seconds,), KINDS, only=True)
    world.play(storm.faults)
    world.run(storm.lasts_s)
    world.heal()
    world.run(1.0)


if __name__ == "__main__":
    durability_checks.short_logs()
    play(Path(sys.argv[1]), sys.argv[2], float(sys.argv[3]))
    os._exit(0)  # Exit without a clean shutdown, as if the nodes were killed.
