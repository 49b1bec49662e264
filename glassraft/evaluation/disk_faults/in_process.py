"""A trial's cluster in this process: real files and the production Raft loop, with simulated time and network.

storage/ decides whether a file is damaged and makes the local repairs. The simulator replaces the node's process:
it reopens the files after an error, and takes the steps of leaving and rejoining (simulation/world/disk_damage.py).
"""

import traceback
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from random import Random
from typing import Any, Final, cast
from unittest.mock import patch

from glassraft.errors import GlassraftError
from glassraft.evaluation.disk_faults.cases import Case
from glassraft.evaluation.disk_faults.cluster import (
    JOB_LEASE_MS,
    KEPT_ENTRIES_WHEN_COMPACTED,
    NODE_IDS,
    REQUEST_TIMEOUT_S,
    JobRecord,
    NodeCrashed,
    NodeStatus,
    TrialFailed,
    check_completions,
)
from glassraft.evaluation.disk_faults.simulated_node_files import SimulatedNodeFiles
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from glassraft.raft.configuration import Configuration
from glassraft.raft.messages import Entry
from glassraft.raft.settings import Settings as RaftSettings
from glassraft.replica.loop_inputs import CommandApplied, CommandRequest, RequestResult, RequestResultCallback
from glassraft.replica.snapshots import SnapshotManager
from glassraft.simulation.actors.retrying_client_call import CallOutcome, ClientCall
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.settings import Settings
from glassraft.simulation.world import sqlite_disks
from glassraft.simulation.world.clock import NodeClock
from glassraft.simulation.world.disk_damage import DiskDamage
from glassraft.simulation.world.membership_admin import RequestResultForwarder
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.snapshots import SimulatedSnapshotThread
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.storage import queue_store, raft_store
from glassraft.storage.node_identity import Identity
from glassraft.storage.snapshot_file import SnapshotPaths
from glassraft.util.host_port import format_address

POLL_INTERVAL_S: Final = 0.2
CLUSTER_NAME: Final = "simulation"

RAFT_CHECKPOINT_PAGES: Final = 100
QUEUE_CHECKPOINT_PAGES: Final = (40, 4_000)
"""Sizes of the write-ahead logs at which they are checkpointed. The small ones give even a short trial checkpoints."""


@contextmanager
def open_simulated_cluster(case: Case) -> Iterator["SimulatedCluster"]:
    with (
        simulation_directory(case.seed) as directory,
        closing(SimulatedCluster(TrialWorld(case.seed, directory, case.is_log_compacted))) as cluster,
    ):
        yield cluster


@contextmanager
def simulation_directory(seed: int) -> Iterator[Path]:
    """Yield a temporary directory, and let the databases be checkpointed early in the meantime."""
    with ExitStack() as stack:
        stack.enter_context(patch.object(raft_store, "WAL_CHECKPOINT_THRESHOLD_PAGES", RAFT_CHECKPOINT_PAGES))
        queue_pages = Random(f"{seed} checkpoints").choice(QUEUE_CHECKPOINT_PAGES)
        stack.enter_context(patch.object(queue_store, "CHECKPOINT_PAGES", queue_pages))
        directory = sqlite_disks.create_run_directory()
        stack.callback(sqlite_disks.remove_run_directory, directory)
        yield directory


class _NoChecks:
    """A stand-in for the simulator's invariant checks.

    Those checks compare each file with a second copy, which only the simulator's own disks keep.
    """

    def __init__(self) -> None:
        self.commit_index = 0
        self.committed: dict[int, tuple[int]] = {}
        """The term of each committed entry, which the simulated rejoin looks up."""

    def record_applied(self, entry: Entry) -> None:
        self.committed[entry.index] = (entry.term,)
        self.commit_index = max(self.commit_index, entry.index)

    def committed_configuration(self) -> Configuration:
        """Return all three nodes, because in a trial only its own repair removes a node."""
        return Configuration(NODE_IDS)

    def __getattr__(self, name: str) -> Callable[..., None]:
        return lambda *arguments: None


