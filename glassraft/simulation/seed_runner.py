"""Run many seeds and aggregate the results, in this process, in a process pool or on a Dask cluster."""

import multiprocessing
import os
import signal
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, Executor, Future, ProcessPoolExecutor, wait
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Final

from glassraft.simulation.coverage import Coverage
from glassraft.simulation.run import Failure, simulate
from glassraft.util.dask_cluster import NoDask, dask_client

CHUNK: Final = 10
"""Number of seeds in each task that is submitted to the pool."""

WAITING_A_PROCESS: Final = 4
"""Batches submitted ahead per process: enough to keep it busy, yet few enough to stop soon after a failure."""

Advance = Callable[[int], None]
"""A callback that receives the number of newly completed seeds."""


@dataclass
class Findings:
    """The aggregated failures, coverage and statistics of many seeds."""

    seeds: int = 0
    failures: dict[int, Failure] = field(default_factory=dict)
    coverage: Coverage = field(default_factory=Coverage)
    steps: int = 0
    simulated_s: float = 0.0
    took_s: float = 0.0

    def add(self, other: "Findings") -> None:
        """Add the results of `other` to this summary, except for its elapsed time."""
        self.seeds += other.seeds
        self.failures.update(other.failures)
        self.coverage.update(other.coverage)
        self.steps += other.steps
        self.simulated_s += other.simulated_s


def play(seeds: Sequence[int]) -> Findings:
    """Simulate each seed in the current process and return the aggregated results."""
    findings = Findings()
    for seed in seeds:
        result = simulate(seed)
        failures = {seed: result.failure} if result.failure else {}
        findings.add(Findings(1, failures, result.coverage, result.steps, result.simulated_s))
    return findings


@dataclass(frozen=True)
class Pool:
    """An executor for batches of seeds, and its number of workers. None means the current process."""

    executor: Executor | None
    width: int


def explore(first: int, count: int, pool: Pool, most_failures: int, advance: Advance) -> Findings:
    """Simulate `count` seeds starting at `first`. Stop early after `max_failures` failures or on Ctrl-C."""
    began = time.perf_counter()
    found = Findings()
    chunks = (range(start, min(start + CHUNK, first + count)) for start in range(first, first + count, CHUNK))
    executor = pool.executor
    with suppress(KeyboardInterrupt):
        for part in map(play, chunks) if executor is None else _at_once(chunks, executor, pool.width):
            found.add(part)
            advance(part.seeds)
            if len(found.failures) >= most_failures:
                break
    found.took_s = time.perf_counter() - began
    return found


@contextmanager
def processes(jobs: int) -> Iterator[Pool]:
    """Yield a pool of `jobs` local processes. If `jobs` is 1, seeds run in the current process."""
    if jobs == 1:
        yield Pool(None, 1)
        return
    context = multiprocessing.get_context("spawn")
    with ProcessPoolExecutor(jobs, context, _begin) as executor:
        try:
            yield Pool(executor, jobs)
        finally:
            executor.shutdown(cancel_futures=True)


def _begin() -> None:
    """Make a pool process ignore Ctrl-C, so that its results are still reported, and exit with its parent."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    threading.Thread(target=_end_with_parent, daemon=True).start()


def _end_with_parent() -> None:
    parent = multiprocessing.parent_process()
    if parent is not None:
        parent.join()
        os._exit(1)


def _at_once(chunks: Iterator[range], executor: Executor, width: int) -> Iterator[Findings]:
    """Yield the summary of each batch as it completes, keeping a bounded number of batches in the executor."""
    running: set[Future[Findings]] = set()
    for chunk in chunks:
        running.add(executor.submit(play, chunk))
        if len(running) >= width * WAITING_A_PROCESS:
            done, running = wait(running, return_when=FIRST_COMPLETED)
            yield from (future.result() for future in done)
    while running:
        done, running = wait(running, return_when=FIRST_COMPLETED)
        yield from (future.result() for future in done)


@contextmanager
def dask_cluster(address: str) -> Iterator[Pool]:
    """Yield a pool of the Dask workers at `address` (dask://host:port). Raise `NoDask` if none is available."""
    with dask_client(address) as client:
        width = sum(client.nthreads().values())
        if not width:
            raise NoDask(f"the Dask cluster at {address} has no workers")
        with client.get_executor(pure=False) as executor:
            yield Pool(executor, width)
