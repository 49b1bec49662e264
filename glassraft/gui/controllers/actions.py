"""The user's actions on nodes and links, and the runner that executes them on background threads."""

import os
import queue
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from functools import partial
from itertools import combinations
from typing import Literal, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.events.link_faults import LinkFault
from glassraft.explanation import Answer
from glassraft.gui.controllers.base import Controls, NodeChange
from glassraft.gui.narration import phrases
from glassraft.gui.state.model import Model


class NodeAction(NamedTuple):
    """An action on a node. `label` precedes the node's name in menus, and `done_message` reports success."""

    name: NodeChange | Literal["cut", "connect", "open_log"]
    words: str
    done: str = ""


KILL = NodeAction("kill", "Kill", "n{} was killed")
RESTART = NodeAction("restart", "Restart", "n{} was started again")
PAUSE = NodeAction("pause", "Pause", "n{} is paused")
RESUME = NodeAction("resume", "Resume", "n{} goes on")
MAKE_LEADER = NodeAction("make_leader", "Hand the lead to", "n{} leads")
REMOVE = NodeAction("remove", "Let the cluster go on without", "n{} is no member any more")
CUT = NodeAction("cut", "Cut off", "n{} is cut off from all others")
CONNECT = NodeAction("connect", "Connect", "n{} is connected again")
OPEN_LOG = NodeAction("open_log", "Open the log of")


class LinkAction(NamedTuple):
    """An action on a link. `label` and `done_message` are format strings that take the two node names.

    If `delay_ms` or `loss` (in percent) is None, the link keeps its current value.
    """

    words: str
    done: str
    delay_ms: int | None = None
    loss: int | None = None
    one_way: bool = False

    def on(self, way: LinkFault) -> LinkFault:
        """Return the link fault that results from applying this action to the current `fault`."""
        loss = 0 if way.is_cut else way.loss
        return LinkFault(
            way.delay_ms if self.delay_ms is None else self.delay_ms, loss if self.loss is None else self.loss
        )


CUT_LINK = LinkAction("Cut {} off from {}", "{} and {} exchange nothing any more", 0, 100)
CUT_ONE_WAY = LinkAction(
    "Lose all that {} sends to {}", "{} does not reach {} any more", 0, 100, one_way=True
)
MAKE_WHOLE = LinkAction("Connect {} with {}", "{} and {} are connected again", 0, 0)
DISTURB = (
    *(
        LinkAction(f"Slow: {ms} ms each way", f"{{}} and {{}} hear each other {ms} ms late", ms)
        for ms in (80, 300, 1000)
    ),
    *(
        LinkAction(f"Lossy: {loss} %", f"{{}} and {{}} lose {loss} % of their messages", None, loss)
        for loss in (10, 30, 60)
    ),
)

LONG_S = 1.0
"""Seconds after which a notice reports that an action is still running."""


