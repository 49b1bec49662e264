"""What a window can ask of a cluster: the protocol, and the controls of a window that only looks on.

Nothing of tkinter here. Next: process_controls.py, those that reach a cluster's processes; actions.py, which
offers them to a person.
"""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Literal, NoReturn, Protocol

from glassraft.errors import GlassraftError
from glassraft.explanation import Answer

CLICK_TIMEOUT_S = 5.0
"""How long a click may look for a leader before it says that there is none."""

NodeChange = Literal["kill", "restart", "pause", "resume", "make_leader", "remove"]
"""What can be done to a node: end its process at once, as a crash would (SIGKILL); start it again; stop it in its
tracks, so that it keeps its connections and says nothing (SIGSTOP); let it go on (SIGCONT); have the leader hand its
lead over to it (diss. §3.10); let it be no member any more (diss. §4), though its process goes on."""

Action = NodeChange | Literal["submit", "set_links", "disturb_links", "add_node", "why"]
"""Links can be cut and made whole, and where one can disturb them, be slow and lossy. A running cluster can be asked
why a job waits."""

Link = tuple[int, int]
"""The ids of the two nodes that it connects."""


class Controls(Protocol):
    """Acts on nodes by their ids. The acts may take a while and are called on a thread of their own;
    `can` and `log_path` are called on the window's and answer at once. What fails raises GlassraftError.
    """

    def change(self, what: NodeChange, id: int) -> None:
        """Do this to the node."""

    def add_node(self) -> str:
        """Start another server, which joins the cluster; says in a few words how it goes on."""

    def set_links(
        self, links: Sequence[Link], *, cut: bool, one_way: bool = False, delay_ms: int = 0, loss: int = 0
    ) -> None:
        """Cut these links, so that nothing passes between their nodes, or make them whole again.

        One that is not cut may be late, and lose so many messages of a hundred. `one_way`: only what the first node of
        a link sends to the second.
        """

    def submit_samples(self) -> str | None:
        """Submit a handful of sample jobs; may say in a few words what was submitted."""

    def why(self, job: str) -> Answer:
        """Why this job waits, as the leader says."""

    def can(self, action: Action, id: int) -> tuple[bool, str]:
        """Whether the action is possible now, and the reason if not. `id` is 0 for what is no node's."""

    def log_path(self, id: int) -> Path | None:
        """The node's newest event file; None where it is not known."""


class ReadOnlyControls:
    """The controls of a window that did not start what it shows. `folder` holds the event files, if any.

    `why` asks about a job, where the cluster runs.
    """

    def __init__(
        self, reason: str, folder: Path | None = None, why: Callable[[str], Answer] | None = None
    ) -> None:
        self._reason = reason
        self._why = why
        self._folder = folder

    def change(self, what: NodeChange, id: int) -> None:
        """Refused."""
        self._refuse()

    def add_node(self) -> str:
        """Refused."""
        self._refuse()

    def set_links(
        self, links: Sequence[Link], *, cut: bool, one_way: bool = False, delay_ms: int = 0, loss: int = 0
    ) -> None:
        """Refused."""
        self._refuse()

    def submit_samples(self) -> str | None:
        """Refused."""
        self._refuse()

    def why(self, job: str) -> Answer:
        """As the cluster says, if it runs."""
        if self._why is None:
            raise GlassraftError(f"nobody can be asked: {self._reason}")
        return self._why(job)

    def can(self, action: Action, id: int) -> tuple[bool, str]:
        """Whoever looks on may ask; all else is refused for the reason given."""
        return action == "why" and self._why is not None, self._reason

    def log_path(self, id: int) -> Path | None:
        """The node's newest event file in the folder."""
        return self._folder / f"node-{id}.jsonl" if self._folder else None

    def _refuse(self) -> NoReturn:
        raise GlassraftError(f"this window cannot do that: {self._reason}")
