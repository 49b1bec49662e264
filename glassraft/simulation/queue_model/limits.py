"""Queue pauses, concurrency limits, rate limits and fairness between tenants in the reference model."""

import math
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from typing import Any, Final

from glassraft.jobqueue.machine import store
from glassraft.jobqueue.machine.dispatch import queue_partition_cache, queue_partition_settings, queue_partitions
from glassraft.simulation.queue_model.job import Job

BUCKET_UNITS_PER_TOKEN: Final = 1_000
UNLIMITED_JOBS: Final = 10**9

type QueueTenantKey = tuple[str, str]
"""A tenant's share of a queue (a queue partition), as (queue name, partition name)."""

type RoundRobinPosition = tuple[int, int]
"""When a tenant last had a job claimed, as (log index, position among the claimed jobs), or (0, 0) if never."""


@dataclass
class TokenBucket:
    """A token bucket that allows `starts` job starts per `per_ms` milliseconds."""

    starts: int
    per_ms: int
    tokens: int
    at_ms: int

    def level_at(self, now_ms: int) -> int:
        """Return the bucket's level at the given time, in thousandths of a token."""
        refill = (now_ms - self.at_ms) * self.starts * BUCKET_UNITS_PER_TOKEN // self.per_ms
        return min(self.starts * BUCKET_UNITS_PER_TOKEN, self.tokens + refill)

    def level_after_refund(self, claimed_ms: int, jobs: int) -> int:
        """Return the level at `at_ms` with a token per job returned, less what has flowed in since their claim."""
        capacity = self.starts * BUCKET_UNITS_PER_TOKEN
        refill = math.ceil(Fraction((self.at_ms - claimed_ms) * capacity, self.per_ms))
        return min(capacity, self.tokens + max(0, jobs * BUCKET_UNITS_PER_TOKEN - refill))


