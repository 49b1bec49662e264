"""Fake sockets that simulate a slow link."""

import socket
from typing import Any

from glassraft.rpc.client_credentials import ClientCredentials


class SlowSocket(socket.socket):
    """A socket that simulates one megabyte per second by advancing the test's clock."""

    passed_s = 0.0

    def _advance_clock(self, length: int) -> int:
        SlowSocket.passed_s += length / 1_000_000
        return length

    def sendall(self, data: Any, flags: int = 0) -> None:
        super().sendall(data, flags)
        self._advance_clock(len(data))

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        return self._advance_clock(super().recv_into(buffer, nbytes, flags))


class SlowLinkCredentials(ClientCredentials):
    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        return SlowSocket(fileno=super().connect(host, port, timeout_s).detach())
