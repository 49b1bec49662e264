"""Tests of the report section on the durability of jobs while nodes are killed."""

from pathlib import Path

import pytest

from glassraft.evaluation.benchmarks import kill_loop, outage
from glassraft.evaluation.report import failure_sections
from glassraft.evaluation.report.parts import ReportSettings
from tests.evaluation.test_report import FLOORS


@pytest.mark.thorough
def test_a_round_and_a_short_outage_are_told(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(kill_loop, "ROUNDS", 1)
    monkeypatch.setattr(outage, "OUTAGE_DURATION_S", 1.0)
    setting = ReportSettings(tmp_path, False, 3, 1, 1.0, False, FLOORS)
    [section] = failure_sections.build_parts(setting)[-1].run(lambda steps=1, note="": None)
    told = "\n".join(line for (line,) in section.rows)
    assert "every acknowledged job is there exactly once and has succeeded" in told
    assert "under 8 running jobs: 8 succeeded in their first attempt" in told
