"""Tests that unwritable output files are reported before anything is measured."""

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import load_and_payload, machine_baseline, simulated_elections
from glassraft.evaluation.harness import options
from glassraft.evaluation.nemesis import cli as nemesis


def never(*_, **__):
    raise AssertionError("it was measured")


def test_looking_at_files_changes_none(tmp_path):
    (tmp_path / "old").write_text("kept")
    options.check_writable(tmp_path / "old", tmp_path / "new")
    assert [each.name for each in tmp_path.iterdir()] == ["old"]
    assert (tmp_path / "old").read_text() == "kept"


@pytest.mark.parametrize("name", ["evaluation.csv", "payload.png"])
def test_files_that_cannot_be_written_are_told_before_the_comparisons(monkeypatch, tmp_path, capsys, name):
    monkeypatch.setattr(load_and_payload, "run_benchmark", never)
    (tmp_path / name).mkdir()
    assert main(["--out", str(tmp_path)]) == 1
    assert name in capsys.readouterr().err


def test_a_report_that_cannot_be_written_is_told_before_it_all(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(machine_baseline, "measure", never)
    (tmp_path / "report.html").mkdir()
    assert main(["all", "--out", str(tmp_path)]) == 1
    assert "report.html" in capsys.readouterr().err


@pytest.mark.parametrize("name", ["missing/plot.png", "plot.foo", "folder.png"])
def test_a_plot_that_cannot_be_drawn_is_refused(monkeypatch, tmp_path, capsys, name):
    pytest.importorskip("matplotlib")
    (tmp_path / "folder.png").mkdir()
    monkeypatch.setattr(simulated_elections, "run_experiments", never)
    monkeypatch.setattr(nemesis, "NemesisRun", never)
    for command in ("simulated-elections", "faults"):
        with pytest.raises(SystemExit):
            main([command, "--plot", str(tmp_path / name)])
        assert name in capsys.readouterr().err
    assert [each.name for each in tmp_path.iterdir()] == ["folder.png"]


def test_a_plot_without_an_ending_is_a_png(tmp_path):
    pytest.importorskip("matplotlib")
    assert options.parse_plot_path(str(tmp_path / "plot")) == tmp_path / "plot.png"
    assert options.parse_plot_path(str(tmp_path / "plot.SVG")) == tmp_path / "plot.SVG"
