"""What an operator asks of a cluster: add and remove servers, hand the lead over, disturb links, say who belongs to it.

Each change of membership asks until it has an answer that stays: one that is refused because another one
is under way is asked for again, and so is one whose answer was lost. The algorithm is
glassraft/raft/membership.py's. Next: rpc/leader_client.py, how the leader is found.
"""

import json
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Literal

from glassraft.errors import GlassraftError, NoQuorum, OutcomeUnknown
from glassraft.rpc.client import ConnectionFailed, call_once
from glassraft.rpc.client_credentials import OPEN, Access
from glassraft.rpc.faults import Fault
from glassraft.rpc.leader_client import LeaderClient

ADD_WAIT_S = 60.0
"""How long one AddServer may wait for the new server to catch up."""

TRANSFER_WAIT_S = 10.0
"""How long a leader may wait until another one leads."""

AGAIN_S = 0.2
CONTACT_TIMEOUT_S = 2.0

Address = tuple[str, int]


def cluster_of(
    contact: Address, timeout_s: float, access: Access = OPEN, say: Callable[[str], None] = lambda text: None
) -> str:
    """The id of the cluster of which a node serves there. GlassraftError where none does in time.

    `say` is told once of each reason to ask again: some do not pass by themselves.
    """
    deadline, said = time.monotonic() + timeout_s, set[str]()
    while True:
        try:
            return str(call_once(contact, "Ping", timeout_s=CONTACT_TIMEOUT_S, access=access)["cluster"])
        except GlassraftError as error:
            if time.monotonic() >= deadline:
                raise
            if str(error) not in said:
                said.add(str(error))
                say(f"it asks again to be added: {error}")
            time.sleep(AGAIN_S)


def add_server(
    calls: LeaderClient,
    id: int,
    address: Address,
    timeout_s: float,
    say: Callable[[str], None] = lambda text: None,
) -> None:
    """Returns when the server votes. `say` is told of what takes long. Raises as remove_server()."""
    _ask("already_member", calls, "AddServer", id, *address, timeout_s=timeout_s, wait_s=ADD_WAIT_S, say=say)


def remove_server(calls: LeaderClient, id: int, timeout_s: float) -> None:
    """Returns when the removal is committed. Raises the Fault that refuses it; OutcomeUnknown where it may be done."""
    _ask("not_member", calls, "RemoveServer", id, timeout_s=timeout_s, wait_s=0.0, say=lambda text: None)


def make_leader(calls: LeaderClient, id: int = 0) -> int:
    """Let this server lead, with 0 the follower whose log is furthest (diss. §3.10); returns who leads then.

    In rare cases that is another one. Raises the Fault that refuses it.
    """
    return int(calls.call("TransferLeadership", id, wait_s=TRANSFER_WAIT_S)["leader_id"])


def set_links(
    addresses: Mapping[int, Address],
    links: Iterable[tuple[int, int]],
    *,
    cut: bool,
    one_way: bool = False,
    delay_ms: int = 0,
    loss: int = 0,
    access: Access = OPEN,
) -> None:
    """Cut links between these nodes, or make them whole: both ends are told, and one is enough to cut one.

    One that is not cut may be late, and lose so many messages of a hundred. `one_way`: only what the first node of a
    link sends to the other. Raises GlassraftError where no end of a link answers, or where one is silent that may
    keep it cut.
    """
    there, back = ("to", "from") if one_way else ("both", "both")
    told: dict[tuple[int, str], list[int]] = {}
    peers: dict[int, list[int]] = {}
    links = list(links)
    ends = [(one, other, there) for one, other in links] + [(other, one, back) for one, other in links]
    for id, peer, direction in ends:
        told.setdefault((id, direction), []).append(peer)
        peers.setdefault(id, []).append(peer)
    met = {
        id: _set_links(access, addresses[id], json.dumps(ids), cut, direction, delay_ms, loss)
        for (id, direction), ids in told.items()
        if id in addresses
    }
    silent = [f"n{id}" for id, answer in met.items() if answer == "silent"]
    if silent and not cut:
        raise GlassraftError(
            f"{' and '.join(silent)} did not answer, and may keep links cut: try again once it does"
        )
    for id, others in peers.items():
        if all(met.get(end) != "told" for end in (id, *others)):
            raise GlassraftError(f"neither n{id} nor who is on the other side answers")


def _set_links(
    access: Access, address: Address, *params: str | bool | int
) -> Literal["told", "silent", "gone"]:
    """Tell one node, and how it took it."""
    try:
        call_once(address, "SetLinks", *params, timeout_s=CONTACT_TIMEOUT_S, access=access)
    except ConnectionFailed as error:
        return "silent" if error.sent else "gone"
    return "told"


def members_of(calls: LeaderClient) -> tuple[int, dict[int, tuple[str, bool]]]:
    """The leader's id, and of each member its "host:port" and whether it votes, as the leader has them."""
    state = _state_of_leader(calls)
    addresses = state["addresses"]
    members = sorted(state["members"] + state["learners"])
    return state["id"], {id: (addresses.get(str(id), "?"), id in state["members"]) for id in members}


def settled_members(calls: LeaderClient, timeout_s: float) -> set[int]:
    """The members' ids, once that is committed. Raises GlassraftError where it is not in time."""
    deadline = time.monotonic() + timeout_s
    while (state := _state_of_leader(calls)).get("members_are_changing"):
        if time.monotonic() >= deadline:
            raise GlassraftError("the cluster's members are changing: try again once that is done")
        time.sleep(AGAIN_S)
    return {*state["members"], *state["learners"]}


def _state_of_leader(calls: LeaderClient) -> dict[str, Any]:
    calls.call("Stats", changes=False)  # only a leader answers this, and so it is found
    assert calls.known.leader is not None
    state: dict[str, Any] = calls.connection(calls.known.leader).call("State", timeout_s=CONTACT_TIMEOUT_S)
    return state


def _ask(
    done_already: str,
    calls: LeaderClient,
    method: str,
    *params: Any,
    timeout_s: float,
    wait_s: float,
    say: Callable[[str], None],
) -> None:
    """Until it is answered. A refusal that says so means success where an earlier answer was lost.

    Once one was lost, nothing that a later try ends with says that the change was not made.
    """
    deadline = time.monotonic() + timeout_s
    doubt: OutcomeUnknown | None = None
    while True:
        failure: GlassraftError
        may_pass = True
        try:
            calls.call(method, *params, wait_s=wait_s)
            return
        except OutcomeUnknown as error:
            failure = doubt = error
        except NoQuorum as error:
            failure = doubt or error
        except Fault as fault:
            if fault.name == done_already and doubt:
                return
            failure = fault
            if doubt:
                failure = OutcomeUnknown(
                    f"the outcome of {method} is not known: an answer was lost, and now {fault.message}"
                )
            may_pass = fault.name in ("change_under_way", "not_caught_up")
            if fault.name == "not_caught_up":
                say(fault.message)
        if not may_pass or time.monotonic() >= deadline:
            raise failure
        time.sleep(AGAIN_S)
