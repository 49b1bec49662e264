"""The server's state for one client connection: its I/O deadline and its deferred response.

Sockets block without a timeout, because a timeout costs an extra system call and thread switch on every read.
Instead, handler.py sets a deadline and server.py aborts connections that miss it.
"""

import contextlib
import socket
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from glassraft.rpc import sockets
from glassraft.rpc.call_context import CALLER, Caller
from glassraft.rpc.fast_http import MAX_BODY_BYTES, answer_bytes, refusal_bytes

NEVER: Final = float("inf")

LOOK_EVERY_S: Final = 0.1
"""Seconds between deadline checks, which bounds the delay in aborting a connection or stopping the server."""


@dataclass(frozen=True, slots=True)
class ServerLimits:
    """The resource limits of an RPC server, in bytes and seconds.

    A request's headers must arrive within `header_timeout_s`. A whole message must be transferred within that
    time plus the time that it needs at `min_bytes_per_s`. Otherwise the connection counts as stalled.
    """

    max_body: int = MAX_BODY_BYTES
    max_connections: int = 256
    reserved_connections: int = 32
    """Extra connections for priority methods only, so that clients cannot lock out a node's peers."""
    header_timeout_s: float = 10.0
    idle_timeout_s: float = 600.0
    slowest_bytes_per_s: int = 16 * 1024


class WatchedConnection(Caller):
    """An accepted socket, its I/O deadline (in monotonic seconds) and the thread that serves it."""

    def __init__(self, opened: socket.socket, limits: ServerLimits, *, is_reserve: bool) -> None:
        """Start the idle deadline. A reserved connection exceeds the limit and may call only priority methods."""
        self.socket = opened
        self.is_reserve = is_reserve
        self.host = ""
        self.speaks_tls = False
        self.token: bytes | None = None
        """The HTTP Basic token of the current request."""
        self.thread: threading.Thread | None = None
        self._has_begun = threading.Event()
        self._limits = limits
        self.idle_timeout_s = limits.header_timeout_s if is_reserve else limits.idle_timeout_s
        self.deadline = time.monotonic() + self.idle_timeout_s
        self.is_last = False  # close after the current call
        self.is_cut = False
        self._reads_message = False
        self.encode: Callable[[Future[Any]], bytes] | None = None
        """Encodes a completed future as a response body. Set only during calls that any thread may respond to."""
        self._promised: Future[Any] | None = None
        self._unanswered = threading.Lock()
        self._sending = threading.Lock()

    def begin(self, name: str) -> None:
        """Make the calling thread the one that serves this connection, and name the thread."""
        self.thread = threading.current_thread()
        self.thread.name = name
        self._has_begun.set()
        CALLER.set(self)

    def await_call(self) -> None:
        """Set the deadline for an idle connection that waits for its next request."""
        self.deadline = time.monotonic() + self.idle_timeout_s

    def await_message(self, length: int = 0) -> None:
        """Set the deadline for receiving a request whose body has `length` bytes."""
        self.await_bytes(length)
        self._reads_message = True

    def await_bytes(self, length: int = 0) -> None:
        """Set the deadline for sending or receiving `length` bytes."""
        self._reads_message = False
        limits = self._limits
        self.deadline = time.monotonic() + limits.header_timeout_s + length / limits.slowest_bytes_per_s

    def await_end(self, patience_s: float) -> None:
        """Set the deadline by which the client must close the connection."""
        self.deadline = time.monotonic() + patience_s

    def is_there(self) -> bool:
        """Return False if the client has closed the connection or the server is stopping."""
        return not sockets.has_ended(self.socket)

    def send_when_done(self, answer: Future[Any]) -> None:
        if self.encode is not None:
            self._unanswered.acquire()
            self._promised = answer
            answer.add_done_callback(partial(self._send, self.encode))

    def has_promised(self, answer: Future[Any]) -> bool:
        """Return True if the thread that completes `future` sends the response. This clears the record of it."""
        promised, self._promised = self._promised, None  # do not retain the result while idle
        return promised is answer

    def await_answer(self) -> None:
        """Block until the deferred response is being sent, so that responses keep the order of their requests."""
        while not self._unanswered.acquire(timeout=LOOK_EVERY_S):
            if self.is_cut:
                return
        self._unanswered.release()

    def await_last_answer(self) -> None:
        """Block until the deferred response has been sent completely, so that the connection can be closed."""
        self.await_answer()
        with self._sending:
            pass

    def is_answered(self) -> bool:
        return not self._unanswered.locked()

    def _send(self, encode: Callable[[Future[Any]], bytes], answer: Future[Any]) -> None:
        body = encode(answer)
        with self._sending:
            self._unanswered.release()  # release first: the next request may arrive before the send returns
            self._send_now(body, may_wait=False)

    def send(self, body: bytes) -> None:
        """Send the response to the current call. Only the connection's own thread blocks on a slow client."""
        with self._sending:
            self._send_now(body, may_wait=threading.current_thread() is self.thread)

    def _send_now(self, body: bytes, may_wait: bool) -> None:
        message = answer_bytes(body, self.is_last)
        if may_wait:
            self.socket.sendall(message)
        elif sockets.send_at_once(self.socket, message) < len(message):
            self.cut()

    def join(self, timeout_s: float) -> None:
        """Wait for the connection's thread to exit, even if it has not started yet."""
        if self._has_begun.wait(timeout_s) and self.thread is not None:
            self.thread.join(timeout_s)

    def end_after_answer(self) -> None:
        """Stop reading requests, so that the connection's thread exits after the current call."""
        self.is_last = True
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RD)

    def give_up(self) -> None:
        """Abort a connection that missed its deadline, with HTTP 408 if a request was being received."""
        if self._reads_message:
            sockets.send_at_once(
                self.socket, refusal_bytes(408, "the rest of the request did not come in time")
            )
        self.cut()

    def cut(self) -> None:
        """Shut the socket down from any thread, which interrupts a blocked read or write."""
        self.is_cut = True
        sockets.shut(self.socket)
