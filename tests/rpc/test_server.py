"""Tests of `RpcServer` with standard library, pipelining, broken and hostile clients."""

import contextlib
import gc
import os
import socket
import sys
import threading
import time
import weakref
import xmlrpc.client
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from glassraft.errors import ConfigError
from glassraft.rpc.client import Connection
from glassraft.rpc.codec import encode_call
from glassraft.rpc.connection import ServerConnection
from glassraft.rpc.fast_http import build_request
from glassraft.rpc.server import RpcServer
from glassraft.rpc.sockets import AddressNotAvailable
from glassraft.rpc.xmlrpc_faults import Fault
from tests.support.live_cluster import eventually
from tests.support.requirements import is_wine

TIMEOUT_S = 20.0
HOUR_S = 3_600.0

Connect = Callable[[int], Connection]
Serve = Callable[..., Any]


class FakeClock:
    """A replacement for the server's `time` module that a test can advance."""

    sleep = staticmethod(time.sleep)

    def __init__(self) -> None:
        self._ahead_s = 0.0

    def monotonic(self) -> float:
        return time.monotonic() + self._ahead_s

    def advance(self, seconds: float) -> None:
        self._ahead_s += seconds


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> FakeClock:
    """Give the server a `FakeClock`. Request this fixture before any fixture that starts a server."""
    fake = FakeClock()
    for module in ("server", "connection"):
        monkeypatch.setattr(f"glassraft.rpc.{module}.time", fake)
    return fake


def echo_request(text: str = "x") -> bytes:
    return build_request("127.0.0.1", encode_call("Echo", [text]))


# --- The standard library's client ---------------------------------------------------------


def test_stdlib_client_round_trips_every_value_type(served: Any) -> None:
    with xmlrpc.client.ServerProxy(f"http://127.0.0.1:{served.port}", use_builtin_types=True) as proxy:
        for text in ("", "plain", 'a <b> & "c" ]]>', "é€😀\t\n", "x" * 100_000):
            assert proxy.Echo(text) == text
        assert proxy.EchoStruct({"a": [1, {"b": True}]}) == {"a": [1, {"b": True}]}
        assert proxy.EchoArray([1.5, "x", b"\x00"]) == [1.5, "x", b"\x00"]
        assert proxy.EchoBytes(b"\x00\xff") == b"\x00\xff"
        assert proxy.EchoDouble(1.5) == 1.5
        assert proxy.EchoBoolean(False) is False
        assert proxy.Count(1) == 2
        assert proxy.Count(1, 10) == 11
        assert served.server.connection_count == 1


def test_stdlib_client_can_use_introspection_methods(served: Any) -> None:
    with xmlrpc.client.ServerProxy(f"http://127.0.0.1:{served.port}/") as proxy:
        names = proxy.system.listMethods()
        assert {"Echo", "Count", "system.listMethods", "system.methodHelp"} <= set(names)
        assert names == sorted(names)
        assert all(proxy.system.methodHelp(name) for name in names)
        assert all(proxy.system.methodSignature(name) for name in names)
        assert proxy.system.methodHelp("Count") == "Adds a step."
        assert proxy.system.methodSignature("Count") == [["int", "int"], ["int", "int", "int"]]
        with pytest.raises(xmlrpc.client.Fault) as caught:
            proxy.system.methodHelp("Nope")
        assert caught.value.faultCode == 2


def test_stdlib_client_receives_fault_code_and_detail(served: Any) -> None:
    with xmlrpc.client.ServerProxy(f"http://127.0.0.1:{served.port}") as proxy:
        with pytest.raises(xmlrpc.client.Fault) as caught:
            proxy.Refuse("fault")
        assert caught.value.faultCode == 3
        assert caught.value.faultString == 'n2 is not the leader\n{"leader_id": 3, "port": 7403}'
        assert proxy.Echo("still here") == "still here"


def test_large_integer_is_accepted_as_double_or_string(served: Any) -> None:
    with xmlrpc.client.ServerProxy(f"http://127.0.0.1:{served.port}") as proxy:
        assert proxy.Count(2.0**40) == 2**40 + 1
        assert proxy.Count(str(2**62)) == 2**62 + 1
        assert proxy.Count("-5") == -4


# --- Signature checks ----------------------------------------------------------------------


