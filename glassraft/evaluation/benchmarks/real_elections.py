"""Measure election times of real nodes, by election timeout.

As elections.py, which simulates it, and the paper's Figure 16: of five nodes the leader is killed with -9, within a
heartbeat, and started again once another leads; so many times. That nodes stand for election as soon as they see the
process end is off (`raft.quick_elections`). When another leads is read from the nodes' event files.
"""

import argparse
import time
from collections.abc import Iterable, Mapping, Sequence
from itertools import chain, pairwise
from pathlib import Path
from random import Random
from typing import Final

from glassraft.evaluation.benchmarks import simulated_elections
from glassraft.evaluation.benchmarks.simulated_elections import Line
from glassraft.evaluation.harness.options import add_count
from glassraft.evaluation.harness.plots import BLUE, GREEN, ORANGE, PINK, drawing
from glassraft.events import nodes, read_node
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.local_cluster import LEADER_TIMEOUT_S, LocalCluster
from glassraft.util.progress_bar import Advance, Progress

TRIALS: Final = 100
LINES: Final = tuple(
    line
    for line in (*simulated_elections.MORE_RANDOM, *simulated_elections.LONGER[:-1])
    if str(line) in ("150-155 ms", "150-200 ms", "150-300 ms", "50-100 ms")
)
"""Of the simulated ones. A real process may be a dozen milliseconds late, so the shortest ones would say nothing."""

When = tuple[float, int]
"""A time, and whose it is."""

Found = Mapping[Line, Sequence[float]]
"""Each line's times in seconds, the shortest first."""


def measure(lines: Sequence[Line], trials: int, advance: Advance) -> Found:
    """Raises GlassraftError where a cluster does not come up, or no other leads.

    Not counted are trials in which another was elected just before, as happens with short timeouts on a busy machine;
    a line without any other is left out.
    """
    found = {line: sorted(_downtimes_s(line, trials, advance)) for line in lines}
    return {line: times for line, times in found.items() if times}


def _downtimes_s(line: Line, trials: int, advance: Advance) -> Sequence[float]:
    heartbeat_ms = line.shortest // simulated_elections.HEARTBEATS
    settings = {
        "timings": {"heartbeat_ms": heartbeat_ms, "election_timeout_ms": [line.shortest, line.longest]},
        "raft": {"quick_elections": False},
    }
    random = Random(str(line))
    kills = []
    with LocalCluster(simulated_elections.SERVERS, settings=settings) as cluster:
        for _ in range(trials):
            leader = wait_for_leader(cluster.config, LEADER_TIMEOUT_S)
            time.sleep(random.uniform(1, 2) * heartbeat_ms / 1000)
            kills.append((time.time(), leader.id))
            cluster.supervisor.kill(leader.id)
            wait_for_leader(cluster.config, LEADER_TIMEOUT_S, other_than=leader.id, after_term=leader.term)
            cluster.restart(leader.id)
            advance(1, f"real elections, {line}")
        cluster.stop()
        reigns = [
            (event["ts"], node)
            for node in nodes(cluster.logs)
            for event in read_node(cluster.logs, node)
            if event["event"] == "role" and event["role"] == "leader"
        ]
    return downtimes_s(kills, reigns)


def downtimes_s(kills: Sequence[When], reigns: Iterable[When]) -> Sequence[float]:
    """From each kill of who led until another did. Pure; `reigns` are the beginnings of all, in any order."""
    reigns = sorted(reigns)
    found = []
    for (killed_at, killed), (next_at, _) in pairwise((*kills, (float("inf"), 0))):
        led = [node for at, node in reigns if at <= killed_at]
        later = [at for at, _ in reigns if killed_at < at < next_at]
        if later and led[-1:] == [killed]:
            found.append(later[0] - killed_at)
    return found


def rows(real: Found, alike: Found, plain: Found) -> Iterable[Sequence[str]]:
    """A line for each choice of timeouts, after a head.

    `alike` is simulated with all that real nodes have, `plain` with as little as the paper's cluster, which is last.
    """
    tail = ("99 %", "longest")
    simulated = ("simulated alike: median", *tail, "simulated plain: median", *tail)
    yield "timeouts", "trials", "median", *tail, *simulated, "the paper's cluster"
    for line, times in real.items():
        cells = map(simulated_elections.levels, (times, alike[line], plain[line]))
        yield str(line), str(len(times)), *chain.from_iterable(cells), line.paper


def draw(real: Found, alike: Found, path: Path) -> None:
    """Which share of the trials was over after how long, beside those simulated alike. Raises NoMatplotlib."""
    with drawing(path, figsize=(8.2, 3.9)) as (_, axes):
        for colour, (line, times) in zip((ORANGE, GREEN, BLUE, PINK), real.items(), strict=False):
            simulated_elections.step(axes, times, color=colour, linewidth=2.2, label=str(line))
            simulated_elections.step(axes, alike[line], color=colour, linestyle=":", label="simulated")
        simulated_elections.label(axes, "Real processes, and the same timeouts simulated")


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--trials", TRIALS, "trials per timeout range")


def run_command(options: argparse.Namespace) -> int:
    with Progress("real elections", options.trials * len(LINES)) as progress:
        real = measure(LINES, options.trials, progress.advance)
    with Progress("simulated ones", 2 * len(LINES)) as progress:
        alike, plain = (
            simulated_elections.measure(LINES, simulated_elections.TRIALS, progress.advance, as_ours=each)
            for each in (True, False)
        )
    head, *lines = rows(real, alike, plain)
    for cells in (head, *lines):
        print("  ".join(f"{cell:>{max(len(name), 8)}}" for cell, name in zip(cells, head, strict=True)))
    return 0
