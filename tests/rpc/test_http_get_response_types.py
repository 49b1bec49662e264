"""Tests of GET and HEAD requests, which share a port and its connections with RPC calls."""

import socket
from typing import Any

import pytest

from glassraft.rpc.codec import encode_call
from glassraft.rpc.fast_http import build_request
from glassraft.rpc.http_get_response_types import Page
from glassraft.rpc.server import RpcServer


def broken_page() -> Page:
    raise ZeroDivisionError("a bug")


PAGES = {"/page": lambda: Page(200, "é\n"), "/ill": lambda: Page(503, "ill\n"), "/broken": broken_page}


@pytest.fixture
def server(serve: Any) -> RpcServer:
    served: RpcServer = serve({"pages": PAGES}).server
    return served


def exchange(server: RpcServer, data: bytes) -> bytes:
    """Send the data and return everything that the server sends before it closes the connection."""
    with socket.create_connection(("127.0.0.1", server.port), timeout=20) as client:
        client.sendall(data)
        client.shutdown(socket.SHUT_WR)
        response = b""
        while chunk := client.recv(65_536):
            response += chunk
        return response


def build_get(path: str, headers: str = "") -> bytes:
    return f"GET {path} HTTP/1.1\r\nHost: x\r\n{headers}\r\n".encode()


def test_pages_and_calls_on_one_connection_are_served_in_order(server: RpcServer) -> None:
    call = build_request("x", encode_call("Echo", ("called",)))
    response = exchange(server, build_get("/page?x=1") + call + build_get("/ill") + build_get("/page"))
    parts = [response.find(part) for part in (b"\r\n\r\n\xc3\xa9\n", b"called", b"\r\n\r\nill\n")]
    assert parts == sorted(parts)
    assert -1 not in parts
    assert response.count(b"HTTP/1.1 200 OK") == 3
    assert response.endswith(b"\r\n\r\n\xc3\xa9\n")


def test_connection_serves_pages_between_calls(server: RpcServer, connect_raw: Any) -> None:
    client = connect_raw(server.port)
    for _ in range(2):
        client.send(build_request("x", encode_call("ShortRefuse", ("fault",))))
        assert b"not the leader" in client.read_response()[1]
        client.send(build_get("/page"))
        assert client.read_response()[1] == "é\n".encode()


def test_head_returns_get_headers_without_body(server: RpcServer) -> None:
    """`wget --spider` and container health checks send HEAD requests."""
    full, head = (exchange(server, build_get("/page").replace(b"GET", method)) for method in (b"GET", b"HEAD"))
    assert head.startswith(b"HTTP/1.1 200 ")
    assert head.endswith(b"\r\n\r\n")
    assert b"Content-Length: 3\r\n" in head
    assert len(full) == len(head) + 3


def test_http_1_0_keep_alive_is_confirmed_and_honoured(server: RpcServer, connect_raw: Any) -> None:
    """`ab -k` does this. Without the header in the response, it would wait for the connection to close."""
    client = connect_raw(server.port)
    for _ in range(2):
        client.send(b"GET /page HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n")
        assert b"\r\nConnection: keep-alive\r\n" in client.read_response()[0]
    client.send(b"GET /page HTTP/1.0\r\n\r\n")
    assert client.read_all().endswith("é\n".encode())


@pytest.mark.parametrize(
    ("data", "status"),
    [
        (build_get("/nothing"), 404),
        (build_get("/page", "Origin: http://evil.example\r\n"), 403),
        (build_get("/page").replace(b"GET", b"DELETE"), 501),
        (build_get("/broken"), 500),
    ],
)
def test_failed_page_request_returns_error_status(
    server: RpcServer, data: bytes, status: int, capfd: pytest.CaptureFixture[str]
) -> None:
    assert exchange(server, data).startswith(b"HTTP/1.1 %d " % status)
    assert ("GET /broken failed" in capfd.readouterr().err) == (status == 500)
    assert exchange(server, build_get("/page")).endswith("é\n".encode())
