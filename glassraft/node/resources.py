"""What a node's process asks of the system: open files, and memory that goes back."""

import contextlib
import ctypes
import sys

from glassraft.config import Config
from glassraft.util.diagnostics import log_warning

if sys.platform != "win32":
    import resource

FILES_BESIDE_CONNECTIONS = 256
"""Open files that are no client's connection: peers, databases and their readers, logs."""

M_TRIM_THRESHOLD, M_MMAP_THRESHOLD = -1, -3
"""As malloc.h of the GNU C library has them, for mallopt(3)."""

LARGE_BLOCK_BYTES = 256 * 1024

KEPT_BYTES = 8 * LARGE_BLOCK_BYTES
"""Of smaller blocks that were freed. With less, the copies of each long message are made in pages that the system has
to bring anew, which takes as long as all else that is done with it."""


def give_memory_back() -> None:
    """Large blocks go back to the system at once. The C library of most Linux systems keeps what each thread had freed:
    half a gigabyte after eight clients had sent 20 MiB each.
    """
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):
            mallopt = ctypes.CDLL(None).mallopt
            mallopt(M_MMAP_THRESHOLD, LARGE_BLOCK_BYTES)
            mallopt(M_TRIM_THRESHOLD, KEPT_BYTES)


def raise_limits(config: Config) -> None:
    """As many open files as the system lets this process have: each connection is one."""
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
