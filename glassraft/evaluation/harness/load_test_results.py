"""The parameters and results of the load-and-payload runs, and their formatting as CSV and as a text table."""

import csv
import math
import statistics
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, NamedTuple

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


class Spread(NamedTuple):
    """The median and the range of one figure over the runs of a case."""

    median: float
    low: float
    high: float


@dataclass(frozen=True, slots=True)
class CaseResults:
    """The runs that had the same parameters, one per round."""

    spec: LoadRunSpec
    runs: Sequence[LoadRunResult]

    def summarize(self, figure: Callable[[LoadRunResult], float]) -> Spread:
        values = [figure(run) for run in self.runs]
        return Spread(statistics.median(values), min(values), max(values))


def group_by_case(results: Sequence[LoadRunResult]) -> list[CaseResults]:
    specs = dict.fromkeys(result.spec for result in results)
    return [CaseResults(spec, [result for result in results if result.spec == spec]) for spec in specs]


def describe_repetitions(run_counts: Iterable[int]) -> str:
    """Return a sentence on how many runs the cases had. The counts differ if the evaluation ended early."""
    counts = sorted(set(run_counts))
    if counts == [1]:
        return "Each case ran once."
    return f"Each figure is the median of {' or '.join(map(str, counts))} runs, in alternating rounds."


def _number_rounds(results: Sequence[LoadRunResult]) -> list[tuple[int, LoadRunResult]]:
    """Pair each run with its round, from 1. The runs must be in the order in which they were measured."""
    counts: Counter[LoadRunSpec] = Counter()
    numbered = []
    for result in results:
        counts[result.spec] += 1
        numbered.append((counts[result.spec], result))
    return numbered


def write_csv(results: Sequence[LoadRunResult], path: Path) -> None:
    """Write a CSV file with one row per run and units in the column names. Raise `OSError` on failure."""
    rows = [_make_csv_row(result) | {"round": number} for number, result in _number_rounds(results)]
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
    """Format load benchmark results as a text table with one line of medians per case."""
    head = (
        f"{'case':<28}{'submissions/s':>13}{'range':>14}{'median ms':>11}{'slowest ms':>12}{'messages':>10}"
        f"{'per job':>9}{'lost_under_load':>17}"
    )
    cases = group_by_case(results)
    lines = [head, "-" * len(head), *map(_format_case, cases), describe_repetitions(len(case.runs) for case in cases)]
    return "\n".join([*lines, *TABLE_LEGEND, *describe_unplanned_elections(results)])


def _format_case(case: CaseResults) -> str:
    rate = case.summarize(lambda run: run.metrics.jobs_per_s)
    rate_range = f"{rate.low:.0f} to {rate.high:.0f}" if len(case.runs) > 1 else "-"
    return (
        f"{case.spec!s:<28}{rate.median:>13.0f}{rate_range:>14}"
        f"{case.summarize(lambda run: run.median_latency_ms).median:>11.1f}"
        f"{case.summarize(lambda run: run.max_latency_ms).median:>12.1f}"
        f"{case.summarize(lambda run: run.metrics.messages_under_load.sent).median:>10.0f}"
        f"{case.summarize(lambda run: run.messages_per_job).median:>9.1f}"
        f"{case.summarize(lambda run: run.metrics.messages_under_load.lost).median:>17.0f}"
    )


def describe_unplanned_elections(results: Sequence[LoadRunResult]) -> list[str]:
    """Return a line for each case that had unplanned elections, because its figures may include the wait for them."""
    lines = []
    for case in group_by_case(results):
        if counts := [run.unplanned_elections for run in case.runs if run.unplanned_elections]:
            where = f" in {len(counts)} of {len(case.runs)} runs" if len(case.runs) > 1 else ""
            lines.append(f"{case.spec}: {format_count(sum(counts), 'unplanned election')}{where}")
    return lines


def format_size(count: int) -> str:
    """Format a number of bytes, such as "16 B" or "10 KiB"."""
    return f"{count // 1024} KiB" if count >= 1024 and count % 1024 == 0 else f"{count} B"
