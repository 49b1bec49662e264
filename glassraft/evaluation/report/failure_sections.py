"""Report sections on failures: elections, leader failover, follower catch-up and the durability of jobs."""

import statistics
import time
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from glassraft.evaluation.benchmarks import (
    catch_up,
    failover,
    kill_loop,
    outage,
    real_elections,
    simulated_elections,
)
from glassraft.evaluation.harness.report_document import Section
from glassraft.evaluation.report.section_runner import Part, Setting, raw
from glassraft.util.progress_bar import Advance

QUICK_SIMULATED, QUICK_REAL, QUICK_GAPS, QUICK_CALM_S, QUICK_JOBS = 10, 2, 1, 0.2, 1_000
"""The sizes of the failure benchmarks with `--quick`."""


def parts(setting: Setting) -> Sequence[Part]:
    """Return the parts on failures, in order. A quick run omits the durability part, to start fewer clusters."""
    each = [_elections(setting), _gaps(setting), _catching_up(setting)]
    return each if setting.is_quick else [*each, _promises(setting)]


SIMULATED: Final = (
    "Five servers in simulated time, whose leader crashes within a heartbeat, and how long they are without one: "
    "the paper's Figure 16. Timeouts that are too much alike end in one split vote after another; short ones are "
    "run out by the election itself. The other figures are the paper's own cluster's, whose disks and network are "
    "others."
)
REAL: Final = (
    "The same with five real processes, whose leader is killed with -9; that nodes stand as soon as they see a process "
    "end is off. Ours differ from the paper's cluster: a node asks whether it could win before it stands (pre-vote), a "
    "leader without a majority steps down, and there are three heartbeats in the shortest timeout, not two. "
    '"Simulated alike" has all that, "simulated plain" has not: what differs between these two is due to it. What is '
    "left between real and simulated is due to this machine, whose processors and disk all nodes share. Shorter "
    "timeouts than these would be below what a busy machine keeps."
)


def _elections(setting: Setting) -> Part:
    trials = QUICK_REAL if setting.is_quick else real_elections.TRIALS
    simulated = QUICK_SIMULATED if setting.is_quick else simulated_elections.TRIALS
    lines = real_elections.LINES[1:2] if setting.is_quick else real_elections.LINES
    halves_steps = sum(len(each) for _, each in simulated_elections.HALVES)

    def run(advance: Advance) -> Iterator[Section]:
        halves = simulated_elections.measure_halves(simulated, advance)
        (_, more_random), (_, longer) = halves
        head, *rows = simulated_elections.rows(more_random)
        yield Section(
            "Elections, by their timeouts",
            SIMULATED,
            (head, *rows, *list(simulated_elections.rows(longer))[1:]),
            setting.draw("elections", partial(simulated_elections.draw, halves)),
        )
        real = real_elections.measure(lines, trials, advance)
        alike = simulated_elections.measure(lines, simulated, advance, as_ours=True)
        plain = {line: times for _, half in halves for line, times in half.items()}
        yield Section(
            "Elections of real processes",
            REAL,
            (*real_elections.rows(real, alike, plain),),
            setting.draw("real-elections", partial(real_elections.draw, real, alike)),
            raw({f"{line}, ms": [1000 * each for each in times] for line, times in real.items()}),
        )

    expected_s = 8.0 if setting.is_quick else 60.0 + 1.5 * trials * len(lines)
    return Part("elections", halves_steps + (trials + 1) * len(lines), expected_s, run)


def _gaps(setting: Setting) -> Part:
    trials = QUICK_GAPS if setting.is_quick else failover.TRIALS
    calm_s = QUICK_CALM_S if setting.is_quick else failover.CALM_S
    faults = failover.POSSIBLE

    def run(advance: Advance) -> Iterator[Section]:
        found = failover.measure(faults, trials, advance, calm_s)
        silences = {
            f"{fault}, silence, ms": [1000 * gap.silence_s for gap in found[fault]] for fault in faults
        }
        columns = ("silence: median", "worst", "longest call: median", "worst", "ordinary call")
        rows: list[Sequence[str]] = [("the leader is", "trials", *columns)]
        for fault, each in found.items():
            silence, longest, ordinary = ([1000 * gap[at] for gap in each] for at in range(3))
            levels = (statistics.median(silence), max(silence), statistics.median(longest), max(longest))
            calm = f"{statistics.median(ordinary):.1f} ms"
            rows.append((fault, str(len(each)), *(f"{level:,.0f} ms" for level in levels), calm))
        yield Section(
            "A leader goes under its clients",
            f"Three nodes with the default settings, and {failover.CLIENTS} clients that submit one job "
            "after another. The silence is the longest time in which nobody is answered. No submission failed.",
            rows,
            setting.draw("gaps", partial(failover.draw, found)),
            raw(silences),
        )

    return Part("leaders that go", trials * len(faults), 3.0 * trials * len(faults), run)


def _catching_up(setting: Setting) -> Part:
    jobs = QUICK_JOBS if setting.is_quick else catch_up.JOBS

    def run(advance: Advance) -> Iterator[Section]:
        found = {by: catch_up.measure(by, jobs, advance, is_quick=setting.is_quick) for by in catch_up.KEPT}
        yield Section(
            "A node that was down catches up",
            "A follower is killed, the others go on under load, and it is started again, while as many jobs come in as "
            "the cluster takes. It comes back by a snapshot where the others have compacted their logs beyond what it "
            "has, and by the log where they kept it. It has caught up when it has all that was committed at its start, "
            f"and nearly all that was since (within {catch_up.NEAR_ENTRIES} entries).",
            catch_up.rows(found),
        )

    return Part("catching up", jobs * len(catch_up.KEPT), 15.0 if setting.is_quick else 100.0, run)


def _promises(setting: Setting) -> Part:
    rounds, down_s = kill_loop.ROUNDS, outage.DOWN_S

    def run(advance: Advance) -> Iterator[Section]:
        began = time.monotonic()
        run, audit = kill_loop.run(rounds, kill_loop.NODES, setting.seed, advance)
        told = kill_loop.summary(run, audit, time.monotonic() - began).splitlines()
        jobs = outage.run(down_s, advance)
        kept = sum(map(outage.healthy, jobs))
        told.append(
            f"all nodes killed and down for {down_s:g} s under {len(jobs)} running jobs: {kept} succeeded in their "
            "first attempt"
        )
        yield Section(
            "What became of the jobs",
            f"{kill_loop.NODES} nodes, of which one after another is killed while jobs are submitted.",
            [("",), *((line,) for line in told)],
        )

    return Part("promises", rounds + round(down_s), 2.0 * rounds + 1.3 * down_s, run)
