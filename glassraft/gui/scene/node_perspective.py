"""Drawing of the other nodes from one node's perspective, which rests on the last message from each of them."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from glassraft.gui.drawing.layout import Ring
from glassraft.gui.drawing.shapes import Circle, Shape, Text
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.context import RenderContext

if TYPE_CHECKING:
    from glassraft.explain import Known

FILL = 0.08
LINE = 0.5
"""Opacity of the outline of a node that is known only from its messages."""

LONG_S = 100.0


def shapes(
    context: RenderContext, places: Ring, id: int, known: "Known | None", x: float, y: float
) -> Iterator[Shape]:
    """Draw a peer in the term of its last message, or with "?" if no message has been received from it."""
    theme, r, key = context.theme, places.node_radius, f"n{id}"
    line, fill = theme.dead_line, theme.panel
    if known is not None:
        line, fill = theme.tint(known.term, LINE), theme.tint(known.term, FILL)
    yield Circle(f"{key} body", x, y, r, fill, line, 2, None if known else (2.0, 3.2))
    if context.leads(id):
        size = 10 if places.small else 13
        yield glyphs.crown(f"{key} crown", x, y - places.timer_radius - 11, size, line)
    small = " small" if places.small else ""
    yield Text(f"{key} name", x, y - r * 0.19, key, theme.muted, f"node{small}", "center")
    words = "?" if known is None else f"term {known.term}"
    yield Text(
        f"{key} term", x, y + r * 0.33, words, theme.muted, f"term{small}", "center", max_width=r * 1.8
    )


def caption(context: RenderContext, known: "Known | None") -> str:
    """Return a peer's caption: the last known end of its log, and the age of that information."""
    if known is None:
        return "never heard"
    log = f"log to {known.last_index:,}" if known.last_index else "its log unknown"
    age = max(0.0, context.model.now - known.as_of)
    if context.here is not None or age >= LONG_S:  # A playground's clock advances only with its steps.
        return log
    return f"{log}, {age:.1f} s ago"
