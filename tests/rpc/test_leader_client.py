"""Tests of `LeaderClient`: finding and following the leader, retries, and errors from a leaderless cluster."""

import contextlib
import math
import os
import socket
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft import JobQueue
from glassraft.errors import ConfigError, NoCluster, NoQuorum, OutcomeUnknown
from glassraft.rpc import leader_client
from glassraft.rpc.client import ConnectionFailed
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.rpc.leader_client import LeaderClient
from glassraft.rpc.server import RpcServer
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.worker.core.actions import SendClaim
from glassraft.worker.core.settings import WorkerSettings
from glassraft.worker.queue_requests import QueueRequests
from tests.rpc.distant_link import DistantLink
from tests.rpc.slow_sockets import SlowLinkCredentials, SlowSocket
from tests.support.forks import run_in_fork
from tests.support.live_cluster import eventually

Behaviour = Callable[[], str]


class FakeCluster:
    """RPC servers with a scripted `Act` method, and a record of which servers were called."""

    def __init__(self, count: int) -> None:
        self.called: list[int] = []
        self.ping_fields: list[dict[str, Any]] = [{}] * count
        """Extra fields for each node's response to Ping."""
        self.behaviours: list[Behaviour] = [self.not_leader(None)] * count
        self.servers: list[RpcServer | None] = []
        for index in range(count):
            self.servers.append(self._server(index, 0))
        self.addresses = [("127.0.0.1", server.port) for server in self.servers if server]

    def _server(self, index: int, port: int) -> RpcServer:
        def act() -> str:
            self.called.append(index)
            return self.behaviours[index]()

        def ping() -> dict[str, Any]:
            return {"nodes": self.addresses, **self.ping_fields[index]}

        server = RpcServer("127.0.0.1", port, name="node")
        server.register_function(act, "Act")
        server.register_function(ping, "Ping")
        server.start()
        return server

    def not_leader(self, leader: int | None) -> Behaviour:
        def reject() -> str:
            detail: dict[str, Any] = {"leader_id": 0}
            if leader is not None:
                host, port = self.addresses[leader]
                detail = {"leader_id": 1, "host": host, "port": port}
            raise Fault.named("not_leader", "n is not the leader", detail)

        return reject

    def set_leader(self, leader: int) -> None:
        """Make the given node serve calls, and all other nodes redirect to it."""
        self.behaviours = [self.not_leader(leader)] * len(self.servers)
        self.behaviours[leader] = lambda: f"from {leader}"

    def kill(self, index: int) -> None:
        server, self.servers[index] = self.servers[index], None
        if server is not None:
            server.stop(0)

    def start(self, index: int) -> None:
        self.servers[index] = self._server(index, self.addresses[index][1])


def raises_fault(name: str) -> Behaviour:
    def reject() -> str:
        raise Fault.named(name, f"because of {name}")

    return reject


@pytest.fixture
def nodes() -> Iterator[FakeCluster]:
    cluster = FakeCluster(3)
    yield cluster
    with ThreadPoolExecutor() as executor:  # in parallel, because each stop is slow
        list(executor.map(cluster.kill, range(3)))


@pytest.fixture
def client(nodes: FakeCluster) -> Iterator[LeaderClient]:
    """A client with short attempts and an overall timeout long enough for an election."""
    client = LeaderClient(nodes.addresses, timeout_s=20.0, try_timeout_s=2.0)
    yield client
    client.close()


