"""Logging of messages and non-fatal errors to stdout and stderr. A failed write never stops the process.

The output may be on a full disk or a closed pipe. If it is the systemd journal, each line is prefixed with its
priority (sd-daemon(3)).
"""

import os
import sys
import time
import traceback
from contextlib import suppress
from typing import Final, TextIO

from glassraft.util.console import let_go

WARNING, INFO = 4, 6
"""The syslog priorities of warnings and informational messages."""

AGAIN_S: Final = 600.0
"""Seconds before a warning about a persistent condition is logged again."""

_quiet = False


def be_quiet() -> None:
    """Suppress all further `log_info` messages."""
    global _quiet
    _quiet = True


def log_info(text: str) -> None:
    """Print a message to stdout. If that fails, discard all further output, so that exiting does not fail too."""
    if _quiet:
        return
    try:
        print(_levelled(text, INFO, sys.stdout), flush=True)
    except OSError:
        let_go(sys.stdout)


def log_warning(text: str) -> None:
    """Print a message to stderr, ignoring any failure."""
    with suppress(Exception):
        print(_levelled(text, WARNING, sys.stderr), file=sys.stderr, flush=True)


def log_exception(error: BaseException) -> None:
    """Print an exception and its traceback to stderr."""
    log_warning("".join(traceback.format_exception(error)).rstrip())


class RateLimitedWarning:
    """A warning about a persistent condition, which is logged at intervals and once more when the condition clears."""

    def __init__(self, over: str) -> None:
        """Store the message to log when the condition clears."""
        self._over = over
        self._again_at: dict[str, float] = {}

    @property
    def stands(self) -> bool:
        """True if a warning has been logged and not yet cleared."""
        return bool(self._again_at)

    def tell(self, text: str) -> None:
        """Log a warning, unless the same message was logged within `WARNING_REPEAT_INTERVAL_S`."""
        now = time.monotonic()
        if now >= self._again_at.get(text, now):
            self._again_at[text] = now + AGAIN_S
            log_warning(text)

    def end(self) -> None:
        """Log that the condition has cleared, if a warning was active."""
        if self._again_at:
            self._again_at.clear()
            log_warning(self._over)


def _levelled(text: str, level: int, output: TextIO) -> str:
    """Prefix each line with its syslog priority if `output` is the systemd journal."""
    journal = os.environ.get("JOURNAL_STREAM")
    if not journal:
        return text
    with suppress(OSError, ValueError, AttributeError):  # the stream may be None or in memory
        found = os.fstat(output.fileno())
        if journal == f"{found.st_dev}:{found.st_ino}":
            return "\n".join(f"<{level}>{line}" for line in text.splitlines())
    return text
