"""A TLS socket that one thread can read while another writes.

The standard `SSLSocket` can crash if it is read and written concurrently (CPython issue 151508).
This module encrypts and decrypts in memory instead, under a lock that is never held during network I/O.
"""

import socket
import ssl
import threading
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, cast

CA_FILE_NAME: Final = "authority.pem"
"""File name of the CA certificate, in the directory that also holds each `node-N.pem` and `node-N.key`."""

TLS_RECORD_BYTES: Final = 16 * 1024
ENCRYPT_CHUNK_BYTES: Final = 256 * 1024

HANDSHAKE_FIRST_BYTE: Final = b"\x16"
"""The first byte of every TLS connection. No HTTP request starts with it."""


class TlsFailed(ConnectionError):
    """The other side was reached but the TLS handshake failed, for example because it does not use TLS."""


class CertificateRejected(TlsFailed):
    """The server's certificate has expired, names another host, or is not signed by a trusted CA."""


if TYPE_CHECKING:
    _SocketBase = socket.socket
else:
    _SocketBase = object


class _TlsLayer(_SocketBase):
    """The methods of `TlsSocket`, as a mixin for the standard socket class or for gevent's."""

    def __init__(self, sock: socket.socket, context: ssl.SSLContext, host: str | None = None) -> None:
        """Wrap a socket. `host` is the server's name on the client side, and None on the server side."""
        timeout = sock.gettimeout()
        super().__init__(sock.family, sock.type, sock.proto, fileno=sock.detach())
        self.settimeout(timeout)
        self._incoming_bio, self._outgoing_bio = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._ssl_object = context.wrap_bio(self._incoming_bio, self._outgoing_bio, host is None, host)
        self._lock = threading.Lock()  # protects the TLS object and its two buffers
        self._send_lock = threading.Lock()  # keeps records in the order of their encryption

    def handshake(self) -> None:
        """Perform the TLS handshake. Raises an `OSError` with a readable message if it fails."""
        try:
            while not self._advance_handshake():
                if not self._receive_encrypted_data():
                    raise ConnectionResetError("the connection was closed during the TLS handshake")
        except ssl.SSLCertVerificationError as error:
            raise CertificateRejected(f"certificate verification failed: {error.verify_message}") from error
        except ssl.SSLError as error:
            raise TlsFailed(f"TLS handshake failed: {error.reason or error}") from error

    def peer_certificate_expiry(self) -> float:
        """Return the expiry time of the other side's certificate, in seconds since the epoch."""
        certificate = self._ssl_object.getpeercert() or {}
        return ssl.cert_time_to_seconds(str(certificate["notAfter"]))

    def _advance_handshake(self) -> bool:
        try:
            self._ssl_object.do_handshake()
            return True
        except ssl.SSLWantReadError:
            return False
        finally:  # on failure, this sends the TLS alert
            if self._outgoing_bio.pending:
                self._send_encrypted_data(self._outgoing_bio.read())

    def _send_encrypted_data(self, data: bytes, flags: int = 0) -> None:
        """Send all of `data` as it is. The `sendall` of gevent would call our `send`, which encrypts."""
        view = memoryview(data)
        while view:
            view = view[super().send(view, flags) :]

    def _receive_encrypted_data(self) -> bool:
        """Wait for encrypted data and pass it to the TLS layer. Return False if the other side has closed."""
        data = super().recv(TLS_RECORD_BYTES)
        with self._lock:
            if data:
                self._incoming_bio.write(data)
            else:
                self._incoming_bio.write_eof()
        return bool(data)

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        if flags:
            return super().recv_into(buffer, nbytes, flags)
        while True:
            with self._lock:
                try:
                    # typeshed lacks the overload that takes a buffer
                    return cast(int, self._ssl_object.read(nbytes or len(buffer), buffer))
                except ssl.SSLWantReadError:
                    outgoing = self._outgoing_bio.read()
                except ssl.SSLZeroReturnError, ssl.SSLEOFError:
                    return 0
            if outgoing:  # a TLS protocol message, such as the reply to a key update
                with self._send_lock:
                    self._send_encrypted_data(outgoing)
            self._receive_encrypted_data()

    def recv(self, bufsize: int, flags: int = 0) -> bytes:
        """Return decrypted data. With `flags` such as MSG_PEEK, return raw bytes, which show that data is waiting."""
        if flags:
            return super().recv(bufsize, flags)
        buffer = bytearray(bufsize)
        return bytes(buffer[: self.recv_into(buffer)])

    def sendall(self, data: Any, flags: int = 0) -> None:
        view = memoryview(data)
        with self._send_lock:
            for start in range(0, len(view), ENCRYPT_CHUNK_BYTES):
                self._send_encrypted_data(self._encrypt(view[start : start + ENCRYPT_CHUNK_BYTES]), flags)

    def send(self, data: Any, flags: int = 0) -> int:
        """Send all of `data` and return its length. On failure return 0, after which the connection is unusable."""
        with self._send_lock:
            encrypted = self._encrypt(data)
            return len(data) if super().send(encrypted, flags) == len(encrypted) else 0

    def _encrypt(self, data: Any) -> bytes:
        with self._lock:
            self._ssl_object.write(data)
            return self._outgoing_bio.read()


class TlsSocket(_TlsLayer, socket.socket):
    """A TLS wrapper that takes ownership of a connected socket. Call `handshake` before any other method."""


def wrap_client_socket(sock: socket.socket, context: ssl.SSLContext, host: str) -> TlsSocket:
    """Wrap a client's socket in a `TlsSocket`.

    If gevent has patched `socket` in the meantime, the result is an equivalent that lets other greenlets run.
    """
    return _tls_socket_class(socket.socket)(sock, context, host)


@cache
def _tls_socket_class(base: type[socket.socket]) -> type[TlsSocket]:
    return TlsSocket if issubclass(TlsSocket, base) else type("TlsSocket", (_TlsLayer, base), {})


def is_tls_handshake(sock: socket.socket) -> bool:
    """Wait for a connection's first byte, without consuming it, and return True if it starts a TLS handshake."""
    return sock.recv(1, socket.MSG_PEEK) == HANDSHAKE_FIRST_BYTE


def make_server_context(directory: Path, node: int) -> ssl.SSLContext:
    """Return a TLS context with a node's certificate and key. Raises `OSError` if they cannot be loaded."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(directory / f"node-{node}.pem", directory / f"node-{node}.key")
    # Session tickets would arrive after the handshake, and clients treat unsolicited data as a closed connection.
    context.num_tickets = 0
    return context


def make_client_context(ca_file: Path | None = None) -> ssl.SSLContext:
    """Return a TLS context that trusts the CA certificate in `ca_file`, or by default the system's trust store."""
    return ssl.create_default_context(cafile=ca_file)


def read_ca_expiry(ca_file: Path) -> float:
    """Return the expiry of a CA certificate in seconds since the epoch. Raises `OSError` if it cannot be loaded."""
    certificates = make_client_context(ca_file).get_ca_certs()
    return min(ssl.cert_time_to_seconds(str(each["notAfter"])) for each in certificates)
