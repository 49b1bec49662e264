"""The table of a node's RPC methods, which node.py registers, and the methods for monitoring tools.

A typical method validates its arguments and creates an input for the Raft loop. It then either enqueues the input
and waits for the result, or returns a `DeferredResponse` (see rpc/method_argument_checking.py). docs/wire.md
specifies the protocol.
"""

import json
import os
import time
from bisect import bisect_right
from collections.abc import Callable, Mapping
from functools import partial, wraps
from itertools import accumulate
from typing import Any

from glassraft import __version__
from glassraft.events.writer import EventWriter
from glassraft.replica.job_completion_waiters import JobWaiters
from glassraft.replica.loop_inputs import RequestNotServed
from glassraft.replica.network_fault_injection import InjectedNetworkFaults
from glassraft.replica.node_status_reports import node_state_rpc_response
from glassraft.replica.raft_loop_threads import RaftLoopDriver
from glassraft.replica.replica import Replica
from glassraft.rpc.authorization import AccessPolicy
from glassraft.rpc.client_credentials import NO_CREDENTIALS, ClientCredentials
from glassraft.rpc.http_get_response_types import HttpGetHandlersByPath
from glassraft.rpc.method_argument_checking import DeferredResponse, exception_to_fault
from glassraft.rpc.response_future import ResponseFuture
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.administration import AdminRpcHandlers
from glassraft.service.backups import BackupRpcHandlers
from glassraft.service.health_and_metrics_endpoints import MonitoringPages
from glassraft.service.log_summary import read_newest_entries, summarise_entries
from glassraft.service.queue_rpc_method_table import queue_rpc_handlers
from glassraft.service.raft_rpcs import RaftRpcHandlers
from glassraft.service.repair_rpcs import RepairRpcHandlers
from glassraft.service.repair_status import RepairStatus
from glassraft.service.replica_access import MAX_RESULT_PAGE_BYTES, ReplicatedQueueBackend
from glassraft.service.rpc_response_builders import CommandFuture
from glassraft.storage.queue_store import QueueStore
from glassraft.util.build_id import get_known_build_id

MAX_EVENTS_PER_RESPONSE = 2_000


def describe_process(id: int, cluster_id: str, repair: RepairStatus) -> dict[str, Any]:
    """Return the fields of the response to Ping that do not depend on Raft."""
    return {
        "id": id,
        "pid": os.getpid(),
        "version": __version__,
        "build": get_known_build_id(),
        "cluster": cluster_id,
        "repair": repair.summary,
    }


def read_logged_events(writer: EventWriter, since: int) -> dict[str, Any]:
    """Return the response to Events."""
    lines, next_seq = writer.since(since, MAX_EVENTS_PER_RESPONSE)
    count = min(len(lines), 1 + bisect_right(list(accumulate(map(len, lines))), MAX_RESULT_PAGE_BYTES))
    return {"events": f"[{','.join(lines[:count])}]", "next": next_seq - (len(lines) - count)}