class _TrialNode(Node):
    """A simulated node on real files."""

    def __init__(self, directory: Path, world: RandomWorld, id: int, clock: NodeClock, random: Random) -> None:
        members = {each: format_address(*world.addresses[each]) for each in world.initial_configuration(id).members}
        identity = Identity(cast(TrialWorld, world).cluster_id, CLUSTER_NAME, id, members)
        self.storage = SimulatedNodeFiles(directory / f"node-{id}.raft.db", identity)
        files = cast(Any, self.storage)

        def make_snapshots(node: Node) -> SnapshotManager:
            background = SimulatedSnapshotThread(node).submit_snapshot_work
            opened = files.opened
            return SnapshotManager(SnapshotPaths(files.raft_file), opened.raft.identity, opened.queue, background)

        super().__init__(world, id, clock, random, files.raft, files.queue, files, make_snapshots)

    def start(self) -> None:
        super().start()
        if self.replica is not None:
            self.replica.on_state_mismatch = self.storage.scrub

    def record_event(self, event: str, **fields: object) -> None:
        """Do nothing, because a trial writes no event files."""

    def close(self) -> None:
        self.storage.close()


class _DiskDamageWithExits(DiskDamage):
    """The simulator's repair, with a real node's reaction to other errors: it exits, and the others continue."""

    def __init__(self, world: RandomWorld) -> None:
        super().__init__(world)
        self.errors: dict[int, Exception] = {}

    def on_node_error(self, node: Node, error: Exception) -> None:
        try:
            super().on_node_error(node, error)
        except Exception as unexplained:
            self.errors[node.id] = unexplained
            if node.replica is not None:
                self._world.stop_node_for_repair(node)

    def check_files_before_start(self, node: Node) -> bool:
        try:
            return super().check_files_before_start(node)
        except Exception as error:
            self.errors[node.id] = error
            return False


class TrialWorld(RandomWorld):
    """A world without random faults, actors or invariant checks, which records each node's repairs."""

    def __init__(
        self, seed: int, directory: Path, is_log_compacted: bool, nodes: int = len(NODE_IDS), standby_hosts: int = 0
    ) -> None:
        raft = RaftSettings(heartbeat_s=0.25, snapshot_again_s=1.0)
        if is_log_compacted:
            raft = replace(raft, kept_entries=KEPT_ENTRIES_WHEN_COMPACTED, compact_entries=2)
        settings = Settings(
            nodes=nodes,
            standby_hosts=standby_hosts,
            raft=raft,
            batch_probability=0.0,
            client_concurrency=(),
            client_interval_s=0.0,
            client_loss_rate=0.0,
            clock_skew_s=0.0,
            call_timeout_s=REQUEST_TIMEOUT_S,
            workers=0,
            detects_leader_exit=True,
        )
        self.repair_stages: defaultdict[int, list[str]] = defaultdict(list)
        self.cluster_id = f"{LATEST_STATE_MACHINE_VERSION}-"
        """The cluster ID in the files of a new or joining node."""
        super().__init__(seed, settings, UNMUTATED_NODE_COMPONENTS, partial(_TrialNode, directory))
        self.disk_damage: _DiskDamageWithExits = _DiskDamageWithExits(self)

    def _make_invariant_checks(self) -> Any:
        self.coverage_observer = cast(Any, _NoChecks())
        return _NoChecks()

    def on_entry_applied(self, node: Node, entry: Entry, outcome: object) -> None:
        cast(_NoChecks, self.checks).record_applied(entry)

    def on_snapshot_installed(self, node: Node, applied_before: int) -> None:
        """Skip the checks."""

    def on_trace_event(self, node: Node, event: object) -> None:
        """Skip the checks and the transcript."""

    def on_message_sent(self, node: Node, message: object) -> None:
        """Skip the checks and the transcript."""

    def on_node_started(self, node: Node) -> None:
        """Skip the checks and the transcript."""

    def on_repair_stage(self, node: Node, stage: str, text: str) -> None:
        self.repair_stages[node.id].append(stage)
        self.damage_checks.repair_counts[node.id] += 1


