"""Break down the latency of a submission, step by step.

One client submits jobs sequentially to three nodes. The client and the nodes' event files use the same monotonic
clock, so the steps add up to the total. The benchmark prints the mean over the middle half of all requests.
Writing the event files takes some of the time; the latency benchmark shows how much.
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
"""Seconds to wait after the last response, so that the messages in flight arrive."""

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
"""The steps of a submission. Each ends with the event that it names, and starts when the previous one ends."""


@dataclass(slots=True)
class Entry:
    """The monotonic times in seconds at which one log entry passed each stage, on the leader and per follower."""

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
        """Return the end time of each step but the last, via the follower whose response completed the majority.

        The result is empty if the entry did not travel to that follower in a message of its own.
        """
        heard, follower = max(
            ((at, id) for id, at in self.heard.items() if at <= self.committed), default=(0, 0)
        )
        if follower not in self.sent or follower not in self.received:
            return ()
        way = self.sent[follower], self.received[follower], self.replied[follower], heard
        return (self.called, self.appended, *way, self.committed, self.applied, self.answered)


class Call(NamedTuple):
    """A submission as its client saw it: the job ID, and the start and end times in monotonic seconds."""

    job: str
    began: float
    ended: float


def entries(events: Iterable[Mapping[str, Any]]) -> dict[int, Entry]:
    """Return the timeline of each submission that was appended alone, by log index."""
    found: dict[int, Entry] = {}
    carried: dict[str, Entry] = {}
    """Timelines by the ID of a message that carries or acknowledges the entry."""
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
        elif what == "commit" and event["index"] in found:  # The first such event is the leader's.
            found[event["index"]].committed = found[event["index"]].committed or at
        elif what == "apply" and event["last"] in found:
            found[event["last"]].applied = found[event["last"]].applied or at
        elif what == "answer" and event.get("index") in found:
            found[event["index"]].answered = at
            found[event["index"]].called = at - event["ms"] / 1000
    return found


def hops_s(calls: Iterable[Call], found: Mapping[int, Entry], first: int) -> list[list[float]]:
    """Return the duration in seconds of each step of each call. `id_base` is the offset of the cluster's job IDs."""
    rows = []
    for job, began, ended in calls:
        moments = found[ids.from_text(job) // ids.POSITIONS - first].moments()
        if moments:
            # A node logs an action after performing it, and by then the client may have read the response.
            ends = list(accumulate(reversed((*moments, ended)), min))[::-1]
            rows.append([later - earlier for earlier, later in pairwise((began, *ends))])
    return rows


def middle(rows: Sequence[Sequence[float]]) -> list[float]:
    """Return the mean duration of each step, over the middle half of the calls ranked by total time."""
    kept = sorted(rows, key=sum)[len(rows) // 4 : -(len(rows) // 4) or None]
    return [fmean(column) for column in zip(*kept, strict=True)]


def measure(submissions: int) -> list[float]:
    """Return each step's mean duration in seconds, measured on a new cluster. Raise `GlassraftError` if it fails."""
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
    """Format the durations of the steps as a text bar chart."""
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
