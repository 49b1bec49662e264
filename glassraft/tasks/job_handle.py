"""`Job`, the client's handle for a submitted job.

A handle is a string that holds the job's ID. It caches no state, so each property and method that reports on the
job queries the queue.
"""

from typing import TYPE_CHECKING, NamedTuple, Self

from glassraft.api_types import JobDetails

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue
    from glassraft.tasks.times import Duration


class Progress(NamedTuple):
    """The progress that a job last reported with `CurrentJob.progress`.

    Attributes:
        fraction: Fraction of the work that is done, from 0 to 1, or None if the job reported none.
        note: A status message, which may be empty.
    """

    fraction: float | None
    note: str


def parse_job_progress(details: JobDetails) -> Progress | None:
    """Extract the progress from a job's details, or return None if the job has reported none."""
    if "fraction" not in details and "note" not in details:
        return None
    return Progress(details.get("fraction"), details.get("note", ""))


class JobId(str):
    """A job's ID as a string subclass. This is the base class of `Job` and `AsyncJob`."""

    __slots__ = ("how",)
    how: str
    """Whether the submission that returned this handle created a job or found one with the same unique key.

    It is `"new"`, or `"existing"` or `"replaced"` if this job already held the submitted key. It is empty if the
    handle did not come from a submission.
    """

    @property
    def id(self) -> str:
        """The job's ID as a plain string. Sorting IDs sorts the jobs in submission order."""
        return str(self)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({str(self)!r})"

    def __copy__(self) -> Self:
        return self

    def __deepcopy__(self, memo: object) -> Self:
        return self

    def __reduce__(self) -> tuple[type[str], tuple[str]]:
        """Pickle the handle as a plain string, because a client's connections cannot be sent to another process."""
        return str, (str(self),)


class Job[R](JobId):
    """A handle for a submitted job, generic in the task's return type.

    `JobQueue.submit`, `Task.submit` and `JobQueue.job` return one. The handle is a string that holds the job's
    ID, so it can be printed, stored, serialized as JSON and passed to any method that takes an ID. Pickling it
    produces a plain string. Its methods and properties can raise the errors listed on `JobQueue`, including the
    fault `not_found` once the job has been pruned or purged.
    """

    __slots__ = ("_queue",)
    _queue: "JobQueue"

    @classmethod
    def of(cls, queue: "JobQueue", id: str, how: str = "") -> Job[R]:
        """Create a handle without checking that the job exists. Applications normally use `JobQueue.job`.

        Args:
            queue: The client that the handle calls.
            id: ID of the job.
            how: Value of the `how` attribute.
        """
        job: Job[R] = cls(id)
        job._queue = queue
        job.how = how
        return job

    @property
    def state(self) -> str:
        """The job's current state. Each access queries the queue.

        An unfinished job is `"waiting"`, `"scheduled"`, `"ready"` or `"running"`. A finished job is
        `"succeeded"`, `"dead"` or `"cancelled"`.
        """
        return self.refresh()["state"]

    @property
    def progress(self) -> Progress | None:
        """The progress that the job last reported, or None. Each access queries the queue."""
        return parse_job_progress(self.refresh())

    def refresh(self) -> JobDetails:
        """Fetch the job's current details and history, as `JobQueue.get` does."""
        return self._queue.get(self)

    def wait(self, timeout: "Duration | None" = None) -> bool:
        """Wait for the job to finish, successfully or not.

        Args:
            timeout: Seconds or another duration to wait, or None to wait indefinitely.

        Returns:
            True if the job has finished, or False if the timeout expired first.
        """
        return bool(self._queue.wait([self], timeout))

    def result(self, timeout: "Duration | None" = None) -> R:
        """Wait for the job to finish and return its result.

        The result of a typed task that is registered in this process is converted to its return annotation.

        Args:
            timeout: Seconds or another duration to wait, or None to wait indefinitely. The job keeps running
                after a timeout.

        Raises:
            JobFailed: The job is dead or was cancelled.
            NotFinished: The timeout expired first.
            BadArgument: The stored result does not fit a typed task's return annotation.
        """
        value: R = self._queue.result(self, timeout)
        return value

    def cancel(self) -> str:
        """Cancel the job, as `JobQueue.cancel` does.

        Returns:
            `"cancelled"`, or `"running"` if the job is running and was asked to stop.

        Raises:
            Fault: `wrong_state` if the job has succeeded or is dead.
        """
        return self._queue.cancel(self)

    def retry(self, attempts: int = 0) -> str:
        """Run the dead or cancelled job again, as `JobQueue.retry` does, and return its new state.

        Args:
            attempts: Number of new attempts to allow, or 0 for the job's original `max_attempts`.

        Raises:
            Fault: `wrong_state` if the job is neither dead nor cancelled, `key_held` if another job holds its
                key, or `full` if its queue is full.
        """
        return self._queue.retry(self, attempts)
