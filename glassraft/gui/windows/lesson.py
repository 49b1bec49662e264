"""Lesson windows, which ask the user to predict each step before showing it.

`SimulatedLessonWindow` runs a lesson in a playground. `real_cluster_lesson.py` has the variant for real processes.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from functools import partial
from operator import methodcaller
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.gui.controllers.key_bindings import ALL_EVENTS_KEY, KeyBinding, index_bindings_by_key_name
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.theme import LIGHT_THEME, Theme
from glassraft.gui.lesson_catalog import EMPTY_WINDOW_LAUNCHERS, WindowLaunchers
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.cluster_diagram import request_cards
from glassraft.gui.scene.lessons import lesson_logs
from glassraft.gui.scene.lessons.lesson_queue_facts import find_queue_picture
from glassraft.gui.scene.simple import queue_panel
from glassraft.gui.surface import KeyPressed, PointerEvent, PointerPressed, Surface, WindowRequest
from glassraft.gui.windows.main import MainWindow
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.learning.lesson_runner_base import LessonRunner
from glassraft.learning.playground_runner import PlaygroundLessonRunner

ANSWER_CHOICE_LETTERS: Final = "abcdef"
CONTINUE_KEYS: Final = (" ", "Return", "KP_Enter", "Right")


def add_lesson_key_bindings(keys: Sequence[KeyBinding]) -> Sequence[KeyBinding]:
    """Return `keys` with Space, the left and right arrows, Page Up and Page Down rebound to lesson navigation.

    The letters of the answers never do anything else in a lesson, so their usual actions need Shift.
    """
    omitted_keys = {" ", "Left", "Right", ALL_EVENTS_KEY}  # A lesson has its text in place of the list of events.
    answer_labels = {*ANSWER_CHOICE_LETTERS.upper()}
    forward, back = (lambda window: window.next_step()), (lambda window: window.previous_step())
    forward_unless_closing = methodcaller("next_step_unless_closing")
    kept = [_remove_handlers(key, ("Prior", "Next")) for key in keys if not omitted_keys & set(key.handlers)]
    return (
        KeyBinding("A … F", "choose an answer"),
        KeyBinding("Space →", "continue the lesson, or skip the animation", dict.fromkeys(CONTINUE_KEYS, forward)),
        KeyBinding("←", "previous step of the lesson", {"Left": back}),
        KeyBinding("PgDn", "continue, on a presenter's remote", {"Next": forward_unless_closing}),
        KeyBinding("PgUp", "go back, on a presenter's remote", {"Prior": back}),
        *[key._replace(needs_shift=key.label in answer_labels) for key in kept],
    )


def _remove_handlers(key: KeyBinding, names: Collection[str]) -> KeyBinding:
    return key._replace(handlers={name: handler for name, handler in key.handlers.items() if name not in names})


class LessonWindowBase(MainWindow, ABC):
    """The base class of lesson windows, which adds the Lesson tab and its input handling to the main window."""

    guide: LessonRunner
    has_next_lesson = False

    @abstractmethod
    def next_step(self) -> None:
        """Perform the current step of the lesson, or move to the next one."""

    @abstractmethod
    def previous_step(self) -> None:
        """Return to the previous step of the lesson."""

    def next_step_unless_closing(self) -> None:
        """Continue like `next_step`, but keep the window open if a presenter presses the key once too often."""
        if self.has_next_lesson or not self.guide.is_finished:
            self.next_step()

    def use_simple_view(self) -> None:
        """Show the view for which lessons are written. A later choice of the details applies to this window only."""
        self.view.shows_details = False
        self._update_simple_view()

    def select_choice(self, index: int) -> None:
        """Choose an answer to the current step's question, if it still accepts one."""
        self.guide.select_choice(index)
        self.panels.request_redraw("tabs")
        self._report_change()

    @property
    def shows_queues(self) -> bool:
        """Whether the lesson's picture of queues has replaced the ring of nodes."""
        return self._make_render_context(Box(0, 0, *self.surface.size)).lesson_picture is not None

    def describe_queues(self) -> Sequence[str]:
        """Return the picture of queues as lines of text in the learner's language."""
        context = self._make_render_context(Box(0, 0, *self.surface.size))
        lines = find_queue_picture(context).describe(self.guide.translate)
        if context.lesson_picture == "queues and logs":
            lines += lesson_logs.describe(context, self.guide.translate)
        return lines

    def describe_requests_and_jobs(self) -> Sequence[str]:
        """Return the cards of clients, and those of the queue if it is shown, as lines of text."""
        context = self._make_render_context(self.panels.boxes.get("queue", Box(0, 0, *self.surface.size)))
        lines = [card.text for card in request_cards.list_cards(context)]
        if "queue" in self.panels.boxes:
            lines += [f"{each.card.text} ({each.card.state})" for each in queue_panel.place_cards(context)]
        return lines

    def close_after_current_event(self) -> None:
        """Close the window in a timer, because the code that handles the current event may still draw."""
        self.surface.call_later(0, self.close)

    def _forget_hovered_choice(self) -> None:
        if self.view.hovered and self.view.hovered[0] == "choice":
            self._set_hovered_element("tabs", None)  # Otherwise it would shade an answer to the next question.

    def _use_lesson_layout(self, bottom_height: float = 112.0) -> None:
        """Switch to the lesson layout and show the Lesson tab. `bottom_height` is the height of the bottom panel."""
        self.set_layout(partial(layout.layout_lesson_panels, max_time_height=bottom_height))
        self.view.tabs = (("lesson", "Lesson"), *self.view.tabs)
        self.view.tab = "lesson"

    def _make_render_context(self, box: Box) -> RenderContext:
        return replace(
            super()._make_render_context(box), lesson_runner=self.guide, has_next_lesson=self.has_next_lesson
        )

    def _on_click(self, event: PointerPressed) -> None:
        match self.panels.clickable_element_at(event):
            case ("choice" | "lesson", _) if event.is_double:
                pass  # The first click may have led to a question, which the second would answer or reveal.
            case ("choice", int(index)):
                self.select_choice(index)
            case ("lesson", "on"):
                self.next_step()
            case ("lesson", "back"):
                self.previous_step()
            case ("key", " "):  # The bottom panel's button keeps the action that Space has outside lessons.
                index_bindings_by_key_name(super().key_bindings)[" "].handlers[" "](self)
                self.panels.request_redraw()
            case _:
                super()._on_click(event)

    def _on_selection_lasso_drag(self, event: PointerEvent) -> None:
        if not self.shows_queues:  # A lasso selects nodes by their positions in the ring.
            super()._on_selection_lasso_drag(event)

    def _on_key_press(self, event: KeyPressed) -> None:
        """Choose an answer if the key is one of the answer letters, and otherwise run the key's binding."""
        if event.is_repeat and event.key in (*CONTINUE_KEYS, "Next"):
            return  # The first press may have led to a question, which this one would reveal.
        self._forget_hovered_choice()
        letter = event.character.lower()
        if not letter or letter not in ANSWER_CHOICE_LETTERS or event.shift:
            return super()._on_key_press(event)
        choices = dict(zip(ANSWER_CHOICE_LETTERS, self.guide.current_step.displayed_choices, strict=False))
        if letter in choices:
            self.select_choice(choices[letter])


