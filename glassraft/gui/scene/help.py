"""Popups that list the keyboard shortcuts or the invariants, or show an excerpt of source code."""

import math
from collections.abc import Collection, Sequence
from typing import Final

from glassraft.gui.drawing.shapes import DisplayList, Measure, Rect, Shape, Text
from glassraft.gui.scene.context import RenderContext

ROW = 22.0
WIDTH = 400.0
MOST_ROWS = 16

WORDS = 96.0
"""Offset of the descriptions from the left edge of a column, which leaves space for the keys."""


LINE: Final = 17.0


def source_size(title: str, lines: Sequence[str], measure: Measure) -> tuple[float, float]:
    widest = max(measure(line, "mono") for line in lines)
    return max(measure(title, "panel"), widest) + 44, 52 + len(lines) * LINE


def source(context: RenderContext, title: str, lines: Sequence[str]) -> DisplayList:
    """Draw lines of source code below a title. Comments and the first lines of docstrings are muted."""
    shapes: list[Shape] = [Text("title", 22, 24, title, context.theme.ink, "panel")]
    for row, line in enumerate(lines):
        ink = context.theme.muted if line.lstrip().startswith(('"""', "#")) else context.theme.ink
        shapes.append(Text(f"line {row}", 22, 52 + row * LINE, line, ink, "mono"))
    return DisplayList(tuple(shapes))


def size(rows: Sequence[tuple[str, str]], measure: Measure) -> tuple[float, float]:
    columns = math.ceil(len(rows) / MOST_ROWS)
    return columns * _column(rows, measure), 62 + math.ceil(len(rows) / columns) * ROW


def _column(rows: Sequence[tuple[str, str]], measure: Measure) -> float:
    return max(WIDTH, WORDS + max(measure(words, "body") for _, words in rows) + 24)


def picture(
    context: RenderContext, title: str, keys: Sequence[tuple[str, str]], alarms: Collection[str] = ()
) -> DisplayList:
    """Draw (key, description) rows in columns. Descriptions that are in `alarms` use the alarm colour."""
    shapes: list[Shape] = [Text("title", 22, 26, title, context.theme.ink, "panel")]
    column = math.ceil(len(keys) / math.ceil(len(keys) / MOST_ROWS))
    for row, (key, words) in enumerate(keys):
        x = row // column * _column(keys, context.measure)
        y = 60 + row % column * ROW
        width = max(26.0, context.measure(key, "mono") + 14)
        shapes.append(
            Rect(f"key {row} cap", x + 22, y - 9, x + 22 + width, y + 9, context.theme.halo, radius=4)
        )
        shapes.append(Text(f"key {row}", x + 22 + width / 2, y, key, context.theme.ink, "mono", "center"))
        colour = context.theme.alarm if words in alarms else context.theme.ink
        shapes.append(Text(f"key {row} words", x + WORDS, y, words, colour, "body"))
    return DisplayList(tuple(shapes))
