"""Addresses as people write them: HOST:PORT, and [HOST]:PORT where the host is an IPv6 address."""

import ipaddress

MAX_PORT = 65_535


def to_text(host: str, port: int) -> str:
    """As `from_text` reads it."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def from_text(text: str) -> tuple[str, int]:
    """The host and its port. Raises ValueError where the text is no such address."""
    host, _, port = text.rpartition(":")
    if not host or "/" in host or not port.isdecimal():
        raise ValueError(f"{text!r} is not HOST:PORT")
    return host.strip("[]"), int(port)


def plain(text: str) -> str:
    """The same for all ways to write one address: [FD77:0::1]:7401 is [fd77::1]:7401, and Alpha. is alpha."""
    host, port = from_text(text)
    try:
        return to_text(str(ipaddress.ip_address(host)), port)
    except ValueError:
        return to_text(host.lower().removesuffix("."), port)
