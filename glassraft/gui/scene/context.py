"""`RenderContext`, the input of every function that draws a panel."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from glassraft.gui.drawing.shapes import MeasureText, truncate_text
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.narration.narrator import Sentence
from glassraft.gui.state.model import Model
from glassraft.gui.state.playback import Playback
from glassraft.gui.state.view_state import ViewState

if TYPE_CHECKING:
    from glassraft.explain import MajorityOverlap, PeerKnowledge
    from glassraft.learning.runner import LessonRunner
    from glassraft.playground.history_tree import HistoryStep


@dataclass(frozen=True, slots=True)
class WindowFeatures:
    """The actions that a window offers, whether its cluster is live, and the label shown in its header."""

    can_submit: bool = False
    can_fault_links: bool = False
    can_add_node: bool = False
    has_lessons: bool = False
    is_live: bool = True
    label: str = ""
    can_open_playground: bool = False
    """Whether a playground can be started from the displayed cluster state."""


@dataclass(frozen=True, slots=True)
class RenderContext:
    """Everything needed to draw one panel: the model, the view state, the theme and the panel's size.

    `model` is the cluster at the point in time that `playback` selects, or at present if `playback` is None.
    `animation_time` is the clock for animations, in seconds.
    """

    model: Model
    view: ViewState
    theme: Theme
    measure: MeasureText
    width: float
    height: float
    animation_time: float = 0.0
    features: WindowFeatures = field(default_factory=WindowFeatures)
    playback: Playback | None = None
    playground_step: "HistoryStep | None" = None
    """The displayed step of a playground, or None outside a playground."""
    title: str = ""
    """The cluster's title when two clusters are compared side by side. A titled cluster is not interactive."""
    lesson_runner: "LessonRunner | None" = None
    """The runner of the current lesson, or None outside a lesson."""
    perspective: "Mapping[int, PeerKnowledge | None] | None" = None
    """The observer's knowledge of each other node, if the cluster is shown from one node's perspective."""
    majorities: "MajorityOverlap | None" = None
    """The nodes that store the entry being explained, and the nodes that elected the leader."""
    is_low_rate: bool = False
    """Whether the window polls its cluster at a low rate, in which case messages are not shown."""

    @property
    def has_held_messages(self) -> bool:
        """Whether messages are held until the user delivers them, as in a playground that is not being replayed."""
        return self.playground_step is not None and self.shows_latest

    @property
    def latest_model(self) -> Model:
        """The model of the latest known cluster state, even while an earlier time is displayed."""
        return self.model if self.playback is None else self.playback.present

    @property
    def shows_latest(self) -> bool:
        """Whether the display follows the latest cluster state instead of an earlier point in time."""
        return self.model is self.latest_model

    @property
    def sentences(self) -> Sequence[Sentence]:
        """The sentences of the event list up to the displayed point in time."""
        return self.model.sentences if self.playback is None else self.playback.sentences()

    @property
    def violated_invariants(self) -> Sequence[str]:
        """The names of the invariants that were violated up to the displayed point in time."""
        return (
            [alarm.violated_invariant for alarm in self.model.violations]
            if self.playback is None
            else self.playback.violated_invariants()
        )

    def commit_index(self, id: int) -> int:
        """Return a node's commit index as of the last time the header was drawn, so that all panels agree."""
        return self.view.commit_indexes.get(id, self.model.node(id).commit_index)

    def is_leader(self, id: int) -> bool:
        """Return whether a node is the leader or, in another node's perspective, is believed by that node to be."""
        if self.perspective is not None and id in self.perspective and self.view.perspective_node is not None:
            return self.model.node(self.view.perspective_node).leader_id == id
        return self.model.node(id).role == "leader" and self.model.is_running(id)

    def is_commit_lagging(self, id: int) -> bool:
        """Return whether a node's commit index is lower than the highest in the cluster."""
        return self.commit_index(id) < max(self.view.commit_indexes.values(), default=self.model.commit_index)

    def truncate_text(self, text: str, font: str, width: float) -> str:
        """Return the text, truncated with "…" if it is wider than `width`."""
        return truncate_text(text, font, width, self.measure)

    def format_last_heard(self, id: int) -> str:
        """Return a label such as "last heard 3.2 s ago", or "not heard yet" if the node has never reported."""
        age_s = self.model.seconds_since_activity(id)
        if age_s is None:
            return "not heard yet"
        if age_s < 100:
            return f"last heard {age_s:.1f} s ago"
        return f"last heard {age_s / 60:.0f} min ago"

    def format_time(self, ts: float) -> str:
        """Format a timestamp as the seconds since the start of the displayed run, such as "12.840"."""
        return f"{ts - (self.latest_model.start_time or ts):.3f}"
