"""Operator requests to a cluster: membership changes and queries, leadership transfer and injected network faults.

A membership change is retried until its outcome is final, including when another change is in progress or a
response is lost. raft/extensions/membership.py implements the algorithm.
"""

import json
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Literal

from glassraft.errors import GlassraftError, NoQuorum, OutcomeUnknown
from glassraft.rpc.client import ConnectionFailed, call_once
from glassraft.rpc.client_credentials import NO_CREDENTIALS, ClientCredentials
from glassraft.rpc.leader_client import LeaderClient
from glassraft.rpc.xmlrpc_faults import Fault

ADD_SERVER_CATCH_UP_TIMEOUT_S = 60.0
"""Seconds that one AddServer request may wait for the new server to catch up."""

LEADERSHIP_TRANSFER_WAIT_S = 10.0
"""Seconds that a TransferLeadership request may wait for a new leader."""

RETRY_INTERVAL_S = 0.2
NODE_RPC_TIMEOUT_S = 2.0

Address = tuple[str, int]


def fetch_cluster_id(
    contact: Address,
    timeout_s: float,
    access: ClientCredentials = NO_CREDENTIALS,
    report: Callable[[str], None] = lambda text: None,
) -> str:
    """Return the cluster ID of the node at `contact`, retrying until the timeout and then raising `GlassraftError`.

    Each distinct error is passed to `report` once, because some errors need an operator's attention.
    """
    deadline, reported = time.monotonic() + timeout_s, set[str]()
    while True:
        try:
            return str(call_once(contact, "Ping", timeout_s=NODE_RPC_TIMEOUT_S, access=access)["cluster"])
        except GlassraftError as error:
            if time.monotonic() >= deadline:
                raise
            if str(error) not in reported:
                reported.add(str(error))
                report(f"retrying the request to join: {error}")
            time.sleep(RETRY_INTERVAL_S)


def add_server(
    client: LeaderClient, id: int, address: Address, timeout_s: float, report: Callable[[str], None] = lambda text: None
) -> None:
    """Add a server and wait until it is a voter, passing the reasons for any delay to `report`.

    Raise `Fault` if the change is rejected, or `OutcomeUnknown` if it may or may not have happened.
    """
    _change_membership(
        "already_member",
        client,
        "AddServer",
        id,
        *address,
        timeout_s=timeout_s,
        wait_s=ADD_SERVER_CATCH_UP_TIMEOUT_S,
        report=report,
    )


def remove_server(client: LeaderClient, id: int, timeout_s: float) -> None:
    """Remove a server and wait until that commits. Raise `Fault` if rejected, or `OutcomeUnknown` if in doubt."""
    _change_membership(
        "not_member", client, "RemoveServer", id, timeout_s=timeout_s, wait_s=0.0, report=lambda text: None
    )


def transfer_leadership(client: LeaderClient, id: int = 0) -> int:
    """Transfer leadership to server `id`, or to the most up-to-date follower if `id` is 0 (diss. §3.10).

    Return the new leader's ID, which in rare cases is not the target. Raise `Fault` if the transfer is rejected.
    """
    return int(client.call("TransferLeadership", id, wait_s=LEADERSHIP_TRANSFER_WAIT_S)["leader_id"])


def set_network_faults(
    addresses: Mapping[int, Address],
    links: Iterable[tuple[int, int]],
    *,
    cut: bool,
    one_way: bool = False,
    delay_ms: int = 0,
    loss: int = 0,
    access: ClientCredentials = NO_CREDENTIALS,
) -> None:
    """Cut, degrade or restore the network links between pairs of nodes, for fault testing.

    Both ends are notified, but either can cut a link. A link that is not cut delays messages by `delay_ms` and
    drops `loss` percent of them. With `one_way`, only messages from the first node of a pair to the second are
    affected. Raise `GlassraftError` if neither end of a link responds, or if an unresponsive node might keep a link
    cut.
    """
    forward, reverse = ("to", "from") if one_way else ("both", "both")
    requests: dict[tuple[int, str], list[int]] = {}
    peers: dict[int, list[int]] = {}
    links = list(links)
    ends = [(one, other, forward) for one, other in links] + [(other, one, reverse) for one, other in links]
    for id, peer, direction in ends:
        requests.setdefault((id, direction), []).append(peer)
        peers.setdefault(id, []).append(peer)
    outcomes = {
        id: _send_network_faults(access, addresses[id], json.dumps(ids), cut, direction, delay_ms, loss)
        for (id, direction), ids in requests.items()
        if id in addresses
    }
    silent = [f"n{id}" for id, outcome in outcomes.items() if outcome == "silent"]
    if silent and not cut:
        raise GlassraftError(
            f"{' and '.join(silent)} did not respond, so some links may still be cut: try again when all nodes respond"
        )
    for id, others in peers.items():
        if all(outcomes.get(end) != "delivered" for end in (id, *others)):
            raise GlassraftError(f"neither n{id} nor the nodes on the other side of the partition responded")


