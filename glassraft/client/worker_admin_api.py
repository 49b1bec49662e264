"""`Workers`, which lists, pauses and resumes workers, and conversions for the requests that workers send."""

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from glassraft.api_types import ClaimedJob, JobActionResult, WorkerDetails
from glassraft.client.transport import Transport
from glassraft.jobqueue.commands.records import Completion
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.tasks.job_specs import encode_job_as_json, normalise_job_spec


class ClaimedJobs(list[ClaimedJob]):
    """The list of jobs returned by `JobQueue.take`.

    Attributes:
        is_quiet: Whether the worker has been asked to stop claiming jobs (see `Workers.quiet`).
        supports_prefetch: Whether the cluster can grant extra jobs. It is False before state machine
            version 4, and for a call with neither `prefetch` nor `about`.
        supports_start: Whether the cluster accepts `start`, `complete` and `run_times`. The conditions are the same,
            but it needs version 5.
        completed: The result of each item of `complete`. If it is empty, report them with `complete_many`.
    """

    supports_start = False
    completed: Sequence[JobActionResult] = ()

    def __init__(self, jobs: Iterable[ClaimedJob], *, is_quiet: bool = False, supports_prefetch: bool = False) -> None:
        super().__init__(jobs)
        self.is_quiet = is_quiet
        self.supports_prefetch = supports_prefetch


class Workers:
    """A manager for listing, pausing (`quiet`) and resuming workers, available as `JobQueue.workers`.

    Its methods can raise the errors listed on `JobQueue`.
    """

    def __init__(self, calls: Transport) -> None:
        self._transport = calls

    def list(self) -> Sequence[WorkerDetails]:
        """Return the workers that contacted the leader in the last five minutes, sorted by name.

        Each dictionary includes the worker's name, its queues and the details that it reported. The list is kept
        only in the leader's memory, so it may be incomplete for a few seconds after a leader change.
        """
        workers: Sequence[WorkerDetails] = json.loads(self._transport.call("ListWorkers", changes=False)["workers"])
        return workers

    def quiet(self, worker: str) -> None:
        """Ask a worker to stop claiming new jobs. Its running jobs continue.

        `list` shows `quiet_pending` until the worker has acknowledged the request, which a leader change may undo
        before then.

        Args:
            worker: Name of the worker.

        Raises:
            Fault: `not_found` if the leader knows no worker with this name.
        """
        self._transport.call("QuietWorker", worker, True)

    def resume(self, worker: str) -> None:
        """Let a worker that was paused with `quiet` claim jobs again. The worker notices within about two seconds.

        Args:
            worker: Name of the worker.

        Raises:
            Fault: `not_found` if the leader knows no worker with this name.
        """
        self._transport.call("QuietWorker", worker, False)


def parse_claimed_jobs(response: Mapping[str, Any]) -> ClaimedJobs:
    jobs = json.loads(response["jobs"])
    claimed = ClaimedJobs(
        jobs, is_quiet=response.get("quiet", False), supports_prefetch=response.get("prefetch", False)
    )
    claimed.supports_start = response.get("start", False)
    claimed.completed = json.loads(response.get("completed", "[]"))
    return claimed


def error_for_rejected_job(response: Mapping[str, Any]) -> Fault:
    """Build the `Fault` for one job that was rejected in a request about several jobs."""
    return Fault.named(response["why"], response["message"], {"state": response["state"]})


def encode_job_success_report(item: Sequence[Any]) -> Sequence[Any]:
    """Convert a job's success report to wire format: `(job, token, result)`, plus any follow-up jobs."""
    job, token, result, *submit = item
    jobs = [json.loads(encode_job_as_json(normalise_job_spec(each))) for each in (submit[0] if submit else ())]
    return Completion(job, token, result, jobs).to_wire()
