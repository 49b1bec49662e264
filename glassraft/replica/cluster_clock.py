"""Cluster time: the median of the nodes' wall clocks, which a single wrong clock cannot move.

The leader timestamps every command with it. These rules keep it stable:

- It never goes backwards. If it is ahead of the median, it runs at half speed until the median catches up.
- Without samples from a majority, it advances from the last timestamp with the monotonic clock.
- With an even number of samples it does the same, but stays between the middle two. If one of three nodes is
  silent, there is no way to know which of the other two is wrong.
- Delayed messages have no effect, provided that others arrived promptly.
- It follows a forward jump of the median at once, because that is how a host's sleep appears to its nodes. The leader
  sees its own clock jump a heartbeat before the others', and rejects durations that count from now in between.
- A jump of many days cannot be undone, so it is accepted only if it persists. Such a jump occurs, for example, when
  all nodes share one host whose clock is set wrongly. Until then, the leader rejects durations that count from now.

The caller supplies all clock readings: monotonic time in seconds and wall time in milliseconds.
"""

import math
from collections.abc import Iterable
from typing import NamedTuple

MOST_ACCURATE_SAMPLE_TTL_MULTIPLIER = 10
"""How long the most accurate reading of a peer's clock is preferred to newer ones, in multiples of `sample_ttl_s`.

A clock that is set back is noticed only after this time. A slow clock is overestimated by a few milliseconds.
"""


MAX_TRUSTED_JUMP_MS = 4 * 86_400_000
"""Largest forward jump of the nodes' median clock that is followed at once.

It covers a laptop's sleep over a long weekend, and is shorter than every default retention period.
"""

CLOCK_JUMP_CONFIRM_DELAY_S = 60.0
"""Seconds for which a large forward jump of the nodes' median clock must persist before cluster time follows it.

A new leader accepts the jump at once, because the cluster may have had no leader for that long.
"""

MIN_OWN_JUMP_MS = 1_000
"""Smallest forward jump of a node's own clock for which it waits to see whether the other clocks have jumped too."""

CATCH_UP_SPEED = 0.5
"""Speed of cluster time, relative to real time, while it is ahead of the clocks."""


class ClockSample(NamedTuple):
    """A reading of a peer's wall clock, as an offset from the local monotonic clock, from the least delayed message."""

    offset_ms: float
    measured_at: float
    """Monotonic time at which the offset was measured. `last_contact_at` is the time of the latest message."""
    last_contact_at: float


