"""The geometry of the dashboard's line charts, which templates/charts.html draws as SVG.

A chart is laid out in a box of `WIDTH` by `HEIGHT` units, which the browser stretches to the available space. Its
labels are HTML, so that they keep their size on a phone.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Final

from glassraft.util.console import format_duration_ms

WIDTH: Final = 600
HEIGHT: Final = 100
MAX_TABLE_ROWS: Final = 12
"""Maximum number of readings in the table that is the chart's text alternative."""
MAX_TOOLTIPS: Final = 40

_ROUND_DURATIONS_MS: Final = tuple(
    1_000 * seconds for seconds in (2, 4, 10, 20, 40, 120, 240, 600, 1_200, 2_400, 7_200, 14_400, 43_200, 172_800)
)
"""The upper ends of an axis of durations. Each of them, and its half, is a whole number of its unit."""
_HOUR_MS: Final = 3_600_000
_DAY_MS: Final = 24 * _HOUR_MS


@dataclass(frozen=True, slots=True)
class Series:
    """One quantity over time. A value of None was not measured, and leaves a gap in the line."""

    label: str
    tone: str
    """The CSS class that colours the line."""
    values: Sequence[float | None]


@dataclass(frozen=True, slots=True)
class Line:
    """A series as SVG path data, with its formatted latest and highest values."""

    label: str
    tone: str
    path: str
    area: str
    latest: str
    peak: str


@dataclass(frozen=True, slots=True)
class Reading:
    """The formatted values of all series at one time, and the horizontal stretch of the chart around that time."""

    when: str
    values: Sequence[str]
    left: float
    width: float


@dataclass(frozen=True, slots=True)
class Chart:
    """Everything that a template needs to draw a chart."""

    title: str
    lines: Sequence[Line]
    y_labels: Sequence[str]
    """The labels of the grid lines, from top to bottom."""
    x_labels: Sequence[str]
    tooltips: Sequence[Reading]
    table: Sequence[Reading]
    """A few evenly spaced readings, newest first."""


def round_up_count(value: float) -> float:
    """Return a round number, at least 2, for the top of an axis that must reach `value`. Its half is round too."""
    magnitude = 10 ** math.floor(math.log10(max(value, 1)))
    return float(next(step * magnitude for step in (1, 2, 4, 6, 8, 10) if step * magnitude >= max(value, 2)))


def round_up_duration(ms: float) -> float:
    """Return a round duration for the top of an axis that must reach `ms`."""
    return next((top for top in _ROUND_DURATIONS_MS if top >= ms), round_up_count(ms / _DAY_MS) * _DAY_MS)


def round_up_span(ms: int) -> int:
    """Return the period that a chart shows for a history of `ms`: an even number of minutes or hours."""
    step_ms = 120_000 if ms <= _HOUR_MS else 2 * _HOUR_MS
    return step_ms * max(1, math.ceil(ms / step_ms))


def lay_out_chart(
    title: str,
    ages_ms: Sequence[int],
    series: Sequence[Series],
    *,
    span_ms: int,
    format_value: Callable[[float], str],
    round_up: Callable[[float], float] = round_up_count,
) -> Chart:
    """Lay out a chart whose right edge is the present.

    Args:
        title: The chart's heading.
        ages_ms: How long ago each value was measured, oldest first. None may exceed `span_ms`.
        series: The quantities, each with one value per age.
        span_ms: The period that the chart's width stands for.
        format_value: Formats a value for a label.
        round_up: Chooses the top of the vertical axis, given the highest value.
    """
    xs = [WIDTH * (1 - age_ms / span_ms) for age_ms in ages_ms]
    top = round_up(max((value for each in series for value in each.values if value is not None), default=0))

    def show(value: float | None) -> str:
        return "unknown" if value is None else format_value(value)

    def read(count: int) -> list[Reading]:
        indexes = range(len(xs) - 1, -1, -max(1, math.ceil(len(xs) / count)))
        width = (xs[-1] - xs[0]) / max(1, len(indexes) - 1) if xs else 0
        return [
            Reading(_format_age(ages_ms[i]), [show(each.values[i]) for each in series], xs[i] - width / 2, width)
            for i in indexes
        ]

    lines = [
        Line(
            each.label,
            each.tone,
            *_trace(xs, each.values, top),
            latest=show(each.values[-1] if each.values else None),
            peak=show(max((value for value in each.values if value is not None), default=None)),
        )
        for each in series
    ]
    y_labels = [format_value(top), format_value(top / 2), "0"]
    x_labels = [_format_age(span_ms), _format_age(span_ms // 2), "now"]
    return Chart(title, lines, y_labels, x_labels, read(MAX_TOOLTIPS), read(MAX_TABLE_ROWS))


def _trace(xs: Sequence[float], values: Sequence[float | None], top: float) -> tuple[str, str]:
    """Return the path data of a line and of the area below it."""
    line = area = ""
    for _, run in groupby(zip(xs, values, strict=True), key=lambda point: point[1] is None):
        points = [(x, HEIGHT * (1 - value / top)) for x, value in run if value is not None]
        if points:
            # "h0" makes a single point visible, as the line's round cap.
            path = "M" + " ".join(f"{x:.1f},{y:.1f}" for x, y in points) + "h0"
            line += path
            area += f"{path}V{HEIGHT}H{points[0][0]:.1f}Z"
    return line, area


def _format_age(ms: int) -> str:
    return f"{format_duration_ms(ms)} ago" if ms >= 1_000 else "now"
