"""Tests that durations and timestamps are parsed identically on the command line, in files and in the API."""

import argparse
import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta

import pytest

from glassraft.cli import options
from glassraft.client.settings_conversion import cluster_settings_to_wire, queue_settings_to_wire
from glassraft.errors import BadArgument
from glassraft.jobqueue import time_parsing
from glassraft.tasks.wire_jobs import job_to_wire

HOUR_S = 3_600


@pytest.fixture(params=["UTC", "Europe/Berlin"])
def zone(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """Set the process's local time zone."""
    if not hasattr(time, "tzset"):
        pytest.skip("a process on this platform cannot change its time zone")
    monkeypatch.setenv("TZ", request.param)
    time.tzset()
    yield request.param
    monkeypatch.undo()
    time.tzset()


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        ("90", 90),
        ("1.5s", 1.5),
        ("10m", 600),
        ("2h", 2 * HOUR_S),
        ("7d", 168 * HOUR_S),
        ("1w", 168 * HOUR_S),
        ("1h30m", 1.5 * HOUR_S),
        ("1d 2h 3m 4s 5ms", 26 * HOUR_S + 184.005),
        ("5 minutes", 300),
        ("1 hour 30 min", 1.5 * HOUR_S),
        (" 2 Days ", 48 * HOUR_S),
        ("1H 5 Min 500MS", HOUR_S + 300.5),
    ],
)
def test_valid_duration_is_parsed_identically_everywhere(text: str, seconds: float) -> None:
    assert time_parsing.parse_duration(text) == options.parse_duration(text) == seconds
    assert job_to_wire({"delay": text, "timeout": text, "backoff": {"base": text}}) == {
        "delay_ms": seconds * 1_000,
        "timeout_ms": seconds * 1_000,
        "backoff": {"base_ms": seconds * 1_000},
    }
    assert cluster_settings_to_wire({"unknown_task_for": text}) == {"unknown_task_for_ms": seconds * 1_000}
    assert queue_settings_to_wire({"rate": (5, text)}) == {"rate": [5, seconds * 1_000]}


@pytest.mark.parametrize(
    "text", ["", "soon", "-1", "1 fortnight", "nan", "5m1h", "5m5m", "1h30", "1,5h", "5 m x", "PT5M"]
)
def test_invalid_duration_is_rejected(text: str) -> None:
    with pytest.raises(
        argparse.ArgumentTypeError, match="a duration must be a number of seconds or a value such as 10m"
    ):
        options.parse_duration(text)
    with pytest.raises(BadArgument, match="delay: a duration must be a number of seconds or a value such as 10m"):
        job_to_wire({"delay": text})


@pytest.mark.parametrize("text", ["1M", "6 M", "1M15s", "1H30M"])
def test_capital_m_is_rejected_as_ambiguous(text: str) -> None:
    with pytest.raises(argparse.ArgumentTypeError, match="months or minutes"):
        options.parse_duration(text)
    with pytest.raises(BadArgument, match=r"delay: .* months or minutes"):
        job_to_wire({"delay": text})
    with pytest.raises(BadArgument, match="months or minutes"):
        queue_settings_to_wire({"rate": (5, text)})


@pytest.mark.parametrize(
    ("text", "hour"),
    [
        ("2090-12-18 8:00", 8),
        ("2090-12-18T08:00", 8),
        (" 2090-12-18  08:00:00 ", 8),
        ("2090-12-18", 0),
        ("20901218", 0),
        ("20901218T0800", 8),
    ],
)
def test_timestamp_without_offset_is_local_time(zone: str, text: str, hour: int) -> None:
    at = datetime(2090, 12, 18, hour).timestamp()
    assert (datetime.fromtimestamp(at, UTC).hour == hour) == (zone == "UTC")
    assert options.parse_future_time(text) == at
    assert job_to_wire({"at": text, "deadline": text}) == {"at_ms": at * 1_000, "deadline_ms": at * 1_000}


