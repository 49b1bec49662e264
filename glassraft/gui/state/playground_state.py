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
        self._applied_count = 0
        """The number of the events of `step` that the model has applied."""
        self.refresh()

    model: ClusterModel
    playback: Playback

    def refresh(self) -> None:
        """Update the model to the playground's current step. After a move forward, apply only the new events."""
        path = self.playground.current.path_from_root
        if self.step is None or self.step not in path:
            self._history = EventHistory(lead_in_s=math.inf)  # A held message can be arbitrarily old.
            self.model = ClusterModel(tuple(path[0].process_states), self._history)
            self.step, self._applied_count = path[0], 0
        for step in path[path.index(self.step) :]:  # The last step that was applied may have grown since.
            self.model.apply_playground_step(
                step.events[self._applied_count if step is self.step else 0 :], step.timers
            )
        self.step, self._applied_count = path[-1], len(path[-1].events)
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
