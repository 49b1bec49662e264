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
from glassraft.rpc.client_credentials import NOT_KNOWN, OPEN, Access
from glassraft.rpc.codec import Malformed, decode_reply, encode_call
from glassraft.rpc.fast_http import OUR_ANSWER, request_bytes
from glassraft.rpc.faults import Fault
from glassraft.rpc.tls import TlsFailed
from glassraft.util import host_port

MAX_REPLY_BYTES = 64 * 1024 * 1024

_FRESH_S = 0.05
"""Seconds of idleness after which a connection is checked for closure before it is reused."""

_NEVER_BLOCKS_BYTES = 64 * 1024
"""Bytes that an empty send buffer accepts without blocking, even if the server does not read."""

_PIECE_BYTES = 32 * 1024
"""Chunk size for large requests. Each chunk that is sent shows progress and extends the deadline."""

_STATUS_FAULTS = {413: "too_large", 503: "busy"}


class Silence(NamedTuple):
    """A callback that decides whether to keep waiting for a server that has not responded.

    `keep_waiting` is first called after `delay_s` seconds of silence, then every `interval_s` seconds.
    """

    seconds: float
    again_s: float
    waits_on: Callable[[], bool]


class ConnectionFailed(GlassraftError):
    """No response was received from the server.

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
    def is_of_tls(self) -> bool:
        """Whether the server was reached but the TLS handshake failed."""
        return isinstance(self.__cause__, TlsFailed)


class SecretRefused(ConnectionFailed):
    """The server rejected one of the client's secrets. The next call uses another secret."""


