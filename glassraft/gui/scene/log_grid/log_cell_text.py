"""The text in a cell of the Logs panel: an entry's term, its command and its job.

The detailed view has small type and many cells. The simple view is read from a distance, so it has the largest type in
which a few cells fit.
"""

from collections.abc import Iterator, Sequence
from typing import Final, Literal, NamedTuple

from glassraft.gui.drawing.layout import Box, LogGrid
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.drawing.theme import FONTS
from glassraft.gui.scene.log_grid.log_labels import CellText
from glassraft.gui.scene.render_context import RenderContext

MIN_CELL_WIDTH_FOR_COMMAND = 38.0
"""A narrower cell shows only its term. That happens only in a lesson that shows long logs in full."""

MIN_CELL_WIDTH_FOR_TERM_PREFIX = 70.0

MARKER_WIDTH = 9.0
"""The space at the right end of each cell for a matchIndex or nextIndex marker."""

JOB_NAME_FONT_BY_TEXT_LINES = {1: "label", 2: "large", 3: "node regular"}
"""The font of a cell that shows only a job's name."""

LABEL_FONT_BY_TERM_FONT: Final = {
    "entry": "entry regular",
    "title": "title regular",
    "node": "node regular",
    "larger strong": "larger",
    "large strong": "large",
    "lesson strong": "lesson",
    "strong": "label",
    "cell": "mono",
}
"""A label has the size of its term, but only the term is bold, because Raft compares logs by their terms."""

SIMPLE_FONTS: Final = tuple(LABEL_FONT_BY_TERM_FONT)
"""The fonts of the simple view's terms, largest first. Cells are measured in them, which leaves a label some margin."""

LINE_HEIGHT_PER_FONT_SIZE: Final = 1.1
PADDING: Final = 3.0
TERM_GAP: Final = 7.0


class CellStyle(NamedTuple):
    """The arrangement of the text in all cells of the simple view."""

    font: str
    term_place: Literal["above", "beside", "alone"]
    label_lines: int
    term_width: float
    """The width of the widest term."""
    marker_width: float
    min_width: float

    @property
    def lines(self) -> int:
        return self.label_lines if self.term_place == "beside" else self.label_lines + 1

    @property
    def line_height(self) -> float:
        return FONTS[self.font].size * LINE_HEIGHT_PER_FONT_SIZE

    def fits_height(self, height: float) -> bool:
        return self.lines * self.line_height + PADDING <= height or (self.lines == 1 and self.font == SIMPLE_FONTS[-1])


def list_labelled_styles(
    context: RenderContext, term: int, labels: Sequence[Sequence[str]], *, has_markers: bool
) -> Iterator[CellStyle]:
    """Yield the styles that have room for `term` and for the lines of each of `labels`, largest type first."""
    line_count = max(map(len, labels))
    for font in SIMPLE_FONTS:
        marker_width = _find_marker_width(font) if has_markers else 0.0
        margins = 2 * PADDING + marker_width
        term_width = context.measure(f"t{term}", font)
        line_width = max(context.measure(line, font) for label in labels for line in label)
        joined_width = max(context.measure(" ".join(label), font) for label in labels)
        beside = margins + term_width + TERM_GAP
        above = max(margins + term_width, 2 * PADDING + line_width)
        yield CellStyle(font, "above", line_count, term_width, marker_width, above)
        yield CellStyle(font, "beside", line_count, term_width, marker_width, beside + line_width)
        yield CellStyle(font, "beside", 1, term_width, marker_width, beside + joined_width)


def list_term_styles(context: RenderContext, term: int, *, has_markers: bool) -> Iterator[CellStyle]:
    """Yield the styles that show only the term, as in Figure 7 of the paper, largest type first."""
    for font in SIMPLE_FONTS:
        term_width = context.measure(str(term), font)
        marker_width = _find_marker_width(font) if has_markers else 0.0
        yield CellStyle(font, "alone", 0, term_width, marker_width, term_width + 2 * PADDING + marker_width)


def find_marker_scale(font: str) -> float:
    """Return the factor by which the matchIndex and nextIndex markers grow next to large type."""
    return max(1.0, FONTS[font].size / 16)


def _find_marker_width(font: str) -> float:
    return MARKER_WIDTH * find_marker_scale(font)


def find_term_y(style: CellStyle, top: float, bottom: float) -> float:
    offset = style.label_lines * style.line_height / 2 if style.term_place == "above" else 0.0
    return (top + bottom) / 2 - offset


