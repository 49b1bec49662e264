"""The "What happened and why" tab: recent events as sentences, with time, node and section of the paper.

Long sentences are wrapped so that they can be read in full.
"""

from collections.abc import Iterator
from typing import NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Rect, Shape, Text, ZOrder, wrap_text
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.render_context import RenderContext
from glassraft.narration.narrator import EventSentence

ROW_HEIGHT = 32.0
CONTENT_TOP_Y = 41.0
WRAPPED_LINE_HEIGHT = 17.0


class EventRow(NamedTuple):
    """The description of one event, wrapped into lines for display. The lines start at the x coordinate `left`."""

    sentence: EventSentence
    font: str
    left: float
    lines: list[str]

    @property
    def height(self) -> float:
        return ROW_HEIGHT + WRAPPED_LINE_HEIGHT * (len(self.lines) - 1)


def draw(context: RenderContext) -> DisplayList:
    """Draw the list of cluster events, with the newest at the bottom. Clicking an event opens its explanation."""
    shapes: list[Shape] = []
    areas: list[ClickableArea] = []
    if not context.narrated_events:
        is_discarded = context.latest_cluster_model.is_event_list_full
        text = "the list no longer reaches back to this time" if is_discarded else "nothing has happened yet"
        shapes.append(Text("story empty", 16, CONTENT_TOP_Y + ROW_HEIGHT / 2, text, context.theme.muted, "body"))
    top = CONTENT_TOP_Y
    for i, row in enumerate(visible_rows(context)):
        shapes += _draw_event_row(context, f"story {i}", top + ROW_HEIGHT / 2, row)
        if row.sentence.explain is not None:
            box = Box(8, top + 1, context.width - 8, top + row.height - 1)
            areas.append(ClickableArea(("said", row.sentence.serial_number), box))
        top += row.height
    return DisplayList(tuple(shapes), tuple(areas))


def visible_rows(context: RenderContext) -> list[EventRow]:
    """Return the rows that fit in the panel at the current scroll position, oldest first."""
    sentences = context.narrated_events
    end = len(sentences) - min(context.view.event_list_scroll, max_scroll_rows(context))
    return _fit_event_rows(context, (sentences[i] for i in range(end - 1, -1, -1)))[::-1]


def max_scroll_rows(context: RenderContext) -> int:
    """Return the number of events by which the list can be scrolled back."""
    return len(context.narrated_events) - len(_fit_event_rows(context, iter(context.narrated_events)))


def _fit_event_rows(context: RenderContext, sentences: Iterator[EventSentence]) -> list[EventRow]:
    """Lay out event descriptions until the panel is full. The first is always included, truncated if necessary."""
    rows: list[EventRow] = []
    available = context.height - CONTENT_TOP_Y - 2
    for sentence in sentences:
        row = _layout_event_row(context, sentence)
        if row.height > available and rows:
            break
        max_lines = max(1, 1 + int((available - ROW_HEIGHT) / WRAPPED_LINE_HEIGHT))
        if len(row.lines) > max_lines:
            row = row._replace(lines=[*row.lines[: max_lines - 1], " ".join(row.lines[max_lines - 1 :])])
        rows.append(row)
        available -= row.height
    return rows


def _layout_event_row(context: RenderContext, sentence: EventSentence) -> EventRow:
    """Wrap an event's description into lines. If the event has no node, the text starts further left."""
    left = 15 + max(56.0, context.measure(context.format_elapsed_time(sentence.ts), "mono") + 10)
    left += 41 if sentence.node else 0
    font = "strong" if sentence.violated_invariant or not sentence.node else "body"
    return EventRow(
        sentence, font, left, wrap_text(sentence.text, font, _max_text_width(context, sentence, left), context.measure)
    )


def _max_text_width(context: RenderContext, sentence: EventSentence, left: float) -> float:
    section = context.measure(sentence.section, "mono") + 12 if sentence.section else 0
    return context.width - 17 - section - left


def _draw_event_row(context: RenderContext, key: str, y: float, row: EventRow) -> Iterator[Shape]:
    sentence, theme = row.sentence, context.theme
    if context.view.hovered == ("said", sentence.serial_number):
        box = 8, y - ROW_HEIGHT / 2 + 1, context.width - 8, y - ROW_HEIGHT / 2 + row.height - 1
        yield Rect(f"{key} over", *box, fill=theme.highlight, radius=4, layer=ZOrder.MASKS)
    yield Text(f"{key} time", 15, y, context.format_elapsed_time(sentence.ts), theme.muted, "mono")
    if sentence.node:
        yield from glyphs.draw_node_badge(key, row.left - 41, y, sentence.node, sentence.term, theme)
    colour, max_width = (
        theme.violation_colour if sentence.violated_invariant else theme.ink,
        _max_text_width(context, sentence, row.left),
    )
    for i, line in enumerate(row.lines):
        name = f"{key} text {i}" if i else f"{key} text"
        yield Text(name, row.left, y + i * WRAPPED_LINE_HEIGHT, line, colour, row.font, max_width=max_width)
    if sentence.section:
        yield Text(f"{key} section", context.width - 17, y, sentence.section, theme.muted, "mono", "e")
