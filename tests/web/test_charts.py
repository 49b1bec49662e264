"""The geometry of the dashboard's charts, and the formatting of their labels."""

import pytest

from glassraft.util.console import format_duration_ms
from glassraft.web import formatting
from glassraft.web.charts import MAX_TABLE_ROWS, Chart, Series, lay_out_chart, round_up_count, round_up_duration


def lay_out(values: list[float | None]) -> Chart:
    ages_ms = [1_000 * n for n in reversed(range(len(values)))]
    series = [Series("Ready", "ready", values)]
    return lay_out_chart("Depth", ages_ms, series, span_ms=600_000, format_value=formatting.format_short_number)


def test_line_ends_at_the_right_edge_and_is_interrupted_by_a_missing_value() -> None:
    chart = lay_out([0, 10, None, 17])
    assert chart.y_labels == ["20", "10", "0"]
    assert chart.lines[0].path == "M597.0,100.0 598.0,50.0h0M600.0,15.0h0"


def test_chart_without_samples_is_empty() -> None:
    chart = lay_out([])
    assert (chart.lines[0].path, chart.lines[0].latest, chart.table) == ("", "unknown", [])


def test_table_is_short_and_begins_with_the_newest_reading() -> None:
    table = lay_out(list(range(180))).table
    assert len(table) == MAX_TABLE_ROWS
    assert (table[0].when, table[0].values) == ("now", ["179"])


@pytest.mark.parametrize(("value", "top"), [(0, 2), (0.3, 2), (3, 4), (10, 10), (11, 20), (950_000, 1_000_000)])
def test_axis_ends_at_a_round_number(value: float, top: float) -> None:
    assert round_up_count(value) == top


@pytest.mark.parametrize(("ms", "label"), [(0, "2 s"), (61_000, "2 min"), (3_000_000, "2 h"), (400_000_000, "6 d")])
def test_axis_ends_at_a_round_duration(ms: int, label: str) -> None:
    assert format_duration_ms(round_up_duration(ms)) == label


@pytest.mark.parametrize(
    ("value", "text"),
    [(0, "0"), (0.016, "0.02"), (2.54, "2.5"), (9_999, "9,999"), (45_210, "45.2k"), (999_999, "1M"), (1.25e9, "1.25G")],
)
def test_short_number(value: float, text: str) -> None:
    assert formatting.format_short_number(value) == text


def test_time_beyond_the_calendar_becomes_its_last_second() -> None:
    assert formatting.to_datetime(2**53).isoformat() == "9999-12-31T23:59:59+00:00"
