"""The log that a node writes for people, `node-N.log`, with one sentence per line in logfmt.

It is derived from the node's events as they are written, with the sentences of the `logs` command. Heartbeats and
bookkeeping entries are left out. Each kind of line has an allowance, and is summarised while that is used up.
"""

import json
import math
from collections.abc import Sequence
from datetime import datetime
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.events import Event, Fold, ReplayedNode
from glassraft.events.heartbeat_filter import BufferedEvent
from glassraft.events.rotating_log_files import TextLogFile
from glassraft.narration.entry_narrator import EntryNarrator
from glassraft.narration.log_filter import kind_of_event
from glassraft.narration.replication_records import PeerReached, PeerUnreachable
from glassraft.narration.single_event_descriptions import EventDescriber
from glassraft.util.console import escape_to_single_line
from glassraft.util.non_raising_logging import log_warning

MAX_BURST_LINES, SUSTAINED_LINES_PER_S = 60.0, 0.2
"""The allowance of each kind of line: the size of a burst that is written in full, and its rate of recovery."""

SUMMARY_INTERVAL_S: Final = 10.0


class Line(NamedTuple):
    """One line of the log. `omitted` counts the lines of its kind that were left out before it."""

    ts: float
    role: str
    term: int
    kind: str
    text: str
    level: str = "info"
    omitted: int = 0


def format_line(line: Line, node: int) -> str:
    """Format a line in logfmt. The sentence is quoted and escaped, because it can contain users' text."""
    time = datetime.fromtimestamp(line.ts).astimezone().isoformat(timespec="milliseconds")
    message = json.dumps(escape_to_single_line(line.text), ensure_ascii=False)
    fields = f"time={time} level={line.level} node=n{node} role={line.role} term={line.term} kind={line.kind}"
    return f"{fields} msg={message}{f' omitted={line.omitted}' if line.omitted else ''}\n"


