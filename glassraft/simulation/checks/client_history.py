"""Recording of what clients and workers observed, as per-job operations for the linearizability check.

A job is identified by its submission's arguments, because a client whose response was lost never learns the job's
ID. job_model.py lists the kinds of operations and their results.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue import ids
from glassraft.simulation.actors.client_call import Answer
from glassraft.simulation.checks.job_model import REFUSED, Submission
from glassraft.simulation.checks.linearizability import Operation

if TYPE_CHECKING:
    from glassraft.simulation.world.world import World

NO_EFFECT = frozenset({"no_quorum", "full", "not_yet"})
"""Codes of the rejections that are issued before a command reaches the log."""

HISTORY_KEPT: Final = "jobqueue.machine.jobs.history.HISTORY_KEPT"
"""Path of the tunable that limits a job's history. A small limit can drop an attempt before a retry."""


class History:
    """The client operations of one run, in the order in which they returned."""

    def __init__(self, world: "World") -> None:
        self._world = world
        self.operations: list[Operation] = []
        self._reads: set[tuple[Any, ...]] = set()
        self._doubtful_takes: list[tuple[str, float, tuple[str, int], int, set[Any]]] = []

    def _note(
        self,
        client: str,
        called_at: float,
        answer: Answer | None,
        kind: str,
        key: Any,
        argument: Any,
        result: Any,
    ) -> None:
        in_doubt = answer is not None and answer.in_doubt
        self._world.coverage.saw("outcomes_unknown" if in_doubt else "operations")
        return_at = None if in_doubt else self._world.time.now
        self.operations.append(
            Operation(client, called_at, return_at, kind, key, argument, None if in_doubt else result)
        )

    def submitted(
        self, client: str, called_at: float, items: Sequence[dict[str, Any]], answer: Answer
    ) -> None:
        """Record a submission, except for items whose uniqueness key was held, which created no job."""
        result = REFUSED if answer.refusal is not None else "submitted"
        hows = answer.value.get("how") if answer.value is not None else None
        for position, item in enumerate(items):
            if hows is None or hows[position] == "new":
                key = tuple(item["args"])
                self._note(client, called_at, answer, "submit", key, asked_for(item), result)

    def handed_on(
        self, worker: str, called_at: float, items: Sequence[dict[str, Any]], answer: Answer
    ) -> None:
        """Record the jobs that were submitted with a completion. They exist only if it was accepted."""
        is_done = answer.value is not None and answer.value["jobs"][0]["ok"]
        answer = self._or_forgotten(answer)
        for item in items:
            result = "submitted" if is_done else REFUSED
            self._note(worker, called_at, answer, "submit", tuple(item["args"]), asked_for(item), result)

    def got(self, client: str, called_at: float, submission: Any, state: str | None) -> None:
        """Record a read of a job's state. Identical reads, made via a shared uniqueness key, count once."""
        read = client, called_at, self._world.time.now, submission, state
        if read not in self._reads:  # duplicates would make the search try equivalent orders
            self._reads.add(read)
            self._note(client, called_at, None, "get", submission, None, state)

    def took(
        self, worker: str, called_at: float, call: tuple[str, int], lease_ms: int, answer: Answer
    ) -> None:
        """Record a Take request, whether or not it got a response. `call` is (session, sequence number)."""
        told = set()
        for job, token in answer.value["jobs"] if answer.value else []:
            seen = self._world.queue_checks.jobs[ids.from_text(job)]
            lease_s = (seen.lease_ms or lease_ms) / 1000
            told.add(seen.submission)
            self._note(worker, called_at, answer, "take", seen.submission, lease_s, token)
        if answer.in_doubt or answer.repeated:
            self._doubtful_takes.append((worker, called_at, call, lease_ms, told))

    def whole(self) -> list[Operation]:
        """Return the complete history, including scheduled jobs and claims whose response was lost.

        A worker never learns which jobs such a Take request claimed. They are read from the log, so that the
        search does not have to try every job.
        """
        untold = [
            Operation(worker, called_at, None, "take", job.submission, (job.lease_ms or lease_ms) / 1000)
            for worker, called_at, call, lease_ms, told in self._doubtful_takes
            for job in self._world.queue_checks.takes.get(call, ())
            if job.submission not in told
        ]
        return self.operations + untold + self._fired()

    def _fired(self) -> list[Operation]:
        """Return a submit operation for each job that a schedule created. schedules.py checks their times."""
        jobs = self._world.queue_checks.jobs.items()
        fired = [(number, job.max_attempts) for number, job in jobs if job.submission == number]
        return [
            Operation(
                "schedule", 0.0, None, "submit", number, Submission(max_attempts, may_be_cancelled=True)
            )
            for number, max_attempts in fired
        ]

    def ended(self, worker: str, called_at: float, op: str, job: str, argument: Any, answer: Answer) -> None:
        """Record a worker's Extend, Complete, Fail or Release request."""
        if answer.refusal is not None and answer.refusal.code_name in NO_EFFECT:
            return
        key = self._world.queue_checks.jobs[ids.from_text(job)].submission
        result: Any = REFUSED
        if answer.value is not None and answer.value["jobs"][0]["ok"]:
            result = answer.value["jobs"][0].get("state", "running")
        answer = self._or_forgotten(answer)
        self._note(worker, called_at, answer, op.lower(), key, argument, result)

    def asked_by_hand(
        self, who: str, called_at: float, op: str, jobs: Sequence[str], argument: Any, answer: Answer
    ) -> None:
        """Record a Cancel, Retry, Update or Purge request as one operation per job."""
        if answer.refusal is not None:
            return  # no effect: the session expired, or the command never reached the log
        items = answer.value["jobs"] if answer.value is not None else [None] * len(jobs)
        for job, item in zip(jobs, items, strict=True):
            key = self._world.queue_checks.jobs[ids.from_text(job)].submission
            result = REFUSED if item is None or not item["ok"] else item["state"] or "gone"
            # "busy" reveals nothing about this job: earlier items used up the command's budget.
            is_vague = item is not None and item.get("why") == "busy"
            if result == REFUSED and (is_vague or self._may_have_run(answer)):
                told = replace(answer, in_doubt=True)
            else:
                told = answer
            self._note(who, called_at, told, op.lower(), key, argument, result)

    def _may_have_run(self, answer: Answer) -> bool:
        """Return True if a blackout may have expired the session, so that a retried command ran twice."""
        return answer.repeated and self._world.coverage["blackouts"] > 0

    def _or_forgotten(self, answer: Answer) -> Answer:
        """Mark a retry's response as in doubt if the job or its record of the first try may be gone."""
        why = None if answer.value is None else answer.value["jobs"][0].get("why")
        is_cut = HISTORY_KEPT in self._world.settings.bounds
        if answer.repeated and (why == "not_found" or (why == "stale_token" and is_cut)):
            return replace(answer, in_doubt=True)
        return answer


def asked_for(item: Mapping[str, Any]) -> Submission:
    """Extract the options that the job model needs from an item of a Submit command."""
    return Submission(
        item.get("max_attempts", 10),
        is_delayed="delay_ms" in item,
        comes_after="after" in item,
        follows="after" in item and item.get("on_dependency") != "run",
        has_deadline="start_within_ms" in item,
        has_key="key" in item,
        may_be_pruned="retention_ms" in item,
        may_be_swept="tags" in item,
    )
