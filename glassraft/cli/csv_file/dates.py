"""Dates as spreadsheets format them, such as 24.12.2030 18:00, 12/24/2030 6:00 PM or 24 Dec 2030."""

import re
from collections.abc import Collection
from contextlib import suppress
from datetime import date
from typing import Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.time_parsing import MONTH_ABBREVIATIONS
from glassraft.jobqueue.validators import short_repr

_DATE_RE: Final = re.compile(r"(\w{1,9})([-/. ]) ?(\w{1,9})[-/., ] ?(\d{1,4})\.?(?:,? (\d\d?:.{2,30}))?")
_TWELVE_HOUR_TIME_RE: Final = re.compile(r"(0?[1-9]|1[0-2])(:[\d:.]+) ?([AP])M(.*)")
_SERIAL_NUMBER_RE: Final = re.compile(r"\d{5}([.,]\d+)?")
"""A count of days, which a spreadsheet saves for a date whose cell is formatted as a number."""
_REMEDY: Final = "format the dates as YYYY-MM-DD"


def normalise_date(text: str, proven_orders: Collection[str | None] = ()) -> str:
    """Return a date and its optional time in ISO 8601, and other text unchanged.

    `proven_orders` holds the results of `infer_date_order` for the date's column. Raise `BadArgument` if the date
    still has two readings.
    """
    if _SERIAL_NUMBER_RE.fullmatch(text):
        raise BadArgument(f"{short_repr(text)} looks like a spreadsheet's serial number for a date; {_REMEDY}")
    match = _match_date(text)
    if match is None:
        return text
    if len(match[4]) == 2 and not re.fullmatch(r"\d{4}", match[1]):
        raise BadArgument(f"{match[0]!r} is ambiguous, because its year has two digits; {_REMEDY}")
    readings = _read_in_each_order(match)
    dates = {each for order, each in readings.items() if order in proven_orders} or set(readings.values())
    if len(dates) > 1:
        raise BadArgument(
            f"{match[0]!r} is ambiguous: it is {readings['DMY']} with the day first, and {readings['MDY']} with the "
            f"month first; {_REMEDY}"
        )
    return f"{dates.pop()} {_normalise_time(match[5] or '')}".strip() if dates else text


def infer_date_order(text: str) -> str | None:
    """Return the order of day, month and year that a date proves for dates such as 01/02/2030, if any."""
    match = _match_date(text)
    if match is None or match[2] == "." or not (match[1] + match[3]).isdecimal():
        return None
    orders = list(_read_in_each_order(match))
    return orders[0] if len(orders) == 1 else None


def _match_date(text: str) -> re.Match[str] | None:
    return _DATE_RE.fullmatch(" ".join(text.split()))


def _read_in_each_order(match: re.Match[str]) -> dict[str, date]:
    first, separator, second, third, _ = match.groups()
    orders = {"YMD": (first, second, third), "DMY": (third, second, first)}
    if separator != "." or first.isalpha():  # By convention, 01.02.2030 has the day first.
        orders["MDY"] = (third, first, second)
    readings = {}
    for order, (year, month, day) in orders.items():
        if len(year) == 4:
            with suppress(ValueError):
                number = MONTH_ABBREVIATIONS.index(month[:3].lower()) + 1 if month.isalpha() else int(month)
                readings[order] = date(int(year), number, int(day))
    return readings


def _normalise_time(text: str) -> str:
    """Return a time of day on the 24-hour clock, with two digits for the hour."""
    if match := _TWELVE_HOUR_TIME_RE.fullmatch(text.upper()):
        hour = int(match[1]) % 12 + (12 if match[3] == "P" else 0)
        text = f"{hour}{match[2]}{match[4]}"
    return f"0{text}" if text[1:2] == ":" else text
