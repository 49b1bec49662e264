"""The log that a node writes for people, `node-N.log`, with one sentence per line in logfmt.

It is derived from the node's events as they are written, with the sentences of the `logs` command. Heartbeats and
bookkeeping entries are left out. Each kind of line has an allowance, and is summarised while that is used up.
entry_narrator.py decides this for entries and jobs.
"""

import math
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from glassraft.events import EventRecord, Fold, ReplayedNode, records
from glassraft.events.decoder import decode_buffered_event
from glassraft.events.heartbeat_filter import BufferedEvent
from glassraft.events.rotating_log_files import TextLogFile
from glassraft.narration.allowance import SUMMARY_INTERVAL_S, Allowance
from glassraft.narration.attempt_statements import describe_attempt_event
from glassraft.narration.entry_narrator import EntryNarrator
from glassraft.narration.job_statements import JobChanged
from glassraft.narration.log_filter import kind_of_event
from glassraft.narration.node_log_line import Line, format_line
from glassraft.narration.node_log_statements import CustomCommandApplied
from glassraft.narration.replication_records import PeerReached, PeerUnreachable
from glassraft.narration.single_event_descriptions import EventDescriber
from glassraft.util.non_raising_logging import log_warning

MAX_BURST_LINES, SUSTAINED_LINES_PER_S = 60.0, 0.2
"""The allowance of each kind of line: the size of a burst that is written in full, and its rate of recovery."""

_UNLIMITED_EVENT_TYPES: Final = (records.Start, records.Stop, records.Trouble, records.Leader)
"""The events whose lines are never held back."""

_SUMMARY_BOUNDARIES: Final = (
    records.Term,
    records.Role,
    records.Leader,
    records.Membership,
    records.Truncate,
    records.Install,
    records.Stop,
)
"""The events that a summary of entries must not span, because its range or its leader would be wrong."""


