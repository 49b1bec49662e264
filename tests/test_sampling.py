"""Tests of the marker `sampled`."""

import subprocess
import sys

import pytest

from tests.support.sampling import mostly_lengthy


@pytest.mark.sampled(3)
@pytest.mark.parametrize("position", range(5))
def test_case_is_thorough_unless_it_is_the_first_of_three(request: pytest.FixtureRequest, position: int) -> None:
    is_thorough = request.node.get_closest_marker("thorough") is not None
    assert is_thorough == (position not in (0, 3))


@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize("position", mostly_lengthy(range(5), 1, 2, 3, 4))
def test_sample_skips_the_cases_that_are_lengthy_already(request: pytest.FixtureRequest, position: int) -> None:
    markers = {each.name for each in request.node.iter_markers()} & {"thorough", "lengthy"}
    assert markers == (set() if position in (1, 3) else {"lengthy"})


@pytest.mark.lengthy
def test_case_keeps_its_mark_if_it_is_selected_by_its_id(pytestconfig: pytest.Config) -> None:
    case = "tests/test_sampling.py::test_case_is_thorough_unless_it_is_the_first_of_three[1]"
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-m", "thorough", case]
    process = subprocess.run(command, cwd=pytestconfig.rootpath, capture_output=True, text=True)
    assert process.returncode == pytest.ExitCode.OK, process.stdout + process.stderr
