"""Simulate election times by timeout, as in the paper's Figure 16.

Five Raft servers with logs of different lengths run in simulated time. All have just received a heartbeat, and
the leader crashes before the next one. A round of messages takes about 15 ms, mostly for disk writes. The first
experiment varies the randomness of the election timeout, and the second its length. Pre-vote and the other
extensions that the paper's cluster lacked are disabled.

With timeouts of 150 to 155 ms, the median trial needs about nine elections; `DIFFERENCE_FROM_PAPER` gives the reason.
The paper (§9.3) specifies a broadcast time of roughly 15 ms, but not how it was divided, or how far apart the timers
started. This range is much more sensitive to those assumptions than a wider one. Each of these edits of this file
gives the following median, over 1,000 trials:

    none                                                                                   1,177 ms
    all logs have the same length                                                          1,062 ms
    the timers start up to 10 ms apart                                                       570 ms
    the timers start up to 15 ms apart                                                       179 ms
    a disk write takes 0.5 to 2 ms                                                           407 ms
    RequestVote is sent before the disk write, and the voter's write takes twice as long     152 ms

The last edit keeps the round's total of 15 ms, so that total alone does not determine the result.
"""

import argparse
import heapq
from collections.abc import Iterator, Sequence
from itertools import count
from pathlib import Path
from random import Random
from typing import Any, Final, NamedTuple

from glassraft.evaluation.harness.cli_options import add_int_option, add_plot_option
from glassraft.evaluation.harness.event_metrics import percentiles
from glassraft.evaluation.harness.plots import BLUE, GREEN, GREY, ORANGE, PINK, create_plot, label_logarithmic_axis
from glassraft.raft.inputs import Persisted, RaftInput, TimerTick
from glassraft.raft.log import Log
from glassraft.raft.messages import AppendEntries
from glassraft.raft.ready import HardState
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings
from glassraft.util import console
from glassraft.util.progress_bar import Progress, ProgressCallback

SERVER_COUNT: Final = 5
CRASHED_LEADER_ID: Final = 1
DEFAULT_TRIAL_COUNT: Final = 1_000
TRIAL_TIMEOUT_S: Final = 10.0
HEARTBEATS_PER_TIMEOUT: Final = 3
"""Heartbeats per minimum election timeout on real nodes, the fewest that config.json allows. The paper used two."""

NETWORK_DELAY_S, DISK_WRITE_S = (0.0005, 0.003), (0.002, 0.008)
"""Ranges in seconds for the one-way network delay and for a synced disk write."""

DIFFERENCE_FROM_PAPER: Final = """\
At 150-155 ms, split votes make the simulation slower than the paper: all timers start at the same instant and expire
within 5 ms, but a candidate needs about 7 ms to save its vote and reach the others. The paper's real timers started
only approximately together, and a few milliseconds change this row severalfold."""


class TimeoutRange(NamedTuple):
    """A range of election timeouts in milliseconds, with the result that the Raft paper reports for it, if any."""

    min_ms: int
    max_ms: int
    paper_result: str = ""

    def __str__(self) -> str:
        return f"{self.min_ms}-{self.max_ms} ms"


ExperimentResults = Sequence[tuple[str, dict[TimeoutRange, list[float]]]]
"""The title of each election experiment, with its times without a leader by election timeout range."""

INCREASINGLY_WIDE_TIMEOUT_RANGES: Final = (
    TimeoutRange(150, 150, "over 10 s"),
    TimeoutRange(150, 151),
    TimeoutRange(150, 155, "median 287 ms"),
    TimeoutRange(150, 175),
    TimeoutRange(150, 200, "longest 513 ms"),
    TimeoutRange(150, 300),
)
INCREASINGLY_LONG_TIMEOUT_RANGES: Final = (
    TimeoutRange(12, 24, "mean 35 ms, longest 152 ms"),
    TimeoutRange(25, 50),
    TimeoutRange(50, 100),
    TimeoutRange(100, 200),
    TimeoutRange(150, 300),
)


def simulate_downtime_s(timeouts: TimeoutRange, random: Random, *, with_extensions: bool = False) -> float:
    """Simulate one leader crash, and return the seconds until a new leader is elected.

    `with_extensions` enables pre-vote, check-quorum and the heartbeat rate of real nodes.
    """
    settings = Settings(
        heartbeat_s=timeouts.min_ms / 1000 / (HEARTBEATS_PER_TIMEOUT if with_extensions else 2),
        election_shortest_s=timeouts.min_ms / 1000,
        election_longest_s=timeouts.max_ms / 1000,
        pre_vote=with_extensions,
        check_quorum=with_extensions,
    )
    servers = {id: _make_follower(id, settings, random) for id in range(1, SERVER_COUNT + 1) if id != CRASHED_LEADER_ID}
    crashed_at = random.uniform(0.0, settings.heartbeat_s)
    order = count()
    agenda: list[tuple[float, int, int, RaftInput]] = []

    def schedule(time: float, server: int, event: RaftInput) -> None:
        heapq.heappush(agenda, (time, next(order), server, event))

    wakes_at: dict[int, float] = {}

    def schedule_timer(id: int) -> None:
        deadline = servers[id].next_deadline
        if wakes_at.get(id) != deadline:
            wakes_at[id] = deadline
            schedule(deadline, id, TimerTick())

    for id in servers:
        schedule_timer(id)
    now = 0.0
    while now < TRIAL_TIMEOUT_S:
        now, _, id, event = heapq.heappop(agenda)
        server = servers[id]
        server.step(event, now)
        if server.role == "leader":
            return now - crashed_at
        ready = server.ready()
        saved_at = now
        if ready.hard_state is not None:
            saved_at += random.uniform(*DISK_WRITE_S)
            schedule(saved_at, id, Persisted(ready.hard_state, server.log.last))
        for message in (*ready.messages_now, *ready.messages_after):
            if message.receiver != CRASHED_LEADER_ID:
                schedule(saved_at + random.uniform(*NETWORK_DELAY_S), message.receiver, message)
        schedule_timer(id)
    return TRIAL_TIMEOUT_S


