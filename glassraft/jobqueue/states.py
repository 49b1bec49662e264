"""The job states and the table of allowed transitions between them.

The state machine calls `check_transition` before it changes a job's state, so no other transition can occur.
docs/reference/options.md shows the same table.
"""

from collections.abc import Mapping
from typing import Final

from glassraft.errors import GlassraftError

WAITING: Final = "waiting"
SCHEDULED: Final = "scheduled"
READY: Final = "ready"
RUNNING: Final = "running"
SUCCEEDED: Final = "succeeded"
DEAD: Final = "dead"
CANCELLED: Final = "cancelled"

STATE_OF_NONEXISTENT_JOB: Final = ""
"""Pseudo-state of a job before it is submitted and after it is purged or pruned."""

QUEUED_STATES: Final = (WAITING, SCHEDULED, READY)
UNFINISHED_STATES: Final = (*QUEUED_STATES, RUNNING)
FINISHED_STATES: Final = (SUCCEEDED, DEAD, CANCELLED)
STATES: Final = (*UNFINISHED_STATES, *FINISHED_STATES)

STATE_DESCRIPTIONS: Final[Mapping[str, str]] = {
    WAITING: "its dependencies have not finished",
    SCHEDULED: "it is waiting for a delay, a start time or a retry backoff",
    READY: "a worker can claim it",
    RUNNING: "a worker holds it, with a lease and a fencing token",
    SUCCEEDED: "it has finished and has a result",
    DEAD: "it has used all its attempts or failed permanently",
    CANCELLED: "a user, a missed deadline or a failed dependency ended it",
}

_TRANSITIONS_AFTER_ATTEMPT = {RUNNING: (SCHEDULED, READY, DEAD, CANCELLED)}

TRANSITIONS: Final[Mapping[str, Mapping[str, tuple[str, ...]]]] = {
    "submitted": {STATE_OF_NONEXISTENT_JOB: (READY, SCHEDULED, WAITING)},
    "came_due": {SCHEDULED: (READY,)},
    "updated": {WAITING: (WAITING,), SCHEDULED: (SCHEDULED, READY), READY: (READY, SCHEDULED)},
    "moved": {WAITING: (WAITING,), SCHEDULED: (SCHEDULED, READY), READY: (READY,)},
    "move_refused": {WAITING: (DEAD,), SCHEDULED: (DEAD,), READY: (DEAD,)},
    "taken": {READY: (RUNNING,)},
    "completed": {RUNNING: (SUCCEEDED,)},
    "failed": _TRANSITIONS_AFTER_ATTEMPT,
    "released": _TRANSITIONS_AFTER_ATTEMPT,
    "lease_expired": _TRANSITIONS_AFTER_ATTEMPT,
    "timed_out": _TRANSITIONS_AFTER_ATTEMPT,
    "never_started": {RUNNING: (READY, DEAD, CANCELLED)},
    "dependencies_done": {WAITING: (READY, SCHEDULED)},
    "dependency_ended": {WAITING: (CANCELLED,)},
    "deadline_passed": {WAITING: (CANCELLED,), SCHEDULED: (CANCELLED, DEAD), READY: (CANCELLED, DEAD)},
    "cancel_requested": {RUNNING: (RUNNING,)},
    "cancelled": {WAITING: (CANCELLED,), SCHEDULED: (CANCELLED,), READY: (CANCELLED,), RUNNING: (CANCELLED,)},
    "retried": {DEAD: (READY, SCHEDULED, WAITING), CANCELLED: (READY, SCHEDULED, WAITING)},
    "purged": {
        SUCCEEDED: (STATE_OF_NONEXISTENT_JOB,),
        DEAD: (STATE_OF_NONEXISTENT_JOB,),
        CANCELLED: (STATE_OF_NONEXISTENT_JOB,),
    },
    "pruned": {
        SUCCEEDED: (STATE_OF_NONEXISTENT_JOB,),
        DEAD: (STATE_OF_NONEXISTENT_JOB,),
        CANCELLED: (STATE_OF_NONEXISTENT_JOB,),
    },
}
"""The allowed job state transitions, as event -> current state -> possible next states."""

_ALLOWED_TRANSITIONS: Final = frozenset(
    (event, before, after)
    for event, moves in TRANSITIONS.items()
    for before, afters in moves.items()
    for after in afters
)


class ImpossibleTransition(GlassraftError):
    """The state machine attempted a job transition that is not allowed. This is a bug, and must stop the node."""


def check_transition(event: str, before: str, after: str) -> None:
    """Raise `ImpossibleTransition` if `event` is not allowed to move a job from state `before` to state `after`."""
    if (event, before, after) not in _ALLOWED_TRANSITIONS:
        raise ImpossibleTransition(f"event {event!r} cannot move a job from state {before!r} to {after!r}")
