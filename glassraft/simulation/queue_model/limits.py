"""Pauses, concurrency limits, rate limits and round-robin fairness in the reference model."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, TypeAlias

from glassraft.jobqueue.machine import store
from glassraft.jobqueue.machine.dispatch import partition_cache, partition_settings, partitions
from glassraft.simulation.queue_model.job import Job

TOKEN: Final = 1_000
UNLIMITED: Final = 10**9

Where: TypeAlias = tuple[str, str]
"""A queue partition, as (queue name, partition name)."""

Turn: TypeAlias = tuple[int, int]
"""When a partition was last served, as (log index, position in the Take request), or (0, 0) if never."""


@dataclass
class Bucket:
    """A token bucket that allows `starts` job starts per `per_ms` milliseconds."""

    starts: int
    per_ms: int
    tokens: int
    at_ms: int

    def holds(self, now_ms: int) -> int:
        """Return the bucket's level at the given time, in thousandths of a token."""
        came = (now_ms - self.at_ms) * self.starts * TOKEN // self.per_ms
        return min(self.starts * TOKEN, self.tokens + came)


@dataclass
class Limits:
    """The limits and fairness state of all queues. Unlike the state machine, this evicts nothing."""

    known: set[str] = field(default_factory=set)
    """The queues that have ever been used or that have settings."""
    queues: set[str] = field(default_factory=set)
    """The queues whose settings have ever been changed."""
    paused: set[str] = field(default_factory=set)
    max_running: dict[str, int] = field(default_factory=dict)
    rates: dict[str, Bucket] = field(default_factory=dict)
    fair: set[str] = field(default_factory=set)
    defaults: dict[str, dict[str, Any]] = field(default_factory=dict)
    """Each queue's default `max_running` and `rate` for its partitions."""
    exceptions: dict[Where, dict[str, Any]] = field(default_factory=dict)
    """Limits of individual partitions. None means unlimited, and a missing key means the default."""
    since: dict[Any, int] = field(default_factory=dict)
    """Log index at which a partition rate was last set, by queue (the default) or by partition."""
    served: dict[Where, Turn] = field(default_factory=dict)
    unsure: set[Where] = field(default_factory=set)
    """Partitions that predate their queue's fairness, so their round-robin position is unspecified."""
    buckets: dict[Where, tuple[int, int, int]] = field(default_factory=dict)
    """Each partition's token bucket, as (level, time of that level, log index of the last start)."""
    saw: Counter[str] = field(default_factory=Counter)

    def change(
        self, queue: str, settings: Mapping[str, Any], jobs: Iterable[Job], index: int, now_ms: int
    ) -> str:
        """Change the given settings of a queue. Return a rejection code, or "" on success."""
        named: Mapping[str, Any] = settings.get("partitions", {})
        own = {name for where, name in self.exceptions if where == queue} | named.keys()
        dropped = {name for name, limits in named.items() if limits is None}
        if len(own - dropped) > partition_settings.MAX_EXCEPTIONS:
            return "full"
        self.known.add(queue)
        self.queues.add(queue)
        if "paused" in settings:
            (self.paused.add if settings["paused"] else self.paused.discard)(queue)
        if "max_running" in settings:
            self.max_running[queue] = settings["max_running"] or UNLIMITED
        if "rate" in settings:
            before = self.rates.pop(queue, None)
            if settings["rate"]:
                starts, per_ms = settings["rate"]
                tokens = starts * TOKEN if before is None else min(starts * TOKEN, before.holds(now_ms))
                self.rates[queue] = Bucket(starts, per_ms, tokens, now_ms)
        self._set_partitions(queue, settings, named, index)
        if settings.get("fair") and queue not in self.fair:
            there = {(queue, job.partition) for job in jobs if job.queue == queue}
            self.unsure |= there | {where for where in self.served if where[0] == queue}
            self.fair.add(queue)
        elif not settings.get("fair", True):
            self.fair.discard(queue)
        return ""

    def _set_partitions(
        self, queue: str, settings: Mapping[str, Any], named: Mapping[str, Any], index: int
    ) -> None:
        default = self.defaults.setdefault(queue, {})
        if "partition_max_running" in settings:
            default["max_running"] = settings["partition_max_running"]
        if "partition_rate" in settings and settings["partition_rate"] != default.get("rate"):
            default["rate"] = settings["partition_rate"]
            self.since[queue] = index
        for partition, limits in named.items():
            where = (queue, partition)
            if limits is None:
                self.exceptions.pop(where, None)
                continue
            known = self.exceptions.setdefault(where, {})
            if "rate" in limits and ("rate" not in known or known["rate"] != limits["rate"]):
                self.since[where] = index
            known.update(limits)

    def drop(self, queue: str) -> None:
        for names in (self.known, self.paused, self.fair):
            names.discard(queue)
        self.max_running.pop(queue, None)
        self.rates.pop(queue, None)
        self.defaults.pop(queue, None)
        of_partitions: tuple[dict[Where, Any], ...] = (self.exceptions, self.served, self.buckets)
        for kept in of_partitions:
            for where in [where for where in kept if where[0] == queue]:
                del kept[where]

    def may_start(self, queue: str, running: int, now_ms: int) -> int:
        """Return the number of additional jobs that a queue may start while `running` jobs are running."""
        if queue in self.paused:
            return 0
        free = max(0, self.max_running.get(queue, UNLIMITED) - running)
        return min(free, self.rates[queue].holds(now_ms) // TOKEN) if queue in self.rates else free

    def held_by(self, queue: str, running: int) -> str:
        """Return the name of the coverage probe for the limit that stops a queue from starting jobs."""
        if queue in self.paused:
            return "held_by_a_pause"
        is_full = running >= self.max_running.get(queue, UNLIMITED)
        return "held_by_max_running" if is_full else "delayed_by_a_rate"

    # Partitions

    def tells_apart(self, queue: str) -> bool:
        """Return True if the queue is fair or limits any of its partitions."""
        has_exceptions = any(name == queue for name, _ in self.exceptions)
        limits = self.defaults.get(queue, {}).values()
        return queue in self.fair or has_exceptions or any(limit is not None for limit in limits)

    def limit(self, where: Where, name: str) -> Any:
        """Return a partition's value of the named limit: its own, or else the queue's default."""
        exception = self.exceptions.get(where, {})
        return exception[name] if name in exception else self.defaults.get(where[0], {}).get(name)

    def is_full(self, where: Where, running: int) -> bool:
        most = self.limit(where, "max_running")
        return most is not None and running >= most

    def bucket(self, where: Where, now_ms: int) -> Bucket | None:
        """Return a partition's token bucket, or None. It is full if no job has started since the rate was set."""
        rate = self.limit(where, "rate")
        if rate is None:
            return None
        since = self.since[where] if "rate" in self.exceptions.get(where, {}) else self.since[where[0]]
        tokens, at_ms, last = self.buckets.get(where, (0, 0, -1))
        starts, per_ms = rate
        is_full = last < since
        return Bucket(starts, per_ms, starts * TOKEN if is_full else tokens, now_ms if is_full else at_ms)

    def room(self, where: Where, running: int, now_ms: int) -> int:
        """Return the number of additional jobs that a partition may start while `running` jobs are running."""
        most, bucket = self.limit(where, "max_running"), self.bucket(where, now_ms)
        free = UNLIMITED if most is None else max(0, most - running)
        return free if bucket is None else min(free, bucket.holds(now_ms) // TOKEN)

    def next_jobs(
        self,
        queue: str,
        line: Sequence[Job],
        running: Counter[str],
        most: int,
        now_ms: int,
        told: Sequence[Job],
    ) -> list[Job]:
        """Select the jobs that a Take request claims from a queue with partition rules.

        `candidates` are sorted by priority and then by ID. `actual_jobs` are the jobs that the real state machine
        claimed. The model accepts that choice wherever the order is unspecified.
        """
        names = {job.partition for job in line}
        room = {name: self.room((queue, name), running[name], now_ms) for name in names}
        served = dict(self.served)
        given = iter(told)
        taken: list[Job] = []
        while len(taken) < most:
            may_start = [job for job in line if room[job.partition] > 0 and job not in taken]
            first: dict[str, Job] = {}
            for job in may_start:
                first.setdefault(job.partition, job)
            next_told = next(given, None)
            if not first or (next_told is None and _lags()):
                break
            sure = [job for job in first.values() if self._is_sure(job)]
            best = min(sure or first.values(), key=lambda job: self._place(job, served))
            self.saw["turns"] += queue in self.fair and len(sure) > 1
            is_open = (
                next_told in may_start if _lags() else next_told in first.values() and next_told not in sure
            )
            if next_told is not None and is_open:
                best = next_told
            taken.append(best)
            room[best.partition] -= 1
            served[queue, best.partition] = (UNLIMITED, len(taken))
        return taken

    def _is_sure(self, job: Job) -> bool:
        """Return True if the state machine must still remember the partition's round-robin position."""
        remembered = sum(queue == job.queue for queue, _ in self.served) <= partitions.IDLE_REMEMBERED
        return job.queue not in self.fair or (remembered and (job.queue, job.partition) not in self.unsure)

    def _place(self, job: Job, served: Mapping[Where, Turn]) -> tuple[Any, int]:
        turn = served.get((job.queue, job.partition), (0, 0))
        return (turn if job.queue in self.fair else -job.priority, job.number)

    def started(self, jobs: Sequence[Job], index: int, now_ms: int) -> None:
        """Charge the rate limits and update the round-robin order for the jobs that a Take request claimed."""
        for queue, count in Counter(job.queue for job in jobs).items():
            if queue in self.rates:
                bucket = self.rates[queue]
                bucket.tokens, bucket.at_ms = bucket.holds(now_ms) - TOKEN * count, now_ms
        for position, job in enumerate(jobs):
            where = (job.queue, job.partition)
            self.served[where] = (index, position)
            self.unsure.discard(where)
            bucket_of = self.bucket(where, now_ms) if self.tells_apart(job.queue) else None
            if bucket_of is not None:
                self.buckets[where] = (bucket_of.holds(now_ms) - TOKEN, now_ms, index)
            elif where in self.buckets:
                self.buckets[where] = (*self.buckets[where][:2], index)


def _lags() -> bool:
    """Return True if tunables are so small that the state machine may notice an eligible job only later."""
    at_once = (
        partitions.OPENED_AT_ONCE,
        partitions.SWEPT_AT_ONCE,
        partition_cache.MAX_BUCKETS,
        store.SKIPPED,
    )
    return min(at_once) < 100
