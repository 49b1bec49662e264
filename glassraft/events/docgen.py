"""Generator of the tables in docs/events.md: `python -m glassraft.events.docgen docs/events.md`.

The text between the two marker comments is generated from types.py, and the rest of the page is written manually.
A test fails if the page is out of date.
"""

import sys
from collections.abc import Iterable, Mapping
from pathlib import Path

from glassraft.events.types import COMMON, EVENTS, MESSAGE_FIELDS, TYPES, Field

BEGIN = "<!-- made by `python -m glassraft.events.docgen docs/events.md`: change types.py instead -->"
END = "<!-- end of what is made -->"


def tables() -> str:
    """Return the generated part of docs/events.md as Markdown."""
    parts = ["## Fields of every event", _table(COMMON), "## Events"]
    for event in EVENTS.values():
        parts += [f"### {event.name}", event.help, _table(event.fields)]
    parts.append("## Fields of messages")
    parts.append("`send` and `receive` carry these too, by `kind`:")
    for kind, fields in MESSAGE_FIELDS.items():
        parts += [f"### {kind}", _table(fields)]
    parts += ["## Types", "| type | is |\n|---|---|\n" + _rows((f"`{n}`", t.help) for n, t in TYPES.items())]
    return "\n\n".join(parts)


def with_tables(page: str) -> str:
    """Return `page` with its tables regenerated. Raise `ValueError` if it lacks the marker comments."""
    before, begin, rest = page.partition(BEGIN)
    _old, end, after = rest.partition(END)
    if not begin or not end:
        raise ValueError(f"the page has no line {BEGIN!r} followed by {END!r}")
    return f"{before}{BEGIN}\n\n{tables()}\n\n{END}{after}"


def _table(fields: Mapping[str, Field]) -> str:
    rows = (
        (f"`{name}`", f"`{field.type}`", field.help + (" (may be absent)" if field.optional else ""))
        for name, field in fields.items()
    )
    return "| field | type | meaning |\n|---|---|---|\n" + _rows(rows)


def _rows(rows: Iterable[tuple[str, ...]]) -> str:
    return "\n".join("| " + " | ".join(row) + " |" for row in rows)


if __name__ == "__main__":
    target = Path(*sys.argv[1:2] or ["docs/events.md"])
    target.write_text(with_tables(target.read_text(encoding="utf-8")), encoding="utf-8")
