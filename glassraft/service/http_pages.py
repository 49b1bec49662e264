"""The pages that a node serves for HTTP GET: /, /metrics, /healthz and /readyz (see docs/wire.md)."""

import threading
import time
from collections.abc import Callable

from glassraft.replica.replica import Replica
from glassraft.rpc.authorization import Guard
from glassraft.rpc.http_pages import Page, Pages
from glassraft.service.backend import Backend
from glassraft.service.metrics import node_metrics, queue_metrics
from glassraft.service.prometheus import MEDIA_TYPE, exposition, metric

LOOK_S = 2.0
"""Seconds for which the Ready loop may stall before the node reports itself as unhealthy."""

BEHIND_ENTRIES = 1_000
"""Maximum number of committed but unapplied entries on a ready node: under a second's work at full load."""

SILENCE_S = 5.0
"""Seconds without contact with the leader, or without being up to date, after which a node is not ready."""

COSTS_A_TENTH = 9
"""A page is cached for this multiple of the time that it took to render, which caps its cost at 10%."""


class Paced:
    """A thread-safe cache of a rendered string, which spends at most a tenth of the time on rendering."""

    def __init__(self, make: Callable[[], str], clock: Callable[[], float] = time.monotonic) -> None:
        self._make = make
        self._clock = clock
        self._lock = threading.Lock()
        self._text = ""
        self._fresh_until = float("-inf")

    def text(self) -> str:
        """Return the cached string, rendering it again first if it has expired."""
        with self._lock:
            began = self._clock()
            if began >= self._fresh_until:
                self._text = self._make()
                ended = self._clock()
                self._fresh_until = ended + COSTS_A_TENTH * (ended - began)
            return self._text


class NodePages:
    """The handlers for a node's monitoring pages."""

    def __init__(self, backend: Backend, guard: Guard | None = None) -> None:
        self._backend, self._guard = backend, guard
        self._queue_part = Paced(self._queue_metrics)

    def pages(self) -> Pages:
        """Return the page handlers by URL path."""
        return {
            "/": self.greeting,
            "/metrics": self.metrics,
            "/healthz": self.healthz,
            "/readyz": self.readyz,
        }

    def greeting(self) -> Page:
        """Return a short description of the node for a person who opens its address in a browser."""
        paths = "".join(f"  {path}\n" for path in self.pages() if path != "/")
        return Page(
            200,
            f"This is n{self._backend.id}, a node of a Glassraft cluster: a job queue.\n"
            "Programs call it by XML-RPC: POST to /RPC2. People watch it with `glassraft watch`, or in the window that "
            f"`python cluster.py` opens.\nPages here:\n{paths}",
        )

    def metrics(self) -> Page:
        """Return the node and queue metrics in the Prometheus text format."""
        try:
            node = self._backend.seen(
                lambda replica: [*node_metrics(replica, self._backend.cluster_id)], LOOK_S
            )
        except TimeoutError as error:
            return Page(503, f"{error}\n")
        if self._guard is not None:
            help = "Calls that will be refused once access is required."
            node.append(metric("glassraft_calls_let_in_total", help, self._guard.let_in))
        return Page(200, exposition(node) + self._queue_part.text(), MEDIA_TYPE)

    def _queue_metrics(self) -> str:
        with self._backend.queue.reading() as reader:
            stats = reader.stats(self._backend.now_ms())
        return exposition(queue_metrics(stats))

    def healthz(self) -> Page:
        """Return 200 if the Ready loop is making progress, or 503 if the node needs a restart. Never blocks."""
        stuck = self._stuck()
        return Page(503, f"{stuck}\n") if stuck else Page(200, "ok\n")

    def readyz(self) -> Page:
        """Return 200 if the node is in contact with a leader and up to date, otherwise 503 with the reason."""
        missing = self._stuck() or not_ready_because(self._backend.replica)
        return Page(503, f"{missing}\n") if missing else Page(200, "ready\n")

    def _stuck(self) -> str:
        """Return a message if the Ready loop has stalled, otherwise an empty string."""
        stuck_s = self._backend.driver.stuck_s()
        return f"no turn was finished for {stuck_s:.1f} s: does its disk stall?" if stuck_s > LOOK_S else ""


def not_ready_because(replica: Replica) -> str:
    """Return why clients should use another node, or "". Thread-safe, since it reads only single values."""
    server = replica.server
    if replica.stopping:
        return "it is shutting down"
    if server.leader_id is None:
        return "no leader is known"
    silence_s = replica.clock.monotonic() - replica.leader_heard_at
    if server.role != "leader" and silence_s > SILENCE_S:
        return f"its leader, n{server.leader_id}, was not heard for {silence_s:.1f} s"
    if server.role != "leader" and replica.clock.monotonic() - replica.had_all_at > SILENCE_S:
        return f"it has not yet all that its leader, n{server.leader_id}, has committed"
    behind = server.commit_index - replica.queue.machine.applied_index
    if behind > BEHIND_ENTRIES:
        return f"{behind} committed entries are not applied yet"
    return ""
