"""The controls of time, above the time strip: to and fro by steps and turns, stand still, go on, how fast."""

from collections.abc import Iterator
from typing import Final

from glassraft.gui.controllers.keys import NAMED
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, Layer, Picture, Point, Polygon, Rect, Shape, Spot, Text
from glassraft.gui.scene.context import Stage

MIDDLE: Final = 22.0
FIRST: Final = 92.0
PITCH: Final = 33.0
HOLD_RADIUS: Final = 12.0

BEHIND_S: Final = 1.5
"""A picture that lags so far says so."""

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
"""Each by its key, with its figure, and where its bar stands, if it has one."""


def picture(stage: Stage) -> Picture:
    """The row of controls, what time it is, and what the control that is pointed at does."""
    shapes: list[Shape] = []
    spots: list[Spot] = []
    for at, (key, figure, bar) in enumerate(CONTROLS):
        x = FIRST + at * PITCH
        over = stage.view.over == ("key", key)
        shapes += _step(stage, key, x, figure, bar, over=over) if figure else _hold(stage, x, over=over)
        spots.append(Spot(("key", key), Box(x - PITCH / 2, MIDDLE - 15, x + PITCH / 2, MIDDLE + 15)))
    left = FIRST + len(CONTROLS) * PITCH
    words, colour = _where(stage)
    shapes.append(Text("live", left, MIDDLE, words, colour, "strong"))
    if not stage.is_present:
        left += stage.measure(words, "strong") + 18
        back = f"{'back to live' if stage.offer.live else 'to the end'}  {NAMED['n'].cap}"
        colour = stage.theme.ink if stage.view.over == ("key", "n") else stage.theme.live
        shapes.append(Text("to present", left, MIDDLE, back, colour, "strong"))
        width = stage.measure(back, "strong")
        spots.append(Spot(("key", "n"), Box(left - 6, MIDDLE - 13, left + width + 6, MIDDLE + 13)))
    return Picture((*shapes, *_right(stage, spots)), tuple(spots))


def _moves(stage: Stage) -> bool:
    return (stage.offer.live and stage.is_present) or (stage.playback is not None and stage.playback.plays)


def _step(
    stage: Stage, key: str, x: float, figure: tuple[Point, ...], bar: float | None, *, over: bool
) -> Iterator[Shape]:
    colour = stage.theme.ink if over else stage.theme.muted
    yield Polygon(f"time {key}", x, MIDDLE, figure, fill=colour)
    if bar is not None:
        yield Rect(f"time {key} bar", x + bar - 1, MIDDLE - 6, x + bar + 1, MIDDLE + 6, fill=colour)


def _hold(stage: Stage, x: float, *, over: bool) -> Iterator[Shape]:
    """A button that stops time, or lets it go on."""
    theme = stage.theme
    fill = theme.button_over if over else theme.button
    yield Circle("time hold", x, MIDDLE, HOLD_RADIUS, fill=fill, ground=theme.panel)
    moves = _moves(stage)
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


def _where(stage: Stage) -> tuple[str, str]:
    """Which moment is shown, and the colour for that."""
    if stage.is_present:
        if stage.offer.live and stage.model.behind_s > BEHIND_S:
            return f"{stage.model.behind_s:.0f} s behind", stage.theme.ink
        return ("live", stage.theme.live) if stage.offer.live else ("recorded", stage.theme.muted)
    return f"{stage.clock(stage.model.now)} s", stage.theme.ink


def _right(stage: Stage, spots: list[Spot]) -> Iterator[Shape]:
    """What a control does, while it is pointed at; else how much is shown, or how fast the past is played."""
    right, theme = stage.width - 24, stage.theme
    pointed_at = [NAMED[key] for key, _, _ in CONTROLS if stage.view.over == ("key", key)]
    if pointed_at:
        words = f"{pointed_at[0].words}  {pointed_at[0].cap}"
        yield Text("range", right, MIDDLE, words, theme.muted, "label", "e")
    elif stage.glances:
        yield Text("range", right, MIDDLE, GLANCES, theme.ink, "label", "e")
    elif stage.playback is None or stage.is_present:
        words = "the last 30 s" if stage.offer.live else "the whole run"
        yield Text("range", right, MIDDLE, words, theme.muted, "label", "e")
    else:
        speed = stage.playback.speed
        words = "speed: real time" if speed == 1 else f"speed: 1/{1 / speed:.0f} of real time"
        colour = theme.ink if stage.view.over == ("speed",) else theme.muted
        yield Text("range", right, MIDDLE, words, colour, "label", "e")
        width = stage.measure(words, "label")
        spots.append(Spot(("speed",), Box(right - width - 6, MIDDLE - 13, right + 6, MIDDLE + 13)))
