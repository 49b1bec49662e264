"""Tests of `LeaderClient`: finding and following the leader, retries, and errors from a leaderless cluster."""

import contextlib
import os
import socket
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft.errors import ConfigError, NoCluster, NoQuorum, OutcomeUnknown
from glassraft.rpc import leader_client
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.rpc.faults import Fault
from glassraft.rpc.leader_client import LeaderClient
from glassraft.rpc.server import RpcServer
from tests.support.forks import in_a_fork
from tests.support.live_cluster import eventually

Behaviour = Callable[[], str]


class Nodes:
    """RPC servers with a scripted `Act` method, and a record of which servers were called."""

    def __init__(self, count: int) -> None:
        self.asked: list[int] = []
        self.says: list[dict[str, Any]] = [{}] * count
        """Extra fields for each node's response to Ping."""
        self.behaviours: list[Behaviour] = [self.not_leader(None)] * count
        self.servers: list[RpcServer | None] = []
        for place in range(count):
            self.servers.append(self._server(place, 0))
        self.addresses = [("127.0.0.1", server.port) for server in self.servers if server]

    def _server(self, place: int, port: int) -> RpcServer:
        def act() -> str:
            self.asked.append(place)
            return self.behaviours[place]()

        def ping() -> dict[str, Any]:
            return {"nodes": self.addresses, **self.says[place]}

        server = RpcServer("127.0.0.1", port, name="node")
        server.register_function(act, "Act")
        server.register_function(ping, "Ping")
        server.start()
        return server

    def not_leader(self, leader: int | None) -> Behaviour:
        def refuse() -> str:
            host, port = self.addresses[leader] if leader is not None else ("", 0)
            raise Fault.named("not_leader", "n does not lead", {"leader_id": 1, "host": host, "port": port})

        return refuse

    def lead(self, leader: int) -> None:
        """Make the given node serve calls, and all other nodes redirect to it."""
        self.behaviours = [self.not_leader(leader)] * len(self.servers)
        self.behaviours[leader] = lambda: f"from {leader}"

    def kill(self, place: int) -> None:
        server, self.servers[place] = self.servers[place], None
        if server is not None:
            server.stop(0)

    def start(self, place: int) -> None:
        self.servers[place] = self._server(place, self.addresses[place][1])


def fault(name: str) -> Behaviour:
    def refuse() -> str:
        raise Fault.named(name, f"because of {name}")

    return refuse


@pytest.fixture
def nodes() -> Iterator[Nodes]:
    three = Nodes(3)
    yield three
    with ThreadPoolExecutor() as together:  # in parallel, because each stop is slow
        list(together.map(three.kill, range(3)))


@pytest.fixture
def calls(nodes: Nodes) -> Iterator[LeaderClient]:
    """A client with short attempts and an overall timeout long enough for an election."""
    client = LeaderClient(nodes.addresses, timeout_s=20.0, try_timeout_s=2.0)
    yield client
    client.close()


@pytest.fixture
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Raise the minimum attempt timeout, so that a late response on a loaded host does not put a call in doubt."""
    monkeypatch.setattr(leader_client, "MIN_ATTEMPT_TIMEOUT_S", 10.0)


def hasty(nodes: Nodes, timeout_s: float = 0.3, try_timeout_s: float = 10.0) -> LeaderClient:
    return LeaderClient(nodes.addresses, timeout_s=timeout_s, try_timeout_s=try_timeout_s)


class SlowLine(socket.socket):
    """A socket that simulates one megabyte per second by advancing the test's clock."""

    passed_s = 0.0

    def _takes(self, length: int) -> int:
        SlowLine.passed_s += length / 1_000_000
        return length

    def sendall(self, data: Any, flags: int = 0) -> None:
        super().sendall(data, flags)
        self._takes(len(data))

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        return self._takes(super().recv_into(buffer, nbytes, flags))


class SlowAccess(ClientCredentials):
    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        return SlowLine(fileno=super().connect(host, port, timeout_s).detach())


