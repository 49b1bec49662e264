"""A page of clickable rows, which lists either the demos of broken Raft rules or the sections of the Raft paper."""

from collections.abc import Sequence
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Line, Rect, Shape, Text, ZOrder
from glassraft.gui.pages.home import PageNavigator, StaticPage
from glassraft.gui.pages.shared_page_drawing import PAGE_MARGIN, PageRenderContext, draw_page_header, draw_paragraph
from glassraft.gui.view_state import ClickTarget
from glassraft.learning import ui_strings

ROW_HEIGHT: Final = 32.0
MAX_CONTENT_WIDTH: Final = 1100.0


class ListRow(NamedTuple):
    """A row of a list page: what a click on the row opens, and the text of its three columns."""

    target: ClickTarget
    title: str
    description: str = ""
    annotation: str = ""


class ListPage(StaticPage):
    """A page with a title, a description and groups of clickable rows under headings."""

    def __init__(
        self, title: str, description: str, chapters: Sequence[tuple[str, Sequence[ListRow]]], navigator: PageNavigator
    ) -> None:
        self.title, self.description, self.chapters, self._navigator = (title, description, chapters, navigator)

    def draw_header(self, context: PageRenderContext) -> DisplayList:
        return draw_page_header(context, f"{context.translate(ui_strings.LEARN_PAGE_HEADING)}  /  {self.title}", ())

    def draw_body(self, context: PageRenderContext) -> tuple[DisplayList, float]:
        theme, width = context.theme, min(MAX_CONTENT_WIDTH, context.width - 2 * PAGE_MARGIN)
        shapes: list[Shape] = [
            Text("title", PAGE_MARGIN, 26, self.title, theme.ink, "title"),
            *draw_paragraph(context, "about", PAGE_MARGIN, 56, self.description, width, "lesson", theme.muted),
        ]
        areas: list[ClickableArea] = []
        y = 92.0
        for i, (title, rows) in enumerate(self.chapters):
            if title:
                shapes.append(Text(f"chapter {i}", PAGE_MARGIN, y + 16, title, theme.ink, "panel"))
                y += 34
            for number, row in enumerate(rows):
                key, right = f"row {i} {number}", PAGE_MARGIN + width
                box = Box(PAGE_MARGIN - 8, y, right + 8, y + ROW_HEIGHT)
                if context.hovered == row.target:
                    shapes.append(Rect(f"{key} over", *box, theme.highlight, layer=ZOrder.BACKGROUND))
                shapes.append(Line(f"{key} line", ((PAGE_MARGIN, y), (right, y)), theme.border))
                middle, title_width = y + ROW_HEIGHT / 2, width * (0.5 if row.description else 0.88)
                shapes.append(
                    Text(key, PAGE_MARGIN, middle, row.title, theme.ink, "lesson", max_width=title_width - 12)
                )
                max_width = width - title_width - context.measure(row.annotation, "mono") - 12
                description = Text(
                    f"{key} about",
                    PAGE_MARGIN + title_width,
                    middle,
                    row.description,
                    theme.muted,
                    "label",
                    max_width=max_width,
                )
                shapes.append(description)
                shapes.append(Text(f"{key} place", right, middle, row.annotation, theme.muted, "mono", "e"))
                areas.append(ClickableArea(row.target, box))
                y += ROW_HEIGHT
            y += 20
        return DisplayList(tuple(shapes), tuple(areas)), y + 20
