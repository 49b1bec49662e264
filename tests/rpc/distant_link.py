"""Connections to real servers that take as long as TLS over a long distance, in simulated time."""

import socket
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft.rpc.client_credentials import ClientCredentials


class DistantLink(ClientCredentials):
    """Credentials with which TCP's handshake, the TLS handshake and each call take one round trip."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, round_trip_s: float) -> None:
        super().__init__()
        self.now = 0.0
        self.round_trip_s = round_trip_s
        self.delay_s_by_port: dict[int, float] = {}
        """The time that a server adds to each TLS handshake and call. It is infinite for a paused server."""
        clock = SimpleNamespace(monotonic=lambda: self.now, sleep=self.wait)
        for module in ("client", "leader_client"):
            monkeypatch.setattr(f"glassraft.rpc.{module}.time", clock)

    def wait(self, seconds: float, timeout_s: float | None = None) -> None:
        if timeout_s is not None and seconds > timeout_s:
            self.now += timeout_s
            raise TimeoutError
        self.now += max(seconds, 0.0)

    def response_time_s(self, port: int) -> float:
        return self.round_trip_s + self.delay_s_by_port.get(port, 0.0)

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        self.wait(self.round_trip_s, timeout_s)
        self.wait(self.response_time_s(port), timeout_s)
        return _DistantSocket(self, super().connect(host, port, 20.0))


class _DistantSocket(socket.socket):
    def __init__(self, link: DistantLink, connected: socket.socket) -> None:
        super().__init__(fileno=connected.detach())
        self._link = link
        self._timeout_s: float | None = None
        self._responds_at = 0.0

    def settimeout(self, timeout_s: float | None) -> None:
        self._timeout_s = timeout_s

    def sendall(self, data: Any, flags: int = 0) -> None:
        self._responds_at = self._link.now + self._link.response_time_s(self.getpeername()[1])
        super().sendall(data, flags)

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        self._link.wait(self._responds_at - self._link.now, self._timeout_s)
        return super().recv_into(buffer, nbytes, flags)
