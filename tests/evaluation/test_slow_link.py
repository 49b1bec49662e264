"""The benchmark of commits over a slow link."""

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import slow_link


def test_report_shows_added_latency_in_round_trips():
    report = slow_link.format_report(slow_link.SlowLinkResult(40, 4, [2.0, 3.0, 9.0], [52.0, 53.0, 50.0]))
    assert report.endswith("50.0 ms  (1.25 round trips)")


@pytest.mark.lengthy
def test_benchmark_runs_on_real_clusters(monkeypatch, capsys):
    monkeypatch.setattr(slow_link, "NODE_COUNT", 2)
    monkeypatch.setattr(slow_link, "WARM_UP_S", 0.0)
    monkeypatch.setattr(slow_link, "ROUND_DURATION_S", 0.1)
    assert main(["slow-link", "--rounds", "1", "--round-trip-ms", "9"]) == 0
    assert "10 ms round trip" in capsys.readouterr().out
