"""The playback controls above the timeline: step, skip to a notable event, pause, resume and set the speed."""

from collections.abc import Iterator
from typing import Final

from glassraft.gui.controllers.keys import NAMED
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, DisplayList, Layer, Point, Polygon, Rect, Shape, Spot, Text
from glassraft.gui.scene.context import RenderContext

MIDDLE: Final = 22.0
FIRST: Final = 92.0
PITCH: Final = 33.0
HOLD_RADIUS: Final = 12.0

BEHIND_S: Final = 1.5
"""Seconds that the display may lag behind a live cluster before the lag is reported."""

GLANCES: Final = "the nodes need this machine: a glance every 2 seconds, until you move the pointer"

_POINTS_ON: Final[tuple[Point, ...]] = ((-4.5, -6), (5.5, 0), (-4.5, 6))
_POINTS_BACK: Final[tuple[Point, ...]] = tuple((-x, y) for x, y in _POINTS_ON)

CONTROLS: Final = (
    ("[", _POINTS_BACK, -7.5),
    (",", _POINTS_BACK, None),
    (" ", (), None),
    (".", _POINTS_ON, None),
    ("]", _POINTS_ON, 7.5),
)
"""The shortcut key, icon and x offset of the icon's bar (or None) for each playback button."""


def picture(context: RenderContext) -> DisplayList:
    """Draw the playback buttons, the displayed time and the status text."""
    shapes: list[Shape] = []
    spots: list[Spot] = []
    for at, (key, figure, bar) in enumerate(CONTROLS):
        x = FIRST + at * PITCH
        over = context.view.over == ("key", key)
        shapes += _step(context, key, x, figure, bar, over=over) if figure else _hold(context, x, over=over)
        spots.append(Spot(("key", key), Box(x - PITCH / 2, MIDDLE - 15, x + PITCH / 2, MIDDLE + 15)))
    left = FIRST + len(CONTROLS) * PITCH
    words, colour = _where(context)
    shapes.append(Text("live", left, MIDDLE, words, colour, "strong"))
    if not context.is_present:
        left += context.measure(words, "strong") + 18
        back = f"{'back to live' if context.offer.live else 'to the end'}  {NAMED['n'].cap}"
        colour = context.theme.ink if context.view.over == ("key", "n") else context.theme.live
        shapes.append(Text("to present", left, MIDDLE, back, colour, "strong"))
        width = context.measure(back, "strong")
        spots.append(Spot(("key", "n"), Box(left - 6, MIDDLE - 13, left + width + 6, MIDDLE + 13)))
    return DisplayList((*shapes, *_right(context, spots)), tuple(spots))


def _moves(context: RenderContext) -> bool:
    return (context.offer.live and context.is_present) or (
        context.playback is not None and context.playback.plays
    )


def _step(
    context: RenderContext, key: str, x: float, figure: tuple[Point, ...], bar: float | None, *, over: bool
) -> Iterator[Shape]:
    colour = context.theme.ink if over else context.theme.muted
    yield Polygon(f"time {key}", x, MIDDLE, figure, fill=colour)
    if bar is not None:
        yield Rect(f"time {key} bar", x + bar - 1, MIDDLE - 6, x + bar + 1, MIDDLE + 6, fill=colour)


def _hold(context: RenderContext, x: float, *, over: bool) -> Iterator[Shape]:
    theme = context.theme
    fill = theme.button_over if over else theme.button
    yield Circle("time hold", x, MIDDLE, HOLD_RADIUS, fill=fill, ground=theme.panel)
    moves = _moves(context)
    for number, left in enumerate((-4.0, 1.5)):
        half = 4.5 if moves else 0.0
        yield Rect(
            f"time hold bar {number}",
            x + left,
            MIDDLE - half,
            x + left + (2.5 if moves else 0.0),
            MIDDLE + half,
            fill=theme.button_text if moves else "",
            layer=Layer.TOP,
        )
    if not moves:
        corners = ((-3.0, -5.0), (5.0, 0.0), (-3.0, 5.0))
        yield Polygon("time hold go", x, MIDDLE, corners, fill=theme.button_text, layer=Layer.TOP)


def _where(context: RenderContext) -> tuple[str, str]:
    """Return the label for the displayed time, such as "live" or "12.840 s", and its colour."""
    if context.is_present:
        if context.offer.live and context.model.behind_s > BEHIND_S:
            return f"{context.model.behind_s:.0f} s behind", context.theme.ink
        return ("live", context.theme.live) if context.offer.live else ("recorded", context.theme.muted)
    return f"{context.clock(context.model.now)} s", context.theme.ink


def _right(context: RenderContext, spots: list[Spot]) -> Iterator[Shape]:
    """Draw the hovered button's hint, the time range or the playback speed, whose hit area is added to `areas`."""
    right, theme = context.width - 24, context.theme
    pointed_at = [NAMED[key] for key, _, _ in CONTROLS if context.view.over == ("key", key)]
    if pointed_at:
        words = f"{pointed_at[0].words}  {pointed_at[0].cap}"
        yield Text("range", right, MIDDLE, words, theme.muted, "label", "e")
    elif context.glances:
        yield Text("range", right, MIDDLE, GLANCES, theme.ink, "label", "e")
    elif context.playback is None or context.is_present:
        words = "the last 30 s" if context.offer.live else "the whole run"
        yield Text("range", right, MIDDLE, words, theme.muted, "label", "e")
    else:
        speed = context.playback.speed
        words = "speed: real time" if speed == 1 else f"speed: 1/{1 / speed:.0f} of real time"
        colour = theme.ink if context.view.over == ("speed",) else theme.muted
        yield Text("range", right, MIDDLE, words, colour, "label", "e")
        width = context.measure(words, "label")
        spots.append(Spot(("speed",), Box(right - width - 6, MIDDLE - 13, right + 6, MIDDLE + 13)))
