"""Drawing of the cluster as one node sees it: each peer is shown as of the last message received from that peer."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from glassraft.gui.drawing.layout import NodeRingLayout
from glassraft.gui.drawing.shapes import Circle, Shape, Text
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.render_context import RenderContext

if TYPE_CHECKING:
    from glassraft.explain import PeerKnowledge

PEER_FILL_OPACITY = 0.08
PEER_OUTLINE_OPACITY = 0.5

MAX_SHOWN_MESSAGE_AGE_S = 100.0


def draw_peer(
    context: RenderContext, layout: NodeRingLayout, id: int, known: "PeerKnowledge | None", x: float, y: float
) -> Iterator[Shape]:
    """Draw a peer with the Raft term of its last message, or with "?" if no message has been received from it."""
    theme, r, key = context.theme, layout.node_radius, f"n{id}"
    outline, fill = theme.dead_outline, theme.panel
    if known is not None:
        outline, fill = (
            theme.pale_term_colour(known.term, PEER_OUTLINE_OPACITY),
            theme.pale_term_colour(known.term, PEER_FILL_OPACITY),
        )
    yield Circle(f"{key} body", x, y, r, fill, outline, 2, None if known else (2.0, 3.2))
    if context.is_leader(id):
        size = 10 if layout.needs_small_fonts else 13
        yield glyphs.draw_crown(f"{key} crown", x, y - layout.timer_arc_radius - 11, size, outline)
    small = " small" if layout.needs_small_fonts else ""
    yield Text(f"{key} name", x, y - r * 0.19, key, theme.muted, f"node{small}", "center")
    text = "?" if known is None else f"term {known.term}"
    yield Text(f"{key} term", x, y + r * 0.33, text, theme.muted, f"term{small}", "center", max_width=r * 1.8)


def peer_caption_text(context: RenderContext, known: "PeerKnowledge | None") -> str:
    """Return a peer's caption: the last known end of its log, and the age of that information."""
    if known is None:
        observer = context.view.perspective_node
        is_unknown = observer is not None and context.model.node(observer).has_missed_events
        return "unknown" if is_unknown else "no message received"
    log = f"last index {known.last_index:,}" if known.last_index else "log unknown"
    age = max(0.0, context.model.now - known.as_of)
    if (
        context.playground_step is not None or age >= MAX_SHOWN_MESSAGE_AGE_S
    ):  # A playground's clock advances only with its steps.
        return log
    return f"{log}, {age:.1f} s ago"
