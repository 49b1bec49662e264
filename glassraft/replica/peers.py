"""The transport for Raft messages, which keeps two persistent HTTP connections to each peer.

HTTP/1.1 responses arrive in order, so a large message would delay heartbeats. Votes, heartbeats and small appends
therefore use the control connection, to which the Ready loop writes only what is sure to fit in the socket
buffer. Large messages use the bulk connection, which has its own thread. All connecting happens on background
threads, so a paused or unreachable peer never blocks the loop.
"""

import contextlib
import queue
import threading
import time
from collections import deque
from collections.abc import Callable, Mapping
from functools import partial

from glassraft.errors import BadArgument
from glassraft.jobqueue.machine.versions import V3
from glassraft.raft.configuration import Address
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
from glassraft.replica.inputs import Input, MessageArrived, MessageLost, MessageMetadata
from glassraft.replica.link_faults import Links, carry
from glassraft.replica.peer_status import PeerStatus
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.client_credentials import OPEN, Access
from glassraft.rpc.faults import Fault
from glassraft.rpc.raft_codec import Context, Request, from_reply, to_call
from glassraft.util.diagnostics import RateLimitedWarning

SMALL_BYTES = 32 * 1024
"""Maximum total size of the commands in an AppendEntries request that is sent on the control connection."""

UNANSWERED_BYTES = 80 * 1024
"""Maximum bytes that may await a reply on the control connection when another message is written.

This amount plus the largest control message, which XML escaping can make five times as long, still fits in the
socket's send buffer (`rpc.sockets.SEND_BUFFER_BYTES`).
"""

SILENCE_S = 10.0
"""Seconds without a reply after which the control connection is closed, since the host may be gone."""

BULK_TIMEOUT_S = 30.0
RECONNECT_AFTER_S = (0.02, 0.05, 0.1, 0.2)
CONNECT_TIMEOUT_S = 1.0

ASK_AGAIN_S = 5.0
"""Seconds between probes of a peer that rejected this node's secret. A follower makes no other calls."""

Bring = Callable[[Input], None]
REPLY_TO: dict[type, type] = {
    RequestVote: RequestVoteReply,
    AppendEntries: AppendEntriesReply,
    InstallSnapshot: InstallSnapshotReply,
    TimeoutNow: TimeoutNowReply,
}


