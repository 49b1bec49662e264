"""The transport for Raft messages, which keeps two persistent HTTP connections to each peer.

HTTP/1.1 responses arrive in order, so a large message would delay heartbeats. Votes, heartbeats and small appends
therefore use the control connection, to which the Raft loop writes only what is sure to fit in the socket
buffer. Large messages use the bulk connection, which has its own thread. All connecting happens on background
threads, so a paused or unreachable peer never blocks the loop.

On a slow link, only the transport can distinguish a large message that is still moving from a lost one. It therefore
announces each with `RequestInTransit`, and must then report its reply or its loss.

The control connection does not wait for a response before it sends the next request (HTTP pipelining), and the peer
serves its requests in order. A leader pipelines only batches that are small enough for it, so they stay in order.
"""

import contextlib
import math
import queue
import threading
import time
from collections import deque
from collections.abc import Callable, Mapping
from functools import partial
from typing import TypeGuard

from glassraft.errors import BadArgument
from glassraft.raft.configuration import Address
from glassraft.raft.inputs import RequestInTransit
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotReply,
    Message,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    TimeoutNowReply,
)
from glassraft.replica.idle_periods import IdlePeriod
from glassraft.replica.loop_inputs import Input, MessageArrived, MessageLost, MessageMetadata
from glassraft.replica.network_fault_injection import DelayLine, InjectedNetworkFaults, deliver_with_fault
from glassraft.replica.peer_status import PeerStatus
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.client_credentials import NO_CREDENTIALS, ClientCredentials
from glassraft.rpc.raft_codec import RaftMessageHeader, Request, encode_request, reply_from_struct
from glassraft.rpc.xmlrpc_faults import DIFFERENT_CLUSTERS_ADVICE, Fault
from glassraft.util.non_raising_logging import RateLimitedWarning

MAX_SMALL_MESSAGE_BYTES = 32 * 1024
"""Largest AppendEntries payload for the connection that carries heartbeats. Larger ones use a second connection."""

MAX_IN_FLIGHT_BYTES = 80 * 1024
"""Maximum unacknowledged bytes on the connection that carries heartbeats. Beyond this, new messages are dropped.

This amount plus the largest control message, which XML escaping can make five times as long, still fits in the
socket's send buffer (`rpc.sockets.SEND_BUFFER_BYTES`).
"""

REPLY_TIMEOUT_S = 10.0
"""Seconds without a reply after which the heartbeat connection to a peer is closed, since the host may be gone."""

LARGE_MESSAGE_TIMEOUT_S = 30.0
"""Seconds without progress after which a large message counts as lost. The receiver also enforces a minimum rate."""

PEER_GREETING_METHOD = "RequestVote"
"""The Raft RPC that a node calls without arguments on a connection that may stay idle, so that it counts as a peer's.

Every version rejects the call without effect. The receiver then never closes the connection to make room for a client.
"""

RECONNECT_DELAYS_S = (0.02, 0.05, 0.1, 0.2)
CONNECT_TIMEOUT_S = 1.0

AUTH_RETRY_INTERVAL_S = 5.0
"""Seconds between test calls to a peer that rejected this node's secret. A follower makes no other calls."""

WRONG_NODE_FAULTS = ("wrong_cluster", "unauthorised", "bad_argument")
"""The faults that result if a peer's address leads to another cluster's node or, for the last, to this node itself.

That happens while DNS still has an old address that has been reused. Only a new connection resolves the name again.
"""

EnqueueRaftLoopInput = Callable[[Input], None]
REPLY_TYPE_BY_REQUEST_TYPE: dict[type, type] = {
    RequestVote: RequestVoteReply,
    AppendEntries: AppendEntriesReply,
    InstallSnapshot: InstallSnapshotReply,
    TimeoutNow: TimeoutNowReply,
}


