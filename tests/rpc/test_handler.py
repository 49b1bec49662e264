"""Tests of HTTP request handling: the fast path, the standard library's parser, and rejected requests."""

import gzip
import random
import time
from typing import Any

import pytest

from glassraft.rpc.codec import encode_call
from glassraft.rpc.fast_http import build_request

PATIENCE_S = 20.0
CALL = encode_call("Echo", ["said"])


def post(*headers: str, body: bytes = CALL, line: str = "POST /RPC2 HTTP/1.1", length: str | None = None) -> bytes:
    """Build a request as a third-party client would, so that it does not take the fast path."""
    lengths = [f"Content-Length: {len(body) if length is None else length}"] if length != "" else []
    kinds = [] if any(header.startswith("Content-Type") for header in headers) else ["Content-Type: text/xml"]
    return "\r\n".join([line, "Host: x", *kinds, *lengths, *headers, "", ""]).encode("latin-1") + body


@pytest.mark.parametrize("seed", range(5))
def test_calls_are_answered_in_order_whatever_pieces_they_come_in(served: Any, raw: Any, seed: int) -> None:
    draw = random.Random(seed)
    texts = [str(number) * draw.randrange(1, 12_000) for number in range(8)]
    stream = b"".join(
        draw.choice((build_request, lambda host, body: post(body=body)))("x", encode_call("Echo", [text]))
        for text in texts
    )
    cuts = sorted(draw.sample(range(len(stream)), 12))
    client = raw(served.port)
    for begin, end in zip([0, *cuts], [*cuts, len(stream)], strict=True):
        client.send(stream[begin:end])
        time.sleep(0.001)
    for text in texts:
        assert f"<string>{text}</string>".encode() in client.read_answer()[1]


@pytest.mark.parametrize("seed", range(20))
def test_noise_ends_its_own_connection_at_most(served: Any, raw: Any, connect: Any, seed: int) -> None:
    draw = random.Random(seed)
    client = raw(served.port)
    client.send(draw.choice((b"", b"POST /RPC2 HTTP/1.1\r\n", post()[:-4])) + draw.randbytes(300))
    client.close()
    assert connect(served.port).call("Echo", "x", timeout_s=PATIENCE_S) == "x"


@pytest.mark.parametrize(
    ("data", "stays_open"),
    [
        (post(), True),
        (post(line="POST / HTTP/1.1"), True),
        (post(line="POST /RPC2?by=billing HTTP/1.1"), True),
        (post(line="POST / HTTP/1.0"), False),
        (post("Connection: keep-alive", line="POST / HTTP/1.0"), True),
        (post("Connection: close"), False),
        (post("Content-Type: application/xml; charset=utf-8"), True),
        (post("Content-Encoding: gzip", body=gzip.compress(CALL)), True),
    ],
)
def test_what_is_taken(served: Any, raw: Any, data: bytes, stays_open: bool) -> None:
    client = raw(served.port)
    client.send(data)
    assert b"said" in client.read_answer()[1]
    if stays_open:
        client.send(data)
        assert b"said" in client.read_answer()[1]
    else:
        assert client.read_all() == b""


@pytest.mark.parametrize("data", [post(), build_request("x", CALL)])
def test_an_empty_line_before_a_request_is_none(served: Any, raw: Any, data: bytes) -> None:
    client = raw(served.port)
    client.send(b"\r\n" + data)
    assert b"said" in client.read_answer()[1]
    client.send(b"\r\n")
    time.sleep(0.05)
    client.send(data)
    assert b"said" in client.read_answer()[1]


def test_a_client_that_waits_for_leave_gets_it_before_it_sends_the_body(served: Any, raw: Any) -> None:
    client = raw(served.port)
    client.send(post("Expect: 100-continue", length=str(len(CALL)), body=b""))
    assert client.read_some() == b"HTTP/1.1 100 Continue\r\n\r\n"
    client.send(CALL)
    assert b"said" in client.read_answer()[1]


REFUSED = [
    (400, b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"),  # a TLS handshake on a plaintext port
    (400, b"\x00" * 8),
    (400, b"hello there\r\n\r\n"),
    (400, post("Content-Length: 4")),
    (400, post(length="-4")),
    (400, post(length="+4")),
    (400, post(length="4, 4")),
    (400, post(length="\u00b2")),
    (403, post("Origin: http://evil.example")),
    (404, post(line="POST /admin HTTP/1.1")),
    (411, post(length="")),
    (413, post(length="1000001", body=b"")),
    (413, build_request("x", b"").replace(b"Length: 0", b"Length: 1000001")),
    (413, post("Expect: 100-continue", length="1000001", body=b"")),
    (413, post(length="9" * 5000, body=b"")),
    (415, post("Content-Type: text/plain")),
    (431, post(*[f"X-{i}: y" for i in range(200)])),
    (501, b"OPTIONS * HTTP/1.1\r\n\r\n"),
    (501, post("Transfer-Encoding: chunked", length="", body=b"4\r\n<a/>\r\n0\r\n\r\n")),
    (505, b"POST / HTTP/2.0\r\n\r\n"),
]


@pytest.mark.parametrize(("status", "data"), REFUSED)
def test_what_is_refused_is_refused_at_once(serve: Any, raw: Any, status: int, data: bytes) -> None:
    """The client keeps its side open and sends nothing more, so the server must not wait for a body."""
    client = raw(serve(max_body=1_000_000, header_timeout_s=PATIENCE_S).port)
    began = time.monotonic()
    client.send(data)
    head, why = client.read_answer()
    assert time.monotonic() - began < PATIENCE_S / 2
    assert head.startswith(b"HTTP/1.1 %d " % status)
    assert why
    assert b"<" not in why, "a line of plain text"
    assert client.read_all() == b"", "what came behind it is no request"