class Peer:
    """The control connection and the bulk connection to one peer, each with its own thread."""

    def __init__(
        self,
        id: int,
        host: str,
        port: int,
        *,
        node: int,
        cluster_id: str,
        bring: Bring,
        links: Links | None = None,
        access: Access = OPEN,
    ) -> None:
        self.id = id
        self._links = links or Links()
        self.address = (host, port)
        self._node = node
        self._cluster_id = cluster_id
        self._bring = bring
        self._stopping = threading.Event()
        self._small = Connection(host, port, connect_timeout_s=CONNECT_TIMEOUT_S, access=access)
        self._small_lock = threading.Lock()
        """The lock that keeps the in-flight messages consistent with the state of the control connection."""
        self._small_is_up = False
        self._reads_lengths = False
        """True if the peer has reported a version that accepts length-prefixed commands in AppendEntries."""
        self._on_small: deque[tuple[Request, str, float]] = deque()
        self._bulk = Connection(host, port, connect_timeout_s=CONNECT_TIMEOUT_S, access=access)
        self._for_bulk: queue.SimpleQueue[tuple[Request, MessageMetadata] | None] = queue.SimpleQueue()
        self._bulk_is_busy = False
        self._no_tls = RateLimitedWarning(f"n{id} can be called again")
        self._refusals = {
            fault: RateLimitedWarning(f"n{id} takes this node's calls again")
            for fault in ("unauthorised", "wrong_cluster")
        }
        """Warnings for the rejections that only an operator can fix, by fault name."""
        self._refuses = False
        self._threads = [
            threading.Thread(target=self._read_small, name=f"n{id}-small", daemon=True),
            threading.Thread(target=self._carry_bulk, name=f"n{id}-bulk", daemon=True),
        ]

    def start(self) -> None:
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        """Close both connections and wait for their threads to exit."""
        self._stopping.set()
        self._for_bulk.put(None)
        self._small.close()
        self._bulk.close()
        for thread in self._threads:
            if thread.is_alive():
                thread.join(CONNECT_TIMEOUT_S + 0.5)

    def send(self, message: Request, origin: MessageMetadata) -> None:
        """Send a request without blocking. A failure is reported as a `MessageLost` input."""
        why = self._send_bulk(message, origin) if is_bulk(message) else self._send_small(message, origin)
        if why:
            self.lose(message, origin, why)

    def lose(self, message: Request, origin: MessageMetadata, why: str) -> None:
        """Discard a request and report it to the Ready loop as lost."""
        self._lost(message, origin.id, why)

    def _send_bulk(self, message: Request, origin: MessageMetadata) -> str:
        """Pass a request to the bulk thread. Return the reason for a failure, or an empty string."""
        if self._bulk_is_busy:
            return "an earlier large message is under way"
        self._bulk_is_busy = True
        self._for_bulk.put((message, origin))
        return ""

    def _send_small(self, message: Request, origin: MessageMetadata) -> str:
        """Write a request to the control connection. Return the reason for a failure, or an empty string."""
        now = time.monotonic()
        with self._small_lock:
            if not self._small_is_up:
                return "not connected"
            if now - self._unanswered_since(now) > SILENCE_S:
                self._small.close()
                return "no answer"
            if self._small.unanswered_bytes > UNANSWERED_BYTES:
                return "buffer full"
            self._on_small.append((message, origin.id, now))
            with contextlib.suppress(ConnectionFailed):  # the reader thread reports all in-flight losses
                self._small.send(*self._to_call(message, origin))
        return ""

    def _unanswered_since(self, now: float) -> float:
        """Return when the oldest in-flight message was sent, or `now`. The reader may remove it concurrently."""
        try:
            return self._on_small[0][2]
        except IndexError:
            return now

    def _to_call(self, message: Request, origin: MessageMetadata) -> tuple[str, tuple[object, ...]]:
        context = Context(
            origin.id,
            origin.clock,
            origin.wall_ms,
            self._node,
            self._cluster_id,
            origin.applied,
            origin.digest,
        )
        return to_call(message, context, as_they_are=self._reads_lengths)

    def _lost(self, message: Message, id: str, why: str) -> None:
        self._bring(MessageLost(message, id, why))

    # Control connection thread

    def _read_small(self) -> None:
        failures = 0
        while not self._stopping.is_set():
            try:
                self._small.connect()
            except ConnectionFailed as error:
                if error.is_of_tls:
                    self._no_tls.tell(f"n{self.id} cannot be called: {error}")
                self._pause(failures)
                failures += 1
                continue
            self._no_tls.end()
            self._small_is_up = True
            answers = self._read_replies()
            self._give_up_on_small()
            if answers:
                failures = 0
            else:  # accepted but closed without a reply, for example by an overloaded server
                self._pause(failures)
                failures += 1

    def _pause(self, failures: int) -> None:
        self._stopping.wait(RECONNECT_AFTER_S[min(failures, len(RECONNECT_AFTER_S) - 1)])

    def _read_replies(self) -> int:
        """Read replies from the control connection until it breaks, and return how many were read."""
        answers = 0
        while not self._stopping.is_set():
            why = ""
            try:
                struct = self._small.receive()
            except Fault as fault:
                why = self._refused(fault)
                struct = None
            except ConnectionFailed:
                break
            if not self._on_small:
                break  # a reply without a request: the peer is misbehaving
            message, id, _ = self._on_small.popleft()
            answers += 1
            if struct is None:
                self._lost(message, id, why)
            else:
                self._arrived(message, id, struct)
        return answers

    def _give_up_on_small(self) -> None:
        with self._small_lock:
            self._small_is_up = self._reads_lengths = False
            self._small.close()
            under_way = list(self._on_small)
            self._on_small.clear()
        for message, id, _ in under_way:
            self._lost(message, id, "connection broke")

    # Bulk connection thread

    def _carry_bulk(self) -> None:
        while not self._stopping.is_set():
            try:
                work = self._for_bulk.get(timeout=ASK_AGAIN_S)
            except queue.Empty:
                self._ask_again()
                continue
            if work is None:
                return
            message, origin = work
            struct, why = self._call_bulk(*self._to_call(message, origin), timeout_s=BULK_TIMEOUT_S)
            self._bulk_is_busy = False  # clear first, since the reply may trigger the next large message
            if struct is None:
                self._lost(message, origin.id, why)
            else:
                self._arrived(message, origin.id, struct)

    def _ask_again(self) -> None:
        """If the peer has rejected this node's secret, check whether it still does."""
        refusal = self._refusals["unauthorised"]
        if refusal.stands and self._call_bulk("Founders", (), timeout_s=CONNECT_TIMEOUT_S)[0] is not None:
            refusal.end()

    def _call_bulk(
        self, method: str, params: tuple[object, ...], *, timeout_s: float
    ) -> tuple[dict[str, object] | None, str]:
        """Make a call on the bulk connection. Return `(reply, "")`, or `(None, reason)` if it fails."""
        try:
            self._bulk.connect()
            if self._stopping.is_set():  # stop() may have run before this connection existed
                self._bulk.close()
                return None, "not connected"
            return self._bulk.call(method, *params, timeout_s=timeout_s), ""
        except ConnectionFailed as error:
            return None, "connection broke" if error.sent else "connection refused"
        except Fault as fault:
            return None, self._refused(fault)

    # Shared by both threads

    def _refused(self, fault: Fault) -> str:
        """Log a warning if the fault needs an operator's attention, and return the fault's name."""
        if fault.name in self._refusals:
            text = f"n{self.id} at {self._small.address} refuses this node: {fault.message}"
            self._refusals[fault.name].tell(text)
            self._refuses = True
        return fault.name

    def _arrived(self, request: Request, id: str, struct: Mapping[str, object]) -> None:
        try:
            reply, context = from_reply(type(request).__name__, struct, self._node)
        except BadArgument as error:
            self._lost(request, id, f"unreadable reply: {error}")
            return
        if reply.sender != self.id:  # the configured address belongs to a different node
            self._lost(request, id, f"answered by n{reply.sender}")
            return
        if self._refuses:
            self._refuses = False
            for refusal in self._refusals.values():
                refusal.end()
        self._reads_lengths = self._reads_lengths or context.machine >= V3
        arrived, back = MessageArrived(reply, origin_of(context)), self._links.back
        if self.id in back:
            carry(back[self.id], partial(self._bring, arrived), partial(self._lost, reply, context.id))
        else:
            self._bring(arrived)