class ClusterClock:
    """One node's estimate of the median of all nodes' wall clocks. It ignores peers silent for `sample_ttl_s`."""

    def __init__(self, node: int, members: Iterable[int], sample_ttl_s: float) -> None:
        self._node = node
        self._members = frozenset(members)
        self._sample_ttl_s = sample_ttl_s
        self._samples: dict[int, ClockSample] = {}
        self._last_timestamp_ms = 0.0
        self._last_timestamp_at = 0.0
        self._is_starting = True
        self._jump_detected_at: float | None = None
        self._own_offset_ms = math.inf
        self._own_jump_at = -math.inf
        self.last_jump_ms = 0
        """Milliseconds by which cluster time jumped at the last timestamp, as after a suspend or clock change."""
        self.unconfirmed_jump_ms = 0.0
        """Size in milliseconds of a forward jump of the median clock that is too recent to be trusted, or 0."""

    def set_members(self, members: Iterable[int]) -> None:
        """Set the voting members. The median is computed only from the clocks of a majority of them."""
        self._members = frozenset(members)

    def add_sample(self, node: int, wall_ms: int, now: float) -> None:
        """Record the wall-clock time at which a peer sent a message.

        Network delay makes a clock appear to be behind, so an earlier sample with a larger offset is preferred
        until it expires. If the offset is still smaller then, the clock was set back.
        """
        offset_ms, measured_at = wall_ms - now * 1000, now
        previous = self._samples.get(node)
        if (
            previous
            and previous.offset_ms > offset_ms
            and now - previous.measured_at <= MOST_ACCURATE_SAMPLE_TTL_MULTIPLIER * self._sample_ttl_s
        ):
            offset_ms, measured_at = previous.offset_ms, previous.measured_at
        self._samples[node] = ClockSample(offset_ms, measured_at, now)

    def resume_from_timestamp(self, timestamp_ms: int, now: float) -> None:
        """Make timestamps continue from the last one in the log, so that time never goes back under a new leader."""
        self._is_starting = True
        if timestamp_ms > self._last_timestamp_ms:
            self._last_timestamp_ms, self._last_timestamp_at = float(timestamp_ms), now

    def next_timestamp(self, now: float, wall_ms: int) -> int:
        """Return the timestamp for a new command, in Unix milliseconds. Timestamps never decrease."""
        self._watch_own_clock(now, wall_ms)
        medians = self._median_clock_bounds_ms(now, wall_ms)
        extrapolated_ms = self._last_timestamp_ms + (now - self._last_timestamp_at) * 1000
        self._last_timestamp_ms, self._last_timestamp_at = self._estimate_time_ms(now, wall_ms, medians), now
        self.last_jump_ms = 0 if self._is_starting else int(self._last_timestamp_ms - extrapolated_ms)
        self._is_starting = self._is_starting and medians is None
        return int(self._last_timestamp_ms)

    def read_ms(self, now: float, wall_ms: int) -> int:
        """Return the current cluster time in Unix milliseconds, without issuing a timestamp."""
        return int(self._estimate_time_ms(now, wall_ms, self._median_clock_bounds_ms(now, wall_ms)))

    def may_be_about_to_jump(self, now: float, wall_ms: int) -> bool:
        """Return whether this node's clock has jumped ahead of cluster time so recently that the others may follow."""
        self._watch_own_clock(now, wall_ms)
        return now - self._own_jump_at <= self._sample_ttl_s and wall_ms - self.read_ms(now, wall_ms) > MIN_OWN_JUMP_MS

    def _watch_own_clock(self, now: float, wall_ms: int) -> None:
        offset_ms = wall_ms - now * 1000
        if offset_ms - self._own_offset_ms > MIN_OWN_JUMP_MS:
            self._own_jump_at = now
        self._own_offset_ms = offset_ms

    def lead_ms(self, now: float, wall_ms: int) -> float:
        """Return the milliseconds by which cluster time is ahead of the median clock, or 0 without a majority."""
        medians = self._median_clock_bounds_ms(now, wall_ms)
        return self._estimate_time_ms(now, wall_ms, medians) - medians[1] if medians else 0.0

    def clock_skews_ms(self, now: float, wall_ms: int) -> dict[int, int]:
        """Return the milliseconds by which each node's clock is ahead of the median, or {} without a majority.

        For an even number of clocks, the median is the mean of the middle two.
        """
        medians = self._median_clock_bounds_ms(now, wall_ms)
        if medians is None:
            return {}
        median_ms = (medians[0] + medians[1]) / 2
        readings = {node: sample.offset_ms + now * 1000 for node, sample in self._recent_samples(now)}
        return {node: round(ms - median_ms) for node, ms in {**readings, self._node: wall_ms}.items()}

    def _estimate_time_ms(self, now: float, wall_ms: int, medians: tuple[float, float] | None) -> float:
        elapsed_ms = (now - self._last_timestamp_at) * 1000
        if not self._last_timestamp_ms:
            return medians[0] if medians else float(wall_ms)
        extrapolated_ms = self._last_timestamp_ms + elapsed_ms
        if medians is None:
            return extrapolated_ms
        earliest, latest = medians
        if self._is_unconfirmed_jump(earliest - extrapolated_ms, now):
            return extrapolated_ms
        return max(min(max(extrapolated_ms, earliest), latest), self._last_timestamp_ms + elapsed_ms * CATCH_UP_SPEED)

    def _is_unconfirmed_jump(self, ahead_ms: float, now: float) -> bool:
        """Return True if the median clock has jumped ahead (by `ahead_ms`) too far and too recently to be trusted."""
        if self._is_starting or ahead_ms <= MAX_TRUSTED_JUMP_MS:
            self._jump_detected_at, self.unconfirmed_jump_ms = None, 0.0
            return False
        if self._jump_detected_at is None:
            self._jump_detected_at = now
        is_unconfirmed = now - self._jump_detected_at < CLOCK_JUMP_CONFIRM_DELAY_S
        self.unconfirmed_jump_ms = ahead_ms if is_unconfirmed else 0.0
        return is_unconfirmed

    def _median_clock_bounds_ms(self, now: float, wall_ms: int) -> tuple[float, float] | None:
        """Return the low and high median of the nodes' clocks in milliseconds, or None if no majority has reported."""
        offsets = [sample.offset_ms for _, sample in self._recent_samples(now)]
        offsets.append(wall_ms - now * 1000)
        if len(offsets) <= len(self._members) // 2:
            return None
        offsets.sort()
        return offsets[(len(offsets) - 1) // 2] + now * 1000, offsets[len(offsets) // 2] + now * 1000

    def _recent_samples(self, now: float) -> list[tuple[int, ClockSample]]:
        return [
            (node, sample)
            for node, sample in tuple(self._samples.items())  # copied, since any thread may read the clock
            if node != self._node and now - sample.last_contact_at <= self._sample_ttl_s
        ]