class SimulatedCluster:
    """The implementation of `Cluster` in this process."""

    settle_s = 5.0

    def __init__(self, world: TrialWorld) -> None:
        self._world = world
        self._known_nodes = self._world.make_client_node_list()
        self._client_numbers = count(1)

    def close(self) -> None:
        for node in self._world.nodes.values():
            node.close()

    def _node(self, id: int) -> _TrialNode:
        return cast(_TrialNode, self._world.nodes[id])

    def raft_file(self, node: int) -> Path:
        return self._node(node).storage.raft_file

    def start(self, node: int) -> None:
        self._world.disk_damage.errors.pop(node, None)
        self._node(node).start()

    def stop(self, node: int, *, kill: bool = False) -> None:
        if self._node(node).replica is not None:
            if kill:
                self._node(node).storage.kill()
            self._world.stop_node_for_repair(self._node(node))

    def make_leader(self, node: int) -> None:
        def leads() -> bool:
            if self._world.leaders == [self._node(node)]:
                return self._node(node).server.accepts_proposals
            self._world.membership_admin.transfer_leadership(node)
            return False

        if not self.wait_until(leads, REQUEST_TIMEOUT_S):
            raise TrialFailed(f"n{node} could not become the leader")

    def scrub(self, node: int) -> None:
        self._use_files(node, self._node(node).storage.scrub)

    def _use_files(self, id: int, action: Callable[[], Any]) -> Any:
        """Call `action`, which uses a node's files, and return its result.

        Return None if the node is down. If `action` raises an error, let the node handle it and return None.
        """
        node = self._node(id)
        try:
            return None if node.replica is None else action()
        except Exception as error:
            self._world.disk_damage.on_node_error(node, error)
            return None

    def wait_until(self, condition: Callable[[], bool], timeout_s: float) -> bool:
        deadline = self._world.time.now + timeout_s
        while not condition():
            if self._world.time.now >= deadline:
                return False
            self._world.run(POLL_INTERVAL_S)
        return True

    def status(self, node: int) -> NodeStatus | None:
        simulated = self._node(node)
        if stage := self._world.disk_damage.repair_stage(simulated):
            return NodeStatus(stage)
        if simulated.replica is None:
            return None
        server, machine = simulated.server, simulated.machine
        voters = server.configuration.voters
        return NodeStatus("", voters, server.log.last_index, machine.applied_index, machine.state_digest)

    def repairs(self, node: int) -> Sequence[str]:
        return self._world.repair_stages[node]

    def exit_cause(self, node: int) -> str:
        error = self._world.disk_damage.errors.get(node)
        if error is not None and not isinstance(error, GlassraftError):
            raise NodeCrashed(f"n{node} crashed:\n{''.join(traceback.format_exception(error, limit=-4))}")
        return str(error or self._world.disk_damage.refusals.get(node, ""))

    def _execute(
        self,
        op: str,
        arguments: str,
        on_applied: Callable[[Node, list[Any]], None] = lambda node, jobs: None,
        timeout_s: float = REQUEST_TIMEOUT_S,
    ) -> list[Any]:
        """Run a command and return its response's `jobs`. `on_applied` runs in the loop of the node that responds."""
        number = next(self._client_numbers)
        outcomes: list[CallOutcome] = []

        def make_request(node: Node, completion: RequestResultCallback) -> CommandRequest:
            def respond(result: RequestResult) -> None:
                if isinstance(result, CommandApplied) and result.outcome.response is not None:
                    on_applied(node, result.outcome.response["jobs"])
                completion.deliver_result(result)

            return CommandRequest(op, arguments, RequestResultForwarder(respond), f"client {number}", 1, 1)

        ClientCall(self._world, self._known_nodes, make_request, outcomes.append)
        self._world.run(2 * timeout_s, lambda: bool(outcomes))
        if not outcomes or outcomes[0].value is None:
            raise TrialFailed(f"{op} failed: {outcomes[0].rejection if outcomes else 'no response'}")
        return list(outcomes[0].value["jobs"])

    def submit(self, jobs: Sequence[Mapping[str, Any]], timeout_s: float = REQUEST_TIMEOUT_S) -> list[str]:
        return self._execute("Submit", commands.check_submit_jobs_command(jobs), timeout_s=timeout_s)

    def take(self, count: int) -> list[JobRecord]:
        claimed: list[JobRecord] = []

        def read_claimed_jobs(node: Node, jobs: list[Any]) -> None:
            reader = cast(_TrialNode, node).storage.opened.queue.reader_in_current_transaction()
            claimed[:] = reader.get_claimed_jobs([ids.parse_job_id(id) for id, _ in jobs])

        self._execute(
            "Take", commands.check_claim_jobs_command("w1", ["default"], count, JOB_LEASE_MS), read_claimed_jobs
        )
        return claimed

    def complete(self, items: Sequence[tuple[str, int, Any]]) -> None:
        check_completions(self._execute("Complete", commands.check_complete_jobs_command([*map(list, items)])))

    def read_jobs(self, node: int) -> list[JobRecord] | None:
        def read() -> list[JobRecord]:
            with self._node(node).storage.opened.queue.open_reader() as reader:
                listed = reader.list_jobs(limit=1_000)["jobs"]
                return [job for each in listed if (job := reader.get_job(each["id"])) is not None]

        return (
            None if self._node(node).files.needs_snapshot else cast(list[JobRecord] | None, self._use_files(node, read))
        )
