"""The work that each peer is measured by, and what came of it. Next: peer.py, command.py."""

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
"""So many submit in the full cycle, and as many take."""

WARM_UP: Final = 20
LOOK_S: Final = 0.001
PAUSE_S: Final = 0.01
BEFORE_S, AFTER_S = 0.5, 1.0
GIVEN_UP_S: Final = 60.0


class Amount(NamedTuple):
    """How much of it is done in a round."""

    single: int
    seconds: float
    cycle: int


WHOLE: Final = Amount(1000, 4.0, 2000)
QUICK: Final = Amount(50, 0.5, 100)


class Figures(NamedTuple):
    """One round's. None where the peer has no such thing."""

    single_ms: float
    processor_ms: float
    """What such a job takes of all processors, the client's and the nodes'."""
    small_per_s: float
    large_per_s: float
    cycle_per_s: float | None
    gap_s: float | None
    memory_mb: float | None


def measure(peer: Peer, amount: Amount) -> Figures:
    """One round on a peer that has just begun; its leader is dead afterwards."""
    cycled_per_s = _cycle_per_s(peer, amount.cycle)  # first, as it needs an empty queue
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
    """One client, one job after another: the median, and the processor time of each."""
    with contextlib.closing(peer.client()) as client:
        times_ms(lambda _: client.submit(SMALL), WARM_UP)
        before_s = _processors_s(peer)
        times = times_ms(lambda _: client.submit(SMALL), count)
        return percentiles(times).p50, (_processors_s(peer) - before_s) / count * 1000


def _processors_s(peer: Peer) -> float:
    return time.process_time() + sum(map(processor_s, peer.pids()))


def _submitted_per_s(peer: Peer, payload: bytes, seconds: float) -> float:
    """Threads of this process, each with a client of its own, for so long."""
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
    """From the first submission to the last completion, one by one."""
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
    """The longest time between two answers to one client when the leader is killed; it asks the others in turn."""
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
    """A client that goes on to the next node when one fails."""

    def __init__(self, peer: Peer) -> None:
        self._peer, self._node = peer, 0
        self._client: Client | None = None

    def submit(self) -> bool:
        """Whether a job was submitted."""
        try:
            self._client = self._client or self._peer.client(self._node)
            self._client.submit(SMALL)
        except Exception:  # each peer's client has errors of its own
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
