"""Simulate election times by timeout, as in the paper's Figure 16.

The paper's Figure 16, with this project's own servers in simulated time: five servers of different logs have all just
heard their leader, and it crashes within a heartbeat. A round of messages takes some 15 ms, most of it the disk's. The
upper half varies how random timeouts are, the lower how long. Pre-vote and what else the paper's cluster did not have
is off.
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
"""In the shortest timeout of real nodes: config.json allows no fewer. The paper's cluster had two."""

WAY_S, DISK_S = (0.0005, 0.003), (0.002, 0.008)
"""What a message takes one way, and a synced write."""


class Line(NamedTuple):
    """Election timeouts from `shortest` to `longest` (ms), and what the paper tells of them."""

    shortest: int
    longest: int
    paper: str = ""

    def __str__(self) -> str:
        return f"{self.shortest}-{self.longest} ms"


Halves = Sequence[tuple[str, dict[Line, list[float]]]]
"""Each with its title, and by its lines the times of all trials."""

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
    """One trial: from the leader's crash until another leads. `as_ours`: with all that real nodes have."""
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
    """One that has just heard its leader of term 1, and has as many entries as its number says."""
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
    """Each line's times, the shortest first."""
    found = {}
    for line in lines:
        random = Random(str(line))
        few = trials if line.longest > line.shortest else max(1, trials // 10)  # as the paper has it
        found[line] = sorted(downtime_s(line, random, as_ours=as_ours) for _ in range(few))
        advance(1, str(line))
    return found


def rows(found: dict[Line, list[float]]) -> Iterator[tuple[str, ...]]:
    """What there is to say of each choice of timeouts, after a head; the last column is what the paper tells."""
    yield "timeouts", "median", "99 %", "longest", "the paper's cluster"
    for line, times in found.items():
        yield str(line), *levels(times), line.paper


def levels(times: Sequence[float]) -> Iterator[str]:
    """The median, 99 % and the longest of seconds that are in order."""
    found = percentiles(times)
    for each in (found.p50, found.p99, times[-1]):
        yield f"{'over ' if each >= GIVEN_UP_S else ''}{1000 * each:,.0f} ms"


HALVES: Final = (("More random timeouts", MORE_RANDOM), ("Longer timeouts", LONGER))


def measure_halves(trials: int, advance: Advance) -> Halves:
    """Both halves, a step a line."""
    return [(title, measure(lines, trials, advance)) for title, lines in HALVES]


def draw(halves: Halves, path: Path) -> None:
    """Both halves: which share of the trials was over after how long. Raises NoMatplotlib."""
    with drawing(path, 2, 1, figsize=(8.2, 7.0)) as (_, both):
        for axes, (title, found) in zip(both, halves, strict=True):
            colours = (GREY, PINK, ORANGE, GREEN, BLUE, "#1C2733")
            for colour, (line, times) in zip(colours, found.items(), strict=False):
                step(axes, times, color=colour, label=str(line))
            label(axes, title)


def step(axes: Any, times: Sequence[float], **look: object) -> None:
    """One line: the share of its trials by their milliseconds."""
    axes.step(*steps(times), where="post", **look)


def steps(times: Sequence[float]) -> tuple[list[float], list[float]]:
    """The milliseconds after which another share was over, and these shares. Trials that were given up never were."""
    over = [1000 * each for each in times if each < GIVEN_UP_S]
    shares = [100 * count / len(times) for count in range(len(over) + 1)]
    if len(over) < len(times):
        return [0, *over, 1000 * GIVEN_UP_S], [*shares, shares[-1]]
    return [0, *over], shares


def label(axes: Any, title: str) -> None:
    """What both axes are, and a legend beside them."""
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
