"""The frame loop of a cluster window.

Each frame drains the event source, advances the model and paints the panels that are due. The Tk thread never
blocks, because sources and actions run on their own threads. `main.py` adds the handling of user input.
"""

import sys
import time
import traceback
from collections.abc import Iterator, Mapping, Sequence
from types import TracebackType

from glassraft.events import Event
from glassraft.explain import known_by
from glassraft.gui.controllers.actions import ActionRunner
from glassraft.gui.controllers.base import Controls
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.theme import LIGHT, Theme
from glassraft.gui.event_sources.base import NOT_ALL, RecordedSource, Source, wall_clock
from glassraft.gui.event_sources.live import LiveSource
from glassraft.gui.lesson_catalog import NO_LESSONS, Lessons
from glassraft.gui.narration import explanations
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.context import Offer
from glassraft.gui.state.event_history import EventHistory
from glassraft.gui.state.model import BUDGET_S, DELAY_S, Model
from glassraft.gui.state.playback import Playback
from glassraft.gui.state.traffic import NOT_KNOWN, arrivals_in
from glassraft.gui.state.view_state import LogWindow, View
from glassraft.gui.windows.canvas import give_usual_size, open_root
from glassraft.gui.windows.panels import Panels

FRAME_S = 1 / 60
STILL_FRAME_S = 1 / 12
REST_SHARE = 0.6
"""Minimum idle time after a live frame, as a fraction of the frame's work time. It leaves CPU time for local nodes."""

FOLDING, MOST_FOLDING = 0.1, 7
"""Fraction of the time between frames to spend on replaying events, and the maximum number of extra replay steps.

A window that is short of CPU time therefore draws less often but does not fall behind.
"""

TOUCHES = ("<Motion>", "<Button>", "<MouseWheel>", "<Key>")

READING_SHOWN_S = 0.5
"""Seconds between redraws while a recorded run loads. One redraw costs as much as replaying hundreds of events."""


