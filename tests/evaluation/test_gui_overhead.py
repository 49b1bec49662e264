"""Tests of the GUI overhead benchmark: how intervals are compared, and the errors if no window can open."""

import pytest

from glassraft.errors import GlassraftError
from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import gui_overhead
from glassraft.evaluation.benchmarks.gui_overhead import (
    FULL_PLAN,
    LOADS,
    IntervalSample,
    MeasurementPlan,
    compute_overhead,
)
from glassraft.gui.event_sources.poll_policy import LOW_RATE_FRAME_INTERVAL_S


def test_each_turn_with_the_window_is_held_against_the_two_around_it() -> None:
    """A host that slows down during the run must not count as GUI overhead."""
    turns = [
        IntervalSample(1.0, 900, 0),
        IntervalSample(2.0, 800, 0.1),
        IntervalSample(3.0, 700, 0),
        IntervalSample(4.4, 540, 0.2),
        IntervalSample(5.0, 500, 0),
    ]
    assert compute_overhead(turns) == ([1.0, pytest.approx(1.1)], [1.0, pytest.approx(0.9)], [0.1, 0.2])


def test_each_turn_has_one_glance_and_that_not_the_first_after_a_stop() -> None:
    """Otherwise the median could be an interval in which the GUI draws nothing, or catches up after a pause."""
    assert FULL_PLAN.interval_s == LOW_RATE_FRAME_INTERVAL_S < FULL_PLAN.resume_delay_s


def test_without_a_display_it_says_what_is_needed(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.delenv("DISPLAY", raising=False)
    assert main(["gui-overhead"]) == 1
    assert "with Tk and a display" in capsys.readouterr().err


@pytest.mark.thorough
def test_a_window_that_does_not_open_is_not_measured(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("DISPLAY", raising=False)
    with pytest.raises(GlassraftError, match="no window is open"):
        gui_overhead.measure(LOADS["one client"], (), MeasurementPlan(100, 0.2, 0.0), lambda *_: None)
