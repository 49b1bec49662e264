"""Recording of what clients and workers observed, as per-job operations for the linearizability check.

A job is identified by its submission's arguments, because a client whose response was lost never learns the job's
ID. job_linearizability_model.py lists the kinds of operations and their results.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue import ids
from glassraft.simulation.checks.declared_attempts import get_attempts_of_task
from glassraft.simulation.checks.job_linearizability_model import REJECTED_OPERATION_RESULT, SubmissionOptions
from glassraft.simulation.checks.linearizability import Operation

if TYPE_CHECKING:
    from glassraft.simulation.actors.retrying_client_call import CallOutcome
    from glassraft.simulation.world.world import World

NO_EFFECT_REJECTION_CODES = frozenset({"no_quorum", "full", "not_yet"})
"""Rejection codes that prove that a command had no effect, because it never reached the Raft log."""

JOB_HISTORY_LIMIT_DOTTED_NAME: Final = "jobqueue.machine.jobs.history.MAX_JOB_HISTORY"
"""Name of the limit on a job's history. If a run lowers that limit, a resent request may be wrongly rejected."""
WHOLE_DEAD_JOBS_LIMIT_DOTTED_NAME: Final = "jobqueue.machine.retention.sparing.MAX_WHOLE_DEAD_JOBS"
"""Name of the limit beyond which dead jobs lose their histories, with the same effect."""


