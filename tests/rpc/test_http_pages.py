"""Tests of GET and HEAD requests, which share a port and its connections with RPC calls."""

import socket
from typing import Any

import pytest

from glassraft.rpc.codec import encode_call
from glassraft.rpc.fast_http import build_request
from glassraft.rpc.http_pages import Page
from glassraft.rpc.server import RpcServer


def broken() -> Page:
    raise ZeroDivisionError("a bug")


PAGES = {"/page": lambda: Page(200, "é\n"), "/ill": lambda: Page(503, "ill\n"), "/broken": broken}


@pytest.fixture
def server(serve: Any) -> RpcServer:
    served: RpcServer = serve({"pages": PAGES}).server
    return served


def exchange(server: RpcServer, data: bytes) -> bytes:
    """Send the data and return everything that the server sends before it closes the connection."""
    with socket.create_connection(("127.0.0.1", server.port), timeout=20) as client:
        client.sendall(data)
        client.shutdown(socket.SHUT_WR)
        answer = b""
        while piece := client.recv(65_536):
            answer += piece
        return answer


def get(path: str, headers: str = "") -> bytes:
    return f"GET {path} HTTP/1.1\r\nHost: x\r\n{headers}\r\n".encode()


def test_pages_and_calls_share_a_connection_in_order(server: RpcServer) -> None:
    call = build_request("x", encode_call("Echo", ("called",)))
    answer = exchange(server, get("/page?x=1") + call + get("/ill") + get("/page"))
    parts = [answer.find(part) for part in (b"\r\n\r\n\xc3\xa9\n", b"called", b"\r\n\r\nill\n")]
    assert parts == sorted(parts)
    assert -1 not in parts
    assert answer.count(b"HTTP/1.1 200 OK") == 3
    assert answer.endswith(b"\r\n\r\n\xc3\xa9\n")


def test_a_connection_that_rests_after_short_calls_shows_pages(server: RpcServer, raw: Any) -> None:
    client = raw(server.port)
    for _ in range(2):
        client.send(build_request("x", encode_call("ShortRefuse", ("fault",))))
        assert b"not the leader" in client.read_answer()[1]
        client.send(get("/page"))
        assert client.read_answer()[1] == "é\n".encode()


def test_head_tells_what_get_would(server: RpcServer) -> None:
    """`wget --spider` and container health checks send HEAD requests."""
    whole, head = (exchange(server, get("/page").replace(b"GET", method)) for method in (b"GET", b"HEAD"))
    assert head.startswith(b"HTTP/1.1 200 ")
    assert head.endswith(b"\r\n\r\n")
    assert b"Content-Length: 3\r\n" in head
    assert len(whole) == len(head) + 3


def test_a_client_of_http_1_0_keeps_its_connection_where_it_asks_for_that(server: RpcServer, raw: Any) -> None:
    """`ab -k` does this. Without the header in the response, it would wait for the connection to close."""
    client = raw(server.port)
    for _ in range(2):
        client.send(b"GET /page HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n")
        assert b"\r\nConnection: keep-alive\r\n" in client.read_answer()[0]
    client.send(b"GET /page HTTP/1.0\r\n\r\n")
    assert client.read_all().endswith("é\n".encode())


@pytest.mark.parametrize(
    ("data", "status"),
    [
        (get("/nothing"), 404),
        (get("/page", "Origin: http://evil.example\r\n"), 403),
        (get("/page").replace(b"GET", b"DELETE"), 501),
        (get("/broken"), 500),
    ],
)
def test_what_is_refused(server: RpcServer, data: bytes, status: int, capfd: pytest.CaptureFixture[str]) -> None:
    assert exchange(server, data).startswith(b"HTTP/1.1 %d " % status)
    assert ("GET /broken failed" in capfd.readouterr().err) == (status == 500)
    assert exchange(server, get("/page")).endswith("é\n".encode())
