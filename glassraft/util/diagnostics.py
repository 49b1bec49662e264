"""Telling people of what happens, and of errors that do not end the program: telling them must not end it either.

The error output may be a full disk, or a pipe that nobody reads any more. Where it is the journal of systemd, each line
says how much it matters (sd-daemon(3)).
"""

import os
import sys
import time
import traceback
from contextlib import suppress
from typing import Final, TextIO

from glassraft.util.console import let_go

WARNING, INFO = 4, 6
"""syslog's levels."""

AGAIN_S: Final = 600.0
"""So long after it was told, what goes on is told again."""

_quiet = False


def be_quiet() -> None:
    """From now on tell nobody what is as it should be."""
    global _quiet
    _quiet = True


def log_info(text: str) -> None:
    """A line on the output, if somebody still reads it. Else it goes nowhere from now on, and ending fails no more."""
    if _quiet:
        return
    try:
        print(_levelled(text, INFO, sys.stdout), flush=True)
    except OSError:
        let_go(sys.stdout)


def log_warning(text: str) -> None:
    """A line on the error output, if there is one."""
    with suppress(Exception):
        print(_levelled(text, WARNING, sys.stderr), file=sys.stderr, flush=True)


def log_exception(error: BaseException) -> None:
    """An error with its traceback."""
    log_warning("".join(traceback.format_exception(error)).rstrip())


class RateLimitedWarning:
    """Of something that goes on, and is met again and again: told now and then, and when it is over."""

    def __init__(self, over: str) -> None:
        """`over`: what is told at its end."""
        self._over = over
        self._again_at: dict[str, float] = {}

    @property
    def stands(self) -> bool:
        """Whether it was told, and is not over."""
        return bool(self._again_at)

    def tell(self, text: str) -> None:
        """It is met, for this reason; each reason is told for itself."""
        now = time.monotonic()
        if now >= self._again_at.get(text, now):
            self._again_at[text] = now + AGAIN_S
            log_warning(text)

    def end(self) -> None:
        """It is not met any more."""
        if self._again_at:
            self._again_at.clear()
            log_warning(self._over)


def _levelled(text: str, level: int, output: TextIO) -> str:
    """The text, with its level before each line where the journal reads it."""
    journal = os.environ.get("JOURNAL_STREAM")
    if not journal:
        return text
    with suppress(OSError, ValueError, AttributeError):  # there may be no output, or one in memory
        found = os.fstat(output.fileno())
        if journal == f"{found.st_dev}:{found.st_ino}":
            return "\n".join(f"<{level}>{line}" for line in text.splitlines())
    return text
