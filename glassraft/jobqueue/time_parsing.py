"""Parsing of durations and timestamps, shared by the command line, job files and the Python API."""

import re
import time
from datetime import UTC, datetime, timedelta
from typing import Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.validators import short_repr

_SECONDS_PER_UNIT: Final = {"w": 604_800.0, "d": 86_400.0, "h": 3_600.0, "m": 60.0, "s": 1.0, "ms": 0.001}
_UNIT_ALIASES: Final = {
    "w": ("week", "weeks"),
    "d": ("day", "days"),
    "h": ("hr", "hrs", "hour", "hours"),
    "m": ("min", "mins", "minute", "minutes"),
    "s": ("sec", "secs", "second", "seconds"),
    "ms": ("millisecond", "milliseconds"),
}
_UNIT_BY_NAME: Final = {name: unit for unit, names in _UNIT_ALIASES.items() for name in (unit, *names)}
_NUMBER_WITH_UNIT_RE: Final = re.compile(r"(?<!\d)(\d+(?:\.\d+)?)\s*([a-z]+)\s*")
_CAPITAL_M_RE: Final = re.compile(r"[\d\s]M(?![A-Za-z])")
_NUMBER_RE: Final = re.compile(r"\d+(?:\.\d+)?")
_DATE_RE: Final = re.compile(r"(\d{4})-(\d{1,2})-(\d{1,2})(?:(?:\s*T\s*|\s+)(\d{1,2}):(\d\d.*))?")
_TIME_WITH_SECONDS_RE: Final = re.compile(r"\d:\d\d:\d\d|\D\d{6}")
_DATE_WITH_OFFSET_RE: Final = re.compile(r"[\d-]{8,10}\+(0\d|1[0-4])(:?\d\d)?")
_HYPHENATED_TIME_RE: Final = re.compile(r"[\s_]\d\d-\d\d$|[^\d:.,]\d\d-00$")
"""An hour and minutes such as 18-05. After a T, that is an hour and an offset in ISO 8601, which has no offset -00."""
_AM_OR_PM_RE: Final = re.compile(r"\d\s*([ap])(?:\.?\s?m)?(?:z|(?![a-z\d]))", re.IGNORECASE)
_UTC_NAME_RE: Final = re.compile(r"(.*[\sT]\d\d?:\d.{0,40}\d)\s*(?:UTC|GMT)", re.IGNORECASE)
_FRACTIONAL_OFFSET_RE: Final = re.compile(r"[+-][\d:]+[.,]0*[1-9]\d*$")
_DATE_AND_SEPARATOR_RE: Final = re.compile(r"\d{4}-?(?:\d\d-?\d\d|W\d\d(?:-?\d)?)\D")
_TIME_BEFORE_FRACTION_RE: Final = re.compile(r"(^|[+-])(\d\d)(?::?(\d\d))?(?=[.,])")
"""A time of day or a UTC offset that has a fraction but no seconds, as in 18.00 or +02:00,0."""
_MIN_UTC_OFFSET: Final = timedelta(hours=-12)
_MAX_UTC_OFFSET: Final = timedelta(hours=14)

MONTH_ABBREVIATIONS: Final = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_WEEKDAYS: Final = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
_EMAIL_DATE_RE: Final = re.compile(
    r"(?:([a-z]{3}),\s*)?(\d\d?)\s+([a-z]{3})\s+(\d{4})\s+(\d\d:\d\d(?::\d\d)?\s+(?:utc|gmt|[+-]\d\d[0-5]\d))"
)
"""A date as in email and HTTP headers, in lower case. `email.utils` would also accept ambiguous zones such as CST."""

_YEAR: Final = r"(19|20)\d\d"
_MONTH: Final = r"(0[1-9]|1[0-2])"
_DAY: Final = r"(0[1-9]|[12]\d|3[01])"
_UNSEPARATED_DATE_AND_TIME_RE: Final = re.compile(
    rf"({_YEAR}{_MONTH}{_DAY}|{_DAY}{_MONTH}{_YEAR}|{_MONTH}{_DAY}{_YEAR})[0-2]\d[0-5]\d(\.\d+)?"
)
"""Twelve digits such as 202612241800. As a Unix time, they would lie centuries in the future."""

