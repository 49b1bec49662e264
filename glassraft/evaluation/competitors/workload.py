"""The measurements that the benchmark makes on each competitor."""

import contextlib
import threading
import time
from collections.abc import Callable
from itertools import pairwise
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks.footprint import memory_mb, processor_s
from glassraft.evaluation.benchmarks.machine_baseline import times_ms
from glassraft.evaluation.competitors.base import Client, Peer, Replicated, Worker
from glassraft.evaluation.harness.analysis import percentiles
from glassraft.evaluation.harness.clients import Clients

SMALL, LARGE = b"x" * 100, b"x" * 10 * 1024
THREADS: Final = 16
HALF: Final = 4
"""Number of submitting threads, and also of worker threads, in the end-to-end measurement."""

WARM_UP: Final = 20
LOOK_S: Final = 0.001
PAUSE_S: Final = 0.01
BEFORE_S, AFTER_S = 0.5, 1.0
GIVEN_UP_S: Final = 60.0


class Amount(NamedTuple):
    """The size of a round: jobs for the latency test, seconds per throughput test, and jobs for the end-to-end test."""

    single: int
    seconds: float
    cycle: int


WHOLE: Final = Amount(1000, 4.0, 2000)
QUICK: Final = Amount(50, 0.5, 100)


class Figures(NamedTuple):
    """The results of one round. A field is None if its measurement does not apply to the competitor."""

    single_ms: float
    processor_ms: float
    """CPU time per job in the single-client test, in milliseconds, summed over the client and all nodes."""
    small_per_s: float
    large_per_s: float
    cycle_per_s: float | None
    gap_s: float | None
    memory_mb: float | None


def measure(peer: Peer, amount: Amount) -> Figures:
    """Run one round of measurements on a newly started competitor. The last measurement kills its leader."""
    cycled_per_s = _cycle_per_s(peer, amount.cycle)  # First, because it needs an empty queue.
    single_ms, processor_ms = _single_ms(peer, amount.single)
    small_per_s = _submitted_per_s(peer, SMALL, amount.seconds)
    large_per_s = _submitted_per_s(peer, LARGE, amount.seconds)
    memory = [memory_mb(pid) for pid in peer.pids()]
    return Figures(
        single_ms,
        processor_ms,
        small_per_s,
        large_per_s,
        cycled_per_s,
        _gap_s(peer) if isinstance(peer, Replicated) else None,
        max(memory, default=None),
    )


def _single_ms(peer: Peer, count: int) -> tuple[float, float]:
    """Submit jobs sequentially from one client. Return the median latency and the CPU time per job, in milliseconds."""
    with contextlib.closing(peer.client()) as client:
        times_ms(lambda _: client.submit(SMALL), WARM_UP)
        before_s = _processors_s(peer)
        times = times_ms(lambda _: client.submit(SMALL), count)
        return percentiles(times).p50, (_processors_s(peer) - before_s) / count * 1000


def _processors_s(peer: Peer) -> float:
    return time.process_time() + sum(map(processor_s, peer.pids()))


def _submitted_per_s(peer: Peer, payload: bytes, seconds: float) -> float:
    """Return the jobs submitted per second by `SUBMIT_THREADS` threads, each with its own client."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(peer.client())) for _ in range(THREADS)]
        for client in clients:
            client.submit(payload)
        counts = dict.fromkeys(range(THREADS), 0)
        ends_at = time.perf_counter() + seconds

        def submit(number: int) -> None:
            while time.perf_counter() < ends_at:
                clients[number].submit(payload)
                counts[number] += 1

        began = time.perf_counter()
        Clients(THREADS, range(THREADS), submit).join()
        return sum(counts.values()) / (time.perf_counter() - began)


def _cycle_per_s(peer: Peer, jobs: int) -> float | None:
    """Return the jobs per second from the first submission to the last completion, or None without workers."""
    with contextlib.ExitStack() as stack:
        workers: list[Worker] = []
        for _ in range(HALF):
            worker = peer.worker()
            if worker is None:
                return None
            workers.append(stack.enter_context(contextlib.closing(worker)))
        clients = [stack.enter_context(contextlib.closing(peer.client())) for _ in range(HALF)]
        done = [0] * HALF
        goes_on = threading.Event()
        goes_on.set()

        def submit(number: int) -> None:
            for _ in range(jobs // HALF):
                clients[number].submit(SMALL)

        def work(number: int) -> None:
            while goes_on.is_set():
                if workers[number].work():
                    done[number] += 1
                else:
                    time.sleep(LOOK_S)

        began = time.perf_counter()
        taking, submitting = Clients(HALF, range(HALF), work), Clients(HALF, range(HALF), submit)
        while sum(done) < jobs // HALF * HALF and not (taking.failed or submitting.failed):
            if time.perf_counter() - began > GIVEN_UP_S:
                goes_on.clear()
                raise GlassraftError(f"{peer.name}: {sum(done)} of {jobs} jobs done in {GIVEN_UP_S:g} s")
            time.sleep(LOOK_S)
        took_s = time.perf_counter() - began
        goes_on.clear()
        submitting.join()
        taking.join()
        return sum(done) / took_s


def _gap_s(peer: Replicated) -> float:
    """Kill the leader, and return the longest time in seconds between two responses to a client that fails over."""
    answered_at: list[float] = []
    with contextlib.closing(_Roaming(peer)) as client:

        def submit_until(is_over: Callable[[], bool]) -> None:
            while not is_over():
                if client.submit():
                    answered_at.append(time.perf_counter())

        began = time.perf_counter()
        submit_until(lambda: time.perf_counter() > began + BEFORE_S and bool(answered_at))
        killed_at = time.perf_counter()
        peer.kill_leader()
        gone_at = time.perf_counter()

        def has_recovered() -> bool:
            if time.perf_counter() > killed_at + GIVEN_UP_S:
                raise GlassraftError(f"{peer.name}: no answer {GIVEN_UP_S:g} s after its leader was killed")
            return answered_at[-1] > gone_at and time.perf_counter() > gone_at + AFTER_S

        submit_until(has_recovered)
    return max(later - earlier for earlier, later in pairwise(answered_at) if later > killed_at)


class _Roaming:
    """A client that switches to the next node whenever a request fails."""

    def __init__(self, peer: Peer) -> None:
        self._peer, self._node = peer, 0
        self._client: Client | None = None

    def submit(self) -> bool:
        """Try to submit one job, and return whether that succeeded."""
        try:
            self._client = self._client or self._peer.client(self._node)
            self._client.submit(SMALL)
        except Exception:  # Each client library raises its own errors.
            self.close()
            self._node = (self._node + 1) % self._peer.nodes
            time.sleep(PAUSE_S)
            return False
        return True

    def close(self) -> None:
        if self._client is not None:
            with contextlib.suppress(Exception):
                self._client.close()
        self._client = None
