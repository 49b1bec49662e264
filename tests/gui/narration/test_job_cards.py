"""Tests of the durations that are shown for jobs."""

from glassraft.gui.narration.job_cards import format_duration


def test_format_duration_chooses_unit() -> None:
    assert [format_duration(s) for s in (0.0004, 0.25, 3.21, 42, 300, 90_000)] == [
        "0.4 ms", "0.25 s", "3.2 s", "42 s", "5 min", "25 h",
    ]  # fmt: skip
