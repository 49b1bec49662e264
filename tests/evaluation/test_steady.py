"""The same load for long: how it is told, and a moment of it."""

import sys

import pytest

from glassraft.evaluation import steady
from glassraft.evaluation.steady import Slice


def test_the_last_minute_is_compared_with_the_first() -> None:
    slices = [
        Slice(60.0, 1000.0, 0.5, 0.2, {1: 40.0, 2: 60.0}),
        Slice(120.0, 900.0, 0.55, 0.21, {1: 50.0, 2: 75.0}),
    ]
    assert steady.ratios(slices) == pytest.approx((0.9, 0.945, 1.1, 1.25))
    assert steady.rows(slices)[1:] == [
        ("1:00", "1,000", "1,000", "0.500", "0.200", "40.0", "60.0"),
        ("2:00", "900", "945", "0.550", "0.210", "50.0", "75.0"),
    ]


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux tells a process's memory in /proc")
def test_jobs_are_done_all_the_time() -> None:
    slices = steady.measure(0.1, lambda steps=1, note="": None)
    assert len(slices) == steady.SLICES
    assert sum(each.jobs_per_s for each in slices) > 0
    assert sum(each.others_ms for each in slices) > 0
    assert all(len(each.memory_mb) == steady.NODES for each in slices)
