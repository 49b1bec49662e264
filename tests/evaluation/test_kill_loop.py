"""Tests of the report section on the durability of jobs while nodes are killed."""

from pathlib import Path

import pytest

from glassraft.evaluation.benchmarks import kill_loop, outage
from glassraft.evaluation.report import failure_sections
from glassraft.evaluation.report.section_group_base import ReportSettings
from tests.evaluation.sample_results import BASELINE


@pytest.mark.thorough
def test_section_reports_kill_loop_and_outage_results(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(kill_loop, "DEFAULT_KILL_COUNT", 1)
    monkeypatch.setattr(kill_loop, "DEFAULT_NODE_COUNT", 3)
    survivor = {"state": "succeeded", "attempt": 1, "failures": 0}
    jobs = [survivor] * 7 + [survivor | {"attempt": 2}]
    monkeypatch.setattr(outage, "run_benchmark", lambda down_s, advance: jobs)  # test_benchmark_tasks.py runs it.
    settings = ReportSettings(tmp_path, False, 3, 1, 1.0, False, BASELINE)
    [section] = failure_sections.build_section_groups(settings)[-1].run(lambda steps=1, note="": None)
    text = "\n".join(line for (line,) in section.rows)
    assert "every acknowledged job exists exactly once and has succeeded" in text
    assert "while 8 jobs were running: 7 succeeded on their first attempt" in text
