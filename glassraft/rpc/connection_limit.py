"""Which connections a full server closes to admit new ones.

A connection that does no work, because it is idle or in a long poll, gives way to a new one. Callers that outnumber
the connections therefore take turns, and no amount of waiting can keep out the calls that would end the wait.
"""

import sys
import time
from collections.abc import Iterator, Sequence
from typing import Final

from glassraft.rpc.connection import ServerConnection

if sys.platform != "win32":
    import resource

LONG_IDLE_S: Final = 1.0
"""Seconds without a call after which a client is unlikely to be in the middle of a series of calls."""

MAX_EVICTIONS_IN_PROGRESS: Final = 64
"""Maximum number of evicted connections that still hold a thread and a file descriptor."""

RETURNS_PER_S: Final = 25
"""Rate at which evicted clients are asked to return, in total. Connecting is costly, and workers need to do it too."""

MAX_RETRY_AFTER_S: Final = 60.0

SPARE_FILE_DESCRIPTORS: Final = 48
"""Descriptors to keep free for the files that calls open, but at most a quarter of the process's limit."""


def is_near_open_file_limit(new_descriptor: int) -> bool:
    """Return True if a descriptor is one of the spare ones. POSIX always allocates the lowest free descriptor."""
    if sys.platform == "win32":
        return False
    else:
        limit, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
        return limit != resource.RLIM_INFINITY and new_descriptor >= limit - min(SPARE_FILE_DESCRIPTORS, limit // 4)


class Evictor:
    """Evicts a server's connections, and spreads out the returns of the clients that were waiting."""

    def __init__(self) -> None:
        self._next_return_at = 0.0

    def evict(self, connections: Sequence[ServerConnection], count: int) -> list[ServerConnection]:
        """Evict up to `count` of the connections, which are listed oldest first, and return those that were evicted."""
        remaining = [each for each in connections if not each.is_evicted]
        in_progress = len(connections) - len(remaining)
        count = min(count, MAX_EVICTIONS_IN_PROGRESS - in_progress)
        evicted: list[ServerConnection] = []
        for connection in _iter_candidates(remaining):
            if len(evicted) >= count:
                break
            if not connection.is_evicted and connection.evict_unless_working(self._schedule_return):
                evicted.append(connection)
        return evicted

    def _schedule_return(self) -> float:
        """Reserve the next free turn, and return the seconds until then."""
        now = time.monotonic()
        delay_s = min(max(0.0, self._next_return_at - now), MAX_RETRY_AFTER_S)
        self._next_return_at = now + delay_s + 1 / RETURNS_PER_S
        return delay_s


def _iter_candidates(connections: Sequence[ServerConnection]) -> Iterator[ServerConnection]:
    """Yield clients' connections, followed by workers' if those are the majority. Peers never give way."""
    regular = [each for each in connections if not (each.is_peer or each.is_reserved)]
    clients = [each for each in regular if not each.is_worker]
    yield from _iter_least_needed_first(clients)
    workers = [each for each in regular if each.is_worker]
    if len(workers) > len(clients):
        yield from _iter_least_needed_first(workers)


def _iter_least_needed_first(connections: Sequence[ServerConnection]) -> Iterator[ServerConnection]:
    """Yield long idle connections, then those in a long poll, then briefly idle ones.

    The newest connection's long poll goes first, so that only surplus callers take turns.
    """
    now = time.monotonic()
    idle = sorted([each for each in connections if each.idle_since <= now], key=lambda each: each.idle_since)
    yield from (each for each in idle if now - each.idle_since >= LONG_IDLE_S)
    yield from (each for each in reversed(connections) if each.is_in_long_poll)
    yield from idle
