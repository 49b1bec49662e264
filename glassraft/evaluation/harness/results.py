"""The parameters and results of the load-and-payload runs, and their formatting as CSV and as a text table."""

import csv
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, TextIO

from glassraft.evaluation.harness.analysis import MessageCount, Numbers, Percentiles

KINDS = (
    "RequestVote",
    "RequestVoteReply",
    "AppendEntries",
    "AppendEntriesReply",
    "TimeoutNow",
    "TimeoutNowReply",
)

Scenario = Literal["messages", "payload", "nodes", "clients", "loss", "delay"]


@dataclass(frozen=True, slots=True)
class Point:
    """The parameters of one run, which makes `submissions` single-job submissions of `payload_bytes` bytes each.

    With `kill`, the leader is killed with SIGKILL after a third of the submissions and restarted after two thirds.
    """

    scenario: Scenario
    submissions: int
    payload_bytes: int
    kill: bool = False
    nodes: int = 0
    """Number of nodes in the cluster, or 0 for the number given on the command line."""
    clients: int = 4
    loss: int = 0
    """Percentage of the messages between nodes that are dropped."""
    delay_ms: int = 0
    """Delay added to each message between nodes, in milliseconds."""

    def __str__(self) -> str:
        what = f"{self.submissions} x {size(self.payload_bytes)}"
        if self.scenario not in ("messages", "payload"):
            what += f", {self.value}"
        return what + (", leader killed" if self.kill else "")

    @property
    def value(self) -> str:
        """The value of the parameter that this run's scenario varies, formatted with its unit."""
        return {
            "messages": f"{self.submissions:,}",
            "payload": size(self.payload_bytes),
            "nodes": f"{self.nodes} node{'s' if self.nodes > 1 else ''}",
            "clients": f"{self.clients} client{'s' if self.clients > 1 else ''}",
            "loss": f"{self.loss} % lost",
            "delay": f"{self.delay_ms} ms late",
        }[self.scenario]


@dataclass(frozen=True, slots=True)
class Result:
    """The result of one run. `acknowledged` is counted by the clients; `metrics` come from the nodes' events."""

    point: Point
    nodes: int
    seed: int
    acknowledged: int
    numbers: Numbers

    def total(self) -> MessageCount:
        """Return the message counts summed over all kinds of message."""
        counts = self.numbers.messages.values()
        return MessageCount(sum(count.sent for count in counts), sum(count.received for count in counts))


def write_csv(results: Sequence[Result], path: Path) -> None:
    """Write a CSV file with one row per run and units in the column names. Raise `OSError` on failure."""
    with path.open("w", newline="", encoding="utf-8") as file:
        write_rows(results, file)


def write_rows(results: Sequence[Result], file: TextIO) -> None:
    """Write the results as CSV to an open file."""
    rows = [_row(result) for result in results]
    writer = csv.DictWriter(file, fieldnames=list(rows[0]) if rows else [], lineterminator="\n")
    writer.writeheader()
    writer.writerows(rows)


def _row(result: Result) -> dict[str, object]:
    point, numbers = result.point, result.numbers
    row: dict[str, object] = {
        "scenario": point.scenario,
        "submissions": point.submissions,
        "payload_bytes": point.payload_bytes,
        "leader_killed": int(point.kill),
        "nodes": result.nodes,
        "seed": result.seed,
        "acknowledged": result.acknowledged,
        "duration_s": f"{numbers.duration_s:.3f}",
        "jobs_per_s": f"{numbers.jobs_per_s:.1f}",
        "payload_kib_per_s": f"{numbers.jobs_per_s * point.payload_bytes / 1024:.1f}",
        **_columns("commit", numbers.commit_ms),
        **_columns("call", numbers.call_ms),
        "elections": numbers.elections,
    }
    for kind in KINDS:
        count = numbers.messages.get(kind, MessageCount(0, 0))
        row |= {f"{kind}_sent": count.sent, f"{kind}_received": count.received, f"{kind}_lost": count.lost}
    total = result.total()
    row |= {"sent": total.sent, "received": total.received, "lost": total.lost}
    return row | {"clients": point.clients, "loss_percent": point.loss, "delay_ms": point.delay_ms}


def _columns(name: str, times: Percentiles) -> dict[str, object]:
    return {f"{name}_{level}_ms": f"{getattr(times, level):.3f}" for level in ("p50", "p95", "p99")}


def table(results: Sequence[Result]) -> str:
    """Format the results as a text table with one line per run."""
    head = (
        f"{'run':<34}{'jobs/s':>9}{'commit p50':>12}{'p95':>8}{'p99':>8}"
        f"{'call p50':>10}{'p95':>8}{'p99':>8}{'sent':>9}{'lost':>7}"
    )
    lines = [head, "-" * len(head)]
    for result in results:
        numbers, total = result.numbers, result.total()
        commit, call = numbers.commit_ms, numbers.call_ms
        lines.append(
            f"{result.point!s:<34}{numbers.jobs_per_s:>9.0f}{commit.p50:>12.2f}{commit.p95:>8.2f}{commit.p99:>8.2f}"
            f"{call.p50:>10.2f}{call.p95:>8.2f}{call.p99:>8.2f}{total.sent:>9}{total.lost:>7}"
        )
    return "\n".join([*lines, "times in milliseconds; lost: sent and never received"])


def size(count: int) -> str:
    """Format a number of bytes, such as "16 B" or "10 KiB"."""
    return f"{count // 1024} KiB" if count >= 1024 and count % 1024 == 0 else f"{count} B"
