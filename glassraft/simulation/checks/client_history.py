"""What the clients and workers of a run saw, as operations on single jobs: the checker of linearizability reads it.

A job is known by its submission, since the client of one whose answer was lost never learned its id.
Next: linearizability.py, the search; job_model.py, which kinds there are and what they answer.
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
"""Refusals that never reached the log."""

HISTORY_KEPT: Final = "jobqueue.machine.jobs.history.HISTORY_KEPT"
"""Where this bound is small, a job may have moved on as often before a worker asks again."""


class History:
    """The operations of one run, in the order in which they ended."""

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
        """A submission of one or many jobs. One whose key was held made no job: its holder may have been put off."""
        result = REFUSED if answer.refusal is not None else "submitted"
        hows = answer.value.get("how") if answer.value is not None else None
        for position, item in enumerate(items):
            if hows is None or hows[position] == "new":
                key = tuple(item["args"])
                self._note(client, called_at, answer, "submit", key, asked_for(item), result)

    def handed_on(
        self, worker: str, called_at: float, items: Sequence[dict[str, Any]], answer: Answer
    ) -> None:
        """A completion brought jobs with it: they came to be with it, or it was refused."""
        is_done = answer.value is not None and answer.value["jobs"][0]["ok"]
        answer = self._or_forgotten(answer)
        for item in items:
            result = "submitted" if is_done else REFUSED
            self._note(worker, called_at, answer, "submit", tuple(item["args"]), asked_for(item), result)

    def got(self, client: str, called_at: float, submission: Any, state: str | None) -> None:
        """A job's state was read. Whoever knows it by many submissions under its key reads it as often at once."""
        read = client, called_at, self._world.time.now, submission, state
        if read not in self._reads:  # else the search would try their orders, all of which are the same
            self._reads.add(read)
            self._note(client, called_at, None, "get", submission, None, state)

    def took(
        self, worker: str, called_at: float, call: tuple[str, int], lease_ms: int, answer: Answer
    ) -> None:
        """A Take was answered with some jobs, or none, or its answer never came. `call`: its session and number."""
        told = set()
        for job, token in answer.value["jobs"] if answer.value else []:
            seen = self._world.queue_checks.jobs[ids.from_text(job)]
            lease_s = (seen.lease_ms or lease_ms) / 1000
            told.add(seen.submission)
            self._note(worker, called_at, answer, "take", seen.submission, lease_s, token)
        if answer.in_doubt or answer.repeated:
            self._doubtful_takes.append((worker, called_at, call, lease_ms, told))

    def whole(self) -> list[Operation]:
        """At the end: also the jobs that Takes leased without their workers' being told.

        A worker never learns which; the log says it. So the search need not try every job for each.
        """
        untold = [
            Operation(worker, called_at, None, "take", job.submission, (job.lease_ms or lease_ms) / 1000)
            for worker, called_at, call, lease_ms, told in self._doubtful_takes
            for job in self._world.queue_checks.takes.get(call, ())
            if job.submission not in told
        ]
        return self.operations + untold + self._fired()

    def _fired(self) -> list[Operation]:
        """What schedules submitted: nobody called, and promises/schedules.py looks at when."""
        jobs = self._world.queue_checks.jobs.items()
        fired = [(number, job.max_attempts) for number, job in jobs if job.submission == number]
        return [
            Operation(
                "schedule", 0.0, None, "submit", number, Submission(max_attempts, may_be_cancelled=True)
            )
            for number, max_attempts in fired
        ]

    def ended(self, worker: str, called_at: float, op: str, job: str, argument: Any, answer: Answer) -> None:
        """A worker extended a lease, or ended an attempt."""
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
        """Somebody cancelled jobs, tried them again, changed or purged them: each is answered on its own."""
        if answer.refusal is not None:
            return  # without effect, as a session that is over, or before it came to the log
        items = answer.value["jobs"] if answer.value is not None else [None] * len(jobs)
        for job, item in zip(jobs, items, strict=True):
            key = self._world.queue_checks.jobs[ids.from_text(job)].submission
            result = REFUSED if item is None or not item["ok"] else item["state"] or "gone"
            # "busy" says nothing of the job: those before it in the command were too much.
            is_vague = item is not None and item.get("why") == "busy"
            if result == REFUSED and (is_vague or self._may_have_run(answer)):
                told = replace(answer, in_doubt=True)
            else:
                told = answer
            self._note(who, called_at, told, op.lower(), key, argument, result)

    def _may_have_run(self, answer: Answer) -> bool:
        """Asked again after its session had run out in a blackout, a command is run a second time."""
        return answer.repeated and self._world.coverage["blackouts"] > 0

    def _or_forgotten(self, answer: Answer) -> Answer:
        """When its job or the line of its history is gone, nobody can say what came of the first try."""
        why = None if answer.value is None else answer.value["jobs"][0].get("why")
        is_cut = HISTORY_KEPT in self._world.settings.bounds
        if answer.repeated and (why == "not_found" or (why == "stale_token" and is_cut)):
            return replace(answer, in_doubt=True)
        return answer


def asked_for(item: Mapping[str, Any]) -> Submission:
    """What the model of a job has to know of the options that it was submitted with."""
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
