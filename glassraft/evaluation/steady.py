"""The same load for long, and whether anything grows or slows down: `python -m glassraft.evaluation.steady`.

Three nodes and four workers. Clients submit batches of jobs that do nothing and wait until they are done, all the
time. Counted are the jobs of each minute, the processor time of each, and the memory of each node at its end; a queue
keeps its last 100,000 finished jobs, so a node's files and caches grow at first. Clients and workers do the same for a
job however old the queue is, so their time tells the machine's pace, which may change by a fifth within minutes.
Linux only: time and memory are read from /proc.
"""

import argparse
import math
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.arguments import above_0
from glassraft.config.model import Limits
from glassraft.errors import GlassraftError
from glassraft.evaluation.clients import Clients, UntilTold
from glassraft.evaluation.cycle import NODES, THROUGHPUT, WORKERS, warm_up
from glassraft.evaluation.footprint import memory_mb, processor_s
from glassraft.evaluation.local_cluster import LocalCluster
from glassraft.evaluation.plots import BLUE, GREEN, GREY, ORANGE, PINK, drawing
from glassraft.evaluation.program import program
from glassraft.evaluation.sink import NO_OP
from glassraft.evaluation.workers import WorkerProcesses
from glassraft.jobqueue.client.client import JobQueue
from glassraft.progress import Advance, Progress

MINUTES: Final = 30.0
LEAST_MINUTES: Final = 0.2
"""In less no job may be done before the first slice ends, and nothing can be compared with it."""

CLIENTS: Final = 4
BATCH: Final = 100
FINISH_TIMEOUT_S: Final = 60.0
LONGEST_SLICE_S: Final = 60.0
SLICES: Final = 6
"""At least so many, where it takes less than as many minutes."""


class Slice(NamedTuple):
    """A minute, or less where it took not long in all."""

    ended_s: float
    """Since the load began."""
    jobs_per_s: float
    processor_ms: float
    """Of all nodes, for each job."""
    others_ms: float
    """The same of clients and workers."""
    memory_mb: Mapping[int, float]
    """By node."""

    def paced_as(self, other: "Slice") -> float:
        """Jobs a second, had the machine the pace that it had in the other one."""
        return self.jobs_per_s * _ratio(self.others_ms, other.others_ms)


class Ratios(NamedTuple):
    """The last slice's, as multiples of the first's."""

    throughput: float
    at_same_pace: float
    """The throughput, without what the machine got slower or quicker."""
    processor: float
    memory: float


def measure(minutes: float, advance: Advance, workers: int = WORKERS) -> Sequence[Slice]:
    """A step a second. Raises GlassraftError where a batch was not done in time."""
    limits = {"event_file_bytes": Limits().event_file_bytes}  # as users have it: it goes on for long
    done: list[int] = []
    work = UntilTold()
    with (
        LocalCluster(NODES, limits=limits) as cluster,
        JobQueue(cluster.config.path) as queue,
        WorkerProcesses(cluster, workers, THROUGHPUT) as at_work,
    ):

        def submit(_: None) -> None:
            jobs = queue.submit_many([(NO_OP, [])] * BATCH)
            queue.wait(jobs[-1:], FINISH_TIMEOUT_S)  # then hardly one is left, and one call asks for all
            if len(queue.wait(jobs, FINISH_TIMEOUT_S)) < BATCH:
                raise GlassraftError(f"{BATCH} jobs were not done within {FINISH_TIMEOUT_S:g} s")
            done.append(BATCH)

        warm_up(queue)
        clients = Clients(CLIENTS, work, submit)
        try:
            slices = list(_slices(cluster, at_work, clients, done, 60 * minutes, advance))
        finally:
            work.stop()
        clients.join()
        return slices


def _slices(
    cluster: LocalCluster,
    workers: WorkerProcesses,
    clients: Clients,
    done: Sequence[int],
    seconds: float,
    advance: Advance,
) -> Iterator[Slice]:
    """One after another; they end early where a client gave up."""
    began = time.monotonic()
    slice_s = min(LONGEST_SLICE_S, seconds / SLICES)
    count = round(seconds / slice_s)
    pids = cluster.pids()

    def spent() -> tuple[float, float]:
        return sum(map(processor_s, pids.values())), time.process_time() + sum(
            map(processor_s, workers.pids())
        )

    counted, last_s, told_s, spent_s = len(done) * BATCH, 0.0, 0, spent()
    for number in range(1, count + 1):
        while (now_s := time.monotonic() - began) < number * slice_s:
            if clients.failed:
                return
            advance(int(now_s) - told_s, "steady load")
            told_s = int(now_s)
            time.sleep(min(1.0, number * slice_s - now_s))
        jobs = len(done) * BATCH
        memory = {id: memory_mb(pid) for id, pid in pids.items()}
        until_s = spent()
        each_ms = [
            (until - since) * 1000 / max(1, jobs - counted)
            for since, until in zip(spent_s, until_s, strict=True)
        ]
        yield Slice(now_s, (jobs - counted) / (now_s - last_s), each_ms[0], each_ms[1], memory)
        counted, last_s, spent_s = jobs, now_s, until_s


