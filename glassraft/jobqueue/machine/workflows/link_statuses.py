"""The statuses of a link from a job to one of its dependencies.

From state machine version 9, a link records the dependency's outcome. It lasts as long as the dependent job, so the
outcome is still known after the dependency has been deleted.
"""

from collections.abc import Mapping
from typing import Final

from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V9
from glassraft.jobqueue.machine.store import Store

DEPENDENCY_STATUS_PENDING: Final = 0
DEPENDENCY_STATUS_RESOLVED: Final = 1
"""The dependency has finished, but the link does not record how, as before version 9."""
DEPENDENCY_STATUS_FAILED: Final = 2
"""The dependency has failed. Before version 9, only the link that caused a cancellation had this status."""
DEPENDENCY_STATUS_AWAITS_ANY_OUTCOME: Final = 3
"""The dependency is a batch that must finish, but need not succeed, before the dependent job runs."""
DEPENDENCY_STATUS_SUCCEEDED: Final = 4
DEPENDENCY_STATUS_PARTLY_SUCCEEDED: Final = 5
"""The dependency was a batch with both succeeded and failed jobs, and has been deleted."""
DEPENDENCY_STATUS_EMPTY: Final = 6
"""The dependency was a batch without jobs, and has been deleted."""

AWAITED_STATUSES: Final = (DEPENDENCY_STATUS_PENDING, DEPENDENCY_STATUS_AWAITS_ANY_OUTCOME)
FAILURE_STATUSES: Final = (DEPENDENCY_STATUS_FAILED, DEPENDENCY_STATUS_PARTLY_SUCCEEDED)
REOPENABLE_STATUSES: Final = (DEPENDENCY_STATUS_FAILED, DEPENDENCY_STATUS_RESOLVED)
"""The statuses that become outdated if the dependency is retried."""

OUTCOME_BY_STATUS: Final[Mapping[int, str]] = {
    DEPENDENCY_STATUS_SUCCEEDED: "succeeded",
    DEPENDENCY_STATUS_PARTLY_SUCCEEDED: "partly_succeeded",
    DEPENDENCY_STATUS_FAILED: "failed",
    DEPENDENCY_STATUS_EMPTY: "empty",
}
"""The names under which clients see the outcomes of deleted dependencies."""


def choose_outcome_status(store: Store, *, has_failed: bool) -> int:
    """Return the status of a link to a finished dependency that does not cancel the dependent job."""
    if not store.is_version_at_least(STATE_MACHINE_V9):
        return DEPENDENCY_STATUS_RESOLVED
    return DEPENDENCY_STATUS_FAILED if has_failed else DEPENDENCY_STATUS_SUCCEEDED


def record_outcome_before_deletion(store: Store, dependency_id: int, status: int) -> None:
    """Give this status to the links that lack it, for example because the dependency's timer is still due."""
    if not store.is_version_at_least(STATE_MACHINE_V9):
        return
    outdated = {*AWAITED_STATUSES, *REOPENABLE_STATUSES, DEPENDENCY_STATUS_SUCCEEDED} - {status}
    if status == DEPENDENCY_STATUS_SUCCEEDED:
        outdated.remove(DEPENDENCY_STATUS_RESOLVED)  # Nearly all older links have it, which is too many to rewrite.
    store.write_rows("dependency outcome", [(status, dependency_id, old) for old in sorted(outdated)])
