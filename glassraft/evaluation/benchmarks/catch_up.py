"""Measure how fast a restarted follower catches up.

Three nodes hold a queue of many jobs. A follower is killed; the others go on until their log is
compacted beyond its end, or, where they keep it all, as many entries came in; then it is started again,
while as many more come in as the cluster takes. Measured are how long it takes to have all that was
committed since, how many entries a second that was, and the longest that any client waited meanwhile,
beside the longest before. Exit status 1 if it comes back any other way.
"""

import argparse
import contextlib
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from types import MappingProxyType
from typing import Any, Final, Literal, NamedTuple

from glassraft.auth.credentials import own_access
from glassraft.client.client import JobQueue
from glassraft.config import Config, NodeAddress
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.clients import Clients
from glassraft.evaluation.harness.cluster_control import find_roles, poll_until
from glassraft.evaluation.harness.options import add_count
from glassraft.events.reader import read_node
from glassraft.rpc.client import Connection
from glassraft.supervisor.leader_probe import ask_state
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.progress_bar import Advance, Progress

NODES = 3
JOBS = 100_000
BATCH = 500
IN_FLIGHT = 64
"""Submissions under way at a time: more would wait longer, and not be committed sooner."""

THREADS = 2
JOB = '{"task": "primes", "args": [1, 10]}'
NO_SESSION = ("", 0, 0)
"""Whether a submission whose answer is lost came to be is not asked here, and a session costs rows."""

CALL_TIMEOUT_S = 10.0
NEAR_ENTRIES = 500
"""A follower so close behind the leader's commit index has caught up: a fraction of a second of load."""

ASK_S = 0.02
STATE_TIMEOUT_S = 5.0
TIMEOUT_S = 300.0

By = Literal["snapshot", "log"]


class Amount(NamedTuple):
    """How much is measured."""

    missed: int
    """Entries that a follower misses at least before it comes back by the log."""
    before_s: float
    """How long the leader is watched before the follower comes back, to compare with."""
    after_s: float
    """How long it is watched when the follower has caught up."""


WHOLE: Final = Amount(missed=11_000, before_s=5.0, after_s=2.0)
"""As many entries as compaction takes from the others' logs."""

QUICK: Final = Amount(missed=500, before_s=0.3, after_s=0.1)

KEPT: Final[Mapping[By, Mapping[str, int]]] = MappingProxyType(
    {"snapshot": {}, "log": {"kept_log_entries": 100_000_000}}
)
"""The limits of a cluster whose nodes come back this way."""

QUICK_KEPT: Final = MappingProxyType({"kept_log_entries": 100, "kept_for_snapshot_entries": 5_000})


@dataclass(frozen=True, slots=True)
class Submission:
    """One acknowledged submission: when it was asked, and when it was answered (monotonic seconds)."""

    asked_at: float
    answered_at: float


class Load:
    """Submissions to the leader, one job and so one entry each, IN_FLIGHT at a time until stopped."""

    def __init__(self, config: Config, leader: NodeAddress) -> None:
        self.submissions: list[Submission] = []
        self._stopped = threading.Event()
        access = own_access(config)
        connections = [Connection(leader.host, leader.port, access=access) for _ in range(IN_FLIGHT)]
        groups = [connections[first::THREADS] for first in range(THREADS)]
        self._clients = Clients(THREADS, groups, self._submit)

    def _submit(self, connections: Sequence[Connection]) -> None:
        """Keep a submission under way on each connection: threads that wait for one each would be the bottleneck."""
        with contextlib.ExitStack() as stack:
            asked_at: dict[Connection, float] = {}
            for connection in connections:
                stack.callback(connection.close)
                connection.connect()
                asked_at[connection] = self._ask(connection)
            while asked_at:
                for connection in list(asked_at):
                    connection.receive(CALL_TIMEOUT_S)
                    self.submissions.append(Submission(asked_at.pop(connection), time.monotonic()))
                    if not self._stopped.is_set():
                        asked_at[connection] = self._ask(connection)

    def _ask(self, connection: Connection) -> float:
        connection.send("Submit", (*NO_SESSION, JOB))
        return time.monotonic()

    def stop(self) -> None:
        """Wait for the last answers. Raises what a client failed with."""
        self._stopped.set()
        self._clients.join()

    def between(self, begin: float, end: float) -> list[Submission]:
        """Those that were answered in this time, in order."""
        answered = sorted(self.submissions, key=lambda each: each.answered_at)
        return [each for each in answered if begin <= each.answered_at <= end]


def longest_wait_ms(submissions: Sequence[Submission]) -> float:
    """The longest that a client waited for its answer."""
    return max(((each.answered_at - each.asked_at) * 1000 for each in submissions), default=0.0)


def longest_pause_ms(submissions: Sequence[Submission]) -> float:
    """The longest time in which the leader answered nobody at all."""
    answered = [each.answered_at for each in submissions]
    return max(((later - earlier) * 1000 for earlier, later in pairwise(answered)), default=0.0)


class Figures(NamedTuple):
    """What one node's return was like, for it and for the clients."""

    behind: int
    """Entries that it missed when it was started."""
    jobs: int
    """In the queue at the end."""
    snapshot_mb: float
    """0 where it came back by the log."""
    took_s: float
    """From its start until it had caught up."""
    before_per_s: float
    """Entries committed before its return, and meanwhile."""
    meanwhile_per_s: float
    longest_answer_before_ms: float
    longest_answer_ms: float
    longest_pause_before_ms: float
    """In which nobody was answered."""
    longest_pause_ms: float


