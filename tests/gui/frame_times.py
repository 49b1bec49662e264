"""Measure the duration of the window's frame steps: `python -m tests.gui.frame_times` (needs a display).

This is a benchmark, not a test. It shows five nodes with growing logs of 10,000 entries, and the maximum number of
animated messages.
"""

import sys
import time

from glassraft.gui.event_sources.base import EventBatch, NodeStatus, SourceItem
from glassraft.gui.state.model import Model
from glassraft.gui.windows.main import MainWindow
from tests.gui.conftest import Hands
from tests.gui.event_streams import MEMBERS, Script

ENTRIES = 10_000
VOTES_A_SECOND = 600
"""Rate of RequestVote messages, which are always animated, each for two thirds of a second."""

LASTS_S = 20.0


class BusyCluster:
    """A live event source that generates heavy traffic in real time."""

    live = True

    def __init__(self) -> None:
        self._script = script = Script(time.time())
        script.start(*MEMBERS)
        script.elect(1, 2, 3, 4, 5)
        for node in MEMBERS:
            script.append(node, ENTRIES, term=1)
            script.commit(node, ENTRIES, 0, MEMBERS if node == 1 else None)
        self._votes = 0
        self._has_begun = False

    def start(self) -> None: ...
    def stop(self) -> None: ...

    def drain(self) -> list[SourceItem]:
        """Return the events since the previous call."""
        script, now = self._script, time.time()
        items: list[SourceItem] = [] if self._has_begun else [NodeStatus(id, "running", now) for id in MEMBERS]
        self._has_begun = True
        script.at = now - script.zero
        due = int(script.at * VOTES_A_SECOND)
        while self._votes < due:
            self._votes += 1
            src, dst = 1 + self._votes % 5, 1 + (self._votes + 1 + self._votes // 5 % 4) % 5
            if src != dst:
                script.message(src, dst, "RequestVote", last=[1, ENTRIES])
            if self._votes % 20 == 0:
                for follower in (2, 3, 4, 5):
                    script.replicate(1, follower, 1)
        script.append(1, 1)
        events, script.events = script.events, []
        items += [EventBatch(id, [each for each in events if each["node"] == id], now) for id in MEMBERS]
        return items


class Timed(MainWindow):
    """A window that records the wall-clock time and the CPU time of each frame step."""

    def _run_frame_step(self) -> None:
        wall, used = time.perf_counter(), time.thread_time()
        super()._run_frame_step()
        TOOK.append((time.perf_counter() - wall, time.thread_time() - used))
        FLYING.append(_flying(self.model))


TOOK: list[tuple[float, float]] = []
FLYING: list[int] = []


def _flying(model: Model) -> int:
    return sum(glide.progress(model.now) >= 0 for glide in model.traffic.animations.values())


def main() -> None:
    """Run the window for `DURATION_S` seconds, and print percentiles of the step durations."""
    from pathlib import Path

    window = Timed("frames", MEMBERS, Hands(Path()), BusyCluster())
    window.root.after(round(LASTS_S * 1000), window.close)
    window.run()
    steps = TOOK[len(TOOK) // 10 :]  # the first steps load fonts and create images
    for name, at in (("by the clock", 0), ("of the processor", 1)):
        times = sorted(took[at] * 1000 for took in steps)
        print(f"{name}: p50 {times[len(times) // 2]:.1f} ms, p99 {times[len(times) * 99 // 100]:.1f} ms")
    flying = sorted(FLYING)[len(FLYING) // 2]
    print(f"{len(steps)} steps in {window.frame_count} frames, {flying} messages on their way, {sys.platform}")


if __name__ == "__main__":
    main()
