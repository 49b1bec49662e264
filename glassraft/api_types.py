"""The `TypedDict` types of the dictionaries that the public API returns. Import them from `glassraft`.

At run time the values are plain dictionaries. A key that ends in `_ms` is in milliseconds: a timestamp in cluster
time since the Unix epoch, or a duration. Dictionaries whose keys are data, such as job counts by state, have an
ordinary `dict` type. Nodes of an earlier release may omit some keys.

tests/client/test_api_types.py compares these types with real responses.
"""

from typing import Any, NotRequired, Required, TypedDict

# Jobs


class _MaybeStale(TypedDict):
    stale_ms: NotRequired[int]
    """Time since the responding follower was last up to date. Present only in a stale read."""


_Transition = TypedDict("_Transition", {"from": str, "to": str})  # `from` is a keyword.


class HistoryEvent(_Transition):
    """One change of a job. `from` and `to` are its states before and after; `from` is "" for the submission."""

    n: int
    """Position in the job's history, starting at 1."""
    ms: int
    """Timestamp of the event."""
    event: str
    """What happened, such as "submitted", "taken" or "failed"."""
    attempt: int
    """Number of the job's latest attempt, or 0 before the first."""
    token: int
    """Fencing token of that attempt, or 0."""
    worker: NotRequired[str]
    """Name of the worker that ran the attempt."""
    error: NotRequired[str]
    """Error message or reason."""
    traceback: NotRequired[str]
    """Formatted traceback. Only the job's last 10 are kept."""


class _JobBase(TypedDict):
    id: str
    """ID of the job."""
    queue: str
    """Name of its queue."""
    task: str
    """Name of its task."""
    priority: int
    """From -1000 to 1000. Higher priorities run first."""
    submitted_ms: int
    """Timestamp of the submission."""
    attempt: int
    """Number of times that a worker has claimed the job."""
    failures: int
    """Number of failed attempts since the submission or the last manual retry."""
    max_attempts: int
    """Number of failures after which the job is dead."""


class _JobStatus(_JobBase):
    state: str
    """One of "waiting", "scheduled", "ready", "running", "succeeded", "dead" or "cancelled"."""
    at_ms: int
    """Timestamp at which the job becomes or became due."""
    attempts_allowed: NotRequired[int]
    """Limit that a manual retry set in place of `max_attempts`."""
    worker: NotRequired[str]
    """Name of the worker that claimed the job last."""
    fraction: NotRequired[float]
    """Reported progress, from 0 to 1."""
    note: NotRequired[str]
    """Reported progress message."""
    error: NotRequired[str]
    """Latest error, or the reason for cancellation. Absent once the job has succeeded."""
    finished_ms: NotRequired[int]
    """Timestamp at which the job finished."""
    tags: NotRequired[list[str]]
    """Its tags, sorted."""
    batch: NotRequired[str]
    """Name of its batch."""
    partition: NotRequired[str]
    """Name of its queue partition."""


class JobSummary(_JobStatus):
    """A job as `JobQueue.list` returns it by default."""

    arguments: str
    """The first 200 characters of its arguments as JSON, for display."""


