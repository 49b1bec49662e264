"""The strip of workers: a tile for each, with its jobs, their fencing tokens and a bar for each lease.

As with nodes, a dead worker is grey and dotted, and a paused one is hatched. A bar is green while its lease is being
renewed, brown once nothing renews it, and grey while lease time is frozen.
"""

import math
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Line, Rect, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import Theme, blend_colours
from glassraft.gui.drawing.worker_layout import StripStyle, WorkerStrip, layout_tiles
from glassraft.gui.model.workers import Ending, Lease, Worker
from glassraft.gui.narration import worker_text
from glassraft.gui.scene.buttons import draw_button
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.view_state import ClickTarget
from glassraft.util.console import escape_to_single_line

ADD_WORKER_TARGET: Final = ("add worker",)
MORE_WORKERS_TARGET: Final = ("more workers",)

MIN_WIDE_TILE_WIDTH: Final = 215.0
"""The width from which a tile has larger type, and a label next to each bar."""
WORD_GAP: Final = 6.0
MIN_BAR_WIDTH: Final = 24.0
HATCH_SPACING: Final = 8
LOW_LEASE_FRACTION: Final = 0.4
"""A worker renews a lease after a third of its length, so less than this is left only if a renewal is overdue."""
FROZEN_LABEL: Final = "frozen"


class Tile(NamedTuple):
    worker: Worker
    box: Box


class PlacedWorkers(NamedTuple):
    tiles: Sequence[Tile]
    hidden_count: int
    buttons: Box | None


def place_workers(context: RenderContext, strip: WorkerStrip) -> PlacedWorkers:
    """Return the page of workers that the user has turned to."""
    workers = context.model.workers.list_workers()
    boxes, buttons = layout_tiles(strip, len(workers), has_add_button=_has_add_button(context))
    pages = max(1, math.ceil(len(workers) / len(boxes)))
    first = max(0, min(context.view.worker_page % pages * len(boxes), len(workers) - len(boxes)))
    tiles = [Tile(*each) for each in zip(workers[first:], boxes, strict=False)]
    return PlacedWorkers(tiles, len(workers) - len(tiles), buttons)


def draw(context: RenderContext, strip: WorkerStrip, placed: PlacedWorkers) -> DisplayList:
    model = context.model
    is_busy, are_leases_known = worker_text.is_cluster_busy(model), worker_text.are_all_leases_known(model)
    shapes: list[Shape] = []
    areas = []
    for number, tile in enumerate(placed.tiles):
        painter = _TilePainter(context, strip.style, f"worker {number}", tile)
        shapes += painter.draw(is_busy=is_busy, are_leases_known=are_leases_known)
        areas.append(ClickableArea(("worker", tile.worker.name), tile.box))
    for target, label, box in _place_buttons(context, strip, placed):
        is_hovered = context.view.hovered == target
        shapes += draw_button(context.theme, str(target[0]), label, box, background="", is_hovered=is_hovered)
        areas.append(ClickableArea(target, box))
    return DisplayList(tuple(shapes), tuple(areas))


def draw_living_frame(theme: Theme, key: str, box: Box, *, has_jobs: bool, is_hovered: bool = False) -> Rect:
    """Draw the empty tile of a worker that is not dead."""
    outline = theme.ink if is_hovered else theme.timer if has_jobs else theme.dead_outline
    return Rect(key, *box, blend_colours(theme.highlight, theme.panel, 0.45), outline, 1, 5, layer=ZOrder.MASKS)


def hover_hint(context: RenderContext) -> str:
    """Return the help text for the part of the strip that is under the pointer, or ""."""
    match context.view.hovered:
        case ("worker", str(name)) if (worker := context.model.workers.find_worker(name)) is not None:
            if not _can_click(context, worker):
                return f"worker {escape_to_single_line(name)}"
            verb = "restart" if worker.is_dead else "resume" if worker.state == "paused" else "kill"
            return f"click to {verb} {worker.short_name}, right-click for more"
        case ("add worker",):
            return "click to start another worker"
        case ("more workers",):
            return "click to show the next workers"
    return ""


def _has_add_button(context: RenderContext) -> bool:
    """Return whether there is such a button. It stays while it would be rejected, so that the tiles do not move."""
    return context.features.can_control_workers and context.lesson_runner is None


def _can_click(context: RenderContext, worker: Worker) -> bool:
    return context.does_click_kill_worker and worker.is_local


