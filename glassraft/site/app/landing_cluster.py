"""The simulated cluster of the landing page, which runs in real time.

`SelfRunningCluster` is both the window's event source and its controls. Each time the window asks for events, the
simulation advances by the time that has passed.
"""

import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Final

from glassraft.events import EventRecord, decode_event
from glassraft.events.reader import Event, read_events_after_seq
from glassraft.gui.controllers.base import ClusterOperation, NodeOperation, ReadOnlyClusterControls
from glassraft.gui.event_sources.base import EventBatch, EventBatchOrStatusUpdate, NodeConnectionStatus, wall_clock
from glassraft.gui.event_sources.reorder_buffer import shift_timestamps
from glassraft.simulation.settings import START_WALL_CLOCK_MS
from glassraft.simulation.world.node import Node
from glassraft.site.app.landing_world import LandingWorld

HEAD_START_S: Final = 4.0
"""Simulated seconds that pass before the first picture, so that it already has a leader."""

MAX_STEP_S: Final = 0.5
"""The most that one frame simulates. After a longer gap, as in a hidden tab, the cluster continues where it was."""

MAX_PENDING_SUBMISSIONS: Final = 10
"""Without a leader, every submission keeps retrying. This bounds the work that repeated clicks can cause."""


class SelfRunningCluster(ReadOnlyClusterControls):
    """A live event source whose nodes can be killed and restarted. `clock` returns the real time in seconds."""

    is_live = True

    def __init__(self, clock: Callable[[], float] = wall_clock) -> None:
        super().__init__("use the playground for that")
        self._clock = clock
        self._event_files = tempfile.TemporaryDirectory(prefix="glassraft-landing-")
        self._world = LandingWorld(Path(self._event_files.name))
        self._epoch = clock() - HEAD_START_S
        """The real time that corresponds to simulated time 0."""
        self._advanced_at = clock()
        self._world.run(HEAD_START_S)
        self._read_positions = dict.fromkeys(self.node_ids, 0)
        self._unreported_kills: dict[int, float] = {}
        """The time of each kill since the last update, by node ID."""

    @property
    def node_ids(self) -> tuple[int, ...]:
        return self._world.initial_members

    @property
    def age_s(self) -> float:
        """The simulated time so far."""
        return self._world.time.now

    @property
    def now(self) -> float:
        """The time on the clock that the events use. It stops while the cluster is paused."""
        return self._epoch + self.age_s

    def is_node_running(self, id: int) -> bool:
        return self._world.nodes[id].replica is not None

    # The `EventSource` protocol

    def start(self) -> None: ...

    def take_pending_updates(self) -> list[EventBatchOrStatusUpdate]:
        real_time = self._clock()
        elapsed_s = real_time - self._advanced_at
        self._advanced_at = real_time
        self._world.run(min(MAX_STEP_S, elapsed_s))
        return [update for node in self._world.nodes.values() for update in self._take_updates_of_node(node)]

    def skip_elapsed_time(self) -> None:
        """Do not simulate the real time since the last update."""
        self._advanced_at = self._clock()

    def _take_updates_of_node(self, node: Node) -> list[EventBatchOrStatusUpdate]:
        updates: list[EventBatchOrStatusUpdate] = []
        id = node.id
        if node.event_writer.seq > self._read_positions[id]:
            node.event_writer.flush()
            events = read_events_after_seq(Path(self._event_files.name, f"node-{id}.jsonl"), self._read_positions[id])
            self._read_positions[id] = node.event_writer.seq
            updates.append(EventBatch(id, [self._with_real_timestamps(each) for each in events], self.now))
        killed_at = self._unreported_kills.pop(id, None)
        if killed_at is not None and not self.is_node_running(id):  # A `start` event reports a restart.
            updates.append(NodeConnectionStatus(id, "refusing", killed_at))
        return updates

    def _with_real_timestamps(self, event: Event) -> EventRecord:
        offset = self._epoch - START_WALL_CLOCK_MS / 1000
        return shift_timestamps(decode_event(event), offset, offset)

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
        if action == "submit":
            has_room = self._world.pending_submissions < MAX_PENDING_SUBMISSIONS
            return has_room, f"{MAX_PENDING_SUBMISSIONS} earlier ones are not committed yet"
        return super().can_perform_operation(action, id)

    def submit_sample_jobs(self, on_end: Callable[[bool], None] = lambda has_failed: None) -> str | None:
        self._world.submit_job(on_end)
        return "the client waits for a leader" if self._world.newest_leader is None else None

    def perform_node_operation(self, operation: NodeOperation, id: int) -> None:
        if not self.can_perform_operation(operation, id)[0]:
            super().perform_node_operation(operation, id)
        elif operation == "kill":
            self._world.kill_node(self._world.nodes[id])
            self._unreported_kills[id] = self.now
        else:
            self._world.restart_node(self._world.nodes[id])
