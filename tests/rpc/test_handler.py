"""Tests of HTTP request handling: the fast path, the standard library's parser, and rejected requests."""

import gzip
import random
import time
from typing import Any

import pytest

from glassraft.rpc.codec import encode_call
from glassraft.rpc.fast_http import build_request

TIMEOUT_S = 20.0
CALL = encode_call("Echo", ["said"])


def build_post(
    *headers: str, body: bytes = CALL, line: str = "POST /RPC2 HTTP/1.1", length: str | None = None
) -> bytes:
    """Build a request as a third-party client would, so that it does not take the fast path."""
    lengths = [f"Content-Length: {len(body) if length is None else length}"] if length != "" else []
    content_types = [] if any(header.startswith("Content-Type") for header in headers) else ["Content-Type: text/xml"]
    return "\r\n".join([line, "Host: x", *content_types, *lengths, *headers, "", ""]).encode("latin-1") + body


@pytest.mark.parametrize("seed", range(5))
def test_randomly_fragmented_calls_are_served_in_order(served: Any, connect_raw: Any, seed: int) -> None:
    rng = random.Random(seed)
    texts = [str(number) * rng.randrange(1, 12_000) for number in range(8)]
    stream = b"".join(
        rng.choice((build_request, lambda host, body: build_post(body=body)))("x", encode_call("Echo", [text]))
        for text in texts
    )
    cuts = sorted(rng.sample(range(len(stream)), 12))
    client = connect_raw(served.port)
    for begin, end in zip([0, *cuts], [*cuts, len(stream)], strict=True):
        client.send(stream[begin:end])
        time.sleep(0.001)
    for text in texts:
        assert f"<string>{text}</string>".encode() in client.read_response()[1]


@pytest.mark.sampled(4)
@pytest.mark.parametrize("seed", range(20))
def test_random_bytes_do_not_affect_other_connections(served: Any, connect_raw: Any, connect: Any, seed: int) -> None:
    rng = random.Random(seed)
    client = connect_raw(served.port)
    client.send(rng.choice((b"", b"POST /RPC2 HTTP/1.1\r\n", build_post()[:-4])) + rng.randbytes(300))
    client.close()
    assert connect(served.port).call("Echo", "x", timeout_s=TIMEOUT_S) == "x"


@pytest.mark.parametrize(
    ("data", "stays_open"),
    [
        (build_post(), True),
        (build_post(line="POST / HTTP/1.1"), True),
        (build_post(line="POST /RPC2?by=billing HTTP/1.1"), True),
        (build_post(line="POST / HTTP/1.0"), False),
        (build_post("Connection: keep-alive", line="POST / HTTP/1.0"), True),
        (build_post("Connection: close"), False),
        (build_post("Connection: TE, Close"), False),
        (build_post(line="POST http://x:7401/RPC2 HTTP/1.1"), True),
        (build_post(line="POST HTTP://x?by=billing HTTP/1.1"), True),
        (build_post("Content-Type: application/xml; charset=utf-8"), True),
        (build_post("Content-Encoding: gzip", body=gzip.compress(CALL)), True),
    ],
)
def test_valid_request_is_served_and_keep_alive_is_honoured(
    served: Any, connect_raw: Any, data: bytes, stays_open: bool
) -> None:
    client = connect_raw(served.port)
    client.send(data)
    head, body = client.read_response()
    assert b"said" in body
    assert head.count(b"Connection: close\r\n") == (not stays_open)
    if stays_open:
        client.send(data)
        assert b"said" in client.read_response()[1]
    else:
        assert client.read_all() == b""


@pytest.mark.parametrize("data", [build_post(), build_request("x", CALL)])
def test_empty_line_before_request_is_ignored(served: Any, connect_raw: Any, data: bytes) -> None:
    client = connect_raw(served.port)
    client.send(b"\r\n" + data)
    assert b"said" in client.read_response()[1]
    client.send(b"\r\n")
    time.sleep(0.05)
    client.send(data)
    assert b"said" in client.read_response()[1]


def test_expect_header_gets_100_continue_before_body_is_sent(served: Any, connect_raw: Any) -> None:
    client = connect_raw(served.port)
    client.send(build_post("Expect: 100-continue", length=str(len(CALL)), body=b""))
    assert client.read_some() == b"HTTP/1.1 100 Continue\r\n\r\n"
    client.send(CALL)
    assert b"said" in client.read_response()[1]


REJECTED_REQUESTS = [
    (400, b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"),  # a TLS handshake on a plaintext port
    (400, b"\x00" * 8),
    (400, b"hello there\r\n\r\n"),
    (400, build_post("Content-Length: 4")),
    (400, build_post(length="-4")),
    (400, build_post(length="+4")),
    (400, build_post(length="4, 4")),
    (400, build_post(length="\u00b2")),
    (403, build_post("Origin: http://evil.example")),
    (404, build_post(line="POST /admin HTTP/1.1")),
    (411, build_post(length="")),
    (413, build_post(length="1000001", body=b"")),
    (413, build_request("x", b"").replace(b"Length: 0", b"Length: 1000001")),
    (413, build_post("Expect: 100-continue", length="1000001", body=b"")),
    (413, build_post(length="9" * 5000, body=b"")),
    (415, build_post("Content-Type: text/plain")),
    (431, build_post(*[f"X-{i}: y" for i in range(200)])),
    (501, b"OPTIONS * HTTP/1.1\r\n\r\n"),
    (501, build_post("Transfer-Encoding: chunked", length="", body=b"4\r\n<a/>\r\n0\r\n\r\n")),
    (505, b"POST / HTTP/2.0\r\n\r\n"),
]


@pytest.mark.parametrize(("status", "data"), REJECTED_REQUESTS)
def test_invalid_request_is_rejected_immediately(serve: Any, connect_raw: Any, status: int, data: bytes) -> None:
    """The client keeps its side open and sends nothing more, so the server must not wait for a body."""
    client = connect_raw(serve(max_body=1_000_000, header_timeout_s=TIMEOUT_S).port)
    started = time.monotonic()
    client.send(data)
    head, body = client.read_response()
    assert time.monotonic() - started < TIMEOUT_S / 2
    assert head.startswith(b"HTTP/1.1 %d " % status)
    assert body
    assert b"<" not in body, "a line of plain text"
    assert client.read_all() == b"", "what came behind it is no request"


@pytest.mark.parametrize("line", ["GET /none HTTP/1.1", "POST /none HTTP/1.1"])
def test_error_response_announces_close_once(served: Any, connect_raw: Any, line: str) -> None:
    client = connect_raw(served.port)
    client.send(build_post("Connection: close", line=line, body=b""))
    assert client.read_response()[0].count(b"Connection: close\r\n") == 1
