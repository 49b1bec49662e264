"""How a node's previous run ended, according to the end of its event file."""

import json
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import Final, Literal

from glassraft.events.rotating_log_files import read_lines_backwards

RunEnding = Literal["clean", "failed", "abrupt", "repair"]
"""The values of `last_run` in a `start` event."""

MAX_LINES_AFTER_STOP: Final = 100
"""A `stop` is not always the last line: the writer may add a `state` event, and a late response its `answer`."""


def read_run_ending(path: Path) -> RunEnding | None:
    """Return how the last run in an event file ended, or None if the file does not show that."""
    ending: RunEnding | None = None
    with suppress(OSError, ValueError):
        for _, line in islice(read_lines_backwards(path), MAX_LINES_AFTER_STOP):
            match json.loads(line):
                case {"event": "stop", "failed": has_failed}:
                    return "failed" if has_failed else "clean"
                case {"event": "stop"}:  # Versions before 0.5.0 logged a failure in the same way as a shutdown.
                    return None
                case {"event": "start"}:
                    return "abrupt"
                case {"event": name} if name != "state":  # A file that is rotated after the `stop` has only that.
                    ending = "abrupt"
    return ending