class FramedWindow:
    """A window that draws an event source but handles no input. Raises `DisplayMissing` without a display."""

    model: Model
    playback: Playback
    runner: ActionRunner

    def __init__(
        self,
        title: str,
        members: Sequence[int],
        controls: Controls,
        source: Source,
        label: str = "",
        lessons: Lessons = NO_LESSONS,
        *,
        plays: bool = False,
        theme: Theme = LIGHT,
    ) -> None:
        """Create the window. `label` describes a source that is not a live cluster.

        With `autoplay`, a recorded scenario plays slowly from its beginning, and messages are animated with their
        actual durations. Otherwise a recorded run opens at its end.
        """
        self.root = open_root()
        self._members, self._controls, self.view, self.theme = members, controls, View(), theme
        arrivals = arrivals_in(source.events()) if plays and isinstance(source, RecordedSource) else NOT_KNOWN
        self._begin(source, arrivals)
        self.frames = 0
        self._glanced: float | None = None
        """The displayed time during low-rate polling, or None at full rate."""
        self._steps: Iterator[None] = iter(())
        """The remaining steps of the current frame."""
        self._worked_s, self._framed_at = 0.0, time.perf_counter()
        self._is_open = True
        self._next = ""
        """The Tk `after` ID of the next frame or frame step."""
        self._live, self._label, self._lessons, self._plays = source.live, label, lessons, plays
        self.panels = Panels(self.root, self.theme)
        self._unread: Iterator[Event] | None = None
        self._dragged_to: float | None = None
        self._advanced_at = time.monotonic()
        self._failures: set[str] = set()
        self._interrupted: BaseException | None = None
        self._arrange(title)
        self._bind()
        for touch in TOUCHES:
            self.root.bind(touch, lambda _: self._attend(), add="+")

    def _begin(self, source: Source, arrivals: Mapping[str, float] = NOT_KNOWN) -> None:
        """Switch to `source`, with a new and empty model, history, playback and action runner."""
        history = EventHistory()
        self._source, self.model = source, Model(self._members, history)
        self.playback = Playback(self.model, history, live=source.live, arrivals=arrivals)
        self.runner = ActionRunner(self._controls, self.model)

    def run(self) -> None:
        """Show the window until it is closed. Ctrl-C closes it and raises `KeyboardInterrupt`."""
        self.start()
        try:
            self.root.mainloop()
        finally:
            self._is_open = False
            self._source.stop()
        if self._interrupted is not None:
            raise self._interrupted

    def start(self) -> None:
        """Start the event source and schedule the first frame in Tk's main loop."""
        self._source.start()
        if isinstance(self._source, RecordedSource):
            self._unread = self._source.events()
        self._next = self.root.after(0, self._frame)

    @property
    def is_open(self) -> bool:
        return self._is_open

    def close(self) -> None:
        """Close the window, which makes `run` return."""
        self._is_open = False
        self._source.stop()
        self.root.after_cancel(self._next)
        self.root.quit()  # Otherwise the main loop would run until all windows of this process are closed.
        self.root.destroy()
        self.panels.forget()

    # Frames

    def _frame(self) -> None:
        """Start a frame. It runs in steps, so that Tk can handle user input in between."""
        self._steps = self._parts(time.perf_counter())
        self._worked_s = 0.0
        self._step()

    def _step(self) -> None:
        began, is_over = time.perf_counter(), True
        try:
            is_over = next(self._steps, self) is self  # The steps yield None, so `self` can be the sentinel.
        finally:
            self._worked_s += time.perf_counter() - began
            if self._is_open:
                self._next = (
                    self.root.after(self._rest_ms(), self._frame)
                    if is_over
                    else self.root.after(0, self._step)
                )

    def _rest_ms(self) -> int:
        """Return the milliseconds to wait before the next frame."""
        is_smooth = (self._moves and self._glanced is None) or self._unread is not None
        wished = FRAME_S if is_smooth else STILL_FRAME_S
        rest = self._worked_s * (REST_SHARE if self._live else 0.0)
        return max(1, round(1000 * max(wished - self._worked_s, rest)))

    def _parts(self, now: float) -> Iterator[None]:
        """Advance the model and paint the panels, yielding between steps. `now` is a `time.perf_counter` value."""
        before, self._glanced = self._glanced, self._glance()
        if before is not None and before == self._glanced and not self.model.has_more:
            return
        passed_s, self._framed_at = now - self._framed_at, now
        self._advance()
        yield
        for _ in range(min(MOST_FOLDING, round(passed_s * FOLDING / BUDGET_S))):
            if not self._live or not self.model.has_more:
                break
            self.model.advance(self._wall_clock())
            yield
        if self.root.winfo_viewable():
            yield from self.panels.paint(now, self._context, moves=self._moves)
        self.frames += 1

    def _attend(self) -> None:
        """Switch a live source to full-rate polling, because the user is active."""
        if isinstance(self._source, LiveSource):
            self._source.attention.attend()

    def _glance(self) -> float | None:
        """Return the time to display during low-rate polling, or None. The Messages tab and the past need full rate."""
        if self.view.tab == "messages" or not self.playback.is_present:
            self._attend()
        source = self._source
        return source.attention.glance(wall_clock() - DELAY_S) if isinstance(source, LiveSource) else None

    def _wall_clock(self) -> float:
        """Return the wall-clock time for `Model.advance`. During low-rate polling it moves in steps."""
        return wall_clock() if self._glanced is None else self._glanced + DELAY_S

    def _begin_anew(self, source: Source) -> None:
        """Discard all state and switch to `source`, because a different cluster runs at the same addresses."""
        self.panels.close_list()
        self.view = View(tabs=self.view.tabs, tab=self.view.tab)
        self._begin(source)
        source.start()
        self._say("another cluster runs here now")
        self.panels.redraw()

    def _advance(self) -> None:
        if isinstance(self._source, LiveSource) and (successor := self._source.successor()):
            self._begin_anew(successor)
        self.model.put(self._source.take())
        if self._live:
            self.model.advance(self._wall_clock())
        elif self._unread is not None:
            self._read_on(self._unread)
        if len(self.model.ids) != self._rows:  # A node has joined.
            self._lay_out()
        self._play()
        for words in self.runner.said():
            self._say(words)
        for job, answer in self.runner.answered():
            self.panels.open_card(explanations.Card(answer), "tabs", ("job", job), self._context)
        if self.view.forget_notice(time.monotonic()):
            self.panels.redraw("cluster")

    def _say(self, words: str) -> None:
        """Show a temporary notice in the Cluster panel."""
        self.view.say(words, time.monotonic())
        self.panels.redraw("cluster")

    @property
    def _moves(self) -> bool:
        """Whether the display changes without user input, because it shows a live cluster or playback is running."""
        return self.playback.plays or (self._live and self.playback.is_present)

    def _play(self) -> None:
        """Seek to the time that the user dragged to, or else advance a running playback."""
        now = time.monotonic()
        passed_s, self._advanced_at = now - self._advanced_at, now
        if self._dragged_to is not None:
            self.playback.go_to(self._dragged_to)
            self._dragged_to = None
            self.panels.redraw()
        elif self.playback.plays:
            self.playback.advance(passed_s)
            self.panels.redraw()

    def _read_on(self, past: Iterator[Event]) -> None:
        """Load the next portion of a recorded run, small enough to keep the window responsive."""
        if not self.model.load(past):
            if time.perf_counter() >= self.panels.drawn_at.get("cluster", 0.0) + READING_SHOWN_S:
                events = sum(node.last_seq for node in self.model.fold.nodes.values())
                self._say(f"reading: {events:,} events")
                self.panels.redraw()
            return
        self._unread = None
        self.view.notice, self.view.log_window = "", LogWindow()
        if isinstance(self._source, RecordedSource) and (unread := self._source.tell_unread()):
            self._label += NOT_ALL
            self._say(unread)
        if self._plays:
            self.playback.slower()
            self.playback.hold()
        self.panels.redraw()

    def _context(self, box: Box) -> RenderContext:
        """Return the render context for a panel that occupies `box`."""
        submits, cuts, adds = (self._controls.can(what, 0)[0] for what in ("submit", "set_links", "add_node"))
        tries = self._lessons.try_out is not None
        offer = Offer(submits, cuts, adds, self._lessons.learn is not None, self._live, self._label, tries)
        size = box.width, box.height
        shown, measure = self.playback.model, self.panels.fonts.measure
        eyes, card = self.view.eyes, self.panels.card
        return RenderContext(
            shown,
            self.view,
            self.theme,
            measure,
            *size,
            time.monotonic(),
            offer,
            self.playback,
            sight=None if eyes is None else known_by(explanations.moment_of(shown), eyes),
            majorities=card.majorities if card is not None else None,
            glances=self._glanced is not None,
        )

    def _arrange(self, title: str) -> None:
        root, scale = self.root, self.panels.scale
        root.title(title)
        root.minsize(*(round(side * scale) for side in layout.MINIMUM))
        self._size = give_usual_size(root, scale)
        self._lay_out()

    def _lay_out(self) -> None:
        self._rows = len(self.model.ids)
        self.panels.lay_out(*self._size, self._rows)

    def _bind(self) -> None:
        """Bind the pointer and key handlers. Subclasses override this method."""

    # Error handling

    def _failed(self, kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
        """Handle an exception from a Tk callback: close on Ctrl-C, or else print each distinct traceback once."""
        if isinstance(error, KeyboardInterrupt):
            self._interrupted = error
            self.close()
            return
        words = "".join(traceback.format_exception(kind, error, trace))
        if words not in self._failures:
            self._failures.add(words)
            print(f"the window could not draw something; it goes on\n{words}", file=sys.stderr)
