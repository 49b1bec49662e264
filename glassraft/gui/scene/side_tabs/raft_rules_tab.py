"""The Rules tab: the rules from Figure 2 of the Raft paper, and when and where each was last applied.

A rule that has been applied has a filled dot, and is highlighted briefly. Clicking a rule shows its source code.
The list scrolls, so a strip at the right edge has one mark per rule, including those that are out of view.
For a student's Raft it is only a list, because the window cannot know which rules that code applies, or where.
"""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, ClickableArea, DisplayList, Rect, Shape, Text, ZOrder, wrap_text
from glassraft.gui.model.rule_usage import RuleUse
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.scene.side_tabs.figure_2_rules import FIGURE_2_RULES, RaftRule

__all__ = ["FIGURE_2_RULES", "RaftRule", "draw", "max_scroll_rows"]

CONTENT_TOP_Y: Final = 44.0
MAX_ROW_HEIGHT, MIN_ROW_HEIGHT = 21.0, 16.0
"""Height in pixels of a heading or of a rule's first line, and of each further line of a rule."""
TEXT_LEFT: Final = 33.0
OVERVIEW_WIDTH: Final = 24.0
HIGHLIGHT_DURATION_S: Final = 1.5
"""Seconds for which a Raft rule stays highlighted in the list after a node has applied it."""


class _RuleRow(NamedTuple):
    """A rule that is wrapped into lines, with the heading above it ("" if it has none)."""

    rule: RaftRule
    heading: str
    lines: Sequence[str]

    @property
    def height(self) -> float:
        return MAX_ROW_HEIGHT * (1 + bool(self.heading)) + MIN_ROW_HEIGHT * (len(self.lines) - 1)


def draw(context: RenderContext) -> DisplayList:
    first = min(context.view.rules_scroll, max_scroll_rows(context))
    rows = _fit_rows(context, first)
    shapes: list[Shape] = []
    areas: list[ClickableArea] = []
    top = CONTENT_TOP_Y
    for row in rows:
        box = Box(8, top + MAX_ROW_HEIGHT * bool(row.heading), context.width - OVERVIEW_WIDTH, top + row.height)
        if row.heading:
            y = top + MAX_ROW_HEIGHT / 2
            shapes.append(Text(f"rules {row.heading}", 16, y, row.heading, context.theme.ink, "strong"))
        shapes += _draw_rule(context, row, box)
        if not context.runs_student_code:
            areas.append(ClickableArea(_source_target(row.rule), box))
        top += row.height
    if len(rows) < len(FIGURE_2_RULES):
        position = f"rules {first + 1} to {first + len(rows)} of {len(FIGURE_2_RULES)}; scroll for more"
        if context.runs_student_code:
            position = "for reference only; scroll for more"
        x, y = context.width - OVERVIEW_WIDTH - 6, CONTENT_TOP_Y + MAX_ROW_HEIGHT / 2
        shapes.append(Text("rules position", x, y, position, context.theme.muted, "label", "e", context.width / 2))
    overview = _draw_overview(context, range(first, first + len(rows)))
    return DisplayList((*shapes, *overview.shapes), (*areas, *overview.clickable_areas))


def max_scroll_rows(context: RenderContext) -> int:
    """Return the number of rules to scroll past in order to see the last one."""
    first = len(FIGURE_2_RULES) - 1
    while first and len(_fit_rows(context, first - 1)) > len(FIGURE_2_RULES) - first:
        first -= 1
    return first


def _fit_rows(context: RenderContext, first: int) -> Sequence[_RuleRow]:
    """Lay out rules from number `first` until the panel is full. At least one is always included."""
    rows: list[_RuleRow] = []
    available = context.height - CONTENT_TOP_Y - 4
    text_width = context.width - TEXT_LEFT - OVERVIEW_WIDTH - context.measure("n0 000.000 s", "mono") - 12
    for rule in FIGURE_2_RULES[first:]:
        heading = "" if rows and rows[-1].rule.role == rule.role else rule.role
        row = _RuleRow(rule, heading, wrap_text(rule.description, "body", text_width, context.measure))
        available -= row.height
        if available < 0 and rows:
            break
        rows.append(row)
    return rows


def _source_target(rule: RaftRule) -> tuple[str, str, str]:
    """Return the click target of a rule. It includes the rule's name, because several rules share a function."""
    return "source", rule.function_name or rule.name, rule.name


def _is_recent(context: RenderContext, use: RuleUse) -> bool:
    """Return whether a rule was applied a moment ago or, in a playground, during the displayed step."""
    if context.playground_step is not None:
        events = context.playground_step.events
        return bool(events) and use.ts >= events[0].ts
    return 0 <= context.model.now - use.ts < HIGHLIGHT_DURATION_S


def _draw_rule(context: RenderContext, row: _RuleRow, box: Box) -> Iterator[Shape]:
    theme, key, y = context.theme, f"rule {row.rule.name}", box.y0 + MAX_ROW_HEIGHT / 2
    use = context.model.rule_usage.last_uses.get(row.rule.name)
    fill = theme.pale_term_colour(use.term, 0.2) if use and _is_recent(context, use) else ""
    if context.view.hovered == _source_target(row.rule):
        fill = theme.highlight
    if fill:
        yield Rect(f"{key} lit", *box._replace(y1=box.y1 - 1), fill=fill, radius=4, layer=ZOrder.MASKS)
    colour = theme.term_colour(use.term) if use else theme.faint
    yield Circle(f"{key} mark", 21, y, 4, colour if use else theme.panel, colour, 1.4, background=fill)
    ink = theme.ink if use or context.runs_student_code else theme.muted
    for i, line in enumerate(row.lines):
        yield Text(f"{key} {i}", TEXT_LEFT, y + i * MIN_ROW_HEIGHT, line, ink, "body")
    if use:
        last_use = f"n{use.node} {context.format_elapsed_time(use.ts)} s"
        yield Text(f"{key} last use", box.x1 - 6, y, last_use, theme.muted, "mono", "e")


def _draw_overview(context: RenderContext, visible: range) -> DisplayList:
    """Draw one clickable mark per rule, on a band that shows which rules are in view."""
    theme, left, right = context.theme, context.width - OVERVIEW_WIDTH + 5, context.width - 5
    pitch = (context.height - CONTENT_TOP_Y - 6) / len(FIGURE_2_RULES)
    band = left, CONTENT_TOP_Y + visible.start * pitch, right, CONTENT_TOP_Y + visible.stop * pitch
    shapes: list[Shape] = [Rect("rules in view", *band, theme.highlight, theme.faint, 1, layer=ZOrder.MASKS)]
    areas = []
    for i, rule in enumerate(FIGURE_2_RULES):
        use, top = context.model.rule_usage.last_uses.get(rule.name), CONTENT_TOP_Y + i * pitch
        fill = theme.pale_term_colour(use.term, 1.0 if _is_recent(context, use) else 0.4) if use else theme.border
        y = round(top + pitch / 2)
        shapes.append(Rect(f"rule {rule.name} overview", left + 3, y - 1, right - 3, y + 2, fill))
        areas.append(ClickableArea(("rule", i), Box(left - 4, top, context.width, top + pitch)))
    return DisplayList(tuple(shapes), tuple(areas))
