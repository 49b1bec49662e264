"""A window's view of a running cluster, reproduced from recorded events without a display, threads or a real clock."""

import math
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from glassraft.events import Event
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, TextWidthFunction
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.event_sources.base import NodeConnectionStatus, RecordedEventSource, WorkerStatus
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.event_history import EventHistory
from glassraft.gui.playback.playback import Playback
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.view_state import ViewState
from tests.gui.event_streams import make_batch

LEADER_KILL_RECORDING = Path(__file__).with_name("leader_kill")
"""The event files of five real nodes whose leader is killed."""

PRE_VOTE_RECORDING = Path(__file__).with_name("leader_kill_with_pre_vote")
"""A similar run of nodes that use PreVote."""

JOB_RECORDING = Path(__file__).with_name("job_through_leader_kill")
FAULTY_NETWORK_RECORDING = Path(__file__).with_name("faulty_network")
SLOW_RECORDING = Path(__file__).with_name("slow_replication")
"""Runs of five real nodes that `recordings.py` describes and records."""

JOB_DURATION_S = 20

KILL_DETECTION_DELAY_S = 0.06

MAX_SILENCE_S = 5.0

ALL_CAPABILITIES = WindowCapabilities(
    can_submit=True,
    can_fault_links=True,
    can_add_node=True,
    has_lessons=True,
    can_open_playground=True,
    can_submit_samples=True,
)


class SimulatedViewing:
    """Feeds events to a model as their time comes, and updates the playback as a window's frame loop does."""

    def __init__(
        self, events: Sequence[Event], opened_at: float, statuses: Iterable[NodeConnectionStatus | WorkerStatus] = ()
    ) -> None:
        history = EventHistory()
        self.present = ClusterModel(sorted({event["node"] for event in events}), history)
        self.playback = Playback(self.present, history, live=True)
        self.view, self.now = ViewState(), opened_at
        self.events = events
        self._events, self._statuses = deque(events), deque(statuses)

    def frames(self, duration_s: float, frame_s: float = 0.02) -> Iterator[None]:
        """Let `duration_s` seconds pass, and yield whenever the window would draw."""
        for _ in range(round(duration_s / frame_s)):
            self.now += frame_s
            while self._events and self._events[0]["ts"] <= self.now:
                event = self._events.popleft()
                self.present.enqueue_event_source_items([make_batch(event["node"], [event], self.now, False)])
            while self._statuses and self._statuses[0].since <= self.now:
                self.present.enqueue_event_source_items([self._statuses.popleft()])
            self.present.advance_to_wall_time(self.now, budget_s=math.inf)
            self.playback.advance_playback_time(frame_s)
            self.playback.follow_present(frame_s)
            self.view.update_skip_banner(self.playback.take_skipped_events(), self.now)
            yield

    def wait(self, duration_s: float) -> None:
        deque(self.frames(duration_s), maxlen=0)

    def draw(self, panel: str, box: Box, measure: TextWidthFunction) -> DisplayList:
        shown, size = self.playback.model, (box.width, box.height)
        context = RenderContext(
            shown, self.view, LIGHT_THEME, measure, *size, self.now, ALL_CAPABILITIES, self.playback
        )
        return draw_panel(panel, context)

    def panel_boxes(self, size: tuple[int, int] = layout.DEFAULT_WINDOW_SIZE) -> dict[str, Box]:
        return layout.layout_panels(*size, len(self.present.node_ids))


def read_recording(directory: Path) -> list[Event]:
    return [vars(event) for event in RecordedEventSource(directory).events()]


def watch_leader_kill(lead_s: float, recording: Path = LEADER_KILL_RECORDING) -> SimulatedViewing:
    """Return a view of the recorded cluster `lead_s` seconds before its leader is killed."""
    events = read_recording(recording)
    [kill] = _find_kills(events)
    viewing = SimulatedViewing(events, kill.since - KILL_DETECTION_DELAY_S - lead_s - 2, [kill])
    viewing.wait(2)
    return viewing


def watch_submission(
    lead_s: float, recording: Path = JOB_RECORDING, workers: Iterable[WorkerStatus] = ()
) -> SimulatedViewing:
    """Return a view of the recorded cluster `lead_s` seconds before its first job is submitted."""
    events = read_recording(recording)
    submitted_at = next(each["ts"] for each in events if each["event"] == "append" and "Submit" in each["entries"][0])
    statuses = sorted([*_find_kills(events), *workers], key=lambda status: status.since)
    viewing = SimulatedViewing(events, submitted_at - lead_s - 1, statuses)
    viewing.wait(1)
    return viewing


def _find_kills(events: Sequence[Event]) -> list[NodeConnectionStatus]:
    """Return a status for each node whose events stop for a long time, or long before the recording ends."""
    last_times: dict[int, float] = {}
    killed = []
    for event in events:
        id = event["node"]
        if event["ts"] > last_times.get(id, math.inf) + MAX_SILENCE_S:
            killed.append((last_times[id], id))
        last_times[id] = event["ts"]
    killed += [(at, id) for id, at in last_times.items() if at < events[-1]["ts"] - MAX_SILENCE_S]
    return [NodeConnectionStatus(id, "refusing", at + KILL_DETECTION_DELAY_S) for at, id in sorted(killed)]
