"""Connections to peers, tested against a real in-process RPC server or a misbehaving socket."""

import socket
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from functools import partial, wraps
from itertools import pairwise
from typing import Any
from unittest.mock import Mock

import pytest

from glassraft.raft.inputs import RequestInTransit
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Entry, LogPosition, RequestVote
from glassraft.replica import peer_connections
from glassraft.replica.loop_inputs import Input, MessageArrived, MessageLost, MessageMetadata
from glassraft.replica.network_fault_injection import DelayLine, InjectedNetworkFaults
from glassraft.replica.peer_connections import MAX_SMALL_MESSAGE_BYTES, Peer, PeerNetwork
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.rpc.codec import encode_call
from glassraft.rpc.raft_codec import RaftMessageHeader, decode_request, reply_to_struct
from glassraft.rpc.server import RpcServer, ServerLimits
from glassraft.rpc.sockets import SEND_BUFFER_BYTES, send_nonblocking
from glassraft.rpc.xmlrpc_faults import DIFFERENT_CLUSTERS_ADVICE, Fault
from glassraft.service.raft_rpcs import RaftRpcHandlers
from tests.raft.sample_snapshots import DATA, chunk, snapshot_meta
from tests.replica.fakes import success_reply
from tests.rpc.slow_sockets import SlowLinkCredentials, SlowSocket
from tests.support.live_cluster import PortAllocator, eventually

CLUSTER_ID = "c0ffee"
TIMEOUT_S = 20.0


class RecordedInputs(list[Input]):
    """The inputs that a `Peer` has enqueued."""

    @property
    def lost(self) -> list[tuple[str, str]]:
        return [(item.id, item.reason) for item in self if isinstance(item, MessageLost)]

    @property
    def rounds(self) -> list[int]:
        """The round number of each AppendEntries reply received."""
        return [
            item.message.round
            for item in self
            if isinstance(item, MessageArrived) and isinstance(item.message, AppendEntriesReply)
        ]


class FakeNode:
    """A real RPC server that accepts every AppendEntries, unless `fault` is set."""

    def __init__(self, port: int = 0, *, id: int = 2, limits: ServerLimits | None = None) -> None:
        self.id = id
        self.hold = threading.Event()
        self.hold.set()
        self.fault: Fault | None = None
        self.received: list[int] = []
        self.entries: list[str] = []
        self.probe_count = 0
        self.server = RpcServer("127.0.0.1", port, limits=limits, priority_methods=("AppendEntries", "RequestVote"))
        self.server.register_function(self.append_entries, "AppendEntries")
        self.server.register_function(self.founders, "Founders")
        self.server.start()

    @property
    def port(self) -> int:
        return self.server.port

    @wraps(RaftRpcHandlers.append_entries)
    def append_entries(self, *params: Any) -> dict[str, Any]:
        message, _ = decode_request("AppendEntries", params, self.id)
        assert isinstance(message, AppendEntries)
        self.hold.wait(20)
        self.received.append(message.round)
        self.entries.append(params[4])
        if self.fault:
            raise self.fault
        return reply_to_struct(success_reply(message), RaftMessageHeader("n2-1", 1, 1, self.id, CLUSTER_ID))

    def founders(self) -> dict[str, Any]:
        self.probe_count += 1
        if self.fault:
            raise self.fault
        return {}

    def stop(self) -> None:
        self.hold.set()
        self.server.stop(0.5)


class SilentServer:
    """A listening socket that never responds, like a paused process."""

    def __init__(self) -> None:
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=16)
        self.port = self._listener.getsockname()[1]

    def close(self) -> None:
        self._listener.close()


Connect = Callable[[int], Peer]


@pytest.fixture
def inputs() -> RecordedInputs:
    return RecordedInputs()


@pytest.fixture
def links() -> InjectedNetworkFaults:
    """The faults injected on n1's links."""
    return InjectedNetworkFaults()


@pytest.fixture
def connect(inputs: RecordedInputs, links: InjectedNetworkFaults) -> Iterator[Connect]:
    """A function that starts n1's `Peer` for n2 at a given port."""
    made: list[Peer] = []

    def connect_to(port: int) -> Peer:
        peer = Peer(2, "127.0.0.1", port, node=1, cluster_id=CLUSTER_ID, enqueue=inputs.append, links=links)
        made.append(peer)
        peer.start()
        return peer

    yield connect_to
    for peer in made:
        peer.stop()


