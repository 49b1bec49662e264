"""A persistent XML-RPC connection to one server, for sequential or pipelined calls.

Only one thread may use a connection, except that when pipelining one thread may send while another receives. A
forked process opens its own socket. `ServerProxy(url, transport=Connection(...))` also works. Leader discovery
and retries are in leader_client.py.
"""

import contextlib
import http.client
import io
import os
import socket
import time
import xmlrpc.client
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from types import SimpleNamespace
from typing import Any, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.rpc import sockets
from glassraft.rpc.client_credentials import (
    AUTHENTICATION_PROBE,
    BAD_CREDENTIALS_MESSAGE,
    NO_CREDENTIALS,
    NO_CREDENTIALS_MESSAGE,
    ClientCredentials,
)
from glassraft.rpc.codec import MalformedMessage, decode_reply, encode_call
from glassraft.rpc.fast_http import RESPONSE_HEADER_PATTERN, build_request
from glassraft.rpc.tls import TlsFailed
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.util import host_port

MAX_REPLY_BYTES = 64 * 1024 * 1024

_CHECK_CLOSED_AFTER_IDLE_S = 0.05
"""Seconds of idleness after which a connection is checked for closure before it is reused."""

_MAX_UNCHUNKED_REQUEST_BYTES = 64 * 1024
"""Largest request that is sent in one piece. An empty send buffer accepts it even if the server does not read."""

_SEND_CHUNK_BYTES = 32 * 1024
"""Bytes of a large request to send at a time. Each chunk that is sent counts as progress and extends the deadline."""

_DELIVERY_CHECK_INTERVAL_S = 0.1
"""Seconds between checks of whether a full send buffer is draining."""

_FAULT_BY_HTTP_STATUS = {413: "too_large", 503: "busy"}

_OPEN_NODE_MESSAGE = (
    "the node at {address} has no secrets, but config.json requires them. It probably belongs to another cluster, such "
    "as the teaching cluster of cluster.py: stop that cluster, or use other ports. If it is yours, restart it with "
    "this config.json"
)


class KeepWaitingPolicy(NamedTuple):
    """A callback that decides whether to keep waiting for a server that has not responded.

    `keep_waiting` is first called after `delay_s` seconds of silence, then every `interval_s` seconds.
    """

    delay_s: float
    interval_s: float
    keep_waiting: Callable[[], bool]


class ConnectionFailed(GlassraftError):
    """An RPC received no response from the server.

    `sent` is False only if the request certainly did not reach the server. `timed_out` is True if the server was
    silent until the deadline, as a paused or unreachable server is.
    """

    def __init__(self, message: str, *, sent: bool, timed_out: bool = False) -> None:
        super().__init__(message)
        self.sent = sent
        self.timed_out = timed_out

    @property
    def is_refused(self) -> bool:
        """Whether the connection was refused because no process listens at the address."""
        return isinstance(self.__cause__, ConnectionRefusedError)

    @property
    def reason(self) -> str:
        """The underlying error, such as "connection refused", without the server's address."""
        return _describe_error(self.__cause__ or self)

    @property
    def is_tls_failure(self) -> bool:
        """Whether the server was reached but the TLS handshake failed."""
        return isinstance(self.__cause__, TlsFailed)


class SecretRejected(ConnectionFailed):
    """The server rejected one of the client's secrets. The next call uses another secret."""