@pytest.mark.parametrize(
    ("method", "params", "words"),
    [
        ("Count", [], r"Count\(int number, \[int step\]\) was called with 0 parameters"),
        ("Count", [1, 2, 3], "called with 3 parameters"),
        ("Count", [True], "parameter number must be an int .*not the boolean 'True'"),
        ("Count", [1, [2]], "parameter step must be an int .*not the array"),
        ("Count", [1.5], "parameter number must be an int"),
        ("Count", [1e300], "parameter number must be an int"),
        ("Count", ["1e3"], "parameter number must be an int"),
        ("Count", ["9223372036854775808"], "parameter number must be an int"),
        ("Count", [""], "parameter number must be an int"),
        ("Echo", [1], "parameter value must be a string, not the int '1'"),
        ("EchoStruct", [[]], "must be a struct"),
        ("EchoArray", [{}], "must be an array"),
        ("EchoBytes", ["AA=="], "must be base64"),
        ("EchoDouble", ["1.5"], "must be a double"),
        ("EchoBoolean", [1], "must be a boolean"),
        ("Gate", ["x"], "called with 1 parameters"),
        ("system.methodHelp", [], "called with 0 parameters"),
    ],
)
def test_invalid_parameters_return_descriptive_bad_argument(
    served: Any, connect: Connect, method: str, params: list[Any], words: str
) -> None:
    with pytest.raises(Fault, match=words) as caught:
        connect(served.port).call(method, *params, timeout_s=TIMEOUT_S)
    assert caught.value.name == "bad_argument"


def test_int_is_accepted_for_double_parameter(served: Any, connect: Connect) -> None:
    assert connect(served.port).call("EchoDouble", 2, timeout_s=TIMEOUT_S) == 2.0


def test_unknown_method_fault_names_method(served: Any, connect: Connect) -> None:
    with pytest.raises(Fault, match="unknown method 'Nope'") as caught:
        connect(served.port).call("Nope", timeout_s=TIMEOUT_S)
    assert caught.value.name == "unknown_method"


def test_exceptions_become_faults_and_unexpected_ones_are_logged(
    served: Any, connect: Connect, capfd: pytest.CaptureFixture[str]
) -> None:
    connection = connect(served.port)
    with pytest.raises(Fault, match="count must be from 1 to 1000") as caught:
        connection.call("Refuse", "argument", timeout_s=TIMEOUT_S)
    assert caught.value.name == "bad_argument"
    assert capfd.readouterr().err == ""
    with pytest.raises(Fault, match="ZeroDivisionError: nobody foresaw this") as caught:
        connection.call("Refuse", "bug", timeout_s=TIMEOUT_S)
    assert caught.value.name == "internal"
    stderr = capfd.readouterr().err
    assert "Refuse failed:" in stderr
    assert "in refuse" in stderr
    assert connection.call("Echo", "still here", timeout_s=TIMEOUT_S) == "still here"


def test_unencodable_result_returns_fault(served: Any, connect: Connect) -> None:
    with pytest.raises(Fault, match="NoneType"):
        connect(served.port).call("Nothing", timeout_s=TIMEOUT_S)


# --- Connections ---------------------------------------------------------------------------


