"""Tests of examples/packet_loss.py and of the variation in its tutorial, with real clusters."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.docs.packet_loss_run import PAGE, read_experiments, run_experiment
from tests.support.missing_packages import require_packages
from tests.support.scripts import ROOT

pytestmark = pytest.mark.thorough


def set_constants(source: str, **values: object) -> str:
    for name, value in values.items():
        source, count = re.subn(rf"^{name} = .*", f"{name} = {value}", source, flags=re.MULTILINE)
        assert count == 1
    return source


def run_shortened(name: str, directory: Path, values: list[int], **constants: int) -> list[list[float]]:
    """Run an experiment with other values, check its plot and its columns, and return its results."""
    require_packages("matplotlib")
    source = set_constants(read_experiments()[name], VALUES=values, **constants)
    header, *rows = run_experiment(name, source, directory)
    assert (directory / "results" / f"{name}.png").read_bytes().startswith(b"\x89PNG")
    if name == "packet-loss":  # The page has no table for the variation.
        assert f"| {' | '.join(header)} |" in PAGE.read_text(encoding="utf-8")
    assert [int(row[0]) for row in rows] == values
    return [[float(cell) for cell in row[1:]] for row in rows]


@pytest.mark.lengthy
def test_injected_loss_is_measured_as_lost_messages(tmp_path: Path) -> None:
    without_loss, with_loss = run_shortened("packet-loss", tmp_path, values=[0, 30], DURATION_S=2, HEARTBEAT_MS=50)
    assert without_loss[0] < 10 < with_loss[0] < 50
    assert min(*without_loss[1:], *with_loss[1:]) > 0


@pytest.mark.lengthy
def test_variation_measures_a_downtime_that_includes_the_election_timeout(tmp_path: Path) -> None:
    """The default timeouts and quick elections would both end the downtime sooner."""
    [(median_ms, longest_ms)] = run_shortened("election-timeout", tmp_path, values=[3000], SAMPLES=1)
    assert median_ms == longest_ms > 2000


@pytest.mark.parametrize("arguments", ["examples/packet_loss.py", "-m examples.packet_loss", "experiment.py"])
def test_script_imports_the_checkout_however_it_is_started(tmp_path: Path, arguments: str) -> None:
    packages = tmp_path / "packages"
    (packages / "matplotlib").mkdir(parents=True)
    (packages / "matplotlib" / "__init__.py").touch()
    (packages / "matplotlib" / "figure.py").write_text("Figure = None")  # The real one takes a second to import.
    checkout = tmp_path / "glassraft"
    (checkout / "glassraft").mkdir(parents=True)
    (checkout / "glassraft" / "__init__.py").write_text("raise SystemExit(42)")
    (checkout / "examples").mkdir()
    for copy in ("examples/packet_loss.py", "experiment.py"):
        shutil.copyfile(ROOT / "examples" / "packet_loss.py", checkout / copy)
    environment = os.environ | {"PYTHONPATH": str(packages)}
    assert subprocess.run([sys.executable, *arguments.split()], cwd=checkout, env=environment).returncode == 42
