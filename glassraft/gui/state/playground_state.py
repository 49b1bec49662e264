"""The model and the playback for the current step of a playground."""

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
"""Playback speed for replaying a step, at which each simulated event takes 20 ms."""

LONGEST_S: Final = 12.0
"""Maximum duration of a step's replay. A step with many events is played faster to fit."""


class Watching:
    """The displayed state of a playground. `model` and `playback` show `step`, which `refresh` keeps current."""

    def __init__(self, playground: Playground) -> None:
        self.playground = playground
        self.here: Step | None = None
        self.look()

    model: Model
    playback: Playback

    def look(self) -> None:
        """Update the model to the playground's current step, incrementally if it directly follows the shown step."""
        here = self.playground.here
        goes_on = here.before is not None and here.before is self.here
        if not goes_on:
            self._history = EventHistory(lead_s=math.inf)  # A held message can be arbitrarily old.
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
        # Node statuses are known, so kills need not be inferred.
        self.playback = Playback(self.model, self._history, live=True)

    def replay(self, since: float) -> None:
        """Start an animated replay from time `since` to the current step."""
        arrivals = arrivals_in(self.playground.events)
        self.playback = Playback(self.model, self._history, live=True, arrivals=arrivals)
        self.playback.go_to(since)
        self.playback.speed = max(SPEED, (self.model.now - since) / LONGEST_S)
        self.playback.plays = True
