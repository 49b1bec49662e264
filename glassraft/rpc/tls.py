"""A TLS socket that one thread can read while another writes.

The standard `SSLSocket` can hang in Python 3.13 if it is read and written concurrently (CPython issue 137583).
This module encrypts and decrypts in memory instead, under a lock that is never held during network I/O.
"""

import socket
import ssl
import threading
from pathlib import Path
from typing import Any, Final, cast

AUTHORITY: Final = "authority.pem"
"""File name of the CA certificate, in the directory that also holds each `node-N.pem` and `node-N.key`."""

RECORD_BYTES: Final = 16 * 1024
PIECE_BYTES: Final = 256 * 1024
"""Bytes of a large message to encrypt at a time."""

HANDSHAKE: Final = b"\x16"
"""The first byte of every TLS connection. No HTTP request starts with it."""


class TlsFailed(ConnectionError):
    """The other side was reached but the TLS handshake failed, for example because it does not use TLS."""


class CertificateRefused(TlsFailed):
    """The server's certificate has expired, names another host, or is not signed by a trusted CA."""


class TlsSocket(socket.socket):
    """A TLS wrapper that takes ownership of a connected socket. Call `handshake` before any other method."""

    def __init__(self, opened: socket.socket, context: ssl.SSLContext, host: str | None = None) -> None:
        """Wrap a socket. `host` is the server's name on the client side, and None on the server side."""
        timeout = opened.gettimeout()
        super().__init__(opened.family, opened.type, opened.proto, fileno=opened.detach())
        self.settimeout(timeout)
        self._received, self._sealed = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._records = context.wrap_bio(self._received, self._sealed, host is None, host)
        self._lock = threading.Lock()  # protects the TLS object and its two buffers
        self._sending = threading.Lock()  # keeps records in the order of their encryption

    def shake_hands(self) -> None:
        """Perform the TLS handshake. Raises an `OSError` with a readable message if it fails."""
        try:
            while not self._has_agreed():
                if not self._receive():
                    raise ConnectionResetError("the connection ended before TLS was agreed upon")
        except ssl.SSLCertVerificationError as error:
            raise CertificateRefused(f"its certificate is not accepted: {error.verify_message}") from error
        except ssl.SSLError as error:
            raise TlsFailed(f"no TLS was agreed upon: {error.reason or error}") from error

    def valid_until(self) -> float:
        """Return the expiry time of the other side's certificate, in seconds since the epoch."""
        certificate = self._records.getpeercert() or {}
        return ssl.cert_time_to_seconds(str(certificate["notAfter"]))

    def _has_agreed(self) -> bool:
        try:
            self._records.do_handshake()
            return True
        except ssl.SSLWantReadError:
            return False
        finally:  # on failure, this sends the TLS alert
            if self._sealed.pending:
                super().sendall(self._sealed.read())

    def _receive(self) -> bool:
        """Wait for encrypted data and pass it to the TLS layer. Return False if the other side has closed."""
        data = super().recv(RECORD_BYTES)
        with self._lock:
            if data:
                self._received.write(data)
            else:
                self._received.write_eof()
        return bool(data)

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        if flags:
            return super().recv_into(buffer, nbytes, flags)
        while True:
            with self._lock:
                try:
                    # typeshed lacks the overload that takes a buffer
                    return cast(int, self._records.read(nbytes or len(buffer), buffer))
                except ssl.SSLWantReadError:
                    answer = self._sealed.read()
                except (ssl.SSLZeroReturnError, ssl.SSLEOFError):
                    return 0
            if answer:  # a TLS protocol message, such as the reply to a key update
                with self._sending:
                    super().sendall(answer)
            self._receive()

    def recv(self, bufsize: int, flags: int = 0) -> bytes:
        """Return decrypted data. With `flags` such as MSG_PEEK, return raw bytes, which only show that data is
        waiting.
        """
        if flags:
            return super().recv(bufsize, flags)
        buffer = bytearray(bufsize)
        return bytes(buffer[: self.recv_into(buffer)])

    def sendall(self, data: Any, flags: int = 0) -> None:
        view = memoryview(data)
        with self._sending:
            for start in range(0, len(view), PIECE_BYTES):
                super().sendall(self._seal(view[start : start + PIECE_BYTES]), flags)

    def send(self, data: Any, flags: int = 0) -> int:
        """Send all of `data` and return its length, or return 0, after which the connection is unusable."""
        with self._sending:
            sealed = self._seal(data)
            return len(data) if super().send(sealed, flags) == len(sealed) else 0

    def _seal(self, data: Any) -> bytes:
        with self._lock:
            self._records.write(data)
            return self._sealed.read()


def begins_tls(opened: socket.socket) -> bool:
    """Wait for a connection's first byte, without consuming it, and return True if it starts a TLS handshake."""
    return opened.recv(1, socket.MSG_PEEK) == HANDSHAKE


def for_server(folder: Path, node: int) -> ssl.SSLContext:
    """Return a TLS context with a node's certificate and key. Raises `OSError` if they cannot be loaded."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / f"node-{node}.pem", folder / f"node-{node}.key")
    # Session tickets would arrive after the handshake, and clients treat unsolicited data as a closed connection.
    context.num_tickets = 0
    return context


def for_client(authority: Path | None = None) -> ssl.SSLContext:
    """Return a TLS context that trusts the CA certificate in `ca_file`, or by default the system's trust store."""
    return ssl.create_default_context(cafile=authority)


def authority_ends(authority: Path) -> float:
    """Return the expiry of a CA certificate in seconds since the epoch. Raises `OSError` if it cannot be loaded."""
    believed = for_client(authority).get_ca_certs()
    return min(ssl.cert_time_to_seconds(str(each["notAfter"])) for each in believed)
