"""Connecting on Windows without the delay before a closed loopback port is reported.

Windows answers a refusal by sending its SYN again for about two seconds. Glassraft waits at most one second for a
connection, so a node that has exited would look like one that does not respond: clients would search longer, and
followers would not start a quick election. Loopback loses no packets, so retransmission is turned off there.
"""

__lazy_modules__ = ["ctypes"]

import ctypes
import ipaddress
import socket
import struct
import sys
from typing import Final

# From mstcpip.h. `socket.ioctl` does not accept this control code.
_SIO_TCP_INITIAL_RTO: Final = 0x98000011
_UNSPECIFIED_RTT: Final = 0xFFFF
_NO_SYN_RETRANSMISSIONS: Final = 0xFE


def create_connection(address: tuple[str, int], timeout: float) -> socket.socket:
    """Connect like `socket.create_connection`, which cannot configure a socket before it connects."""
    error = OSError(f"{address[0]} has no address")
    for family, kind, protocol, _, resolved in socket.getaddrinfo(*address, type=socket.SOCK_STREAM):
        sock = None
        try:
            sock = socket.socket(family, kind, protocol)
            if ipaddress.ip_address(resolved[0]).is_loopback:
                _disable_syn_retransmission(sock)
            sock.settimeout(timeout)
            sock.connect(resolved)
        except OSError as failure:
            error = failure
            if sock is not None:
                sock.close()
        else:
            return sock
    raise error


def _disable_syn_retransmission(sock: socket.socket) -> None:
    """Ask Windows to send only one SYN. A failure is ignored, because it only makes a refusal slower."""
    if sys.platform == "win32":
        parameters = struct.pack("HBx", _UNSPECIFIED_RTT, _NO_SYN_RETRANSMISSIONS)
        handle, code, returned = ctypes.c_size_t(sock.fileno()), ctypes.c_ulong(_SIO_TCP_INITIAL_RTO), ctypes.c_ulong()
        ctypes.windll.ws2_32.WSAIoctl(
            handle, code, parameters, len(parameters), None, 0, ctypes.byref(returned), None, None
        )
