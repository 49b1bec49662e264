"""Conversion of the durations and times that the Python API accepts to milliseconds."""

from datetime import datetime, timedelta
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.job_options import job_option_names
from glassraft.jobqueue.time_parsing import (
    check_timestamp_not_too_old,
    parse_duration,
    parse_timestamp,
    reject_epoch_milliseconds,
    reject_yyyymmdd_integer,
)
from glassraft.util.real_numbers import to_builtin_number

type Duration = float | str | timedelta
"""A duration: seconds, a string such as `"10m"` or `"1h30m"`, or a `timedelta`."""
type Instant = float | str | datetime
"""A time: epoch seconds, a string such as `"2026-12-24 18:00"`, or a `datetime`. Local unless it has an offset."""

_POINT_IN_TIME_OPTIONS: Final = job_option_names("timestamp")


def duration_to_ms(duration: Duration) -> int:
    """Convert a duration to whole milliseconds. Raise `BadArgument` if it is invalid."""
    if isinstance(duration, str):
        duration = parse_duration(duration)
    return seconds_to_ms(duration.total_seconds() if isinstance(duration, timedelta) else duration, "a timedelta")


def instant_to_ms(value: Instant) -> int:
    """Convert a point in time to milliseconds since the epoch. Raise `BadArgument` if it is invalid."""
    if isinstance(value, str):
        value = parse_timestamp(value)
    if isinstance(value, datetime):
        try:
            value = value.timestamp()
        except (ValueError, OverflowError, OSError) as error:  # For example, datetime.max east of Greenwich.
            raise BadArgument(f"{value} cannot be converted to a timestamp: {error}") from None
    reject_epoch_milliseconds(to_builtin_number(value))
    return seconds_to_ms(value, "a datetime")


def seconds_to_ms(seconds: float, alternative_type: str) -> int:
    number: float = to_builtin_number(seconds)
    if type(number) not in (int, float) or not 0 <= number < 1e12:
        raise BadArgument(f"expected a non-negative number of seconds or {alternative_type}, not {number!r}")
    return round(number * 1_000)


def time_option_to_ms(name: str, value: Any) -> int:
    """Convert the duration or time in option `name` to milliseconds. A `BadArgument` includes the option's name."""
    try:
        if name not in _POINT_IN_TIME_OPTIONS:
            return duration_to_ms(value)
        if isinstance(value, str):
            value = check_timestamp_not_too_old(parse_timestamp(value))
        reject_yyyymmdd_integer(to_builtin_number(value))
        return instant_to_ms(value)
    except BadArgument as error:
        raise BadArgument(f"{name}: {error}") from None
