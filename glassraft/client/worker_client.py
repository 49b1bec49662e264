"""The requests of a worker, from the records of jobqueue/commands/records.py to the RPCs of docs/wire.md.

`Worker` uses this client directly, and job_claim_api.py wraps it for applications. Only Take needs a session. Fencing
tokens make the other requests about an attempt safe to retry.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final

from glassraft.api_types import JobActionResult, LeaseRenewal, UnknownTaskAdvice
from glassraft.client.command_sizes import split_by_request_size_limit
from glassraft.client.deduplicated_rpc_client import SessionClient
from glassraft.client.transport import Transport
from glassraft.client.worker_admin_api import ClaimedJobs
from glassraft.jobqueue.canonical_json import canonical, encode_in_order
from glassraft.jobqueue.commands.commands import DEFAULT_PREFETCH_BYTES
from glassraft.jobqueue.commands.records import Completion, Failure, Outcome, Release, Renewal
from glassraft.jobqueue.validators import MAX_ERROR_BYTES, MAX_TRACEBACK_BYTES
from glassraft.rpc.codec import escape_invalid_xml_chars
from glassraft.rpc.leader_client import long_poll
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.tasks.wire_jobs import encode_job

_WAIT_POSITION_IN_TAKE: Final = 7


@dataclass(slots=True)
class ClaimRequest:
    """The parameters of the Take RPC. `JobQueue.take` describes them."""

    worker: str
    queues: Sequence[str] | Mapping[str, int]
    count: int
    lease_ms: int
    wait_ms: int = 0
    about: Mapping[str, Any] = field(default_factory=dict)
    prefetch: int = 0
    prefetch_bytes: int = DEFAULT_PREFETCH_BYTES
    start: bool = False
    completions: Sequence[Outcome] = ()
    max_attempts: Mapping[str, int] = field(default_factory=dict)
    options: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)


class LeaseRenewals(list[LeaseRenewal]):
    """The list of responses returned by `JobQueue.extend`.

    Attributes:
        is_quiet: Whether the worker has been asked to stop claiming jobs. Only a call with `about` reports that.
    """

    is_quiet = False


class WorkerClient:
    """The thread-safe sender of a worker's requests."""

    def __init__(self, transport: Transport, sessions: SessionClient) -> None:
        self._transport = transport
        self._sessions = sessions

    def claim(self, request: ClaimRequest) -> ClaimedJobs:
        queues = dict(request.queues) if isinstance(request.queues, Mapping) else list(request.queues)
        with long_poll(_WAIT_POSITION_IN_TAKE):
            response = self._sessions.call(
                "Take",
                *(request.worker, canonical(queues), request.count, request.lease_ms, request.wait_ms),
                *(canonical(request.about), request.prefetch, request.prefetch_bytes, request.start),
                *_encode_outcome_params(request.completions, map(_encode_outcome, request.completions)),
                *(canonical(request.max_attempts), encode_in_order(request.options)),
                wait_s=request.wait_ms / 1_000,
                keeps_number=request.start,
            )
        jobs = json.loads(response["jobs"])
        claimed = ClaimedJobs(jobs, is_quiet="quiet" in response, supports_prefetch="prefetch" in response)
        claimed.completed = json.loads(response.get("completed", "[]"))
        return claimed

    def renew(self, worker: str, renewals: Iterable[Renewal], lease_ms: int, about: Mapping[str, Any]) -> LeaseRenewals:
        responses = LeaseRenewals()
        for chunk in split_by_request_size_limit(encode_in_order(each.to_wire()) for each in renewals):
            response = self._transport.call("Extend", worker, lease_ms, f"[{','.join(chunk)}]", canonical(about))
            responses.is_quiet = response.get("quiet", False)
            responses += json.loads(response["jobs"])
        return responses

    def report(self, outcomes: Sequence[Outcome]) -> Sequence[JobActionResult]:
        """Report outcomes of one type, in as many requests as their size requires. Return a response for each."""
        try:
            return self._report_in_parts(outcomes)
        except Fault as fault:  # A node of 0.11.0, which may lead during a rolling upgrade, rejects `pending_calls`.
            older = [replace(each, pending_calls=()) if isinstance(each, Release) else each for each in outcomes]
            if fault.name != "bad_argument" or older == list(outcomes):
                raise
            return self._report_in_parts(older)

    def _report_in_parts(self, outcomes: Sequence[Outcome]) -> Sequence[JobActionResult]:
        items = list(map(_encode_outcome, outcomes))
        sized = (item + canonical(each.progress) for item, each in zip(items, outcomes, strict=True))
        responses: list[JobActionResult] = []
        for chunk in split_by_request_size_limit(sized):
            part = slice(len(responses), len(responses) + len(chunk))
            params = _encode_outcome_params(outcomes[part], items[part])
            responses += json.loads(self._transport.call(f"{outcomes[0].op}Many", *params)["jobs"])
        return responses

    def report_one(self, outcome: Outcome) -> str:
        """Report an outcome and return the job's new state, or raise the `Fault` that rejects it."""
        [response] = self.report([outcome])
        if not response["ok"]:
            raise error_for_rejected_job(response)
        return response["state"]

    def tell_tasks(self, worker: str, tasks: Iterable[str], queue: str, unknown: str) -> UnknownTaskAdvice:
        advice: UnknownTaskAdvice = self._transport.call("TellTasks", worker, canonical(sorted(tasks)), queue, unknown)
        return advice

    def tell_modules(self, *params: object, timeout_s: float | None) -> Mapping[str, Any]:
        response: Mapping[str, Any] = self._transport.call("TellModules", *params, timeout_s=timeout_s, changes=False)
        return response

    def tell_problem(self, worker: str, queues: Iterable[str], problem: str, about: Mapping[str, Any]) -> None:
        self._transport.call("TellProblem", worker, canonical(list(queues)), problem, canonical(about))

    def tell_end(self, worker: str, life: str) -> None:
        self._transport.call("TellEnd", worker, life)


def error_for_rejected_job(response: Mapping[str, Any]) -> Fault:
    """Build the `Fault` for one job that was rejected in a request about several jobs."""
    return Fault.named(response["why"], response["message"], {"state": response["state"]})


def _encode_outcome_params(outcomes: Sequence[Outcome], items: Iterable[str]) -> tuple[str, str, str]:
    """Return the JSON lists of the encoded items, their run times and their progress reports."""
    run_ms, progress = [each.run_ms for each in outcomes], [each.progress for each in outcomes]
    has_run_times = any(each is not None for each in run_ms)
    return (
        f"[{','.join(items)}]",
        canonical(run_ms if has_run_times else None),
        canonical(progress if any(progress) else None),
    )


def _encode_outcome(outcome: Outcome) -> str:
    """Return an outcome's JSON item. Texts are cut as the node would cut them, so that they fit the request."""
    match outcome:
        case Completion(submit=[_, *_] as specs):
            outcome = replace(outcome, submit=[json.loads(encode_job(each).text) for each in specs])
        case Failure(error=error, traceback=traceback):
            traceback = escape_invalid_xml_chars(traceback[-MAX_TRACEBACK_BYTES:])[-MAX_TRACEBACK_BYTES:]
            outcome = replace(outcome, error=_shorten_error(error), traceback=traceback)
        case Release(reason=reason):
            outcome = replace(outcome, reason=_shorten_error(reason))
    return encode_in_order(outcome.to_wire())


def _shorten_error(text: str) -> str:
    return escape_invalid_xml_chars(text[:MAX_ERROR_BYTES])[:MAX_ERROR_BYTES]
