"""The HTTP request handler of the RPC server.

Requests from Glassraft's own clients use a fast path. The standard library handles all others, including HEAD,
HTTP/1.0, `Expect` and gzip.
"""

import socket
import threading
from functools import partial
from typing import TYPE_CHECKING, cast
from xmlrpc.server import SimpleXMLRPCRequestHandler

from glassraft.rpc.call_context import CALLER
from glassraft.rpc.connection import WatchedConnection
from glassraft.rpc.fast_http import OUR_REQUEST
from glassraft.rpc.http_pages import Page
from glassraft.util.diagnostics import log_exception, log_warning

if TYPE_CHECKING:
    from glassraft.rpc.server import RpcServer

REFUSAL_S = 2.0
"""Seconds to keep draining a rejected client's input, so that the client can read the error response."""


class Handler(SimpleXMLRPCRequestHandler):
    """The handler for all HTTP requests on one connection. Each handler has its own thread."""

    protocol_version = "HTTP/1.1"  # keep connections open: connecting costs more than a call
    default_request_version = "HTTP/1.1"  # reject unparsable requests with a status line, unlike HTTP/0.9
    rpc_paths = ("/", "/RPC2")
    encode_threshold = None  # type: ignore[assignment]  # gzip costs more than it saves on a local network
    error_message_format = "%(message)s\n"  # readable when calling manually
    error_content_type = "text/plain; charset=utf-8"

    def setup(self) -> None:
        super().setup()
        self.resting = threading.Semaphore(0)
        self._next_is_likely_short = False
        self.serving = cast("RpcServer", self.server)
        self.watched = cast(WatchedConnection, CALLER.get())

    def handle_one_request(self) -> None:
        """Serve one request. Headers from Glassraft's own clients use a fast path that halves the call's time."""
        self.watched.await_call()
        received = self.rfile.peek()  # type: ignore[attr-defined]  # `rfile` is buffered
        if received.startswith(b"\r\n"):  # some clients append CRLF to a body; ignore it (RFC 9112 §2.2)
            self.rfile.read(2)
            received = self.rfile.peek()  # type: ignore[attr-defined]
        self.watched.await_answer()
        ours = OUR_REQUEST.match(received)
        if ours is None or int(ours[1]) > self.serving.limits.max_body:
            return self._handle_any_request(received)
        start, length, self.watched.token = ours.end(), int(ours[1]), ours[2]
        if start + length > len(received):
            self.watched.await_message(length)
        self.rfile.read(start)
        with self.serving.room_for(length, received[start:]):
            body = self.rfile.read(length)
            if len(body) == length:
                answer = self.serving.answer(body)
                if answer:
                    self.watched.send(answer)
                # The selector loop cannot see input that is already buffered. That may exist if more than this
                # call was received, or with TLS, which can hold the next call while the socket is silent.
                is_all = len(received) == start + length and not self.watched.speaks_tls
                self._next_is_likely_short = is_all and self.serving.never_waits(body)
            self.close_connection = len(body) < length or self.watched.is_last

    def handle(self) -> None:
        """Serve requests until the connection closes. After a non-blocking call, wait in the selector loop."""
        self.close_connection = False
        while not self.close_connection:
            self.handle_one_request()
            if self._next_is_likely_short and not self.close_connection:
                self.watched.await_call()
                self.serving.reception.rest(self)
        self.watched.await_last_answer()

    def serve_short_call(self) -> bool:
        """Serve a fully received, non-blocking call on the selector loop's thread.

        Return False if the connection's own thread must continue.
        """
        try:
            received = self.rfile.peek()  # type: ignore[attr-defined]
        except OSError:
            return False
        ours = OUR_REQUEST.match(received)
        if ours is None or len(received) != ours.end() + int(ours[1]) or not self.watched.is_answered():
            return False
        if not self.serving.never_waits(received[ours.end() :]):
            return False
        CALLER.set(self.watched)
        self.handle_one_request()
        self.watched.await_call()
        return not self.close_connection

    def _handle_any_request(self, received: bytes) -> None:
        self._next_is_likely_short = False
        self.watched.await_message()
        if received[:1].isalpha() or received[:1] in (b"", b"\r", b"\n"):
            return super().handle_one_request()
        self.raw_requestline = received  # TLS or other non-HTTP data: the base class would wait for a newline
        self.parse_request()
        self.close_connection = True

    def parse_request(self) -> bool:
        """Parse the request line and headers, and reject an invalid request before its body is read."""
        return super().parse_request() and self._is_taken()

    def handle_expect_100(self) -> bool:
        """Validate the headers, then send "100 Continue" and flush it, which the base class does not do."""
        is_taken = self._is_taken() and super().handle_expect_100()
        self.wfile.flush()
        return is_taken

    def _is_taken(self) -> bool:
        headers, length = self.headers, self.headers.get("Content-Length", "")
        scheme, _, token = headers.get("Authorization", "").partition(" ")
        self.watched.token = token.strip().encode("latin-1") if scheme.lower() == "basic" else None
        if "Origin" in headers:  # otherwise any web page that the user visits could submit jobs
            return self._refuse(403, "calls and pages are not for other sites' pages in a browser")
        if "Transfer-Encoding" in headers:
            return self._refuse(501, "Transfer-Encoding is not taken; send a Content-Length")
        if self.command != "POST":
            return True
        if not length:
            return self._refuse(411, "a Content-Length is needed")
        if not (length.isascii() and length.isdigit()) or len(headers.get_all("Content-Length", [])) > 1:
            return self._refuse(400, f"Content-Length {length[:40]!r} is not one number")
        most = self.serving.limits.max_body
        if len(length) > 18 or int(length) > most:
            return self._refuse(413, f"the body has {length[:40]} bytes; at most {most} are taken")
        if headers.get_content_type() not in ("text/xml", "application/xml"):
            return self._refuse(415, "the Content-Type must be text/xml")
        self.watched.await_message(int(length))
        return True

    def _refuse(self, status: int, why: str) -> bool:
        self.send_error(status, why)
        return False

    def send_error(self, code: int, message: str | None = None, explain: str | None = None) -> None:
        """Send an HTTP error, then drain the input: closing with unread data could discard the response."""
        super().send_error(code, message, explain)
        self.wfile.flush()
        self.watched.await_end(REFUSAL_S)
        self.connection.shutdown(socket.SHUT_WR)
        while self.connection.recv(65536):
            pass

    def end_headers(self) -> None:
        """Finish the headers, adding "Connection: close" during shutdown or "keep-alive" for HTTP/1.0 clients."""
        if self.serving.stopping:
            self.send_header("Connection", "close")
        elif self.request_version == "HTTP/1.0" and not self.close_connection:
            self.send_header("Connection", "keep-alive")
        super().end_headers()

    def do_POST(self) -> None:
        """Serve a POST request, subject to the limit on concurrent large calls."""
        with self.serving.room_for(int(self.headers["Content-Length"])):
            super().do_POST()

    def is_rpc_path_valid(self) -> bool:
        """Return True if the request path, without its query string, is an RPC endpoint."""
        return self.path.partition("?")[0] in self.rpc_paths

    def report_404(self) -> None:
        """Send 404 and close the connection. The base class would read the unread body as the next request."""
        self.send_error(404, f"calls go to {self.rpc_paths[-1]}")

    def do_GET(self) -> None:
        """Serve the page that is registered for the request path, if the caller may access it."""
        path = self.path.partition("?")[0]
        make = self.serving.pages.get(path)
        if make and (why := self.serving.objection_to(path)):
            make = partial(Page, 401, f"{why}\n")
        nothing = Page(405 if path in self.rpc_paths else 404, f"nothing is shown at {path[:100]}\n")
        try:
            page = make() if make else nothing
        except Exception as error:  # report a bug in a page like one in an RPC method
            log_warning(f"GET {path} failed:")
            log_exception(error)
            page = Page(500, "this page failed: a bug; the node's error log has more\n")
        body = page.text.encode()
        self.watched.await_bytes(len(body))
        self.send_response(page.status)
        self.send_header("Content-Type", page.kind)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Cache-Control", "no-store")
        if page.status == 405:
            self.send_header("Allow", "POST")
        if page.status == 401:
            self.send_header("WWW-Authenticate", 'Basic realm="Glassraft"')
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_HEAD = do_GET

    def log_message(self, format: str, *args: object) -> None:
        """Suppress request logging, because a node's log is reserved for problems that need attention."""
