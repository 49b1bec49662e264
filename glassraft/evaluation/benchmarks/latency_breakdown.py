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
from glassraft.evaluation.harness.cli_options import add_int_option
from glassraft.events.merge import read_all
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.cluster_ids import derive_log_index_to_job_id_offset
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.progress_bar import Progress

NODE_COUNT: Final = 3
WARM_UP_SUBMISSIONS: Final = 100
DEFAULT_SUBMISSION_COUNT: Final = 1000
PAYLOAD_BYTES: Final = 100
CHART_BAR_WIDTH: Final = 40

MESSAGE_DRAIN_DELAY_S: Final = 0.2
"""Seconds to wait after the last response, so that the messages in flight arrive."""

SUBMIT_STAGE_LABELS: Final = (
    "client sends the request, leader reads it",
    "leader appends the log entry",
    "leader sends AppendEntries",
    "follower reads AppendEntries",
    "follower syncs the entry and replies",
    "leader reads the reply",
    "leader commits the entry",
    "leader applies the entry",
    "leader sends the response",
    "client reads the response",
)
"""The labels of the stages of a job submission. Each stage lasts from the previous label's event to its own."""


@dataclass(slots=True)
class LogEntryTimeline:
    """The monotonic times, in seconds, at which one log entry was appended, replicated, committed and applied."""

    appended_at: float
    sent_at: dict[int, float] = field(default_factory=dict)
    received_at: dict[int, float] = field(default_factory=dict)
    replied_at: dict[int, float] = field(default_factory=dict)
    reply_received_at: dict[int, float] = field(default_factory=dict)
    committed_at: float = 0.0
    applied_at: float = 0.0
    requested_at: float = 0.0
    responded_at: float = 0.0

    def stage_end_times(self) -> tuple[float, ...]:
        """Return when the entry passed each stage, via the follower whose response completed the majority.

        The client's receipt is not included. The result is empty if the entry reached that follower in a batch.
        """
        reply_received_at, follower = max(
            ((at, id) for id, at in self.reply_received_at.items() if at <= self.committed_at), default=(0, 0)
        )
        if follower not in self.sent_at or follower not in self.received_at:
            return ()
        round_trip = (self.sent_at[follower], self.received_at[follower], self.replied_at[follower], reply_received_at)
        return (self.requested_at, self.appended_at, *round_trip, self.committed_at, self.applied_at, self.responded_at)


class TimedSubmission(NamedTuple):
    """A submission as its client saw it: the job ID, and the start and end times in monotonic seconds."""

    job: str
    started_at: float
    ended_at: float


def build_log_entry_timelines(events: Iterable[Mapping[str, Any]]) -> dict[int, LogEntryTimeline]:
    """Return the replication timeline of each job submission, by log index.

    A submission that was batched with other entries is left out.
    """
    timelines: dict[int, LogEntryTimeline] = {}
    by_message: dict[str, LogEntryTimeline] = {}
    """Timelines by the ID of a message that carries or acknowledges the entry."""
    for event in events:
        kind, at, node = event["event"], event["mono"], event["node"]
        if kind == "append" and [row[3] for row in event["entries"]] == ["Submit"]:
            timelines.setdefault(event["entries"][0][0], LogEntryTimeline(at))
        elif kind == "send":
            entry = timelines.get(event["first"] if event.get("count") == 1 else event.get("match", 0))
            if entry is not None:
                by_message[event["id"]] = entry
                times, peer = (entry.replied_at, node) if "match" in event else (entry.sent_at, event["to"])
                times.setdefault(peer, at)
        elif kind == "receive" and event["id"] in by_message:
            entry = by_message[event["id"]]
            times, peer = (entry.reply_received_at, event["from"]) if "match" in event else (entry.received_at, node)
            times.setdefault(peer, at)
        elif kind == "commit" and event["index"] in timelines:  # The first such event is the leader's.
            timelines[event["index"]].committed_at = timelines[event["index"]].committed_at or at
        elif kind == "apply" and event["last"] in timelines:
            timelines[event["last"]].applied_at = timelines[event["last"]].applied_at or at
        elif kind == "answer" and event.get("index") in timelines:
            timelines[event["index"]].responded_at = at
            timelines[event["index"]].requested_at = at - event["ms"] / 1000
    return timelines


def compute_stage_durations_s(
    calls: Iterable[TimedSubmission], timelines: Mapping[int, LogEntryTimeline], id_base: int
) -> list[list[float]]:
    """Return the seconds that each submission spent in each stage. `id_base` is the offset of the cluster's job IDs."""
    rows = []
    for job, started_at, ended in calls:
        end_times = timelines[ids.parse_job_id(job) // ids.IDS_PER_LOG_ENTRY - id_base].stage_end_times()
        if end_times:
            # A node logs an action after performing it, and by then the client may have read the response.
            ends = list(accumulate(reversed((*end_times, ended)), min))[::-1]
            rows.append([later - earlier for earlier, later in pairwise((started_at, *ends))])
    return rows


def interquartile_means(rows: Sequence[Sequence[float]]) -> list[float]:
    """Return the mean duration of each stage of a submission, ignoring the fastest and slowest quarter of requests."""
    kept = sorted(rows, key=sum)[len(rows) // 4 : -(len(rows) // 4) or None]
    return [fmean(column) for column in zip(*kept, strict=True)]


def measure_latency_breakdown(submissions: int) -> list[float]:
    """Return the mean seconds of each stage of a job submission on a new cluster, or raise `GlassraftError`."""
    with LocalCluster(NODE_COUNT) as cluster:
        calls = []
        with JobQueue(cluster.config.path) as queue, Progress("submissions", submissions) as progress:
            for number in range(WARM_UP_SUBMISSIONS + submissions):
                started_at = time.monotonic()
                job = queue.submit("measured", "x" * PAYLOAD_BYTES)
                if number >= WARM_UP_SUBMISSIONS:
                    calls.append(TimedSubmission(job, started_at, time.monotonic()))
                    progress.advance()
            id_base = derive_log_index_to_job_id_offset(queue.cluster_id())
        time.sleep(MESSAGE_DRAIN_DELAY_S)
        cluster.stop()
        return interquartile_means(
            compute_stage_durations_s(calls, build_log_entry_timelines(read_all(cluster.event_log_directory)), id_base)
        )


def format_report(hops: Sequence[float]) -> str:
    """Format the time spent in each stage of a job submission as a text bar chart."""
    total = sum(hops)
    lines = [
        f"{hop * 1000:8.3f} ms {hop / total:5.0%}  {name:<{max(map(len, SUBMIT_STAGE_LABELS))}}  "
        f"{'#' * round(CHART_BAR_WIDTH * hop / total)}"
        for name, hop in zip(SUBMIT_STAGE_LABELS, hops, strict=True)
    ]
    return "\n".join((*lines, f"{total * 1000:8.3f} ms total"))


def add_options(parser: argparse.ArgumentParser) -> None:
    add_int_option(parser, "--submissions", DEFAULT_SUBMISSION_COUNT, "submissions to measure", minimum=4)


def run_from_cli(options: argparse.Namespace) -> int:
    print(format_report(measure_latency_breakdown(options.submissions)))
    return 0
