"""Which moment is shown: the present, or one of the past, where time stands still or goes on.

The present goes on meanwhile and is never lost. Next: tape.py, which finds a moment again.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from glassraft.gui.event_sources.base import Standing, State
from glassraft.gui.narration.narrator import Sentence
from glassraft.gui.state.event_history import BEGINNING, EventHistory, Place, Thing, end_of
from glassraft.gui.state.model import Model
from glassraft.gui.state.traffic import NOT_KNOWN, Traffic

SPEEDS: Final = (1.0, 1 / 3, 0.1, 1 / 30, 0.01)
"""How fast the past is played, as parts of real time: messages take less than a thousandth of a second."""

READING_S: Final = 0.2
"""So long a word of a scenario's remark takes to be read; meanwhile nothing moves."""


class Playback:
    """The person's place in time. `model` is what is to be drawn."""

    def __init__(
        self, present: Model, history: EventHistory, *, live: bool, arrivals: Mapping[str, float] = NOT_KNOWN
    ) -> None:
        """`arrivals` as Traffic has them."""
        self.present = present
        self.model = present
        self.plays = False
        self.speed = SPEEDS[0]
        self._history, self._live = history, live
        self._arrivals = arrivals
        self._position = BEGINNING
        self._reading_s = 0.0
        """What is left of the time that the last remark takes."""

    @property
    def is_present(self) -> bool:
        """Whether the newest moment is shown, whatever it will be."""
        return self.model is self.present

    @property
    def is_scenario(self) -> bool:
        """Whether a script is played: there timers run out when it says so."""
        return self._arrivals is not NOT_KNOWN

    def sentences(self) -> Sequence[Sentence]:
        """What had happened by the moment that is shown, as far as it is remembered."""
        if self.is_present:
            return self.present.sentences
        return [each for each in self.present.sentences if each.position <= self._position]

    def broken(self) -> Sequence[str]:
        """The invariants that had been broken by the moment that is shown."""
        alarms = self.present.alarms
        return [each.broken for each in alarms if self.is_present or each.position <= self._position]

    def happened(self, start: float, end: float, most: int) -> list[Thing]:
        """What happened between two moments, up to the one that is shown or later; the last of it if it is too much."""
        return self._history.between(end_of(start), end_of(end), most)

    def then(self, position: Place) -> Model:
        """The cluster as it was there, to be asked about; what is shown stays."""
        if self._history.begins is None:
            return self.model
        model, things = self._history.again(position)
        self._go_on(model, things, position.at)
        return model

    # Ways through time

    def to_present(self) -> None:
        """Show what is, and go on with it."""
        self.model, self.plays = self.present, False

    def hold(self) -> None:
        """Let time stand still, or go on from where it stands; a finished run is played from its beginning."""
        self._reading_s = 0.0
        if not self.is_present:
            self.plays = not self.plays
        elif self._live:
            self.go_to(self.present.now)
        else:
            self.go_to(self._history.begins or self.present.now)
            self.plays = True

    def go_to(self, moment: float) -> None:
        """Show that moment (wall clock, seconds), or the nearest that is remembered. Time stands still there."""
        earliest = self._history.begins
        if earliest is None:
            return
        self.plays = False
        moment = min(max(moment, earliest), self.present.now)
        self._show(end_of(moment))

    def step(self, by: int, *, turns: bool = False) -> None:
        """To the next sentence (`by` 1) or the one before (-1); or only to those with which things took a turn."""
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
        """Stand still where something has just happened, and what was `told` before is past."""
        self.plays = False
        self._show(position)
        before = max((each for each in told if each < position), default=self._history.first)
        self.model.traffic.stand_between(before.at, position.at)

    def slower(self) -> None:
        """Play at the next lower speed; after the lowest, in real time again."""
        self.speed = SPEEDS[(SPEEDS.index(self.speed) + 1) % len(SPEEDS)]

    def advance(self, passed_s: float) -> None:
        """So much real time has passed."""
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
        """How many there are in what a scenario's author has said since that position: sentences of no node."""
        new = (each for each in self.present.sentences if before < each.position <= self._position)
        return sum(len(each.text.split()) for each in new if not each.node)

    def _show(self, position: Place) -> None:
        """The moment of that place."""
        self._reading_s = 0.0
        model = self.model
        if self.is_present:
            model.end_sentences()  # what is seen in the list stays as it is
        if self.is_present or position < self._position or position.at > model.now + self._history.lead_s:
            model, things = self._history.again(position)
            model.traffic = Traffic(self._arrivals)
        else:
            things = self._history.between(self._position, position)
        self._go_on(model, things, position.at)
        self.model, self._position = model, position

    def _go_on(self, model: Model, things: Iterable[Thing], moment: float) -> None:
        """This happened next to a model of the past, up to that moment."""
        for at, what in things:
            follows = at > moment - self._history.lead_s
            if follows:
                model.stand_at(at)
            model.happens(at, what, following=follows)
        model.stand_at(moment)
        if not self._live:
            self._mark_the_killed(model, moment)

    def _mark_the_killed(self, model: Model, moment: float) -> None:
        """Event files tell of a kill only where the next process starts; by now it is known."""
        for id, lane in self.present.lanes.items():
            state: State = "running" if lane.covers(moment) or not model.node(id).last_seq else "refusing"
            model.standings[id] = Standing(id, state, moment)
