"""The outcome of calling a task, which an executor passes to the worker's core."""

from collections.abc import Sequence
from typing import Any, Final, NamedTuple


class AttemptOutcome(NamedTuple):
    """The result (as JSON) or error of one attempt at a job, in a form that can be sent between processes."""

    ok: bool
    result: str = ""
    error: str = ""
    traceback: str = ""
    submit: Sequence[Any] = ()
    """The specs or `WireJob`s of the follow-up jobs, which are submitted in the same command as the completion."""
    retry: bool = True
    """Whether the failed job may be retried."""
    snooze_s: float | None = None
    """Seconds by which the task asked to postpone its job (`Snooze`), or None. `error` holds the reason."""
    pending_calls: Sequence[int] = ()
    """Fingerprints of the follow-up jobs that a snoozed job must request again (pending_calls.py)."""
    cancel: bool = False
    """Whether the task asked to cancel its job, with the reason in `error`."""
    is_unknown_task: bool = False
    """Whether the task is not registered in the process that was to run it."""
    is_too_late: bool = False
    """Whether the task was not called, because the job was prefetched and its `start_by` time had passed."""
    is_logged: bool = False
    """Whether the process that ran the task has logged the exception as an error."""
    is_deliberate: bool = False
    """Whether the task chose this outcome, so that it holds even if the worker has interrupted the attempt."""
    is_lost: bool = False
    """Whether the task's process died while it also ran other jobs, any of which may have been the cause."""


TOO_LATE_OUTCOME: Final = AttemptOutcome(False, error="it was prefetched, and its executor was busy", is_too_late=True)
