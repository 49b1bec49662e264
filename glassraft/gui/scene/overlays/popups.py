"""Popups that list the keyboard shortcuts or Raft's safety invariants, or show an excerpt of source code."""

import math
from collections.abc import Collection, Sequence
from typing import Final

from glassraft.gui.drawing.shapes import DisplayList, Rect, Shape, Text, TextWidthFunction, wrap_text
from glassraft.gui.scene.render_context import RenderContext

ROW_HEIGHT = 22.0
WRAPPED_LINE_HEIGHT = 16.0
MIN_COLUMN_WIDTH = 400.0
MIN_WRAPPED_COLUMN_WIDTH = 300.0
MAX_ROWS_PER_COLUMN = 20

SHORTCUT_DESCRIPTION_INDENT = 96.0


SOURCE_CODE_LINE_HEIGHT: Final = 17.0


def measure_source_code_popup(title: str, lines: Sequence[str], measure: TextWidthFunction) -> tuple[float, float]:
    widest = max(measure(line, "mono") for line in lines)
    return max(measure(title, "panel"), widest) + 44, 52 + len(lines) * SOURCE_CODE_LINE_HEIGHT


def draw_source_code_popup(context: RenderContext, title: str, lines: Sequence[str]) -> DisplayList:
    """Draw lines of source code below a title. Comments and the first lines of docstrings are greyed."""
    shapes: list[Shape] = [Text("title", 22, 24, title, context.theme.ink, "panel")]
    for row, line in enumerate(lines):
        ink = context.theme.muted if line.lstrip().startswith(('"""', "#")) else context.theme.ink
        shapes.append(Text(f"line {row}", 22, 52 + row * SOURCE_CODE_LINE_HEIGHT, line, ink, "mono"))
    return DisplayList(tuple(shapes))


def measure_list_popup(
    rows: Sequence[tuple[str, str]], measure: TextWidthFunction, max_width: float = math.inf
) -> tuple[float, float]:
    """Return the popup's size. If its columns need more than `max_width`, their rows are wrapped."""
    columns, column_width = _choose_columns(rows, measure, max_width)
    extra_lines = [len(_wrap_description(description, column_width, measure)) - 1 for _, description in rows]
    heights = [ROW_HEIGHT + count * WRAPPED_LINE_HEIGHT for count in extra_lines]
    length = math.ceil(len(rows) / columns)
    tallest = max(sum(heights[first : first + length]) for first in range(0, len(rows), length))
    return columns * column_width, 62 + tallest


def _choose_columns(rows: Sequence[tuple[str, str]], measure: TextWidthFunction, max_width: float) -> tuple[int, float]:
    """Return the number of columns and their width."""
    columns = math.ceil(len(rows) / MAX_ROWS_PER_COLUMN)
    if max_width / columns < MIN_WRAPPED_COLUMN_WIDTH:
        return 1, max_width
    return columns, min(_column_width(rows, measure), max_width / columns)


def _wrap_description(description: str, width: float, measure: TextWidthFunction) -> list[str]:
    return wrap_text(description, "body", width - SHORTCUT_DESCRIPTION_INDENT - 12, measure)


def _column_width(rows: Sequence[tuple[str, str]], measure: TextWidthFunction) -> float:
    return max(
        MIN_COLUMN_WIDTH,
        SHORTCUT_DESCRIPTION_INDENT + max(measure(description, "body") for _, description in rows) + 24,
    )


def draw_list_popup(
    context: RenderContext, title: str, rows: Sequence[tuple[str, str]], alarms: Collection[str] = ()
) -> DisplayList:
    """Draw (key cap, description) rows in columns. Descriptions listed in `alarms` are highlighted as violations."""
    shapes: list[Shape] = [Text("title", 22, 26, title, context.theme.ink, "panel")]
    columns, column_width = _choose_columns(rows, context.measure, context.width)
    column_length, y = math.ceil(len(rows) / columns), 0.0
    for row, (key, description) in enumerate(rows):
        x = row // column_length * column_width
        y = y + ROW_HEIGHT if row % column_length else 60
        width = max(26.0, context.measure(key, "mono") + 14)
        shapes.append(Rect(f"key {row} cap", x + 22, y - 9, x + 22 + width, y + 9, context.theme.highlight, radius=4))
        shapes.append(Text(f"key {row}", x + 22 + width / 2, y, key, context.theme.ink, "mono", "center"))
        colour = context.theme.violation_colour if description in alarms else context.theme.ink
        first, *rest = _wrap_description(description, column_width, context.measure)
        shapes.append(Text(f"key {row} words", x + SHORTCUT_DESCRIPTION_INDENT, y, first, colour, "body"))
        for i, line in enumerate(rest):
            y += WRAPPED_LINE_HEIGHT
            shapes.append(Text(f"key {row} line {i}", x + SHORTCUT_DESCRIPTION_INDENT, y, line, colour, "body"))
    return DisplayList(tuple(shapes))