@pytest.fixture
def node() -> Iterator[FakeNode]:
    made = FakeNode()
    yield made
    made.stop()


@pytest.fixture
def network(node: FakeNode, inputs: RecordedInputs, links: InjectedNetworkFaults) -> Iterator[PeerNetwork]:
    """The network of n1, connected to n2."""

    def make_peer(id: int, address: tuple[str, int]) -> Peer:
        return Peer(id, *address, node=1, cluster_id=CLUSTER_ID, enqueue=inputs.append, links=links)

    made = PeerNetwork(make_peer, links)
    made.set_peers({2: ("127.0.0.1", node.port)})
    wait_connected(made._peers[2])
    yield made
    made.stop()


def make_append(round: int, command: str = "x", count: int = 1) -> AppendEntries:
    entries = tuple(Entry(index, 1, "command", command) for index in range(1, count + 1))
    return AppendEntries(1, 2, 1, LogPosition(0, 0), entries, 0, round)


def make_metadata(round: int) -> MessageMetadata:
    return MessageMetadata(f"n1-{round}", round, 1)


def send(peer: Peer, round: int, command: str = "x", count: int = 1) -> None:
    peer.send(make_append(round, command, count), make_metadata(round))


def wait_connected(peer: Peer) -> Peer:
    eventually(lambda: peer._control_is_up)
    return peer


LARGE_COMMAND = "x" * (MAX_SMALL_MESSAGE_BYTES + 1)


def test_replies_arrive_in_request_order(node: FakeNode, connect: Connect, inputs: RecordedInputs) -> None:
    peer = wait_connected(connect(node.port))
    for round in range(1, 51):
        send(peer, round)
    eventually(lambda: len(inputs) == 50)
    assert inputs.rounds == list(range(1, 51))


def test_large_messages_are_delivered(node: FakeNode, connect: Connect, inputs: RecordedInputs) -> None:
    peer = wait_connected(connect(node.port))
    send(peer, 1, LARGE_COMMAND)
    eventually(lambda: inputs.rounds == [1])
    send(peer, 2, LARGE_COMMAND * 30)
    eventually(lambda: inputs.rounds == [1, 2])


@pytest.mark.parametrize(
    ("command", "sent"), [('"x"', '[[1,1,"command",3]]"x"'), ('"é"', '[[1,1,"command","\\"\\u00e9\\""]]')]
)
def test_commands_are_escaped_only_if_they_are_not_ascii(
    command: str, sent: str, node: FakeNode, connect: Connect, inputs: RecordedInputs
) -> None:
    send(wait_connected(connect(node.port)), 1, command)
    eventually(lambda: inputs.rounds == [1])
    assert node.entries == [sent]


def test_large_message_does_not_block_small_ones(node: FakeNode, connect: Connect, inputs: RecordedInputs) -> None:
    peer = wait_connected(connect(node.port))
    node.hold.clear()
    send(peer, 1, LARGE_COMMAND)
    send(peer, 2, LARGE_COMMAND)
    assert inputs.lost == [("n1-2", "an earlier large message is under way")]
    send(peer, 3)
    node.hold.set()
    eventually(lambda: sorted(inputs.rounds) == [1, 3])


def test_only_large_message_is_announced_as_in_transit(network: PeerNetwork, inputs: RecordedInputs) -> None:
    network.send(make_append(1), make_metadata(1))
    network.send(make_append(2, LARGE_COMMAND), make_metadata(2))
    eventually(lambda: sorted(inputs.rounds) == [1, 2])
    assert [item for item in inputs if isinstance(item, RequestInTransit)] == [RequestInTransit(peer=2, round=2)]


