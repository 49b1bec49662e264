"""The cluster model and playback that a playground window shows for the user's current step."""

import math
from typing import Final

from glassraft.gui.state.cluster_model import ClusterModel
from glassraft.gui.state.event_history import EventHistory
from glassraft.gui.state.message_animation import find_arrival_times
from glassraft.gui.state.playback import Playback
from glassraft.playground.history_tree import HistoryStep
from glassraft.playground.playground import Playground

MIN_ANIMATION_SPEED_FACTOR: Final = 0.2
"""Playback speed for animating a playground step, as a fraction of real time. Each simulated event takes 20 ms."""

MAX_STEP_REPLAY_DURATION_S: Final = 12.0
"""Maximum seconds for animating a playground step. A step with many events is played faster to fit."""


class PlaygroundDisplayState:
    """The cluster model and playback that a playground window draws. Call `refresh` when the current step changes."""

    def __init__(self, playground: Playground) -> None:
        self.playground = playground
        self.step: HistoryStep | None = None
        self.refresh()

    model: ClusterModel
    playback: Playback

    def refresh(self) -> None:
        """Update the model to the playground's current step. After a single step forward, apply only its events."""
        current = self.playground.current
        is_next_step = current.parent is not None and current.parent is self.step
        if not is_next_step:
            self._history = EventHistory(lead_in_s=math.inf)  # A held message can be arbitrarily old.
            self.model = ClusterModel(tuple(current.path_from_root[0].process_states), self._history)
        for step in (current,) if is_next_step else current.path_from_root:
            self.model.apply_playground_step(step.events, step.timers)
        self.step = current
        # Node statuses are known, so kills need not be inferred.
        self.playback = Playback(self.model, self._history, live=True)

    @property
    def displayed_step(self) -> HistoryStep:
        """The step that the model shows. During its animation, this is only the part that has been played."""
        assert self.step is not None
        return self.step if self.playback.is_showing_present else self.step.until(self.playback.model.now)

    def start_animated_replay(self, since: float) -> None:
        """Start an animated replay from time `since` to the current step."""
        arrival_times = find_arrival_times(self.playground.events)
        self.playback = Playback(self.model, self._history, live=True, arrival_times=arrival_times)
        self.playback.seek(since)
        self.playback.speed = max(MIN_ANIMATION_SPEED_FACTOR, (self.model.now - since) / MAX_STEP_REPLAY_DURATION_S)
        self.playback.is_playing = True