def test_timestamp_with_offset_uses_that_offset() -> None:
    for text in ("2090-12-24T18:00Z", "2090-12-24 19:00 +01:00", "2090-12-24T13:00-05:00", "3817821600"):
        assert options.parse_future_time(text) == datetime(2090, 12, 24, 18, tzinfo=UTC).timestamp()


@pytest.mark.parametrize("text", ["", "soon", "-1", "nan", "2026-13-01", "20261350", "24.12.2026", "18:00"])
def test_invalid_timestamp_is_rejected(text: str) -> None:
    with pytest.raises(argparse.ArgumentTypeError, match="a timestamp must be a date and time such as"):
        options.parse_future_time(text)
    with pytest.raises(BadArgument, match="deadline: a timestamp must be a date and time such as"):
        job_to_wire({"deadline": text})


def test_timestamp_years_in_the_past_is_rejected() -> None:
    for text in ("1990-12-24", "5", "1134567890"):
        with pytest.raises(argparse.ArgumentTypeError, match="years ago: write a date"):
            options.parse_future_time(text)
        with pytest.raises(BadArgument, match=r"at: .* years ago: write a date"):
            job_to_wire({"at": text})
    recent = f"{time.time() - 60:.0f}"
    assert options.parse_future_time(recent) == float(recent)


def test_numbers_are_epoch_seconds_and_date_like_number_is_rejected() -> None:
    assert job_to_wire({"at": 0, "deadline": 1.5}) == {"at_ms": 0, "deadline_ms": 1_500}
    assert job_to_wire({"at": datetime(2090, 1, 1, tzinfo=UTC), "delay": timedelta(minutes=1)}) == {
        "at_ms": 3_786_912_000_000,
        "delay_ms": 60_000,
    }
    with pytest.raises(BadArgument, match="at: 20261218 would be read as seconds since 1970: write a date as a string"):
        job_to_wire({"at": 20261218})


@pytest.mark.parametrize("clock", ["18.45", "18,45", "18:45.30", "1845.5", "18.45+02:00", "18:45:00+05.30"])
def test_fraction_of_an_hour_or_minute_is_rejected(clock: str) -> None:
    with pytest.raises(BadArgument, match="with colons"):
        job_to_wire({"at": f"2090-06-24 {clock}"})


@pytest.mark.parametrize(("clock", "seconds"), [("18.00", 0), ("18:00:01.5", 1.5), ("180001,5", 1.5)])
def test_unambiguous_fraction_is_accepted(clock: str, seconds: float) -> None:
    assert time_parsing.parse_timestamp(f"2090-06-24 {clock}") == datetime(2090, 6, 24, 18).timestamp() + seconds


@pytest.mark.parametrize("date", ["2090-06-24 ", "20900624T", "2090-W25-6T"])
@pytest.mark.parametrize("clock", ["18:00+02.00", "18.00+02:00", "1800,0+0200.0", "14:00.00-02", "16.00Z"])
def test_zero_fraction_without_seconds_is_accepted(date: str, clock: str) -> None:
    assert time_parsing.parse_timestamp(date + clock) == datetime(2090, 6, 24, 16, tzinfo=UTC).timestamp()


@pytest.mark.parametrize("at", ["202806241845", 202806241845, "240620281845", "062420281845"])
def test_date_and_time_without_separators_is_rejected(at: str | int) -> None:
    with pytest.raises(BadArgument, match="would be read as seconds since 1970"):
        job_to_wire({"at": at})


