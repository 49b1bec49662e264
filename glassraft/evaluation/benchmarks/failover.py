"""Measure how long clients wait when the leader fails.

Three nodes under load from several threads, each of which submits one job after the other. The leader is killed with
-9, paused, cut off from the others, told to hand its lead over, or stopped, which does that too (diss. §3.10); each so
many times, one after another. Measured are the longest time without an answer to anybody, and the longest that a single
call took, beside an ordinary one. Exit status 1 where a submission failed.
"""

import argparse
import statistics
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from itertools import pairwise, permutations
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.client.client import JobQueue
from glassraft.evaluation.harness.clients import background_clients
from glassraft.evaluation.harness.effect_store import NO_OP
from glassraft.evaluation.harness.options import add_count
from glassraft.evaluation.harness.plots import BLUE, ORANGE, drawing, format_log_axis
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.admin_client import set_links
from glassraft.supervisor.child import CAN_PAUSE
from glassraft.supervisor.local_cluster import LEADER_TIMEOUT_S, LocalCluster
from glassraft.util.progress_bar import Advance, Progress

NODES: Final = 3
CLIENTS: Final = 4
TRIALS: Final = 20
CALM_S: Final = 0.75
"""So long the clients submit before the leader goes, and after they have another."""

GIVEN_UP_S: Final = 60.0
LOOK_S: Final = 0.02


class Call(NamedTuple):
    """One submission that was answered: when it began and ended (monotonic seconds)."""

    began: float
    ended: float


class Gap(NamedTuple):
    """What clients noticed, how long a call takes before, and how long it took to do this to the leader (seconds)."""

    silence_s: float
    longest_call_s: float
    ordinary_call_s: float
    doing_s: float


NAMES: Final = ("no answer to anybody", "longest single call", "ordinary call", "until it was done")
"""Of a gap's figures, in their order."""

Gaps = Mapping[str, Sequence[Gap]]
"""By what befell the leader."""


def noticed(calls: Sequence[Call], began: float, ended: float) -> Gap:
    """The longest time between two answers, and the longest call, of those that ended after the fault began."""
    ends = sorted(call.ended for call in calls)
    silence_s = max((later - earlier for earlier, later in pairwise(ends) if later > began), default=0.0)
    longest_s = max((call.ended - call.began for call in calls if call.ended > began), default=0.0)
    ordinary_s = statistics.median(
        [call.ended - call.began for call in calls if call.ended <= began] or [0.0]
    )
    return Gap(silence_s, longest_s, ordinary_s, ended - began)


@contextmanager
def _killed(cluster: LocalCluster, leader: int) -> Iterator[None]:
    cluster.supervisor.kill(leader)
    yield
    cluster.restart(leader)


@contextmanager
def _stopped(cluster: LocalCluster, leader: int) -> Iterator[None]:
    cluster.supervisor.stop(leader)
    yield
    cluster.restart(leader)


@contextmanager
def _paused(cluster: LocalCluster, leader: int) -> Iterator[None]:
    cluster.supervisor.pause(leader)
    yield
    cluster.supervisor.resume(leader)


@contextmanager
def _cut_off(cluster: LocalCluster, leader: int) -> Iterator[None]:
    links = [pair for pair in permutations(cluster.config.members(), 2) if pair[0] == leader]
    set_links(cluster.config.addresses(), links, cut=True)
    yield
    set_links(cluster.config.addresses(), links, cut=False)


@contextmanager
def _handed_over(cluster: LocalCluster, leader: int) -> Iterator[None]:
    cluster.hand_over()
    yield


FAULTS: Final[Mapping[str, Callable[[LocalCluster, int], AbstractContextManager[None]]]] = {
    "killed": _killed,
    "paused": _paused,
    "cut off": _cut_off,
    "handed over": _handed_over,
    "stopped": _stopped,
}
"""What befalls the leader when the block is entered; it is whole again afterwards."""

POSSIBLE: Final = [fault for fault in FAULTS if CAN_PAUSE or fault != "paused"]
"""On this system."""


def measure(faults: Sequence[str], trials: int, advance: Advance, calm_s: float = CALM_S) -> Gaps:
    """Raises GlassraftError where a submission failed, or a node did not come back."""
    found: dict[str, list[Gap]] = {fault: [] for fault in faults}
    with (
        LocalCluster(NODES, settings={"allow_faults": True}) as cluster,
        JobQueue(cluster.config.path, timeout_s=GIVEN_UP_S) as queue,
    ):
        for _ in range(trials):
            for fault in faults:
                found[fault].append(_trial(cluster, queue, fault, calm_s))
                advance(1, f"leader {fault}")
    return found


def _trial(cluster: LocalCluster, queue: JobQueue, fault: str, calm_s: float) -> Gap:
    calls: list[Call] = []

    def submit() -> None:
        began = time.monotonic()
        queue.submit(NO_OP)
        calls.append(Call(began, time.monotonic()))

    leader = wait_for_leader(cluster.config, LEADER_TIMEOUT_S).id
    # The fault is undone after the clients have stopped, so the old leader's return is not measured.
    with ExitStack() as undo, background_clients(CLIENTS, submit) as clients:
        time.sleep(calm_s)
        began = time.monotonic()
        undo.enter_context(FAULTS[fault](cluster, leader))
        ended = time.monotonic()
        while not clients.failed and not any(call.began > ended for call in calls[-CLIENTS:]):
            time.sleep(LOOK_S)
        time.sleep(calm_s)
    return noticed(calls, began, ended)


def report(gaps: Gaps) -> str:
    """The figures for the terminal."""
    lines = []
    for fault, trials in gaps.items():
        lines.append(f"{len(trials)} times the leader {fault} under {CLIENTS} clients, no submission failed")
        for name, times in zip(NAMES, zip(*trials, strict=True), strict=True):
            median, longest = 1000 * statistics.median(times), 1000 * max(times)
            lines.append(f"  {name:<22}{median:>8.1f} ms (median), {longest:.1f} ms (longest)")
    return "\n".join(lines)


def draw(gaps: Gaps, path: Path) -> None:
    """Each trial's longest silence, with their medians. Raises NoMatplotlib."""
    with drawing(path, figsize=(8.2, 3.8)) as (_, axes):
        labels = []
        for place, trials in enumerate(gaps.values()):
            times = sorted(1000 * trial.silence_s for trial in trials)
            spread = [place + 0.3 * ((at + 0.5) / len(times) - 0.5) for at in range(len(times))]
            axes.plot(spread, times, "o", color=BLUE, alpha=0.6, markersize=5, markeredgewidth=0)
            median = statistics.median(times)
            axes.hlines(median, place - 0.25, place + 0.25, color=ORANGE, linewidth=2.5)
            labels.append(f"{list(gaps)[place]}\nmedian {median:,.0f} ms\nworst {times[-1]:,.0f} ms")
        axes.set_xticks(range(len(gaps)), labels)
        axes.set_xlim(-0.5, len(gaps) - 0.5)
        axes.set_yscale("log")
        format_log_axis(axes.yaxis)
        axes.set_ylabel("milliseconds without an answer (log)")
        axes.set_title("The longest time without an answer when the leader is ...")
        axes.grid(axis="y")


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--trials", TRIALS, "trials per fault")
    parser.add_argument("--leader", choices=POSSIBLE, action="append", help="repeatable (default: all)")


def run_command(options: argparse.Namespace) -> int:
    faults = options.leader or POSSIBLE
    with Progress("gaps", options.trials * len(faults)) as progress:
        gaps = measure(faults, options.trials, progress.advance)
    print(report(gaps))
    return 0
