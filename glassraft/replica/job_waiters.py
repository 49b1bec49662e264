"""Notification of clients that wait for jobs to finish, as soon as this node applies the finishing entry."""

import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from glassraft.jobqueue.machine.machine import Outcome
from glassraft.jobqueue.states import FINISHED


class FinishedJobs:
    """The waiting clients, by job number. The Ready loop calls `events_to_set`; any thread may call `watch`."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._watches: dict[int, set[threading.Event]] = {}
        self._closed = False

    @contextmanager
    def watching(self, numbers: Sequence[int]) -> Iterator[threading.Event]:
        """Yield an event that is set when one of the jobs finishes or the node stops.

        To avoid missing a job, start watching first and then check whether one has already finished.
        """
        finished = threading.Event()
        with self._lock:
            if self._closed:
                finished.set()
            for number in numbers:
                self._watches.setdefault(number, set()).add(finished)
        try:
            yield finished
        finally:
            with self._lock:
                for number in numbers:
                    watches = self._watches.get(number, set())
                    watches.discard(finished)
                    if not watches:
                        self._watches.pop(number, None)

    def waiting_for(self, outcomes: Sequence[Outcome]) -> list[threading.Event]:
        if not self._watches:
            return []
        with self._lock:
            return [
                finished
                for outcome in outcomes
                for number, _, state in outcome.transitions
                if state in FINISHED
                for finished in self._watches.get(number, ())
            ]

    def look_again(self) -> None:
        """Wake every waiting client, so that it checks the state of its jobs again."""
        with self._lock:
            for watches in self._watches.values():
                for finished in watches:
                    finished.set()

    def close(self) -> None:
        """Wake all current and future waiting clients, because the node is stopping."""
        self._closed = True  # set first, so that a new watcher is woken immediately
        self.look_again()
