"""Parsing of durations and timestamps, shared by the command line, job files and the Python API."""

import re
import time
from datetime import datetime
from typing import Final

from glassraft.errors import BadArgument

_UNITS_S: Final = {
    "w": 604_800.0,
    "d": 86_400.0,
    "h": 3_600.0,
    "m": 60.0,
    "s": 1.0,
    "ms": 0.001,
}
_NAMES: Final = {
    "w": ("week", "weeks"),
    "d": ("day", "days"),
    "h": ("hr", "hrs", "hour", "hours"),
    "m": ("min", "mins", "minute", "minutes"),
    "s": ("sec", "secs", "second", "seconds"),
    "ms": ("millisecond", "milliseconds"),
}
_UNIT_OF: Final = {name: unit for unit, names in _NAMES.items() for name in (unit, *names)}
_PART: Final = re.compile(r"(\d+(?:\.\d+)?)\s*([a-z]+)\s*")
_NUMBER: Final = re.compile(r"\d+(?:\.\d+)?")
_DATE: Final = re.compile(r"(\d{4})-(\d{1,2})-(\d{1,2})(?:(?:\s*T\s*|\s+)(\d{1,2}):(\d\d.*))?")

_DATES: Final = range(1900_01_01, 2100_12_32)
LONG_AGO_S: Final = 365 * 86_400.0
"""Maximum age of a requested time, in seconds. An older timestamp is assumed to be a mistake."""


def seconds(text: str) -> float:
    """Convert a duration such as "90", "1.5s", "1h30m" or "5 minutes" to seconds, or raise `BadArgument`."""
    said = text.strip().lower()
    if _NUMBER.fullmatch(said):
        return float(said)
    parts = _PART.findall(said)
    units = [_UNIT_OF.get(unit) for _, unit in parts]
    # Units must be in descending order and appear once each, so "5m1h" is treated as a typo.
    if _PART.sub("", said) or not parts or units != [unit for unit in _UNITS_S if unit in units]:
        raise BadArgument(f"a time is seconds, or such as 10m, 1h30m or 7d, not {text!r}")
    return sum(float(number) * _UNITS_S[_UNIT_OF[unit]] for number, unit in parts)


def instant(text: str) -> float:
    """Convert a time such as "2026-12-24 18:00" (local by default) to Unix time, or raise `BadArgument`."""
    said = text.strip()
    if _NUMBER.fullmatch(said) and len(said) != len("20261224"):
        return float(said)
    date = _DATE.fullmatch(said)
    if date:
        year, month, day, hour, rest = date.groups()
        at = f"T{hour:0>2}:{rest.replace(' ', '')}" if hour else ""
        said = f"{year}-{month:0>2}-{day:0>2}{at}"
    try:
        return datetime.fromisoformat(said).timestamp()
    except (ValueError, OverflowError, OSError):
        now = time.strftime("%Y-%m-%dT%H:%M")
        raise BadArgument(
            f"a moment is a date with a time such as {now}, or seconds since 1970, not {text!r}"
        ) from None


def to_come(at: float) -> float:
    """Return the Unix time `at`, or raise `BadArgument` if it is more than a year in the past."""
    if at < time.time() - LONG_AGO_S:
        then = time.strftime("%Y-%m-%d", time.gmtime(at))
        raise BadArgument(
            f"{at:.0f} seconds since 1970 were over on {then}, years ago: write a date, 2026-12-24"
        )
    return at


def refuse_date(at: object) -> None:
    """Raise `BadArgument` for an integer such as 20261224, which is meant as a date but would be read as Unix time."""
    if type(at) is int and at in _DATES:
        raise BadArgument(f"{at} is read as seconds since 1970: write a date as a text, such as '2026-12-24'")
