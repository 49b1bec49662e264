"""Tests of `Connection`: timeouts, reconnection, pipelining, and whether a failed call may have been sent."""

import os
import socket
import sys
import threading
import time
import xmlrpc.client
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft.rpc import sockets
from glassraft.rpc.client import Connection, ConnectionFailed, KeepWaitingPolicy
from glassraft.rpc.codec import encode_reply
from glassraft.rpc.fast_http import REQUEST_HEADER_PATTERN, build_response
from tests.support.forks import run_in_fork
from tests.support.live_cluster import PortAllocator, eventually

TIMEOUT_S = 20.0

Connect = Callable[[int], Connection]


@pytest.fixture
def listener() -> Iterator[socket.socket]:
    """A listening socket that accepts connections only when the test does so."""
    with socket.socket() as listening:
        listening.bind(("127.0.0.1", 0))
        listening.listen()
        listening.settimeout(TIMEOUT_S)
        yield listening


def test_calls_share_one_connection(served: Any, connect: Connect) -> None:
    connection = connect(served.port)
    assert not connection.is_open
    assert [connection.call("Count", i, timeout_s=TIMEOUT_S) for i in range(5)] == [1, 2, 3, 4, 5]
    assert connection.is_open
    assert served.server.connection_count == 1


def test_call_to_closed_port_fails_as_not_sent(ports: PortAllocator) -> None:
    connection = Connection("127.0.0.1", ports.take(1)[0])
    with pytest.raises(ConnectionFailed, match=r"127\.0\.0\.1:\d+: cannot connect: connection refused") as caught:
        connection.call("Ping")
    assert not caught.value.sent


def test_call_reopens_a_closed_connection_unless_it_was_closed_permanently(served: Any, connect: Connect) -> None:
    connection = connect(served.port)
    connection.close()
    assert connection.call("Count", 0, timeout_s=TIMEOUT_S) == 1
    connection.close_permanently()
    with pytest.raises(ConnectionFailed, match="closed locally") as caught:
        connection.call("Count", 0, timeout_s=TIMEOUT_S)
    assert not caught.value.sent
    assert not connection.is_open


def test_unknown_host_fails_as_not_sent() -> None:
    with pytest.raises(ConnectionFailed, match=r"no-such-host\.invalid:1: cannot connect") as caught:
        Connection("no-such-host.invalid", 1).connect()
    assert not caught.value.sent


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can limit one connection's rate")
def test_timeout_does_not_expire_while_request_is_in_transit(served: Any, connect: Connect) -> None:
    """The kernel buffers the whole request at once, then takes three seconds to send it."""
    connection = connect(served.port)
    for _ in range(20):  # the kernel does not pace the first packets
        connection.call("Count", 1, timeout_s=TIMEOUT_S)
    assert connection._socket is not None
    connection._socket.setsockopt(socket.SOL_SOCKET, 47, 100_000)  # SO_MAX_PACING_RATE, in bytes per second
    text = "x" * 300_000
    assert connection.call("Echo", text, timeout_s=1.5, max_duration_s=TIMEOUT_S) == text


