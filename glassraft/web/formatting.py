"""Pure functions that turn values into the text of the dashboard's pages. The templates use them as filters.

They return plain strings, which Jinja escapes. Control characters and direction overrides in users' text are shown
as escape sequences, as on the command line, so that they cannot hide or reorder what surrounds them.
"""

import json
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from glassraft.util import console

MAX_JSON_CHARS: Final = 20_000
"""Maximum length of the arguments or result on a job's page. The page links to the complete job."""

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_LAST_SECOND: Final = datetime.max.replace(microsecond=0, tzinfo=UTC) - _EPOCH


def format_line(text: object, max_chars: int = 500) -> str:
    """Format users' text on one line of at most `max_chars` characters."""
    line = console.escape_to_single_line(str(text)[: max_chars + 1])
    return line if len(line) <= max_chars else line[: max_chars - 1] + "…"


def format_lines(text: str) -> str:
    """Format users' text with its line breaks and tabs."""
    return console.escape_controls_keeping_newlines(text).rstrip("\n")


def format_json(value: Any) -> str:
    """Format a value as JSON, indented unless it is short. The result is cut after `MAX_JSON_CHARS` characters."""
    text = ""
    for chunk in json.JSONEncoder(indent=2, ensure_ascii=False).iterencode(value):
        text += chunk
        if len(text) > MAX_JSON_CHARS:
            return format_lines(text[:MAX_JSON_CHARS]) + f"\n… (cut after {MAX_JSON_CHARS:,} characters)"
    return format_lines(json.dumps(value, ensure_ascii=False) if len(text) <= 80 else text)


def format_number(count: float) -> str:
    """Format a whole number with thousands separators."""
    return f"{count:,.0f}"


def format_short_number(value: float) -> str:
    """Format a count or a rate in a few characters, such as "0.25", "12", "1,200", "45k" or "1.2M"."""
    for suffix, size, least in (("G", 1e9, 999.5e6), ("M", 1e6, 999.5e3), ("k", 1e3, 9_999.5)):
        if value >= least:
            return f"{value / size:.3g}{suffix}"
    return format_number(value) if value >= 10 else f"{round(value, 2 if value < 1 else 1):g}"


def format_relative_time(ms: int, now_ms: int) -> str:
    """Format a timestamp as seen from `now_ms`, such as "3 min ago" or "in 2 h"."""
    if abs(ms - now_ms) < 1_000:
        return "just now"
    distance = console.format_duration_ms(abs(ms - now_ms))
    return f"in {distance}" if ms > now_ms else f"{distance} ago"


def to_datetime(ms: int) -> datetime:
    """Convert a timestamp to UTC. A time after the year 9999 becomes the end of that year."""
    return _EPOCH + timedelta(seconds=min(ms // 1_000, _LAST_SECOND.total_seconds()))


def format_sentence(text: str) -> str:
    """Capitalise a message and end it with a full stop."""
    return text[:1].upper() + text[1:] + ("" if text.endswith((".", "?", "…")) else ".")
