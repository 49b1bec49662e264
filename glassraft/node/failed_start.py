"""The line in `node-N.log` that says why a node did not start."""

import os
import time
from contextlib import closing, suppress

from glassraft import __version__
from glassraft.config import Config
from glassraft.events.rotating_log_files import TextLogFile
from glassraft.narration.node_log_line import Line, format_line
from glassraft.narration.node_records import StartFailed
from glassraft.storage.node_identity import FileInUse
from glassraft.util.bug_reports import describe_error


def log_failed_start(config: Config, id: int, error: Exception) -> None:
    """Append one line to the node's log, unless the error shows that the node is already running.

    The process may not hold the node's lock, so it never rotates the log or writes to the numbered event file.
    """
    if not config.log_events or isinstance(error, FileInUse):
        return
    failure = StartFailed(id, os.getpid(), __version__, describe_error(error))
    line = Line(time.time(), "none", 0, "node", failure, failure.level)
    path = config.log_file(id).with_suffix(".log")
    with suppress(OSError), closing(TextLogFile(path, keep=0)) as file:  # Standard error gets the reason too.
        is_full = path.exists() and path.stat().st_size > 2 * config.limits.event_file_bytes  # after a restart loop
        if path.parent.is_dir() and not is_full:
            file.append(format_line(line, id).encode("utf-8", "replace"))
