"""A node's XML-RPC server: the standard `SimpleXMLRPCServer` with one thread per connection.

Register functions, then call `start` and finally `stop`. The overrides add access control, TLS, deadlines and
resource limits. methods.py checks arguments, and handler.py reads and writes HTTP.
"""

import contextlib
import re
import socket
import ssl
import sys
import threading
import time
from collections.abc import Collection
from concurrent.futures import Future
from contextlib import AbstractContextManager
from functools import partial
from socketserver import ThreadingMixIn
from types import MappingProxyType
from typing import Any, Final
from xmlrpc.server import SimpleXMLRPCRequestHandler, SimpleXMLRPCServer

from glassraft.errors import BadArgument
from glassraft.rpc import sockets
from glassraft.rpc.authorization import Guard
from glassraft.rpc.call_context import CALLER
from glassraft.rpc.codec import Malformed, decode_call, encode_fault, encode_reply
from glassraft.rpc.connection import LOOK_EVERY_S, NEVER, ServerLimits, WatchedConnection
from glassraft.rpc.fast_http import refusal_bytes
from glassraft.rpc.faults import Fault
from glassraft.rpc.handler import Handler
from glassraft.rpc.http_pages import Pages
from glassraft.rpc.listeners import further_doors, unhurried
from glassraft.rpc.methods import ServedMethod, as_fault, find
from glassraft.rpc.selector_loop import SelectorLoop
from glassraft.rpc.tls import TlsSocket, begins_tls
from glassraft.util.diagnostics import log_exception, log_warning

__all__ = ["RpcServer", "ServerLimits"]

LAST_WAIT_S: Final = 1.0
"""Seconds to wait for a connection's thread to exit after the connection is aborted."""

FAREWELL_S: Final = 0.25
"""Seconds that a rejected connection stays open so that the client can read the error."""

MOST_FAREWELLS: Final = 64

LARGE_CALL_BYTES: Final = 1024 * 1024
MOST_LARGE_CALLS: Final = 3
"""Maximum number of large calls read concurrently. Only one is decoded at a time, which needs six times its size."""

_NO_WAIT: Final[AbstractContextManager[object]] = contextlib.nullcontext()


