"""What every panel's drawing is given: the facts, the choices, the colours, a measure and a size."""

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
    """What can be asked for from here, and what is looked at: whether it is live, and its name if it has one."""

    submit: bool = False
    links: bool = False
    add: bool = False
    lessons: bool = False
    live: bool = True
    label: str = ""
    tries: bool = False
    """Whether a playground can go on from what is shown."""


@dataclass(frozen=True, slots=True)
class RenderContext:
    """One panel's size and all that it is drawn by; `moment` is a clock for what moves by itself, seconds.

    `model` is the moment that is shown. `playback` says which that is; without it, it is the present.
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
    """The step of a playground that is shown."""
    title: str = ""
    """What the cluster is called where there are two; there nothing of it can be clicked."""
    guide: "Way | None" = None
    """Who leads through the lesson, if it is one."""
    sight: "Mapping[int, Known | None] | None" = None
    """While one node's sight is shown: what that one knows of each other."""
    majorities: "Majorities | None" = None
    """While an entry is asked about: who has it, and who elected the leader."""
    glances: bool = False
    """Whether the window only glances at its cluster."""

    @property
    def stands(self) -> bool:
        """Whether this is a playground whose messages wait; else they are on their way, as they were."""
        return self.here is not None and self.is_present

    @property
    def present(self) -> Model:
        """All that is known by now, whichever moment is shown."""
        return self.model if self.playback is None else self.playback.present

    @property
    def is_present(self) -> bool:
        """Whether the newest moment is shown, whatever it will be."""
        return self.model is self.present

    @property
    def sentences(self) -> Sequence[Sentence]:
        """What had happened by the moment that is shown."""
        return self.model.sentences if self.playback is None else self.playback.sentences()

    @property
    def broken(self) -> Sequence[str]:
        """The invariants that had been broken by then."""
        return (
            [each.broken for each in self.model.alarms] if self.playback is None else self.playback.broken()
        )

    def commit_index(self, id: int) -> int:
        """Up to where this node knows entries to be committed, the same in every panel."""
        return self.view.commits.get(id, self.model.node(id).commit_index)

    def leads(self, id: int) -> bool:
        """Whether this node leads; while one node's sight is shown, whether that one takes it for the leader."""
        if self.sight is not None and id in self.sight and self.view.eyes is not None:
            return self.model.node(self.view.eyes).leader_id == id
        return self.model.node(id).role == "leader" and self.model.runs(id)

    def is_behind(self, id: int) -> bool:
        """Whether more is committed than this node knows."""
        return self.commit_index(id) < max(self.view.commits.values(), default=self.model.commit_index)

    def fit(self, text: str, font: str, width: float) -> str:
        """The text, elided where it is wider."""
        return fit(text, font, width, self.measure)

    def last_heard(self, id: int) -> str:
        """ "last heard 3.2 s ago", or what stands for it where the node was never heard."""
        heard = self.model.last_heard_s(id)
        if heard is None:
            return "not heard yet"
        if heard < 100:
            return f"last heard {heard:.1f} s ago"
        return f"last heard {heard / 60:.0f} min ago"

    def clock(self, ts: float) -> str:
        """A moment as seconds since the picture's beginning: "12.840"."""
        return f"{ts - (self.present.zero or ts):.3f}"
