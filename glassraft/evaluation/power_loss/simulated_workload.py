"""The first program that is recorded: a simulated cluster on real files, which says what each node has promised.

    python -m glassraft.evaluation.power_loss.simulated_workload FOLDER SEED SECONDS

Turn, storage and snapshots are a real node's. Links are cut, nodes stop and start, and members change; each node has a
folder of its own. Next: promises.py, what is said.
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
"""Faults that give logs much to do: elections, truncations, snapshots, other members."""


class TellingDisk(sqlite_disks.FileDisk):
    """Says what is on it whenever that is durable. What it says comes from memory, not from the file."""

    def __init__(self, folder: Path, identity: Identity, effect: Effect) -> None:
        self.says = durability_checks.Teller(folder, identity)
        self.beside: list[Thread] = []
        """The work under way beside the turns."""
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
        """What a process that was cut had saved last is said now."""
        log = super().open()
        self._say()
        return log

    def save(self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]) -> None:
        """Said once it has returned, when messages may go out."""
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
        """This, too."""
        super().install(hard_state, truncate_from, entries, installation, queue_file, configuration)
        self._say()

    def compact(self, base: LogPosition) -> None:
        """And this."""
        super().compact(base)
        self._say()

    def stop(self, random: Random, *, power: bool) -> None:
        """The process ends as one that is asked to: what a power failure leaves is tried in the replay."""
        for thread in self.beside:
            thread.join()
        self._unsynced_over = None
        self.files.raft.close()


class TellingQueue(sqlite_disks.FileQueue):
    """Says what came of each entry."""

    def __init__(self, disk: TellingDisk, effect: Effect) -> None:
        super().__init__(disk, effect)
        self._says = disk.says

    def apply(self, entries: Sequence[Entry]) -> list[Outcome]:
        """One by one: so a simulated node does."""
        outcomes = super().apply(entries)
        self._says.applied(self.machine.applied_index, self.machine.digest)
        return outcomes

    def sync(self) -> None:
        """Turns go on meanwhile: what they commit is not counted."""
        committed = self._committed_index
        self._disk.files.queue.sync()
        self.synced_index = max(self.synced_index, committed)

    def stop(self, random: Random, *, power: bool) -> None:
        """What was not committed comes from the log again."""
        self.connection.close()


class BesideTurns(OwnTime):
    """Such work runs on a real thread, as in a real node, while the turns go on that come before its end."""

    def __init__(self, node: Node, disk: TellingDisk) -> None:
        super().__init__(node)
        self._beside = disk.beside

    def _begin(self) -> None:
        """Whoever waits for the work joins the thread."""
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
    """Those of one life of a node, whose long work is beside the turns."""

    def __init__(self, node: Node, disk: TellingDisk, queue: TellingQueue) -> None:
        super().__init__(node, disk, queue)
        self._later = BesideTurns(node, disk).later


def make_node(folder: Path, world: World, id: int, clock: NodeClock, random: Random) -> Node:
    """A machine whose disk tells."""

    def effect(name: str) -> None:
        node.effect(name)

    disk = TellingDisk(folder / f"n{id}", durability_checks.identity_of(id, len(world.members)), effect)
    queue = TellingQueue(disk, effect)
    node = Node(world, id, clock, random, disk, queue, lambda node: Snapshots(node, disk, queue))
    return node


def play(folder: Path, seed: str, seconds: float) -> None:
    """One storm of so many simulated seconds, and the calm after it."""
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
    os._exit(0)  # the nodes are killed, not stopped