class Connection(xmlrpc.client.Transport):
    """A connection to one server. The first call opens it, and the first call after a failure reopens it.

    The standard transport resends a call after a connection breaks, although the call may have been executed.
    This class raises `ConnectionFailed` instead. Its calls also take a third of the time.
    """

    def __init__(
        self, host: str, port: int, *, connect_timeout_s: float = 2.0, access: ClientCredentials = NO_CREDENTIALS
    ) -> None:
        super().__init__()
        self._access = access
        self.host = host
        self.port = port
        self.address = host_port.format_address(host, port)
        self._connect_timeout_s = connect_timeout_s
        self._socket: socket.socket | None = None
        self._is_closed_permanently = False
        self._needs_probe = False
        self._owner_pid = 0
        self._secret_index = self._rejected_secrets = 0
        self._reader: io.BufferedReader | None = None
        self._deadline: float | None = None
        self._deadline_extension: tuple[float, float] | None = None
        """The current call's inactivity timeout in seconds, and its latest possible deadline."""
        self._undelivered_bytes = 0
        """Bytes of a large request that had not reached the server at the last check."""
        self._silence_check: KeepWaitingPolicy | None = None
        self._receiving = False
        self.is_response_arriving = False
        """Whether a part of the awaited response has been received. A `KeepWaitingPolicy` can consult this."""
        self._used_at = 0.0
        self._pending_sizes: deque[int] = deque()
        self._sent_bytes = 0
        self._completed_bytes = 0

    @property
    def is_open(self) -> bool:
        """Whether the socket is open on this side. The server may have closed its end."""
        return self._socket is not None

    @property
    def pending_calls(self) -> int:
        """Number of calls that were sent and await a response."""
        return len(self._pending_sizes)

    @property
    def pending_bytes(self) -> int:
        """Total size of the calls that await a response, which may still occupy the socket buffers."""
        return self._sent_bytes - self._completed_bytes

    def connect(self, timeout_s: float | None = None) -> None:
        """Open the connection unless it is open already, or raise `ConnectionFailed` with `sent=False`.

        `timeout_s` can shorten the connection's own connect timeout.
        """
        if self._socket is not None:
            return
        limit_s = self._connect_timeout_s if timeout_s is None else min(timeout_s, self._connect_timeout_s)
        try:
            sock = self._access.connect(self.host, self.port, max(limit_s, 0.001))
        except OSError as error:
            raise self._make_error("cannot connect", error, sent=False) from error
        self._needs_probe = self._access.refuses_open_nodes
        self._pending_sizes.clear()
        self._sent_bytes = self._completed_bytes = 0
        self._reader = _UnclosableReader(
            _SocketReader(sock, self._set_read_timeout, self._should_keep_waiting, self._extend_deadline)
        )
        self._socket, self._owner_pid = sock, os.getpid()
        if self._is_closed_permanently:  # Another thread may set this at any time, so it is checked last.
            self.close()
            raise self._make_error("cannot connect", _make_closed_locally_error(), sent=False)

    def call(
        self,
        method: str,
        *params: Any,
        timeout_s: float | None = None,
        max_duration_s: float = 0.0,
        silence: KeepWaitingPolicy | None = None,
    ) -> Any:
        """Call a method on the server and return its result.

        The call times out after `timeout_s` seconds (never, if None), or earlier if `silence` gives up. The TCP and
        TLS handshakes and the probe of a new connection each have their own limit, of at most `timeout_s`. The timeout
        therefore needs to cover only one round trip, and a silent server uses it up only once.

        With `max_duration_s`, progress in either direction extends the timeout, to allow for slow links. The whole
        call, including connecting, is then limited to the greater of the two values.

        Raises the server's `Fault`, `BadArgument` if a parameter cannot be encoded, or `ConnectionFailed`, after
        which the next call reconnects.
        """
        self._silence_check = silence
        body = encode_call(method, params)
        try:
            while True:
                try:
                    return self._send_and_receive(self._build_request(body), timeout_s, max_duration_s)
                except SecretRejected:
                    continue
        finally:
            self._silence_check = self._deadline_extension = None

    def request(self, host: Any, handler: str, request_body: Any, verbose: bool = False) -> tuple[Any]:
        """Send an encoded call and return its result in a tuple, as `xmlrpc.client.ServerProxy` expects."""
        return (self._send_and_receive(self._build_request(request_body, handler), None),)

    def _build_request(self, body: bytes, path: str = "/RPC2") -> bytes:
        return build_request(self.address, body, path, self._access.authorization_header(self._secret_index))

    def _send_and_receive(self, message: bytes, timeout_s: float | None, max_duration_s: float = 0.0) -> Any:
        now = time.monotonic()
        if self._socket is not None and self._is_socket_unusable(self._socket, now):
            self.close()
        self.connect(timeout_s)
        if self._needs_probe:
            self._set_deadline(now, timeout_s, max_duration_s)
            self._refuse_open_node()
        self._set_deadline(now, timeout_s, max_duration_s)
        self._write(message, self._iter_request_chunks(message))
        return self._receive_next_result()

    def _set_deadline(self, started_at: float, timeout_s: float | None, max_duration_s: float) -> None:
        if timeout_s is None:
            self._deadline = self._deadline_extension = None
        else:
            counted_from = started_at if max_duration_s else time.monotonic()
            self._deadline_extension = timeout_s, counted_from + max(timeout_s, max_duration_s)
            self._extend_deadline()

    def _refuse_open_node(self) -> None:
        """Raise the fault `unauthorised` if the node has no secrets. This costs one round trip per connection.

        Such a node accepts any secret, so the call itself would succeed in the wrong cluster.
        """
        try:
            self._write(build_request(self.address, encode_call(AUTHENTICATION_PROBE, ())))
            self._receive_next_result()
        except Fault as fault:
            if fault.name == "unauthorised":
                self._needs_probe = False
                return
            if fault.name != "unknown_method":
                self.close()
                raise
        self.close()
        raise Fault.named("unauthorised", _OPEN_NODE_MESSAGE.format(address=self.address))

    def send(self, method: str, params: Sequence[Any]) -> int:
        """Send a pipelined call and return the number of bytes written. `receive` returns the results in order.

        The connection must be open already. This blocks only if the socket buffers are full, which cannot happen
        while `pending_bytes` stays well below `sockets.SEND_BUFFER_BYTES`.
        """
        return self._write(self._build_request(encode_call(method, params)))

    def receive(self, timeout_s: float | None = None) -> Any:
        """Return the result of the oldest pending call. Raises the same exceptions as `call`.

        Even without a timeout, another thread can end the wait by calling `close`.
        """
        self._deadline = None if timeout_s is None else time.monotonic() + timeout_s
        return self._receive_next_result()

    def close(self) -> None:
        """Close the connection from any thread. A thread blocked in `receive` gets `ConnectionFailed`."""
        sock, self._socket = self._socket, None
        if sock is None:
            return
        if self._owner_pid != os.getpid():  # the parent process still uses the socket
            return sock.close()
        sockets.shut_down(sock)
        if not self._receiving:
            sock.close()

    def close_permanently(self) -> None:
        """Close the connection from any thread, and make every current or later call fail instead of reopening it."""
        self._is_closed_permanently = True
        self.close()

    def wait_for_close(self, seconds: float) -> bool:
        """Wait up to `seconds` for the connection to close and return True if it has. No call may be pending."""
        return self._socket is None or sockets.is_readable(self._socket, seconds)

    def _is_socket_unusable(self, sock: socket.socket, now: float) -> bool:
        """Return True if the socket cannot be reused for another call.

        That is the case if another process opened it, if an interrupted call left its response unread, or if it
        is readable with no call pending, which means that the server closed it.
        """
        if self._owner_pid != os.getpid() or self._pending_sizes:
            return True
        return now - self._used_at > _CHECK_CLOSED_AFTER_IDLE_S and sockets.is_readable(sock)

    def _iter_request_chunks(self, message: bytes) -> Iterator[bytes | memoryview]:
        """Yield a request in chunks, and apply the timeout to each chunk separately."""
        self._undelivered_bytes = 0
        if len(message) <= _MAX_UNCHUNKED_REQUEST_BYTES:
            yield message
            return
        for start in range(0, len(message), _SEND_CHUNK_BYTES):
            self._wait_for_send_buffer()
            yield memoryview(message)[start : start + _SEND_CHUNK_BYTES]
            self._extend_deadline()
        if self._socket is not None:
            self._undelivered_bytes = sockets.count_undelivered_bytes(self._socket)

    def _wait_for_send_buffer(self) -> None:
        """Wait until another chunk can be sent, or raise `TimeoutError` if the buffered data has stopped moving.

        Linux wakes a blocked sender only when a third of the buffer is free, which takes seconds on a slow link.
        """
        sock = self._socket
        with contextlib.suppress(ValueError):  # Another thread has closed the socket, which the last line reports.
            while sock is not None and not sockets.is_writable(sock, _DELIVERY_CHECK_INTERVAL_S):
                self._extend_deadline_if_delivering(sock)
                self._set_socket_timeout()
        self._set_socket_timeout()

    def _extend_deadline_if_delivering(self, sock: socket.socket) -> bool:
        """Extend the deadline and return True if more of the request has reached the server since the last check."""
        before, self._undelivered_bytes = self._undelivered_bytes, sockets.count_undelivered_bytes(sock)
        is_delivering = self._undelivered_bytes < before
        if is_delivering:
            self._extend_deadline()
        return is_delivering

    def _extend_deadline(self) -> None:
        """Extend the current call's deadline because it has connected, or has sent or received bytes."""
        if self._deadline_extension is not None:
            timeout_s, latest = self._deadline_extension
            self._deadline = min(time.monotonic() + timeout_s, latest)

    def _write(self, message: bytes, chunks: Iterable[bytes | memoryview] = ()) -> int:
        sock = self._socket
        if sock is None:
            raise self._make_error("connection lost", _make_closed_locally_error(), sent=False)
        self._pending_sizes.append(len(message))
        self._sent_bytes += len(message)
        try:
            for chunk in chunks or (message,):
                sock.sendall(chunk)
        except OSError as error:
            self.close()
            raise self._make_error("connection lost", error, sent=True) from error
        return len(message)

    def _receive_next_result(self) -> Any:
        self._receiving = True
        sock, reader = self._socket, self._reader
        try:
            if sock is None or reader is None:
                raise self._make_error("connection lost", _make_closed_locally_error(), sent=True)
            try:
                body = self._read_response(reader)
            except (OSError, http.client.HTTPException) as error:
                self.close()
                raise self._make_error("connection lost", error, sent=True) from error
        finally:
            self._receiving = self.is_response_arriving = False
            if sock is not None and self._socket is not sock:  # `close` left the socket to this thread
                sock.close()
        self._used_at = time.monotonic()
        try:
            value = decode_reply(body)
            self._rejected_secrets = 0
            return value
        except Fault as fault:
            if fault.name == "unauthorised" and fault.message == BAD_CREDENTIALS_MESSAGE:
                self._try_another_secret(fault)
            is_stranger = fault.message.startswith((BAD_CREDENTIALS_MESSAGE, NO_CREDENTIALS_MESSAGE))
            if fault.name == "unauthorised" and is_stranger and self._access.rejection_hint:
                raise Fault.named(fault.name, f"{fault.message}. {self._access.rejection_hint}") from None
            raise
        except MalformedMessage as error:
            self.close()
            raise ConnectionFailed(f"{self.address}: invalid response: {error}", sent=True) from error

    def _try_another_secret(self, fault: Fault) -> None:
        """Switch to the next secret and raise `SecretRejected`, unless every secret has been rejected.

        The connection is closed because all pipelined calls carry the rejected secret.
        """
        self._rejected_secrets += 1
        if self._rejected_secrets < self._access.secret_count:
            self._secret_index += 1
            self.close()
            raise SecretRejected(f"{self.address}: {fault.message}", sent=False) from fault
        self._rejected_secrets = 0

    def _read_response(self, reader: io.BufferedReader) -> bytes:
        """Return the body of the next response. Raises `Fault` if the HTTP status is not 200."""
        fast_match = RESPONSE_HEADER_PATTERN.match(reader.peek())
        self.is_response_arriving = True
        if fast_match is not None and int(fast_match[1]) <= MAX_REPLY_BYTES:
            reader.read(fast_match.end())
            body = _require_complete_body(reader.read(int(fast_match[1])), int(fast_match[1]))
            self._pop_pending_call()
            return body
        response = http.client.HTTPResponse(SimpleNamespace(makefile=lambda mode: reader))  # type: ignore[arg-type]
        # Close the response explicitly: its finaliser would report an error if the stream were closed first.
        with contextlib.closing(response):
            response.begin()
            body = response.read(MAX_REPLY_BYTES)
        if response.will_close or response.length:
            self.close()
        self._pop_pending_call()
        if response.status != 200:
            name = _FAULT_BY_HTTP_STATUS.get(response.status, "malformed")
            text = body.decode("utf-8", "replace").strip()
            raise Fault.named(name, f"{self.address} rejected the request: {text} (HTTP {response.status})")
        return _require_complete_body(body, len(body) + (response.length or 0))

    def _pop_pending_call(self) -> None:
        if self._pending_sizes:
            self._completed_bytes += self._pending_sizes.popleft()

    def _make_error(self, problem: str, error: Exception, *, sent: bool) -> ConnectionFailed:
        if isinstance(error, TimeoutError):
            return ConnectionFailed(f"{self.address}: timed out waiting for a response", sent=sent, timed_out=True)
        return ConnectionFailed(f"{self.address}: {problem}: {_describe_error(error)}", sent=sent)

    def _set_read_timeout(self) -> None:
        """Set the socket's read timeout to the time until the deadline or the next keep-waiting check, if sooner."""
        self._set_socket_timeout(self._silence_check.delay_s if self._silence_check is not None else None)

    def _set_socket_timeout(self, at_most_s: float | None = None) -> None:
        """Set the socket timeout to the time left until the deadline, but to no more than `at_most_s`."""
        sock = self._socket
        if sock is None:
            raise _make_closed_locally_error()
        remaining = None if self._deadline is None else self._deadline - time.monotonic()
        if remaining is not None and remaining <= 0:
            raise TimeoutError
        if at_most_s is not None:
            remaining = at_most_s if remaining is None else min(at_most_s, remaining)
        if remaining is not None or sock.gettimeout() is not None:
            sock.settimeout(remaining)

    def _should_keep_waiting(self) -> bool:
        """Return True if the client should continue to wait after a read has timed out."""
        sock = self._socket
        if self._undelivered_bytes and sock is not None and self._extend_deadline_if_delivering(sock):
            return True
        if self._silence_check is None or (self._deadline is not None and time.monotonic() >= self._deadline):
            return False
        self._silence_check = self._silence_check._replace(delay_s=self._silence_check.interval_s)
        return self._silence_check.keep_waiting()