class CatchUp:
    """One run, on a cluster with the limits that KEPT has for it."""

    def __init__(self, cluster: LocalCluster, jobs: int, by: By = "snapshot", amount: Amount = WHOLE) -> None:
        self._cluster = cluster
        self._jobs = jobs
        self._by = by
        self._amount = amount

    def run(self, advance: Advance) -> Figures:
        """Everything, in order; a step a job that is there before. GlassraftError where it comes back otherwise."""
        leader, (follower, *_) = find_roles(self._cluster, TIMEOUT_S)
        with JobQueue(self._cluster.config.path) as queue:
            self._fill(queue, advance)
            end = self._state(follower)["last_log_index"]
            self._cluster.supervisor.kill(follower)
            load = Load(self._cluster.config, self._cluster.config.node(leader))
            try:
                self._wait(lambda: self._is_far_behind(leader, end), "the log did not go on far enough")
                watched_from = time.monotonic()
                time.sleep(self._amount.before_s)
                committed = self._state(leader)["commit_index"]
                began = time.monotonic()
                self._cluster.supervisor.start(follower)
                self._wait(
                    lambda: self._has_caught_up(follower, leader, committed), "the follower did not catch up"
                )
                caught_up = time.monotonic()
                time.sleep(self._amount.after_s)
            finally:
                load.stop()
        before, during = load.between(watched_from, began), load.between(began, caught_up)
        return Figures(
            behind=committed - end,
            jobs=self._jobs + len(load.submissions),
            snapshot_mb=self._snapshot_mb(follower),
            took_s=caught_up - began,
            before_per_s=len(before) / (began - watched_from),
            meanwhile_per_s=len(during) / (caught_up - began),
            longest_answer_before_ms=longest_wait_ms(before),
            longest_answer_ms=longest_wait_ms(during),
            longest_pause_before_ms=longest_pause_ms(before),
            longest_pause_ms=longest_pause_ms(during),
        )

    def _is_far_behind(self, leader: int, end: int) -> bool:
        """Whether a follower whose log ends there can come back only as it should."""
        state = self._state(leader)
        if self._by == "snapshot":
            return bool(state["first_log_index"] > end + 1)
        return bool(state["commit_index"] >= end + self._amount.missed)

    def _fill(self, queue: JobQueue, advance: Advance) -> None:
        for first in range(0, self._jobs, BATCH):
            count = min(BATCH, self._jobs - first)
            queue.submit_many({"task": "primes", "args": [1, 200_000]} for _ in range(count))
            advance(count, f"a node returns by {self._by}")

    def _state(self, node: int) -> dict[str, Any]:
        return ask_state(self._cluster.config, node, STATE_TIMEOUT_S)

    def _has_caught_up(self, follower: int, leader: int, committed: int) -> bool:
        """Whether it has all that was committed when it was started, and nearly all that was since."""
        applied = self._state(follower)["last_applied"]
        return bool(applied >= max(committed, self._state(leader)["commit_index"] - NEAR_ENTRIES))

    def _wait(self, condition: Callable[[], bool], otherwise: str) -> None:
        if not poll_until(condition, TIMEOUT_S, ASK_S):
            raise GlassraftError(f"{otherwise} within {TIMEOUT_S:g} s")

    def _snapshot_mb(self, node: int) -> float:
        self._cluster.stop()
        installs = [event for event in read_node(self._cluster.logs, node) if event["event"] == "install"]
        if bool(installs) != (self._by == "snapshot"):
            raise GlassraftError(f"n{node} caught up {'by' if installs else 'without'} a snapshot")
        return installs[-1]["size"] / 1e6 if installs else 0.0


def measure(by: By, jobs: int, advance: Advance, *, is_quick: bool = False) -> Figures:
    """One run on a cluster of its own. Raises GlassraftError where the node comes back otherwise, or not at all.

    A quick one has nodes that keep little, so that little has to be missed.
    """
    limits = QUICK_KEPT if is_quick and by == "snapshot" else KEPT[by]
    with LocalCluster(NODES, limits=limits) as cluster:
        return CatchUp(cluster, jobs, by, QUICK if is_quick else WHOLE).run(advance)


def rows(found: Mapping[By, Figures]) -> Sequence[Sequence[str]]:
    """A line a figure, a column a way to come back, after a head."""
    figures = [
        (
            f"{each.behind:,}",
            f"{each.jobs:,}",
            f"{each.snapshot_mb:.1f} MB" if each.snapshot_mb else "none",
            f"{each.took_s:.2f} s",
            f"{each.before_per_s:,.0f}",
            f"{each.meanwhile_per_s:,.0f}",
            f"{each.longest_answer_before_ms:.1f} ms",
            f"{each.longest_answer_ms:.1f} ms",
            f"{each.longest_pause_before_ms:.1f} ms",
            f"{each.longest_pause_ms:.1f} ms",
        )
        for each in found.values()
    ]
    return [("", *(f"by {by}" for by in found)), *zip(NAMES, *figures, strict=True)]


NAMES: Final = (
    "entries behind when started",
    "jobs in the queue",
    "snapshot",
    "started until caught up",
    "entries a second before",
    "entries a second meanwhile",
    "longest answer before",
    "longest answer meanwhile",
    "worst pause before",
    "worst pause meanwhile",
)


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--jobs", JOBS, "jobs in the queue", minimum=0)
    parser.add_argument("--by", choices=KEPT, action="append", help="how it comes back (default: both ways)")


def run_command(options: argparse.Namespace) -> int:
    ways = options.by or [*KEPT]
    with Progress("catching up", options.jobs * len(ways)) as progress:
        found = {by: measure(by, options.jobs, progress.advance) for by in ways}
    for name, *figures in rows(found):
        print(f"{name:<30}{''.join(f'{figure:>14}' for figure in figures)}")
    return 0