class JobDetails(_JobStatus, _MaybeStale):
    """A job as `JobQueue.get` and `Job.refresh` return it. An option that was not set is absent."""

    args: list[Any]
    """Positional arguments for the task."""
    kwargs: dict[str, Any]
    """Keyword arguments for the task."""
    history: list[HistoryEvent]
    """Its last 50 events, oldest first."""
    never_started: int
    """Number of consecutive claims that expired before the job started."""
    releases: int
    """Number of consecutive attempts that ended with a release."""
    waits_for: int
    """Number of dependencies that it is still waiting for."""
    result: NotRequired[Any]
    """The task's return value, if the job has succeeded."""
    token: NotRequired[int]
    """Fencing token of the running attempt."""
    taken_ms: NotRequired[int]
    """Timestamp of the latest claim."""
    lease_until_ms: NotRequired[int]
    """Timestamp at which the running attempt's lease expires."""
    cancel_requested_ms: NotRequired[int]
    """Timestamp at which the running job was asked to stop."""
    unknown_since_ms: NotRequired[int]
    """Timestamp since which workers have released the job because they do not know its task."""
    prune_ms: NotRequired[int]
    """Timestamp from which the finished job may be deleted."""
    after: NotRequired[list[str]]
    """IDs of the jobs and batches that it depends on."""
    on_dependency: NotRequired[str]
    """Either "cancel" or "run": what happens if a dependency does not succeed."""
    delay_ms: NotRequired[int]
    """Delay that starts when its last dependency finishes."""
    deadline_ms: NotRequired[int]
    """Timestamp from which no attempt may start."""
    timeout_ms: NotRequired[int]
    """Maximum duration of one attempt."""
    lease_ms: NotRequired[int]
    """Duration of its leases."""
    backoff_base_ms: NotRequired[int]
    """Delay before the first retry."""
    backoff_factor: NotRequired[int]
    """Growth of the delay per failure, in thousandths."""
    backoff_cap_ms: NotRequired[int]
    """Maximum delay before a retry."""
    backoff_delays: NotRequired[str]
    """Exact retry delays in milliseconds, as a JSON array."""
    key: NotRequired[str]
    """Name that makes the job unique within its queue."""
    unique_for_ms: NotRequired[int]
    """Duration for which the job keeps its key after finishing."""
    retention_ms: NotRequired[int]
    """Duration for which the finished job is kept."""
    on_dead: NotRequired["OnDeadJob"]
    """The job that is submitted if this one dies."""
    trace: NotRequired[dict[str, str]]
    """Trace context in which the task runs."""


class JobPage(_MaybeStale):
    """The result of `JobQueue.list`."""

    jobs: list[JobSummary]
    """The jobs, newest first."""
    next: str
    """Value of `after` for the next page, or "" on the last page."""


class FullJobPage(_MaybeStale):
    """The result of `JobQueue.list` with `full=True`."""

    jobs: list[JobDetails]
    """The jobs, newest first."""
    next: str
    """Value of `after` for the next page, or "" on the last page."""


class JobOutcome(TypedDict):
    """A finished job, as `JobQueue.wait` returns it."""

    id: str
    """ID of the job."""
    state: str
    """One of "succeeded", "dead" or "cancelled"."""
    result: NotRequired[Any]
    """The task's return value, if the job succeeded."""
    error: NotRequired[str]
    """Last error or the reason for cancellation, if the job did not succeed."""


class _ItemResult(TypedDict):
    job: str
    """ID of the job."""
    ok: bool
    """Whether the request was accepted for this job."""
    why: NotRequired[str]
    """Name of the fault, if `ok` is False."""
    message: NotRequired[str]
    """Explanation of the fault, if `ok` is False."""
    cancel_requested: NotRequired[bool]
    """True if the job is running and has been asked to stop."""


class JobActionResult(_ItemResult):
    """The result for one job of `JobQueue.cancel_many`, `retry_many`, `complete_many` and similar methods."""

    state: str
    """The job's state afterwards, or "" if the job does not exist."""


# Job templates


class BackoffOptions(TypedDict, total=False):
    """The `backoff` option in wire format."""

    base_ms: int
    """Delay before the first retry."""
    factor: int
    """Growth of the delay per failure, in thousandths."""
    cap_ms: int
    """Maximum delay before a retry."""
    delays_ms: list[int]
    """Exact delays, used instead of the other keys. The last one repeats."""


class _JobTemplate(TypedDict, total=False):
    task: Required[str]
    """Name of the task."""
    queue: str
    """Name of the queue."""
    priority: int
    """From -1000 to 1000. Higher priorities run first."""
    delay_ms: int
    """Delay between the submission and the earliest start."""
    start_within_ms: int
    """Duration from the submission after which no attempt may start."""
    timeout_ms: int
    """Maximum duration of one attempt."""
    max_attempts: int
    """Number of failures after which the job is dead."""
    backoff: BackoffOptions
    """Delays before retries."""
    lease_ms: int
    """Duration of the job's leases."""
    key: str
    """Name that makes the job unique within its queue."""
    unique_for_ms: int
    """Duration for which the job keeps its key after finishing."""
    on_conflict: str
    """One of "return", "replace" or "refuse": what happens if another job holds the key."""
    partition: str
    """Name of the queue partition."""
    retention_ms: int
    """Duration for which the finished job is kept."""
    tags: list[str]
    """The job's tags, sorted."""
    trace: dict[str, str]
    """Trace context in which the task runs."""


