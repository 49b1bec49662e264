"""Tests of sockets on systems that refuse options, ignore flags or report a closed port late."""

import errno
import runpy
import socket
import sys
from collections.abc import Callable
from typing import Any

import pytest

from glassraft.rpc import sockets, windows_connect

Send = Callable[[socket.socket, bytes], int]

MACOS_LOW_WATER_BYTES = 2_048
TLS_RECORD_OVERHEAD_BYTES = 29


def test_connection_works_if_system_refuses_every_option(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise OSError(errno.ENOPROTOOPT, "Protocol not available")

    with socket.create_server(("127.0.0.1", 0)) as listener:
        monkeypatch.setattr(socket.socket, "setsockopt", refuse)
        with sockets.connect(*listener.getsockname(), 5.0) as opened, listener.accept()[0] as accepted:
            assert sockets.send_nonblocking(opened, bytes(20_000)) > 0
            assert accepted.recv(1) == bytes(1)


@pytest.fixture
def configured(monkeypatch: pytest.MonkeyPatch) -> list[socket.socket]:
    """Connect as on Windows, and collect the sockets whose SYN retransmission is turned off."""
    found: list[socket.socket] = []
    monkeypatch.setattr(sockets, "IS_WINDOWS", True)
    monkeypatch.setattr(windows_connect, "_disable_syn_retransmission", found.append)
    return found


def test_windows_sends_one_syn_to_loopback(configured: list[socket.socket]) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        with sockets.connect("localhost", listener.getsockname()[1], 5.0) as opened:
            assert configured[-1] is opened
        assert all(each.fileno() == -1 for each in configured)


def test_windows_retransmits_to_other_hosts(configured: list[socket.socket], monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: Any) -> None:
        raise ConnectionRefusedError

    monkeypatch.setattr(socket.socket, "connect", refuse)  # nothing is sent
    with pytest.raises(ConnectionRefusedError):
        sockets.connect("192.0.2.1", 7401, 5.0)
    assert configured == []


@pytest.fixture
def send_as_on_macos() -> Send:
    """Return `send_nonblocking` from a copy of its module that was loaded as on macOS."""
    if sys.platform == "win32":
        pytest.skip("Windows has no poll")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "platform", "darwin")
        return runpy.run_path(sockets.__file__)["send_nonblocking"]


def test_macos_sends_only_what_a_writable_socket_must_accept(
    send_as_on_macos: Send, monkeypatch: pytest.MonkeyPatch
) -> None:
    real_send = socket.socket.send

    def send_ignoring_flags(sock: socket.socket, data: bytes, flags: int = 0) -> int:
        assert len(data) + TLS_RECORD_OVERHEAD_BYTES <= MACOS_LOW_WATER_BYTES, "this could have waited"
        return real_send(sock, data)

    monkeypatch.setattr(socket.socket, "send", send_ignoring_flags)
    message = bytes(25_000_000)
    with socket.create_server(("127.0.0.1", 0)) as listener, sockets.connect(*listener.getsockname(), 5.0) as opened:
        assert 0 < send_as_on_macos(opened, message) < len(message)


def test_macos_sends_on_descriptor_that_select_rejects(send_as_on_macos: Send) -> None:
    import fcntl

    sender, receiver = socket.socketpair()
    with sender, receiver:
        try:
            descriptor = fcntl.fcntl(sender, fcntl.F_DUPFD, 1_024)
        except OSError:
            pytest.skip("this process may not open that many files")
        with socket.socket(fileno=descriptor) as duplicate:
            assert send_as_on_macos(duplicate, b"reply") == 5
