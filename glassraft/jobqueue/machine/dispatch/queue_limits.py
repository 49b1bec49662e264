"""Immutable settings of a queue and its partitions (tenants): pausing, concurrency limits and rate limits.

Partitions share default limits, which can be overridden by partition name. A rate limit is a token bucket in
cluster time, counted in thousandths of a token. Starting a job uses one token, and the bucket refills evenly up to
the number of starts allowed per period. Arithmetic rounds down, so the rate is never exceeded.
"""

from dataclasses import dataclass, replace
from typing import Final

MILLITOKENS_PER_TOKEN: Final = 1_000
UNLIMITED_JOB_COUNT: Final = 2**53
NO_TENANT_LIMIT_SENTINEL: Final = 0
"""The value that exempts one queue partition (tenant) from a default limit. None keeps the default instead."""


@dataclass(frozen=True, slots=True)
class TokenBucket:
    """A rate limiter that allows `starts` jobs per `per_ms`. `tokens` is its level, in thousandths, at `tokens_ms`."""

    starts: int
    per_ms: int
    tokens: int
    tokens_ms: int

    @property
    def capacity(self) -> int:
        """The bucket's capacity, in thousandths of a token."""
        return self.starts * MILLITOKENS_PER_TOKEN

    def tokens_at(self, now_ms: int) -> int:
        """Return the bucket's content at `now_ms`, in thousandths of a token."""
        return min(self.capacity, self.tokens + (now_ms - self.tokens_ms) * self.capacity // self.per_ms)

    def time_tokens_available_ms(self, tokens: int) -> int:
        """Return the cluster time at which the bucket will hold `tokens` thousandths of a token.

        This assumes that no job starts before then.
        """
        missing = tokens - self.tokens
        return self.tokens_ms - (-missing * self.per_ms) // self.capacity

    def next_token_ms(self, now_ms: int) -> int | None:
        """Return the cluster time at which the next token is available, or None if one already is."""
        return (
            None
            if self.tokens_at(now_ms) >= MILLITOKENS_PER_TOKEN
            else self.time_tokens_available_ms(MILLITOKENS_PER_TOKEN)
        )

    def full_at_ms(self) -> int:
        """Return the cluster time at which the bucket is full, if no job starts before then."""
        return self.time_tokens_available_ms(self.capacity)

    def refund_for_claim(self, claimed_ms: int, jobs: int = 1) -> int:
        """Return the thousandths of a token to add to `tokens` for jobs of one claim that did not start.

        Without that claim, the bucket might have been full until its latest charge, and so not have been refilled.
        That refill is deducted, or else a late refund would allow more starts in a row than the limit.
        """
        refilled = -((claimed_ms - self.tokens_ms) * self.capacity // self.per_ms)  # rounded up
        return max(0, min(jobs * MILLITOKENS_PER_TOKEN - refilled, self.capacity - self.tokens))


def count_free_job_slots(max_running: int | None, running: int) -> int:
    return UNLIMITED_JOB_COUNT if max_running is None else max(0, max_running - running)


def count_jobs_allowed_by_rate_limit(bucket: TokenBucket | None, now_ms: int) -> int:
    """Return the number of jobs that a rate limit allows to start at `now_ms`."""
    return UNLIMITED_JOB_COUNT if bucket is None else bucket.tokens_at(now_ms) // MILLITOKENS_PER_TOKEN


@dataclass(frozen=True, slots=True)
class QueuePartitionLimits:
    """The concurrency and rate limits of one queue partition (tenant). None means unlimited.

    `since` is the start number (see `QueuePartition`) at which the rate was set and all its buckets were full.
    """

    max_running: int | None = None
    starts: int | None = None
    per_ms: int = 1_000
    since: int = 0

    @property
    def is_unlimited(self) -> bool:
        return self.max_running is None and self.starts is None


@dataclass(frozen=True, slots=True)
class QueueSettings:
    """One queue's pause flag, limits (None for unlimited) and token bucket (`tokens` thousandths at `tokens_ms`)."""

    paused: bool = False
    max_running: int | None = None
    starts: int | None = None
    per_ms: int = 1_000
    tokens: int = 0
    tokens_ms: int = 0
    fair: bool = False
    partition_max_running: int | None = None
    partition_starts: int | None = None
    partition_per_ms: int = 1_000
    partition_since: int = 0
    forgotten: int = 0
    """When a tenant without a stored row counts as last served in round-robin order: the latest among deleted rows."""
    sweep_after: str | None = None
    """The last queue partition whose row was updated after a change of limits, or None once all rows are updated."""

    @property
    def per_tenant_limits(self) -> QueuePartitionLimits:
        """The limits for each partition (tenant) of the queue that has no limits of its own."""
        return QueuePartitionLimits(
            self.partition_max_running, self.partition_starts, self.partition_per_ms, self.partition_since
        )

    @property
    def is_default(self) -> bool:
        limits = (self.max_running, self.starts, self.sweep_after)
        return limits == (None, None, None) and not (self.paused or self.fair) and self.per_tenant_limits.is_unlimited

    def count_startable_jobs(self, running: int, now_ms: int) -> int:
        """Return the number of additional jobs that may start at `now_ms` while `running` jobs are running."""
        if self.paused:
            return 0
        return min(
            count_free_job_slots(self.max_running, running), count_jobs_allowed_by_rate_limit(self.token_bucket, now_ms)
        )

    @property
    def token_bucket(self) -> TokenBucket | None:
        """The token bucket of the queue's rate limit, or None if it has no rate limit."""
        return None if self.starts is None else TokenBucket(self.starts, self.per_ms, self.tokens, self.tokens_ms)

    def next_rate_limit_token_ms(self, now_ms: int) -> int | None:
        """Return the cluster time at which the rate limit allows the next start, or None if it already does."""
        bucket = self.token_bucket
        return None if bucket is None else bucket.next_token_ms(now_ms)

    def after_starting_jobs(self, jobs: int, now_ms: int) -> "QueueSettings":
        """Return a copy of the settings in which `jobs` job starts have been charged to the rate limit."""
        bucket = self.token_bucket
        if bucket is None:
            return self
        return replace(self, tokens=bucket.tokens_at(now_ms) - jobs * MILLITOKENS_PER_TOKEN, tokens_ms=now_ms)

    def with_rate_limit(self, starts: int | None, per_ms: int, now_ms: int) -> "QueueSettings":
        """Return a copy with a new rate limit. A new token bucket starts full; an existing one gains no tokens."""
        if starts is None:
            return replace(self, starts=None, tokens=0, tokens_ms=now_ms)
        full = starts * MILLITOKENS_PER_TOKEN
        bucket = self.token_bucket
        tokens = full if bucket is None else min(full, bucket.tokens_at(now_ms))
        return replace(self, starts=starts, per_ms=per_ms, tokens=tokens, tokens_ms=now_ms)


@dataclass(frozen=True, slots=True)
class TenantLimitOverride:
    """One queue partition's (tenant's) own limits. None keeps the queue's default, and `NO_TENANT_LIMIT_SENTINEL`
    removes it."""

    max_running: int | None = None
    starts: int | None = None
    per_ms: int = 1_000
    since: int = 0

    def effective_limits(self, default: QueuePartitionLimits) -> QueuePartitionLimits:
        limits = default
        if self.max_running is not None:
            limits = replace(limits, max_running=self.max_running or None)
        if self.starts is not None:
            limits = replace(limits, starts=self.starts or None, per_ms=self.per_ms, since=self.since)
        return limits