_INTS_THAT_LOOK_LIKE_YYYYMMDD: Final = range(1900_01_01, 2100_12_32)
MAX_PLAUSIBLE_TIMESTAMP_AGE_S: Final = 365 * 86_400.0
"""Seconds by which a job's requested time may lie in the past. An older time is rejected as a mistake."""


def parse_duration(text: str) -> float:
    """Convert a duration such as "90", "1.5s", "1h30m" or "5 minutes" to seconds, or raise `BadArgument`."""
    normalised = text.strip().lower()
    if _NUMBER_RE.fullmatch(normalised):
        return float(normalised)
    parts = _NUMBER_WITH_UNIT_RE.findall(normalised)
    units = [_UNIT_BY_NAME.get(unit) for _, unit in parts]
    # Units must be in descending order and appear once each, so "5m1h" is treated as a typo.
    if (
        _NUMBER_WITH_UNIT_RE.sub("", normalised)
        or not parts
        or units != [unit for unit in _SECONDS_PER_UNIT if unit in units]
    ):
        raise BadArgument(
            f"a duration must be a number of seconds or a value such as 10m, 1h30m or 7d, not {short_repr(text)}"
        )
    if _CAPITAL_M_RE.search(text):
        raise BadArgument(
            f"the duration {short_repr(text)} is ambiguous, because M could mean months or minutes: write m for "
            "minutes, or days such as 30d"
        )
    return sum(float(number) * _SECONDS_PER_UNIT[_UNIT_BY_NAME[unit]] for number, unit in parts)


def parse_timestamp(text: str) -> float:
    """Convert a time such as "2026-12-24 18:00" (local by default) to Unix time, or raise `BadArgument`."""
    normalised = text.strip()
    if _NUMBER_RE.fullmatch(normalised) and len(normalised) != len("20261224"):
        _reject_unseparated_date_and_time(normalised)
        return float(normalised)
    try:
        return _parse_date_and_time(normalised).timestamp()
    except ValueError, OverflowError, OSError:
        now = time.strftime("%Y-%m-%dT%H:%M")
        raise BadArgument(
            f"a timestamp must be a date and time such as {now}, or seconds since 1970, not {short_repr(text)}"
        ) from None


def _parse_date_and_time(text: str) -> datetime:
    text = _convert_email_date(text)
    in_utc = _UTC_NAME_RE.fullmatch(text)
    if in_utc is None:
        return _parse_iso_format(text)
    parsed = _parse_iso_format(in_utc[1])
    if parsed.utcoffset():
        raise BadArgument(f"{short_repr(text)} has two time zones: remove either the offset or the name")
    return parsed.replace(tzinfo=UTC)


def _convert_email_date(text: str) -> str:
    """Return a time such as "Mon, 24 Jun 2030 22:45:00 GMT" with its date in ISO 8601, and other text unchanged."""
    match = _EMAIL_DATE_RE.fullmatch(text.lower())
    if match is None:
        return text
    weekday, day, month, year, time_and_zone = match.groups()
    date = datetime(int(year), MONTH_ABBREVIATIONS.index(month) + 1, int(day)).date()
    if weekday and weekday != _WEEKDAYS[date.weekday()]:
        raise BadArgument(f"the day of the week in {short_repr(text)} does not match the date: correct one of them")
    return f"{date} {time_and_zone}"


def _parse_iso_format(text: str) -> datetime:
    """Parse ISO 8601 with optional spaces and leading zeros. Raise `BadArgument` if `fromisoformat` misreads it."""
    normalised = text
    if date := _DATE_RE.fullmatch(text):
        year, month, day, hour, rest = date.groups()
        time_part = f"T{hour:0>2}:{rest.replace(' ', '')}" if hour else ""
        normalised = f"{year}-{month:0>2}-{day:0>2}{time_part}"
    parsed = datetime.fromisoformat(_add_seconds_before_fractions(normalised))
    _reject_misread_offset(text, parsed)
    if _has_misread_fraction(normalised, parsed):
        raise BadArgument(f"the time in {short_repr(text)} is ambiguous: write it with colons, such as 18:45")
    if _has_misread_hour(text, parsed):
        raise BadArgument(f"AM or PM in {short_repr(text)} would be ignored: use the 24-hour clock, such as 18:45")
    return parsed


