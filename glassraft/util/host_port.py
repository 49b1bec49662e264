"""Parsing and formatting of addresses: HOST:PORT, or [HOST]:PORT for IPv6."""

import ipaddress
from collections.abc import Collection

from glassraft.util.secret_hiding import may_contain_secret

MAX_PORT = 65_535


def format_address(host: str, port: int) -> str:
    """Format an address as HOST:PORT, with brackets around an IPv6 host."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def parse_address(text: str) -> tuple[str, int]:
    """Parse HOST:PORT into a host and a port, or raise `ValueError`."""
    host, _, port = text.rpartition(":")
    if not host or "/" in host or not port.isdecimal():
        raise ValueError(f"{text!r} is not HOST:PORT")
    return host.strip("[]"), int(port)


def parse_address_argument(text: str) -> tuple[str, int]:
    """Parse a HOST:PORT that a user typed, or raise `ValueError`. A secret must not become part of the host."""
    if may_contain_secret(text):
        raise ValueError("expected HOST:PORT, without a name or a secret")
    return parse_address(text)


def normalise_address(text: str) -> str:
    """Return an address in canonical form, so that "[FD77:0::1]" equals "[fd77::1]" and "Alpha." equals "alpha"."""
    host, port = parse_address(text)
    try:
        return format_address(str(ipaddress.ip_address(host)), port)
    except ValueError:
        return format_address(host.lower().removesuffix("."), port)


def is_loopback(host: str) -> bool:
    """Return True if `host` is "localhost" or a loopback address. Other names are not resolved."""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def may_follow(host: str, given_hosts: Collection[str]) -> bool:
    """Return True if a client that was given `given_hosts` may connect to a host that a node has named.

    A loopback address can be a forwarded port, as with Compose or an SSH tunnel. The nodes' names then belong to
    another network, and here they may resolve to other machines, which would receive the secret. Only a given name
    lifts this rule: a worker passes the IP addresses that it has learnt on to its processes as given ones.
    """
    is_given_loopback = any(is_loopback(each.lower()) for each in given_hosts)
    return not _is_remote_name(host) or not is_given_loopback or any(map(_is_remote_name, given_hosts))


def _is_remote_name(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return host.lower() != "localhost"
    return False
