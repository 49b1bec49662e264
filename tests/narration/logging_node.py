"""A node's log writer with a manual clock, and a parser for the lines that it writes."""

import json
import re
from datetime import datetime

from glassraft.events import EventWriter
from glassraft.jobqueue.ids import format_job_id, make_job_id
from glassraft.narration.node_log import NodeLog

LINE_PATTERN = re.compile(
    r"time=(?P<time>\S+) level=(?P<level>info|warning) node=n\d+ role=(?P<role>\w+) term=(?P<term>\d+) "
    r'kind=(?P<kind>\w+) msg=(?P<msg>"(?:[^"\\]|\\.)*")(?: omitted=(?P<omitted>\d+))?'
)


def read_lines(path):
    """Parse a log. Lines are split as Python does it, which is at more characters than a newline."""
    rows = [LINE_PATTERN.fullmatch(line).groupdict() for line in path.read_text("utf-8").splitlines()]
    assert all(datetime.fromisoformat(row["time"]).tzinfo for row in rows)
    return [row | {"msg": json.loads(row["msg"])} for row in rows]


class Node:
    """A node's writer with a manual clock."""

    def __init__(self, directory, max_bytes=10**9):
        self.now, self.index, self.path = 1e9, 0, directory / "node-1.log"
        clock, state = lambda: self.now, {"role": "leader", "term": 1, "members": [1, 2, 3], "log": []}
        log = NodeLog(1, self.path, max_bytes=max_bytes, keep=2)
        self.writer = EventWriter(
            1, None, max_bytes=0, keep=0, ring=10**6, whole_state=lambda: state, now=clock, mono=clock, observer=log
        )

    def write(self, event, why="", term=1, **fields):
        self.writer.write(event, term, why, **fields)
        self.writer.flush()

    def replicate(self, operation="Submit", task="nap"):
        self.index += 1
        jobs = [[f"job{self.index}", "", "ready"]] if operation == "Submit" else []
        self.write("append", entries=[[self.index, 1, "command", operation]])
        self.write("commit", index=self.index, was=self.index - 1, holders=[1, 2])
        self.write(
            "apply",
            first=self.index,
            last=self.index,
            jobs=jobs,
            causes=[[self.index, 1, "submitted", task]][: len(jobs)],
        )

    def apply(self, before, after, cause, count=1):
        """Apply an entry that changes `count` jobs."""
        self.index += 1
        jobs = [[format_job_id(make_job_id(self.index, position)), before, after] for position in range(count)]
        self.write("apply", first=self.index, last=self.index, jobs=jobs, causes=[[self.index, count, cause, "nap"]])

    def idle(self, seconds):
        self.now += seconds
        self.write("send", to=2, kind="AppendEntries", count=0)
