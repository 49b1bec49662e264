"""A fast path through the pipe between a worker and the child process of a slot.

`multiprocessing.Connection` builds a selector for each poll and reads each message with two system calls, which takes
longer than a short job. The two ends of this pipe take turns, so a read can never return part of the next message, and
one system call usually suffices. Windows pipes are not file descriptors, so there the `Connection` does the work.
"""

import os
import pickle
import select
import sys
from typing import Any, Final

from glassraft.errors import GlassraftError
from glassraft.util.pipe_connection import Connection

_HEADER_BYTES: Final = 8
_FIRST_READ_BYTES: Final = 16 * 1024


class UndecodableMessage(GlassraftError):
    """A message from another process cannot be unpickled."""


def decode_message(data: bytes | bytearray) -> Any:
    """Unpickle a message, or raise `UndecodableMessage`."""
    try:
        return pickle.loads(data)
    except (Exception, SystemExit) as error:  # Unpickling can import modules and call the application's code.
        raise UndecodableMessage(f"a message cannot be decoded: {type(error).__name__}: {error}") from error


class RequestPipe:
    """One end of a pipe whose two ends take turns to send a message. The caller closes the `Connection`."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._poller: Any = None
        if sys.platform != "win32" and hasattr(select, "poll"):
            self._poller = select.poll()
            self._poller.register(connection, select.POLLIN)

    def send(self, message: Any) -> None:
        """Send a picklable message. Raise `OSError` if the other end is closed."""
        data = pickle.dumps(message, pickle.HIGHEST_PROTOCOL)
        if sys.platform == "win32":
            self._connection.send_bytes(data)
            return
        unsent = memoryview(len(data).to_bytes(_HEADER_BYTES) + data)
        while unsent:
            unsent = unsent[os.write(self._connection.fileno(), unsent) :]

    def wait(self, timeout_s: float) -> bool:
        """Return True as soon as a message is arriving or the other end is closed, or False after the timeout."""
        if self._poller is None:
            return self._connection.poll(timeout_s)
        return bool(self._poller.poll(timeout_s * 1_000))

    def receive(self) -> Any:
        """Wait for a message and return it.

        Raise `EOFError` or `OSError` if the other end is closed, or `UndecodableMessage`.
        """
        if sys.platform == "win32":
            return decode_message(self._connection.recv_bytes())
        data = bytearray()
        missing = _FIRST_READ_BYTES
        while missing:
            chunk = os.read(self._connection.fileno(), missing)
            if not chunk:
                raise EOFError
            data += chunk
            if len(data) >= _HEADER_BYTES:
                missing = _HEADER_BYTES + int.from_bytes(data[:_HEADER_BYTES]) - len(data)
        return decode_message(data[_HEADER_BYTES:])
