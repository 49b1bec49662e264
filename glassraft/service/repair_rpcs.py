"""The RPCs for damaged disks: the leader's side of Rejoin, and Scrub. node/rejoin.py is the caller of Rejoin.

Rejoin lets a node remove and add itself, and no other node. All nodes share one secret, so the secret cannot show who
is calling. The leader therefore calls the node's address back, and proceeds only if the node confirms the request.
"""

from typing import Any, Final, Literal

from glassraft.errors import BadArgument, GlassraftError
from glassraft.raft.configuration import Address
from glassraft.replica.loop_inputs import Completion, MembershipChangeRequest, RequestNotServed
from glassraft.replica.replica import COMMIT_OR_READ_TIMEOUT_S, Replica
from glassraft.rpc.client import call_once
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.administration import make_membership_change_fault
from glassraft.service.queue_read_rpcs import await_read_barrier
from glassraft.service.replica_access import ReplicatedQueueBackend
from glassraft.util import host_port

REJOIN_STEPS: Final = ("status", "remove", "add")
CALLBACK_TIMEOUT_S: Final = 2.0

PROMOTION_WAIT_S: Final = 0.2
"""Seconds that the step "add" waits for the learner to become a voter. The caller then polls with "status"."""


class RepairRpcHandlers:
    """RPC handlers that let a damaged node leave and rejoin, and that check this node's files on demand."""

    def __init__(self, backend: ReplicatedQueueBackend, access: ClientCredentials) -> None:
        self._backend = backend
        self._access = access

    def rejoin(
        self, cluster: str, id: int, token: str, step: str, address: str = "", removal_index: int = 0
    ) -> dict[str, Any]:
        """Remove a damaged node from the cluster, or add it again.

        A node with a damaged Raft file (docs/how-to/damaged-disk.md) calls this on the leader to leave the cluster and
        join it again. `token` is a random string that identifies the repair. Each `step` is idempotent:

        - `status`: changes nothing
        - `remove`: removes node `id` if it is a member
        - `add`: adds node `id` at `address` (`host:port`) as a learner if it is not a member

        The leader confirms its leadership as for a read, and returns committed state: `membership` (`voter`, `learner`
        or `none`), the configuration's `index`, `commit_index`, `term`, `voters` and `addresses`. For `add`,
        `removal_index` is the `commit_index` that `remove` returned. If the node has been added and removed since then,
        the fault is `not_member`.

        Before a change, the leader calls `ConfirmRepair` at the node's registered address, or at `address` for `add`.
        Unless the node confirms, the fault is `wrong_state`. A node can therefore remove only itself, and a delayed
        duplicate has no effect.
        """
        if cluster != self._backend.cluster_id:
            raise Fault.named("wrong_cluster", f"n{self._backend.id} belongs to another cluster")
        if step not in REJOIN_STEPS:
            raise BadArgument(f"step must be one of {', '.join(REJOIN_STEPS)}, not {step!r}")
        before = self._read_committed_membership(id)
        is_member = before["membership"] != "none"
        if step == "remove" and is_member:
            self._call_back(_parse_address(before["addresses"][str(id)]), id, token, step)
            self._change("remove", id, before["index"])
        elif step == "add" and not is_member:
            new_address = _parse_address(address)
            self._call_back(new_address, id, token, step)
            if self._backend.call_in_raft_loop(lambda replica: _was_member_after(replica, id, removal_index)):
                raise Fault.named("not_member", f"n{id} has already rejoined once, and was then removed")
            self._change("add", id, before["index"], new_address)
        else:
            return before
        return self._read_committed_membership(id)

    def _read_committed_membership(self, id: int) -> dict[str, Any]:
        """Return the response to Rejoin, or raise a `Fault` unless this node leads and no change is in progress."""

        def describe(replica: Replica) -> dict[str, Any]:
            server = replica.server
            if server.role != "leader":
                raise self._backend.make_rpc_error_for_unserved_request(RequestNotServed("not_leader"))
            if server.configurations.newest_index > server.commit_index:
                raise make_membership_change_fault(self._backend, id, RequestNotServed("change_under_way"))
            voters = server.configuration.voters
            return {
                "membership": "voter" if id in voters else "learner" if id in server.members else "none",
                "index": server.configurations.newest_index,
                "commit_index": server.commit_index,
                "term": server.current_term,
                "voters": list(voters),
                "addresses": {str(each): host_port.format_address(*replica.addresses[each]) for each in server.members},
            }

        await_read_barrier(self._backend, Completion())
        return self._backend.call_in_raft_loop(describe)

    def _call_back(self, address: Address, id: int, token: str, step: str) -> None:
        request = (self._backend.cluster_id, id, token, step)
        try:
            call_once(address, "ConfirmRepair", *request, timeout_s=CALLBACK_TIMEOUT_S, access=self._access)
        except GlassraftError as error:
            raise Fault.named(
                "wrong_state", f"n{id} at {host_port.format_address(*address)} did not confirm the request: {error}"
            ) from None

    def _change(
        self, change: Literal["add", "remove"], id: int, configuration_index: int, address: Address | None = None
    ) -> None:
        """Start a membership change and wait for it, unless the membership has changed since the node confirmed it."""

        completion = Completion()

        def start(replica: Replica) -> None:
            if replica.server.configurations.newest_index == configuration_index:
                self._backend.driver.enqueue(MembershipChangeRequest(change, id, completion, address))
            else:
                completion.deliver_result(RequestNotServed("change_under_way"))

        self._backend.call_in_raft_loop(start)
        result = completion.wait(PROMOTION_WAIT_S if change == "add" else COMMIT_OR_READ_TIMEOUT_S)
        # After a concurrent removal, the caller reads the membership like after any other change.
        if isinstance(result, RequestNotServed) and result.reason != "not_member":
            raise make_membership_change_fault(self._backend, id, result)

    def scrub(self, ticket: int = 0) -> dict[str, Any]:
        """Make the node verify all of its stored data.

        Pass 0 to request a pass, and then the returned `ticket` for as long as `result` is `running`. Each call waits
        up to a second. The final `result` is `clean`, or `damaged` with a description in `damage`. `checked_bytes`
        shows the progress.

        A node that finds damage closes its connections and starts a repair, so reconnect and ask again. The fault is
        `not_found` if the process has restarted since it issued the ticket, and `busy` for a new request to a node
        whose repair is `waiting`.
        """
        scrub = self._backend.repair.scrub
        return scrub.wait_for_result(ticket or scrub.request_pass())


def _parse_address(text: str) -> Address:
    try:
        return host_port.parse_address(text)
    except ValueError as error:
        raise BadArgument(f"address: {error}") from None


def _was_member_after(replica: Replica, id: int, index: int) -> bool:
    """Return True if the node appears in a configuration after `index` that has not been compacted."""
    history = replica.server.configurations.indexed_configurations
    return any(at > index and id in configuration.members for at, configuration in history)
