"""`Workers`, which lists, pauses and resumes workers, and the list of jobs that a worker claims."""

import json
from collections.abc import Iterable, Sequence

from glassraft.api_types import ClaimedJob, JobActionResult, WorkerDetails
from glassraft.client.transport import Transport


class ClaimedJobs(list[ClaimedJob]):
    """The list of jobs returned by `JobQueue.take`.

    Attributes:
        is_quiet: Whether the worker has been asked to stop claiming jobs (see `Workers.quiet`).
        supports_prefetch: Whether the cluster can grant extra jobs. It is False for a call with neither `prefetch` nor
            `about`.
        supports_start: Whether the cluster accepts `start`, `complete` and `run_times`. The condition is the same.
        completed: The result of each item of `complete`. If it is empty, report them with `complete_many`.
    """

    completed: Sequence[JobActionResult] = ()

    def __init__(self, jobs: Iterable[ClaimedJob], *, is_quiet: bool = False, supports_prefetch: bool = False) -> None:
        super().__init__(jobs)
        self.is_quiet = is_quiet
        self.supports_prefetch = self.supports_start = supports_prefetch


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
