"""The server registers a `DeferredResponse` before it starts it."""

import threading
import xmlrpc.client

from glassraft.rpc.method_argument_checking import DeferredResponse
from glassraft.rpc.response_future import ResponseFuture

TIMEOUT_S = 20.0


def test_response_is_sent_while_start_is_still_running(served, connect):
    """In a node, `start` may keep running the Raft loop for other clients after this call's command is applied."""
    may_return = threading.Event()

    def respond_then_block() -> DeferredResponse[str]:
        future: ResponseFuture[str] = ResponseFuture()

        def start() -> None:
            future.set_result("early")
            may_return.wait(2 * TIMEOUT_S)

        return DeferredResponse(future, start)

    served.server.register_function(respond_then_block, "Early")
    try:
        assert connect(served.port).call("Early", timeout_s=TIMEOUT_S) == "early"
    finally:
        may_return.set()


def test_deferred_response_is_started_for_a_standard_client(served):
    def respond() -> DeferredResponse[str]:
        future: ResponseFuture[str] = ResponseFuture()
        return DeferredResponse(future, start=lambda: future.set_result("started"))

    served.server.register_function(respond, "Respond")
    with xmlrpc.client.ServerProxy(f"http://127.0.0.1:{served.port}") as proxy:
        assert proxy.Respond() == "started"
