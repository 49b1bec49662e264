"""The guard that keeps a node from serving clients once its files may be damaged.

After a failure, the node rejects new requests and fails those in progress, with faults that clients of every release
retry on another node. A response that is computed after the failure is never sent.
"""

import contextlib
import threading
import time
from collections.abc import Callable
from concurrent.futures import InvalidStateError
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.payload_checksums import DamagedPayload
from glassraft.replica.loop_inputs import Completion, RequestNotServed
from glassraft.rpc.response_future import ResponseFuture
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.storage.node_identity import DamagedFile, DiskFailed

QUEUE_DAMAGE_ERRORS: Final = (DamagedFile, DamagedPayload)

PAUSE_TO_VERIFICATION_TIME_RATIO: Final = 9
"""After a verification that finds nothing, none runs for this multiple of its duration, which caps the cost at 10%."""


class DamageGuard:
    """The requests that a node is serving, and the switch that ends them all. Thread-safe."""

    def __init__(self, node_id: int) -> None:
        self._name = f"n{node_id}"
        self.has_failed = False
        self.on_failure: Callable[[BaseException], None] = lambda error: self.fail_all_requests()
        """Called with an error that shows damage. It must call `fail_all_requests`."""
        self.verify_queue: Callable[[], None] = lambda: None
        """Raises `DamagedFile` if the queue file is damaged."""
        self.deferred_responses: set[ResponseFuture[Any]] = set()
        self.completions_by_thread: dict[int, Completion] = {}
        self._verification_lock = threading.Lock()
        self._next_verification_at = 0.0

    def fail_all_requests(self) -> None:
        """Fail the requests in progress. A Raft loop that has raised an error would never answer them."""
        self.has_failed = True
        for future in self.deferred_responses.copy():
            with contextlib.suppress(InvalidStateError):  # it has just been answered
                future.set_exception(self.make_fault("shutting_down"))
        for completion in self.completions_by_thread.copy().values():
            completion.deliver_result(RequestNotServed("shutting_down"))

    def make_fault(self, name: str) -> Fault:
        """Return the fault `not_leader` for a request that had no effect, or `shutting_down` for one in progress."""
        return Fault.named(name, f"{self._name} has stopped serving after an error; use another node")

    def call(self, function: Callable[..., Any], params: tuple[Any, ...]) -> Any:
        """Call an RPC method and return its result, unless the node fails before the call ends."""
        if self.has_failed:
            raise self.make_fault("not_leader")
        try:
            value = function(*params)
        except Exception as error:
            self.check_error_for_damage(error)
            if not self.has_failed:
                raise
        finally:
            self.completions_by_thread.pop(threading.get_ident(), None)
        if self.has_failed:
            raise self.make_fault("shutting_down")
        return value

    def check_error_for_damage(self, error: Exception) -> None:
        """Report a failure if an error that was raised while reading the queue was caused by damage.

        Damage can cause almost any exception, but so can a bug, and a request that meets a bug must not stop one node
        after another. The checksums decide.
        """
        if self.has_failed or isinstance(error, Fault | BadArgument | DiskFailed | TimeoutError):
            return
        if isinstance(error, QUEUE_DAMAGE_ERRORS):
            return self.on_failure(error)
        with self._verification_lock:
            started_at = time.monotonic()
            if self.has_failed or started_at < self._next_verification_at:
                return
            try:
                self.verify_queue()
            except DamagedFile as damage:
                self.on_failure(damage)
            except DiskFailed:  # the original error stands
                return
            ended_at = time.monotonic()
            self._next_verification_at = ended_at + PAUSE_TO_VERIFICATION_TIME_RATIO * (ended_at - started_at)
