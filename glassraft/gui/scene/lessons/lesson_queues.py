"""A lesson's picture of queues, which replaces the ring of nodes for a learner who does not know Raft yet.

The servers are in the top row, the workers below them, and the outcome at the bottom. All lengths are those on a phone,
and a larger panel magnifies them.
"""

import math
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import (
    Circle,
    ClickableArea,
    DisplayList,
    Line,
    Point,
    Polygon,
    Rect,
    Shape,
    Text,
    ZOrder,
)
from glassraft.gui.drawing.theme import blend_colours
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.cluster_diagram import partition_sides, worker_tiles
from glassraft.gui.scene.lessons.lesson_queue_facts import Caller, QueueCopy, QueuedJob, RunCount, find_queue_picture
from glassraft.gui.scene.render_context import RenderContext
from glassraft.learning import ui_strings

PHONE_WIDTH: Final = 374.0
PHONE_HEIGHT: Final = 260.0
MAX_VERTICAL_STRETCH: Final = 1.3
MARGIN: Final = 7.0
GAP: Final = 18.0
MAX_BOX_WIDTH: Final = 130.0
MAX_JOB_ROWS: Final = 3

CROWN_Y: Final = 16.0
SERVER_ROW: Final = (26.0, 112.0)
JOB_ROWS: Final = (49.0, 110.0)
CALLER_ROW: Final = (140.0, 208.0)
OUTCOME_ROW: Final = (220.0, 252.0)

ARROWHEAD_VERTICES: Final = ((0, 0), (-1, -0.6), (-1, 0.6))
SHOULDERS_VERTICES: Final = ((-1, 1), (-0.9, 0.4), (-0.45, 0.1), (0.45, 0.1), (0.9, 0.4), (1, 1))
HOURGLASS_VERTICES: Final = ((-0.7, -1), (0.7, -1), (0.1, 0), (0.7, 1), (-0.7, 1), (-0.1, 0))


class _Fonts(NamedTuple):
    label: str
    name: str
    outcome: str


SMALL_FONTS: Final = _Fonts("label", "strong", "large strong")
LARGE_FONTS: Final = _Fonts("large", "larger strong", "title")
MIN_SCALE_FOR_LARGE_FONTS: Final = 1.5


def draw(context: RenderContext) -> DisplayList:
    return _Painter(context).draw()


