"""Tests for cron expressions, including daylight saving changes and a comparison with a brute-force model."""

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import hypothesis.strategies as st
import pytest
from hypothesis import example, given, settings

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.cron import Cron, check_cron, local_to_utc, parse_cron

BERLIN = ZoneInfo("Europe/Berlin")
MINUTE_MS = 60_000


def to_ms(at: datetime) -> int:
    return round(at.timestamp() * 1_000)


def next_firings(line: str, zone: str, start: str, count: int) -> list[str]:
    """Return the next `count` firing times after `start`. All times are local to `zone`."""
    tz = ZoneInfo(zone)
    at = to_ms(datetime.fromisoformat(start).replace(tzinfo=tz))
    formatted = []
    for _ in range(count):
        found = parse_cron(line).next_after(at, tz)
        assert found is not None
        at = found
        formatted.append(datetime.fromtimestamp(at / 1_000, tz).strftime("%m-%d %H:%M %z"))
    return formatted


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("30 2 * * *", ["05-10 02:30", "05-11 02:30"]),
        ("*/20 9-10 * * mon-fri", ["05-11 09:00", "05-11 09:20", "05-11 09:40", "05-11 10:00"]),
        ("0 0 1 * *", ["06-01 00:00", "07-01 00:00"]),
        ("0 12 * * 7", ["05-10 12:00", "05-17 12:00"]),
        ("0 12 * * 0", ["05-10 12:00", "05-17 12:00"]),
        ("5,10 0 9,12 * *", ["05-09 00:05", "05-09 00:10", "05-12 00:05"]),
        ("0 0 13 * FRI", ["05-13 00:00", "05-15 00:00", "05-22 00:00"]),  # either day field may match, as in cron(5)
        ("0 0 29 feb *", ["02-29 00:00"]),
        ("50/5 23 31 dec *", ["12-31 23:50", "12-31 23:55"]),
        ("0 0 * * mon/2", ["05-11 00:00", "05-13 00:00", "05-15 00:00", "05-18 00:00"]),
        ("0 0 * * fri-sun", ["05-15 00:00", "05-16 00:00", "05-17 00:00", "05-22 00:00"]),
        ("0 0 * * 7-1", ["05-11 00:00", "05-17 00:00", "05-18 00:00"]),
    ],
)
def test_expressions_follow_cron_semantics(line: str, expected: list[str]) -> None:
    start = "2026-05-08T23:00" if line.startswith("5,") else "2026-05-10T02:00"
    if "9-10" in line:
        start = "2026-05-09T09:00"  # a Saturday
    assert next_firings(line, "UTC", start, len(expected)) == [f"{each} +0000" for each in expected]


def test_time_skipped_by_dst_fires_after_the_gap() -> None:
    """In Berlin on 29 March 2026, the clocks jump from 02:00 to 03:00."""
    assert next_firings("30 2 * * *", "Europe/Berlin", "2026-03-28T01:00", 3) == [
        "03-28 02:30 +0100",
        "03-29 03:00 +0200",
        "03-30 02:30 +0200",
    ]


def test_several_times_skipped_by_dst_fire_once() -> None:
    assert next_firings("*/15 2,3 * * *", "Europe/Berlin", "2026-03-29T01:00", 3) == [
        "03-29 03:00 +0200",
        "03-29 03:15 +0200",
        "03-29 03:30 +0200",
    ]


def test_fixed_hour_fires_once_in_repeated_dst_hour() -> None:
    """In Berlin on 25 October 2026, the clocks go back from 03:00 to 02:00."""
    assert next_firings("30 2 * * *", "Europe/Berlin", "2026-10-25T00:00", 2) == [
        "10-25 02:30 +0200",
        "10-26 02:30 +0100",
    ]
    second_time = datetime(2026, 10, 25, 1, 10, tzinfo=UTC)
    found = parse_cron("30 2 * * *").next_after(to_ms(second_time), BERLIN)
    assert found == to_ms(datetime(2026, 10, 26, 1, 30, tzinfo=UTC))


def test_hourly_schedule_follows_elapsed_time_across_dst() -> None:
    assert next_firings("30 * * * *", "Europe/Berlin", "2026-10-25T01:00", 4) == [
        "10-25 01:30 +0200",
        "10-25 02:30 +0200",
        "10-25 02:30 +0100",
        "10-25 03:30 +0100",
    ]
    assert next_firings("30 * * * *", "Europe/Berlin", "2026-03-29T01:00", 2) == [
        "03-29 01:30 +0100",
        "03-29 03:30 +0200",
    ]


