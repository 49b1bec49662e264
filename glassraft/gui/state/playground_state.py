"""A playground as a window sees it: the picture of the step where one stands, and how one came there."""

import math
from typing import Final

from glassraft.gui.event_sources.base import Standing
from glassraft.gui.state.event_history import EventHistory
from glassraft.gui.state.model import Model
from glassraft.gui.state.playback import Playback
from glassraft.gui.state.traffic import arrivals_in
from glassraft.playground.history_tree import Step
from glassraft.playground.playground import Playground

SPEED: Final = 0.2
"""How fast a step is seen to happen: each event of a simulated cluster has a fiftieth of a second."""

LONGEST_S: Final = 12.0
"""A step in which much happens is seen faster, and over by then."""


class Watching:
    """One playground, watched. `model` and `playback` are those of `here`, the step that was looked at last."""

    def __init__(self, playground: Playground) -> None:
        self.playground = playground
        self.here: Step | None = None
        self.look()

    model: Model
    playback: Playback

    def look(self) -> None:
        """See the step that one stands at: what it added, or all that leads to it."""
        here = self.playground.here
        goes_on = here.before is not None and here.before is self.here
        if not goes_on:
            self._history = EventHistory(lead_s=math.inf)  # a message may have waited for as long as anything
            self.model = Model(tuple(here.path[0].states), self._history)
        for step in (here,) if goes_on else here.path:
            at = step.events[-1]["ts"] if step.events else self.model.now
            known = self.model.standings
            changed = [
                Standing(id, state, at)
                for id, state in step.states.items()
                if state != (known[id].state if id in known else "running")
            ]
            self.model.go_on(step.events, changed)
        self.here = here
        self.playback = Playback(self.model, self._history, live=True)  # who runs is known

    def replay(self, since: float) -> None:
        """Let it be seen how one came here from that moment on."""
        arrivals = arrivals_in(self.playground.events)
        self.playback = Playback(self.model, self._history, live=True, arrivals=arrivals)
        self.playback.go_to(since)
        self.playback.speed = max(SPEED, (self.model.now - since) / LONGEST_S)
        self.playback.plays = True
