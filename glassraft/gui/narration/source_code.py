"""Where a rule stands in the source, and its lines: the page of rules shows them."""

import ast
from functools import cache
from pathlib import Path
from textwrap import dedent
from typing import Final, NamedTuple

from glassraft import raft

FOLDER: Final = Path(raft.__file__).parent
MOST: Final = 24
"""So many lines of a function at most."""


class Source(NamedTuple):
    """A file, the number of the first line, and the lines."""

    file: Path
    line: int
    lines: tuple[str, ...]


@cache
def source_of(function: str) -> Source | None:
    """A function of the protocol's; None where its source is not there."""
    for file in sorted(FOLDER.glob("*.py")):
        text = file.read_text(encoding="utf-8")
        for found in ast.walk(ast.parse(text)):
            if isinstance(found, ast.FunctionDef) and found.name == function:
                lines = text.splitlines()[found.lineno - 1 : found.end_lineno]
                return Source(file, found.lineno, tuple(dedent("\n".join(lines)).splitlines()[:MOST]))
    return None
