"""The interface through which a trial drives a cluster, whether simulated or real."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple, Protocol

NODE_IDS: Final = (1, 2, 3)
KEPT_ENTRIES_WHEN_COMPACTED: Final = 4
REQUEST_TIMEOUT_S: Final = 30.0
JOB_LEASE_MS: Final = 3_600_000
"""Long enough that no lease expires during a trial."""

JobRecord = Mapping[str, Any]


class TrialFailed(Exception):
    """The cluster violated the guarantee, or did not recover."""


class NodeCrashed(TrialFailed):
    """A node ended with a traceback instead of a message."""


class JobRanAgain(TrialFailed):
    """A worker claimed a job whose result had been acknowledged."""


def check_completions(responses: Sequence[Mapping[str, Any]]) -> None:
    """Raise `TrialFailed` if the response to a completion rejects a job, which means that its claim was lost."""
    for response in responses:
        if not response["ok"]:
            raise TrialFailed(f"an acknowledged claim was lost: {response}")


class NodeStatus(NamedTuple):
    """The status that a running node reports."""

    repair_stage: str
    """During a repair "waiting", "rejoining" or "snapshot", and otherwise empty."""
    voters: tuple[int, ...] = ()
    last_index: int = 0
    applied_index: int = 0
    digest: str = ""


class Cluster(Protocol):
    """Nodes with real files. A request that gets no response in time raises `TrialFailed`."""

    settle_s: float
    """Seconds within which the running nodes elect a leader and a repair that needs no other node ends."""

    def raft_file(self, node: int) -> Path: ...

    def start(self, node: int) -> None: ...

    def stop(self, node: int, *, kill: bool = False) -> None:
        """Stop a node cleanly or kill it. Do nothing if it has already exited."""

    def make_leader(self, node: int) -> None: ...

    def scrub(self, node: int) -> None:
        """Let a node check all its files now, as its background scrub would later."""

    def wait_until(self, condition: Callable[[], bool], timeout_s: float) -> bool:
        """Let the cluster run until `condition` holds. Return False if the timeout expires first."""

    def status(self, node: int) -> NodeStatus | None:
        """Return a node's status, or None if it does not respond."""

    def repairs(self, node: int) -> Sequence[str]:
        """Return the stages of all the `repair` events that a node has reported."""

    def exit_cause(self, node: int) -> str:
        """Return the message with which a node exited, or "". Raise `NodeCrashed` after a traceback."""

    def submit(self, jobs: Sequence[Mapping[str, Any]], timeout_s: float = REQUEST_TIMEOUT_S) -> list[str]: ...

    def take(self, count: int) -> list[JobRecord]: ...

    def complete(self, items: Sequence[tuple[str, int, Any]]) -> None:
        """Complete jobs, each given as (ID, fencing token, result)."""

    def read_jobs(self, node: int) -> list[JobRecord] | None:
        """Return the full record of every job in a node's own queue file, or None if it responds with an error."""


class Leadership(NamedTuple):
    """The term and the voters of a node that considers itself the leader."""

    term: int
    voters: tuple[int, ...]


class OperatedCluster(Cluster, Protocol):
    """A cluster, or an embedded queue as node 1, with the commands that the manual gives to an operator."""

    def leaders(self) -> Mapping[int, Leadership]: ...

    def run_doctor(self) -> str:
        """Return what `doctor` advises."""

    def accept_damage(self, node: int) -> None:
        """Start a stopped node with `--accept-damage`. For an embedded queue, delete its checksums and open it."""

    def join(self, node: int, leader: int) -> None:
        """Remove a node from the leader's cluster if it is a member, move its files away, and start it with --join."""
