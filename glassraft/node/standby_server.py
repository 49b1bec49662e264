"""The RPC server of a node that takes no part in Raft, because it is checking its files or waiting for its removal.

It reports the node's state to tools and to the leader, and sends clients to other nodes. `RepairEventLog`
writes the node's events while it has no Raft state: during that wait, and when a repair gives up.
"""

import os
from collections.abc import Callable, Mapping
from typing import Any, Final

from glassraft import __version__
from glassraft.auth.credentials import load_access_policy, load_server_tls_context
from glassraft.config import Config, NodeAddress
from glassraft.events.writer import EventWriter
from glassraft.node.node_event_writer import NodeEventWriter
from glassraft.raft.configuration import Address
from glassraft.rpc.http_get_response_types import Page
from glassraft.rpc.server import RpcServer, ServerLimits
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.prometheus import MEDIA_TYPE, format_metrics
from glassraft.service.repair_status import RepairStatus
from glassraft.service.service import describe_process, read_logged_events
from glassraft.util import host_port

STOP_GRACE_S: Final = 0.2


EVENTS_IN_MEMORY: Final = 1_024

EMPTY_RAFT_STATE: Final[Mapping[str, Any]] = {
    "role": "follower",
    "term": 0,
    "commit_index": 0,
    "last_applied": 0,
    "last_log_index": 0,
    "last_log_term": 0,
    "first_log_index": 1,
    "peers": {},
}
"""The Raft state that such a node reports. It cannot vouch for anything in its files."""


class StandbyServer(RpcServer):
    """A server that serves State, Ping, Events and the monitoring pages without opening the node's databases.

    `addresses` and `voters` are the last known members. `retire` stops the node and receives the address of the
    cluster that replaces its own.
    """

    def __init__(
        self,
        config: Config,
        node: NodeAddress,
        cluster_id: str,
        addresses: Mapping[int, Address],
        voters: list[int],
        status: RepairStatus,
        retire: Callable[[str], None],
    ) -> None:
        self._node, self._cluster_id, self._status = node, cluster_id, status
        self._addresses, self._voters, self._retire = addresses, voters, retire
        self.event_log: EventWriter | None = None
        super().__init__(
            node.host,
            node.port,
            limits=ServerLimits(max_body=config.limits.max_body_bytes, max_connections=config.limits.max_connections),
            name=node.name,
            priority_methods=("ConfirmRepair",),
            pages={
                "/": lambda: Page(200, f"{status.describe()}\n"),
                "/healthz": lambda: Page(200, "ok\n"),  # a restart would not help
                "/readyz": lambda: Page(503, f"{status.describe()}\n"),
                "/metrics": lambda: Page(200, format_metrics(status.metrics()), MEDIA_TYPE),
            },
            access_policy=load_access_policy(config),
            tls=load_server_tls_context(config, node.id),
        )
        self.register_function(self.get_node_status, "State")
        self.register_function(self.ping, "Ping")
        self.register_function(self.get_logged_events, "Events")
        self.register_function(self.get_bootstrap_info, "Founders")
        self.register_function(self.stop_permanently, "Retire")
        self.register_function(self.get_scrub_result, "Scrub")
        self.register_function(status.confirm_repair, "ConfirmRepair")

    def _dispatch(self, method: str, params: Any) -> Any:
        """Reject all other methods with `not_leader`, after which a client of any release tries another node."""
        if method in self.funcs or self.denial_reason(method):
            return super()._dispatch(method, params)
        detail = {"leader_id": 0, "node_id": self._node.id, "nodes": list(self._addresses.values())}
        raise Fault.named("not_leader", self._status.describe(), detail)

    def close(self) -> None:
        self.stop(STOP_GRACE_S)

    def get_node_status(self, since: int = 0) -> dict[str, Any]:
        """Return the state of a node with an empty log, and the stage of its `repair`."""
        seq, clock = (self.event_log.seq, self.event_log.clock) if self.event_log else (0, 0)
        return {
            **EMPTY_RAFT_STATE,
            "id": self._node.id,
            "voted_for": 0,
            "leader_id": 0,
            "pid": os.getpid(),
            "members": self._voters,
            "learners": [],
            "members_are_changing": False,
            "addresses": {str(id): host_port.format_address(*address) for id, address in self._addresses.items()},
            "clock": clock,
            "seq": seq,
            "digest": "",
            "cluster_time_ms": 0,
            "jobs": {},
            "troubles": {},
            "changed": seq > since,
            "cluster": self._cluster_id,
            "repair": self._status.summary,
            "damaged_copies": self._status.list_damaged_copies(),
        }

    def ping(self) -> dict[str, Any]:
        """Return this node's ID and version, the last known members' addresses and the stage of its `repair`."""
        process = describe_process(self._node.id, self._cluster_id, self._status)
        return process | {"role": "follower", "term": 0, "leader_id": 0, "nodes": list(self._addresses.values())}

    def get_logged_events(self, since: int) -> dict[str, Any]:
        """Return this node's events after event number `since`, as {"events": JSON list, "next": int}."""
        return read_logged_events(self.event_log, since) if self.event_log else {"events": "[]", "next": since}

    def get_scrub_result(self, ticket: int = 0) -> dict[str, Any]:
        """Return the result of a scrub that was requested before the node stopped. No new one can start."""
        if not ticket:
            raise Fault.named("busy", self._status.describe())
        return self._status.scrub.wait_for_result(ticket)

    def get_bootstrap_info(self) -> dict[str, Any]:
        """Return {}, which shows a new node that this cluster already exists."""
        return {}

    def stop_permanently(self, cluster: str, successor: str) -> dict[str, Any]:
        """Stop this node, because a recovered cluster at `successor` ("host:port") replaces its own."""
        if cluster != self._cluster_id:
            raise Fault.named("wrong_cluster", f"{self._node.name} belongs to another cluster")
        self._retire(successor)
        return {}


class RepairEventLog(NodeEventWriter):
    """The writer of a repair's events. It continues the node's event file, and flushes after each event."""

    def __init__(self, config: Config, id: int, cluster_id: str, status: RepairStatus, term: int = 0) -> None:
        state: dict[str, Any] = {**EMPTY_RAFT_STATE, "voted_for": None, "leader_id": None, "log": [], "members": []}
        state["pid"] = os.getpid()
        super().__init__(
            config,
            id,
            ring=EVENTS_IN_MEMORY,
            whole_state=lambda: state | {"cluster_id": cluster_id, "repair": status.summary},
        )
        self._cluster, self._status, self._term = config.cluster, status, term

    def start_waiting(self, node: NodeAddress, addresses: Mapping[int, Address], last_run: Mapping[str, str]) -> None:
        """Log that the node has started without a log, followed by the events of its repair."""
        names = {str(id): host_port.format_address(*address) for id, address in addresses.items()}
        process: dict[str, Any] = {"pid": os.getpid(), "version": __version__, "host": node.host, "port": node.port}
        self.write(
            "start", 0, **process, cluster=self._cluster, members=[], names=names, reason="under repair", **last_run
        )
        self._status.set_event_logger(self._write_and_flush)

    def write_stop(self, reason: str, *, has_failed: bool) -> None:
        """Log the repair's remaining events and the end of the process."""
        self._status.set_event_logger(self._write_and_flush)
        self._write_and_flush("stop", {"reason": reason, "failed": has_failed})

    def close(self) -> None:
        self._status.set_event_logger(None)
        super().close()

    def _write_and_flush(self, event: str, fields: Mapping[str, Any]) -> None:
        self.write(event, self._term, **fields)
        self.flush()
