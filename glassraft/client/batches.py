"""Handles for a named set of jobs (`Batch`) and for an operation on all jobs that match a filter (`Bulk`).

Like a `Job`, each handle is a string that holds its ID and queries the queue on demand. `wait` polls.
"""

import math
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any, Final, NamedTuple, overload

from glassraft.api_types import BatchDetails, BulkDetails
from glassraft.attempts.current_job_context import free_worker_slot_while_waiting
from glassraft.client.busy_backoff import skip_poll_if_busy
from glassraft.client.stalled_waits import StallDetector
from glassraft.client.wait_for_jobs import MIN_POLL_TIMEOUT_S, convert_no_quorum_to_timeout, timeout_to_seconds
from glassraft.errors import NotFinished
from glassraft.tasks.job_handle import Job
from glassraft.tasks.job_specs import JobSpec, build_job_spec, get_task_name, normalise_job_spec
from glassraft.tasks.times import Duration, instant_to_ms

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue
    from glassraft.tasks.registry import Submittable


INITIAL_POLL_INTERVAL_S: Final = 0.02
MAX_POLL_INTERVAL_S: Final = 1.0


class Batch(str):
    """A handle for a batch: a named set of jobs that can be awaited or depended on as a whole.

    Create one with `JobQueue.batch`. The handle is a string that holds the batch's ID, so other jobs can depend
    on it with `after=[batch]`. A batch is finished once it is closed and all its jobs have finished.

    As a context manager, it closes the batch on exit. If the block raises an exception, the batch stays open, so
    that an incomplete batch never counts as finished.

    Example:

        with queue.batch("invoices 2026-11") as batch:
            for customer in customers:
                batch.submit(invoice, customer)
        queue.submit(total.options(after=[batch]), "2026-11")

    Attributes:
        name: Name of the batch.
    """

    __slots__ = ("_queue", "name")
    _queue: "JobQueue"
    name: str

    @classmethod
    def of(cls, queue: "JobQueue", id: str, name: str) -> "Batch":
        """Create a handle without checking that the batch exists. Applications normally use `JobQueue.batch`.

        Args:
            queue: The client that the handle calls.
            id: ID of the batch.
            name: Name of the batch.
        """
        batch = cls(id)
        batch._queue = queue
        batch.name = name
        return batch

    @property
    def id(self) -> str:
        """The batch's ID as a plain string."""
        return str(self)

    def __enter__(self) -> "Batch":
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None:
            self.close()

    @overload
    def submit[**P, R](self, task: "Submittable[P, R]", /, *args: P.args, **kwargs: P.kwargs) -> Job[R]: ...
    @overload
    def submit(self, task: str, /, *args: Any, kwargs: Mapping[str, Any] | None = None, **options: Any) -> Job[Any]: ...
    def submit(self, task: Any, /, *args: Any, **kwargs: Any) -> Job[Any]:
        """Submit one job to the batch and return the job.

        Args:
            task: A task or a task name, as for `JobQueue.submit`.
            *args: Positional arguments for the task.
            **kwargs: Keyword arguments for a task object, or job options for a task name.

        Raises:
            Fault: `batch_closed` if the batch is closed.
        """
        return self.submit_many([build_job_spec(task, args, kwargs)])[0]

    def submit_many(self, jobs: Iterable[JobSpec]) -> list[Job[Any]]:
        """Submit several jobs to the batch and return them in order.

        Args:
            jobs: Job specs, as for `JobQueue.submit_many`.

        Raises:
            Fault: `batch_closed` if the batch is closed.
            PartlySubmitted: Only some of the jobs were submitted.
        """
        return self._queue.submit_many({**normalise_job_spec(job), "batch": self.name} for job in jobs)

    def close(self) -> dict[str, int]:
        """Close the batch to new jobs, so that it can finish, and return its job counts by state."""
        return self._queue.close_batch(self.name)

    def refresh(self, timeout: float = math.inf) -> BatchDetails:
        """Fetch the batch's current details, as `JobQueue.get_batch` does.

        Args:
            timeout: Seconds to wait for a response, capped at the client's `timeout_s`.
        """
        return self._queue.get_batch(self.name, timeout=timeout)

    @property
    def counts(self) -> dict[str, int]:
        """The number of the batch's jobs in each state. Each access queries the queue."""
        return self.refresh()["counts"]

    def wait(self, timeout: Duration | None = None) -> dict[str, int]:
        """Wait until the batch is closed and all its jobs have finished, successfully or not.

        Args:
            timeout: Seconds or another duration to wait, or None to wait indefinitely.

        Returns:
            The number of jobs in each state.

        Raises:
            NotFinished: The timeout expired first. The jobs keep running.
        """
        timeout = timeout_to_seconds(timeout)
        stall_detector = StallDetector(self._queue, timeout)
        must_free_slot = timeout != 0
        with convert_no_quorum_to_timeout(f"batch {self.name} has finished", timeout), ExitStack() as stack:
            for call_timeout_s, pause_s in iter_poll_timeouts_and_pauses(timeout):
                with skip_poll_if_busy(is_last=not pause_s):
                    status = self.refresh(call_timeout_s)
                    if status["is_finished"]:
                        return status["counts"]
                if must_free_slot:  # An inline queue runs jobs here, so poll again without a pause.
                    stack.enter_context(free_worker_slot_while_waiting())
                    must_free_slot = False
                else:
                    stall_detector.check([self])
                    time.sleep(pause_s)
        raise make_batch_timeout_error(self, timeout)


