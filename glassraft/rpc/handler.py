"""The HTTP request handler of the RPC server.

Requests from Glassraft's own clients use a fast path. The standard library handles all others, including HEAD,
HTTP/1.0, `Expect` and gzip.
"""

import re
import socket
from functools import partial
from typing import TYPE_CHECKING, cast
from xmlrpc.server import SimpleXMLRPCRequestHandler

from glassraft.rpc.authorization import UNAUTHENTICATED_HTTP_PATHS
from glassraft.rpc.call_context import CURRENT_CALLER
from glassraft.rpc.connection import ServerConnection
from glassraft.rpc.dns_rebinding import is_browser_with_foreign_host
from glassraft.rpc.fast_http import REQUEST_HEADER_PATTERN
from glassraft.rpc.http_get_response_types import Page
from glassraft.util.non_raising_logging import log_exception, log_warning

if TYPE_CHECKING:
    from glassraft.rpc.server import RpcServer

REJECTED_REQUEST_DRAIN_TIMEOUT_S = 2.0
"""Seconds to keep reading and discarding a rejected client's input, so that the client gets the error response."""

_SCHEME_AND_AUTHORITY_PATTERN = re.compile(r"https?://[^/?]*/?", re.IGNORECASE)


class RpcRequestHandler(SimpleXMLRPCRequestHandler):
    """The handler for all HTTP requests on one connection. Each handler has its own thread."""

    protocol_version = "HTTP/1.1"  # keep connections open: connecting costs more than a call
    default_request_version = "HTTP/1.1"  # reject unparsable requests with a status line, unlike HTTP/0.9
    rpc_paths = ("/", "/RPC2")
    encode_threshold = None  # type: ignore[assignment]  # gzip costs more than it saves on a local network
    error_message_format = "%(message)s\n"  # readable when calling manually
    error_content_type = "text/plain; charset=utf-8"

    def setup(self) -> None:
        super().setup()
        self.rpc_server = cast("RpcServer", self.server)
        self.server_connection = cast(ServerConnection, CURRENT_CALLER.get())

    def handle_one_request(self) -> None:
        """Serve one request. Headers from Glassraft's own clients use a fast path that halves the call's time."""
        self.server_connection.set_idle_deadline()
        received = self.rfile.peek()  # type: ignore[attr-defined]  # `rfile` is buffered
        if received.startswith(b"\r\n"):  # some clients append CRLF to a body; ignore it (RFC 9112 §2.2)
            self.rfile.read(2)
            received = self.rfile.peek()  # type: ignore[attr-defined]
        self.server_connection.wait_for_deferred_response()
        if not self.server_connection.begin_request():
            self.close_connection = True
            return None
        fast_match = REQUEST_HEADER_PATTERN.match(received)
        if fast_match is None or int(fast_match[1]) > self.rpc_server.limits.max_body:
            return self._handle_with_standard_parser(received)
        start, length, self.server_connection.token = fast_match.end(), int(fast_match[1]), fast_match[2]
        if start + length > len(received):
            self.server_connection.set_request_deadline(length)
        self.rfile.read(start)
        with self.rpc_server.limit_concurrent_large_calls(length, received[start:]):
            body = self.rfile.read(length)
            if len(body) == length:
                response = self.rpc_server.execute_call(body)
                if response:
                    self.server_connection.send(response)
            self.close_connection = len(body) < length or self.server_connection.is_closing

    def handle(self) -> None:
        """Serve requests until the connection closes, and then finish sending a deferred response."""
        self.close_connection = False
        while not self.close_connection:
            self.handle_one_request()
        self.server_connection.flush_deferred_response()

    def _handle_with_standard_parser(self, received: bytes) -> None:
        self.server_connection.set_request_deadline()
        if received[:1].isalpha() or received[:1] in (b"", b"\r", b"\n"):
            return super().handle_one_request()
        self.raw_requestline = received  # TLS or other non-HTTP data: the base class would wait for a newline
        self.parse_request()
        self.close_connection = True

    def parse_request(self) -> bool:
        """Parse the request line and headers, and reject an invalid request before its body is read."""
        if not (super().parse_request() and self._validate_headers()):
            return False
        if absolute := _SCHEME_AND_AUTHORITY_PATTERN.match(self.path):  # a server must accept it (RFC 9112 §3.2.2)
            self.path = "/" + self.path[absolute.end() :]
        options = ",".join(self.headers.get_all("Connection", [])).lower().split(",")
        if "close" in map(str.strip, options):  # the base class misses it in a list, such as "TE, close"
            self.close_connection = True
        return True

    def handle_expect_100(self) -> bool:
        """Validate the headers, then send "100 Continue" and flush it, which the base class does not do."""
        if not self._validate_headers():
            return False
        self.send_response_only(100)
        super().end_headers()  # only the final response has a Connection header
        self.wfile.flush()
        return True

    def _validate_headers(self) -> bool:
        headers, length = self.headers, self.headers.get("Content-Length", "")
        scheme, _, token = headers.get("Authorization", "").partition(" ")
        self.server_connection.token = token.strip().encode("latin-1") if scheme.lower() == "basic" else None
        if "Origin" in headers:  # otherwise any web page that the user visits could submit jobs
            return self._reject(403, "cross-origin requests from a browser are not allowed")
        if "Transfer-Encoding" in headers:
            return self._reject(501, "Transfer-Encoding is not supported; send a Content-Length")
        if self.command != "POST":
            return True
        if not length:
            return self._reject(411, "a Content-Length header is required")
        if not (length.isascii() and length.isdigit()) or len(headers.get_all("Content-Length", [])) > 1:
            return self._reject(400, f"Content-Length {length[:40]!r} is not a single integer")
        max_bytes = self.rpc_server.limits.max_body
        if len(length) > 18 or int(length) > max_bytes:
            return self._reject(413, f"the body has {length[:40]} bytes; the limit is {max_bytes}")
        if headers.get_content_type() not in ("text/xml", "application/xml"):
            return self._reject(415, "the Content-Type must be text/xml")
        self.server_connection.set_request_deadline(int(length))
        return True

    def _reject(self, status: int, reason: str) -> bool:
        self.send_error(status, reason)
        return False

    def send_error(self, code: int, message: str | None = None, explain: str | None = None) -> None:
        """Send an HTTP error, then drain the input: closing with unread data could discard the response."""
        if self.server_connection.is_closing:  # A stopping server may have cut off a valid request itself.
            self.close_connection = True
            return
        super().send_error(code, message, explain)
        self.wfile.flush()
        self.server_connection.set_close_deadline(REJECTED_REQUEST_DRAIN_TIMEOUT_S)
        self.connection.shutdown(socket.SHUT_WR)
        while self.connection.recv(65536):
            pass

    def send_header(self, keyword: str, value: str) -> None:
        """Add a header, but leave "Connection: close" to `end_headers`, so that it is sent once."""
        if (keyword, value) == ("Connection", "close"):
            self.close_connection = True
        else:
            super().send_header(keyword, value)

    def end_headers(self) -> None:
        """Finish the headers, announcing the last response (RFC 9112 §9.6) or keep-alive for an HTTP/1.0 client."""
        if self.close_connection or self.server_connection.is_closing or self.rpc_server.stopping:
            super().send_header("Connection", "close")
        elif self.request_version == "HTTP/1.0":
            super().send_header("Connection", "keep-alive")
        super().end_headers()

    def do_POST(self) -> None:
        """Serve a POST request, subject to the limit on concurrent large calls."""
        with self.rpc_server.limit_concurrent_large_calls(int(self.headers["Content-Length"])):
            super().do_POST()

    def decode_request_content(self, data: bytes) -> bytes | None:
        """Decode the body. If it is incomplete, return None and close the connection, as the fast path does."""
        if len(data) < int(self.headers["Content-Length"]):
            self.close_connection = True
            return None
        return super().decode_request_content(data)

    def is_rpc_path_valid(self) -> bool:
        """Return True if the request path, without its query string, is an RPC endpoint."""
        return self.path.partition("?")[0] in self.rpc_paths

    def report_404(self) -> None:
        """Send 404 and close the connection. The base class would read the unread body as the next request."""
        self.send_error(404, f"send XML-RPC requests to {self.rpc_paths[-1]}")

    def do_GET(self) -> None:
        """Serve the page that is registered for the request path, if the caller may access it."""
        path = self.path.partition("?")[0]
        render = self.rpc_server.pages.get(path)
        if render and self._may_be_dns_rebinding(path):
            render = partial(Page, 403, "this node requires no secret, so a browser must open it by its IP address\n")
        elif render and (reason := self.rpc_server.denial_reason(path)):
            render = partial(Page, 401, f"{reason}\n")
        error_page = Page(405 if path in self.rpc_paths else 404, f"there is no page at {path[:100]}\n")
        try:
            page = render() if render else error_page
        except Exception as error:  # report a bug in a page like one in an RPC method
            log_warning(f"GET {path} failed:")
            log_exception(error)
            page = Page(500, "internal error; this is a bug, see the node's error log for details\n")
        body = page.text.encode()
        self.server_connection.set_data_transfer_deadline(len(body))
        self.send_response(page.status)
        self.send_header("Content-Type", page.content_type)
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

    def _may_be_dns_rebinding(self, path: str) -> bool:
        return (
            path not in UNAUTHENTICATED_HTTP_PATHS
            and is_browser_with_foreign_host(self.headers, self.rpc_server.host)
            and self.rpc_server.is_open_on_loopback()
        )

    def log_message(self, format: str, *args: object) -> None:
        """Suppress request logging, because a node's log is reserved for problems that need attention."""