def _place_buttons(
    context: RenderContext, strip: WorkerStrip, placed: PlacedWorkers
) -> Iterator[tuple[ClickTarget, str, Box]]:
    column = placed.buttons
    if column is None:
        return
    buttons: list[tuple[ClickTarget, str]] = []
    if _has_add_button(context):
        buttons.append((ADD_WORKER_TARGET, "+ Add" if strip.is_narrow else "+ Worker"))
    if count := placed.hidden_count:
        label = f"{count} more"
        buttons.append((MORE_WORKERS_TARGET, label if context.measure(label, "strong") < column.width else f"+{count}"))
    gap = strip.style.padding + 1
    height = min(30.0, (column.height + gap) // max(1, len(buttons)) - gap)
    top = column.y0 + (column.height - len(buttons) * (height + gap) + gap) // 2
    for target, label in buttons:
        yield target, label, column._replace(y0=top, y1=top + height)
        top += height + gap


class _TilePainter:
    """Draws one worker."""

    def __init__(self, context: RenderContext, style: StripStyle, key: str, tile: Tile) -> None:
        self._context = context
        self._theme = context.theme
        self._style = style
        self._key = key
        self._worker, self._box = tile
        self._is_wide = tile.box.width >= MIN_WIDE_TILE_WIDTH and style.line_height > 14
        self._font, self._strong_font = ("lesson", "lesson strong") if self._is_wide else ("label", "strong")
        margin = 10 if self._is_wide else 6
        self._left = tile.box.x0 + margin
        self._right = tile.box.x1 - margin
        self._is_down = tile.worker.is_dead or tile.worker.state == "gone"

    def draw(self, *, is_busy: bool, are_leases_known: bool) -> Iterator[Shape]:
        style = self._style
        yield from self._draw_frame()
        y = self._box.y0 + style.padding + style.line_height // 2
        yield from self._draw_name_and_state(y, are_leases_known=are_leases_known)
        y += style.line_height + style.padding
        for row, attempt in enumerate(
            worker_text.choose_attempts(self._context.model, self._worker, style.job_rows, is_busy=is_busy)
        ):
            yield from self._draw_attempt(f"{self._key} row {row}", attempt, y + row * style.row_height)

    def _draw_frame(self) -> Iterator[Shape]:
        theme, key, box = self._theme, self._key, self._box
        is_hovered = self._context.view.hovered == ("worker", self._worker.name)
        if self._is_down:
            x0, y0, x1, y1 = box.x0 + 1, box.y0 + 1, box.x1 - 1, box.y1 - 1
            corners = (x0, y0), (x1, y0), (x1, y1), (x0, y1), (x0, y0)
            yield Rect(key, *box, theme.dead_fill, radius=5, layer=ZOrder.MASKS)
            outline = theme.muted if is_hovered else theme.dead_outline
            yield Line(f"{key} dots", corners, outline, 2, (2, 3), ZOrder.NODES)
            return
        frame = draw_living_frame(theme, key, box, has_jobs=bool(self._worker.leases_by_job), is_hovered=is_hovered)
        yield frame
        if self._worker.state == "paused":
            yield from self._draw_hatching(blend_colours(theme.muted, frame.fill, 0.3))

    def _draw_hatching(self, colour: str) -> Iterator[Shape]:
        """Hatch only the line with the name, so that the jobs stay legible."""
        box = self._box
        top, height = box.y0 + 2, self._style.line_height + self._style.padding - 2
        for x in range(round(box.x0) + 3, round(box.x1 - height) - 2, HATCH_SPACING):
            points = (x, top + height), (x + height, top)
            yield Line(f"{self._key} hatch {x}", points, colour, 1, layer=ZOrder.NODES)

    def _draw_name_and_state(self, y: float, *, are_leases_known: bool) -> Iterator[Shape]:
        context, theme, worker = self._context, self._theme, self._worker
        states = worker_text.word_state(
            worker,
            are_leases_known=are_leases_known,
            can_click=_can_click(context, worker),
            is_frozen=not context.model.workers.clock.is_running and not self._is_wide,  # A wide bar has a label.
        )
        if context.playground_step is not None and context.shows_latest_state and not context.is_simulation_running:
            states = worker_text.word_fruitless_claim(context.playground_step, worker) or states
        states = [context.word_hint(each) for each in states]
        name = worker.short_name
        has_title = len(name) <= 3 and self._right - self._left >= context.measure("worker w10 starting", self._font)
        if has_title:
            name = f"worker {name}"
        room = self._right - self._left - WORD_GAP
        state = self._choose(states, "label", room - context.measure(name, self._strong_font))
        ink = theme.muted if self._is_down else theme.ink
        name = self._fit_name(name, room - context.measure(state, "label"))
        yield Text(f"{self._key} name", self._left, y, name, ink, self._strong_font)
        if state:
            colour = theme.ink if self._is_down or worker.state == "paused" else theme.muted
            yield Text(f"{self._key} state", self._right, y, state, colour, "label", "e")

    def _fit_name(self, name: str, room: float) -> str:
        """Cut the middle out of a name until it fits. Its end, a number or a process ID, is the most distinctive."""
        shorter = (f"{name[: kept // 3]}…{name[kept // 3 - kept :]}" for kept in range(len(name) - 2, 1, -1))
        return self._choose([name, *shorter], self._strong_font, room)

    def _draw_attempt(self, key: str, attempt: Lease | Ending, y: float) -> Iterator[Shape]:
        """Draw a job and its token, and below them its lease or its outcome. Its payments go wherever there is room."""
        context, theme = self._context, self._theme
        is_current = isinstance(attempt, Lease) and not attempt.is_orphaned
        ink = theme.ink if is_current else theme.muted
        job, token = f"job {attempt.name}", f"token {attempt.token}"
        room = self._right - self._left - WORD_GAP
        token = self._choose((token, f"#{attempt.token}"), self._font, room - context.measure(job, self._strong_font))
        job_width = min(context.measure(job, self._strong_font), room - context.measure(token, self._font))
        x = self._left + job_width + WORD_GAP
        yield Text(f"{key} job", self._left, y, job, ink, self._strong_font, max_width=job_width)
        yield Text(f"{key} token", x, y, token, ink, self._font)
        below, right = y + self._style.line_height, self._right
        if payment := worker_text.find_payment(context.model, attempt):
            room = right - x - context.measure(token, self._font) - WORD_GAP
            room_below = right - self._left - self._measure_second_line(attempt) - WORD_GAP
            text = self._choose(worker_text.word_payment(payment), "strong", max(room, room_below))
            width = context.measure(text, "strong")
            colour = theme.violation_colour if payment.count > 1 else theme.success
            if width <= room:
                yield Text(f"{key} payment", right, y, text, colour, "strong", "e")
            elif width <= room_below:
                yield Text(f"{key} payment", right, below, text, colour, "strong", "e")
                right -= width + WORD_GAP
        if isinstance(attempt, Lease):
            yield from self._draw_lease(key, attempt, below, right)
        else:
            yield self._draw_ending(key, attempt, below, right)

    def _measure_second_line(self, attempt: Lease | Ending) -> float:
        if isinstance(attempt, Lease):
            return MIN_BAR_WIDTH
        return self._context.measure(worker_text.word_ending(self._worker, attempt)[-1], _choose_font(attempt))

    def _draw_ending(self, key: str, ending: Ending, y: float, right: float) -> Text:
        font, room = _choose_font(ending), right - self._left
        text = self._choose(worker_text.word_ending(self._worker, ending), font, room)
        colour = self._theme.warning if font == "strong" else self._theme.muted
        return Text(f"{key} outcome", self._left, y, text, colour, font, max_width=room)

    def _draw_lease(self, key: str, lease: Lease, y: float, right: float) -> Iterator[Shape]:
        """Draw the bar, which changes in whole pixels. An old event file does not have its length."""
        context, theme, workers = self._context, self._theme, self._context.model.workers
        remaining_ms = workers.remaining_ms(lease, context.model.now)
        if remaining_ms is None or lease.length_ms is None:
            return
        fraction = min(1.0, remaining_ms / max(1, lease.length_ms))
        is_frozen = not workers.clock.is_running
        is_renewed = fraction >= LOW_LEASE_FRACTION and not lease.is_orphaned and self._worker.state != "paused"
        colour = theme.timer if is_frozen else theme.success if is_renewed else theme.warning
        left = self._left
        label_width = context.measure("lease", "label") + WORD_GAP
        time_width = context.measure(FROZEN_LABEL, "strong") + WORD_GAP
        if right - left - time_width >= MIN_BAR_WIDTH:
            text = FROZEN_LABEL if is_frozen else worker_text.word_remaining_time(remaining_ms)
            ink, font = (theme.ink, "strong") if is_frozen else (theme.muted, "label")
            yield Text(f"{key} time", right, y, text, ink, font, "e")
            right -= time_width
        if right - left - label_width >= 2 * MIN_BAR_WIDTH:
            yield Text(f"{key} label", left, y, "lease", theme.muted, "label")
            left += label_width
        half_height = 4 if self._is_wide else 3
        bar = Box(round(left), y - half_height + 1, round(right), y + half_height + 1)
        yield Rect(f"{key} track", *bar, theme.border)
        if width := round(fraction * bar.width):
            yield Rect(f"{key} bar", *bar._replace(x1=bar.x0 + width), colour, layer=ZOrder.TEXT)

    def _choose(self, wordings: Sequence[str], font: str, room: float) -> str:
        return next((each for each in wordings if self._context.measure(each, font) <= room), wordings[-1])


def _choose_font(ending: Ending) -> str:
    return "strong" if ending.outcome in ("expired", "rejected", "failed") else "label"