def _send_network_faults(
    access: ClientCredentials, address: Address, *params: str | bool | int
) -> Literal["delivered", "silent", "gone"]:
    """Send network fault settings to one node, and return whether it acknowledged, was silent or was unreachable."""
    try:
        call_once(address, "SetLinks", *params, timeout_s=NODE_RPC_TIMEOUT_S, access=access)
    except ConnectionFailed as error:
        return "silent" if error.sent else "gone"
    return "delivered"


def fetch_members(client: LeaderClient) -> tuple[int, dict[int, tuple[str, bool]]]:
    """Return the leader's ID and its view of the members, as {id: ("host:port", is_voter)}."""
    state = _fetch_leader_status(client)
    addresses = state["addresses"]
    members = sorted(state["members"] + state["learners"])
    return state["id"], {id: (addresses.get(str(id), "?"), id in state["members"]) for id in members}


def wait_for_stable_members(client: LeaderClient, timeout_s: float) -> set[int]:
    """Wait until no membership change is pending and return the member IDs. Raise `GlassraftError` on timeout."""
    state = wait_for_stable_leader_status(client, timeout_s)
    return {*state["members"], *state["learners"]}


def wait_for_stable_leader_status(client: LeaderClient, timeout_s: float) -> dict[str, Any]:
    """Wait until no membership change is pending and return the leader's State. Raise `GlassraftError` on timeout."""
    deadline = time.monotonic() + timeout_s
    while (state := _fetch_leader_status(client))["members_are_changing"]:
        if time.monotonic() >= deadline:
            raise GlassraftError("a membership change is in progress: try again when it has finished")
        time.sleep(RETRY_INTERVAL_S)
    return state


def _fetch_leader_status(client: LeaderClient) -> dict[str, Any]:
    client.call("Stats", changes=False)  # only the leader serves Stats, so this call locates it
    assert client.known_nodes.leader is not None
    state: dict[str, Any] = client.connection(client.known_nodes.leader).call("State", timeout_s=NODE_RPC_TIMEOUT_S)
    return state


def _change_membership(
    already_done_fault: str,
    client: LeaderClient,
    method: str,
    *params: Any,
    timeout_s: float,
    wait_s: float,
    report: Callable[[str], None],
) -> None:
    """Send a membership change, retrying temporary failures until the timeout.

    After a lost response, the fault `already_done_fault` means success, and any other failure is raised as
    `OutcomeUnknown`, because the earlier attempt may have taken effect.
    """
    deadline = time.monotonic() + timeout_s
    lost_response: OutcomeUnknown | None = None
    while True:
        failure: GlassraftError
        is_retryable = True
        try:
            client.call(method, *params, wait_s=wait_s)
            return
        except OutcomeUnknown as error:
            failure = lost_response = error
        except NoQuorum as error:
            failure = lost_response or error
        except Fault as fault:
            if fault.name == already_done_fault and lost_response:
                return
            failure = fault
            if lost_response:
                failure = OutcomeUnknown(
                    f"the outcome of {method} is unknown: a response was lost, and the retry was rejected: "
                    f"{fault.message}"
                )
            is_retryable = fault.name in ("change_under_way", "not_caught_up")
            if fault.name == "not_caught_up":
                report(fault.message)
        if not is_retryable or time.monotonic() >= deadline:
            raise failure
        time.sleep(RETRY_INTERVAL_S)