def ratios(slices: Sequence[Slice]) -> Ratios:
    """What has changed."""
    first, last = slices[0], slices[-1]
    return Ratios(
        _ratio(last.jobs_per_s, first.jobs_per_s),
        _ratio(last.paced_as(first), first.jobs_per_s),
        _ratio(last.processor_ms, first.processor_ms),
        sum(last.memory_mb.values()) / sum(first.memory_mb.values()),
    )


def _ratio(later: float, first: float) -> float:
    return later / first if first else math.inf


def told(slices: Sequence[Slice]) -> str:
    """What has changed, in a sentence."""
    return (
        "At the end the throughput is {:.2f} times the first, and {:.2f} times at the same pace of the machine; "
        "the nodes' processor time for a job {:.2f} times, and their memory {:.2f} times."
    ).format(*ratios(slices))


def rows(slices: Sequence[Slice]) -> Sequence[Sequence[str]]:
    """A line a slice, after a head."""
    nodes = [f"n{id}, MB" for id in slices[0].memory_mb]
    return [
        ("until", "jobs/s", "same pace", "nodes, ms", "others, ms", *nodes),
        *(
            (
                _clock(each.ended_s),
                f"{each.jobs_per_s:,.0f}",
                f"{each.paced_as(slices[0]):,.0f}",
                f"{each.processor_ms:.3f}",
                f"{each.others_ms:.3f}",
                *(f"{mb:.1f}" for mb in each.memory_mb.values()),
            )
            for each in slices
        ),
    ]


def _clock(seconds: float) -> str:
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


def draw(slices: Sequence[Slice], path: Path) -> None:
    """Throughput above, memory below. Raises NoMatplotlib."""
    with drawing(path, 2, 1, figsize=(8.2, 5.0), sharex=True) as (_, (rate, memory)):
        is_long = slices[-1].ended_s > 2 * LONGEST_SLICE_S
        at = [each.ended_s / (60 if is_long else 1) for each in slices]
        rate.plot(at, [each.jobs_per_s for each in slices], "o-", color=GREEN, markersize=4, label="counted")
        paced = [each.paced_as(slices[0]) for each in slices]
        rate.plot(at, paced, "--", color=GREY, label="at the machine's\nfirst pace")
        rate.set_title("Jobs submitted, taken and completed a second")
        for id, colour in zip(slices[0].memory_mb, (BLUE, ORANGE, PINK), strict=False):
            memory.plot(
                at,
                [each.memory_mb[id] for each in slices],
                "o-",
                color=colour,
                markersize=4,
                label=f"n{id}",
            )
        memory.set_title("Memory of each node, MB")
        memory.set_xlabel("minutes" if is_long else "seconds")
        for axes in (rate, memory):
            axes.legend(loc="upper left", bbox_to_anchor=(1.0, 1.0))
            axes.set_ylim(0, 1.1 * axes.get_ylim()[1])
            axes.yaxis.set_major_formatter(lambda value, _position: f"{value:,.0f}")
            axes.grid(axis="y", color="#E3E6EA", linewidth=0.8)


def minutes(text: str) -> float:
    """An argument: how long the load goes on."""
    number = above_0(text)
    if number < LEAST_MINUTES:
        raise argparse.ArgumentTypeError(f"{LEAST_MINUTES:g} minutes at least, not {text}")
    return number


@program
def main(arguments: Sequence[str] | None = None) -> int:
    """0 where every job was done."""
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.evaluation.steady", description="The same load for long."
    )
    parser.add_argument("--minutes", type=minutes, default=MINUTES, help=f"(default {MINUTES:g})")
    options = parser.parse_args(arguments)
    with Progress("steady load", round(60 * options.minutes)) as progress:
        slices = measure(options.minutes, progress.advance)
    for row in rows(slices):
        print("".join(f"{cell:>12}" for cell in row))
    print(told(slices))
    return 0


if __name__ == "__main__":
    sys.exit(main())