class NodeLog:
    """Writes a node's readable log. It rotates at `max_bytes` and keeps `keep` old files. No method raises an error."""

    def __init__(self, node: int, path: Path, *, max_bytes: int, keep: int, runs_student_code: bool = False) -> None:
        self._node, self._fold = ReplayedNode(node), Fold()
        self._fold.nodes[node] = self._node
        self._file, self._max_bytes = TextLogFile(path, keep), max_bytes
        self._describer, self._entries = EventDescriber(reports_every_leader=True), EntryNarrator(self._node)
        self._student_describer = None
        if runs_student_code:
            from glassraft.narration.student_event_descriptions import StudentEventDescriber  # lazy: it loads `explain`

            self._student_describer = StudentEventDescriber(self._describer)
        self._last_timer: BufferedEvent | None = None
        self._unreachable: set[int] = set()
        self._allowances: dict[str, tuple[float, float]] = {}
        """The number of lines of each kind that may still be written, and the monotonic time of that count."""
        self._held: dict[str, Line] = {}
        """The latest line of each kind that exceeded its allowance."""
        self._summary_due = math.inf
        self._last_entry_event: tuple[float, int] = (0.0, 0)
        """The wall-clock time and the term of the latest event in the summary of entries."""
        self._has_warned = False

    def record(self, events: Sequence[BufferedEvent], flushed_at: float) -> None:
        """Describe the events of one iteration of the Raft loop. The routine ones cost no function call.

        `flushed_at` is the monotonic time. A summary cannot wait for an event, because an idle cluster of one has none.
        """
        try:
            if flushed_at >= self._summary_due:
                self._write()
            for event in events:
                _, _, ts, now, name, term, why, fields = event
                if name in ("append", "commit", "apply"):
                    if self._entries.add(name, fields):
                        self._last_entry_event = ts, term
                        if self._take_allowance("job", now):
                            self._write()
                elif name == "timer":
                    self._last_timer = event
                elif name == "receive":
                    if fields["from"] in self._unreachable and fields["kind"].endswith("Reply"):
                        self._report_reconnection(event)
                elif not (
                    (name == "send" and fields["kind"] != "RequestVote" and fields.get("success", True))
                    or (name == "answer" and fields["outcome"] == "ok")
                    or (name == "progress" and why != "log_went_backwards")
                ):
                    self._describe(event)
        except Exception as error:  # A fault in a diagnostic log must not stop the Raft loop.
            self._warn_once(error)

    def close(self) -> None:
        self._write()
        self._file.close()

    def _describe(self, buffered: BufferedEvent) -> None:
        node, event = self._node, self._to_event(buffered)
        if self._last_timer is not None:
            node.apply(self._to_event(self._last_timer))
            self._last_timer = None
        if event["event"] in ("role", "stop") and self._entries.has_news:
            self._write()  # The summary belongs to the role that is ending.
        if self._student_describer is not None:
            description = self._student_describer.describe(event, node, self._fold)
        else:
            description = self._describer.describe(event, node)
        node.apply(event)
        if event["event"] == "state" and not self._entries.last_notable_index:
            self._entries.last_notable_index = node.last_index
        if description is not None:
            if isinstance(description, PeerUnreachable):
                self._unreachable.add(description.peer)
            kind = kind_of_event(event)
            self._add(Line(event["ts"], node.role, event["term"], kind, description.text, description.level), event)

    def _report_reconnection(self, buffered: BufferedEvent) -> None:
        event = self._to_event(buffered)
        self._unreachable.remove(event["from"])
        self._describer.on_message_received(event)
        reached = PeerReached(self._node.id, event["from"])
        self._add(Line(event["ts"], self._node.role, event["term"], "network", reached.text), event)

    def _to_event(self, buffered: BufferedEvent) -> Event:
        seq, _, ts, now, name, term, why, fields = buffered
        common = {"seq": seq, "ts": ts, "mono": now, "node": self._node.id, "event": name, "term": term, "why": why}
        return {**common, **(json.loads(fields) if isinstance(fields, str) else fields)}

    def _add(self, line: Line, event: Event) -> None:
        """Write a line, or hold it for the next summary. The end of a series of elections is always written."""
        is_decisive = event["event"] == "leader" or (event["event"] == "role" and line.role != "candidate")
        if self._take_allowance(line.kind, event["mono"]) or is_decisive:
            self._write(line)
        else:
            earlier = self._held.get(line.kind)
            self._held[line.kind] = line if earlier is None else line._replace(omitted=earlier.omitted + 1)

    def _take_allowance(self, kind: str, now: float) -> bool:
        """Return whether a line may be written at once. If not, make sure that a summary follows.

        A line that is held counts too, so a node that stays busy writes only summaries.
        """
        allowance, counted_at = self._allowances.get(kind, (MAX_BURST_LINES, now))
        allowance = min(MAX_BURST_LINES, allowance + (now - counted_at) * SUSTAINED_LINES_PER_S)
        self._allowances[kind] = max(0.0, allowance - 1), now
        if allowance < 1:
            self._summary_due = min(self._summary_due, now + SUMMARY_INTERVAL_S)
        return allowance >= 1

    def _write(self, *new: Line) -> None:
        """Write everything that is held, and then the `new` lines."""
        (ts, term), role = self._last_entry_event, self._node.role
        entry_lines = [Line(ts, role, term, kind, text) for kind, text in self._entries.take_sentences()]
        lines = [*sorted([*self._held.values(), *entry_lines], key=lambda line: line.ts), *new]
        self._held, self._summary_due = {}, math.inf
        try:
            if lines and (self._file.size >= self._max_bytes or self._file.is_moved_or_deleted()):
                self._file.rotate()
        except OSError as error:  # Windows cannot rename a file that is being read.
            self._warn_once(error)
        try:
            if lines:
                self._file.append(
                    "".join(format_line(line, self._node.id) for line in lines).encode("utf-8", "replace")
                )
        except OSError as error:
            self._warn_once(error)

    def _warn_once(self, error: Exception) -> None:
        if not self._has_warned:
            self._has_warned = True
            log_warning(f"{self._file.path}: {error!s}; the node keeps running, but this log may be incomplete")