class BulkProgress(NamedTuple):
    """The progress of a bulk operation.

    Attributes:
        is_done: Whether the operation has finished.
        fraction: Fraction of the candidate jobs examined so far, from 0 to 1.
        changed: Number of jobs that were cancelled (or asked to stop), retried or purged.
        refused: Number of matching jobs that could not be changed, such as a job that cannot be purged because an
            unfinished job depends on it.
    """

    is_done: bool
    fraction: float
    changed: int
    refused: int


class Bulk(str):
    """A handle for a bulk operation, which cancels, retries or purges all jobs that match a filter.

    `JobQueue.cancel_where`, `retry_where` and `purge_where` return one. The handle is a string that holds the
    operation's ID. The queue performs the operation in small steps, whether or not a client waits for it, and
    keeps its status for a day after it finishes.
    """

    __slots__ = ("_queue",)
    _queue: "JobQueue"

    @classmethod
    def of(cls, queue: "JobQueue", id: str) -> "Bulk":
        """Create a handle without checking that the operation exists. Applications normally use `JobQueue.bulk`.

        Args:
            queue: The client that the handle calls.
            id: ID of the bulk operation.
        """
        bulk = cls(id)
        bulk._queue = queue
        return bulk

    @property
    def id(self) -> str:
        """The bulk operation's ID as a plain string."""
        return str(self)

    def refresh(self, timeout: float = math.inf) -> BulkDetails:
        """Fetch the bulk operation's current details, as `JobQueue.get_bulk` does.

        Args:
            timeout: Seconds to wait for a response, capped at the client's `timeout_s`.
        """
        return self._queue.get_bulk(self, timeout=timeout)

    @property
    def progress(self) -> BulkProgress:
        """The bulk operation's current progress. Each access queries the queue."""
        return parse_bulk_progress(self.refresh())

    def wait(self, timeout: Duration | None = None) -> BulkProgress:
        """Wait for the bulk operation to finish and return its final progress.

        Args:
            timeout: Seconds or another duration to wait, or None to wait indefinitely.

        Raises:
            NotFinished: The timeout expired first. The operation continues.
        """
        timeout = timeout_to_seconds(timeout)
        with convert_no_quorum_to_timeout(f"bulk operation {self} has finished", timeout):
            for status in poll_with_backoff(self.refresh, timeout):
                if status["is_done"]:
                    return parse_bulk_progress(status)
        raise make_bulk_timeout_error(self, timeout)


def parse_bulk_progress(status: BulkDetails) -> BulkProgress:
    """Extract a bulk operation's progress (fraction done and job counts) from a GetBulk response."""
    return BulkProgress(status["is_done"], status["done"] / 1_000, status["changed"], status["refused"])


def encode_job_filter(filters: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a job filter to wire format: no None values, a task as its name, and times as epoch milliseconds."""
    wire = {name: value for name, value in filters.items() if value is not None}
    if "task" in wire:
        wire["task"] = get_task_name(wire["task"])
    for name in ("before", "since"):
        if name in wire:
            wire[f"{name}_ms"] = instant_to_ms(wire.pop(name))
    return wire


def make_batch_timeout_error(batch: str, timeout: float | None) -> NotFinished:
    return NotFinished(f"batch {batch} did not finish within {timeout:g} s; it was not cancelled")


def make_bulk_timeout_error(bulk: str, timeout: float | None) -> NotFinished:
    return NotFinished(f"bulk operation {bulk} did not finish within {timeout:g} s; it continues on the cluster")


def poll_with_backoff[T](fetch: Callable[[float], T], timeout: float | None) -> Iterator[T]:
    """Yield the result of `fetch(call_timeout_s)` at increasing intervals until the timeout expires."""
    for call_timeout_s, pause_s in iter_poll_timeouts_and_pauses(timeout):
        with skip_poll_if_busy(is_last=not pause_s):
            yield fetch(call_timeout_s)
        time.sleep(pause_s)


def iter_poll_timeouts_and_pauses(timeout: float | None) -> Iterator[tuple[float, float]]:
    """Yield, for each poll, its RPC timeout and the pause after it, in seconds. Pauses double; the last is 0.

    Any positive timeout allows two polls, because an inline queue runs jobs between them.
    """
    remaining_s = math.inf if timeout is None else timeout
    deadline = time.monotonic() + remaining_s
    pause_s = INITIAL_POLL_INTERVAL_S
    while remaining_s > 0:
        yield max(remaining_s, MIN_POLL_TIMEOUT_S), min(pause_s, remaining_s)
        pause_s = min(MAX_POLL_INTERVAL_S, 2 * pause_s)
        remaining_s = deadline - time.monotonic()
    yield MIN_POLL_TIMEOUT_S, 0.0
