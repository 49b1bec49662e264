"""One thread that reads the short calls of many clients, while their own threads rest.

Sixteen busy clients are sixteen threads that wake for each call and contend for the interpreter, and the thread that
commits their commands waits for them: an eighth fewer get done. So where a call was answered that never waits, the
next one is awaited here, for all connections at once. Whatever else comes wakes the connection's own thread, and
without this file everything would work the same. Next: handler.py, whose connections these are.
"""

import contextlib
import selectors
import socket
import threading
from typing import TYPE_CHECKING

from glassraft.rpc import sockets

if TYPE_CHECKING:
    from glassraft.rpc.handler import Handler

MOST_ON_WINDOWS = 500
"""Its select() takes 512 sockets; other connections keep to their own threads."""


class SelectorLoop:
    """The thread, and the connections that rest."""

    def __init__(self, name: str) -> None:
        self._selector = selectors.DefaultSelector()
        self._lock = threading.Lock()
        self._stopping = False
        self._wake_reader, self._wake_writer = socket.socketpair()
        self._wake_reader.setblocking(False)
        self._selector.register(self._wake_reader, selectors.EVENT_READ, None)
        self._thread = threading.Thread(target=self._receive, name=f"{name}-reception", daemon=True)

    def start(self) -> None:
        """Begin to read."""
        self._thread.start()

    def stop(self) -> None:
        """Everybody reads for themselves again."""
        with self._lock:
            self._stopping = True
        self._wake()
        if self._thread.is_alive():
            self._thread.join()
        for key in list(self._selector.get_map().values()):
            if key.data is not None:
                self._send_back(key.data)
        self._selector.close()
        self._wake_reader.close()
        self._wake_writer.close()

    @property
    def guest_count(self) -> int:
        """How many connections rest here."""
        with self._lock:
            return len(self._selector.get_map()) - 1

    def rest(self, handler: "Handler") -> None:
        """For a connection's own thread: returns when something is there that only it can serve."""
        with self._lock:
            if self._stopping or (sockets.IS_WINDOWS and len(self._selector.get_map()) >= MOST_ON_WINDOWS):
                return
            try:
                self._selector.register(handler.connection, selectors.EVENT_READ, handler)
            except (OSError, ValueError, KeyError):  # the connection is gone
                return
        self._wake()  # a selector that is waiting need not see what was registered meanwhile
        handler.resting.acquire()

    def _wake(self) -> None:
        with contextlib.suppress(OSError):
            self._wake_writer.send(b"!")

    def _receive(self) -> None:
        while not self._stopping:
            try:
                ready = self._selector.select()
            except (OSError, ValueError):  # Windows: a connection was closed while it rested here
                self._send_back_the_closed()
                continue
            for key, _ in ready:
                if key.data is None:
                    with contextlib.suppress(OSError):
                        self._wake_reader.recv(4096)
                elif not key.data.serve_short_call():
                    self._send_back(key.data)

    def _send_back_the_closed(self) -> None:
        with self._lock:
            handlers = [key.data for key in self._selector.get_map().values() if key.data is not None]
        for handler in handlers:
            if handler.connection.fileno() < 0:
                self._send_back(handler)

    def _send_back(self, handler: "Handler") -> None:
        with self._lock, contextlib.suppress(OSError, KeyError, ValueError):
            self._selector.unregister(handler.connection)
        handler.resting.release()
