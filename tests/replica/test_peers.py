"""Connections to peers, tested against a real in-process RPC server or a misbehaving socket."""

import socket
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from functools import wraps
from itertools import pairwise
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Entry, LogPosition, RequestVote
from glassraft.replica import peers
from glassraft.replica.inputs import Input, MessageArrived, MessageLost, MessageMetadata
from glassraft.replica.link_faults import LinkFaults
from glassraft.replica.peers import MAX_CONTROL_MESSAGE_BYTES, Peer, PeerNetwork
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.rpc.faults import Fault
from glassraft.rpc.raft_codec import MessageContext, decode_request, reply_to_struct
from glassraft.rpc.server import RpcServer, ServerLimits
from glassraft.rpc.sockets import SEND_BUFFER_BYTES, send_nonblocking
from glassraft.service.raft_methods import RaftMethods
from tests.replica.fakes import accepted
from tests.support.live_cluster import Ports, eventually

CLUSTER = "c0ffee"
PATIENCE_S = 20.0


class Arrivals(list[Input]):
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


class Node:
    """A real RPC server that accepts every AppendEntries, unless `fault` is set."""

    def __init__(self, port: int = 0, *, id: int = 2, limits: ServerLimits | None = None) -> None:
        self.id = id
        self.hold = threading.Event()
        self.hold.set()
        self.fault: Fault | None = None
        self.received: list[int] = []
        self.entries: list[str] = []
        self.machine = 0
        self.asked = 0
        self.server = RpcServer("127.0.0.1", port, limits=limits, priority_methods=("AppendEntries",))
        self.server.register_function(self.append_entries, "AppendEntries")
        self.server.register_function(self.founders, "Founders")
        self.server.start()

    @property
    def port(self) -> int:
        return self.server.port

    @wraps(RaftMethods.append_entries)
    def append_entries(self, *params: Any) -> dict[str, Any]:
        message, _ = decode_request("AppendEntries", params, self.id)
        assert isinstance(message, AppendEntries)
        self.hold.wait(20)
        self.received.append(message.round)
        self.entries.append(params[4])
        if self.fault:
            raise self.fault
        return reply_to_struct(
            accepted(message), MessageContext("n2-1", 1, 1, self.id, CLUSTER, machine_version=self.machine)
        )

    def founders(self) -> dict[str, Any]:
        self.asked += 1
        if self.fault:
            raise self.fault
        return {}

    def stop(self) -> None:
        self.hold.set()
        self.server.stop(0.5)


class Silent:
    """A listening socket that never responds, like a paused process."""

    def __init__(self) -> None:
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=16)
        self.port = self._listener.getsockname()[1]

    def close(self) -> None:
        self._listener.close()


Connect = Callable[[int], Peer]


@pytest.fixture
def arrivals() -> Arrivals:
    return Arrivals()


@pytest.fixture
def links() -> LinkFaults:
    """The faults injected on n1's links."""
    return LinkFaults()


@pytest.fixture
def connect(arrivals: Arrivals, links: LinkFaults) -> Iterator[Connect]:
    """A function that starts n1's `Peer` for n2 at a given port."""
    made: list[Peer] = []

    def connect_to(port: int) -> Peer:
        peer = Peer(2, "127.0.0.1", port, node=1, cluster_id=CLUSTER, enqueue=arrivals.append, links=links)
        made.append(peer)
        peer.start()
        return peer

    yield connect_to
    for peer in made:
        peer.stop()


@pytest.fixture
def node() -> Iterator[Node]:
    made = Node()
    yield made
    made.stop()


@pytest.fixture
def network(node: Node, arrivals: Arrivals, links: LinkFaults) -> Iterator[PeerNetwork]:
    """The network of n1, connected to n2."""

    def make_peer(id: int, address: tuple[str, int]) -> Peer:
        return Peer(id, *address, node=1, cluster_id=CLUSTER, enqueue=arrivals.append, links=links)

    made = PeerNetwork(make_peer, links)
    made.set_peers({2: ("127.0.0.1", node.port)})
    connected(made._peers[2])
    yield made
    made.stop()


def append(round: int, command: str = "x", count: int = 1) -> AppendEntries:
    entries = tuple(Entry(index, 1, "command", command) for index in range(1, count + 1))
    return AppendEntries(1, 2, 1, LogPosition(0, 0), entries, 0, round)


def origin(round: int) -> MessageMetadata:
    return MessageMetadata(f"n1-{round}", round, 1)


def send(peer: Peer, round: int, command: str = "x", count: int = 1) -> None:
    peer.send(append(round, command, count), origin(round))


