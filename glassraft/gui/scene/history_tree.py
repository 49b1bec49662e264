"""The Runs panel of a playground: a tree in which acting on an earlier step starts a new branch.

Each run is a row of steps from left to right, with labels for new leaders, crashes and restarts. The path to the
displayed step is dark, and that step has a marker.
"""

import math
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, DisplayList, Layer, Line, Polygon, Rect, Shape, Spot, Text
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.context import RenderContext
from glassraft.playground.goal import progress
from glassraft.playground.history_tree import runs

if TYPE_CHECKING:
    from glassraft.playground.history_tree import Step

LEFT, RIGHT, TOP = 36.0, 36.0, 40.0
PITCH: Final = 46.0
"""Vertical distance between runs if the panel is high enough."""

TIGHT: Final = 26.0
"""Minimum vertical distance between runs. If not all runs fit, those around the displayed one are drawn."""

WIDEST_STEP: Final = 58.0
LEAST_NAMES: Final = 90.0
MOST_NAMES: Final = 260.0
"""Maximum width reserved for the names of runs, to the right of the longest run."""

BEND: Final = 12
"""Number of line segments in the curve that connects a run to its parent."""

REACH: Final = 9.0
"""Maximum horizontal distance in pixels at which the pointer selects a step."""


class Mark(NamedTuple):
    """The label of a notable step. `term` is the term of the leader elected in that step, or 0."""

    words: str
    term: int = 0