class NodeLog:
    """Writes a node's readable log. It rotates at `max_bytes` and keeps `keep` old files. No method raises an error."""

    def __init__(self, node: int, path: Path, *, max_bytes: int, keep: int, runs_student_code: bool = False) -> None:
        self._node, self._fold = ReplayedNode(node), Fold()
        self._fold.nodes[node] = self._node
        self._file = TextLogFile(path, keep, max_bytes)
        self._describer, self._entries = EventDescriber(reports_every_leader=True), EntryNarrator(self._node)
        self._entry_handlers = {
            "append": self._entries.add_append,
            "commit": self._entries.add_commit,
            "apply": self._entries.add_apply,
        }
        self._student_describer = None
        if runs_student_code:
            from glassraft.narration.student_event_descriptions import StudentEventDescriber  # lazy: it loads `explain`

            self._student_describer = StudentEventDescriber(self._describer)
        self._last_timer: BufferedEvent | None = None
        self._unreachable: set[int] = set()
        self._allowances: dict[str, Allowance] = defaultdict(lambda: Allowance(MAX_BURST_LINES, SUSTAINED_LINES_PER_S))
        self._held: dict[tuple[str, str], Line] = {}
        """The latest line of each kind and level that exceeded the kind's allowance."""
        self._held_until = math.inf
        self._has_warned = False

    def record(self, events: Sequence[BufferedEvent], flushed_at: float) -> None:
        """Describe the events of one iteration of the Raft loop. The routine ones cost no function call.

        `flushed_at` is the monotonic time. A summary cannot wait for an event, because an idle cluster of one has none.
        """
        try:
            if flushed_at >= min(self._held_until, self._entries.summary_due):
                self._write(self._entries.take_summary())
            for event in events:
                _, _, _, _, name, _, why, fields = event
                if add := self._entry_handlers.get(name):
                    if lines := add(event):
                        self._write([_name_expired_lease(line, events) for line in lines])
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
        self._write(self._entries.take_summary())
        self._file.close()

    def _describe(self, buffered: BufferedEvent) -> None:
        node, event = self._node, decode_buffered_event(self._node.id, buffered)
        if isinstance(event, records.CustomCommand):
            applied = CustomCommandApplied(event.index, event.op, event.arguments, event.outcome, event.rejected)
            self._add(Line(event.ts, node.role, event.term, "command", applied), event)
            return
        if isinstance(event, records.AttemptEvent):
            if not isinstance(event, records.LeaseExpired):  # The line about the job's change has its facts.
                statement = describe_attempt_event(event, node.cluster_id)
                self._add(Line(event.ts, node.role, event.term, "job", statement), event)
            return
        if self._last_timer is not None:
            node.apply(decode_buffered_event(self._node.id, self._last_timer))
            self._last_timer = None
        if (
            isinstance(event, records.Send)
            and event.kind == "RequestVote"
            and not self._describer.has_recently_lost_message(event)
        ):
            # A follower sends no requests, so the peer may have returned at any time since the last election.
            self._unreachable.discard(event.to)
        if isinstance(event, _SUMMARY_BOUNDARIES) and (summary := self._entries.take_summary()):
            self._write(summary)
        if self._student_describer is not None:
            description = self._student_describer.describe(event, node, self._fold)
        else:
            description = self._describer.describe(event, node)
        node.apply(event)
        if isinstance(event, records.State) and not self._entries.last_notable_index:
            self._entries.last_notable_index = node.last_index
        if description is not None:
            if isinstance(description, PeerUnreachable):
                self._unreachable.add(description.peer)
            kind = kind_of_event(event)
            self._add(Line(event.ts, node.role, event.term, kind, description, description.level), event)

    def _report_reconnection(self, buffered: BufferedEvent) -> None:
        event = decode_buffered_event(self._node.id, buffered)
        assert isinstance(event, records.Receive)
        self._unreachable.remove(event.sender)
        self._describer.on_message_received(event)
        reached = PeerReached(self._node.id, event.sender)
        self._add(Line(event.ts, self._node.role, event.term, "network", reached), event)

    def _add(self, line: Line, event: EventRecord) -> None:
        """Write a line, or hold it for the next summary. The end of a series of elections is always written."""
        now = event.mono
        ends_elections = isinstance(event, records.Role) and line.role != "candidate"
        is_essential = ends_elections or line.level == "error" or isinstance(event, _UNLIMITED_EVENT_TYPES)
        if self._allowances[line.kind].take(now) or is_essential:
            self._write([*self._entries.take_summary(), line])
            return
        earlier = self._held.get((line.kind, line.level))
        self._held[line.kind, line.level] = line if earlier is None else line._replace(omitted=earlier.omitted + 1)
        self._held_until = min(self._held_until, now + SUMMARY_INTERVAL_S)

    def _write(self, lines: Sequence[Line]) -> None:
        """Write `lines` together with those that are held."""
        if self._held:
            lines = sorted([*self._held.values(), *lines], key=lambda line: line.ts)
            self._held.clear()
            self._held_until = math.inf
        if lines:
            self.write_lines(lines)

    def write_lines(self, lines: Sequence[Line]) -> None:
        """Append lines to the file without fsync. They survive a kill of the process, but not a power cut."""
        self._file.write("".join(format_line(line, self._node.id) for line in lines), self._warn_once)

    def _warn_once(self, error: Exception) -> None:
        if not self._has_warned:
            self._has_warned = True
            log_warning(f"{self._file.path}: {error!s}; the node keeps running, but this log may be incomplete")


def _name_expired_lease(line: Line, events: Sequence[BufferedEvent]) -> Line:
    """Add the worker and the token to a line about an expiry. The same iteration's `events` have them."""
    statement = line.statement
    if not isinstance(statement, JobChanged) or statement.change.before != "running":
        return line
    for _, _, _, _, name, _, _, fields in events:
        if name == "lease_expired":
            statement = statement.with_expiry(records.LeaseExpired.wrap(fields))
    return line._replace(statement=statement)