def test_hour_step_leaves_no_longer_gap_across_dst() -> None:
    assert next_firings("0 */2 * * *", "Europe/Berlin", "2026-10-24T23:00", 4) == [
        "10-25 00:00 +0200",
        "10-25 02:00 +0200",
        "10-25 02:00 +0100",
        "10-25 04:00 +0100",
    ]
    assert next_firings("0 */2 * * *", "Europe/Berlin", "2026-03-29T00:00", 2) == [
        "03-29 03:00 +0200",
        "03-29 04:00 +0200",
    ]


def test_midnight_skipped_by_dst_fires_after_the_gap() -> None:
    """In Beirut on 29 March 2026, the clocks jump from 00:00 to 01:00."""
    assert next_firings("0 0 * * *", "Asia/Beirut", "2026-03-28T12:00", 2) == ["03-29 01:00 +0300", "03-30 00:00 +0300"]


def test_half_hour_dst_changes_are_handled() -> None:
    """On Lord Howe Island, 02:00 becomes 02:30 on 4 October 2026, and 01:30 on 5 April 2026."""
    assert next_firings("10 2 * * *", "Australia/Lord_Howe", "2026-10-04T00:00", 2) == [
        "10-04 02:30 +1100",
        "10-05 02:10 +1100",
    ]
    assert next_firings("45 * * * *", "Australia/Lord_Howe", "2026-04-05T01:00", 3) == [
        "04-05 01:45 +1100",
        "04-05 01:45 +1030",
        "04-05 02:45 +1030",
    ]


ZONES = ("UTC", "Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Asia/Kathmandu", "Asia/Beirut")


def brute_force_firings(cron: Cron, start: datetime, zone: ZoneInfo, minutes: int) -> list[datetime]:
    """Find the firing times by checking each minute's local time, and any local times that were just skipped."""
    found = []
    for n in range(minutes):
        at = start + timedelta(minutes=n)
        local = at.astimezone(zone)
        before = (at - timedelta(minutes=1)).astimezone(zone).replace(tzinfo=None)
        wall = local.replace(tzinfo=None)
        if len(cron.hours) == 24:
            if matches(cron, wall):
                found.append(at)
            continue
        walls = [wall] if cron.has_hour_step or not local.fold else []
        skipped = before + timedelta(minutes=1)
        while skipped < wall:
            walls.append(skipped)
            skipped += timedelta(minutes=1)
        if any(matches(cron, each) for each in walls):
            found.append(at)
    return found


def matches(cron: Cron, wall: datetime) -> bool:
    by_date = wall.day in cron.days
    by_weekday = wall.isoweekday() % 7 in cron.weekdays
    day = by_date or by_weekday if cron.matches_either_day_field else by_date and by_weekday
    return day and wall.minute in cron.minutes and wall.hour in cron.hours and wall.month in cron.months


def cron_fields(minimum: int, maximum: int) -> st.SearchStrategy[str]:
    numbers = st.integers(minimum, maximum)
    spans = st.tuples(numbers, numbers).map(lambda two: f"{min(two)}-{max(two)}")
    steps = st.tuples(st.one_of(st.just("*"), spans), st.integers(1, 20)).map(lambda two: f"{two[0]}/{two[1]}")
    part = st.one_of(numbers.map(str), spans, steps)
    return st.one_of(st.just("*"), st.just("*"), st.lists(part, min_size=1, max_size=3).map(",".join))


cron_expressions = st.tuples(
    cron_fields(0, 59), cron_fields(0, 23), cron_fields(1, 28), st.just("*"), cron_fields(0, 7)
).map(" ".join)
times_near_dst_changes = st.sampled_from(
    [
        datetime(2026, 3, 28, 20, tzinfo=UTC),
        datetime(2026, 3, 8, 4, tzinfo=UTC),
        datetime(2026, 10, 24, 21, tzinfo=UTC),
        datetime(2026, 11, 1, 3, tzinfo=UTC),
        datetime(2026, 4, 4, 12, tzinfo=UTC),
        datetime(2026, 10, 3, 12, tzinfo=UTC),
        datetime(2027, 12, 31, 12, tzinfo=UTC),
    ]
)


