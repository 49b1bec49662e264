"""The pages that a node serves for HTTP GET: /, /metrics, /healthz and /readyz (see docs/wire.md)."""

import threading
import time
from collections.abc import Callable
from contextlib import suppress

from glassraft.replica.replica import Replica
from glassraft.rpc.authorization import AccessPolicy
from glassraft.rpc.http_get_response_types import HttpGetHandlersByPath, Page
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.metrics import access_metric, node_metrics, queue_metrics, stalled_schedules_metric, task_metrics
from glassraft.service.prometheus import MEDIA_TYPE, format_metrics
from glassraft.service.replica_access import ReplicatedQueueBackend, get_busy_slots
from glassraft.util.suggested_commands import format_command

RAFT_LOOP_STALL_TIMEOUT_S = 2.0
"""Seconds for which the node's Raft loop may stall before the node reports itself as unhealthy."""

MAX_UNAPPLIED_ENTRIES = 1_000
"""Maximum committed but unapplied entries at which /readyz still succeeds: under a second's work at full load."""

LEADER_CONTACT_TIMEOUT_S = 5.0
"""Seconds without contact with the leader, or without being up to date, after which /readyz fails."""

CACHE_TTL_TO_RENDER_TIME_RATIO = 9
"""A page is cached for this multiple of the time that it took to render, which caps its cost at 10%."""


class MetricsPageCache:
    """A thread-safe cache of a rendered string, which spends at most a tenth of the time on rendering."""

    def __init__(self, render: Callable[[], str], clock: Callable[[], float] = time.monotonic) -> None:
        self._render = render
        self._clock = clock
        self._lock = threading.Lock()
        self._text = ""
        self._expires_at = float("-inf")

    def get_or_render(self) -> str:
        """Return the cached string, rendering it again first if it has expired."""
        with self._lock:
            started_at = self._clock()
            if started_at >= self._expires_at:
                self._text = self._render()
                finished_at = self._clock()
                self._expires_at = finished_at + CACHE_TTL_TO_RENDER_TIME_RATIO * (finished_at - started_at)
            return self._text


class MonitoringPages:
    """The handlers for a node's monitoring pages."""

    def __init__(self, backend: ReplicatedQueueBackend, guard: AccessPolicy | None = None) -> None:
        self._backend, self._guard = backend, guard
        self._queue_metrics_cache = MetricsPageCache(self._render_queue_metrics)

    def routes(self) -> HttpGetHandlersByPath:
        return {"/": self.index_page, "/metrics": self.metrics, "/healthz": self.healthz, "/readyz": self.readyz}

    def index_page(self) -> Page:
        """Return a short description of the node for a person who opens its address in a browser."""
        paths = "".join(f"  {path}\n" for path in self.routes() if path != "/")
        return Page(
            200,
            f"This is n{self._backend.id}, a node of a Glassraft cluster (a replicated job queue).\n"
            "Clients send XML-RPC requests by POST to /RPC2. To monitor the cluster, use `glassraft watch` or the "
            f"window (`{format_command('window')}`).\n"
            "Pages:\n"
            f"{paths}",
        )

    def metrics(self) -> Page:
        """Return the node and queue metrics in the Prometheus text format."""
        warnings = self._backend.warnings.active()
        try:
            node = self._backend.call_in_raft_loop(
                lambda replica: [*node_metrics(replica, self._backend.cluster_id, warnings)], RAFT_LOOP_STALL_TIMEOUT_S
            )
        except TimeoutError as error:
            return Page(503, f"{error}\n")
        node += self._backend.repair.metrics()
        if self._guard is not None:
            node.append(access_metric(self._guard.tolerated_violations))
        queue = ""
        if self._backend.has_complete_queue():
            with suppress(Fault):  # the node has found damage
                queue = self._backend.serving.call(self._queue_metrics_cache.get_or_render, ())
        return Page(200, format_metrics(node) + queue, MEDIA_TYPE)

    def _render_queue_metrics(self) -> str:
        with self._backend.queue.open_reader() as reader:
            stats = reader.stats(self._backend.now_ms(), get_busy_slots(self._backend))
            stalled = stalled_schedules_metric(reader.count_stalled_schedules())
        tasks = task_metrics(self._backend.queue.machine.metrics_by_task())
        return format_metrics([*queue_metrics(stats), stalled, *tasks])

    def healthz(self) -> Page:
        """Return 200 if the Raft loop is making progress, or 503 if the node needs a restart. Never blocks."""
        reason = self._stall_reason()
        return Page(503, f"{reason}\n") if reason else Page(200, "ok\n")

    def readyz(self) -> Page:
        """Return 200 if the node is in contact with a leader and up to date, otherwise 503 with the reason."""
        backend = self._backend
        reason = self._stall_reason() or backend.repair.describe() or not_ready_reason(backend.replica)
        return Page(503, f"{reason}\n") if reason else Page(200, "ready\n")

    def _stall_reason(self) -> str:
        """Return a message if the node's Raft loop has stalled, otherwise an empty string."""
        stalled_s = self._backend.driver.stalled_for_s()
        return (
            f"the Raft loop has been stalled for {stalled_s:.1f} s: check whether the disk is responding"
            if stalled_s > RAFT_LOOP_STALL_TIMEOUT_S
            else ""
        )


def not_ready_reason(replica: Replica) -> str:
    """Return why this node is not ready for clients, or "" if it is. Thread-safe, as it reads only single values."""
    server = replica.server
    if replica.stopping:
        return "the node is shutting down"
    if server.leader_id is None:
        return "no leader is known"
    silence_s = replica.clock.monotonic() - replica.leader_contact_at
    if server.role != "leader" and silence_s > LEADER_CONTACT_TIMEOUT_S:
        return f"no contact with the leader, n{server.leader_id}, for {silence_s:.1f} s"
    if server.role != "leader" and replica.clock.monotonic() - replica.caught_up_at > LEADER_CONTACT_TIMEOUT_S:
        return f"the node has not caught up with the commit index of the leader, n{server.leader_id}"
    unapplied = server.commit_index - replica.queue.machine.applied_index
    if unapplied > MAX_UNAPPLIED_ENTRIES:
        return f"{unapplied} committed entries are not applied yet"
    return ""
