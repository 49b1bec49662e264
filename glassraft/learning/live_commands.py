"""The commands of live lessons, which act on real node processes in a temporary directory.

Elections are random, so commands identify nodes by role instead of by ID. The command `NAME` is implemented by
the method `_do_NAME`, which returns the transcript lines that answer choices refer to.
"""

import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from itertools import combinations, pairwise, product
from typing import Final

from glassraft.client.client import JobQueue
from glassraft.config import Config
from glassraft.errors import GlassraftError
from glassraft.rpc.client import Connection
from glassraft.rpc.faults import Fault
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.admin_client import set_links
from glassraft.supervisor.leader_probe import Leader, ask_state
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.tasks.job_specs import job_text

CALM: Final = {
    "allow_faults": True,
    "timings": {"heartbeat_ms": 200, "election_timeout_ms": [1500, 3000]},
    "raft": {"quick_elections": False, "fewer_messages": False},
}
"""Node settings for live lessons: fault injection is allowed, and timers are slow enough to watch."""

SIZES: Final = ("3", "4", "5", "6", "7")

ELECTION_S: Final = 7.0
"""Seconds to wait for an election, which allows for one or two split votes."""

PATIENCE_S: Final = 3.0
"""Seconds that a client in a live lesson waits for a response."""

AT_ONCE: Final = "at-once"

SUBMITTING_S: Final = 1.0
SHORT_S: Final = 0.5
"""Longest client delay that does not indicate an election. It is below the minimum election timeout."""

LEASE_S: Final = 2.0
ATTEMPTS: Final = 3


