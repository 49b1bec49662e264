"""How commands answer: a value as JSON for programs, or as text for people."""

import argparse
import json
import shutil
from collections.abc import Callable
from typing import Any

from glassraft.cli.format import terminal


def show(options: argparse.Namespace, value: Any, as_text: Callable[[Any], str]) -> None:
    """The answer of a command, on the standard output."""
    if options.json:
        print(json.dumps(value, indent=2))
    else:
        terminal.write(as_text(value))


def width() -> int | None:
    """How many columns people see; None where nobody looks, and nothing is to be cut."""
    return shutil.get_terminal_size().columns if terminal.is_seen() else None
