"""Drops stretches of events from a live window's stream or from event files, and records them as `Gap`s."""

import json
from collections.abc import Collection, Sequence
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from glassraft.events import EventRecord, decode_event, launcher_log, records
from glassraft.gui.controllers.base import NodeOperation
from glassraft.gui.event_sources.base import EventBatch
from glassraft.simulation.world.node import Node
from tests.truth.activity import START_TIME, BusyWorld
from tests.truth.recording import Recorder
from tests.truth.simulated_cluster import SimulatedCluster
from tests.truth.state import Gap, History
from tests.truth.viewings import DURATION_S

STRETCH_COUNT = 3
STRETCH_DURATIONS_S = (0.25, 1.0, 2.0, 6.0)
SHORT_GAP_LINES = (1, 1, 3, 20)
ROUTINE_EVENT_TYPES = ("send", "receive", "timer")

Stretch = tuple[float, float]


def choose_stretches(random: Random, ids: Sequence[int]) -> dict[int, list[Stretch]]:
    """Return the start and end times between which each node loses its events. A stretch hits one node or all."""
    stretches: dict[int, list[Stretch]] = {id: [] for id in ids}
    for _ in range(STRETCH_COUNT):
        duration_s = random.choice(STRETCH_DURATIONS_S)
        start = START_TIME + random.uniform(0.5, DURATION_S - duration_s - 2)
        for id in random.choice((ids, [random.choice(ids)])):
            stretches[id].append((start, start + duration_s))
    return stretches


def _is_within(ts: float, stretches: Collection[Stretch]) -> bool:
    return any(start <= ts < end for start, end in stretches)


class GapRecorder:
    """Receives each event of one node as either dropped or kept, and adds the gaps to a history."""

    def __init__(self, node: int, history: History) -> None:
        self._node = node
        self._gaps = history.gaps
        self._last_kept_at = 0.0
        self.open_gap: Gap | None = None

    def drop(self, event: EventRecord) -> None:
        if self.open_gap is None:
            self.open_gap = Gap(self._node, self._last_kept_at, event.ts)
            self._gaps.append(self.open_gap)
        if event.event not in ROUTINE_EVENT_TYPES:
            self.open_gap.misleads_from = min(self.open_gap.misleads_from, event.ts)

    def keep(self, event: EventRecord) -> None:
        self._last_kept_at = event.ts
        if self.open_gap is not None:
            self.open_gap.revealed_at = event.ts
            self.open_gap = None
        for gap in self._gaps:
            if gap.node == self._node and isinstance(event, records.State):
                gap.restored_at = min(gap.restored_at, event.ts)


class OverflowingCluster(SimulatedCluster):
    """Loses events like a ring buffer that overflows: the stream resumes with a `state` event."""

    def __init__(self, random: Random, world: BusyWorld, recorder: Recorder) -> None:
        super().__init__(world, recorder)
        self._stretches = choose_stretches(random, world.initial_members)
        self._gap_recorders = {id: GapRecorder(id, recorder.history) for id in world.nodes}

    def _read_events(self, node: Node, now: float) -> EventBatch:
        gaps = self._gap_recorders[node.id]
        stretches = self._stretches[node.id]
        if gaps.open_gap is not None and not _is_within(now, stretches):
            node.event_writer.write_state()
        batch = super()._read_events(node, now)
        kept = []
        for event in batch.events:
            awaits_state = gaps.open_gap is not None and not isinstance(event, records.State)
            if awaits_state or _is_within(event.ts, stretches):
                gaps.drop(event)
            else:
                gaps.keep(event)
                kept.append(event)
        return replace(batch, events=kept)


class FaultLoggingCluster(SimulatedCluster):
    """Writes kills and pauses to the launcher's log, because a recorded run cannot poll for them."""

    def perform_node_operation(self, operation: NodeOperation, id: int) -> None:
        super().perform_node_operation(operation, id)
        if operation != "restart":
            node = self._world.nodes[id]
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(launcher_log, "time", node.clock)
                ts = self._world.event_timestamp(node)
                launcher_log.record_launcher_event(self._world.record_dir, id, node._pid, operation, ts, "")


def delete_lines(random: Random, directory: Path, history: History) -> None:
    """Delete stretches of time from the event files, and a few lines from some change of each node onwards."""
    for id, stretches in choose_stretches(random, list(history.states)).items():
        file = directory / f"node-{id}.jsonl"
        lines = file.read_text("utf-8").splitlines(keepends=True)
        events = [decode_event(json.loads(line)) for line in lines]
        short_gap = _choose_short_gap(random, events)
        gaps = GapRecorder(id, history)
        kept = []
        for line, event in zip(lines, events, strict=True):
            is_chosen = event.seq in short_gap or _is_within(event.ts, stretches)
            if is_chosen and event is not events[-1]:  # Nothing could reveal a gap at the end of a file.
                gaps.drop(event)
            else:
                gaps.keep(event)
                kept.append(line)
        file.write_text("".join(kept), "utf-8")


def _choose_short_gap(random: Random, events: Sequence[EventRecord]) -> range:
    """Return sequence numbers. The first event's type is drawn first, so that rare types go missing too."""
    name = random.choice(sorted({event.event for event in events}))
    first = random.choice([event.seq for event in events if event.event == name])
    return range(first, first + random.choice(SHORT_GAP_LINES))