def _add_seconds_before_fractions(text: str) -> str:
    """Rewrite a time such as 18.45 as 18:00:00.45. `fromisoformat` would reject it without a remedy."""
    date = _DATE_AND_SEPARATOR_RE.match(text)
    if date is None:
        return text
    clock = text[date.end() :]
    return date[0] + _TIME_BEFORE_FRACTION_RE.sub(lambda part: f"{part[1]}{part[2]}:{part[3] or '00'}:00", clock)


def _reject_misread_offset(text: str, parsed: datetime) -> None:
    """Raise `BadArgument` if `fromisoformat` misread a UTC offset, or confused one with the time of day."""
    offset = parsed.utcoffset()
    if _DATE_WITH_OFFSET_RE.fullmatch(text):
        problem = f"the UTC offset in {short_repr(text)} would be read as the time of day"
    elif offset is None:
        return
    elif offset.microseconds or _FRACTIONAL_OFFSET_RE.search(text.replace(" ", "")):
        problem = f"the UTC offset in {short_repr(text)} has a fraction"
    elif not _MIN_UTC_OFFSET <= offset <= _MAX_UTC_OFFSET:
        problem = f"{short_repr(text)} would be read as {parsed:%H:%M at %Z}, an offset that no time zone has"
    elif _HYPHENATED_TIME_RE.search(text):
        problem = f"the minutes in {short_repr(text)} would be read as a UTC offset"
    else:
        return
    raise BadArgument(f"{problem}: write a time with colons after the date, such as 18:15 or 18:15+05:30")


def _has_misread_fraction(text: str, parsed: datetime) -> bool:
    """Return True if `fromisoformat` took minutes or seconds for a fraction of a second, as in 18.45."""
    return parsed.microsecond > 0 and not _TIME_WITH_SECONDS_RE.search(text)


def _has_misread_hour(text: str, parsed: datetime) -> bool:
    """Return True if AM or PM contradicts the parsed hour. `fromisoformat` skips some text before a UTC offset."""
    marker = _AM_OR_PM_RE.search(text)
    return marker is not None and marker[1].lower() != ("a" if parsed.hour < 12 else "p")


def _reject_unseparated_date_and_time(number: str) -> None:
    if _UNSEPARATED_DATE_AND_TIME_RE.fullmatch(number):
        raise BadArgument(
            f"{short_repr(number)} would be read as seconds since 1970: write a time such as '2026-12-24 18:00'"
        )


def check_timestamp_not_too_old(at: float) -> float:
    """Return the Unix time `at`, or raise `BadArgument` if it is more than a year in the past."""
    if at < time.time() - MAX_PLAUSIBLE_TIMESTAMP_AGE_S:
        then = time.strftime("%Y-%m-%d", time.gmtime(at))
        raise BadArgument(
            f"the timestamp {at:.0f} (seconds since 1970) is {then}, which is years ago: "
            "write a date such as 2026-12-24"
        )
    return at


def reject_epoch_milliseconds(at: object) -> None:
    """Raise `BadArgument` for a number with 13 digits, which is probably a Unix time in milliseconds."""
    if isinstance(at, int | float) and 1e12 <= at < 1e13:
        raise BadArgument(f"{at:.0f} looks like milliseconds since 1970: divide it by 1,000 to get seconds")


def reject_yyyymmdd_integer(at: object) -> None:
    """Raise `BadArgument` for an integer that looks like a date, such as 20261224 or 202612241800.

    It would otherwise be read as a Unix time in 1970 or in the distant future.
    """
    if type(at) is int and at in _INTS_THAT_LOOK_LIKE_YYYYMMDD:
        raise BadArgument(f"{at} would be read as seconds since 1970: write a date as a string, such as '2026-12-24'")
    if type(at) is int and 0 < at < 1e12:
        _reject_unseparated_date_and_time(str(at))
