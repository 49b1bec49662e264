"""The server's state for one client connection: its I/O deadline, and any response that another thread will send.

Sockets block without a timeout, because a timeout costs an extra system call and thread switch on every read.
Instead, handler.py sets a deadline and server.py aborts connections that miss it.
"""

import contextlib
import math
import socket
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from glassraft.rpc import sockets
from glassraft.rpc.call_context import CURRENT_CALLER, Caller
from glassraft.rpc.fast_http import MAX_BODY_BYTES, build_error_response, build_response
from glassraft.rpc.response_future import ResponseFuture
from glassraft.rpc.xmlrpc_faults import Fault

DEADLINE_CHECK_INTERVAL_S: Final = 0.1
"""Seconds between deadline checks, which bounds the delay in aborting a connection or stopping the server."""

MIN_IDLE_S: Final = 0.1
"""Seconds without a call before a connection may be closed to make room. By then, client.py checks it before reuse."""

CONNECTION_LIMIT_REMEDY: Final = "raise limits.max_connections in config.json, or use fewer client threads"


@dataclass(frozen=True, slots=True)
class ServerLimits:
    """The resource limits of an RPC server, in bytes and seconds.

    A request's headers must arrive within `header_timeout_s`. A whole message must be transferred within that
    time plus the time that it needs at `min_bytes_per_s`. Otherwise the connection counts as stalled.
    """

    max_body: int = MAX_BODY_BYTES
    max_connections: int = 256
    reserved_connections: int = 32
    """Connections beyond the limit for Raft peers, and as many again for workers. Clients cannot use them."""
    header_timeout_s: float = 10.0
    idle_timeout_s: float = 600.0
    min_bytes_per_s: int = 16 * 1024


def describe_connection_limit(limits: ServerLimits) -> str:
    """Return the error message for a caller that a full server has rejected or evicted."""
    limit = limits.max_connections
    return f"this node has reached its limit of {limit} connections; try again later, {CONNECTION_LIMIT_REMEDY}"


