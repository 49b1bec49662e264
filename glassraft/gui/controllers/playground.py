"""The controls of a playground window, which translate each user action into scenario commands."""

import re
from collections.abc import Callable, Sequence
from itertools import chain, count
from pathlib import Path
from string import ascii_lowercase

from glassraft.errors import GlassraftError
from glassraft.explanation import Answer
from glassraft.gui.controllers.actions import ActionRunner
from glassraft.gui.controllers.base import Action, Link, NodeChange
from glassraft.gui.state.model import Model
from glassraft.playground.playground import Playground

WORDS = {"kill": "crash", "restart": "restart", "pause": "pause", "resume": "resume"}
"""The scenario command for each operation on a node's process."""


class AtOnce(ActionRunner):
    """An `ActionRunner` that runs actions on the calling thread, because simulated actions finish immediately."""

    def _start(self, what: str, run: Callable[[], None]) -> None:
        run()


class PlaygroundControls:
    """Controls that act on the simulated nodes of a playground."""

    def __init__(self, playground: Playground, look: Callable[[], Model]) -> None:
        """Create the controls. `get_model` returns the model that the window currently shows."""
        self._playground, self._look = playground, look

    def can(self, action: Action, id: int) -> tuple[bool, str]:
        state = self._playground.here.states.get(id)
        match action:
            case "disturb_links":
                return False, "here each message waits for you"
            case "why":
                return False, "nobody works here"
            case "kill" | "pause" if state == "refusing":
                return False, "it is not running"
            case "pause" if state == "silent":
                return False, "it is paused"
            case "restart":
                return state == "refusing", "it runs"
            case "resume":
                return state == "silent", "it is not paused"
            case "make_leader" | "remove" if self._look().leader is None:
                return False, "nobody leads"
        return True, ""

    def change(self, what: NodeChange, id: int) -> None:
        match what:
            case "make_leader":
                self._playground.act(f"transfer n{self._leader()} n{id}")
            case "remove":
                self._playground.act(f"remove n{self._leader()} n{id}")
            case _:
                self._playground.act(f"{WORDS[what]} n{id}")

    def add_node(self) -> str:
        """Start a simulated host, ask the leader to add it to the cluster, and return a status message."""
        id = len(self._playground.here.states) + 1
        self._playground.act("machine", f"add n{self._leader()} n{id}")
        return f"n{id} was started, and votes once it has caught up"

    def set_links(
        self, links: Sequence[Link], *, cut: bool, one_way: bool = False, delay_ms: int = 0, loss: int = 0
    ) -> None:
        """Cut or heal links. A playground does not support `delay_ms` and `loss`, so they are ignored."""
        between = "->" if cut and one_way else "|"
        self._playground.act(
            *(f"{'cut' if cut else 'heal'} n{one} {between} n{other}" for one, other in links)
        )

    def submit_samples(self) -> str:
        """Submit one job to the leader, and return a status message."""
        return self.submit(self._leader())

    def submit(self, id: int) -> str:
        """Submit a job with an unused name to the given node, and return a status message."""
        script = " ".join(line.partition("#")[0] for line in self._playground.lines())
        taken = {*re.findall(r"\w+", script)}
        names = chain(ascii_lowercase, (f"job{number}" for number in count(27)))
        job = next(name for name in names if name not in taken)
        self._playground.act(f"propose n{id} {job}")
        return f"job {job} was submitted to n{id}"

    def why(self, job: str) -> Answer:
        """Raise `GlassraftError`, because a playground has no workers to claim jobs."""
        raise GlassraftError("nobody works here")

    def log_path(self, id: int) -> Path | None:
        return None

    def _leader(self) -> int:
        """Return the ID of the leader with the highest term. Raises `GlassraftError` if no node is the leader."""
        leader = self._look().leader
        if leader is None:
            raise GlassraftError("nobody leads: let a node's timer run out, and the votes arrive")
        return leader.id