def test_large_message_that_keeps_moving_outlasts_its_timeout(
    node: FakeNode, inputs: RecordedInputs, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(SlowSocket, "passed_s", 0.0)
    monkeypatch.setattr("glassraft.rpc.client.time", Mock(monotonic=lambda: 50 * SlowSocket.passed_s))  # 20 kB/s
    access = SlowLinkCredentials()
    peer = Peer(2, "127.0.0.1", node.port, node=1, cluster_id=CLUSTER_ID, enqueue=inputs.append, access=access)
    peer.start()
    send(peer, 1, "x" * 2_000_000)
    eventually(lambda: inputs)
    peer.stop()
    assert (inputs.rounds, inputs.lost) == ([1], [])


def test_large_message_of_earlier_term_is_abandoned(node: FakeNode, connect: Connect, inputs: RecordedInputs) -> None:
    peer = wait_connected(connect(node.port))
    node.hold.clear()
    send(peer, 1, LARGE_COMMAND)
    eventually(lambda: peer._bulk.pending_calls)
    peer.send(make_append(2, LARGE_COMMAND)._replace(term=2), make_metadata(2))
    eventually(lambda: ("n1-1", "connection broke") in inputs.lost)
    peer.send(make_append(3, LARGE_COMMAND)._replace(term=2), make_metadata(3))
    node.hold.set()
    eventually(lambda: inputs.rounds == [3])


def test_large_entries_do_not_displace_snapshot_chunk(node: FakeNode, connect: Connect, inputs: RecordedInputs) -> None:
    peer = wait_connected(connect(node.port))
    node.hold.clear()
    send(peer, 1, LARGE_COMMAND)
    peer.send(chunk(snapshot_meta(7, 1), 0, DATA), MessageMetadata("n1-2", 1, 1))
    assert inputs.lost == []
    node.hold.set()
    eventually(lambda: len(inputs) == 2)


def test_messages_are_reported_lost_without_connection(
    connect: Connect, inputs: RecordedInputs, ports: PortAllocator
) -> None:
    peer = connect(ports.take(1)[0])
    send(peer, 1)
    assert inputs.lost in ([("n1-1", "not connected")], [("n1-1", "connection refused")])
    send(peer, 2, LARGE_COMMAND)
    eventually(lambda: len(inputs) == 2)
    assert inputs.lost[1] == ("n1-2", "connection refused")


@pytest.mark.parametrize("command", [(), (LARGE_COMMAND,)], ids=["small", "large"])
def test_lost_message_has_the_reason_why_connecting_failed(
    connect: Connect, inputs: RecordedInputs, ports: PortAllocator, monkeypatch: pytest.MonkeyPatch, command
) -> None:
    monkeypatch.setattr(ClientCredentials, "connect", Mock(side_effect=OSError(113, "No route to host")))
    peer = connect(ports.take(1)[0])

    def is_reported() -> bool:
        send(peer, 1, *command)
        return ("n1-1", "No route to host") in inputs.lost

    eventually(is_reported)


def test_in_flight_messages_are_reported_lost_once_when_peer_dies(connect: Connect, inputs: RecordedInputs) -> None:
    silent = SilentServer()
    peer = wait_connected(connect(silent.port))
    for round in range(1, 11):
        send(peer, round)
    send(peer, 11, LARGE_COMMAND)
    eventually(lambda: peer._bulk.pending_calls)
    silent.close()  # the kernel resets connections that were never accepted
    eventually(lambda: len(inputs) == 11)
    assert sorted(id for id, _ in inputs.lost) == sorted(f"n1-{round}" for round in range(1, 12))
    assert {why for _, why in inputs.lost} == {"connection broke"}
    time.sleep(0.05)
    assert len(inputs) == 11


def test_peer_reconnects_after_restart(connect: Connect, inputs: RecordedInputs) -> None:
    first = FakeNode()
    port = first.port
    peer = wait_connected(connect(port))
    send(peer, 1)
    send(peer, 2, LARGE_COMMAND)
    eventually(lambda: sorted(inputs.rounds) == [1, 2])
    first.stop()
    eventually(lambda: not peer._control_is_up)
    again = FakeNode(port)
    try:
        wait_connected(peer)
        send(peer, 3)
        eventually(lambda: 3 in inputs.rounds)
        send(peer, 4, LARGE_COMMAND)  # detects the broken bulk connection, if that has not happened yet
        eventually(lambda: len(inputs) == 4)
        send(peer, 5, LARGE_COMMAND)
        eventually(lambda: 5 in inputs.rounds)
    finally:
        again.stop()


@pytest.mark.parametrize(
    "command", ["x" * 100, "&" * MAX_SMALL_MESSAGE_BYTES, '"' * MAX_SMALL_MESSAGE_BYTES], ids=["small", "xml", "json"]
)
def test_sending_to_paused_peer_never_blocks(
    connect: Connect, inputs: RecordedInputs, monkeypatch: pytest.MonkeyPatch, command: str
) -> None:
    """Whatever the number and encoded size of the messages, sending ends with "buffer full" instead of blocking."""

    def send_all(opened: socket.socket, message: bytes) -> None:
        assert send_nonblocking(opened, message) == len(message), "this would have waited"

    monkeypatch.setattr(socket.socket, "sendall", send_all)
    silent = SilentServer()
    try:
        peer = wait_connected(connect(silent.port))
        for round in range(1, 1_001):
            send(peer, round)
        for round in range(1_001, 3_001):
            send(peer, round, command)
        assert ("n1-3000", "buffer full") in inputs.lost
        assert peer._control.pending_bytes <= SEND_BUFFER_BYTES
    finally:
        silent.close()


def test_connection_is_reopened_after_reply_timeout(
    connect: Connect, inputs: RecordedInputs, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(peer_connections, "REPLY_TIMEOUT_S", 0.05)
    silent = SilentServer()
    try:
        peer = wait_connected(connect(silent.port))
        send(peer, 1)
        time.sleep(0.06)
        send(peer, 2)
        eventually(lambda: len(inputs) == 2)
        assert sorted(inputs.lost) == [("n1-1", "connection broke"), ("n1-2", "no answer")]
        wait_connected(peer)
        send(peer, 3)
    finally:
        silent.close()


def test_fault_response_is_reported_as_lost_message(node: FakeNode, connect: Connect, inputs: RecordedInputs) -> None:
    node.fault = Fault.named("wrong_cluster", "not yours")
    peer = wait_connected(connect(node.port))
    send(peer, 1)
    send(peer, 2, LARGE_COMMAND)
    eventually(lambda: len(inputs) == 2)
    assert sorted(inputs.lost) == [("n1-1", "wrong_cluster"), ("n1-2", "wrong_cluster")]
    node.fault = None

    def is_answered() -> bool:
        send(peer, 3)  # Messages are lost while the peer reconnects.
        return set(inputs.rounds) == {3}

    eventually(is_answered)


Capture = pytest.CaptureFixture[str]


@pytest.mark.parametrize("name", ["unauthorised", "wrong_cluster"])
def test_rejection_by_peer_and_recovery_are_each_logged_once(
    node: FakeNode, connect: Connect, inputs: RecordedInputs, capfd: Capture, name: str
) -> None:
    node.fault = Fault.named(name, "for a reason")
    peer = wait_connected(connect(node.port))
    for round in range(1, 4):
        send(peer, round)
    eventually(lambda: len(inputs) == 3)
    send(peer, 4, LARGE_COMMAND)
    eventually(lambda: len(inputs) == 4)
    node.fault = None
    send(peer, 5, LARGE_COMMAND)  # A small message would be lost while the peer reconnects.
    eventually(lambda: inputs.rounds == [5])
    advice = f"; {DIFFERENT_CLUSTERS_ADVICE}" if name == "wrong_cluster" else ""
    assert capfd.readouterr().err.splitlines() == [
        f"n2 at 127.0.0.1:{node.port} rejects this node's requests: for a reason{advice}",
        "n2 accepts this node's requests again",
    ]


def test_probe_detects_end_of_authentication_failure(
    node: FakeNode, connect: Connect, inputs: RecordedInputs, capfd: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A follower with a leader sends no requests of its own, so it has to probe the peer."""
    monkeypatch.setattr(peer_connections, "AUTH_RETRY_INTERVAL_S", 0.01)
    node.fault = Fault.named("unauthorised", "for a reason")
    peer = wait_connected(connect(node.port))
    send(peer, 1)
    eventually(lambda: node.probe_count > 3)
    node.fault = None
    eventually(lambda: not peer._rejection_warnings["unauthorised"].has_unresolved_problem)
    peer.stop()
    assert capfd.readouterr().err.splitlines() == [
        f"n2 at 127.0.0.1:{node.port} rejects this node's requests: for a reason",
        "n2 accepts this node's requests again",
    ]


@pytest.mark.parametrize("name", ["busy", "cut_off", "shutting_down"])
def test_transient_faults_are_not_logged(
    node: FakeNode, connect: Connect, inputs: RecordedInputs, capfd: Capture, name: str
) -> None:
    node.fault = Fault.named(name, "for a reason")
    send(wait_connected(connect(node.port)), 1)
    eventually(lambda: inputs.lost == [("n1-1", name)])
    assert capfd.readouterr().err == ""


def test_tls_failure_is_logged_but_stopped_peer_is_not(inputs: RecordedInputs, capfd: Capture) -> None:
    access = ClientCredentials(uses_tls=True)
    plain = FakeNode()
    peer = Peer(2, "127.0.0.1", plain.port, node=1, cluster_id=CLUSTER_ID, enqueue=inputs.append, access=access)
    failures: list[int] = []
    pause = peer._wait_before_reconnect
    peer._wait_before_reconnect = lambda count: (failures.append(count), pause(count))
    peer.start()
    eventually(lambda: len(failures) > 3)
    plain.stop()
    eventually(lambda: len(failures) > 6)
    peer.stop()
    [message] = capfd.readouterr().err.splitlines()
    assert message.startswith(f"cannot connect to n2: 127.0.0.1:{plain.port}: cannot connect: TLS handshake failed")


def test_reply_from_wrong_node_is_reported_as_lost_message(connect: Connect, inputs: RecordedInputs) -> None:
    """If two addresses are swapped in config.json, a reply from n3 must not count for n2."""
    other = FakeNode(id=3)
    try:
        peer = wait_connected(connect(other.port))
        send(peer, 1)
        eventually(lambda: inputs)
        assert inputs.lost == [("n1-1", "answered by n3")]
    finally:
        other.stop()


@pytest.mark.parametrize("command", ["x", "x" * (MAX_SMALL_MESSAGE_BYTES + 1)], ids=["small", "large"])
@pytest.mark.parametrize("fault", [None, "bad_argument", "unauthorised", "wrong_cluster"])
def test_peer_is_reached_after_its_name_resolved_to_another_node(
    connect: Connect,
    inputs: RecordedInputs,
    node: FakeNode,
    monkeypatch: pytest.MonkeyPatch,
    fault: str | None,
    command: str,
) -> None:
    resolved = other = FakeNode(id=3)
    other.fault = Fault.named(fault, "rejected") if fault else None
    getaddrinfo = partial(socket.getaddrinfo, "127.0.0.1", type=socket.SOCK_STREAM)
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: getaddrinfo(resolved.port))

    def is_answered() -> bool:
        send(peer, 2, command)
        return bool(inputs.rounds)

    try:
        peer = wait_connected(connect(node.port))
        send(peer, 1, command)
        eventually(lambda: inputs.lost)
        resolved = node
        eventually(is_answered)
    finally:
        other.stop()


def test_reconnects_to_full_server_back_off(
    connect: Connect, inputs: RecordedInputs, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The server accepts each connection and responds with 503, which must not cause an immediate reconnect."""
    full = FakeNode(limits=ServerLimits(max_connections=0, reserved_connections=0))
    connects: list[float] = []
    accept = full.server._reject_connection
    monkeypatch.setattr(
        full.server, "_reject_connection", lambda *args: (connects.append(time.monotonic()), accept(*args))
    )
    try:
        connect(full.port)
        eventually(lambda: len(connects) >= 4)
        gaps = [later - earlier for earlier, later in pairwise(connects)]
        assert max(gaps) > 0.015, gaps
        assert sum(gaps) > 0.06, gaps
    finally:
        full.stop()


class VanishingDeque(deque[Any]):
    """A deque that is emptied just before each item access, as if by another thread."""

    def __getitem__(self, index: Any) -> Any:
        self.clear()
        return super().__getitem__(index)


def test_send_tolerates_reply_arriving_concurrently(connect: Connect, inputs: RecordedInputs) -> None:
    silent = SilentServer()
    try:
        peer = wait_connected(connect(silent.port))
        peer._in_flight = VanishingDeque([(make_append(1), "n1-1", time.monotonic())])
        send(peer, 2)
        assert [message.round for message, _, _ in peer._in_flight] == [2]
        peer._in_flight = deque()
    finally:
        silent.close()


def test_stop_ends_all_threads_promptly_if_peer_is_silent(
    inputs: RecordedInputs, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Stopping must not wait for a timeout. Each one is set longer than the test allows."""
    for name in ("CONNECT_TIMEOUT_S", "LARGE_MESSAGE_TIMEOUT_S", "AUTH_RETRY_INTERVAL_S"):
        monkeypatch.setattr(peer_connections, name, 2 * TIMEOUT_S)
    silent = SilentServer()
    try:
        peer = Peer(2, "127.0.0.1", silent.port, node=1, cluster_id=CLUSTER_ID, enqueue=inputs.append)
        peer.start()
        wait_connected(peer)
        send(peer, 1)
        send(peer, 2, LARGE_COMMAND)
        eventually(lambda: peer._bulk.is_open)
        start = time.monotonic()
        peer.stop()
        assert time.monotonic() - start < TIMEOUT_S
        assert not any(thread.is_alive() for thread in peer._threads)
    finally:
        silent.close()


def test_stop_during_control_connect_does_not_wait_for_the_greeting(
    inputs: RecordedInputs, monkeypatch: pytest.MonkeyPatch
) -> None:
    silent = SilentServer()
    try:
        peer = Peer(2, "127.0.0.1", silent.port, node=1, cluster_id=CLUSTER_ID, enqueue=inputs.append)
        connect_control = peer._control.connect

        def stop_and_connect(*timeout: float) -> None:
            peer.stop()
            connect_control(*timeout)

        monkeypatch.setattr(peer._control, "connect", stop_and_connect)
        monkeypatch.setattr(peer._control, "receive", lambda: pytest.fail("nothing would end this wait"))
        peer._run_small_message_thread()
        assert peer._control.wait_for_close(0)
    finally:
        silent.close()


def test_stop_during_bulk_connect_ends_all_threads(inputs: RecordedInputs, monkeypatch: pytest.MonkeyPatch) -> None:
    silent = SilentServer()
    connecting, proceed = threading.Event(), threading.Event()
    try:
        peer = Peer(2, "127.0.0.1", silent.port, node=1, cluster_id=CLUSTER_ID, enqueue=inputs.append)
        connect_bulk = peer._bulk.connect

        def connect_slowly(*timeout: float) -> None:
            connecting.set()
            proceed.wait(20)
            connect_bulk(*timeout)

        monkeypatch.setattr(peer._bulk, "connect", connect_slowly)
        peer.start()
        send(peer, 1, LARGE_COMMAND)
        assert connecting.wait(20)
        stopping = threading.Thread(target=peer.stop)
        stopping.start()
        eventually(peer._stopping.is_set)
        proceed.set()
        stopping.join(20)
        eventually(lambda: not any(thread.is_alive() for thread in peer._threads), TIMEOUT_S)
    finally:
        silent.close()


def test_stop_while_large_message_is_encoded_prevents_the_call(
    inputs: RecordedInputs, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A call that reopened the closed connection would keep its thread waiting for the silent peer."""
    silent = SilentServer()
    try:
        peer = Peer(2, "127.0.0.1", silent.port, node=1, cluster_id=CLUSTER_ID, enqueue=inputs.append)

        def stop_and_encode(method, params):
            peer.stop()
            return encode_call(method, params)

        monkeypatch.setattr("glassraft.rpc.client.encode_call", stop_and_encode)
        monkeypatch.setattr(peer._bulk, "_write", lambda *_: pytest.fail("the call was sent after the stop"))
        send(peer, 1, LARGE_COMMAND)
        peer._run_large_message_thread()
        assert not peer._bulk.is_open
    finally:
        silent.close()


def test_stop_before_start_is_safe(inputs: RecordedInputs) -> None:
    Peer(2, "127.0.0.1", 1, node=1, cluster_id=CLUSTER_ID, enqueue=inputs.append).stop()


def test_replies_are_routed_to_matching_requests(network: PeerNetwork) -> None:
    """Each reply goes to the oldest unanswered request from its receiver, regardless of other peers' requests."""
    answered: list[tuple[str, object]] = []
    for sender, name in ((2, "a"), (3, "b"), (2, "c")):
        request = RequestVote(sender, 1, 1, LogPosition(0, 0)) if name == "c" else append_from(sender)
        network.remember_request_for_reply(
            MessageArrived(request, make_metadata(1), lambda reply, metadata, name=name: answered.append((name, reply)))  # type: ignore[misc]
        )
    to_b = AppendEntriesReply(1, 3, 1, True, 1)
    to_a = AppendEntriesReply(1, 2, 1, True, 1)
    network.send(to_b, make_metadata(2))
    network.send(to_a, make_metadata(3))
    assert answered == [("b", to_b), ("a", to_a)]


def test_nothing_is_sent_over_cut_link(
    node: FakeNode, network: PeerNetwork, inputs: RecordedInputs, links: InjectedNetworkFaults
) -> None:
    links.set_fault_for_peers([2], cut=True)
    network.send(make_append(1), make_metadata(1))
    assert inputs.lost == [("n1-1", "cut off")]
    links.set_fault_for_peers([2], cut=False)
    network.send(make_append(2), make_metadata(2))
    eventually(lambda: inputs.rounds == [2])
    assert node.received == [2]


def test_one_way_cut_drops_only_messages_in_that_direction(
    node: FakeNode, network: PeerNetwork, inputs: RecordedInputs, links: InjectedNetworkFaults
) -> None:
    links.set_fault_for_peers([2], cut=True, direction="from")
    network.send(make_append(1), make_metadata(1))
    eventually(lambda: inputs.lost == [("n2-1", "cut off")])  # the ID of the reply
    assert node.received == [1]
    links.set_fault_for_peers([2], cut=True, direction="to")
    links.set_fault_for_peers([2], cut=False, direction="from")
    network.send(make_append(2), make_metadata(2))
    assert inputs.lost[1:] == [("n1-2", "cut off")]
    assert node.received == [1]


def test_link_delay_applies_per_direction_without_blocking_sender(
    node: FakeNode,
    network: PeerNetwork,
    inputs: RecordedInputs,
    links: InjectedNetworkFaults,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    timers: list[tuple[float, Callable[[], None]]] = []

    links.set_fault_for_peers([2], cut=False, direction="to", delay_ms=30_000)
    start = time.monotonic()
    with monkeypatch.context() as patch:
        patch.setattr(DelayLine, "call_later", lambda _, delay_s, end: timers.append((delay_s, end)))
        for round in (1, 2, 3):
            network.send(make_append(round), make_metadata(round))
    assert time.monotonic() - start < TIMEOUT_S, "who sends does not wait"
    assert [delay_s for delay_s, _ in timers] == [30.0] * 3, "they are late together, not one after the other"
    assert node.received == []
    for _, end in timers:
        end()
    eventually(lambda: inputs.rounds == [1, 2, 3])
    links.set_fault_for_peers([2], cut=False, delay_ms=150)
    start = time.monotonic()
    network.send(make_append(4), make_metadata(4))
    eventually(lambda: 4 in inputs.rounds)
    assert time.monotonic() - start >= 0.3


def test_lossy_link_drops_requests_and_replies_at_configured_rate(
    node: FakeNode,
    network: PeerNetwork,
    inputs: RecordedInputs,
    links: InjectedNetworkFaults,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("random.random", iter([0.29, 0.3, 0.31, 0.31, 0.05]).__next__)
    links.set_fault_for_peers([2], cut=False, loss=30)
    network.send(make_append(1), make_metadata(1))
    assert inputs.lost == [("n1-1", "lost on purpose")]
    network.send(make_append(2), make_metadata(2))
    eventually(lambda: inputs.rounds == [2])
    network.send(make_append(3), make_metadata(3))  # the request arrives, but its reply is lost
    eventually(lambda: inputs.lost[1:] == [("n2-1", "lost on purpose")])
    assert node.received == [2, 3]


def append_from(sender: int) -> AppendEntries:
    return AppendEntries(sender, 1, 1, LogPosition(0, 0), (), 0, 1)


def test_every_message_from_another_thread_gets_reply_or_is_reported_lost(
    node: FakeNode, connect: Connect, inputs: RecordedInputs
) -> None:
    peer = wait_connected(connect(node.port))
    sender = threading.Thread(target=lambda: [send(peer, round) for round in range(1, 501)])
    sender.start()
    sender.join(20)
    eventually(lambda: len(inputs) == 500)
    assert len(set(inputs.rounds)) + len(inputs.lost) == 500


def test_connection_counts_as_a_peers_before_its_first_message(connect: Connect) -> None:
    node = FakeNode()
    try:
        connect(node.port)
        eventually(lambda: any(each.is_peer for each in list(node.server._connections.values())))
    finally:
        node.stop()
