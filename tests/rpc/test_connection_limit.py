"""Tests of how `RpcServer` makes room for a new connection, and of the warnings that it reports."""

import errno
import math
import socket
import threading
import xmlrpc.client
from collections.abc import Callable, Iterator
from queue import SimpleQueue
from typing import Any
from unittest.mock import Mock

import pytest

from glassraft.rpc import connection_limit, server
from glassraft.rpc.call_context import CURRENT_CALLER
from glassraft.rpc.codec import encode_call
from glassraft.rpc.fast_http import build_request
from glassraft.rpc.xmlrpc_faults import Fault
from tests.rpc.conftest import TIMEOUT_S
from tests.support.live_cluster import eventually


@pytest.fixture
def warnings() -> dict[str, str]:
    return {}


@pytest.fixture
def limited(serve: Any, warnings: dict[str, str]) -> Any:
    return serve({"on_warning": warnings.__setitem__}, max_connections=2)


def echo(connection: Any, method: str = "Echo") -> Any:
    assert connection.call(method, "a", timeout_s=TIMEOUT_S) == "a"
    return connection


def wait_until_idle(served: Any, count: int) -> None:
    eventually(lambda: sum(each.is_idle_client() for each in list(served.server._connections.values())) == count)


def test_longest_idle_client_is_closed_and_reconnects(limited: Any, connect: Any, warnings: dict[str, str]) -> None:
    first, second = echo(connect(limited.port)), echo(connect(limited.port))
    wait_until_idle(limited, 2)
    echo(first)
    wait_until_idle(limited, 2)
    assert not warnings
    echo(connect(limited.port))
    assert second.wait_for_close(TIMEOUT_S)
    assert not first.wait_for_close(0)
    echo(second)
    assert "limits.max_connections" in warnings["idle connections"]


def test_standard_client_reconnects_and_older_peer_stays(serve: Any, connect: Any) -> None:
    limited = serve(max_connections=1)
    peer = echo(connect(limited.port), "Vital")
    with xmlrpc.client.ServerProxy(f"http://127.0.0.1:{limited.port}") as proxy:
        assert proxy.Echo("a") == "a"
        wait_until_idle(limited, 1)
        echo(connect(limited.port))
        wait_until_idle(limited, 1)
        assert proxy.Echo("b") == "b"
    assert not peer.wait_for_close(0)


def test_calls_in_progress_are_not_closed(serve: Any, connect: Any, connect_raw: Any, warnings: dict[str, str]) -> None:
    served = serve({"on_warning": warnings.__setitem__}, max_connections=4)
    blocked, deferred, partial, silent = (connect_raw(served.port) for _ in range(4))
    request = build_request("host", encode_call("Echo", ["a"]))
    partial.send(request[:-1])
    blocked.send(build_request("host", encode_call("Gate", [])))
    deferred.send(build_request("host", encode_call("Promise", [])))
    assert served.gate.entered.acquire(timeout=TIMEOUT_S)
    assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
    eventually(lambda: [each.is_idle_client() for each in list(served.server._connections.values())][3:] == [True])
    connect_raw(served.port).send(build_request("host", encode_call("Gate", [])))
    assert served.gate.entered.acquire(timeout=TIMEOUT_S)
    assert silent.read_all() == b""
    with pytest.raises(Fault, match="limit of 4 connections"):
        echo(connect(served.port))
    assert "none is idle" in warnings["connections"]
    partial.send(request[-1:])
    served.gate.opened.set()
    served.deferred_method.responses[0].set_result("done")
    for client in (blocked, deferred, partial):
        assert b"<params>" in client.read_response()[1]


