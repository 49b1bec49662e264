"""The playback controls above the timeline: step, skip to a notable event, pause, resume and set the speed."""

from collections.abc import Iterator
from typing import Final

from glassraft.gui.controllers.key_bindings import BINDINGS_BY_KEY_NAME
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, ClickableArea, DisplayList, Point, Polygon, Rect, Shape, Text, ZOrder
from glassraft.gui.playback.playback import PLAYBACK_SPEEDS
from glassraft.gui.scene.render_context import RenderContext

CONTROLS_CENTRE_Y: Final = 22.0
FIRST_BUTTON_X: Final = 80.0
BUTTON_SPACING: Final = 30.0
PAUSE_BUTTON_RADIUS: Final = 12.0
MIN_WIDTH_FOR_STATUS_TEXT: Final = 570.0

DISPLAY_LAG_WARNING_S: Final = 1.5
"""Seconds by which the display may fall behind a running cluster before it shows how far behind it is."""

SLOW_POLLING_NOTICE: Final = "updating every 2 s to leave CPU time for the nodes; move the pointer for full rate"

_FORWARD_ICON: Final[tuple[Point, ...]] = ((-4.5, -6), (5.5, 0), (-4.5, 6))
_BACKWARD_ICON: Final[tuple[Point, ...]] = tuple((-x, y) for x, y in _FORWARD_ICON)

PLAYBACK_BUTTONS: Final = (
    ("[", _BACKWARD_ICON, -7.5),
    (",", _BACKWARD_ICON, None),
    (" ", (), None),
    (".", _FORWARD_ICON, None),
    ("]", _FORWARD_ICON, 7.5),
)
"""For each playback button: its shortcut key, its icon, and the x offset of the bar in a skip icon (or None)."""


def draw(context: RenderContext) -> DisplayList:
    """Draw the playback buttons, the displayed time and the status text."""
    shapes: list[Shape] = []
    areas: list[ClickableArea] = []
    for i, (key, icon, bar) in enumerate(PLAYBACK_BUTTONS):
        x = FIRST_BUTTON_X + i * BUTTON_SPACING
        is_hovered = context.view.hovered == ("key", key)
        shapes += (
            _draw_step_button(context, key, x, icon, bar, is_hovered=is_hovered)
            if icon
            else _draw_play_pause_button(context, x, is_hovered=is_hovered)
        )
        areas.append(
            ClickableArea(
                ("key", key),
                Box(x - BUTTON_SPACING / 2, CONTROLS_CENTRE_Y - 15, x + BUTTON_SPACING / 2, CONTROLS_CENTRE_Y + 15),
            )
        )
    left = FIRST_BUTTON_X + len(PLAYBACK_BUTTONS) * BUTTON_SPACING
    text, colour = _time_label_and_colour(context)
    shapes.append(Text("live", left, CONTROLS_CENTRE_Y, text, colour, "strong"))
    status = list(_draw_status_text(context, areas)) if context.width >= MIN_WIDTH_FOR_STATUS_TEXT else []
    right = min((each.x - context.measure(each.text, each.font) for each in status), default=context.width)
    left += context.measure(text, "strong") + 18
    back = f"{_name_way_back(context)}  {BINDINGS_BY_KEY_NAME['n'].label}"
    width = context.measure(back, "strong")
    if context.model is not context.latest_cluster_model and left + width < right:  # A button's help can be too wide.
        colour = context.theme.ink if context.view.hovered == ("key", "n") else context.theme.success
        shapes.append(Text("to present", left, CONTROLS_CENTRE_Y, back, colour, "strong"))
        areas.append(
            ClickableArea(("key", "n"), Box(left - 6, CONTROLS_CENTRE_Y - 13, left + width + 6, CONTROLS_CENTRE_Y + 13))
        )
    return DisplayList((*shapes, *status), tuple(areas))


def _name_way_back(context: RenderContext) -> str:
    if context.view.is_looking_back_from_hold:
        return "back to the held entry"
    return "back to live" if context.features.is_live else "to the end"


def is_playing(context: RenderContext) -> bool:
    """Return whether the displayed time advances."""
    return (context.features.is_live and context.shows_latest_state) or (
        context.playback is not None and context.playback.is_playing
    )


