"""RPC methods for operators: membership changes (diss. §4), leadership transfer (§3.10) and injected network faults."""

from collections.abc import Mapping
from typing import Any, Literal

from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import encode_json_without_validation
from glassraft.raft.configuration import Address
from glassraft.replica.loop_inputs import (
    CommandApplied,
    Completion,
    HoldRequest,
    LeadershipTransferRequest,
    LeadershipTransferResult,
    MembershipChangeRequest,
    RequestNotServed,
)
from glassraft.replica.network_fault_injection import FAULT_DIRECTIONS
from glassraft.replica.replica import COMMIT_OR_READ_TIMEOUT_S
from glassraft.rpc.method_argument_checking import DeferredResponse
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.queue_write_rpcs import QueueWriteRpcHandlers
from glassraft.service.replica_access import MAX_LONG_POLL_S, ReplicatedQueueBackend, parse_json_param

MAX_INJECTED_NETWORK_DELAY_MS = 10_000

_MEMBERSHIP_CHANGE_FAULTS: Mapping[str, tuple[str, str]] = {
    "term_not_committed": ("change_under_way", "the new leader has not committed its no-op entry yet; try again"),
    "change_under_way": (
        "change_under_way",
        "the previous membership change is not committed yet, or a voter has not responded to the new leader yet; "
        "try again",
    ),
    "not_caught_up": (
        "not_caught_up",
        "n{id} has not caught up: it remains a learner and becomes a voter once it has. Check that it is running at "
        "its registered address",
    ),
    "removed": ("not_member", "n{id} was removed before it had caught up"),
    "already_member": ("already_member", "n{id} is already a member"),
    "not_member": ("not_member", "n{id} is not a member"),
    "last_voter": ("last_voter", "n{id} is the last voter: add another node first"),
    "no_quorum_left": (
        "no_quorum_left",
        "removing n{id} would leave too few reachable nodes for a majority: start the unreachable nodes, or remove "
        "one of them first",
    ),
}
"""The fault name and message for each reason why a membership change can be rejected."""

_LEADERSHIP_TRANSFER_ERRORS: Mapping[str, str] = {
    "transfer_under_way": "n{n} is already transferring leadership",
    "no_target": "n{n} cannot transfer leadership, because no other voter responds",
    "target_spared": "the target node is low on disk space, so it is not receiving the entries that a leader needs",
    "target_in_repair": "the target node has damaged files, and cannot lead until its repair is complete",
    "transfer_failed": "no other node became leader within an election timeout",
}
"""The message for each reason why a leadership transfer can fail."""


def make_membership_change_fault(backend: ReplicatedQueueBackend, id: int, rejection: RequestNotServed) -> Fault:
    """Return the fault for a request to add or remove node `id` that was not served."""
    if rejection.reason == "address_taken":
        return Fault.named("bad_argument", f"n{id} cannot be added at that address: {rejection.detail}")
    if rejection.reason in _MEMBERSHIP_CHANGE_FAULTS:
        name, message = _MEMBERSHIP_CHANGE_FAULTS[rejection.reason]
        return Fault.named(name, message.format(id=id))
    return backend.make_rpc_error_for_unserved_request(rejection)


