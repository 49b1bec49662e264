"""The RPC methods' access to their node, and the conversion of rejected requests to XML-RPC faults.

The methods are registered before the driver exists, so `Backend.attach` supplies the node's components later.
"""

import time
from collections.abc import Callable, Mapping
from typing import Any, Final, Protocol, TypeVar

from glassraft.errors import BadArgument
from glassraft.events.writer import EventWriter
from glassraft.jobqueue.canonical import parse
from glassraft.raft.configuration import Address
from glassraft.replica.driver import LOOK_TIMEOUT_S, Driver
from glassraft.replica.inputs import Input, NotServed, Result
from glassraft.replica.job_waiters import FinishedJobs
from glassraft.replica.link_faults import Links
from glassraft.replica.long_polls import LongPolls
from glassraft.replica.replica import NEVER, PENDING_S, Replica
from glassraft.rpc.faults import Fault
from glassraft.service.worker_registry import WorkersSeen
from glassraft.storage.queue_store import QueueStore
from glassraft.util import host_port

LONGEST_WAIT_S = 60.0
"""Maximum seconds that a long-polling call waits before it responds. The client then calls again."""

BYTES_AT_ONCE = 1024 * 1024
"""Approximate size limit for a list in a response. The client requests the rest in another call."""

T = TypeVar("T")

ELECTION_AWAITED_S: Final = 0.2
LOOK_AGAIN_S: Final = 0.005


class QueueBackend(Protocol):
    """The interface that the queue's RPC methods need from a node, or from an embedded queue without Raft."""

    id: int
    finished: FinishedJobs
    workers: WorkersSeen
    queue: QueueStore

    def enqueue(self, item: Input) -> None:
        """Submit an input for processing. The result is delivered to the input's completion."""

    def unserved(self, result: Result | None) -> Fault:
        """Return the fault for a request that was not served, with the leader's address if that is relevant."""

    def no_quorum(self, name: str, fate: str) -> Fault:
        """Return a fault that reports a missing quorum. `consequence` describes the effect on the request."""

    def stale_ms(self) -> int | None:
        """Return the milliseconds since this node was last up to date with the leader, or None on the leader."""

    def now_ms(self) -> int:
        """Return this node's estimate of the cluster time, in milliseconds. Safe to call from any thread."""

    def leads_in(self) -> int | None:
        """Return the current term if this node is the leader, otherwise None."""

    def leads_soon(self) -> bool:
        """Return True if this node is the leader, after waiting briefly for any election to finish."""

    def overview(self) -> Mapping[str, Any]:
        """Return `{"nodes": status by ID, "troubles": warning messages}`. Both are empty except on the leader."""

    def leads_for_s(self) -> float:
        """Return the seconds for which this node has been the leader."""

    def last_index(self) -> int:
        """Return the index of the last log entry, applied or not. Call this only from within the Ready loop."""

    @property
    def takes(self) -> LongPolls:
        """The Take requests that are waiting for jobs. Use this only from within the Ready loop."""


