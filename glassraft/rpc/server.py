"""A node's XML-RPC server: the standard `SimpleXMLRPCServer` with one thread per connection.

Register functions, then call `start` and finally `stop`. The overrides add access control, TLS, deadlines and
resource limits. method_argument_checking.py checks arguments, and handler.py reads and writes HTTP.
"""

import contextlib
import errno
import math
import re
import socket
import ssl
import sys
import threading
import time
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import AbstractContextManager
from functools import partial
from socketserver import BaseRequestHandler, TCPServer, ThreadingMixIn
from types import MappingProxyType
from typing import Any, Final
from xmlrpc.server import SimpleXMLRPCRequestHandler, SimpleXMLRPCServer

from glassraft.errors import BadArgument
from glassraft.rpc import sockets
from glassraft.rpc.authorization import AccessPolicy
from glassraft.rpc.call_context import CURRENT_CALLER
from glassraft.rpc.codec import MalformedMessage, decode_call, encode_fault, encode_reply
from glassraft.rpc.connection import (
    CONNECTION_LIMIT_REMEDY,
    DEADLINE_CHECK_INTERVAL_S,
    ServerConnection,
    ServerLimits,
    describe_connection_limit,
)
from glassraft.rpc.connection_limit import Evictor, is_near_open_file_limit
from glassraft.rpc.fast_http import build_error_response
from glassraft.rpc.handler import RpcRequestHandler
from glassraft.rpc.http_get_response_types import HttpGetHandlersByPath
from glassraft.rpc.method_argument_checking import DeferredResponse, RpcMethod, exception_to_fault, find_method
from glassraft.rpc.response_future import ResponseFuture
from glassraft.rpc.tls import TlsSocket, is_tls_handshake
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.util import host_port
from glassraft.util.bug_reports import describe_error, is_bug, unwrap
from glassraft.util.non_raising_logging import log_exception, log_warning

__all__ = ["RpcServer", "ServerLimits"]

THREAD_JOIN_TIMEOUT_S: Final = 1.0
"""Seconds to wait for a connection's thread to exit after the connection is aborted."""

REJECTED_SOCKET_LINGER_S: Final = 0.25
"""Seconds that a rejected connection stays open so that the client can read the error."""

MAX_LINGERING_SOCKETS: Final = 64

CONNECTIONS_CLOSED_IF_EXHAUSTED: Final = 32
"""Connections to evict when the process runs out of descriptors or threads, which its own work needs too."""

LARGE_CALL_THRESHOLD_BYTES: Final = 1024 * 1024
MAX_CONCURRENT_LARGE_CALLS: Final = 3
"""Maximum number of requests over 1 MiB that are read at once. Decoding needs six times the size, so it is serial."""

_NULL_CONTEXT: Final[AbstractContextManager[object]] = contextlib.nullcontext()


RESOURCE_EXHAUSTED_ERRNOS: Final = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)