def _make_follower(id: int, settings: Settings, random: Random) -> Server:
    """Create a follower that has just received a heartbeat in term 1, and has as many log entries as its ID."""
    log = Log(terms=((1, 1),), last_index=id)
    server = Server(
        id,
        range(1, SERVER_COUNT + 1),
        random=random,
        hard_state=HardState(1, CRASHED_LEADER_ID),
        log=log,
        settings=settings,
    )
    server.step(AppendEntries(CRASHED_LEADER_ID, id, 1, log.last, (), 0, 1), 0.0)
    server.ready()
    return server


def simulate_election_times(
    ranges: Sequence[TimeoutRange], trials: int, advance: ProgressCallback, *, with_extensions: bool = False
) -> dict[TimeoutRange, list[float]]:
    """Simulate leader crashes, and return the sorted seconds without a leader for each election timeout range."""
    results = {}
    for timeouts in ranges:
        random = Random(str(timeouts))
        trial_count = trials if timeouts.max_ms > timeouts.min_ms else max(1, trials // 10)  # As in the paper.
        results[timeouts] = sorted(
            simulate_downtime_s(timeouts, random, with_extensions=with_extensions) for _ in range(trial_count)
        )
        advance(1, str(timeouts))
    return results


def result_table_rows(results: dict[TimeoutRange, list[float]]) -> Iterator[tuple[str, ...]]:
    """Yield a header, then the median, p99, maximum and Raft paper's election time for each timeout range."""
    yield "timeouts", "median", "99 %", "longest", "Raft paper"
    for timeouts, times in results.items():
        yield str(timeouts), *format_percentiles(times), timeouts.paper_result


def format_percentiles(times: Sequence[float]) -> Iterator[str]:
    """Yield the median, p99 and maximum of sorted times in seconds, formatted as milliseconds."""
    summary = percentiles(times)
    for each in (summary.p50, summary.p99, times[-1]):
        yield f"{'over ' if each >= TRIAL_TIMEOUT_S else ''}{1000 * each:,.0f} ms"


ELECTION_TIMEOUT_EXPERIMENTS: Final = (
    ("Varying the timeout range", INCREASINGLY_WIDE_TIMEOUT_RANGES),
    ("Varying the minimum timeout", INCREASINGLY_LONG_TIMEOUT_RANGES),
)


def run_experiments(trials: int, advance: ProgressCallback) -> ExperimentResults:
    """Run the two election timeout experiments of the Raft paper's Figure 16. Progress counts timeout ranges."""
    return [(title, simulate_election_times(ranges, trials, advance)) for title, ranges in ELECTION_TIMEOUT_EXPERIMENTS]


def plot_experiments(experiments: ExperimentResults, path: Path) -> None:
    """Plot the cumulative distribution of election times for both experiments. May raise `NoMatplotlib`."""
    with create_plot(path, 2, 1, figsize=(8.2, 7.0)) as (_, both):
        for axes, (title, results) in zip(both, experiments, strict=True):
            colours = (GREY, PINK, ORANGE, GREEN, BLUE, "#1C2733")
            for colour, (timeouts, times) in zip(colours, results.items(), strict=False):
                plot_cdf(axes, times, color=colour, label=str(timeouts))
            label_axes(axes, title)


def plot_cdf(axes: Any, times: Sequence[float], **style: object) -> None:
    """Plot the cumulative distribution of sorted election times as a step line."""
    axes.step(*compute_cdf(times), where="post", **style)


def compute_cdf(times: Sequence[float]) -> tuple[list[float], list[float]]:
    """Return the x (ms) and y (percent) values of the election times' cumulative distribution, omitting timeouts."""
    finished_ms = [1000 * each for each in times if each < TRIAL_TIMEOUT_S]
    percentages = [100 * count / len(times) for count in range(len(finished_ms) + 1)]
    if len(finished_ms) < len(times):
        return [0, *finished_ms, 1000 * TRIAL_TIMEOUT_S], [*percentages, percentages[-1]]
    return [0, *finished_ms], percentages


def label_axes(axes: Any, title: str) -> None:
    """Add the title, axis labels, grid and legend to a plot of election times."""
    axes.set_xscale("log")
    label_logarithmic_axis(axes.xaxis)
    axes.set_xlabel("time without a leader (ms, log scale)")
    axes.set_ylabel("% of trials")
    axes.set_title(title)
    axes.grid()
    axes.legend(loc="upper left", bbox_to_anchor=(1.0, 1.0))


def add_options(parser: argparse.ArgumentParser) -> None:
    add_int_option(parser, "--trials", DEFAULT_TRIAL_COUNT, "trials per timeout range")
    add_plot_option(parser, "the distributions")


def run_from_cli(options: argparse.Namespace) -> int:
    with Progress("elections", sum(len(ranges) for _, ranges in ELECTION_TIMEOUT_EXPERIMENTS)) as progress:
        results = run_experiments(options.trials, progress.advance)
    for title, each in results:
        console.print_line(title)
        for timeouts, *levels, paper in result_table_rows(each):
            console.print_line(f"{timeouts:<14}{''.join(f'{level:>16}' for level in levels)}   {paper}")
    console.print_line("")
    for line in DIFFERENCE_FROM_PAPER.splitlines():
        console.print_line(line)
    if options.plot is not None:
        plot_experiments(results, options.plot)
        console.print_line(f"wrote {options.plot}")
    return 0
