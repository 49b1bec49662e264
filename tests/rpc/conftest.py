"""What the tests of the wire share: servers that leave nothing behind, and clients that speak raw bytes."""

import re
import socket
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.rpc.call_context import CURRENT_CALLER, Caller
from glassraft.rpc.client import Connection
from glassraft.rpc.faults import Fault
from glassraft.rpc.server import RpcServer, ServerLimits

PATIENCE_S = 20.0
"""How long a test waits for what surely comes, on a machine that is busy with other things."""


class Gate:
    """A method that waits until the test opens it, and who asked meanwhile."""

    def __init__(self) -> None:
        self.entered = threading.Semaphore(0)
        self.opened = threading.Event()
        self.callers: list[Caller] = []

    def wait(self) -> str:
        """Waits for the test."""
        self.callers.append(CURRENT_CALLER.get())
        self.entered.release()
        assert self.opened.wait(PATIENCE_S)
        return "opened"


class Promise:
    """A method whose answers the test gives, from its own thread."""

    def __init__(self) -> None:
        self.entered = threading.Semaphore(0)
        self.answers: list[Future[Any]] = []
        self.callers: list[Caller] = []
        self.threads: list[str] = []

    def give(self) -> Future[str]:
        """Is answered by the test."""
        answer: Future[str] = Future()
        self.answers.append(answer)
        self.callers.append(CURRENT_CALLER.get())
        self.threads.append(threading.current_thread().name)
        CURRENT_CALLER.get().send_when_done(answer)
        self.entered.release()
        return answer


def echo(value: str) -> str:
    """Gives a string back."""
    return value


def echo_struct(value: dict[str, Any]) -> dict[str, Any]:
    """Gives a struct back."""
    return value


def echo_array(value: list[Any]) -> list[Any]:
    """Gives an array back."""
    return value


def echo_bytes(value: bytes) -> bytes:
    """Gives bytes back."""
    return value


def echo_double(value: float) -> float:
    """Gives a double back."""
    return value


def echo_boolean(value: bool) -> bool:
    """Gives a boolean back."""
    return value


def count(number: int, step: int = 1) -> int:
    """Adds a step."""
    return number + step


def refuse(kind: str) -> str:
    """Refuses in the way asked for."""
    if kind == "fault":
        raise Fault.named("not_leader", "n2 is not the leader", {"leader_id": 3, "port": 7403})
    if kind == "argument":
        raise BadArgument("count must be from 1 to 1000, not 0")
    raise ZeroDivisionError("nobody foresaw this")


def short_refuse(kind: str) -> Future[str]:
    """Refuses in the way asked for, and never waits."""
    refuse(kind)
    raise AssertionError


def nothing() -> str:
    """Returns what cannot travel."""
    return None  # type: ignore[return-value]


class Served:
    """A running server with the methods above."""

    def __init__(self, limits: ServerLimits, **options: Any) -> None:
        self.gate = Gate()
        self.promise = Promise()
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
            "ShortRefuse": short_refuse,
            "Gate": self.gate.wait,
            "Promise": self.promise.give,
            "Vital": echo,
            "Nothing": nothing,
        }.items():
            self.server.register_function(function, name)
        self.port = self.server.port
        self.server.start()


@pytest.fixture
def serve() -> Iterator[Callable[..., Served]]:
    """Start servers with given limits; at the end they are stopped, and no thread of theirs is left."""
    started: list[Served] = []

    def start(options: dict[str, Any] | None = None, **limits: Any) -> Served:
        started.append(Served(ServerLimits(**limits), **(options or {})))
        return started[-1]

    yield start
    for served in started:
        served.gate.opened.set()
        served.server.stop(grace_s=5.0)
    for thread in threading.enumerate():
        if thread.name.startswith("test-"):
            thread.join(PATIENCE_S)  # one whose client went by itself may be at its very end
            assert not thread.is_alive(), thread.name


@pytest.fixture
def served(serve: Callable[..., Served]) -> Served:
    """One server with the usual limits."""
    return serve()


@pytest.fixture
def connect() -> Iterator[Callable[[int], Connection]]:
    """Open our own client's connections; closed at the end."""
    opened: list[Connection] = []

    def open_to(port: int) -> Connection:
        opened.append(Connection("127.0.0.1", port, connect_timeout_s=PATIENCE_S))
        return opened[-1]

    yield open_to
    for connection in opened:
        connection.close()


class Raw:
    """A client that sends whatever bytes a test wants, and reads until the server closes."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S)
        self._incoming = self.socket.makefile("rb")

    def send(self, data: bytes) -> None:
        self.socket.sendall(data)

    def read_some(self) -> bytes:
        return self.socket.recv(65536)

    def read_all(self) -> bytes:
        return self._incoming.read()

    def read_answer(self) -> tuple[bytes, bytes]:
        """The next answer's head and body."""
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
def raw() -> Iterator[Callable[[int], Raw]]:
    """Open raw connections; closed at the end."""
    opened: list[Raw] = []

    def open_to(port: int) -> Raw:
        opened.append(Raw(port))
        return opened[-1]

    yield open_to
    for client in opened:
        client.close()