class ServerConnection(Caller):
    """An accepted socket, its I/O deadline (in monotonic seconds) and the thread that serves it."""

    def __init__(self, sock: socket.socket, limits: ServerLimits, *, is_reserved: bool) -> None:
        """Start the idle timeout. With `is_reserved`, the connection is over the limit and not for clients."""
        self.socket = sock
        self.is_reserved = is_reserved
        self.is_peer = False
        """True once the connection has carried a priority RPC."""
        self.is_worker = False
        """True once the connection has carried a worker's RPC."""
        self.is_evicted = False
        self._retry_after_s = 0.0
        self._end_long_poll: Callable[[], None] | None = None
        self.idle_since = time.monotonic()
        self._idle_lock = threading.Lock()
        self.host = ""
        self.uses_tls = False
        self.token: bytes | None = None
        """The encoded name and secret from the current request's HTTP Basic Authorization header."""
        self.thread: threading.Thread | None = None
        self._thread_started = threading.Event()
        self._limits = limits
        self.idle_timeout_s = limits.header_timeout_s if is_reserved else limits.idle_timeout_s
        self.deadline = self._idle_deadline = time.monotonic() + self.idle_timeout_s
        self.is_closing = False  # close after the current call
        self.is_aborted = False
        self._is_reading_request = False
        self._response_pending = threading.Lock()
        self._send_lock = threading.Lock()

    def attach_current_thread(self, name: str) -> None:
        """Make the calling thread the one that serves this connection, and name the thread."""
        self.thread = threading.current_thread()
        self.thread.name = name
        self._thread_started.set()
        CURRENT_CALLER.set(self)

    def set_idle_deadline(self) -> None:
        self.idle_since = time.monotonic()
        self.deadline = self._idle_deadline = self.idle_since + self.idle_timeout_s

    def begin_request(self) -> bool:
        """Protect the connection from `evict_unless_working`. Return False if it has already been closed."""
        with self._idle_lock:
            self.idle_since = math.inf
            return not self.is_aborted

    @property
    def is_in_long_poll(self) -> bool:
        return self._end_long_poll is not None

    def is_idle_client(self) -> bool:
        """Return True if this is a regular client's connection that has had no call in progress for `MIN_IDLE_S`."""
        if self.is_peer or self.is_reserved or self.is_aborted:
            return False
        return self._is_idle() and time.monotonic() - self.idle_since >= MIN_IDLE_S

    def evict_unless_working(self, schedule_return: Callable[[], float]) -> bool:
        """Close an idle connection now, or end its long poll and close it after the response. Return True if so.

        `schedule_return` returns the seconds after which a waiting client should poll again.
        """
        with self._idle_lock, contextlib.suppress(OSError, ValueError):  # its thread may have closed the socket
            if self._end_long_poll is not None:
                self._retry_after_s = 0.0 if self.is_worker else schedule_return()
                self.is_evicted = self.is_closing = True
                self._end_long_poll()
            elif self.is_idle_client() and not sockets.is_readable(self.socket):
                self.is_evicted = True
                self.abort()
        return self.is_evicted

    @contextlib.contextmanager
    def long_poll(self, end_early: Callable[[], None]) -> Iterator[None]:
        self._end_long_poll = end_early
        try:
            yield
        finally:
            with self._idle_lock:
                self._end_long_poll = None

    def raise_if_evicted(self) -> None:
        if self.is_evicted:
            detail = {"retry_after_ms": round(1000 * self._retry_after_s)}
            raise Fault.named("busy", describe_connection_limit(self._limits), detail)

    def set_request_deadline(self, length: int = 0) -> None:
        """Set the deadline for receiving a request whose body has `length` bytes."""
        self.set_data_transfer_deadline(length)
        self._is_reading_request = True

    def set_data_transfer_deadline(self, length: int = 0) -> None:
        """Set the deadline for sending or receiving `length` bytes."""
        self._is_reading_request = False
        limits = self._limits
        self.deadline = time.monotonic() + limits.header_timeout_s + length / limits.min_bytes_per_s

    def set_close_deadline(self, timeout_s: float) -> None:
        """Set the deadline by which the client must close the connection."""
        self.deadline = time.monotonic() + timeout_s

    def is_connected(self) -> bool:
        """Return False if the client has closed the connection or the server is stopping."""
        return not sockets.is_closed_by_peer(self.socket)

    def respond_when_future_done(
        self, future: ResponseFuture[Any], encode: Callable[[ResponseFuture[Any]], bytes]
    ) -> None:
        """Make the thread that completes `future` send `encode(future)` as the response to the current call."""
        self._response_pending.acquire()
        future.add_done_callback(partial(self._send_deferred_response, encode))

    def wait_for_deferred_response(self) -> None:
        """Block until another thread starts to send the pending response.

        This keeps the responses in the order of their requests.
        """
        while not self._response_pending.acquire(timeout=DEADLINE_CHECK_INTERVAL_S):
            if self.is_aborted:
                return
        self._response_pending.release()

    def flush_deferred_response(self) -> None:
        """Block until another thread has sent the whole pending response. The connection can then be closed."""
        self.wait_for_deferred_response()
        with self._send_lock:
            pass

    def has_no_pending_response(self) -> bool:
        return not self._response_pending.locked()

    def _send_deferred_response(
        self, encode: Callable[[ResponseFuture[Any]], bytes], future: ResponseFuture[Any]
    ) -> None:
        body = encode(future)
        self.idle_since = time.monotonic()
        with self._send_lock:
            self._response_pending.release()  # release first: the next request may arrive before the send returns
            self._send_now(body, may_block=False)

    def send(self, body: bytes) -> None:
        """Send the response to the current call. Only the connection's own thread blocks on a slow client."""
        with self._send_lock:
            self._send_now(body, may_block=threading.current_thread() is self.thread)

    def _send_now(self, body: bytes, may_block: bool) -> None:
        message = build_response(body, self.is_closing)
        if may_block:
            self.socket.sendall(message)
        elif sockets.send_nonblocking(self.socket, message) < len(message):
            self.abort()

    def join_thread(self, timeout_s: float) -> None:
        """Wait for the connection's thread to exit, even if it has not started yet."""
        if self._thread_started.wait(timeout_s) and self.thread is not None:
            self.thread.join(timeout_s)

    def close_after_response(self) -> None:
        """Stop reading requests, so that the connection's thread exits after the current call."""
        self.is_closing = True
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RD)
        if sockets.IS_WINDOWS and self._is_idle():  # `shutdown` does not wake a thread that is waiting for a request.
            self.abort()

    def _is_idle(self) -> bool:
        """Return True if no request is being received, served or answered."""
        return self.deadline == self._idle_deadline and self.has_no_pending_response() and not self._send_lock.locked()

    def abort_on_timeout(self) -> None:
        """Abort a connection that missed its deadline, with HTTP 408 if a request was being received."""
        if self._is_reading_request:
            sockets.send_nonblocking(
                self.socket, build_error_response(408, "timed out waiting for the rest of the request")
            )
        self.abort()

    def abort(self) -> None:
        """Shut the socket down from any thread, which interrupts a blocked read or write."""
        self.is_aborted = True
        sockets.shut_down(self.socket)
