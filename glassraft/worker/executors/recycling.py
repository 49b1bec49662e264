"""When a process for jobs has done enough: for tasks that leak, or libraries that never give memory back.

The process looks at itself after each job, and says why it is to be replaced. Next: child.py, which asks.
"""

import os
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from glassraft.errors import BadArgument

LEAST_MEMORY: Final = 1024 * 1024
"""Less is no limit but a slip: a number of KiB or MiB, perhaps."""
_OF_THIS_PROCESS: Final = Path("/proc/self/statm")


@dataclass(frozen=True, slots=True)
class RecyclePolicy:
    """What a process may do before another takes its place; 0: any number of jobs, or any memory."""

    max_jobs: int = 0
    max_memory: int = 0
    """Bytes that it holds once a job is over."""

    def check(self, *, has_processes: bool) -> None:
        """Raises BadArgument where that cannot be kept."""
        if self.max_jobs < 0:
            raise BadArgument(f"max_jobs_per_process must be 0 (no limit) or more, not {self.max_jobs}")
        if self.max_memory and self.max_memory < LEAST_MEMORY:
            raise BadArgument(
                f"max_memory is bytes, such as 500_000_000 or 500MiB, not {self.max_memory}: no process has so little"
            )
        if self.max_memory and sys.platform == "win32":
            raise BadArgument("max_memory cannot be kept on Windows: use max_jobs_per_process")
        if not has_processes and self != NO_WEAR:
            raise BadArgument(
                "max_jobs_per_process and max_memory replace processes for jobs, and here jobs run elsewhere: "
                'use executor="processes", or have the whole worker restarted'
            )

    def worn(self, jobs: int) -> str:
        """Why this process, which has ended so many, is to be replaced; "" where it is not."""
        if self.max_jobs and jobs >= self.max_jobs:
            return f"it ran {jobs} jobs"
        if self.max_memory and (held := _memory()) > self.max_memory:
            return f"it holds {held / 1024**2:.0f} MiB"
        return ""


NO_WEAR: Final = RecyclePolicy()


def _memory() -> int:
    """Bytes that this process holds; the most that it ever held where the system tells no more."""
    if _OF_THIS_PROCESS.exists():
        return int(_OF_THIS_PROCESS.read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    import resource  # there is none on Windows

    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