def _draw_step_button(
    context: RenderContext, key: str, x: float, icon: tuple[Point, ...], bar: float | None, *, is_hovered: bool
) -> Iterator[Shape]:
    colour = context.theme.ink if is_hovered else context.theme.muted
    yield Polygon(f"time {key}", x, CONTROLS_CENTRE_Y, icon, fill=colour)
    if bar is not None:
        yield Rect(
            f"time {key} bar", x + bar - 1, CONTROLS_CENTRE_Y - 6, x + bar + 1, CONTROLS_CENTRE_Y + 6, fill=colour
        )


def _draw_play_pause_button(context: RenderContext, x: float, *, is_hovered: bool) -> Iterator[Shape]:
    theme = context.theme
    fill = theme.button_hover if is_hovered else theme.button
    yield Circle("time hold", x, CONTROLS_CENTRE_Y, PAUSE_BUTTON_RADIUS, fill=fill, background=theme.panel)
    is_running = is_playing(context)
    for number, left in enumerate((-4.0, 1.5)):
        half = 4.5 if is_running else 0.0
        yield Rect(
            f"time hold bar {number}",
            x + left,
            CONTROLS_CENTRE_Y - half,
            x + left + (2.5 if is_running else 0.0),
            CONTROLS_CENTRE_Y + half,
            fill=theme.button_text if is_running else "",
            layer=ZOrder.TOP,
        )
    if not is_running:
        corners = ((-3.0, -5.0), (5.0, 0.0), (-3.0, 5.0))
        yield Polygon("time hold go", x, CONTROLS_CENTRE_Y, corners, fill=theme.button_text, layer=ZOrder.TOP)


def _time_label_and_colour(context: RenderContext) -> tuple[str, str]:
    """Return the label for the displayed time, such as "live" or "12.840 s", and its colour."""
    if context.shows_latest_state:
        if context.playback is not None and context.playback.lag_s is not None:
            return f"{context.playback.lag_s:.0f} s behind", context.theme.ink
        if context.features.is_live and context.model.event_replay_lag_s > DISPLAY_LAG_WARNING_S:
            return f"{context.model.event_replay_lag_s:.0f} s behind", context.theme.ink
        return ("live", context.theme.success) if context.features.is_live else ("recorded", context.theme.muted)
    return f"{context.format_elapsed_time(context.model.now)} s", context.theme.ink


def _draw_status_text(context: RenderContext, areas: list[ClickableArea]) -> Iterator[Text]:
    """Draw the text at the right: a hovered button's help, the time range, or the speeds (clickable, via `areas`)."""
    right, theme = context.width - 24, context.theme
    hovered = [BINDINGS_BY_KEY_NAME[key] for key, _, _ in PLAYBACK_BUTTONS if context.view.hovered == ("key", key)]
    if hovered:
        text = f"{hovered[0].description}  {hovered[0].label}"
        yield Text("range", right, CONTROLS_CENTRE_Y, text, theme.muted, "label", "e")
    elif context.is_polling_slowly:
        yield Text("range", right, CONTROLS_CENTRE_Y, SLOW_POLLING_NOTICE, theme.ink, "label", "e")
    elif context.playback is None or context.shows_latest_state:
        text = "the last 30 s" if context.features.is_live else "the whole run"
        yield Text("range", right, CONTROLS_CENTRE_Y, text, theme.muted, "label", "e")
    else:
        for index, speed in reversed(list(enumerate(PLAYBACK_SPEEDS))):
            text, is_chosen = "1x" if speed == 1 else f"1/{1 / speed:.0f}", speed == context.playback.speed
            colour = theme.ink if is_chosen or context.view.hovered == ("speed", index) else theme.muted
            yield Text(
                f"speed {index}", right, CONTROLS_CENTRE_Y, text, colour, "strong" if is_chosen else "label", "e"
            )
            left = right - context.measure(text, "strong")
            box = Box(left - 4, CONTROLS_CENTRE_Y - 13, right + 4, CONTROLS_CENTRE_Y + 13)
            areas.append(ClickableArea(("speed", index), box))
            right = left - 8
