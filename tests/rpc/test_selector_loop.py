"""Tests of `SelectorLoop`, which serves the non-blocking calls of all parked connections on one thread."""

import threading
import time
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft.rpc.codec import encode_call
from glassraft.rpc.fast_http import build_request
from glassraft.rpc.faults import Fault
from tests.support.live_cluster import eventually

PATIENCE_S = 20.0
RECEPTION = "test-reception"
SHORT = build_request("127.0.0.1", encode_call("Promise", []))


def echo(text: str) -> bytes:
    return build_request("127.0.0.1", encode_call("Echo", [text]))


def ask(served: Any, client: Any, text: str) -> None:
    """Make a non-blocking call, resolve it with `text` and check the response."""
    client.send(SHORT)
    assert served.promise.entered.acquire(timeout=PATIENCE_S)
    served.promise.answers[-1].set_result(text)
    assert text.encode() in client.read_answer()[1]


def rest(served: Any, client: Any) -> None:
    """Park the client's connection by making a first non-blocking call, which the connection's thread serves."""
    resting = served.server.selector_loop.parked_connection_count
    ask(served, client, "first")
    eventually(lambda: served.server.selector_loop.parked_connection_count != resting)


def test_after_a_short_call_the_reception_reads_the_next(served: Any, raw: Any) -> None:
    client = raw(served.port)
    rest(served, client)
    for number in range(3):
        ask(served, client, f"later {number}")
    assert served.promise.threads[1:] == [RECEPTION] * 3


def test_it_goes_on_where_the_system_refuses_to_wait(served: Any, raw: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """On Windows, `select` fails if one of the sockets has been closed."""
    client = raw(served.port)
    rest(served, client)
    refused = threading.Event()

    def refuse() -> Any:
        monkeypatch.undo()
        refused.set()
        raise OSError("not a socket")

    monkeypatch.setattr(served.server.selector_loop._selector, "select", refuse)
    ask(served, client, "one")  # wakes the loop from the unpatched `select`
    assert refused.wait(PATIENCE_S)
    ask(served, client, "two")


def test_any_other_call_is_its_own_threads_and_short_ones_are_served_after_it(served: Any, raw: Any) -> None:
    client = raw(served.port)
    rest(served, client)
    for text in ("one", "two"):
        client.send(echo(text))
        assert text.encode() in client.read_answer()[1]
        ask(served, client, "short " + text)


def test_pipelined_calls_are_answered_in_order(served: Any, raw: Any) -> None:
    client = raw(served.port)
    rest(served, client)
    client.send(SHORT + SHORT + echo("third") + SHORT)
    for number in range(3):
        assert served.promise.entered.acquire(timeout=PATIENCE_S)
        served.promise.answers[-1].set_result(f"number {number}")
    for text in (b"number 0", b"number 1", b"third", b"number 2"):
        assert text in client.read_answer()[1]


def test_a_call_before_the_earlier_ones_answer_waits_for_it(served: Any, raw: Any) -> None:
    client = raw(served.port)
    rest(served, client)
    client.send(SHORT)
    assert served.promise.entered.acquire(timeout=PATIENCE_S)
    client.send(echo("after"))
    served.promise.answers[-1].set_result("before")
    assert b"before" in client.read_answer()[1]
    assert b"after" in client.read_answer()[1]


def test_a_short_call_in_pieces_or_from_a_stranger_is_served(served: Any, raw: Any) -> None:
    client = raw(served.port)
    rest(served, client)
    for message in (SHORT, SHORT.replace(b"Host", b"A: b\r\nHost")):
        client.send(message[:70])
        time.sleep(0.01)
        client.send(message[70:])
        assert served.promise.entered.acquire(timeout=PATIENCE_S)
        served.promise.answers[-1].set_result("in pieces")
        assert b"in pieces" in client.read_answer()[1]


@pytest.mark.parametrize("kind", ["fault", "argument", "bug"])
def test_a_short_call_that_is_refused_gets_its_fault(served: Any, connect: Any, kind: str) -> None:
    connection = connect(served.port)
    for _ in range(3):
        with pytest.raises(Fault):
            connection.call("ShortRefuse", kind, timeout_s=PATIENCE_S)
    assert connection.call("Echo", "still here", timeout_s=PATIENCE_S) == "still here"


def test_what_is_no_call_is_refused_while_the_connection_rests(served: Any, raw: Any) -> None:
    client = raw(served.port)
    rest(served, client)
    client.send(b"\xff" * 1000)
    assert client.read_all().startswith(b"HTTP/1.1 400")


def test_a_client_that_goes_while_its_connection_rests_leaves_nothing(served: Any, raw: Any) -> None:
    client = raw(served.port)
    rest(served, client)
    [own] = [each for each in threading.enumerate() if each.name.startswith("test-127")]
    client.close()
    own.join(PATIENCE_S)
    assert not own.is_alive()
    assert served.server.connection_count == 0


@pytest.mark.parametrize("more", [0, 1])
def test_a_resting_connection_that_is_idle_for_too_long_is_closed(
    served: Any, raw: Any, more: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    client = raw(served.port)
    rest(served, client)
    for _ in range(more):
        ask(served, client, "late")
    an_hour_later = SimpleNamespace(monotonic=lambda: time.monotonic() + 3_600)
    monkeypatch.setattr("glassraft.rpc.server.time", an_hour_later)
    assert client.read_all() == b""


def test_after_a_refusal_a_resting_connection_may_be_idle_for_its_whole_time(served: Any, raw: Any) -> None:
    client = raw(served.port)
    rest(served, client)
    client.send(build_request("127.0.0.1", encode_call("ShortRefuse", ["fault"])))
    assert b"not the leader" in client.read_answer()[1]
    [connection] = served.server._connections.values()
    half_s = served.server.limits.idle_timeout_s / 2
    eventually(lambda: connection.deadline >= time.monotonic() + half_s)
    assert not connection.is_aborted


def test_stopping_ends_resting_connections(serve: Any, raw: Any) -> None:
    served = serve()
    client = raw(served.port)
    rest(served, client)
    served.server.stop()
    assert client.read_all() == b""
