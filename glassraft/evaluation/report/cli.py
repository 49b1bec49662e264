"""Runs every part under one bar, and writes the report: `python -m glassraft.evaluation all`."""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final, Protocol

from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks import machine_baseline, soak
from glassraft.evaluation.harness import output_files, report_document
from glassraft.evaluation.harness.report_document import Section
from glassraft.evaluation.report import comparison_sections, failure_sections, load_sections
from glassraft.evaluation.report.section_runner import Part, Setting
from glassraft.util import console
from glassraft.util.argparse_types import at_least
from glassraft.util.progress_bar import Progress

OUT: Final = Path("evaluation-report")


def main(arguments: Sequence[str]) -> int:
    """0 when everything was measured; 1 else. What was measured until then is in the report."""
    options = _parse(arguments)
    try:
        options.out.mkdir(parents=True, exist_ok=True)
        output_files.check(*report_document.paths(options.out))
        found = machine_baseline.measure()
        setting = Setting(
            options.out, options.quick, options.nodes, options.seed, options.steady, options.peers, found
        )
        try:
            missed = _run(parts(setting), setting)
        except KeyboardInterrupt:
            print(f"evaluation: interrupted; {options.out} has what was measured", file=sys.stderr)
            return console.INTERRUPTED
    except OSError as error:
        print(f"evaluation: {error}", file=sys.stderr)
        return 1
    for path in report_document.paths(options.out):
        console.print_line(f"wrote {path}")
    for why in missed:
        print(f"evaluation: not measured: {why}", file=sys.stderr)
    return 1 if missed else 0


def parts(setting: Setting) -> Sequence[Part]:
    """In the order of the report."""
    return [
        comparison_sections.part(setting),
        *failure_sections.parts(setting),
        *load_sections.parts(setting),
        *comparison_sections.parts(setting),
    ]


def _run(parts: Sequence[Part], setting: Setting) -> Sequence[str]:
    """The report is written anew with each section. What could not be measured, and why; the others go on."""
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
            except Exception as error:  # whatever it is: an hour of figures is not lost to one part
                why = str(error) if isinstance(error, GlassraftError) else f"{type(error).__name__}: {error}"
                missed.append(f"{part.title}: {why}")
                sections.append(Section(f"Not measured: {part.title}", why))
                report_document.write(sections, setting.out)
            before_s += part.expected_s
            progress.is_at(round(before_s))
    return missed


class Bar(Protocol):
    """What is told of it: a Progress."""

    def is_at(self, done: int, note: str = "") -> None:
        """So many steps are done."""


class Steps:
    """A part's steps on the bar of all, which counts expected seconds."""

    def __init__(self, progress: Bar, part: Part, before_s: float) -> None:
        self._progress, self._part, self._before_s = progress, part, before_s
        self._done = 0

    def advance(self, steps: int = 1, note: str = "") -> None:
        """So many more of the part's steps are done."""
        self._done = min(self._part.steps, self._done + steps)
        share = self._done / max(1, self._part.steps)
        self._progress.is_at(round(self._before_s + share * self._part.expected_s), note)


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.evaluation all",
        description="Measure everything, and write one report of it: few and many, small and large, disturbed, "
        "broken, for long.",
    )
    parser.add_argument("--out", type=Path, default=OUT, help=f"folder for what is written (default {OUT})")
    parser.add_argument("--quick", action="store_true", help="little of each, to see that all works")
    parser.add_argument(
        "--nodes",
        type=at_least(3),
        default=3,
        help="of each cluster compared, 3 or more: a leader is killed (default 3)",
    )
    parser.add_argument(
        "--seed", type=int, default=1, help="from which payloads and kills follow (default 1)"
    )
    parser.add_argument(
        "--steady",
        type=soak.minutes,
        metavar="MINUTES",
        help=f"how long the steady load goes on (default {soak.MINUTES:g}; {soak.LEAST_MINUTES:g} with --quick)",
    )
    parser.add_argument(
        "--peers",
        action="store_true",
        help="measure other queues and replicated logs, too, where they are installed",
    )
    options = parser.parse_args(arguments)
    if options.steady is None:
        options.steady = soak.LEAST_MINUTES if options.quick else soak.MINUTES
    return options
