"""Compare Glassraft with the other queues and logs that are installed."""

import argparse
import statistics
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from glassraft.evaluation.benchmarks import machine_baseline
from glassraft.evaluation.benchmarks.machine_baseline import Floors
from glassraft.evaluation.competitors import workload
from glassraft.evaluation.competitors.base import Peer
from glassraft.evaluation.competitors.etcd import Etcd
from glassraft.evaluation.competitors.glassraft_adapter import Glassraft, OneQueue
from glassraft.evaluation.competitors.huey import Huey
from glassraft.evaluation.competitors.pysyncobj import PySyncObj
from glassraft.evaluation.competitors.rabbitmq import RabbitMq
from glassraft.evaluation.competitors.rq import Rq
from glassraft.evaluation.competitors.workload import Amount, Figures
from glassraft.evaluation.harness import report_document
from glassraft.evaluation.harness.options import add_count, add_quick
from glassraft.evaluation.harness.plots import BLUE, GREY, drawing
from glassraft.evaluation.harness.report_document import Section
from glassraft.util.progress_bar import Advance, Progress

PEERS: Final[Sequence[type[Peer]]] = (Glassraft, OneQueue, Etcd, RabbitMq, PySyncObj, Rq, Huey)
ROUNDS: Final = 5
ROUND_S: Final = 30.0
"""Approximate seconds that one round takes for one competitor."""


@dataclass(slots=True)
class Found:
    """The results of one competitor over all rounds."""

    version: str = ""
    rounds: list[Figures] = field(default_factory=list)
    failure: str = ""
    """The error of the last round that failed, or "" if none failed."""


def installed() -> Sequence[type[Peer]]:
    """Return the competitors whose dependencies are installed."""
    return [peer for peer in PEERS if not peer.missing()]


def measure(
    peers: Sequence[type[Peer]], rounds: int, amount: Amount, advance: Advance
) -> Mapping[type[Peer], Found]:
    """Measure the competitors one at a time, each freshly started, with one progress step per competitor and round."""
    found = {peer: Found() for peer in peers}
    for _ in range(rounds):
        for peer, its in found.items():
            try:
                with peer() as running:
                    its.version = running.version
                    its.rounds.append(workload.measure(running, amount))
            except Exception as error:  # Any client error: the others are still measured.
                its.failure = f"{type(error).__name__}: {error}"
            advance(1, peer.name)
    return found


COLUMNS: Final[Mapping[str, Callable[[Figures], float | None]]] = {
    "one client, ms (p50)": lambda figures: figures.single_ms,
    "its processor time, ms": lambda figures: figures.processor_ms,
    "16 threads, 100 B, jobs/s": lambda figures: figures.small_per_s,
    "16 threads, 10 KiB, jobs/s": lambda figures: figures.large_per_s,
    "submit, take, complete, jobs/s": lambda figures: figures.cycle_per_s,
    "leader killed, longest gap, s": lambda figures: figures.gap_s,
    "memory a node, MB": lambda figures: figures.memory_mb,
}


ABOUT: Final = (
    "One client submits jobs of 100 B one after another, each of which takes so much processor time of the client and "
    "all nodes; 16 threads of one process submit, each with a client of its own unless it says otherwise; 4 threads "
    "submit and 4 take and complete, one job at a time; and one client submits while the leader is killed with -9. A "
    "dash: the peer has no such thing. The floors are an fsync / a commit of SQLite / an empty call, of which the "
    "first column is a multiple."
)


def sections(found: Mapping[type[Peer], Found], floors: Floors) -> Iterator[Section]:
    """Yield two report sections: the table of results, and the competitors' versions and settings."""
    rounds = max((len(each.rounds) for each in found.values()), default=0)
    yield Section(
        "Other queues and logs, by the same work",
        f"Medians of {rounds} round{'s' if rounds > 1 else ''}, by turns in one run. {ABOUT}",
        [
            ("", *COLUMNS, "multiple of the floors"),
            *(_row(peer, each, floors) for peer, each in found.items()),
        ],
        raw="\n".join(
            f"{peer.name}, {name}: {' '.join(_figure(figure(each)) for each in its.rounds)}"
            for peer, its in found.items()
            for name, figure in COLUMNS.items()
            if its.rounds
        ),
    )
    absent = [(peer.name, "not installed", peer.install) for peer in PEERS if peer.missing()]
    present = [
        (peer.name, each.version, peer.settings + (f". FAILED: {each.failure}" if each.failure else ""))
        for peer, each in found.items()
    ]
    yield Section(
        "", "Their settings, and how to install what is missing.", [("", "version", ""), *present, *absent]
    )


def _row(peer: type[Peer], found: Found, floors: Floors) -> Sequence[str]:
    cells = [_figure(_median(list(map(figure, found.rounds)))) for figure in COLUMNS.values()]
    single_ms = _median([each.single_ms for each in found.rounds])
    return peer.name, *cells, "-" if single_ms is None else floors.multiples(single_ms)


def draw(found: Mapping[type[Peer], Found], path: Path) -> None:
    """Plot one bar chart per metric, with a bar for each competitor. May raise `NoMatplotlib`."""
    with drawing(path, 2, 4, figsize=(13.5, 5.2), sharey=True) as (_, panels):
        names = [peer.name for peer in found]
        panels[1][-1].set_axis_off()
        for axes, (title, of) in zip(panels.flat, COLUMNS.items(), strict=False):
            medians = [_median(list(map(of, each.rounds))) for each in found.values()]
            colours = [BLUE if issubclass(peer, Glassraft) else GREY for peer in found]
            bars = axes.barh(names, [median or 0.0 for median in medians], color=colours, height=0.65)
            axes.bar_label(bars, labels=[_figure(median) for median in medians], padding=3, fontsize=8.5)
            axes.margins(x=0.18)
            axes.set_xticks([])
            axes.spines["bottom"].set_visible(False)
            axes.set_title(title)
        panels[0][0].invert_yaxis()


def _median(figures: Sequence[float | None]) -> float | None:
    there = [figure for figure in figures if figure is not None]
    return statistics.median(there) if there else None


def _figure(value: float | None) -> str:
    """Format a number with two decimals if it is below 10 and with none otherwise, or None as a dash."""
    if value is None:
        return "-"
    return f"{value:.2f}" if value < 10 else f"{value:,.0f}"


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--rounds", ROUNDS, "rounds per competitor")
    add_quick(parser)


def run_command(options: argparse.Namespace) -> int:
    peers = installed()
    machine = machine_baseline.measure()
    with Progress("peers", options.rounds * len(peers)) as progress:
        amount = workload.QUICK if options.quick else workload.WHOLE
        found = measure(peers, options.rounds, amount, progress.advance)
    print(report_document.to_markdown([report_document.machine(machine), *sections(found, machine)]))
    failed = [f"{peer.name}: {each.failure}" for peer, each in found.items() if each.failure]
    for failure in failed:
        print(f"peers: {failure}", file=sys.stderr)
    return 1 if failed else 0
