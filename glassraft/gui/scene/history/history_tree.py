"""The interactive simulator's history, drawn as a tree: acting on an earlier step starts a new branch.

Each branch is a row of steps from left to right, with labels for new leaders, crashes and
restarts. The path to the displayed step is dark, and that step has a marker.
"""

import math
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from glassraft.events import records
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import (
    Circle,
    ClickableArea,
    DisplayList,
    Line,
    Polygon,
    Shape,
    Text,
    ZOrder,
    wrap_text,
)
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.buttons import draw_button
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.view_state import ClickTarget
from glassraft.playground.challenge_goals import evaluate_challenge
from glassraft.playground.history_tree import list_branches

if TYPE_CHECKING:
    from glassraft.playground.history_tree import HistoryStep

LEFT_MARGIN, RIGHT_MARGIN, BUTTON_ROW_HEIGHT = 36.0, 36.0, 32.0
MAX_BRANCH_ROW_HEIGHT: Final = 46.0

MIN_BRANCH_ROW_HEIGHT: Final = 26.0
"""Minimum pixels between the history's branches. If not all fit, those near the displayed branch are drawn."""

MAX_STEP_SPACING_PX: Final = 58.0
MIN_BRANCH_NAME_WIDTH: Final = 90.0
MAX_BRANCH_NAME_WIDTH: Final = 260.0

SEGMENTS_PER_BRANCH_CURVE: Final = 12

STEP_CLICK_RADIUS_PX: Final = 9.0

MIN_WIDTH_FOR_HINT_BESIDE_BUTTONS: Final = 820.0
HINT_FONT, GOAL_FONT = "label", "large strong"
LINE_HEIGHTS_BY_FONT: Final = {HINT_FONT: 17.0, GOAL_FONT: 22.0}


class HistoryStepLabel(NamedTuple):
    """The label of a simulation step, such as "n2 elected". `term` is that of a leader elected in the step, or 0."""

    text: str
    term: int = 0


