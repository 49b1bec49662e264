"""Printing of a directory's event logs as sentences, for the `logs` command and the window's "open its log"."""

import json
import time
from collections.abc import Callable, Iterable
from datetime import date, datetime
from pathlib import Path
from typing import Final, TextIO

from glassraft.events import Event, EventRecord, decode_event, list_node_ids, merge_by_time
from glassraft.events.gaps import GapDetector
from glassraft.events.tail import NodeLogTail, PollMerger
from glassraft.narration.job_narrator import JobNarrator
from glassraft.narration.log_filter import LogFilter
from glassraft.narration.log_narrator import LogLine, LogNarrator
from glassraft.util.console import escape_to_single_line
from glassraft.util.private_files import private_opener

POLL_INTERVAL_S: Final = 0.2

_MALFORMED_EVENT_ERRORS: Final = (LookupError, TypeError, ValueError, AttributeError, ArithmeticError, AssertionError)


class LogPrinter:
    """Prints the event logs in a directory to `output`, and passes descriptions of unreadable data to `warn`.

    With `recent_only`, each node's log is read from its latest `state` event. Methods may raise `OSError`.
    """

    def __init__(
        self,
        directory: Path,
        selection: LogFilter,
        output: TextIO,
        warn: Callable[[str], None],
        *,
        recent_only: bool = False,
        as_json: bool = False,
    ) -> None:
        self.line_count = 0
        self._directory, self._selection, self._output, self._warn = directory, selection, output, warn
        self._as_json = as_json
        self._tails: dict[int, NodeLogTail] = {}
        self._find_new_nodes(recent_only=recent_only)
        self._narrator = (
            LogNarrator(selection, include_followers=bool(selection.nodes) or len(self._tails) == 1)
            if selection.job is None
            else JobNarrator(selection, selection.job)
        )
        self._gap_detector = GapDetector()
        self._merger = PollMerger()
        self._day: date | None = None
        self._has_seen_malformed_event = False

    def print_existing(self) -> None:
        """Print the events that have been written so far."""
        self._print_events(merge_by_time(tail.read_new_events() for tail in self._tails.values()))
        self._print_summaries()

    def follow(self) -> None:
        """Print new events as they are written, until interrupted."""
        while True:
            time.sleep(POLL_INTERVAL_S)
            self.poll()

    def poll(self) -> None:
        """Read new events, and print those that the previous call read."""
        try:
            self._find_new_nodes()
            events = [event for tail in self._tails.values() for event in tail.read_new_events()]
        except FileNotFoundError:  # The directory is being replaced.
            events = []
        due = self._merger.add_poll(events)
        self._print_events(due)
        if not due:
            self._print_summaries()

    def _find_new_nodes(self, *, recent_only: bool = False) -> None:
        for node in list_node_ids(self._directory) if self._directory.exists() else ():
            if node not in self._tails and (not self._selection.nodes or node in self._selection.nodes):
                self._tails[node] = NodeLogTail(
                    self._directory, node, self._warn, self._selection.may_match, recent_only=recent_only
                )

    def _print_events(self, events: Iterable[Event]) -> None:
        for event in map(decode_event, events):
            try:
                lines = self._narrate(event)
            except _MALFORMED_EVENT_ERRORS:
                self._skip_malformed_event(f"at seq {event.seq} of n{event.node}")
                continue
            if lines:
                self._print_lines(lines)

    def _narrate(self, event: EventRecord) -> list[str]:
        lines = []
        for each in self._gap_detector.insert_gap(event):
            lines += self._narrator.narrate(each)
        return self._render(lines) if lines else []

    def _print_summaries(self) -> None:
        try:
            lines = self._render(self._narrator.finish_summaries())
        except _MALFORMED_EVENT_ERRORS:
            self._skip_malformed_event("near the end of the logs")
        else:
            self._print_lines(lines)

    def _skip_malformed_event(self, location: str) -> None:
        self._narrator.discard_incomplete_summaries()
        if not self._has_seen_malformed_event:
            self._has_seen_malformed_event = True
            self._warn(f"skipping malformed events, first noticed {location}")

    def _render(self, lines: Iterable[LogLine]) -> list[str]:
        return [_format_as_json(line) if self._as_json else self._format(line) for line in lines]

    def _print_lines(self, lines: Iterable[str]) -> None:
        for line in lines:
            print(line, file=self._output, flush=True)
            self.line_count += 1

    def _format(self, line: LogLine) -> str:
        """Format a line with its local time, preceded by a heading if it is the first of its day."""
        sentence = line.statement.text
        if line.kind != "worker":
            sentence = f"n{line.node} {sentence}" if line.node else f"# {sentence}"
        try:
            moment = datetime.fromtimestamp(line.ts)
        except ValueError, OverflowError, OSError:
            heading, clock = "", "??:??:??.???"
        else:
            heading = "" if moment.date() == self._day else f"-- {moment.date()} --\n"
            self._day, clock = moment.date(), moment.time().isoformat("milliseconds")
        return heading + escape_to_single_line(f"{clock} term {line.term}  {sentence}")


def _format_as_json(line: LogLine) -> str:
    return json.dumps(
        {"ts": line.ts, "node": line.node, "term": line.term, "kind": line.kind, "text": line.statement.text}
    )


def write_readable_log(event_file: Path, node: int) -> Path:
    """Write a node's log as sentences to a text file next to its event file, and return the text file's path."""
    path = event_file.with_suffix(".txt")
    with open(path, "w", encoding="utf-8", opener=private_opener) as output:

        def warn(text: str) -> None:
            print(escape_to_single_line(f"warning: {text}"), file=output)

        LogPrinter(event_file.parent, LogFilter(nodes=[node]), output, warn).print_existing()
    return path