def connected(peer: Peer) -> Peer:
    eventually(lambda: peer._control_is_up)
    return peer


LARGE = "x" * (MAX_CONTROL_MESSAGE_BYTES + 1)


def test_a_reply_comes_back_for_each_message_in_order(node: Node, connect: Connect, arrivals: Arrivals) -> None:
    peer = connected(connect(node.port))
    for round in range(1, 51):
        send(peer, round)
    eventually(lambda: len(arrivals) == 50)
    assert arrivals.rounds == list(range(1, 51))


def test_large_messages_go_their_own_way(node: Node, connect: Connect, arrivals: Arrivals) -> None:
    peer = connected(connect(node.port))
    send(peer, 1, LARGE)
    eventually(lambda: arrivals.rounds == [1])
    send(peer, 2, LARGE * 30)
    eventually(lambda: arrivals.rounds == [1, 2])


@pytest.mark.parametrize(("machine", "then"), [(2, '[[1,1,"command","\\"x\\""]]'), (3, '[[1,1,"command",3]]"x"')])
def test_commands_go_as_they_are_to_those_whose_program_reads_that(
    machine: int, then: str, node: Node, connect: Connect, arrivals: Arrivals
) -> None:
    node.machine = machine
    peer = connected(connect(node.port))
    send(peer, 1, '"x"')
    eventually(lambda: arrivals.rounds == [1])
    send(peer, 2, '"x"')
    eventually(lambda: arrivals.rounds == [1, 2])
    assert node.entries == ['[[1,1,"command","\\"x\\""]]', then]


def test_a_peer_that_comes_back_with_an_older_program_is_not_expected_to(connect: Connect, arrivals: Arrivals) -> None:
    node = Node()
    node.machine = 3
    peer = connected(connect(node.port))
    send(peer, 1)
    eventually(lambda: arrivals.rounds == [1])
    node.stop()
    eventually(lambda: not peer._control_is_up)
    older = Node(node.port)
    send(connected(peer), 2)
    eventually(lambda: arrivals.rounds == [1, 2])
    assert older.entries == ['[[1,1,"command","x"]]']
    older.stop()


def test_a_large_message_holds_no_heartbeat_up(node: Node, connect: Connect, arrivals: Arrivals) -> None:
    peer = connected(connect(node.port))
    node.hold.clear()
    send(peer, 1, LARGE)
    send(peer, 2, LARGE)
    assert arrivals.lost == [("n1-2", "an earlier large message is under way")]
    send(peer, 3)
    node.hold.set()
    eventually(lambda: sorted(arrivals.rounds) == [1, 3])


def test_nothing_can_be_sent_before_there_is_a_connection(connect: Connect, arrivals: Arrivals, ports: Ports) -> None:
    peer = connect(ports.take(1)[0])
    send(peer, 1)
    assert arrivals.lost == [("n1-1", "not connected")]
    send(peer, 2, LARGE)
    eventually(lambda: len(arrivals) == 2)
    assert arrivals.lost[1] == ("n1-2", "connection refused")


def test_what_was_under_way_when_a_peer_dies_is_lost_and_told_once(connect: Connect, arrivals: Arrivals) -> None:
    silent = Silent()
    peer = connected(connect(silent.port))
    for round in range(1, 11):
        send(peer, round)
    send(peer, 11, LARGE)
    eventually(lambda: peer._bulk.pending_calls)
    silent.close()  # the kernel resets connections that were never accepted
    eventually(lambda: len(arrivals) == 11)
    assert sorted(id for id, _ in arrivals.lost) == sorted(f"n1-{round}" for round in range(1, 12))
    assert {why for _, why in arrivals.lost} == {"connection broke"}
    time.sleep(0.05)
    assert len(arrivals) == 11


def test_it_connects_again_after_the_peers_restart(connect: Connect, arrivals: Arrivals) -> None:
    first = Node()
    port = first.port
    peer = connected(connect(port))
    send(peer, 1)
    send(peer, 2, LARGE)
    eventually(lambda: sorted(arrivals.rounds) == [1, 2])
    first.stop()
    eventually(lambda: not peer._control_is_up)
    again = Node(port)
    try:
        connected(peer)
        send(peer, 3)
        eventually(lambda: 3 in arrivals.rounds)
        send(peer, 4, LARGE)  # detects the broken bulk connection, if that has not happened yet
        eventually(lambda: len(arrivals) == 4)
        send(peer, 5, LARGE)
        eventually(lambda: 5 in arrivals.rounds)
    finally:
        again.stop()


