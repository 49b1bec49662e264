"""Classes that combine concurrent requests to submit, complete or claim jobs into one RPC.

Each class defines the RPC for one item and the RPC for several. coalescer_base.py decides which of them to send.

A call must mean the same whether or not it is combined. `can_coalesce_submission` and `JobQueue.complete` therefore
keep some calls away from the coalescers, and a combined call leaves a request to be sent alone if in doubt.
"""

import json
import time
from collections.abc import Mapping, Sequence
from itertools import repeat
from typing import Any, NamedTuple

from glassraft.client.coalescer_base import RequestCoalescer
from glassraft.client.deduplicated_rpc_client import SessionClient
from glassraft.client.transport import Transport
from glassraft.client.worker_admin_api import ClaimedJobs, error_for_rejected_job, parse_claimed_jobs
from glassraft.errors import GlassraftError
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.validators import normalise_name
from glassraft.tasks.job_specs import duration_to_ms, has_dependencies_by_list_index


def can_coalesce_submission(spec: Mapping[str, Any]) -> bool:
    """Return whether a job means the same in a list of unrelated jobs as it does alone.

    A position in `after` would refer to another caller's job. A refusal would make all callers send their jobs again,
    and a replacement depends on the order of the calls.
    """
    return spec.get("on_conflict") in (None, "return") and not has_dependencies_by_list_index(spec)


class SubmitCoalescer(RequestCoalescer[str, dict[str, Any]]):
    """A combiner of concurrent job submissions into one SubmitMany RPC. Each caller gets a Submit response."""

    def __init__(self, session_client: SessionClient) -> None:
        super().__init__()
        self._session_client = session_client

    def _send_single_request(self, job: str) -> dict[str, Any]:
        return self._session_client.call("Submit", job)

    def _send_request_batch(self, jobs: Sequence[str]) -> Sequence[dict[str, Any] | None]:
        positions = _positions_with_distinct_keys(jobs)
        response = self._session_client.call("SubmitMany", f"[{','.join([jobs[each] for each in positions])}]")
        responses: list[dict[str, Any] | None] = [None] * len(jobs)
        for position, (job, how) in zip(positions, parse_submit_many_response(response), strict=True):
            responses[position] = {"job": job, "how": how}
        return responses


def _positions_with_distinct_keys(jobs: Sequence[str]) -> Sequence[int]:
    """Return the positions of all encoded jobs except those that repeat the key of an earlier one.

    The earlier job may end at once, for example because its dependency is dead. A separate command would then find
    the key free, whereas the same command would return the doomed job.
    """
    first_positions: dict[int | str, int] = {}
    for position, job in enumerate(jobs):
        key = json.loads(job).get("key") if '"key":' in job else None  # The search only saves parsing most jobs.
        first_positions.setdefault(normalise_name(key) if isinstance(key, str) else position, position)
    return list(first_positions.values())


def parse_submit_many_response(response: Mapping[str, Any]) -> Sequence[tuple[str, str]]:
    """Return each job's ID and whether it is "new", "existing" or "replaced", from a SubmitMany response."""
    outcomes = json.loads(response["how"]) if "how" in response else repeat("new")
    return list(zip(json.loads(response["jobs"]), outcomes, strict=False))


class JobCompletionRequest(NamedTuple):
    """A request to mark a job as succeeded, with the attempt's fencing token and its result as JSON."""

    job: str
    token: int
    result: str


class JobCompletionCoalescer(RequestCoalescer[JobCompletionRequest, str]):
    """A combiner of concurrent job completions into one CompleteMany RPC. Each caller gets its job's new state."""

    def __init__(self, transport: Transport) -> None:
        super().__init__()
        self._transport = transport

    def _send_single_request(self, request: JobCompletionRequest) -> str:
        return str(self._transport.call("Complete", *request)["state"])

    def _send_request_batch(self, requests: Sequence[JobCompletionRequest]) -> Sequence[str | GlassraftError]:
        encoded = ",".join(f"[{canonical(request.job)},{request.token},{request.result}]" for request in requests)
        responses = json.loads(self._transport.call("CompleteMany", f"[{encoded}]")["jobs"])
        return [
            str(response["state"]) if response["ok"] else error_for_rejected_job(response) for response in responses
        ]


class JobClaimCoalescer(RequestCoalescer[float, ClaimedJobs]):
    """A combiner of concurrent single-job claims into one Take RPC. Each item is a caller's monotonic deadline."""

    def __init__(self, session_client: SessionClient, worker: str, queues: str, lease_ms: int) -> None:
        super().__init__()
        self._session_client = session_client
        self._worker, self._queues, self._lease_ms = worker, queues, lease_ms

    def _send_single_request(self, deadline: float) -> ClaimedJobs:
        return self._claim_jobs(1, duration_to_ms(max(0.0, deadline - time.monotonic())))

    def _send_request_batch(self, deadlines: Sequence[float]) -> Sequence[ClaimedJobs | None]:
        """Claim one job per caller without waiting. Callers that are left without a job then ask alone.

        A caller whose time is up is spared that only if no job was ready. A short response does not show this,
        because the size of the jobs' arguments may have limited it.
        """
        jobs = self._claim_jobs(len(deadlines), 0)
        now = time.monotonic()
        unserved = [
            None if (jobs or deadline > now) and not jobs.is_quiet else ClaimedJobs((), is_quiet=jobs.is_quiet)
            for deadline in deadlines[len(jobs) :]
        ]
        return [*(ClaimedJobs([job]) for job in jobs), *unserved]

    def _claim_jobs(self, count: int, wait_ms: int) -> ClaimedJobs:
        params = self._worker, self._queues, count, self._lease_ms, wait_ms
        return parse_claimed_jobs(self._session_client.call("Take", *params, wait_s=wait_ms / 1000))