class SimulatedLessonWindow(LessonWindowBase, PlaygroundWindow):
    """A window that runs a lesson on simulated clusters. Raises `DisplayMissing` without a display."""

    key_bindings = add_lesson_key_bindings([key for key in PlaygroundWindow.key_bindings if key.label != "U"])
    can_run_simulation = False
    guide: PlaygroundLessonRunner

    def __init__(
        self,
        guide: PlaygroundLessonRunner,
        launchers: WindowLaunchers = EMPTY_WINDOW_LAUNCHERS,
        label: str = "",
        theme: Theme = LIGHT_THEME,
        *,
        save_progress: Callable[[], None] = lambda: None,
        animate: bool = True,
        next_lesson: int | None = None,
        has_next_lesson: bool = False,
        surface: Surface | None = None,
    ) -> None:
        """Create the window. `save_progress` is called after each step, and `animate` turns step animations on.

        `next_lesson` is the number of the lesson that the last step offers to open. A caller that opens the next
        lesson itself passes `has_next_lesson` instead, and reads `is_next_lesson_requested` after `run`.
        """
        self.guide, self._save_progress, self.animate = guide, save_progress, animate
        self._next_lesson, self.has_next_lesson = next_lesson, has_next_lesson or next_lesson is not None
        self.is_next_lesson_requested = False
        super().__init__(guide.playground, launchers, label, theme, surface=surface)
        self.set_title(f"Glassraft: {label or 'lesson'}")
        self._use_lesson_layout()

    def next_step(self) -> None:
        """Advance the lesson, unless there is an animation to skip or the user must first return from experimenting."""
        if self.playback.is_playing:
            self.playback.go_to_present()
            return self._leave_step_after_animation()
        if self.guide.is_learner_experimenting:
            self._save_progress()  # Record what the user saw outside the lesson before that run is hidden.
            return self._run_lesson_step(self.guide.return_to_lesson)
        if not self.guide.is_finished:
            animate = self.animate and not self.surface.prefers_reduced_motion
            self._run_lesson_step(partial(self.guide.run_step_or_go_to_next, stay=animate), animate=animate)
        elif self._next_lesson is None:
            self.is_next_lesson_requested = self.has_next_lesson
            self.close_after_current_event()
        else:
            request = WindowRequest("lesson", self._next_lesson)
            self.surface.call_later(0, partial(self._open_window, request, "the next lesson"))

    def _update_model_and_view(self) -> None:
        was_playing = self.playback.is_playing
        super()._update_model_and_view()
        if was_playing:
            self._leave_step_after_animation()

    def _leave_step_after_animation(self) -> None:
        """Go to the next step once a step without a result has been animated. Until then, its text stays."""
        guide = self.guide
        is_over = guide.has_step_run and not self.playback.is_playing and not guide.is_learner_experimenting
        if is_over and not guide.current_step.pauses_to_show_result:
            self._run_lesson_step(guide.run_step_or_go_to_next)

    def previous_step(self) -> None:
        self._run_lesson_step(self.guide.go_back)

    def open_course(self) -> None:
        """Return to the course, whose place this window has taken."""
        self.close_after_current_event()

    def _run_lesson_step(self, step: Callable[[], None], *, animate: bool = False) -> None:
        """Call `step` and show its result, animated if `animate` is True. Show a notice if the step fails."""
        start_time = self.model.now
        try:
            step()
        except GlassraftError as error:
            return self._show_notice(str(error))
        self.view.tab = "lesson"
        if self.guide.playground is not self.playground:
            self.set_playground(self.guide.playground)
            animate = False
        if self.playground.current is not self._playground_state.step:
            self._playground_state.refresh()
            if animate and self._playground_state.model.now > start_time:
                self._playground_state.start_animated_replay(start_time)
        self._show_current_step()
        self._save_progress()
        if animate:  # The step may have had no events to animate.
            self._leave_step_after_animation()
