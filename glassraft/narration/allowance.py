"""The token bucket that decides when a node's log changes from single lines to summaries."""

import math
from typing import Final

SUMMARY_INTERVAL_S: Final = 10.0
"""The longest time for which something that exceeded its allowance is held back."""


class Allowance:
    """A budget of `burst` units, which recovers at a rate of `per_s`."""

    def __init__(self, burst: float, per_s: float) -> None:
        self._burst = burst
        self._per_s = per_s
        self._left = burst
        self._counted_at = -math.inf

    def take(self, now: float, units: int = 1) -> bool:
        """Return whether `units` are left. A refusal uses up the rest, so a sustained excess is always refused."""
        left = min(self._burst, self._left + (now - self._counted_at) * self._per_s)
        self._left = max(0.0, left - units)
        self._counted_at = now
        return left >= units

    def use_up(self, now: float) -> None:
        self._left = 0.0
        self._counted_at = now
