"""The main window, which adds pointer and keyboard handling and explanation cards to the frame loop in `base.py`."""

import tkinter
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from glassraft.errors import GlassraftError
from glassraft.events import INVARIANTS
from glassraft.explain import ClusterState, why_not_leading
from glassraft.gui.controllers import menus
from glassraft.gui.controllers.keys import KEYS, NAMED, Key, named
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Measure
from glassraft.gui.export.screenshot import write
from glassraft.gui.narration import explanations
from glassraft.gui.narration.source_code import source_of
from glassraft.gui.scene import (
    event_list,
    framed,
    help,
    jobs,
    links,
    logs,
    rules,
    script,
    spacetime,
    timeline,
)
from glassraft.gui.state.event_history import Place, end_of
from glassraft.gui.state.view_state import What
from glassraft.gui.windows.base import FramedWindow
from glassraft.gui.windows.panels import is_shortcut, is_up
from glassraft.playground.state_import import as_printed, lines_of, that_go_along

NO_PRE_VOTES = (
    "# Here elections go by Figure 2 alone: a node whose timer runs out stands at once, without a pre-vote."
)
"""A script comment which warns that the playground, unlike the original cluster, does not use pre-vote."""


class Window(FramedWindow):
    """The interactive window for a live or recorded cluster. Raises `DisplayMissing` without a display."""

    keys: Sequence[Key] = KEYS

    # Pointer

    def _bind(self) -> None:
        root = self.root
        root.protocol("WM_DELETE_WINDOW", self.close)
        root.report_callback_exception = self._failed
        root.bind("<Configure>", self._resized)
        root.bind("<Key>", self._key)
        for name, painter in self.panels.painters.items():
            canvas = painter.canvas
            canvas.bind("<Motion>", lambda event, name=name: self._moved(name, event))  # type: ignore[misc]
            canvas.bind("<Leave>", lambda event, name=name: self._left(name))  # type: ignore[misc]
            canvas.bind("<Button-1>", lambda event, name=name: self._clicked(name, event))  # type: ignore[misc]
            canvas.bind("<Button-3>", lambda event, name=name: self._clicked(name, event))  # type: ignore[misc]
        self.panels.painters["time"].canvas.bind("<B1-Motion>", self._dragged)
        self.panels.painters["cluster"].canvas.bind("<B1-Motion>", self._draws)
        self.panels.painters["cluster"].canvas.bind("<ButtonRelease-1>", self._let_go)
        wheels = {"tabs": self._wheel, "logs": self._wheel_in_logs}
        for wheel in ("<MouseWheel>", "<Button-4>", "<Button-5>"):
            for name, turned in wheels.items():
                self.panels.painters[name].canvas.bind(wheel, turned)

    def _resized(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        if event.widget is self.root:
            self._size = (event.width, event.height)
            self._lay_out()

    def _moved(self, name: str, event: "tkinter.Event[tkinter.Misc]") -> None:
        self._point(name, self.panels.what_at(name, event))
        self.panels.show_whole(name, event)

    def _left(self, name: str) -> None:
        self._point(name, None)
        self.panels.show_whole(name, None)

    def _point(self, name: str, what: What | None) -> None:
        if what != self.view.over:
            self.view.over = what
            self.panels.painters[name].canvas.configure(cursor="hand2" if what and what[0] != "cell" else "")
            self.panels.redraw(name)

    def _clicked(self, name: str, event: "tkinter.Event[tkinter.Misc]") -> None:
        self.panels.close_list()
        self.runner.asked = ""
        what = self.panels.what_at(name, event)
        match what:
            case ("node", int(id)):
                self.view.selected = id
                self.panels.redraw()
                asks = menus.of_sight(id, why_not_leading(self.moment, id).question, self.press)
                acts = self._acts_on(id) if self._is_now() else []
                self.panels.open_menu([*acts, *asks], name, what, self._key)
            case ("link", int(one), int(other)) if event.num == 3:
                if self._is_now():
                    self.runner.change_link(one, other)
            case ("link", *_):
                self.view.line = [self._place(event)]
            case ("cell", int(id), int(index), _):
                card = explanations.of_entry(self.beginning, id, index, self.play_on)
                self.panels.open_card(card, name, what, self._context)
            case ("job", str(job)) if self._live and self.playback.is_present and self.runner.can_ask:
                self.runner.ask_why(job)
            case ("job", str(job)):
                self.panels.open_card(
                    explanations.of_job(self.playback.model, job), name, what, self._context
                )
            case ("tab", str(tab)):
                self.view.tab = next(known for known, _ in self.view.tabs if known == tab)
            case ("next", int(id)):
                self.panels.open_card(explanations.of_next_index(self.moment, id), name, what, self._context)
            case ("said", int(serial)):
                self._ask_why_said(serial, what)
            case ("cause", int(id), int(clock), *message):
                self.view.ask_about(id, clock)
                if message and (about := self._about_message(str(message[0]))):
                    self.panels.open_card(about, name, what, self._context)
            case ("source", str(function)):
                self._show_source(function)
            case ("invariants",):
                self._list("What must always hold", *self._invariants())
            case ("key", str(key)):
                self.press(key)
            case ("more", *keys):
                entries = menus.of_keys([named(self.keys)[str(key)] for key in keys], self.press)
                self.panels.open_menu(entries, name, what, self._key)
            case ("speed",):
                self.travel(self.playback.slower)
            case ("moment",):
                self._dragged(event)
            case _ if name == "cluster":
                self.view.selected = None
                self.view.line = [self._place(event)] if event.num == 1 else []
        self.panels.redraw()

    # Explanations

    @property
    def moment(self) -> ClusterState:
        """The displayed state of the cluster, as the input for explanations."""
        return explanations.moment_of(self.playback.model)

    @property
    def beginning(self) -> ClusterState:
        """The displayed state as a playground would import it: without pre-votes or messages that a script cannot
        send.
        """
        return as_printed(that_go_along(self.moment))

    def _then(self, position: Place) -> ClusterState:
        """Return the cluster's state at a history position, as the input for explanations."""
        return explanations.moment_of(self.playback.then(position))

    def _ask_why_said(self, serial: int, what: What) -> None:
        """Open a card that explains the event described by the sentence with the given serial number."""
        said = next((each for each in self.playback.sentences() if each.serial == serial), None)
        if said is not None and said.ask is not None:
            context = self._context(self.panels.boxes["tabs"])
            when = f"So it was at {context.clock(said.position.at)} s."
            card = explanations.Card(said.ask(self._then(said.position)), when)
            self.panels.open_card(card, "tabs", what, self._context)

    def _about_message(self, message: str) -> explanations.Card | None:
        """Return a card that explains a message in the Messages tab, based on the state after its reply arrived."""
        ended = spacetime.ended(self._context(self.panels.boxes["tabs"]), message)
        return explanations.of_message(self._then(end_of(ended)), message)

    def _acts_on(self, id: int) -> Sequence[menus.Entry]:
        return menus.of_node(id, self.runner)

    def ask_about_chosen(self) -> None:
        """Open a card that explains why the selected node is not the leader."""
        if (id := self._chosen()) is not None:
            self._answer(explanations.of_node(self.moment, id, self._answer))

    def _answer(self, card: explanations.Card) -> None:
        """Open an explanation card next to the selected node."""
        what = ("node", self.view.selected) if self.view.selected is not None else None
        self.panels.open_card(card, "cluster", what, self._context)

    def see_as_chosen(self) -> None:
        """Switch between showing only what the selected node can know and showing everything."""
        if (id := self._chosen()) is not None:
            self.view.see_as(id)

    def _chosen(self) -> int | None:
        """Return the ID of the selected node. If there is none, show a notice and return None."""
        if self.view.selected is None:
            self._say("choose a node first: its number, or a click")
        return self.view.selected

    def play_on(self, lines: Sequence[str], name: str = "") -> None:
        """Show what the scenario `lines` do from the displayed state. A subclass may use `name` to label the run."""
        self.try_out(lines)

    def _jobs(self) -> list[tuple[str, str]]:
        """Return (task, state) for each recent job, or an empty list unless the live present is shown."""
        is_known = self._live and self.playback.is_present
        return [(job.task, job.state) for job in self.model.measures.newest()] if is_known else []

    def try_out(self, lines: Sequence[str] = ()) -> None:
        """Open a playground that continues from the displayed state, with `lines` prepared as its next steps."""
        if self._lessons.try_out is None:
            return self._say("a playground is opened from a checkout")
        moment = self.moment
        if not moment.nodes:
            return self._say("no node has told anything yet, so there is nothing to go on from")
        script = [*lines_of(moment, self._jobs()), *lines]
        if any(node.settings.get("pre_vote") for node in moment.nodes.values()):
            script.insert(len(script) - len(lines), NO_PRE_VOTES)
        self.runner.open("open a playground", partial(self._lessons.try_out, script, len(lines), self.theme))
        self._say("a playground opens, which takes some seconds: what you do there harms nobody")

    # The lasso around nodes

    def _draws(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        """Extend the lasso to the pointer. A drag that began on a node draws no lasso."""
        self.view.draw(self._place(event))
        self.panels.redraw("cluster")

    def _place(self, event: "tkinter.Event[tkinter.Misc]") -> tuple[float, float]:
        return event.x / self.panels.scale, event.y / self.panels.scale

    def _let_go(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        """Cut the lassoed nodes off from the others, or open the link menu if the user only clicked a link."""
        within = links.drawn_around(self._context(self.panels.boxes["cluster"]))
        line, self.view.line = self.view.line, []
        what = self.panels.what_at("cluster", event)
        if len(line) > 1 and self._is_now():
            self.runner.part(within)
        elif len(line) == 1 and what is not None and what[0] == "link" and self._is_now():
            entries = menus.of_link(int(what[1]), int(what[2]), self.runner)
            self.panels.open_menu(entries, "cluster", what, self._key)
        self.panels.redraw("cluster")

    # Playback

    def travel(self, go: Callable[[], None]) -> None:
        """Call `move` to change the playback position, then clear the notice and reset the scroll positions."""
        go()
        self.view.notice = ""
        self.view.story_back = self.view.logs_back = 0
        self.panels.redraw()

    def _dragged(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        """Seek, in the next frame, to the time under the pointer on the timeline."""
        self._dragged_to = timeline.moment_at(
            self._context(self.panels.boxes["time"]), event.x / self.panels.scale
        )
        self.view.story_back = 0

    def _is_now(self) -> bool:
        """Return True unless the past of a live cluster is shown. Actions are impossible there, so show a notice."""
        is_past = self._live and not self.playback.is_present
        if is_past:
            self._say(f"this is the past: {NAMED['n'].cap} goes back to where you can act")
        return not is_past

    def _wheel(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        self.scroll(3 if is_up(event) else -3)

    def _wheel_in_logs(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        most = logs.most_back(self._context(self.panels.boxes["logs"]))
        self.view.logs_back = max(0, min(most, self.view.logs_back + (3 if is_up(event) else -3)))
        self.panels.redraw("logs")

    def scroll(self, rows: int) -> None:
        """Scroll the active tab up by `rows`, or down if `rows` is negative. The Messages tab zooms instead."""
        context, view = self._context(self.panels.boxes["tabs"]), self.view
        if view.tab == "jobs":
            view.jobs_down = max(0, min(jobs.most_down(context), view.jobs_down - rows))
        elif view.tab == "rules":
            view.rules_down = max(0, min(rules.most_down(context), view.rules_down - rows))
        elif view.tab == "messages":
            view.show_less(1 if rows > 0 else -1)
        else:
            most = (script if view.tab == "script" else event_list).most_back(context)
            view.story_back = max(0, min(most, view.story_back + rows))
        self.panels.redraw("tabs")

    # Keys

    def _key(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        if is_shortcut(event):
            return
        name = event.char.lower() if event.char and event.char.isprintable() else event.keysym
        if name not in named(self.keys):
            return  # An unbound key, such as Shift.
        is_listed = self.panels.list is not None
        self.panels.close_list()
        if name != "?" or not is_listed:
            self.press(name)

    def press(self, name: str) -> None:
        """Run the binding of the key with the given Tk name."""
        key = named(self.keys)[name]
        if key.only_now and not self._is_now():
            return
        if not key.node:
            key.acts[name](self)
        elif (id := self._chosen()) is not None:
            self.runner.do_either(key.node, id)
        self.panels.redraw()

    def choose(self, id: int | None) -> None:
        """Select the node with the given ID if it exists. None clears the selection."""
        if id is None or id in self.model.ids:
            self.view.select(id)

    def learn(self) -> None:
        if self._lessons.learn is not None:
            self.runner.open("open the lessons", partial(self._lessons.learn, self.theme))
            self._say("the lessons open in a window of their own, which takes a second or two")

    def turn_tab(self, by: int) -> None:
        """Switch to the tab `by` positions to the right, wrapping around."""
        names = [name for name, _ in self.view.tabs]
        self.view.tab = names[(names.index(self.view.tab) + by) % len(names)]

    def change_theme(self) -> None:
        self.theme = self.theme.turned()
        self.panels.colour(self.theme)

    def save_picture(self) -> None:
        """Ask the user for a file name, and save the displayed panels as an image."""
        file = self.panels.ask_file("moment.svg")
        if file is None:
            return
        size = round(self._size[0] / self.panels.scale), round(self._size[1] / self.panels.scale)
        try:
            write(file, self.root.title(), size, self.theme, self._pictures)
        except GlassraftError as error:
            self._say(str(error))
        else:
            self._say(f"written to {file}")

    def _pictures(self, measure: Measure) -> Sequence[tuple[Box, DisplayList]]:
        """Return the box and the current display list of each panel, with text widths from `measure`."""
        boxes = self.panels.boxes.items()
        return [(box, framed(name, replace(self._context(box), measure=measure))) for name, box in boxes]

    def open_keys(self) -> None:
        self._list("Keys", [(key.cap, key.words) for key in self.keys])

    # Help

    def _list(self, title: str, rows: Sequence[tuple[str, str]], alarms: Sequence[str] = ()) -> None:
        """Show a two-column list in an overlay, highlighting the rows whose text is in `alarms`."""
        size = help.size(rows, self.panels.fonts.measure)
        self.panels.open_list(*size, lambda box: help.picture(self._context(box), title, rows, alarms))

    def _show_source(self, function: str) -> None:
        """Show the source code of a Raft rule in an overlay."""
        found = source_of(function)
        if found is None:
            return self._say("its source is not on this machine")
        title, lines = f"raft/{found.file.name}, line {found.line}", found.lines
        size = help.source_size(title, lines, self.panels.fonts.measure)
        self.panels.open_list(*size, lambda box: help.source(self._context(box), title, lines))

    def _invariants(self) -> tuple[Sequence[tuple[str, str]], Sequence[str]]:
        """Return (paper section, description) for each invariant, and the descriptions of the violated ones."""
        broken = self.playback.broken()
        words = {
            name: f"{name}{' is broken' if name in broken else ''}: {each.meaning}"
            for name, each in INVARIANTS.items()
        }
        return [(INVARIANTS[name].section, words[name]) for name in words], [words[name] for name in broken]
