"""Reading of event files: a single file, or all files of one node in order.

Unreadable data is skipped, and described in a list if the caller passes one. A directory can hold several runs,
because nodes append to the files that they find. Only the newest run is read.
"""

import contextlib
import gzip
import io
import json
import os
import re
import zlib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from glassraft.events.rotating_log_files import find_event_files, read_lines_backwards
from glassraft.util.plurals import format_count

Event = dict[str, Any]
"""One parsed line of an event file. `EVENT_TYPES` describes its fields."""

BinaryFile = io.BufferedReader | gzip.GzipFile

_FULL_NODE_STATE_EVENT_PATTERN: Final = re.compile(rb'"event"\s*:\s*"state"')

LINES_PER_PARSE_BATCH: Final = 256
"""Number of lines parsed at a time. Batching is faster, and lets the events share their key strings."""


def read_file(path: Path) -> Iterator[Event]:
    """Yield the events of one file in order, skipping lines that were torn by a crash or power loss."""
    with open_event_file(path) as file:
        for _, lines in _read_line_batches(file, []):
            yield from (event for event in parse_events(lines) if event is not None)


def read_node(folder: Path, node: int, unread: list[str] | None = None) -> Iterator[Event]:
    """Read the events of one node's newest run, oldest first, including those in rotated files.

    This is safe while the node is running. A concurrent rotation neither repeats nor skips events, except for
    those in the file that it deletes. Files are read lazily, so errors are raised during iteration.

    Args:
        folder: The directory that contains the node-N.jsonl files.
        node: The node's ID.
        unread: A list that receives descriptions of skipped data, such as torn lines and missing events. It is
            complete once the iterator is exhausted.

    Returns:
        An iterator of events, each a dictionary with the fields described in docs/events.md. It is empty if the
        node has no event files.

    Raises:
        OSError: The directory or one of the node's event files cannot be read.
    """
    with contextlib.closing(NodeEventFiles(folder, node)) as files:
        yield from files.read_events([] if unread is None else unread)


def read_events_after_seq(path: Path, seq: int) -> list[Event]:
    """Return the events after sequence number `seq`, reading the file from its end. May raise `OSError`."""
    found: list[Event] = []
    for _end, line in read_lines_backwards(path):
        event = parse_events([line])[0]
        if event is not None and event["seq"] <= seq:
            break
        found += [event] if event is not None else []
    return found[::-1]


def seq_before(event: Event) -> int:
    """Return the sequence number of the line that was written before an event's. Any other means a loss."""
    return int(event["seq"] - 1 - event.get("omitted", 0))


def list_node_ids(folder: Path) -> list[int]:
    """Return the sorted IDs of the nodes that have event files in the directory."""
    return list(find_event_files(folder))


def format_event_count(count: int) -> str:
    """Format a number of events, as in "1 event" or "1,200 events"."""
    return format_count(count, "event")


class _LinePosition(NamedTuple):
    """The position of a line in a node's event files: the index of the file, and the line number."""

    file: int
    line: int