def test_timeout_does_not_expire_while_full_send_buffer_drains(
    served: Any, connect: Connect, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The buffer stays full for 1,000 simulated seconds, in each of which one byte is delivered."""
    waits = []
    monkeypatch.setattr(sockets, "is_writable", lambda sock, within_s=0.0: waits.append(within_s) or len(waits) > 1_000)
    monkeypatch.setattr(sockets, "count_undelivered_bytes", lambda sock: max(0, 1_000 - len(waits)))
    monkeypatch.setattr("glassraft.rpc.client.time", SimpleNamespace(monotonic=lambda: len(waits)))
    text = "x" * 100_000
    assert connect(served.port).call("Echo", text, timeout_s=TIMEOUT_S, max_duration_s=2_000) == text
    assert len(waits) > 1_000


def test_unresponsive_server_times_out_as_sent(listener: socket.socket, connect: Connect) -> None:
    """This models a paused process: the kernel accepts the connection, but the process never reads."""
    connection = connect(listener.getsockname()[1])
    with pytest.raises(ConnectionFailed, match="timed out waiting for a response") as caught:
        connection.call("Ping", timeout_s=0.05)
    assert caught.value.sent
    assert not connection.is_open


def test_silence_check_uses_shorter_interval_after_first_delay(listener: socket.socket, connect: Connect) -> None:
    connection = connect(listener.getsockname()[1])
    timeouts: list[float | None] = []

    def keep_waiting() -> bool:
        assert connection._socket is not None
        timeouts.append(connection._socket.gettimeout())
        return len(timeouts) < 3

    with pytest.raises(ConnectionFailed, match="timed out waiting for a response"):
        connection.call("Ping", silence=KeepWaitingPolicy(0.2, 0.01, keep_waiting))
    assert timeouts == [0.2, 0.01, 0.01]


@pytest.mark.thorough
def test_large_call_times_out_if_server_does_not_read(listener: socket.socket, connect: Connect) -> None:
    connection = connect(listener.getsockname()[1])
    with pytest.raises(ConnectionFailed, match="timed out waiting for a response") as caught:
        connection.call("Ping", "x" * 50_000_000, timeout_s=0.3)
    assert caught.value.sent


def test_trickling_response_does_not_extend_timeout(listener: socket.socket, connect: Connect) -> None:
    connection = connect(listener.getsockname()[1])
    stop = threading.Event()

    def trickle() -> None:
        accepted, _ = listener.accept()
        with accepted:
            for byte in build_response(b"x" * 10_000):
                if stop.wait(0.02):
                    return
                accepted.send(bytes([byte]))

    server = threading.Thread(target=trickle)
    server.start()
    started = time.monotonic()
    with pytest.raises(ConnectionFailed, match="timed out waiting for a response"):
        connection.call("Ping", timeout_s=0.3)
    assert time.monotonic() - started < TIMEOUT_S / 2
    stop.set()
    server.join(TIMEOUT_S)


def respond_once(listener: socket.socket, response: bytes) -> threading.Thread:
    """Start a thread that responds to one request with the given bytes and then closes the connection."""

    def serve() -> None:
        accepted, _ = listener.accept()
        with accepted:
            request = b""
            while not (header := REQUEST_HEADER_PATTERN.match(request)) or len(request) < header.end() + int(header[1]):
                request += accepted.recv(65536)
            accepted.sendall(response)

    thread = threading.Thread(target=serve)
    thread.start()
    return thread


@pytest.mark.parametrize(
    "answer",
    [
        b"",
        b"HTTP/1.1 200 OK\r\nContent-Le",
        b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n<meth",
        b"garbage\r\n\r\n",
        build_response(b"<html/>"),
        build_response(b""),
    ],
)
def test_malformed_response_fails_call_and_closes_connection(
    listener: socket.socket, connect: Connect, answer: bytes
) -> None:
    server = respond_once(listener, answer)
    connection = connect(listener.getsockname()[1])
    with pytest.raises(ConnectionFailed) as caught:
        connection.call("Ping", timeout_s=TIMEOUT_S)
    assert caught.value.sent
    assert not connection.is_open
    server.join(TIMEOUT_S)


def test_response_to_interrupted_call_is_not_returned_to_next_call(served: Any, connect: Connect) -> None:
    """The process can outlive the interrupt, for example after Ctrl-C in a notebook."""
    connection = connect(served.port)

    def interrupted() -> bool:
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        connection.call("Gate", silence=KeepWaitingPolicy(0.05, 0.05, interrupted))
    served.gate.opened.set()
    assert [connection.call("Echo", text, timeout_s=TIMEOUT_S) for text in ("mine", "too")] == ["mine", "too"]


def test_signal_handler_can_call_while_its_thread_awaits_response(served: Any, connect: Connect) -> None:
    connection = connect(served.port)
    results = []

    def signal_handler() -> bool:
        results.append(connection.call("Echo", "handler", timeout_s=TIMEOUT_S))
        served.gate.opened.set()
        return True

    with pytest.raises(ConnectionFailed) as caught:  # a `LeaderClient` would retry the call
        connection.call("Gate", silence=KeepWaitingPolicy(0.05, 0.05, signal_handler))
    assert caught.value.sent
    assert results == ["handler"]
    assert connection.call("Echo", "next", timeout_s=TIMEOUT_S) == "next"


def test_client_reconnects_if_server_closed_idle_connection(listener: socket.socket, connect: Connect) -> None:
    """The client notices the close before it sends, so the outcome of the call is never in doubt."""
    connection = connect(listener.getsockname()[1])
    for number in (1, 2):
        server = respond_once(listener, build_response(encode_reply(number)))
        assert connection.call("Ping", timeout_s=TIMEOUT_S) == number
        server.join(TIMEOUT_S)
        time.sleep(0.06)  # longer than a connection is assumed to be open


def test_connection_close_header_closes_connection(listener: socket.socket, connect: Connect) -> None:
    server = respond_once(listener, build_response(encode_reply("x"), close=True))
    connection = connect(listener.getsockname()[1])
    assert connection.call("Ping", timeout_s=TIMEOUT_S) == "x"
    assert not connection.is_open
    server.join(TIMEOUT_S)


def test_timeout_does_not_carry_over_to_next_call(served: Any, connect: Connect) -> None:
    connection = connect(served.port)
    assert connection.call("Echo", "a", timeout_s=TIMEOUT_S) == "a"
    with ThreadPoolExecutor(1) as executor:
        answer = executor.submit(connection.call, "Gate")
        assert served.gate.entered.acquire(timeout=TIMEOUT_S)
        eventually(lambda: connection._socket is not None and connection._socket.gettimeout() is None)
        served.gate.opened.set()
        assert answer.result(TIMEOUT_S) == "opened"


def test_pipelined_calls_are_counted_and_return_in_order(served: Any, connect: Connect) -> None:
    connection = connect(served.port)
    connection.connect()
    lengths = [connection.send("Echo", [str(i)]) for i in range(100)]
    assert connection.pending_calls == 100
    assert connection.pending_bytes == sum(lengths)
    assert [connection.receive(TIMEOUT_S) for _ in range(100)] == [str(i) for i in range(100)]
    assert (connection.pending_calls, connection.pending_bytes) == (0, 0)


def test_one_thread_sends_while_another_receives(served: Any, connect: Connect) -> None:
    connection = connect(served.port)
    connection.connect()
    received: list[str] = []
    reader = threading.Thread(target=lambda: received.extend(connection.receive() for _ in range(500)))
    reader.start()
    for i in range(500):
        connection.send("Echo", [str(i)])
    reader.join(TIMEOUT_S)
    assert received == [str(i) for i in range(500)]


def test_send_on_unopened_connection_fails_as_not_sent(served: Any, connect: Connect) -> None:
    with pytest.raises(ConnectionFailed) as caught:
        connect(served.port).send("Echo", ["x"])
    assert not caught.value.sent


def test_send_does_not_block_while_socket_buffer_has_space(listener: socket.socket, connect: Connect) -> None:
    """A paused peer reads nothing, but a bounded amount of data still fits into the socket buffers."""
    connection = connect(listener.getsockname()[1])
    connection.connect()
    started = time.monotonic()
    while connection.pending_bytes < 128 * 1024:
        connection.send("Echo", ["x" * 1000])
    assert time.monotonic() - started < TIMEOUT_S / 2


def test_close_from_another_thread_interrupts_receive(served: Any, connect: Connect) -> None:
    connection = connect(served.port)
    connection.connect()
    failures: list[ConnectionFailed] = []

    def receive() -> None:
        try:
            connection.receive()
        except ConnectionFailed as error:
            failures.append(error)

    connection.send("Gate", [])
    reader = threading.Thread(target=receive)
    reader.start()
    assert served.gate.entered.acquire(timeout=TIMEOUT_S)
    connection.close()
    reader.join(TIMEOUT_S)
    assert len(failures) == 1
    assert failures[0].sent
    connection.close()


def test_call_reopens_closed_connection(served: Any, connect: Connect) -> None:
    connection = connect(served.port)
    assert connection.call("Echo", "a", timeout_s=TIMEOUT_S) == "a"
    connection.close()
    assert connection.call("Echo", "b", timeout_s=TIMEOUT_S) == "b"


def test_connect_enables_tcp_keepalive() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        opened = sockets.connect(*listener.getsockname(), 5.0)
        with opened:
            assert opened.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
            if sys.platform == "linux":
                assert opened.getsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE) == 30
                assert opened.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT) == 10_000


@pytest.mark.skipif(sys.platform != "linux", reason="the test reads Linux's socket options")
def test_keepalive_idle_time_is_set_under_macos_option_name(monkeypatch: pytest.MonkeyPatch) -> None:
    idle = socket.TCP_KEEPIDLE
    monkeypatch.delattr(socket, "TCP_KEEPIDLE")
    monkeypatch.setattr(socket, "TCP_KEEPALIVE", idle, raising=False)
    with socket.create_server(("127.0.0.1", 0)) as listener, sockets.connect(*listener.getsockname(), 5.0) as opened:
        assert opened.getsockopt(socket.IPPROTO_TCP, idle) == 30


@pytest.mark.parametrize("has_dont_wait", [True, False])
def test_nonblocking_send_is_partial_if_receiver_does_not_read(
    has_dont_wait: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This must also hold on Windows, which has no `MSG_DONTWAIT`."""
    if not has_dont_wait:
        monkeypatch.setattr(sockets, "_MSG_DONTWAIT_FLAG", 0)
    message = bytes(range(250)) * 100_000
    with socket.create_server(("127.0.0.1", 0)) as listener, sockets.connect(*listener.getsockname(), 5.0) as opened:
        reader, _ = listener.accept()
        with reader:
            sent = sockets.send_nonblocking(opened, message)
            assert 0 < sent < len(message)
            opened.shutdown(socket.SHUT_WR)
            received = b"".join(iter(lambda: reader.recv(1 << 20), b""))
        assert received == message[:sent]


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system does not fork")
def test_forked_child_opens_its_own_connection(served: Any, connect: Connect) -> None:
    connection = connect(served.port)
    assert connection.call("Count", 1, timeout_s=TIMEOUT_S) == 2

    def child() -> str:
        answer = connection.call("Count", 5, timeout_s=TIMEOUT_S)
        connection.close()
        return str(answer)

    assert run_in_fork(child) == "6"
    assert connection.is_open
    assert connection.call("Count", 2, timeout_s=TIMEOUT_S) == 3


def test_connection_works_as_server_proxy_transport(served: Any, connect: Connect) -> None:
    proxy = xmlrpc.client.ServerProxy(f"http://127.0.0.1:{served.port}", transport=connect(served.port))
    assert proxy.Count(2) == 3
    assert proxy.Count(str(2**40)) == 2**40 + 1  # xmlrpc.client can read 64-bit integers but not write them
    assert served.server.connection_count == 1
