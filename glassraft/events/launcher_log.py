"""The launcher's log, launcher.jsonl, which records what nodes cannot: their kills, pauses and unexpected exits.

It also has the starts, kills, pauses and exits of the launcher's workers, each in the stream of one node.

It is a separate file, because a paused node still owns its event file and its sequence numbers.
"""

import contextlib
import json
import math
import os
import sys
import time
from collections.abc import Iterable, Iterator
from operator import itemgetter
from pathlib import Path
from typing import Final

from glassraft.events.merge import merge_by_time
from glassraft.events.reader import Event, parse_events
from glassraft.events.rotating_log_files import LAUNCHER_FILE_NAME
from glassraft.util.file_ownership import find_other_owner
from glassraft.util.private_files import private_opener

_get_mono: Final = itemgetter("mono")
_get_times: Final = itemgetter("mono", "ts")


def record_launcher_event(directory: Path, node: int, pid: int, kind: str, ts: float, text: str) -> None:
    """Append a `fault` event about a node's process. Disk errors are ignored, because the log is only diagnostic."""
    _append_event(directory, node, ts, {"event": "fault", "process": pid, "kind": kind, "text": text})


def record_worker_event(directory: Path, node: int, pid: int, worker: str, kind: str, text: str) -> None:
    """Append a `worker` event, which readers insert among the events of the node's process `pid`."""
    fields = {"event": "worker", "process": pid, "worker": worker, "kind": kind, "text": text}
    _append_event(directory, node, time.time(), fields)


def _append_event(directory: Path, node: int, ts: float, fields: Event) -> None:
    event = {"ts": ts, "mono": time.monotonic(), "clock": 0, "node": node, "seq": 0}
    line = json.dumps(event | fields, separators=(",", ":"))
    path = directory / LAUNCHER_FILE_NAME
    with contextlib.suppress(OSError):
        with contextlib.suppress(FileExistsError), open(path, "xb", opener=private_opener) as new:
            if sys.platform != "win32" and (owner := find_other_owner(directory)) is not None:
                os.fchown(new.fileno(), owner, -1)  # The nodes' user reads it together with their events.
        with open(path, "ab", opener=_open_unless_link) as file:
            file.write(f"{line}\n".encode())


def _open_unless_link(path: str, flags: int) -> int:
    """Open a file, but no symbolic link: the launcher may run as root in a directory of the nodes' user."""
    return private_opener(path, flags | getattr(os, "O_NOFOLLOW", 0))


def merge_with_launcher_events(directory: Path, streams: Iterable[Iterable[Event]]) -> Iterator[Event]:
    """Merge the nodes' event streams like `merge_by_time`, and include the launcher's events in `directory`."""
    return merge_by_time(LauncherEventInserter(directory).insert(stream) for stream in streams)


class LauncherEventInserter:
    """Inserts the launcher's events about one node into that node's events, each once.

    The launcher and its nodes share the host's monotonic clock, which places an event even if the wall clock was
    set. Events about other runs, and those from before the node's first event, are omitted.
    """

    def __init__(self, directory: Path) -> None:
        self._path = directory / LAUNCHER_FILE_NAME
        self._inserted: set[tuple[float, float]] = set()
        self._process: Event = {}
        """The first event with the ID of the node's current process."""
        self._last: Event = {}

    def insert(self, events: Iterable[Event]) -> Iterator[Event]:
        """Yield the node's next events together with the launcher's. May raise `OSError`."""
        lines = self._path.read_bytes().splitlines() if self._path.is_file() else []
        recorded = [event for event in parse_events(lines) if event and type(event.get("mono")) is float]
        pending = self._select_pending(recorded) if self._process else []
        for event in events:
            if type(event.get("mono")) is float:
                is_new_process = event["event"] == "start" or event.get("pid") not in (None, self._process.get("pid"))
                if pending and (is_new_process or pending[0]["mono"] <= event["mono"]):
                    has_rebooted = is_new_process and event["mono"] < self._last["mono"]
                    yield from self._take(pending, math.inf if has_rebooted else event["mono"], event["ts"])
                self._last = event
                if is_new_process:
                    self._process = event
                    pending = self._select_pending(recorded)
            yield event
        yield from self._take(pending, math.inf, math.inf)

    def _select_pending(self, recorded: list[Event]) -> list[Event]:
        """Return the launcher's events about the node since its current process began, except those inserted."""
        node, since = self._process["node"], self._process["mono"]
        own = (event for event in recorded if event["node"] == node and event["mono"] > since)
        return sorted((event for event in own if _get_times(event) not in self._inserted), key=_get_mono)

    def _take(self, pending: list[Event], until_mono: float, until_ts: float) -> Iterator[Event]:
        """Remove the pending events up to the given time, and yield those about this run."""
        last = self._last
        while pending and pending[0]["mono"] <= until_mono:
            event = pending.pop(0)
            # A process that failed to start has no events of its own, so only the wall clock relates it to this run.
            if event.get("process") == self._process.get("pid") or last["ts"] < event["ts"] <= until_ts:
                self._inserted.add(_get_times(event))
                yield event | {"clock": last["clock"], "seq": last["seq"], "term": last.get("term", 0)}