@pytest.mark.lengthy
@settings(max_examples=60, deadline=None)
@given(line=cron_expressions, zone=st.sampled_from(ZONES), start=times_near_dst_changes, seconds=st.integers(0, 7_200))
@example(line="*/15 2 * * *", zone="Europe/Berlin", start=datetime(2026, 3, 28, 20, tzinfo=UTC), seconds=0)
@example(line="*/40 */2 * * *", zone="Europe/Berlin", start=datetime(2026, 10, 24, 21, tzinfo=UTC), seconds=0)
@example(line="0 * * * *", zone="Europe/Berlin", start=datetime(2026, 10, 24, 21, tzinfo=UTC), seconds=1)
def test_firing_times_match_brute_force_model(line: str, zone: str, start: datetime, seconds: int) -> None:
    minutes = 2 * 24 * 60
    tz = ZoneInfo(zone)
    cron = parse_cron(line)
    end = start + timedelta(minutes=minutes)
    after = start + timedelta(seconds=seconds)
    found = []
    at = cron.next_after(to_ms(after), tz)
    while at is not None and at < to_ms(end):
        found.append(at)
        at = cron.next_after(at, tz)
    assert found == [to_ms(each) for each in brute_force_firings(cron, start, tz, minutes) if each > after]


@given(
    wall=st.datetimes(datetime(1975, 1, 1), datetime(2100, 1, 1)),
    later=st.timedeltas(timedelta(0), timedelta(hours=3)),
    zone=st.sampled_from(ZONES),
)
def test_local_to_utc_is_monotonic(wall: datetime, later: timedelta, zone: str) -> None:
    wall, tz = wall.replace(second=0, microsecond=0), ZoneInfo(zone)
    then = (wall + later).replace(second=0, microsecond=0)
    assert local_to_utc(wall, tz) <= local_to_utc(then, tz)


@pytest.mark.parametrize(
    ("line", "wrong"),
    [
        ("* * * *", "five fields"),
        (None, "five fields"),
        ("60 * * * *", "minute must be from 0 to 59"),
        ("* 24 * * *", "hour must be from 0 to 23"),
        ("* * 0 * *", "day of month must be from 1 to 31"),
        ("* * * tue *", "'tue' is not a valid month"),
        ("* * * * 8", "day of week must be from 0 to 7"),
        ("*/0 * * * *", "a step must be at least 1"),
        ("5-3 * * * *", "ends before it starts .*write 5-59,0-3"),
        ("* * * * sat-mon", "write 6-6,0-1"),
        ("1,, * * * *", "'' is not a valid minute"),
        ("-1 * * * *", "'' is not a valid minute"),
        ("٣ * * * *", "is not a valid minute"),
        ("0 0 30 2 *", "never matches a date"),
        ("0 0 31 4,6,9,11 *", "never matches a date"),
    ],
)
def test_invalid_expression_error_names_the_problem(line: str, wrong: str) -> None:
    with pytest.raises(BadArgument, match=wrong):
        parse_cron(line)


@pytest.mark.parametrize(
    ("line", "wrong"),
    [
        ("*/90 * * * *", "60 values of the minute"),
        ("0 0,5/25 * * *", "24 values of the hour"),
        ("0 0 * * */8", "7 values"),
    ],
)
def test_step_larger_than_field_is_rejected_but_still_parsed_if_stored(line: str, wrong: str) -> None:
    with pytest.raises(BadArgument, match=wrong):
        check_cron(line)
    assert parse_cron(line).next_after(0, UTC)


@pytest.mark.parametrize("line", ["0 9 1-7 * mon", "0 9 8-14 * 2", "0 9 1-7,15-21 * sat,sun", "0 9 25-31 3,10 sun"])
def test_weekday_with_a_week_of_the_month_is_rejected_but_still_parsed_if_stored(line: str) -> None:
    with pytest.raises(BadArgument, match=r"and also on every .* write the days as \*/31,1-7"):
        check_cron(line)
    assert parse_cron(line).matches_either_day_field


@pytest.mark.parametrize("days", ["1,15 * fri", "1,2,3,4,5,6,7 * mon", "1-31/5 * mon", "1-7 * *", "*/31,1-7 * mon"])
def test_other_combinations_of_the_day_fields_are_accepted(days: str) -> None:
    check_cron(f"0 9 {days}")


def test_step_equal_to_field_size_matches_only_first_value() -> None:
    check_cron("*/60 */24 * * *")
    assert next_firings("*/60 * * * *", "UTC", "2026-05-10T02:00", 1) == ["05-10 03:00 +0000"]


def test_firing_time_decades_ahead_is_found() -> None:
    cron = parse_cron("0 0 29 2 */7")  # starts with a star, so both must match: Sunday, 29 February
    assert not cron.matches_either_day_field
    start = to_ms(datetime(2032, 3, 1, tzinfo=UTC))
    found = cron.next_after(start, UTC)
    assert found == to_ms(datetime(2060, 2, 29, tzinfo=UTC))
    assert found - start > 27 * 365 * 24 * 60 * MINUTE_MS


def test_next_after_returns_none_in_year_9999() -> None:
    assert parse_cron("0 0 * * *").next_after(to_ms(datetime(9999, 1, 1, tzinfo=UTC)), UTC) is None