@pytest.fixture
def slow_line(monkeypatch: pytest.MonkeyPatch) -> ClientCredentials:
    monkeypatch.setattr(SlowLine, "passed_s", 0.0)
    clock = SimpleNamespace(monotonic=lambda: time.monotonic() + SlowLine.passed_s, sleep=time.sleep)
    for reader in ("client", "leader_client"):
        monkeypatch.setattr(f"glassraft.rpc.{reader}.time", clock)
    return SlowAccess()


def test_a_long_call_and_its_answer_have_their_time_on_a_slow_line(served: Any, slow_line: ClientCredentials) -> None:
    """A node counts as silent only if no data moves, and not while four megabytes are still in transit."""
    with contextlib.closing(
        LeaderClient([("127.0.0.1", served.port)], timeout_s=60.0, try_timeout_s=2.5, access=slow_line)
    ) as calls:
        assert calls.call("Echo", "x" * 4_000_000) == "x" * 4_000_000
        assert SlowLine.passed_s > 8.0
        with pytest.raises(OutcomeUnknown, match="no answer in time"):
            calls.call("Echo", "x" * 4_000_000, timeout_s=3.0)


@pytest.mark.parametrize("leader", [0, 1, 2])
def test_the_leader_is_found_and_remembered(nodes: Nodes, calls: LeaderClient, leader: int) -> None:
    nodes.lead(leader)
    assert calls.call("Act") == f"from {leader}"
    assert len(nodes.asked) <= 2
    nodes.asked.clear()
    assert [calls.call("Act") for _ in range(3)] == [f"from {leader}"] * 3
    assert nodes.asked == [leader] * 3


def test_a_new_leader_is_followed(nodes: Nodes, calls: LeaderClient) -> None:
    nodes.lead(0)
    assert calls.call("Act") == "from 0"
    nodes.lead(2)
    assert calls.call("Act") == "from 2"


def test_a_killed_leader_is_left_for_the_next(nodes: Nodes, calls: LeaderClient) -> None:
    nodes.lead(0)
    assert calls.call("Act") == "from 0"
    nodes.kill(0)
    nodes.lead(1)
    assert calls.call("Act") == "from 1"


def test_a_call_that_looks_for_a_leader_ends_when_its_client_is_closed(nodes: Nodes, calls: LeaderClient) -> None:
    """Otherwise the call would open new connections and continue until its timeout."""
    with ThreadPoolExecutor() as other:
        began = time.monotonic()
        looking = other.submit(calls.call, "Act", changes=False)  # an interrupted write would be in doubt
        eventually(lambda: len(nodes.asked) > 3)
        calls.close()
        with pytest.raises(NoQuorum, match="its client was closed; nothing was read"):
            looking.result()
    assert time.monotonic() - began < calls.timeout_s / 2
    nodes.lead(1)
    assert calls.call("Act") == "from 1", "a later call opens new connections"


def test_an_election_is_waited_out(nodes: Nodes, calls: LeaderClient) -> None:
    """The followers redirect to the dead leader until one of them is elected."""
    nodes.lead(0)
    assert calls.call("Act") == "from 0"
    nodes.kill(0)
    rounds = [0]

    def until_elected() -> str:
        rounds[0] += 1
        if rounds[0] == 5:
            nodes.lead(1)
        return nodes.not_leader(0)()

    nodes.behaviours[1] = nodes.behaviours[2] = until_elected
    assert calls.call("Act") == "from 1"


@pytest.mark.parametrize("name", ["no_quorum", "busy", "outcome_unknown", "timeout", "shutting_down"])
def test_what_may_pass_is_tried_again(nodes: Nodes, calls: LeaderClient, name: str) -> None:
    nodes.lead(1)
    refused = [fault(name), fault(name)]
    nodes.behaviours[1] = lambda: refused.pop()() if refused else "after all"
    assert calls.call("Act") == "after all"


