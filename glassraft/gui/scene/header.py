"""The header: leader, term, commit index, throughput, the status of the invariants and the action buttons."""

from collections.abc import Iterator, Sequence

from glassraft.events import INVARIANTS
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Layer, Polygon, Rect, Shape, Spot, Text
from glassraft.gui.drawing.theme import mix
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.buttons import button
from glassraft.gui.scene.context import RenderContext
from glassraft.gui.scene.jobs import rate
from glassraft.gui.state.quorum import quorum, reason
from glassraft.gui.state.view_state import What

MIDDLE = 29.0
PADDING = 12.0
MORE = "More ▾"
SIGN_GAP = 16.0
"""Gap to the right of the invariants badge."""

LOST = "no quorum:"
COMMIT_TIME = "commit p50"

WIDEST = {"leader": "none", "commit": "100,000", "jobs": "1,000/s", COMMIT_TIME: "10.0 ms"}
"""Sample values that reserve each statistic's width in a live cluster, so that click targets do not shift."""


def picture(context: RenderContext) -> DisplayList:
    """Draw the header, and store each node's commit index in the view so that the other panels agree with it."""
    context.view.commits = {id: node.commit_index for id, node in context.model.fold.nodes.items()}
    theme, right = context.theme, context.width - 25
    shapes: list[Shape] = [Text("brand", 20, MIDDLE - 1, "Glassraft", theme.ink, "brand")]
    x = 20 + context.measure("Glassraft", "brand") + 27
    buttons, sign = _buttons(context), _room_for_invariants(context)
    for name, value in facts(context):
        widest = WIDEST.get(name, "00") if context.offer.live else "00"
        label = context.measure(name, "label") + 7
        width = label + max(context.measure(each, "value") for each in (value, widest)) + 20
        if name == COMMIT_TIME and x + width > right - _least(context, buttons, sign):
            break
        colour = theme.ink if name == LOST else theme.muted
        shapes.append(Text(f"{name} label", x, MIDDLE, name, colour, "label"))
        shapes.append(Text(f"{name} value", x + label, MIDDLE, value, theme.ink, "value"))
        x += width
    lost = quorum(context.model)
    if lost.is_lost:
        why, room = reason(context.model, lost), right - x - sign - _width(context, MORE) - 16
        shapes.append(Text("why", x, MIDDLE, why, theme.ink, "label", max_width=room))
        x += min(room, context.measure(why, "label")) + 20
    spots: list[Spot] = []
    if sign:
        invariants = _invariants(context, Box(x, MIDDLE - 13, x + sign - SIGN_GAP, MIDDLE + 13))
        shapes += invariants.shapes
        spots += invariants.spots
        x += sign
    for what, words in _that_fit(context, buttons, right - x):
        left = right - _width(context, words)
        key, box = str(what[-1] if what[0] == "key" else what[0]), Box(left, MIDDLE - 15, right, MIDDLE + 15)
        is_over, begins = context.view.over == what, key == "s"
        shapes += button(theme, key, words, box, ground=theme.window, is_over=is_over, is_dark=begins)
        spots.append(Spot(what, box))
        right = left - 8
    room = right - 8 - x
    if context.offer.label and room > 60:
        words = context.offer.label
        shapes.append(Text("label", right - 8, MIDDLE, words, theme.muted, "label", "e", max_width=room))
    return DisplayList(tuple(shapes), tuple(spots))


def _buttons(context: RenderContext) -> Sequence[tuple[str, str]]:
    """Return the shortcut key and label of each available button, the most frequently used first."""
    offer = context.offer
    offered = (
        ("s", "Submit jobs", offer.submit),
        ("a", "Add node", offer.add),
        ("t", "Try from here", offer.tries and context.here is None),
        ("w", "Save as script", context.here is not None),
        ("m", "Lessons", offer.lessons),
    )
    return [(key, words) for key, words, is_there in offered if is_there]


def _width(context: RenderContext, words: str) -> float:
    return context.measure(words, "strong") + 2 * PADDING


def _least(context: RenderContext, buttons: Sequence[tuple[str, str]], sign: float) -> float:
    """Return the width needed for the invariants badge, the first button and, if there are others, "More"."""
    words = [words for _, words in buttons[:1]] + [MORE] * (len(buttons) > 1)
    return sign + sum(_width(context, each) + 8 for each in words)


def _that_fit(
    context: RenderContext, buttons: Sequence[tuple[str, str]], room: float
) -> Sequence[tuple[What, str]]:
    """Return the buttons to draw, from right to left. Those that do not fit move into a "More" menu."""
    widths = [_width(context, words) + 8 for _, words in buttons]
    fits = len(buttons)
    while fits and sum(widths[:fits]) + (_width(context, MORE) + 8 if fits < len(buttons) else 0) > room:
        fits -= 1
    shown: list[tuple[What, str]] = [(("key", key), words) for key, words in buttons[:fits]]
    if fits < len(buttons):
        shown.append((("more", *(key for key, _ in buttons[fits:])), MORE))
    return shown[::-1]


def facts(context: RenderContext) -> Iterator[tuple[str, str]]:
    """Yield the name and the formatted value of each statistic in the header."""
    model = context.model
    leader, lost = model.leader, quorum(model)
    if lost.is_lost:
        yield LOST, f"{len(lost.together)} of {len(lost.voters)}"
    else:
        yield "leader", f"n{leader.id}" if leader else "none"
    highest = max((node.term for node in model.fold.nodes.values()), default=0)
    yield "term", str(leader.term if leader else highest)
    yield "commit", f"{model.commit_index:,}"
    if lost.is_lost:
        return  # Omit throughput and latency: nothing commits without a quorum.
    if context.offer.live:
        yield "jobs", f"{rate(max(model.measures.rates(model.now)))}/s"
    p50 = model.measures.commit_p50_ms()
    # No disk is faster than 0.05 ms: a lower value means that simulated time did not advance.
    if p50 is not None and p50 >= 0.05:
        yield COMMIT_TIME, f"{p50:.1f} ms"
    elif context.offer.live:
        yield COMMIT_TIME, "-"


def _words_of_invariants(context: RenderContext) -> str:
    """Return a label that reports that all invariants hold, or names the first violated one."""
    broken = context.broken
    return f"{broken[0]} is broken" if broken else f"{len(INVARIANTS)} invariants hold"


def _room_for_invariants(context: RenderContext) -> float:
    """Return the width of the invariants badge and the gap after it, or 0 if no node is known yet."""
    return (
        context.measure(_words_of_invariants(context), "strong") + 44 + SIGN_GAP
        if context.model.fold.nodes
        else 0.0
    )


def _invariants(context: RenderContext, box: Box) -> DisplayList:
    """Draw the invariants badge: green while all invariants hold, and red after a violation."""
    theme, words = context.theme, _words_of_invariants(context)
    colour = theme.alarm if context.broken else theme.live
    ground = mix(colour, theme.window, 0.22 if context.view.over == ("invariants",) else 0.13)
    mark = glyphs.scaled(glyphs.CROSS if context.broken else glyphs.TICK, 5.5)
    return DisplayList(
        (
            Rect("invariants", *box, fill=ground, radius=5, ground=theme.window),
            Polygon("invariants mark", box.x0 + 17, MIDDLE, mark, colour, ground=ground, layer=Layer.TOP),
            Text("invariants text", box.x0 + 29, MIDDLE, words, colour, "strong", layer=Layer.TOP),
        ),
        (Spot(("invariants",), box),),
    )
