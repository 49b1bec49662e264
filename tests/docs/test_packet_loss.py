"""Tests of examples/packet_loss.py and of the variation in its tutorial, with real clusters."""

import re
from pathlib import Path

import pytest

from tests.docs.packet_loss_run import PAGE, read_experiments, run_experiment
from tests.support.missing_packages import require_packages

pytestmark = pytest.mark.thorough


def run_shortened(name: str, directory: Path, values: list[int], samples: int) -> list[list[float]]:
    """Run an experiment with other values, check its plot and its columns, and return its results."""
    require_packages("matplotlib")
    constants = f"VALUES = {values}\nSAMPLES = {samples}"
    source, replaced = re.subn(r"VALUES = .*\nSAMPLES = .*", constants, read_experiments()[name])
    assert replaced == 1
    header, *rows = run_experiment(name, source, directory)
    assert (directory / "results" / f"{name}.png").read_bytes().startswith(b"\x89PNG")
    assert f"| {' | '.join(header)} |" in PAGE.read_text(encoding="utf-8")
    assert [int(row[0]) for row in rows] == values
    return [[float(cell) for cell in row[1:]] for row in rows]


def test_injected_loss_is_measured_as_lost_messages(tmp_path: Path) -> None:
    without_loss, with_loss = run_shortened("packet-loss", tmp_path, values=[0, 30], samples=60)
    assert without_loss[0] < 10 < with_loss[0] < 50
    assert min(*without_loss[1:], *with_loss[1:]) > 0


def test_variation_measures_a_downtime_that_includes_the_election_timeout(tmp_path: Path) -> None:
    """The default timeouts and quick elections would both end the downtime sooner."""
    [(median_ms, longest_ms)] = run_shortened("election-timeout", tmp_path, values=[3000], samples=1)
    assert median_ms == longest_ms > 2000
