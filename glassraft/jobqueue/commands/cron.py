"""Parsing of five-field cron expressions, and calculation of their next firing time in a time zone.

The fields are minute, hour, day of month, month and day of week, as in cron(5). Daylight saving time is handled
as follows (see also docs/how-to/periodic-jobs.md):

- With fixed hours, each time fires once: a skipped time when the clocks go forward, and a repeated time at its
  first occurrence.
- With an hour step such as */2, a repeated time fires twice. Otherwise the gap would be longer than the step.
- An expression that matches every hour follows elapsed time, and fires whenever the clock shows a matching minute.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta, tzinfo
from typing import Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.validators import short_repr

ONE_MINUTE: Final = timedelta(minutes=1)
EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
MAX_YEAR: Final = 9998
"""Last year in which firing times are searched for, so that adding a UTC offset cannot overflow `datetime`."""

MAX_SEARCH_YEARS: Final = 50
"""Years to search for a matching day. The rarest, 29 February on a given weekday, occurs within 40 years."""

MAX_DAYLIGHT_SAVING_SHIFT: Final = timedelta(hours=3)
"""Largest backward clock change, such as the end of summer time, that is handled. cron(8) has the same limit."""

MONTH_NAMES: Final = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
WEEKDAY_NAMES: Final = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")


@dataclass(frozen=True, slots=True)
class Field:
    """The name and value range of a cron field. `names` are aliases for the values from `minimum` upwards."""

    name: str
    minimum: int
    maximum: int
    names: Sequence[str] = ()


FIELDS: Final = (
    Field("minute", 0, 59),
    Field("hour", 0, 23),
    Field("day of month", 1, 31),
    Field("month", 1, 12, MONTH_NAMES),
    Field("day of week", 0, 7, WEEKDAY_NAMES),
)


@dataclass(frozen=True, slots=True)
class Cron:
    """A parsed cron expression: the matching values of each field, in ascending order. Weekday 0 is Sunday."""

    minutes: Sequence[int]
    hours: Sequence[int]
    days: Sequence[int]
    months: Sequence[int]
    weekdays: Sequence[int]
    matches_either_day_field: bool
    """True if both day of month and day of week are restricted, so that matching either is enough, as in cron(5)."""
    has_hour_step: bool
    """True if the hour field is a step such as */2, so that a time repeated by a clock change fires twice."""

    def next_after(self, ms: int, zone: tzinfo) -> int | None:
        """Return the first firing time after `ms`, or None if there is none. Both are Unix times in milliseconds."""
        after = EPOCH + timedelta(milliseconds=ms)
        found = (
            self._find_next_run_minute_by_minute(after, zone)
            if len(self.hours) == 24
            else self._next_firing_by_local_time(after, zone)
        )
        if self.has_hour_step:
            found = self._next_firing_in_repeated_hour(after, zone, found) or found
        return None if found is None else (found - EPOCH) // timedelta(milliseconds=1)

    def _next_firing_by_local_time(self, after: datetime, zone: tzinfo) -> datetime | None:
        """Return the next firing time, counting a repeated local time once. This needs a monotonic `local_to_utc`."""
        local = after.astimezone(zone).replace(tzinfo=None)
        for day in self._matching_days(local.date()):
            earliest = local.time() if day == local.date() else time.min
            for wall in self._matching_times(day, earliest):
                at = local_to_utc(wall, zone)
                if at > after:
                    return at
        return None

    def _find_next_run_minute_by_minute(self, after: datetime, zone: tzinfo) -> datetime | None:
        """Return the next firing time by stepping through elapsed minutes, so clock changes need no special case."""
        at = after.replace(second=0, microsecond=0) + ONE_MINUTE
        for day in self._matching_days(at.astimezone(zone).date()):
            at = max(at, local_to_utc(datetime.combine(day, time.min), zone))
            while (local := at.astimezone(zone)).date() == day:
                if local.minute in self.minutes:
                    return at
                at += ONE_MINUTE
        return None

    def _next_firing_in_repeated_hour(self, after: datetime, zone: tzinfo, before: datetime | None) -> datetime | None:
        """Return the first matching time between `after` and `before` that repeats because the clocks went back,
        or None.
        """
        start, end = after - MAX_DAYLIGHT_SAVING_SHIFT, after + MAX_DAYLIGHT_SAVING_SHIFT
        local_times = [at.astimezone(zone).replace(tzinfo=None) for at in (start, end)]
        if local_times[1] - local_times[0] >= end - start:
            return None
        at = after.replace(second=0, microsecond=0) + ONE_MINUTE
        while at <= end and (before is None or at < before):
            local = at.astimezone(zone)
            if local.fold and self._matches_time(local):
                return at
            at += ONE_MINUTE
        return None

    def _matching_times(self, day: date, earliest: time) -> Iterator[datetime]:
        for hour in self.hours[bisect_left(self.hours, earliest.hour) :]:
            first_minute = earliest.minute if hour == earliest.hour else 0
            for minute in self.minutes[bisect_left(self.minutes, first_minute) :]:
                yield datetime.combine(day, time(hour, minute))

    def _matching_days(self, first: date) -> Iterator[date]:
        for year in range(first.year, min(first.year + MAX_SEARCH_YEARS, MAX_YEAR) + 1):
            for month in self.months:
                if (year, month) < (first.year, first.month):
                    continue
                day = max(first, date(year, month, 1))
                while day.month == month:
                    if self._matches_day(day):
                        yield day
                    day += timedelta(days=1)

    def _matches_time(self, wall: datetime) -> bool:
        matches = wall.minute in self.minutes and wall.hour in self.hours and wall.month in self.months
        return matches and self._matches_day(wall.date())

    def _matches_day(self, day: date) -> bool:
        by_date = day.day in self.days
        by_weekday = day.isoweekday() % 7 in self.weekdays
        return by_date or by_weekday if self.matches_either_day_field else by_date and by_weekday


def local_to_utc(wall: datetime, zone: tzinfo) -> datetime:
    """Convert a local time to UTC. A repeated time maps to its first occurrence, and a skipped time to the clock
    change.
    """
    before = wall.replace(tzinfo=zone).astimezone(UTC)
    if before.astimezone(zone).replace(tzinfo=None) == wall:
        return before
    # The clocks skip this time. Bisect for the change between its readings under the new and the old offset.
    low, high = wall.replace(tzinfo=zone, fold=1).astimezone(UTC), before
    while high - low > timedelta(seconds=1):
        middle = low + (high - low) // 2
        middle = middle.replace(microsecond=0)
        if middle.astimezone(zone).replace(tzinfo=None) < wall:
            low = middle
        else:
            high = middle
    return high


def parse_cron(expression: str) -> Cron:
    """Parse a cron expression. Raise `BadArgument`, naming the field, if it is invalid."""
    fields = _split_fields(expression)
    minutes, hours, days, months, weekdays = (
        _parse_field(field, text) for field, text in zip(FIELDS, fields, strict=True)
    )
    matches_either = not fields[2].startswith("*") and not fields[4].startswith("*")
    has_hour_step = fields[1].startswith("*") and len(hours) < 24
    cron = Cron(minutes, hours, days, months, sorted({day % 7 for day in weekdays}), matches_either, has_hour_step)
    if next(cron._matching_days(date(2000, 1, 1)), None) is None:
        raise BadArgument(f"cron: {short_repr(expression)} never matches a date")
    return cron


def check_cron(expression: str) -> None:
    """Raise `BadArgument` if a cron expression is invalid, or does not mean what it appears to.

    That is a step beyond its field's range, such as 90 minutes, or a weekday with a week of the month. `parse_cron`
    reads both as cron(5) does, so stored schedules keep working.
    """
    fields = _split_fields(expression)
    if parse_cron(expression).matches_either_day_field and all(map(_is_one_week, fields[2].split(","))):
        raise BadArgument(
            f"cron: {short_repr(expression)} would fire on all of the days {fields[2]}, and also on every {fields[4]}. "
            "To require both in the first week, write the days as */31,1-7; for another week, write * and let the "
            "task check the date. To fire on either, list the days with commas"
        )
    for field, text in zip(FIELDS, fields, strict=True):
        size = len(range(field.minimum, _max_value_of_wildcard(field) + 1))
        for part in text.split(","):
            step = part.partition("/")[2]
            if step and int(step) > size:
                raise BadArgument(
                    f"cron: the step in {part!r} exceeds the {size} values of the {field.name} field, "
                    f"so it would act like a step of {size}: use `every` instead of cron for longer intervals"
                )


def _is_one_week(days: str) -> bool:
    """Return True for a range of seven days of the month, such as 8-14."""
    return "/" not in days and len(_parse_field(FIELDS[2], days)) == 7


def _split_fields(expression: str) -> Sequence[str]:
    fields = expression.split() if isinstance(expression, str) else []
    if len(fields) != len(FIELDS):
        names = ", ".join(field.name for field in FIELDS)
        raise BadArgument(f"cron must have five fields ({names}), such as '30 2 * * mon', not {short_repr(expression)}")
    return fields


def _max_value_of_wildcard(field: Field) -> int:
    """Return the last value that `*` covers in a field. Weekday 7 is excluded, because it is an alias for 0."""
    return field.maximum - (field.maximum == 7)


def _parse_field(field: Field, text: str) -> Sequence[int]:
    """Return the values of a cron field: a comma-separated list of `*`, `a` or `a-b`, each with an optional `/step`."""
    numbers: set[int] = set()
    for part in text.split(","):
        span, slash, step = part.partition("/")
        first, last = _parse_range(field, span, open_ended=bool(slash))
        stride = _parse_integer(field, step) if slash else 1
        if stride < 1:
            raise BadArgument(f"cron: a step must be at least 1, not {part!r} ({field.name})")
        numbers.update(range(first, last + 1, stride))
    return sorted(numbers)


def _parse_range(field: Field, text: str, *, open_ended: bool) -> tuple[int, int]:
    if text == "*":
        return field.minimum, _max_value_of_wildcard(field)
    first_text, dash, last_text = text.partition("-")
    first = _parse_value(field, first_text)
    if not dash:
        return first, max(first, _max_value_of_wildcard(field)) if open_ended else first
    last = _parse_value(field, last_text)
    if field.maximum == 7 and last < first:  # Sunday can start or end a range of weekdays
        first, last = (0, last) if first == 7 else (first, last or 7)
    if last < first:
        raise BadArgument(
            f"cron: the range {text!r} ends before it starts ({field.name}): "
            f"write {first}-{_max_value_of_wildcard(field)},{field.minimum}-{last}"
        )
    return first, last


def _parse_value(field: Field, text: str) -> int:
    if text.lower() in field.names:
        return field.minimum + field.names.index(text.lower())
    number = _parse_integer(field, text)
    if not field.minimum <= number <= field.maximum:
        raise BadArgument(f"cron: {field.name} must be from {field.minimum} to {field.maximum}, not {number}")
    return number


def _parse_integer(field: Field, text: str) -> int:
    if not (text.isascii() and text.isdecimal() and len(text) <= 4):
        raise BadArgument(f"cron: {text!r} is not a valid {field.name}")
    return int(text)
