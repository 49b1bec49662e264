"""Simulate election times by timeout, as in the paper's Figure 16.

Five Raft servers with logs of different lengths run in simulated time. All have just received a heartbeat, and
the leader crashes before the next one. A round of messages takes about 15 ms, mostly for disk writes. The first
experiment varies the randomness of the election timeout, and the second its length. Pre-vote and the other
extensions that the paper's cluster lacked are disabled.
"""

import argparse
import heapq
from collections.abc import Iterator, Sequence
from itertools import count
from pathlib import Path
from random import Random
from typing import Any, Final, NamedTuple

from glassraft.evaluation.harness.analysis import percentiles
from glassraft.evaluation.harness.options import add_count, add_plot
from glassraft.evaluation.harness.plots import BLUE, GREEN, GREY, ORANGE, PINK, drawing, format_log_axis
from glassraft.raft.inputs import Persisted, RaftInput, TimerTick
from glassraft.raft.log import Log
from glassraft.raft.messages import AppendEntries
from glassraft.raft.ready import HardState
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings
from glassraft.util import console
from glassraft.util.progress_bar import Advance, Progress

SERVERS: Final = 5
LEADER: Final = 1
TRIALS: Final = 1_000
GIVEN_UP_S: Final = 10.0
HEARTBEATS: Final = 3
"""Heartbeats per minimum election timeout on real nodes, the fewest that config.json allows. The paper used two."""

WAY_S, DISK_S = (0.0005, 0.003), (0.002, 0.008)
"""Ranges in seconds for the one-way network delay and for a synced disk write."""


class Line(NamedTuple):
    """A range of election timeouts in milliseconds, with the result that the Raft paper reports for it, if any."""

    shortest: int
    longest: int
    paper: str = ""

    def __str__(self) -> str:
        return f"{self.shortest}-{self.longest} ms"


Halves = Sequence[tuple[str, dict[Line, list[float]]]]
"""For each experiment, its title and the times without a leader by timeout range."""

MORE_RANDOM: Final = (
    Line(150, 150, "over 10 s"),
    Line(150, 151),
    Line(150, 155, "median 287 ms"),
    Line(150, 175),
    Line(150, 200, "longest 513 ms"),
    Line(150, 300),
)
LONGER: Final = (
    Line(12, 24, "mean 35 ms, longest 152 ms"),
    Line(25, 50),
    Line(50, 100),
    Line(100, 200),
    Line(150, 300),
)


def downtime_s(line: Line, random: Random, *, as_ours: bool = False) -> float:
    """Simulate one leader crash, and return the seconds until a new leader is elected.

    `with_extensions` enables pre-vote, check-quorum and the heartbeat rate of real nodes.
    """
    settings = Settings(
        heartbeat_s=line.shortest / 1000 / (HEARTBEATS if as_ours else 2),
        election_shortest_s=line.shortest / 1000,
        election_longest_s=line.longest / 1000,
        pre_vote=as_ours,
        check_quorum=as_ours,
    )
    servers = {id: _follower(id, settings, random) for id in range(1, SERVERS + 1) if id != LEADER}
    crashed_at = random.uniform(0.0, settings.heartbeat_s)
    order = count()
    agenda: list[tuple[float, int, int, RaftInput]] = []

    def at(time: float, server: int, event: RaftInput) -> None:
        heapq.heappush(agenda, (time, next(order), server, event))

    wakes_at: dict[int, float] = {}

    def sleep(id: int) -> None:
        deadline = servers[id].next_deadline
        if wakes_at.get(id) != deadline:
            wakes_at[id] = deadline
            at(deadline, id, TimerTick())

    for id in servers:
        sleep(id)
    now = 0.0
    while now < GIVEN_UP_S:
        now, _, id, event = heapq.heappop(agenda)
        server = servers[id]
        server.step(event, now)
        if server.role == "leader":
            return now - crashed_at
        ready = server.ready()
        saved_at = now
        if ready.hard_state is not None:
            saved_at += random.uniform(*DISK_S)
            at(saved_at, id, Persisted(ready.hard_state, server.log.last))
        for message in (*ready.messages_now, *ready.messages_after):
            if message.receiver != LEADER:
                at(saved_at + random.uniform(*WAY_S), message.receiver, message)
        sleep(id)
    return GIVEN_UP_S


