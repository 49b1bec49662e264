"""Tests that a web page cannot read the pages of an open server on loopback by pointing its own name at it."""

import socket
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import pytest

from glassraft.rpc.authorization import AccessPolicy, Account, AccountAuthenticator
from glassraft.rpc.client_credentials import encode_basic_auth_token
from glassraft.rpc.http_get_response_types import Page
from glassraft.rpc.server import RpcServer

BROWSER = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
PAGES = dict.fromkeys(("/", "/metrics", "/healthz", "/readyz"), lambda: Page(200, "payroll\n"))
ACCOUNTS = AccountAuthenticator([Account("operator", ("secret",), frozenset({"admin"}))])


def get(server: RpcServer, path: str, host: str, agent: str = BROWSER, **headers: str) -> tuple[int, bool]:
    """Return the status of a GET request, and whether the response contains the page."""
    with closing(HTTPConnection("127.0.0.1", server.port, timeout=20)) as connection:
        connection.request("GET", path, headers={"Host": host, "User-Agent": agent, **headers})
        response = connection.getresponse()
        return response.status, b"payroll" in response.read()


def test_browser_with_foreign_host_gets_only_the_health_checks(serve: Any) -> None:
    server = serve({"pages": PAGES}).server
    for host in ("evil.example", "evil.example:7401", "localhost.evil.example", "127.0.0.1.evil.example:7401", "["):
        for path in ("/", "/metrics", "/metrics?x", "http://localhost/metrics"):
            assert get(server, path, host) == (403, False)
        assert get(server, "/healthz", host) == get(server, "/readyz", host) == (200, True)


def test_local_browser_and_prometheus_are_served(serve: Any) -> None:
    server = serve({"pages": PAGES}).server
    for host in ("127.0.0.1:7401", "LocalHost:7401", "localhost", "[::1]:7401", "192.0.2.1"):
        assert get(server, "/metrics", host) == (200, True)
    assert get(server, "/metrics", "host.docker.internal:7401", "Prometheus/3.5.0") == (200, True)


def test_browser_may_use_the_name_at_which_the_server_listens(monkeypatch: pytest.MonkeyPatch) -> None:
    resolve = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _, *rest, **options: resolve("127.0.0.1", *rest, **options))
    server = RpcServer("Alpha", 0, pages=PAGES)
    server.start()
    try:
        assert get(server, "/metrics", "alpha:7401") == (200, True)
        assert get(server, "/metrics", "bravo:7401") == (403, False)
    finally:
        server.stop()


@pytest.mark.parametrize(("is_strict", "expected"), [(True, (200, True)), (False, (403, False))])
def test_any_host_is_accepted_only_if_a_secret_is_required(
    serve: Any, is_strict: bool, expected: tuple[int, bool]
) -> None:
    server = serve({"pages": PAGES, "access_policy": AccessPolicy(lambda: ACCOUNTS, {}, is_strict=is_strict)}).server
    token = encode_basic_auth_token("operator", "secret").decode()
    assert get(server, "/metrics", "proxy.example", Authorization=f"Basic {token}") == expected
