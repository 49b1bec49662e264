"""A server's further addresses: a host's name often has one of IPv4 and one of IPv6, and a socket listens at one.

Next: server.py, which serves whoever comes in.
"""

import contextlib
import errno
import socket
import threading
import time
from collections.abc import Iterable, Iterator
from socketserver import BaseRequestHandler, TCPServer
from typing import Any, Final

from glassraft.rpc import sockets
from glassraft.rpc.connection import LOOK_EVERY_S

OUT_OF_ROOM: Final = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)


@contextlib.contextmanager
def unhurried() -> Iterator[None]:
    """Around accepting: out of descriptors, let connections end instead of spinning."""
    try:
        yield
    except OSError as error:
        if error.errno in OUT_OF_ROOM:
            time.sleep(LOOK_EVERY_S)
        raise


class Door(TCPServer):
    """Takes connections at one more address, and hands them to its server."""

    allow_reuse_address = not sockets.IS_WINDOWS
    request_queue_size = 128

    def __init__(self, server: TCPServer, family: socket.AddressFamily, place: Any) -> None:
        """Bind and listen. OSError where this machine has no such address."""
        self._server = server
        self.address_family = family
        super().__init__(place, BaseRequestHandler)
        self._acceptor = threading.Thread(
            target=self.serve_forever, args=(LOOK_EVERY_S,), name=f"accept at {place[0]}", daemon=True
        )

    def open(self) -> None:
        """Begin to take connections."""
        self._acceptor.start()

    def close(self) -> None:
        """Take no more."""
        if self._acceptor.is_alive():
            self.shutdown()
        self.server_close()

    def get_request(self) -> tuple[socket.socket, Any]:
        """The library's."""
        with unhurried():
            return super().get_request()

    def process_request(self, request: Any, client_address: Any) -> None:
        """As if it had come to the server's own address."""
        self._server.process_request(request, client_address)

    def shutdown_request(self, request: Any) -> None:
        """The server knows it."""
        self._server.shutdown_request(request)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """The server says what it would say of its own."""
        self._server.handle_error(request, client_address)


def further_doors(
    server: TCPServer, places: Iterable[tuple[socket.AddressFamily, tuple[Any, ...]]]
) -> list[Door]:
    """At these addresses, with the server's own port; those of no use here are passed over."""
    doors: list[Door] = []
    for family, (host, _, *more) in places:
        with contextlib.suppress(OSError):
            doors.append(Door(server, family, (host, server.server_address[1], *more)))
    return doors
