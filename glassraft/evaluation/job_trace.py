"""Print the history of one job from the nodes' event logs.

The trace shows which nodes appended and committed the log entry that created the job, when the client got its
response, and when each node applied each change of the job's state. Causes always precede their effects.
"""

import argparse
import sys
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.events import Event, EventRecord, decode_event, records
from glassraft.events.job_changes import decode_apply
from glassraft.events.merge import read_all
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.cluster_ids import derive_log_index_to_job_id_offset
from glassraft.narration.node_and_job_wording import format_entry_range

APPLIED_LINE_PREFIX: Final = "applied"


@dataclass(slots=True)
class TraceLine:
    """One line of a job's printed history: an action, and the nodes that performed it consecutively."""

    ts: float
    text: str
    nodes: list[int] = field(default_factory=list)


def trace_job(events: Iterable[Event], job: str) -> Iterator[TraceLine]:
    """Yield the lines of a job's trace from the events of all nodes. Raise `BadArgument` if `job` is not a job ID."""
    number = ids.parse_job_id(job)
    name, entry = ids.format_job_id(number), number // ids.IDS_PER_LOG_ENTRY
    last: TraceLine | None = None
    for event in events:
        if "cluster_id" in event:
            entry = number // ids.IDS_PER_LOG_ENTRY - derive_log_index_to_job_id_offset(event["cluster_id"])
        try:
            descriptions = list(_describe_event(decode_event(event), name, entry))
        except LookupError, TypeError, ValueError:  # A malformed event; glassraft.events reports these.
            continue
        for text in descriptions:
            if last is not None and last.text == text and event["node"] not in last.nodes:
                last.nodes.append(event["node"])
                continue
            if last is not None:
                yield last
            last = TraceLine(event["ts"], text, [event["node"]])
    if last is not None:
        yield last


def _describe_event(event: EventRecord, job: str, entry: int) -> Iterator[str]:
    if isinstance(event, records.Append):
        for index, term, _, operation in event.entries:
            if index == entry:
                yield f"appended {index}@{term} {operation}"
    elif isinstance(event, records.Commit) and event.was < entry <= event.index:
        yield f"committed {entry}"
    elif isinstance(event, records.Answer) and event.index == entry:
        yield f"responded to {event.method} after {event.ms:.2f} ms: {event.outcome}"
    elif isinstance(event, records.Apply):
        applied = decode_apply(event)
        entries = format_entry_range(applied.first, applied.last)
        for change in applied.changes:
            if change.job == job:
                yield f"{APPLIED_LINE_PREFIX} {entries}: {change.before or '(new)'} -> {change.after or '(gone)'}"


def format_trace(lines: Sequence[TraceLine]) -> str:
    """Format a job's history with one line per action: seconds since the first, the nodes, and what they did."""
    started_at = lines[0].ts
    node_names = [", ".join(f"n{node}" for node in line.nodes) for line in lines]
    width = max(map(len, node_names))
    return "\n".join(
        f"{line.ts - started_at:10.4f} s  {nodes:<{width}}  {line.text}"
        for line, nodes in zip(lines, node_names, strict=True)
    )


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("job", metavar="JOB", help="job ID, such as m2d17bgg7esc00")
    parser.add_argument(
        "--logs", type=Path, default=Path("logs"), metavar="DIR", help="directory of the event logs (default logs)"
    )


def run_from_cli(options: argparse.Namespace) -> int:
    """Print a job's history. Return 1 if no event log mentions the job, and 2 if the ID or the logs are unreadable."""
    unread: list[str] = []
    try:
        lines = list(trace_job(read_all(options.logs, unread=unread), options.job))
    except (GlassraftError, OSError) as error:
        print(f"job-trace: {error}", file=sys.stderr)
        return 2
    for problem in unread:
        print(f"job-trace: skipped: {problem}", file=sys.stderr)
    # The entry alone does not prove that the job existed: that index may have held a different command.
    if not any(line.text.startswith(APPLIED_LINE_PREFIX) for line in lines):
        print(f"job-trace: the log files in {options.logs} contain no events for job {options.job}", file=sys.stderr)
        return 1
    print(format_trace(lines))
    return 0