class NodeService:
    """All RPC methods and HTTP pages of one node."""

    def __init__(
        self,
        id: int,
        cluster_id: str,
        links: InjectedNetworkFaults | None = None,
        bootstrap_info: Mapping[str, Any] | None = None,
        guard: AccessPolicy | None = None,
        retire: Callable[[str], None] = lambda successor: None,
        repair: RepairStatus | None = None,
        access: ClientCredentials = NO_CREDENTIALS,
    ) -> None:
        """Create a node's RPC methods. They can be registered at once, but must not be called before `attach`.

        `links` is shared with the node's network. `bootstrap_info` is the response to Founders. `guard` authorises
        callers, if set. `retire` stops the node and receives the address of the successor cluster. `access`
        holds the credentials for calls to peers.
        """
        self._guard = guard
        self._retire = retire
        self._bootstrap_info = dict(bootstrap_info or {})
        self._backend = ReplicatedQueueBackend(id, cluster_id, links, repair)
        self._backups = BackupRpcHandlers(self._backend)
        self._repairs = RepairRpcHandlers(self._backend, access)
        self.raft_methods = RaftRpcHandlers(self._backend)
        self.serving = self._backend.serving
        self.warnings = self._backend.warnings

    @property
    def job_waiters(self) -> JobWaiters:
        return self._backend.job_waiters

    def attach_replica_and_storage(
        self, replica: Replica, driver: RaftLoopDriver, queue: QueueStore, writer: EventWriter
    ) -> None:
        """Give the RPC methods the node's Raft replica, loop driver, queue store and event writer."""
        self._backend.attach_replica_and_storage(replica, driver, queue, writer)

    def close(self) -> None:
        """Wake the clients that wait for jobs and delete any unread backup, because the node is stopping."""
        self.job_waiters.close()
        self._backups.close()

    def rpc_handlers(self) -> dict[str, Callable[..., Any]]:
        """Return the methods for clients, workers and tools by RPC name. The Raft RPCs are in `raft_methods`."""
        admin, backups = AdminRpcHandlers(self._backend), self._backups
        queue_methods = queue_rpc_handlers(self._backend)
        logged: dict[str, Callable[..., Any]] = {
            **queue_methods,
            "AddServer": admin.add_server,
            "RemoveServer": admin.remove_server,
            "TransferLeadership": admin.transfer_leadership,
            "SetLinks": admin.set_network_faults,
            "MakeBackup": backups.make_backup,
            "ReadBackup": backups.read_backup,
            "Rejoin": self._repairs.rejoin,
        }
        return {
            **{name: self._guard_and_log(name, method, name in queue_methods) for name, method in logged.items()},
            "SubmitSlowly": self._guard_and_log("Submit", admin.submit_slowly, needs_queue=True),
            "HoldSubmission": admin.hold_slow_submission,
            "State": self.get_node_status,
            "Events": self.get_logged_events,
            "Entries": self.get_newest_entries,
            "Ping": self.ping,
            "Founders": self.get_bootstrap_info,
            "Retire": self.stop_permanently,
            "ConfirmRepair": self._backend.repair.confirm_repair,
            "Scrub": self._repairs.scrub,
        }

    def http_pages(self) -> HttpGetHandlersByPath:
        """Return the handlers for HTTP GET requests, by path."""
        return MonitoringPages(self._backend, self._guard).routes()

    def get_node_status(self, since: int = 0) -> dict[str, Any]:
        """Return a consistent view of the node's current state:

        - `id`, `pid`, `cluster`: its identity
        - `role`, `term`, `voted_for`, `leader_id`: its election state; 0 means none
        - `commit_index`, `last_applied`, `first_log_index`, `last_log_index`, `last_log_term`: its log
        - `members`, `learners`, `addresses`: the IDs of voters and learners; each one's `host:port`
        - `members_are_changing`: whether that configuration is uncommitted and may be undone
        - `peers`: on the leader, `next_index` and `match_index` by ID
        - `clock`, `cluster_time_ms`: its Lamport clock; cluster time
        - `seq`, `changed`: the number of its last event; whether there was an event after `since`
        - `digest`, `jobs`: its queue's digest; job counts by state
        - `troubles`: its health warnings by subject
        - `repair`: an empty struct, or the `stage`, `cause` and `detail` of a repair (docs/how-to/damaged-disk.md) in
          progress
        - `damaged_copies`: the directories in which it has kept damaged files, oldest first

        The stage of a repair is `waiting`, `rejoining` or `snapshot`. A waiting node reports term 0 and an empty log.
        In all three stages it rejects clients' calls with `not_leader`, including stale reads. Calls that are in
        progress when it finds damage fail with `shutting_down`.
        """
        try:
            state = self._backend.call_in_raft_loop(node_state_rpc_response)
        except TimeoutError as error:
            if not self.serving.has_failed:
                raise Fault.named("busy", f"n{self._backend.id}: {error}") from None
            state = node_state_rpc_response(self._backend.replica)  # the loop has ended, so nothing changes
        state["changed"] = state["seq"] > since
        state["cluster"] = self._backend.cluster_id
        state["troubles"] |= self.warnings.active()
        state["repair"] = self._backend.repair.summary
        state["damaged_copies"] = self._backend.repair.list_damaged_copies()
        return state

    def get_logged_events(self, since: int) -> dict[str, Any]:
        """Return this node's recent events.

        Returns `{"events": JSON list, "next": int}` with the events (docs/events.md) after number `since`, up to 2,000
        or about 1 MiB. Pass 0 to begin at the node's latest start, and then `next` as the next `since`. If those events
        are too old, the first event is a `state` event with the node's full state.
        """
        return read_logged_events(self._backend.writer, since)

    def get_newest_entries(self) -> dict[str, Any]:
        """Summarise the last 200 entries of this node's log, without any arguments or results.

        Returns `{"entries": JSON list}` of `[index, term, operation, number of jobs, ID of the first job]`. The jobs
        are those that the command submits or reports on, even if it had no effect. A `Take` has the jobs that later
        entries report on. Other operations, and commands above 16 KiB, have 0 jobs.
        """
        try:
            entries = self._backend.call_in_raft_loop(read_newest_entries)
        except TimeoutError as error:
            raise Fault.named("busy", f"n{self._backend.id}: {error}") from None
        return {"entries": json.dumps(summarise_entries(entries, self._backend.cluster_id))}

    def ping(self) -> dict[str, Any]:
        """Identify this node, its leader and the cluster's members.

        Returns `id`, `pid`, `version`, `build` (a hash of the queue's source, or empty during the start), `cluster`,
        `role`, `term`, `leader_id` (0 if unknown), `nodes` (each member's `[host, port]`) and `repair` (as in `State`).
        It responds as long as the process runs, even if the disk is stalled. A long-lived client should call it
        periodically, because all of the nodes that it first knew may be replaced.
        """
        server = self._backend.replica.server
        return {
            **describe_process(self._backend.id, self._backend.cluster_id, self._backend.repair),
            "role": server.role,
            "term": server.current_term,
            "leader_id": server.leader_id or 0,
            "nodes": self._backend.member_addresses(),
        }

    def get_bootstrap_info(self) -> dict[str, Any]:
        """Let new nodes find each other to bootstrap a cluster.

        Until that is done, a node responds to other methods with `busy`. The response has these fields:

        - `members`: each initial member's `host:port`, by ID
        - `seeds`: for each node contacted so far, the random string that it chose at startup
        - `backup`: the SHA-256 of the backup being restored, or empty
        - `version`: the latest state machine version that the node supports; the cluster starts at the lowest
        - `raft`: only on a node that runs a Raft from the lab (docs/lab-cluster.md): its name, which must match on all
          nodes

        All fields but `raft` are absent if the node's files existed when it started. Such a node does not bootstrap
        with a new one.
        """
        return self._bootstrap_info

    def stop_permanently(self, cluster: str, successor: str) -> dict[str, Any]:
        """Stop this node permanently, because its cluster has been replaced after losing its majority.

        See docs/how-to/backup.md. `cluster` is the old cluster's ID, and `successor` is the `host:port` of a node of
        the new one. The node records this, exits, and refuses to start again. Returns `{}`. A node of any other cluster
        responds with `wrong_cluster`.
        """
        if cluster != self._backend.cluster_id:
            raise Fault.named("wrong_cluster", f"n{self._backend.id} belongs to another cluster")
        self._retire(successor)
        return {}

    def _guard_and_log(self, name: str, function: Callable[..., Any], needs_queue: bool) -> Callable[..., Any]:
        """Wrap an RPC method so that a damaged node rejects it, and each call is logged with its outcome."""

        @wraps(function)
        def wrapper(*params: Any) -> Any:
            started_at = time.perf_counter()
            try:
                if needs_queue and not self._backend.has_complete_queue():
                    raise self._backend.make_rpc_error_for_unserved_request(RequestNotServed("not_leader"))
                value = self.serving.call(function, params)
            except Exception as error:
                self._log_call(name, started_at, error)
                raise
            if isinstance(value, DeferredResponse):
                return DeferredResponse(
                    value.future, start=partial(self._start_deferred_call_with_logging, name, started_at, value)
                )
            self._log_call(name, started_at)
            return value

        return wrapper

    def _start_deferred_call_with_logging(self, name: str, started_at: float, deferred: DeferredResponse[Any]) -> None:
        """Start an RPC that responds later. Its logging callback is added last, so it never delays the response."""
        self.serving.deferred_responses.add(deferred.future)
        if self.serving.has_failed:
            self.serving.fail_all_requests()
        else:
            deferred.start()
        deferred.future.add_done_callback(partial(self._log_call, name, started_at))

    def _log_call(self, name: str, started_at: float, result: ResponseFuture[Any] | Exception | None = None) -> None:
        """Log a finished call. `started_at` is a `perf_counter` value; `result` is its future or exception."""
        if isinstance(result, ResponseFuture):
            self.serving.deferred_responses.discard(result)
        ms = round((time.perf_counter() - started_at) * 1000, 3)
        error = result.exception() if isinstance(result, ResponseFuture) else result
        outcome = exception_to_fault(name, error).name if isinstance(error, Exception) else "ok"
        event_fields: dict[str, Any] = result.event_fields if isinstance(result, CommandFuture) else {}
        term = self._backend.replica.server.current_term
        self._backend.writer.write("answer", term, method=name, ms=ms, outcome=outcome, **event_fields)
