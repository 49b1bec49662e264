"""Measure how long clients wait when the leader fails.

Several threads submit jobs to three nodes while the leader is killed with SIGKILL, paused, partitioned from the
others, made to transfer leadership, or stopped, which also transfers leadership (diss. §3.10). Each fault is
repeated many times. The benchmark reports the longest time without a response to any client, and the longest
request compared with a normal one. The exit status is 1 if a submission failed.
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
"""Seconds of load before each fault, and again after the clients have found the new leader."""

GIVEN_UP_S: Final = 60.0
LOOK_S: Final = 0.02


class Call(NamedTuple):
    """The start and end times of an acknowledged submission, in monotonic seconds."""

    began: float
    ended: float


class Gap(NamedTuple):
    """The timings of one failover, in seconds: what the clients observed, and how long injecting the fault took."""

    silence_s: float
    longest_call_s: float
    ordinary_call_s: float
    doing_s: float


NAMES: Final = ("no answer to anybody", "longest single call", "ordinary call", "until it was done")
"""The label of each field of `FailoverTimings`, in order."""

Gaps = Mapping[str, Sequence[Gap]]
"""The timings of all trials, by the name of the fault."""


def noticed(calls: Sequence[Call], began: float, ended: float) -> Gap:
    """Compute a trial's timings from the clients' calls and the times at which the fault injection began and ended."""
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
"""A context manager for each fault, which injects it into the leader on entry and undoes it on exit."""

POSSIBLE: Final = [fault for fault in FAULTS if CAN_PAUSE or fault != "paused"]
"""The names of the faults that this operating system supports."""


def measure(faults: Sequence[str], trials: int, advance: Advance, calm_s: float = CALM_S) -> Gaps:
    """Run the trials for each fault. Raise `GlassraftError` if a submission fails or a node does not recover."""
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
    lines = []
    for fault, trials in gaps.items():
        lines.append(f"{len(trials)} times the leader {fault} under {CLIENTS} clients, no submission failed")
        for name, times in zip(NAMES, zip(*trials, strict=True), strict=True):
            median, longest = 1000 * statistics.median(times), 1000 * max(times)
            lines.append(f"  {name:<22}{median:>8.1f} ms (median), {longest:.1f} ms (longest)")
    return "\n".join(lines)


def draw(gaps: Gaps, path: Path) -> None:
    """Plot each trial's longest time without a response, and the median for each fault. May raise `NoMatplotlib`."""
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
