"""The rules of docs/guarantees.md that decide what happens to a job, each as a small named predicate.

The state machine calls them by name, so that a simulation can break exactly one of them.
"""

from glassraft.jobqueue.states import RUNNING


class QueueRules:
    """The queue's safety rules, one predicate each. A test overrides one to show which guarantee then fails."""

    # Sessions (diss. §6.3)

    def sequence_number_is_stale(self, number: int, low: int) -> bool:
        """Return whether a client has stopped waiting for the command with this number, which then must never run."""
        return number < low

    # Attempts

    def token_is_valid(self, state: str, current_token: int, token: int) -> bool:
        """Return whether a fencing token belongs to the attempt that is currently running the job."""
        return state == RUNNING and token == current_token

    def attempt_ends_cancelled(self, cancel_requested_ms: int | None, event: str) -> bool:
        """Return whether a job is cancelled after an attempt that did not succeed.

        It is cancelled if its cancellation was requested.
        """
        return cancel_requested_ms is not None

    def expiry_counts_as_failure(self, *, is_start_recorded: bool) -> bool:
        """Return whether an expired lease uses up an attempt. Without a recorded start, the job may not have run."""
        return is_start_recorded

    def loss_makes_job_suspect(self) -> bool:
        """Return whether a job that was lost with a process or a worker must have its later starts recorded."""
        return True

    def declared_attempts_apply(self, *, has_number: bool) -> bool:
        """Return whether a job gets the `max_attempts` that its task declares. A number that it has already stays."""
        return not has_number

    def deadline_has_passed(self, deadline_ms: int | None, now_ms: int) -> bool:
        """Return whether a job's deadline has been reached. No attempt starts at or after the deadline."""
        return deadline_ms is not None and now_ms >= deadline_ms

    # Keys

    def key_is_for_same_work(self, holder: tuple[str, str | None], submitted: tuple[str, str | None]) -> bool:
        """Return whether a key's holder and a submitted job have the same task and partition."""
        return holder == submitted

    def key_holder_is_in_workflow(self, *, is_in_batch: bool, has_dependencies: bool) -> bool:
        """Return whether a key's holder has the batch and the dependencies that a submitted job asks for."""
        return is_in_batch and has_dependencies

    # Dependencies

    def has_more_dependencies(self, waits_for: int) -> bool:
        """Return whether a job with `waits_for` unfinished dependencies must still wait after one of them finishes."""
        return waits_for > 1

    def failure_cancels_dependent(self, has_failed: bool, runs_anyway: bool) -> bool:
        """Return whether a job is cancelled because of its dependency.

        A failed dependency cancels the job, unless the job is set to run anyway.
        """
        return has_failed and not runs_anyway

    def retry_overrides_failure(self, *, is_selected_by_id: bool) -> bool:
        """Return whether a retry runs a job although one of its dependencies is failed. A filter never does."""
        return is_selected_by_id

    def may_be_restored(self, *, is_past_deadline: bool) -> bool:
        """Return whether the retry of a dependency restores a job that it had cancelled."""
        return not is_past_deadline

    def may_be_removed(self, *, is_needed: bool) -> bool:
        """Return whether a finished job may be deleted. It is kept while an unfinished job depends on it."""
        return not is_needed

    # Named maps

    def may_repeat_closed_map(self, owner: int | None, calling_job: int | None) -> bool:
        """Return whether a caller may repeat a closed map. Any but its own job would get jobs that are not its own."""
        return owner is not None and calling_job == owner

    def map_has_same_jobs(self, recorded_checksum: str, checksum: str) -> bool:
        """Return whether a repeated map has the items and the last step with which it was begun."""
        return checksum == recorded_checksum

    # Schedules

    def firing_is_due(self, current: tuple[int, int | None], expected: tuple[int, int]) -> bool:
        """Return whether a proposed run of a schedule is still valid: its version and due time are unchanged."""
        return current == expected
