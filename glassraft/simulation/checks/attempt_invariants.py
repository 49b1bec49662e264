"""The guarantees under "Attempts" in docs/guarantees.md, checked against the tasks that workers really start.

These checks read the state machine's own rows, so they also detect a mistake that the reference model shares.

- A task starts at most `max_attempts` times, plus once if it has several attempts. Releases do not count, unless the
  job was lost or a shutdown interrupted its only attempt. A manual retry resets the count.
- A lost job is suspect, and an undone claim does not raise the attempt number.
- A worker that dies during a long poll costs no job an attempt. Only a deadline can make a buffered job dead.
"""

import json
from collections import defaultdict
from dataclasses import dataclass
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands.records import Release, ReleaseKind
from glassraft.jobqueue.machine.state_machine import EntryApplyResult, StateMachine
from glassraft.jobqueue.machine.store import Job
from glassraft.jobqueue.states import DEAD, FINISHED_STATES, RUNNING
from glassraft.jobqueue.wording import LOST_WITH_PROCESS_SUFFIX
from glassraft.raft.messages import Entry
from glassraft.simulation.checks.declared_attempts import get_attempts_of_task
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.queue_model.attempts import LEASE_EXPIRED_EVENT
from glassraft.simulation.queue_model.model import QueueModel

SHUTDOWN_REASON: Final = "the worker is shutting down"
PROCESS_LOST_REASON: Final = "a shared process died"


@dataclass(eq=False)
class Claim:
    """One claim of a job, and what has become of it."""

    job: Job
    """The job's row right after the claim. A real worker reads the same values from the response."""
    is_prefetched: bool
    starts: "list[Claim]"
    """The claims that have started the task. All claims of a job share this list until a manual retry."""
    is_released: bool = False
    """Whether the attempt has ended in a release that the bound on starts does not count."""
    is_abandoned: bool = False
    """Whether the worker died during the long poll."""

    @property
    def max_attempts(self) -> int:
        """The number that a manual retry or the submitter gave, or else the task's."""
        given = self.job.attempts_allowed or self.job.max_attempts
        return given if given > 0 else get_attempts_of_task(self.job.task)


class AttemptChecks:
    """Checks of how often each task starts, and that a claim which starts no task costs its job nothing."""

    def __init__(self, model: QueueModel) -> None:
        self._model = model
        self.claims: dict[tuple[str, int], Claim] = {}
        """All claims, by job ID and fencing token."""
        self._running: dict[int, Claim] = {}
        self._starts: defaultdict[int, list[Claim]] = defaultdict(list)

    def on_entry_applied(self, machine: StateMachine, entry: Entry, outcome: EntryApplyResult) -> None:
        """Check the claims that a new entry has ended, and record those that it has made."""
        rows = machine.find_jobs_by_ids([number for number, *states in outcome.transitions if RUNNING in states])
        for number, before, after in outcome.transitions:
            if before in FINISHED_STATES:
                self._starts.pop(number, None)
            elif before == RUNNING != after and number in rows and number in self._running:
                self._check_ending(self._running.pop(number), rows[number], json.loads(entry.command))
            elif after == RUNNING != before and outcome.response is not None:
                key = (ids.format_job_id(number), entry.index)
                extra_jobs = outcome.response["jobs"][::-1][: outcome.response.get("prefetched", 0)]
                claim = Claim(rows[number], list(key) in extra_jobs, self._starts[number])
                self.claims[key] = self._running[number] = claim

    def _check_ending(self, claim: Claim, job: Job, command: dict[str, Any]) -> None:
        expected, token = self._model.jobs[job.id], claim.job.token
        events = [event for event, event_token, _ in expected.history if event_token == token]
        never_started = False
        if "released" in events:
            releases = Release.all_from_command(command["a"])
            release = next(each for each in releases if (each.job, each.token) == (expected.id_text, token))
            never_started, reason = release.kind is ReleaseKind.NEVER_STARTED, release.reason
            is_lost = reason.endswith((PROCESS_LOST_REASON, LOST_WITH_PROCESS_SUFFIX))
            must_count = is_lost or (reason == SHUTDOWN_REASON and claim.max_attempts == 1)
            claim.is_released = not (never_started or must_count)
        may_be_buffered = never_started or (LEASE_EXPIRED_EVENT in events and not job.is_start_recorded)
        is_given_up = job.state == DEAD and not self._model.would_miss_deadline(expected)
        violations = {
            "A lost job is suspect": job.is_suspect != expected.is_suspect,
            "An undone claim is not an attempt": never_started and job.attempt >= claim.job.attempt,
            "An abandoned long poll costs no attempt": claim.is_abandoned and job.failures > claim.job.failures,
            "No job dies in a buffer": claim.is_prefetched and may_be_buffered and is_given_up,
        }
        for name, is_violated in violations.items():
            if is_violated:
                found = f"{job.state} with attempt={job.attempt}, failures={job.failures}, suspect={job.is_suspect}"
                raise PropertyViolation(name, f"entry {self._model.index} leaves job {expected.id_text} {found}")

    def on_task_started(self, job: str, token: int) -> None:
        """Check that a task starts at most `max_attempts` times, plus once if it has more than one attempt."""
        claim = self.claims[job, token]
        claim.starts.append(claim)
        tokens = [each.job.token for each in claim.starts if not each.is_released]
        max_attempts = max(each.max_attempts for each in claim.starts)
        self._model.coverage_counts["extra_starts"] += len(tokens) > max_attempts
        if len(tokens) > max_attempts + (max_attempts > 1):
            raise PropertyViolation(
                "Starts are bounded", f"job {job} has max_attempts={max_attempts}, but starts under tokens {tokens}"
            )
