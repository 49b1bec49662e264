"""Recognition of a web page that reads a loopback server through DNS rebinding.

The page's owner points its name at 127.0.0.1. The browser then treats the server as part of that site, and sends a GET
without an Origin header. Only the Host header shows the foreign name.
"""

import ipaddress
from email.message import Message


def is_browser_with_foreign_host(headers: Message, own_host: str) -> bool:
    """Return True if a browser addresses the server by a name other than `own_host` or localhost.

    Other programs may use any name. For example, Prometheus in a container sends host.docker.internal.
    """
    if not headers.get("User-Agent", "").startswith("Mozilla/"):
        return False
    host = headers.get("Host", "").lower()
    name = host[1:].partition("]")[0] if host.startswith("[") else host.partition(":")[0]
    try:
        ipaddress.ip_address(name)
    except ValueError:
        return name not in ("localhost", own_host.lower())
    return False
