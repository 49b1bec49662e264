"""The rules of docs/guarantees.md that decide what happens to a job, each as a small named predicate.

The state machine calls them by name, so that a simulation can break exactly one of them.
"""

from glassraft.jobqueue.states import RUNNING


class QueueRules:
    """The predicates behind the queue's guarantees. Override one to see what fails without it."""

    # Sessions (diss. §6.3)

    def sequence_number_is_stale(self, number: int, low: int) -> bool:
        """Return whether a sequence number is below the lowest that its client awaits, and so must never run."""
        return number < low

    # Attempts

    def token_is_valid(self, state: str, current_token: int, token: int) -> bool:
        """Return whether a fencing token is the job's only valid one: that of an attempt whose end is not applied."""
        return state == RUNNING and token == current_token

    def attempt_ends_cancelled(self, cancel_requested_ms: int | None, event: str) -> bool:
        """Return whether an unsuccessful attempt cancels its job: true after a cancel request, for any `event`."""
        return cancel_requested_ms is not None

    def deadline_has_passed(self, deadline_ms: int | None, now_ms: int) -> bool:
        """Return whether a job's deadline has been reached. No attempt starts at or after the deadline."""
        return deadline_ms is not None and now_ms >= deadline_ms

    # Dependencies

    def has_more_dependencies(self, waits_for: int) -> bool:
        """Return whether a job still waits after one of its `waits_for` outstanding dependencies finishes."""
        return waits_for > 1

    def failure_cancels_dependent(self, has_failed: bool, runs_anyway: bool) -> bool:
        """Return whether a dependency cancels its dependent: it failed, and the dependent does not run anyway."""
        return has_failed and not runs_anyway

    def may_be_removed(self, *, is_needed: bool) -> bool:
        """Return whether a finished job may be purged or pruned. It may not while it has unfinished dependents."""
        return not is_needed

    # Schedules

    def firing_is_due(self, current: tuple[int, int | None], expected: tuple[int, int]) -> bool:
        """Return whether a schedule still has the (version, due time) that the leader saw when it proposed a firing."""
        return current == expected
