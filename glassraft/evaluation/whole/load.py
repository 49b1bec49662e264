"""What the queue does when nothing goes wrong: its life of a job, its costs, and the same load for long."""

import statistics
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from glassraft.evaluation import costs, cycle, latency, steady, watching
from glassraft.evaluation.analysis import percentiles
from glassraft.evaluation.report import Section
from glassraft.evaluation.whole.part import Part, Setting, raw
from glassraft.progress import Advance

QUICK_JOBS: Final = cycle.BATCH


def parts(setting: Setting) -> Sequence[Part]:
    """In the order of the report."""
    return [_cycle(setting), _costs(setting), _watching(setting), _steady(setting)]


def _workers(setting: Setting) -> int:
    return 1 if setting.is_quick else cycle.WORKERS


def _cycle(setting: Setting) -> Part:
    runs, jobs, singles = (1, QUICK_JOBS, 10) if setting.is_quick else (cycle.RUNS, cycle.JOBS, cycle.SINGLE)
    workers = _workers(setting)

    def run(advance: Advance) -> Iterator[Section]:
        rates = cycle.jobs_a_second(runs, jobs, advance, workers)
        starts = cycle.start_times_ms(singles, advance, workers)
        times = percentiles(starts)
        levels = (times.p50, times.p95, times.p99)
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
    runs = 1 if setting.is_quick else costs.RUNS

    def run(advance: Advance) -> Iterator[Section]:
        found = costs.measure(runs, advance, latency.QUICK if setting.is_quick else costs.SHORT)
        yield Section(
            "What some settings cost",
            f"Three nodes each, in short runs by turns; medians of {runs}. The ratios are to the first line.",
            (*costs.rows(found),),
        )
        times = {name: each.sequential_ms for name, each in found.items()}
        yield Section(
            "",
            "One client's latencies, with their multiples of an fsync / a commit of SQLite / an empty call.",
            [
                ("", "p50", "", "p95", "", "p99", ""),
                *(
                    (
                        name,
                        *(
                            text
                            for level in (each.p50, each.p95, each.p99)
                            for text in (f"{level:.2f} ms", setting.floors.multiples(level))
                        ),
                    )
                    for name, each in times.items()
                ),
            ],
        )

    return Part("costs", costs.steps(runs), 15.0 + 3.0 * runs, run)


def _watching(setting: Setting) -> Part:
    if not watching.can_watch():
        left_out = Section("What a window costs", "Left out: that takes Linux, Tk and a display.")
        return Part("watching", 0, 0.0, lambda _: iter([left_out]))
    pace = watching.QUICK if setting.is_quick else watching.USUAL

    def run(advance: Advance) -> Iterator[Section]:
        yield watching.section(pace, advance)

    return Part("watching", watching.steps(pace.turns), watching.steps(1) * pace.takes_s, run)


def _steady(setting: Setting) -> Part:
    def run(advance: Advance) -> Iterator[Section]:
        measured = steady.measure(setting.steady_min, advance, _workers(setting))
        yield Section(
            "The same load for long",
            f"{steady.CLIENTS} clients submit {steady.BATCH} jobs at a time and wait until the workers have done them, "
            f"for {setting.steady_min:g} minutes. {steady.told(measured)} Once a queue has 100,000 finished jobs that "
            "are ten minutes old, each job that ends has one of them removed.",
            steady.rows(measured.slices),
            setting.draw("steady", partial(steady.draw, measured.slices)),
        )

    steps = steady.steps(setting.steady_min)
    return Part("steady load", steps, steps + 10.0, run)
