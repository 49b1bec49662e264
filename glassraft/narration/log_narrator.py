"""Conversion of events to the lines of a printed log, using the same sentences as the window.

The window replaces a summary such as "commits entries 2 to 7" as it grows. A printed line cannot be replaced, so a
summary is held back until another sentence follows or `SUMMARY_INTERVAL_S` has passed.
"""

from collections import defaultdict
from itertools import dropwhile
from typing import Final, NamedTuple

from glassraft.events import EventRecord, EventsMissed, Fold, ReplayedNode, records
from glassraft.events.messages import AppendEntries
from glassraft.narration.history_position import HISTORY_START_POSITION
from glassraft.narration.log_filter import LogFilter, kind_of_event, term_of_event
from glassraft.narration.narrator import EventSentence, Narrator
from glassraft.narration.printed_log_statements import FaultOccurred, FirstKnownState
from glassraft.narration.repeated_event_summaries import EventTimeAndHistoryPosition, LogCommitSummariser
from glassraft.narration.statement import Statement

SUMMARY_INTERVAL_S: Final = 1.0


class LogLine(NamedTuple):
    """One sentence of a printed log. It follows the node's name. `node` is 0 for a comment or a worker."""

    ts: float
    node: int
    term: int
    kind: str
    statement: Statement


class LogNarrator:
    """Turns causally ordered events into log lines that match a filter.

    Every node applies the same entries, so normally only the leader's are reported. Set `include_followers` if the
    leader's events may be absent.
    """

    def __init__(self, selection: LogFilter, *, include_followers: bool = False) -> None:
        self._selection, self._include_followers = selection, include_followers
        self._narrator, self._fold = Narrator(), Fold()
        self._follower_summarisers: defaultdict[int, LogCommitSummariser] = defaultdict(LogCommitSummariser)
        self._summaries: dict[object, LogLine] = {}
        """The latest version of each summary that has not been printed, oldest first."""
        self._summaries_since = 0.0
        self._last_serial = 0

    def narrate(self, event: EventRecord) -> list[LogLine]:
        """Return the lines that are complete after this event. A malformed event may raise an exception."""
        lines = self._describe_event(event)
        if lines or (self._summaries and not 0 <= event.ts - self._summaries_since < SUMMARY_INTERVAL_S):
            return self.finish_summaries() + lines
        return lines

    def finish_summaries(self) -> list[LogLine]:
        """Return the summaries that are being held back. Later events start new ones."""
        for sentence in self._narrator.report_pending_commits():
            self._hold_summary_sentence(sentence)
        self._narrator.end_commit_summary()
        self._follower_summarisers.clear()
        lines = list(self._summaries.values())
        self._summaries.clear()
        return self._accepted(lines)

    def discard_incomplete_summaries(self) -> None:
        """Forget the events that await a summary, so that a malformed one among them cannot fail again."""
        self._narrator, self._last_serial = Narrator(), 0
        self._follower_summarisers.clear()

    def _describe_event(self, event: EventRecord) -> list[LogLine]:
        node = self._fold.add_node(event.node)
        lines = self._accepted([describe_fault(event)]) if isinstance(event, records.Fault) else []
        for sentence in self._narrator.narrate(event, self._fold):
            if sentence.summary_topic:
                self._hold_summary_sentence(sentence)
            elif sentence.serial_number > self._last_serial:  # Otherwise only its history position has changed.
                self._last_serial = sentence.serial_number
                if self._selection.accepts(term_of_event(event), kind := kind_of_event(event)):
                    lines.append(LogLine(sentence.ts, sentence.node, sentence.term, kind, sentence.statement))
        if isinstance(event, EventsMissed) and not event.seq and isinstance(event.next_event, records.State):
            lines += self._accepted([_describe_first_state(event.next_event)])
        if self._include_followers:
            self._observe_follower(event, node)
        node.apply(event)  # The sentences need only the nodes' states, so the messages in flight are not replayed.
        return lines

    def _observe_follower(self, event: EventRecord, node: ReplayedNode) -> None:
        match event:
            case records.Apply() if node.role != "leader":
                self._summarise_follower_apply(event, node)
            case EventsMissed():
                self._follower_summarisers[node.id].close_current_summary()
            case records.Receive(message=AppendEntries(commit=commit_index)):
                # A follower's catching up is measured against the leader's commitIndex.
                leader = self._fold.add_node(event.sender)
                if not leader.last_seq:
                    leader.commit_index = commit_index

    def _summarise_follower_apply(self, event: records.Apply, node: ReplayedNode) -> None:
        time = EventTimeAndHistoryPosition(event.ts, HISTORY_START_POSITION)
        for update in self._follower_summarisers[node.id].on_apply(event, node, time):
            self._hold_summary(
                (node.id, update.summary_id), LogLine(time.ts, node.id, update.term, "job", update.statement)
            )

    def _hold_summary_sentence(self, sentence: EventSentence) -> None:
        kind = "job" if sentence.summary_topic == "apply" else "replication"
        self._hold_summary(
            sentence.serial_number, LogLine(sentence.ts, sentence.node, sentence.term, kind, sentence.statement)
        )

    def _hold_summary(self, key: object, line: LogLine) -> None:
        if not self._summaries:
            self._summaries_since = line.ts
        later = list(dropwhile(lambda item: item[0] != key, self._summaries.items()))[1:]
        self._summaries.pop(key, None)
        self._summaries[key] = line
        for other_key, other in later:
            if (line.kind, other.kind, other.node) == ("replication", "job", line.node):  # Commit comes before apply.
                self._summaries[other_key] = self._summaries.pop(other_key)._replace(ts=line.ts)

    def _accepted(self, lines: list[LogLine]) -> list[LogLine]:
        return [line for line in lines if self._selection.accepts(line.term, line.kind)] if lines else lines


def describe_fault(event: records.Fault) -> LogLine:
    return LogLine(event.ts, event.node, event.term, "node", FaultOccurred.from_record(event))


def _describe_first_state(event: records.State) -> LogLine:
    state = FirstKnownState.from_record(event)
    return LogLine(event.ts, event.node, event.term, "node" if state.repair is None else "repair", state)
