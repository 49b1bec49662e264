"""How many jobs a second came in, were done and failed over the last minute: from two counts, never a list. Pure.

A minute's count is kept beside the one of the minute before, which counts for as much of it as the last 60 s
still hold. So a rate costs the same at any load. Next: counts.py, which keeps them for each queue.
"""

from dataclasses import dataclass
from typing import Final

MINUTE_MS: Final = 60_000


@dataclass(slots=True)
class Recent:
    """What was counted in one minute of cluster time, and in the one before."""

    minute: int = 0
    jobs: int = 0
    before: int = 0

    def add(self, jobs: int, minute: int) -> None:
        """So many more jobs, in a minute that is not earlier."""
        if minute != self.minute:
            self.before = self.jobs if minute == self.minute + 1 else 0
            self.minute, self.jobs = minute, 0
        self.jobs += jobs

    def a_second(self, now_ms: int) -> float:
        """Jobs a second over the last minute."""
        minute, passed_ms = divmod(now_ms, MINUTE_MS)
        jobs, before = self.jobs, self.before
        if minute != self.minute:
            jobs, before = 0, jobs if minute == self.minute + 1 else 0
        return (jobs + before * (1 - passed_ms / MINUTE_MS)) * 1_000 / MINUTE_MS
