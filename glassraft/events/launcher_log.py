"""The launcher's log, launcher.jsonl, which records what nodes cannot: their kills, pauses and unexpected exits.

It is a separate file, because a paused node still owns its event file and its sequence numbers.
"""

import contextlib
import json
import math
import os
import time
from bisect import bisect
from collections.abc import Iterable, Iterator
from operator import itemgetter
from pathlib import Path
from typing import Final

from glassraft.events.reader import Event, parse_events
from glassraft.events.rotating_log_files import LAUNCHER_FILE_NAME

_get_mono: Final = itemgetter("mono")
_get_times: Final = itemgetter("mono", "ts")


def record_launcher_event(directory: Path, node: int, pid: int, action: str, ts: float, reason: str = "") -> None:
    """Append an event about a node's process. Disk errors are ignored, because the log is only diagnostic."""
    event = {"ts": ts, "mono": time.monotonic(), "clock": 0, "node": node, "seq": 0, "event": "launcher"}
    line = json.dumps(event | {"process": pid, "action": action, "reason": reason}, separators=(",", ":"))
    with contextlib.suppress(OSError), open(directory / LAUNCHER_FILE_NAME, "ab", opener=_open_unless_link) as file:
        file.write(f"{line}\n".encode())


def _open_unless_link(path: str, flags: int) -> int:
    """Open a file, but no symbolic link: the launcher may run as root in a directory of the nodes' user."""
    return os.open(path, flags | getattr(os, "O_NOFOLLOW", 0), 0o644)


class LauncherEventInserter:
    """Inserts the launcher's events about one node into that node's events, each once.

    The launcher and its nodes share the host's monotonic clock, which places an event even if the wall clock was
    set. Events about other runs, and those from before the node's first event, are omitted.
    """

    def __init__(self, directory: Path, node: int) -> None:
        self._path, self._node = directory / LAUNCHER_FILE_NAME, node
        self._inserted: set[tuple[float, float]] = set()
        self._process: Event = {}
        """The first event with the ID of the node's current process."""
        self._last: Event = {}

    def insert(self, events: Iterable[Event]) -> Iterator[Event]:
        """Yield the node's next events together with the launcher's. May raise `OSError`."""
        pending = self._read_pending()
        for event in events:
            if type(event.get("mono")) is float:
                is_new_process = event["event"] == "start" or event.get("pid") not in (None, self._process.get("pid"))
                if pending and self._process:
                    has_rebooted = is_new_process and event["mono"] < self._last["mono"]
                    yield from self._take(pending, math.inf if has_rebooted else event["mono"], event["ts"])
                self._process, self._last = event if is_new_process else self._process, event
            yield event
        if self._process:
            yield from self._take(pending, math.inf, math.inf)

    def _read_pending(self) -> list[Event]:
        lines = self._path.read_bytes().splitlines() if self._path.is_file() else []
        events = [event for event in parse_events(lines) if event and type(event.get("mono")) is float]
        own = (event for event in events if event["node"] == self._node and _get_times(event) not in self._inserted)
        return sorted(own, key=_get_mono)

    def _take(self, pending: list[Event], until_mono: float, until_ts: float) -> Iterator[Event]:
        """Remove and yield the pending events about this run, up to the given time."""
        last, start = self._last, bisect(pending, self._process["mono"], key=_get_mono)
        for event in pending[start : bisect(pending, until_mono, key=_get_mono)]:
            # A process that failed to start has no events of its own, so only the wall clock relates it to this run.
            if event.get("process") == self._process.get("pid") or last["ts"] < event["ts"] <= until_ts:
                pending.remove(event)
                self._inserted.add(_get_times(event))
                yield event | {"clock": last["clock"], "seq": last["seq"], "term": last.get("term", 0)}
