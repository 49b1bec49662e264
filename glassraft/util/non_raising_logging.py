"""Logging of messages and non-fatal errors to stdout and stderr. A failed write never stops the process.

The output may be on a full disk or a closed pipe. If it is the systemd journal, each line is prefixed with its
priority (sd-daemon(3)). The launcher and a running node start `PRINTER`, so that logging does not wait for a stalled
reader. In any other process, a message is written before the call returns.
"""

import os
import sys
import time
import traceback
from contextlib import suppress
from typing import Final, TextIO

from glassraft.util.background_printer import BackgroundPrinter
from glassraft.util.console import redirect_to_devnull

SYSLOG_WARNING, SYSLOG_INFO = 4, 6

WARNING_REPEAT_INTERVAL_S: Final = 600.0
"""Seconds before a warning about a persistent condition is logged again."""

_is_info_logging_disabled = False


def disable_info_logging() -> None:
    global _is_info_logging_disabled
    _is_info_logging_disabled = True


def _write_to_stdout(text: str) -> None:
    try:
        _write_lines(text, SYSLOG_INFO, sys.stdout)
    except BlockingIOError:
        pass  # Another program has made the terminal non-blocking. Later lines may fit again.
    except OSError:
        redirect_to_devnull(sys.stdout)  # Otherwise the flush at exit would fail too.


def _write_to_stderr(text: str) -> None:
    with suppress(Exception):
        _write_lines(text, SYSLOG_WARNING, sys.stderr)


def _write_lines(text: str, level: int, output: TextIO) -> None:
    """Write the text together with its line break, so that another thread's output cannot come in between.

    Characters that the output cannot encode are escaped.
    """
    if encoding := getattr(output, "encoding", None):  # The stream may be None or in memory.
        text = text.encode(encoding, "backslashreplace").decode(encoding)
    print(add_systemd_priority_prefix(text, level, output) + "\n", end="", file=output, flush=True)


PRINTER: Final = BackgroundPrinter(write_notice=_write_to_stdout)


def log_info(text: str, source: str = "stdout") -> None:
    """Print a message to stdout. Each `source` has its own backlog in `PRINTER`."""
    if not _is_info_logging_disabled:
        PRINTER.print(source, text, _write_to_stdout)


def log_warning(text: str) -> None:
    """Print a message to stderr, ignoring any failure."""
    PRINTER.print("stderr", text, _write_to_stderr)


def log_exception(error: BaseException) -> None:
    log_warning("".join(traceback.format_exception(error)).rstrip())


class RateLimitedWarning:
    """A warning about a persistent condition, which is logged at intervals and once more when the condition clears."""

    def __init__(self, cleared_message: str) -> None:
        """Create an inactive warning. `cleared_message` is logged when the problem goes away."""
        self._cleared_message = cleared_message
        self._next_log_at: dict[str, float] = {}

    @property
    def has_unresolved_problem(self) -> bool:
        """True if a warning has been logged and not yet cleared."""
        return bool(self._next_log_at)

    def warn(self, text: str) -> None:
        """Log a warning, unless the same message was logged within `WARNING_REPEAT_INTERVAL_S`."""
        now = time.monotonic()
        if now >= self._next_log_at.get(text, now):
            self._next_log_at[text] = now + WARNING_REPEAT_INTERVAL_S
            log_warning(text)

    def log_problem_resolved(self) -> None:
        """Log that the problem has gone away, if a warning about it was logged."""
        if self._next_log_at:
            self._next_log_at.clear()
            log_warning(self._cleared_message)


def add_systemd_priority_prefix(text: str, level: int, output: TextIO) -> str:
    """Prefix each line with its syslog priority if `output` is the systemd journal."""
    if not is_systemd_journal(output):
        return text
    return "\n".join(f"<{level}>{line}" for line in text.splitlines())


def is_systemd_journal(output: TextIO) -> bool:
    journal = os.environ.get("JOURNAL_STREAM")
    if not journal:
        return False
    try:
        stat = os.fstat(output.fileno())
    except OSError, ValueError, AttributeError:  # the stream may be None or in memory
        return False
    return journal == f"{stat.st_dev}:{stat.st_ino}"