class RpcServer(ThreadingMixIn, SimpleXMLRPCServer):
    """A threaded XML-RPC server that listens at all addresses of a host.

    `priority_methods` are served even if clients occupy all regular connections. An exception other than `Fault`
    or `BadArgument` is a bug: the caller gets a fault, and the traceback is written to standard error.
    """

    daemon_threads = True  # a hung method must not prevent the process from exiting
    request_queue_size = 128
    allow_reuse_address = not sockets.IS_WINDOWS  # on Windows, a second server could steal the port

    def __init__(
        self,
        host: str,
        port: int,
        handler: type[SimpleXMLRPCRequestHandler] = Handler,
        *,
        limits: ServerLimits | None = None,
        name: str = "rpc",
        vital: Collection[str] = (),
        pages: Pages = MappingProxyType({}),
        guard: Guard | None = None,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        """Bind and listen, or raise `ConfigError` if the address is unavailable. Port 0 selects a free port.

        `pages` serves GET requests. With `tls`, the same port also accepts clients that start a TLS handshake.
        """
        self._guard, self._tls = guard, tls
        self.name = name
        self.limits = limits or ServerLimits()
        self.pages = pages
        self.stopping = False
        self._vital = vital
        self._connections: dict[socket.socket, WatchedConnection] = {}
        self._farewells: list[tuple[float, socket.socket]] = []
        self._large_calls = threading.Semaphore(MOST_LARGE_CALLS)
        self._takes_apart = threading.Lock()
        with sockets.explained(host, port):
            (self.address_family, place), *others = sockets.places(host, port)
            super().__init__(place, handler, logRequests=False)
        self.port: int = self.server_address[1]
        self._doors = further_doors(self, others)
        self.reception = SelectorLoop(name)
        for function in (self.system_listMethods, self.system_methodHelp, self.system_methodSignature):
            self.register_function(function, function.__name__.replace("_", "."))
        self._acceptor = threading.Thread(
            target=self.serve_forever, args=(LOOK_EVERY_S,), name=f"{name}-accept", daemon=True
        )

    def start(self) -> None:
        """Start serving in background threads, beginning with connections that have queued up since binding."""
        self._acceptor.start()
        for door in self._doors:
            door.open()
        self.reception.start()

    def stop(self, grace_s: float = 2.0) -> None:
        """Stop accepting calls, give those in progress `grace_s` seconds to finish, and stop all threads.

        A method that is still running afterwards is abandoned. Calling `stop` again has no effect.
        """
        if self.stopping:
            return
        self.stopping = True
        self._end_after_answers()
        for door in self._doors:
            door.close()
        if self._acceptor.is_alive():
            self.shutdown()
        self.server_close()
        self.reception.stop()
        connections = self._end_after_answers()  # include those accepted during shutdown
        deadline = time.monotonic() + grace_s
        for connection in connections:
            connection.join(max(0.0, deadline - time.monotonic()))
            connection.cut()
        for connection in connections:
            connection.join(LAST_WAIT_S)
        for _, turned_away in self._farewells:
            turned_away.close()

    @property
    def connection_count(self) -> int:
        return len(self._connections)

    # Calls

    def never_waits(self, body: bytes) -> bool:
        """Return True if the start of a request body names a non-blocking method that is not a priority method."""
        method = self.funcs.get(_called(body))
        return isinstance(method, ServedMethod) and method.never_waits and method.name not in self._vital

    def room_for(self, length: int, begins: bytes = b"") -> AbstractContextManager[object]:
        """Return a context manager that bounds memory use by limiting the number of concurrent large calls.

        Hold it while reading and serving a call. Priority methods, recognised by `body_prefix`, never wait.
        """
        return _NO_WAIT if length < LARGE_CALL_BYTES or _called(begins) in self._vital else self._large_calls

    def register_function(self, function: Any = None, name: str | None = None) -> Any:
        """Register a function as an RPC method whose arguments are checked against its annotations."""
        name = name or function.__name__
        return super().register_function(ServedMethod(name, function), name)

    def _marshaled_dispatch(  # type: ignore[override]  # typeshed declares str instead of bytes
        self, data: bytes, dispatch_method: Any = None, path: Any = None
    ) -> bytes:
        """Serve a call with the strict codec, which supports `<i8>`, instead of the standard library's codec."""
        return self.answer(data, at_once=True)

    def answer(self, body: bytes, at_once: bool = False) -> bytes:
        """Execute a call and return the response body, or b"" if another thread will send the response.

        With `synchronous`, always wait for the result and return it.
        """
        connection = _connection()
        connection.deadline = NEVER
        method = "?"
        try:
            is_large = len(body) >= LARGE_CALL_BYTES and _called(body) not in self._vital
            with self._takes_apart if is_large else _NO_WAIT:
                method, params = decode_call(body)
                if not at_once:
                    connection.encode = partial(_outcome, method)
                value = self._dispatch(method, params)
                del params
            if isinstance(value, Future):
                if connection.has_promised(value):
                    return b""
                value = value.result()
            answer = _reply(value)
        except Malformed as error:
            answer = encode_fault(Fault.named("malformed", str(error)))
        except Exception as error:  # the caller gets a response whatever the method raises
            answer = _refusal(method, error)
        finally:
            connection.encode = None
        connection.await_bytes(len(answer))
        return answer

    def _dispatch(self, method: str, params: Any) -> Any:
        """Check access and call the method. Failures raise the faults that docs/wire.md specifies."""
        connection = _connection()
        if why := self.objection_to(method):
            raise Fault.named("unauthorised", why)
        if connection.is_reserve and method not in self._vital:
            connection.idle_timeout_s = FAREWELL_S
            raise Fault.named("busy", self.full())
        return find(self.funcs, method)(*params)

    def objection_to(self, what: str) -> str:
        """Return the reason to deny the current caller access to a method or page, or "" if access is allowed."""
        if self._guard is None:
            return ""
        caller = _connection()
        return self._guard.objection_to(what, caller.token, by_tls=caller.speaks_tls, host=caller.host)

    def system_listMethods(self) -> list[str]:
        """Return the names of all RPC methods."""
        return super().system_listMethods()

    def system_methodHelp(self, method_name: str) -> str:
        """Return the documentation of an RPC method."""
        return find(self.funcs, method_name).__doc__ or ""

    def system_methodSignature(self, method_name: str) -> list[Any]:  # type: ignore[override]
        """Return a method's signatures, one per number of arguments: the result type, then the parameter types."""
        return find(self.funcs, method_name).signatures()

    # Connections

    def _end_after_answers(self) -> list[WatchedConnection]:
        connections = list(self._connections.values())
        for connection in connections:
            connection.end_after_answer()
        return connections

    def get_request(self) -> tuple[socket.socket, Any]:
        with unhurried():
            return super().get_request()

    def process_request(self, request: Any, client_address: Any) -> None:
        """Start a thread for a new connection, or reject the connection if the limit is reached."""
        over = self.connection_count - self.limits.max_connections
        if over >= self.limits.reserved_connections:
            return self._turn_away(request)
        self._connections[request] = WatchedConnection(request, self.limits, is_reserve=over >= 0)
        super().process_request(request, client_address)

    def finish_request(self, request: Any, client_address: Any) -> None:
        """Serve a connection on its own thread, after a TLS handshake if the client starts one."""
        connection = self._connections[request]
        connection.host = client_address[0]
        connection.begin(f"{self.name}-{connection.host}:{client_address[1]}")
        if self._tls is None or not begins_tls(request):
            return super().finish_request(request, client_address)
        connection.await_bytes()
        with TlsSocket(request, self._tls) as private:
            connection.socket, connection.speaks_tls = private, True
            private.shake_hands()
            super().finish_request(private, client_address)

    def shutdown_request(self, request: Any) -> None:
        self._connections.pop(request, None)
        super().shutdown_request(request)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Log an unexpected exception, but not the `OSError` of a client that disconnected or was aborted."""
        error = sys.exception()
        if error is not None and not isinstance(error, OSError):
            log_exception(error)

    def service_actions(self) -> None:
        """Close the connections whose deadline has passed. `serve_forever` calls this in every iteration."""
        now = time.monotonic()
        for connection in list(self._connections.values()):
            if connection.deadline < now:
                connection.give_up()
        while self._farewells and self._farewells[0][0] < now:
            self._farewells.pop(0)[1].close()

    def full(self) -> str:
        return f"this node serves {self.limits.max_connections} connections already; try again later"

    def _turn_away(self, request: socket.socket) -> None:
        """Send HTTP 503 and keep the socket open briefly, because closing it at once could discard the response."""
        with contextlib.suppress(OSError):
            request.setblocking(False)
            request.send(refusal_bytes(503, self.full()))
            request.shutdown(socket.SHUT_WR)
        self._farewells.append((time.monotonic() + FAREWELL_S, request))
        if len(self._farewells) > MOST_FAREWELLS:
            self._farewells.pop(0)[1].close()


_CALLED = re.compile(rb"<\?xml version='1\.0'\?><methodCall><methodName>(\w+)</methodName>").match


def _called(begins: bytes) -> str:
    """Return the method name at the start of a call from Glassraft's own encoder, or "" for any other call."""
    called = _CALLED(begins)
    return called[1].decode() if called else ""


def _connection() -> WatchedConnection:
    """Return the connection that the calling thread is serving."""
    caller = CALLER.get()
    assert isinstance(caller, WatchedConnection)
    return caller


def _outcome(method: str, done: Future[Any]) -> bytes:
    refused = done.exception()
    if isinstance(refused, Exception):  # raising it here would create a reference cycle with this frame
        return _refusal(method, refused)
    try:
        return _reply(done.result())
    except Exception as error:
        return _refusal(method, error)


def _reply(value: Any) -> bytes:
    try:
        return encode_reply(value)
    except BadArgument as error:
        raise Fault.named("internal", f"the answer cannot be sent: {error}") from None


def _refusal(method: str, error: Exception) -> bytes:
    if not isinstance(error, Fault | BadArgument):
        log_warning(f"{method} failed:")
        log_exception(error)
    return encode_fault(as_fault(method, error))