def call_once(
    address: tuple[str, int], method: str, *params: Any, timeout_s: float, access: ClientCredentials = NO_CREDENTIALS
) -> Any:
    """Make one call on a new connection. `timeout_s` limits each handshake and the call separately."""
    with contextlib.closing(Connection(*address, connect_timeout_s=timeout_s, access=access)) as connection:
        return connection.call(method, *params, timeout_s=timeout_s)


class _SocketReader(io.RawIOBase):
    """A raw input stream over a socket, with callbacks that manage timeouts.

    `before_receive` sets the timeout of each read, `keep_waiting` decides whether to retry after a timeout, and
    `on_received` is called after each successful read.
    """

    def __init__(
        self,
        sock: socket.socket,
        before_receive: Callable[[], None],
        keep_waiting: Callable[[], bool],
        on_received: Callable[[], None],
    ) -> None:
        self._socket = sock
        self._before_receive, self._keep_waiting, self._on_received = (before_receive, keep_waiting, on_received)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while True:
            self._before_receive()
            try:
                length = self._socket.recv_into(buffer)
                self._on_received()
                return length
            except TimeoutError:
                if not self._keep_waiting():
                    raise


class _UnclosableReader(io.BufferedReader):
    """A buffered reader that ignores `close`, so that `HTTPResponse` leaves it open for the next response."""

    def close(self) -> None:
        pass


def _require_complete_body(body: bytes, length: int) -> bytes:
    if len(body) < length:
        raise http.client.IncompleteRead(body, length - len(body))
    return body


def _make_closed_locally_error() -> OSError:
    return ConnectionAbortedError("closed locally")


def _describe_error(error: BaseException) -> str:
    """Return an exception's message without the error number."""
    if isinstance(error, ConnectionRefusedError):
        return "connection refused"
    return (error.strerror if isinstance(error, OSError) else None) or str(error) or type(error).__name__
