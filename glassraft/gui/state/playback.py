"""Playback control: a window shows either the present or a past time, which is paused or playing.

The present model continues to receive events while the past is shown.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from glassraft.gui.event_sources.base import Standing, State
from glassraft.gui.narration.narrator import Sentence
from glassraft.gui.state.event_history import BEGINNING, EventHistory, Place, Thing, end_of
from glassraft.gui.state.model import Model
from glassraft.gui.state.traffic import NOT_KNOWN, Traffic

SPEEDS: Final = (1.0, 1 / 3, 0.1, 1 / 30, 0.01)
"""Playback speeds as fractions of real time. Slow motion is needed because messages take under a millisecond."""

READING_S: Final = 0.2
"""Seconds for which playback pauses per word of a scenario's remark, so that the user can read it."""


class Playback:
    """The playback position and speed of a window. `model` is the model to draw."""

    def __init__(
        self, present: Model, history: EventHistory, *, live: bool, arrivals: Mapping[str, float] = NOT_KNOWN
    ) -> None:
        """Start at the present. For a recorded scenario, `arrival_times` maps message IDs to their receive times."""
        self.present = present
        self.model = present
        self.plays = False
        self.speed = SPEEDS[0]
        self._history, self._live = history, live
        self._arrivals = arrivals
        self._position = BEGINNING
        self._reading_s = 0.0
        """Seconds left in the pause for reading the latest remark."""

    @property
    def is_present(self) -> bool:
        """Whether the window follows the newest state rather than showing the past."""
        return self.model is self.present

    @property
    def is_scenario(self) -> bool:
        """Whether a recorded scenario is shown. Its timers are fired by script commands, not by the clock."""
        return self._arrivals is not NOT_KNOWN

    def sentences(self) -> Sequence[Sentence]:
        """Return the retained event descriptions up to the displayed time."""
        if self.is_present:
            return self.present.sentences
        return [each for each in self.present.sentences if each.position <= self._position]

    def broken(self) -> Sequence[str]:
        """Return the names of the invariants that were violated up to the displayed time."""
        alarms = self.present.alarms
        return [each.broken for each in alarms if self.is_present or each.position <= self._position]

    def happened(self, start: float, end: float, most: int) -> list[Thing]:
        """Return the last `limit` history items between two times. The range may extend past the displayed time."""
        return self._history.between(end_of(start), end_of(end), most)

    def then(self, position: Place) -> Model:
        """Return a model of the cluster at a history position, without changing what is displayed."""
        if self._history.begins is None:
            return self.model
        model, things = self._history.again(position)
        self._go_on(model, things, position.at)
        return model

    # Navigation

    def to_present(self) -> None:
        self.model, self.plays = self.present, False

    def hold(self) -> None:
        """Pause or resume playback. At the end of a recorded run, play it from the beginning."""
        self._reading_s = 0.0
        if not self.is_present:
            self.plays = not self.plays
        elif self._live:
            self.go_to(self.present.now)
        else:
            self.go_to(self._history.begins or self.present.now)
            self.plays = True

    def go_to(self, moment: float) -> None:
        """Pause at a wall-clock time in seconds, or at the nearest time that the history covers."""
        earliest = self._history.begins
        if earliest is None:
            return
        self.plays = False
        moment = min(max(moment, earliest), self.present.now)
        self._show(end_of(moment))

    def step(self, by: int, *, turns: bool = False) -> None:
        """Move to the next (`by=1`) or previous (`by=-1`) sentence. With `major_only`, skip all but major events."""
        if self._history.begins is None:
            return
        here, first = self._history.last if self.is_present else self._position, self._history.first
        told = {each.position for each in self.present.sentences if each.is_turn or not turns}
        on = [each for each in told if each > here]
        back = [each for each in told if first <= each < here]
        if by < 0:
            self._stand_after(max(back, default=first), told)
        elif on:
            self._stand_after(min(on), told)
        else:
            self.to_present()

    def _stand_after(self, position: Place, told: Collection[Place]) -> None:
        """Pause at `position`, showing only the messages since the preceding position in `stops`."""
        self.plays = False
        self._show(position)
        before = max((each for each in told if each < position), default=self._history.first)
        self.model.traffic.stand_between(before.at, position.at)

    def slower(self) -> None:
        """Switch to the next lower speed, wrapping from the lowest speed to real time."""
        self.speed = SPEEDS[(SPEEDS.index(self.speed) + 1) % len(SPEEDS)]

    def advance(self, passed_s: float) -> None:
        """Advance playback by `elapsed_s` seconds of real time, unless it is paused."""
        if not self.plays:
            return
        if self._reading_s > 0:
            self._reading_s -= passed_s
            return
        before = self._position
        moment = self.model.now + passed_s * self.speed
        if moment >= self.present.now:
            self.to_present()
        else:
            self._show(end_of(moment))
            self._reading_s = READING_S * self._words_of_remarks(before)

    def _words_of_remarks(self, before: Place) -> int:
        """Count the words in the scenario remarks between `before` and the displayed position."""
        new = (each for each in self.present.sentences if before < each.position <= self._position)
        return sum(len(each.text.split()) for each in new if not each.node)

    def _show(self, position: Place) -> None:
        """Display the state at a history position, replaying from a checkpoint if it is earlier or far ahead."""
        self._reading_s = 0.0
        model = self.model
        if self.is_present:
            model.end_sentences()  # Keeps the sentences that are already listed from changing.
        if self.is_present or position < self._position or position.at > model.now + self._history.lead_s:
            model, things = self._history.again(position)
            model.traffic = Traffic(self._arrivals)
        else:
            things = self._history.between(self._position, position)
        self._go_on(model, things, position.at)
        self.model, self._position = model, position

    def _go_on(self, model: Model, things: Iterable[Thing], moment: float) -> None:
        """Apply `items` to a past model, and set its time to `timestamp`."""
        for at, what in things:
            follows = at > moment - self._history.lead_s
            if follows:
                model.stand_at(at)
            model.happens(at, what, following=follows)
        model.stand_at(moment)
        if not self._live:
            self._mark_the_killed(model, moment)

    def _mark_the_killed(self, model: Model, moment: float) -> None:
        """Set the node statuses of a past model from the full run, since event files reveal a kill only at the
        restart.
        """
        for id, lane in self.present.lanes.items():
            state: State = "running" if lane.covers(moment) or not model.node(id).last_seq else "refusing"
            model.standings[id] = Standing(id, state, moment)
