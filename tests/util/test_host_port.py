"""Tests of parsing HOST:PORT addresses, and of binding and connecting to them."""

import socket
from contextlib import closing
from typing import Any

import pytest

from glassraft.errors import ConfigError
from glassraft.rpc import sockets
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.server import RpcServer
from glassraft.util import host_port


@pytest.mark.parametrize("text", ["n1:7401", "127.0.0.1:7401", "[::1]:7401"])
def test_what_is_written_is_read_again(text: str) -> None:
    assert host_port.to_text(*host_port.from_text(text)) == text


def test_an_address_of_ipv6_needs_no_brackets() -> None:
    assert host_port.from_text("::1:7401") == ("::1", 7401)


@pytest.mark.parametrize(
    ("text", "plain"),
    [
        ("[FD77:0::1]:7401", "[fd77::1]:7401"),
        ("Alpha.Example.:7401", "alpha.example:7401"),
        ("10.0.0.1:7401", "10.0.0.1:7401"),
    ],
)
def test_one_address_is_written_in_several_ways(text: str, plain: str) -> None:
    assert host_port.normalise_address(text) == plain


@pytest.mark.parametrize("text", ["", "n1", ":7401", "n1:", "n1:x", "7401"])
def test_what_is_no_address_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="is not HOST:PORT"):
        host_port.from_text(text)


def test_a_server_is_reached_at_all_addresses_of_its_name(monkeypatch: pytest.MonkeyPatch) -> None:
    """A client host may have only IPv6. Addresses that the server's host does not have are skipped."""
    places = [(socket.AF_INET6, "::1"), (socket.AF_INET6, "2001:db8::1"), (socket.AF_INET, "127.0.0.1")]
    real = socket.getaddrinfo

    def look_up(host: str, port: int, *words: Any, **more: Any) -> list[Any]:
        if host != "alpha":
            return list(real(host, port, *words, **more))
        return [(family, socket.SOCK_STREAM, 6, "", (place, port)) for family, place in places]

    try:
        RpcServer("::1", 0).stop()
    except ConfigError as error:
        pytest.skip(f"this machine has no such address: {error}")
    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    server = RpcServer("alpha", 0)
    server.start()
    for host in ("127.0.0.1", "::1"):
        connection = Connection(host, server.port)
        assert "system.listMethods" in connection.call("system.listMethods", timeout_s=20)
        connection.close()
    server.stop()
    with pytest.raises(ConnectionFailed):
        Connection("::1", server.port).call("system.listMethods", timeout_s=20)


def test_a_link_local_address_is_bound_with_its_interface(monkeypatch: pytest.MonkeyPatch) -> None:
    """The operating system rejects a link-local address without an interface."""
    place = ("fe80::1", 7401, 0, 2)
    found = (socket.AF_INET6, socket.SOCK_STREAM, 6, "", place)
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: [found])
    assert sockets.resolve_bind_addresses("fe80::1%eth0", 7401) == [(socket.AF_INET6, place)]


def test_a_name_that_is_looked_up_once_is_enough_to_serve(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise an intermittent DNS failure would crash the node with a traceback."""
    answers = iter([socket.getaddrinfo("127.0.0.1", 0, type=socket.SOCK_STREAM)])

    def look_up(*_: Any, **__: Any) -> list[Any]:
        if (answer := next(answers, None)) is None:
            raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
        return answer

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    RpcServer("alpha", 0).stop()


def test_a_port_that_cannot_be_is_not_another_one() -> None:
    """The operating system would wrap 72937 around to 7401."""
    server = RpcServer("127.0.0.1", 0)
    server.start()
    port = 65_536 + server.port
    with (
        closing(Connection("127.0.0.1", port)) as connection,
        pytest.raises(ConnectionFailed, match=f"{port} is not a port"),
    ):
        connection.call("system.listMethods", timeout_s=20)
    server.stop()


@pytest.mark.parametrize("host", ["127.0.0..1", "a" * 64, "例え..invalid"])
def test_a_host_that_cannot_be_is_one_that_does_not_answer(host: str) -> None:
    with pytest.raises(ConnectionFailed, match="cannot connect: no host has such a name"):
        Connection(host, 7401).call("Ping", timeout_s=20)


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost", "::1"])
def test_hosts_of_either_kind_are_reached(host: str) -> None:
    try:
        server = RpcServer(host, 0)
    except ConfigError as error:
        pytest.skip(f"this machine has no such address: {error}")
    server.start()
    connection = Connection(host, server.port)
    assert "system.listMethods" in connection.call("system.listMethods", timeout_s=20)
    connection.close()
    server.stop()
