"""Measure the duration of the window's frame steps: `python -m tests.gui.frame_times` (needs a display).

This is a benchmark, not a test. It shows five nodes with growing logs of 10,000 entries, and the maximum number of
animated messages.
"""

import sys
import time

from glassraft.gui.event_sources.base import EventBatchOrStatusUpdate, NodeConnectionStatus
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.windows.main import MainWindow
from tests.gui.conftest import FakeControls
from tests.gui.event_streams import MEMBERS, EventScript, make_batch

ENTRIES = 10_000
VOTES_PER_S = 600
"""Rate of RequestVote messages, which are always animated, each for two thirds of a second."""

DURATION_S = 20.0


class BusyClusterSource:
    """A live event source that generates heavy traffic in real time."""

    is_live = True

    def __init__(self) -> None:
        self._script = script = EventScript(time.time())
        script.start(*MEMBERS)
        script.elect(1, 2, 3, 4, 5)
        for node in MEMBERS:
            script.append(node, ENTRIES, term=1)
            script.commit(node, ENTRIES, 0, MEMBERS if node == 1 else None)
        self._votes = 0
        self._has_started = False

    def start(self) -> None: ...
    def stop(self) -> None: ...

    def take_pending_updates(self) -> list[EventBatchOrStatusUpdate]:
        """Return the events since the previous call."""
        script, now = self._script, time.time()
        items: list[EventBatchOrStatusUpdate] = (
            [] if self._has_started else [NodeConnectionStatus(id, "running", now) for id in MEMBERS]
        )
        self._has_started = True
        script.elapsed_s = now - script.start_time
        due = int(script.elapsed_s * VOTES_PER_S)
        while self._votes < due:
            self._votes += 1
            src, dst = 1 + self._votes % 5, 1 + (self._votes + 1 + self._votes // 5 % 4) % 5
            if src != dst:
                script.send_message(src, dst, "RequestVote", last=[1, ENTRIES])
            if self._votes % 20 == 0:
                for follower in (2, 3, 4, 5):
                    script.replicate(1, follower, 1)
        script.append(1, 1)
        events, script.events = script.events, []
        items += [make_batch(id, [each for each in events if each["node"] == id], now) for id in MEMBERS]
        return items


class TimedWindow(MainWindow):
    """A window that records the wall-clock time and the CPU time of each frame step."""

    def _continue_drawing_frame(self) -> None:
        wall, used = time.perf_counter(), time.thread_time()
        super()._continue_drawing_frame()
        STEP_DURATIONS.append((time.perf_counter() - wall, time.thread_time() - used))
        IN_FLIGHT_COUNTS.append(_count_in_flight(self.model))


STEP_DURATIONS: list[tuple[float, float]] = []
IN_FLIGHT_COUNTS: list[int] = []


def _count_in_flight(model: ClusterModel) -> int:
    return sum(animation.travelled_fraction(model.now) >= 0 for animation in model.traffic.animations.values())


def main() -> None:
    """Run the window for `DURATION_S` seconds, and print percentiles of the step durations."""
    from pathlib import Path

    window = TimedWindow("frames", MEMBERS, FakeControls(Path()), BusyClusterSource())
    window.surface.call_later(DURATION_S, window.close)
    window.run()
    steps = STEP_DURATIONS[len(STEP_DURATIONS) // 10 :]  # the first steps load fonts and create images
    for name, column in (("by the clock", 0), ("of the processor", 1)):
        times = sorted(durations[column] * 1000 for durations in steps)
        print(f"{name}: p50 {times[len(times) // 2]:.1f} ms, p99 {times[len(times) * 99 // 100]:.1f} ms")
    in_flight = sorted(IN_FLIGHT_COUNTS)[len(IN_FLIGHT_COUNTS) // 2]
    print(f"{len(steps)} steps in {window.frame_count} frames, {in_flight} messages on their way, {sys.platform}")


if __name__ == "__main__":
    main()
