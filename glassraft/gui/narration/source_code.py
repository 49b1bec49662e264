"""Lookup of the source code that implements a Raft rule, for display in the Rules tab."""

import ast
from functools import cache
from pathlib import Path
from textwrap import dedent
from typing import Final, NamedTuple

from glassraft import raft

FOLDER: Final = Path(raft.__file__).parent
MOST: Final = 24


class Source(NamedTuple):
    """An excerpt of source code: its file, the number of its first line, and its lines."""

    file: Path
    line: int
    lines: tuple[str, ...]


@cache
def source_of(function: str) -> Source | None:
    """Return up to `MAX_EXCERPT_LINES` lines of the named function in `glassraft.raft`, or None if not found."""
    for file in [*sorted(FOLDER.glob("*.py")), *sorted(FOLDER.glob("*/*.py"))]:
        text = file.read_text(encoding="utf-8")
        for found in ast.walk(ast.parse(text)):
            if isinstance(found, ast.FunctionDef) and found.name == function:
                lines = text.splitlines()[found.lineno - 1 : found.end_lineno]
                return Source(file, found.lineno, tuple(dedent("\n".join(lines)).splitlines()[:MOST]))
    return None
