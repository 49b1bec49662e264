"""An optional fast path for parsing HTTP headers, and the functions that write headers in its format.

The standard library parses headers with its email parser, which takes longer than the rest of a small call.
Headers written by this module are matched by one regular expression instead. All others are left to `http.server`
and `http.client`.
"""

import re
from http import HTTPStatus
from typing import Final

MAX_BODY_BYTES: Final = 24 * 1024 * 1024
"""Default size limit of a request body. A command has up to 4 MiB, and XML escaping can expand it fivefold."""

REQUEST_HEADER_PATTERN: Final = re.compile(
    rb"POST /RPC2 HTTP/1\.1\r\nHost: [!-~]{1,300}\r\nContent-Type: text/xml\r\n"
    rb"Content-Length: ([0-9]{1,18})\r\n(?:Authorization: Basic ([A-Za-z0-9+/=]{4,1400})\r\n)?\r\n"
)
RESPONSE_HEADER_PATTERN: Final = re.compile(
    rb"HTTP/1\.1 200 OK\r\nContent-Type: text/xml\r\nContent-Length: ([0-9]{1,18})\r\n\r\n"
)


def build_request(host: str, body: bytes, path: str = "/RPC2", extra_headers: bytes = b"") -> bytes:
    """Return a complete HTTP POST request. `extra_headers` must consist of whole header lines."""
    head = f"POST {path} HTTP/1.1\r\nHost: {host}\r\nContent-Type: text/xml\r\n"
    return b"%bContent-Length: %d\r\n%b\r\n%b" % (head.encode("latin-1", "replace"), len(body), extra_headers, body)


def build_response(body: bytes, close: bool = False) -> bytes:
    """Return a complete HTTP 200 response, with "Connection: close" if `close` is true."""
    close_header = b"Connection: close\r\n" if close else b""
    return b"HTTP/1.1 200 OK\r\nContent-Type: text/xml\r\nContent-Length: %d\r\n%b\r\n%b" % (
        len(body),
        close_header,
        body,
    )


def build_error_response(status: int, reason: str) -> bytes:
    """Return an HTTP error response that has a one-line plain-text body and closes the connection."""
    body = f"{reason}\n".encode()
    head = f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\nContent-Type: text/plain; charset=utf-8\r\n"
    return b"%bContent-Length: %d\r\nConnection: close\r\n\r\n%b" % (head.encode("latin-1"), len(body), body)
