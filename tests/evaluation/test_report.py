"""Tests of the combined benchmark report, with and without plots."""

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft.errors import GlassraftError
from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import load_and_payload, machine_baseline
from glassraft.evaluation.benchmarks.machine_baseline import HostBaseline
from glassraft.evaluation.harness import plots, report_document
from glassraft.evaluation.harness.analysis import percentiles
from glassraft.evaluation.harness.report_document import Section
from glassraft.evaluation.harness.results import RunSpec
from glassraft.evaluation.report import cli, comparison_sections
from glassraft.evaluation.report.parts import ReportPart
from glassraft.util.progress_bar import ProgressCallback
from tests.evaluation.test_results import RESULTS

MORE = [
    RunSpec("nodes", 6, 64, nodes=1),
    RunSpec("clients", 6, 64, clients=2),
    RunSpec("loss", 20, 64, loss_percent=20),
    RunSpec("delay", 6, 64, delay_ms=20),
]
FLOORS = HostBaseline(percentiles([0.2]), percentiles([0.4]), percentiles([0.1]))


def test_a_report_has_every_run_and_what_is_text_stays_text(tmp_path: Path) -> None:
    picture = tmp_path / "messages.png"
    picture.write_bytes(b"\x89PNG")
    sections = [
        report_document.build_host_section(FLOORS),
        comparison_sections.build_scenario_section(RESULTS, "messages")._replace(plot_path=picture),
        comparison_sections.build_multiples_section(RESULTS[:1], FLOORS),
        Section("a < b & c", "<script>"),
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


def test_what_fails_is_told_and_the_rest_is_measured(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def fails(advance: ProgressCallback) -> Iterator[Section]:
        yield Section("Half of it", "is there")
        raise GlassraftError("no leader within 20 s")

    def breaks(advance: ProgressCallback) -> Iterator[Section]:
        yield from {}["nothing"]

    def works(advance: ProgressCallback) -> Iterator[Section]:
        advance(2, "at work")
        yield Section("The other", "works")

    monkeypatch.setattr(machine_baseline, "measure", lambda: FLOORS)
    monkeypatch.setattr(
        cli,
        "build_parts",
        lambda setting: [
            ReportPart("bad", 1, 30.0, fails),
            ReportPart("worse", 1, 30.0, breaks),
            ReportPart("good", 4, 60.0, works),
        ],
    )
    assert main(["all", "--out", str(tmp_path / "new")]) == 1
    told = (tmp_path / "new" / "report.md").read_text("utf-8")
    assert [line for line in told.splitlines() if line.startswith("## ")] == [
        "## Glassraft, measured",
        "## Half of it",
        "## Not measured: bad",
        "## Not measured: worse",
        "## The other",
    ]
    assert "not measured: bad: no leader within 20 s" in capsys.readouterr().err


def test_who_interrupts_has_what_was_measured_until_then(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def interrupted(*_: object) -> Iterator[Section]:
        raise KeyboardInterrupt

    monkeypatch.setattr(machine_baseline, "measure", lambda: FLOORS)
    monkeypatch.setattr(cli, "build_parts", lambda setting: [ReportPart("long", 1, 30.0, interrupted)])
    assert main(["all", "--out", str(tmp_path)]) == 130
    assert f"{tmp_path} has what was measured" in capsys.readouterr().err
    assert "0.400 ms (p50)" in (tmp_path / "report.md").read_text("utf-8")

    monkeypatch.setattr(machine_baseline, "measure", interrupted)
    monkeypatch.setattr(sys, "excepthook", sys.__excepthook__)
    assert main(["all", "--out", str(tmp_path / "nothing")]) == 130
    assert capsys.readouterr().err == "interrupted\n"


def test_a_part_counts_on_the_bar_as_long_as_it_takes() -> None:
    seen: list[tuple[int, str]] = []

    class Bar:
        def set_completed(self, done: int, note: str = "") -> None:
            seen.append((done, note))

    steps = cli.PartProgress(Bar(), ReportPart("good", 4, 60.0, lambda advance: iter(())), 30.0)
    steps.advance(1, "one")
    steps.advance(9)
    assert seen == [(45, "one"), (90, "")]


@pytest.mark.thorough
def test_comparisons_disturb_links_and_tell_what_came_of_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(load_and_payload, "plan_basic_runs", lambda quick: [])
    monkeypatch.setattr(load_and_payload, "plan_extra_runs", lambda quick: MORE)
    monkeypatch.setattr(cli, "build_parts", lambda setting: [comparison_sections.build_scenarios_part(setting)])

    def none() -> object:
        raise plots.NoMatplotlib("matplotlib is not installed")

    monkeypatch.setattr(plots, "import_pyplot", none)
    assert main(["all", "--quick", "--out", str(tmp_path)]) == 0
    assert "matplotlib is not installed" in capsys.readouterr().err
    assert sorted(path.name for path in tmp_path.iterdir()) == ["report.html", "report.md"]
    rows = {
        cells[1].strip(): cells[2:]
        for line in (tmp_path / "report.md").read_text("utf-8").splitlines()
        if len(cells := line.split("|")) == len(comparison_sections.COLUMNS) + 2
    }
    assert int(rows["6 x 64 B, 1 node"][7]) == 0  # A single node sends no messages.
    assert int(rows["20 x 64 B, 20 % lost"][8]) > 0
    assert float(rows["6 x 64 B, 20 ms late"][1]) >= 40.0  # A round trip is delayed twice.
