"""The layer of the reference model that handles timers and pruning.

Before each command, a bounded number of due timers is processed. Timers also propagate the end of a job to its
dependents (a cascade) and advance bulk operations.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from glassraft.jobqueue.commands.filters import STATES_OF
from glassraft.jobqueue.fields import LEAST_RETENTION_MS
from glassraft.jobqueue.machine import timers
from glassraft.jobqueue.machine.jobs import bulk
from glassraft.jobqueue.machine.retention import pruning
from glassraft.jobqueue.machine.workflows import batches
from glassraft.jobqueue.states import (
    CANCELLED,
    DEAD,
    FINISHED,
    READY,
    RUNNING,
    SCHEDULED,
    SUCCEEDED,
    UNFINISHED,
    WAITING,
)
from glassraft.simulation.queue_model.attempts import Attempts
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.queue_model.submit import CANCELLED_IT, DONE, PENDING, PENDING_TO_RUN, Batch

LEASE: Final = 0
DEADLINE: Final = 1
TIME: Final = 2
CASCADE: Final = 3
KEY: Final = 4
"""Timer for the expiry of a uniqueness key. Timers that are due together run in order of kind."""


@dataclass
class Bulk:
    """The progress of a Cancel, Retry or Purge command that applies to all jobs matching a filter."""

    op: str
    arguments: Mapping[str, Any]
    at: int = 0
    changed: int = 0
    refused: int = 0
    is_done: bool = False


class Sweeping(Attempts):
    """The layer of the reference model that processes timers, cascades, bulk operations and pruning."""

    def __init__(self) -> None:
        super().__init__()
        self.bulk: dict[int, Bulk] = {}

    def advance(self) -> None:
        """Process the due timers in order, each at most once, until the command's budget is used up."""
        budget = timers.DUE_BUDGET
        handled: set[tuple[int, int]] = set()
        while budget > 0:
            steps = [step for step in self.due() if step[0] <= self.now_ms and step[1:] not in handled]
            if not steps:
                return
            for at_ms, kind, number in sorted(steps)[:budget]:
                if budget > 0:
                    handled.add((kind, number))
                    budget = self._handle(at_ms, kind, number, budget - 1)

    def due(self) -> list[tuple[int, int, int]]:
        """Return all timers, whether due or not, as (time, kind, ID)."""
        jobs = self.jobs.values()
        steps = [
            (job.lease_until_ms + self.gap_ms, LEASE, job.number) for job in jobs if job.state == RUNNING
        ]
        steps += [(job.watched_ms, DEADLINE, job.number) for job in jobs if job.watched_ms is not None]
        steps += [(job.at_ms, TIME, job.number) for job in jobs if job.state == SCHEDULED]
        steps += [(free_ms, KEY, number) for number, free_ms in self.keys.values() if free_ms is not None]
        return steps + [(at_ms, CASCADE, number) for at_ms, number in self.cascades]

    def _handle(self, at_ms: int, kind: int, number: int, budget: int) -> int:
        """Process one timer and return the remaining budget."""
        job = self.jobs.get(number)
        if kind == CASCADE:
            self.cascades.discard((at_ms, number))
            used = self._cascade(number, budget + 1)
            if used > budget:
                self.cascades.add((self.now_ms, number))  # continue after the timers that are already due
            return budget - max(used - 1, 0)
        if kind == KEY:
            self.keys = {where: held for where, held in self.keys.items() if held != (number, at_ms)}
        elif job is not None and kind == LEASE and job.state == RUNNING:
            self.lease_over(job)
        elif job is not None and kind == DEADLINE:
            self.deadline_comes(job)
        elif job is not None and kind == TIME and job.state == SCHEDULED:
            job.goes_to(READY)
        return budget

    # Cascades: propagating the end of a job or batch to its dependents

    def _cascade(self, number: int, budget: int) -> int:
        """Process up to `budget` dependency links and return their number, which is lower once all are done."""
        job = self.jobs.get(number)
        let_go = sorted(earlier for earlier, later in self.held if later == number)
        if job is None and not let_go:
            self.resolve()
            batch = self.batches.get(number)
            return self._bulk_step(number, budget - 1) if batch is None else self._batch_step(batch, budget)
        used = 0
        if job is None or job.is_finished:
            for earlier in let_go[:budget]:
                self.held.remove((earlier, number))
                self._is_let_go(earlier)
                used += 1
        if job is not None and job.is_finished:
            for later in self._links(number, PENDING)[: budget - used]:
                later.after[number] = self._count(number, later, job.state != SUCCEEDED)
                used += 1
        if job is not None and job.brings_back and job.state not in (DEAD, CANCELLED):
            used += self._bring_all_back(number, budget - used)
        return used

    def _is_let_go(self, earlier: int) -> None:
        """Allow a job or batch to be pruned, if possible, after one of its dependents has finished."""
        other = self.jobs.get(earlier)
        if other is None:
            self.resolve()
            if earlier in self.batches and self.is_over(earlier) and not self.kept(earlier):
                self.cascades.add((self.now_ms, earlier))
        elif other.is_finished and other.prune_ms is None and not self.is_needed(earlier):
            other.prune_ms = self.now_ms

    def _links(self, number: int, status: int) -> list[Job]:
        return [job for _, job in sorted(self.jobs.items()) if job.after.get(number) == status]

    def _count(self, number: int, later: Job, is_bad: bool) -> int:
        """Cancel or unblock a job whose dependency has finished, and return the dependency's new status."""
        if later.state != WAITING:
            return DONE
        if is_bad and later.options.get("on_dependency") != "run":
            self.saw["cascades_cancelled"] += 1
            earlier = self.jobs.get(number)
            self.saw["cascades_over_a_change_of_leader"] += (
                earlier is not None and earlier.finished_term != self.term
            )
            self.leave(later, CANCELLED)
            return CANCELLED_IT
        self.saw["ran_after_a_bad_end"] += is_bad
        later.after[number] = DONE
        if not self.waits(later):
            delay_ms = later.delay_ms
            later.at_ms = max(later.at_ms, self.now_ms) if delay_ms is None else self.now_ms + delay_ms
            self.leave(later, SCHEDULED if later.at_ms > self.now_ms else READY)
        return DONE

    def _bring_all_back(self, number: int, budget: int) -> int:
        """Retry up to `budget` dependents that a job or batch had cancelled, and return the budget used."""
        cancelled = self._links(number, CANCELLED_IT)[:budget]
        for later in cancelled:
            if self.must_wait:
                return budget
            later.after[number] = DONE
            if later.state == CANCELLED:
                self.saw["dependents_brought_back"] += 1
                self.retry(later)
        return len(cancelled)

    def _batch_step(self, batch: Batch, budget: int) -> int:
        """Cancel a batch's dependents at its first failure, or unblock them at its end. Return the cost."""
        number = batch.number
        is_bad, is_over = self.is_bad(number), self.is_over(number)
        finished_ms, is_empty = batch.finished_ms, not self.kept(number)
        used = 0
        for status, applies in ((PENDING, is_bad or is_over), (PENDING_TO_RUN, is_over)):
            for later in self._links(number, status)[: budget - used] if applies else ():
                later.after[number] = self._count(number, later, is_bad and status == PENDING)
                used += 1
        if batch.brings_back and not is_bad:
            used += self._bring_all_back(number, budget - used)
        if used < budget and finished_ms is not None and is_empty and not self.is_needed(number):
            if self.now_ms < finished_ms + batches.RETENTION_MS:
                self.cascades.add((finished_ms + batches.RETENTION_MS, number))
            else:
                del self.batches[number]
        return used

    # Bulk operations

    def _bulk_step(self, number: int, budget: int) -> int:
        """Advance a bulk operation by a bounded number of jobs, and return the budget used."""
        one = self.bulk.get(number)
        if one is None or one.is_done:
            self.bulk.pop(number, None)
            return 0
        budget = min(budget, bulk.CHANGED_AT_ONCE)
        rows = max(1, min(bulk.LOOKED_AT_ONCE, budget * bulk.ROWS_PER_CHANGE))
        wanted = one.arguments["filter"]
        states = (wanted["state"],) if "state" in wanted else STATES_OF[one.op]
        found = [job for _, job in sorted(self.jobs.items()) if one.at < job.number < number]
        if "batch" in wanted:
            batch = self.named_batch(wanted["batch"])
            found = [job for job in found if batch is not None and job.batch == batch.number][:rows]
        else:
            found = [job for job in found if _is_looked_at(job, wanted, states)][:rows]
        before, looked_at, meant = one.changed, 0, 0
        one.is_done = len(found) < rows
        for job in found:
            if meant >= budget or self.must_wait:
                one.is_done = False
                break
            looked_at += 1
            one.at = job.number
            if job.submitted_ms >= wanted.get("before_ms", self.now_ms + 1):
                one.is_done = True
                break
            if _is_meant(job, wanted, states):
                meant += 1
                is_refused = self.by_hand(one.op, one.arguments, job) in ("wrong_state", "key_held", "busy")
                one.refused += is_refused
                one.changed += not is_refused
        self.saw["jobs_swept"] += one.changed - before
        self.cascades.add((self.now_ms + bulk.RETENTION_MS if one.is_done else self.now_ms, number))
        return min(budget, one.changed - before + looked_at // bulk.ROWS_PER_CHANGE)

    def by_hand(self, op: str, arguments: Mapping[str, Any], job: Job) -> str:
        """Apply Cancel, Retry or Purge to one job, and return its new state or a rejection code."""
        if op == "Retry":
            answer = self.retry(job, arguments.get("attempts"), arguments.get("dependents", True))
            self.saw["tried_again_by_hand"] += answer in UNFINISHED
            return answer
        return self.cancel(job) if op == "Cancel" else self.purge(job)

    # Pruning

    def prune(self, adding: int, *, is_tick: bool) -> None:
        """Remove finished jobs whose retention period is over, and those in excess of a queue's limit."""
        if self.index % pruning.PRUNE_EVERY and adding < pruning.PRUNE_EVERY and not is_tick:
            return
        budget = max(pruning.PRUNE_BUDGET, 2 * adding)
        finished = [job for job in self.jobs.values() if job.is_finished and job.prune_ms is not None]
        expired = sorted((job.prune_ms or 0, job.number) for job in finished)
        over = [self.jobs[number] for prune_ms, number in expired[:budget] if prune_ms <= self.now_ms]
        budget -= self._remove(over)
        for queue in sorted({job.queue for job in self.jobs.values()}):
            for state in sorted(FINISHED):
                same = [job for job in self.jobs.values() if (job.queue, job.state) == (queue, state)]
                old_ms = self.now_ms - LEAST_RETENTION_MS
                old = [job for job in same if job.finished_ms <= old_ms and job.prune_ms is not None]
                old.sort(key=lambda job: (job.finished_ms, job.number))
                if old and old[0].finished_ms <= old_ms - pruning.TOGETHER_MS:
                    budget -= self._remove(old[: max(0, min(budget, len(same) - self.cluster.kept[state]))])

    def _remove(self, jobs: Sequence[Job]) -> int:
        """Prune jobs within the link budget and return their number. Jobs with dependents are set aside."""
        needed = [job for job in jobs if self.is_needed(job.number)]
        removed = 0
        for job in jobs:
            if job in needed:
                job.prune_ms = None
            elif not self.must_wait:
                self.forget(job)
                removed += 1
        self.saw["pruned"] += removed
        return removed


def _is_looked_at(job: Job, wanted: Mapping[str, Any], states: Sequence[str]) -> bool:
    """Return True if a bulk scan visits the job. It scans by tag, else partition, else queue, else task."""
    if "tag" in wanted:
        return wanted["tag"] in job.tags
    if "partition" in wanted:
        return bool(wanted["partition"] == job.partition)
    if "queue" in wanted:
        return bool(job.queue == wanted["queue"]) and job.state in states
    return bool(wanted.get("task", job.task) == job.task)


def _is_meant(job: Job, wanted: Mapping[str, Any], states: Sequence[str]) -> bool:
    parts = {"queue": job.queue, "task": job.task, "partition": job.partition}
    is_tagged = "tag" not in wanted or wanted["tag"] in job.tags
    return (
        is_tagged and job.state in states and all(wanted.get(name, is_) == is_ for name, is_ in parts.items())
    )
