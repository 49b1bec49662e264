"""Parsing of five-field cron expressions, and calculation of their next firing time in a time zone.

The fields are minute, hour, day of month, month and day of week, as in cron(5). Daylight saving time is handled
as follows (see also "Schedules" in docs/reference.md):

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
from glassraft.jobqueue.fields import shown

MINUTE: Final = timedelta(minutes=1)
EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
LAST_YEAR: Final = 9998
"""Last year that is searched, so that adding a UTC offset cannot overflow `datetime`."""

SEARCHED_YEARS: Final = 50
"""Years to search for a matching day. The rarest, 29 February on a given weekday, occurs within 40 years."""

LONGEST_CHANGE: Final = timedelta(hours=3)
"""Largest backward clock change that is handled. cron(8) assumes the same limit."""

MONTHS: Final = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
DAYS: Final = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")


@dataclass(frozen=True, slots=True)
class Field:
    """The name and value range of a cron field. `names` are aliases for the values from `minimum` upwards."""

    name: str
    least: int
    most: int
    names: Sequence[str] = ()


FIELDS: Final = (
    Field("minute", 0, 59),
    Field("hour", 0, 23),
    Field("day of month", 1, 31),
    Field("month", 1, 12, MONTHS),
    Field("day of week", 0, 7, DAYS),
)


@dataclass(frozen=True, slots=True)
class Cron:
    """A parsed cron expression: the matching values of each field, in ascending order. Weekday 0 is Sunday."""

    minutes: Sequence[int]
    hours: Sequence[int]
    days: Sequence[int]
    months: Sequence[int]
    weekdays: Sequence[int]
    either: bool
    """True if both day of month and day of week are restricted, so that matching either is enough, as in cron(5)."""
    steps: bool
    """True if the hour field is a step such as */2, so that a time repeated by a clock change fires twice."""

    def next_after(self, ms: int, zone: tzinfo) -> int | None:
        """Return the first firing time after `ms`, or None if there is none. Both are Unix times in milliseconds."""
        after = EPOCH + timedelta(milliseconds=ms)
        found = self._by_passing(after, zone) if len(self.hours) == 24 else self._by_clock(after, zone)
        if self.steps:
            found = self._shown_again(after, zone, found) or found
        return None if found is None else (found - EPOCH) // timedelta(milliseconds=1)

    def _by_clock(self, after: datetime, zone: tzinfo) -> datetime | None:
        """Return the next firing time, counting each local time once. This relies on `local_to_utc` being monotonic."""
        local = after.astimezone(zone).replace(tzinfo=None)
        for day in self._days_from(local.date()):
            earliest = local.time() if day == local.date() else time.min
            for wall in self._times_of(day, earliest):
                at = instant(wall, zone)
                if at > after:
                    return at
        return None

    def _by_passing(self, after: datetime, zone: tzinfo) -> datetime | None:
        """Return the next firing time by stepping through elapsed minutes, so clock changes need no special case."""
        at = after.replace(second=0, microsecond=0) + MINUTE
        for day in self._days_from(at.astimezone(zone).date()):
            at = max(at, instant(datetime.combine(day, time.min), zone))
            while (local := at.astimezone(zone)).date() == day:
                if local.minute in self.minutes:
                    return at
                at += MINUTE
        return None

    def _shown_again(self, after: datetime, zone: tzinfo, before: datetime | None) -> datetime | None:
        """Return the first matching time between `after` and `before` that repeats because the clocks went back,
        or None.
        """
        start, end = after - LONGEST_CHANGE, after + LONGEST_CHANGE
        shown = [at.astimezone(zone).replace(tzinfo=None) for at in (start, end)]
        if shown[1] - shown[0] >= end - start:
            return None
        at = after.replace(second=0, microsecond=0) + MINUTE
        while at <= end and (before is None or at < before):
            local = at.astimezone(zone)
            if local.fold and self._means_time(local):
                return at
            at += MINUTE
        return None

    def _times_of(self, day: date, earliest: time) -> Iterator[datetime]:
        for hour in self.hours[bisect_left(self.hours, earliest.hour) :]:
            least = earliest.minute if hour == earliest.hour else 0
            for minute in self.minutes[bisect_left(self.minutes, least) :]:
                yield datetime.combine(day, time(hour, minute))

    def _days_from(self, first: date) -> Iterator[date]:
        """Yield the dates that match the cron expression, starting at `first`."""
        for year in range(first.year, min(first.year + SEARCHED_YEARS, LAST_YEAR) + 1):
            for month in self.months:
                if (year, month) < (first.year, first.month):
                    continue
                day = max(first, date(year, month, 1))
                while day.month == month:
                    if self._means(day):
                        yield day
                    day += timedelta(days=1)

    def _means_time(self, wall: datetime) -> bool:
        shown = wall.minute in self.minutes and wall.hour in self.hours and wall.month in self.months
        return shown and self._means(wall.date())

    def _means(self, day: date) -> bool:
        by_date = day.day in self.days
        by_weekday = day.isoweekday() % 7 in self.weekdays
        return by_date or by_weekday if self.either else by_date and by_weekday


def instant(wall: datetime, zone: tzinfo) -> datetime:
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


def parse_cron(line: str) -> Cron:
    """Parse a cron expression. Raise `BadArgument`, naming the field, if it is invalid."""
    fields = _fields(line)
    minutes, hours, days, months, weekdays = (
        _numbers(field, text) for field, text in zip(FIELDS, fields, strict=True)
    )
    either = not fields[2].startswith("*") and not fields[4].startswith("*")
    steps = fields[1].startswith("*") and len(hours) < 24
    cron = Cron(minutes, hours, days, months, sorted({day % 7 for day in weekdays}), either, steps)
    if next(cron._days_from(date(2000, 1, 1)), None) is None:
        raise BadArgument(f"cron: the day of {shown(line)} never comes")
    return cron


def check_cron(line: str) -> None:
    """Raise `BadArgument` if a cron expression is invalid or has a step beyond its field's range, such as 90 minutes.

    `parse_cron` reads such a step as the first value alone, so stored schedules that have one keep working.
    """
    parse_cron(line)
    for field, text in zip(FIELDS, _fields(line), strict=True):
        numbers = len(range(field.least, _last(field) + 1))
        for part in text.split(","):
            step = part.partition("/")[2]
            if step and int(step) > numbers:
                raise BadArgument(
                    f"cron: {part!r} steps beyond the {numbers} numbers of {field.name}, and would come as seldom as "
                    f"a step of {numbers}: for longer times say `every` instead of cron"
                )


def _fields(line: str) -> Sequence[str]:
    fields = line.split() if isinstance(line, str) else []
    if len(fields) != len(FIELDS):
        names = ", ".join(field.name for field in FIELDS)
        raise BadArgument(f"cron takes five fields, {names}, such as '30 2 * * mon', not {shown(line)}")
    return fields


def _last(field: Field) -> int:
    """Return the last value that `*` covers in a field. Weekday 7 is excluded, because it is an alias for 0."""
    return field.most - (field.most == 7)


def _numbers(field: Field, text: str) -> Sequence[int]:
    """Return the values of a cron field: a comma-separated list of `*`, `a` or `a-b`, each with an optional `/step`."""
    numbers: set[int] = set()
    for part in text.split(","):
        span, slash, step = part.partition("/")
        first, last = _span(field, span, open_ended=bool(slash))
        every = _whole(field, step) if slash else 1
        if every < 1:
            raise BadArgument(f"cron: a step is 1 or more, not {part!r} ({field.name})")
        numbers.update(range(first, last + 1, every))
    return sorted(numbers)


def _span(field: Field, text: str, *, open_ended: bool) -> tuple[int, int]:
    if text == "*":
        return field.least, _last(field)
    first_text, dash, last_text = text.partition("-")
    first = _number(field, first_text)
    if not dash:
        return first, max(first, _last(field)) if open_ended else first
    last = _number(field, last_text)
    if field.most == 7 and last < first:  # Sunday can start or end a range of weekdays
        first, last = (0, last) if first == 7 else (first, last or 7)
    if last < first:
        raise BadArgument(
            f"cron: {text!r} ends before it begins ({field.name}): write {first}-{_last(field)},{field.least}-{last}"
        )
    return first, last


def _number(field: Field, text: str) -> int:
    if text.lower() in field.names:
        return field.least + field.names.index(text.lower())
    number = _whole(field, text)
    if not field.least <= number <= field.most:
        raise BadArgument(f"cron: {field.name} is from {field.least} to {field.most}, not {number}")
    return number


def _whole(field: Field, text: str) -> int:
    if not (text.isascii() and text.isdecimal() and len(text) <= 4):
        raise BadArgument(f"cron: {text!r} is no {field.name}")
    return int(text)
