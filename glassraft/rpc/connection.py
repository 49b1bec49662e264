"""One client's connection, as its server watches it: until when something must have come or gone.

The sockets block without a timeout, since each timeout costs a second system call and a second hand-over
between threads on every read; instead the server cuts what has passed its deadline.
Next: server.py, which looks; handler.py, which says what is awaited.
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
"""How often deadlines are looked at: so late at most is a stalled connection cut, and the server stopped."""


@dataclass(frozen=True, slots=True)
class ServerLimits:
    """What one server bears. Sizes in bytes, times in seconds.

    A message must have its headers within `header_timeout_s`, and be read or written whole within
    that and the time that it takes at `slowest_bytes_per_s`: what is slower is a stall.
    """

    max_body: int = MAX_BODY_BYTES
    max_connections: int = 256
    reserved_connections: int = 32
    """So many more are taken for vital calls alone: clients must not keep a node from its peers."""
    header_timeout_s: float = 10.0
    idle_timeout_s: float = 600.0
    slowest_bytes_per_s: int = 16 * 1024


class WatchedConnection(Caller):
    """A client's socket with a deadline (monotonic seconds), and the thread that serves it."""

    def __init__(self, opened: socket.socket, limits: ServerLimits, *, is_reserve: bool) -> None:
        """`is_reserve`: taken beyond what clients may have, for vital calls alone."""
        self.socket = opened
        self.is_reserve = is_reserve
        self.host = ""
        self.speaks_tls = False
        self.token: bytes | None = None
        """With which it says who it is, in the call under way."""
        self.thread: threading.Thread | None = None
        self._has_begun = threading.Event()
        self._limits = limits
        self.idle_timeout_s = limits.header_timeout_s if is_reserve else limits.idle_timeout_s
        self.deadline = time.monotonic() + self.idle_timeout_s
        self.is_last = False  # no call is read after the one under way
        self.is_cut = False
        self._reads_message = False
        self.encode: Callable[[Future[Any]], bytes] | None = None
        """How a future becomes an answer's body, while a call runs whose answer may be sent from any thread."""
        self._promised: Future[Any] | None = None
        self._unanswered = threading.Lock()
        self._sending = threading.Lock()

    def begin(self, name: str) -> None:
        """On its thread: from now on that runs this client's calls."""
        self.thread = threading.current_thread()
        self.thread.name = name
        self._has_begun.set()
        CALLER.set(self)

    def await_call(self) -> None:
        """The next call may be long in coming."""
        self.deadline = time.monotonic() + self.idle_timeout_s

    def await_message(self, length: int = 0) -> None:
        """A call is coming in, with so many bytes behind its head."""
        self.await_bytes(length)
        self._reads_message = True

    def await_bytes(self, length: int = 0) -> None:
        """So many bytes go one way or the other."""
        self._reads_message = False
        limits = self._limits
        self.deadline = time.monotonic() + limits.header_timeout_s + length / limits.slowest_bytes_per_s

    def await_end(self, patience_s: float) -> None:
        """Nothing more is wanted of this client."""
        self.deadline = time.monotonic() + patience_s

    def is_there(self) -> bool:
        """Whether the client still holds its end open; false as well once its server stops."""
        return not sockets.has_ended(self.socket)

    def send_when_done(self, answer: Future[Any]) -> None:
        """As a Caller."""
        if self.encode is not None:
            self._unanswered.acquire()
            self._promised = answer
            answer.add_done_callback(partial(self._send, self.encode))

    def has_promised(self, answer: Future[Any]) -> bool:
        """Whether it is sent, or going to be, by whoever completes it. Asked once."""
        promised, self._promised = self._promised, None  # an idle connection keeps no answer
        return promised is answer

    def await_answer(self) -> None:
        """Answers keep the order of their calls: wait until the one that was promised is sent."""
        while not self._unanswered.acquire(timeout=LOOK_EVERY_S):
            if self.is_cut:
                return
        self._unanswered.release()

    def await_last_answer(self) -> None:
        """The connection ends once the answer that was promised is out."""
        self.await_answer()
        with self._sending:
            pass

    def is_answered(self) -> bool:
        """Whether no answer is promised that was not sent."""
        return not self._unanswered.locked()

    def _send(self, encode: Callable[[Future[Any]], bytes], answer: Future[Any]) -> None:
        body = encode(answer)
        with self._sending:
            self._unanswered.release()  # the next call may come before this thread is told that all is sent
            self._send_now(body, may_wait=False)

    def send(self, body: bytes) -> None:
        """Answer the call under way. Only the connection's own thread waits for a client that does not read."""
        with self._sending:
            self._send_now(body, may_wait=threading.current_thread() is self.thread)

    def _send_now(self, body: bytes, may_wait: bool) -> None:
        message = answer_bytes(body, self.is_last)
        if may_wait:
            self.socket.sendall(message)
        elif sockets.send_at_once(self.socket, message) < len(message):
            self.cut()

    def join(self, timeout_s: float) -> None:
        """Wait until its thread has ended, which may not have begun yet."""
        if self._has_begun.wait(timeout_s) and self.thread is not None:
            self.thread.join(timeout_s)

    def end_after_answer(self) -> None:
        """Read no more: the thread ends as soon as it has nothing under way."""
        self.is_last = True
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RD)

    def give_up(self) -> None:
        """Its deadline has passed: say so where a call was coming in, and end it."""
        if self._reads_message:
            sockets.send_at_once(
                self.socket, refusal_bytes(408, "the rest of the request did not come in time")
            )
        self.cut()

    def cut(self) -> None:
        """End it now, from any thread: its own wakes from whatever read or write it is in."""
        self.is_cut = True
        sockets.shut(self.socket)
