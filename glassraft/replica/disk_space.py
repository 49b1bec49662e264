"""Checks of whether a node has space for more jobs.

The size limit of the queue file applies to the whole cluster, since every node holds the same queue. Free disk
space differs per host. A full disk stops its node, so low_disk.py intervenes before that happens.
"""

from collections.abc import Callable
from typing import Final, NamedTuple

LOOK_EVERY_S: Final = 1.0
"""Seconds between disk measurements. Checking more often would not save a disk that fills up faster."""

REALLY_FREE: Final = 4
"""The share (1/N) of the required free space that must be outside the database files, for WALs and snapshots."""

MORE_AGAIN: Final = 8
"""The extra free space (1/N of the minimum) that a low-disk node needs to recover, so its status does not flap."""

GIB: Final = 1024**3


class DiskSpace(NamedTuple):
    """The used size of the queue file and the free and total size of its disk, in bytes.

    `reusable` is the free space inside the node's database files, which never shrink and are refilled first.
    """

    used: int
    free: int
    disk: int
    reusable: int = 0


def ample() -> DiskSpace:
    """Return a placeholder measurement with enough free space, for nodes that do not measure their disk."""
    return DiskSpace(0, 1, 1)


class Room:
    """A periodic check of one node's queue size and free disk space. Only the Ready loop may call it."""

    def __init__(
        self,
        measure: Callable[[], DiskSpace] = ample,
        least_free_bytes: int = 0,
        least_free_percent: int = 0,
    ) -> None:
        self._measure = measure
        self._least_free_bytes = least_free_bytes
        self._least_free_percent = least_free_percent
        self._look_at = 0.0
        self._shortage = ""
        self.space = ample()
        """The most recent disk space measurement."""

    def excess(self, now: float, max_bytes: int) -> str:
        """Return a message with a remedy if the queue file exceeds `max_bytes`, otherwise an empty string."""
        self._look(now)
        used = self.space.used
        if used <= max_bytes:
            return ""
        return (
            f"its queue's file holds {_shown(used)}, more than max_bytes, {_shown(max_bytes)}: "
            "purge finished jobs, keep them for less long, or raise max_bytes"
        )

    def shortage(self, now: float) -> str:
        """Return a message with a remedy if the node is low on disk space, otherwise an empty string."""
        self._look(now)
        return self._shortage

    def _look(self, now: float) -> None:
        if now >= self._look_at:
            self._look_at = now + LOOK_EVERY_S
            self.space = self._measure()
            self._shortage = self._why_short()

    def _why_short(self) -> str:
        _, free, disk, reusable = self.space
        least = max(self._least_free_bytes, disk * self._least_free_percent // 100)
        if self._shortage:
            least += least // MORE_AGAIN
        if free + reusable < least or free < least // REALLY_FREE:
            return f"its disk has {_shown(free)} free, less than the {_shown(least)} that it keeps: make room there"
        return ""


def _shown(count: int) -> str:
    return f"{count / GIB:.2f} GiB" if count >= GIB // 100 else f"{count:,} bytes"