class ClientHistory:
    """The client operations of one run, in the order in which they returned."""

    def __init__(self, world: "World") -> None:
        self._world = world
        self.operations: list[Operation] = []
        self._reads: set[tuple[Any, ...]] = set()
        self._takes_in_doubt: list[tuple[str, float, tuple[str, int], int, set[Any]]] = []

    def _record_operation(
        self,
        client: str,
        called_at: float,
        response: "CallOutcome | None",
        kind: str,
        key: Any,
        argument: Any,
        result: Any,
    ) -> None:
        in_doubt = response is not None and response.in_doubt
        self._world.coverage.record_hit("outcomes_unknown" if in_doubt else "operations")
        return_at = None if in_doubt else self._world.time.now
        self.operations.append(
            Operation(client, called_at, return_at, kind, key, argument, None if in_doubt else result)
        )

    def record_submit(
        self, client: str, called_at: float, items: Sequence[dict[str, Any]], response: "CallOutcome"
    ) -> None:
        """Record the submitted jobs, except for those not created because another job had the same uniqueness key."""
        result = REJECTED_OPERATION_RESULT if response.rejection is not None else "submitted"
        outcomes = response.value.get("how") if response.value is not None else None
        for position, item in enumerate(items):
            if outcomes is None or outcomes[position] == "new":
                key = tuple(item["args"])
                self._record_operation(
                    client, called_at, response, "submit", key, extract_submission_options(item), result
                )

    def record_follow_up_jobs(
        self, worker: str, called_at: float, items: Sequence[dict[str, Any]], response: "CallOutcome"
    ) -> None:
        """Record the jobs that a worker submitted when completing a job. They exist only if that was accepted."""
        is_accepted = response.value is not None and response.value["jobs"][0]["ok"]
        response = self._mark_outcome_unknown_if_job_gone(response)
        for item in items:
            result = "submitted" if is_accepted else REJECTED_OPERATION_RESULT
            self._record_operation(
                worker, called_at, response, "submit", tuple(item["args"]), extract_submission_options(item), result
            )

    def record_job_read(self, client: str, called_at: float, submission: Any, state: str | None) -> None:
        """Record a read of a job's state. Identical reads, via submissions that returned the same job, count once."""
        read = client, called_at, self._world.time.now, submission, state
        if read not in self._reads:  # duplicates would make the search try equivalent orders
            self._reads.add(read)
            self._record_operation(client, called_at, None, "get", submission, None, state)

    def record_job_claim(
        self, worker: str, called_at: float, call: tuple[str, int], lease_ms: int, response: "CallOutcome"
    ) -> None:
        """Record a worker's request to claim jobs, even if unanswered. `call` is (session, sequence number)."""
        reported = set()
        for job, token in response.value["jobs"] if response.value else []:
            model_job = self._world.queue_checks.jobs[ids.parse_job_id(job)]
            lease_s = (model_job.lease_ms or lease_ms) / 1000
            reported.add(model_job.submitted_arguments_or_job_id)
            self._record_operation(
                worker, called_at, response, "take", model_job.submitted_arguments_or_job_id, lease_s, token
            )
        if response.in_doubt or response.was_retried:
            self._takes_in_doubt.append((worker, called_at, call, lease_ms, reported))

    def all_operations(self) -> list[Operation]:
        """Return all client operations, plus jobs that schedules submitted and job claims whose response was lost.

        A worker never learns which jobs such a Take request claimed. They are read from the log, so that the search
        does not have to try every job.
        """
        unreported = [
            Operation(
                worker, called_at, None, "take", job.submitted_arguments_or_job_id, (job.lease_ms or lease_ms) / 1000
            )
            for worker, called_at, call, lease_ms, reported in self._takes_in_doubt
            for job in self._world.queue_checks.jobs_by_claim_request.get(call, ())
            if job.submitted_arguments_or_job_id not in reported
        ]
        return self.operations + unreported + self._list_periodic_job_submissions()

    def _list_periodic_job_submissions(self) -> list[Operation]:
        """Return a submit operation for each job that a periodic schedule created, without checking its time."""
        jobs = self._world.queue_checks.jobs.items()
        fired = [(number, job.max_attempts) for number, job in jobs if job.submitted_arguments_or_job_id == number]
        return [
            Operation("schedule", 0.0, None, "submit", number, SubmissionOptions(max_attempts, may_be_cancelled=True))
            for number, max_attempts in fired
        ]

    def record_worker_request(
        self, worker: str, called_at: float, op: str, job: str, argument: Any, response: "CallOutcome"
    ) -> None:
        """Record a worker's Extend, Complete, Fail or Release request."""
        if response.rejection is not None and response.rejection.code_name in NO_EFFECT_REJECTION_CODES:
            return
        key = self._world.queue_checks.jobs[ids.parse_job_id(job)].submitted_arguments_or_job_id
        result: Any = REJECTED_OPERATION_RESULT
        if response.value is not None and response.value["jobs"][0]["ok"]:
            result = response.value["jobs"][0].get("state", "running")
        response = self._mark_outcome_unknown_if_job_gone(response)
        self._record_operation(worker, called_at, response, op.lower(), key, argument, result)

    def record_admin_request(
        self, client: str, called_at: float, op: str, jobs: Sequence[str], argument: Any, response: "CallOutcome"
    ) -> None:
        """Record a Cancel, Retry, Update or Purge request as one operation per job."""
        if response.rejection is not None:
            return  # no effect: the session expired, or the command never reached the log
        items = response.value["jobs"] if response.value is not None else [None] * len(jobs)
        for job, item in zip(jobs, items, strict=True):
            key = self._world.queue_checks.jobs[ids.parse_job_id(job)].submitted_arguments_or_job_id
            result = REJECTED_OPERATION_RESULT if item is None or not item["ok"] else item["state"] or "gone"
            # "busy" reveals nothing about this job: earlier items used up the command's budget.
            is_busy = item is not None and item.get("why") == "busy"
            if result == REJECTED_OPERATION_RESULT and (is_busy or self._may_have_run_twice(response)):
                reported = replace(response, in_doubt=True)
            else:
                reported = response
            self._record_operation(client, called_at, reported, op.lower(), key, argument, result)

    def _may_have_run_twice(self, response: "CallOutcome") -> bool:
        """Return True if a long outage may have expired the client session, so that a resent command ran twice."""
        return response.was_retried and self._world.coverage["blackouts"] > 0

    def _mark_outcome_unknown_if_job_gone(self, response: "CallOutcome") -> "CallOutcome":
        """Treat a resent request's outcome as unknown if the job or its record of the first request may be gone."""
        reason = None if response.value is None else response.value["jobs"][0].get("why")
        bounds = self._world.settings.bounds
        is_history_short = JOB_HISTORY_LIMIT_DOTTED_NAME in bounds or WHOLE_DEAD_JOBS_LIMIT_DOTTED_NAME in bounds
        if response.was_retried and (reason == "not_found" or (reason == "stale_token" and is_history_short)):
            return replace(response, in_doubt=True)
        return response


def extract_submission_options(item: Mapping[str, Any]) -> SubmissionOptions:
    """Return the options of a submitted job that matter to the linearizability check."""
    return SubmissionOptions(
        item.get("max_attempts") or get_attempts_of_task(item["task"]),
        is_delayed="delay_ms" in item,
        has_dependencies="after" in item or item.get("on_conflict") == "debounce",
        fails_with_dependency="after" in item and item.get("on_dependency") != "run",
        has_deadline="start_within_ms" in item,
        has_key="key" in item,
        may_be_pruned="retention_ms" in item,
        may_match_filter="tags" in item,
    )