def _follower(id: int, settings: Settings, random: Random) -> Server:
    """Create a follower that has just received a heartbeat in term 1, and has as many log entries as its ID."""
    log = Log(terms=((1, 1),), last_index=id)
    server = Server(
        id, range(1, SERVERS + 1), random=random, hard_state=HardState(1, LEADER), log=log, settings=settings
    )
    server.step(AppendEntries(LEADER, id, 1, log.last, (), 0, 1), 0.0)
    server.ready()
    return server


def measure(
    lines: Sequence[Line], trials: int, advance: Advance, *, as_ours: bool = False
) -> dict[Line, list[float]]:
    """Return the times without a leader for each timeout range, in seconds and in ascending order."""
    found = {}
    for line in lines:
        random = Random(str(line))
        few = trials if line.longest > line.shortest else max(1, trials // 10)  # As in the paper.
        found[line] = sorted(downtime_s(line, random, as_ours=as_ours) for _ in range(few))
        advance(1, str(line))
    return found


def rows(found: dict[Line, list[float]]) -> Iterator[tuple[str, ...]]:
    """Yield a header row, then the median, p99, maximum and published result of each timeout range."""
    yield "timeouts", "median", "99 %", "longest", "the paper's cluster"
    for line, times in found.items():
        yield str(line), *levels(times), line.paper


def levels(times: Sequence[float]) -> Iterator[str]:
    """Yield the median, p99 and maximum of sorted times in seconds, formatted as milliseconds."""
    found = percentiles(times)
    for each in (found.p50, found.p99, times[-1]):
        yield f"{'over ' if each >= GIVEN_UP_S else ''}{1000 * each:,.0f} ms"


HALVES: Final = (("More random timeouts", MORE_RANDOM), ("Longer timeouts", LONGER))


def measure_halves(trials: int, advance: Advance) -> Halves:
    """Run both experiments of Figure 16. Report one progress step per timeout range."""
    return [(title, measure(lines, trials, advance)) for title, lines in HALVES]


def draw(halves: Halves, path: Path) -> None:
    """Plot the cumulative distribution of election times for both experiments. May raise `NoMatplotlib`."""
    with drawing(path, 2, 1, figsize=(8.2, 7.0)) as (_, both):
        for axes, (title, found) in zip(both, halves, strict=True):
            colours = (GREY, PINK, ORANGE, GREEN, BLUE, "#1C2733")
            for colour, (line, times) in zip(colours, found.items(), strict=False):
                step(axes, times, color=colour, label=str(line))
            label(axes, title)


def step(axes: Any, times: Sequence[float], **look: object) -> None:
    """Plot the cumulative distribution of sorted election times as a step line."""
    axes.step(*steps(times), where="post", **look)


def steps(times: Sequence[float]) -> tuple[list[float], list[float]]:
    """Return the x (milliseconds) and y (percent) values of a cumulative distribution, less timed-out trials."""
    over = [1000 * each for each in times if each < GIVEN_UP_S]
    shares = [100 * count / len(times) for count in range(len(over) + 1)]
    if len(over) < len(times):
        return [0, *over, 1000 * GIVEN_UP_S], [*shares, shares[-1]]
    return [0, *over], shares


def label(axes: Any, title: str) -> None:
    """Add the title, axis labels, grid and legend to a plot of election times."""
    axes.set_xscale("log")
    format_log_axis(axes.xaxis)
    axes.set_xlabel("milliseconds without a leader (log)")
    axes.set_ylabel("% of trials")
    axes.set_title(title)
    axes.grid()
    axes.legend(loc="upper left", bbox_to_anchor=(1.0, 1.0))


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--trials", TRIALS, "trials per timeout range")
    add_plot(parser, "the distributions")


def run_command(options: argparse.Namespace) -> int:
    with Progress("elections", sum(len(lines) for _, lines in HALVES)) as progress:
        found = measure_halves(options.trials, progress.advance)
    for title, each in found:
        console.print_line(title)
        for line, *levels, paper in rows(each):
            console.print_line(f"{line:<14}{''.join(f'{level:>16}' for level in levels)}   {paper}")
    if options.plot is not None:
        draw(found, options.plot)
        console.print_line(f"wrote {options.plot}")
    return 0