@pytest.mark.parametrize("text", ["2028062418", "200000000000", "253402300799"])
def test_distant_epoch_seconds_are_accepted(text: str) -> None:
    assert time_parsing.parse_timestamp(text) == int(text)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("2090-06-24 18-15", "UTC-15:00, an offset that no time zone has"),
        ("2090-06-24 18:00-19:00", "UTC-19:00, an offset that no time zone has"),
        ("2090-06-24 18:00+14:30", "an offset that no time zone has"),
        ("2090-06-24 09-10", "minutes .* would be read as a UTC offset"),
        ("2090-06-24 18-00", "minutes .* would be read as a UTC offset"),
        ("2090-06-24+02:00", "would be read as the time of day"),
        ("20900624+1400", "would be read as the time of day"),
        ("2090-06-24 18:00+00.30", "offset .* has a fraction"),
        ("2090-06-24 18:00:00-00,05", "offset .* has a fraction"),
    ],
)
def test_misread_utc_offset_is_rejected_with_its_cause(text: str, cause: str) -> None:
    with pytest.raises(BadArgument, match=cause):
        job_to_wire({"at": text})


@pytest.mark.parametrize(
    "clock", ["", " 18:00-12", " 18:00+14:00", " 18:00:01.5-0330", "T18-05", "-09:00:01.5", "+18:00"]
)
def test_real_utc_offset_or_unusual_separator_is_accepted(clock: str) -> None:
    text = f"2090-06-24{clock}"
    assert time_parsing.parse_timestamp(text) == datetime.fromisoformat(text).timestamp()


@pytest.mark.parametrize(
    "text",
    [
        "2090-06-24 22:45:00 UTC",
        "2090-06-24T22:45gmt",
        "2090-06-24 22:45:00.000 +0000 UTC",
        "Sat, 24 Jun 2090 22:45:00 GMT",
        "24 Jun 2090 22:45 UTC",
        "Sun, 25 Jun 2090 00:45:00 +0200",
    ],
)
def test_utc_by_name_and_email_date_are_accepted(text: str, zone: str) -> None:
    assert time_parsing.parse_timestamp(text) == datetime(2090, 6, 24, 22, 45, tzinfo=UTC).timestamp()


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("2090-06-24 22:45 EST", "must be a date and time"),
        ("2090-06-24 22:45 GMT+2", "must be a date and time"),
        ("Sat, 24 Jun 2090 22:45:00 CST", "must be a date and time"),
        ("Sat, 31 Jun 2090 22:45:00 GMT", "must be a date and time"),
        ("Mon, 24 Jun 2090 22:45:00 GMT", "day of the week"),
        ("2090-06-24 22:45+02:00 UTC", "two time zones"),
        ("2090-06-24+02:00 UTC", "must be a date and time"),
        ("2090-06-24 22:45.30 UTC", "ambiguous"),
        ("2090-06-24T18-00", "would be read as a UTC offset"),
        ("2090-06-24-18-00", "would be read as a UTC offset"),
    ],
)
def test_unknown_zone_or_contradictory_time_is_rejected(text: str, cause: str) -> None:
    with pytest.raises(BadArgument, match=cause):
        job_to_wire({"at": text})


@pytest.mark.parametrize("clock", ["18:00-00", "18-00:00", "1800-00", "18+00", "18:00:00.00-00"])
def test_zero_offset_that_cannot_be_minutes_is_accepted(clock: str) -> None:
    assert time_parsing.parse_timestamp(f"2090-06-24T{clock}") == datetime(2090, 6, 24, 18, tzinfo=UTC).timestamp()


@pytest.mark.parametrize("at", ["1908571500000", 1908571500000, 1908571500000.0])
def test_error_for_epoch_milliseconds_names_the_unit(at: str | float) -> None:
    with pytest.raises(BadArgument, match=r"at: 1908571500000 .* milliseconds"):
        job_to_wire({"at": at})


@pytest.mark.parametrize("clock", ["06:45:00.000000 PM +00:00", "12:45:00.000000 a.m. Z", "06:45p+02:00"])
def test_am_or_pm_that_changes_the_hour_is_not_ignored(clock: str) -> None:
    with pytest.raises(BadArgument, match=r"24-hour clock|must be a date and time"):
        job_to_wire({"at": f"2090-06-24 {clock}"})