class OnDeadJob(_JobTemplate, total=False):
    """A job that is submitted when another one dies. An option that was not set is absent."""

    args: str
    """Positional arguments that follow the dead job's ID, as a JSON array."""
    kwargs: str
    """Keyword arguments, as a JSON object."""
    at_ms: int
    """Timestamp of the earliest start."""
    deadline_ms: int
    """Timestamp from which no attempt may start."""


class ScheduleJob(_JobTemplate, total=False):
    """The job that a schedule submits. An option that was not set is absent."""

    args: list[Any]
    """Positional arguments for the task."""
    kwargs: dict[str, Any]
    """Keyword arguments for the task."""
    after: list[str]
    """IDs of the jobs and batches that it depends on."""
    on_dependency: str
    """Either "cancel" or "run": what happens if a dependency does not succeed."""
    batch: str
    """Name of the batch that it is added to."""
    on_dead: OnDeadJob
    """The job that is submitted if this one dies."""


# Queues and the cluster


class PartitionLimits(TypedDict, total=False):
    """The limits of one queue partition. If a key is absent, the queue's default for partitions applies."""

    max_running: int | None
    """Maximum number of running jobs, or None for no limit."""
    rate: list[int] | None
    """Rate limit as `[starts, milliseconds]`, or None for no limit."""


class QueueSettings(TypedDict, total=False):
    """A queue's settings. `JobQueue.set_queue` returns all of them, and reads omit those that have their default."""

    paused: bool
    """Whether workers get no jobs from the queue."""
    max_running: int | None
    """Maximum number of running jobs, or None for no limit."""
    rate: list[int] | None
    """Rate limit as `[starts, milliseconds]`, or None for no limit."""
    fair: bool
    """Whether partitions are served round-robin."""
    partition_max_running: int | None
    """Default `max_running` of each partition."""
    partition_rate: list[int] | None
    """Default `rate` of each partition."""
    partitions: dict[str, PartitionLimits | None]
    """Only the overrides that this `set_queue` call named, with None for a removed one."""


class PartitionCounts(TypedDict):
    """The job counts of one queue partition."""

    partition: str
    """Name of the partition, or "" for the jobs that have none."""
    ready: int
    """Number of ready jobs."""
    running: int
    """Number of running jobs."""


class QueueDetails(TypedDict):
    """The result of `JobQueue.get_queue`."""

    queue: str
    """Name of the queue."""
    jobs: dict[str, int]
    """Its job counts, as in `Stats["queues"]`."""
    settings: QueueSettings
    """The settings that differ from their defaults."""
    exceptions: dict[str, PartitionLimits]
    """Overrides by partition name."""
    partitions: list[PartitionCounts]
    """A page of the partitions that have ready or running jobs, sorted by name."""
    next: str
    """Value of `start` for the next page, or "" on the last page."""


class Stats(_MaybeStale):
    """The result of `JobQueue.stats`."""

    queues: dict[str, dict[str, int]]
    """Per queue, the nonzero job counts by state, and the totals "submitted", "completed" and "failed"."""
    states: dict[str, int]
    """Number of jobs in each state, over all queues."""
    rates: dict[str, dict[str, float]]
    """Per recently active queue, the growth of its totals per second over the last minute."""
    oldest_ready_ms: dict[str, int]
    """Per queue with ready jobs, the longest time that one has been ready."""
    settings: dict[str, QueueSettings]
    """Per configured queue, the settings that differ from their defaults."""
    troubles: list[str]
    """The leader's health warnings."""
    now_ms: int
    """Timestamp of these statistics."""
    applied_index: int
    """Index of the last log entry that they include."""


