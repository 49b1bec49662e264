"""The `ClusterControls` protocol, through which a window acts on a cluster, and its read-only implementation."""

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Literal, NoReturn, Protocol, runtime_checkable

from glassraft.errors import GlassraftError
from glassraft.explanation_types import Answer
from glassraft.gui.event_sources.base import WorkerStatus

USER_ACTION_TIMEOUT_S = 5.0
"""Seconds for which a user action searches for a leader before it fails."""

NodeOperation = Literal["kill", "restart", "pause", "resume", "make_leader", "remove"]
"""An operation on one node.

"kill", "pause" and "resume" send SIGKILL, SIGSTOP and SIGCONT; a paused node keeps its connections open.
"make_leader" transfers leadership to the node (diss. §3.10). "remove" ends its membership (diss. §4) but leaves
its process running.
"""

ClusterOperation = NodeOperation | Literal["submit", "set_links", "disturb_links", "add_node", "why"]
"""The name of any operation that the user can request on a cluster, for checking whether it is possible.

"set_links" cuts or heals links, "disturb_links" adds delay or loss, and "why" asks why a job is waiting.
"""

WorkerOperation = Literal["kill", "restart", "pause", "resume"]
"""An operation on one worker. A kill or a pause includes its job processes, as if its host had failed."""

SampleJob = Literal["payment", "idempotent_payment", "failing"]
"""A job that records a payment in each attempt, one that records it only once, or one that fails and is retried."""

NetworkLink = tuple[int, int]
"""A network link, given as the IDs of its two nodes."""

FEATURE_BY_OPERATION_BEYOND_FIGURE_2: Mapping[ClusterOperation, str] = {
    "make_leader": "leadership transfer",
    "add_node": "membership changes",
    "remove": "membership changes",
}
"""The operations that a student's Raft cannot perform, and the extension that each needs."""


class ClusterControls(Protocol):
    """The operations that a window can perform on a cluster. A failed operation raises `GlassraftError`.

    Operations may block, and are called on a background thread. `can_perform_operation` and `event_log_path` are
    called on the window's thread and must return immediately.
    """

    def perform_node_operation(self, operation: NodeOperation, id: int) -> None:
        """Kill, restart, pause, resume or remove a node, or transfer leadership to it."""

    def add_node(self) -> str:
        """Start a server that joins the cluster, and return a short status message."""

    def set_network_link_faults(
        self, links: Sequence[NetworkLink], *, cut: bool, one_way: bool = False, delay_ms: int = 0, loss: int = 0
    ) -> None:
        """Cut the given network links, or restore them with an optional delay and `loss` (in percent).

        With `one_way`, only messages from the first node of each link to the second are affected.
        """

    def submit_sample_jobs(self) -> str | None:
        """Submit few enough jobs to follow in the logs, and return a short status message or None."""

    def submit_many_jobs(self) -> str | None:
        """Submit enough jobs to keep the cluster busy, and return a short status message or None."""

    def explain_waiting_job(self, job: str) -> Answer:
        """Return the leader's explanation of why a job is waiting."""

    def can_perform_operation(self, action: ClusterOperation, id: int) -> tuple[bool, str]:
        """Return whether `action` is possible on node `id` (0 for the whole cluster), and the reason if not."""

    def event_log_path(self, id: int) -> Path | None:
        """Return the path of a node's newest event file, or None if it is unknown."""


@runtime_checkable
class WorkerControls(Protocol):
    """The part of the controls that acts on workers. A failed operation raises `GlassraftError`.

    `can_perform_worker_operation` and `worker_log_path` are called on the window's thread and must return immediately.
    """

    def can_perform_worker_operation(self, operation: WorkerOperation | Literal["add"], name: str) -> tuple[bool, str]:
        """Return whether the operation is possible on a worker ("" for "add"), and the reason if not."""

    def perform_worker_operation(self, operation: WorkerOperation, name: str) -> None:
        """Kill, restart, pause or resume a worker. A killed worker stays dead until it is restarted."""

    def add_worker(self) -> str:
        """Start one more worker, and return a short status message."""

    def worker_log_path(self, name: str) -> Path | None:
        """Return the path of a worker's log, or None if it is unknown."""


@runtime_checkable
class SampleJobControls(Protocol):
    """The part of the controls that submits the jobs of the menu. It is possible whenever "submit" is."""

    def submit_sample_job(self, kind: SampleJob) -> str | None:
        """Submit one job, and return a short status message or None."""


@runtime_checkable
class LauncherControls(Protocol):
    """The part of the controls that only a window which starts the cluster's processes has."""

    def take_failed_starts(self) -> Mapping[int, str]:
        """Return the reason of each node that has failed to start since the last call, by ID, without blocking."""

    def take_worker_changes(self) -> Sequence[WorkerStatus]:
        """Return the changes of the launcher's workers since the last call, in order, without blocking.

        The first call reports every worker.
        """


class PendingStart(Protocol):
    """The start of a cluster's processes, which waits for its window. No method blocks."""

    def begin(self) -> None:
        """Start the processes, unless that has happened."""

    @property
    def has_failed(self) -> bool: ...

    def find_starting_nodes(self) -> Collection[int]:
        """Return the IDs of the nodes that have neither served nor exited yet, until the start is over."""


class ReadOnlyClusterControls:
    """Cluster controls that reject every change, giving `reason`. Used for a recorded run.

    `directory` contains the event files, if any.
    """

    def __init__(self, reason: str, directory: Path | None = None) -> None:
        self._reason = reason
        self._directory = directory

    def perform_node_operation(self, operation: NodeOperation, id: int) -> None:
        self._raise_read_only_error()

    def add_node(self) -> str:
        self._raise_read_only_error()

    def set_network_link_faults(
        self, links: Sequence[NetworkLink], *, cut: bool, one_way: bool = False, delay_ms: int = 0, loss: int = 0
    ) -> None:
        self._raise_read_only_error()

    def submit_sample_jobs(self) -> str | None:
        self._raise_read_only_error()

    def submit_many_jobs(self) -> str | None:
        self._raise_read_only_error()

    def explain_waiting_job(self, job: str) -> Answer:
        raise GlassraftError(f"no running cluster can be queried: {self._reason}")

    def can_perform_operation(self, action: ClusterOperation, id: int) -> tuple[bool, str]:
        return False, self._reason

    def event_log_path(self, id: int) -> Path | None:
        return self._directory / f"node-{id}.jsonl" if self._directory else None

    def _raise_read_only_error(self) -> NoReturn:
        raise GlassraftError(f"this window is read-only: {self._reason}")
