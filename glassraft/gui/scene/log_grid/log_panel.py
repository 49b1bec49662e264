"""The Logs panel: a grid with one row per node, and one column per log index or run of bookkeeping entries.

An entry is filled if its node knows that it is committed, and outlined otherwise. It shows its term, its command
and its job. Bookkeeping entries are pale, so that the entries about jobs stand out. The simple view folds most of
them into thin gaps.

log_columns.py divides the logs into columns, and visible_logs.py chooses and places those in view, in cells that have
room for what log_extent.py expects. log_labels.py names the entries, and log_cell_text.py fits the names into cells.
"""

from collections.abc import Iterator
from dataclasses import replace

from glassraft.events import ReplayedNode
from glassraft.gui.drawing.layout import NARROW_PANEL_WIDTH, Box
from glassraft.gui.drawing.popups import expand_box
from glassraft.gui.drawing.shapes import Circle, ClickableArea, DisplayList, Polygon, Rect, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import FONTS, blend_colours, make_legible
from glassraft.gui.narration.configurations import find_configuration_change
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.log_grid.log_cell_text import (
    MARKER_WIDTH,
    abbreviate_term,
    draw_detailed_text,
    draw_simple_text,
    find_marker_scale,
    find_term_y,
)
from glassraft.gui.scene.log_grid.log_labels import count_copies, find_scripted_names, label_entry, word_cell
from glassraft.gui.scene.log_grid.visible_logs import COLUMN_SPACING, VisibleLogs, find_visible_logs
from glassraft.gui.scene.render_context import RenderContext

HOVER_HINTS = ("point at an entry for details, or click it for an explanation", "point at an entry, or click it")

INDEX_FONTS = ("large", "lesson", "label", "mono", "tiny")
"""The fonts of the simple view's indexes, largest first."""

MIN_CELL_HEIGHT_FOR_LARGE_NAME = 24.0

BOOKKEEPING_OPACITY = 0.3

FADED_ENTRY_OPACITY = 0.42
"""Opacity of the log entries of a node that is down, and of a peer's known entries in one node's perspective."""

UNKNOWN_ENTRY_OPACITY = 0.15
"""Opacity of a peer's log entry that the observing node does not know about, in that node's perspective."""


def draw(context: RenderContext) -> DisplayList:
    ids, logs = context.model.node_ids, find_visible_logs(context)
    shapes: list[Shape] = [Text("title", 15, 20, "Logs", context.theme.ink, "panel")]
    if not context.comparison_title:  # The side-by-side comparison is not interactive.
        text, ink = _hover_text_and_colour(context, logs, context.width - 80)
        shapes.append(Text("hover", context.width - 17, 20, text, ink, "label", "e", max_width=context.width - 80))
    areas: list[ClickableArea] = []
    shapes += _draw_index_labels(context, logs)
    for row, id in enumerate(ids):
        shapes += _draw_log_row(context, logs, row, id)
        areas += _clickable_entry_areas(context.model.node(id), logs, row)
    for mark in _draw_progress_markers(context, logs):
        shapes.append(mark)
        if isinstance(mark, Polygon):
            box = Box(mark.x - 7, mark.y - 7, mark.x + 7, mark.y + 7)
            areas.insert(0, ClickableArea(("next", int(mark.key.removeprefix("next "))), box))
    if logs.style is None:
        shapes += _draw_legend(context, logs, 21.0, context.height - 17)
    elif not _is_cell_hovered(context):  # The simple view's legend shares the title's line with the hover text.
        shapes += _draw_legend(context, logs, logs.cells.left + 5, 20.0)
    return DisplayList(tuple(shapes), tuple(areas))


def max_scroll_entries(context: RenderContext) -> int:
    return context.view.log_viewport.first_column