class _Painter:
    """Draws one frame of the picture at the scale of its panel."""

    def __init__(self, context: RenderContext) -> None:
        assert context.lesson_runner is not None
        self._context = context
        self._theme = context.theme
        self._translate = context.lesson_runner.translate
        self._picture = find_queue_picture(context)
        self._scale = min(context.width / PHONE_WIDTH, context.height / PHONE_HEIGHT)
        self._fonts = LARGE_FONTS if self._scale >= MIN_SCALE_FOR_LARGE_FONTS else SMALL_FONTS
        ids = [server.node for server in self._picture.servers]
        self._server_boxes = dict(zip(ids, self._lay_out_row(len(ids), SERVER_ROW), strict=True))

    def draw(self) -> DisplayList:
        servers, callers, outcome = self._picture
        shapes = list(self._draw_links())
        if self._context.lesson_picture == "queues and logs":
            shapes += self._draw_majority()
        for server in servers:
            shapes += self._draw_server(server)
        for caller, box in zip(callers, self._lay_out_row(len(callers), CALLER_ROW), strict=True):
            shapes += self._draw_caller(caller, box)
        if self._context.view.notice:
            shapes.append(self._draw_notice())
        elif outcome is not None:
            shapes += self._draw_outcome(outcome)
        areas = (ClickableArea(("node", id), box) for id, box in self._server_boxes.items())
        return DisplayList(tuple(shapes), tuple(areas))

    # Geometry and colours

    def _y(self, phone_y: float) -> float:
        height = self._context.height
        stretch = min(height / PHONE_HEIGHT, self._scale * MAX_VERTICAL_STRETCH)
        return round(height / 2 + (phone_y - PHONE_HEIGHT / 2) * stretch)

    def _lay_out_row(self, count: int, row: tuple[float, float]) -> Sequence[Box]:
        """Spread boxes from the left edge to the right one. Fewer than three are as wide as three would be."""
        top, bottom = map(self._y, row)
        margin = MARGIN * self._scale
        gap = GAP * self._scale
        available = self._context.width - 2 * margin
        width = min(MAX_BOX_WIDTH * self._scale, (available + gap) / max(count, 3) - gap)
        fractions = [0.5] if count == 1 else [number / (count - 1) for number in range(count)]
        lefts = (margin + fraction * (available - width) for fraction in fractions)
        return [Box(round(left), top, round(left + width), bottom) for left in lefts]

    def _choose_run_colour(self, jobs: Sequence[str]) -> str:
        """Return red for a job that runs repeatedly, and otherwise green. Until that is known, return neither."""
        outcome = self._picture.outcome
        if outcome is None:
            return self._theme.ink
        return self._theme.violation_colour if outcome.count > 1 and outcome.job in jobs else self._theme.success

    def _tint(self, colour: str) -> str:
        return blend_colours(colour, self._theme.panel, 0.14)

    def _draw_symbol(self, key: str, at: Point, vertices: tuple[Point, ...], size: float, colour: str) -> Polygon:
        return Polygon(key, *at, glyphs.scale_polygon(vertices, size * self._scale), colour, layer=ZOrder.MARKS)

    # Servers

    def _draw_links(self) -> Iterator[Shape]:
        """Draw a cable between neighbouring servers, or a crack through the picture if the network separates them."""
        for left, right in pairwise(self._picture.servers):
            start = self._server_boxes[left.node].x1
            end = self._server_boxes[right.node].x0
            if right.node in left.cut_peers:
                heights = enumerate(range(int(MARGIN), int(CALLER_ROW[1]), 12))
                points = tuple(((start + end) / 2 + (-1) ** i * 3 * self._scale, self._y(y)) for i, y in heights)
                yield Line(f"crack {left.node}", points, self._theme.ink, 2 * self._scale)
            else:
                y = self._y(sum(SERVER_ROW) / 2)
                yield Line(f"cable {left.node}", ((start, y), (end, y)), self._theme.muted, 3 * self._scale)

    def _draw_majority(self) -> Iterator[Shape]:
        """Draw a green area around the side of a partition that has a majority."""
        model = self._context.model
        colour = self._theme.success
        padding = 4 * self._scale
        for side in partition_sides.find_sides(model):
            if partition_sides.name_side(model, side) == "majority":
                left = min(self._server_boxes[id].x0 for id in side)
                right = max(self._server_boxes[id].x1 for id in side)
                box = Box(left - padding, self._y(MARGIN), right + padding, self._y(SERVER_ROW[1] + 20))
                yield Rect("majority", *box, self._tint(colour), colour, 1, 8, self._theme.panel, ZOrder.BACKGROUND)
                text = self._translate(ui_strings.MAJORITY_LABEL)
                y = self._y(SERVER_ROW[1] + 10)
                yield Text("majority label", (left + right) / 2, y, text, colour, self._fonts.name, "center")

    def _draw_server(self, server: QueueCopy) -> Iterator[Shape]:
        theme = self._theme
        key = f"server {server.node}"
        box = self._server_boxes[server.node]
        x = (box.x0 + box.x1) / 2
        ink = theme.muted if server.is_down else theme.ink
        fill = theme.dead_fill if server.is_down else theme.panel
        yield Rect(key, *box, fill, ink, 4 if self._context.view.selected == server.node else 2, 6, layer=ZOrder.MASKS)
        title = self._translate(ui_strings.QUEUE_TITLE, server=f"n{server.node}")
        yield Text(f"{key} title", x, self._y(SERVER_ROW[0] + 12), title, ink, self._fonts.name, "center", box.width)
        if server.has_crown:
            yield glyphs.draw_crown(f"{key} crown", x, self._y(CROWN_Y), 12 * self._scale, theme.ink)
        if server.is_down:
            yield self._draw_symbol(f"{key} cross", (x, self._y(JOB_ROWS[0] + 20)), glyphs.CROSS_VERTICES, 24, ink)
        if server.jobs:
            yield from self._draw_queue(key, server.jobs, box)
        else:
            note = self._translate(ui_strings.SERVER_DOWN_LABEL if server.is_down else ui_strings.EMPTY_LABEL)
            yield Text(f"{key} note", x, self._y(JOB_ROWS[1] - 12), note, theme.muted, self._fonts.label, "center")

    def _draw_queue(self, key: str, jobs: Sequence[QueuedJob], server: Box) -> Iterator[Shape]:
        """Draw the oldest jobs, and the number of those that do not fit."""
        top, bottom = map(self._y, JOB_ROWS)
        pitch = (bottom - top) / min(MAX_JOB_ROWS, max(2, len(jobs)))
        padding = 4 * self._scale
        shown = jobs if len(jobs) <= MAX_JOB_ROWS else jobs[: MAX_JOB_ROWS - 1]
        for row, job in enumerate(shown):
            y = top + row * pitch
            box = Box(server.x0 + padding, y, server.x1 - padding, y + pitch - padding)
            yield from self._draw_job(f"{key} job {row}", job, box)
        if hidden := len(jobs) - len(shown):
            x = server.x0 + 2 * padding
            yield Text(f"{key} more", x, bottom - pitch / 2, f"+{hidden}", self._theme.muted, self._fonts.label)

    def _choose_job_colours(self, job: QueuedJob) -> tuple[str, str]:
        """Return the colours of a job's background and text."""
        match job.phase:
            case "running":
                return self._choose_run_colour([job.name]), self._theme.panel
            case "done":
                return self._tint(self._theme.success), self._theme.success
            case "lost":
                return self._theme.panel, self._theme.violation_colour
            case _:
                return self._theme.border, self._theme.ink

    def _draw_job(self, key: str, job: QueuedJob, box: Box) -> Iterator[Shape]:
        fill, ink = self._choose_job_colours(job)
        left = box.x0 + 4 * self._scale
        right = box.x1 - 4 * self._scale
        y = (box.y0 + box.y1) / 2
        name_end = min(right, left + self._context.measure(job.name, self._fonts.name))
        yield Rect(key, *box, fill, radius=4, background=self._theme.panel)
        yield Text(f"{key} name", left, y, job.name, ink, self._fonts.name, max_width=right - left)
        phase = job.describe_phase(self._translate)
        yield Text(f"{key} phase", right, y, phase, ink, self._fonts.label, "e", right - name_end - 2)
        if job.phase == "lost":
            yield Line(f"{key} strike", ((left - 2, y), (name_end + 2, y)), ink, 2, layer=ZOrder.MARKS)

    # Workers, clients and the outcome

    def _draw_caller(self, caller: Caller, box: Box) -> Iterator[Shape]:
        key = f"caller {caller.name} {caller.node}"
        has_job = caller.activity in ("running", "done")
        colour = self._choose_run_colour(caller.jobs) if has_job else self._theme.muted
        if caller.activity == "submitting":
            yield from self._draw_client(key, caller, box)
        else:
            yield from self._draw_worker(key, caller, box, colour)
        if caller.node in self._server_boxes:
            server = self._server_boxes[caller.node]
            at_server = ((server.x0 + server.x1) / 2, server.y1 + 2)
            at_caller = ((box.x0 + box.x1) / 2, box.y0 - 2)
            start, end = (at_server, at_caller) if caller.activity == "running" else (at_caller, at_server)
            yield from self._draw_arrow(f"{key} arrow", start, end, colour, carries_jobs=bool(caller.jobs))

    def _draw_client(self, key: str, client: Caller, box: Box) -> Iterator[Shape]:
        ink = self._theme.muted
        x = (box.x0 + box.x1) / 2
        y = self._y(CALLER_ROW[0] + 19)
        yield Circle(f"{key} head", x, y - 7 * self._scale, 7 * self._scale, ink, background=self._theme.panel)
        yield self._draw_symbol(f"{key} body", (x, y), SHOULDERS_VERTICES, 13, ink)
        width = box.width + 2 * MARGIN * self._scale
        role = client.describe_role(self._translate)
        yield Text(f"{key} role", x, self._y(CALLER_ROW[1] - 26), role, ink, self._fonts.name, "center", width)
        doing = client.describe_activity(self._translate)
        yield Text(f"{key} activity", x, self._y(CALLER_ROW[1] - 11), doing, ink, self._fonts.label, "center", width)

    def _draw_worker(self, key: str, worker: Caller, box: Box, colour: str) -> Iterator[Shape]:
        """Draw the usual tile, but with the jobs that the worker received. The servers may disagree about leases."""
        theme = self._theme
        is_running = worker.activity == "running"
        padding = 4 * self._scale
        left = box.x0 + 2 * padding
        yield worker_tiles.draw_living_frame(theme, f"{key} tile", box, has_jobs=is_running)
        y = self._y(CALLER_ROW[0] + 17)
        role = worker.describe_role(self._translate)
        yield Text(f"{key} role", left, y, role, theme.ink, self._fonts.name, max_width=box.x1 - left)
        if sign := {"unanswered": HOURGLASS_VERTICES, "done": glyphs.CHECK_MARK_VERTICES}.get(worker.activity):
            yield self._draw_symbol(f"{key} sign", (box.x1 - 3 * padding, y), sign, 6, colour)
        row = Box(box.x0 + padding, self._y(CALLER_ROW[0] + 34), box.x1 - padding, box.y1 - padding)
        if is_running:
            yield Rect(key, *row, colour, radius=4, layer=ZOrder.NODES)
        doing = worker.describe_activity(self._translate)
        ink = theme.panel if is_running else colour
        yield Text(
            f"{key} activity", left, (row.y0 + row.y1) / 2, doing, ink, self._fonts.label, max_width=box.x1 - left
        )

    def _draw_arrow(self, key: str, start: Point, end: Point, colour: str, *, carries_jobs: bool) -> Iterator[Shape]:
        angle = math.atan2(end[1] - start[1], end[0] - start[0])
        neck = (end[0] - 8 * self._scale * math.cos(angle), end[1] - 8 * self._scale * math.sin(angle))
        if carries_jobs:
            yield Line(key, (start, neck), colour, 3 * self._scale)
        else:
            yield Line(key, (start, neck), colour, 2, dash=(4, 4))
        yield self._draw_symbol(f"{key} head", end, glyphs.rotate_polygon(ARROWHEAD_VERTICES, angle), 10, colour)

    def _draw_notice(self) -> Text:
        """Draw the window's notice, such as the error of a step, in the place of the outcome."""
        context = self._context
        text = context.word_hint(context.view.notice)
        y = self._y(sum(OUTCOME_ROW) / 2)
        return Text("hint", context.width / 2, y, text, self._theme.ink, "label", "center", context.width - 2 * MARGIN)

    def _draw_outcome(self, outcome: RunCount) -> Iterator[Shape]:
        colour = self._choose_run_colour([outcome.job])
        top, bottom = map(self._y, OUTCOME_ROW)
        box = Box(MARGIN * self._scale, top, self._context.width - MARGIN * self._scale, bottom)
        yield Rect("outcome", *box, self._tint(colour), radius=6, background=self._theme.panel)
        font = self._fonts.outcome
        text = self._context.truncate_text(outcome.describe(self._translate), font, box.width * 0.8)
        x = (self._context.width - self._context.measure(text, font)) / 2
        y = (top + bottom) / 2
        mark = glyphs.CHECK_MARK_VERTICES if outcome.count == 1 else glyphs.CROSS_VERTICES
        yield self._draw_symbol("outcome mark", (x - 6 * self._scale, y), mark, 16, colour)
        yield Text("outcome text", x + 12 * self._scale, y, text, colour, font)
