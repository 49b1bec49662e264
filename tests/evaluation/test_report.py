"""Tests of the combined benchmark report, with and without plots."""

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft.errors import GlassraftError
from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import load_and_payload, machine_baseline
from glassraft.evaluation.harness import plots, report_document
from glassraft.evaluation.harness.load_test_results import LoadRunSpec
from glassraft.evaluation.harness.report_document import ReportSection
from glassraft.evaluation.report import cli, comparison_sections
from glassraft.evaluation.report.section_group_base import BenchmarkSectionGroup
from glassraft.util.progress_bar import ProgressCallback
from tests.evaluation.sample_results import BASELINE, RESULTS

EXTRA_RUNS = [
    LoadRunSpec("nodes", 6, 64, nodes=1),
    LoadRunSpec("clients", 6, 64, clients=2, nodes=1),
    LoadRunSpec("loss", 20, 64, loss_percent=20, nodes=2),
    LoadRunSpec("delay", 6, 64, delay_ms=20, nodes=2),
]


def test_report_includes_every_run_and_escapes_html(tmp_path: Path) -> None:
    plot = tmp_path / "messages.png"
    plot.write_bytes(b"\x89PNG")
    sections = [
        report_document.build_host_info_section(BASELINE),
        comparison_sections.build_parameter_sweep_section(RESULTS, "messages")._replace(plot_path=plot),
        comparison_sections.build_relative_latency_section(RESULTS[:1], BASELINE),
        ReportSection("a < b & c", "<script>"),
    ]
    markdown, page = (file.read_text("utf-8") for file in report_document.write_report(sections, tmp_path))
    for text in (markdown, page):
        assert "0.400 ms (p50)" in text
        assert text.count("100 x 64 B") == 3
        assert "50 x 1 KiB" not in text  # Belongs to another scenario.
        assert "4.0 / 2.0 / 8.0" in text  # A commit of 0.8 ms, as multiples of the baselines.
        assert "messages,100,64,1,3,7,100" in text  # The raw CSV data.
    assert "](messages.png)" in markdown
    assert "data:image/png;base64,iVBORw==" in page
    assert "<h2>a &lt; b &amp; c</h2>\n<p>&lt;script&gt;</p>" in page


def test_failed_part_is_reported_and_remaining_parts_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def failing_part(advance: ProgressCallback) -> Iterator[ReportSection]:
        yield ReportSection("Half of it", "is there")
        raise GlassraftError("no leader within 20 s")

    def crashing_part(advance: ProgressCallback) -> Iterator[ReportSection]:
        yield from {}["nothing"]

    def working_part(advance: ProgressCallback) -> Iterator[ReportSection]:
        advance(2, "at work")
        yield ReportSection("The other", "works")

    monkeypatch.setattr(machine_baseline, "measure_host_baseline", lambda: BASELINE)
    monkeypatch.setattr(
        cli,
        "build_all_section_groups",
        lambda settings: [
            BenchmarkSectionGroup("bad", 1, 30.0, failing_part),
            BenchmarkSectionGroup("worse", 1, 30.0, crashing_part),
            BenchmarkSectionGroup("good", 4, 60.0, working_part),
        ],
    )
    assert main(["all", "--out", str(tmp_path / "new")]) == 1
    report = (tmp_path / "new" / "report.md").read_text("utf-8")
    assert [line for line in report.splitlines() if line.startswith("## ")] == [
        "## Glassraft benchmark report",
        "## Half of it",
        "## Not measured: bad",
        "## Not measured: worse",
        "## The other",
    ]
    assert "not measured: bad: no leader within 20 s" in capsys.readouterr().err


def test_interrupt_writes_partial_report(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def interrupted(*_: object) -> Iterator[ReportSection]:
        raise KeyboardInterrupt

    monkeypatch.setattr(machine_baseline, "measure_host_baseline", lambda: BASELINE)
    monkeypatch.setattr(
        cli, "build_all_section_groups", lambda settings: [BenchmarkSectionGroup("long", 1, 30.0, interrupted)]
    )
    assert main(["all", "--out", str(tmp_path)]) == 130
    assert f"the partial results are in {tmp_path}" in capsys.readouterr().err
    assert "0.400 ms (p50)" in (tmp_path / "report.md").read_text("utf-8")

    monkeypatch.setattr(machine_baseline, "measure_host_baseline", interrupted)
    monkeypatch.setattr(sys, "excepthook", sys.__excepthook__)
    assert main(["all", "--out", str(tmp_path / "nothing")]) == 130
    assert capsys.readouterr().err == "interrupted\n"


def test_part_progress_is_weighted_by_expected_duration() -> None:
    seen: list[tuple[int, str]] = []

    class Bar:
        def set_completed_count(self, done: int, note: str = "") -> None:
            seen.append((done, note))

    steps = cli.BenchmarkProgress(Bar(), BenchmarkSectionGroup("good", 4, 60.0, lambda advance: iter(())), 30.0)
    steps.advance(1, "one")
    steps.advance(9)
    assert seen == [(45, "one"), (90, "")]


@pytest.mark.thorough
def test_comparison_runs_apply_link_faults_and_report_their_effect(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(load_and_payload, "plan_load_and_payload_runs", lambda quick: [])
    monkeypatch.setattr(load_and_payload, "plan_scaling_loss_and_delay_runs", lambda quick: EXTRA_RUNS)
    monkeypatch.setattr(
        cli, "build_all_section_groups", lambda settings: [comparison_sections.build_varied_load_sections(settings)]
    )

    def fail_import() -> object:
        raise plots.NoMatplotlib("matplotlib is not installed")

    monkeypatch.setattr(plots, "import_pyplot", fail_import)
    assert main(["all", "--quick", "--out", str(tmp_path)]) == 0
    assert "matplotlib is not installed" in capsys.readouterr().err
    assert sorted(path.name for path in tmp_path.iterdir()) == ["report.html", "report.md"]
    rows = {
        cells[1].strip(): cells[2:]
        for line in (tmp_path / "report.md").read_text("utf-8").splitlines()
        if len(cells := line.split("|")) == len(comparison_sections.TABLE_HEADINGS) + 2
    }
    assert int(rows["6 x 64 B, 1 node"][7]) == 0  # A single node sends no messages.
    assert int(rows["20 x 64 B, 20 % loss"][8]) > 0
    assert float(rows["6 x 64 B, 20 ms delay"][1]) >= 40.0  # A round trip is delayed twice.