def is_bulk(message: Request) -> bool:
    """Return True if a request is too large to share a connection with votes and heartbeats."""
    if isinstance(message, AppendEntries):
        return sum(len(entry.command) for entry in message.entries) > SMALL_BYTES
    return isinstance(message, InstallSnapshot)


def origin_of(context: Context) -> MessageMetadata:
    """Convert the context struct of a Raft RPC or reply to the metadata that the Ready loop uses."""
    standing = PeerStatus(context.machine, context.shortage, context.cannot_call) if context.machine else None
    return MessageMetadata(
        context.id, context.clock, context.wall_ms, context.applied, context.digest, standing
    )


MakePeer = Callable[[int, Address], Peer]


class PeerNetwork:
    """The connections to all peers of a real node. This class implements the `Network` interface."""

    def __init__(self, make_peer: MakePeer, links: Links) -> None:
        self._make_peer = make_peer
        self._links = links
        self._peers: dict[int, Peer] = {}
        self._waiting: dict[tuple[type, int], deque[MessageArrived]] = {}

    def meet(self, addresses: Mapping[int, Address]) -> None:
        """Connect to exactly these peers and disconnect from all others. Called by the Ready loop; never blocks."""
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

    def expect_reply(self, arrived: MessageArrived) -> None:
        """Queue a request until its reply is sent. The Raft server replies once to each request, in order."""
        kind = REPLY_TO[type(arrived.message)]
        self._waiting.setdefault((kind, arrived.message.sender), deque()).append(arrived)

    def send(self, message: Message, origin: MessageMetadata) -> None:
        """Send a request on the connections to its peer, or a reply as the response to the peer's call."""
        if isinstance(message, Request):
            peer = self._peers.get(message.receiver)
            if peer is None:  # a member without an address is unreachable, which is not fatal
                return
            there = self._links.there
            if peer.id in there:
                carry(
                    there[peer.id], partial(peer.send, message, origin), partial(peer.lose, message, origin)
                )
            else:
                peer.send(message, origin)
        else:
            arrived = self._waiting[type(message), message.receiver].popleft()
            if arrived.respond is not None:
                arrived.respond(message, origin)
