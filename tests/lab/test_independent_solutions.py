"""Tests that solutions written from only the paper and the handout pass the grader, and run the job queue."""

from pathlib import Path

import pytest

from glassraft.lab.loading import load_file
from glassraft.lab.verdict import ALL_STAGES, STAGES
from tests.lab.fault_runs import find_failure
from tests.lab.grading import report_for

SOLUTIONS = sorted(Path(__file__).with_name("solutions").glob("*.py"))

pytestmark = [pytest.mark.lengthy, pytest.mark.parametrize("path", SOLUTIONS, ids=lambda path: path.stem)]


def test_solution_passes_every_stage(path):
    report = report_for(load_file(path), seeds=range(SOLUTIONS.index(path), 10, len(SOLUTIONS)))
    stages = ALL_STAGES if path.stem.endswith("snapshots") else STAGES
    assert [stage.name for stage in report.stages if stage.status == "passed"] == list(stages), report.failures


def test_solution_runs_the_job_queue_in_the_simulator(path):
    assert find_failure(load_file(path), seed=1) is None
