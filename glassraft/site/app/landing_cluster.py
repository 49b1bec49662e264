"""The simulated cluster of the landing page, which runs in real time with one client and one worker.

`SelfRunningCluster` is both the window's event source and its controls. Each time the window asks for events, the
simulation advances by the time that has passed.
"""

import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Final

from glassraft.events.reader import Event, read_events_after_seq
from glassraft.gui.controllers.base import ClusterOperation, NodeOperation, ReadOnlyClusterControls
from glassraft.gui.event_sources.base import EventBatch, EventBatchOrStatusUpdate, NodeConnectionStatus, wall_clock
from glassraft.raft.settings import Settings as RaftSettings
from glassraft.simulation.actors.workers import Worker
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.settings import START_WALL_CLOCK_MS, Settings
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.simulation.world.world import make_node_in_memory

SETTINGS: Final = Settings(
    nodes=5,
    standby_hosts=0,
    raft=RaftSettings(heartbeat_s=0.6, election_shortest_s=1.5, election_longest_s=3.0, pre_vote=False),
    batch_probability=0.0,
    client_concurrency=(1,),
    client_interval_s=6.0,
    client_loss_rate=0.0,
    clock_skew_s=0.0,
    call_timeout_s=5.0,
    workers=1,
)
"""The timers and the jobs are slow enough to watch, and elections are those of the paper, as in the lessons."""

HEAD_START_S: Final = 4.0
"""Simulated seconds that pass before the first picture, so that it already has a leader."""

MAX_STEP_S: Final = 0.5
"""The most that one frame simulates. After a longer gap, as in a hidden tab, the cluster continues where it was."""


JOB_DURATION_S: Final = 0.5


class _ReliableWorker(Worker):
    """A worker that completes every job. The simulator's own also fails, releases and loses some."""

    def _start_job(self, job: str, token: int) -> None:
        self._world.call_later(JOB_DURATION_S, lambda: self._complete_jobs_together([(job, token)]))


class _ClickableWorld(RandomWorld):
    """A simulation whose only faults are the nodes that the user kills."""

    def __init__(self, directory: Path) -> None:
        super().__init__(0, SETTINGS, UNMUTATED_NODE_COMPONENTS, make_node_in_memory, directory)
        self.is_fault_free = False  # Otherwise the checks expect progress, even without a majority.

    def _make_worker(self, slot: int) -> Worker:
        return _ReliableWorker(self, "w1", self.random_stream("w1"))

    def kill_node(self, node: Node) -> None:
        self._stop_process(node, power=False)


class SelfRunningCluster(ReadOnlyClusterControls):
    """A live event source whose nodes can be killed and restarted. `clock` returns the real time in seconds."""

    is_live = True

    def __init__(self, clock: Callable[[], float] = wall_clock) -> None:
        super().__init__("use the playground for that")
        self._clock = clock
        self._event_files = tempfile.TemporaryDirectory(prefix="glassraft-landing-")
        self._world = _ClickableWorld(Path(self._event_files.name))
        self._epoch = clock() - HEAD_START_S
        """The real time that corresponds to simulated time 0."""
        self._world.run(HEAD_START_S)
        self._read_positions = dict.fromkeys(self.node_ids, 0)
        self._unreported_kills: dict[int, float] = {}
        """The real time of each kill since the last update, by node ID."""

    @property
    def node_ids(self) -> tuple[int, ...]:
        return self._world.initial_members

    @property
    def age_s(self) -> float:
        """The simulated time so far."""
        return self._world.time.now

    def is_node_running(self, id: int) -> bool:
        return self._world.nodes[id].replica is not None

    # The `EventSource` protocol

    def start(self) -> None: ...

    def take_pending_updates(self) -> list[EventBatchOrStatusUpdate]:
        world, now = self._world, self._clock()
        step_s = max(0.0, min(MAX_STEP_S, now - self._epoch - world.time.now))
        self._epoch = max(self._epoch, now - world.time.now - step_s)
        world.run(step_s)
        return [update for node in world.nodes.values() for update in self._take_updates_of_node(node, now)]

    def _take_updates_of_node(self, node: Node, now: float) -> list[EventBatchOrStatusUpdate]:
        updates: list[EventBatchOrStatusUpdate] = []
        id = node.id
        if node.event_writer.seq > self._read_positions[id]:
            node.event_writer.flush()
            events = read_events_after_seq(Path(self._event_files.name, f"node-{id}.jsonl"), self._read_positions[id])
            self._read_positions[id] = node.event_writer.seq
            updates.append(EventBatch(id, [self._with_real_timestamps(each) for each in events], now))
        killed_at = self._unreported_kills.pop(id, None)
        if killed_at is not None and not self.is_node_running(id):  # A `start` event reports a restart.
            updates.append(NodeConnectionStatus(id, "refusing", killed_at))
        return updates

    def _with_real_timestamps(self, event: Event) -> Event:
        offset = self._epoch - START_WALL_CLOCK_MS / 1000
        return event | {name: event[name] + offset for name in ("ts", "sent_ts") if name in event}

    def stop(self) -> None:
        for node in self._world.nodes.values():
            node.close()
        self._event_files.cleanup()

    # The `ClusterControls` protocol

    def can_perform_operation(self, action: ClusterOperation, id: int) -> tuple[bool, str]:
        if action == "kill":
            return self.is_node_running(id), "it is not running"
        if action == "restart":
            return not self.is_node_running(id), "it is already running"
        return super().can_perform_operation(action, id)

    def perform_node_operation(self, operation: NodeOperation, id: int) -> None:
        if not self.can_perform_operation(operation, id)[0]:
            super().perform_node_operation(operation, id)
        elif operation == "kill":
            self._world.kill_node(self._world.nodes[id])
            self._unreported_kills[id] = self._epoch + self.age_s
        else:
            self._world.restart_node(self._world.nodes[id])
