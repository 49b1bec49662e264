"""A node's server: the standard library's `SimpleXMLRPCServer`, with `ThreadingMixIn` for a thread a connection.

Register functions, start, stop. What is different here overrides the library's own methods, and each says why.
Next: methods.py, how a call meets its function; handler.py, what is read and written on a connection.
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
"""How long a thread may take to notice that its connection was cut."""

FAREWELL_S: Final = 0.25
"""How long a client that was turned away may take to read why."""

MOST_FAREWELLS: Final = 64

LARGE_CALL_BYTES: Final = 1024 * 1024
MOST_LARGE_CALLS: Final = 3
"""So many are read at a time, and one of them at a time is taken apart, which needs six times its length."""

_NO_WAIT: Final[AbstractContextManager[object]] = contextlib.nullcontext()


class RpcServer(ThreadingMixIn, SimpleXMLRPCServer):
    """Serves registered functions at a host's addresses, from `start` until `stop`.

    `vital` names the methods that are served even where clients have all connections. An exception that is
    neither a Fault nor a BadArgument is a bug: its caller gets a fault, and the traceback goes to standard error.
    """

    daemon_threads = True  # a method that hangs must not keep the process from ending
    request_queue_size = 128
    allow_reuse_address = not sockets.IS_WINDOWS  # there, a second server could take the port over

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
        """Bind and listen. ConfigError where the address cannot be had. Port 0 takes a free one.

        `pages`: what a GET is answered with. With `tls` it is spoken to who begins with it.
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
        """Begin to serve. Calls that came in since binding wait in the listener's queue."""
        self._acceptor.start()
        for door in self._doors:
            door.open()
        self.reception.start()

    def stop(self, grace_s: float = 2.0) -> None:
        """Take no more calls; those under way have `grace_s` seconds to be answered; end every thread.

        A method that still runs after that is left to end with its process. Stopping twice is no error.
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
        connections = self._end_after_answers()  # those that came meanwhile, too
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
        """How many connections are open now."""
        return len(self._connections)

    # Calls

    def never_waits(self, body: bytes) -> bool:
        """Whether a call, of which only the beginning is looked at, is a client's for a method that never waits."""
        method = self.funcs.get(_called(body))
        return isinstance(method, ServedMethod) and method.never_waits and method.name not in self._vital

    def room_for(self, length: int, begins: bytes = b"") -> AbstractContextManager[object]:
        """To be held while a call of this length is read and answered: the memory for large ones is bounded.

        `begins`: what is known of it. Peers never wait.
        """
        return _NO_WAIT if length < LARGE_CALL_BYTES or _called(begins) in self._vital else self._large_calls

    def register_function(self, function: Any = None, name: str | None = None) -> Any:
        """The library's; the function is called with what its annotations say."""
        name = name or function.__name__
        return super().register_function(ServedMethod(name, function), name)

    def _marshaled_dispatch(  # type: ignore[override]  # typeshed has text for bytes
        self, data: bytes, dispatch_method: Any = None, path: Any = None
    ) -> bytes:
        """The library's, with a codec that has `<i8>` and refuses what is doubtful (codec.py)."""
        return self.answer(data, at_once=True)

    def answer(self, body: bytes, at_once: bool = False) -> bytes:
        """The body that answers a call; empty, unless wanted `at_once`, where another thread sends it."""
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
        except Exception as error:  # whatever a method raises, its caller gets an answer
            answer = _refusal(method, error)
        finally:
            connection.encode = None
        connection.await_bytes(len(answer))
        return answer

    def _dispatch(self, method: str, params: Any) -> Any:
        """The library's, with the faults of docs/wire.md."""
        connection = _connection()
        if why := self.objection_to(method):
            raise Fault.named("unauthorised", why)
        if connection.is_reserve and method not in self._vital:
            connection.idle_timeout_s = FAREWELL_S
            raise Fault.named("busy", self.full())
        return find(self.funcs, method)(*params)

    def objection_to(self, what: str) -> str:
        """Why whoever asks may not call this method, or see this page; nothing where he may."""
        if self._guard is None:
            return ""
        caller = _connection()
        return self._guard.objection_to(what, caller.token, by_tls=caller.speaks_tls, host=caller.host)

    def system_listMethods(self) -> list[str]:
        """The names of all methods."""
        return super().system_listMethods()

    def system_methodHelp(self, method_name: str) -> str:
        """What a method does."""
        return find(self.funcs, method_name).__doc__ or ""

    def system_methodSignature(self, method_name: str) -> list[Any]:  # type: ignore[override]
        """A method's signatures, one for each number of parameters: the result's type, then theirs."""
        return find(self.funcs, method_name).signatures()

    # Connections

    def _end_after_answers(self) -> list[WatchedConnection]:
        connections = list(self._connections.values())
        for connection in connections:
            connection.end_after_answer()
        return connections

    def get_request(self) -> tuple[socket.socket, Any]:
        """The library's."""
        with unhurried():
            return super().get_request()

    def process_request(self, request: Any, client_address: Any) -> None:
        """The library's, for as many connections as the limits allow."""
        over = self.connection_count - self.limits.max_connections
        if over >= self.limits.reserved_connections:
            return self._turn_away(request)
        self._connections[request] = WatchedConnection(request, self.limits, is_reserve=over >= 0)
        super().process_request(request, client_address)

    def finish_request(self, request: Any, client_address: Any) -> None:
        """The library's, on the connection's thread, which knows from now on whose calls it runs."""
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
        """The library's; the connection is over."""
        self._connections.pop(request, None)
        super().shutdown_request(request)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """The library prints a traceback; a client that went, or was cut off, is not worth one."""
        error = sys.exception()
        if error is not None and not isinstance(error, OSError):
            log_exception(error)

    def service_actions(self) -> None:
        """The library calls this in each round: cut what has passed its deadline."""
        now = time.monotonic()
        for connection in list(self._connections.values()):
            if connection.deadline < now:
                connection.give_up()
        while self._farewells and self._farewells[0][0] < now:
            self._farewells.pop(0)[1].close()

    def full(self) -> str:
        """What is said to who comes when there is no room."""
        return f"this node serves {self.limits.max_connections} connections already; try again later"

    def _turn_away(self, request: socket.socket) -> None:
        """Say 503 and leave the socket open for a moment: closed at once, the answer could be lost."""
        with contextlib.suppress(OSError):
            request.setblocking(False)
            request.send(refusal_bytes(503, self.full()))
            request.shutdown(socket.SHUT_WR)
        self._farewells.append((time.monotonic() + FAREWELL_S, request))
        if len(self._farewells) > MOST_FAREWELLS:
            self._farewells.pop(0)[1].close()


_CALLED = re.compile(rb"<\?xml version='1\.0'\?><methodCall><methodName>(\w+)</methodName>").match


def _called(begins: bytes) -> str:
    """The method of a call that begins as our own clients write it; nothing of any other."""
    called = _CALLED(begins)
    return called[1].decode() if called else ""


def _connection() -> WatchedConnection:
    """The one that this thread serves."""
    caller = CALLER.get()
    assert isinstance(caller, WatchedConnection)
    return caller


def _outcome(method: str, done: Future[Any]) -> bytes:
    refused = done.exception()
    if isinstance(refused, Exception):  # not raised here: it would hold this frame, and so itself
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