def _draw_index_labels(context: RenderContext, logs: VisibleLogs) -> Iterator[Shape]:
    theme = context.theme
    y = logs.cells.top - 10
    yield Text("index heading", _find_name_x(logs), y, "index", theme.muted, "label")
    if logs.style is None:
        fonts = ["mono"]
    else:
        fonts = [font for font in INDEX_FONTS if FONTS[font].size <= FONTS[logs.style.font].size]
    for number, column in enumerate(logs.columns):
        x = (column.x0 + column.x1) / 2
        if column.kind == "omitted":
            yield Text(f"index {number}", x, y, "…", theme.muted, "label", "center")
        if column.kind != "entries":
            continue
        first, last = column.indexes[0], column.indexes[-1]
        wordings = [f"{first}-{last}", f"{first}-"] if last > first else [str(first)]
        choices = [(text, font) for text in wordings for font in fonts]
        text, font = next((each for each in choices if context.measure(*each) <= column.x1 - column.x0), choices[-1])
        colour = theme.muted
        if first in logs.discussed:
            colour = theme.ink
            box = Box(column.x0, y - 9, column.x1, y + 8)
            yield Rect(f"index {number} focus", *box, theme.focus, radius=4, layer=ZOrder.MASKS)
        yield Text(f"index {number}", x, y, text, colour, font, "center")


def _find_name_x(logs: VisibleLogs) -> float:
    return 21.0 if logs.style is None else 15.0


def _draw_log_row(context: RenderContext, logs: VisibleLogs, row: int, id: int) -> Iterator[Shape]:
    model, theme, node, cells = context.model, context.theme, context.model.node(id), logs.cells
    is_up = model.node_availability(id) in ("running", "paused", "stopped", "waiting")
    y, key = cells.row_y(row), f"row {id}"
    middle = y + cells.cell_size / 2
    yield from _draw_row_heading(context, logs, y, node, theme.ink if is_up else theme.faint)
    for number, indexes in logs.find_cells(node):
        box = Box(logs.columns[number].x0, y, logs.columns[number].x1, y + cells.cell_size)
        opacity = _entry_opacity(context, id, indexes.start, is_up)
        if logs.columns[number].kind == "gap":
            yield from _draw_gap(context, f"{key} {number}", box, node, indexes, opacity)
        else:
            yield from _draw_cell(context, logs, f"{key} {number}", box, node, indexes, opacity)
    for number, column in enumerate(logs.columns):
        if column.kind == "omitted" and node.last_index >= column.indexes.start:
            x = (column.x0 + column.x1) / 2
            yield Text(f"{key} {number} omitted", x, middle, "…", theme.muted, "label", "center")
    if compacted := logs.columns[: max(0, logs.find_column(node.first_log_index))]:
        fill = blend_colours(theme.muted, theme.panel, 0.4)
        yield Rect(f"{key} compacted", cells.left, middle - 2, compacted[-1].x1, middle + 2, fill=fill)
    last_column = logs.find_column(node.last_index)
    if model.has_leader_died_before_reporting(id) and 0 <= last_column < len(logs.columns) - 1:
        x = logs.columns[last_column + 1].x0 + 2
        yield Text(f"{key} more", x, middle, "unreported", theme.muted, "label", max_width=context.width - x - 1)
    if node.last_index and last_column < 0:
        yield Text(f"{key} ends", cells.left, middle, f"ends at {node.last_index:,}", theme.muted, "label")
    beyond = node.last_index - logs.columns[-1].indexes[-1]
    if beyond > 0:
        x = logs.columns[-1].x1 + COLUMN_SPACING
        yield Text(f"{key} beyond", x, middle, f"+{beyond:,}", theme.muted, "mono", max_width=context.width - x - 1)