class Peer:
    """The two connections to one peer, each with a thread: "control" for small messages and "bulk" for large ones."""

    def __init__(
        self,
        id: int,
        host: str,
        port: int,
        *,
        node: int,
        cluster_id: str,
        enqueue: EnqueueRaftLoopInput,
        links: InjectedNetworkFaults | None = None,
        access: ClientCredentials = NO_CREDENTIALS,
    ) -> None:
        self.id = id
        self._links = links or InjectedNetworkFaults()
        self.delayed_requests, self._delayed_replies = DelayLine(), DelayLine()
        self.address = (host, port)
        self._own_id = node
        self._cluster_id = cluster_id
        self._enqueue = enqueue
        self._stopping = threading.Event()
        self._control = Connection(host, port, connect_timeout_s=CONNECT_TIMEOUT_S, access=access)
        self._control_lock = threading.Lock()
        """The lock that keeps the unanswered messages consistent with the connection on which they were sent."""
        self._control_is_up = False
        self._down_reason = "not connected"
        """Why the connection for small messages is down, if it is."""
        self._in_flight: deque[tuple[Request, str, float]] = deque()
        self._bulk = Connection(host, port, connect_timeout_s=CONNECT_TIMEOUT_S, access=access)
        self._bulk_queue: queue.SimpleQueue[tuple[Request, MessageMetadata] | None] = queue.SimpleQueue()
        self._bulk_terms_by_type: dict[type, int] = {}
        """The term of each large message in flight. There is at most one per type, so entries and chunks take turns."""
        self._tls_warning = RateLimitedWarning(f"n{id} is reachable again")
        self._rejection_warnings = {
            fault: RateLimitedWarning(f"n{id} accepts this node's requests again")
            for fault in ("unauthorised", "wrong_cluster")
        }
        """Rate-limited warnings, by error name, for when the peer rejects this node's secret or cluster ID."""
        self._is_rejected = False
        self._threads = [
            threading.Thread(target=self._run_small_message_thread, name=f"n{id}-small", daemon=True),
            threading.Thread(target=self._run_large_message_thread, name=f"n{id}-bulk", daemon=True),
        ]

    def start(self) -> None:
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        """Close both connections and wait for their threads to exit."""
        self._stopping.set()
        self._bulk_queue.put(None)
        self._control.close_permanently()
        self._bulk.close_permanently()
        for thread in self._threads:
            if thread.is_alive():
                thread.join(CONNECT_TIMEOUT_S + 0.5)
        self.delayed_requests.discard_all()
        self._delayed_replies.discard_all()

    def send(self, message: Request, metadata: MessageMetadata) -> None:
        """Send a request without blocking. A failure is reported as a `MessageLost` input."""
        reason = (
            self._send_large_message(message, metadata)
            if is_large_message(message)
            else self._send_small_message(message, metadata)
        )
        if reason:
            self.discard_and_report_message(message, metadata, reason)

    def announce_if_large(self, message: Request) -> None:
        """Notify the node's Raft loop that a large request needs no timeout, because its outcome will be reported."""
        if is_large_message(message):
            self._enqueue(RequestInTransit(self.id, message.round))

    def discard_and_report_message(self, message: Request, metadata: MessageMetadata, reason: str) -> None:
        """Discard a Raft request and report it to the node's Raft loop as lost."""
        self._report_lost_message(message, metadata.id, reason)

    def _send_large_message(self, message: Request, metadata: MessageMetadata) -> str:
        """Pass a request to the thread that sends large messages. Return the reason for a failure, or ""."""
        earlier_term = self._bulk_terms_by_type.get(type(message))
        if earlier_term is not None:
            if earlier_term < message.term:
                self._bulk.close()  # The earlier message is stale, and must not delay the new term's entries.
            return "an earlier large message is under way"
        self._bulk_terms_by_type[type(message)] = message.term
        self._bulk_queue.put((message, metadata))
        return ""

    def _send_small_message(self, message: Request, metadata: MessageMetadata) -> str:
        """Send a request on the connection for small messages. Return the reason for a failure, or an empty string."""
        now = time.monotonic()
        with self._control_lock:
            if not self._control_is_up:
                return self._down_reason
            if now - self._oldest_send_time(now) > REPLY_TIMEOUT_S:
                self._control.close()
                return "no answer"
            if self._control.pending_bytes > MAX_IN_FLIGHT_BYTES:
                return "buffer full"
            self._in_flight.append((message, metadata.id, now))
            try:
                self._control.send(*self._encode_call(message, metadata))
            except ConnectionFailed:
                return ""  # the reader thread reports all in-flight losses
        return ""

    def _oldest_send_time(self, now: float) -> float:
        """Return when the oldest unanswered message was sent, or `now`. Another thread may remove it concurrently."""
        try:
            return self._in_flight[0][2]
        except IndexError:
            return now

    def _encode_call(self, message: Request, metadata: MessageMetadata) -> tuple[str, tuple[object, ...]]:
        context = RaftMessageHeader(
            metadata.id,
            metadata.clock,
            metadata.wall_ms,
            self._own_id,
            self._cluster_id,
            metadata.applied,
            metadata.digest,
            lost_entry=metadata.lost_entry,
            idle=metadata.idle,
        )
        return encode_request(message, context)

    def _report_lost_message(self, message: Message, id: str, reason: str) -> None:
        self._enqueue(MessageLost(message, id, reason))

    # Control connection thread

    def _run_small_message_thread(self) -> None:
        failures = 0
        while not self._stopping.is_set():
            try:
                self._control.connect()
                self._control.send(PEER_GREETING_METHOD, ())
            except ConnectionFailed as error:
                self._down_reason = error.reason
                if error.is_tls_failure:
                    self._tls_warning.warn(f"cannot connect to n{self.id}: {error}")
                self._wait_before_reconnect(failures)
                failures += 1
                continue
            self._tls_warning.log_problem_resolved()
            self._control_is_up = True
            replies = self._read_replies()
            self._close_small_message_connection()
            if replies:
                failures = 0
            else:  # accepted but closed without a reply, for example by an overloaded server
                self._wait_before_reconnect(failures)
                failures += 1

    def _wait_before_reconnect(self, failures: int) -> None:
        self._stopping.wait(RECONNECT_DELAYS_S[min(failures, len(RECONNECT_DELAYS_S) - 1)])

    def _read_replies(self) -> int:
        """Read replies on the connection for small messages until it breaks, and return how many were read."""
        with contextlib.suppress(Fault, ConnectionFailed):
            self._control.receive()  # the response to the greeting
        replies = 0
        while not self._stopping.is_set():
            reason = ""
            try:
                struct = self._control.receive()
            except Fault as fault:
                reason = self._handle_rpc_error(self._control, fault)
                struct = None
            except ConnectionFailed:
                break
            if not self._in_flight:
                break  # a reply without a request: the peer is misbehaving
            message, id, _ = self._in_flight.popleft()
            replies += 1
            if struct is None:
                self._report_lost_message(message, id, reason)
            else:
                self._handle_reply(self._control, message, id, struct)
        return replies

    def _close_small_message_connection(self) -> None:
        with self._control_lock:
            self._down_reason = "connection broke"
            self._control_is_up = False
            self._control.close()
            in_flight = list(self._in_flight)
            self._in_flight.clear()
        for message, id, _ in in_flight:
            self._report_lost_message(message, id, "connection broke")

    # Bulk connection thread

    def _run_large_message_thread(self) -> None:
        while not self._stopping.is_set():
            try:
                work = self._bulk_queue.get(timeout=AUTH_RETRY_INTERVAL_S)
            except queue.Empty:
                self._retry_authentication()
                continue
            if work is None:
                return
            message, metadata = work
            struct, reason = self._call_on_large_message_connection(
                *self._encode_call(message, metadata), timeout_s=LARGE_MESSAGE_TIMEOUT_S
            )
            del self._bulk_terms_by_type[type(message)]  # first, since the reply may trigger the next one
            if struct is None:
                self._report_lost_message(message, metadata.id, reason)
            else:
                self._handle_reply(self._bulk, message, metadata.id, struct)

    def _retry_authentication(self) -> None:
        """If the peer has rejected this node's secret, check whether it still does."""
        warning = self._rejection_warnings["unauthorised"]
        if (
            warning.has_unresolved_problem
            and self._call_on_large_message_connection("Founders", (), timeout_s=CONNECT_TIMEOUT_S)[0] is not None
        ):
            warning.log_problem_resolved()

    def _call_on_large_message_connection(
        self, method: str, params: tuple[object, ...], *, timeout_s: float
    ) -> tuple[dict[str, object] | None, str]:
        """Make an RPC on the connection for large messages. Return `(reply, "")`, or `(None, reason)` if it fails."""
        try:
            self._bulk.connect()
            return self._bulk.call(method, *params, timeout_s=timeout_s, max_duration_s=math.inf), ""
        except ConnectionFailed as error:
            return None, "connection broke" if error.sent else error.reason
        except Fault as fault:
            return None, self._handle_rpc_error(self._bulk, fault)

    # Shared by both threads

    def _handle_rpc_error(self, connection: Connection, fault: Fault) -> str:
        """Log a warning if a peer's RPC error needs an operator's attention, and return the error's name."""
        if fault.name in self._rejection_warnings:
            message = f"n{self.id} at {self._control.address} rejects this node's requests: {fault.message}"
            if fault.name == "wrong_cluster":
                message += f"; {DIFFERENT_CLUSTERS_ADVICE}"
            self._rejection_warnings[fault.name].warn(message)
            self._is_rejected = True
        if fault.name in WRONG_NODE_FAULTS:
            connection.close()
        return fault.name

    def _handle_reply(self, connection: Connection, request: Request, id: str, struct: Mapping[str, object]) -> None:
        try:
            reply, context = reply_from_struct(type(request).__name__, struct, self._own_id)
        except BadArgument as error:
            self._report_lost_message(request, id, f"unreadable reply: {error}")
            return
        if reply.sender != self.id:  # the configured address belongs to a different node
            connection.close()  # The next connection resolves the peer's name again.
            self._report_lost_message(request, id, f"answered by n{reply.sender}")
            return
        if self._is_rejected:
            self._is_rejected = False
            for warning in self._rejection_warnings.values():
                warning.log_problem_resolved()
        arrived, inbound = MessageArrived(reply, to_message_metadata(context)), self._links.inbound
        if self.id in inbound:
            deliver_with_fault(
                inbound[self.id],
                partial(self._enqueue, arrived),
                partial(self._report_lost_message, reply, context.id),
                self._delayed_replies,
            )
        else:
            self._enqueue(arrived)


