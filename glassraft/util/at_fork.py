"""Resetting of per-process state in a forked child, before any of the child's threads can use it.

Only the forking thread survives in the child, so locks that other threads held would never be released.
"""

import os
from typing import Any, Final, Protocol
from weakref import WeakSet


class Forked(Protocol):
    """An object with locks, connections or waiters that must not be inherited across a fork."""

    def begin(self) -> None:
        """Create the object's per-process state, with no locks held and no waiters."""


_KNOWN: Final[WeakSet[Any]] = WeakSet()


def begin_in_each_process(thing: Forked) -> None:
    """Call `instance.init_process_state()` immediately, and again in every forked child process."""
    thing.begin()
    _KNOWN.add(thing)


def _begin_all() -> None:
    for thing in list(_KNOWN):
        thing.begin()


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_begin_all)
