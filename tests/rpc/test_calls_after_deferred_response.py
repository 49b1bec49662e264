"""Tests of a connection that has had a deferred response, which another thread than its own has sent."""

import threading
import time
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft.rpc.codec import encode_call
from glassraft.rpc.fast_http import build_request
from glassraft.rpc.xmlrpc_faults import Fault
from tests.support.live_cluster import eventually

TIMEOUT_S = 20.0
NONBLOCKING_REQUEST = build_request("127.0.0.1", encode_call("Promise", []))


def echo_request(text: str) -> bytes:
    return build_request("127.0.0.1", encode_call("Echo", [text]))


def call_nonblocking(served: Any, client: Any, text: str) -> None:
    """Make a non-blocking call, resolve it with `text` and check the response."""
    client.send(NONBLOCKING_REQUEST)
    assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
    served.deferred_method.responses[-1].set_result(text)
    assert text.encode() in client.read_response()[1]


def test_blocking_and_nonblocking_calls_can_alternate(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    call_nonblocking(served, client, "first")
    for text in ("one", "two"):
        client.send(echo_request(text))
        assert text.encode() in client.read_response()[1]
        call_nonblocking(served, client, "short " + text)


def test_pipelined_calls_are_served_in_order(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    call_nonblocking(served, client, "first")
    client.send(NONBLOCKING_REQUEST + NONBLOCKING_REQUEST + echo_request("third") + NONBLOCKING_REQUEST)
    for number in range(3):
        assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
        served.deferred_method.responses[-1].set_result(f"number {number}")
    for text in (b"number 0", b"number 1", b"third", b"number 2"):
        assert text in client.read_response()[1]


def test_later_call_waits_for_pending_response(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    call_nonblocking(served, client, "first")
    client.send(NONBLOCKING_REQUEST)
    assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
    client.send(echo_request("after"))
    served.deferred_method.responses[-1].set_result("before")
    assert b"before" in client.read_response()[1]
    assert b"after" in client.read_response()[1]


def test_fragmented_or_third_party_nonblocking_call_is_served(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    call_nonblocking(served, client, "first")
    for message in (NONBLOCKING_REQUEST, NONBLOCKING_REQUEST.replace(b"Host", b"A: b\r\nHost")):
        client.send(message[:70])
        time.sleep(0.01)
        client.send(message[70:])
        assert served.deferred_method.entered.acquire(timeout=TIMEOUT_S)
        served.deferred_method.responses[-1].set_result("in pieces")
        assert b"in pieces" in client.read_response()[1]


@pytest.mark.parametrize("kind", ["fault", "argument", "bug"])
def test_failing_nonblocking_call_returns_fault(served: Any, connect: Any, kind: str) -> None:
    connection = connect(served.port)
    for _ in range(3):
        with pytest.raises(Fault):
            connection.call("ShortRefuse", kind, timeout_s=TIMEOUT_S)
    assert connection.call("Echo", "still here", timeout_s=TIMEOUT_S) == "still here"


def test_garbage_returns_400(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    call_nonblocking(served, client, "first")
    client.send(b"\xff" * 1000)
    assert client.read_all().startswith(b"HTTP/1.1 400")


def test_disconnect_releases_thread_and_connection(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    call_nonblocking(served, client, "first")
    [thread] = [each for each in threading.enumerate() if each.name.startswith("test-127")]
    client.close()
    thread.join(TIMEOUT_S)
    assert not thread.is_alive()
    assert served.server.connection_count == 0


@pytest.mark.parametrize("more", [0, 1])
def test_connection_is_closed_after_idle_timeout(
    served: Any, connect_raw: Any, more: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    client = connect_raw(served.port)
    call_nonblocking(served, client, "first")
    for _ in range(more):
        call_nonblocking(served, client, "late")
    an_hour_later = SimpleNamespace(monotonic=lambda: time.monotonic() + 3_600)
    monkeypatch.setattr("glassraft.rpc.server.time", an_hour_later)
    assert client.read_all() == b""


def test_connection_gets_full_idle_timeout_after_fault(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    call_nonblocking(served, client, "first")
    client.send(build_request("127.0.0.1", encode_call("ShortRefuse", ["fault"])))
    assert b"not the leader" in client.read_response()[1]
    [connection] = served.server._connections.values()
    half_s = served.server.limits.idle_timeout_s / 2
    eventually(lambda: connection.deadline >= time.monotonic() + half_s)
    assert not connection.is_aborted


def test_stop_closes_connections(serve: Any, connect_raw: Any) -> None:
    served = serve()
    client = connect_raw(served.port)
    call_nonblocking(served, client, "first")
    served.server.stop()
    assert client.read_all() == b""
