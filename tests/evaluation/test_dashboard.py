"""A short run of the dashboard benchmark, which checks that it works but not how fast the pages are."""

from argparse import Namespace
from pathlib import Path

import pytest

from glassraft.evaluation.benchmarks import dashboard
from tests.web.support import write_patient_script


@pytest.mark.thorough
def test_every_page_is_timed_and_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(dashboard, "SCRIPTS_DIR", write_patient_script(tmp_path).parent)
    monkeypatch.setattr(dashboard, "NODE_COUNT", 1)
    monkeypatch.setattr(dashboard, "SUBMISSIONS_PER_BASELINE", 5)
    result = dashboard.measure_dashboard(jobs=2_000, rounds=1, open_s=0.2)
    assert list(result.times_ms) == [*dashboard.PAGES, dashboard.BULK_PAGE]
    assert "2,000 jobs" in dashboard.format_report(2_000, result)


@pytest.mark.parametrize(("many_ms", "status"), [(30.0, 0), (31.0, 1)])
def test_slow_progress_page_fails_the_benchmark(monkeypatch: pytest.MonkeyPatch, many_ms: float, status: int) -> None:
    times_ms = dict.fromkeys(dashboard.PAGES, (10.0, 10.0)) | {dashboard.BULK_PAGE: (10.0, many_ms)}
    monkeypatch.setattr(
        dashboard,
        "measure_dashboard",
        lambda *_: dashboard.DashboardResult(times_ms, 0, 1, dashboard.SearchResult(1, 1, 1)),
    )
    assert dashboard.run_from_cli(Namespace(jobs=2_000, rounds=1, seconds=1)) == status
