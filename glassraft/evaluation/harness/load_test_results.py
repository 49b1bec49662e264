"""The parameters and results of the load-and-payload runs, and their formatting as CSV and as a text table."""

import csv
import math
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from glassraft import __version__
from glassraft.evaluation.harness.cluster_settings import DEFAULT_CLUSTER_SETTINGS, ClusterSettings
from glassraft.evaluation.harness.event_metrics import MessageCount, Percentiles, RunMetrics, percentiles
from glassraft.util.plurals import format_count

RAFT_MESSAGE_KINDS = (
    "RequestVote",
    "RequestVoteReply",
    "AppendEntries",
    "AppendEntriesReply",
    "TimeoutNow",
    "TimeoutNowReply",
)

VariedParameterName = Literal["messages", "payload"]

TABLE_LEGEND = (
    "Times are a client's wait for one submission. No worker runs the jobs. Only messages between nodes are counted.",
    "A message counts as lost if its receiver did not log it, which includes the last few that a killed node received.",
)


@dataclass(frozen=True, slots=True)
class LoadRunSpec:
    """The parameters of one load benchmark run, such as the number of jobs and the size of their payloads.

    With `kill`, the leader is killed with SIGKILL after a third of the submissions and restarted after two thirds.
    """

    scenario: VariedParameterName
    submissions: int
    payload_bytes: int
    kill: bool = False
    clients: int = 4

    def __str__(self) -> str:
        text = f"{self.submissions} x {format_size(self.payload_bytes)}"
        return text + (", leader killed" if self.kill else "")

    @property
    def varied_parameter_label(self) -> str:
        """The value, with its unit, of the parameter that differs between the compared runs, such as "10 KiB"."""
        return f"{self.submissions:,}" if self.scenario == "messages" else format_size(self.payload_bytes)


@dataclass(frozen=True, slots=True)
class LoadRunResult:
    """The result of one load benchmark run: what the clients observed, and the nodes' metrics."""

    spec: LoadRunSpec
    nodes: int
    seed: int
    acknowledged: int
    metrics: RunMetrics
    client_latencies_ms: Sequence[float] = ()
    """How long each submission took for its client, including retries and the wait for a new leader."""
    settings: ClusterSettings = DEFAULT_CLUSTER_SETTINGS

    @property
    def median_latency_ms(self) -> float:
        return percentiles(self.client_latencies_ms).p50

    @property
    def max_latency_ms(self) -> float:
        """The slowest submission. A failover delays only one per client, so a percentile would miss it."""
        return max(self.client_latencies_ms, default=math.nan)

    @property
    def messages_per_job(self) -> float:
        return self.metrics.messages_under_load.sent / self.acknowledged if self.acknowledged else math.nan

    @property
    def unplanned_elections(self) -> int:
        """Number of elections won besides the cluster's first, and the one that replaces a killed leader."""
        planned = 2 if self.spec.kill else 1
        return max(0, self.metrics.elections - planned)

    def total_message_counts(self) -> MessageCount:
        counts = self.metrics.messages.values()
        return MessageCount(sum(count.sent for count in counts), sum(count.received for count in counts))


def write_csv(results: Sequence[LoadRunResult], path: Path) -> None:
    """Write a CSV file with one row per run and units in the column names. Raise `OSError` on failure."""
    rows = [_make_csv_row(result) for result in results]
    with path.open("w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, fieldnames=list(rows[0]) if rows else [], lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)


def _make_csv_row(result: LoadRunResult) -> dict[str, object]:
    spec, metrics = result.spec, result.metrics
    row: dict[str, object] = {
        "scenario": spec.scenario,
        "submissions": spec.submissions,
        "payload_bytes": spec.payload_bytes,
        "leader_killed": int(spec.kill),
        "nodes": result.nodes,
        "seed": result.seed,
        "acknowledged": result.acknowledged,
        "duration_s": f"{metrics.duration_s:.3f}",
        "jobs_per_s": f"{metrics.jobs_per_s:.1f}",
        "payload_kib_per_s": f"{metrics.jobs_per_s * spec.payload_bytes / 1024:.1f}",
        **_percentile_columns("commit", metrics.commit_latency_ms),
        **_percentile_columns("call", metrics.request_latency_ms),
        "elections": metrics.elections,
    }
    for kind in RAFT_MESSAGE_KINDS:
        count = metrics.messages.get(kind, MessageCount(0, 0))
        row |= {f"{kind}_sent": count.sent, f"{kind}_received": count.received, f"{kind}_lost": count.lost}
    total = result.total_message_counts()
    row |= {"sent": total.sent, "received": total.received, "lost": total.lost}
    row |= {"clients": spec.clients}
    row |= _percentile_columns("client", percentiles(result.client_latencies_ms))
    row["client_max_ms"] = f"{result.max_latency_ms:.3f}"
    row |= {"sent_under_load": metrics.messages_under_load.sent, "lost_under_load": metrics.messages_under_load.lost}
    return {**row, **result.settings.to_csv_columns(), "release": __version__}


def _percentile_columns(name: str, times: Percentiles) -> dict[str, object]:
    return {f"{name}_{level}_ms": f"{getattr(times, level):.3f}" for level in ("p50", "p95", "p99")}


def format_table(results: Sequence[LoadRunResult]) -> str:
    """Format load benchmark results as a text table with one line per run."""
    head = (
        f"{'run':<30}{'submissions/s':>13}{'median ms':>11}{'slowest ms':>12}{'messages':>10}{'per job':>9}"
        f"{'lost_under_load':>17}"
    )
    lines = [head, "-" * len(head)]
    for result in results:
        messages = result.metrics.messages_under_load
        lines.append(
            f"{result.spec!s:<30}{result.metrics.jobs_per_s:>13.0f}"
            f"{result.median_latency_ms:>11.1f}{result.max_latency_ms:>12.1f}"
            f"{messages.sent:>10}{result.messages_per_job:>9.1f}{messages.lost:>17}"
        )
    return "\n".join([*lines, *TABLE_LEGEND, *describe_unplanned_elections(results)])


def describe_unplanned_elections(results: Sequence[LoadRunResult]) -> list[str]:
    """Return a line for each run that had unplanned elections, because its figures may include the wait for them."""
    return [
        f"{result.spec}: {format_count(result.unplanned_elections, 'unplanned election')}"
        for result in results
        if result.unplanned_elections
    ]


def format_size(count: int) -> str:
    """Format a number of bytes, such as "16 B" or "10 KiB"."""
    return f"{count // 1024} KiB" if count >= 1024 and count % 1024 == 0 else f"{count} B"
