"""A script that runs a simulated cluster on real files, so that strace can record the nodes' file operations.

    python -m glassraft.evaluation.power_loss.simulated_workload DIRECTORY SEED SECONDS

The Raft loop, storage and snapshots are the production code, and each node has its own directory. Network links
are cut, nodes stop and start, and the membership changes.
"""

import os
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from random import Random
from threading import Thread
from typing import Final

from glassraft.evaluation.power_loss import expected_state
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.raft.log import Log
from glassraft.raft.messages import Entry, LogPosition
from glassraft.raft.ready import HardState, SnapshotInstallation
from glassraft.replica.loop_inputs import Input
from glassraft.simulation import settings
from glassraft.simulation.faults import fault_schedule, kinds
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.world import sqlite_disks
from glassraft.simulation.world.clock import NodeClock
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.raft_disk import CrashHook
from glassraft.simulation.world.snapshots import SimulatedSnapshotThread
from glassraft.simulation.world.sqlite_files import SqliteFiles
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.storage.node_identity import Identity

FAULT_KINDS: Final = (
    kinds.CrashNode.create_random,
    kinds.CrashWhileHandlingInput.create_random,
    kinds.IsolateNode.create_random,
    kinds.PartitionNetwork.create_random,
    kinds.AddServer.create_random,
    kinds.RemoveServer.create_random,
    kinds.RequestLeadershipTransfer.create_random,
)
"""The faults to inject, chosen to exercise the log with elections, truncations, snapshots and membership changes."""


class StateLoggingRaftDisk(sqlite_disks.SqliteRaftDisk):
    """Raft storage that, after each synced write, logs its in-memory state as what must survive a power loss."""

    def __init__(self, directory: Path, identity: Identity, effect: CrashHook) -> None:
        self.expected_state_log = expected_state.ExpectedStateLog(directory, identity)
        self.background_threads: list[Thread] = []
        super().__init__(directory, identity, effect, lambda: False)
        self._log_durable_state()

    def _log_durable_state(self) -> None:
        contents = self.contents
        self.expected_state_log.log_synced_state(
            expected_state.fingerprint_raft_state(
                contents.hard_state, contents.base, contents.queue_file, contents.entries
            )
        )

    def open(self) -> Log:
        """Open the Raft log, and note that the state found on disk must survive any later power loss."""
        log = super().open()
        self._log_durable_state()
        return log

    def save_hard_state_and_log(
        self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]
    ) -> None:
        super().save_hard_state_and_log(hard_state, truncate_from, entries)
        self._log_durable_state()

    def install_snapshot(
        self,
        hard_state: HardState | None,
        truncate_from: int | None,
        entries: Sequence[Entry],
        installation: SnapshotInstallation,
        queue_file: str,
        configuration: str,
    ) -> None:
        super().install_snapshot(hard_state, truncate_from, entries, installation, queue_file, configuration)
        self._log_durable_state()

    def compact(self, base: LogPosition) -> None:
        super().compact(base)
        self._log_durable_state()

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        """Close the file cleanly. The effects of a power loss are simulated later, during replay."""
        for thread in self.background_threads:
            thread.join()
        self._rollback_contents = None
        self.files.raft.close()


class StateLoggingQueueStore(sqlite_disks.SqliteQueueDisk):
    """Job queue storage that logs the state machine's hash after each entry, to check a later recovery against."""

    def __init__(self, disk: StateLoggingRaftDisk, effect: CrashHook) -> None:
        super().__init__(disk, effect)
        self._expected_state_log = disk.expected_state_log

    def apply_entries(self, entries: Sequence[Entry]) -> list[EntryApplyResult]:
        """Apply the entries and log the state machine's hash. A simulated node passes one entry at a time."""
        outcomes = super().apply_entries(entries)
        self._expected_state_log.log_applied_index(self.machine.applied_index, self.machine.state_digest)
        return outcomes

    def flush_to_disk(self) -> None:
        """Sync the queue database. SQLite transactions that commit during the sync do not count as synced."""
        committed = self._committed_index
        self._disk.files.queue.flush_to_disk()
        self.synced_index = max(self.synced_index, committed)

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        """Close the database. A restart reapplies the Raft entries whose SQLite transaction was still open."""
        self._disk.files.queue.abandon()


class ThreadedBackgroundTasks(SimulatedSnapshotThread):
    """A runner of a simulated node's background tasks on real threads, so that they overlap its Raft loop."""

    def __init__(self, node: Node, disk: StateLoggingRaftDisk) -> None:
        super().__init__(node)
        self._threads = disk.background_threads

    def _schedule_snapshot_work(self) -> None:
        """Start the next task on a thread, which is joined when the simulation completes the task."""
        work = self._tasks[0]
        results: list[Input | None] = []
        thread = Thread(target=lambda: results.append(work()))

        def join_thread() -> Input | None:
            thread.join()
            self._threads.remove(thread)
            return results[0]

        self._tasks[0] = join_thread
        self._threads.append(thread)
        thread.start()
        super()._schedule_snapshot_work()


class ThreadedSnapshotManager(sqlite_disks.FileSnapshotStore):
    """A simulated node's snapshot manager that does its slow file operations on real background threads."""

    def __init__(self, node: Node, disk: StateLoggingRaftDisk, queue: StateLoggingQueueStore) -> None:
        super().__init__(node, disk, queue)
        self._run_in_background = ThreadedBackgroundTasks(node, disk).submit_snapshot_work


def make_node(directory: Path, world: RandomWorld, id: int, clock: NodeClock, random: Random) -> Node:
    """Create a simulated node that uses real files, and logs the state that must survive a power loss."""

    def effect(name: str) -> None:
        node.crash_if_planned(name)

    disk = StateLoggingRaftDisk(
        directory / f"n{id}", expected_state.make_node_identity(id, len(world.host_ids)), effect
    )
    queue = StateLoggingQueueStore(disk, effect)
    files = SqliteFiles(disk, queue)
    node = Node(world, id, clock, random, disk, queue, files, lambda node: ThreadedSnapshotManager(node, disk, queue))
    return node


def run_simulation(directory: Path, seed: str, seconds: float) -> None:
    """Simulate a cluster under random faults for `seconds` of simulated time, then heal the faults."""
    random = Random(seed)
    drawn = replace(
        settings.choose_random_settings(random, 3),
        client_concurrency=(4, 4),
        client_interval_s=0.05,
        client_loss_rate=0.0,
    )
    world = RandomWorld(seed, drawn, UNMUTATED_NODE_COMPONENTS, lambda *node: make_node(directory, *node))
    (phase,) = fault_schedule.draw_fault_schedule(random, (seconds,), FAULT_KINDS, exclusive=True)
    world.start_fault_phase(phase.faults)
    world.run(phase.duration_s)
    world.end_all_faults()
    world.run(1.0)


if __name__ == "__main__":
    expected_state.set_wal_checkpoint_pages()
    run_simulation(Path(sys.argv[1]), sys.argv[2], float(sys.argv[3]))
    os._exit(0)  # Exit without a clean shutdown, as if the nodes were killed.