def _draw_row_heading(
    context: RenderContext, logs: VisibleLogs, y: float, node: ReplayedNode, ink: str
) -> Iterator[Shape]:
    """Draw a node's name, and a crown or a damage mark."""
    theme, key, height = context.theme, f"row {node.id}", logs.cells.cell_size
    middle = y + height / 2
    name_x = _find_name_x(logs)
    mark_x = logs.cells.left - 14
    is_large = logs.style is not None and height >= MIN_CELL_HEIGHT_FOR_LARGE_NAME and node.id < 10
    if node.id in logs.focus.nodes:
        yield Rect(f"{key} focus", name_x - 6, y, mark_x - 11, y + height, theme.focus, radius=4, layer=ZOrder.MASKS)
    yield Text(f"{key} name", name_x, middle, f"n{node.id}", ink, "large strong" if is_large else "panel")
    if context.is_leader(node.id):
        size = min(9.0, height * 0.45)
        yield glyphs.draw_crown(f"{key} crown", mark_x, middle, size, theme.term_colour(node.term), ZOrder.NODES)
    elif node.repair is not None:
        yield from glyphs.draw_damage_mark(f"{key} damage", mark_x, middle, min(8.0, height * 0.45), theme)


def _draw_gap(
    context: RenderContext, key: str, box: Box, node: ReplayedNode, indexes: range, opacity: float
) -> Iterator[Shape]:
    """Draw a node's folded bookkeeping entries, of which it has committed all or none."""
    theme = context.theme
    colour = blend_colours(theme.term_colour(node.term_at(indexes.start)), theme.panel, opacity)
    if node.commit_index < indexes.start:
        yield Rect(key, *box, fill=theme.panel, outline=colour, width=1)
    else:
        yield Rect(key, *box, fill=blend_colours(colour, theme.panel, BOOKKEEPING_OPACITY))
    if _is_damaged(context, node, indexes):
        yield from glyphs.draw_damage_mark(f"{key} damage", (box.x0 + box.x1) / 2, box.y0 + 8, 7, theme)
    if _is_selected(context, node, indexes):
        yield _draw_ring(context, key, box)


def _draw_cell(
    context: RenderContext, logs: VisibleLogs, key: str, box: Box, node: ReplayedNode, indexes: range, opacity: float
) -> Iterator[Shape]:
    """Draw a node's entries at `indexes`, which have the same term."""
    theme, term = context.theme, node.term_at(indexes.start)
    colour = blend_colours(theme.term_colour(term), theme.panel, opacity)
    entry = logs.labels[indexes.start, term]
    label = word_cell(entry, len(indexes), names_only=logs.shows_names_only)
    if entry.operation == "Configuration" and (change := find_configuration_change(context.model, indexes.start, term)):
        label = label._replace(action=change.action, subject=f"n{change.node}", short_subject=f"n{change.node}")
    ink = theme.muted if label.is_bookkeeping else theme.text_colour_on_term_tint(term)
    if node.commit_index < indexes.start:
        cell = Rect(key, *box, fill=theme.panel, outline=colour, width=1 if label.is_bookkeeping else 2)
    elif label.is_bookkeeping:
        ink = blend_colours(theme.ink, theme.muted, 0.4)
        cell = Rect(key, *box, fill=blend_colours(colour, theme.panel, BOOKKEEPING_OPACITY))
    else:
        ink = theme.text_colour_on_term(term) if opacity == 1 else theme.ink  # A faded fill is close to the panel's.
        cell = Rect(key, *box, fill=blend_colours(colour, theme.panel, 0.95))
    yield cell
    ink = make_legible(ink, cell.fill)
    if node.commit_index in indexes[:-1]:  # Only the end of the run is outlined.
        left = box.x1 - max(4.0, box.width * (indexes[-1] - node.commit_index) / len(indexes))
        yield Rect(f"{key} uncommitted", left, box.y0, box.x1, box.y1, fill=theme.panel, outline=colour, width=1)
    if indexes.start not in logs.discussed or context.peer_knowledge is not None:  # A lost entry stays legible.
        ink = blend_colours(ink, theme.panel, min(1.0, opacity * 1.5))
    is_damaged = _is_damaged(context, node, indexes)
    text_box = box._replace(x1=box.x1 - 12 * is_damaged)
    if logs.style is None:
        yield from draw_detailed_text(context, logs.cells, key, text_box, term, label, ink)
    else:
        yield from draw_simple_text(context, logs.style, key, text_box, term, label, ink)
    if is_damaged:
        yield from glyphs.draw_damage_mark(f"{key} damage", box.x1 - 8, box.y0 + 8, 7, theme)
    is_focused = label.short_subject in logs.focus.words or indexes.start in logs.focus.indexes
    if is_focused or _is_selected(context, node, indexes):
        yield _draw_ring(context, key, box)