@pytest.fixture
def long_attempts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Raise the minimum attempt timeout, so that a late response on a loaded host does not put a call in doubt."""
    monkeypatch.setattr(leader_client, "MIN_ATTEMPT_TIMEOUT_S", 10.0)


def make_short_timeout_client(nodes: FakeCluster, timeout_s: float = 0.3, try_timeout_s: float = 10.0) -> LeaderClient:
    return LeaderClient(nodes.addresses, timeout_s=timeout_s, try_timeout_s=try_timeout_s)


@pytest.fixture
def slow_link(monkeypatch: pytest.MonkeyPatch) -> ClientCredentials:
    monkeypatch.setattr(SlowSocket, "passed_s", 0.0)
    clock = SimpleNamespace(monotonic=lambda: time.monotonic() + SlowSocket.passed_s, sleep=time.sleep)
    for module in ("client", "leader_client"):
        monkeypatch.setattr(f"glassraft.rpc.{module}.time", clock)
    return SlowLinkCredentials()


def test_large_transfer_on_slow_link_does_not_time_out_attempt(served: Any, slow_link: ClientCredentials) -> None:
    """A node counts as silent only if no data moves, and not while four megabytes are still in transit."""
    with contextlib.closing(
        LeaderClient([("127.0.0.1", served.port)], timeout_s=60.0, try_timeout_s=2.5, access=slow_link)
    ) as calls:
        assert calls.call("Echo", "x" * 4_000_000) == "x" * 4_000_000
        assert SlowSocket.passed_s > 8.0
        with pytest.raises(OutcomeUnknown, match="timed out waiting for a response"):
            calls.call("Echo", "x" * 4_000_000, timeout_s=3.0)


@pytest.mark.parametrize("leader", [0, 1, 2])
def test_leader_is_found_and_cached(nodes: FakeCluster, client: LeaderClient, leader: int) -> None:
    nodes.set_leader(leader)
    assert client.call("Act") == f"from {leader}"
    assert len(nodes.called) <= 2
    nodes.called.clear()
    assert [client.call("Act") for _ in range(3)] == [f"from {leader}"] * 3
    assert nodes.called == [leader] * 3


def test_client_follows_leader_change(nodes: FakeCluster, client: LeaderClient) -> None:
    nodes.set_leader(0)
    assert client.call("Act") == "from 0"
    nodes.set_leader(2)
    assert client.call("Act") == "from 2"


def test_client_fails_over_from_killed_leader(nodes: FakeCluster, client: LeaderClient) -> None:
    nodes.set_leader(0)
    assert client.call("Act") == "from 0"
    nodes.kill(0)
    nodes.set_leader(1)
    assert client.call("Act") == "from 1"


def test_close_aborts_search_for_leader(nodes: FakeCluster, client: LeaderClient) -> None:
    """Otherwise the call would open new connections and continue until its timeout."""
    with ThreadPoolExecutor() as executor:
        started = time.monotonic()
        search = executor.submit(client.call, "Act", changes=False)  # an interrupted write would be in doubt
        eventually(lambda: len(nodes.called) > 3)
        client.close()
        with pytest.raises(NoQuorum, match="the client was closed; nothing was read"):
            search.result()
    assert time.monotonic() - started < client.timeout_s / 2
    nodes.set_leader(1)
    assert client.call("Act") == "from 1", "a later call opens new connections"


def test_call_retries_until_election_completes(nodes: FakeCluster, client: LeaderClient) -> None:
    """The followers redirect to the dead leader until one of them is elected."""
    nodes.set_leader(0)
    assert client.call("Act") == "from 0"
    nodes.kill(0)
    rounds = [0]

    def until_elected() -> str:
        rounds[0] += 1
        if rounds[0] == 5:
            nodes.set_leader(1)
        return nodes.not_leader(0)()

    nodes.behaviours[1] = nodes.behaviours[2] = until_elected
    assert client.call("Act") == "from 1"


@pytest.mark.parametrize("name", ["no_quorum", "busy", "outcome_unknown", "timeout", "shutting_down"])
def test_transient_fault_is_retried(nodes: FakeCluster, client: LeaderClient, name: str) -> None:
    nodes.set_leader(1)
    rejections = [raises_fault(name), raises_fault(name)]
    nodes.behaviours[1] = lambda: rejections.pop()() if rejections else "after all"
    assert client.call("Act") == "after all"


@pytest.mark.parametrize("name", ["bad_argument", "not_found", "stale_token", "full", "internal", "too_large"])
def test_permanent_fault_is_not_retried(nodes: FakeCluster, client: LeaderClient, name: str) -> None:
    nodes.set_leader(1)
    nodes.behaviours[1] = raises_fault(name)
    with pytest.raises(Fault) as caught:
        client.call("Act")
    assert caught.value.name == name
    assert nodes.called.count(1) == 1


@pytest.mark.parametrize(
    "name", ["session_expired", "stale_number", "not_member", "already_member", "change_under_way", "not_caught_up"]
)
def test_rejection_after_attempt_in_doubt_raises_outcome_unknown(
    nodes: FakeCluster, client: LeaderClient, name: str
) -> None:
    nodes.set_leader(1)
    responses = [raises_fault(name), raises_fault("outcome_unknown")]
    nodes.behaviours[1] = lambda: responses.pop()()
    with pytest.raises(OutcomeUnknown, match="the outcome of Act is unknown: a response was lost"):
        client.call("Act")


@pytest.mark.usefixtures("long_attempts")
def test_no_quorum_error_reports_number_of_responding_nodes(nodes: FakeCluster) -> None:
    nodes.kill(0)
    nodes.kill(2)
    with pytest.raises(NoQuorum) as caught:
        make_short_timeout_client(nodes).call("Act")
    assert str(caught.value) == "no quorum: 1 of 3 nodes reachable, 2 needed; nothing was done"
    with pytest.raises(NoQuorum, match="nothing was read"):
        make_short_timeout_client(nodes).call("Act", changes=False)


def test_no_quorum_after_write_in_doubt_raises_outcome_unknown(nodes: FakeCluster) -> None:
    nodes.kill(0)
    nodes.kill(2)
    nodes.behaviours[1] = raises_fault("outcome_unknown")
    with pytest.raises(OutcomeUnknown) as caught:
        make_short_timeout_client(nodes).call("Act")
    assert str(caught.value) == (
        "the outcome of Act is unknown: no quorum: 1 of 3 nodes reachable, 2 needed; it may still take effect"
    )
    with pytest.raises(NoQuorum, match="nothing was read"):
        make_short_timeout_client(nodes).call("Act", changes=False)


@pytest.mark.usefixtures("long_attempts")
def test_leaderless_cluster_raises_no_quorum(nodes: FakeCluster) -> None:
    with pytest.raises(
        NoQuorum, match=r"no leader: 3 of 3 nodes reachable, but none accepted the request \(n is not the leader\)"
    ):
        make_short_timeout_client(nodes).call("Act")


@pytest.mark.usefixtures("long_attempts")
def test_no_quorum_error_includes_message_of_busy_leader(nodes: FakeCluster) -> None:
    nodes.set_leader(1)
    nodes.behaviours[1] = raises_fault("busy")
    with contextlib.closing(make_short_timeout_client(nodes)) as calls:
        calls.known_nodes.leader = 1  # the timeout may leave no time for a redirect
        with pytest.raises(NoQuorum, match="because of busy"):
            calls.call("Act")


def test_no_cluster_is_raised_early_and_lists_addresses(nodes: FakeCluster) -> None:
    """If no node has ever responded, the cluster is probably not running, so the client gives up early."""
    for index in range(3):
        nodes.kill(index)
    client = LeaderClient(nodes.addresses, timeout_s=100.0)
    started = time.monotonic()
    with pytest.raises(NoCluster) as caught:
        client.call("Act")
    assert time.monotonic() - started < 50
    addresses = ", ".join(f"127.0.0.1:{port}" for _, port in nodes.addresses)
    assert str(caught.value) == (
        f"no node is reachable at {addresses}: is the cluster running? Start it with python cluster.py"
    )


def test_no_cluster_error_reports_tls_failure(nodes: FakeCluster) -> None:
    """Asking whether the cluster is running does not help if, for example, its certificates have expired."""
    nodes.kill(0)
    client = LeaderClient(nodes.addresses, timeout_s=0.3, access=ClientCredentials(uses_tls=True))
    with contextlib.closing(client), pytest.raises(NoCluster) as caught:
        client.call("Act")
    addresses = ", ".join(f"127.0.0.1:{port}" for _, port in nodes.addresses)
    message = str(caught.value)
    assert message.startswith(f"no node is reachable at {addresses} (127.0.0.1:")
    assert "cannot connect: TLS handshake failed: " in message
    assert "is the cluster running?" not in message


def test_unknown_method_error_advises_upgrading_nodes(nodes: FakeCluster, client: LeaderClient) -> None:
    with pytest.raises(Fault) as caught:
        client.call("MakeBackup", changes=False)
    assert caught.value.name == "unknown_method"
    assert caught.value.message == (
        "the cluster does not support MakeBackup: upgrade all nodes to a newer Glassraft version"
    )


@pytest.mark.thorough
def test_client_waits_for_previously_reachable_cluster_to_restart(nodes: FakeCluster, client: LeaderClient) -> None:
    nodes.set_leader(1)
    assert client.call("Act") == "from 1"
    for index in range(3):
        nodes.kill(index)
    restart = threading.Timer(1.5, lambda: [nodes.start(index) for index in range(3)])
    restart.start()
    assert client.call("Act", changes=False) == "from 1"
    restart.join()


def test_client_fails_over_from_silent_leader_after_attempt_timeout(nodes: FakeCluster) -> None:
    """This models a paused process: the kernel accepts the connection, but the process never responds."""
    with socket.socket() as paused:
        paused.bind(("127.0.0.1", 0))
        paused.listen()
        nodes.kill(0)
        nodes.addresses[0] = ("127.0.0.1", paused.getsockname()[1])
        nodes.set_leader(1)
        client = LeaderClient(nodes.addresses, timeout_s=20.0, try_timeout_s=0.1)
        client.known_nodes.leader = 0
        assert client.call("Act") == "from 1"
        client.known_nodes.leader = None
        assert client.call("Act") == "from 1"
        client.close()


def test_client_abandons_silent_leader_once_another_is_elected(
    nodes: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The client switches long before the attempt times out."""
    monkeypatch.setattr(leader_client, "CHECK_FOR_NEW_LEADER_AFTER_S", 0.05)
    with socket.socket() as paused:
        paused.bind(("127.0.0.1", 0))
        paused.listen()
        nodes.kill(0)
        nodes.addresses[0] = ("127.0.0.1", paused.getsockname()[1])
        nodes.set_leader(1)
        nodes.ping_fields = [{}, {"term": 2, "role": "follower"}, {"term": 2, "role": "follower"}]
        client = LeaderClient(nodes.addresses, timeout_s=20.0, try_timeout_s=15.0)
        client.known_nodes.leader = 0
        elected = threading.Timer(0.3, lambda: nodes.ping_fields.__setitem__(1, {"term": 3, "role": "leader"}))
        started = time.monotonic()
        elected.start()
        assert client.call("Act") == "from 1"
        assert 0.3 < time.monotonic() - started < 10.0
        client.close()


