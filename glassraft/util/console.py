"""What people read in a terminal: users' text made safe for it, and an output that takes any text and may be closed.

Names, results and errors come from whoever submits jobs. Raw, they could move the cursor, colour or clear the
screen, turn the direction of a line, or add a row to a table that nobody wrote.

Commands that messages suggest, so that people can paste them whatever their paths are called.
"""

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
from typing import Final, ParamSpec, TextIO

_UNSEEN: Final = re.compile(
    "[\x00-\x1f\x7f-\x9f"  # control characters: escapes, carriage returns, line ends
    "\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069"  # other line ends, and what turns the direction
    "\ufeff\ud800-\udfff]"  # byte-order marks, and halves of surrogate pairs
)
_BUT_LINES: Final = re.compile(rf"(?![\n\t]){_UNSEEN.pattern}")

_CUT: Final = "..."

INTERRUPTED: Final = 130
"""The exit status after Ctrl-C, as shells have it."""

_P = ParamSpec("_P")


def in_line(text: str) -> str:
    r"""The text in one line, what acts on a terminal spelled out: \n, \x1b, \u202e."""
    return _UNSEEN.sub(_spelled, text)


def in_lines(text: str) -> str:
    """The same for text that may have lines of its own."""
    return _BUT_LINES.sub(_spelled, text.replace("\r\n", "\n"))


def _spelled(found: re.Match[str]) -> str:
    return ascii(found[0])[1:-1]


def width(text: str) -> int:
    """How many columns a line takes: Chinese characters two each, accents of their own none."""
    return len(text) if text.isascii() else sum(map(_columns, text))


def _columns(character: str) -> int:
    if unicodedata.combining(character):
        return 0
    return 2 if unicodedata.east_asian_width(character) in "WF" else 1


def cut(text: str, columns: int) -> str:
    """The beginning of a line where it takes more columns, and dots."""
    if width(text) <= columns:
        return text
    kept = text[: max(columns - len(_CUT), 0)]
    while width(kept) > max(columns - len(_CUT), 0):
        kept = kept[:-1]
    return kept + _CUT


def duration(ms: int) -> str:
    """About how long: 850 ms, 12 s, 7 min, 3 h, 2 d."""
    for unit, size in (("d", 86_400_000), ("h", 3_600_000), ("min", 60_000), ("s", 1_000)):
        if ms >= size:
            return f"{ms // size} {unit}"
    return f"{ms} ms"


def print_line(text: str) -> None:
    """Print what somebody may read. Where nobody does any longer, `| head`, the program goes on all the same."""
    try:
        print(text, flush=True)
    except BrokenPipeError:
        let_go(sys.stdout)


def open_standard_files() -> None:
    """Where a program was started without an input or output, there is an empty one.

    Else the next socket or memory that is made takes its place, and whatever the program starts writes into that.
    """
    for number, name in enumerate(("stdin", "stdout", "stderr")):
        try:
            os.fstat(number)
        except OSError:
            empty = os.open(os.devnull, os.O_RDWR)  # it gets the first number that is free: this one
            os.set_inheritable(empty, True)
            if getattr(sys, name) is None:  # as Python leaves it then
                setattr(sys, name, os.fdopen(empty, "w" if number else "r", closefd=False))


def program(main: Callable[_P, int]) -> Callable[_P, int]:
    """A program's main function. Its output takes any text, and ends it quietly once nobody reads on: `| head`.

    Ctrl-C ends it with a line, or without a word where loading.py sees to that.
    """

    @wraps(main)
    def run(*args: _P.args, **kwargs: _P.kwargs) -> int:
        open_standard_files()
        for output in (sys.stdout, sys.stderr):
            if isinstance(output, io.TextIOWrapper):  # what its encoding lacks is spelled out
                output.reconfigure(errors="backslashreplace")
        try:
            return main(*args, **kwargs)
        except BrokenPipeError:
            return 0
        except KeyboardInterrupt:
            if sys.excepthook is not sys.__excepthook__:
                raise
            print("interrupted", file=sys.stderr)
            return INTERRUPTED
        finally:
            _let_go_of_closed_pipes()

    return run


def _let_go_of_closed_pipes() -> None:
    """Else Python complains at its end of what it could not write."""
    for output in (sys.stdout, sys.stderr):
        try:
            if output is not None:
                output.flush()
        except BrokenPipeError:
            let_go(output)
        except (OSError, ValueError):
            continue  # a full disk: Python says so at its end, and with its status


def let_go(output: TextIO) -> None:
    """What is written there from now on goes nowhere."""
    with suppress(OSError, ValueError):
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, output.fileno())
        os.close(nowhere)


def command_line(*words: object) -> str:
    """The words in one line, quoted where this system's shell needs it: Windows' cmd, or a POSIX shell."""
    texts = [str(word) for word in words]
    return subprocess.list2cmdline(texts) if sys.platform == "win32" else shlex.join(texts)
