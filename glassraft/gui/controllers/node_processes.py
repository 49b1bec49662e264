"""The controls for real nodes: those of `visualizer.py`, and those of `cluster.py`, which also act on processes."""

__lazy_modules__ = ["glassraft.client.client"]

import json
import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import Any, Literal

from glassraft.auth.credentials import load_user_credentials
from glassraft.client.client import JobQueue
from glassraft.config import Config
from glassraft.errors import GlassraftError
from glassraft.explanation_types import Answer
from glassraft.gui.controllers.base import (
    FEATURE_BY_OPERATION_BEYOND_FIGURE_2,
    USER_ACTION_TIMEOUT_S,
    ClusterOperation,
    NetworkLink,
    NodeOperation,
    SampleJob,
    WorkerOperation,
)
from glassraft.gui.controllers.sample_jobs import BURST_JOBS, JOB_BY_KIND, SINGLE_JOB
from glassraft.gui.controllers.slow_submitter import SlowSubmitter
from glassraft.gui.event_sources.base import WorkerStatus, wall_clock
from glassraft.node.preflight import is_port_in_use
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import ProcessExit, Supervisor
from glassraft.supervisor.admin_client import remove_server, set_network_faults, transfer_leadership
from glassraft.supervisor.restartable_process import ProcessAction

LIST_WORKERS_TIMEOUT_S = 0.5
"""Seconds for which a new worker waits for the names that are in use. It also starts without a leader."""

NEW_NODE_START_TIMEOUT_S = 120.0
"""Seconds to wait for a new node to serve. A node that finds no leader exits much earlier."""

PROCESS_ACTION_BY_NODE_OPERATION: Mapping[ClusterOperation, ProcessAction] = {
    "kill": "kill",
    "restart": "start",
    "pause": "pause",
    "resume": "resume",
    "make_leader": "kill",  # Like a kill, a leadership transfer needs a running process.
}
"""For each operation on a node, the supervisor action that must be possible for the operation to be offered."""


NO_PROCESS_CONTROL_REASON = "this window did not start the nodes"


class AttachedClusterControls:
    """Cluster controls that submit jobs and cut links, which needs only RPCs. Call `close` after use.

    Both require `allow_faults`, so a window on a production cluster cannot change it.
    """

    def __init__(self, config: Config) -> None:
        self._initial_config = config
        self._access = load_user_credentials(config)
        addresses = list(config.addresses().values())
        self._client = LeaderClient(addresses, timeout_s=USER_ACTION_TIMEOUT_S, access=self._access)
        self._submitter = SlowSubmitter(addresses, self._access)
        self.event_log_path = config.log_file

    @property
    def _config(self) -> Config:
        return self._initial_config

    @cached_property
    def _queue(self) -> JobQueue:
        """The client for every action except the Submit button. The window opens without loading it."""
        return JobQueue(self._client)

    def close(self) -> None:
        self._submitter.close()
        if "_queue" in vars(self):
            self._queue.close()
        self._client.close()

    def explain_waiting_job(self, job: str) -> Answer:
        return self._queue.why(job)

    def can_perform_operation(self, action: ClusterOperation, id: int) -> tuple[bool, str]:
        if action in ("submit", "set_links", "disturb_links"):
            return self._config.allow_faults, "set allow_faults to true in config.json"
        return action == "why", NO_PROCESS_CONTROL_REASON

    def perform_node_operation(self, operation: NodeOperation, id: int) -> None:
        raise GlassraftError(NO_PROCESS_CONTROL_REASON)

    def add_node(self) -> str:
        raise GlassraftError(NO_PROCESS_CONTROL_REASON)

    def set_network_link_faults(
        self, links: Sequence[NetworkLink], *, cut: bool, one_way: bool = False, delay_ms: int = 0, loss: int = 0
    ) -> None:
        addresses = self._config.addresses()
        set_network_faults(
            addresses, links, cut=cut, one_way=one_way, delay_ms=delay_ms, loss=loss, access=self._access
        )

    def submit_sample_jobs(self) -> None:
        self._submit(SINGLE_JOB)

    def submit_sample_job(self, kind: SampleJob) -> None:
        self._submit(JOB_BY_KIND[kind])

    def _submit(self, job: Mapping[str, Any]) -> None:
        if self._config.allow_faults:
            self._submitter.submit(job)
        else:
            self._queue.submit_many([job])

    def submit_held_job(self) -> None:
        self._submitter.submit(SINGLE_JOB, is_held=True)

    def send_next_copy(self, term: int, index: int, follower: int) -> None:
        self._submitter.send_next_copy(term, index, follower)

    def hold_submission(self, term: int, index: int, *, is_held: bool) -> None:
        self._submitter.hold(term, index, is_held=is_held)

    def submit_many_jobs(self) -> str:
        jobs = self._queue.submit_many(BURST_JOBS)
        return f"{len(jobs)} sample jobs submitted"