@pytest.mark.parametrize("name", ["bad_argument", "not_found", "stale_token", "full", "internal", "too_large"])
def test_what_is_refused_is_not_tried_again(nodes: Nodes, calls: LeaderClient, name: str) -> None:
    nodes.lead(1)
    nodes.behaviours[1] = fault(name)
    with pytest.raises(Fault) as caught:
        calls.call("Act")
    assert caught.value.name == name
    assert nodes.asked.count(1) == 1


@pytest.mark.parametrize(
    "name", ["session_expired", "stale_number", "not_member", "already_member", "change_under_way", "not_caught_up"]
)
def test_a_refusal_says_nothing_of_an_earlier_try(nodes: Nodes, calls: LeaderClient, name: str) -> None:
    nodes.lead(1)
    answers = [fault(name), fault("outcome_unknown")]
    nodes.behaviours[1] = lambda: answers.pop()()
    with pytest.raises(OutcomeUnknown, match="the outcome of Act is not known: an answer was lost"):
        calls.call("Act")


@pytest.mark.usefixtures("patient")
def test_no_quorum_says_how_many_answer(nodes: Nodes) -> None:
    nodes.kill(0)
    nodes.kill(2)
    with pytest.raises(NoQuorum) as caught:
        hasty(nodes).call("Act")
    assert str(caught.value) == "no quorum: 1 of 3 nodes answers, 2 are needed; nothing was done"
    with pytest.raises(NoQuorum, match="nothing was read"):
        hasty(nodes).call("Act", changes=False)


def test_no_quorum_after_a_doubt_is_no_promise(nodes: Nodes) -> None:
    nodes.kill(0)
    nodes.kill(2)
    nodes.behaviours[1] = fault("outcome_unknown")
    with pytest.raises(OutcomeUnknown) as caught:
        hasty(nodes).call("Act")
    assert str(caught.value) == (
        "the outcome of Act is not known: no quorum: 1 of 3 nodes answers, 2 are needed; it may still be done"
    )
    with pytest.raises(NoQuorum, match="nothing was read"):
        hasty(nodes).call("Act", changes=False)


@pytest.mark.usefixtures("patient")
def test_nobody_leads(nodes: Nodes) -> None:
    with pytest.raises(NoQuorum, match=r"no leader: 3 of 3 nodes answer, and none serves \(n does not lead\)"):
        hasty(nodes).call("Act")


@pytest.mark.usefixtures("patient")
def test_a_leader_that_takes_no_more_says_so_itself(nodes: Nodes) -> None:
    nodes.lead(1)
    nodes.behaviours[1] = fault("busy")
    with contextlib.closing(hasty(nodes)) as calls:
        calls.known_nodes.leader = 1  # the timeout may leave no time for a redirect
        with pytest.raises(NoQuorum, match="because of busy"):
            calls.call("Act")


def test_no_cluster_is_told_soon_with_its_addresses(nodes: Nodes) -> None:
    """If no node has ever responded, the cluster is probably not running, so the client gives up early."""
    for place in range(3):
        nodes.kill(place)
    client = LeaderClient(nodes.addresses, timeout_s=100.0)
    began = time.monotonic()
    with pytest.raises(NoCluster) as caught:
        client.call("Act")
    assert time.monotonic() - began < 50
    addresses = ", ".join(f"127.0.0.1:{port}" for _, port in nodes.addresses)
    assert str(caught.value) == (
        f"no node answers at {addresses}: is the cluster running? start it with python cluster.py"
    )


def test_why_nobody_answers_is_said_where_nodes_are_not_just_down(nodes: Nodes) -> None:
    """Asking whether the cluster is running does not help if, for example, its certificates have expired."""
    nodes.kill(0)
    client = LeaderClient(nodes.addresses, timeout_s=0.3, access=ClientCredentials(uses_tls=True))
    with contextlib.closing(client), pytest.raises(NoCluster) as caught:
        client.call("Act")
    addresses = ", ".join(f"127.0.0.1:{port}" for _, port in nodes.addresses)
    said = str(caught.value)
    assert said.startswith(f"no node answers at {addresses} (127.0.0.1:")
    assert "cannot connect: no TLS was agreed upon: " in said
    assert "is the cluster running?" not in said


