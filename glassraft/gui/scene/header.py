"""The header: who leads, how far things are, how fast they go, and whether all is well; and what can be begun."""

from collections.abc import Iterator, Sequence

from glassraft.events import INVARIANTS
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Layer, Picture, Polygon, Rect, Shape, Spot, Text
from glassraft.gui.drawing.theme import mix
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.buttons import button
from glassraft.gui.scene.context import Stage
from glassraft.gui.scene.jobs import rate
from glassraft.gui.state.quorum import quorum, reason
from glassraft.gui.state.view_state import What

MIDDLE = 29.0
PADDING = 12.0
MORE = "More ▾"
SIGN_GAP = 16.0
"""Behind the sign of the invariants."""

LOST = "no quorum:"
COMMIT_TIME = "commit p50"

WIDEST = {"leader": "none", "commit": "100,000", "jobs": "1,000/s", COMMIT_TIME: "10.0 ms"}
"""While a cluster runs each number has the room for this: what stands behind it stays where it is clicked."""


def picture(stage: Stage) -> Picture:
    """The header."""
    stage.view.commits = {id: node.commit_index for id, node in stage.model.fold.nodes.items()}
    theme, right = stage.theme, stage.width - 25
    shapes: list[Shape] = [Text("brand", 20, MIDDLE - 1, "Glassraft", theme.ink, "brand")]
    x = 20 + stage.measure("Glassraft", "brand") + 27
    buttons, sign = _buttons(stage), _room_for_invariants(stage)
    for name, value in facts(stage):
        widest = WIDEST.get(name, "00") if stage.offer.live else "00"
        label = stage.measure(name, "label") + 7
        width = label + max(stage.measure(each, "value") for each in (value, widest)) + 20
        if name == COMMIT_TIME and x + width > right - _least(stage, buttons, sign):
            break
        colour = theme.ink if name == LOST else theme.muted
        shapes.append(Text(f"{name} label", x, MIDDLE, name, colour, "label"))
        shapes.append(Text(f"{name} value", x + label, MIDDLE, value, theme.ink, "value"))
        x += width
    lost = quorum(stage.model)
    if lost.is_lost:
        why, room = reason(stage.model, lost), right - x - sign - _width(stage, MORE) - 16
        shapes.append(Text("why", x, MIDDLE, why, theme.ink, "label", max_width=room))
        x += min(room, stage.measure(why, "label")) + 20
    spots: list[Spot] = []
    if sign:
        invariants = _invariants(stage, Box(x, MIDDLE - 13, x + sign - SIGN_GAP, MIDDLE + 13))
        shapes += invariants.shapes
        spots += invariants.spots
        x += sign
    for what, words in _that_fit(stage, buttons, right - x):
        left = right - _width(stage, words)
        key, box = str(what[-1] if what[0] == "key" else what[0]), Box(left, MIDDLE - 15, right, MIDDLE + 15)
        is_over, begins = stage.view.over == what, key == "s"
        shapes += button(theme, key, words, box, ground=theme.window, is_over=is_over, is_dark=begins)
        spots.append(Spot(what, box))
        right = left - 8
    room = right - 8 - x
    if stage.offer.label and room > 60:
        words = stage.offer.label
        shapes.append(Text("label", right - 8, MIDDLE, words, theme.muted, "label", "e", max_width=room))
    return Picture(tuple(shapes), tuple(spots))


def _buttons(stage: Stage) -> Sequence[tuple[str, str]]:
    """What is offered, the most used first, by its key."""
    offer = stage.offer
    offered = (
        ("s", "Submit jobs", offer.submit),
        ("a", "Add node", offer.add),
        ("t", "Try from here", offer.tries and stage.here is None),
        ("w", "Save as script", stage.here is not None),
        ("m", "Lessons", offer.lessons),
    )
    return [(key, words) for key, words, is_there in offered if is_there]


def _width(stage: Stage, words: str) -> float:
    return stage.measure(words, "strong") + 2 * PADDING


def _least(stage: Stage, buttons: Sequence[tuple[str, str]], sign: float) -> float:
    """What the sign of the invariants and the first button need, and the one that has the others."""
    words = [words for _, words in buttons[:1]] + [MORE] * (len(buttons) > 1)
    return sign + sum(_width(stage, each) + 8 for each in words)


def _that_fit(stage: Stage, buttons: Sequence[tuple[str, str]], room: float) -> Sequence[tuple[What, str]]:
    """The buttons from the right; those that have no room stand in the menu of one more."""
    widths = [_width(stage, words) + 8 for _, words in buttons]
    fits = len(buttons)
    while fits and sum(widths[:fits]) + (_width(stage, MORE) + 8 if fits < len(buttons) else 0) > room:
        fits -= 1
    shown: list[tuple[What, str]] = [(("key", key), words) for key, words in buttons[:fits]]
    if fits < len(buttons):
        shown.append((("more", *(key for key, _ in buttons[fits:])), MORE))
    return shown[::-1]


def facts(stage: Stage) -> Iterator[tuple[str, str]]:
    """What the header tells, as (name, value)."""
    model = stage.model
    leader, lost = model.leader, quorum(model)
    if lost.is_lost:
        yield LOST, f"{len(lost.together)} of {len(lost.voters)}"
    else:
        yield "leader", f"n{leader.id}" if leader else "none"
    highest = max((node.term for node in model.fold.nodes.values()), default=0)
    yield "term", str(leader.term if leader else highest)
    yield "commit", f"{model.commit_index:,}"
    if lost.is_lost:
        return  # nothing is committed, so nothing has a speed
    if stage.offer.live:
        yield "jobs", f"{rate(max(model.measures.rates(model.now)))}/s"
    p50 = model.measures.commit_p50_ms()
    if p50 is not None and p50 >= 0.05:  # no disk is as quick as that: there time stood still
        yield COMMIT_TIME, f"{p50:.1f} ms"
    elif stage.offer.live:
        yield COMMIT_TIME, "-"


def _words_of_invariants(stage: Stage) -> str:
    """Whether Raft's invariants held so far, or the first that did not."""
    broken = stage.broken
    return f"{broken[0]} is broken" if broken else f"{len(INVARIANTS)} invariants hold"


def _room_for_invariants(stage: Stage) -> float:
    """What their sign takes, with the gap behind it; 0 where nothing is known yet."""
    return (
        stage.measure(_words_of_invariants(stage), "strong") + 44 + SIGN_GAP
        if stage.model.fold.nodes
        else 0.0
    )


def _invariants(stage: Stage, box: Box) -> Picture:
    """Green while all hold; the first that does not, in the colour that is for this alone."""
    theme, words = stage.theme, _words_of_invariants(stage)
    colour = theme.alarm if stage.broken else theme.live
    ground = mix(colour, theme.window, 0.22 if stage.view.over == ("invariants",) else 0.13)
    mark = glyphs.scaled(glyphs.CROSS if stage.broken else glyphs.TICK, 5.5)
    return Picture(
        (
            Rect("invariants", *box, fill=ground, radius=5, ground=theme.window),
            Polygon("invariants mark", box.x0 + 17, MIDDLE, mark, colour, ground=ground, layer=Layer.TOP),
            Text("invariants text", box.x0 + 29, MIDDLE, words, colour, "strong", layer=Layer.TOP),
        ),
        (Spot(("invariants",), box),),
    )