class ClusterSettings(TypedDict):
    """The cluster-wide settings, as `JobQueue.set_cluster` returns them."""

    payload_bytes: int
    """Maximum size of each of a job's `args`, `kwargs` and result, as JSON."""
    max_unfinished: int
    """Maximum number of unfinished jobs per queue."""
    max_queues: int
    """Maximum number of queues."""
    max_sessions: int
    """Maximum number of client sessions."""
    max_bytes: int
    """Amount of data in a node's queue file above which new jobs are rejected."""
    unknown_task_for: float
    """Seconds after which a job is dead if no worker knows its task."""
    cancel_grace: float
    """Seconds for which a running job may continue after it is asked to stop."""
    retention_succeeded: float
    """Seconds for which a succeeded job is kept by default."""
    retention_dead: float
    """Seconds for which a dead job is kept by default."""
    retention_cancelled: float
    """Seconds for which a cancelled job is kept by default."""
    kept_succeeded: int
    """Maximum number of succeeded jobs kept per queue."""
    kept_dead: int
    """Maximum number of dead jobs kept per queue."""
    kept_cancelled: int
    """Maximum number of cancelled jobs kept per queue."""
    paused: int
    """1 if no job may start, otherwise 0."""


class NodeHealth(TypedDict):
    """The leader's view of one node."""

    machine: int
    """Highest state machine version that the node supports, or 0 if it has not responded recently."""
    shortage: str
    """Why the node has no space for new jobs, or ""."""
    clock_ahead_ms: int | None
    """How far its clock is ahead of the median of all nodes, or None if that is unknown."""


class ClusterDetails(TypedDict):
    """The result of `JobQueue.get_cluster`."""

    settings: ClusterSettings
    """The cluster-wide settings."""
    machine_version: int
    """State machine version that the cluster uses."""
    nodes: dict[str, NodeHealth]
    """Health by node ID. Empty unless a cluster's leader responds."""
    troubles: list[str]
    """The leader's health warnings."""


# Batches and bulk operations


class BatchDetails(TypedDict):
    """The result of `JobQueue.get_batch` and `Batch.refresh`."""

    id: str
    """ID of the batch."""
    name: str
    """Name of the batch."""
    is_open: bool
    """Whether jobs can still be added."""
    is_finished: bool
    """Whether the batch is closed and all its jobs have finished."""
    jobs: int
    """Number of jobs that were ever added."""
    counts: dict[str, int]
    """Number of jobs in each state. A deleted job counts under its last state."""
    opened_ms: int
    """Timestamp at which the batch was opened."""
    closed_ms: NotRequired[int]
    """Timestamp at which it was closed."""
    finished_ms: NotRequired[int]
    """Timestamp at which it finished."""


class BatchPage(TypedDict):
    """The result of `JobQueue.list_batches`."""

    batches: list[BatchDetails]
    """The batches, newest first."""
    next: str
    """Value of `after` for the next page, or "" on the last page."""


class JobFilter(TypedDict, total=False):
    """The filter of a bulk operation. A job must match every key that is present."""

    state: str
    """State of the job."""
    queue: str
    """Name of its queue."""
    task: str
    """Name of its task."""
    tag: str
    """One of its tags."""
    batch: str
    """Name of its batch."""
    partition: str
    """Name of its queue partition."""
    before_ms: int
    """Timestamp before which it was submitted."""


class BulkDetails(TypedDict):
    """The result of `JobQueue.get_bulk` and `Bulk.refresh`."""

    id: str
    """ID of the bulk operation."""
    op: str
    """One of "Cancel", "Retry" or "Purge"."""
    filter: JobFilter
    """The filter that selects its jobs."""
    is_done: bool
    """Whether the operation has finished."""
    done: int
    """Progress in thousandths."""
    looked_at: int
    """Number of jobs examined so far."""
    changed: int
    """Number of jobs that were cancelled (or asked to stop), retried or purged."""
    refused: int
    """Number of matching jobs that could not be changed."""
    began_ms: int
    """Timestamp at which the operation started."""
    finished_ms: NotRequired[int]
    """Timestamp at which it finished."""


# Schedules


class ScheduleVersion(TypedDict):
    """The result of `Schedules.set`."""

    version: int
    """A number that increases each time the schedule is set."""
    due_ms: int | None
    """Timestamp of the next run, or None if there is none."""


