"""What a queue allows: whether it is paused, how many of its jobs run at a time, how many start in a while. Pure.

The same for each of its partitions: a default, with exceptions by name.
A rate is a token bucket in cluster time, kept in thousandths of a token: a start takes one, and
they come back evenly up to as many as may start in its time. Integers are rounded down, so that
more than the rate never starts. Next: queues.py, where Take asks; partitions.py, for each partition.
"""

from dataclasses import dataclass, replace
from typing import Final

THOUSANDTHS: Final = 1_000
UNLIMITED: Final = 2**53
NO_LIMIT: Final = 0
"""How a partition's exception says that a default does not hold for it; None is the default itself."""


@dataclass(frozen=True, slots=True)
class Bucket:
    """`starts` in `per_ms`; `tokens` (thousandths) were there at `tokens_ms`, cluster time."""

    starts: int
    per_ms: int
    tokens: int
    tokens_ms: int

    @property
    def size(self) -> int:
        """The most that it holds, in thousandths."""
        return self.starts * THOUSANDTHS

    def at(self, now_ms: int) -> int:
        """The tokens in the bucket, in thousandths."""
        return min(self.size, self.tokens + (now_ms - self.tokens_ms) * self.size // self.per_ms)

    def holds_ms(self, tokens: int) -> int:
        """When it holds so many thousandths, cluster time, if nothing starts before."""
        missing = tokens - self.tokens
        return self.tokens_ms - (-missing * self.per_ms) // self.size

    def comes_ms(self, now_ms: int) -> int | None:
        """When the next job may start, cluster time, where none may now."""
        return None if self.at(now_ms) >= THOUSANDTHS else self.holds_ms(THOUSANDTHS)

    def full_ms(self) -> int:
        """When it is full, cluster time, if nothing starts before."""
        return self.holds_ms(self.size)


def free_places(max_running: int | None, running: int) -> int:
    """How many more may run beside so many."""
    return UNLIMITED if max_running is None else max(0, max_running - running)


def starts_left(bucket: Bucket | None, now_ms: int) -> int:
    """How many may start now, as far as a rate goes."""
    return UNLIMITED if bucket is None else bucket.at(now_ms) // THOUSANDTHS


@dataclass(frozen=True, slots=True)
class PartitionLimits:
    """What one partition may do; None is no limit. The buckets of a rate were full at the start `since`."""

    max_running: int | None = None
    starts: int | None = None
    per_ms: int = 1_000
    since: int = 0

    @property
    def are_none(self) -> bool:
        """Whether nothing is limited."""
        return self.max_running is None and self.starts is None


@dataclass(frozen=True, slots=True)
class QueueSettings:
    """One queue's settings; None is no limit. `tokens` (thousandths) were there at `tokens_ms`, cluster time."""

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
    """The latest start of any partition whose row is gone: those without one count as served then."""
    sweep_after: str | None = None
    """The limits of partitions have changed, and the rows after this name are still to be looked at."""

    @property
    def partition_limits(self) -> PartitionLimits:
        """Of the partitions that are no exceptions."""
        return PartitionLimits(
            self.partition_max_running, self.partition_starts, self.partition_per_ms, self.partition_since
        )

    @property
    def say_nothing(self) -> bool:
        """Whether all is as in a queue without settings."""
        limits = (self.max_running, self.starts, self.sweep_after)
        return (
            limits == (None, None, None) and not (self.paused or self.fair) and self.partition_limits.are_none
        )

    def may_start(self, running: int, now_ms: int) -> int:
        """How many more jobs may be taken now, while so many run."""
        if self.paused:
            return 0
        return min(free_places(self.max_running, running), starts_left(self.bucket, now_ms))

    @property
    def bucket(self) -> Bucket | None:
        """Of its rate; None where it has none."""
        return None if self.starts is None else Bucket(self.starts, self.per_ms, self.tokens, self.tokens_ms)

    def token_comes_ms(self, now_ms: int) -> int | None:
        """When the next job may start, cluster time, where the rate allows none now."""
        bucket = self.bucket
        return None if bucket is None else bucket.comes_ms(now_ms)

    def started(self, jobs: int, now_ms: int) -> "QueueSettings":
        """After so many jobs were taken."""
        bucket = self.bucket
        if bucket is None:
            return self
        return replace(self, tokens=bucket.at(now_ms) - jobs * THOUSANDTHS, tokens_ms=now_ms)

    def with_rate(self, starts: int | None, per_ms: int, now_ms: int) -> "QueueSettings":
        """With another rate: the bucket is full where there was none, and never holds more than it did."""
        if starts is None:
            return replace(self, starts=None, tokens=0, tokens_ms=now_ms)
        full = starts * THOUSANDTHS
        bucket = self.bucket
        tokens = full if bucket is None else min(full, bucket.at(now_ms))
        return replace(self, starts=starts, per_ms=per_ms, tokens=tokens, tokens_ms=now_ms)


@dataclass(frozen=True, slots=True)
class PartitionException:
    """What holds for one partition instead of the default; None is the default, NO_LIMIT no limit."""

    max_running: int | None = None
    starts: int | None = None
    per_ms: int = 1_000
    since: int = 0

    def limits(self, default: PartitionLimits) -> PartitionLimits:
        """The limits of this partition."""
        limits = default
        if self.max_running is not None:
            limits = replace(limits, max_running=self.max_running or None)
        if self.starts is not None:
            limits = replace(limits, starts=self.starts or None, per_ms=self.per_ms, since=self.since)
        return limits
