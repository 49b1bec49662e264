"""The recent history of each queue's depth, throughput and age, kept in the dashboard's memory.

The nodes store only current counts and lifetime totals, so a thread samples those and derives the rates, even while no
page is open. The history is empty after its process restarts.
"""

import threading
import time
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Final, NamedTuple

from glassraft.api_types import Stats
from glassraft.errors import GlassraftError
from glassraft.util.at_fork import init_now_and_after_fork
from glassraft.web.models import Sample
from glassraft.web.sources import Source

SAMPLE_INTERVAL_S: Final = 5
RESOLUTIONS: Final = ((SAMPLE_INTERVAL_S, 900), (20, 3_600), (480, 86_400))
"""Pairs of the seconds between samples and the seconds for which they are kept. Each is about 180 samples."""
MAX_QUEUES: Final = 100
"""Maximum number of queues that have their own history: those with the most unfinished jobs and recent activity."""


class _Reading(NamedTuple):
    """A queue's counts and lifetime totals at one moment."""

    ready: int = 0
    running: int = 0
    oldest_ready_ms: int = 0
    submitted: int = 0
    completed: int = 0
    failed: int = 0


class _Snapshot(NamedTuple):
    ms: int
    readings: Mapping[str | None, _Reading]
    """The readings by queue. The key None has the sum of all queues."""


class History:
    """A thread-safe, bounded record of the queues' statistics."""

    def __init__(self) -> None:
        self._snapshots = [deque[_Snapshot](maxlen=kept_s // step_s + 1) for step_s, kept_s in RESOLUTIONS]
        self._latest: _Snapshot | None = None
        init_now_and_after_fork(self)

    def init_fork_unsafe_state(self) -> None:
        self._lock = threading.Lock()

    def record(self, stats: Stats) -> None:
        """Keep the statistics if they are the first of their sampling interval."""
        with self._lock:
            if self._latest is not None and not _is_in_later_interval(stats["now_ms"], self._latest, SAMPLE_INTERVAL_S):
                return
            self._latest = _take_snapshot(stats)
            for (step_s, _), snapshots in zip(RESOLUTIONS, self._snapshots, strict=True):
                if not snapshots or _is_in_later_interval(self._latest.ms, snapshots[-1], step_s):
                    snapshots.append(self._latest)

    def samples(self, queue: str | None, window_s: int) -> Sequence[Sample]:
        """Return the samples of the last `window_s` seconds, at the finest resolution that covers what is known."""
        with self._lock:
            if self._latest is None:
                return []
            since_ms = self._latest.ms - window_s * 1_000
            covering = (each for each in self._snapshots if len(each) != each.maxlen or each[0].ms <= since_ms)
            snapshots = list(next(covering, self._snapshots[-1]))
            if snapshots[-1] is not self._latest:
                snapshots.append(self._latest)
        points = [(each.ms, each.readings[queue]) for each in snapshots if queue in each.readings]
        samples = [_make_sample(*earlier, *later) for earlier, later in pairwise(points)]
        if points:  # The oldest point has no predecessor, so it borrows the rates of the next one.
            ms, reading = points[0]
            samples.insert(0, Sample(ms, *reading[:3], *(samples[0][4:] if samples else (0.0, 0.0, 0.0))))
        return [sample for sample in samples if sample.ms >= since_ms]


def _is_in_later_interval(ms: int, snapshot: _Snapshot, step_s: int) -> bool:
    return ms // (step_s * 1_000) > snapshot.ms // (step_s * 1_000)


def _take_snapshot(stats: Stats) -> _Snapshot:
    readings = {
        queue: _Reading(*(counts.get(field, 0) for field in _Reading._fields))._replace(
            oldest_ready_ms=stats["oldest_ready_ms"].get(queue, 0)
        )
        for queue, counts in stats["queues"].items()
    }
    total = _Reading(*map(sum, zip(*readings.values(), strict=True)))._replace(
        oldest_ready_ms=max(stats["oldest_ready_ms"].values(), default=0)
    )

    def activity(queue: str) -> float:
        return readings[queue].ready + readings[queue].running + 60 * sum(stats["rates"].get(queue, {}).values())

    busiest = sorted(readings, key=activity, reverse=True)[:MAX_QUEUES]
    return _Snapshot(stats["now_ms"], {None: total, **{queue: readings[queue] for queue in busiest}})


def _make_sample(earlier_ms: int, earlier: _Reading, ms: int, reading: _Reading) -> Sample:
    def rate(total: int, earlier_total: int) -> float:
        return max(0, total - earlier_total) * 1_000 / (ms - earlier_ms)  # Dropping a queue resets its totals.

    return Sample(
        ms,
        reading.ready,
        reading.running,
        reading.oldest_ready_ms,
        rate(reading.submitted, earlier.submitted),
        rate(reading.completed, earlier.completed),
        rate(reading.failed, earlier.failed),
    )


class Sampler:
    """Reads the statistics at regular intervals, once it is started. A forked process starts its own thread."""

    def __init__(self, get_source: Callable[[], Source], history: History) -> None:
        self._get_source = get_source
        self._history = history
        init_now_and_after_fork(self)

    def init_fork_unsafe_state(self) -> None:
        self._lock = threading.Lock()
        self._stopped = threading.Event()
        self._thread: threading.Thread | None = None

    def start(self) -> None:
        """Start the thread unless it has been started in this process."""
        with self._lock:
            if self._thread is None:
                self._thread = threading.Thread(target=self._run, name="glassraft-web-sampler", daemon=True)
                self._thread.start()

    def stop(self) -> None:
        self._stopped.set()
        if self._thread is not None:
            self._thread.join()

    def _run(self) -> None:
        while not self._stopped.is_set():
            with suppress(GlassraftError):  # An outage leaves a gap in the history.
                stats, staleness = self._get_source().read(lambda queue, stale: queue.stats(stale=stale))
                if staleness is None:
                    self._history.record(stats)
            # Aim for the middle of the next interval, so that jitter neither skips an interval nor repeats one.
            self._stopped.wait(SAMPLE_INTERVAL_S - (time.time() + SAMPLE_INTERVAL_S / 2) % SAMPLE_INTERVAL_S)
