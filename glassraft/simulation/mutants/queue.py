"""The part of the zoo that breaks a promise of the queue: one override each, of the machine's rules or its book.

What a queue may get wrong when somebody cancels, retries, purges, limits or waits. They show in runs of the
rich mix. Next: broken.py, those that break Raft, and the whole zoo.
"""

import json
import sqlite3
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from glassraft.jobqueue.machine.dispatch.limits import QueueSettings
from glassraft.jobqueue.machine.dispatch.partition_cache import PartitionMarks
from glassraft.jobqueue.machine.dispatch.partitions import Partition
from glassraft.jobqueue.machine.jobs.counts import Counts
from glassraft.jobqueue.machine.rules import QueueRules
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.states import RUNNING
from glassraft.simulation.faults.kinds import UnheardRefusals
from glassraft.simulation.mutants.base import Where, mutant

Rows = Sequence[tuple[Any, ...]]
"""What a book writes at once, in the order of the statement in schema.WRITES."""

PAGE: Final = "guarantees.md"
MIXED: Final = Where(mixed=True)
DARK: Final = Where(mixed=True, blackout=True)


# Sessions


@mutant(
    PAGE,
    "A repeated call gets the first answer",
    Where(mixed=True, faults=(UnheardRefusals.draw,), only=True),
)
class RefusalsAreNotKept(Store):
    """Only what was done is remembered: a refused command that is repeated is run again."""

    def write(self, name: str, rows: Rows) -> None:
        if name == "answer":
            rows = [row for row in rows if json.loads(row[2])[2] is None]
        super().write(name, rows)


@mutant(PAGE, "Numbers below the lowest never run", MIXED)
class OldNumbersRun(QueueRules):
    """A number without a stored answer is new, though its client has long gone on."""

    def number_is_over(self, number: int, low: int) -> bool:
        return False


# Attempts


@mutant(PAGE, "A lease lasts", DARK)
class LeasesAgeWithoutALeader(Store):
    """Leases run on cluster time, so an outage costs every running job its lease."""

    def add_lease_gap(self, gap_ms: int) -> None: ...


@mutant(PAGE, "Cancelled means cancelled", MIXED)
class CancelForgottenWhenTheLeaseEnds(QueueRules):
    """A job that was told to stop and whose worker is gone is tried again."""

    def is_to_stop(self, cancel_requested_ms: int | None, event: str) -> bool:
        return cancel_requested_ms is not None and event != "lease_expired"


@mutant(PAGE, "Cancelled means cancelled", MIXED)
class FailedAfterCancelIsTriedAgain(QueueRules):
    """A job that was told to stop, and says that it failed, is scheduled again."""

    def is_to_stop(self, cancel_requested_ms: int | None, event: str) -> bool:
        return cancel_requested_ms is not None and event != "failed"


@mutant(PAGE, "Cancelled means cancelled", MIXED)
class ReleasedAfterCancelIsReady(QueueRules):
    """A job that was told to stop, and is given back, is ready for the next worker."""

    def is_to_stop(self, cancel_requested_ms: int | None, event: str) -> bool:
        return cancel_requested_ms is not None and event != "released"


@mutant(PAGE, "A lease ends in time", MIXED)
class GraceWithoutEnd(Store):
    """A job that was told to stop goes on for as long as its worker extends."""

    def write(self, name: str, rows: Rows) -> None:
        if name == "job told to stop":
            [(now_ms, _, _, n, id)] = rows
            lease = self.read("SELECT lease_until_ms, lease_cap_ms FROM jobs WHERE id = ?", (id,)).fetchone()
            rows = [(now_ms, *lease, n, id)]
        super().write(name, rows)


@mutant(PAGE, "No start after the deadline", MIXED)
class DeadlineLookedAtBySubmittersAlone(QueueRules):
    """A deadline that lay ahead when the job was submitted is not looked at again."""

    def deadline_has_passed(self, deadline_ms: int | None, now_ms: int) -> bool:
        return False


# Keys


@mutant(PAGE, "One unfinished job a key", MIXED)
class KeyFreedAtTheStart(Store):
    """A key is for jobs that wait: once its job runs it is free."""

    def move(self, jobs: Sequence[Job], event: str, after: str, **attempt: Any) -> list[int]:
        if event == "taken":
            self.write("key gone", [(job.queue, job.key, job.id) for job in jobs if job.key is not None])
        return super().move(jobs, event, after, **attempt)


