"""A simulated client call, which is retried across nodes until it gets a response or times out.

The real client's `LeaderSearch` chooses the next node, sets the backoff and decides whether the outcome is
unknown. A call ends with a result, with a rejection, or in doubt.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from glassraft.errors import OutcomeUnknown
from glassraft.jobqueue.machine.store import Rejection
from glassraft.replica.loop_inputs import (
    CommandApplied,
    CommandRequest,
    Input,
    JobClaimRequest,
    NoJobsReady,
    ReadConfirmed,
    RequestNotServed,
    RequestResult,
    RequestResultCallback,
)
from glassraft.rpc.leader_search import KnownNodes, LeaderSearch
from glassraft.rpc.xmlrpc_faults import Fault

if TYPE_CHECKING:
    from glassraft.simulation.random_world import RandomWorld
    from glassraft.simulation.world.node import Node

ATTEMPT_TIMEOUT_S = 1.5
"""Seconds that a client waits for one node to respond before it tries another."""

RPC_ERROR_BY_REASON = {
    "clock_jumped": "busy",
    "deposed": "outcome_unknown",
    "no_room": "full",
    "too_new": "not_yet",
    "transferring": "not_leader",
}
"""The RPC error that a client sees for each reason why a node did not serve a request, if their names differ."""


def _name_rpc_error(reason: str, *, is_write: bool) -> str:
    return "outcome_unknown" if reason == "no_quorum" and is_write else RPC_ERROR_BY_REASON.get(reason, reason)


@dataclass(frozen=True, slots=True)
class CallOutcome:
    """The outcome of a client call: a value, a rejection, or in doubt if the call may or may not have taken effect."""

    value: Any = None
    rejection: Rejection | None = None
    in_doubt: bool = False
    was_retried: bool = False
    """Whether the request was sent more than once, so that an earlier attempt may also have taken effect."""


RequestFactory = Callable[["Node", RequestResultCallback], Input]
"""A function that builds the request for one attempt of a call, given the target node and a response handle."""

NodeReadFunction = Callable[["Node"], Any]
"""A function that reads a value from a node once its linearizable read has been confirmed."""


class ClientCall:
    """One client call, including its retries. It starts on creation and calls `done` once with the outcome."""

    def __init__(
        self,
        world: "RandomWorld",
        known: KnownNodes,
        make_input: RequestFactory,
        done: Callable[[CallOutcome], None],
        *,
        is_write: bool = True,
        read: NodeReadFunction | None = None,
        wait_s: float = 0.0,
    ) -> None:
        self._world = world
        self._make_input = make_input
        self._on_done = done
        self._is_write = is_write
        self._read = read
        self._long_poll_s = wait_s
        self._requests_sent = 0
        self._current_attempt = 0
        self._last_delivery: tuple[Node, int] | None = None
        """The node that last received the request, and the number of that attempt."""
        self._was_response_lost = False
        self.called_at = now = world.time.now
        world.open_calls[self] = None
        claimed_leader = world.maybe_pick_leader_for_client()
        if claimed_leader is not None:
            known.leader = claimed_leader
        self._search = LeaderSearch(
            known,
            "call",
            is_write=is_write,
            now=now,
            deadline=now + world.settings.call_timeout_s + wait_s,
            rng=world.client_random,
        )
        self._commit_index_at_start = world.checks.commit_index
        self._try_next_node(self._current_attempt)

    def _try_next_node(self, attempt: int) -> None:
        """Send the request to the next node, back off before another round, or give up if the deadline has passed."""
        now = self._world.time.now
        if attempt != self._current_attempt:
            return
        if self._search.should_give_up(now):
            return self._finish(
                CallOutcome(in_doubt=True) if self._search.in_doubt else CallOutcome(rejection=NO_QUORUM_REJECTION)
            )
        node_index = self._search.next_node(now)
        if node_index is None:
            self._world.call_later(self._search.start_next_round(now), partial(self._try_next_node, attempt))
        else:
            self._send_request(node_index)

    def _send_request(self, node_index: int) -> None:
        world = self._world
        self._node_index = node_index
        self._current_attempt += 1
        self._requests_sent += 1
        if self._requests_sent > 1:
            world.coverage.record_hit("retries")
            if self._was_response_lost:
                world.coverage.record_hit("retries_after_a_lost_answer")
        node = world.nodes[world.host_ids[node_index]]
        attempt = self._current_attempt
        if world.should_deliver_after_timeout():
            world.late_request_count += 1
            world.call_later(
                ATTEMPT_TIMEOUT_S + world.random_delay_past_timeout_s(),
                partial(self._deliver_request_after_timeout, node, attempt),
            )
        else:
            world.call_later(world.random_client_latency_s(), partial(self._deliver_request, node, attempt))
        world.call_later(
            ATTEMPT_TIMEOUT_S + self._long_poll_s, partial(self._on_no_response, attempt, sent=True, timed_out=True)
        )

    def _deliver_request(self, node: "Node", attempt: int) -> None:
        """Deliver a request to the node, unless the client has moved on, the message is lost or the node is down."""
        if attempt != self._current_attempt or self._world.is_client_message_lost():
            return
        if node.replica is None:
            return self._on_no_response(attempt, sent=False)
        self._last_delivery = node, attempt
        self._pass_request_to_node(node, attempt)

    def _deliver_request_after_timeout(self, node: "Node", attempt: int) -> None:
        """Deliver a request after its client has timed out, and has perhaps completed the call through another node."""
        self._world.late_request_count -= 1
        if node.replica is not None:
            self._pass_request_to_node(node, attempt)

    def _pass_request_to_node(self, node: "Node", attempt: int) -> None:
        callback = _RpcResponseCallback(self, node, attempt)
        request = self._make_input(node, callback)
        command = request.command if isinstance(request, JobClaimRequest) else request
        if isinstance(command, CommandRequest):
            callback.operation = command.op
        node.deliver_input(request)

    def _on_no_response(self, attempt: int, *, sent: bool, timed_out: bool = False) -> None:
        """Try another node after a timeout, a closed connection or a failure to connect."""
        if attempt == self._current_attempt:
            self._current_attempt += 1  # Ignore any later response to this attempt.
            self._search.on_no_response(self._node_index, self._world.time.now, "", sent=sent, timed_out=timed_out)
            self._try_next_node(self._current_attempt)

    def reset_connection(self, node: "Node") -> None:
        """Stop waiting for a node that was killed, as a real client does when its connection closes."""
        if self._last_delivery == (node, self._current_attempt):
            self._on_no_response(self._current_attempt, sent=True)

    # Responses

    def carry_response_back_to_client(self, node: "Node", attempt: int, result: RequestResult) -> None:
        """Send a node's response to the client. This runs inside the node's Raft loop, so the node may crash first."""
        node.crash_if_planned("answer")
        value: Any = result
        if isinstance(result, ReadConfirmed) and self._read is not None:
            value = self._read(node)
            self._world.on_read_served(node, self._commit_index_at_start)
        is_rejection = isinstance(result, CommandApplied) and result.outcome.rejection is not None
        is_dropped = is_rejection and self._world.time.now < self._world.rejections_lost_until
        if is_dropped or self._world.is_client_message_lost():
            self._was_response_lost = True
            return
        at = node.clock.now + self._world.random_client_latency_s()
        self._world.call_at(at, partial(self._on_response, node, attempt, value))

    def _on_response(self, node: "Node", attempt: int, value: Any) -> None:
        if attempt != self._current_attempt:
            self._was_response_lost = True
            return
        if isinstance(value, RequestNotServed):
            return self._on_rejection(self._make_rpc_error(node, value.reason))
        if isinstance(value, CommandApplied) and (rejection := value.outcome.rejection) is not None:
            return self._on_rejection(Fault.named(rejection.code_name, rejection.message, rejection.detail), rejection)
        self._search.on_success(self._node_index)
        if isinstance(value, CommandApplied):
            value = value.outcome.response
        self._finish(CallOutcome(None if isinstance(value, NoJobsReady) else value))

    def _on_rejection(self, fault: Fault, rejection: Rejection | None = None) -> None:
        """Handle an error response: try another node, or finish the call if the error is final."""
        self._current_attempt += 1
        try:
            self._search.on_fault(self._node_index, self._world.time.now, fault)
        except OutcomeUnknown:
            self._finish(CallOutcome(in_doubt=True))
        except Fault:
            self._finish(CallOutcome(rejection=rejection or Rejection(fault.name, fault.message, {})))
        else:
            self._try_next_node(self._current_attempt)

    def _make_rpc_error(self, node: "Node", reason: str) -> Fault:
        """Convert a node's reason for not serving a request to the RPC error of a real node
        (service/replica_access.py)."""
        coverage = self._world.coverage
        if reason == "full":
            coverage.record_hit("proposals_refused_full")
        if reason == "no_room":
            coverage.record_hit("submissions_refused_for_room")
        if not self._is_write and reason in ("not_leader", "no_quorum"):
            coverage.record_hit("reads_refused")
        name = _name_rpc_error(reason, is_write=self._is_write)
        leader = node.server.leader_id if node.replica is not None else None
        if leader is None or leader == node.id:
            return Fault.named(name, reason)
        host, port = self._world.addresses[leader]
        return Fault.named(name, reason, {"host": host, "port": port})

    def abandon(self) -> None:
        """Finish the call with an unknown outcome, because the run has ended."""
        self._finish(CallOutcome(in_doubt=True))

    def _finish(self, outcome: CallOutcome) -> None:
        self._current_attempt = -1
        del self._world.open_calls[self]
        self._on_done(replace(outcome, was_retried=self._requests_sent > 1))


NO_QUORUM_REJECTION = Rejection("no_quorum", "no node is available", {})


class _RpcResponseCallback:
    """The handle through which a node returns its response to one attempt of a simulated client call."""

    __slots__ = ("_arrived_at", "_attempt", "_call", "_is_resolved", "_node", "operation")

    def __init__(self, call: ClientCall, node: "Node", attempt: int) -> None:
        self._call = call
        self._node = node
        self._attempt = attempt
        self._is_resolved = False
        self._arrived_at = node.clock.now
        self.operation: str | None = None
        """The operation that was requested, if the request is a command."""

    def deliver_result(self, result: RequestResult) -> None:
        """Send the node's response to the client. The node must call this method at most once."""
        if self._is_resolved:
            raise RuntimeError("a request received two results")
        self._is_resolved = True
        self._call.carry_response_back_to_client(self._node, self._attempt, result)
        if self.operation is not None and self._node.world.record_dir is not None:
            self._record_answer(result)

    def _record_answer(self, result: RequestResult) -> None:
        """Write the `answer` event of a real node, from which a window learns of the response."""
        node = self._node
        fields: dict[str, Any] = {"outcome": "ok"}
        if isinstance(result, RequestNotServed):
            fields["outcome"] = _name_rpc_error(result.reason, is_write=True)
        elif isinstance(result, CommandApplied) and result.outcome.rejection is not None:
            fields["outcome"] = result.outcome.rejection.code_name
        elif isinstance(result, CommandApplied) and self.operation != "Take":
            fields["index"] = result.index
        ms = round((node.clock.now - self._arrived_at) * 1000, 3)
        node.event_writer.write("answer", node.server.current_term, method=self.operation, ms=ms, **fields)
