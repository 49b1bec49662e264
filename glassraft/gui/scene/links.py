"""Drawing of the links between nodes, their injected faults, and the lasso that partitions the network."""

import math
from collections.abc import Iterator, Sequence
from itertools import combinations

from glassraft.events.link_faults import WHOLE, LinkFault
from glassraft.gui.drawing.layout import Box, Ring, encloses, ring
from glassraft.gui.drawing.shapes import Circle, Layer, Line, Polygon, Rect, Shape, Spot, Text
from glassraft.gui.narration import phrases
from glassraft.gui.narration.link_text import label, summary
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.context import RenderContext

ASIDE = 0.13
"""Offset of a one-directional fault's marker towards the receiver, as a fraction of the link's length."""

TRIED = (0.0, 0.06, -0.06, 0.12, -0.12, 0.18, -0.18)
"""Shifts to try when a caption would hide a fault marker, as fractions of the link's length."""

LEFT, MIDDLE = 15.0, 45.0
"""Position of the line of text that summarises the active link faults."""


def shapes(context: RenderContext, places: Ring, link: tuple[int, int]) -> Iterator[Shape]:
    """Draw a link with its faults: a cross if cut, a blocked arrow if cut one way, or its delay and loss."""
    theme, key, model = context.theme, f"link {link[0]} {link[1]}", context.model
    (x0, y0), (x1, y1) = (places.centres[id] for id in link)
    points = ((round(x0), round(y0)), (round(x1), round(y1)))
    there, back = model.way(*link), model.way(*link[::-1])
    is_pointed_at = context.view.over == ("link", *link)
    if there == back == WHOLE:
        yield Line(key, points, theme.dead_line if is_pointed_at else theme.link, 2)
        return
    colour = theme.ink if is_pointed_at else theme.muted
    yield Line(key, points, colour, 1.5, (5, 4) if there.is_cut and back.is_cut else None)
    angle = math.atan2(y1 - y0, x1 - x0)
    marks: list[tuple[str, LinkFault, float, float | None]] = [(key, there, 0.0, None)]
    if there != back:
        marks = [(f"{key} there", there, ASIDE, angle), (f"{key} back", back, -ASIDE, angle + math.pi)]
    for name, way, aside, direction in marks:
        x, y = _clear_place(places, link, aside)
        yield from _mark(context, name, way, x, y, colour, direction)


def marks(context: RenderContext, places: Ring) -> list[tuple[float, float]]:
    """Return the position of the marker on each faulty link."""
    disturbed = (link for link in combinations(places.centres, 2) if context.model.is_disturbed(*link))
    return [_clear_place(places, link, 0.0) for link in disturbed]


def _clear_place(places: Ring, link: tuple[int, int], aside: float) -> tuple[float, float]:
    """Return a point near the middle of a link for its fault marker, avoiding the nodes' captions."""
    (x0, y0), (x1, y1) = (places.centres[id] for id in link)
    ids = tuple(places.centres)
    is_across = 2 * (ids.index(link[1]) - ids.index(link[0])) == len(ids)
    # Links between opposite nodes all cross at the centre, where their markers would overlap.
    middle = (0.38 if is_across else 0.5) + aside
    found = [(x0 + (x1 - x0) * share, y0 + (y1 - y0) * share) for share in (middle + by for by in TRIED)]
    captions = [(x, y + places.caption_drop) for x, y in places.centres.values()]
    clear = (
        place for place in found if all(abs(place[0] - x) > 80 or abs(place[1] - y) > 18 for x, y in captions)
    )
    return next(clear, found[0])


def _mark(
    context: RenderContext, key: str, way: LinkFault, x: float, y: float, colour: str, direction: float | None
) -> Iterator[Shape]:
    """Draw the marker for a link fault. `direction` is the affected direction's angle, or None for both."""
    x, y, ground = round(x), round(y), context.theme.panel
    if way.is_cut:
        yield Circle(f"{key} ring", x, y, 10, ground, colour, 1.5, layer=Layer.TOP)
        figure = glyphs.CROSS if direction is None else glyphs.turned(glyphs.BARRED, direction)
        corners = glyphs.scaled(figure, 4.5 if direction is None else 7.5)
        yield Polygon(f"{key} cross", x, y, corners, colour, ground=ground, layer=Layer.TOP)
    elif way != WHOLE:
        text = label(way)
        half = context.measure(text, "cell") / 2 + 6
        yield Rect(f"{key} label", x - half, y - 9, x + half, y + 9, ground, colour, 1, 4, layer=Layer.TOP)
        yield Text(f"{key} text", x, y, text, colour, "cell", "center", layer=Layer.TOP)


def in_force(context: RenderContext) -> tuple[Sequence[Shape], Sequence[Spot]]:
    """Draw the summary of the active link faults and, if faults can be changed, the "Heal all" button."""
    theme, model = context.theme, context.model
    said = summary((model.way(a, b), model.way(b, a)) for a, b in combinations(model.ids, 2))
    if not said:
        return (), ()
    if not context.offer.links:
        return (Text("in force", LEFT, MIDDLE, said, theme.ink, "label", max_width=_room(context, LEFT)),), ()
    words, is_over = "Heal all  H", context.view.over == ("key", "h")
    right = LEFT + context.measure(words, "strong") + 20
    box = Box(LEFT, MIDDLE - 12, right, MIDDLE + 12)
    fill = theme.button_over if is_over else theme.button
    return (
        Rect("heal", *box, fill=fill, radius=5),
        Text("heal text", (LEFT + right) / 2, MIDDLE, words, theme.button_text, "strong", "center"),
        Text("in force", right + 9, MIDDLE, said, theme.ink, "label", max_width=_room(context, right + 9)),
    ), (Spot(("key", "h"), box),)


def _room(context: RenderContext, left: float) -> float:
    """Return the width available for the fault summary, from `left` to the top node's crown."""
    return context.width / 2 - 22 - left


def drawn(context: RenderContext, places: Ring) -> Iterator[Shape]:
    """Draw the lasso that the user is dragging, and circle the nodes inside it."""
    line, ink = context.view.line, context.theme.ink
    if len(line) > 1:
        yield Line("drawn", (*line, line[0]), ink, 1.5, (4, 3), layer=Layer.TOP)
    for id in drawn_around(context):
        x, y = places.centres[id]
        yield Circle(f"n{id} within", round(x), round(y), places.timer_radius + 7, "", ink, 1.5)


def drawn_around(context: RenderContext) -> Sequence[int]:
    """Return the IDs of the nodes inside the lasso that the user is dragging."""
    centres = ring(context.width, context.height, context.model.ids).centres
    return [id for id, place in centres.items() if encloses(context.view.line, *place)]


def hint(context: RenderContext) -> str:
    """Return the hint for the lasso being dragged or the link under the pointer, or "" if there is neither."""
    if len(context.view.line) > 1:
        within = drawn_around(context)
        return f"let go: {phrases.names(within)} parted from the others" if within else "draw around nodes"
    match context.view.over:
        case ("link", int(one), int(other)):
            does = (
                f"connect n{one} with" if context.model.is_disturbed(one, other) else f"cut n{one} off from"
            )
            return f"click: slow, lossy, one way … right click: {does} n{other}"
    return ""
