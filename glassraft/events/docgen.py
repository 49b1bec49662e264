"""Generator of the tables in docs/events.md: `python -m glassraft.events.docgen docs/events.md`.

The text between the two marker comments is generated from types.py, and the rest of the page is written manually.
A test fails if the page is out of date.
"""

import sys
from collections.abc import Iterable, Mapping
from pathlib import Path

from glassraft.events.types import COMMON_FIELDS, EVENT_TYPES, FIELD_TYPES, MESSAGE_FIELDS, Field

BEGIN_MARKER = "<!-- made by `python -m glassraft.events.docgen docs/events.md`: change types.py instead -->"
END_MARKER = "<!-- end of what is made -->"


def render_tables() -> str:
    parts = ["## Fields of every event", _format_field_table(COMMON_FIELDS), "## Events"]
    for event in EVENT_TYPES.values():
        parts += [f"### {event.name}", event.help, _format_field_table(event.fields)]
    parts.append("## Fields of messages")
    parts.append("`send` and `receive` carry these too, by `kind`:")
    for kind, fields in MESSAGE_FIELDS.items():
        parts += [f"### {kind}", _format_field_table(fields)]
    parts += [
        "## Types",
        "| type | is |\n|---|---|\n" + _format_rows((f"`{n}`", t.help) for n, t in FIELD_TYPES.items()),
    ]
    return "\n\n".join(parts)


def update_tables(page: str) -> str:
    """Return `page` with its tables regenerated. Raise `ValueError` if it lacks the marker comments."""
    before, begin, rest = page.partition(BEGIN_MARKER)
    _old, end, after = rest.partition(END_MARKER)
    if not begin or not end:
        raise ValueError(f"the page has no line {BEGIN_MARKER!r} followed by {END_MARKER!r}")
    return f"{before}{BEGIN_MARKER}\n\n{render_tables()}\n\n{END_MARKER}{after}"


def _format_field_table(fields: Mapping[str, Field]) -> str:
    rows = (
        (f"`{name}`", f"`{field.type}`", field.help + (" (may be absent)" if field.optional else ""))
        for name, field in fields.items()
    )
    return "| field | type | meaning |\n|---|---|---|\n" + _format_rows(rows)


def _format_rows(rows: Iterable[tuple[str, ...]]) -> str:
    return "\n".join("| " + " | ".join(row) + " |" for row in rows)


if __name__ == "__main__":
    target = Path(*sys.argv[1:2] or ["docs/events.md"])
    target.write_text(update_tables(target.read_text(encoding="utf-8")), encoding="utf-8")
