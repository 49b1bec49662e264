"""The playground window, in which time is frozen and the user delivers messages and fires timers by clicking.

Unlike the main window, it can undo steps, and it shows the tree of runs in place of the timeline.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from glassraft.errors import GlassraftError
from glassraft.explain import ClusterState
from glassraft.gui.controllers import menus
from glassraft.gui.controllers.keys import KEYS, Key
from glassraft.gui.controllers.playground import AtOnce, PlaygroundControls
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.theme import LIGHT, Theme
from glassraft.gui.event_sources.base import Item
from glassraft.gui.lesson_catalog import NO_LESSONS, Lessons
from glassraft.gui.narration import explanations
from glassraft.gui.scene import RenderContext, held_messages
from glassraft.gui.state.playground_state import Watching
from glassraft.gui.state.view_state import TABS
from glassraft.gui.windows.main import Window
from glassraft.gui.windows.panels import is_up
from glassraft.playground.diff import compared
from glassraft.playground.history_tree import runs
from glassraft.playground.playground import Playground
from glassraft.util.console import command_line

if TYPE_CHECKING:
    import tkinter


def _keys() -> Sequence[Key]:
    """Return the main window's key bindings, with the playback keys replaced by playground commands."""
    of_time = {" ", ",", ".", "[", "]", "n", "t"}
    kept = [key for key in KEYS if not of_time & set(key.acts)]
    return (
        Key("Space", "what waits longest arrives", {" ": lambda window: window.deliver_next()}),
        Key("F", "all that waits arrives, and what comes of it", {"f": lambda window: window.do("flow")}),
        Key("G", "all that waits is lost", {"g": lambda window: window.do("drop")}),
        Key("T", "the chosen node's timer runs out", {"t": lambda window: window.fire_chosen()}),
        Key(",", "one step back", {",": lambda window: window.undo()}),
        Key(".", "one step on", {".": lambda window: window.redo()}),
        Key("[", "the run above", {"[": lambda window: window.turn_run(-1)}),
        Key("]", "the run below", {"]": lambda window: window.turn_run(1)}),
        Key("N", "name this run", {"n": lambda window: window.name_run()}),
        Key("W", "write it down as a script", {"w": lambda window: window.save()}),
        *kept,
    )


RIGHT = 3


class NothingMore:
    """An event source that delivers nothing, because a playground's events result from user actions."""

    live = False

    def start(self) -> None: ...
    def take(self) -> list[Item]:
        return []

    def stop(self) -> None: ...


