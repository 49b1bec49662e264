"""Tests of formatting benchmark results as CSV, as a text table and as plots."""

import csv
import math
import struct
import sys
from dataclasses import replace

import pytest

from glassraft.evaluation.harness import plots
from glassraft.evaluation.harness.event_metrics import RunMetrics, percentiles
from glassraft.evaluation.harness.load_test_results import (
    LoadRunResult,
    LoadRunSpec,
    format_size,
    format_table,
    write_csv,
)
from tests.evaluation.sample_results import RESULTS, make_result


def test_csv_has_one_row_per_run_and_units_in_column_names(tmp_path):
    write_csv(RESULTS, tmp_path / "out.csv")
    with (tmp_path / "out.csv").open(newline="") as file:
        rows = list(csv.DictReader(file))
    assert len(rows) == 3
    assert rows[1]["leader_killed"] == "1"
    assert (rows[0]["jobs_per_s"], rows[0]["commit_p50_ms"]) == ("200.0", "0.800")
    assert (rows[0]["AppendEntries_lost"], rows[0]["RequestVote_sent"], rows[0]["lost"]) == ("10", "0", "11")
    assert rows[2]["payload_kib_per_s"] == "200.0"


def test_table_labels_each_run_and_is_aligned():
    text = format_table(RESULTS)
    assert "100 x 64 B, leader killed" in text
    assert "50 x 1 KiB" in text
    assert len({len(line) for line in text.splitlines()[: 2 + len(RESULTS)]}) == 1


def test_table_and_csv_show_a_failover_that_delays_a_single_submission(tmp_path):
    assert format_table(RESULTS).splitlines()[3].split()[-7:] == ["200", "-", "2.0", "900.0", "400", "4.0", "9"]
    write_csv(RESULTS, tmp_path / "out.csv")
    with (tmp_path / "out.csv").open(newline="") as file:
        row = next(csv.DictReader(file))
    assert (row["client_p99_ms"], row["client_max_ms"], row["lost_under_load"]) == ("2.000", "900.000", "9")
    heading, _, _, line = format_table(RESULTS).splitlines()[:4]
    assert row[heading.split()[-1]] == line.split()[-1]


def make_result_with_elections(elections: int, kill: bool) -> LoadRunResult:
    result = make_result(LoadRunSpec("messages", 100, 64, kill=kill))
    return replace(result, metrics=replace(result.metrics, elections=elections))


@pytest.mark.parametrize(
    ("elections", "kill", "expected"),
    [
        (1, False, []),
        (2, True, []),
        (2, False, ["100 x 64 B: 1 unplanned election"]),
        (4, True, ["100 x 64 B, leader killed: 2 unplanned elections"]),
    ],
)
def test_table_reports_elections_that_neither_startup_nor_the_kill_explains(elections, kill, expected):
    lines = format_table([make_result_with_elections(elections, kill)]).splitlines()
    assert [line for line in lines if "election" in line] == expected


@pytest.mark.thorough
def test_plot_reports_unplanned_elections_and_has_its_legend_outside_the_data(tmp_path, monkeypatch):
    figures = []
    figure_type = pytest.importorskip("matplotlib.figure").Figure
    monkeypatch.setattr(figure_type, "savefig", lambda figure, *_, **__: figures.append(figure))
    plots.plot_parameter_sweep([make_result_with_elections(2, False)], "messages", tmp_path / "out.png")
    [figure] = figures
    figure.draw_without_rendering()
    latency = figure.axes[0]
    assert not latency.get_legend().get_window_extent().overlaps(latency.get_window_extent())
    assert any("100 x 64 B: 1 unplanned election" in text.get_text() for text in figure.texts)


def test_format_size_uses_kib_only_for_exact_multiples():
    assert [format_size(count) for count in (16, 1024, 10240, 1500)] == ["16 B", "1 KiB", "10 KiB", "1500 B"]


@pytest.mark.parametrize("scenario", ["messages", "payload"])
@pytest.mark.lengthy
def test_plot_fits_readme_width(tmp_path, scenario):
    pytest.importorskip("matplotlib")
    path = tmp_path / "out.png"
    plots.plot_parameter_sweep(RESULTS, scenario, path)
    width, height = struct.unpack(">II", path.read_bytes()[16:24])
    assert 1200 <= width <= 2000
    assert height < width / 2


@pytest.mark.lengthy
def test_run_without_commits_can_be_plotted_and_written(tmp_path):
    pytest.importorskip("matplotlib")
    empty = RunMetrics(0, 0, {"no_quorum": 3}, 0.0, percentiles([]), percentiles([]), {}, {}, 0)
    empty_result = LoadRunResult(LoadRunSpec("messages", 10, 64), 3, 1, 0, empty)
    assert math.isnan(empty.jobs_per_s)
    plots.plot_parameter_sweep([empty_result, RESULTS[0]], "messages", tmp_path / "out.png")
    write_csv([empty_result], tmp_path / "out.csv")


def test_missing_matplotlib_error_names_install_command(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "matplotlib", None)
    with pytest.raises(plots.NoMatplotlib, match="pip install matplotlib"):
        plots.plot_parameter_sweep(RESULTS, "messages", tmp_path / "out.png")