def test_pipelined_requests_are_served_in_order(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    client.send(b"".join(echo_request(str(i)) for i in range(50)))
    for i in range(50):
        assert f"<string>{i}</string>".encode() in client.read_response()[1]


def test_request_sent_byte_by_byte_is_served(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    for byte in echo_request():
        client.send(bytes([byte]))
    assert client.read_response()[0].startswith(b"HTTP/1.1 200")


@pytest.mark.parametrize(
    ("data", "status"),
    [
        (b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", b"400"),
        (b"\xff" * 1000, b"400"),
        (b"GET /nothing HTTP/1.1\r\nHost: x\r\n\r\n", b"404"),
        (b"POST / HTTP/1.1\r\nContent-Type: text/xml\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n", b"400"),
        (b"POST / HTTP/1.1\r\nContent-Type: text/xml\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", b"501"),
        (b"POST / HTTP/1.1\r\n" + b"A: b\r\n" * 5000, b"431"),
        (b"POST / HTTP/1.1\r\nContent-Type: text/xml\r\nContent-Length: 99999999\r\n\r\n", b"413"),
    ],
)
def test_invalid_http_request_is_rejected_and_connection_closed(
    served: Any, connect_raw: Any, connect: Connect, data: bytes, status: bytes
) -> None:
    client = connect_raw(served.port)
    client.send(data)
    client.socket.shutdown(socket.SHUT_WR)
    assert client.read_all().startswith(b"HTTP/1.1 " + status)
    assert connect(served.port).call("Echo", "others are served", timeout_s=TIMEOUT_S) == "others are served"


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"garbage",
        b"\xff\xfe\xfd",
        b"<methodCall>",
        b"<!DOCTYPE a [<!ENTITY b 'c'>]><methodCall><methodName>&b;</methodName></methodCall>",
        b"<methodCall><methodName>Echo</methodName>" + b"<params>" * 10_000,
        b"<a>" * 100_000,
    ],
)
def test_malformed_body_returns_fault_and_connection_stays_open(served: Any, connect_raw: Any, body: bytes) -> None:
    client = connect_raw(served.port)
    client.send(build_request("x", body) + echo_request())
    assert b"<int>19</int>" in client.read_response()[1]
    assert b"<string>x</string>" in client.read_response()[1]


def test_oversized_body_is_rejected_before_it_is_sent(serve: Serve, connect_raw: Any) -> None:
    served = serve(max_body=1000)
    client = connect_raw(served.port)
    client.send(b"POST / HTTP/1.1\r\nContent-Type: text/xml\r\nContent-Length: 1001\r\n\r\n")
    assert b"the body has 1001 bytes; the limit is 1000" in client.read_all()


def test_client_sending_oversized_body_receives_too_large_fault(serve: Serve, connect: Connect) -> None:
    served = serve(max_body=1000)
    connection = connect(served.port)
    with pytest.raises(Fault, match="the limit is 1000") as caught:
        connection.call("Echo", "x" * 3_000_000, timeout_s=TIMEOUT_S)
    assert caught.value.name == "too_large"
    assert connection.call("Echo", "x", timeout_s=TIMEOUT_S) == "x"


@pytest.mark.parametrize("length", [1, 20, 60, 150])
def test_stalled_partial_request_times_out_with_408(serve: Serve, connect_raw: Any, length: int) -> None:
    served = serve(header_timeout_s=0.2)
    client = connect_raw(served.port)
    client.send(echo_request()[:length])
    started = time.monotonic()
    assert client.read_all().startswith(b"HTTP/1.1 408 ")
    assert time.monotonic() - started < TIMEOUT_S / 2


def test_trickled_request_times_out(serve: Serve, connect_raw: Any) -> None:
    served = serve(header_timeout_s=0.2)
    client = connect_raw(served.port)
    client.socket.settimeout(0.05)
    trickled = 0
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        try:
            client.send(b"POST / HTTP/1.1\r\nA: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"[trickled % 40 :][:1] or b"a")
            trickled += 1
            if client.read_some() == b"":
                break
        except TimeoutError:
            continue
        except ConnectionError:
            break
    assert time.monotonic() < deadline


def test_connection_is_closed_after_idle_timeout(clock: FakeClock, served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    client.send(echo_request())
    assert client.read_some().startswith(b"HTTP/1.1 200")
    eventually(lambda: clock.advance(HOUR_S) or served.server.connection_count == 0)
    assert client.read_all() == b""


@pytest.mark.skipif(is_wine(), reason="Wine does not interrupt a blocked write when its socket is closed")
def test_client_that_does_not_read_responses_is_disconnected(serve: Serve, connect_raw: Any) -> None:
    served = serve(header_timeout_s=0.2, min_bytes_per_s=100_000_000)
    client = connect_raw(served.port)
    with contextlib.suppress(ConnectionError):
        for _ in range(100):
            client.send(echo_request("x" * 1_000_000))
    eventually(lambda: served.server.connection_count == 0)


def test_connection_over_limit_is_rejected_as_busy(serve: Serve, connect: Connect, connect_raw: Any) -> None:
    served = serve(max_connections=2, reserved_connections=0)
    first, second = connect(served.port), connect(served.port)
    assert first.call("Vital", "a", timeout_s=TIMEOUT_S) == "a"  # a peer is never closed to make room
    assert second.call("Vital", "a", timeout_s=TIMEOUT_S) == "a"
    rejection = connect_raw(served.port).read_all()
    assert rejection.startswith(b"HTTP/1.1 503 ")
    assert b"this node has reached its limit of 2 connections" in rejection
    with pytest.raises(Fault) as caught:
        connect(served.port).call("Echo", "a", timeout_s=TIMEOUT_S)
    assert caught.value.name == "busy"
    first.close()
    eventually(lambda: served.server.connection_count == 1)
    assert connect(served.port).call("Echo", "a", timeout_s=TIMEOUT_S) == "a"


def test_priority_method_uses_reserved_connection_at_limit(serve: Serve, connect: Connect, connect_raw: Any) -> None:
    served = serve(max_connections=1, reserved_connections=1)
    connect_raw(served.port).send(build_request("host", encode_call("Gate", [])))
    assert served.gate.entered.acquire(timeout=TIMEOUT_S)
    with pytest.raises(Fault) as caught:
        connect(served.port).call("Echo", "a", timeout_s=TIMEOUT_S)
    assert caught.value.name == "busy"
    eventually(lambda: served.server.connection_count == 1)
    peer = connect(served.port)
    assert peer.call("Vital", "a", timeout_s=TIMEOUT_S) == "a"
    assert connect_raw(served.port).read_all().startswith(b"HTTP/1.1 503 ")  # the reserve is exhausted too
    assert peer.call("Vital", "b", timeout_s=TIMEOUT_S) == "b"


def test_silent_reserved_connection_is_closed(serve: Serve, connect: Connect, connect_raw: Any) -> None:
    served = serve(max_connections=1, reserved_connections=1)
    peer, client = connect(served.port), connect(served.port)
    assert peer.call("Vital", "a", timeout_s=TIMEOUT_S) == "a"  # uses up the peers' allowance
    assert client.call("Vital", "a", timeout_s=TIMEOUT_S) == "a"
    served.server.limits = replace(served.server.limits, header_timeout_s=0.2)  # applies to new connections
    assert connect_raw(served.port).read_all() == b""
    assert client.call("Echo", "b", timeout_s=TIMEOUT_S) == "b"


def test_concurrent_connections_are_all_served(served: Any, connect: Connect) -> None:
    results: list[str] = []

    def caller(number: int) -> None:
        connection = connect(served.port)
        results.extend(connection.call("Echo", f"{number}", timeout_s=TIMEOUT_S) for _ in range(20))

    threads = [threading.Thread(target=caller, args=(number,)) for number in range(16)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(TIMEOUT_S)
    assert sorted(results) == sorted(str(number) for number in range(16) for _ in range(20))


# --- Blocking calls ------------------------------------------------------------------------


def test_method_can_detect_caller_disconnect(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    client.send(build_request("x", encode_call("Gate", [])))
    assert served.gate.entered.acquire(timeout=TIMEOUT_S)
    [caller] = served.gate.callers
    assert caller.is_connected()
    client.close()
    eventually(lambda: not caller.is_connected())


def test_caller_with_pipelined_request_counts_as_connected(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    client.send(build_request("x", encode_call("Gate", [])) + echo_request())
    assert served.gate.entered.acquire(timeout=TIMEOUT_S)
    assert served.gate.callers[0].is_connected()


# --- Deferred responses, resolved by another thread ----------------------------------------


def deferred_request(*headers: str) -> bytes:
    """Build a request for the deferred method. Extra headers keep the request off the fast path."""
    body = encode_call("Promise", [])
    message = build_request("x", body)
    return message.replace(
        b"\r\nContent-Length", "".join(f"\r\n{one}" for one in headers).encode() + b"\r\nContent-Length"
    )


THIRD_PARTY_HEADER = "A: a header that our own clients do not send"


@pytest.mark.parametrize("headers", [(), (THIRD_PARTY_HEADER,)])
def test_deferred_response_is_sent_before_next_response(
    served: Any, connect_raw: Any, headers: tuple[str, ...]
) -> None:
    """On the fast path the resolving thread sends the response. Otherwise the connection's thread sends it."""
    client = connect_raw(served.port)
    client.send(deferred_request(*headers) + echo_request("next"))
    assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
    served.deferred_method.responses[0].set_result("late")
    assert b"late" in client.read_response()[1]
    assert b"next" in client.read_response()[1]


@pytest.mark.parametrize("headers", [(), (THIRD_PARTY_HEADER,)])
def test_deferred_exception_is_sent_as_fault(
    served: Any, connect_raw: Any, headers: tuple[str, ...], capfd: pytest.CaptureFixture[str]
) -> None:
    client = connect_raw(served.port)
    for error, code in ((Fault.named("not_leader", "ask another"), 3), (ZeroDivisionError("a bug"), 15)):
        client.send(deferred_request(*headers))
        assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
        served.deferred_method.responses[-1].set_exception(error)
        assert f"<int>{code}</int>".encode() in client.read_response()[1]
    assert "a bug" in capfd.readouterr().err


def test_deferred_fault_is_not_retained_after_sending(served: Any, connect_raw: Any) -> None:
    """The fault's traceback would keep its frames alive until the garbage collector runs."""
    client = connect_raw(served.port)
    gc.disable()
    try:
        client.send(deferred_request())
        assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
        fault = Fault.named("not_leader", "ask another")
        reference = weakref.ref(fault)
        served.deferred_method.responses.pop().set_exception(fault)
        del fault
        assert b"ask another" in client.read_response()[1]
        client.send(echo_request())
        assert client.read_response()
        assert reference() is None
    finally:
        gc.enable()


def test_unencodable_deferred_result_returns_internal_fault(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    client.send(deferred_request())
    assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
    served.deferred_method.responses[-1].set_result({1: 2})
    assert b"<int>15</int>" in client.read_response()[1]


@pytest.mark.parametrize("waits", [False, True])
def test_deferred_response_is_sent_before_requested_close(
    clock: FakeClock, served: Any, connect_raw: Any, waits: bool
) -> None:
    client = connect_raw(served.port)
    client.send(deferred_request("Connection: close"))
    assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
    if waits:
        clock.advance(HOUR_S)  # past every deadline of an idle connection
        served.server.service_actions()
    served.deferred_method.responses[0].set_result("late")
    assert b"<string>late</string>" in client.read_all()


def test_connection_is_released_if_caller_leaves_before_deferred_response(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    client.send(deferred_request())
    assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
    client.close()
    eventually(lambda: not served.deferred_method.callers[0].is_connected())
    served.deferred_method.responses[0].set_result("to nobody")
    eventually(lambda: served.server.connection_count == 0)


def test_unread_deferred_response_does_not_block_resolving_thread(served: Any, connect_raw: Any) -> None:
    """The resolving thread has other work to do, so the server closes the connection instead of blocking."""
    client = connect_raw(served.port)
    client.send(deferred_request())
    assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
    served.deferred_method.responses[0].set_result("x" * 20_000_000)
    assert len(client.read_all()) < 20_000_000
    eventually(lambda: served.server.connection_count == 0)


@pytest.mark.skipif(not hasattr(socket, "TCP_MAXSEG"), reason="this system sets no size of packets")
def test_large_deferred_response_is_delivered_with_small_packets(served: Any) -> None:
    """With the packet size of a real network, a new connection's send buffer holds only about 80 KB."""
    with socket.socket() as client:
        with contextlib.suppress(OSError):  # some systems reject this option before connecting
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1_448)
        client.settimeout(TIMEOUT_S)
        client.connect(("127.0.0.1", served.port))
        client.sendall(deferred_request())
        assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
        served.deferred_method.responses[0].set_result("x" * 200_000)  # about the size of 1,000 per-job rejections
        with client.makefile("rb") as answer:
            assert len(answer.read(200_000)) == 200_000


def test_stop_waits_for_deferred_response(serve: Serve, connect_raw: Any) -> None:
    served = serve()
    client = connect_raw(served.port)
    client.send(deferred_request())
    assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
    stopper = threading.Thread(target=served.server.stop, args=(TIMEOUT_S,))
    stopper.start()
    eventually(lambda: served.server.stopping)
    served.deferred_method.responses[0].set_result("at last")
    assert b"at last" in client.read_all()
    stopper.join(TIMEOUT_S)


def test_deferred_response_is_sent_if_server_stops_before_method_returns(serve: Serve, connect_raw: Any) -> None:
    """The connection's thread has not yet returned from the method, and will read no further request."""
    served = serve()
    method, was_deferred = served.deferred_method, threading.Event()

    class Entered:
        def release(self) -> None:
            method.callers[0].close_after_response()  # type: ignore[attr-defined]
            was_deferred.set()

    method.entered = Entered()  # type: ignore[assignment]
    client = connect_raw(served.port)
    client.send(deferred_request())
    assert was_deferred.wait(TIMEOUT_S)
    method.callers[0].join_thread(0.2)  # type: ignore[attr-defined]  # its thread would exit by now if it did not wait
    method.responses[0].set_result("at last")
    assert b"at last" in client.read_all()


def test_stop_abandons_deferred_response_after_grace_period(serve: Serve, connect_raw: Any) -> None:
    served = serve()
    client = connect_raw(served.port)
    client.send(deferred_request())
    assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
    served.server.stop(grace_s=0.1)
    assert client.read_all() == b""


# --- Start and stop ------------------------------------------------------------------------


def test_stop_completes_call_in_progress(serve: Serve, connect_raw: Any) -> None:
    served = serve()
    client = connect_raw(served.port)
    client.send(build_request("x", encode_call("Gate", [])))
    assert served.gate.entered.acquire(timeout=TIMEOUT_S)
    stopper = threading.Thread(target=served.server.stop, args=(TIMEOUT_S,))
    stopper.start()
    eventually(lambda: served.server.stopping)
    served.gate.opened.set()
    head, body = client.read_response()
    assert b"opened" in body
    assert b"Connection: close" in head
    assert client.read_all() == b""
    stopper.join(TIMEOUT_S)


@pytest.mark.parametrize("last_sent", [b"POST /RPC2", b"Content-Type: text/", b"\r\n\r\n", b"<methodName>"])
def test_valid_request_that_a_stop_cuts_off_is_not_reported_as_malformed(
    serve: Serve, connect_raw: Any, monkeypatch: pytest.MonkeyPatch, last_sent: bytes
) -> None:
    """A client must retry such a call, and would not if the server blamed the request."""
    has_begun = threading.Event()
    set_deadline = ServerConnection.set_request_deadline
    monkeypatch.setattr(ServerConnection, "set_request_deadline", lambda *args: (set_deadline(*args), has_begun.set()))
    served = serve()
    client = connect_raw(served.port)
    request = deferred_request("User-Agent: another client")
    client.send(request[: request.index(last_sent) + len(last_sent)])
    assert has_begun.wait(TIMEOUT_S)
    served.server.stop(0.2)
    with contextlib.suppress(ConnectionError):
        response = client.read_all()
        # On Windows, the read of the body raises an error, which the standard library reports as the server's own.
        assert response == b"" or (sys.platform == "win32" and response.startswith(b"HTTP/1.1 500"))


def test_stop_closes_idle_connections_and_frees_port(serve: Serve, connect: Connect, connect_raw: Any) -> None:
    served = serve()
    assert connect(served.port).call("Echo", "x", timeout_s=TIMEOUT_S) == "x"
    client = connect_raw(served.port)
    client.send(echo_request())
    assert client.read_some().startswith(b"HTTP/1.1 200")
    started = time.monotonic()
    served.server.stop(TIMEOUT_S)
    assert time.monotonic() - started < TIMEOUT_S / 2
    assert client.read_all() == b""
    replacement = RpcServer("127.0.0.1", served.port)
    replacement.stop()


def test_unstarted_server_can_be_stopped(serve: Serve) -> None:
    server = RpcServer("127.0.0.1", 0)
    server.stop()


def test_stop_is_idempotent(serve: Serve) -> None:
    served = serve()
    served.server.stop()
    served.server.stop()


def test_port_in_use_error_names_port() -> None:
    first = RpcServer("127.0.0.1", 0)
    try:
        with pytest.raises(ConfigError, match=f"port {first.port} on 127.0.0.1 is in use"):
            RpcServer("127.0.0.1", first.port)
    finally:
        first.stop()


@pytest.mark.skipif(sys.platform != "linux", reason="the test counts descriptors in /proc")
def test_failed_bind_does_not_leak_file_descriptor() -> None:
    """A caller that retries until the port is free must not run out of descriptors."""
    first = RpcServer("127.0.0.1", 0)
    gc.collect()
    gc.disable()
    try:
        before = len(os.listdir("/proc/self/fd"))
        for _ in range(5):
            with contextlib.suppress(ConfigError):
                RpcServer("127.0.0.1", first.port)
        assert len(os.listdir("/proc/self/fd")) == before
    finally:
        gc.enable()
        first.stop()


@pytest.mark.parametrize(
    ("host", "port", "words"),
    [
        ("192.0.2.1", 0, "192.0.2.1 is not an address of this host.* --new-addresses"),
        ("no-such-host.invalid", 0, "no-such-host.invalid is not an address"),
        ("127.0.0.1", 65536, "65536 is not a valid port"),
    ],
)
def test_unusable_address_raises_descriptive_config_error(host: str, port: int, words: str) -> None:
    with pytest.raises(ConfigError, match=words):
        RpcServer(host, port)


def test_nonlocal_or_unresolvable_host_raises_address_not_available() -> None:
    for host in ("192.0.2.1", "no-such-host.invalid"):
        with pytest.raises(AddressNotAvailable):
            RpcServer(host, 0)