class Connection(xmlrpc.client.Transport):
    """A connection to one server. The first call opens it, and the first call after a failure reopens it.

    The standard transport resends a call after a connection breaks, although the call may have been executed.
    This class raises `ConnectionFailed` instead. Its calls also take a third of the time.
    """

    def __init__(
        self, host: str, port: int, *, connect_timeout_s: float = 2.0, access: Access = OPEN
    ) -> None:
        super().__init__()
        self._access = access
        self.host = host
        self.port = port
        self.address = host_port.to_text(host, port)
        self._connect_timeout_s = connect_timeout_s
        self._socket: socket.socket | None = None
        self._process = 0
        self._secret = self._refused_in_a_row = 0
        self._incoming: io.BufferedReader | None = None
        self._deadline: float | None = None
        self._going_on: tuple[float, float] | None = None
        """The current call's inactivity timeout in seconds, and its latest possible deadline."""
        self._on_its_way = 0
        """Bytes of a large request that had not reached the server at the last check."""
        self._silence: Silence | None = None
        self._receiving = False
        self._used_at = 0.0
        self._lengths: deque[int] = deque()
        self._sent_bytes = 0
        self._answered_bytes = 0

    @property
    def is_open(self) -> bool:
        """Whether the socket is open on this side. The server may have closed its end."""
        return self._socket is not None

    @property
    def unanswered(self) -> int:
        """Number of calls that were sent and await a response."""
        return len(self._lengths)

    @property
    def unanswered_bytes(self) -> int:
        """Total size of the calls that await a response, which may still occupy the socket buffers."""
        return self._sent_bytes - self._answered_bytes

    def connect(self, timeout_s: float | None = None) -> None:
        """Open the connection unless it is open already, or raise `ConnectionFailed` with `sent=False`.

        `timeout_s` can shorten the connection's own connect timeout.
        """
        if self._socket is not None:
            return
        patience_s = self._connect_timeout_s if timeout_s is None else min(timeout_s, self._connect_timeout_s)
        try:
            opened = self._access.connect(self.host, self.port, max(patience_s, 0.001))
        except OSError as error:
            raise self._failed("cannot connect", error, sent=False) from error
        self._lengths.clear()
        self._sent_bytes = self._answered_bytes = 0
        self._incoming = _Incoming(_Received(opened, self._set_patience, self._waits_on, self._goes_on))
        self._socket, self._process = opened, os.getpid()

    def call(
        self,
        method: str,
        *params: Any,
        timeout_s: float | None = None,
        longest_s: float = 0.0,
        silence: Silence | None = None,
    ) -> Any:
        """Call a method on the server and return its result.

        The call times out after `timeout_s` seconds (never, if None), or earlier if `silence` gives up. To allow
        for slow links, progress in either direction extends the timeout, up to `max_duration_s` in total.

        Raises the server's `Fault`, `BadArgument` if a parameter cannot be encoded, or `ConnectionFailed`, after
        which the next call reconnects.
        """
        self._silence = silence
        body = encode_call(method, params)
        try:
            while True:
                with contextlib.suppress(SecretRefused):
                    return self._call(self._request(body), timeout_s, longest_s)
        finally:
            self._silence = self._going_on = None

    def request(self, host: Any, handler: str, request_body: Any, verbose: bool = False) -> tuple[Any]:
        """Send an encoded call and return its result in a tuple, as `xmlrpc.client.ServerProxy` expects."""
        return (self._call(self._request(request_body, handler), None),)

    def _request(self, body: bytes, path: str = "/RPC2") -> bytes:
        return request_bytes(self.address, body, path, self._access.header(self._secret))

    def _call(self, message: bytes, timeout_s: float | None, longest_s: float = 0.0) -> Any:
        now = time.monotonic()
        if self._socket is not None and self._is_spent(self._socket, now):
            self.close()
        self.connect(timeout_s)
        self._deadline = None if timeout_s is None else now + timeout_s
        self._going_on = None if timeout_s is None else (timeout_s, now + max(timeout_s, longest_s))
        self._write(message, self._pieces(message))
        return self._receive()

    def send(self, method: str, params: Sequence[Any]) -> int:
        """Send a pipelined call and return the number of bytes written. `receive` returns the results in order.

        The connection must be open already. This blocks only if the socket buffers are full, which cannot happen
        while `pending_bytes` stays well below `sockets.SEND_BUFFER_BYTES`.
        """
        return self._write(self._request(encode_call(method, params)))

    def receive(self, timeout_s: float | None = None) -> Any:
        """Return the result of the oldest pending call. Raises the same exceptions as `call`.

        Even without a timeout, another thread can end the wait by calling `close`.
        """
        self._deadline = None if timeout_s is None else time.monotonic() + timeout_s
        return self._receive()

    def close(self) -> None:
        """Close the connection from any thread. A thread blocked in `receive` gets `ConnectionFailed`."""
        opened, self._socket = self._socket, None
        if opened is None:
            return
        if self._process != os.getpid():  # the parent process still uses the socket
            return opened.close()
        sockets.shut(opened)
        if not self._receiving:
            opened.close()

    def ends_within(self, seconds: float) -> bool:
        """Wait up to `seconds` for the connection to close and return True if it has. No call may be pending."""
        return self._socket is None or sockets.is_readable(self._socket, seconds)

    def _is_spent(self, opened: socket.socket, now: float) -> bool:
        """Return True if the socket cannot be reused for another call.

        That is the case if another process opened it, if an interrupted call left its response unread, or if it
        is readable with no call pending, which means that the server closed it.
        """
        if self._process != os.getpid() or self._lengths:
            return True
        return now - self._used_at > _FRESH_S and sockets.is_readable(opened)

    def _pieces(self, message: bytes) -> Iterator[bytes | memoryview]:
        """Yield a request in chunks, and apply the timeout to each chunk separately."""
        self._on_its_way = 0
        if len(message) <= _NEVER_BLOCKS_BYTES:
            yield message
            return
        for start in range(0, len(message), _PIECE_BYTES):
            self._set_timeout()
            yield memoryview(message)[start : start + _PIECE_BYTES]
            self._goes_on()
        if self._socket is not None:
            self._on_its_way = sockets.on_its_way(self._socket)

    def _goes_on(self) -> None:
        """Extend the current call's deadline because bytes were sent or received."""
        if self._going_on is not None:
            patience_s, latest = self._going_on
            self._deadline = min(time.monotonic() + patience_s, latest)

    def _write(self, message: bytes, pieces: Iterable[bytes | memoryview] = ()) -> int:
        opened = self._socket
        if opened is None:
            raise self._failed("connection broke", _closed_here(), sent=False)
        self._lengths.append(len(message))
        self._sent_bytes += len(message)
        try:
            for piece in pieces or (message,):
                opened.sendall(piece)
        except OSError as error:
            self.close()
            raise self._failed("connection broke", error, sent=True) from error
        return len(message)

    def _receive(self) -> Any:
        self._receiving = True
        opened, incoming = self._socket, self._incoming
        try:
            if opened is None or incoming is None:
                raise self._failed("connection broke", _closed_here(), sent=True)
            try:
                body = self._read_answer(incoming)
            except (OSError, http.client.HTTPException) as error:
                self.close()
                raise self._failed("connection broke", error, sent=True) from error
        finally:
            self._receiving = False
            if opened is not None and self._socket is not opened:  # `close` left the socket to this thread
                opened.close()
        self._used_at = time.monotonic()
        try:
            value = decode_reply(body)
            self._refused_in_a_row = 0
            return value
        except Fault as fault:
            if fault.name == "unauthorised" and fault.message == NOT_KNOWN:
                self._try_another_secret(fault)
            raise
        except Malformed as error:
            self.close()
            raise ConnectionFailed(f"{self.address}: what came is no answer: {error}", sent=True) from error

    def _try_another_secret(self, fault: Fault) -> None:
        """Switch to the next secret and raise `SecretRejected`, unless every secret has been rejected.

        The connection is closed because all pipelined calls carry the rejected secret.
        """
        self._refused_in_a_row += 1
        if self._refused_in_a_row < self._access.secrets:
            self._secret += 1
            self.close()
            raise SecretRefused(f"{self.address}: {fault.message}", sent=False) from fault
        self._refused_in_a_row = 0

    def _read_answer(self, incoming: io.BufferedReader) -> bytes:
        """Return the body of the next response. Raises `Fault` if the HTTP status is not 200."""
        ours = OUR_ANSWER.match(incoming.peek())
        if ours is not None and int(ours[1]) <= MAX_REPLY_BYTES:
            incoming.read(ours.end())
            body = _whole(incoming.read(int(ours[1])), int(ours[1]))
            self._is_answered()
            return body
        answer = http.client.HTTPResponse(SimpleNamespace(makefile=lambda mode: incoming))  # type: ignore[arg-type]
        # Close the response explicitly: its finaliser would report an error if the stream were closed first.
        with contextlib.closing(answer):
            answer.begin()
            body = answer.read(MAX_REPLY_BYTES)
        if answer.will_close or answer.length:
            self.close()
        self._is_answered()
        if answer.status != 200:
            name = _STATUS_FAULTS.get(answer.status, "malformed")
            text = body.decode("utf-8", "replace").strip()
            raise Fault.named(name, f"{self.address} refused the call: {text} (HTTP {answer.status})")
        return _whole(body, len(body) + (answer.length or 0))

    def _is_answered(self) -> None:
        if self._lengths:
            self._answered_bytes += self._lengths.popleft()

    def _failed(self, what: str, error: Exception, *, sent: bool) -> ConnectionFailed:
        if isinstance(error, TimeoutError):
            return ConnectionFailed(f"{self.address}: no answer in time", sent=sent, timed_out=True)
        return ConnectionFailed(f"{self.address}: {what}: {_reason(error)}", sent=sent)

    def _set_patience(self) -> None:
        """Set the socket timeout for the next read to the deadline or the next silence check, if that is sooner."""
        self._set_timeout(self._silence.seconds if self._silence is not None else None)

    def _set_timeout(self, at_most_s: float | None = None) -> None:
        """Set the socket timeout to the time left until the deadline, but to no more than `at_most_s`."""
        opened = self._socket
        if opened is None:
            raise _closed_here()
        remaining = None if self._deadline is None else self._deadline - time.monotonic()
        if remaining is not None and remaining <= 0:
            raise TimeoutError
        if at_most_s is not None:
            remaining = at_most_s if remaining is None else min(at_most_s, remaining)
        if remaining is not None or opened.gettimeout() is not None:
            opened.settimeout(remaining)

    def _waits_on(self) -> bool:
        """Return True if the client should continue to wait after a read has timed out."""
        if self._on_its_way and self._socket is not None:
            before, self._on_its_way = self._on_its_way, sockets.on_its_way(self._socket)
            if self._on_its_way < before:  # the request is still being delivered
                self._goes_on()
                return True
        if self._silence is None or (self._deadline is not None and time.monotonic() >= self._deadline):
            return False
        self._silence = self._silence._replace(seconds=self._silence.again_s)
        return self._silence.waits_on()


