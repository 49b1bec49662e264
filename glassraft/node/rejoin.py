"""The repair of a damaged Raft file: the node has itself removed, and joins again as a new learner.

A node that may have lost a vote or an acknowledged entry must not count towards any majority. It takes no part in
Raft until the other voters have committed its removal, which proves that they hold every committed entry. Only then
does it move its files. repair_record.py lists the stages, and service/repair_rpcs.py is the leader's side.
"""

import threading
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, Final

from glassraft.auth.credentials import load_peer_credentials
from glassraft.config import Config, NodeAddress
from glassraft.config.model import MAX_NODE_ID
from glassraft.errors import ConfigError
from glassraft.node.repair_client import RepairClient
from glassraft.node.repair_record import RepairRecord, delete_repair_record, write_repair_record
from glassraft.raft.configuration import Address
from glassraft.raft.messages import EMPTY_LOG_POSITION, LogPosition
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.repair_status import RepairStatus
from glassraft.storage import node_files
from glassraft.storage.node_identity import Identity
from glassraft.storage.repair import RepairRefused, set_aside_files
from glassraft.util.suggested_commands import format_command

LOG_WAIT_AFTER_S: Final = 2.0
"""Seconds of waiting before the reason is logged. A shorter wait is usually an ordinary election."""

PROMOTION_POLL_INTERVAL_S: Final = 0.1
CATCHING_UP_MESSAGE: Final = "it is joining the cluster again as a learner"


def create_files_for_join(
    config: Config, id: int, cluster_id: str, joined_after: LogPosition = EMPTY_LOG_POSITION
) -> None:
    """Create a joining node's files with an empty member list, which the node fills from the replicated log."""
    if not 1 <= id <= MAX_NODE_ID:
        raise ConfigError(f"--id is {id}; expected an integer from 1 to {MAX_NODE_ID}")
    identity = Identity(cluster_id, config.cluster, id, {})
    node_files.create(config.raft_file(id), config.queue_file(id), identity, joined_after)


class Rejoin:
    """One node's way out of its cluster and back in. `leave` and `join` resume at the stage in the record."""

    def __init__(
        self,
        config: Config,
        address: NodeAddress,
        record: RepairRecord,
        status: RepairStatus,
        contacts: Sequence[Address],
    ) -> None:
        self._config, self._address, self._status = config, address, status
        self._contacts = [*config.addresses().values(), *contacts]
        self._path = config.repair_file(address.id)
        self._logged_reason = ""
        self.record = record

    def leave(self, stop: threading.Event, was_asked_to_join: bool) -> bool:
        """Have this node removed, then replace its files with empty ones. Return False if `stop` is set first.

        Raises `RepairRefused` if an operator has removed the node, unless it `was_asked_to_join` with `--join`.
        """
        id, client = self._address.id, self._make_client(stop)
        if self.record.stage == "found":
            if (answer := self._call(client, "status")) is None:
                return False
            if answer["membership"] == "none" and not was_asked_to_join:
                raise RepairRefused(
                    f"{self.record.cause}. n{id} has been removed from its cluster, so it is not repaired. To add it "
                    f"again, run {format_command('node --id', id, '--join', 'HOST:PORT')}"
                )
            self._record(stage="leaving", needed_transactions=None, **self._members_in(answer))
        if self.record.stage == "leaving":
            while (answer := self._call(client, "remove")) is not None and answer["membership"] != "none":
                pass
            if answer is None:
                return False
            self._record(
                stage="removed",
                removal_index=answer["commit_index"],
                removal_term=answer["term"],
                **self._members_in(answer),
            )
        if self.record.stage == "removed":
            kept_in = set_aside_files(self._config.raft_file(id))
            self._record(stage="set_aside")
            self._status.report_step("removed", f"it has left the cluster, and its old files are kept in {kept_in}")
        if not self._config.raft_file(id).exists():
            joined_after = LogPosition(self.record.removal_term, self.record.removal_index)
            create_files_for_join(self._config, id, self.record.cluster_id, joined_after)
        self._record(stage="joining")
        return True

    def join(self, stop: threading.Event, on_end: Callable[[], None]) -> None:
        """Have this running node added, and wait until it is a voter. Then delete the record and call `on_end`."""
        client = self._make_client(stop)
        try:
            while not stop.is_set():
                is_added = self.record.stage == "learner"
                request = ("status",) if is_added else ("add", str(self._address), self.record.removal_index)
                if (answer := self._call(client, *request)) is None:
                    return
                if answer["membership"] != "none" and answer["addresses"][str(self._address.id)] == str(self._address):
                    if answer["membership"] == "voter":
                        return self._end(on_end, is_member=True)
                    if not is_added:
                        self._record(stage="learner")
                elif is_added or answer["membership"] != "none":  # removed, or replaced by a node on another host
                    return self._end(on_end, is_member=False)
                self._status.set_stage("rejoining", self.record.cause, CATCHING_UP_MESSAGE)
                stop.wait(PROMOTION_POLL_INTERVAL_S)
        except Fault:  # `not_member`: it was added and removed while it was down
            self._end(on_end, is_member=False)

    def _end(self, on_end: Callable[[], None], is_member: bool) -> None:
        delete_repair_record(self._path)
        on_end()
        if is_member:
            return self._status.report_done("rejoin")
        self._status.summary = {}
        self._status.report_step("done", "it was removed from the cluster, so it does not add itself again")

    def _call(self, client: RepairClient, step: str, *params: Any) -> dict[str, Any] | None:
        """Make a Rejoin request, which this node confirms to the leader only while the call lasts."""
        self._status.confirmable_request = (self.record.cluster_id, self._address.id, self.record.token, step)
        try:
            return client.call(self.record, step, *params)
        finally:
            self._status.confirmable_request = None

    def _members_in(self, answer: dict[str, Any]) -> dict[str, Any]:
        addresses = answer["addresses"] | {str(self._address.id): str(self._address)}
        return {"addresses": addresses, "voters": answer["voters"]}

    def _record(self, **changes: Any) -> None:
        record = replace(self.record, **changes)
        write_repair_record(self._path, record)
        self.record = record

    def _make_client(self, stop: threading.Event) -> RepairClient:
        access = load_peer_credentials(self._config)
        return RepairClient(self._address.id, self._contacts, access, stop, self._report_wait)

    def _report_wait(self, reason: str, waited_s: float) -> None:
        stage = "rejoining" if self.record.has_new_files else "waiting"
        self._status.set_stage(stage, self.record.cause, reason)
        if waited_s >= LOG_WAIT_AFTER_S and reason != self._logged_reason:
            self._logged_reason = reason
            self._status.report_step(stage, reason)