def test_what_nodes_of_an_earlier_release_cannot_do(nodes: Nodes, calls: LeaderClient) -> None:
    with pytest.raises(Fault) as caught:
        calls.call("MakeBackup", changes=False)
    assert caught.value.name == "unknown_method"
    assert caught.value.message == (
        "the cluster's nodes cannot do this (MakeBackup) until the program of all of them is updated"
    )


def test_a_cluster_that_answered_before_is_waited_for(nodes: Nodes, calls: LeaderClient) -> None:
    nodes.lead(1)
    assert calls.call("Act") == "from 1"
    for place in range(3):
        nodes.kill(place)
    restart = threading.Timer(1.5, lambda: [nodes.start(place) for place in range(3)])
    restart.start()
    assert calls.call("Act", changes=False) == "from 1"
    restart.join()


def test_a_silent_leader_is_left_for_the_next(nodes: Nodes) -> None:
    """This models a paused process: the kernel accepts the connection, but the process never responds."""
    with socket.socket() as paused:
        paused.bind(("127.0.0.1", 0))
        paused.listen()
        nodes.kill(0)
        nodes.addresses[0] = ("127.0.0.1", paused.getsockname()[1])
        nodes.lead(1)
        client = LeaderClient(nodes.addresses, timeout_s=20.0, try_timeout_s=0.1)
        client.known_nodes.leader = 0
        assert client.call("Act") == "from 1"
        client.known_nodes.leader = None
        assert client.call("Act") == "from 1"
        client.close()


def test_a_silent_leader_is_left_once_another_leads(nodes: Nodes, monkeypatch: pytest.MonkeyPatch) -> None:
    """The client switches long before the attempt times out."""
    monkeypatch.setattr(leader_client, "LEADER_CHECK_DELAY_S", 0.05)
    with socket.socket() as paused:
        paused.bind(("127.0.0.1", 0))
        paused.listen()
        nodes.kill(0)
        nodes.addresses[0] = ("127.0.0.1", paused.getsockname()[1])
        nodes.lead(1)
        nodes.says = [{}, {"term": 2, "role": "follower"}, {"term": 2, "role": "follower"}]
        client = LeaderClient(nodes.addresses, timeout_s=20.0, try_timeout_s=15.0)
        client.known_nodes.leader = 0
        elected = threading.Timer(0.3, lambda: nodes.says.__setitem__(1, {"term": 3, "role": "leader"}))
        began = time.monotonic()
        elected.start()
        assert client.call("Act") == "from 1"
        assert 0.3 < time.monotonic() - began < 10.0
        client.close()


def test_a_slow_leader_is_not_left_for_one_that_was_deposed(nodes: Nodes, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leader_client, "LEADER_CHECK_DELAY_S", 0.05)
    nodes.lead(0)
    nodes.says = [{}, {"term": 2, "role": "leader"}, {"term": 3, "role": "follower"}]
    nodes.behaviours[0] = lambda: time.sleep(0.5) or "late"
    client = LeaderClient(nodes.addresses, timeout_s=20.0)
    client.known_nodes.leader = 0
    assert client.call("Act") == "late"
    assert nodes.asked == [0]
    client.close()


def test_silent_nodes_do_not_count_as_answering(nodes: Nodes) -> None:
    with socket.socket() as paused:
        paused.bind(("127.0.0.1", 0))
        paused.listen()
        nodes.kill(0)
        nodes.kill(1)
        nodes.addresses[0] = ("127.0.0.1", paused.getsockname()[1])
        with pytest.raises(OutcomeUnknown, match="1 of 3 nodes answers"):
            hasty(nodes, 0.6, 0.1).call("Act")


