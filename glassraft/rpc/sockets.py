"""What operating systems do differently about TCP sockets, told apart here once.

Opening either side, and looking at a socket without waiting. No bytes of a protocol are known
here. Next: server.py and client.py, who own the sockets.
"""

import contextlib
import errno
import ipaddress
import os
import select
import socket
import sys
from collections.abc import Iterator
from typing import Any

from glassraft.errors import ConfigError
from glassraft.util import host_port

if sys.platform == "linux":
    import fcntl
    import termios

SEND_BUFFER_BYTES = 256 * 1024
"""What the system is asked to buffer, so that a sender with less than that unanswered never blocks."""

_SILENCE = {
    "TCP_KEEPIDLE": 30,
    "TCP_KEEPALIVE": 30,
    "TCP_KEEPINTVL": 5,
    "TCP_KEEPCNT": 3,
    "TCP_USER_TIMEOUT": 10_000,
}
"""Seconds, a number, and milliseconds without a sign of what was sent; where the system has the option.

The first is called TCP_KEEPALIVE on macOS.
"""

IS_WINDOWS = os.name == "nt"
_DONT_WAIT = getattr(socket, "MSG_DONTWAIT", 0)

_PIECE_BYTES = 4 * 1024
"""A socket that can be written to takes so much without waiting."""

_SHORT_BYTES = 16 * 1024
"""For so much the system has room on each new connection."""


NO_PORT = f"is not a port; choose one from 1 to {host_port.MAX_PORT}"


class AddressInUse(ConfigError):
    """Another program listens there."""


class AddressMissing(ConfigError):
    """This machine has no such address, or not yet: it may start before its network and its names are there."""


def places(host: str, port: int) -> list[tuple[socket.AddressFamily, tuple[Any, ...]]]:
    """Where to bind for a host: IPv4 first, since that is where others look first.

    All that a socket needs there: a link-local address has its interface, too.
    """
    if not host:
        return [(socket.AF_INET, (host, port))]
    found = [(each[0], each[4]) for each in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)]
    once = dict.fromkeys((family, (place[0], port, *place[2:])) for family, place in found)
    return sorted(once, key=lambda each: each[0] != socket.AF_INET)


def without_interface(host: str) -> str:
    """A host as certificates have it: `fe80::1%eth0` is fe80::1 there."""
    return host.partition("%")[0]


def is_loopback(host: str, port: int) -> bool:
    """Whether only this machine reaches it. OSError where nobody knows the host."""
    places = [found[4][0] for found in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)]
    return all(ipaddress.ip_address(place).is_loopback for place in places)


@contextlib.contextmanager
def explained(host: str, port: int) -> Iterator[None]:
    """Around listening there: ConfigError, which says what to do, where the address cannot be had."""
    try:
        yield
    except (OSError, OverflowError) as error:
        raise _why_not_bound(host, port, error) from error


def _why_not_bound(host: str, port: int, error: OSError | OverflowError) -> ConfigError:
    if isinstance(error, OverflowError):
        return ConfigError(f"{port} {NO_PORT}")
    if error.errno == errno.EADDRINUSE:
        return AddressInUse(
            f"port {port} on {host} is in use: stop the program that has it, or choose another port"
        )
    if error.errno == errno.EACCES:
        return ConfigError(
            f"port {port} on {host} may not be used by this user: choose another one, above 1023"
        )
    if isinstance(error, socket.gaierror) or error.errno == errno.EADDRNOTAVAIL:
        return AddressMissing(
            f"{host} is not an address of this machine ({error.strerror}): correct the host. A member whose machine "
            "has another address now joins again from there: python cluster.py remove, then node.py --join --host"
        )
    return ConfigError(f"cannot listen at {host_port.to_text(host, port)}: {error.strerror or error}")


def connect(host: str, port: int, timeout_s: float) -> socket.socket:
    """An open, blocking socket with Nagle's algorithm off. OSError within about `timeout_s` seconds."""
    if port > host_port.MAX_PORT:  # the system would leave out what is too much, and go elsewhere
        raise OSError(errno.EADDRNOTAVAIL, f"{port} {NO_PORT}")
    try:
        opened = socket.create_connection((host, port), timeout=timeout_s)
    except UnicodeError as error:  # Python's word for "a..b", and for what is too long
        raise OSError(errno.EADDRNOTAVAIL, "no host has such a name") from error
    try:
        if opened.getsockname() == opened.getpeername():  # a free local port can be connected to itself
            raise ConnectionRefusedError(errno.ECONNREFUSED, "connection refused")
        without_delay(opened)
        _notice_silence(opened)
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)
        opened.settimeout(None)
    except OSError:
        opened.close()
        raise
    return opened


def _notice_silence(opened: socket.socket) -> None:
    """Keep an idle connection known to the firewalls on its way, and end one that has been forgotten.

    Else the next message would disappear, and its sender wait for as long as an answer may take.
    """
    opened.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in _SILENCE.items():
        if hasattr(socket, option):
            opened.setsockopt(socket.IPPROTO_TCP, getattr(socket, option), value)


def without_delay(opened: socket.socket) -> None:
    """Turn Nagle's algorithm off: with it, a call can take 44 ms."""
    opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)


def shut(opened: socket.socket) -> None:
    """End a connection that another thread uses; that thread wakes from its read or write, and closes it."""
    with contextlib.suppress(OSError):
        opened.shutdown(socket.SHUT_RDWR)
    if IS_WINDOWS:  # shutdown alone does not wake a blocked read there
        opened.close()


def is_readable(opened: socket.socket, within_s: float = 0.0) -> bool:
    """Whether a read would return at once, now or soon: bytes are here, or the other side has closed."""
    if hasattr(select, "poll"):  # select itself takes no descriptor above 1023
        poll = select.poll()
        poll.register(opened, select.POLLIN)
        return bool(poll.poll(1000 * within_s))
    return bool(select.select([opened], [], [], within_s)[0])


def has_ended(opened: socket.socket) -> bool:
    """Whether the other side has closed, as far as is known. Where it left bytes unread, Linux alone can tell."""
    try:
        if hasattr(select, "POLLRDHUP"):
            poll = select.poll()
            poll.register(opened, select.POLLRDHUP)
            return bool(poll.poll(0))
        return is_readable(opened) and not opened.recv(1, socket.MSG_PEEK)
    except (OSError, ValueError):
        return True


def on_its_way(opened: socket.socket) -> int:
    """How many bytes were sent and have not arrived yet. Linux alone can tell; 0 elsewhere."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, ValueError):
            return int.from_bytes(fcntl.ioctl(opened, termios.TIOCOUTQ, bytes(4)), sys.byteorder)
    return 0


def _make_room(opened: socket.socket) -> None:
    """By itself the system makes more room only as a connection is used, and may have made more than this."""
    if opened.getsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF) < 2 * SEND_BUFFER_BYTES:  # Linux counts double
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)


def send_at_once(opened: socket.socket, message: bytes) -> int:
    """How many bytes a blocking socket's buffer took without waiting; none where the connection is gone.

    Of one that reads, it takes all where that is less than SEND_BUFFER_BYTES.
    """
    sent = 0
    try:
        if len(message) > _SHORT_BYTES:
            _make_room(opened)
        if _DONT_WAIT:
            return opened.send(message, _DONT_WAIT)
        # Windows waits in `send` until all of a message has found room, so it gets no more than surely has.
        while sent < len(message) and select.select([], [opened], [], 0)[1]:
            sent += opened.send(message[sent : sent + _PIECE_BYTES])
    except (OSError, ValueError):
        pass
    return sent