class NodeEventFiles:
    """Reads one node's event files, skipping events of earlier clusters in them. Opening may raise `OSError`."""

    def __init__(self, directory: Path, node: int) -> None:
        self.node = node
        self.cluster_id = ""
        """ID of the cluster that wrote the newest events, or "" if no event records one."""
        self.last_ts = 0.0
        """Timestamp of the node's last full-state event, which approximates when the node stopped writing."""
        self._files: list[tuple[Path, BinaryFile]] = []
        self._open_all_files(directory)
        self._run_start = self._find_start_of_latest_run()

    def close(self) -> None:
        for _path, file in self._files:
            file.close()

    def read_events(self, skipped: list[str]) -> Iterator[Event]:
        """Yield the node's events from its latest run in order, and add descriptions of skipped data to `skipped`."""
        last, missing, missing_after, older = 0, 0, 0, 0
        for position, (path, file) in enumerate(self._files):
            for line, event in self._read_file_events(path, file, skipped):
                seq = event["seq"]
                if seq <= last or (position, line) < self._run_start:
                    older += 1
                    continue
                if seq > last + 1 and seq_before(event) > last > 0:
                    missing_after = missing_after or last
                    missing += seq_before(event) - last
                last = seq
                yield event
        if older:
            skipped.append(f"{format_event_count(older)} of n{self.node} from an earlier run, or duplicated")
        if missing:
            skipped.append(
                f"{format_event_count(missing)} of n{self.node} missing, starting after seq {missing_after:,}"
            )

    def _open_all_files(self, directory: Path) -> None:
        # Open the newest file first, so that a concurrent rotation can repeat a file (skipped below) but not hide
        # one.
        seen = set()
        for _age, path in find_event_files(directory).get(self.node, []):
            with contextlib.suppress(FileNotFoundError):
                file = open_event_file(path)
                status = os.fstat(file.fileno())
                if (status.st_dev, status.st_ino) in seen:
                    file.close()
                    continue
                seen.add((status.st_dev, status.st_ino))
                self._files.insert(0, (path, file))

    def _find_start_of_latest_run(self) -> _LinePosition:
        """Return where the latest run starts: the last `state` event with a new cluster ID or a reused `seq`."""
        start, last = _LinePosition(0, 0), 0
        for position, (_path, file) in enumerate(self._files):
            for first, lines in _read_line_batches(file, []):
                for line, data in enumerate(lines, first):
                    event = (
                        parse_events([data])[0]
                        if b'"state"' in data and _FULL_NODE_STATE_EVENT_PATTERN.search(data)
                        else None
                    )
                    if event is None or event["event"] != "state" or event["node"] != self.node:
                        continue
                    cluster_id = event.get("cluster_id") or self.cluster_id
                    if event["seq"] <= last or (self.cluster_id and cluster_id != self.cluster_id):
                        start = _LinePosition(position, line)
                    last, self.cluster_id, self.last_ts = event["seq"], cluster_id, event["ts"]
        return start

    def _read_file_events(self, path: Path, file: BinaryFile, skipped: list[str]) -> Iterator[tuple[int, Event]]:
        """Yield (line number, event) for each of this node's events in one file."""
        errors: list[str] = []
        others, first_other = 0, 0
        for first, lines in _read_line_batches(file, errors):
            for number, event in enumerate(parse_events(lines), first):
                if event is not None and event["node"] == self.node:
                    yield number, event
                elif lines[number - first].strip():
                    others, first_other = others + 1, first_other or number
        if others:
            errors.append(f"lines that are not events of n{self.node}: {others:,}, starting at line {first_other:,}")
        skipped += [f"{path.name}: {error}" for error in errors]


def open_event_file(path: Path) -> BinaryFile:
    """Open a file for binary reading, decompressing it if its name ends in .gz."""
    return gzip.open(path) if path.suffix == ".gz" else path.open("rb")


def _read_line_batches(file: BinaryFile, errors: list[str]) -> Iterator[tuple[int, list[bytes]]]:
    """Yield a file's lines as (first line number, lines) batches. Stop at corrupt gzip data, noting it in `errors`."""
    file.seek(0)
    first, lines = 1, []
    try:
        for line in file:
            lines.append(line)
            if len(lines) == LINES_PER_PARSE_BATCH:
                yield first, lines
                first, lines = first + LINES_PER_PARSE_BATCH, []
    except (EOFError, zlib.error, gzip.BadGzipFile) as error:
        errors.append(f"the gzip data is corrupt ({error})")
    yield first, lines


def parse_events(lines: Sequence[bytes]) -> list[Event | None]:
    """Parse each line as an event, with None for a line that is invalid or lacks the fields needed for ordering."""
    events = _parse_json(b"[" + b",".join(lines) + b"]")
    if not isinstance(events, list) or len(events) != len(lines):  # At least one line is torn or is not JSON.
        events = [_parse_json(line) for line in lines]
    return [event if _is_valid_event(event) else None for event in events]


def _parse_json(data: bytes) -> Any:
    """Parse `data` as JSON, or return None if it is invalid."""
    try:
        return json.loads(data.decode())
    except ValueError, RecursionError:
        return None


def _is_valid_event(value: Any) -> bool:
    return (
        type(value) is dict
        and type(value.get("event")) is str
        and type(value.get("seq")) is int
        and type(value.get("clock")) is int
        and type(value.get("node")) is int
        and type(value.get("ts")) in (int, float)
        and (value["event"] != "receive" or _can_be_merged(value))
    )


def _can_be_merged(receive: Event) -> bool:
    """Return whether a `receive` event has the fields that order it among the events of other nodes."""
    return (
        type(receive.get("from")) is int
        and type(receive.get("sent_ts")) in (int, float)
        and type(receive.get("sent")) is int
        and receive["sent"] < receive["clock"]
    )
