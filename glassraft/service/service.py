"""The methods that a node serves, put together: docs/wire.md describes them for the other side.

Each checks its arguments and brings an arrival to the driver. It waits for what comes of that and says so, or
returns a future, which the turn answers (rpc/call_context.py). The peers' are in peer_calls.py, the queue's in
queue_methods.py, an operator's in administration.py; here is what the window and tools ask. node.py serves them.
"""

import os
import time
from bisect import bisect_right
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from functools import partial, wraps
from itertools import accumulate
from typing import Any

from glassraft import __version__
from glassraft.events.writer import EventWriter
from glassraft.replica.driver import Driver
from glassraft.replica.job_waiters import FinishedJobs
from glassraft.replica.link_faults import Links
from glassraft.replica.replica import Replica
from glassraft.replica.state import wire_state
from glassraft.rpc.authorization import Guard
from glassraft.rpc.faults import Fault
from glassraft.rpc.http_pages import Pages
from glassraft.rpc.methods import as_fault
from glassraft.service.administration import Administration
from glassraft.service.backend import BYTES_AT_ONCE, Backend
from glassraft.service.backups import Backups
from glassraft.service.http_pages import NodePages
from glassraft.service.queue_methods import queue_methods
from glassraft.service.raft_methods import PeerCalls
from glassraft.service.responses import CommandFuture
from glassraft.storage.queue_store import QueueStore
from glassraft.util.build_id import build

EVENTS_AT_ONCE = 2_000


class Service:
    """One node's methods."""

    def __init__(
        self,
        id: int,
        cluster_id: str,
        links: Links | None = None,
        founders: Mapping[str, Any] | None = None,
        guard: Guard | None = None,
        retire: Callable[[str], None] = lambda successor: None,
    ) -> None:
        """`links` are those that the node's network goes by, too; `founders` is what Founders answers.

        `guard`: whom the node's server asks, if anybody. `retire` ends the node, whose cluster goes on without it at
        that address.
        """
        self._guard = guard
        self._retire = retire
        self._founders = dict(founders or {})
        self._backend = Backend(id, cluster_id, links)
        self.peer_calls = PeerCalls(self._backend)

    @property
    def finished(self) -> FinishedJobs:
        """Who waits for jobs to finish."""
        return self._backend.finished

    def serve(self, replica: Replica, driver: Driver, queue: QueueStore, writer: EventWriter) -> None:
        """Whose driver to bring calls to."""
        self._backend.serve(replica, driver, queue, writer)

    def methods(self) -> dict[str, Callable[..., Any]]:
        """What clients, workers and tools may call, by name. What peers may is in `peer_calls`."""
        operator, backups = Administration(self._backend), Backups(self._backend)
        asked = queue_methods(self._backend) | {
            "AddServer": operator.add_server,
            "RemoveServer": operator.remove_server,
            "TransferLeadership": operator.transfer_leadership,
            "SetLinks": operator.set_links,
            "MakeBackup": backups.make_backup,
            "ReadBackup": backups.read_backup,
        }
        return {
            **{name: self._recorded(name, method) for name, method in asked.items()},
            "State": self.state,
            "Events": self.events,
            "Ping": self.ping,
            "Founders": self.founders,
            "Retire": self.retire,
        }

    def pages(self) -> Pages:
        """What a plain GET is answered with, by path."""
        return NodePages(self._backend, self._guard).pages()

    def state(self, since: int = 0) -> dict[str, Any]:
        """This node's role, term, log and progress, at one moment. `changed`: whether anything happened since."""
        try:
            state = self._backend.seen(wire_state)
        except TimeoutError as error:
            raise Fault.named("busy", f"n{self._backend.id}: {error}") from None
        state["changed"] = state["seq"] > since
        state["cluster"] = self._backend.cluster_id
        return state

    def events(self, since: int) -> dict[str, Any]:
        """What this node recorded after its event number `since`: JSON, docs/events.md; `next` to go on with."""
        lines, following = self._backend.writer.since(since, EVENTS_AT_ONCE)
        count = min(len(lines), 1 + bisect_right(list(accumulate(map(len, lines))), BYTES_AT_ONCE))
        return {"events": f"[{','.join(lines[:count])}]", "next": following - (len(lines) - count)}

    def ping(self) -> dict[str, Any]:
        """Who this is, without asking the driver: answers as long as the process does."""
        server = self._backend.replica.server
        return {
            "id": self._backend.id,
            "pid": os.getpid(),
            "version": __version__,
            "build": build(),
            "cluster": self._backend.cluster_id,
            "role": server.role,
            "term": server.current_term,
            "leader_id": server.leader_id or 0,
            "nodes": self._backend.members_at(),
        }

    def founders(self) -> dict[str, Any]:
        """With whom this node founded its cluster since it started: for nodes that are new."""
        return self._founders

    def retire(self, cluster: str, successor: str) -> dict[str, Any]:
        """This cluster was given up, and went on as a new one at that "host:port": the node stores that, and stops."""
        if cluster != self._backend.cluster_id:
            raise Fault.named("wrong_cluster", f"n{self._backend.id} belongs to another cluster")
        self._retire(successor)
        return {}

    def _recorded(self, name: str, function: Callable[..., Any]) -> Callable[..., Any]:
        """Each answered call becomes an event with its time and outcome."""

        @wraps(function)
        def answer(*params: Any) -> Any:
            began = time.perf_counter()
            try:
                value = function(*params)
            except Exception as error:
                self._record(name, began, error)
                raise
            if isinstance(value, CommandFuture):
                value.add_done_callback(partial(self._record, name, began))
            else:
                self._record(name, began)
            return value

        return answer

    def _record(self, name: str, began: float, came: Future[Any] | Exception | None = None) -> None:
        """`began` as perf_counter seconds. `came`: a ticket that is settled, or what was raised."""
        ms = round((time.perf_counter() - began) * 1000, 3)
        error = came.exception() if isinstance(came, Future) else came
        outcome = as_fault(name, error).name if isinstance(error, Exception) else "ok"
        noted: dict[str, Any] = came.noted if isinstance(came, CommandFuture) else {}
        term = self._backend.replica.server.current_term
        self._backend.writer.write("answer", term, method=name, ms=ms, outcome=outcome, **noted)