def call_once(
    address: tuple[str, int], method: str, *params: Any, timeout_s: float, access: Access = OPEN
) -> Any:
    """Make one call on a new connection. `timeout_s` limits both the connection attempt and the call."""
    with contextlib.closing(Connection(*address, connect_timeout_s=timeout_s, access=access)) as connection:
        return connection.call(method, *params, timeout_s=timeout_s)


class _Received(io.RawIOBase):
    """A raw input stream over a socket, with callbacks that manage timeouts.

    `before_receive` sets the timeout of each read, `keep_waiting` decides whether to retry after a timeout, and
    `on_received` is called after each successful read.
    """

    def __init__(
        self,
        opened: socket.socket,
        before_receive: Callable[[], None],
        waits_on: Callable[[], bool],
        received: Callable[[], None],
    ) -> None:
        self._socket = opened
        self._before_receive, self._waits_on, self._received = before_receive, waits_on, received

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while True:
            self._before_receive()
            try:
                length = self._socket.recv_into(buffer)
                self._received()
                return length
            except TimeoutError:
                if not self._waits_on():
                    raise


class _Incoming(io.BufferedReader):
    """A buffered reader that ignores `close`, so that `HTTPResponse` leaves it open for the next response."""

    def close(self) -> None:
        pass


def _whole(body: bytes, length: int) -> bytes:
    if len(body) < length:
        raise http.client.IncompleteRead(body, length - len(body))
    return body


def _closed_here() -> OSError:
    return ConnectionAbortedError("closed on this side")


def _reason(error: Exception) -> str:
    """Return an exception's message without the error number."""
    if isinstance(error, ConnectionRefusedError):
        return "connection refused"
    return (error.strerror if isinstance(error, OSError) else None) or str(error) or type(error).__name__
