"""The secrets and TLS settings with which a client connects to nodes.

The name and secret are sent with HTTP Basic authentication, which XML-RPC libraries support through URLs such as
https://team:SECRET@10.0.0.1:7401. The server side is in authorization.py.
"""

import base64
import socket
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from glassraft.rpc import sockets
from glassraft.rpc.tls import CertificateRefused, TlsSocket, for_client
from glassraft.util import host_port
from glassraft.util.diagnostics import log_warning

NOT_KNOWN: Final = "the name or the secret is wrong"
"""The fault message for invalid credentials, as opposed to valid credentials with insufficient rights."""

HOW_TO_BELIEVE: Final = "GLASSRAFT_AUTHORITY names the file of who signed it, authority.pem"


def basic(name: str, secret: str) -> bytes:
    """Return the token that follows "Basic" in an HTTP Authorization header."""
    return base64.b64encode(f"{name}:{secret}".encode())


class Access:
    """The secrets and TLS settings that a client uses for all connections to one cluster."""

    def __init__(
        self,
        tokens: Callable[[], Sequence[bytes]] = tuple,
        *,
        speaks_tls: bool = False,
        authority: Path | None = None,
        may_be_plain: bool = False,
    ) -> None:
        """Set up the credentials. Raises `OSError` if the CA certificate cannot be loaded.

        Args:
            tokens: Returns the HTTP Basic tokens. It is called for each request, because secrets can be rotated.
                If a token is rejected the next is tried, since a new secret reaches the nodes one at a time.
            ca_file: The CA certificate to trust, or None for the system's trust store.
            allow_plaintext: Fall back to plain HTTP if TLS fails, for use while a cluster migrates to TLS.
        """
        self._tokens, self._authority, self._may_be_plain = tokens, authority, may_be_plain
        self._tls = for_client(authority) if speaks_tls else None
        self._complained: set[str] = set()

    def written(self) -> list[Any]:
        """Return the credentials as a JSON-compatible list, from which another process can restore them."""
        authority = str(self._authority) if self._authority else ""
        return [
            [token.decode() for token in self._tokens()],
            self._tls is not None,
            authority,
            self._may_be_plain,
        ]

    @classmethod
    def read(cls, row: Sequence[Any]) -> "Access":
        """Restore credentials from the result of `serialize`."""
        tokens, speaks_tls, authority, may_be_plain = row
        return cls(
            lambda: [token.encode() for token in tokens],
            speaks_tls=speaks_tls,
            authority=Path(authority) if authority else None,
            may_be_plain=may_be_plain,
        )

    def __reduce__(self) -> tuple[Any, ...]:
        return Access.read, (self.written(),)

    def strict(self) -> "Access":
        """Return a copy of the credentials that never falls back from TLS to plain HTTP."""
        return Access(self._tokens, speaks_tls=self._tls is not None, authority=self._authority)

    @property
    def secrets(self) -> int:
        return len(self._tokens())

    def header(self, turn: int = 0) -> bytes:
        """Return the Authorization header line for secret `index` (modulo their number), or b"" without secrets."""
        tokens = self._tokens()
        return b"Authorization: Basic %b\r\n" % tokens[turn % len(tokens)] if tokens else b""

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        """Return a connected, blocking socket, or raise `OSError` within about twice `timeout_s`."""
        opened = sockets.connect(host, port, timeout_s)
        if self._tls is None:
            return opened
        opened.settimeout(timeout_s)
        private = TlsSocket(opened, self._tls, sockets.without_interface(host))
        try:
            private.shake_hands()
            private.settimeout(None)
            return private
        except OSError as error:
            private.close()
            if isinstance(error, CertificateRefused) and self._authority is None:
                raise CertificateRefused(f"{error}; {HOW_TO_BELIEVE}") from error
            if isinstance(error, TimeoutError) or not self._may_be_plain:
                raise
            if isinstance(error, CertificateRefused):
                self._complain_of(host_port.to_text(host, port), error)
        return sockets.connect(host, port, timeout_s)

    def _complain_of(self, address: str, error: CertificateRefused) -> None:
        """Warn once per address about a rejected certificate, which would be unnoticed until TLS is required."""
        if address not in self._complained:
            self._complained.add(address)
            log_warning(f'{address} is called without TLS, which ends once access is "required": {error}')


class Cluster(NamedTuple):
    """The addresses of some of a cluster's nodes and the credentials for calling them. Picklable."""

    addresses: Sequence[tuple[str, int]]
    access: Access


OPEN: Final = Access()
"""Credentials for a cluster that uses neither authentication nor TLS."""
