"""Fixtures for the RPC tests: servers that are checked for leaked threads, and clients that send raw bytes."""

import re
import socket
import threading
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.rpc.call_context import CURRENT_CALLER, Caller
from glassraft.rpc.client import Connection
from glassraft.rpc.method_argument_checking import DeferredResponse
from glassraft.rpc.response_future import ResponseFuture
from glassraft.rpc.server import RpcServer, ServerLimits
from glassraft.rpc.xmlrpc_faults import Fault

TIMEOUT_S = 20.0
"""Seconds to wait for an expected event. The value is generous so that tests pass on a loaded host."""


class Gate:
    """An RPC method that records its callers and blocks until the test sets `opened`."""

    def __init__(self) -> None:
        self.entered = threading.Semaphore(0)
        self.opened = threading.Event()
        self.callers: list[Caller] = []

    def wait(self) -> str:
        """Block until the test opens the gate."""
        self.callers.append(CURRENT_CALLER.get())
        self.entered.release()
        assert self.opened.wait(TIMEOUT_S)
        return "opened"


class DeferredMethod:
    """An RPC method that returns futures, which the test resolves from its own thread."""

    def __init__(self) -> None:
        self.entered = threading.Semaphore(0)
        self.responses: list[ResponseFuture[Any]] = []
        self.callers: list[Caller] = []

    def defer(self) -> DeferredResponse[str]:
        """Return a future for the test to resolve."""
        future: ResponseFuture[str] = ResponseFuture()
        self.responses.append(future)
        self.callers.append(CURRENT_CALLER.get())
        return DeferredResponse(future, start=self.entered.release)


def echo(value: str) -> str:
    """Return the string unchanged."""
    return value


def echo_struct(value: dict[str, Any]) -> dict[str, Any]:
    """Return the struct unchanged."""
    return value


def echo_array(value: list[Any]) -> list[Any]:
    """Return the array unchanged."""
    return value


def echo_bytes(value: bytes) -> bytes:
    """Return the bytes unchanged."""
    return value


def echo_double(value: float) -> float:
    """Return the double unchanged."""
    return value


def echo_boolean(value: bool) -> bool:
    """Return the boolean unchanged."""
    return value


def count(number: int, step: int = 1) -> int:
    """Adds a step."""
    return number + step


def refuse(kind: str) -> str:
    """Raise a `Fault`, a `BadArgument` or an unexpected exception, depending on `kind`."""
    if kind == "fault":
        raise Fault.named("not_leader", "n2 is not the leader", {"leader_id": 3, "port": 7403})
    if kind == "argument":
        raise BadArgument("count must be from 1 to 1000, not 0")
    raise ZeroDivisionError("nobody foresaw this")


def fail_nonblocking(kind: str) -> DeferredResponse[str]:
    """Raise the error that `kind` selects, from a non-blocking method."""
    refuse(kind)
    raise AssertionError


def return_none() -> str:
    """Return None, which the codec cannot encode."""
    return None  # type: ignore[return-value]


class ServerHarness:
    """A running RPC server with the test methods registered."""

    def __init__(self, limits: ServerLimits, **options: Any) -> None:
        self.gate = Gate()
        self.deferred_method = DeferredMethod()
        self.server = RpcServer("127.0.0.1", 0, limits=limits, name="test", priority_methods=("Vital",), **options)
        for name, function in {
            "Echo": echo,
            "EchoStruct": echo_struct,
            "EchoArray": echo_array,
            "EchoBytes": echo_bytes,
            "EchoDouble": echo_double,
            "EchoBoolean": echo_boolean,
            "Count": count,
            "Refuse": refuse,
            "ShortRefuse": fail_nonblocking,
            "Gate": self.gate.wait,
            "Promise": self.deferred_method.defer,
            "Vital": echo,
            "Nothing": return_none,
        }.items():
            self.server.register_function(function, name)
        self.port = self.server.port
        self.server.start()


@pytest.fixture
def serve() -> Iterator[Callable[..., ServerHarness]]:
    """Return a function that starts a server with the given limits. Teardown checks that no server thread leaks."""
    started: list[ServerHarness] = []

    def start(options: dict[str, Any] | None = None, **limits: Any) -> ServerHarness:
        started.append(ServerHarness(ServerLimits(**limits), **(options or {})))
        return started[-1]

    yield start
    for served in started:
        served.gate.opened.set()
        served.server.stop(grace_s=5.0)
    for thread in threading.enumerate():
        if thread.name.startswith("test-"):
            thread.join(TIMEOUT_S)  # may still be exiting if its client disconnected first
            assert not thread.is_alive(), thread.name


@pytest.fixture
def served(serve: Callable[..., ServerHarness]) -> ServerHarness:
    """A running server with the default limits."""
    return serve()


@pytest.fixture
def connect() -> Iterator[Callable[[int], Connection]]:
    """Return a function that creates a `Connection` to a local port. Teardown closes the connections."""
    opened: list[Connection] = []

    def open_to(port: int) -> Connection:
        opened.append(Connection("127.0.0.1", port, connect_timeout_s=TIMEOUT_S))
        return opened[-1]

    yield open_to
    for connection in opened:
        connection.close()


class RawClient:
    """A socket client that sends arbitrary bytes and reads raw HTTP responses."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S)
        self._incoming = self.socket.makefile("rb")

    def send(self, data: bytes) -> None:
        self.socket.sendall(data)

    def read_some(self) -> bytes:
        return self.socket.recv(65536)

    def read_all(self) -> bytes:
        return self._incoming.read()

    def read_response(self) -> tuple[bytes, bytes]:
        """Return the header and the body of the next HTTP response."""
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            line = self._incoming.readline()
            assert line, "the connection ended"
            head += line
        length = re.search(rb"(?i)\r\ncontent-length: (\d+)\r\n", head)
        assert length, head
        return head, self._incoming.read(int(length[1]))

    def close(self) -> None:
        self._incoming.close()
        self.socket.close()


@pytest.fixture
def connect_raw() -> Iterator[Callable[[int], RawClient]]:
    """Return a function that connects a `RawClient` to a local port. Teardown closes the clients."""
    opened: list[RawClient] = []

    def open_to(port: int) -> RawClient:
        opened.append(RawClient(port))
        return opened[-1]

    yield open_to
    for client in opened:
        client.close()
