"""One kept-alive connection to a server, as a transport of the standard library's `xmlrpc.client`.

For calls one after another, or for a pipeline of them; `ServerProxy(url, transport=Connection(...))` works too.

A connection is used by one thread; in the pipelined use one thread sends and another receives. A
process that was forked off opens its own. Finding the leader and retries are not here.
Next: http.py and codec.py, the bytes; leader.py, which tries one node after another.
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
"""A connection used so recently is taken to be open still; after that it is looked at before a call."""

_NEVER_BLOCKS_BYTES = 64 * 1024
"""What an empty send buffer takes at once, even where the server does not read."""

_PIECE_BYTES = 32 * 1024
"""So much of a long call a slow line takes while its server counts as there."""

_STATUS_FAULTS = {413: "too_large", 503: "busy"}


class Silence(NamedTuple):
    """After so many seconds without an answer, and then again and again, somebody says whether to wait on."""

    seconds: float
    again_s: float
    waits_on: Callable[[], bool]


class ConnectionFailed(GlassraftError):
    """A server did not answer.

    `sent`: whether the call may have reached it; False means surely not. `timed_out`: whether it
    stayed silent until the time was over, as a paused or vanished one does.
    """

    def __init__(self, message: str, *, sent: bool, timed_out: bool = False) -> None:
        super().__init__(message)
        self.sent = sent
        self.timed_out = timed_out

    @property
    def is_refused(self) -> bool:
        """Whether nobody listens there."""
        return isinstance(self.__cause__, ConnectionRefusedError)

    @property
    def is_of_tls(self) -> bool:
        """Whether the server runs, and no TLS was agreed upon with it."""
        return isinstance(self.__cause__, TlsFailed)


class SecretRefused(ConnectionFailed):
    """The server was called with one of several secrets, and does not know it; the next call has another."""


class Connection(xmlrpc.client.Transport):
    """A connection to one server, opened by the first call, and again by the next one after a failure.

    The library's transport sends a call again where its connection broke, though it may have been run; this one
    says so instead. And its calls take a third of the time.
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
        """For how long nothing may go either way in the call under way, and until when it may last."""
        self._on_its_way = 0
        """How much of a long call had not arrived when that was last looked at."""
        self._silence: Silence | None = None
        self._receiving = False
        self._used_at = 0.0
        self._lengths: deque[int] = deque()
        self._sent_bytes = 0
        self._answered_bytes = 0

    @property
    def is_open(self) -> bool:
        """Whether there is a connection, as far as is known here."""
        return self._socket is not None

    @property
    def unanswered(self) -> int:
        """How many calls were sent and not answered yet."""
        return len(self._lengths)

    @property
    def unanswered_bytes(self) -> int:
        """How many bytes of calls are not answered yet: what may still fill the socket's buffers."""
        return self._sent_bytes - self._answered_bytes

    def connect(self, timeout_s: float | None = None) -> None:
        """Open the connection if there is none. ConnectionFailed (not sent) within the connect timeout.

        `timeout_s`: seconds, where less than the connection's own connect timeout is left.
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
        """Call and wait for the answer, for `timeout_s` seconds in all or for ever, or until `silence` ends it.

        It may take `longest_s`, where that is more, as long as bytes go one way or the other: lines may be slow.
        Raises the server's Fault; ConnectionFailed, after which the next call opens a new
        connection; BadArgument where a parameter cannot travel.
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
        """What `xmlrpc.client.ServerProxy` asks of its transport: as `call`, of a call that is encoded already."""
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
        """Write a call without waiting for its answer; the answers come in order from `receive`.

        The connection must be open: this never waits for a connect. Returns the bytes written.
        Blocks only where the socket's buffers are full: never while the caller keeps
        `unanswered_bytes` well below sockets.SEND_BUFFER_BYTES.
        """
        return self._write(self._request(encode_call(method, params)))

    def receive(self, timeout_s: float | None = None) -> Any:
        """The answer to the oldest call that has none yet; raises as `call` does.

        Without a timeout the wait ends at the latest when `close` is called, from any thread.
        """
        self._deadline = None if timeout_s is None else time.monotonic() + timeout_s
        return self._receive()

    def close(self) -> None:
        """End the connection, from any thread. A thread that waits in `receive` gets ConnectionFailed."""
        opened, self._socket = self._socket, None
        if opened is None:
            return
        if self._process != os.getpid():  # the process that opened it still uses it
            return opened.close()
        sockets.shut(opened)
        if not self._receiving:
            opened.close()

    def ends_within(self, seconds: float) -> bool:
        """Whether the server ends the connection meanwhile, or has; for whoever awaits no answer."""
        return self._socket is None or sockets.is_readable(self._socket, seconds)

    def _is_spent(self, opened: socket.socket, now: float) -> bool:
        """Whether it can serve no other call.

        Another process opened it; or whoever called last was interrupted, and would leave his answer to the next; or
        nothing is due and yet something is here: the server has ended it.
        """
        if self._process != os.getpid() or self._lengths:
            return True
        return now - self._used_at > _FRESH_S and sockets.is_readable(opened)

    def _pieces(self, message: bytes) -> Iterator[bytes | memoryview]:
        """Of a call, each of which is sent in time."""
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
        """Bytes went one way or the other."""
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
            if opened is not None and self._socket is not opened:  # closed meanwhile, and left to this thread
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
        """Raises SecretRefused where there is one that was not refused yet: all that is under way has this one."""
        self._refused_in_a_row += 1
        if self._refused_in_a_row < self._access.secrets:
            self._secret += 1
            self.close()
            raise SecretRefused(f"{self.address}: {fault.message}", sent=False) from fault
        self._refused_in_a_row = 0

    def _read_answer(self, incoming: io.BufferedReader) -> bytes:
        """The next answer's body. Raises a Fault for an HTTP status that refuses the call."""
        ours = OUR_ANSWER.match(incoming.peek())
        if ours is not None and int(ours[1]) <= MAX_REPLY_BYTES:
            incoming.read(ours.end())
            body = _whole(incoming.read(int(ours[1])), int(ours[1]))
            self._is_answered()
            return body
        answer = http.client.HTTPResponse(SimpleNamespace(makefile=lambda mode: incoming))  # type: ignore[arg-type]
        # Left to the collector, it may find what it reads from closed, and complain.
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
        """The oldest call has all of its answer."""
        if self._lengths:
            self._answered_bytes += self._lengths.popleft()

    def _failed(self, what: str, error: Exception, *, sent: bool) -> ConnectionFailed:
        if isinstance(error, TimeoutError):
            return ConnectionFailed(f"{self.address}: no answer in time", sent=sent, timed_out=True)
        return ConnectionFailed(f"{self.address}: {what}: {_reason(error)}", sent=sent)

    def _set_patience(self) -> None:
        """Before each wait for an answer: silence ends it sooner than the deadline."""
        self._set_timeout(self._silence.seconds if self._silence is not None else None)

    def _set_timeout(self, at_most_s: float | None = None) -> None:
        """Before each wait: let it end at the deadline, where there is one, or after so long."""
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
        """Nothing has come for so long: whether to wait on, where there is time left."""
        if self._on_its_way and self._socket is not None:
            before, self._on_its_way = self._on_its_way, sockets.on_its_way(self._socket)
            if self._on_its_way < before:  # the server cannot answer yet
                self._goes_on()
                return True
        if self._silence is None or (self._deadline is not None and time.monotonic() >= self._deadline):
            return False
        self._silence = self._silence._replace(seconds=self._silence.again_s)
        return self._silence.waits_on()


def call_once(
    address: tuple[str, int], method: str, *params: Any, timeout_s: float, access: Access = OPEN
) -> Any:
    """One call over a connection of its own: `timeout_s` to connect, and as much to be answered. Raises as `call`."""
    with contextlib.closing(Connection(*address, connect_timeout_s=timeout_s, access=access)) as connection:
        return connection.call(method, *params, timeout_s=timeout_s)


class _Received(io.RawIOBase):
    """What comes in on a socket.

    `before_receive` sets how long a wait may take, and `waits_on` says whether there is another after it. `received` is
    told that something came.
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
    """The same, buffered. `HTTPResponse` closes what it has read from; here the next answer comes from it."""

    def close(self) -> None:
        pass


def _whole(body: bytes, length: int) -> bytes:
    if len(body) < length:
        raise http.client.IncompleteRead(body, length - len(body))
    return body


def _closed_here() -> OSError:
    return ConnectionAbortedError("closed on this side")


def _reason(error: Exception) -> str:
    """An error's words without its number."""
    if isinstance(error, ConnectionRefusedError):
        return "connection refused"
    return (error.strerror if isinstance(error, OSError) else None) or str(error) or type(error).__name__