def is_large_message(message: Request) -> TypeGuard[AppendEntries | InstallSnapshot]:
    """Return True if a request is too large to share a connection with votes and heartbeats."""
    if isinstance(message, AppendEntries):
        return sum([len(entry.command) for entry in message.entries]) > MAX_SMALL_MESSAGE_BYTES
    return isinstance(message, InstallSnapshot)


def to_message_metadata(context: RaftMessageHeader) -> MessageMetadata:
    status = (
        PeerStatus(
            context.machine_version, context.low_disk_reason, context.cannot_reach_leader, context.needs_snapshot
        )
        if context.machine_version
        else None
    )
    idle = IdlePeriod(*context.idle) if context.idle else None
    return MessageMetadata(
        context.id, context.clock, context.wall_ms, context.applied, context.digest, status, context.lost_entry, idle
    )


PeerFactory = Callable[[int, Address], Peer]


class PeerNetwork:
    """The connections to all peers of a real node, which implement the `Network` interface."""

    def __init__(self, make_peer: PeerFactory, links: InjectedNetworkFaults) -> None:
        self._make_peer = make_peer
        self._links = links
        self._peers: dict[int, Peer] = {}
        self._awaiting_reply: dict[tuple[type, int], deque[MessageArrived]] = {}

    def set_peers(self, addresses: Mapping[int, Address]) -> None:
        """Connect to exactly these peers and disconnect from all others. Called by the Raft loop; never blocks."""
        known = {id: peer.address for id, peer in self._peers.items()}
        for id in [id for id, address in known.items() if addresses.get(id) != address]:
            threading.Thread(target=self._peers.pop(id).stop, name=f"n{id}-stop", daemon=True).start()
        for id, address in addresses.items():
            if id not in self._peers:
                self._peers[id] = self._make_peer(id, address)
                self._peers[id].start()

    def stop(self) -> None:
        for peer in self._peers.values():
            peer.stop()

    def remember_request_for_reply(self, arrived: MessageArrived) -> None:
        """Remember an incoming request until its reply is sent. Raft replies once to each request, in order."""
        kind = REPLY_TYPE_BY_REQUEST_TYPE[type(arrived.message)]
        self._awaiting_reply.setdefault((kind, arrived.message.sender), deque()).append(arrived)

    def send(self, message: Message, metadata: MessageMetadata) -> None:
        """Send a request on the connections to its peer, or a reply as the response to the peer's call."""
        if isinstance(message, Request):
            peer = self._peers.get(message.receiver)
            if peer is None:  # a member without an address is unreachable, which is not fatal
                return
            peer.announce_if_large(message)
            outbound = self._links.outbound
            if peer.id in outbound:
                deliver_with_fault(
                    outbound[peer.id],
                    partial(peer.send, message, metadata),
                    partial(peer.discard_and_report_message, message, metadata),
                    peer.delayed_requests,
                )
            else:
                peer.send(message, metadata)
        else:
            arrived = self._awaiting_reply[type(message), message.receiver].popleft()
            if arrived.respond is not None:
                arrived.respond(message, metadata)
