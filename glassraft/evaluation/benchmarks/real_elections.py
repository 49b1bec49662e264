"""Measure election times of real nodes, by election timeout.

This repeats simulated-elections, and Figure 16 of the Raft paper, with five real processes. In each trial the
leader is killed with SIGKILL at a random point in a heartbeat interval, and is restarted once another node leads.
The setting raft.quick_elections is off, so followers wait for their timeout even if they see the process exit.
Election times are read from the nodes' event files.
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
"""The timeout ranges to measure. The shortest are omitted, because a real process can be scheduled 12 ms late."""

When = tuple[float, int]
"""A timestamp and a node ID."""

Found = Mapping[Line, Sequence[float]]
"""The times without a leader for each timeout range, in seconds and in ascending order."""


def measure(lines: Sequence[Line], trials: int, advance: Advance) -> Found:
    """Measure each timeout range. Raise `GlassraftError` if a cluster does not start or elects no new leader.

    A trial is discarded if the leader changed just before the kill, as happens with short timeouts on a busy
    host. A range with no remaining trials is omitted.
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
    """Return the seconds from each kill of a leader to the next election win. `elections` may be in any order."""
    reigns = sorted(reigns)
    found = []
    for (killed_at, killed), (next_at, _) in pairwise((*kills, (float("inf"), 0))):
        led = [node for at, node in reigns if at <= killed_at]
        later = [at for at, _ in reigns if killed_at < at < next_at]
        if later and led[-1:] == [killed]:
            found.append(later[0] - killed_at)
    return found


def rows(real: Found, alike: Found, plain: Found) -> Iterable[Sequence[str]]:
    """Yield a header row, then one row per timeout range that compares real, simulated and published results.

    `with_extensions` is simulated with the features of real nodes, `plain` with those of the paper's cluster.
    """
    tail = ("99 %", "longest")
    simulated = ("simulated alike: median", *tail, "simulated plain: median", *tail)
    yield "timeouts", "trials", "median", *tail, *simulated, "the paper's cluster"
    for line, times in real.items():
        cells = map(simulated_elections.levels, (times, alike[line], plain[line]))
        yield str(line), str(len(times)), *chain.from_iterable(cells), line.paper


def draw(real: Found, alike: Found, path: Path) -> None:
    """Plot the cumulative distributions of real and simulated election times. May raise `NoMatplotlib`."""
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
