"""What happened and why: the newest sentences, each with its time, its node and its section of the paper.

A long sentence takes several lines, so that all of it can be read.
"""

from collections.abc import Iterator
from typing import NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Layer, Rect, Shape, Spot, Text, wrap
from glassraft.gui.narration.narrator import Sentence
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.context import RenderContext

PITCH = 32.0
TOP = 41.0
LINE = 17.0
"""From one line of a sentence to the next."""


class Told(NamedTuple):
    """A sentence as it is shown: in lines that begin at `left`."""

    sentence: Sentence
    font: str
    left: float
    lines: list[str]

    @property
    def height(self) -> float:
        """What it takes of the panel."""
        return PITCH + LINE * (len(self.lines) - 1)


def picture(context: RenderContext) -> DisplayList:
    """The list, the newest at the bottom; scrolled back where the view says so. A click on a sentence asks why."""
    shapes: list[Shape] = []
    spots: list[Spot] = []
    if not context.sentences:
        words = "nothing has happened yet"
        shapes.append(Text("story empty", 16, TOP + PITCH / 2, words, context.theme.muted, "body"))
    top = TOP
    for row, told in enumerate(in_sight(context)):
        shapes += _sentence(context, f"story {row}", top + PITCH / 2, told)
        if told.sentence.ask is not None:
            box = Box(8, top + 1, context.width - 8, top + told.height - 1)
            spots.append(Spot(("said", told.sentence.serial), box))
        top += told.height
    return DisplayList(tuple(shapes), tuple(spots))


def in_sight(context: RenderContext) -> list[Told]:
    """As many sentences as there is room for, the last of them as far back as the view says."""
    sentences = context.sentences
    end = len(sentences) - min(context.view.story_back, most_back(context))
    return _that_fit(context, (sentences[at] for at in range(end - 1, -1, -1)))[::-1]


def most_back(context: RenderContext) -> int:
    """How far the list can be scrolled back: until the first sentence is in sight."""
    return len(context.sentences) - len(_that_fit(context, iter(context.sentences)))


def _that_fit(context: RenderContext, sentences: Iterator[Sentence]) -> list[Told]:
    """As many of them, one after the other, as there is room for; and one in any case, as much of it as fits."""
    found: list[Told] = []
    room = context.height - TOP - 2
    for sentence in sentences:
        told = _told(context, sentence)
        if told.height > room and found:
            break
        fits = max(1, 1 + int((room - PITCH) / LINE))
        if len(told.lines) > fits:
            told = told._replace(lines=[*told.lines[: fits - 1], " ".join(told.lines[fits - 1 :])])
        found.append(told)
        room -= told.height
    return found


def _told(context: RenderContext, sentence: Sentence) -> Told:
    """A remark is nobody's, and begins where else a node's name stands."""
    left = 15 + max(56.0, context.measure(context.clock(sentence.ts), "mono") + 10)
    left += 41 if sentence.node else 0
    font = "strong" if sentence.broken or not sentence.node else "body"
    return Told(
        sentence, font, left, wrap(sentence.text, font, _room(context, sentence, left), context.measure)
    )


def _room(context: RenderContext, sentence: Sentence, left: float) -> float:
    section = context.measure(sentence.section, "mono") + 12 if sentence.section else 0
    return context.width - 17 - section - left


def _sentence(context: RenderContext, key: str, y: float, told: Told) -> Iterator[Shape]:
    sentence, theme = told.sentence, context.theme
    if context.view.over == ("said", sentence.serial):
        box = 8, y - PITCH / 2 + 1, context.width - 8, y - PITCH / 2 + told.height - 1
        yield Rect(f"{key} over", *box, fill=theme.halo, radius=4, layer=Layer.MASKS)
    yield Text(f"{key} time", 15, y, context.clock(sentence.ts), theme.muted, "mono")
    if sentence.node:
        yield from glyphs.chip(key, told.left - 41, y, sentence.node, sentence.term, theme)
    colour, room = theme.alarm if sentence.broken else theme.ink, _room(context, sentence, told.left)
    for at, line in enumerate(told.lines):
        name = f"{key} text {at}" if at else f"{key} text"
        yield Text(name, told.left, y + at * LINE, line, colour, told.font, max_width=room)
    if sentence.section:
        yield Text(f"{key} section", context.width - 17, y, sentence.section, theme.muted, "mono", "e")
