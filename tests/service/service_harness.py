"""A harness that calls a node's service methods directly on the test's thread, without an RPC server."""

import json
from typing import Any

import pytest

from glassraft.replica.raft_loop_threads import RaftLoopDriver
from glassraft.rpc.call_context import CURRENT_CALLER, Caller
from glassraft.rpc.method_argument_checking import DeferredResponse
from glassraft.rpc.response_future import ResponseFuture
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.service import NodeService
from tests.replica.fakes import ReplicaHarness

CLUSTER = "c0ffee"
SESSION = "0123456789abcdef0123456789abcdef"
ADDRESSES = {1: ("127.0.0.1", 7401), 2: ("127.0.0.1", 7402), 3: ("127.0.0.1", 7403)}
JOB = '{"task": "nothing"}'


class FakeCaller(Caller):
    """A caller that invokes the service's methods as the RPC server does."""

    def __init__(self, service: NodeService) -> None:
        self.methods = service.rpc_handlers() | {"AppendEntries": service.raft_methods.append_entries}
        self.alive = True
        self.error: Exception | None = None
        """The exception to raise when a deferred response is sent, if any."""

    def call(self, method: str, *params: Any) -> Any:
        """Call a method and return its result, waiting if the result is deferred. Faults are raised."""
        token = CURRENT_CALLER.set(self)
        try:
            value = self.methods[method](*params)
            if isinstance(value, DeferredResponse):
                value.future.add_done_callback(self._send)
                value.start()
                return value.future.result(timeout=20)
            return value
        finally:
            CURRENT_CALLER.reset(token)

    def is_connected(self) -> bool:
        return self.alive

    def _send(self, future: ResponseFuture[Any]) -> None:
        if self.error is not None:
            raise self.error


class ServiceHarness:
    """A `NodeService` with its driver and a replica whose dependencies are fakes."""

    def __init__(self, size: int, clock: Any = None) -> None:
        self.bench = ReplicaHarness(size=size, **({} if clock is None else {"clock": clock}))
        self.failures: list[BaseException] = []
        self.driver = RaftLoopDriver(self.bench.replica, self.failures.append)
        self.bench.replica.addresses.update({id: ADDRESSES[id] for id in range(1, size + 1)})
        self.service = NodeService(1, CLUSTER)
        self.service._backend.job_waiters = self.bench.job_waiters
        self.service.attach_replica_and_storage(self.bench.replica, self.driver, self.bench.queue, self.bench.writer)  # type: ignore[arg-type]
        self.client = FakeCaller(self.service)
        self.call = self.client.call

    def responses(self) -> list[tuple[str, str]]:
        """Return the method and the outcome of each response in the event log."""
        self.bench.writer.flush()
        events = [json.loads(line) for line in self.bench.writer.since(0, 10_000)[0]]
        return [(event["method"], event["outcome"]) for event in events if event["event"] == "answer"]


def raises_fault(name: str) -> Any:
    """Return a context manager that expects a `Fault` with the given name."""
    return pytest.raises(Fault, check=lambda error: error.name == name)