class RpcServer(ThreadingMixIn, SimpleXMLRPCServer):
    """A threaded XML-RPC server that listens at all addresses of a host.

    At the limit, a new connection replaces one that is idle or in a long poll (connection_limit.py). If there is none,
    it may call only `priority_methods` and `worker_methods`. An exception other than `Fault` or `BadArgument` is a bug:
    the caller gets a fault, and the traceback is written to standard error.
    """

    daemon_threads = True  # a hung method must not prevent the process from exiting
    request_queue_size = 128
    allow_reuse_address = not sockets.IS_WINDOWS  # on Windows, a second server could steal the port

    def __init__(
        self,
        host: str,
        port: int,
        handler: type[SimpleXMLRPCRequestHandler] = RpcRequestHandler,
        *,
        limits: ServerLimits | None = None,
        name: str = "rpc",
        priority_methods: Collection[str] = (),
        worker_methods: Collection[str] = (),
        pages: HttpGetHandlersByPath = MappingProxyType({}),
        access_policy: AccessPolicy | None = None,
        tls: ssl.SSLContext | None = None,
        on_warning: Callable[[str, str], None] = lambda subject, problem: None,
    ) -> None:
        """Bind and listen, or raise `ConfigError` if the address is unavailable. Port 0 selects a free port.

        `pages` serves GET requests. With `tls`, the same port also accepts clients that start a TLS handshake.
        `on_warning` is called when the server reaches a limit, or a method raises an unexpected exception.
        """
        self._on_warning = on_warning
        self._access_policy, self._tls = access_policy, tls
        self.name = name
        self.host = host
        self.limits = limits or ServerLimits()
        self.pages = pages
        self.stopping = False
        self._priority_methods = priority_methods
        self._worker_methods = worker_methods
        self._evictor = Evictor()
        self._admission_lock = threading.Lock()
        self._connections: dict[socket.socket, ServerConnection] = {}
        self._lingering_sockets: list[tuple[float, socket.socket]] = []
        self._large_call_semaphore = threading.Semaphore(MAX_CONCURRENT_LARGE_CALLS)
        self._large_decode_lock = threading.Lock()
        with sockets.translate_bind_errors(host, port):
            (self.address_family, address), *others = sockets.resolve_bind_addresses(host, port)
            super().__init__(address, handler, logRequests=False)
        self.port: int = self.server_address[1]
        self._extra_listeners = bind_extra_listeners(self, others)
        for function in (self.system_listMethods, self.system_methodHelp, self.system_methodSignature):
            self.register_function(function, function.__name__.replace("_", "."))
        self._acceptor = threading.Thread(
            target=self.serve_forever, args=(DEADLINE_CHECK_INTERVAL_S,), name=f"{name}-accept", daemon=True
        )

    def start(self) -> None:
        """Start serving in background threads, beginning with connections that have queued up since binding."""
        self._acceptor.start()
        for listener in self._extra_listeners:
            listener.start()

    def stop(self, grace_s: float = 2.0) -> None:
        """Stop accepting calls, give those in progress `grace_s` seconds to finish, and stop all threads.

        A method that is still running afterwards is abandoned. Calling `stop` again has no effect.
        """
        if self.stopping:
            return
        self.stopping = True
        self._close_all_after_responding()
        for listener in self._extra_listeners:
            listener.close()
        if self._acceptor.is_alive():
            self.shutdown()
        self.server_close()
        connections = self._close_all_after_responding()  # include those accepted during shutdown
        deadline = time.monotonic() + grace_s
        for connection in connections:
            connection.join_thread(max(0.0, deadline - time.monotonic()))
            connection.abort()
        for connection in connections:
            connection.join_thread(THREAD_JOIN_TIMEOUT_S)
        for _, rejected in self._lingering_sockets:
            rejected.close()

    @property
    def connection_count(self) -> int:
        return len(self._connections)

    # Calls

    def limit_concurrent_large_calls(self, length: int, body_prefix: bytes = b"") -> AbstractContextManager[object]:
        """Return a context manager that bounds memory use by limiting the number of concurrent large calls.

        Hold it while reading and serving a call. Priority methods, recognised by `body_prefix`, never wait.
        """
        return (
            _NULL_CONTEXT
            if length < LARGE_CALL_THRESHOLD_BYTES or _peek_method_name(body_prefix) in self._priority_methods
            else self._large_call_semaphore
        )

    def register_function(self, function: Any = None, name: str | None = None) -> Any:
        """Register a function as an RPC method whose arguments are checked against its annotations, if any.

        Like the standard library's method, this also works as a decorator.
        """
        if function is None:
            return partial(self.register_function, name=name)
        name = name or function.__name__
        super().register_function(RpcMethod(name, function), name)
        return function

    def _marshaled_dispatch(  # type: ignore[override]  # typeshed declares str instead of bytes
        self, data: bytes, dispatch_method: Any = None, path: Any = None
    ) -> bytes:
        """Serve a call with the strict codec, which supports `<i8>`, instead of the standard library's codec."""
        return self.execute_call(data, synchronous=True)

    def execute_call(self, body: bytes, synchronous: bool = False) -> bytes:
        """Execute an RPC and return the response body, or b"" if another thread will send the response later.

        With `synchronous`, always wait for the result and return it.
        """
        connection = _current_connection()
        connection.deadline = math.inf
        method = "?"
        try:
            is_large = len(body) >= LARGE_CALL_THRESHOLD_BYTES and _peek_method_name(body) not in self._priority_methods
            with self._large_decode_lock if is_large else _NULL_CONTEXT:
                method, params = decode_call(body)
                value = self._dispatch(method, params)
                del params
            if isinstance(value, DeferredResponse):
                if not synchronous:
                    connection.respond_when_future_done(value.future, partial(self._encode_future, method))
                    value.start()
                    return b""
                value.start()
                value = value.future.result()
            response = _encode_result(value)
        except MalformedMessage as error:
            response = encode_fault(Fault.named("malformed", str(error)))
        except Exception as error:  # the caller gets a response whatever the method raises
            response = self._encode_error(method, error)
        connection.set_data_transfer_deadline(len(response))
        return response

    def _encode_future(self, method: str, future: ResponseFuture[Any]) -> bytes:
        failure = future.exception()
        if isinstance(failure, Exception):  # raising it here would create a reference cycle with this frame
            return self._encode_error(method, failure)
        try:
            return _encode_result(future.result())
        except Exception as error:
            return self._encode_error(method, error)

    def _encode_error(self, method: str, error: Exception) -> bytes:
        if not isinstance(error, Fault | BadArgument):
            log_warning(f"{method} failed:")
            log_exception(unwrap(error))
            if is_bug(error):
                self._on_warning(f"{method} method", f"failed to serve {method}: {describe_error(error)}")
        return encode_fault(exception_to_fault(method, error))

    def _dispatch(self, method: str, params: Any) -> Any:
        """Check access and call the method. Failures raise the faults that docs/wire.md specifies."""
        if reason := self.denial_reason(method):
            raise Fault.named("unauthorised", reason)
        connection = _current_connection()
        if method in self._priority_methods:
            connection.is_peer = True
        elif not connection.is_worker:
            self._admit_call(connection, method)
        return find_method(self.funcs, method)(*params)

    def _admit_call(self, connection: ServerConnection, method: str) -> None:
        """Recognise a worker by its call. Beyond the limit, reject clients, and workers whose reserve is used up."""
        if method in self._worker_methods:
            with self._admission_lock:
                connection.is_worker = not connection.is_reserved or self._has_reserve(for_workers=True)
        if connection.is_reserved and not connection.is_worker:
            connection.is_closing = True
            raise Fault.named("busy", self.connection_limit_message())

    def denial_reason(self, resource: str) -> str:
        """Return the reason to deny the current caller access to a method or page, or "" if access is allowed."""
        if self._access_policy is None:
            return ""
        caller = _current_connection()
        is_served = resource in self.funcs or resource in self.pages
        return self._access_policy.denial_reason(
            resource, caller.token, uses_tls=caller.uses_tls, host=caller.host, is_served=is_served
        )

    def is_open_on_loopback(self) -> bool:
        """Return True if the server needs no secret, and relies on being unreachable from other hosts."""
        requires_secret = self._access_policy is not None and self._access_policy.requires_secret()
        return not requires_secret and host_port.is_loopback(str(self.server_address[0]))

    def system_listMethods(self) -> list[str]:
        """Return the names of all RPC methods."""
        return super().system_listMethods()

    def system_methodHelp(self, method_name: str) -> str:
        """Return the documentation of an RPC method."""
        return find_method(self.funcs, method_name).__doc__ or ""

    def system_methodSignature(self, method_name: str) -> list[Any]:  # type: ignore[override]
        """Return a method's signatures, one per number of arguments: the result type, then the parameter types."""
        return find_method(self.funcs, method_name).signatures()

    # Connections

    def _close_all_after_responding(self) -> list[ServerConnection]:
        connections = self._list_connections()
        for connection in connections:
            connection.close_after_response()
        return connections

    def get_request(self) -> tuple[socket.socket, Any]:
        with back_off_on_accept_error():
            return super().get_request()

    def process_request(self, request: Any, client_address: Any) -> None:
        """Start a thread for a new connection, or reject the connection if there is no room for it."""
        with self._admission_lock:
            is_full = self._is_full()
            if is_full and sockets.is_closed_by_peer(request):  # Callers that gave up must not prolong an overload.
                return self._reject_connection(request, self.connection_limit_message())
            is_over_limit = is_full and not self._make_room()
            if is_over_limit and not self._has_reserve(for_workers=False):
                return self._reject_connection(request, self.connection_limit_message())
            self._connections[request] = ServerConnection(request, self.limits, is_reserved=is_over_limit)
        try:
            super().process_request(request, client_address)
        except RuntimeError:
            del self._connections[request]
            problem = "cannot start a thread: raise its limit of threads (ulimit -u, TasksMax) or of memory"
            self._on_warning("threads", problem)
            self._evictor.evict(self._list_connections(), CONNECTIONS_CLOSED_IF_EXHAUSTED)
            self._reject_connection(request, f"this node {problem}")

    def _list_connections(self) -> list[ServerConnection]:
        return list(self._connections.copy().values())

    def _is_full(self) -> bool:
        """Return True at the connection limit. Peers are exempt only up to an allowance, which bounds the total."""
        limit = self.limits.max_connections
        if self.connection_count < limit:
            return False
        counted = [each for each in self._list_connections() if not (each.is_reserved or each.is_evicted)]
        exempt_peers = min(sum(each.is_peer for each in counted), self.limits.reserved_connections)
        return len(counted) - exempt_peers >= limit

    def _has_reserve(self, *, for_workers: bool) -> bool:
        """Return True if the workers' or the peers' reserve has room. Until its first call, a caller may be a peer."""
        used = sum(each.is_reserved and each.is_worker == for_workers for each in self._list_connections())
        return used < self.limits.reserved_connections

    def _make_room(self) -> bool:
        """Warn about the connection limit, and evict one connection. Return False if none can be evicted."""
        evicted = self._evictor.evict(self._list_connections(), 1)
        problem = f"has reached its limit of {self.limits.max_connections} connections"
        if not evicted:
            subject, consequence = "connections", "rejects clients because none is idle"
        elif evicted[0].is_aborted:
            subject, consequence = "idle connections", "closes idle ones"
        else:
            subject, consequence = "waiting connections", "makes waiting callers take turns"
        self._on_warning(subject, f"{problem}, and {consequence}: {CONNECTION_LIMIT_REMEDY}")
        return bool(evicted)

    def _check_file_descriptors(self) -> None:
        """Warn and evict connections if few descriptors are free, because the node also needs some for its files."""
        try:
            with socket.socket(self.address_family) as probe:
                is_exhausted = is_near_open_file_limit(probe.fileno())
        except OSError as error:
            is_exhausted = error.errno in RESOURCE_EXHAUSTED_ERRNOS
        if is_exhausted:
            remedy = "raise its open file limit (ulimit -n, LimitNOFILE), or lower limits.max_connections"
            self._on_warning("file descriptors", f"has run out of file descriptors for connections: {remedy}")
            self._evictor.evict(self._list_connections(), CONNECTIONS_CLOSED_IF_EXHAUSTED)

    def finish_request(self, request: Any, client_address: Any) -> None:
        """Serve a connection on its own thread, after a TLS handshake if the client starts one."""
        connection = self._connections[request]
        connection.host = client_address[0]
        connection.attach_current_thread(f"{self.name}-{connection.host}:{client_address[1]}")
        if self._tls is None or not is_tls_handshake(request):
            return super().finish_request(request, client_address)
        connection.set_data_transfer_deadline()
        with TlsSocket(request, self._tls) as tls_socket:
            connection.socket, connection.uses_tls = tls_socket, True
            tls_socket.handshake()
            super().finish_request(tls_socket, client_address)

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
        self._check_file_descriptors()
        now = time.monotonic()
        for connection in self._list_connections():
            if connection.deadline < now:
                connection.abort_on_timeout()
        while self._lingering_sockets and self._lingering_sockets[0][0] < now:
            self._lingering_sockets.pop(0)[1].close()

    def connection_limit_message(self) -> str:
        return describe_connection_limit(self.limits)

    def _reject_connection(self, request: socket.socket, reason: str) -> None:
        """Send HTTP 503 and keep the socket open briefly, because closing it at once could discard the response."""
        with contextlib.suppress(OSError):
            request.setblocking(False)
            request.send(build_error_response(503, reason))
            request.shutdown(socket.SHUT_WR)
        self._lingering_sockets.append((time.monotonic() + REJECTED_SOCKET_LINGER_S, request))
        if len(self._lingering_sockets) > MAX_LINGERING_SOCKETS:
            self._lingering_sockets.pop(0)[1].close()


