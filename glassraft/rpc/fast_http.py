"""The heads of our own messages, written and read whole: the short cut past the library's HTTP.

The standard library reads headers with its parser for e-mail, which takes longer than all the rest of a
small call. So a head that is just as our other side writes it is read by one expression; any other is left
to `http.server` and `http.client`. Next: server.py and client.py, the two sides.
"""

import re
from http import HTTPStatus
from typing import Final

MAX_BODY_BYTES: Final = 24 * 1024 * 1024
"""Default bound of a body. A command has at most 4 MiB, and each of its characters can take five in XML."""

OUR_REQUEST: Final = re.compile(
    rb"POST /RPC2 HTTP/1\.1\r\nHost: [!-~]{1,300}\r\nContent-Type: text/xml\r\n"
    rb"Content-Length: ([0-9]{1,18})\r\n(?:Authorization: Basic ([A-Za-z0-9+/=]{4,1400})\r\n)?\r\n"
)
OUR_ANSWER: Final = re.compile(
    rb"HTTP/1\.1 200 OK\r\nContent-Type: text/xml\r\nContent-Length: ([0-9]{1,18})\r\n\r\n"
)


def request_bytes(host: str, body: bytes, path: str = "/RPC2", more: bytes = b"") -> bytes:
    """A POST of `body`, to be sent in one piece. `host` goes into the Host header; `more` are whole lines."""
    head = f"POST {path} HTTP/1.1\r\nHost: {host}\r\nContent-Type: text/xml\r\n"
    return b"%bContent-Length: %d\r\n%b\r\n%b" % (head.encode("latin-1", "replace"), len(body), more, body)


def answer_bytes(body: bytes, closes: bool = False) -> bytes:
    """The answer to a call, to be sent in one piece; `closes`: the connection ends with it."""
    end = b"Connection: close\r\n" if closes else b""
    return b"HTTP/1.1 200 OK\r\nContent-Type: text/xml\r\nContent-Length: %d\r\n%b\r\n%b" % (
        len(body),
        end,
        body,
    )


def refusal_bytes(status: int, why: str) -> bytes:
    """An HTTP status with a line of plain text, and the connection's end."""
    body = f"{why}\n".encode()
    head = f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\nContent-Type: text/plain; charset=utf-8\r\n"
    return b"%bContent-Length: %d\r\nConnection: close\r\n\r\n%b" % (head.encode("latin-1"), len(body), body)
