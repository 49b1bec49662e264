"""Carries out what a person asks for, off the window's thread, and brings back how it went.

What can be done to a node is listed here; keys.py says by which key, and menus.py offers it.
"""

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
    """Something that can be done to a node: its words before the node's name, and what is said afterwards."""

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
    """Something that can be done to a link: its words before and afterwards, with the names of its two nodes.

    `delay_ms` and `loss` (percent) stay as they are where they are None.
    """

    words: str
    done: str
    delay_ms: int | None = None
    loss: int | None = None
    one_way: bool = False

    def on(self, way: LinkFault) -> LinkFault:
        """What befalls messages afterwards, if this befell them before."""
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
"""What takes longer is said to be under way."""


class ActionRunner:
    """Runs actions on threads of their own; `said` has a sentence for each that ended.

    What makes no sense by what the `model` shows is refused before anybody is asked.
    """

    def __init__(self, controls: Controls, model: Model) -> None:
        self._controls, self._model = controls, model
        self._said: queue.SimpleQueue[str] = queue.SimpleQueue()
        self._under_way: dict[str, float] = {}
        self._answers: queue.SimpleQueue[tuple[str, Answer]] = queue.SimpleQueue()
        self.asked = ""
        """The job that the person wants to know about; "" once they look at something else."""

    def said(self) -> list[str]:
        """The sentences since the last call, also of what takes long. Never waits."""
        under_way = list(self._under_way.items())  # at once: the threads take out what has ended
        late = [what for what, since in under_way if time.monotonic() - since > LONG_S]
        found = [f"still trying to {what}" for what in late if self._under_way.pop(what, None) is not None]
        return found + [self._said.get() for _ in range(self._said.qsize())]

    # A node

    def can(self, what: NodeAction, id: int) -> tuple[bool, str]:
        """Whether it makes sense now, and the reason if not."""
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
        """Do it to the node; what is not possible is said with its reason."""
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
        """Do the first of these that is possible."""
        self.do(next((what for what in whats if self.can(what, id)[0]), whats[0]), id)

    # A link, the cluster, and more

    def can_change(self, one: int, other: int, what: LinkAction) -> tuple[bool, str]:
        """Whether it would change anything on this link, and the reason if not."""
        there, back = self._model.way(one, other), self._model.way(other, one)
        wanted = what.on(there)
        if there == wanted and (what.one_way or back == wanted):
            return False, "it is so"
        return self._controls.can("disturb_links" if what in DISTURB else "set_links", 0)

    def change_link(self, one: int, other: int, what: LinkAction | None = None) -> None:
        """Do this to the link between the two nodes; else cut it, or make it whole where anything is in force."""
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
        """Cut all links between these nodes and the others."""
        links = [link for id in ids for link in self._model.links_of(id) if link[1] not in ids]
        names = phrases.names(ids) if ids else "nobody"
        able = self._controls.can("set_links", 0) if links else (False, "that leaves no two parts")
        act = partial(self._controls.set_links, links, cut=True)
        self._begin(f"part {names} from the others", able, act, f"{names} cut off from the others")

    def heal(self) -> None:
        """Make all links whole."""
        links = [link for link in combinations(self._model.ids, 2) if self._model.is_disturbed(*link)]
        able = self._controls.can("set_links", 0) if links else (False, "they are")
        act = partial(self._controls.set_links, links, cut=False)
        self._begin("make all links whole", able, act, "all links are whole")

    def submit(self) -> None:
        """Submit sample jobs."""
        able = self._controls.can("submit", 0)
        self._begin("submit jobs", able, self._controls.submit_samples, "sample jobs were submitted")

    def add_node(self) -> None:
        """Start another server, which joins the cluster."""
        self._begin("add a node", self._controls.can("add_node", 0), self._controls.add_node)

    @property
    def can_ask(self) -> bool:
        """Whether a cluster runs that can be asked why a job waits."""
        return self._controls.can("why", 0)[0]

    def ask_why(self, job: str) -> None:
        """Ask why this job waits; `answered` has it once it is known."""
        self.asked = job

        def ask() -> None:
            self._answers.put((job, self._controls.why(job)))

        self._begin(f"ask why job {job} waits", self._controls.can("why", 0), ask)

    def answered(self) -> Sequence[tuple[str, Answer]]:
        """What came of `ask_why`, if the person still wants to know. Never waits."""
        found = [self._answers.get() for _ in range(self._answers.qsize())]
        return [(job, answer) for job, answer in found if job == self.asked]

    def open(self, what: str, show: Callable[[], None]) -> None:
        """Open another window, which takes until that is closed."""
        run = partial(self._run, what, show, "")
        threading.Thread(target=run, name=what, daemon=True).start()

    def _begin(
        self, what: str, able: tuple[bool, str], act: Callable[[], str | None], done: str = ""
    ) -> None:
        """Do what is possible, which says how it went or is said to be `done`."""
        is_possible, reason = able
        if not is_possible:
            self._said.put(f"cannot {what}: {reason}")
            return
        self._under_way[what] = time.monotonic()
        self._start(what, partial(self._run, what, act, done))

    def _start(self, what: str, run: Callable[[], None]) -> None:
        """Let it run beside the window, which waits for nothing."""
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
