"""Tests of `python -m glassraft.evaluation all`, which measures the published tables."""

import sys
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from glassraft import __version__
from glassraft.errors import GlassraftError
from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import load_and_payload
from glassraft.evaluation.competitors.base import BenchmarkedSystem
from glassraft.evaluation.competitors.rounds import SystemResults
from glassraft.evaluation.competitors.task_queues import cli as task_queues
from glassraft.evaluation.competitors.task_queues.measurements import RoundResult
from glassraft.evaluation.competitors.task_queues.systems import TASK_QUEUES
from glassraft.evaluation.published import cli, tables
from tests.evaluation.sample_results import make_result
from tests.support.scripts import ROOT

ROUND = RoundResult(100, 1000.0, 500.0, 2.0)
CELLS = [("killed", "ms", [30, 10.123456]), ("killed", "ms", [20]), ("paused", "lost", [0])]


@pytest.fixture
def measure(monkeypatch, tmp_path):
    """Replace the measurement of every table with one mock, and work in an empty directory."""
    measure = Mock(return_value=CELLS)
    for name, table in tables.TABLES.items():
        monkeypatch.setitem(tables.TABLES, name, table._replace(measure=measure))
    monkeypatch.setattr(load_and_payload, "run_benchmark", lambda spec, *_: make_result(spec))
    monkeypatch.setitem(sys.modules, "matplotlib", None)
    monkeypatch.chdir(tmp_path)
    return measure


def list_names(directory):
    return sorted(path.name for path in directory.iterdir())


def test_table_is_printed_and_each_value_is_stored(measure, tmp_path, capsys):
    assert main(["all", "failover", "--quick", "--out", "new/out"]) == 0
    measure.assert_called_once_with(True)
    printed = capsys.readouterr().out
    assert "Medians and ranges of 3 trials.\n\n| The leader is | ms | lost |\n" in printed
    assert "| killed | 20 (10.1 to 30) |  |\n| paused |  | 0 |\n" in printed
    assert (tmp_path / "new" / "out" / "failover.csv").read_text().splitlines() == [
        "row,column,value,release",
        *(f"{row},{__version__}" for row in ("killed,ms,30", "killed,ms,10.123", "killed,ms,20", "paused,lost,0")),
    ]


def test_complete_run_writes_every_published_csv_file_to_the_default_directory(measure, monkeypatch, tmp_path):
    results = {system: SystemResults("1", [ROUND]) for system in TASK_QUEUES}
    monkeypatch.setattr(task_queues, "measure_task_queues", lambda *_: results)
    monkeypatch.setattr(cli, "find_reason_to_skip", lambda name: None)
    assert main(["all"]) == 0
    assert list_names(tmp_path) == ["evaluation-report"]
    published = sorted(path.name for path in (ROOT / "docs" / "evaluation").glob("*.csv"))
    assert list_names(tmp_path / "evaluation-report") == sorted([*published, "evaluation-logs"])


def test_scenarios_have_the_cluster_of_the_readme_command():
    assert load_and_payload._read_cluster(ROOT / "config.json") == (cli.README_NODE_COUNT, cli.README_CLUSTER_SETTINGS)


@pytest.mark.parametrize(
    ("platform", "name", "reason"),
    [
        *(("linux", name, "a-server not found; python -m") for name in ("task-queues", "everyday", "peers")),
        ("darwin", "workers", "it requires Linux"),
    ],
)
def test_step_that_cannot_run_is_rejected_if_named_and_otherwise_skipped(
    measure, monkeypatch, tmp_path, capsys, platform, name, reason
):
    monkeypatch.setattr(cli, "sys", SimpleNamespace(platform=platform, stderr=sys.stderr))
    monkeypatch.setattr(BenchmarkedSystem, "find_missing_dependencies", lambda: ["a-server"])
    monkeypatch.setattr(cli, "STEPS", {each: cli.STEPS[each] for each in (name, "host")})
    assert main(["all", "host", name, "--out", "."]) == 1
    assert f"cannot measure {name}: {reason}" in capsys.readouterr().err
    assert list_names(tmp_path) == []
    assert main(["all", "--out", "."]) == 0
    [line] = (each for each in capsys.readouterr().err.splitlines() if name in each)
    assert line.startswith(f"all: skipping {name}: {reason}")
    assert list_names(tmp_path) == ["host.csv"]


def test_failed_step_keeps_its_earlier_file_and_the_remaining_steps_run(measure, tmp_path, capsys):
    measure.side_effect = [GlassraftError("no leader"), KeyError("nothing"), CELLS]
    (tmp_path / "failover.csv").write_text("earlier")
    assert main(["all", "failover", "scaling", "host", "--out", "."]) == 1
    errors = capsys.readouterr().err
    assert "all: failover failed: no leader\n" in errors
    assert "all: scaling failed: KeyError: 'nothing'\n" in errors
    assert errors.endswith("these steps failed: failover, scaling\n")
    assert list_names(tmp_path) == ["failover.csv", "host.csv"]
    assert (tmp_path / "failover.csv").read_text() == "earlier"


def test_comparison_with_a_failed_system_is_printed_but_not_stored(measure, monkeypatch, tmp_path, capsys):
    working, broken, *_ = TASK_QUEUES
    results = {working: SystemResults("1", [ROUND]), broken: SystemResults(failure="no broker")}
    monkeypatch.setattr(task_queues, "measure_task_queues", lambda *_: results)
    monkeypatch.setattr(cli, "find_reason_to_skip", lambda name: None)
    assert main(["all", "task-queues", "--out", "."]) == 1
    printed, errors = capsys.readouterr()
    assert f"| {working.name} | 1,000 |" in printed
    assert f"{broken.name} failed: no broker" in errors
    assert list_names(tmp_path) == []


@pytest.mark.parametrize("name", ["failover", "load-and-payload"])
def test_interrupt_ends_the_run_and_keeps_the_finished_steps(measure, monkeypatch, tmp_path, capsys, name):
    measure.side_effect = [CELLS, KeyboardInterrupt]
    monkeypatch.setattr(load_and_payload, "run_benchmark", Mock(side_effect=KeyboardInterrupt))
    assert main(["all", "host", name, "scaling", "--out", "out"]) == 130
    assert "the results of the finished steps are in out" in capsys.readouterr().err
    assert list_names(tmp_path / "out") == ["host.csv"]


def test_unwritable_file_is_reported_before_measuring(measure, tmp_path, capsys):
    (tmp_path / "scaling.csv").mkdir()
    assert main(["all", "host", "scaling", "--out", "."]) == 1
    assert "scaling.csv" in capsys.readouterr().err
    measure.assert_not_called()


def test_unknown_step_is_rejected_with_the_choices(measure, capsys):
    with pytest.raises(SystemExit, match="2"):
        main(["all", "fallover"])
    assert "failover" in capsys.readouterr().err
