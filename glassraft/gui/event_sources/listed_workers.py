"""The workers in the leader's list, through which a window learns of those that it did not start."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from glassraft.gui.event_sources.base import WorkerStatus

WORKER_SILENCE_S: Final = 15.0
"""Seconds without a call after which a worker is gone. Even one whose slots are full calls every ten seconds."""


class ListedWorkers:
    """Turns successive responses to `ListWorkers` into changes."""

    def __init__(self) -> None:
        self._last_terms: dict[str, int] = {}
        """For each running worker, the term in which it was last listed."""
        self._term = 0
        self._term_seen_at = 0.0

    def update(self, workers: Iterable[Mapping[str, Any]], term: int, now: float) -> list[WorkerStatus]:
        """Return the workers that have appeared in the list of the leader of `term`, or have exited or fallen silent.

        A new leader's list is empty at first, which proves nothing until every worker has had time to call.
        """
        if term != self._term:
            self._term = term
            self._term_seen_at = now
        alive = {each["worker"] for each in workers if each["seen_ms"] < WORKER_SILENCE_S * 1_000}
        is_complete = now - self._term_seen_at >= WORKER_SILENCE_S
        new = sorted(alive - self._last_terms.keys())
        gone = [name for name, last in self._last_terms.items() if name not in alive and (is_complete or last == term)]
        self._last_terms |= dict.fromkeys(alive, term)
        for name in gone:
            del self._last_terms[name]
        return [
            *(WorkerStatus(name, "running", now, is_local=False) for name in new),
            *(WorkerStatus(name, "gone", now, is_local=False) for name in sorted(gone)),
        ]
