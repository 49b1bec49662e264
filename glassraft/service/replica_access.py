"""The object through which RPC methods reach their node, and the conversion of rejections to XML-RPC faults.

The methods are registered before the driver exists, so `ReplicatedQueueBackend.attach_replica_and_storage`
supplies the node's components later.
"""

import math
import threading
import time
from collections.abc import Callable, Mapping
from typing import Any, Final, Protocol

from glassraft.errors import BadArgument
from glassraft.events.writer import EventWriter
from glassraft.jobqueue.canonical_json import parse
from glassraft.jobqueue.validators import check_request_size
from glassraft.raft.configuration import Address
from glassraft.replica.job_completion_waiters import JobWaiters
from glassraft.replica.loop_inputs import Completion, Input, JobClaimRequest, RequestNotServed, RequestResult
from glassraft.replica.network_fault_injection import InjectedNetworkFaults
from glassraft.replica.raft_loop_threads import REPLICA_INSPECTION_TIMEOUT_S, RaftLoopDriver
from glassraft.replica.replica import COMMIT_OR_READ_TIMEOUT_S, Replica
from glassraft.replica.worker_long_polls import JobLongPolls
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.damage_guard import DamageGuard
from glassraft.service.node_warnings import NodeWarnings
from glassraft.service.repair_status import RepairStatus
from glassraft.service.worker_registry import WorkerRegistry
from glassraft.storage.queue_store import QueueStore
from glassraft.util import host_port

MAX_LONG_POLL_S = 60.0
"""Maximum seconds that a long-polling call waits before it responds. The client then calls again."""

MAX_RESULT_PAGE_BYTES = 1024 * 1024
"""Approximate size limit for a list in a response. The client requests the rest in another call."""


ELECTION_WAIT_S: Final = 0.2
ELECTION_POLL_INTERVAL_S: Final = 0.005


class QueueBackend(Protocol):
    """The interface that the queue's RPC methods need from a node, or from an embedded queue without Raft."""

    id: int
    job_waiters: JobWaiters
    workers: WorkerRegistry
    queue: QueueStore

    def enqueue_loop_input(self, item: Input) -> None:
        """Submit a command, job claim or read for processing. The result is delivered to the request's future."""

    def make_rpc_error_for_unserved_request(self, result: RequestResult | None) -> Fault:
        """Return the fault for a request that was not served, with the leader's address if that is relevant."""

    def make_no_quorum_rpc_error(self, name: str, consequence: str) -> Fault:
        """Return a fault that reports a missing quorum. `consequence` describes the effect on the request."""

    def measure_staleness_ms(self) -> int | None:
        """Return the milliseconds since this node was last up to date with the leader, or None on the leader."""

    def now_ms(self) -> int:
        """Return this node's estimate of the cluster time, in milliseconds. Safe to call from any thread."""

    def term_if_leader(self) -> int | None:
        """Return the current term if this node is the leader, otherwise None."""

    def await_election_and_check_if_leader(self) -> bool:
        """Return True if this node is the leader, after waiting briefly for any election to finish."""

    def health_report(self) -> Mapping[str, Any]:
        """Return `{"nodes": status by ID, "troubles": warning messages}`. Only the leader reports on nodes."""

    def leadership_duration_s(self) -> float:
        """Return the seconds for which this node has been the leader."""

    def last_index(self) -> int:
        """Return the index of the last log entry, applied or not. Call this only from within the Raft loop."""

    @property
    def waiting_job_claims(self) -> JobLongPolls:
        """The workers' requests that are waiting for jobs to claim. Use this only from within the Raft loop."""


