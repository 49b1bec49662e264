"""The "What happened and why" tab: recent events as sentences, with time, node and section of the paper.

Long sentences are wrapped so that they can be read in full.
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
"""Vertical distance between the lines of a wrapped sentence."""


class Told(NamedTuple):
    """A sentence of the event list, wrapped into lines that start at the x coordinate `left`."""

    sentence: Sentence
    font: str
    left: float
    lines: list[str]

    @property
    def height(self) -> float:
        return PITCH + LINE * (len(self.lines) - 1)


def picture(context: RenderContext) -> DisplayList:
    """Draw the event list with the newest sentence at the bottom. Clicking a sentence opens its explanation."""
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
    """Return the rows that fit in the panel at the current scroll position, oldest first."""
    sentences = context.sentences
    end = len(sentences) - min(context.view.story_back, most_back(context))
    return _that_fit(context, (sentences[at] for at in range(end - 1, -1, -1)))[::-1]


def most_back(context: RenderContext) -> int:
    """Return the number of sentences by which the event list can be scrolled back."""
    return len(context.sentences) - len(_that_fit(context, iter(context.sentences)))


def _that_fit(context: RenderContext, sentences: Iterator[Sentence]) -> list[Told]:
    """Lay out sentences until the panel is full. The first is always included, truncated if necessary."""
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
    """Wrap a sentence into a row. A remark belongs to no node, so it starts in the column of node names."""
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