def _is_damaged(context: RenderContext, node: ReplayedNode, indexes: range) -> bool:
    return any(index in indexes for index in context.model.damaged_entries.get(node.id, ()))


def _is_selected(context: RenderContext, node: ReplayedNode, indexes: range) -> bool:
    """Return whether the user points at one of a node's entries at `indexes`, or has clicked a copy of one."""
    hovered, explained = context.view.hovered, context.highlighted_majorities
    if explained is not None and explained.entry[0] in indexes and explained.entry[1] == node.term_at(indexes.start):
        return True
    return hovered is not None and hovered[:2] == ("cell", node.id) and hovered[2] in indexes


def _is_cell_hovered(context: RenderContext) -> bool:
    return context.view.hovered is not None and context.view.hovered[0] == "cell"


def _draw_ring(context: RenderContext, key: str, box: Box) -> Rect:
    return Rect(f"{key} ring", *expand_box(box, 1), outline=context.theme.ink, width=2, layer=ZOrder.TOP)


def _entry_opacity(context: RenderContext, id: int, index: int, is_up: bool) -> float:
    if context.peer_knowledge is not None and id in context.peer_knowledge:
        known = context.peer_knowledge[id]
        return FADED_ENTRY_OPACITY if known is not None and index <= known.last_index else UNKNOWN_ENTRY_OPACITY
    return 1.0 if is_up else FADED_ENTRY_OPACITY


def _clickable_entry_areas(node: ReplayedNode, logs: VisibleLogs, row: int) -> Iterator[ClickableArea]:
    """Yield the areas of a node's cells. A click on a run selects its newest entry."""
    y = logs.cells.row_y(row)
    for number, indexes in logs.find_cells(node):
        column = logs.columns[number]
        box = Box(column.x0, y, column.x1 + COLUMN_SPACING, y + logs.cells.cell_size)
        yield ClickableArea(("cell", node.id, indexes[-1], number), box)


def _draw_progress_markers(context: RenderContext, logs: VisibleLogs) -> Iterator[Circle | Polygon]:
    """Draw a dot at the leader's matchIndex and a triangle at its nextIndex, inside each follower's row."""
    leader, theme, cells, columns = context.model.leader, context.theme, logs.cells, logs.columns
    if leader is None or not context.shows("progress") or leader.id in (context.peer_knowledge or ()):
        return
    scale = 1.0 if logs.style is None else find_marker_scale(logs.style.font)
    inset = 6 * scale
    for row, id in enumerate(context.model.node_ids):
        y = round(_find_marker_y(logs, row))
        if id in leader.match_index and (number := logs.find_column(leader.match_index[id])) < len(columns):
            x = cells.left - 1 - inset if number < 0 else columns[number].x1 - inset
            yield Circle(f"match {id}", x, y, 4 * scale, theme.ink, theme.panel, 1, layer=ZOrder.TOP)
        if not leader.next_index.get(id):
            continue
        number, figure = logs.find_column(leader.next_index[id]), glyphs.TRIANGLE_VERTICES
        if not 0 <= number < len(columns):  # Off the grid: point towards the index.
            x, direction = (cells.left - 17, -1) if number < 0 else (columns[-1].x1 - inset, 1)
            figure = tuple((-direction * y, x) for x, y in figure)
        elif leader.next_index[id] > columns[number].indexes.start:  # Inside a run, it follows the dot.
            x = columns[number].x1 - inset + MARKER_WIDTH * scale
        elif context.model.node(id).term_at(columns[number].indexes.start):
            x = columns[number].x1 - inset
        else:
            x = (columns[number].x0 + columns[number].x1) / 2
        colour = theme.ink if context.view.hovered == ("next", id) else theme.muted
        corners = glyphs.scale_polygon(figure, 8 * scale)
        yield Polygon(f"next {id}", x, y, corners, colour, theme.panel, 1, layer=ZOrder.TOP)