@mutant(PAGE, "One unfinished job a key", MIXED)
class RetryForgetsTheKey(Store):
    """A job that is tried again by hand runs without its key, which the next submission gets."""

    def move(self, jobs: Sequence[Job], event: str, after: str, **attempt: Any) -> list[int]:
        if event == "retried":
            self.write("key gone", [(job.queue, job.key, job.id) for job in jobs if job.key is not None])
        return super().move(jobs, event, after, **attempt)


# Dependencies, and what is kept


@mutant(PAGE, "A job waits for those before it", MIXED)
class FirstEndIsEnough(QueueRules):
    """A job begins when the first of those that it comes after is done: dependents run early."""

    def waits_on(self, waits_for: int) -> bool:
        return False


@mutant(PAGE, "A job waits for those before it", MIXED)
class AnyEndWillDo(QueueRules):
    """A job begins when what it comes after has ended, though it ended badly."""

    def bad_end_cancels(self, is_bad: bool, runs_anyway: bool) -> bool:
        return False


@mutant(PAGE, "What others come after is kept", MIXED)
class RemovesWhatOthersNeed(QueueRules):
    """A finished job is purged, whoever still comes after it."""

    def may_be_removed(self, *, is_needed: bool) -> bool:
        return True


@mutant(PAGE, "A job is kept for its retention", MIXED)
class PrunedAtOnce(Store):
    """What is finished is in the way: the next command removes it."""

    def expect_pruning(self, prune_ms: int) -> None:
        super().expect_pruning(self.now_ms)

    def write(self, name: str, rows: Rows) -> None:
        if name in ("job ended", "job will not run"):
            rows = [(*row[:-3], row[-4], *row[-2:]) for row in rows]  # prune_ms is as finished_ms
        super().write(name, rows)


# Queues


@mutant(PAGE, "All nodes hold the same queue", MIXED)
class SettingsKeptInMemory(Store):
    """A node that starts anew, or from a snapshot, knows of no pause and no limit."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        super().__init__(connection)
        self.settings.clear()
        self.partitions = PartitionMarks(connection, self.settings)
        self.expect_less()


@mutant(PAGE, "Limits hold", MIXED)
class LimitOfEachTake(Store):
    """`max_running` is how many jobs one Take may lease, whatever runs already."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        super().__init__(connection)
        self.counts = NothingRuns(connection)


class NothingRuns(Counts):
    """What LimitOfEachTake goes by."""

    def of(self, queue: str, state: str) -> int:
        """As if no job were leased."""
        return 0 if state == RUNNING else super().of(queue, state)


@mutant(PAGE, "Limits hold", MIXED)
class RateOfTakes(Store):
    """A Take costs one token of the rate, however many jobs it starts."""

    def set_settings(self, queue: str, settings: QueueSettings) -> None:
        was = self.settings.get(queue)
        if was is not None and settings == replace(was, tokens=settings.tokens, tokens_ms=self.now_ms):
            settings = was.started(1, self.now_ms)
        super().set_settings(queue, settings)


@mutant(PAGE, "Limits of partitions hold", MIXED)
class LimitOfAPartitionsTake(Store):
    """A partition's `max_running` is how many of its jobs one Take may lease, whatever runs already."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        super().__init__(connection)
        self.partitions = NothingRunsThere(connection, self.settings)


class NothingRunsThere(PartitionMarks):
    """What LimitOfAPartitionsTake goes by."""

    def moved(self, queue: str, partition: str | None, before: str, after: str) -> None:
        """As if a job that is leased were nowhere."""
        super().moved(queue, partition, before.replace(RUNNING, ""), after.replace(RUNNING, ""))


@mutant(PAGE, "Partitions take turns", MIXED)
class TurnsForgotten(Store):
    """Within a Take partitions take turns; the next one begins with the same partition again."""

    def write(self, name: str, rows: Rows) -> None:
        if name == "partition":
            rows = [Partition(*row)._replace(served=0) for row in rows]
        super().write(name, rows)