@pytest.mark.parametrize(
    "command",
    ["x" * 100, "&" * MAX_CONTROL_MESSAGE_BYTES, '"' * MAX_CONTROL_MESSAGE_BYTES],
    ids=["small", "xml", "json"],
)
def test_a_paused_peer_never_blocks_who_sends(
    connect: Connect, arrivals: Arrivals, monkeypatch: pytest.MonkeyPatch, command: str
) -> None:
    """Whatever the number and encoded size of the messages, sending ends with "buffer full" instead of blocking."""

    def send_all(opened: socket.socket, message: bytes) -> None:
        assert send_nonblocking(opened, message) == len(message), "this would have waited"

    monkeypatch.setattr(socket.socket, "sendall", send_all)
    silent = Silent()
    try:
        peer = connected(connect(silent.port))
        for round in range(1, 1_001):
            send(peer, round)
        for round in range(1_001, 3_001):
            send(peer, round, command)
        assert ("n1-3000", "buffer full") in arrivals.lost
        assert peer._control.pending_bytes <= SEND_BUFFER_BYTES
    finally:
        silent.close()


def test_a_peer_silent_for_long_is_given_up(
    connect: Connect, arrivals: Arrivals, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(peers, "REPLY_TIMEOUT_S", 0.05)
    silent = Silent()
    try:
        peer = connected(connect(silent.port))
        send(peer, 1)
        time.sleep(0.06)
        send(peer, 2)
        eventually(lambda: len(arrivals) == 2)
        assert sorted(arrivals.lost) == [("n1-1", "connection broke"), ("n1-2", "no answer")]
        connected(peer)
        send(peer, 3)
    finally:
        silent.close()


def test_a_fault_is_a_message_lost_with_its_name(node: Node, connect: Connect, arrivals: Arrivals) -> None:
    node.fault = Fault.named("wrong_cluster", "not yours")
    peer = connected(connect(node.port))
    send(peer, 1)
    send(peer, 2, LARGE)
    eventually(lambda: len(arrivals) == 2)
    assert sorted(arrivals.lost) == [("n1-1", "wrong_cluster"), ("n1-2", "wrong_cluster")]
    node.fault = None
    send(peer, 3)
    eventually(lambda: arrivals.rounds == [3])


Told = pytest.CaptureFixture[str]


@pytest.mark.parametrize("name", ["unauthorised", "wrong_cluster"])
def test_who_refuses_this_node_is_told_once_and_when_it_is_over(
    node: Node, connect: Connect, arrivals: Arrivals, capfd: Told, name: str
) -> None:
    node.fault = Fault.named(name, "for a reason")
    peer = connected(connect(node.port))
    for round in range(1, 4):
        send(peer, round)
    eventually(lambda: len(arrivals) == 3)
    send(peer, 4, LARGE)
    eventually(lambda: len(arrivals) == 4)
    node.fault = None
    send(peer, 5)
    eventually(lambda: arrivals.rounds == [5])
    assert capfd.readouterr().err.splitlines() == [
        f"n2 at 127.0.0.1:{node.port} refuses this node: for a reason",
        "n2 takes this node's calls again",
    ]


def test_a_follower_that_was_refused_learns_that_it_is_over(
    node: Node, connect: Connect, arrivals: Arrivals, capfd: Told, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A follower with a leader sends no requests of its own, so it has to probe the peer."""
    monkeypatch.setattr(peers, "AUTH_PROBE_INTERVAL_S", 0.01)
    node.fault = Fault.named("unauthorised", "for a reason")
    peer = connected(connect(node.port))
    send(peer, 1)
    eventually(lambda: node.asked > 3)
    node.fault = None
    eventually(lambda: not peer._rejection_warnings["unauthorised"].is_active)
    peer.stop()
    assert capfd.readouterr().err.splitlines() == [
        f"n2 at 127.0.0.1:{node.port} refuses this node: for a reason",
        "n2 takes this node's calls again",
    ]


@pytest.mark.parametrize("name", ["busy", "cut_off", "shutting_down"])
def test_what_passes_by_itself_is_not_told(
    node: Node, connect: Connect, arrivals: Arrivals, capfd: Told, name: str
) -> None:
    node.fault = Fault.named(name, "for a reason")
    send(connected(connect(node.port)), 1)
    eventually(lambda: arrivals.lost == [("n1-1", name)])
    assert capfd.readouterr().err == ""


def test_a_peer_with_which_no_tls_is_agreed_upon_is_told_and_one_that_is_down_is_not(
    arrivals: Arrivals, capfd: Told
) -> None:
    access = ClientCredentials(uses_tls=True)
    plain = Node()
    peer = Peer(2, "127.0.0.1", plain.port, node=1, cluster_id=CLUSTER, enqueue=arrivals.append, access=access)
    failures: list[int] = []
    pause = peer._wait_before_reconnect
    peer._wait_before_reconnect = lambda count: (failures.append(count), pause(count))
    peer.start()
    eventually(lambda: len(failures) > 3)
    plain.stop()
    eventually(lambda: len(failures) > 6)
    peer.stop()
    [told] = capfd.readouterr().err.splitlines()
    assert told.startswith(f"n2 cannot be called: 127.0.0.1:{plain.port}: cannot connect: no TLS was agreed upon")


def test_an_answer_from_another_node_counts_for_nothing(connect: Connect, arrivals: Arrivals) -> None:
    """If two addresses are swapped in config.json, a reply from n3 must not count for n2."""
    other = Node(id=3)
    try:
        peer = connected(connect(other.port))
        send(peer, 1)
        eventually(lambda: arrivals)
        assert arrivals.lost == [("n1-1", "answered by n3")]
    finally:
        other.stop()


def test_a_server_that_is_full_is_not_hammered(
    connect: Connect, arrivals: Arrivals, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The server accepts each connection and responds with 503, which must not cause an immediate reconnect."""
    full = Node(limits=ServerLimits(max_connections=1, reserved_connections=0))
    connects: list[float] = []
    accept = full.server._reject_connection
    monkeypatch.setattr(
        full.server, "_reject_connection", lambda accepted: (connects.append(time.monotonic()), accept(accepted))
    )
    try:
        with socket.create_connection(("127.0.0.1", full.port)):
            eventually(lambda: full.server.connection_count == 1)
            connect(full.port)
            eventually(lambda: len(connects) >= 4)
            gaps = [later - earlier for earlier, later in pairwise(connects)]
            assert max(gaps) > 0.015, gaps
            assert sum(gaps) > 0.06, gaps
    finally:
        full.stop()


class Vanishing(deque[Any]):
    """A deque that is emptied just before each item access, as if by another thread."""

    def __getitem__(self, place: Any) -> Any:
        self.clear()
        return super().__getitem__(place)


def test_an_answer_that_comes_while_the_next_is_sent_is_no_error(connect: Connect, arrivals: Arrivals) -> None:
    silent = Silent()
    try:
        peer = connected(connect(silent.port))
        peer._in_flight = Vanishing([(append(1), "n1-1", time.monotonic())])
        send(peer, 2)
        assert [message.round for message, _, _ in peer._in_flight] == [2]
        peer._in_flight = deque()
    finally:
        silent.close()


def test_stop_leaves_no_thread_also_while_nothing_answers(arrivals: Arrivals, monkeypatch: pytest.MonkeyPatch) -> None:
    """Stopping must not wait for a timeout. Each one is set longer than the test allows."""
    for name in ("CONNECT_TIMEOUT_S", "BULK_TIMEOUT_S", "AUTH_PROBE_INTERVAL_S"):
        monkeypatch.setattr(peers, name, 2 * PATIENCE_S)
    silent = Silent()
    try:
        peer = Peer(2, "127.0.0.1", silent.port, node=1, cluster_id=CLUSTER, enqueue=arrivals.append)
        peer.start()
        connected(peer)
        send(peer, 1)
        send(peer, 2, LARGE)
        eventually(lambda: peer._bulk.is_open)
        began = time.monotonic()
        peer.stop()
        assert time.monotonic() - began < PATIENCE_S
        assert not any(thread.is_alive() for thread in peer._threads)
    finally:
        silent.close()


def test_stop_while_a_large_message_connects_leaves_no_thread(
    arrivals: Arrivals, monkeypatch: pytest.MonkeyPatch
) -> None:
    silent = Silent()
    connecting, may_go_on = threading.Event(), threading.Event()
    try:
        peer = Peer(2, "127.0.0.1", silent.port, node=1, cluster_id=CLUSTER, enqueue=arrivals.append)
        connect_bulk = peer._bulk.connect

        def connect_slowly(*timeout: float) -> None:
            connecting.set()
            may_go_on.wait(20)
            connect_bulk(*timeout)

        monkeypatch.setattr(peer._bulk, "connect", connect_slowly)
        peer.start()
        send(peer, 1, LARGE)
        assert connecting.wait(20)
        stopping = threading.Thread(target=peer.stop)
        stopping.start()
        eventually(peer._stopping.is_set)
        may_go_on.set()
        stopping.join(20)
        eventually(lambda: not any(thread.is_alive() for thread in peer._threads), PATIENCE_S)
    finally:
        silent.close()


def test_stop_before_start_is_no_error(arrivals: Arrivals) -> None:
    Peer(2, "127.0.0.1", 1, node=1, cluster_id=CLUSTER, enqueue=arrivals.append).stop()


def test_replies_go_to_the_calls_that_they_answer(network: PeerNetwork) -> None:
    """Each reply goes to the oldest unanswered request from its receiver, regardless of other peers' requests."""
    answered: list[tuple[str, object]] = []
    for sender, name in ((2, "a"), (3, "b"), (2, "c")):
        request = RequestVote(sender, 1, 1, LogPosition(0, 0)) if name == "c" else append_from(sender)
        network.expect_reply(
            MessageArrived(request, origin(1), lambda reply, origin, name=name: answered.append((name, reply)))  # type: ignore[misc]
        )
    to_b = AppendEntriesReply(1, 3, 1, True, 1)
    to_a = AppendEntriesReply(1, 2, 1, True, 1)
    network.send(to_b, origin(2))
    network.send(to_a, origin(3))
    assert answered == [("b", to_b), ("a", to_a)]


def test_over_a_cut_link_nothing_is_sent(
    node: Node, network: PeerNetwork, arrivals: Arrivals, links: LinkFaults
) -> None:
    links.set([2], cut=True)
    network.send(append(1), origin(1))
    assert arrivals.lost == [("n1-1", "cut off")]
    links.set([2], cut=False)
    network.send(append(2), origin(2))
    eventually(lambda: arrivals.rounds == [2])
    assert node.received == [2]


def test_where_only_the_way_back_is_cut_the_call_arrives_and_its_answer_is_lost(
    node: Node, network: PeerNetwork, arrivals: Arrivals, links: LinkFaults
) -> None:
    links.set([2], cut=True, direction="from")
    network.send(append(1), origin(1))
    eventually(lambda: arrivals.lost == [("n2-1", "cut off")])  # the ID of the reply
    assert node.received == [1]
    links.set([2], cut=True, direction="to")
    links.set([2], cut=False, direction="from")
    network.send(append(2), origin(2))
    assert arrivals.lost[1:] == [("n1-2", "cut off")]
    assert node.received == [1]


def test_each_way_is_slow_by_itself_and_holds_up_nothing_else(
    node: Node, network: PeerNetwork, arrivals: Arrivals, links: LinkFaults, monkeypatch: pytest.MonkeyPatch
) -> None:
    begun: list[tuple[float, Callable[[], None]]] = []

    def timer(delay_s: float, end: Callable[[], None]) -> SimpleNamespace:
        return SimpleNamespace(start=lambda: begun.append((delay_s, end)))

    links.set([2], cut=False, direction="to", delay_ms=30_000)
    began = time.monotonic()
    with monkeypatch.context() as patch:
        patch.setattr(threading, "Timer", timer)
        for round in (1, 2, 3):
            network.send(append(round), origin(round))
    assert time.monotonic() - began < PATIENCE_S, "who sends does not wait"
    assert [delay_s for delay_s, _ in begun] == [30.0] * 3, "they are late together, not one after the other"
    assert node.received == []
    for _, end in begun:
        end()
    eventually(lambda: arrivals.rounds == [1, 2, 3])
    links.set([2], cut=False, delay_ms=150)
    began = time.monotonic()
    network.send(append(4), origin(4))
    eventually(lambda: 4 in arrivals.rounds)
    assert time.monotonic() - began >= 0.3


def test_a_lossy_way_loses_its_share(
    node: Node, network: PeerNetwork, arrivals: Arrivals, links: LinkFaults, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("random.random", iter([0.29, 0.3, 0.31, 0.31, 0.05]).__next__)
    links.set([2], cut=False, loss=30)
    network.send(append(1), origin(1))
    assert arrivals.lost == [("n1-1", "lost on purpose")]
    network.send(append(2), origin(2))
    eventually(lambda: arrivals.rounds == [2])
    network.send(append(3), origin(3))  # the request arrives, but its reply is lost
    eventually(lambda: arrivals.lost[1:] == [("n2-1", "lost on purpose")])
    assert node.received == [2, 3]


def append_from(sender: int) -> AppendEntries:
    return AppendEntries(sender, 1, 1, LogPosition(0, 0), (), 0, 1)


def test_many_messages_from_another_thread_are_all_answered_or_lost(
    node: Node, connect: Connect, arrivals: Arrivals
) -> None:
    peer = connected(connect(node.port))
    sender = threading.Thread(target=lambda: [send(peer, round) for round in range(1, 501)])
    sender.start()
    sender.join(20)
    eventually(lambda: len(arrivals) == 500)
    assert len(set(arrivals.rounds)) + len(arrivals.lost) == 500
