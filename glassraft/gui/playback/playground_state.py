"""The state of a playground window: the cluster model and playback for the user's step, and the simulation's clock."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import ClassVar, Final

from glassraft.events import EventRecord, records
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.event_history import EventHistory
from glassraft.gui.model.message_animation import find_message_fates
from glassraft.gui.model.replication_progress import find_pending_entry
from glassraft.gui.playback.playback import Playback
from glassraft.gui.playback.skipped_events import SeenMoment
from glassraft.gui.statements.skip_statements import EventsSkipped
from glassraft.playground.history_tree import HistoryStep
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario.network import TICK_MS

MIN_ANIMATION_SPEED_FACTOR: Final = 0.2
"""Playback speed for animating a playground step, as a fraction of real time. Each simulated event takes 20 ms."""

MAX_STEP_REPLAY_DURATION_S: Final = 12.0
"""Maximum seconds for animating a playground step. A step with many events is played faster to fit."""


SIMULATED_MS_PER_S: Final = 200
"""The pace at speed 1: a message travels for half a second, and an election timeout lasts three to six seconds."""

MAX_IDLE_MS: Final = 100_000
"""Simulated time without a user's action after which to pause. It bounds the history, which then still fits a link."""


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

    @property
    def is_up_to_date(self) -> bool:
        return self.step is self.playground.current and self._applied_count == len(self.step.events)

    def find_unshown_commands(self) -> Sequence[str]:
        """Return the commands of the steps that follow the displayed one, up to the playground's current step."""
        path = self.playground.current.path_from_root
        later = path[path.index(self.step) + 1 :] if self.step in path else ()
        return [line for step in later for line in step.line.splitlines()]

    def refresh(self, *, stops_at_replies: bool = False) -> None:
        """Update the model to the playground's current step. After a move forward, apply only the new events.

        With `stops_at_replies`, stop after a leader has counted a copy of its pending entry. All messages take equally
        long, so the count would otherwise jump past the majority.
        """
        path = self.playground.current.path_from_root
        if self.step is None or self.step not in path:
            self._history = EventHistory(lead_in_s=math.inf)  # A held message can be arbitrarily old.
            self.model = ClusterModel(tuple(path[0].process_states), self._history)
            self.step, self._applied_count = path[0], 0
        for step in path[path.index(self.step) :]:  # The last step that was applied may have grown since.
            first, end = self._applied_count if step is self.step else 0, len(step.events)
            if stops_at_replies and step is path[-1]:
                end = self._find_next_stop(step.events, first)
            self.model.apply_playground_step(step.events[first:end], step.timers)
            if end == len(step.events):
                for node, mono in step.clocks.items():
                    self.model.workers.clock.record_scripted_time(node, mono)
            self.model.metrics.catalog.results |= step.job_results
        self.step, self._applied_count = path[-1], end
        # Node statuses are known, so kills need not be inferred.
        self.playback = Playback(self.model, self._history, live=True)

    def finish_displayed_step(self) -> EventsSkipped | None:
        """Apply the events that a stop at a reply has held back, and return what the user has missed."""
        assert self.step is not None
        seen = SeenMoment(self.playback.model)
        if held_back := self.step.events[self._applied_count :]:
            self.model.apply_playground_step(held_back, self.step.timers)
            self._applied_count = len(self.step.events)
        return seen.find_skipped_events(self.model)

    def _find_next_stop(self, events: Sequence[EventRecord], first: int) -> int:
        """Return the position after the next counted copy, and after the commit if that copy completes a majority."""
        end = next((i + 1 for i in range(first, len(events)) if self._counts_copy(events[i])), len(events))
        return end + 1 if end < len(events) and isinstance(events[end], records.Commit) else end

    def _counts_copy(self, event: EventRecord) -> bool:
        if not isinstance(event, records.Progress):
            return False
        index = find_pending_entry(self.model.node(event.node))
        return index is not None and event.match >= index

    @property
    def displayed_step(self) -> HistoryStep:
        """The step that the model shows. During its animation, this is only the part that has been played."""
        assert self.step is not None
        is_whole = self.playback.is_showing_present and self._applied_count == len(self.step.events)
        return self.step if is_whole else self.step.until(self.playback.model.now)

    def start_animated_replay(self, since: float) -> None:
        """Start an animated replay from time `since` to the current step."""
        fates = find_message_fates(self.playground.events)
        self.playback = Playback(self.model, self._history, live=True, fates=fates)
        self.playback.seek(since)
        self.playback.speed = max(MIN_ANIMATION_SPEED_FACTOR, (self.model.now - since) / MAX_STEP_REPLAY_DURATION_S)
        self.playback.is_playing = True


@dataclass(slots=True)
class SimulationClock:
    SPEEDS: ClassVar = (0.5, 1.0, 2.0, 4.0)

    is_running: bool = False
    speed: float = 1.0
    _due_ms: float = 0.0
    _idle_ms: int = 0

    def take_due_ms(self, elapsed_s: float) -> int:
        """Return the time to simulate after `elapsed_s` real seconds, in whole ticks. The rest is kept for later."""
        ticks, self._due_ms = divmod(self._due_ms + elapsed_s * self.speed * SIMULATED_MS_PER_S, TICK_MS)
        self._idle_ms += int(ticks) * TICK_MS
        return int(ticks) * TICK_MS

    def reset_idle_time(self) -> None:
        self._idle_ms = 0

    @property
    def is_idle_too_long(self) -> bool:
        return self._idle_ms >= MAX_IDLE_MS
