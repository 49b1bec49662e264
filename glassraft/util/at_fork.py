"""What begins anew in a process that is forked off, before a thread of its own can use it.

Of the threads of the old one only that which forked goes on there: what another held or was waiting for is lost.
"""

import os
from typing import Any, Final, Protocol
from weakref import WeakSet


class Forked(Protocol):
    """Locks, connections and whoever waits, which are one process's alone."""

    def begin(self) -> None:
        """As in a new process: nobody waits, and nothing is held."""


_KNOWN: Final[WeakSet[Any]] = WeakSet()


def begin_in_each_process(thing: Forked) -> None:
    """Let it begin, now and in every process that comes of this one."""
    thing.begin()
    _KNOWN.add(thing)


def _begin_all() -> None:
    for thing in list(_KNOWN):
        thing.begin()


if hasattr(os, "register_at_fork"):  # Windows forks nothing
    os.register_at_fork(after_in_child=_begin_all)
