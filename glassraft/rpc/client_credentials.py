"""Who a program is to the nodes that it calls, and how it opens connections to them.

A name and a secret travel as HTTP's own Basic, which every XML-RPC library knows from an address such as
https://team:SECRET@10.0.0.1:7401. Next: client.py, which uses it; guard.py, the other side.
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
"""With which a node refuses a secret, and not what is called for."""

HOW_TO_BELIEVE: Final = "GLASSRAFT_AUTHORITY names the file of who signed it, authority.pem"


def basic(name: str, secret: str) -> bytes:
    """What stands behind "Basic" in a request's header."""
    return base64.b64encode(f"{name}:{secret}".encode())


class Access:
    """For all connections to one cluster."""

    def __init__(
        self,
        tokens: Callable[[], Sequence[bytes]] = tuple,
        *,
        speaks_tls: bool = False,
        authority: Path | None = None,
        may_be_plain: bool = False,
    ) -> None:
        """`tokens`: as `basic` makes them, asked for with each call, since secrets change while programs run.

        The first is what one calls with, and the next where that is refused: a new secret reaches nodes one by one.

        `authority`: whose certificates are believed, or whom the system trusts. OSError where that file cannot be
        used. `may_be_plain`: a node that speaks no TLS is spoken to without, while a cluster gets it.
        """
        self._tokens, self._authority, self._may_be_plain = tokens, authority, may_be_plain
        self._tls = for_client(authority) if speaks_tls else None
        self._complained: set[str] = set()

    def written(self) -> list[Any]:
        """As JSON, for another process: `read` makes the same of it."""
        authority = str(self._authority) if self._authority else ""
        return [
            [token.decode() for token in self._tokens()],
            self._tls is not None,
            authority,
            self._may_be_plain,
        ]

    @classmethod
    def read(cls, row: Sequence[Any]) -> "Access":
        """What `written` wrote."""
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
        """The same, which speaks to no node without TLS that should have it."""
        return Access(self._tokens, speaks_tls=self._tls is not None, authority=self._authority)

    @property
    def secrets(self) -> int:
        """How many there are to call with."""
        return len(self._tokens())

    def header(self, turn: int = 0) -> bytes:
        """The line that says who calls; nothing for who has no secret. `turn`: which of them, round and round."""
        tokens = self._tokens()
        return b"Authorization: Basic %b\r\n" % tokens[turn % len(tokens)] if tokens else b""

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        """An open, blocking socket. OSError within about twice the time."""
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
        """Once: nobody else would say it until nodes may be called by TLS alone."""
        if address not in self._complained:
            self._complained.add(address)
            log_warning(f'{address} is called without TLS, which ends once access is "required": {error}')


class Cluster(NamedTuple):
    """Where some of a cluster's nodes are, and how they are called. Another process can be given it."""

    addresses: Sequence[tuple[str, int]]
    access: Access


OPEN: Final = Access()
"""To a cluster that asks nobody who he is."""
