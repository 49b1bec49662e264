"""A page of clickable rows, used for the list of broken rules and for the sections of the Raft paper."""

from collections.abc import Sequence
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Layer, Line, Rect, Shape, Spot, Text
from glassraft.gui.pages.context import EDGE, PageContext, header, paragraph
from glassraft.gui.pages.home import Opens, StillPage
from glassraft.gui.state.view_state import What
from glassraft.learning import ui_strings

ROW: Final = 32.0
WIDEST: Final = 1100.0


class Row(NamedTuple):
    """A row of a list page: the target that a click opens, and the text of its three columns."""

    what: What
    title: str
    about: str = ""
    place: str = ""


class RowsPage(StillPage):
    """A page with a title, a description and groups of clickable rows under headings."""

    def __init__(
        self, title: str, about: str, chapters: Sequence[tuple[str, Sequence[Row]]], opens: Opens
    ) -> None:
        self._title, self._about, self._chapters, self._opens = title, about, chapters, opens

    def header(self, context: PageContext) -> DisplayList:
        return header(context, f"{context.say(ui_strings.LEARN)}  /  {self._title}", ())

    def body(self, context: PageContext) -> tuple[DisplayList, float]:
        theme, room = context.theme, min(WIDEST, context.width - 2 * EDGE)
        shapes: list[Shape] = [
            Text("title", EDGE, 26, self._title, theme.ink, "title"),
            *paragraph(context, "about", EDGE, 56, self._about, room, "lesson", theme.muted),
        ]
        spots: list[Spot] = []
        y = 92.0
        for at, (title, rows) in enumerate(self._chapters):
            if title:
                shapes.append(Text(f"chapter {at}", EDGE, y + 16, title, theme.ink, "panel"))
                y += 34
            for number, row in enumerate(rows):
                key, right = f"row {at} {number}", EDGE + room
                box = Box(EDGE - 8, y, right + 8, y + ROW)
                if context.over == row.what:
                    shapes.append(Rect(f"{key} over", *box, theme.halo, layer=Layer.GROUND))
                shapes.append(Line(f"{key} line", ((EDGE, y), (right, y)), theme.border))
                middle, first = y + ROW / 2, room * (0.5 if row.about else 0.88)
                shapes.append(Text(key, EDGE, middle, row.title, theme.ink, "lesson", max_width=first - 12))
                left = room - first - context.measure(row.place, "mono") - 12
                about = Text(
                    f"{key} about", EDGE + first, middle, row.about, theme.muted, "label", max_width=left
                )
                shapes.append(about)
                shapes.append(Text(f"{key} place", right, middle, row.place, theme.muted, "mono", "e"))
                spots.append(Spot(row.what, box))
                y += ROW
            y += 20
        return DisplayList(tuple(shapes), tuple(spots)), y + 20
