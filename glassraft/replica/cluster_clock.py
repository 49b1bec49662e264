"""Cluster time: the median of the nodes' wall clocks, which a single wrong clock cannot move.

The leader timestamps every command with it. These rules keep it stable:

- It never goes backwards. If it is ahead of the median, it runs at half speed until the median catches up.
- Without samples from a majority, it advances from the last timestamp with the monotonic clock.
- With an even number of samples it does the same, but stays between the middle two. If one of three nodes is
  silent, there is no way to know which of the other two is wrong.
- Delayed messages have no effect, provided that others arrived promptly.
- A large forward jump of the median cannot be undone, so it is accepted only if it persists. Such a jump occurs,
  for example, when all nodes share one host whose clock is set wrongly.

The caller supplies all clock readings: monotonic time in seconds and wall time in milliseconds.
"""

from collections.abc import Iterable
from typing import NamedTuple

BEST_COUNTS_FOR = 10
"""Lifetime of a peer's least delayed clock sample, as a multiple of `sample_ttl_s`.

A clock that is set back is noticed only after this time. A slow clock is overestimated by a few milliseconds.
"""


LEAP_MS = 300_000
"""Largest jump of the median clock, in milliseconds, that is accepted at once. Normal corrections are seconds."""

BELIEVED_AFTER_S = 60.0
"""Seconds for which a large forward jump of the median must persist before cluster time follows it.

A new leader accepts the jump at once, because the cluster may have had no leader for that long.
"""


class Heard(NamedTuple):
    """A peer's wall clock minus the local monotonic clock, as measured by the least delayed message."""

    offset_ms: float
    said_at: float
    """Monotonic time at which the offset was measured. `last_contact_at` is the time of the latest message."""
    last_at: float


class ClusterClock:
    """One node's estimate of cluster time. A peer's clock counts for `sample_ttl_s` after its last message."""

    def __init__(self, node: int, members: Iterable[int], heard_for_s: float) -> None:
        self._node = node
        self._members = frozenset(members)
        self._heard_for_s = heard_for_s
        self._heard: dict[int, Heard] = {}
        self._stamp_ms = 0.0
        self._stamped_at = 0.0
        self._begins = True
        self._ahead_since: float | None = None
        self.leapt_ms = 0
        """Milliseconds by which the last timestamp outran the monotonic clock, after a suspend or clock change."""
        self.doubted_ms = 0.0
        """Milliseconds by which the median was ahead at the last reading if that jump is unconfirmed, else 0."""

    def counts(self, members: Iterable[int]) -> None:
        """Set the voters, a majority of whose clocks is needed to compute the median."""
        self._members = frozenset(members)

    def heard(self, node: int, wall_ms: int, now: float) -> None:
        """Record the wall-clock time at which a peer sent a message.

        Network delay makes a clock appear to be behind, so an earlier sample with a larger offset is preferred
        until it expires. If the offset is still smaller then, the clock was set back.
        """
        offset_ms, said_at = wall_ms - now * 1000, now
        before = self._heard.get(node)
        if (
            before
            and before.offset_ms > offset_ms
            and now - before.said_at <= BEST_COUNTS_FOR * self._heard_for_s
        ):
            offset_ms, said_at = before.offset_ms, before.said_at
        self._heard[node] = Heard(offset_ms, said_at, now)

    def goes_on_from(self, stamp_ms: int, now: float) -> None:
        """Continue from the last timestamp in the log, as a new leader must."""
        self._begins = True
        if stamp_ms > self._stamp_ms:
            self._stamp_ms, self._stamped_at = float(stamp_ms), now

    def stamp(self, now: float, wall_ms: int) -> int:
        """Return the timestamp for a new command, in Unix milliseconds. Timestamps never decrease."""
        middle = self._middle(now, wall_ms)
        goes_on = self._stamp_ms + (now - self._stamped_at) * 1000
        self._stamp_ms, self._stamped_at = self._read(now, wall_ms, middle), now
        self.leapt_ms = 0 if self._begins else int(self._stamp_ms - goes_on)
        self._begins = self._begins and middle is None
        return int(self._stamp_ms)

    def read_ms(self, now: float, wall_ms: int) -> int:
        """Return the current cluster time in Unix milliseconds, without issuing a timestamp."""
        return int(self._read(now, wall_ms, self._middle(now, wall_ms)))

    def ahead_ms(self, now: float, wall_ms: int) -> dict[int, int]:
        """Return the milliseconds by which each node's clock is ahead of the median, or {} without a majority.

        For an even number of clocks, the median is the mean of the middle two.
        """
        middle = self._middle(now, wall_ms)
        if middle is None:
            return {}
        median_ms = (middle[0] + middle[1]) / 2
        shown = {node: heard.offset_ms + now * 1000 for node, heard in self._counted(now)}
        return {node: round(ms - median_ms) for node, ms in {**shown, self._node: wall_ms}.items()}

    def _read(self, now: float, wall_ms: int, middle: tuple[float, float] | None) -> float:
        since_stamp_ms = (now - self._stamped_at) * 1000
        if not self._stamp_ms:
            return middle[0] if middle else float(wall_ms)
        goes_on = self._stamp_ms + since_stamp_ms
        if middle is None:
            return goes_on
        earliest, latest = middle
        if self._is_doubted(earliest - goes_on, now):
            return goes_on
        return max(min(max(goes_on, earliest), latest), self._stamp_ms + since_stamp_ms / 2)

    def _is_doubted(self, ahead_ms: float, now: float) -> bool:
        """Return True if the median, which is `ahead_ms` ahead, has jumped too far and too recently to follow."""
        if self._begins or ahead_ms <= LEAP_MS:
            self._ahead_since, self.doubted_ms = None, 0.0
            return False
        if self._ahead_since is None:
            self._ahead_since = now
        is_doubted = now - self._ahead_since < BELIEVED_AFTER_S
        self.doubted_ms = ahead_ms if is_doubted else 0.0
        return is_doubted

    def _middle(self, now: float, wall_ms: int) -> tuple[float, float] | None:
        """Return the low and high median of the clocks in milliseconds, or None without a majority of samples."""
        offsets = [heard.offset_ms for _, heard in self._counted(now)]
        offsets.append(wall_ms - now * 1000)
        if len(offsets) <= len(self._members) // 2:
            return None
        offsets.sort()
        return offsets[(len(offsets) - 1) // 2] + now * 1000, offsets[len(offsets) // 2] + now * 1000

    def _counted(self, now: float) -> list[tuple[int, Heard]]:
        """Return the ID and clock sample of each peer that sent a message recently."""
        return [
            (node, heard)
            for node, heard in tuple(self._heard.items())  # copied, since any thread may read the clock
            if node != self._node and now - heard.last_at <= self._heard_for_s
        ]
