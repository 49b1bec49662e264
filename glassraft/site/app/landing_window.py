"""The landing page's window, which shows the simple view of a simulated cluster. Its buttons are HTML."""

import math
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Final

from glassraft.gui.drawing.layout import (
    COLUMN_MARGIN,
    MIN_QUEUE_HEIGHT,
    SUMMARY_HEIGHT,
    Box,
    min_cluster_height,
    min_logs_height,
    summary_height,
)
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.event_sources.base import wall_clock
from glassraft.gui.model.cluster_model import INITIAL_EVENT_BUFFERING_S
from glassraft.gui.model.user_requests import begin_request
from glassraft.gui.scene import RenderContext
from glassraft.gui.surface import InputEvent, KeyPressed, PointerMoved, PointerPressed, Surface
from glassraft.gui.view_state import LEGEND_PARTS
from glassraft.gui.windows.frame_loop import ClusterWindowBase
from glassraft.site.app.landing_cluster import SelfRunningCluster
from glassraft.site.app.landing_world import CLUSTER_LIFETIME_S
from glassraft.site.app.summary_text import SummaryText, describe_summary

STILL_PICTURE_INTERVAL_S: Final = 1.0
"""Seconds between two pictures if the user prefers reduced motion."""

MIN_TWO_COLUMN_WIDTH: Final = 800.0
"""The surface's width from which it has two columns. `static/landing.css` chooses a height to match."""


def layout_landing_panels(width: float, height: float, nodes: int) -> dict[str, Box]:
    """Put the cluster and the queue next to the summary and the logs, or stack all four on a narrow surface."""
    logs = min_logs_height(nodes)
    if width < MIN_TWO_COLUMN_WIDTH:
        cluster = min_cluster_height(nodes)
        summary = summary_height(width)
        queue = max(MIN_QUEUE_HEIGHT, height - cluster - summary - logs - 3 * COLUMN_MARGIN)
        return _stack(0, width, cluster=cluster, tabs=summary, queue=queue, logs=logs)
    column_width = (width - COLUMN_MARGIN) // 2
    summary = max(SUMMARY_HEIGHT, height - COLUMN_MARGIN - logs)
    left = _stack(0, column_width, cluster=summary + logs - MIN_QUEUE_HEIGHT, queue=MIN_QUEUE_HEIGHT)
    return left | _stack(column_width + COLUMN_MARGIN, width, tabs=summary, logs=logs)


def _stack(left: float, right: float, **heights: float) -> dict[str, Box]:
    boxes = {}
    top = 0.0
    for name, height in heights.items():
        boxes[name] = Box(left, top, right, top + height)
        top += height + COLUMN_MARGIN
    return boxes


class LandingWindow(ClusterWindowBase):
    """A window for a `SelfRunningCluster`. A click on a node, or the key with its number, kills or restarts it.

    S submits a job, and Space pauses the cluster or resumes it. The page's buttons send those keys.
    """

    def __init__(self, surface: Surface, theme: Theme, clock: Callable[[], float] = wall_clock) -> None:
        self._clock, self.cluster, self.is_paused = clock, SelfRunningCluster(clock), False
        cluster = self.cluster
        super().__init__(
            "Glassraft: see how Raft works", cluster.node_ids, cluster, cluster, theme=theme, surface=surface
        )
        self.summary_text = SummaryText()
        self.set_layout(layout_landing_panels)

    def _on_input(self, event: InputEvent) -> None:
        super()._on_input(event)
        match event:
            case PointerMoved():
                self.surface.set_cursor(event.panel, is_hand=self._node_at(event) is not None)
            case PointerPressed(is_double=True) | KeyPressed(is_repeat=True):
                pass  # It would undo the first click or press.
            case PointerPressed() if (id := self._node_at(event)) is not None:  # A slow tap is a right click.
                self.toggle_node(id)
            case KeyPressed(key) if key in map(str, self.cluster.node_ids):
                self.toggle_node(int(key))
            case KeyPressed("s" | "S"):
                self.submit_job()
            case KeyPressed(" "):
                self.is_paused = not self.is_paused

    def _node_at(self, pointer: PointerMoved | PointerPressed) -> int | None:
        match self.panels.clickable_element_at(pointer):
            case ("node", int(id)):
                return id
        return None

    def toggle_node(self, id: int) -> None:
        """Kill a running node, or restart a killed one."""
        self._prepare_for_action()
        self.cluster.perform_node_operation("kill" if self.cluster.is_node_running(id) else "restart", id)

    def submit_job(self) -> None:
        self._prepare_for_action()
        is_possible, reason = self.cluster.can_perform_operation("submit", 0)
        if not is_possible:
            return self._show_notice(f"cannot submit a job: {reason}")
        on_end = begin_request(self.model, "submit", lambda: self.cluster.now)
        if notice := self.cluster.submit_sample_jobs(on_end):
            self._show_notice(notice)

    def _prepare_for_action(self) -> None:
        """End a pause or slow motion, either of which would hide the action's effect."""
        self.is_paused = False
        self._skip_to_present()

    def _draw_frame_incrementally(self, now: float) -> Iterator[None]:
        """Draw a frame. While the cluster is paused, only repaint it after a change of the size or the theme."""
        if not self.is_paused:
            yield from super()._draw_frame_incrementally(now)
            if self.panels.drawn_at.get("tabs") == now:
                self.summary_text = describe_summary(self._make_render_context(self.panels.boxes["tabs"]))
            return
        self.cluster.skip_elapsed_time()
        yield from self.panels.paint(now, self._make_render_context, is_animating=False)
        self.frame_count += 1

    def _update_model_and_view(self) -> None:
        if self.cluster.age_s > CLUSTER_LIFETIME_S:
            self.cluster.stop()
            self.cluster = self._controls = SelfRunningCluster(self._clock)
            self._switch_cluster(self.cluster)
            self._show_notice("a new cluster has started")
        self.view.shows_details, self.view.revealed = False, {*LEGEND_PARTS}  # A new cluster gets a new view.
        if self.model.watched_since is None:
            self._show_head_start()
        super()._update_model_and_view()

    def _follow_present(self, elapsed_s: float) -> None:
        if self.surface.prefers_reduced_motion:
            self._show_still_picture()
        else:
            super()._follow_present(elapsed_s)

    def _show_head_start(self) -> None:
        """Apply all events so far at once. Otherwise empty nodes would briefly replace the page's first picture."""
        now = self.cluster.now
        self.model.watched_since = now - 2 * INITIAL_EVENT_BUFFERING_S
        self.model.enqueue_event_source_items(self.cluster.take_pending_updates())
        self.model.advance_to_wall_time(now, budget_s=math.inf)

    def _event_replay_target_time(self) -> float:
        return self.cluster.now

    def _make_render_context(self, box: Box) -> RenderContext:
        context = super()._make_render_context(box)
        features = replace(context.features, has_lessons=False, has_menus=False, can_show_all_events=False)
        return replace(context, features=features)

    # Reduced motion

    @property
    def _is_animating(self) -> bool:
        return super()._is_animating and not self.is_paused and not self.surface.prefers_reduced_motion

    def _show_still_picture(self) -> None:
        self.playback.go_to_present()
        self.model.traffic.animations.clear()
        if time.perf_counter() >= self.panels.drawn_at.get("cluster", 0.0) + STILL_PICTURE_INTERVAL_S:
            self.panels.request_redraw()
