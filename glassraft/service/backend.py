"""What stands behind a node's methods, and how they say that something was not served.

Made before the node has its driver, because its methods are offered first; `serve` hands over the rest.
Next: service.py, which puts the methods together.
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
"""A call that waits is answered after this at the latest; the client asks again."""

BYTES_AT_ONCE = 1024 * 1024
"""Of what an answer lists: the caller asks again for the rest."""

T = TypeVar("T")

ELECTION_AWAITED_S: Final = 0.2
LOOK_AGAIN_S: Final = 0.005


class QueueBackend(Protocol):
    """What the queue's own methods need: a node, or a queue without one (embedded/)."""

    id: int
    finished: FinishedJobs
    workers: WorkersSeen
    queue: QueueStore

    def enqueue(self, item: Input) -> None:
        """Hand over what arrived; its ticket tells what comes of it."""

    def unserved(self, result: Result | None) -> Fault:
        """Why something was not served here, and who may serve it."""

    def no_quorum(self, name: str, fate: str) -> Fault:
        """No majority answered in time, and what that means for what was asked."""

    def stale_ms(self) -> int | None:
        """How old what is read here may be, at least; None where this is who decides."""

    def now_ms(self) -> int:
        """Cluster time, as it is known here."""

    def leads_in(self) -> int | None:
        """The term in which this is who decides; None where it is not."""

    def leads_soon(self) -> bool:
        """Whether this is who decides; while there is an election, its end is awaited for a moment."""

    def overview(self) -> Mapping[str, Any]:
        """{"nodes": {id: how it is}, "troubles": sentences}, as a leader sees it; empty elsewhere."""

    def leads_for_s(self) -> float:
        """For how long this has been who decides."""

    def last_index(self) -> int:
        """Where the log ends, applied or not. For who answers from within a turn."""

    @property
    def takes(self) -> LongPolls:
        """The workers that wait now. For who answers from within a turn."""


class Backend:
    """One node, as its methods know it."""

    def __init__(self, id: int, cluster_id: str, links: Links | None = None) -> None:
        self.id = id
        self.cluster_id = cluster_id
        self.links = links or Links()
        self.finished = FinishedJobs()
        self.workers = WorkersSeen()

    def serve(self, replica: Replica, driver: Driver, queue: QueueStore, writer: EventWriter) -> None:
        """Whose driver to bring calls to."""
        self.replica = replica
        self.driver = driver
        self.enqueue = driver.enqueue
        self.queue = queue
        self.writer = writer

    def seen(self, see: Callable[[Replica], T], timeout_s: float = LOOK_TIMEOUT_S) -> T:
        """What is seen between two turns. TimeoutError where there is none in time."""
        seen: list[T] = []
        self.driver.look(lambda replica: seen.append(see(replica)), timeout_s)
        return seen[0]

    def unserved(self, result: Result | None) -> Fault:
        """Why something was not served here, and who may serve it."""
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
        """Where the members are."""
        server, addresses = self.replica.server, self.replica.addresses
        return [addresses[id] for id in server.members if id in addresses]

    def no_quorum(self, name: str, fate: str) -> Fault:
        """No majority answered in time, and what that means for what was asked."""
        voters = len(self.replica.server.configuration.voters)
        needed = voters // 2 + 1
        return Fault.named(
            name,
            f"no quorum: n{self.id} got no answer from a majority ({needed} of {voters} nodes are "
            f"needed) within {PENDING_S:g} s; {fate}",
            {"needed": needed, "members": voters},
        )

    def stale_ms(self) -> int | None:
        """How old what is read here may be: the time since this node had all that its leader had; None if it leads."""
        if self.replica.server.role == "leader":
            return None
        replica = self.replica
        if replica.had_all_at == -NEVER:  # what it has is as old as its last entry
            return max(0, replica.now_ms() - replica.queue.machine.now_ms)
        return int((time.monotonic() - replica.had_all_at) * 1000)

    def now_ms(self) -> int:
        """Cluster time, by the clocks that this node has heard; from any thread."""
        return self.replica.now_ms()

    def leads_in(self) -> int | None:
        """The term in which this node leads; None where it does not."""
        server = self.replica.server
        return server.current_term if server.role == "leader" else None

    def leads_soon(self) -> bool:
        """Whether this node leads. Who calls during an election would only have to ask again and again."""
        until = time.monotonic() + ELECTION_AWAITED_S
        while self.replica.server.leader_id is None and time.monotonic() < until:
            time.sleep(LOOK_AGAIN_S)
        return self.leads_in() is not None

    def overview(self) -> Mapping[str, Any]:
        """As a leader saw it a second ago at most; empty elsewhere."""
        overview = self.replica.overview
        return {"nodes": overview.nodes, "troubles": [trouble.text for trouble in overview.troubles]}

    def leads_for_s(self) -> float:
        """As the turns see it."""
        return self.replica.overview.leads_for_s(self.replica.clock.monotonic())

    def last_index(self) -> int:
        """Of this node's log."""
        return self.replica.server.log.last_index

    @property
    def takes(self) -> LongPolls:
        """Those that wait at this node."""
        return self.replica.takes


def leading_term(backend: QueueBackend) -> int:
    """The term in which this is who decides. Raises the Fault that says who may be instead."""
    term = backend.leads_in()
    if term is None:
        raise backend.unserved(NotServed("not_leader"))
    return term


def from_json(text: str, what: str) -> Any:
    """A parameter that is JSON. Raises BadArgument, which names it."""
    try:
        return parse(text)
    except BadArgument as error:
        raise BadArgument(f"{what}: {error}") from None