def draw_simple_text(
    context: RenderContext, style: CellStyle, key: str, box: Box, term: int, label: CellText, ink: str
) -> Iterator[Text]:
    """Draw an entry's term and label. A word that is wider than usual gets smaller type."""
    left = box.x0 + PADDING
    right = box.x1 - PADDING
    term_right = right - style.marker_width
    term_y = find_term_y(style, box.y0, box.y1)
    middle = (box.y0 + box.y1) / 2
    if style.term_place == "alone":
        yield Text(f"{key} term", (left + term_right) / 2, term_y, str(term), ink, style.font, "center")
        return
    if style.term_place == "above":
        yield Text(f"{key} term", (left + term_right) / 2, term_y, f"t{term}", ink, style.font, "center")
        middle += style.line_height / 2
    else:
        left += 0.0 if label.is_wide else max(0.0, box.width - style.min_width) / 4
        yield Text(f"{key} term", left + 1, term_y, f"t{term}", ink, style.font)
        left += style.term_width + TERM_GAP
        right = term_right
    if not label.action and label.short_subject == f"t{term}":  # A lesson has named the job after its term.
        return
    term_fonts = SIMPLE_FONTS[SIMPLE_FONTS.index(style.font) :]
    fonts = [*(LABEL_FONT_BY_TERM_FONT[font] for font in term_fonts), "tiny regular"]
    lines = _list_wordings(label, has_two_lines=style.label_lines > 1)
    for i, (name, wordings) in enumerate(lines.items()):
        choices = [(text, font) for font in fonts for text in wordings]
        text, font = next((each for each in choices if context.measure(*each) <= right - left), choices[-1])
        y = middle + style.line_height * (i - (len(lines) - 1) / 2)
        if context.lesson_runner is None or context.measure(text, font) <= right - left:  # A lesson truncates no word.
            yield Text(f"{key} {name}", (left + right) / 2, y, text, ink, font, "center", right - left)


def draw_detailed_text(
    context: RenderContext, cells: LogGrid, key: str, box: Box, term: int, label: CellText, ink: str
) -> Iterator[Text]:
    """Draw an entry's term above its label or, in a low cell, to the left of it."""
    left, right, top = box.x0 + 4, box.x1 - 2, box.y0
    if box.width < MIN_CELL_WIDTH_FOR_COMMAND:
        yield Text(f"{key} term", (box.x0 + box.x1) / 2, (top + box.y1) / 2, str(term), ink, "cell", "center")
        return
    if cells.text_lines == 3:
        caption = "term " if context.measure(f"term {term}", "cell") <= right - left - MARKER_WIDTH else ""
        yield Text(f"{key} caption", left, top + 9, caption, ink, "mono")
        yield Text(f"{key} term", left + context.measure(caption, "mono"), top + 9, str(term), ink, "cell")
        left, top = box.x0 + 2, top + 14
    else:
        term_text = abbreviate_term(cells, term)
        yield Text(f"{key} term", left, (top + box.y1) / 2, term_text, ink, "cell")
        left += context.measure(term_text, "cell") + 2
        right -= MARKER_WIDTH * context.shows("progress")
    lines = _list_wordings(label, has_two_lines=cells.text_lines > 1)
    fonts = ["label" if cells.text_lines == 3 and not label.is_bookkeeping else "mono", "tiny regular"]
    if not label.action:
        fonts.insert(0, JOB_NAME_FONT_BY_TEXT_LINES[cells.text_lines])
    with_task = f"{label.subject} {label.task}" if label.task and label.action == "submit" else ""
    if with_task and "job" in lines and context.measure(with_task, fonts[0]) <= right - left:
        lines["job"] = [with_task]
    for i, (name, wordings) in enumerate(lines.items()):
        choices = [(text, font) for text in wordings for font in fonts]
        text, font = next((each for each in choices if context.measure(*each) <= right - left), choices[-1])
        y = (top + box.y1 - 1) / 2 + min(16.0, (box.y1 - top - 3) / 2) * (i - (len(lines) - 1) / 2)
        if context.lesson_runner is None or context.measure(text, font) <= right - left:  # A lesson truncates no word.
            yield Text(f"{key} {name}", (left + right) / 2, y, text, ink, font, "center", right - left)


def abbreviate_term(cells: LogGrid, term: int) -> str:
    """Return a term as "t2" if there is room, because a bare number reads like an index."""
    return f"t{term}" if cells.cell_width >= MIN_CELL_WIDTH_FOR_TERM_PREFIX else str(term)


def _list_wordings(label: CellText, *, has_two_lines: bool) -> dict[str, Sequence[str]]:
    """Return the possible texts for each line of a cell, longest first."""
    action, subject, name = label.action, label.subject, label.short_subject
    if not action:
        return {"job": [name]} if name else {}
    if not subject:
        return {"command": [action]}
    if has_two_lines:
        return {"command": [action], "job": [subject, name]}
    if label.is_wide:
        return {"command": [f"{action}: {subject}", f"{action}: {name}"]}
    is_name_clear = name[0].isalpha()  # A bare number would be confused with the term next to it.
    is_named_submission = action == "submit" and not label.is_bookkeeping and is_name_clear
    return {"command": [f"{action} {subject}", f"{action} {name}", name if is_named_submission else action]}