def _find_marker_y(logs: VisibleLogs, row: int) -> float:
    """Return the level of a row's terms."""
    top, height = logs.cells.row_y(row), logs.cells.cell_size
    if logs.style is not None:
        return find_term_y(logs.style, top, top + height)
    return top + (9 if logs.cells.text_lines == 3 else height / 2)


def _draw_legend(context: RenderContext, logs: VisibleLogs, x: float, y: float) -> Iterator[Shape]:
    """Draw as many items of the legend as fit to the right of `x`."""
    items = ["committed", "uncommitted"]
    if any(logs.find_column(node.first_log_index) > 0 for node in context.model.fold.nodes.values()):
        items.append("compacted")
    items += ["matchIndex", "nextIndex"] if context.shows("progress") else []
    items += [] if logs.cells.text_lines == 3 else ["term"]
    theme, colour = context.theme, context.theme.muted
    term = max((node.last_term for node in context.model.fold.nodes.values()), default=0) or 1
    if logs.style is None:
        term_text = abbreviate_term(logs.cells, term)
    else:
        term_text = str(term) if logs.style.term_place == "alone" else f"t{term}"
    for name in (*items, "bookkeeping"):
        x += max(0.0, context.measure(term_text, "cell") - 10) if name == "term" else 0.0
        key, end = f"legend {name} symbol", x + 10 + context.measure(name, "label")
        if end > context.width - 4:
            return
        swatch = Rect(key, x - 5, y - 5, x + 5, y + 5, fill=colour)
        symbols: dict[str, Shape] = {
            "committed": swatch,
            "uncommitted": replace(swatch, fill="", outline=colour, width=1.5),
            "bookkeeping": replace(swatch, fill=blend_colours(colour, theme.panel, BOOKKEEPING_OPACITY)),
            "compacted": replace(swatch, y0=y - 2, y1=y + 2, fill=blend_colours(colour, theme.panel, 0.4)),
            "matchIndex": Circle(key, x, y, 3.5, theme.ink),
            "nextIndex": Polygon(key, x, y, glyphs.scale_polygon(glyphs.TRIANGLE_VERTICES, 6), fill=colour),
            "term": Text(key, x + 5, y, term_text, theme.ink, "cell", "e"),
        }
        yield symbols[name]
        yield Text(f"legend {name} words", x + 10, y, name, colour, "label")
        x = end + 19


def _hover_text_and_colour(context: RenderContext, logs: VisibleLogs, max_width: float) -> tuple[str, str]:
    hovered = context.view.hovered
    if hovered is not None and hovered[0] == "cell":
        return describe_entry(context, int(hovered[1]), int(hovered[2])), context.theme.ink
    if not context.shows("details"):
        return "", context.theme.muted
    if logs.columns[0].indexes.start > 1:
        return "scroll for earlier entries", context.theme.muted
    if context.width < NARROW_PANEL_WIDTH or context.is_touch:
        return context.word_hint("click an entry"), context.theme.muted
    fits = context.measure(HOVER_HINTS[0], "label") <= max_width
    return HOVER_HINTS[0] if fits and not context.runs_student_code else HOVER_HINTS[1], context.theme.muted


def describe_entry(context: RenderContext, id: int, index: int) -> str:
    """Describe a log entry: its term, its command, and how many voters have stored or committed it."""
    node = context.model.node(id)
    term = node.term_at(index)
    if not term:
        return HOVER_HINTS[0]
    label = label_entry(context, index, term, find_scripted_names(context))
    text = f"index {index}, term {term}: {', '.join(label.effects)}, {count_copies(context, index, term).text}"
    return " · ".join(filter(None, (text, label.task, "" if label.has_outcome else label.detail)))
