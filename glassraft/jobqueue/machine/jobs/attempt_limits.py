"""A job's limit on attempts, which is its submitter's `max_attempts`, or else its task's, or else the default.

The cluster does not store the task's number. A worker sends it with a claim or a lease renewal, before it first calls
the task, and the job then keeps it. The column `jobs.max_attempts` shows where the number came from:

    n > 0   The submitter gave n, or the job was submitted before state machine version 12.
    0       No number has been given, so the default applies.
    -n      The task declares n.
"""

from typing import Any, Final

DEFAULT_MAX_ATTEMPTS: Final = 10
"""Default limit on a job's attempts. With the default backoff, operators have about 2.5 hours to fix a fault."""

NOT_GIVEN: Final = 0


def encode_declared(max_attempts: int) -> int:
    return -max_attempts


def decode(stored: int) -> int:
    return abs(stored) or DEFAULT_MAX_ATTEMPTS


def describe(stored: int) -> dict[str, Any]:
    """Return the fields with which clients see the column."""
    if stored > 0:
        return {"max_attempts": stored}
    return {"max_attempts": decode(stored), "max_attempts_from": "default" if stored == NOT_GIVEN else "task"}
