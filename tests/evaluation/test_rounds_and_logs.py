"""Tests of the rounds of the README's evaluation, and of the logs that it keeps."""

import csv
import stat
import sys
from dataclasses import replace

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import load_and_payload
from glassraft.evaluation.harness import kept_logs, plots
from glassraft.evaluation.harness.event_metrics import MessageCount
from glassraft.evaluation.harness.load_test_results import LoadRunSpec, format_table, write_csv
from tests.docs import performance_tables
from tests.evaluation.sample_results import make_result

SPEC = LoadRunSpec("messages", 100, 64)


def make_rounds(*specs):
    """Return three rounds in which no figure's median is its mean, and no round has all the medians."""
    results = []
    for rate, latency_ms, lost, elections in ((100, 3.0, 2, 1), (900, 50.0, 0, 3), (200, 1.0, 70, 1)):
        for spec in specs:
            result = make_result(spec, spec.submissions)
            metrics = replace(
                result.metrics,
                duration_s=spec.submissions / rate,
                elections=elections,
                messages_under_load=MessageCount(400, 400 - lost),
            )
            results.append(replace(result, metrics=metrics, client_latencies_ms=[latency_ms]))
    return results


@pytest.fixture
def measured(monkeypatch, tmp_path):
    """Record each run's case instead of starting its cluster. Its logs contain its number."""
    specs = []

    def run(spec, nodes, seed, advance, settings, log_directory):
        specs.append(spec)
        if log_directory is not None:
            for node in range(1, nodes + 1):
                (log_directory / f"node-{node}.jsonl").write_text(f"run {len(specs)}")
        return make_result(spec)

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(load_and_payload, "run_benchmark", run)
    monkeypatch.setattr(plots, "import_pyplot", lambda: None)
    monkeypatch.setattr(plots, "plot_parameter_sweep", lambda *_: None)
    return specs


def read_logs(out):
    return {path.name: path.read_text() for path in (out / "evaluation-logs").iterdir()}


@pytest.mark.parametrize(("options", "rounds"), [("", 3), ("--quick", 1), ("--rounds 1", 1), ("--quick --rounds 2", 2)])
def test_cases_alternate_and_the_csv_numbers_their_rounds(measured, tmp_path, options, rounds):
    assert main(["--out", ".", *options.split()]) == 0
    cases = load_and_payload.plan_load_and_payload_runs("--quick" in options)
    assert measured == cases * rounds
    rows = csv.DictReader((tmp_path / "evaluation.csv").read_text().splitlines())
    assert [int(row["round"]) for row in rows] == [number for number in range(1, rounds + 1) for _ in cases]


def test_table_has_the_medians_and_counts_the_runs():
    lines = format_table(make_rounds(SPEC)).splitlines()
    assert " ".join(lines[2].split()) == "100 x 64 B 200 100 to 900 3.0 3.0 400 4.0 2"
    assert "median of 3 runs" in lines[3]
    assert lines[-1] == "100 x 64 B: 2 unplanned elections in 1 of 3 runs"
    assert "median of 2 or 3 runs" in format_table(make_rounds(SPEC, replace(SPEC, kill=True))[:-1])


@pytest.mark.thorough
def test_plot_shows_the_median_and_the_range(tmp_path, monkeypatch):
    figures = []
    figure_type = pytest.importorskip("matplotlib.figure").Figure
    monkeypatch.setattr(figure_type, "savefig", lambda figure, *_, **__: figures.append(figure))
    plots.plot_parameter_sweep(make_rounds(SPEC), "messages", tmp_path / "out.png")
    [figure] = figures
    latency, throughput, _, lost = figure.axes
    assert [list(line.get_ydata()) for line in latency.lines] == [[3], [1, 50]] * 2
    for axes, median, extremes in ((throughput, 200, [100, 900]), (lost, 2, [0, 70])):
        assert [bar.get_height() for bar in axes.patches] == [median]
        assert [text.get_text() for text in axes.texts] == [str(median)]
        assert list(axes.lines[0].get_ydata()) == pytest.approx(extremes)
        assert axes.get_ylim()[1] > extremes[1]
    assert any("median of 3 runs" in text.get_text() for text in figure.texts)


def test_readme_table_has_the_medians_and_counts_the_runs(tmp_path, monkeypatch):
    write_csv(make_rounds(*load_and_payload.plan_load_and_payload_runs(False)), tmp_path / "evaluation.csv")
    monkeypatch.setattr(performance_tables, "STORED_RUN_DIR", tmp_path)
    _, method, _, _, _, few, many, *_ = performance_tables.readme_scenarios_table()
    assert "median of 3 runs" in method
    assert few == "| Few: 10 jobs of 64 B, 2 unplanned elections | 200 (100 to 900) | 3 | 3 | 40.0 | 2 |"
    assert many.startswith("| Many: 5,000 jobs")


def test_second_evaluation_replaces_all_logs_of_the_first_and_nothing_else(measured, tmp_path):
    assert main(["--out", ".", "--quick", "--nodes", "3"]) == 0
    assert measured[2].kill
    assert read_logs(tmp_path) == {f"node-{node}.jsonl": "run 3" for node in (1, 2, 3)}
    (tmp_path / "evaluation-logs" / "notes.txt").write_text("mine")
    measured.clear()
    assert main(["--out", ".", "--quick", "--nodes", "1"]) == 0
    assert read_logs(tmp_path) == {"node-1.jsonl": "run 1", "notes.txt": "mine"}


def test_interrupted_evaluation_leaves_the_logs_of_the_earlier_results(measured, tmp_path, monkeypatch):
    assert main(["--out", ".", "--quick"]) == 0
    earlier = read_logs(tmp_path)
    run = load_and_payload.run_benchmark

    def run_until_payloads(spec, *arguments):
        if spec.scenario == "payload":
            raise KeyboardInterrupt
        return run(spec, *arguments)

    monkeypatch.setattr(load_and_payload, "run_benchmark", run_until_payloads)
    assert main(["--out", ".", "--quick"]) == 130
    assert read_logs(tmp_path) == earlier


def test_unusable_log_directory_is_reported_before_measuring(measured, tmp_path, capsys):
    (tmp_path / "evaluation-logs").write_text("a file")
    assert main(["--out", "."]) == 1
    assert "evaluation-logs" in capsys.readouterr().err
    assert measured == []


def test_copies_are_private_and_end_with_a_whole_line(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(kept_logs, "MAX_FILE_BYTES", 10)
    (tmp_path / "node-1.jsonl").write_bytes(b"one\ntwo\nthree\n")
    (tmp_path / "node-1.log").write_bytes(b"ten bytes!")
    target = tmp_path / "evaluation-logs"
    kept_logs.replace_logs(tmp_path, target)
    assert read_logs(tmp_path) == {"node-1.jsonl": "one\ntwo\n", "node-1.log": "ten bytes!"}
    [warning] = capsys.readouterr().err.splitlines()
    assert "node-1.jsonl is too large" in warning
    if sys.platform != "win32":
        assert [stat.S_IMODE(path.stat().st_mode) for path in (target, *target.iterdir())] == [0o700, 0o600, 0o600]
