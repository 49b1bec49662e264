"""Tests of the soak benchmark: its summary, and a very short real run."""

import re
import sys

import pytest

from glassraft.evaluation.benchmarks import soak
from glassraft.evaluation.benchmarks.soak import SoakResult, SoakSample


def test_summary_compares_last_minute_with_first() -> None:
    samples = [SoakSample(60.0, 1000.0, 0.5, {1: 40.0, 2: 60.0}), SoakSample(120.0, 900.0, 0.55, {1: 50.0, 2: 75.0})]
    summary = soak.format_summary(SoakResult(samples, [0.98, 0.7, 0.96, 1.2, 0.97]))
    assert re.findall(r"\d[\d.]*\d", summary) == ["0.90", "1.10", "1.25", "0.97", "0.96", "0.98"]
    assert soak.result_table_rows(samples)[1:] == [
        ("1:00", "1,000", "0.50", "40.0", "60.0"),
        ("2:00", "900", "0.55", "50.0", "75.0"),
    ]


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux reports memory usage in /proc")
def test_short_soak_samples_throughput_and_memory() -> None:
    samples, (ratio_to_new_cluster,) = soak.run_soak_test(0.1, lambda steps=1, note="": None, workers=1)
    assert len(samples) == soak.MIN_SAMPLES
    assert ratio_to_new_cluster > 0
    assert sum(each.jobs_per_s for each in samples) > 0
    assert all(len(each.memory_mb) == soak.NODE_COUNT for each in samples)
