"""TCP socket helpers that hide the differences between operating systems.

They bind, connect and inspect sockets without blocking, and know nothing about the protocol.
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
"""The requested send buffer size. A sender with fewer bytes outstanding never blocks."""

_SILENCE = {
    "TCP_KEEPIDLE": 30,
    "TCP_KEEPALIVE": 30,
    "TCP_KEEPINTVL": 5,
    "TCP_KEEPCNT": 3,
    "TCP_USER_TIMEOUT": 10_000,
}
"""TCP options that detect a dead peer, set if available: times in seconds, a probe count, and a timeout in ms.

`TCP_KEEPALIVE` is the macOS name for `TCP_KEEPIDLE`.
"""

IS_WINDOWS = os.name == "nt"
_DONT_WAIT = getattr(socket, "MSG_DONTWAIT", 0)

_PIECE_BYTES = 4 * 1024
"""Bytes that a writable socket accepts without blocking."""

_SHORT_BYTES = 16 * 1024
"""Bytes that fit into the send buffer of any new connection."""


NO_PORT = f"is not a port; choose one from 1 to {host_port.MAX_PORT}"


class AddressInUse(ConfigError):
    """Another process is listening at the address."""


class AddressMissing(ConfigError):
    """The address does not belong to this host. This can be temporary while the network or DNS is starting."""


def places(host: str, port: int) -> list[tuple[socket.AddressFamily, tuple[Any, ...]]]:
    """Return the family and socket address of each address of `host`, IPv4 first since clients try it first.

    A link-local address includes its interface.
    """
    if not host:
        return [(socket.AF_INET, (host, port))]
    found = [(each[0], each[4]) for each in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)]
    once = dict.fromkeys((family, (place[0], port, *place[2:])) for family, place in found)
    return sorted(once, key=lambda each: each[0] != socket.AF_INET)


def without_interface(host: str) -> str:
    """Remove the interface from a link-local address (`fe80::1%eth0` becomes `fe80::1`), as certificates do."""
    return host.partition("%")[0]


def is_loopback(host: str, port: int) -> bool:
    """Return True if `host` resolves only to loopback addresses. Raises `OSError` if it cannot be resolved."""
    places = [found[4][0] for found in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)]
    return all(ipaddress.ip_address(place).is_loopback for place in places)


@contextlib.contextmanager
def explained(host: str, port: int) -> Iterator[None]:
    """Convert an error from binding `host` and `port` to a `ConfigError` that suggests a remedy."""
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
    """Return a connected, blocking socket with Nagle's algorithm off, or raise `OSError` within about `timeout_s`."""
    if port > host_port.MAX_PORT:  # the OS would truncate the number and connect to another port
        raise OSError(errno.EADDRNOTAVAIL, f"{port} {NO_PORT}")
    try:
        opened = socket.create_connection((host, port), timeout=timeout_s)
    except UnicodeError as error:  # raised for invalid host names, such as "a..b" or overlong ones
        raise OSError(errno.EADDRNOTAVAIL, "no host has such a name") from error
    try:
        if opened.getsockname() == opened.getpeername():  # connecting to a free local port can self-connect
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
    """Enable TCP keepalive, so that firewalls remember an idle connection and a dropped one is detected.

    Otherwise the next message would be lost, and its sender would wait for the full response timeout.
    """
    opened.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in _SILENCE.items():
        if hasattr(socket, option):
            opened.setsockopt(socket.IPPROTO_TCP, getattr(socket, option), value)


def without_delay(opened: socket.socket) -> None:
    """Disable Nagle's algorithm, which can delay a call by 44 ms."""
    opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)


def shut(opened: socket.socket) -> None:
    """Shut down a socket that another thread uses. That thread wakes from its read or write and closes it."""
    with contextlib.suppress(OSError):
        opened.shutdown(socket.SHUT_RDWR)
    if IS_WINDOWS:  # `shutdown` alone does not interrupt a blocked read on Windows
        opened.close()


def is_readable(opened: socket.socket, within_s: float = 0.0) -> bool:
    """Return True if data arrives or the other side closes the connection within `within_s` seconds."""
    if hasattr(select, "poll"):  # `select` cannot handle descriptors above 1023
        poll = select.poll()
        poll.register(opened, select.POLLIN)
        return bool(poll.poll(1000 * within_s))
    return bool(select.select([opened], [], [], within_s)[0])


def has_ended(opened: socket.socket) -> bool:
    """Return True if the other side has closed the connection. Only Linux detects this while data is unread."""
    try:
        if hasattr(select, "POLLRDHUP"):
            poll = select.poll()
            poll.register(opened, select.POLLRDHUP)
            return bool(poll.poll(0))
        return is_readable(opened) and not opened.recv(1, socket.MSG_PEEK)
    except (OSError, ValueError):
        return True


def on_its_way(opened: socket.socket) -> int:
    """Return the number of bytes written to a socket but not yet delivered. Always 0 except on Linux."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, ValueError):
            return int.from_bytes(fcntl.ioctl(opened, termios.TIOCOUTQ, bytes(4)), sys.byteorder)
    return 0


def _make_room(opened: socket.socket) -> None:
    """Grow the send buffer to `SEND_BUFFER_BYTES` unless it is larger. The OS grows it only gradually."""
    if opened.getsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF) < 2 * SEND_BUFFER_BYTES:  # Linux doubles it
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)


def send_at_once(opened: socket.socket, message: bytes) -> int:
    """Send as much as a blocking socket accepts without waiting, and return the byte count (0 if it is closed).

    If the other side keeps reading, a message smaller than `SEND_BUFFER_BYTES` is sent completely.
    """
    sent = 0
    try:
        if len(message) > _SHORT_BYTES:
            _make_room(opened)
        if _DONT_WAIT:
            return opened.send(message, _DONT_WAIT)
        # On Windows, `send` blocks until the whole message is buffered, so send only chunks that are sure to fit.
        while sent < len(message) and select.select([], [opened], [], 0)[1]:
            sent += opened.send(message[sent : sent + _PIECE_BYTES])
    except (OSError, ValueError):
        pass
    return sent
