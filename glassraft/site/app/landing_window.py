"""The landing page's window, which shows a cluster and its logs. A click on a node kills it or restarts it."""

import math
import time
from collections.abc import Callable, Iterator
from typing import Final

from glassraft.gui.drawing.layout import COLUMN_MARGIN, Box, min_logs_height
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.event_sources.base import wall_clock
from glassraft.gui.state.cluster_model import INITIAL_EVENT_BUFFERING_S
from glassraft.gui.state.view_state import LEGEND_PARTS
from glassraft.gui.surface import InputEvent, KeyPressed, PointerMoved, PointerPressed, Surface
from glassraft.gui.windows.frame_loop import ClusterWindowBase
from glassraft.site.app.landing_cluster import SelfRunningCluster
from glassraft.site.app.landing_notice import choose_notice

CLUSTER_LIFETIME_S: Final = 600.0
"""Seconds after which the cluster is replaced. Logs, jobs and history all grow, and this bounds them together."""

STILL_PICTURE_INTERVAL_S: Final = 1.0
"""Seconds between two pictures if the user prefers reduced motion."""


def layout_landing_panels(width: float, height: float, nodes: int) -> dict[str, Box]:
    """Fill the surface with the cluster, and the logs below it."""
    logs_top = height - min_logs_height(nodes)
    return {"cluster": Box(0, 0, width, logs_top - COLUMN_MARGIN), "logs": Box(0, logs_top, width, height)}


class LandingWindow(ClusterWindowBase):
    """A window for a `SelfRunningCluster`. The keys 1 to 5 do the same as a click on that node.

    Space pauses the cluster and resumes it. The page's button sends that key.
    """

    def __init__(self, surface: Surface, theme: Theme, clock: Callable[[], float] = wall_clock) -> None:
        self._clock, self.cluster, self.is_paused = clock, SelfRunningCluster(clock), False
        cluster = self.cluster
        super().__init__(
            "Glassraft: see how Raft works", cluster.node_ids, cluster, cluster, theme=theme, surface=surface
        )
        self.set_layout(layout_landing_panels)

    def _on_input(self, event: InputEvent) -> None:
        super()._on_input(event)
        match event:
            case PointerMoved():
                self.surface.set_cursor(event.panel, is_hand=self._node_at(event) is not None)
            case PointerPressed() if (id := self._node_at(event)) is not None:  # A slow tap is a right click.
                self.toggle_node(id)
            case KeyPressed(key) if key in map(str, self.cluster.node_ids):
                self.toggle_node(int(key))
            case KeyPressed(" "):
                self.is_paused = not self.is_paused

    def _node_at(self, pointer: PointerMoved | PointerPressed) -> int | None:
        match self.panels.clickable_element_at(pointer):
            case ("node", int(id)):
                return id
        return None

    def toggle_node(self, id: int) -> None:
        """Kill a running node, or restart a killed one. A paused cluster resumes to show the effect."""
        self.is_paused = False
        self.cluster.perform_node_operation("kill" if self.cluster.is_node_running(id) else "restart", id)
        self.playback.go_to_present()  # Slow motion of an earlier election would hide the effect.

    def _draw_frame_incrementally(self, now: float) -> Iterator[None]:
        """Draw a frame. While the cluster is paused, only repaint it after a change of the size or the theme."""
        if not self.is_paused:
            yield from super()._draw_frame_incrementally(now)
            return
        yield from self.panels.paint(now, self._make_render_context, is_animating=False)
        self.frame_count += 1

    def _update_model_and_view(self) -> None:
        if self.cluster.age_s > CLUSTER_LIFETIME_S:
            self.cluster.stop()
            self.cluster = self._controls = SelfRunningCluster(self._clock)
            self._switch_cluster(self.cluster)
        self.view.shows_details, self.view.revealed = False, {*LEGEND_PARTS}  # A new cluster gets a new view.
        if self.model.watched_since is None:
            self._show_head_start()
        super()._update_model_and_view()

    def _follow_present(self, elapsed_s: float) -> None:
        """Choose the moment to show, and then the notice that describes it."""
        if self.surface.prefers_reduced_motion:
            self._show_still_picture()
        else:
            super()._follow_present(elapsed_s)
        self.view.show_notice(choose_notice(self.playback.model).text, time.monotonic())

    def _show_head_start(self) -> None:
        """Apply all events so far at once. Otherwise empty nodes would briefly replace the page's first picture."""
        now = self._clock()
        self.model.watched_since = now - 2 * INITIAL_EVENT_BUFFERING_S
        self.model.enqueue_event_source_items(self.cluster.take_pending_updates())
        self.model.advance_to_wall_time(now, budget_s=math.inf)

    def _event_replay_target_time(self) -> float:
        return self._clock()

    # Reduced motion

    @property
    def _is_animating(self) -> bool:
        return super()._is_animating and not self.is_paused and not self.surface.prefers_reduced_motion

    def _show_still_picture(self) -> None:
        self.playback.go_to_present()
        self.model.traffic.animations.clear()
        if time.perf_counter() >= self.panels.drawn_at.get("cluster", 0.0) + STILL_PICTURE_INTERVAL_S:
            self.panels.request_redraw()
