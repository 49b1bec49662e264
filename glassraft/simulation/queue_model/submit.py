"""The base layer of the reference model: job submission, uniqueness keys, dependencies and batches."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, TypeAlias

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import cluster_settings
from glassraft.jobqueue.states import CANCELLED, DEAD, FINISHED, READY, SCHEDULED, SUCCEEDED, WAITING
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.queue_model.limits import Limits

PENDING: Final = 0
DONE: Final = 1
CANCELLED_IT: Final = 2
PENDING_TO_RUN: Final = 3
"""Status of a dependency on an unfinished batch whose failures do not cancel the dependent job."""

Item: TypeAlias = Mapping[str, Any]
"""The options of one job in a Submit command."""

Answer: TypeAlias = dict[str, Any] | str
"""The fields of a response that the model predicts, or the code of a rejection."""


@dataclass
class Batch:
    """A named group of jobs in the reference model."""

    number: int
    name: str
    is_open: bool = True
    gone: list[str] = field(default_factory=list)
    """The final states of the batch's jobs that have been purged or pruned."""
    brings_back: bool = False
    finished_ms: int | None = None
    was: tuple[bool, bool, bool] = (False, False, False)
    """The batch's status at its last update, as (finished, has a failed job, finished and empty)."""


class Submitting:
    """The base layer of the reference model, which holds the shared state and submits jobs."""

    def __init__(self) -> None:
        self.index = self.term = 0
        self.now_ms = self.gap_ms = 0
        self.cluster = cluster_settings.DEFAULTS
        self.saw: Counter[str] = Counter()
        """Number of hits of each coverage probe, by its name in coverage.py."""
        self.limits = Limits(saw=self.saw)
        self.jobs: dict[int, Job] = {}
        self.batches: dict[int, Batch] = {}
        self.keys: dict[tuple[str, str], tuple[int, int | None]] = {}
        """For each (queue, key): the job that holds the key, and the key's expiry once that job finishes."""
        self.held: set[tuple[int, int]] = set()
        """The (dependency, dependent) pairs whose dependent has not yet been processed as finished."""
        self.linked: set[int] = set()
        """IDs of all jobs and batches that have ever been a dependency or a dependent."""
        self.cascades: set[tuple[int, int]] = set()
        """Timers, as (due time, ID), that process a job's or batch's links or continue a bulk operation."""

    def submit(self, items: Sequence[Item], position: int = 0) -> Answer:
        """Submit all jobs, with IDs from `position` in the command, or return a rejection code for all."""
        first = ids.number(self.index, position)
        own = list(range(first, first + len(items)))
        holders = self._holders(own, items)
        if holders is None:
            self.saw["keys_refused"] += 1
            return "key_held"
        new = {number: item for number, item in zip(own, items, strict=True) if number in holders}
        named = {number: _named(item, holders) for number, item in new.items()}
        refusal = self._comes_after_what_is_gone(named) or self._is_barred(new, named)
        if refusal:
            return refusal
        how = ["new" if number in new else "existing" for number in own]
        for place, (number, item, holder) in enumerate(zip(own, items, holders, strict=True)):
            if number in new:
                self._add(number, item, named[number])
            elif item.get("on_conflict") == "replace" and holder not in own + holders[:place]:
                how[place] = self._replace(self.jobs.get(holder), item)
            if how[place] == "existing":
                is_finished = holder not in self.jobs or self.jobs[holder].is_finished
                self.saw["keys_of_finished_jobs" if is_finished else "keys_returned"] += 1
        return {"jobs": [ids.to_text(number) for number in holders], "how": how if holders != own else None}

    def _holders(self, own: Sequence[int], items: Sequence[Item]) -> list[int] | None:
        """Return each item's new job ID or the ID of its key's holder, or None if a conflict is rejected."""
        keys = {where: holder for where, (holder, _) in self.keys.items()}
        holders = list(own)
        for place, item in enumerate(items):
            if "key" not in item:
                continue
            where = (item.get("queue", "default"), item["key"])
            if where in keys:
                holder, conflict = self.jobs.get(keys[where]), item.get("on_conflict")
                is_another = holder is not None and holder.task != item["task"]
                if conflict == "refuse" or (conflict == "replace" and is_another):
                    return None
                holders[place] = keys[where]
            keys.setdefault(where, own[place])
        return holders

    def _comes_after_what_is_gone(self, named: Mapping[int, Sequence[int]]) -> str:
        there = self.jobs.keys() | self.batches.keys() | named.keys()
        is_missing = any(not there >= set(earlier) for earlier in named.values())
        self.saw["submissions_refused_for_the_missing"] += is_missing
        return "not_found" if is_missing else ""

    def _replace(self, holder: Job | None, item: Item) -> str:
        if holder is None or holder.attempt or holder.is_finished:
            return "existing"
        at_ms = item.get("at_ms") or None
        changes = {"at_ms": at_ms, "delay_ms": None if at_ms else item.get("delay_ms", 0)}
        self.change(holder, {**changes, "priority": item.get("priority", 0)})
        holder.args, holder.kwargs = item.get("args", "[]"), item.get("kwargs", "{}")
        holder.deadline_ms, holder.is_late = self._deadline_of(item), False
        self.saw["keys_replaced"] += 1
        return "replaced"

    def _deadline_of(self, item: Item) -> int | None:
        return self.now_ms + item["start_within_ms"] if "start_within_ms" in item else item.get("deadline_ms")

    def change(self, job: Job, changes: Mapping[str, Any]) -> None:
        """Change the start time and priority of a job that is waiting, scheduled or ready."""
        at_ms, delay_ms = changes.get("at_ms"), changes.get("delay_ms")
        if job.state == WAITING and (at_ms, delay_ms) != (None, None):
            job.delay_ms = delay_ms
        if delay_ms is not None:
            at_ms = self.now_ms + delay_ms
        job.at_ms = job.at_ms if at_ms is None else max(at_ms, self.now_ms)
        job.priority = changes.get("priority", job.priority)
        later = SCHEDULED if job.at_ms > self.now_ms else READY
        job.goes_to(WAITING if job.state == WAITING else later)

    def _add(self, number: int, item: Item, named: Sequence[int]) -> None:
        at_ms = item.get("at_ms") or self.now_ms + item.get("delay_ms", 0)
        queue = item.get("queue", "default")
        args, kwargs = item.get("args", "[]"), item.get("kwargs", "{}")
        job = Job(number, item, queue, item.get("priority", 0), args, kwargs, self._deadline_of(item))
        self.jobs[number] = job
        batch = self.named_batch(item["batch"]) if "batch" in item else None
        job.batch = None if batch is None else batch.number
        job.at_ms, job.delay_ms = max(at_ms, self.now_ms), item.get("delay_ms")
        job.submitted_ms, job.allowed = self.now_ms, job.max_attempts
        self.limits.known.add(queue)
        self._come_after(job, named)
        if self.waits(job):
            job.at_ms = max(item.get("at_ms") or 0, self.now_ms)
        job.goes_to(WAITING if self.waits(job) else SCHEDULED if at_ms > self.now_ms else READY)
        if "key" in item:
            self.keys[queue, item["key"]] = (number, None)
        self.saw["chains"] += any(isinstance(each, int) for each in item.get("after", ()))

    # Dependencies

    def _come_after(self, job: Job, named: Sequence[int]) -> None:
        if not self.batches.keys().isdisjoint(named):
            self.resolve()
        runs_anyway = job.options.get("on_dependency") == "run"
        for number in named:
            if number in self.batches:
                is_bad = self.is_bad(number)
                is_done = self.is_over(number) and (runs_anyway or not is_bad)
                job.after[number] = DONE if is_done else PENDING_TO_RUN if runs_anyway else PENDING
            else:
                state = self.jobs[number].state
                is_bad = state in (DEAD, CANCELLED)
                job.after[number] = DONE if state == SUCCEEDED or (is_bad and runs_anyway) else PENDING
            self.held.add((number, job.number))
            self.linked |= {number, job.number}
            if is_bad and job.after[number] == PENDING:
                self.cascades.add((self.now_ms, number))

    def waits(self, job: Job) -> bool:
        """Return True if the job has a dependency that is still pending."""
        return not {PENDING, PENDING_TO_RUN}.isdisjoint(job.after.values())

    def is_needed(self, number: int) -> bool:
        """Return True if an unfinished job depends on the given job or batch."""
        return any(earlier == number for earlier, _ in self.held)

    # Batches

    def named_batch(self, name: str) -> Batch | None:
        return next((batch for batch in self.batches.values() if batch.name == name), None)

    def _is_barred(self, new: Mapping[int, Item], named: Mapping[int, Sequence[int]]) -> str:
        """Return the rejection code if a new job cannot join its batch, or "" if all can."""
        into = {one: self.named_batch(item["batch"]) for one, item in new.items() if "batch" in item}
        for batch in into.values():
            if batch is None or not batch.is_open:
                return "not_found" if batch is None else "batch_closed"
        waits = any(batch and self._waits_for(one, batch, new, named) for one, batch in into.items())
        return "bad_argument" if waits else ""

    def _waits_for(
        self, number: int, batch: Batch, new: Mapping[int, Item], named: Mapping[int, Sequence[int]]
    ) -> bool:
        """Return True if a new job depends, directly or transitively, on the batch that it would join."""
        seen: set[int] = set()
        ahead = [number]
        while ahead:
            one = ahead.pop()
            if one in seen:
                continue
            seen.add(one)
            if one in new:
                ahead += named[one]
            elif one in self.batches:
                ahead += [job.number for job in self.jobs.values() if job.batch == one]
                ahead += [other for other, item in new.items() if item.get("batch") == self.batches[one].name]
            elif one in self.jobs and self.jobs[one].state in (WAITING, DEAD, CANCELLED):
                # A dead or cancelled job may be retried, and then waits for its dependencies again.
                ahead += self.jobs[one].after
        return batch.number in seen

    def kept(self, number: int) -> list[str]:
        """Return the states of the batch's jobs that have not been purged or pruned."""
        return [job.state for job in self.jobs.values() if job.batch == number]

    def states(self, number: int) -> list[str]:
        """Return the states of all jobs of the batch, including purged and pruned ones."""
        return [*self.kept(number), *self.batches[number].gone]

    def is_over(self, number: int) -> bool:
        """Return True if the batch is closed and all of its jobs have finished."""
        return not self.batches[number].is_open and all(state in FINISHED for state in self.states(number))

    def is_bad(self, number: int) -> bool:
        """Return True if any job of the batch is dead or cancelled."""
        return not {DEAD, CANCELLED}.isdisjoint(self.states(number))

    def resolve(self) -> None:
        """Update the status of each batch, and schedule a cascade for changes that need processing."""
        for number, batch in self.batches.items():
            is_over, is_bad = self.is_over(number), self.is_bad(number)
            is_empty = is_over and not self.kept(number)
            was_over, was_bad, was_empty = batch.was
            batch.was = (is_over, is_bad, is_empty)
            batch.finished_ms = (batch.finished_ms or self.now_ms) if is_over else None
            has_news = is_over > was_over or is_bad != was_bad
            if (number in self.linked and has_news) or (is_empty and not was_empty):
                self.cascades.add((self.now_ms, number))


def _named(item: Item, holders: Sequence[int]) -> list[int]:
    """Return the sorted IDs of the jobs and batches on which a submitted item depends."""
    after = item.get("after", ())
    return sorted({holders[each] if isinstance(each, int) else ids.from_text(each) for each in after})