class ReplicatedQueueBackend:
    """The RPC methods' access to a cluster node: its Raft replica, its job queue and its worker list."""

    def __init__(
        self, id: int, cluster_id: str, links: InjectedNetworkFaults | None = None, repair: RepairStatus | None = None
    ) -> None:
        self.id = id
        self.cluster_id = cluster_id
        self.links = links or InjectedNetworkFaults()
        self.repair = repair or RepairStatus(id)
        self.serving = DamageGuard(id)
        self.job_waiters = JobWaiters()
        self.workers = WorkerRegistry()
        self.warnings = NodeWarnings(id, lambda *warning: self.replica.recorder.record_health_warning(*warning))

    def attach_replica_and_storage(
        self, replica: Replica, driver: RaftLoopDriver, queue: QueueStore, writer: EventWriter
    ) -> None:
        """Supply the node's Raft replica, loop driver, queue store and event writer, once they have been created."""
        self.replica = replica
        self.driver = driver
        self.queue = queue
        self.writer = writer
        replica.on_limit_reached = self.warnings.report_limit

    def enqueue_loop_input(self, item: Input) -> None:
        """Add a message or request to the Raft loop's inbox. The calling thread may run the loop before returning."""
        completion = item.command.completion if type(item) is JobClaimRequest else getattr(item, "completion", None)
        if isinstance(completion, Completion):  # the calling thread is about to wait for it
            self.serving.completions_by_thread[threading.get_ident()] = completion
            if self.serving.has_failed:
                return completion.deliver_result(RequestNotServed("shutting_down"))
        self.driver.enqueue(item)

    def has_complete_queue(self) -> bool:
        """Return False while a repair has left this node's queue empty or far out of date."""
        replica = self.replica
        return not replica.has_placeholder_queue and (not replica.is_rejoining or replica.server.role == "leader")

    def call_in_raft_loop[T](
        self, callback: Callable[[Replica], T], timeout_s: float = REPLICA_INSPECTION_TIMEOUT_S
    ) -> T:
        """Call `callback` with the replica inside the Raft loop and return its result, or raise `TimeoutError`."""
        results: list[T] = []
        self.driver.inspect_replica(lambda replica: results.append(callback(replica)), timeout_s)
        return results[0]

    def make_rpc_error_for_unserved_request(self, result: RequestResult | None) -> Fault:
        reason = result.reason if isinstance(result, RequestNotServed) else "no_quorum"
        if reason == "no_quorum":
            return self.make_no_quorum_rpc_error("outcome_unknown", "the command may still be committed")
        if reason == "full":
            remedy = "check the followers' disks and network, or submit more slowly"
            self.warnings.report("backlog", f"rejects commands because too many are waiting to be committed: {remedy}")
            return Fault.named("full", "too many commands are waiting to be committed; try again later")
        if isinstance(result, RequestNotServed) and reason == "no_room":
            return Fault.named("full", result.detail)
        if isinstance(result, RequestNotServed) and reason == "clock_jumped":
            return Fault.named("busy", result.detail)
        if reason == "held":
            return Fault.named("busy", f"a paused window holds the log of n{self.id}; try again", {"is_held": True})
        if reason == "not_appended":
            remedy = "write it as in stage 2 of the lab, and restart the nodes"
            return Fault.named("bad_argument", f"on_command of the leader n{self.id} appends nothing: {remedy}")
        if reason == "too_new":
            message = "this operation requires a newer Glassraft version on every node; upgrade the remaining nodes"
            self.warnings.report("version", f"rejects a command: {message}")
            return Fault.named("not_yet", message)
        if reason == "shutting_down":
            return Fault.named("shutting_down", f"n{self.id} is shutting down")
        name = "outcome_unknown" if reason == "deposed" else "not_leader"
        message = {
            "deposed": f"n{self.id} lost leadership while the request was in progress",
            "transferring": f"n{self.id} is transferring leadership",
        }.get(reason, f"n{self.id} is not the leader")
        server, addresses = self.replica.server, self.replica.addresses
        leader = server.leader_id
        detail: dict[str, Any] = {"leader_id": 0, **self._membership_detail(), "nodes": self.member_addresses()}
        if leader is None or leader == self.id or leader not in addresses:
            return Fault.named(name, f"{message}, and no leader is known yet", detail)
        host, port = addresses[leader]
        detail |= {"leader_id": leader, "host": host, "port": port}
        return Fault.named(
            name, f"{message}; send the request to n{leader} at {host_port.format_address(host, port)}", detail
        )

    def _membership_detail(self) -> dict[str, Any]:
        """Return the fault details from which a client works out how many of the current voters it can reach."""
        server = self.replica.server
        voters = list(server.configuration.voters)
        return {
            "node_id": self.id,
            "members": len(voters),
            "voters": voters,
            "configuration_index": server.configurations.newest_index,
        }

    def member_addresses(self) -> list[Address]:
        server, addresses = self.replica.server, self.replica.addresses
        return [addresses[id] for id in server.members if id in addresses]

    def make_no_quorum_rpc_error(self, name: str, consequence: str) -> Fault:
        voters = len(self.replica.server.configuration.voters)
        needed = voters // 2 + 1
        return Fault.named(
            name,
            f"no quorum: n{self.id} got no acknowledgement from a majority ({needed} of {voters} nodes) within "
            f"{COMMIT_OR_READ_TIMEOUT_S:g} s; {consequence}",
            {"needed": needed, **self._membership_detail()},
        )

    def measure_staleness_ms(self) -> int | None:
        if self.replica.server.role == "leader":
            return None
        replica = self.replica
        # never caught up since the start, so use the age of its last applied entry
        if replica.caught_up_at == -math.inf:
            return max(0, replica.now_ms() - replica.queue.machine.now_ms)
        return int((time.monotonic() - replica.caught_up_at) * 1000)

    def now_ms(self) -> int:
        return self.replica.now_ms()

    def term_if_leader(self) -> int | None:
        server = self.replica.server
        return server.current_term if server.role == "leader" else None

    def await_election_and_check_if_leader(self) -> bool:
        """Wait briefly for any election to end, which saves clients retries. Return True if this node is leader."""
        deadline = time.monotonic() + ELECTION_WAIT_S
        while self.replica.server.leader_id is None and time.monotonic() < deadline:
            time.sleep(ELECTION_POLL_INTERVAL_S)
        return self.term_if_leader() is not None

    def health_report(self) -> Mapping[str, Any]:
        """Return this node's warnings and, on the leader, the result of the last health check."""
        health = self.replica.health
        warnings = dict(health.warnings) | self.warnings.active()
        return {"nodes": health.nodes, "troubles": list(warnings.values())}

    def leadership_duration_s(self) -> float:
        return self.replica.health.leadership_duration_s(self.replica.clock.monotonic())

    def last_index(self) -> int:
        return self.replica.server.log.last_index

    @property
    def waiting_job_claims(self) -> JobLongPolls:
        return self.replica.long_polls


def get_busy_slots(backend: QueueBackend) -> Mapping[str, int]:
    """Return the number of jobs that each worker is running. Only the leader knows any workers."""
    return backend.workers.busy_slots(backend.term_if_leader())


def require_leader(backend: QueueBackend) -> int:
    """Return the current term if this node is the leader, otherwise raise a `not_leader` fault."""
    term = backend.term_if_leader()
    if term is None:
        raise backend.make_rpc_error_for_unserved_request(RequestNotServed("not_leader"))
    return term


def parse_json_param(text: str, name: str) -> Any:
    """Parse an RPC parameter that contains JSON, or raise a `BadArgument` that names the parameter."""
    check_request_size(text, f"the parameter {name}")
    try:
        return parse(text)
    except BadArgument as error:
        raise BadArgument(f"{name}: {error}") from None
