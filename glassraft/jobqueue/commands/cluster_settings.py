"""Cluster-wide limits and retention settings, which are replicated so that all nodes apply the same values.

Limits that depend on the queue's state (unfinished jobs, sessions, retention) are enforced only when a command is
applied. The leader checks the payload size and the database size before it proposes a command.
docs/reference/options.md shows the same table.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.states import CANCELLED, DEAD, FINISHED_STATES, SUCCEEDED
from glassraft.jobqueue.validators import (
    DAY_MS,
    HOUR_MS,
    MAX_DURATION_MS,
    MAX_PAYLOAD_BYTES,
    MIN_RETENTION_MS,
    SECOND_MS,
    Validator,
    int_validator,
    reject_unknown_options,
    short_repr,
)

MIN_RETAINED_JOBS_LIMIT: Final = 1_000
"""Lowest limit that can be set on the finished jobs a queue retains. Smaller queues thus need no such check."""


@dataclass(frozen=True, slots=True)
class ClusterSettings:
    """The cluster-wide settings and their defaults. `SETTING_DESCRIPTIONS` explains each field."""

    payload_bytes: int = 256 * 1024
    max_unfinished: int = 10_000_000
    max_queues: int = 10_000
    max_sessions: int = 200_000
    max_bytes: int = 8 * 1024**3
    unknown_task_for_ms: int = DAY_MS
    cancel_grace_ms: int = 30 * SECOND_MS
    retention_succeeded_ms: int = 7 * DAY_MS
    retention_dead_ms: int = 30 * DAY_MS
    retention_cancelled_ms: int = 30 * DAY_MS
    kept_succeeded: int = 100_000
    kept_dead: int = 100_000
    kept_cancelled: int = 100_000
    paused: int = 0

    @property
    def retention_ms(self) -> Mapping[str, int]:
        """Retention period of finished jobs in milliseconds, by state."""
        return {
            SUCCEEDED: self.retention_succeeded_ms,
            DEAD: self.retention_dead_ms,
            CANCELLED: self.retention_cancelled_ms,
        }

    @property
    def max_kept_jobs(self) -> Mapping[str, int]:
        """Maximum number of finished jobs that each queue retains, by state."""
        return {SUCCEEDED: self.kept_succeeded, DEAD: self.kept_dead, CANCELLED: self.kept_cancelled}


DEFAULTS: Final = ClusterSettings()

_JOB_RETENTION_RANGE_MS = (MIN_RETENTION_MS, MAX_DURATION_MS)
_RETAINED_JOBS_LIMIT_RANGE = (MIN_RETAINED_JOBS_LIMIT, 10_000_000)

SETTING_RANGES: Final[Mapping[str, tuple[int, int]]] = {
    "payload_bytes": (1_024, MAX_PAYLOAD_BYTES),
    "max_unfinished": (1, 100_000_000),
    "max_queues": (1, 100_000),
    "max_sessions": (1, 10_000_000),
    "max_bytes": (1024**2, 1024**5),
    "unknown_task_for_ms": (SECOND_MS, 365 * DAY_MS),
    "cancel_grace_ms": (SECOND_MS, HOUR_MS),
    "retention_succeeded_ms": _JOB_RETENTION_RANGE_MS,
    "retention_dead_ms": _JOB_RETENTION_RANGE_MS,
    "retention_cancelled_ms": _JOB_RETENTION_RANGE_MS,
    "kept_succeeded": _RETAINED_JOBS_LIMIT_RANGE,
    "kept_dead": _RETAINED_JOBS_LIMIT_RANGE,
    "kept_cancelled": _RETAINED_JOBS_LIMIT_RANGE,
    "paused": (0, 1),
}

SETTING_DESCRIPTIONS: Final[Mapping[str, str]] = {
    "payload_bytes": "maximum size of a job's args, kwargs or result, each as JSON",
    "max_unfinished": "maximum number of unfinished jobs per queue",
    "max_queues": "maximum number of queues, including empty ones",
    "max_sessions": "maximum number of client sessions",
    "max_bytes": "maximum size of the queue's database on each node",
    "unknown_task_for_ms": "time until a job is dead if no worker knows its task",
    "cancel_grace_ms": "time that a running job gets to stop after it is cancelled",
    **{f"retention_{state}_ms": f"default retention period of {state} jobs" for state in FINISHED_STATES},
    "kept_succeeded": "maximum number of succeeded jobs retained per queue",
    "kept_dead": "maximum number of dead jobs retained per queue; unless set, older ones only lose their history",
    "kept_cancelled": "the same for cancelled jobs; unless set, those that a dependency cancelled are kept",
    "paused": "if 1, no jobs start, and schedules miss their runs as in an outage",
}

_VALIDATORS: Final[Mapping[str, Validator]] = {
    name: int_validator(name, *SETTING_RANGES[name]) for name in SETTING_RANGES
}


def check_cluster_settings_command(settings: Any) -> str:
    """Validate and encode a command that changes cluster settings. A value of None restores a setting's default."""
    if not isinstance(settings, Mapping):
        raise BadArgument(f"settings must be an object, not {short_repr(settings)}")
    reject_unknown_options(settings, _VALIDATORS, "unknown cluster setting")
    checked = {name: None if value is None else _VALIDATORS[name](value) for name, value in settings.items()}
    return canonical({"set": checked})
