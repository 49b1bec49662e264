"""Operating system settings for a node's process: the open file limit and the memory allocator."""

import contextlib
import ctypes
import sys

from glassraft.config import Config
from glassraft.util.diagnostics import log_warning

if sys.platform != "win32":
    import resource

FILES_BESIDE_CONNECTIONS = 256
"""File descriptors reserved for everything but client connections: peers, databases and log files."""

M_TRIM_THRESHOLD, M_MMAP_THRESHOLD = -1, -3
"""Parameter numbers for mallopt(3), from glibc's malloc.h."""

LARGE_BLOCK_BYTES = 256 * 1024

KEPT_BYTES = 8 * LARGE_BLOCK_BYTES
"""Bytes of freed memory that glibc may retain. With less, page faults double the cost of handling a large message."""


def give_memory_back() -> None:
    """Make glibc release large freed blocks at once. It otherwise retains 500 MB after eight 20 MiB requests."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):
            mallopt = ctypes.CDLL(None).mallopt
            mallopt(M_MMAP_THRESHOLD, LARGE_BLOCK_BYTES)
            mallopt(M_TRIM_THRESHOLD, KEPT_BYTES)


def raise_limits(config: Config) -> None:
    """Raise the open file limit to cover `max_connections`, and log a warning if the hard limit is too low."""
    if sys.platform == "win32":
        return
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = config.limits.max_connections + FILES_BESIDE_CONNECTIONS
    if soft != resource.RLIM_INFINITY and soft < wanted:
        most = wanted if hard == resource.RLIM_INFINITY else min(wanted, hard)
        with contextlib.suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (most, hard))
        if most < wanted:
            log_warning(
                f"this process may open {most} files, and {wanted} are needed for {config.limits.max_connections} "
                "connections: raise the limit (ulimit -n), or lower max_connections in config.json"
            )