class RealCluster:
    """A local cluster of real processes, with clients and workers, that executes live lesson commands."""

    def __init__(self, scene: Sequence[str]) -> None:
        """Start the cluster and run the setup commands, the first of which must be like "cluster 5".

        Raise GlassraftError if the nodes do not start.
        """
        word, _, size = scene[0].partition(" ")
        if word != "cluster" or size not in SIZES:
            raise GlassraftError(f"{scene[0]!r}: a lesson on real processes begins with a cluster of 3 to 7")
        self._open = ExitStack()
        self.cluster = self._open.enter_context(LocalCluster(int(size), settings=CALM))
        self.config = self.cluster.config
        self._queue = self._open.enter_context(JobQueue(self.config.path, timeout_s=PATIENCE_S))
        self._leader = wait_for_leader(self.config, ELECTION_S)
        self._old_leader = 0
        self._taken: dict[str, tuple[str, int]] = {}
        for line in scene[1:]:
            self.do(line)

    def close(self) -> None:
        """Stop all node processes and delete their files."""
        self._open.close()

    def do(self, line: str) -> Sequence[str]:
        """Execute a command and return its transcript lines. Raise GlassraftError if it is unknown or fails."""
        word, *rest = line.split()
        does: Callable[..., Sequence[str]] | None = getattr(self, f"_do_{word}", None)
        if does is None:
            raise GlassraftError(f"{line!r}: a lesson on real processes has no word {word!r}")
        return does(*rest)

    # Nodes

    def _do_kill(self, whom: str, and_wait: str = "") -> Sequence[str]:
        """Kill the leader or a follower, then wait for the election result unless `mode` is "at-once"."""
        self.cluster.supervisor.kill(self._one(whom))
        return [] if and_wait == AT_ONCE else self._who_leads()

    def _do_restart(self) -> Sequence[str]:
        statuses = self.cluster.supervisor.statuses()
        for id in [id for id, status in statuses.items() if status not in ("running", "paused")]:
            self.cluster.restart(id)
        return self._who_leads()

    def _do_pause(self, whom: str) -> Sequence[str]:
        self.cluster.supervisor.pause(self._one(whom))
        return self._who_leads()

    def _do_resume(self) -> Sequence[str]:
        for id, status in self.cluster.supervisor.statuses().items():
            if status == "paused":
                self.cluster.supervisor.resume(id)
        return self._who_leads()

    def _do_cut(self, whom: str, others: str = "0") -> Sequence[str]:
        """Partition the leader or a follower, together with `others` more nodes, from the rest of the cluster."""
        self._old_leader = one = self._one(whom)
        members = self.config.members()
        apart = [one, *[id for id in members if id != one][: int(others)]]
        links = list(product(apart, [id for id in members if id not in apart]))
        set_links(self.config.addresses(), links, cut=True)
        return self._who_leads(other_than=one)

    def _do_heal(self) -> Sequence[str]:
        set_links(self.config.addresses(), combinations(self.config.members(), 2), cut=False)
        return self._who_leads()

    def _do_transfer(self) -> Sequence[str]:
        """Transfer leadership to another node and report the result."""
        self.cluster.hand_over(PATIENCE_S)
        return self._who_leads()

    def _one(self, whom: str) -> int:
        """Return the leader's ID if `role` is "leader", and otherwise the ID of a running follower."""
        self._leader = self._find(ELECTION_S) or self._leader
        if whom == "leader":
            return self._leader.id
        statuses = self.cluster.supervisor.statuses()
        return next(id for id, status in statuses.items() if status == "running" and id != self._leader.id)

    def _find(self, within_s: float, other_than: int = 0) -> Leader | None:
        with suppress(GlassraftError):
            return wait_for_leader(self.config, within_s, other_than=other_than)
        return None

    def _who_leads(self, other_than: int = 0) -> Sequence[str]:
        """Wait for any election in progress, and return a transcript line that says whether the leader changed."""
        before, deadline = self._leader, time.monotonic() + ELECTION_S
        while time.monotonic() < deadline:
            found = self._find(0.2, other_than)
            if found is not None and (found.id, found.term) != (before.id, before.term):
                self._leader = found
                return ["another leads"] if found.id != before.id else ["the same leads again"]
            if found is not None and time.monotonic() > deadline - ELECTION_S / 2:
                return ["the same leads"]
        return ["nobody leads"]

    # Clients and workers

    def _do_submit(self, task: str, where: str = "") -> Sequence[str]:
        """Submit a job to the cluster or, if `target` is "old", only to the old leader, without following redirects."""
        job = {"task": task, "lease": LEASE_S, "max_attempts": ATTEMPTS, "backoff": {"delays": [0]}}
        try:
            if where == "old":
                with closing(Connection(*self.config.addresses()[self._old_leader])) as connection:
                    connection.call("Submit", "", 0, 0, job_text(job), timeout_s=PATIENCE_S)
            else:
                with JobQueue(self.config.path, timeout_s=PATIENCE_S) as queue:
                    queue.submit_many([job])
        except GlassraftError:
            return [f"{task} is in doubt"]
        return [f"{task} is committed"]

    def _do_while_submitting(self, *line: str) -> Sequence[str]:
        """Run a command while a client submits jobs continuously, and report whether the client was held up."""
        answered, is_over = [time.monotonic()], threading.Event()

        def submit() -> None:
            with JobQueue(self.config.path, timeout_s=2 * ELECTION_S) as queue:
                while not is_over.is_set():
                    queue.submit("measured")
                    answered.append(time.monotonic())

        client = threading.Thread(target=submit, name="client")
        client.start()
        time.sleep(SUBMITTING_S)
        told = self.do(" ".join(line))
        time.sleep(SUBMITTING_S)
        is_over.set()
        client.join()
        waited_s = max(later - earlier for earlier, later in pairwise(answered))
        return [
            *told,
            "the client waited for an election" if waited_s > SHORT_S else "the client hardly waited",
        ]

    def _do_submit_many(self, count: str) -> Sequence[str]:
        self._queue.submit_many([("measured", [number]) for number in range(int(count))])
        return []

    def _do_compare(self) -> Sequence[str]:
        """Wait for all reachable nodes to apply the same entries, and report whether they did."""
        deadline = time.monotonic() + ELECTION_S
        while time.monotonic() < deadline:
            if len(set(applied(self.config).values())) == 1:
                return ["all have the same"]
            time.sleep(0.1)
        return ["one lacks something"]

    def _do_find(self, task: str) -> Sequence[str]:
        found = self._queue.list(task=task)["jobs"]
        return [f"{task} is {found[0]['state']}" if found else f"{task} is gone"]

    def _do_take(self, worker: str) -> Sequence[str]:
        jobs = self._queue.take(worker, lease=LEASE_S, wait=2 * LEASE_S)
        if not jobs:
            return [f"{worker} gets nothing"]
        taken = self._taken[worker] = jobs[0]["id"], jobs[0]["token"]
        # Mark the job as started, so that this attempt counts.
        self._queue.extend(worker, [taken], lease=LEASE_S)
        return [f"{worker} gets {jobs[0]['task']}"]

    def _do_complete(self, worker: str) -> Sequence[str]:
        try:
            self._queue.complete(*self._taken[worker], None, ())
        except Fault as fault:
            return [f"{worker} is refused: {fault.name}"]
        return [f"{worker} is done"]

    def _do_wait(self, seconds: str) -> Sequence[str]:
        time.sleep(float(seconds))
        return []


def applied(config: Config) -> Mapping[int, int]:
    """Return the last applied index of each node that responds, by node ID."""
    found = {}
    for id in config.members():
        with suppress(GlassraftError):
            found[id] = int(ask_state(config, id, 1.0)["last_applied"])
    return found
