"""Break down the latency of a submission, step by step.

One client submits to three nodes, one job after another. All of them read one clock, which the nodes' event files tell
for each step of an entry, and the client for its call. So the hops add up to the whole. Shown is the mean of the
middle half of all calls. The event files cost some of the time: `.latency` says how much.
"""

import argparse
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import accumulate, pairwise
from statistics import fmean
from typing import Any, Final, NamedTuple

from glassraft.client.client import JobQueue
from glassraft.evaluation.harness.options import add_count
from glassraft.events.merge import read_all
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.initial_state import first_entry
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.progress_bar import Progress

NODES: Final = 3
WARM_UP: Final = 100
SUBMISSIONS: Final = 1000
PAYLOAD_BYTES: Final = 100
BAR: Final = 40

ARRIVAL_S: Final = 0.2
"""What is under way when the last call is answered gets this long to arrive."""

HOPS: Final = (
    "the client writes its call, the leader reads it",
    "the leader puts it into its log",
    "its AppendEntries leaves",
    "a follower reads it",
    "the follower has it on disk, and answers",
    "the leader reads the answer",
    "it is committed",
    "it is applied",
    "its answer leaves",
    "the client has read it",
)
"""Each ends with what it names, and begins where the one before ended."""


@dataclass(slots=True)
class Entry:
    """When what happened to one entry (monotonic seconds): at its leader, and with each follower."""

    appended: float
    sent: dict[int, float] = field(default_factory=dict)
    received: dict[int, float] = field(default_factory=dict)
    replied: dict[int, float] = field(default_factory=dict)
    heard: dict[int, float] = field(default_factory=dict)
    committed: float = 0.0
    applied: float = 0.0
    called: float = 0.0
    answered: float = 0.0

    def moments(self) -> tuple[float, ...]:
        """The ends of all hops but the last, by way of the follower with which it was on a majority.

        None of them where it did not travel alone.
        """
        heard, follower = max(
            ((at, id) for id, at in self.heard.items() if at <= self.committed), default=(0, 0)
        )
        if follower not in self.sent or follower not in self.received:
            return ()
        way = self.sent[follower], self.received[follower], self.replied[follower], heard
        return (self.called, self.appended, *way, self.committed, self.applied, self.answered)


class Call(NamedTuple):
    """One submission as its client saw it: the job's id, and when the call began and ended (monotonic seconds)."""

    job: str
    began: float
    ended: float


def entries(events: Iterable[Mapping[str, Any]]) -> dict[int, Entry]:
    """What befell each submission, by its entry's index, where each travelled alone. Pure."""
    found: dict[int, Entry] = {}
    carried: dict[str, Entry] = {}
    """By the id of a message that carries one, or says to have it."""
    for event in events:
        what, at, node = event["event"], event["mono"], event["node"]
        if what == "append" and [row[3] for row in event["entries"]] == ["Submit"]:
            found.setdefault(event["entries"][0][0], Entry(at))
        elif what == "send":
            entry = found.get(event["first"] if event.get("count") == 1 else event.get("match", 0))
            if entry is not None:
                carried[event["id"]] = entry
                times, peer = (entry.replied, node) if "match" in event else (entry.sent, event["to"])
                times.setdefault(peer, at)
        elif what == "receive" and event["id"] in carried:
            entry = carried[event["id"]]
            times, peer = (entry.heard, event["from"]) if "match" in event else (entry.received, node)
            times.setdefault(peer, at)
        elif what == "commit" and event["index"] in found:  # the leader knows first
            found[event["index"]].committed = found[event["index"]].committed or at
        elif what == "apply" and event["last"] in found:
            found[event["last"]].applied = found[event["last"]].applied or at
        elif what == "answer" and event.get("index") in found:
            found[event["index"]].answered = at
            found[event["index"]].called = at - event["ms"] / 1000
    return found


def hops_s(calls: Iterable[Call], found: Mapping[int, Entry], first: int) -> list[list[float]]:
    """How long each hop of each call took. `first` is what the cluster's ids count from."""
    rows = []
    for job, began, ended in calls:
        moments = found[ids.from_text(job) // ids.POSITIONS - first].moments()
        if moments:
            # A node notes what it did after it did it: the client may have read an answer by then.
            ends = list(accumulate(reversed((*moments, ended)), min))[::-1]
            rows.append([later - earlier for earlier, later in pairwise((began, *ends))])
    return rows


def middle(rows: Sequence[Sequence[float]]) -> list[float]:
    """The mean of each hop, over the middle half of the calls by their whole time."""
    kept = sorted(rows, key=sum)[len(rows) // 4 : -(len(rows) // 4) or None]
    return [fmean(column) for column in zip(*kept, strict=True)]


def measure(submissions: int) -> list[float]:
    """Seconds of each hop, on a cluster of its own. Raises GlassraftError where it does not come up or breaks."""
    with LocalCluster(NODES) as cluster:
        calls = []
        with JobQueue(cluster.config.path) as queue, Progress("submissions", submissions) as progress:
            for number in range(WARM_UP + submissions):
                began = time.monotonic()
                job = queue.submit("measured", "x" * PAYLOAD_BYTES)
                if number >= WARM_UP:
                    calls.append(Call(job, began, time.monotonic()))
                    progress.advance()
            first = first_entry(queue.cluster_id())
        time.sleep(ARRIVAL_S)
        cluster.stop()
        return middle(hops_s(calls, entries(read_all(cluster.logs)), first))


def report(hops: Sequence[float]) -> str:
    """The hops for the terminal, with a bar as long as each took."""
    whole = sum(hops)
    lines = [
        f"{hop * 1000:8.3f} ms {hop / whole:5.0%}  {name:<{max(map(len, HOPS))}}  {'#' * round(BAR * hop / whole)}"
        for name, hop in zip(HOPS, hops, strict=True)
    ]
    return "\n".join((*lines, f"{whole * 1000:8.3f} ms in all"))


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--submissions", SUBMISSIONS, "submissions to measure", minimum=4)


def run_command(options: argparse.Namespace) -> int:
    print(report(measure(options.submissions)))
    return 0