def test_lack_of_descriptors_closes_idle_clients(
    limited: Any, connect: Any, warnings: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    client = echo(connect(limited.port))
    monkeypatch.setattr(server, "socket", Mock(socket=Mock(side_effect=OSError(errno.EMFILE, "Too many open files"))))
    assert client.wait_for_close(TIMEOUT_S)
    assert "ulimit -n" in warnings["file descriptors"]


def test_lack_of_threads_closes_idle_clients(
    limited: Any, connect: Any, connect_raw: Any, warnings: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    client = echo(connect(limited.port))
    wait_until_idle(limited, 1)
    monkeypatch.setattr(threading.Thread, "start", Mock(side_effect=RuntimeError("can't start new thread")))
    assert b"cannot start a thread" in connect_raw(limited.port).read_all()
    assert client.wait_for_close(TIMEOUT_S)
    assert "ulimit -u" in warnings["threads"]


class PollingServer:
    """A server with a long poll for clients (Wait), one for workers (Take), and a worker's short call (Extend)."""

    def __init__(self, serve: Any, connect: Any, **limits: int) -> None:
        self.served = serve({"worker_methods": ("Take", "Extend")}, **limits)
        self.connect = lambda: connect(self.served.port)
        self.endings: list[threading.Event] = []
        self._started: SimpleQueue[threading.Event] = SimpleQueue()
        self.served.server.register_function(self._wait, "Wait")
        self.served.server.register_function(self._wait, "Take")
        self.served.server.register_function(self._extend, "Extend")

    def _extend(self, value: str) -> str:
        return value

    def _wait(self) -> str:
        ended = threading.Event()
        with CURRENT_CALLER.get().long_poll(ended.set):
            self._started.put(ended)
            ended.wait()
        CURRENT_CALLER.get().raise_if_evicted()
        return ""

    def start_poll(self, method: str = "Wait") -> Any:
        connection = self.connect()
        connection.connect()
        connection.send(method, [])
        self.endings.append(self._started.get(timeout=TIMEOUT_S))
        return connection

    def list_ended_polls(self) -> list[int]:
        return [index for index, ended in enumerate(self.endings) if ended.is_set()]


@pytest.fixture
def polling(serve: Any, connect: Any) -> Iterator[Callable[..., PollingServer]]:
    nodes: list[PollingServer] = []

    def start(**limits: int) -> PollingServer:
        nodes.append(PollingServer(serve, connect, **limits))
        return nodes[-1]

    yield start
    for node in nodes:
        for ended in node.endings:
            ended.set()


@pytest.mark.parametrize(
    ("poll", "method"), [("Wait", "Extend"), ("Wait", "Echo"), ("Take", "Echo"), ("Take", "Vital")]
)
def test_newest_long_poll_gives_way_to_any_caller(polling: Any, poll: str, method: str) -> None:
    node = polling(max_connections=2, reserved_connections=0)
    node.start_poll(poll)
    newest = node.start_poll(poll)
    assert node.list_ended_polls() == []
    echo(node.connect(), method)
    assert node.list_ended_polls() == [1]
    with pytest.raises(Fault, match="limit of 2 connections") as caught:
        newest.receive(TIMEOUT_S)
    assert caught.value.detail == {"retry_after_ms": 0}
    assert not newest.is_open


def test_waiting_clients_evict_each_other_instead_of_worker(polling: Any) -> None:
    node = polling(max_connections=3)
    renewals = echo(node.connect(), "Extend")
    node.start_poll("Take")
    wait_until_idle(node.served, 1)
    for _ in range(3):
        node.start_poll()
    assert node.list_ended_polls() == [1, 2]
    assert not renewals.wait_for_close(0)


@pytest.mark.parametrize(("long_idle_s", "ended_polls"), [(0, []), (math.inf, [0])])
def test_only_long_idle_client_gives_way_before_long_poll(
    polling: Any, monkeypatch: pytest.MonkeyPatch, long_idle_s: float, ended_polls: list[int]
) -> None:
    monkeypatch.setattr(connection_limit, "LONG_IDLE_S", long_idle_s)
    node = polling(max_connections=2)
    echo(node.connect())
    node.start_poll()
    wait_until_idle(node.served, 1)
    echo(node.connect())
    assert node.list_ended_polls() == ended_polls


def test_worker_keeps_its_connection_if_as_many_clients_are_active(polling: Any, connect_raw: Any) -> None:
    node = polling(max_connections=2)
    node.start_poll("Take")
    connect_raw(node.served.port).send(build_request("host", encode_call("Gate", [])))
    assert node.served.gate.entered.acquire(timeout=TIMEOUT_S)
    with pytest.raises(Fault, match="limit of 2 connections"):
        echo(node.connect())
    assert node.list_ended_polls() == []


def test_workers_and_peers_have_separate_reserves(polling: Any) -> None:
    node = polling(max_connections=0, reserved_connections=1)
    node.start_poll("Take")
    for method in ("Extend", "Echo"):
        rejected = node.connect()
        with pytest.raises(Fault, match="limit of 0 connections"):
            echo(rejected, method)
        assert not rejected.is_open
        eventually(lambda: node.served.server.connection_count == 1)
    echo(node.connect(), "Vital")


def test_peers_count_as_clients_only_beyond_their_allowance(polling: Any) -> None:
    node = polling(max_connections=1, reserved_connections=2)
    peers = [echo(node.connect(), "Vital") for _ in range(2)]
    echo(node.connect())
    wait_until_idle(node.served, 1)
    peers.append(echo(node.connect(), "Vital"))
    with pytest.raises(Fault, match="limit of 1 connections"):
        echo(node.connect())
    assert not any(peer.wait_for_close(0) for peer in peers)


def test_unauthorised_caller_does_not_count_as_worker(serve: Any, connect: Any) -> None:
    served = serve({"worker_methods": ("Echo",), "access_policy": Mock(denial_reason=Mock(return_value="denied"))})
    with pytest.raises(Fault, match="denied"):
        echo(connect(served.port))
    assert [each.is_worker for each in served.server._list_connections()] == [False]


def test_returns_of_evicted_clients_are_spread_out(polling: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connection_limit, "time", Mock(monotonic=lambda: 0.0))
    monkeypatch.setattr(connection_limit, "MAX_RETRY_AFTER_S", 0.1)
    node = polling(max_connections=1)
    polls = [node.start_poll(method) for method in ["Wait"] * 4 + ["Take"] * 2]
    for poll, delay_ms in zip(polls[:-1], [0, 40, 80, 100, 0], strict=True):
        with pytest.raises(Fault) as caught:
            poll.receive(TIMEOUT_S)
        assert caught.value.detail == {"retry_after_ms": delay_ms}


def test_caller_that_has_given_up_evicts_nobody(polling: Any) -> None:
    node = polling(max_connections=1)
    node.start_poll()
    accepted, caller = socket.socketpair()
    caller.close()
    assert accepted.recv(1) == b""
    node.served.server.process_request(accepted, ("127.0.0.1", 1))
    assert node.list_ended_polls() == []


def test_long_poll_gives_way_before_descriptors_run_out(polling: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    resource = pytest.importorskip("resource")
    node = polling()
    node.start_poll()
    monkeypatch.setattr(resource, "getrlimit", lambda _: (3, 3))
    assert node.endings[0].wait(TIMEOUT_S)
