"""The state of a playground's worker after a step. It may believe that it still has a job that it has lost."""

from typing import Literal, NamedTuple


class WorkerSnapshot(NamedTuple):
    """A worker's process, its unfinished attempt and its latest request. Durations are simulated seconds."""

    state: Literal["running", "paused", "killed"]
    job: str
    """The name of the job that the worker is running, or ""."""
    run_s: float
    has_reached_payment: bool
    last_operation: str
    """The operation of the latest request, such as "Take", or "" before the first."""
    last_recipient: tuple[int, int]
    """The node that received the latest request, and its term at the time."""
    since_request_s: float
    is_awaiting_response: bool
