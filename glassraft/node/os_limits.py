"""Operating system settings for a node's process: the open file limit and the memory allocator."""

import contextlib
import ctypes
import sys

from glassraft.config import Config
from glassraft.util.non_raising_logging import log_warning

RESERVED_FILE_DESCRIPTORS = 256
"""File descriptors reserved for everything but client connections: peers, databases and log files."""

M_TRIM_THRESHOLD, M_MMAP_THRESHOLD = -1, -3
"""Parameter numbers for mallopt(3), from glibc's malloc.h."""

MALLOC_MMAP_THRESHOLD_BYTES = 256 * 1024

MALLOC_TRIM_THRESHOLD_BYTES = 8 * MALLOC_MMAP_THRESHOLD_BYTES
"""Bytes of freed memory that glibc may retain. With less, page faults double the cost of handling a large message."""


def configure_malloc() -> None:
    """Make glibc return large freed blocks to the OS. By default, it retains 500 MB after eight 20 MiB requests."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):
            mallopt = ctypes.CDLL(None).mallopt
            mallopt(M_MMAP_THRESHOLD, MALLOC_MMAP_THRESHOLD_BYTES)
            mallopt(M_TRIM_THRESHOLD, MALLOC_TRIM_THRESHOLD_BYTES)


def raise_open_file_limit(config: Config) -> None:
    """Raise the open file limit to cover `max_connections`, and log a warning if the hard limit is too low."""
    if sys.platform == "win32":
        return
    import resource  # not available on Windows

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    required = config.limits.max_connections + RESERVED_FILE_DESCRIPTORS
    if soft != resource.RLIM_INFINITY and soft < required:
        limit = required if hard == resource.RLIM_INFINITY else min(required, hard)
        with contextlib.suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard))
        if limit < required:
            log_warning(
                f"the open file limit is {limit}, but {config.limits.max_connections} connections need {required}: "
                "raise the limit (ulimit -n), or lower max_connections in config.json"
            )
