"""Tests that the scripts that make the manual's figures write only to `--out`, or else to an ignored directory."""

from importlib import import_module
from pathlib import Path

import pytest

from glassraft.evaluation.harness.cli_options import DEFAULT_OUTPUT_DIR
from tests.support.scripts import ROOT

pytestmark = pytest.mark.thorough


def write_plot(name: str, source: str, directory: Path) -> list[list[str]]:
    (directory / "results").mkdir(exist_ok=True)
    (directory / "results" / f"{name}.png").touch()
    return [["Varied", "Lost", "Latency"], ["1", "2", "3"]]


SCRIPTS = {
    "tests.docs.packet_loss_run": (["packet-loss.md", "packet-loss.png"], {"run_experiment": write_plot}),
    "tests.gui.labelled_window": (
        ["window.png", "workers-of-a-payment.png"],
        {"write_image": lambda file, *_: file.touch()},
    ),
    "tests.gui.readme_animation": (
        ["job-survives.gif"],
        {"record": lambda *_: None, "render_frames": lambda *_: [], "save_gif": lambda _, file: file.touch()},
    ),
}
"""For each script, the files that it writes, and replacements for its slow functions."""


@pytest.mark.parametrize("name", SCRIPTS)
@pytest.mark.parametrize(("arguments", "out"), [([], DEFAULT_OUTPUT_DIR), (["--out", "named"], Path("named"))])
def test_script_writes_only_to_its_output_directory(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, name: str, arguments: list[str], out: Path
) -> None:
    script = import_module(name)
    files, replacements = SCRIPTS[name]
    for function, replacement in replacements.items():
        monkeypatch.setattr(script, function, replacement)
    monkeypatch.setattr("glassraft.gui.drawing.typeface.FONT_DIRECTORIES", ())  # The scripts assign to it.
    monkeypatch.chdir(tmp_path)
    modified = {file: file.stat().st_mtime_ns for each in files for file in (ROOT / "docs").rglob(each)}
    assert len(modified) == len(files)
    script.main(arguments)
    assert sorted(Path().glob("*/*")) == [out / each for each in files]
    assert {file: file.stat().st_mtime_ns for file in modified} == modified