def picture(context: RenderContext, here: "Step") -> DisplayList:
    rows = runs(here.path[0])
    on_path = {step.serial for step in here.path}
    current = next(at for at, row in enumerate(rows) if here in row.steps)
    fits = max(1, int((context.height - TOP - 14) / TIGHT))
    first = max(0, min(current - fits // 2 + context.view.runs_down, len(rows) - fits))
    shown = range(first, min(len(rows), first + fits))
    pitch = min(PITCH, (context.height - TOP - 14) / len(shown))
    deepest = max(len(row.steps[-1].path) for row in rows) - 1
    names = max(context.measure(row.steps[0].name, "label") for row in rows) + 18
    room = context.width - LEFT - RIGHT - min(MOST_NAMES, max(LEAST_NAMES, names))
    step_px = min(WIDEST_STEP, room / max(1, deepest))
    count = f"{len(rows)} runs" if len(rows) > 1 else ""
    if fits < len(rows):
        count = f"runs {first + 1} to {first + fits} of {len(rows)}: the wheel shows more"
    title = _title(context, here, count)
    shapes, spots = list(title.shapes), list(title.spots)
    for at in shown:
        y = TOP + (at - first + 0.62) * pitch
        parent = TOP + (rows[at].parent - first + 0.62) * pitch
        run = _Run(context, rows[at].steps, y, step_px, on_path)
        shapes += run.line(parent if rows[at].parent >= first else None)
        shapes += run.steps_and_words(here)
        spots += run.spots()
    return DisplayList(tuple(shapes), tuple(spots))


CONTROLS: Final = ((",", "◀"), (".", "▶"), (" ", "Next message"), ("f", "All messages"), ("g", "Lose them"))
"""The shortcut key and label of each button above the tree of runs."""


def _title(context: RenderContext, here: "Step", count: str) -> DisplayList:
    """Draw the title, the buttons, and either a hint or the progress towards the lesson's goal."""
    theme = context.theme
    shapes: list[Shape] = [Text("title", 20, 22, "Runs", theme.ink, "panel")]
    spots, x = [], 70.0
    for key, words in CONTROLS:
        box = Box(x, 9, x + context.measure(words, "strong") + 18, 35)
        fill = theme.halo if context.view.over == ("key", key) else theme.panel
        shapes.append(Rect(f"control {key}", *box, fill=fill, outline=theme.border, width=1, radius=5))
        middle = (box.x0 + box.x1) / 2
        shapes.append(
            Text(f"control {key} text", middle, 22, words, theme.ink, "strong", "center", layer=Layer.TOP)
        )
        spots.append(Spot(("key", key), box))
        x = box.x1 + 6
    room = context.width - x - context.measure(count, "label") - 50
    asked = progress(here)
    if asked is None:
        hint, colour, font = "what you do in the past begins a branch; none is lost", theme.muted, "label"
    else:
        hint, colour, font = asked.words, theme.live if asked.is_over else theme.ink, "strong"
    shapes.append(Text("runs hint", x + 10, 22, hint, colour, font, max_width=room))
    shapes.append(Text("runs count", context.width - 24, 22, count, theme.muted, "label", "e"))
    return DisplayList(tuple(shapes), tuple(spots))


SAID: Final = {
    "crash": "killed",
    "unplug": "lost power",
    "restart": "returns",
    "pause": "paused",
    "cut": "cut off",
}
"""The label for a step that affects a node, by scenario command."""


def mark(step: "Step") -> Mark | None:
    """Return a label if the step elects a leader, stops or restarts a node, or cuts links; otherwise None."""
    for event in reversed(step.events):
        if event["event"] == "role" and event["role"] == "leader":
            return Mark(f"n{event['node']} leads", event["term"])
    done = [line.partition("#")[0].strip().partition(" ") for line in step.line.splitlines()]
    word = next((word for word, _, _ in done if word in SAID), "")
    if not word or step.before is None:
        return None
    whom = [rest for each, _, rest in done if each == word]
    return Mark(_links_cut(whom) if word == "cut" else f"{' '.join(whom)} {SAID[word]}")


def _links_cut(links: Sequence[str]) -> str:
    """Summarise a step's cut links, as in "n1 n2 cut off" if they separate those two nodes from the rest."""
    if len(links) == 1:
        return f"{links[0]} cut" if "|" in links[0] or "->" in links[0] else f"{links[0]} cut off"
    ends = [link.replace("->", "|").partition("|") for link in links]
    apart, others = ({end[side].strip(): None for end in ends} for side in (0, 2))
    is_group = len(apart) * len(others) == len(links)
    return f"{' '.join(apart)} cut off" if is_group else f"{len(links)} links cut"


class _Run:
    """One run of a playground, drawn as a row of steps."""

    def __init__(
        self, context: RenderContext, steps: "Sequence[Step]", y: float, step_px: float, on_path: set[int]
    ) -> None:
        self._context, self._steps, self._y, self._px = context, steps, round(y), step_px
        self._first = len(steps[0].path) - 1
        self._done = sum(step.serial in on_path for step in steps)
        """Number of this run's steps that are on the path to the displayed step."""

    def _x(self, at: int) -> float:
        return round(LEFT + (self._first + at) * self._px)

    def line(self, parent_y: float | None) -> Iterator[Shape]:
        """Draw the run's line, starting at its parent run. The part that leads to the displayed step is dark."""
        theme, y, key = self._context.theme, self._y, f"run {self._steps[0].serial}"
        last = len(self._steps) - 1
        if self._first:
            x0, colour = self._x(-1), theme.ink if self._done else theme.timer
            top = TOP if parent_y is None else parent_y
            points = tuple(
                (
                    x0 + (self._x(0) - x0) * at / BEND,
                    top + (y - top) * (1 - math.cos(math.pi * at / BEND)) / 2,
                )
                for at in range(BEND + 1)
            )
            yield Line(f"{key} leaves", points, colour, 3 if self._done else 2)
        if last:
            yield Line(f"{key} all", ((self._x(0), y), (self._x(last), y)), theme.timer, 2)
        if self._done > 1:
            yield Line(f"{key} done", ((self._x(0), y), (self._x(self._done - 1), y)), theme.ink, 3)

    def steps_and_words(self, here: "Step") -> Iterator[Shape]:
        """Draw a dot per step, a larger mark for notable steps, the labels that fit, and the run's name."""
        context, theme, y = self._context, self._context.theme, self._y
        free = 6.0
        stands = next((at for at, step in enumerate(self._steps) if step is here), None)
        for at, step in enumerate(self._steps):
            x, key, told = self._x(at), f"step {step.serial}", mark(step)
            is_over = context.view.over == ("step", step.serial)
            colour = theme.ink if at < self._done or is_over else theme.timer
            if told and told.term:
                yield Circle(key, x, y, 6, theme.term(told.term), theme.panel, 1.5, layer=Layer.NODES)
            elif told:
                yield Polygon(key, x, y, glyphs.scaled(glyphs.CROSS, 5.5), fill=colour, layer=Layer.NODES)
            elif self._px >= 7 or is_over:
                yield Circle(key, x, y, 3 if not is_over else 5, fill=colour, layer=Layer.NODES)
            if step is here:
                yield Polygon("here", x, y - 12, ((-6, -5), (6, -5), (0, 4)), fill=theme.ink, layer=Layer.TOP)
            if told is None:
                continue
            width = context.measure(told.words, "label")
            left = max(6.0, x - width / 2)
            if stands is not None:  # Keep the label clear of the displayed step's marker.
                middle = self._x(stands)
                left = min(left, middle - 10 - width) if at < stands else max(left, middle + 10)
            if left >= free:
                yield Text(f"{key} words", left, y - 14, told.words, theme.muted, "label")
                free = left + width + 8
        name = self._steps[0].name
        if name:
            x = self._x(len(self._steps) - 1) + 12
            yield Text(
                f"run {self._steps[0].serial} name",
                x,
                y,
                name,
                theme.ink,
                "label",
                max_width=context.width - x - 12,
            )

    def spots(self) -> Iterator[Spot]:
        reach = max(2.0, min(REACH, self._px / 2))
        for at, step in enumerate(self._steps):
            x = self._x(at)
            yield Spot(("step", step.serial), Box(x - reach, self._y - 12, x + reach, self._y + 12))