def test_a_slow_leader_that_still_lives_counts_as_answering(nodes: Nodes) -> None:
    """The leader's response comes after the timeout, but a probe shows that the leader is reachable."""
    released = threading.Event()
    nodes.lead(1)
    nodes.behaviours[1] = lambda: str(released.wait(20))
    with pytest.raises(OutcomeUnknown, match="3 of 3 nodes answer"):
        hasty(nodes).call("Act")
    released.set()


def test_a_method_that_waits_is_given_its_time(nodes: Nodes) -> None:
    nodes.lead(1)

    def slow() -> str:
        time.sleep(0.3)
        return "waited"

    nodes.behaviours[1] = slow
    assert hasty(nodes, 20.0, 0.1).call("Act", wait_s=10.0) == "waited"
    assert nodes.asked.count(1) == 1


def test_without_time_nothing_is_sent(nodes: Nodes, calls: LeaderClient) -> None:
    nodes.lead(1)
    with pytest.raises(NoQuorum, match="no leader: 3 of 3 nodes answer"):
        calls.call("Act", timeout_s=0.0)
    assert nodes.asked == []


def test_threads_share_the_leader_and_no_connection(nodes: Nodes, calls: LeaderClient) -> None:
    nodes.lead(2)
    assert calls.call("Act") == "from 2"
    nodes.asked.clear()
    answers: list[Any] = []
    threads = [threading.Thread(target=lambda: answers.append(calls.call("Act"))) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(20)
    assert answers == ["from 2"] * 8
    assert nodes.asked == [2] * 8


def test_a_client_needs_nodes() -> None:
    with pytest.raises(ConfigError, match="at least one node"):
        LeaderClient([])


def test_a_client_of_old_nodes_learns_of_new_ones(nodes: Nodes) -> None:
    def refuse() -> str:
        detail = {"leader_id": 0, "members": 3, "nodes": [list(address) for address in nodes.addresses]}
        raise Fault.named("not_leader", "n does not lead, and no leader is known yet", detail)

    nodes.behaviours = [refuse, refuse, lambda: "from 2"]
    client = LeaderClient(nodes.addresses[:1], timeout_s=20.0)
    assert client.call("Act") == "from 2"
    assert client.known_nodes.nodes == nodes.addresses
    nodes.kill(0)
    assert client.call("Act") == "from 2"
    client.close()


def test_a_client_whose_calls_all_succeed_learns_of_new_nodes_too(
    nodes: Nodes, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise the client would lose the cluster if all the nodes that it knows were replaced."""
    monkeypatch.setattr(leader_client, "MEMBER_REFRESH_INTERVAL_S", 0.0)
    client = LeaderClient(nodes.addresses[:1], timeout_s=20.0)
    nodes.lead(0)
    assert client.call("Act") == "from 0"
    nodes.kill(0)
    nodes.lead(2)
    assert client.call("Act") == "from 2"
    client.close()


@pytest.mark.skipif(not hasattr(os, "fork"), reason="no fork here")
def test_a_process_forked_off_while_nodes_are_learned_learns_them_too(nodes: Nodes) -> None:
    def refuse() -> str:
        raise Fault.named("not_leader", "n does not lead", {"nodes": [list(nodes.addresses[1])]})

    nodes.behaviours[:2] = [refuse, lambda: "from 1"]
    client = LeaderClient(nodes.addresses[:1], timeout_s=20.0)
    with client.known_nodes._lock:  # as if held by another thread
        assert in_a_fork(lambda: str(client.call("Act"))) == "from 1"
    client.close()


@pytest.mark.usefixtures("patient")
def test_what_is_no_address_is_not_remembered(nodes: Nodes) -> None:
    def refuse() -> str:
        raise Fault.named("not_leader", "n does not lead", {"nodes": [["h", "1"], "x", None, ["h"]]})

    nodes.behaviours[0] = refuse
    client = LeaderClient(nodes.addresses[:1], timeout_s=0.3)
    with pytest.raises(NoQuorum):
        client.call("Act")
    assert client.known_nodes.nodes == nodes.addresses[:1]
    client.close()
