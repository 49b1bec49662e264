"""What a node shows to a plain GET: /, /metrics, /healthz, /readyz. docs/wire.md says what each promises.

Next: metrics.py, what is measured; rpc/http_pages.py, how a page travels.
"""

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
"""A node that does not turn within this long is reported as not well."""

BEHIND_ENTRIES = 1_000
"""So many committed entries may wait to be applied here: a fraction of a second's at full load."""

SILENCE_S = 5.0
"""A leader that was not heard for so long is not known any more, whatever this node last believed."""

COSTS_A_TENTH = 9
"""What takes long to make is served again for so many times as long, so that its cost is bounded."""


class Paced:
    """A text that is made anew when it is asked for, but for a tenth of the time at most. Any thread may ask."""

    def __init__(self, make: Callable[[], str], clock: Callable[[], float] = time.monotonic) -> None:
        self._make = make
        self._clock = clock
        self._lock = threading.Lock()
        self._text = ""
        self._fresh_until = float("-inf")

    def text(self) -> str:
        """The text, as it is now or was a while ago."""
        with self._lock:
            began = self._clock()
            if began >= self._fresh_until:
                self._text = self._make()
                ended = self._clock()
                self._fresh_until = ended + COSTS_A_TENTH * (ended - began)
            return self._text


class NodePages:
    """One node's."""

    def __init__(self, backend: Backend, guard: Guard | None = None) -> None:
        self._backend, self._guard = backend, guard
        self._queue_part = Paced(self._queue_metrics)

    def pages(self) -> Pages:
        """By path."""
        return {
            "/": self.greeting,
            "/metrics": self.metrics,
            "/healthz": self.healthz,
            "/readyz": self.readyz,
        }

    def greeting(self) -> Page:
        """Where somebody is who has opened this address in a browser."""
        paths = "".join(f"  {path}\n" for path in self.pages() if path != "/")
        return Page(
            200,
            f"This is n{self._backend.id}, a node of a Glassraft cluster: a job queue.\n"
            "Programs call it by XML-RPC: POST to /RPC2. People watch it with `glassraft watch`, or in the window that "
            f"`python cluster.py` opens.\nPages here:\n{paths}",
        )

    def metrics(self) -> Page:
        """All there is to measure, in Prometheus's text format."""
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
        """200 where the process turns: to be restarted where it does not. Takes no turn itself, so it never hangs."""
        stuck = self._stuck()
        return Page(503, f"{stuck}\n") if stuck else Page(200, "ok\n")

    def readyz(self) -> Page:
        """200 where this node hears a leader, and has and applied what that has committed: to be asked."""
        missing = self._stuck() or not_ready_because(self._backend.replica)
        return Page(503, f"{missing}\n") if missing else Page(200, "ready\n")

    def _stuck(self) -> str:
        """Why the process is not well; empty where it is."""
        stuck_s = self._backend.driver.stuck_s()
        return f"no turn was finished for {stuck_s:.1f} s: does its disk stall?" if stuck_s > LOOK_S else ""


def not_ready_because(replica: Replica) -> str:
    """Why clients should ask another node; empty where this one will do. From any thread: it reads single numbers."""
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
