"""Measure how fast a restarted follower catches up.

A follower of a three-node cluster with many jobs is killed. Clients keep the cluster saturated until the leader
has compacted its log beyond the follower's last entry or, if compaction is disabled, has added as many entries.
Then the follower is restarted under the same load. The benchmark reports the time until it has caught up, and the
throughput and the longest client wait before and during that time. The exit status is 1 if the follower does not
catch up by the expected method (snapshot or log).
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
"""Number of concurrent submissions. More would only wait longer, without raising the throughput."""

THREADS = 2
JOB = '{"task": "primes", "args": [1, 10]}'
NO_SESSION = ("", 0, 0)
"""Request arguments for a client without a session. A session costs rows, and this load needs no deduplication."""

CALL_TIMEOUT_S = 10.0
NEAR_ENTRIES = 500
"""Maximum number of entries by which a caught-up follower trails the commit index: under a second of load."""

ASK_S = 0.02
STATE_TIMEOUT_S = 5.0
TIMEOUT_S = 300.0

By = Literal["snapshot", "log"]


class Amount(NamedTuple):
    """The size of a catch-up run."""

    missed: int
    """Minimum number of entries that the follower misses before it catches up from the log."""
    before_s: float
    """Seconds for which the load is measured before the follower restarts, as a baseline."""
    after_s: float
    """Seconds for which the load continues after the follower has caught up."""


WHOLE: Final = Amount(missed=11_000, before_s=5.0, after_s=2.0)
"""The size of a full run. The follower misses about as many entries as it takes to need a snapshot."""

QUICK: Final = Amount(missed=500, before_s=0.3, after_s=0.1)

KEPT: Final[Mapping[By, Mapping[str, int]]] = MappingProxyType(
    {"snapshot": {}, "log": {"kept_log_entries": 100_000_000}}
)
"""The cluster limits that force each catch-up method."""

QUICK_KEPT: Final = MappingProxyType({"kept_log_entries": 100, "kept_for_snapshot_entries": 5_000})


@dataclass(frozen=True, slots=True)
class Submission:
    """The send and response times of an acknowledged submission, in monotonic seconds."""

    asked_at: float
    answered_at: float


class Load:
    """Background load that keeps `MAX_IN_FLIGHT` single-job submissions in flight to the leader until stopped."""

    def __init__(self, config: Config, leader: NodeAddress) -> None:
        self.submissions: list[Submission] = []
        self._stopped = threading.Event()
        access = own_access(config)
        connections = [Connection(leader.host, leader.port, access=access) for _ in range(IN_FLIGHT)]
        groups = [connections[first::THREADS] for first in range(THREADS)]
        self._clients = Clients(THREADS, groups, self._submit)

    def _submit(self, connections: Sequence[Connection]) -> None:
        """Keep one submission in flight on each connection. A thread per connection would be the bottleneck."""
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
        """Stop submitting and wait for the last responses. Raise the error of any client thread that failed."""
        self._stopped.set()
        self._clients.join()

    def between(self, begin: float, end: float) -> list[Submission]:
        """Return the submissions that were acknowledged between two monotonic times, in order of acknowledgement."""
        answered = sorted(self.submissions, key=lambda each: each.answered_at)
        return [each for each in answered if begin <= each.answered_at <= end]


def longest_wait_ms(submissions: Sequence[Submission]) -> float:
    return max(((each.answered_at - each.asked_at) * 1000 for each in submissions), default=0.0)


def longest_pause_ms(submissions: Sequence[Submission]) -> float:
    """Return the longest interval between two consecutive responses, in milliseconds."""
    answered = [each.answered_at for each in submissions]
    return max(((later - earlier) * 1000 for earlier, later in pairwise(answered)), default=0.0)


class Figures(NamedTuple):
    """How long a follower took to catch up, and how that affected the clients."""

    behind: int
    """Number of committed entries that the follower lacked when it restarted."""
    jobs: int
    """Number of jobs in the queue at the end of the run."""
    snapshot_mb: float
    """Size of the installed snapshot in MB, or 0 if the follower caught up from the log."""
    took_s: float
    """Seconds from the follower's restart until it had caught up."""
    before_per_s: float
    """Entries committed per second before the follower restarted."""
    meanwhile_per_s: float
    longest_answer_before_ms: float
    longest_answer_ms: float
    longest_pause_before_ms: float
    """Longest interval without a response to any client before the follower restarted, in milliseconds."""
    longest_pause_ms: float


class CatchUp:
    """One catch-up run, on a cluster that has the limits in `LIMITS_BY_METHOD` for the chosen method."""

    def __init__(self, cluster: LocalCluster, jobs: int, by: By = "snapshot", amount: Amount = WHOLE) -> None:
        self._cluster = cluster
        self._jobs = jobs
        self._by = by
        self._amount = amount

    def run(self, advance: Advance) -> Figures:
        """Fill the queue, kill a follower and time its catch-up. Report one progress step per initial job."""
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
        """Return whether a follower whose log ends at `last_index` is far enough behind for the chosen method."""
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
        """Return whether the follower has applied up to `committed`, and is at most `MAX_LAG_ENTRIES` behind."""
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
    """Run the benchmark on a new cluster. A quick run retains few log entries, so the follower has to miss fewer.

    Raises `GlassraftError` if the follower does not catch up, or does so by the other method.
    """
    limits = QUICK_KEPT if is_quick and by == "snapshot" else KEPT[by]
    with LocalCluster(NODES, limits=limits) as cluster:
        return CatchUp(cluster, jobs, by, QUICK if is_quick else WHOLE).run(advance)


def rows(found: Mapping[By, Figures]) -> Sequence[Sequence[str]]:
    """Return a table with a header row, one row per metric and one column per catch-up method."""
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
