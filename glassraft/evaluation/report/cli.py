"""Run the benchmarks in one go and write a report."""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final, Protocol

from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks import machine_baseline, soak
from glassraft.evaluation.harness import report_document
from glassraft.evaluation.harness.options import add_nodes, add_quick, add_seed, check_writable
from glassraft.evaluation.harness.report_document import Section
from glassraft.evaluation.report import comparison_sections, failure_sections, load_sections
from glassraft.evaluation.report.section_runner import Part, Setting
from glassraft.util import console
from glassraft.util.progress_bar import Progress

OUT: Final = Path("evaluation-report")


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--out", type=Path, default=OUT, help=f"output directory (default {OUT})")
    add_quick(parser)
    add_nodes(parser)
    add_seed(parser, "the payloads and kills")
    default = f"default {soak.MINUTES:g}; {soak.LEAST_MINUTES:g} with --quick"
    parser.add_argument(
        "--steady", type=soak.minutes, metavar="MINUTES", help=f"length of the soak test ({default})"
    )
    parser.add_argument(
        "--peers", action="store_true", help="also measure the competitors that are installed"
    )


def run_command(options: argparse.Namespace) -> int:
    """Write the report. Return 1 if any part failed; the report still contains everything that was measured."""
    options.out.mkdir(parents=True, exist_ok=True)
    check_writable(*report_document.paths(options.out))
    steady = options.steady or (soak.LEAST_MINUTES if options.quick else soak.MINUTES)
    found = machine_baseline.measure()
    setting = Setting(options.out, options.quick, options.nodes, options.seed, steady, options.peers, found)
    try:
        missed = _run(parts(setting), setting)
    except KeyboardInterrupt:
        print(f"evaluation: interrupted; {options.out} has what was measured", file=sys.stderr)
        return console.INTERRUPTED
    for path in report_document.paths(options.out):
        console.print_line(f"wrote {path}")
    for why in missed:
        print(f"evaluation: not measured: {why}", file=sys.stderr)
    return 1 if missed else 0


def parts(setting: Setting) -> Sequence[Part]:
    """Return all parts of the report, in order."""
    return [
        comparison_sections.part(setting),
        *failure_sections.parts(setting),
        *load_sections.parts(setting),
        *comparison_sections.parts(setting),
    ]


def _run(parts: Sequence[Part], setting: Setting) -> Sequence[str]:
    """Run the parts and rewrite the report after each section. Return a message for each part that failed."""
    sections = [report_document.machine(setting.floors)]
    report_document.write(sections, setting.out)
    missed = []
    with Progress("evaluation", round(sum(part.expected_s for part in parts)), in_percent=True) as progress:
        before_s = 0.0
        for part in parts:
            try:
                for section in part.run(Steps(progress, part, before_s).advance):
                    sections.append(section)
                    report_document.write(sections, setting.out)
            except Exception as error:  # One failed part must not cost an hour of results.
                why = str(error) if isinstance(error, GlassraftError) else f"{type(error).__name__}: {error}"
                missed.append(f"{part.title}: {why}")
                sections.append(Section(f"Not measured: {part.title}", why))
                report_document.write(sections, setting.out)
            before_s += part.expected_s
            progress.is_at(round(before_s))
    return missed


class Bar(Protocol):
    """The part of the interface of `Progress` that `PartProgress` needs."""

    def is_at(self, done: int, note: str = "") -> None:
        """Set the number of completed steps."""


class Steps:
    """Maps one part's steps onto the overall progress bar, which counts expected seconds."""

    def __init__(self, progress: Bar, part: Part, before_s: float) -> None:
        self._progress, self._part, self._before_s = progress, part, before_s
        self._done = 0

    def advance(self, steps: int = 1, note: str = "") -> None:
        """Record that the part has completed `steps` more steps."""
        self._done = min(self._part.steps, self._done + steps)
        share = self._done / max(1, self._part.steps)
        self._progress.is_at(round(self._before_s + share * self._part.expected_s), note)
