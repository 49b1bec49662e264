"""Report sections on fault-free operation: end-to-end jobs, the cost of settings and of the GUI, and a soak test."""

import statistics
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import chain
from typing import Final

from glassraft.evaluation.benchmarks import end_to_end, gui_overhead, latency, settings_overhead, soak
from glassraft.evaluation.harness.analysis import percentiles
from glassraft.evaluation.harness.report_document import Section
from glassraft.evaluation.report.section_runner import Part, Setting, raw
from glassraft.util.progress_bar import Advance

QUICK_JOBS: Final = end_to_end.BATCH


def parts(setting: Setting) -> Sequence[Part]:
    """Return the parts on fault-free operation, in order."""
    return [_cycle(setting), _costs(setting), _watching(setting), _steady(setting)]


def _workers(setting: Setting) -> int:
    return 1 if setting.is_quick else end_to_end.WORKERS


def _cycle(setting: Setting) -> Part:
    runs, jobs, singles = (
        (1, QUICK_JOBS, 10) if setting.is_quick else (end_to_end.RUNS, end_to_end.JOBS, end_to_end.SINGLE)
    )
    workers = _workers(setting)

    def run(advance: Advance) -> Iterator[Section]:
        rates = end_to_end.jobs_a_second(runs, jobs, advance, workers)
        starts = end_to_end.start_times_ms(singles, advance, workers)
        levels = percentiles(starts).levels
        rows = [
            ("", "median", "p95", "p99"),
            ("jobs a second, submitted, taken and completed", f"{statistics.median(rates):,.0f}", "", ""),
            ("from submission to start, nothing else going on", *(f"{level:.1f} ms" for level in levels)),
            ("as multiples of the floors", *map(setting.floors.multiples, levels)),
        ]
        yield Section(
            "The whole life of a job",
            f"Workers: {workers}, and jobs that do nothing.",
            rows,
            raw=raw({"jobs a second": rates, "until started, ms": starts}),
        )

    return Part("lives of jobs", runs * jobs + singles, 12.0 if setting.is_quick else 30.0, run)


def _costs(setting: Setting) -> Part:
    runs = 1 if setting.is_quick else settings_overhead.RUNS

    def run(advance: Advance) -> Iterator[Section]:
        amount = latency.QUICK if setting.is_quick else settings_overhead.SHORT
        found = settings_overhead.measure(runs, advance, amount)
        yield Section(
            "What some settings cost",
            f"Three nodes each, in short runs by turns; medians of {runs}. The ratios are to the first line.",
            (*settings_overhead.rows(found),),
        )
        rows: list[Sequence[str]] = [("", "p50", "", "p95", "", "p99", "")]
        for name, each in found.items():
            cells = ((f"{ms:.2f} ms", setting.floors.multiples(ms)) for ms in each.sequential_ms.levels)
            rows.append((name, *chain.from_iterable(cells)))
        text = (
            "One client's latencies, with their multiples of an fsync / a commit of SQLite / an empty call."
        )
        yield Section("", text, rows)

    return Part("costs", settings_overhead.steps(runs), 15.0 + 3.0 * runs, run)


def _watching(setting: Setting) -> Part:
    if not gui_overhead.can_watch():
        left_out = Section("What a window costs", "Left out: that takes Linux, Tk and a display.")
        return Part("watching", 0, 0.0, lambda _: iter([left_out]))
    pace = gui_overhead.QUICK if setting.is_quick else gui_overhead.USUAL

    def run(advance: Advance) -> Iterator[Section]:
        yield gui_overhead.section(pace, advance)

    return Part("watching", gui_overhead.steps(pace.turns), gui_overhead.steps(1) * pace.takes_s, run)


def _steady(setting: Setting) -> Part:
    def run(advance: Advance) -> Iterator[Section]:
        measured = soak.measure(setting.steady_min, advance, _workers(setting))
        yield Section(
            "The same load for long",
            f"{soak.CLIENTS} clients submit {soak.BATCH} jobs at a time and wait until the workers have done them, "
            f"for {setting.steady_min:g} minutes. {soak.told(measured)} Once a queue has 100,000 finished jobs that "
            "are ten minutes old, each job that ends has one of them removed.",
            soak.rows(measured.slices),
            setting.draw("steady", partial(soak.draw, measured.slices)),
        )

    steps = soak.steps(setting.steady_min)
    return Part("steady load", steps, steps + 10.0, run)
