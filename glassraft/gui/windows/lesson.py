"""Lesson windows, which ask the user to predict each step before showing it.

`LessonWindow` runs a lesson in a playground. `live_lesson.py` has the variant for real processes.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from glassraft.errors import GlassraftError
from glassraft.gui.controllers.keys import Key
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.theme import LIGHT, Theme
from glassraft.gui.lesson_catalog import NO_LESSONS, Lessons
from glassraft.gui.scene import RenderContext
from glassraft.gui.windows.main import Window
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.learning.playground_runner import Guide
from glassraft.learning.runner import Way

if TYPE_CHECKING:
    import tkinter

LETTERS: Final = "abcdef"


def with_lesson(keys: Sequence[Key]) -> Sequence[Key]:
    """Return `keys` with Space and the left and right arrows rebound to lesson navigation."""
    of_lesson = {" ", "Left", "Right"}
    on, back = (lambda window: window.go_on()), (lambda window: window.go_back())
    return (
        Key("Space →", "go on with the lesson, or skip what moves", {" ": on, "Return": on, "Right": on}),
        Key("←", "back in the lesson", {"Left": back}),
        *[key for key in keys if not of_lesson & set(key.acts)],
    )


class LessonWindowBase(Window, ABC):
    """The base class of lesson windows, which adds the Lesson tab and its input handling to the main window."""

    guide: Way

    @abstractmethod
    def go_on(self) -> None:
        """Perform the current step of the lesson, or move to the next one."""

    @abstractmethod
    def go_back(self) -> None:
        """Return to the previous step of the lesson."""

    def _make_room(self, lowest: float = 112.0) -> None:
        """Switch to the lesson layout and show the Lesson tab. `bottom_height` is the height of the bottom panel."""
        self.panels.arrange = partial(layout.lesson_panels, lowest=lowest)
        self._lay_out()
        self.view.tabs = (("lesson", "Lesson"), *self.view.tabs)
        self.view.tab = "lesson"

    def _context(self, box: Box) -> RenderContext:
        return replace(super()._context(box), guide=self.guide)

    def _clicked(self, name: str, event: "tkinter.Event[tkinter.Misc]") -> None:
        match self.panels.what_at(name, event):
            case ("choice", int(at)):
                self.guide.choose(at)
                self.panels.redraw("tabs")
            case ("lesson", "on"):
                self.go_on()
            case ("lesson", "back"):
                self.go_back()
            case _:
                super()._clicked(name, event)

    def _key(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        """Treat the letters of visible choices only as answers, so that a late key press cannot change the cluster."""
        guide, letter = self.guide, event.char.lower()
        is_led = not (guide.is_over or guide.is_off)
        if is_led and letter and letter in LETTERS[: len(guide.step.choices)]:
            guide.choose(LETTERS.index(letter))
            return self.panels.redraw("tabs")
        super()._key(event)


class LessonWindow(LessonWindowBase, PlaygroundWindow):
    """A window that runs a lesson in playgrounds. Raises `DisplayMissing` without a display."""

    keys = with_lesson(PlaygroundWindow.keys)
    guide: Guide

    def __init__(
        self,
        guide: Guide,
        lessons: Lessons = NO_LESSONS,
        label: str = "",
        theme: Theme = LIGHT,
        *,
        note: Callable[[Guide], None] = lambda guide: None,
        moves: bool = True,
    ) -> None:
        """Create the window. `save_progress` is called after each step. Without `animate`, steps show only their
        result.
        """
        self.guide, self._note, self._is_lively = guide, note, moves
        super().__init__(guide.playground, lessons, label, theme)
        self._make_room()

    def go_on(self) -> None:
        """Skip a running animation, return to the lesson if the user has left it, or else advance it by one step."""
        if self.playback.plays:
            return self.playback.to_present()
        if self.guide.is_off:
            self._note(self.guide)  # Record what the user saw outside the lesson before that run is hidden.
            return self._after(self.guide.follow)
        if self.guide.is_over:
            return self.close()
        self._after(self.guide.go_on, is_seen=self._is_lively)

    def go_back(self) -> None:
        self._after(self.guide.go_back)

    def _after(self, step: Callable[[], None], *, is_seen: bool = False) -> None:
        """Call `step` and show its result, animated if `animate` is True. Show a notice if the step fails."""
        began = self.model.now
        try:
            step()
        except GlassraftError as error:
            return self._say(str(error))
        self.view.tab = "lesson"
        if self.guide.playground is not self.playground:
            self.take_up(self.guide.playground)
            is_seen = False
        if self.playground.here is not self._watching.here:
            self._watching.look()
            if is_seen and self._watching.model.now > began:
                self._watching.replay(began)
        self._show()
        self._note(self.guide)
