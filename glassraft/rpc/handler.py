"""What a server reads and writes on one connection: the library's handler, and a short cut for our own clients.

HEAD, HTTP/1.0, `Expect`, gzip and whatever else HTTP has are the library's. Next: server.py, whose it is.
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
"""How long a refused client may go on sending before it is cut, so that it can read the refusal."""


class Handler(SimpleXMLRPCRequestHandler):
    """One connection's, on its own thread."""

    protocol_version = "HTTP/1.1"  # connections stay open: opening one costs more than a call
    default_request_version = "HTTP/1.1"  # what cannot be read is refused with a status, and not as in 1991
    rpc_paths = ("/", "/RPC2")
    encode_threshold = None  # type: ignore[assignment]  # gzip costs more than it saves between near machines
    error_message_format = "%(message)s\n"  # for people who call by hand, too
    error_content_type = "text/plain; charset=utf-8"

    def setup(self) -> None:
        """The library's."""
        super().setup()
        self.resting = threading.Semaphore(0)
        self._next_is_likely_short = False
        self.serving = cast("RpcServer", self.server)
        self.watched = cast(WatchedConnection, CALLER.get())

    def handle_one_request(self) -> None:
        """The library's, but for a head as our own clients write it: read at once, a call takes half the time."""
        self.watched.await_call()
        received = self.rfile.peek()  # type: ignore[attr-defined]  # it is buffered
        if received.startswith(b"\r\n"):  # some clients end a body with it, and RFC 9112, 2.2 has it ignored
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
                # More than the one call is here, or was: the reception would not see what is buffered already.
                # Nor would it see that with TLS, where the socket may be silent and the next call here.
                is_all = len(received) == start + length and not self.watched.speaks_tls
                self._next_is_likely_short = is_all and self.serving.never_waits(body)
            self.close_connection = len(body) < length or self.watched.is_last

    def handle(self) -> None:
        """The library's; after a call that never waits, the reception reads the next one."""
        self.close_connection = False
        while not self.close_connection:
            self.handle_one_request()
            if self._next_is_likely_short and not self.close_connection:
                self.watched.await_call()
                self.serving.reception.rest(self)
        self.watched.await_last_answer()

    def serve_short_call(self) -> bool:
        """On the reception's thread, when something has come: serve it if all of it is here and it never waits."""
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
        self.raw_requestline = received  # TLS, or no HTTP at all: the library would wait for the line's end
        self.parse_request()
        self.close_connection = True

    def parse_request(self) -> bool:
        """The library's, and what has to be refused before a body is read."""
        return super().parse_request() and self._is_taken()

    def handle_expect_100(self) -> bool:
        """The library's, which leaves its answer in the buffer."""
        is_taken = self._is_taken() and super().handle_expect_100()
        self.wfile.flush()
        return is_taken

    def _is_taken(self) -> bool:
        headers, length = self.headers, self.headers.get("Content-Length", "")
        scheme, _, token = headers.get("Authorization", "").partition(" ")
        self.watched.token = token.strip().encode("latin-1") if scheme.lower() == "basic" else None
        if "Origin" in headers:  # else any page that the user visits could submit jobs to this machine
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
        """The library's; then what still comes is read and dropped, or closing would undo the answer."""
        super().send_error(code, message, explain)
        self.wfile.flush()
        self.watched.await_end(REFUSAL_S)
        self.connection.shutdown(socket.SHUT_WR)
        while self.connection.recv(65536):
            pass

    def end_headers(self) -> None:
        """The library's, with what HTTP/1.0 clients want to be told, and those of a server that stops."""
        if self.serving.stopping:
            self.send_header("Connection", "close")
        elif self.request_version == "HTTP/1.0" and not self.close_connection:
            self.send_header("Connection", "keep-alive")
        super().end_headers()

    def do_POST(self) -> None:
        """The library's, for so many large calls at a time."""
        with self.serving.room_for(int(self.headers["Content-Length"])):
            super().do_POST()

    def is_rpc_path_valid(self) -> bool:
        """The library's, whatever query stands behind the path."""
        return self.path.partition("?")[0] in self.rpc_paths

    def report_404(self) -> None:
        """The library's would leave the body there, as the next request."""
        self.send_error(404, f"calls go to {self.rpc_paths[-1]}")

    def do_GET(self) -> None:
        """Show a page."""
        path = self.path.partition("?")[0]
        make = self.serving.pages.get(path)
        if make and (why := self.serving.objection_to(path)):
            make = partial(Page, 401, f"{why}\n")
        nothing = Page(405 if path in self.rpc_paths else 404, f"nothing is shown at {path[:100]}\n")
        try:
            page = make() if make else nothing
        except Exception as error:  # as of a method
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
        """The library writes to standard error; a node's log is for what people should see to."""