@dataclass
class QueueLimits:
    """The limits and round-robin state of all queues. Unlike the real state machine, it never evicts idle tenants."""

    known_queues: set[str] = field(default_factory=set)
    """The queues that have ever been used or that have settings."""
    configured_queues: set[str] = field(default_factory=set)
    """The queues whose settings have ever been changed."""
    paused: set[str] = field(default_factory=set)
    max_running: dict[str, int] = field(default_factory=dict)
    rates: dict[str, TokenBucket] = field(default_factory=dict)
    fair: set[str] = field(default_factory=set)
    tenant_default_limits: dict[str, dict[str, Any]] = field(default_factory=dict)
    """Each queue's default concurrency and rate limits for its tenants (queue partitions)."""
    tenant_limit_overrides: dict[QueueTenantKey, dict[str, Any]] = field(default_factory=dict)
    """Limits of individual tenants. A value of None means unlimited, and a missing one means the queue's default."""
    rate_set_at_index: dict[Any, int] = field(default_factory=dict)
    """Log index at which a tenant rate limit was last set, by queue (for the default) or by queue and tenant."""
    last_served: dict[QueueTenantKey, RoundRobinPosition] = field(default_factory=dict)
    unordered_tenants: set[QueueTenantKey] = field(default_factory=set)
    """Tenants that existed before their queue became fair, so their round-robin position is unspecified."""
    refunded_tenants: dict[QueueTenantKey, None] = field(default_factory=dict)
    """Tenants whose turn was refunded, in the order in which they go first."""
    tenant_buckets: dict[QueueTenantKey, tuple[int, int]] = field(default_factory=dict)
    """Each tenant's rate-limit token bucket, as (level, time of that level)."""
    coverage_counts: Counter[str] = field(default_factory=Counter)

    def update_settings(
        self, queue: str, settings: Mapping[str, Any], jobs: Iterable[Job], index: int, now_ms: int
    ) -> str:
        """Change the given settings of a queue. Return a rejection code, or "" on success."""
        overrides: Mapping[str, Any] = settings.get("partitions", {})
        overridden = {name for key, name in self.tenant_limit_overrides if key == queue} | overrides.keys()
        dropped = {name for name, limits in overrides.items() if limits is None}
        if len(overridden - dropped) > queue_partition_settings.MAX_PARTITION_OVERRIDES:
            return "full"
        self.known_queues.add(queue)
        self.configured_queues.add(queue)
        if "paused" in settings:
            (self.paused.add if settings["paused"] else self.paused.discard)(queue)
        if "max_running" in settings:
            self.max_running[queue] = settings["max_running"] or UNLIMITED_JOBS
        if "rate" in settings:
            before = self.rates.pop(queue, None)
            if settings["rate"]:
                starts, per_ms = settings["rate"]
                tokens = (
                    starts * BUCKET_UNITS_PER_TOKEN
                    if before is None
                    else min(starts * BUCKET_UNITS_PER_TOKEN, before.level_at(now_ms))
                )
                self.rates[queue] = TokenBucket(starts, per_ms, tokens, now_ms)
        self._update_tenant_limits(queue, settings, overrides, index)
        if settings.get("fair") and queue not in self.fair:
            existing = {(queue, job.partition) for job in jobs if job.queue == queue}
            self.unordered_tenants |= existing | {key for key in self.last_served if key[0] == queue}
            self.fair.add(queue)
        elif not settings.get("fair", True):
            self.fair.discard(queue)
        return ""

    def _update_tenant_limits(
        self, queue: str, settings: Mapping[str, Any], overrides: Mapping[str, Any], index: int
    ) -> None:
        default = self.tenant_default_limits.setdefault(queue, {})
        if "partition_max_running" in settings:
            default["max_running"] = settings["partition_max_running"]
        if "partition_rate" in settings and settings["partition_rate"] != default.get("rate"):
            default["rate"] = settings["partition_rate"]
            self.rate_set_at_index[queue] = index
        for partition, limits in overrides.items():
            key = (queue, partition)
            if limits is None:
                self.tenant_limit_overrides.pop(key, None)
                continue
            current = self.tenant_limit_overrides.setdefault(key, {})
            if "rate" in limits and ("rate" not in current or current["rate"] != limits["rate"]):
                self.rate_set_at_index[key] = index
            current.update(limits)

    def drop_queue(self, queue: str) -> None:
        for names in (self.known_queues, self.paused, self.fair):
            names.discard(queue)
        self.max_running.pop(queue, None)
        self.rates.pop(queue, None)
        self.rate_set_at_index.pop(queue, None)
        self.tenant_default_limits.pop(queue, None)
        tables: tuple[dict[QueueTenantKey, Any], ...] = (
            self.tenant_limit_overrides,
            self.last_served,
            self.refunded_tenants,
            self.tenant_buckets,
        )
        for table in tables:
            for key in [key for key in table if key[0] == queue]:
                del table[key]

    def count_startable_jobs(self, queue: str, running: int, now_ms: int) -> int:
        """Return the number of additional jobs that a queue may start while `running` jobs are running."""
        if queue in self.paused:
            return 0
        free = max(0, self.max_running.get(queue, UNLIMITED_JOBS) - running)
        return min(free, self.rates[queue].level_at(now_ms) // BUCKET_UNITS_PER_TOKEN) if queue in self.rates else free

    def classify_why_queue_is_blocked(self, queue: str, running: int) -> str:
        """Return the name of the coverage counter for what blocks a queue: a pause, a concurrency limit or a rate."""
        if queue in self.paused:
            return "held_by_a_pause"
        is_full = running >= self.max_running.get(queue, UNLIMITED_JOBS)
        return "held_by_max_running" if is_full else "delayed_by_a_rate"

    def has_concurrency_limit(self, job: Job) -> bool:
        """Return True if the job's queue or its tenant limits the number of running jobs."""
        tenant_limit = self.get_tenant_limit_by_name((job.queue, job.partition), "max_running")
        return tenant_limit is not None or self.max_running.get(job.queue, UNLIMITED_JOBS) < UNLIMITED_JOBS

    # Partitions

    def has_tenant_fairness_or_limits(self, queue: str) -> bool:
        """Return True if the queue serves its tenants in round-robin order or limits any of them."""
        has_overrides = any(name == queue for name, _ in self.tenant_limit_overrides)
        limits = self.tenant_default_limits.get(queue, {}).values()
        return queue in self.fair or has_overrides or any(limit is not None for limit in limits)

    def get_tenant_limit_by_name(self, key: QueueTenantKey, name: str) -> Any:
        """Return a tenant's `max_running` or `rate` limit: its own, or else the queue's default."""
        override = self.tenant_limit_overrides.get(key, {})
        return override[name] if name in override else self.tenant_default_limits.get(key[0], {}).get(name)

    def is_tenant_at_max_running(self, key: QueueTenantKey, running: int) -> bool:
        max_running = self.get_tenant_limit_by_name(key, "max_running")
        return max_running is not None and running >= max_running

    def tenant_token_bucket(self, key: QueueTenantKey, now_ms: int) -> TokenBucket | None:
        """Return a tenant's rate-limit bucket, which is full if unused since the rate was set, or None if unlimited."""
        rate = self.get_tenant_limit_by_name(key, "rate")
        if rate is None:
            return None
        tokens, at_ms = self.tenant_buckets.get(key, (0, 0))
        starts, per_ms = rate
        is_full = key not in self.tenant_buckets or self.last_served[key][0] < self._index_of_tenant_rate(key)
        return TokenBucket(
            starts, per_ms, starts * BUCKET_UNITS_PER_TOKEN if is_full else tokens, now_ms if is_full else at_ms
        )

    def _index_of_tenant_rate(self, key: QueueTenantKey) -> int:
        """Return the log index at which the rate limit that applies to a tenant last changed, or 0."""
        return self.rate_set_at_index.get(key if "rate" in self.tenant_limit_overrides.get(key, {}) else key[0], 0)

    def count_startable_tenant_jobs(self, key: QueueTenantKey, running: int, now_ms: int) -> int:
        """Return the number of additional jobs that a tenant may start while `running` of its jobs are running."""
        max_running, bucket = self.get_tenant_limit_by_name(key, "max_running"), self.tenant_token_bucket(key, now_ms)
        free = UNLIMITED_JOBS if max_running is None else max(0, max_running - running)
        return free if bucket is None else min(free, bucket.level_at(now_ms) // BUCKET_UNITS_PER_TOKEN)

    def select_jobs_to_start(
        self,
        queue: str,
        candidates: Sequence[Job],
        running: Counter[str],
        limit: int,
        now_ms: int,
        actual_jobs: Sequence[Job],
        *,
        skips_jobs: bool = False,
    ) -> list[Job]:
        """Select the jobs that a worker claims from a queue with fairness or limits per tenant.

        `candidates` are sorted by priority and then by ID. `actual_jobs` are the jobs that the real state machine
        claimed. The model accepts that choice wherever the order is unspecified. If the claim `skips_jobs` that are
        ready, this includes the order of tenants with the same position, such as those that were never served.
        """
        names = {job.partition for job in candidates}
        capacity = {name: self.count_startable_tenant_jobs((queue, name), running[name], now_ms) for name in names}
        served = self.last_served | {key: (-1, position) for position, key in enumerate(self.refunded_tenants)}
        remaining_actual = iter(actual_jobs)
        taken: list[Job] = []
        while len(taken) < limit:
            eligible = [job for job in candidates if capacity[job.partition] > 0 and job not in taken]
            first: dict[str, Job] = {}
            for job in eligible:
                first.setdefault(job.partition, job)
            next_actual = next(remaining_actual, None)
            if not first or (next_actual is None and _may_small_scans_miss_ready_jobs()):
                break
            ordered = [job for job in first.values() if self._is_tenant_turn_order_predictable(job)]
            best = min(ordered or first.values(), key=lambda job: self._dispatch_sort_key(job, served))
            self.coverage_counts["turns"] += queue in self.fair and len(ordered) > 1
            acceptable = [job for job in first.values() if job not in ordered]
            if skips_jobs and queue in self.fair:
                turn = served.get((queue, best.partition))
                acceptable += [job for job in ordered if served.get((queue, job.partition)) == turn]
            if next_actual is not None and next_actual in (
                eligible if _may_small_scans_miss_ready_jobs() else acceptable
            ):
                best = next_actual
            taken.append(best)
            capacity[best.partition] -= 1
            served[queue, best.partition] = (UNLIMITED_JOBS, len(taken))
        return taken

    def _is_tenant_turn_order_predictable(self, job: Job) -> bool:
        """Return True if the real state machine must still remember the round-robin position of the job's tenant."""
        remembered = (
            sum(queue == job.queue for queue, _ in self.last_served) <= queue_partitions.MAX_IDLE_ROUND_ROBIN_PARTITIONS
        )
        return job.queue not in self.fair or (remembered and (job.queue, job.partition) not in self.unordered_tenants)

    def _dispatch_sort_key(self, job: Job, served: Mapping[QueueTenantKey, RoundRobinPosition]) -> tuple[Any, int]:
        turn = served.get((job.queue, job.partition), (0, 0))
        return (turn if job.queue in self.fair else -job.priority, job.number)

    def record_job_starts(self, jobs: Sequence[Job], index: int, now_ms: int) -> None:
        """Charge the rate limits and update the round-robin order of tenants for jobs that a worker has claimed."""
        for queue, count in Counter(job.queue for job in jobs).items():
            if queue in self.rates:
                bucket = self.rates[queue]
                bucket.tokens, bucket.at_ms = bucket.level_at(now_ms) - BUCKET_UNITS_PER_TOKEN * count, now_ms
        for position, job in enumerate(jobs):
            key = (job.queue, job.partition)
            # The bucket comes first, because the tenant's previous turn shows whether a new rate has refilled it.
            partition_bucket = (
                self.tenant_token_bucket(key, now_ms) if self.has_tenant_fairness_or_limits(job.queue) else None
            )
            if partition_bucket is not None:
                self.tenant_buckets[key] = (partition_bucket.level_at(now_ms) - BUCKET_UNITS_PER_TOKEN, now_ms)
            self.last_served[key] = (index, position)
            self.unordered_tenants.discard(key)
            self.refunded_tenants.pop(key, None)

    def refund_job_starts(self, jobs: Sequence[Job], now_ms: int) -> None:
        """Return the tokens of claimed jobs to the rate limits of their queues and tenants, one claim at a time."""
        for (queue, _, claimed_ms), count in Counter((job.queue, job.token, job.claimed_ms) for job in jobs).items():
            if queue in self.rates:
                self.rates[queue].tokens = self.rates[queue].level_after_refund(claimed_ms, count)
        tenant_claims = Counter(((job.queue, job.partition), job.token, job.claimed_ms) for job in jobs)
        for (key, _, claimed_ms), count in tenant_claims.items():
            bucket = self.tenant_token_bucket(key, now_ms)
            if bucket is not None and (level := bucket.level_after_refund(claimed_ms, count)) > bucket.tokens:
                self.tenant_buckets[key] = (level, bucket.at_ms)

    def refund_turns(self, jobs: Sequence[Job], index: int) -> None:
        """Move the jobs' tenants to the front, behind earlier refunds, unless their rates have changed since."""
        for position, job in enumerate(jobs):
            key = (job.queue, job.partition)
            is_refundable = job.queue in self.fair and key not in self.refunded_tenants
            if is_refundable and self.last_served[key][0] >= self._index_of_tenant_rate(key):
                self.last_served[key] = (index, position)
                self.refunded_tenants[key] = None


def _may_small_scans_miss_ready_jobs() -> bool:
    """Return True if this run's scan limits are so small that the real state machine may find a ready job late."""
    batch_sizes = (
        queue_partitions.MAX_PARTITIONS_UNTHROTTLED_AT_ONCE,
        queue_partitions.LIMIT_UPDATE_BATCH_SIZE,
        queue_partition_cache.MAX_IDLE_TOKEN_BUCKETS,
        store.MAX_JOBS_SKIPPED_PER_CLAIM,
    )
    return min(batch_sizes) < 100
