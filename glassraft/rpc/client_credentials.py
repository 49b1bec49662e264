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
from glassraft.rpc.tls import CertificateRejected, make_client_context, wrap_client_socket
from glassraft.util import host_port
from glassraft.util.non_raising_logging import log_warning

BAD_CREDENTIALS_MESSAGE: Final = "the name or the secret is wrong"
"""The fault message for invalid credentials, as opposed to valid credentials with insufficient rights."""

NO_CREDENTIALS_MESSAGE: Final = "this cluster requires authentication"
"""The start of the fault message for a call without credentials."""

AUTHENTICATION_PROBE: Final = "ProbeAuthentication"
"""A method that no node serves. Called anonymously, its fault is `unauthorised` only if the node has secrets."""

CA_FILE_ERROR_HINT: Final = "set GLASSRAFT_AUTHORITY to the certificate of the CA that signed it (authority.pem)"


def encode_basic_auth_token(name: str, secret: str) -> bytes:
    """Return the token that follows "Basic" in an HTTP Authorization header."""
    return base64.b64encode(f"{name}:{secret}".encode())


class ClientCredentials:
    """The secrets and TLS settings that a client uses for all connections to one cluster."""

    def __init__(
        self,
        tokens: Callable[[], Sequence[bytes]] = lambda: (),
        *,
        uses_tls: bool = False,
        ca_file: Path | None = None,
        allow_plaintext: bool = False,
        refuses_open_nodes: bool = False,
        rejection_hint: str = "",
    ) -> None:
        """Set up the credentials. Raises `OSError` if the CA certificate cannot be loaded.

        Args:
            tokens: Returns the HTTP Basic tokens. It is called for each request, because secrets can be rotated.
                If a token is rejected the next is tried, since a new secret reaches the nodes one at a time.
            ca_file: The CA certificate to trust, or None for the system's trust store.
            allow_plaintext: Fall back to plain HTTP if TLS fails, for use while a cluster migrates to TLS.
            refuses_open_nodes: Send no call to a node that has no secrets, because it belongs to another cluster.
            rejection_hint: The likely cause and the remedy if a node does not accept these credentials.
        """
        self.refuses_open_nodes = refuses_open_nodes
        self.rejection_hint = rejection_hint
        self._tokens, self._ca_file, self._allow_plaintext = tokens, ca_file, allow_plaintext
        self._tls = make_client_context(ca_file) if uses_tls else None
        self._warned_addresses: set[str] = set()

    def serialize(self) -> list[Any]:
        """Return the credentials as a JSON-compatible list, from which another process can restore them."""
        ca_file = str(self._ca_file) if self._ca_file else ""
        tls_settings = [self._tls is not None, ca_file, self._allow_plaintext]
        tokens = [token.decode() for token in self._tokens()]
        return [tokens, *tls_settings, self.refuses_open_nodes, self.rejection_hint]

    @classmethod
    def deserialize(cls, row: Sequence[Any]) -> "ClientCredentials":
        tokens, uses_tls, ca_file, allow_plaintext, refuses_open_nodes, rejection_hint = row
        return cls(
            lambda: [token.encode() for token in tokens],
            uses_tls=uses_tls,
            ca_file=Path(ca_file) if ca_file else None,
            allow_plaintext=allow_plaintext,
            refuses_open_nodes=refuses_open_nodes,
            rejection_hint=rejection_hint,
        )

    def __reduce__(self) -> tuple[Any, ...]:
        return ClientCredentials.deserialize, (self.serialize(),)

    def without_plaintext_fallback(self) -> "ClientCredentials":
        """Return a copy of the credentials that never falls back from TLS to plain HTTP."""
        return ClientCredentials(self._tokens, uses_tls=self._tls is not None, ca_file=self._ca_file)

    @property
    def secret_count(self) -> int:
        return len(self._tokens())

    def authorization_header(self, index: int = 0) -> bytes:
        """Return the Authorization header for the secret at `index`, or b"" if no secret is set.

        An index past the last secret wraps around to the first.
        """
        tokens = self._tokens()
        return b"Authorization: Basic %b\r\n" % tokens[index % len(tokens)] if tokens else b""

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        """Return a connected, blocking socket, or raise `OSError` within about twice `timeout_s`."""
        sock = sockets.connect(host, port, timeout_s)
        if self._tls is None:
            return sock
        sock.settimeout(timeout_s)
        tls_socket = wrap_client_socket(sock, self._tls, sockets.strip_ipv6_zone(host))
        try:
            tls_socket.handshake()
            tls_socket.settimeout(None)
            return tls_socket
        except OSError as error:
            tls_socket.close()
            if isinstance(error, CertificateRejected) and self._ca_file is None:
                raise CertificateRejected(f"{error}; {CA_FILE_ERROR_HINT}") from error
            if isinstance(error, TimeoutError) or not self._allow_plaintext:
                raise
            if isinstance(error, CertificateRejected):
                self._warn_of_plaintext_fallback(host_port.format_address(host, port), error)
        return sockets.connect(host, port, timeout_s)

    def _warn_of_plaintext_fallback(self, address: str, error: CertificateRejected) -> None:
        """Warn that a connection uses plain HTTP because the node's certificate was rejected.

        The fallback would otherwise hide the bad certificate. Each address is reported once.
        """
        if address not in self._warned_addresses:
            self._warned_addresses.add(address)
            log_warning(f'connecting to {address} without TLS, which will fail once access is "required": {error}')


class NodeAddressesAndCredentials(NamedTuple):
    """The addresses of some of a cluster's nodes and the credentials for calling them. Picklable."""

    addresses: Sequence[tuple[str, int]]
    access: ClientCredentials


NO_CREDENTIALS: Final = ClientCredentials()
"""Credentials for a cluster that uses neither authentication nor TLS."""
