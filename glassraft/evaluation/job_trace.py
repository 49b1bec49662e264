"""Print the history of one job from the nodes' event logs.

The trace shows which nodes appended and committed the log entry that created the job, when the client got its
response, and when each node applied each change of the job's state. Causes always precede their effects.
"""

import argparse
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from glassraft.errors import GlassraftError
from glassraft.events.merge import read_all
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.initial_state import first_entry

APPLIED: Final = "applied"


@dataclass(slots=True)
class Line:
    """One step in a job's trace. Nodes that performed the same step consecutively share a line."""

    ts: float
    text: str
    nodes: list[int] = field(default_factory=list)


def life(events: Iterable[Mapping[str, Any]], job: str) -> Iterator[Line]:
    """Yield the lines of a job's trace from the events of all nodes. Raise `BadArgument` if `job` is not a job ID."""
    number = ids.from_text(job)
    name, entry = ids.to_text(number), number // ids.POSITIONS
    last: Line | None = None
    for event in events:
        if "cluster_id" in event:
            entry = number // ids.POSITIONS - first_entry(event["cluster_id"])
        try:
            said = list(_said(event, name, entry))
        except (LookupError, TypeError, ValueError):  # A malformed event; glassraft.events reports these.
            continue
        for text in said:
            if last is not None and last.text == text and event["node"] not in last.nodes:
                last.nodes.append(event["node"])
                continue
            if last is not None:
                yield last
            last = Line(event["ts"], text, [event["node"]])
    if last is not None:
        yield last


def _said(event: Mapping[str, Any], job: str, entry: int) -> Iterator[str]:
    what = event["event"]
    if what == "append":
        for index, term, _, op in event["entries"]:
            if index == entry:
                yield f"appended {index}@{term} {op}"
    elif what == "commit" and event["was"] < entry <= event["index"]:
        yield f"committed {entry}"
    elif what == "answer" and event.get("index") == entry:
        yield f"answered {event['method']} after {event['ms']:.2f} ms: {event['outcome']}"
    elif what == "apply":
        first, last = event["first"], event["last"]
        where = f"entry {first}" if first == last else f"entries {first} to {last}"
        for moved, before, after in event["jobs"]:
            if moved == job:
                yield f"{APPLIED} {where}: {before or '(new)'} -> {after or '(gone)'}"


def report(lines: Sequence[Line]) -> str:
    """Format a trace with one line per step: seconds since the first step, the nodes, and what they did."""
    began = lines[0].ts
    named = [", ".join(f"n{node}" for node in line.nodes) for line in lines]
    width = max(map(len, named))
    return "\n".join(
        f"{line.ts - began:10.4f} s  {nodes:<{width}}  {line.text}"
        for line, nodes in zip(lines, named, strict=True)
    )


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("job", metavar="JOB", help="its id, such as m2d17bgg7esc00")
    parser.add_argument("--logs", type=Path, default=Path("logs"), metavar="DIR", help="(logs)")


def run_command(options: argparse.Namespace) -> int:
    """Print the trace. Return 1 if the logs do not mention the job, and 2 if the ID or the logs cannot be read."""
    unread: list[str] = []
    try:
        lines = list(life(read_all(options.logs, unread=unread), options.job))
    except (GlassraftError, OSError) as error:
        print(f"job-trace: {error}", file=sys.stderr)
        return 2
    for what in unread:
        print(f"job-trace: not read: {what}", file=sys.stderr)
    # The entry alone does not prove that the job existed: that index may have held a different command.
    if not any(line.text.startswith(APPLIED) for line in lines):
        print(f"job-trace: the log files in {options.logs} say nothing of {options.job}", file=sys.stderr)
        return 1
    print(report(lines))
    return 0
