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
from glassraft.rpc import windows_connect
from glassraft.util import host_port

if sys.platform == "linux":
    import fcntl
    import termios

SEND_BUFFER_BYTES = 256 * 1024
"""Size in bytes requested for each socket's send buffer. A sender with less data outstanding never blocks."""

_KEEPALIVE_OPTIONS = {
    "TCP_KEEPIDLE": 30,
    "TCP_KEEPALIVE": 30,
    "TCP_KEEPINTVL": 5,
    "TCP_KEEPCNT": 3,
    "TCP_USER_TIMEOUT": 10_000,
}
"""TCP keepalive options, set if available: times in seconds, a number of packets, and a timeout in milliseconds.

`TCP_KEEPALIVE` is the macOS name for `TCP_KEEPIDLE`.
"""

IS_WINDOWS = os.name == "nt"

_MSG_DONTWAIT_FLAG = 0 if sys.platform == "darwin" else getattr(socket, "MSG_DONTWAIT", 0)
"""The flag that keeps one send from blocking, or 0. Windows lacks it, and macOS ignores it if the buffer is full."""

_NONBLOCKING_CHUNK_BYTES = 4 * 1024 if IS_WINDOWS else 2_000
"""Bytes that a writable socket accepts without blocking. macOS guarantees 2,048, of which TLS needs a few."""

_MIN_SEND_BUFFER_BYTES = 16 * 1024
"""Bytes that fit into the send buffer of any new connection."""


INVALID_PORT_MESSAGE = f"is not a valid port; choose one from 1 to {host_port.MAX_PORT}"


class AddressInUse(ConfigError):
    """Another process is listening at the address."""


class AddressNotAvailable(ConfigError):
    """The address does not belong to this host. This can be temporary while the network or DNS is starting."""


def resolve_bind_addresses(host: str, port: int) -> list[tuple[socket.AddressFamily, tuple[Any, ...]]]:
    """Return the family and socket address of each address of `host`, IPv4 first since clients try it first.

    A link-local address includes its interface.
    """
    if not host:
        return [(socket.AF_INET, (host, port))]
    found = [(each[0], each[4]) for each in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)]
    unique = dict.fromkeys((family, (address[0], port, *address[2:])) for family, address in found)
    return sorted(unique, key=lambda each: each[0] != socket.AF_INET)


def strip_ipv6_zone(host: str) -> str:
    """Remove the interface from a link-local address (`fe80::1%eth0` becomes `fe80::1`), as certificates do."""
    return host.partition("%")[0]


def is_loopback(host: str, port: int) -> bool:
    """Return True if `host` resolves only to loopback addresses. Raises `OSError` if it cannot be resolved."""
    addresses = [found[4][0] for found in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)]
    return all(ipaddress.ip_address(address).is_loopback for address in addresses)


@contextlib.contextmanager
def translate_bind_errors(host: str, port: int) -> Iterator[None]:
    """Convert an error from binding `host` and `port` to a `ConfigError` that suggests a remedy."""
    try:
        yield
    except (OSError, OverflowError) as error:
        raise _make_bind_error(host, port, error) from error


def _make_bind_error(host: str, port: int, error: OSError | OverflowError) -> ConfigError:
    if isinstance(error, OverflowError):
        return ConfigError(f"{port} {INVALID_PORT_MESSAGE}")
    if error.errno == errno.EADDRINUSE:
        return AddressInUse(
            f"port {port} on {host} is in use: stop the process that is using it, or choose another port"
        )
    if error.errno == errno.EACCES:
        return ConfigError(f"this user is not permitted to use port {port} on {host}: choose a port above 1023")
    if isinstance(error, socket.gaierror) or error.errno == errno.EADDRNOTAVAIL:
        return AddressNotAvailable(
            f"{host} is not an address of this host ({error.strerror}): correct the configuration. If a member's "
            "address has changed, write it into config.json on every host, and start every node once with "
            "--new-addresses"
        )
    return ConfigError(f"cannot listen on {host_port.format_address(host, port)}: {error.strerror or error}")


def connect(host: str, port: int, timeout_s: float) -> socket.socket:
    """Return a connected, blocking socket with Nagle's algorithm off, or raise `OSError` within about `timeout_s`."""
    if port > host_port.MAX_PORT:  # the OS would truncate the number and connect to another port
        raise OSError(errno.EADDRNOTAVAIL, f"{port} {INVALID_PORT_MESSAGE}")
    try:
        sock = _create_connection(host, port, timeout_s)
    except UnicodeError as error:  # raised for invalid host names, such as "a..b" or overlong ones
        raise OSError(errno.EADDRNOTAVAIL, "invalid host name") from error
    try:
        if sock.getsockname() == sock.getpeername():  # connecting to a free local port can self-connect
            raise ConnectionRefusedError(errno.ECONNREFUSED, "connection refused")
        disable_nagle(sock)
        _enable_keepalive(sock)
        _set_optional(sock, socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)
        sock.settimeout(None)
    except OSError:
        sock.close()
        raise
    return sock


