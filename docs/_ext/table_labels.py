"""Sphinx extension that labels the cells of wide tables, so that site.css can show each row as a block on a phone."""

import re
from itertools import cycle
from typing import Any

from sphinx.application import Sphinx

MIN_WIDE_COLUMNS = 3


def label_cells(match: re.Match[str]) -> str:
    """Return a table's HTML. If the table is wide, each cell has its column's heading as `data-label`."""
    table = match[0]
    headings = re.findall(r"<th\b.*?</th>", table, flags=re.DOTALL)
    if len(headings) < MIN_WIDE_COLUMNS:
        return table
    labels = cycle(re.sub(r"<.*?>", "", heading).replace('"', "&quot;") for heading in headings)
    return re.sub(r"<td\b", lambda _: f'<td data-label="{next(labels)}"', table)


def label_tables(_app: Sphinx, _page: str, _template: str, context: dict[str, Any], _doctree: object) -> None:
    if "body" in context:
        context["body"] = re.sub(r"<table\b.*?</table>", label_cells, context["body"], flags=re.DOTALL)


def setup(app: Sphinx) -> dict[str, bool]:
    app.connect("html-page-context", label_tables)
    return {"parallel_read_safe": True}
