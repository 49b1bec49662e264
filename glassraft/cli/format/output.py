"""How commands answer: a value as JSON for programs, or as text for people.

Text for people at a terminal: coloured where `rich` is installed, else as it is. Pipes never get colour.
"""

import argparse
import json
import re
import shutil
import sys
from collections.abc import Callable
from typing import Any, Final

from glassraft.util import console


def show(options: argparse.Namespace, value: Any, as_text: Callable[[Any], str]) -> None:
    """The answer of a command, on the standard output."""
    if options.json:
        print(json.dumps(value, indent=2))
    else:
        write(as_text(value))


def width() -> int | None:
    """How many columns people see; None where nobody looks, and nothing is to be cut."""
    return shutil.get_terminal_size().columns if is_seen() else None


STYLES: Final = {
    r"(?m)^[A-Z][A-Z/ ]+$": "bold",
    r"\bsucceeded\b": "green",
    r"\brunning\b": "cyan",
    r"\b(?:ready|scheduled|waiting)\b": "blue",
    r"\bdead\b": "red",
    r"\b(?:cancelled|paused)\b": "yellow",
}
"""The heads of tables, and states; rich itself heeds NO_COLOR and terminals without colours."""


def is_seen() -> bool:
    """Whether people look at the standard output."""
    return sys.stdout.isatty()


def fitted(text: str) -> str:
    """As much of it as the terminal shows at a time."""
    columns, rows = shutil.get_terminal_size()
    return "\n".join(console.cut(line, columns) for line in text.splitlines()[: rows - 2])


def write(text: str) -> None:
    """One answer for people, on the standard output."""
    text = console.in_lines(text)
    if not is_seen() or not _write_in_colour(text):
        print(text, flush=True)


def write_exactly(text: str) -> None:
    """A text of a job: made safe where people look at it, and as it is for a program or a file."""
    print(console.in_lines(text) if is_seen() else text, flush=True)


def _write_in_colour(text: str) -> bool:
    """False where rich is not installed; it is imported only here, as it takes its time."""
    try:
        from rich.console import Console
        from rich.text import Text
    except ImportError:
        return False
    coloured = Text(text)
    for pattern, style in STYLES.items():
        for found in re.finditer(pattern, text):
            coloured.stylize(style, found.start(), found.end())
    Console().print(coloured, soft_wrap=True)
    return True