class Backend:
    """The `QueueBackend` of a real node, which also gives the other RPC methods access to the replica."""

    def __init__(self, id: int, cluster_id: str, links: Links | None = None) -> None:
        self.id = id
        self.cluster_id = cluster_id
        self.links = links or Links()
        self.finished = FinishedJobs()
        self.workers = WorkersSeen()

    def serve(self, replica: Replica, driver: Driver, queue: QueueStore, writer: EventWriter) -> None:
        """Connect the backend to the node's replica, driver, queue and event writer."""
        self.replica = replica
        self.driver = driver
        self.enqueue = driver.enqueue
        self.queue = queue
        self.writer = writer

    def seen(self, see: Callable[[Replica], T], timeout_s: float = LOOK_TIMEOUT_S) -> T:
        """Call `callback` with the replica inside the Ready loop and return its result, or raise `TimeoutError`."""
        seen: list[T] = []
        self.driver.look(lambda replica: seen.append(see(replica)), timeout_s)
        return seen[0]

    def unserved(self, result: Result | None) -> Fault:
        why = result.why if isinstance(result, NotServed) else "no_quorum"
        if why == "no_quorum":
            return self.no_quorum("outcome_unknown", "the command may still be committed")
        if why == "full":
            return Fault.named("full", "too many commands wait for a majority of the nodes; try again later")
        if isinstance(result, NotServed) and why == "no_room":
            return Fault.named("full", result.detail)
        if why == "too_new":
            return Fault.named("not_yet", "not every node runs a program that can do this: update the others")
        if why == "shutting_down":
            return Fault.named("shutting_down", f"n{self.id} is shutting down")
        name = "outcome_unknown" if why == "deposed" else "not_leader"
        said = {
            "deposed": f"n{self.id} lost the lead meanwhile",
            "transferring": f"n{self.id} hands its lead over",
        }.get(why, f"n{self.id} does not lead")
        server, addresses = self.replica.server, self.replica.addresses
        leader = server.leader_id
        detail: dict[str, Any] = {
            "leader_id": 0,
            "members": len(server.configuration.voters),
            "nodes": self.members_at(),
        }
        if leader is None or leader == self.id or leader not in addresses:
            return Fault.named(name, f"{said}, and no leader is known yet", detail)
        host, port = addresses[leader]
        detail |= {"leader_id": leader, "host": host, "port": port}
        return Fault.named(name, f"{said}; ask n{leader} at {host_port.to_text(host, port)}", detail)

    def members_at(self) -> list[Address]:
        server, addresses = self.replica.server, self.replica.addresses
        return [addresses[id] for id in server.members if id in addresses]

    def no_quorum(self, name: str, fate: str) -> Fault:
        voters = len(self.replica.server.configuration.voters)
        needed = voters // 2 + 1
        return Fault.named(
            name,
            f"no quorum: n{self.id} got no answer from a majority ({needed} of {voters} nodes are "
            f"needed) within {PENDING_S:g} s; {fate}",
            {"needed": needed, "members": voters},
        )

    def stale_ms(self) -> int | None:
        if self.replica.server.role == "leader":
            return None
        replica = self.replica
        # never caught up since the start, so use the age of its last applied entry
        if replica.had_all_at == -NEVER:
            return max(0, replica.now_ms() - replica.queue.machine.now_ms)
        return int((time.monotonic() - replica.had_all_at) * 1000)

    def now_ms(self) -> int:
        return self.replica.now_ms()

    def leads_in(self) -> int | None:
        server = self.replica.server
        return server.current_term if server.role == "leader" else None

    def leads_soon(self) -> bool:
        """Wait briefly for any election to end, which saves clients retries. Return True if this node is leader."""
        until = time.monotonic() + ELECTION_AWAITED_S
        while self.replica.server.leader_id is None and time.monotonic() < until:
            time.sleep(LOOK_AGAIN_S)
        return self.leads_in() is not None

    def overview(self) -> Mapping[str, Any]:
        """Return the result of the leader's last health check, which runs once per second. Empty on a follower."""
        overview = self.replica.overview
        return {"nodes": overview.nodes, "troubles": [trouble.text for trouble in overview.troubles]}

    def leads_for_s(self) -> float:
        return self.replica.overview.leads_for_s(self.replica.clock.monotonic())

    def last_index(self) -> int:
        return self.replica.server.log.last_index

    @property
    def takes(self) -> LongPolls:
        return self.replica.takes


def leading_term(backend: QueueBackend) -> int:
    """Return the current term if this node is the leader, otherwise raise a `not_leader` fault."""
    term = backend.leads_in()
    if term is None:
        raise backend.unserved(NotServed("not_leader"))
    return term


def from_json(text: str, what: str) -> Any:
    """Parse an RPC parameter that contains JSON, or raise a `BadArgument` that names the parameter."""
    try:
        return parse(text)
    except BadArgument as error:
        raise BadArgument(f"{what}: {error}") from None
