"""`RenderContext`, the input of every function that draws a panel."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from glassraft.gui.drawing.shapes import Measure, fit
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.narration.narrator import Sentence
from glassraft.gui.state.model import Model
from glassraft.gui.state.playback import Playback
from glassraft.gui.state.view_state import View

if TYPE_CHECKING:
    from glassraft.explain import Known, Majorities
    from glassraft.learning.runner import Way
    from glassraft.playground.history_tree import Step


@dataclass(frozen=True, slots=True)
class Offer:
    """The actions that a window offers, whether its cluster is live, and the label shown in its header."""

    submit: bool = False
    links: bool = False
    add: bool = False
    lessons: bool = False
    live: bool = True
    label: str = ""
    tries: bool = False
    """Whether a playground can be started from the displayed cluster state."""


@dataclass(frozen=True, slots=True)
class RenderContext:
    """Everything needed to draw one panel: the model, the view state, the theme and the panel's size.

    `model` is the cluster at the point in time that `playback` selects, or at present if `playback` is None.
    `animation_time` is the clock for animations, in seconds.
    """

    model: Model
    view: View
    theme: Theme
    measure: Measure
    width: float
    height: float
    moment: float = 0.0
    offer: Offer = field(default_factory=Offer)
    playback: Playback | None = None
    here: "Step | None" = None
    """The displayed step of a playground, or None outside a playground."""
    title: str = ""
    """The cluster's title when two clusters are compared side by side. A titled cluster is not interactive."""
    guide: "Way | None" = None
    """The runner of the current lesson, or None outside a lesson."""
    sight: "Mapping[int, Known | None] | None" = None
    """The observer's knowledge of each other node, if the cluster is shown from one node's perspective."""
    majorities: "Majorities | None" = None
    """The nodes that store the entry being explained, and the nodes that elected the leader."""
    glances: bool = False
    """Whether the window polls its cluster at a low rate, in which case messages are not shown."""

    @property
    def stands(self) -> bool:
        """Whether messages are held until the user delivers them, as in a playground that is not being replayed."""
        return self.here is not None and self.is_present

    @property
    def present(self) -> Model:
        """The model of the latest known cluster state, even while an earlier time is displayed."""
        return self.model if self.playback is None else self.playback.present

    @property
    def is_present(self) -> bool:
        """Whether the display follows the latest cluster state instead of an earlier point in time."""
        return self.model is self.present

    @property
    def sentences(self) -> Sequence[Sentence]:
        """The sentences of the event list up to the displayed point in time."""
        return self.model.sentences if self.playback is None else self.playback.sentences()

    @property
    def broken(self) -> Sequence[str]:
        """The names of the invariants that were violated up to the displayed point in time."""
        return (
            [each.broken for each in self.model.alarms] if self.playback is None else self.playback.broken()
        )

    def commit_index(self, id: int) -> int:
        """Return a node's commit index as of the last time the header was drawn, so that all panels agree."""
        return self.view.commits.get(id, self.model.node(id).commit_index)

    def leads(self, id: int) -> bool:
        """Return whether a node is the leader or, in another node's perspective, is believed by that node to be."""
        if self.sight is not None and id in self.sight and self.view.eyes is not None:
            return self.model.node(self.view.eyes).leader_id == id
        return self.model.node(id).role == "leader" and self.model.runs(id)

    def is_behind(self, id: int) -> bool:
        """Return whether a node's commit index is lower than the highest in the cluster."""
        return self.commit_index(id) < max(self.view.commits.values(), default=self.model.commit_index)

    def fit(self, text: str, font: str, width: float) -> str:
        """Return the text, truncated with "…" if it is wider than `width`."""
        return fit(text, font, width, self.measure)

    def last_heard(self, id: int) -> str:
        """Return a label such as "last heard 3.2 s ago", or "not heard yet" if the node has never reported."""
        heard = self.model.last_heard_s(id)
        if heard is None:
            return "not heard yet"
        if heard < 100:
            return f"last heard {heard:.1f} s ago"
        return f"last heard {heard / 60:.0f} min ago"

    def clock(self, ts: float) -> str:
        """Format a timestamp as the seconds since the start of the displayed run, such as "12.840"."""
        return f"{ts - (self.present.zero or ts):.3f}"