def _create_connection(host: str, port: int, timeout_s: float) -> socket.socket:
    if IS_WINDOWS:
        return windows_connect.create_connection((host, port), timeout=timeout_s)
    return socket.create_connection((host, port), timeout=timeout_s)


def _set_optional(sock: socket.socket, level: int, option: int, value: int) -> None:
    """Set an option that a connection can do without. Wine and WSL 1 refuse some for which Python has a constant."""
    with contextlib.suppress(OSError):
        sock.setsockopt(level, option, value)


def _enable_keepalive(sock: socket.socket) -> None:
    """Enable TCP keepalive, so that firewalls remember an idle connection and a dropped one is detected.

    Otherwise the next message would be lost, and its sender would wait for the full response timeout.
    """
    _set_optional(sock, socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in _KEEPALIVE_OPTIONS.items():
        if hasattr(socket, option):
            _set_optional(sock, socket.IPPROTO_TCP, getattr(socket, option), value)


def disable_nagle(sock: socket.socket) -> None:
    """Disable Nagle's algorithm, which can delay a call by 44 ms."""
    _set_optional(sock, socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)


def shut_down(sock: socket.socket) -> None:
    """Shut down a socket that another thread uses. That thread wakes from its read or write and closes it."""
    with contextlib.suppress(OSError):
        sock.shutdown(socket.SHUT_RDWR)
    # On Windows only closing interrupts that thread, and `sock.close` would wait for the files from `makefile`.
    if IS_WINDOWS and (handle := sock.detach()) >= 0:
        socket.close(handle)


def is_readable(sock: socket.socket, within_s: float = 0.0) -> bool:
    """Return True if data arrives or the other side closes the connection within `within_s` seconds."""
    if sys.platform != "win32" and hasattr(select, "poll"):  # `select` cannot handle descriptors above 1023
        poll = select.poll()
        poll.register(sock, select.POLLIN)
        return bool(poll.poll(1000 * within_s))
    return bool(select.select([sock], [], [], within_s)[0])


def is_writable(sock: socket.socket, within_s: float = 0.0) -> bool:
    """Return True if the send buffer has room, or the connection fails, within `within_s` seconds."""
    if sys.platform != "win32" and hasattr(select, "poll"):
        poll = select.poll()
        poll.register(sock, select.POLLOUT)
        return bool(poll.poll(1000 * within_s))
    return bool(select.select([], [sock], [], within_s)[1])


def is_closed_by_peer(sock: socket.socket) -> bool:
    """Return True if the other side has closed the connection. Only Linux detects this while data is unread."""
    try:
        if sys.platform == "linux" and hasattr(select, "POLLRDHUP"):
            poll = select.poll()
            poll.register(sock, select.POLLRDHUP)
            return bool(poll.poll(0))
        return is_readable(sock) and not sock.recv(1, socket.MSG_PEEK)
    except OSError, ValueError:
        return True


def count_undelivered_bytes(sock: socket.socket) -> int:
    """Return the number of bytes written to a socket but not yet delivered. Always 0 except on Linux."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, ValueError):
            return int.from_bytes(fcntl.ioctl(sock, termios.TIOCOUTQ, bytes(4)), sys.byteorder)
    return 0


def _grow_send_buffer(sock: socket.socket) -> None:
    """Grow the send buffer to `SEND_BUFFER_BYTES` unless it is larger. The OS grows it only gradually."""
    if sock.getsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF) < 2 * SEND_BUFFER_BYTES:  # Linux doubles it
        _set_optional(sock, socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)


def send_nonblocking(sock: socket.socket, message: bytes) -> int:
    """Send as much as a blocking socket accepts without waiting, and return the byte count (0 if it is closed).

    If the other side keeps reading, a message smaller than `SEND_BUFFER_BYTES` is sent completely.
    """
    sent = 0
    try:
        if len(message) > _MIN_SEND_BUFFER_BYTES:
            _grow_send_buffer(sock)
        if _MSG_DONTWAIT_FLAG:
            return sock.send(message, _MSG_DONTWAIT_FLAG)
        # Otherwise `send` blocks until the whole message is buffered, so send only chunks that are sure to fit.
        while sent < len(message) and is_writable(sock):
            sent += sock.send(message[sent : sent + _NONBLOCKING_CHUNK_BYTES])
    except OSError, ValueError:
        pass
    return sent