class NodeProcessControls(AttachedClusterControls):
    """Cluster controls that also act on the nodes and workers of a `Supervisor`. Call `close` after use."""

    def __init__(self, supervisor: Supervisor) -> None:
        super().__init__(supervisor.config)
        self._supervisor = supervisor
        self._reported_exits: set[ProcessExit] = set()

    @property
    def _config(self) -> Config:
        """The supervisor's configuration, which includes the nodes that it has added."""
        return self._supervisor.config

    def can_perform_operation(self, action: ClusterOperation, id: int) -> tuple[bool, str]:
        if action in ("set_links", "disturb_links"):
            return super().can_perform_operation(action, id)
        if (file := self._config.student_raft) and action in FEATURE_BY_OPERATION_BEYOND_FIGURE_2:
            return False, f"{file.name} has no {FEATURE_BY_OPERATION_BEYOND_FIGURE_2[action]}"
        if action not in PROCESS_ACTION_BY_NODE_OPERATION:
            return True, ""
        if id not in self._config.members():
            return action == "make_leader", "this window did not start it"
        possible = self._supervisor.can(PROCESS_ACTION_BY_NODE_OPERATION[action], id)
        return bool(possible), possible.reason

    def perform_node_operation(self, operation: NodeOperation, id: int) -> None:
        match operation:
            case "kill":
                self._supervisor.kill(id)
            case "restart":
                self._supervisor.start(id)
            case "pause":
                self._supervisor.pause(id)
            case "resume":
                self._supervisor.resume(id)
            case "make_leader":
                transfer_leadership(self._client, id)
            case "remove":
                remove_server(self._client, id, USER_ACTION_TIMEOUT_S)

    def take_failed_starts(self) -> Mapping[int, str]:
        reasons = {}
        for id in self._supervisor.statuses():
            process = self._supervisor.node(id)
            end = None if process.alive else process.last_exit
            if end is not None and not end.was_ready and end.ending is None and end not in self._reported_exits:
                self._reported_exits.add(end)
                reasons[id] = end.reason
        return reasons

    def take_worker_changes(self) -> Sequence[WorkerStatus]:
        offset_s = wall_clock() - time.monotonic()
        changes = self._supervisor.workers.take_changes()
        return [WorkerStatus(each.name, each.status, each.mono + offset_s) for each in changes]

    def can_perform_worker_operation(self, operation: WorkerOperation | Literal["add"], name: str) -> tuple[bool, str]:
        workers = self._supervisor.workers
        if operation == "add":
            reason = workers.find_obstacle_to_adding()
        else:
            reason = workers.find_obstacle("start" if operation == "restart" else operation, name)
        return not reason, reason

    def perform_worker_operation(self, operation: WorkerOperation, name: str) -> None:
        self._supervisor.workers.perform("start" if operation == "restart" else operation, name)

    def add_worker(self) -> str:
        return f"{self._supervisor.workers.add(self._list_worker_names())} was started"

    def worker_log_path(self, name: str) -> Path | None:
        return self._supervisor.workers.log_path(name)

    def _list_worker_names(self) -> Collection[str]:
        try:
            response = self._client.call("ListWorkers", timeout_s=LIST_WORKERS_TIMEOUT_S, changes=False)
        except GlassraftError:
            return ()
        return [each["worker"] for each in json.loads(response["workers"])]

    def add_node(self) -> str:
        """Start a new node, and wait until it serves. Before that, it waits for a leader for a limited time."""
        config = self._config
        running = [id for id, status in self._supervisor.statuses().items() if status == "running"]
        if not running:
            raise GlassraftError("no node is running; restart one first")
        node = config.with_nodes(len(config.nodes) + 1).nodes[-1]
        # Skip IDs whose files remain from a removed node, and ports that are in use.
        while config.raft_file(node.id).exists() or is_port_in_use(node):
            node = replace(node, id=node.id + 1, port=node.port + 1)
        self._supervisor.join(node, running[0])
        if not self._supervisor.wait_ready(node.id, NEW_NODE_START_TIMEOUT_S):
            raise GlassraftError(f"{node.name} did not start; the terminal shows why")
        return f"{node.name} was started as a learner, and will vote once it has caught up"
