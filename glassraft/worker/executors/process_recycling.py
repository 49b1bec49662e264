"""Replacement of child processes after a job or memory limit, for tasks and libraries that leak memory.

Each process checks the limits itself after every job (see child_main.py).
"""

import os
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from glassraft.errors import BadArgument
from glassraft.util.plurals import format_count

MIN_MEMORY_LIMIT_BYTES: Final = 1024 * 1024
"""Smallest valid memory limit for a child process, in bytes. A lower value was probably meant as KiB or MiB."""
MAX_HUNG_THREADS: Final = 32
"""Number of hung threads (loop_thread_pool.py) at which the process for async jobs is replaced."""
_PROC_STATM_PATH: Final = Path("/proc/self/statm")


@dataclass(frozen=True, slots=True)
class ProcessRecyclePolicy:
    """The limits at which a child process is replaced. A limit of 0 means no limit."""

    max_jobs: int = 0
    max_memory: int = 0
    """Resident memory in bytes above which a child process is replaced after a job."""

    def validate_limits(self, *, has_processes: bool) -> None:
        """Raise `BadArgument` if the limits are invalid or cannot be enforced."""
        if self.max_jobs < 0:
            raise BadArgument(f"max_jobs_per_process must be 0 (no limit) or more, not {self.max_jobs}")
        if self.max_memory and self.max_memory < MIN_MEMORY_LIMIT_BYTES:
            raise BadArgument(
                f"max_memory is in bytes, such as 500_000_000 or 500MiB; {self.max_memory} is too small for any process"
            )
        if self.max_memory and sys.platform == "win32":
            raise BadArgument("max_memory is not supported on Windows: use max_jobs_per_process")
        if not has_processes and self != NO_RECYCLING:
            raise BadArgument(
                "max_jobs_per_process and max_memory apply only to the worker's own job processes: "
                'use executor="processes", or restart the whole worker periodically'
            )

    def recycle_reason(self, jobs: int) -> str:
        """Return the reason to replace this process after it has run `jobs` jobs, or "" if there is none."""
        if self.max_jobs and jobs >= self.max_jobs:
            return f"it has run {format_count(jobs, 'job')}"
        if self.max_memory and (resident_bytes := _resident_memory_bytes()) > self.max_memory:
            return f"it uses {resident_bytes / 1024**2:.0f} MiB of memory"
        return ""


NO_RECYCLING: Final = ProcessRecyclePolicy()


def _resident_memory_bytes() -> int:
    """Return this process's resident memory in bytes, or its peak on systems that report only that."""
    if sys.platform == "win32":
        raise AssertionError("validate_limits rejects max_memory on Windows")
    if _PROC_STATM_PATH.exists():
        return int(_PROC_STATM_PATH.read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    import resource  # not available on Windows

    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
