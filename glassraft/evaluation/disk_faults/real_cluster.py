"""A trial's cluster as three node processes on this host, driven only through RPCs and signals."""

import json
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, closing, contextmanager
from pathlib import Path
from typing import Any, Final

from glassraft.client.deduplicated_rpc_client import SessionClient
from glassraft.client.session import SESSION_TTL_S
from glassraft.client.transport import Transport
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
from glassraft.evaluation.harness.cluster_control import call_node, poll_until
from glassraft.events.reader import read_node
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.admin_client import transfer_leadership
from glassraft.supervisor.local_cluster import LocalCluster

POLL_INTERVAL_S: Final = 0.05
ALL_JOBS_QUERY: Final = json.dumps({"whole": True, "limit": 1_000})


@contextmanager
def open_real_cluster(case: Case) -> Iterator["RealCluster"]:
    with make_local_cluster(len(NODE_IDS), case.is_log_compacted) as local:
        yield RealCluster(local)


def make_local_cluster(nodes: int, is_log_compacted: bool) -> LocalCluster:
    return LocalCluster(nodes, limits={"kept_log_entries": KEPT_ENTRIES_WHEN_COMPACTED} if is_log_compacted else {})


class RpcJobCommands(ABC):
    """The job commands of `Cluster`, made through a client's RPCs."""

    @abstractmethod
    def _connect(self, timeout_s: float) -> AbstractContextManager[Transport]: ...

    def _request_jobs(self, method: str, *params: Any, timeout_s: float = REQUEST_TIMEOUT_S) -> list[Any]:
        try:
            with self._connect(timeout_s) as client:
                caller = client if method == "CompleteMany" else SessionClient(client, SESSION_TTL_S)
                return list(json.loads(caller.call(method, *params)["jobs"]))
        except GlassraftError as error:
            raise TrialFailed(f"{method} failed: {error}") from error

    def submit(self, jobs: Sequence[Mapping[str, Any]], timeout_s: float = REQUEST_TIMEOUT_S) -> list[str]:
        return self._request_jobs("SubmitMany", json.dumps(jobs), timeout_s=timeout_s)

    def take(self, count: int) -> list[JobRecord]:
        return self._request_jobs("Take", "w1", '["default"]', count, JOB_LEASE_MS, 0)

    def complete(self, items: Sequence[tuple[str, int, Any]]) -> None:
        check_completions(self._request_jobs("CompleteMany", json.dumps(items)))


class RealCluster(RpcJobCommands):
    """The implementation of `Cluster` with node processes."""

    settle_s = 6.0

    def __init__(self, local: LocalCluster) -> None:
        self._config, self._supervisor = local.config, local.supervisor

    def _connect(self, timeout_s: float = REQUEST_TIMEOUT_S) -> closing[LeaderClient]:
        """Return a new client, because a trial may replace the cluster with one that has another ID."""
        return closing(LeaderClient([*self._config.addresses().values()], timeout_s=timeout_s))

    def raft_file(self, node: int) -> Path:
        return self._config.raft_file(node)

    def start(self, node: int) -> None:
        self._supervisor.start(node)

    def stop(self, node: int, *, kill: bool = False) -> None:
        if self._supervisor.node(node).alive:
            (self._supervisor.kill if kill else self._supervisor.stop)(node)
        self._check_for_traceback(node)

    def make_leader(self, node: int) -> None:
        def leads() -> bool:
            with self._connect() as client:
                is_leader = wait_for_leader(self._config, self.settle_s).id == node
                return is_leader or transfer_leadership(client, node) == node

        if not self.wait_until(leads, REQUEST_TIMEOUT_S):
            raise TrialFailed(f"n{node} could not become the leader")

    def scrub(self, node: int) -> None:
        ticket = 0

        def has_finished() -> bool:
            nonlocal ticket
            status = self.status(node)
            if self.exit_cause(node) or (status is not None and status.repair_stage):
                return True
            asked, ticket = ticket, 0  # If the node has restarted, it has forgotten the ticket.
            response = call_node(self._config, node, "Scrub", asked)
            ticket = response["ticket"]
            return bool(response["result"] != "running")

        if not self.wait_until(has_finished, REQUEST_TIMEOUT_S):
            raise TrialFailed(f"the scrub of n{node} did not finish")

    def wait_until(self, condition: Callable[[], bool], timeout_s: float) -> bool:
        return poll_until(condition, timeout_s, POLL_INTERVAL_S)

    def status(self, node: int) -> NodeStatus | None:
        try:
            state = call_node(self._config, node, "State", 0)
        except GlassraftError:
            return None
        if state["repair"]:
            return NodeStatus(state["repair"]["stage"])
        return NodeStatus("", tuple(state["members"]), state["last_log_index"], state["last_applied"], state["digest"])

    def repairs(self, node: int) -> Sequence[str]:
        events = read_node(self._config.folders.logs, node)
        return [event["stage"] for event in events if event["event"] == "repair"]

    def exit_cause(self, node: int) -> str:
        self._check_for_traceback(node)
        process = self._supervisor.node(node)
        ended = process.last_exit
        if process.alive or ended is None or ended.ending is not None:
            return ""
        if ended.returncode <= 0 or not ended.last_errors:
            raise NodeCrashed(f"n{node} ended without naming a cause: {ended.reason}")
        return ended.last_errors[-1]

    def _check_for_traceback(self, node: int) -> None:
        lines = self._supervisor.node(node).last_errors()
        if any(line.lstrip().startswith(("Traceback", 'File "')) for line in lines):
            raise NodeCrashed("\n    ".join([f"n{node} printed a traceback:", *lines]))

    def read_jobs(self, node: int) -> list[JobRecord] | None:
        try:
            page = call_node(self._config, node, "List", ALL_JOBS_QUERY, True)
        except GlassraftError:
            return None
        return list(json.loads(page["jobs"]))