class ScheduleRun(TypedDict):
    """The result of `Schedules.run`."""

    event: str
    """One of "fired", "skipped" or "refused"."""
    job: str
    """ID of the submitted job, or ""."""
    reason: str
    """Why no job was submitted, or ""."""


class ScheduleEvent(TypedDict):
    """One run in a schedule's history."""

    n: int
    """Position in the history, starting at 1."""
    ms: int
    """Timestamp of the run."""
    event: str
    """One of "fired", "skipped" or "refused"."""
    due_ms: NotRequired[int]
    """Timestamp at which the run was due. Absent for a manual run."""
    job: NotRequired[str]
    """ID of the submitted job."""
    reason: NotRequired[str]
    """Why no job was submitted."""


class _ScheduleBase(TypedDict):
    name: str
    """Name of the schedule."""
    version: int
    """A number that increases each time the schedule is set."""
    overlap: str
    """One of "skip", "allow" or "cancel": what happens if the previous job is unfinished."""
    catch_up: str
    """One of "one", "none" or "all": how many jobs are submitted for missed runs."""
    every_ms: NotRequired[int]
    """Interval between runs. A schedule has either this or `cron`."""
    cron: NotRequired[str]
    """Five-field cron expression."""
    zone: NotRequired[str]
    """Time zone of `cron`."""
    due_ms: NotRequired[int]
    """Timestamp of the next run, if there is one."""
    last_job: NotRequired[str]
    """ID of the job that it submitted last."""
    held: NotRequired[str]
    """A warning that the schedule cannot run because the leader lacks its time zone."""


class ScheduleSummary(_ScheduleBase):
    """A schedule as `Schedules.list` returns it."""

    task: str
    """Name of its job's task."""
    queue: str
    """Name of its job's queue."""


class ScheduleDetails(_ScheduleBase):
    """The result of `Schedules.get`."""

    job: ScheduleJob
    """The job that it submits."""
    history: list[ScheduleEvent]
    """Its last 50 runs, oldest first."""


# Workers


class WorkerDetails(TypedDict):
    """A worker as `Workers.list` returns it. The optional keys are present if the worker reported them."""

    worker: str
    """Name of the worker."""
    queues: list[str]
    """Names of the queues that it serves."""
    quiet: bool
    """Whether it has been asked to stop claiming jobs."""
    seen_ms: int
    """Time since it last contacted the leader."""
    host: NotRequired[str]
    """Name of its host."""
    pid: NotRequired[int]
    """Its process ID."""
    slots: NotRequired[int]
    """Number of jobs that it can run concurrently."""
    running: NotRequired[int]
    """Number of jobs that it is running."""
    executor: NotRequired[str]
    """Where it runs jobs, such as "processes" or "threads"."""
    life: NotRequired[str]
    """ID of its incarnation, which changes at each start."""


class ClaimedJob(_JobBase):
    """A job as `JobQueue.take` returns it. Its `max_attempts` reflects any manual retry."""

    token: int
    """Fencing token of this attempt."""
    args: list[Any]
    """Positional arguments for the task."""
    kwargs: dict[str, Any]
    """Keyword arguments for the task."""
    after: list[str]
    """IDs of the jobs and batches that it depended on."""
    releases: int
    """Number of consecutive attempts that ended with a release."""
    lease_until_ms: int
    """Timestamp at which the lease expires."""
    lease_ms: int | None
    """The job's own lease duration, or None."""
    timeout_ms: int | None
    """Maximum duration of the attempt, or None."""
    deadline_ms: int | None
    """Timestamp from which no attempt may start, or None."""
    trace: NotRequired[dict[str, str]]
    """Trace context in which the task runs."""


class LeaseRenewal(_ItemResult):
    """The result for one job of `JobQueue.extend`."""

    lease_until_ms: NotRequired[int]
    """Timestamp at which the renewed lease expires, if `ok` is True."""
    state: NotRequired[str]
    """The job's state, or "" if the job does not exist. Present if `ok` is False."""


class UnknownTaskAdvice(TypedDict):
    """The result of `JobQueue.tell_unknown`."""

    others: bool
    """Whether another worker may know the task."""
    at_once: bool
    """Whether the job can be released without a delay."""