def test_client_abandons_silent_leader_although_partitioned_node_has_highest_term(
    nodes: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without PreVote, the partitioned node increments its term at every timeout."""
    monkeypatch.setattr(leader_client, "CHECK_FOR_NEW_LEADER_AFTER_S", 0.05)
    with socket.create_server(("127.0.0.1", 0)) as paused:
        nodes.kill(0)
        nodes.addresses[0] = ("127.0.0.1", paused.getsockname()[1])
        nodes.set_leader(1)
        nodes.ping_fields = [{}, {"term": 3, "role": "leader"}, {"term": 9, "role": "candidate", "leader_id": 0}]
        client = LeaderClient(nodes.addresses, timeout_s=20.0, try_timeout_s=20.0)
        client.known_nodes.leader = 0
        assert client.call("Act") == "from 1"
        client.close()


def test_slow_leader_is_retried_with_longer_attempts(nodes: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    """Sending a large request to the followers in between would only occupy the client's link."""
    monkeypatch.setattr(leader_client, "LEADER_CHECK_TIMEOUT_S", 10.0)
    nodes.set_leader(0)
    nodes.ping_fields[0] = {"role": "leader"}
    nodes.behaviours[0] = lambda: time.sleep(0.15) or "late"
    with contextlib.closing(make_short_timeout_client(nodes, 20.0, try_timeout_s=0.05)) as client:
        client.known_nodes.leader = 0
        client.connection(0).connect()
        assert client.call("Act") == "late"
    assert set(nodes.called) == {0}


def test_client_does_not_abandon_slow_leader_for_deposed_one(
    nodes: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leader_client, "CHECK_FOR_NEW_LEADER_AFTER_S", 0.05)
    nodes.set_leader(0)
    nodes.ping_fields = [{}, {"term": 2, "role": "leader"}, {"term": 3, "role": "follower"}]
    nodes.behaviours[0] = lambda: time.sleep(0.5) or "late"
    client = LeaderClient(nodes.addresses, timeout_s=20.0)
    client.known_nodes.leader = 0
    assert client.call("Act") == "late"
    assert nodes.called == [0]
    client.close()


LEADER = {"role": "leader", "term": 2, "leader_id": 1}
FOLLOWER = {**LEADER, "role": "follower"}
NEW_LEADER = {"role": "leader", "term": 3, "leader_id": 3}
NEW_FOLLOWER = {**NEW_LEADER, "role": "follower"}
PARTITIONED = {"role": "candidate", "term": 9, "leader_id": 0}


class SimulatedNodes:
    """Three nodes that respond in simulated time. The client starts at node 0, which was or is the leader."""

    def __init__(self) -> None:
        self.now = 0.0
        self.addresses = [("127.0.0.1", port) for port in (1, 2, 3)]
        self.replies = [LEADER, FOLLOWER, FOLLOWER]
        self.ping_s = [0.0, 0.0, 0.0]
        self.act_s = [math.inf, 0.0, 0.0]
        self.faults: list[Fault] = []
        """The faults with which node 0 responds before it succeeds."""
        self.called: list[int] = []

    def act(self, known: int = 3, timeout_s: float = 15.0) -> int:
        """Make a call with a client that has the first `known` addresses, and return the node that served it."""
        client = LeaderClient(self.addresses[:known], timeout_s=timeout_s)
        client.known_nodes.leader = 0
        return int(client.call("Act"))

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    def call(self, node: int, method: str, *, timeout_s: float, **_: Any) -> Any:
        if method == "Act":
            self.called.append(node)
        duration_s = self.ping_s[node] if method == "Ping" else self.act_s[node]
        self.sleep(min(duration_s, timeout_s))
        if duration_s > timeout_s:
            raise ConnectionFailed("timed out", sent=True, timed_out=True)
        if method == "Ping":
            return {**self.replies[node], "nodes": self.addresses}
        if node == 0 and self.faults:
            raise self.faults.pop()
        if self.replies[node]["role"] != "leader":
            raise Fault.named("not_leader", "n is not the leader", {"nodes": self.addresses})
        return node


@pytest.fixture
def simulated(monkeypatch: pytest.MonkeyPatch) -> SimulatedNodes:
    nodes = SimulatedNodes()
    monkeypatch.setattr(leader_client, "time", SimpleNamespace(monotonic=lambda: nodes.now, sleep=nodes.sleep))
    monkeypatch.setattr(leader_client, "call_once", lambda *_, **__: None)
    monkeypatch.setattr(LeaderClient, "connection", lambda _, node: SimpleNamespace(call=partial(nodes.call, node)))
    return nodes


@pytest.mark.parametrize("known", [2, 3])
@pytest.mark.parametrize("ping_s", [[0, 0, 0], [0, 0.6, 0.6], [0.6, 0.6, 0.6]])
def test_client_leaves_replaced_leader_that_still_answers_pings(
    simulated: SimulatedNodes, known: int, ping_s: list[float]
) -> None:
    simulated.replies = [LEADER, NEW_FOLLOWER, NEW_LEADER]
    simulated.ping_s = ping_s
    assert simulated.act(known) == 2
    assert simulated.called.count(0) == 1


@pytest.mark.parametrize("ping_s", [[0, 0, 0], [0.6, 0, 0], [0.9, 0.9, 0.9], [0, 0, math.inf]])
def test_client_waits_for_slow_leader_at_any_distance(simulated: SimulatedNodes, ping_s: list[float]) -> None:
    simulated.replies = [LEADER, FOLLOWER, PARTITIONED]
    simulated.ping_s = ping_s
    simulated.act_s[0] = 4.0
    assert simulated.act() == 0
    assert simulated.called == [0, 0]


def test_client_waits_for_distant_slow_leader_that_has_two_addresses(simulated: SimulatedNodes) -> None:
    simulated.replies = [LEADER, FOLLOWER, LEADER]
    simulated.ping_s = [0.6, 0.6, 0.6]
    simulated.act_s = [4.0, 0.6, 4.0]
    simulated.act()
    assert len(simulated.called) == 2


@pytest.mark.parametrize("known", [2, 3])
def test_replaced_leader_that_is_paused_gets_only_a_short_ping(simulated: SimulatedNodes, known: int) -> None:
    simulated.replies = [LEADER, NEW_FOLLOWER, NEW_LEADER]
    simulated.ping_s[0] = math.inf
    assert simulated.act(known) == 2
    assert simulated.now <= leader_client.ATTEMPT_TIMEOUT_S + leader_client.LEADER_CHECK_TIMEOUT_S


@pytest.mark.parametrize(("others", "leader"), [([NEW_FOLLOWER, NEW_LEADER], 2), ([FOLLOWER, PARTITIONED], 0)])
def test_leader_that_reports_no_majority_is_left_only_if_it_was_replaced(
    simulated: SimulatedNodes, others: list[dict[str, Any]], leader: int
) -> None:
    simulated.replies = [LEADER, *others]
    simulated.act_s[0] = 2.0
    simulated.faults = [Fault.named("no_quorum", "no majority", {"needed": 2})]
    assert simulated.act(known=2) == leader


@pytest.mark.parametrize("does_ping_fail", [False, True])
def test_only_a_worker_fetches_the_members_early_and_only_once(
    simulated: SimulatedNodes, monkeypatch: pytest.MonkeyPatch, does_ping_fail: bool
) -> None:
    methods = []

    def call(node: int, method: str, *_: Any, **__: Any) -> dict[str, Any]:
        methods.append(method)
        if method == "Ping" and does_ping_fail:
            raise ConnectionFailed("connection lost", sent=True)
        return {"nodes": simulated.addresses} if method == "Ping" else {"jobs": "[]"}

    monkeypatch.setattr(simulated, "call", call)
    with JobQueue(simulated.addresses[:1]) as queue:
        queue.take("w")
        requests = QueueRequests(queue, ["default"], {}, WorkerSettings("w", (), 1), "threads")
        for _ in range(2):
            requests.claim(SendClaim(1, 0, 0.0, False, [], {}), {})
        assert methods == ["Take", "Ping", "TellModules", "Take", "Take"]
        assert len(queue.nodes) == (1 if does_ping_fail else 3)


def test_fetching_the_members_does_not_divert_calls_from_the_given_address(simulated: SimulatedNodes) -> None:
    """The given address may be a tunnel, in which case the members' own addresses are unreachable."""
    simulated.act_s = [0.0, math.inf, math.inf]
    for seed in range(10):
        client = LeaderClient(simulated.addresses[:1])
        client._rng.seed(seed)
        client.refresh_members()
        client.call("Act")
    assert set(simulated.called) == {0}


@pytest.mark.parametrize(("other", "keeps_waiting"), [(LEADER, True), (NEW_LEADER, False)])
def test_second_address_of_silent_leader_is_not_mistaken_for_new_leader(
    simulated: SimulatedNodes, monkeypatch: pytest.MonkeyPatch, other: dict[str, Any], keeps_waiting: bool
) -> None:
    ping = simulated.call

    def call(node: int, method: str, **options: Any) -> Any:
        return ping(node, method, **options) if method == "Ping" else options["silence"].keep_waiting()

    monkeypatch.setattr(simulated, "call", call)
    simulated.replies = [LEADER, FOLLOWER, other]
    client = LeaderClient(simulated.addresses[:1])
    client.known_nodes.leader = 0
    client.refresh_members()
    assert client.call("Act") is keeps_waiting


def test_pings_end_at_the_deadline_of_the_call(simulated: SimulatedNodes) -> None:
    simulated.ping_s = [math.inf] * 3
    with pytest.raises(OutcomeUnknown):
        simulated.act(timeout_s=3.0)
    assert simulated.now == 3.0


def test_pings_to_silent_followers_leave_time_for_slow_leader(simulated: SimulatedNodes) -> None:
    simulated.ping_s = [0.0, math.inf, math.inf]
    simulated.act_s[0] = 0.5
    simulated.faults = [Fault.named("no_quorum", "no majority", {"needed": 2})]
    assert simulated.act(timeout_s=2.0) == 0


@pytest.mark.parametrize(("round_trip_s", "limit_s"), [(0.0, 0.8), (0.3, 5.2), (0.4, 6.0)])
def test_client_leaves_paused_leader_promptly_over_tls(
    nodes: FakeCluster, monkeypatch: pytest.MonkeyPatch, round_trip_s: float, limit_s: float
) -> None:
    link = DistantLink(monkeypatch, round_trip_s)
    nodes.set_leader(2)
    nodes.ping_fields = [LEADER, NEW_FOLLOWER, NEW_LEADER]
    with contextlib.closing(LeaderClient(nodes.addresses, access=link)) as client:
        client.known_nodes.leader = 0
        client.connection(0).connect()
        link.delay_s_by_port[nodes.addresses[0][1]] = math.inf
        paused_at = link.now
        assert client.call("Act") == "from 2"
    assert link.now - paused_at < limit_s


def test_connecting_to_distant_followers_does_not_outlast_the_attempt(
    nodes: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    link = DistantLink(monkeypatch, round_trip_s=0.2)
    nodes.set_leader(0)
    nodes.ping_fields = [LEADER, FOLLOWER, FOLLOWER]
    five_addresses = [*nodes.addresses, *nodes.addresses[1:]]
    with contextlib.closing(LeaderClient(five_addresses, access=link)) as client:
        client.known_nodes.leader = 0
        client.connection(0).connect()
        link.delay_s_by_port[nodes.addresses[0][1]] = 0.6
        assert client.call("Act") == "from 0"
    assert nodes.called == [0]


@pytest.mark.thorough
def test_silent_node_does_not_count_as_responding(nodes: FakeCluster) -> None:
    with socket.socket() as paused:
        paused.bind(("127.0.0.1", 0))
        paused.listen()
        nodes.kill(0)
        nodes.kill(1)
        nodes.addresses[0] = ("127.0.0.1", paused.getsockname()[1])
        with pytest.raises(OutcomeUnknown, match="1 of 3 nodes reachable"):
            make_short_timeout_client(nodes, 0.6, 0.1).call("Act")


def test_slow_leader_counts_as_responding(nodes: FakeCluster) -> None:
    """The leader's response comes after the timeout, but a probe shows that the leader is reachable."""
    released = threading.Event()
    nodes.set_leader(1)
    nodes.behaviours[1] = lambda: str(released.wait(20))
    with pytest.raises(OutcomeUnknown, match="3 of 3 nodes reachable"):
        make_short_timeout_client(nodes).call("Act")
    released.set()


def test_wait_s_extends_attempt_timeout(nodes: FakeCluster) -> None:
    nodes.set_leader(1)

    def slow() -> str:
        time.sleep(0.3)
        return "waited"

    nodes.behaviours[1] = slow
    assert make_short_timeout_client(nodes, 20.0, 0.1).call("Act", wait_s=10.0) == "waited"
    assert nodes.called.count(1) == 1


def test_call_with_zero_timeout_is_not_sent(nodes: FakeCluster, client: LeaderClient) -> None:
    nodes.set_leader(1)
    with pytest.raises(NoQuorum, match="timed out: 3 of 3 nodes reachable"):
        client.call("Act", timeout_s=0.0)
    assert nodes.called == []


def test_threads_share_cached_leader(nodes: FakeCluster, client: LeaderClient) -> None:
    nodes.set_leader(2)
    assert client.call("Act") == "from 2"
    nodes.called.clear()
    responses: list[Any] = []
    threads = [threading.Thread(target=lambda: responses.append(client.call("Act"))) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(20)
    assert responses == ["from 2"] * 8
    assert nodes.called == [2] * 8


def test_empty_node_list_raises_config_error() -> None:
    with pytest.raises(ConfigError, match="at least one node"):
        LeaderClient([])


def test_client_learns_new_nodes_from_not_leader_fault(nodes: FakeCluster) -> None:
    def reject() -> str:
        detail = {"leader_id": 0, "members": 3, "nodes": [list(address) for address in nodes.addresses]}
        raise Fault.named("not_leader", "n is not the leader, and no leader is known yet", detail)

    nodes.behaviours = [reject, reject, lambda: "from 2"]
    client = LeaderClient(nodes.addresses[:1], timeout_s=20.0)
    assert client.call("Act") == "from 2"
    assert client.known_nodes.nodes == nodes.addresses
    nodes.kill(0)
    assert client.call("Act") == "from 2"
    client.close()


def test_client_refreshes_members_even_if_all_calls_succeed(
    nodes: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise the client would lose the cluster if all the nodes that it knows were replaced."""
    monkeypatch.setattr(leader_client, "MEMBER_REFRESH_INTERVAL_S", 0.0)
    client = LeaderClient(nodes.addresses[:1], timeout_s=20.0)
    nodes.set_leader(0)
    assert client.call("Act") == "from 0"
    nodes.kill(0)
    nodes.set_leader(2)
    assert client.call("Act") == "from 2"
    client.close()


@pytest.mark.skipif(not hasattr(os, "fork"), reason="the platform has no fork")
def test_child_forked_while_node_list_is_locked_learns_new_nodes(nodes: FakeCluster) -> None:
    def reject() -> str:
        raise Fault.named("not_leader", "n is not the leader", {"nodes": [list(nodes.addresses[1])]})

    nodes.behaviours[:2] = [reject, lambda: "from 1"]
    client = LeaderClient(nodes.addresses[:1], timeout_s=20.0)
    with client.known_nodes._lock:  # as if held by another thread
        assert run_in_fork(lambda: str(client.call("Act"))) == "from 1"
    client.close()


@pytest.mark.usefixtures("long_attempts")
def test_invalid_addresses_in_fault_are_ignored(nodes: FakeCluster) -> None:
    def reject() -> str:
        raise Fault.named("not_leader", "n is not the leader", {"nodes": [["h", "1"], "x", None, ["h"]]})

    nodes.behaviours[0] = reject
    client = LeaderClient(nodes.addresses[:1], timeout_s=0.3)
    with pytest.raises(NoQuorum):
        client.call("Act")
    assert client.known_nodes.nodes == nodes.addresses[:1]
    client.close()


@pytest.mark.parametrize("is_other_cluster", [False, True])
def test_leader_is_reached_after_its_name_resolved_to_another_node(
    nodes: FakeCluster, monkeypatch: pytest.MonkeyPatch, is_other_cluster: bool
) -> None:
    nodes.set_leader(0)
    getaddrinfo = socket.getaddrinfo
    with contextlib.closing(LeaderClient(nodes.addresses[:1])) as client:
        with monkeypatch.context() as stale_dns:
            stale_dns.setattr(
                socket, "getaddrinfo", lambda *_, **__: getaddrinfo(*nodes.addresses[1], type=socket.SOCK_STREAM)
            )
            client.connection(0).connect()
        if is_other_cluster:
            nodes.behaviours[1] = raises_fault("unauthorised")
            with pytest.raises(Fault):
                client.call("Act")
        assert client.call("Act") == "from 0"
