"""The queue's guarantees (docs/guarantees.md), checked after each applied entry and client response.

When the first node applies an entry, its response and the state of every job must match the reference model in
`queue_model`. Every other node must then produce the same response and the same digest.
"""

import json
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue import ids, states
from glassraft.jobqueue.machine.machine import Outcome
from glassraft.raft.messages import Entry
from glassraft.simulation.checks.outages import OutageChecks
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.checks.schedules import ScheduleChecks
from glassraft.simulation.checks.task_routing import TaskChecks
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.queue_model.model import QueueModel, is_answered

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node

AS_PROMISED: Final = "The queue does as promised"
"""Name of the property that the state machine and the reference model give the same results."""


class QueueChecks:
    """A checker that compares applied entries and client responses with the queue's reference model."""

    def __init__(self) -> None:
        self.model = model = QueueModel()
        self.jobs: dict[int, Job] = {}
        """All jobs that have ever existed, including purged and pruned ones."""
        self.schedules = model.schedules
        self.events = model.saw
        self.known: dict[str, frozenset[str]] = {}
        """The tasks that each worker supports. Workers that support all tasks are not listed."""
        self._tasks = TaskChecks(model, self.known)
        self._times = ScheduleChecks(model)
        self._outages = OutageChecks(model)
        self.digests: dict[int, str] = {}
        self.answers: dict[int, dict[str, Any] | None] = {}
        self.takes: dict[tuple[str, int], list[Job]] = {}
        """The jobs that each Take request claimed, by (session, sequence number)."""
        self._submitted: dict[Any, int] = {}
        """The job ID for each submission, which is identified by its unique arguments."""
        self._states: dict[int, str] = {}
        """The most recent state that the state machine reported for each job."""
        self.unfinished = 0

    @property
    def is_quiet(self) -> bool:
        """Whether all jobs are finished and no bulk operation is in progress."""
        return not self.unfinished and all(bulk.is_done for bulk in self.model.bulk.values())

    # Applied entries

    def applied(self, node: "Node", entry: Entry, outcome: Outcome) -> None:
        """Check that an entry produces the same digest and the same response on every node."""
        digest = node.machine.digest
        known = self.digests.get(entry.index)
        if known is None:
            self.digests[entry.index] = digest
            self.answers[entry.index] = outcome.answer
            self.first_applied(node.world.time.now, entry, outcome)
            return
        if known != digest:
            raise PropertyViolation(
                "All nodes hold the same queue",
                f"after {entry.index} n{node.id} has another digest than the others",
            )
        if self.answers[entry.index] != outcome.answer:
            raise PropertyViolation(
                "All nodes hold the same queue",
                f"n{node.id} answers {entry.index} with {outcome.answer}, another with {self.answers[entry.index]}",
            )

    def installed(self, node: "Node") -> None:
        """Check that an installed snapshot has the digest that other nodes had at its index (§7)."""
        index = node.machine.applied_index
        if self.digests.get(index) != node.machine.digest:
            raise PropertyViolation(
                "All nodes hold the same queue", f"n{node.id} installs a snapshot that differs at {index}"
            )

    def first_applied(self, at_s: float, entry: Entry, outcome: Outcome) -> None:
        """Apply a new entry to the reference model and compare the result with the state machine's."""
        model = self.model
        if entry.kind != "command":
            model.apply(entry.index, entry.term, entry.kind, entry.command)
            return
        command: dict[str, Any] = json.loads(entry.command)
        op = command["op"]
        self._times.comes(entry.index, command)
        told = outcome.answer["jobs"] if op == "Take" and outcome.answer is not None else ()
        taken = [job for text, _ in told if (job := model.jobs.get(ids.from_text(text))) is not None]
        expected = model.apply(entry.index, entry.term, entry.kind, entry.command, taken)
        for number, was, state in outcome.transitions:
            self._states[number] = state
            self.unfinished += (state in states.UNFINISHED) - (was in states.UNFINISHED)
            if state == states.READY:
                self._tasks.ready_at_s[number] = at_s
        self._states |= {number: states.NOWHERE for _, numbers in outcome.removed for number in numbers}
        self.jobs.update(model.jobs)
        if self._states != (theirs := {number: job.state for number, job in self.jobs.items()}):
            number = min(set(self._states.items()) ^ set(theirs.items()))[0]
            text = f"leaves {ids.to_text(number)} {self._states.get(number) or 'nowhere'}"
            raise PropertyViolation(
                AS_PROMISED, f"{entry.index}, a {op}, {text}; it should be {self.jobs.get(number, 'nowhere')}"
            )
        if not is_answered(outcome, expected):
            answer = outcome.refusal or outcome.answer
            raise PropertyViolation(
                AS_PROMISED, f"{entry.index}, a {op}, is answered {answer}; it should be {expected}"
            )
        if op == "Take" and (started := [job for job in taken if job.token == entry.index]):
            self.takes[command["s"], command["n"]] = started
            self._tasks.taken(entry.index, command["a"]["worker"], started)
        elif op == "Submit" and outcome.answer is not None:
            for item, text in zip(command["a"]["jobs"], outcome.answer["jobs"], strict=True):
                self._is(tuple(json.loads(item.get("args", "[]"))), ids.from_text(text))
        self._outages.applied(entry.index, at_s)

    def _is(self, submission: Any, number: int) -> None:
        first = self._submitted.setdefault(submission or number, number)
        if first != number:
            raise PropertyViolation(
                "Exactly once", f"{submission} is there as {ids.to_text(first)} and as {ids.to_text(number)}"
            )

    # Responses to clients

    def told_submitted(self, submission: Any, job: str) -> None:
        """Check that an acknowledged submission was applied and has the job ID that the client received."""
        if self._submitted.get(submission) != ids.from_text(job):
            raise PropertyViolation(
                "What was acknowledged is there", f"{submission} was acknowledged as {job}, and is not there"
            )

    def told_of_nothing(self, worker: str, queues: Sequence[str], at_s: float, calm_since_s: float) -> None:
        """Check for a starved job when a worker's long poll returns empty."""
        self._tasks.found_nothing(worker, queues, at_s, calm_since_s)

    def told_completed(self, job: str, token: int) -> None:
        """Check that a job whose completion was acknowledged has succeeded with that fencing token."""
        seen = self.jobs[ids.from_text(job)]
        if seen.state not in (states.SUCCEEDED, states.NOWHERE) or seen.token != token:
            raise PropertyViolation(
                "A completion stands",
                f"{job} was completed under {token}, but is {seen.state} under {seen.token}",
            )

    def all_is_dark(self, at_s: float, clocks_apart_s: float) -> None:
        """Record the job leases at the start of a blackout, which must not shorten them."""
        self._outages.all_is_dark(at_s, clocks_apart_s)

    # The end of the run

    def are_fired(self, now_ms: int) -> bool:
        return all(schedule.due_ms > now_ms for schedule in self.schedules.values())

    def at_the_end(self, node: "Node") -> None:
        """Check that a node's tables contain exactly the model's jobs, and that all are finished."""
        rows = node.queue.connection.execute(
            "SELECT id, state, queue, args FROM jobs JOIN arguments ON job = id ORDER BY id"
        ).fetchall()
        held = {number: (state, queue, args) for number, state, queue, args in rows}
        expected = {number: (job.state, job.queue, job.args) for number, job in self.model.jobs.items()}
        if held != expected:
            number = min(set(held.items()) ^ set(expected.items()))[0]
            raise PropertyViolation(
                "What was acknowledged is there",
                f"n{node.id} holds {held.get(number)} as {ids.to_text(number)}, which is {expected.get(number)}",
            )
        unfinished = [ids.to_text(number) for number, row in held.items() if row[0] not in states.FINISHED]
        if unfinished:
            raise PropertyViolation(
                "Every job is finished", f"n{node.id} still holds {', '.join(unfinished[:5])} unfinished"
            )
        counts = node.machine.counts()
        if sum(counts.values()) != len(rows):
            raise PropertyViolation(
                "Counts are right", f"n{node.id} counts {counts}, and holds {len(rows)} jobs"
            )
