"""Tests of the GUI overhead benchmark: how intervals are compared, and the errors if no window can open."""

import pytest

from glassraft.errors import GlassraftError
from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import gui_overhead
from glassraft.evaluation.benchmarks.gui_overhead import (
    FULL_RUN_SAMPLING_INTERVALS,
    LOAD_PROFILES_BY_NAME,
    PerformanceSample,
    SamplingIntervals,
    compute_overhead,
)
from glassraft.gui.event_sources.adaptive_poll_rate import LOW_RATE_REDRAW_INTERVAL_S


def test_each_gui_interval_is_compared_with_both_neighbours() -> None:
    """A host that slows down during the run must not count as GUI overhead."""
    intervals = [
        PerformanceSample(1.0, 900, 0),
        PerformanceSample(2.0, 800, 0.1),
        PerformanceSample(3.0, 700, 0),
        PerformanceSample(4.4, 540, 0.2),
        PerformanceSample(5.0, 500, 0),
    ]
    assert compute_overhead(intervals) == ([1.0, pytest.approx(1.1)], [1.0, pytest.approx(0.9)], [0.1, 0.2])


def test_interval_spans_one_low_rate_frame_and_skips_first_after_resume() -> None:
    """Otherwise the median could be an interval in which the GUI draws nothing, or catches up after a pause."""
    assert (
        FULL_RUN_SAMPLING_INTERVALS.interval_s
        == LOW_RATE_REDRAW_INTERVAL_S
        < FULL_RUN_SAMPLING_INTERVALS.wait_after_gui_resumes_s
    )


def test_missing_display_is_reported(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.delenv("DISPLAY", raising=False)
    assert main(["gui-overhead"]) == 1
    assert "requires Linux, Tk and a display" in capsys.readouterr().err


@pytest.mark.thorough
def test_measurement_fails_if_window_does_not_open(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("DISPLAY", raising=False)
    monkeypatch.setattr(gui_overhead, "NODE_COUNT", 1)
    with pytest.raises(GlassraftError, match="the window has exited"):
        gui_overhead.measure_gui_overhead(
            LOAD_PROFILES_BY_NAME["one client"], (), SamplingIntervals(100, 0.2, 0.0), lambda *_: None
        )