_match_method_name = re.compile(rb"<\?xml version='1\.0'\?><methodCall><methodName>(\w+)</methodName>").match


def _peek_method_name(body_prefix: bytes) -> str:
    """Return the method name at the start of a call from Glassraft's own encoder, or "" for any other call."""
    match = _match_method_name(body_prefix)
    return match[1].decode() if match else ""


def _current_connection() -> ServerConnection:
    caller = CURRENT_CALLER.get()
    assert isinstance(caller, ServerConnection)
    return caller


def _encode_result(value: Any) -> bytes:
    try:
        return encode_reply(value)
    except BadArgument as error:
        hint = "; the method may lack a return statement" if value is None else ""
        raise Fault.named("internal", f"the response cannot be encoded: {error}{hint}") from None


@contextlib.contextmanager
def back_off_on_accept_error() -> Iterator[None]:
    """Sleep before re-raising an error of `accept` that means a lack of file descriptors or memory.

    Without the pause, the accept loop would spin.
    """
    try:
        yield
    except OSError as error:
        if error.errno in RESOURCE_EXHAUSTED_ERRNOS:
            time.sleep(DEADLINE_CHECK_INTERVAL_S)
        raise


class ExtraAddressListener(TCPServer):
    """A listener that accepts connections at an additional address and passes them to the main server."""

    allow_reuse_address = not sockets.IS_WINDOWS
    request_queue_size = 128

    def __init__(self, server: TCPServer, family: socket.AddressFamily, address: Any) -> None:
        """Bind and listen. Raises `OSError` if the address is not available on this host."""
        self._server = server
        self.address_family = family
        super().__init__(address, BaseRequestHandler)
        self._acceptor = threading.Thread(
            target=self.serve_forever, args=(DEADLINE_CHECK_INTERVAL_S,), name=f"accept at {address[0]}", daemon=True
        )

    def start(self) -> None:
        self._acceptor.start()

    def close(self) -> None:
        if self._acceptor.is_alive():
            self.shutdown()
        self.server_close()

    def get_request(self) -> tuple[socket.socket, Any]:
        with back_off_on_accept_error():
            return super().get_request()

    def process_request(self, request: Any, client_address: Any) -> None:
        self._server.process_request(request, client_address)

    def shutdown_request(self, request: Any) -> None:
        self._server.shutdown_request(request)

    def handle_error(self, request: Any, client_address: Any) -> None:
        self._server.handle_error(request, client_address)


def bind_extra_listeners(
    server: TCPServer, addresses: Iterable[tuple[socket.AddressFamily, tuple[Any, ...]]]
) -> list[ExtraAddressListener]:
    """Return a listener on the server's port for each address that can be bound, and skip the others."""
    listeners: list[ExtraAddressListener] = []
    for family, (host, _, *ipv6_fields) in addresses:
        with contextlib.suppress(OSError):
            listeners.append(ExtraAddressListener(server, family, (host, server.server_address[1], *ipv6_fields)))
    return listeners
