"""Terminal output: escaping untrusted strings, tolerating closed pipes and quoting suggested commands.

Job names, results and errors come from users. If printed raw, they could move the cursor, change colours, clear
the screen, reverse the text direction or forge a row in a table.
"""

import errno
import io
import os
import re
import shlex
import subprocess
import sys
import unicodedata
from collections.abc import Callable
from contextlib import suppress
from functools import wraps
from typing import Final, TextIO, cast

_CONTROL_CHARS_RE: Final = re.compile(
    "[\x00-\x1f\x7f-\x9f"  # control characters, including escape and line breaks
    "\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069"  # Unicode line separators and bidirectional controls
    "\ufeff\ud800-\udfff]"  # byte-order mark and surrogates
)
_MULTILINE_CONTROL_CHARS_RE: Final = re.compile(rf"(?![\n\t]){_CONTROL_CHARS_RE.pattern}")

_ELLIPSIS: Final = "..."

EXIT_INTERRUPTED: Final = 130


def escape_to_single_line(text: str) -> str:
    """Escape all control characters, including line breaks, so that a string prints safely on one line."""
    return _CONTROL_CHARS_RE.sub(_escape_control_char_match, text)


def escape_controls_keeping_newlines(text: str) -> str:
    """Escape control characters other than newlines and tabs, so that multi-line text prints safely."""
    return _MULTILINE_CONTROL_CHARS_RE.sub(_escape_control_char_match, text.replace("\r\n", "\n"))


def _escape_control_char_match(match: re.Match[str]) -> str:
    return ascii(match[0])[1:-1]


def display_width(text: str) -> int:
    """Return a string's width in terminal columns: two for a wide character, and zero for a combining one."""
    return len(text) if text.isascii() else sum(map(_character_width, text))


def _character_width(character: str) -> int:
    if unicodedata.combining(character):
        return 0
    return 2 if unicodedata.east_asian_width(character) in "WF" else 1


def truncate_to_width(text: str, columns: int) -> str:
    """Shorten a line to at most `columns` terminal columns, ending it with "..." if it was too long."""
    if display_width(text) <= columns:
        return text
    kept = text[: max(columns - len(_ELLIPSIS), 0)]
    while display_width(kept) > max(columns - len(_ELLIPSIS), 0):
        kept = kept[:-1]
    return kept + _ELLIPSIS


def shorten_message(message: str) -> str:
    """Omit the middle of an error message that quotes oversized input. Its subject and its remedy are at the ends."""
    if len(message) <= 4_000:
        return message
    return f"{message[:200]}{_ELLIPSIS}{message[-400:]}"


def format_duration_ms(ms: float) -> str:
    """Format a duration in one unit and to within 5%, such as "850 ms", "1.9 s" or "14 h". A negative one is "0 ms"."""
    for unit, size in (("d", 86_400_000), ("h", 3_600_000), ("min", 60_000), ("s", 1_000)):
        if ms >= size:
            return f"{round(ms / size, 1 if ms < 10 * size else None)} {unit}".replace(".0 ", " ")
    return f"{max(0, int(ms))} ms"


def is_closed_pipe(error: Exception) -> bool:
    """Return True if a write failed because the reader of its pipe has exited. Windows reports that as EINVAL."""
    if sys.platform == "win32" and isinstance(error, OSError) and error.errno == errno.EINVAL:
        return error.filename is None and error.winerror is None  # Bad paths and other system calls set one of these.
    return isinstance(error, BrokenPipeError)


def print_line(text: str) -> None:
    """Print and flush a line. If the pipe is closed, as with `| head`, discard further output and continue."""
    try:
        print(text, flush=True)
    except OSError as error:
        if not is_closed_pipe(error):
            raise
        redirect_to_devnull(sys.stdout)


def ensure_standard_streams() -> None:
    """Open the null device for any standard stream that the process was started without.

    Otherwise the next socket or shared memory would get that descriptor, and child processes would write into it.
    """
    for descriptor, name in enumerate(("stdin", "stdout", "stderr")):
        try:
            os.fstat(descriptor)
        except OSError:
            null = os.open(os.devnull, os.O_RDWR)  # gets the lowest free descriptor, which is this one
            os.set_inheritable(null, True)
            if getattr(sys, name) is None:  # Python sets a missing stream to None
                setattr(sys, name, os.fdopen(null, "w" if descriptor else "r", closefd=False))


def enable_line_buffering() -> None:
    """Make each printed line appear at once, even if standard output is a pipe or a file.

    Python would collect several kilobytes first, and lose them if the process is killed. It does not buffer the lines
    of standard error.
    """
    with suppress(AttributeError, OSError, ValueError):  # The stream may be missing, replaced, broken or closed.
        cast(io.TextIOWrapper, sys.stdout).reconfigure(line_buffering=True)


def set_output_encoding(output: io.TextIOWrapper) -> None:
    """Make a standard stream accept any text.

    Files and pipes get UTF-8, because the default on Windows is a code page that would lose characters. A terminal
    keeps its encoding, and characters that it lacks are escaped.
    """
    output.reconfigure(encoding=output.encoding if output.isatty() else "utf-8", errors="backslashreplace")


def with_console_error_handling[**P](main: Callable[P, int]) -> Callable[P, int]:
    """Decorate a command's main function to handle unencodable output, closed pipes and Ctrl-C.

    A closed pipe exits quietly with status 0. Ctrl-C prints "interrupted", unless startup_guard.py already handles it.
    """

    @wraps(main)
    def run(*args: P.args, **kwargs: P.kwargs) -> int:
        ensure_standard_streams()
        for output in (sys.stdout, sys.stderr):
            if isinstance(output, io.TextIOWrapper):
                set_output_encoding(output)
        try:
            return main(*args, **kwargs)
        except OSError as error:
            if not is_closed_pipe(error):
                raise
            return 0
        except KeyboardInterrupt:
            if sys.excepthook is not sys.__excepthook__:
                raise
            print("interrupted", file=sys.stderr)
            return EXIT_INTERRUPTED
        finally:
            flush_standard_streams()

    return run


def flush_standard_streams() -> None:
    """Flush stdout and stderr, discarding closed pipes so that Python does not report them at exit."""
    for output in (sys.stdout, sys.stderr):
        try:
            if output is not None:
                output.flush()
        except Exception as error:  # A task may have replaced the stream with any object.
            if is_closed_pipe(error):  # Python reports any other error, such as a full disk, at exit and in the status.
                redirect_to_devnull(output)


def redirect_to_devnull(output: TextIO) -> None:
    with suppress(OSError, ValueError):
        null = os.open(os.devnull, os.O_WRONLY)
        os.dup2(null, output.fileno())
        os.close(null)


def quote_command(*arguments: object) -> str:
    """Join arguments into a command line, quoted for cmd on Windows or for a POSIX shell elsewhere."""
    strings = [str(argument) for argument in arguments]
    return subprocess.list2cmdline(strings) if sys.platform == "win32" else shlex.join(strings)