class PlaygroundWindow(Window):
    """A window in which the user steps through a simulated cluster. Raises `DisplayMissing` without a display."""

    keys = _keys()

    def __init__(
        self, playground: Playground, lessons: Lessons = NO_LESSONS, label: str = "", theme: Theme = LIGHT
    ) -> None:
        self.take_up(playground)
        title, members = "Glassraft: playground", tuple(playground.here.states)
        super().__init__(title, members, self._table, NothingMore(), label, lessons, theme=theme)
        self.view.tabs = (("script", "Script"), *TABS)
        if playground.here.after:
            self._show_ahead()
        canvas = self.panels.painters["time"].canvas
        canvas.bind("<Double-Button-1>", self._clicked_twice)
        for wheel in ("<MouseWheel>", "<Button-4>", "<Button-5>"):
            canvas.bind(wheel, self._wheel_in_runs)
        self._show()

    def take_up(self, playground: Playground) -> None:
        self._watching = Watching(playground)
        self._table = self._controls = PlaygroundControls(playground, lambda: self.model)

    @property
    def playground(self) -> Playground:
        return self._watching.playground

    def _advance(self) -> None:
        for words in self.runner.said():
            self._say(words)
        if self.playground.here is not self._watching.here:
            self._watching.look()
            self._show()
        super()._advance()

    def _show(self) -> None:
        """Switch the window to the model of the playground's current step, and redraw."""
        self.model, self.playback = self._watching.model, self._watching.playback
        self.runner = AtOnce(self._table, self.model)
        self.view.story_back = self.view.logs_back = self.view.runs_down = 0
        if self.view.over and self.view.over[0] == "message":
            self.view.over = None  # Another message may have taken its index.
        self.panels.redraw()

    def _context(self, box: Box) -> RenderContext:
        return replace(super()._context(box), here=self.playground.here)

    @property
    def moment(self) -> ClusterState:
        """The displayed state of the cluster, including the held messages that can still arrive."""
        return explanations.moment_of(self.model, [each.id for each in self.playground.here.waiting])

    @property
    def beginning(self) -> ClusterState:
        """The displayed state, unchanged, because a playground continues without importing it."""
        return self.moment

    # Pointer

    def _clicked(self, name: str, event: "tkinter.Event[tkinter.Misc]") -> None:
        self.panels.close_list()
        what = self.panels.what_at(name, event)
        match what:
            case ("message", int(at)):
                self._offer_message(at)
            case ("timer", int(id)):
                self.fire(id)
            case ("step", int(serial)) if event.num == RIGHT:
                answer = compared(self.playground.here, self.playground.steps[serial])
                return self.panels.open_card(explanations.Card(answer), name, what, self._context)
            case ("step", int(serial)):
                self.playground.go_to(self.playground.steps[serial])
            case _:
                return super()._clicked(name, event)
        self.panels.redraw()

    def _clicked_twice(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        """Rename the run if a step was double-clicked. Elsewhere, treat the event as a second click."""
        match self.panels.what_at("time", event):
            case ("step", _):
                self.name_run()
            case _:
                self._clicked("time", event)

    def _offer_message(self, at: int) -> None:
        message = self.playground.here.waiting[at]
        acts = {
            "Deliver it": partial(self.do, f"release {message.chosen}"),
            "Lose it": partial(self.do, f"drop {message.chosen}"),
            "Deliver it twice": partial(
                self.do, f"duplicate {message.chosen}", *[f"release {message.chosen}"] * 2
            ),
            "Let it wait while others arrive": partial(self.do, f"aside {message.chosen}"),
        }
        about = explanations.of_message(self.moment, message.id)
        if about is not None:
            acts[about.answer.question] = partial(
                self.panels.open_card, about, "cluster", ("message", at), self._context
            )
        said, arguments = (
            held_messages.words(self.model, message),
            held_messages.arguments(self.model, message),
        )
        entries = menus.of_message(said, arguments, acts)
        self.panels.open_menu(entries, "cluster", ("message", at), self._key)

    # Actions

    def do(self, *lines: str) -> None:
        """Execute scenario commands in the playground, and show a notice if they fail."""
        try:
            self.playground.act(*lines)
        except GlassraftError as error:
            self._say(str(error))

    def play_on(self, lines: Sequence[str], name: str = "") -> None:
        """Record each line as a step of a run called `name`, then return to the current step so the user can redo
        them.
        """
        before = self.playground.here
        for line in lines:
            self.playground.do(line, skip_problems=True)
        run = self.playground.here.beginning
        run.name = run.name or name
        self.playground.go_to(before)
        self._show_ahead()

    def _show_ahead(self) -> None:
        """Open the Script tab, and tell the user how to step through the prepared steps."""
        self.view.tab = "script"
        self._say("it lies ahead: . or ▶ shows it step by step")
        self.panels.redraw()

    def _acts_on(self, id: int) -> Sequence[menus.Entry]:
        """Return a node's menu items, preceded by one that fires its timer, which is how an election starts."""
        reason = "" if self.playground.here.states[id] == "running" else "it does not run"
        said = held_messages.timer(self.model, id).partition(";")[0]
        return [menus.Entry(said, partial(self.fire, id), "T", reason), *super()._acts_on(id)]

    def _wheel_in_runs(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        most = len(self.playground.steps)
        self.view.runs_down = max(-most, min(most, self.view.runs_down + (-1 if is_up(event) else 1)))
        self.panels.redraw("time")

    def fire(self, id: int) -> None:
        """Fire a node's timer: the heartbeat timer of a leader, or the election timer of any other node."""
        self.do(f"{'heartbeat' if self.model.node(id).role == 'leader' else 'timeout'} n{id}")

    def deliver_next(self) -> None:
        """Deliver the oldest held message that has not been set aside."""
        first = next((each for each in self.playground.here.waiting if not each.is_aside), None)
        if first is None:
            self._say("no message waits: click a node's timer, or submit a job")
        else:
            self.do(f"release {first.chosen}")

    def fire_chosen(self) -> None:
        if (id := self._chosen()) is not None:
            self.fire(id)

    def undo(self) -> None:
        """Go back one step. The undone step remains in the tree of runs."""
        if not self.playground.undo():
            self._say("this is where it began")

    def redo(self) -> None:
        """Go forward one step along the most recently used branch."""
        if not self.playground.redo():
            self._say("nothing was done after this")

    def turn_run(self, by: int) -> None:
        """Go to the last step of the next (`by=1`) or previous (`by=-1`) run, wrapping around."""
        ends = [run.steps[-1] for run in runs(self.playground.start)]
        at = ends.index(self.playground.here.end)
        self.playground.go_to(ends[(at + by) % len(ends)])

    def name_run(self) -> None:
        run = self.playground.here.beginning
        name = self.panels.ask_words("What is this run called?", run.name)
        if name is not None:
            run.name = name.strip()

    def save(self) -> None:
        """Ask the user for a file name, and save the script that leads to the current step."""
        file = self.panels.ask_file("playground.txt")
        if file is None:
            return
        try:
            self.playground.save(file)
        except (GlassraftError, OSError) as error:
            self._say(f"could not write {file}: {error}")
        else:
            command = command_line("python", "visualizer.py", "--play", file)
            self._say(f"written to {file}: {command} plays it")