def draw(context: RenderContext, current_step: "HistoryStep") -> DisplayList:
    if context.is_simulation_running:
        return _draw_title_row(context, current_step, "")
    rows = [  # During its animation, the current step is a copy with only what has happened so far.
        row._replace(steps=[current_step if step.serial == current_step.serial else step for step in row.steps])
        for row in list_branches(current_step.path_from_root[0])
    ]
    on_path = {step.serial for step in current_step.path_from_root}
    current_row = next(i for i, row in enumerate(rows) if current_step in row.steps)
    hint, _, font = _hint_with_colour_and_font(context, current_step)
    hint_height = LINE_HEIGHTS_BY_FONT[font] * len(_wrap_hint_below_buttons(context, hint, font))
    top = _lay_out_buttons(context)[-1][2].y1 + 5 + hint_height
    max_rows = max(1, int((context.height - top - 14) / MIN_BRANCH_ROW_HEIGHT))
    first = max(0, min(current_row - max_rows // 2 + context.view.branch_list_scroll, len(rows) - max_rows))
    shown = range(first, min(len(rows), first + max_rows))
    pitch = min(MAX_BRANCH_ROW_HEIGHT, (context.height - top - 14) / len(shown))
    deepest = max(len(row.steps[-1].path_from_root) for row in rows) - 1
    name_width = max(context.measure(row.steps[0].branch_name, "label") for row in rows) + 18
    available = (
        context.width - LEFT_MARGIN - RIGHT_MARGIN - min(MAX_BRANCH_NAME_WIDTH, max(MIN_BRANCH_NAME_WIDTH, name_width))
    )
    step_px = min(MAX_STEP_SPACING_PX, available / max(1, deepest))
    count = f"{len(rows)} branches" if len(rows) > 1 else ""
    if max_rows < len(rows):
        count = f"branches {first + 1} to {first + max_rows} of {len(rows)}; scroll for more"
    title = _draw_title_row(context, current_step, count)
    shapes, areas = list(title.shapes), list(title.clickable_areas)
    for i in shown:
        y = top + (i - first + 0.62) * pitch
        parent = top + (rows[i].parent - first + 0.62) * pitch
        run = _BranchRow(context, rows[i].steps, y, step_px, on_path)
        shapes += run.draw_line(parent if rows[i].parent >= first else top)
        shapes += run.draw_steps(current_step)
        areas += run.clickable_areas()
    return DisplayList(tuple(shapes), tuple(areas))


BUTTON_SHORTCUTS_AND_LABELS: Final = (
    (",", "◀"),
    (".", "▶"),
    (" ", "Deliver next"),
    ("f", "Deliver all"),
    ("g", "Drop all"),
)


def _lay_out_buttons(context: RenderContext) -> Sequence[tuple[ClickTarget, str, Box]]:
    """Return the target, label and box of each button. Those that do not fit continue in a second row."""
    buttons: list[tuple[ClickTarget, str, str]] = []  # With the widest label, so that a button keeps its size.
    if (clock := context.simulation_clock) is not None:
        buttons.append((("key", "u"), "Pause" if clock.is_running else "Play", "Pause"))
        buttons += [(("speed", index), f"{speed:g}x", f"{speed:g}x") for index, speed in enumerate(clock.SPEEDS)]
    if not context.is_simulation_running:
        buttons += [(("key", key), label, label) for key, label in BUTTON_SHORTCUTS_AND_LABELS]
    placed, x, y = [], 10.0, 9.0
    for target, label, widest in buttons:
        width = context.measure(widest, "strong") + 18
        if x + width > context.width - 2:
            x, y = 10.0, y + BUTTON_ROW_HEIGHT
        placed.append((target, label, Box(x, y, x + width, y + 26)))
        x += width + 6
    return placed


def _draw_title_row(context: RenderContext, current_step: "HistoryStep", count: str) -> DisplayList:
    """Draw the top row of the history panel: the buttons, and a hint or the progress of the lesson's exercise."""
    theme, buttons, clock = context.theme, _lay_out_buttons(context), context.simulation_clock
    shapes: list[Shape] = []
    for target, label, box in buttons:
        is_hovered = context.view.hovered == target
        is_chosen = clock is not None and target == ("speed", clock.SPEEDS.index(clock.speed))
        key = f"control {target[-1]}"
        shapes += draw_button(
            theme, key, label, box, background=theme.panel, is_hovered=is_hovered, is_primary=is_chosen
        )
    areas, x = [ClickableArea(target, box) for target, _, box in buttons], box.x1 + 6
    hint, colour, font = _hint_with_colour_and_font(context, current_step)
    lines = _wrap_hint_below_buttons(context, hint, font)
    for i, line in enumerate(lines):
        y = box.y1 + 5.5 + (i + 0.5) * LINE_HEIGHTS_BY_FONT[font]
        shapes.append(Text(f"runs hint {i}", 12, y, line, colour, font))
    if not lines:
        available = context.width - x - context.measure(count, "label") - 50
        shapes.append(Text("runs hint", x + 10, 22, hint, colour, font, max_width=available))
    if context.width >= MIN_WIDTH_FOR_HINT_BESIDE_BUTTONS:
        shapes.append(Text("runs count", context.width - 24, 22, count, theme.muted, "label", "e"))
    return DisplayList(tuple(shapes), tuple(areas))


def _hint_with_colour_and_font(context: RenderContext, current_step: "HistoryStep") -> tuple[str, str, str]:
    theme, goal = context.theme, evaluate_challenge(current_step)
    if context.is_simulation_running:
        return "Pause to deliver each message yourself, or to go back in time", theme.muted, HINT_FONT
    if goal is None:
        return "History: acting on an earlier step starts a new branch", theme.muted, HINT_FONT
    if not goal.is_over:
        return goal.message, theme.ink, GOAL_FONT
    return goal.message, theme.warning if goal.winning_moves is None else theme.success, GOAL_FONT


def _wrap_hint_below_buttons(context: RenderContext, hint: str, font: str) -> Sequence[str]:
    """Return the lines of the hint, or none if it goes next to the buttons. A challenge's goal never does."""
    if font == HINT_FONT and context.width >= MIN_WIDTH_FOR_HINT_BESIDE_BUTTONS:
        return ()
    return wrap_text(hint, font, context.width - 24, context.measure)


STEP_LABELS_BY_INJECTED_FAULT: Final = {
    "crash": "killed",
    "unplug": "lost power",
    "restart": "restarted",
    "pause": "paused",
    "cut": "isolated",
    "damage": "damaged",
}


def make_history_step_label(step: "HistoryStep") -> HistoryStepLabel | None:
    """Return a label if a simulation step elects a leader, injects a fault or restarts a node; else None."""
    for event in reversed(step.events):
        if isinstance(event, records.Role) and event.role == "leader":
            return HistoryStepLabel(f"n{event.node} elected", event.term)
    commands = [line.partition("#")[0].strip().partition(" ") for line in step.line.splitlines()]
    command = next((command for command, _, _ in commands if command in STEP_LABELS_BY_INJECTED_FAULT), "")
    if not command or step.parent is None:
        return None
    targets = [rest.split()[0] if name == "damage" else rest for name, _, rest in commands if name == command]
    return HistoryStepLabel(
        _describe_cut_network_links(targets)
        if command == "cut"
        else f"{' '.join(targets)} {STEP_LABELS_BY_INJECTED_FAULT[command]}"
    )


def _describe_cut_network_links(links: Sequence[str]) -> str:
    """Summarise the network links that were cut, as in "n1 n2 isolated" if two nodes are separated from the rest."""
    if len(links) == 1:
        return f"{links[0]} cut" if "|" in links[0] or "->" in links[0] else f"{links[0]} isolated"
    ends = [link.replace("->", "|").partition("|") for link in links]
    isolated, others = ({end[side].strip(): None for end in ends} for side in (0, 2))
    is_group = len(isolated) * len(others) == len(links)
    return f"{' '.join(isolated)} isolated" if is_group else f"{len(links)} links cut"


class _BranchRow:
    """One branch of the interactive simulator's history, drawn as a row with a dot for each user action."""

    def __init__(
        self, context: RenderContext, steps: "Sequence[HistoryStep]", y: float, step_px: float, on_path: set[int]
    ) -> None:
        self._context, self._steps, self._y, self._step_width = context, steps, round(y), step_px
        self._start_depth = len(steps[0].path_from_root) - 1
        self._steps_up_to_displayed = sum(step.serial in on_path for step in steps)
        """Number of steps in this branch that precede the displayed step or are that step."""

    def _step_x(self, i: int) -> float:
        return round(LEFT_MARGIN + (self._start_depth + i) * self._step_width)

    def draw_line(self, top: float) -> Iterator[Shape]:
        """Draw the line of a history branch from its parent at `top`, dark where it leads to the displayed step."""
        theme, y, key = self._context.theme, self._y, f"run {self._steps[0].serial}"
        last = len(self._steps) - 1
        if self._start_depth:
            x0, colour = self._step_x(-1), theme.ink if self._steps_up_to_displayed else theme.timer
            points = tuple(
                (
                    x0 + (self._step_x(0) - x0) * i / SEGMENTS_PER_BRANCH_CURVE,
                    top + (y - top) * (1 - math.cos(math.pi * i / SEGMENTS_PER_BRANCH_CURVE)) / 2,
                )
                for i in range(SEGMENTS_PER_BRANCH_CURVE + 1)
            )
            yield Line(f"{key} leaves", points, colour, 3 if self._steps_up_to_displayed else 2)
        if last:
            yield Line(f"{key} all", ((self._step_x(0), y), (self._step_x(last), y)), theme.timer, 2)
        if self._steps_up_to_displayed > 1:
            yield Line(
                f"{key} done", ((self._step_x(0), y), (self._step_x(self._steps_up_to_displayed - 1), y)), theme.ink, 3
            )

    def draw_steps(self, current_step: "HistoryStep") -> Iterator[Shape]:
        """Draw a dot per step of the branch, larger marks for elections and faults, and the labels that fit."""
        context, theme, y = self._context, self._context.theme, self._y
        free_x = 6.0
        current_index = next((i for i, step in enumerate(self._steps) if step is current_step), None)
        for i, step in enumerate(self._steps):
            x, key, label = self._step_x(i), f"step {step.serial}", make_history_step_label(step)
            is_hovered = context.view.hovered == ("step", step.serial)
            colour = theme.ink if i < self._steps_up_to_displayed or is_hovered else theme.timer
            if label and label.term:
                yield Circle(key, x, y, 6, theme.term_colour(label.term), theme.panel, 1.5, layer=ZOrder.NODES)
            elif label:
                yield Polygon(
                    key, x, y, glyphs.scale_polygon(glyphs.CROSS_VERTICES, 5.5), fill=colour, layer=ZOrder.NODES
                )
            elif self._step_width >= 7 or is_hovered:
                yield Circle(key, x, y, 3 if not is_hovered else 5, fill=colour, layer=ZOrder.NODES)
            if step is current_step:
                yield Polygon("here", x, y - 12, ((-6, -5), (6, -5), (0, 4)), fill=theme.ink, layer=ZOrder.TOP)
            if label is None:
                continue
            width = context.measure(label.text, "label")
            left = max(6.0, x - width / 2)
            if current_index is not None:  # Keep the label clear of the displayed step's marker.
                middle = self._step_x(current_index)
                left = min(left, middle - 10 - width) if i < current_index else max(left, middle + 10)
            if left >= free_x:
                yield Text(f"{key} words", left, y - 14, label.text, theme.muted, "label")
                free_x = left + width + 8
        name = self._steps[0].branch_name
        if name:
            x = self._step_x(len(self._steps) - 1) + 12
            yield Text(
                f"run {self._steps[0].serial} name", x, y, name, theme.ink, "label", max_width=context.width - x - 12
            )

    def clickable_areas(self) -> Iterator[ClickableArea]:
        radius = max(2.0, min(STEP_CLICK_RADIUS_PX, self._step_width / 2))
        for i, step in enumerate(self._steps):
            x = self._step_x(i)
            yield ClickableArea(("step", step.serial), Box(x - radius, self._y - 12, x + radius, self._y + 12))
