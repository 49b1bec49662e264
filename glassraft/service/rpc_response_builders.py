"""Conversion of a command's result into its RPC response.

The completions in this module are resolved inside the Raft loop, so they must be fast and must not raise.
"""

from collections.abc import Callable
from concurrent.futures import InvalidStateError
from typing import Any

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical_json import encode_json_without_validation
from glassraft.jobqueue.machine.store import Rejection
from glassraft.jobqueue.stored_messages import reword_job_results, reword_message
from glassraft.replica.custom_commands import format_value
from glassraft.replica.loop_inputs import CommandApplied, Completion, RequestResult
from glassraft.rpc.codec import encode_reply
from glassraft.rpc.response_future import ResponseFuture
from glassraft.rpc.xmlrpc_faults import FAULT_KIND_BY_NAME, Fault
from glassraft.service.replica_access import QueueBackend
from glassraft.storage.queue_store import QueueStore

ResponseBuilder = Callable[[int, dict[str, Any]], dict[str, Any]]
"""A function that builds a response from a command's log index and result. It may raise a `Fault`."""


class CommandFuture(ResponseFuture[dict[str, Any]]):
    """The future for a client command's RPC response, which the Raft loop completes with a result or a fault."""

    def __init__(self, backend: QueueBackend, build_response: ResponseBuilder) -> None:
        super().__init__()
        self.event_fields: dict[str, Any] = {}
        """Additional fields, such as the log index, for the entry that records this RPC in the node's event log."""
        self._backend = backend
        self._build_response = build_response

    def deliver_result(self, result: RequestResult) -> None:
        """Set the response from the command's result. Exceptions go to the client, so they cannot stop the loop."""
        try:
            self._set_response(result)
        except InvalidStateError:
            return  # the node has found damage, and has already sent a fault

    def _set_response(self, result: RequestResult) -> None:
        try:
            index, value = unwrap_command_result(self._backend, result)
            self.event_fields["index"] = index
            if isinstance(value.get("jobs"), list):
                self.event_fields["jobs"] = len(value["jobs"])
            response = self._build_response(index, value)
        except Fault as fault:
            self.set_exception(fault.with_traceback(None))  # the traceback would form a reference cycle
        except Exception as error:
            self.set_exception(error)
        else:
            self.set_result(response)


class ClaimedJobsFuture(Completion):
    """The callback of a request to claim jobs, which reads those jobs before any other command can change them.

    The request's own thread sends the response, because it may be large and the client may be slow to read it.
    """

    __slots__ = ("_queue", "jobs_json")

    def __init__(self, queue: QueueStore) -> None:
        super().__init__()
        self._queue = queue
        self.jobs_json = "[]"

    def deliver_result(self, result: RequestResult) -> None:
        if isinstance(result, CommandApplied) and result.outcome.response:
            response = result.outcome.response
            tokens = {ids.parse_job_id(job): token for job, token in response["jobs"]}
            prefetched = set(list(tokens)[len(tokens) - response.get("prefetched", 0) :])
            self.jobs_json = self._queue.reader_in_current_transaction().encode_claimed_jobs(tokens, prefetched)
        super().deliver_result(result)


def unwrap_command_result(backend: QueueBackend, result: RequestResult | None) -> tuple[int, dict[str, Any]]:
    """Return the log index and the state machine's result of a command, or raise the matching `Fault`."""
    if not isinstance(result, CommandApplied):
        raise backend.make_rpc_error_for_unserved_request(result)
    outcome = result.outcome
    if outcome.rejection is not None:
        raise _make_fault(outcome.rejection)
    return outcome.executed_index or result.index, reword_response(outcome.response or {})


def reword_response(response: dict[str, Any]) -> dict[str, Any]:
    """Return a command's result with its messages reworded. The original may be kept for a retry."""
    if isinstance(response.get("reason"), str):
        return response | {"reason": reword_message(response["reason"])}
    if isinstance(response.get("jobs"), list):
        return response | {"jobs": reword_job_results(response["jobs"])}
    return response


def _make_fault(rejection: Rejection) -> Fault:
    """Return the fault with the rejection's name, or `rejected` if a custom command has chosen a name of its own."""
    if rejection.code_name in FAULT_KIND_BY_NAME:
        return Fault.named(rejection.code_name, reword_message(rejection.message), rejection.detail)
    fault = Fault.named("rejected", rejection.message, rejection.detail)
    fault.detail["rejection"] = rejection.code_name
    return fault


# Response builders


def build_checked_response(build_response: ResponseBuilder, index: int, result: dict[str, Any]) -> dict[str, Any]:
    """Build the response to a custom command, and raise a `Fault` if XML-RPC cannot represent it.

    The server would also report that, but cannot tell the caller that the command has taken effect.
    """
    try:
        response = build_response(index, result)
        encode_reply(response)
    except (BadArgument, TypeError, ValueError) as error:
        problem = f"its response {format_value(result)} cannot be sent: {error}"
        raise Fault.named("internal", f"the command was applied as entry {index}, but {problem}") from None
    return response


def build_default_response(index: int, result: dict[str, Any]) -> dict[str, Any]:
    """Return the state machine's result, with nested lists and objects encoded as JSON strings."""
    return {
        name: encode_json_without_validation(value) if isinstance(value, dict | list) else value
        for name, value in result.items()
    }


def build_submit_many_response(index: int, result: dict[str, Any]) -> dict[str, Any]:
    """Return the response to SubmitMany: the job IDs and the log index of the command."""
    return {**build_default_response(index, result), "index": index}


def build_submit_response(index: int, result: dict[str, Any]) -> dict[str, Any]:
    """Return the response to Submit: the job ID and the log index of the command."""
    key_conflict = {"how": result["how"][0]} if "how" in result else {}
    return {"job": result["jobs"][0], "index": index, **key_conflict}


def build_single_job_response(index: int, result: dict[str, Any]) -> dict[str, Any]:
    """Return the new job state from a command about one job, or raise a `Fault` if it was rejected for that job."""
    item = result["jobs"][0]
    if not item["ok"]:
        raise Fault.named(item["why"], item["message"], {"state": item.get("state", "")})
    return {"state": item["state"]}