class AdminRpcHandlers:
    """RPC handlers that change the membership, transfer leadership and inject network faults."""

    def __init__(self, backend: ReplicatedQueueBackend) -> None:
        self._backend = backend

    def add_server(self, id: int, host: str, port: int) -> dict[str, Any]:
        """Add the node at this address to the cluster (diss. §4.2.1).

        It starts as a learner, which receives the log but does not vote. Once a round of replication to it takes less
        than an election timeout, the leader promotes it to a voter and returns `index`, `members` and `learners`. After
        60 s the call fails with `not_caught_up`. The node remains a learner, and you can call again to wait.

        The fault is `change_under_way` during another change, and `bad_argument` if another member has the address.
        After a lost response, `already_member` means that the call succeeded.
        """
        if id < 1 or not host or not 0 < port < 65_536:
            raise BadArgument(f"a node needs an ID of at least 1, a host and a valid port, not {id}, {host!r}, {port}")
        return self._change_membership(id, "add", (host, port), MAX_LONG_POLL_S)

    def remove_server(self, id: int) -> dict[str, Any]:
        """Remove a node from the cluster (diss. §4.2.2).

        Returns `index`, `members` and `learners` once the new configuration is committed. A leader that removes itself
        steps down at that point. The removed node's process stays idle until you stop it.
        """
        return self._change_membership(id, "remove", None, 2 * COMMIT_OR_READ_TIMEOUT_S)

    def _change_membership(
        self, id: int, change: Literal["add", "remove"], address: Address | None, wait_s: float
    ) -> dict[str, Any]:
        completion = Completion()
        self._backend.enqueue_loop_input(MembershipChangeRequest(change, id, completion, address))
        result = completion.wait(wait_s)
        if isinstance(result, CommandApplied):
            configuration = self._backend.replica.server.configuration
            return {"index": result.index, "members": [*configuration.voters], "learners": [*configuration.learners]}
        if not isinstance(result, RequestNotServed):
            result = RequestNotServed("not_caught_up" if change == "add" else "no_quorum")
        raise make_membership_change_fault(self._backend, id, result)

    def transfer_leadership(self, target: int = 0) -> dict[str, Any]:
        """Transfer leadership to `target`, or to the most up-to-date node if `target` is 0 (diss. §3.10).

        The leader brings the target's log up to date and sends it `TimeoutNow`. Commands that arrive in the meantime
        wait, and are then rejected with `not_leader` and the new leader's address.

        Returns `{"leader_id": int, "term": int}`. In rare cases the new leader is not the target. If no other node
        becomes leader within the maximum election timeout, the fault is `transfer_failed` and the old leader continues.
        """
        completion = Completion()
        self._backend.enqueue_loop_input(LeadershipTransferRequest(completion, target or None))
        result = completion.wait(2 * COMMIT_OR_READ_TIMEOUT_S)
        if isinstance(result, LeadershipTransferResult):
            return {"leader_id": result.leader_id, "term": result.term}
        reason = result.reason if isinstance(result, RequestNotServed) else "transfer_failed"
        if reason == "not_voter":
            raise BadArgument(f"target is {target}, which is not a voter in this cluster")
        if reason not in _LEADERSHIP_TRANSFER_ERRORS:
            raise self._backend.make_rpc_error_for_unserved_request(result)
        raise Fault.named(
            "transfer_failed", _LEADERSHIP_TRANSFER_ERRORS[reason].format(n=self._backend.id), {"why": reason}
        )

    def set_network_faults(
        self, peers: str, cut: bool, direction: str = "both", delay_ms: int = 0, loss: int = 0
    ) -> dict[str, Any]:
        """Cut or restore the node's links to `peers`, a JSON list of IDs.

        The fault is `unauthorised` unless config.json sets `allow_faults`. The node sends nothing over a cut link and
        rejects incoming messages with `cut_off`, so cutting one end is enough. Clients can still reach it. A restart
        restores all links.

        `direction` is `to` for outgoing messages, `from` for incoming ones, or `both`, which is the default. If `cut`
        is false, messages are delayed by `delay_ms` (up to 10000), and `loss` per cent of them are dropped. A node
        applies these to its own calls and their replies, so set them on both ends. Each call replaces the previous
        setting for that direction.

        Returns `{"cut": JSON list, "ways": JSON list}`: the peers that are now cut off, and every active setting as
        `[from, to, delay_ms, loss]`.
        """
        links, id = self._backend.links, self._backend.id
        self._require_faults_allowed()
        ids = parse_json_param(peers, "peers")
        if not isinstance(ids, list) or not all(type(each) is int and each != id for each in ids):
            raise BadArgument(f"peers must be a JSON list of other nodes' IDs, not {peers}")
        if direction not in FAULT_DIRECTIONS:
            raise BadArgument(f"direction must be one of {', '.join(FAULT_DIRECTIONS)}, not {direction!r}")
        if not 0 <= delay_ms <= MAX_INJECTED_NETWORK_DELAY_MS:
            raise BadArgument(f"delay_ms must be from 0 to {MAX_INJECTED_NETWORK_DELAY_MS}, not {delay_ms}")
        if not 0 <= loss <= 100:
            raise BadArgument(f"loss must be a percentage from 0 to 100, not {loss}")
        links.set_fault_for_peers(ids, cut=cut, direction=direction, delay_ms=delay_ms, loss=loss)
        cut_off, fault_rows = sorted(links.disconnected_peers), links.to_event_log_rows(id)
        self._backend.writer.write("links", self._backend.replica.server.current_term, cut=cut_off, ways=fault_rows)
        return {"cut": encode_json_without_validation(cut_off), "ways": encode_json_without_validation(fault_rows)}

    def submit_slowly(
        self, session: str, number: int, low: int, job: str, term: int, held: bool = False
    ) -> DeferredResponse[dict[str, Any]]:
        """Submit a job like `Submit`, but send its entry to one follower at a time, as the window's button does.

        It needs `allow_faults`, and both permissions `client` and `faults`. A majority has the entry after 4.2 s, and
        another follower every 2 s after that. Only the leader of `term` delays it, so a retry is not delayed again.
        Nothing is delayed within a second of another submission, or while jobs of another task are running.
        With `held`, the entry is held from the start, as by `HoldSubmission`.

        Further `SubmitSlowly` calls, completions and renewals wait behind the entry. The delay ends at once at another
        client's command or a leadership transfer. Leases do not age until the entry is committed.
        """
        self._require_faults_allowed()
        return QueueWriteRpcHandlers(self._backend).propose_slow_submission(session, number, low, job, term, held)

    def hold_slow_submission(self, term: int, index: int, held: bool, follower: int = 0) -> dict[str, Any]:
        """Hold the entry that `SubmitSlowly` delays at its number of copies, or release it, as the window's Pause does.

        It needs `allow_faults`. Returns `{}`, and has no effect unless the entry at `index` is being delayed. The delay
        ends if the hold is not repeated within 8 s, and after 3 minutes at one number of copies. If `follower` is
        the next to get the entry, it gets it at once, and the hold continues.

        While an uncommitted entry is held, its client keeps waiting. Renewals and completions fail with `busy` and the
        detail `is_held`, upon which Glassraft's client restarts its timeout and retries. The delay then also ends when
        a timer other than a lease is due, such as the start of a delayed job.
        """
        self._require_faults_allowed()
        if self._backend.term_if_leader() != term:
            raise self._backend.make_rpc_error_for_unserved_request(RequestNotServed("not_leader"))
        self._backend.enqueue_loop_input(HoldRequest(term, index, held, follower))
        return {}

    def _require_faults_allowed(self) -> None:
        if not self._backend.links.allow_faults:
            message = f"n{self._backend.id} cannot inject network faults: its config.json does not allow faults"
            raise Fault.named("unauthorised", message)
