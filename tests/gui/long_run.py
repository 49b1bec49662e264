"""Generate a long run of five nodes, and measure how long the window takes to load it.

    python -m tests.gui.long_run /tmp/long 1000000     # write event files with this many events
    python -m tests.gui.long_run /tmp/long             # load them in a window (needs a display)

This is a benchmark, not a test. The run resembles a real cluster with about 50 submissions per second and
occasional elections.
"""

import contextlib
import json
import sys
import time
from pathlib import Path

from glassraft.gui.controllers.base import ReadOnlyControls
from glassraft.gui.event_sources.base import RecordedSource
from glassraft.gui.windows.main import MainWindow
from tests.gui.event_streams import MEMBERS, Script

ENTRIES_A_TERM = 2000
PAUSE_S = 0.02


def write(folder: Path, count: int) -> None:
    """Write the event files of a run with at least `count` events."""
    folder.mkdir(parents=True, exist_ok=True)
    script, written = Script(time.time()), 0
    script.start(*MEMBERS)
    with contextlib.ExitStack() as stack:
        files = {id: stack.enter_context((folder / f"node-{id}.jsonl").open("w")) for id in MEMBERS}
        while written < count:
            if script.ends[MEMBERS[0]] % ENTRIES_A_TERM == 0:
                leader = MEMBERS[script.terms[MEMBERS[0]] % len(MEMBERS)]
                script.at += 1.5
                script.elect(leader, *(id for id in MEMBERS if id != leader))
                _reach_all(script, "noop")
            script.append(script.leader, 1)
            _reach_all(script, "Submit")
            for event in script.events:
                files[event["node"]].write(json.dumps(event, separators=(",", ":")) + "\n")
            written += len(script.events)
            script.events.clear()
            script.at += PAUSE_S


def _reach_all(script: Script, what: str) -> None:
    """Replicate, commit and apply the leader's last entry on all nodes."""
    leader, last = script.leader, script.ends[script.leader]
    followers = [id for id in MEMBERS if id != leader]
    for follower in followers:
        script.replicate(leader, follower, 1, what)
    for id in (leader, *followers):
        script.commit(id, last, last - 1, MEMBERS if id == leader else None)
        script.apply(id, last, last, (f"c{last}j00", "", "ready"))
    script.write(leader, "answer", method="Submit", ms=1.0 + last % 7 / 10, outcome="ok", index=last, jobs=1)


class Timed(MainWindow):
    """A window that prints the time to its first frame and to the end of loading, and then closes."""

    def __init__(self, folder: Path) -> None:
        self.began, self.first_s = time.perf_counter(), 0.0
        source = RecordedSource(folder)
        super().__init__("long", source.ids, ReadOnlyControls("the run is over", folder), source)

    def _run_frame_step(self) -> None:
        super()._run_frame_step()
        passed_s = time.perf_counter() - self.began
        if self.frame_count and not self.first_s:
            self.first_s = passed_s
        if self.frame_count and self._unloaded_events is None:
            count = sum(node.last_seq for node in self.model.fold.nodes.values())
            print(f"{count:,} events: the first picture after {self.first_s:.1f} s, all after {passed_s:.1f} s")
            self.close()


if __name__ == "__main__":
    if len(sys.argv) == 3:
        write(Path(sys.argv[1]), int(sys.argv[2]))
    elif len(sys.argv) == 2:
        Timed(Path(sys.argv[1])).run()
    else:
        sys.exit(__doc__)
