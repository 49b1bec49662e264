"""Keeps a thread from closing a socket while another thread controls it. wine.py installs this in Wine's Python.

Wine 8's server frees a closed socket even if such a call still refers to it, and then crashes. With the lock, the tests
cannot show how Windows treats that race.

The server can still crash if a socket is closed during `select` while a third thread creates one, because a lock cannot
cover a call that waits. It then prints a failed assertion in `set_fd_events`, and wine.py hangs until you stop it.
"""

import socket
import sys
import threading
from collections.abc import Callable

SERIALIZED_METHODS = ("_real_close", "getpeername", "getsockname", "setblocking", "settimeout", "shutdown")
"""A connection's methods that release the GIL but never wait for the network."""

lock = threading.RLock()


def serialize(function: Callable[..., object]) -> Callable[..., object]:
    def call_with_lock(*args: object) -> object:
        if sys.is_finalizing():  # A daemon thread may have stopped while it held the lock.
            return function(*args)
        with lock:
            return function(*args)

    return call_with_lock


socket.close = serialize(socket.close)
for name in SERIALIZED_METHODS:
    setattr(socket.socket, name, serialize(getattr(socket.socket, name)))
