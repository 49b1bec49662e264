"""The logs that accompany a lesson's picture of queues: plain lists of changes, without terms or indexes."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Rect, Shape, Text, wrap_text
from glassraft.gui.scene.client_requests import find_job_names
from glassraft.gui.scene.lessons.lesson_queue_facts import TranslatableStatement, Translate
from glassraft.gui.scene.log_grid.log_labels import count_copies, label_entry
from glassraft.gui.scene.render_context import RenderContext
from glassraft.learning import ui_strings

SHOWN_CHANGES: Final = 4
MARGIN: Final = 12.0
CELLS_LEFT: Final = 40.0
ROWS_TOP: Final = 34.0
MAX_ROW_PITCH: Final = 56.0
CELL_GAP: Final = 4.0
LINE_HEIGHT: Final = 16.0

_TEXTS_BY_OPERATION: Final = {
    "Submit": ui_strings.ADD_JOB_LABEL,
    "Take": ui_strings.HAND_OUT_JOB_LABEL,
    "Complete": ui_strings.FINISH_JOB_LABEL,
}


@dataclass(frozen=True, slots=True)
class LoggedChange(TranslatableStatement):
    """A log entry, and the number of servers that store it. `job` is "" until the entry's job is known."""

    log_index: int
    term: int
    operation: str
    job: str
    stored: int
    server_count: int

    def describe_action(self, translate: Translate) -> str:
        return translate(_TEXTS_BY_OPERATION[self.operation], job=self.job).strip()

    def describe_copies(self, translate: Translate) -> str:
        return translate(ui_strings.COPIES_LABEL, stored=self.stored, count=self.server_count)

    def describe(self, translate: Translate) -> str:
        return f"{self.describe_action(translate)} ({self.describe_copies(translate)})"


def list_changes(context: RenderContext, id: int) -> Sequence[LoggedChange]:
    """Return the latest submissions, claims and completions in a node's log."""
    assert context.playground_step is not None
    names = find_job_names(context.playground_step)
    node = context.model.node(id)
    changes = []
    for index in range(node.first_log_index, node.last_index + 1):
        term = node.term_at(index) or 0
        label = label_entry(context, index, term, names)
        if label.operation in _TEXTS_BY_OPERATION:
            copies = count_copies(context, index, term)
            changes.append(LoggedChange(index, term, label.operation, label.job, copies.stored, copies.voter_count))
    return changes[-SHOWN_CHANGES:]


def describe(context: RenderContext, translate: Translate) -> Iterator[str]:
    """Yield the panel's title and rows as lines of text."""
    yield translate(ui_strings.LOGS_TITLE)
    for id in context.model.node_ids:
        changes = ", ".join(change.describe(translate) for change in list_changes(context, id))
        yield f"n{id}: {changes or translate(ui_strings.EMPTY_LABEL)}."


def draw(context: RenderContext) -> DisplayList:
    assert context.lesson_runner is not None
    translate = context.lesson_runner.translate
    theme = context.theme
    ids = context.model.node_ids
    row_pitch = min(MAX_ROW_PITCH, (context.height - ROWS_TOP - CELL_GAP) / len(ids))
    cell_pitch = (context.width - CELLS_LEFT - CELL_GAP) / SHOWN_CHANGES
    shapes: list[Shape] = [Text("title", MARGIN, 20, translate(ui_strings.LOGS_TITLE), theme.ink, "panel")]
    for row, id in enumerate(ids):
        top = ROWS_TOP + row * row_pitch
        bottom = top + row_pitch - CELL_GAP
        y = (top + bottom) / 2
        shapes.append(Text(f"log {id}", MARGIN, y, f"n{id}", theme.ink, "strong"))
        changes = list_changes(context, id)
        if not changes:
            shapes.append(Text(f"log {id} empty", CELLS_LEFT, y, translate(ui_strings.EMPTY_LABEL), theme.muted))
        for column, change in enumerate(changes):
            left = CELLS_LEFT + column * cell_pitch
            box = Box(left, top, left + cell_pitch - CELL_GAP, bottom)
            shapes += _draw_change(context, f"log {id} {column}", change, box, translate)
    return DisplayList(tuple(shapes))


def _draw_change(
    context: RenderContext, key: str, change: LoggedChange, box: Box, translate: Translate
) -> Iterator[Shape]:
    """Draw a cell, which is filled if a majority stores the change. Add the number of copies if there is room."""
    theme = context.theme
    has_majority = change.stored >= context.model.majority
    fill, ink = (theme.border, theme.ink) if has_majority else (theme.panel, theme.muted)
    yield Rect(key, *box, fill, theme.border, 1, 4, theme.panel)
    action = wrap_text(change.describe_action(translate), "strong", box.width - 2, context.measure)
    lines = [*action, change.describe_copies(translate)][: max(1, int(box.height / LINE_HEIGHT))]
    x = (box.x0 + box.x1) / 2
    top = (box.y0 + box.y1 - (len(lines) - 1) * LINE_HEIGHT) / 2
    for number, line in enumerate(lines):
        font = "strong" if number < len(action) else "label"
        yield Text(f"{key} {number}", x, top + number * LINE_HEIGHT, line, ink, font, "center", box.width - 2)