class ActionRunner:
    """Runs user actions on background threads, and collects a notice about the outcome of each.

    An action that is impossible according to `model` is rejected without contacting the cluster.
    """

    def __init__(self, controls: Controls, model: Model) -> None:
        self._controls, self._model = controls, model
        self._said: queue.SimpleQueue[str] = queue.SimpleQueue()
        self._under_way: dict[str, float] = {}
        self._answers: queue.SimpleQueue[tuple[str, Answer]] = queue.SimpleQueue()
        self.asked = ""
        """The ID of the job whose explanation the user awaits, or "" after the user has clicked elsewhere."""

    def said(self) -> list[str]:
        """Return the new notices about finished and slow actions, without blocking."""
        under_way = list(self._under_way.items())  # Copy, because the action threads remove entries.
        late = [what for what, since in under_way if time.monotonic() - since > LONG_S]
        found = [f"still trying to {what}" for what in late if self._under_way.pop(what, None) is not None]
        return found + [self._said.get() for _ in range(self._said.qsize())]

    # Node actions

    def can(self, what: NodeAction, id: int) -> tuple[bool, str]:
        """Return whether an action on a node is currently possible, and the reason if not."""
        leader, links = self._model.leader, self._model.links_of(id)
        cut = [link for link in links if self._model.is_cut(*link)]
        match what.name:
            case "make_leader" | "remove" if self._model.state(id) == "outside":
                return False, "it is no member"
            case "make_leader" if leader is not None and leader.id == id:
                return False, "it leads"
            case "make_leader" if links and cut == list(links):
                return False, "it is cut off"
            case "cut" if cut:
                return False, "it is cut off"
            case "connect" if not cut:
                return False, "it is connected"
            case "cut" | "connect":
                return self._controls.can("set_links", 0)
            case "open_log":
                path = self._controls.log_path(id)
                return path is not None and path.exists(), "it has no log file here"
            case name:
                return self._controls.can(name, id)

    def do(self, what: NodeAction, id: int) -> None:
        """Start an action on a node, or queue a notice that explains why it is not possible."""
        act: Callable[[], str | None]
        match what.name:
            case "open_log":
                act = partial(_open, str(self._controls.log_path(id)))
            case "cut" | "connect":
                act = partial(self._controls.set_links, self._model.links_of(id), cut=what.name == "cut")
            case name:
                act = partial(self._controls.change, name, id)
        self._begin(f"{what.words.lower()} n{id}", self.can(what, id), act, what.done.format(id))

    def do_either(self, whats: Sequence[NodeAction], id: int) -> None:
        """Run the first of `actions` that is possible on a node. If none is, report why the first is not."""
        self.do(next((what for what in whats if self.can(what, id)[0]), whats[0]), id)

    # Link and cluster actions

    def can_change(self, one: int, other: int, what: LinkAction) -> tuple[bool, str]:
        """Return whether an action on a link is permitted and would change it, and the reason if not."""
        there, back = self._model.way(one, other), self._model.way(other, one)
        wanted = what.on(there)
        if there == wanted and (what.one_way or back == wanted):
            return False, "it is so"
        return self._controls.can("disturb_links" if what in DISTURB else "set_links", 0)

    def change_link(self, one: int, other: int, what: LinkAction | None = None) -> None:
        """Apply an action to the link between two nodes. By default, heal a faulty link and cut a healthy one."""
        what = what or (MAKE_WHOLE if self._model.is_disturbed(one, other) else CUT_LINK)
        way = what.on(self._model.way(one, other))
        act = partial(
            self._controls.set_links,
            [(one, other)],
            cut=way.is_cut,
            one_way=what.one_way,
            delay_ms=way.delay_ms,
            loss=way.loss,
        )
        names = f"n{one}", f"n{other}"
        doing = what.words.format(*names)
        self._begin(
            doing[0].lower() + doing[1:], self._controls.can("set_links", 0), act, what.done.format(*names)
        )

    def part(self, ids: Sequence[int]) -> None:
        """Cut all links between the given nodes and the rest of the cluster."""
        links = [link for id in ids for link in self._model.links_of(id) if link[1] not in ids]
        names = phrases.names(ids) if ids else "nobody"
        able = self._controls.can("set_links", 0) if links else (False, "that leaves no two parts")
        act = partial(self._controls.set_links, links, cut=True)
        self._begin(f"part {names} from the others", able, act, f"{names} cut off from the others")

    def heal(self) -> None:
        links = [link for link in combinations(self._model.ids, 2) if self._model.is_disturbed(*link)]
        able = self._controls.can("set_links", 0) if links else (False, "they are")
        act = partial(self._controls.set_links, links, cut=False)
        self._begin("make all links whole", able, act, "all links are whole")

    def submit(self) -> None:
        able = self._controls.can("submit", 0)
        self._begin("submit jobs", able, self._controls.submit_samples, "sample jobs were submitted")

    def add_node(self) -> None:
        self._begin("add a node", self._controls.can("add_node", 0), self._controls.add_node)

    @property
    def can_ask(self) -> bool:
        """Whether a running cluster is available to explain why a job is waiting."""
        return self._controls.can("why", 0)[0]

    def ask_why(self, job: str) -> None:
        """Ask the cluster why a job is waiting. The result becomes available from `drain_explanations`."""
        self.asked = job

        def ask() -> None:
            self._answers.put((job, self._controls.why(job)))

        self._begin(f"ask why job {job} waits", self._controls.can("why", 0), ask)

    def answered(self) -> Sequence[tuple[str, Answer]]:
        """Return the job explanations that have arrived and that the user still awaits, without blocking."""
        found = [self._answers.get() for _ in range(self._answers.qsize())]
        return [(job, answer) for job, answer in found if job == self.asked]

    def open(self, what: str, show: Callable[[], None]) -> None:
        """Call `show`, which blocks until its window is closed, on a background thread."""
        run = partial(self._run, what, show, "")
        threading.Thread(target=run, name=what, daemon=True).start()

    def _begin(
        self, what: str, able: tuple[bool, str], act: Callable[[], str | None], done: str = ""
    ) -> None:
        """Start `callback` if permitted, and queue a notice: its result, `done_message`, or why it did not run."""
        is_possible, reason = able
        if not is_possible:
            self._said.put(f"cannot {what}: {reason}")
            return
        self._under_way[what] = time.monotonic()
        self._start(what, partial(self._run, what, act, done))

    def _start(self, what: str, run: Callable[[], None]) -> None:
        """Call `run` on a daemon thread, so that the window does not block."""
        threading.Thread(target=run, name=what, daemon=True).start()

    def _run(self, what: str, act: Callable[[], str | None], done: str) -> None:
        try:
            if said := act() or done:
                self._said.put(said)
        except (GlassraftError, OSError) as error:
            self._said.put(f"could not {what}: {error}")
        finally:
            self._under_way.pop(what, None)


def _open(path: str) -> str:
    if sys.platform == "win32":
        os.startfile(path)
    else:
        opener = "open" if sys.platform == "darwin" else "xdg-open"
        try:
            subprocess.Popen([opener, path], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        except FileNotFoundError:
            return f"there is no {opener} here; the log is {path}"
    return f"opened {path}"
