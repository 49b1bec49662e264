"""Joining an existing cluster: choosing the new node's address, creating its files and requesting membership."""

import argparse
import contextlib
import socket
import threading
from collections.abc import Iterator
from typing import Any

from glassraft.auth.credentials import load_user_credentials
from glassraft.config import Config, NodeAddress
from glassraft.config.reader import find_host_problem
from glassraft.errors import ConfigError, GlassraftError
from glassraft.node.rejoin import create_files_for_join
from glassraft.node.student_raft import STUDENT_CLUSTER_ID_SUFFIX
from glassraft.raft.messages import LogPosition
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.rpc.leader_client import LeaderClient
from glassraft.rpc.sockets import is_loopback
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.storage.node_files import list_queue_files
from glassraft.storage.node_identity import DamagedFile, read_latest_members
from glassraft.storage.repair import salvage_cluster, set_aside_files
from glassraft.supervisor.admin_client import (
    add_server,
    fetch_cluster_id,
    fetch_members,
    wait_for_stable_leader_status,
    wait_for_stable_members,
)
from glassraft.util import host_port
from glassraft.util.non_raising_logging import log_info
from glassraft.util.suggested_commands import format_command

CONTACT_TIMEOUT_S = 10.0
"""Seconds for which a joining node tries to reach the member named by `--join`."""

JOIN_TIMEOUT_S = 3600.0
"""Seconds for which a new node keeps trying to join. This is far longer than a large log takes to replicate."""

MEMBERSHIP_CHANGE_TIMEOUT_S = 10.0
"""Seconds that a joining node waits for a pending membership change, which may be its own removal."""


def parse_join_address(text: str) -> tuple[str, int]:
    """Parse the HOST:PORT given to `--join`, or raise `ConfigError`."""
    try:
        return host_port.parse_address_argument(text)
    except ValueError as error:
        raise ConfigError(f"--join expects the address of a node in the cluster: {error}") from None


@contextlib.contextmanager
def explain_auth_failure(config: Config) -> Iterator[None]:
    """Convert an "unauthorised" fault to a `ConfigError` that names the settings a joining node is missing."""
    try:
        yield
    except Fault as fault:
        if fault.name != "unauthorised":
            raise
        raise ConfigError(
            f'the cluster rejected this node ({fault.message}): set "secrets" and "tls" in {config.path} as on the '
            "other hosts, and copy the files that they refer to"
        ) from fault


def resolve_listen_address(config: Config, options: argparse.Namespace) -> NodeAddress:
    """Return a joining node's address from the command line or config.json. Raise `ConfigError` if it is unusable."""
    listed = config.addresses().get(options.id)
    host = options.host or (listed[0] if listed else "127.0.0.1")
    port = options.port or (listed[1] if listed else None)
    if port is None:
        raise ConfigError(f"n{options.id} is not listed in {config.path}: use --port to specify its port")
    if problem := find_host_problem(host):
        raise ConfigError(f"--host is {host}, {problem}")
    with contextlib.suppress(OSError, UnicodeError):  # unresolvable hosts are reported later
        if is_loopback(host, port) and not _is_local_address(*parse_join_address(options.join)):
            raise ConfigError(
                f"n{options.id} would listen on {host}, which other hosts cannot reach: use --host to specify an "
                "address of this host that they can reach"
            )
    return NodeAddress(options.id, host, port)


def _is_local_address(host: str, port: int) -> bool:
    """Return True if the address belongs to this host. Raise `OSError` if it cannot be resolved."""
    for family, _, _, _, socket_address in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM):
        with contextlib.suppress(OSError), socket.socket(family) as probe:
            probe.bind((socket_address[0], 0))
            return True
    return False


def prepare_to_join(config: Config, address: NodeAddress, contact: tuple[str, int]) -> None:
    """Create the files of a node that is started with `--join`, or check those that it has. Raises `ConfigError`."""
    id, access = address.id, load_user_credentials(config)
    raft_file = config.raft_file(id)
    if config.repair_file(id).exists():
        return
    if raft_file.exists():
        with contextlib.suppress(DamagedFile):  # the node finds the damage again, and repairs it
            reject_changed_address(config, address, contact, access)
    elif not config.has_run_before(id) or salvage_cluster(raft_file) is None:
        with explain_auth_failure(config):
            cluster_id = fetch_cluster_id(contact, CONTACT_TIMEOUT_S, access)
            if cluster_id.endswith(STUDENT_CLUSTER_ID_SUFFIX):
                raise ConfigError(
                    f"the node at {host_port.format_address(*contact)} runs a Raft from the lab, and no node can join "
                    "its cluster: give --join the address of another cluster's node"
                )
            joined_after = reject_rejoin_after_data_loss(id, contact, access)
            if list_queue_files(raft_file):  # It is unreadable, but an operator may still get jobs out of it.
                set_aside_files(raft_file)
            create_files_for_join(config, id, cluster_id, joined_after)


def reject_rejoin_after_data_loss(id: int, contact: tuple[str, int], access: ClientCredentials) -> LogPosition:
    """Raise `ConfigError` if a node that lost its files is still a member, as its vote could undo committed entries.

    Otherwise return the leader's term and commit index, which the node's log must reach before it may vote.
    """
    with contextlib.closing(LeaderClient([contact], access=access)) as client:
        state = wait_for_stable_leader_status(client, MEMBERSHIP_CHANGE_TIMEOUT_S)
    if id in (*state["members"], *state["learners"]):
        raise ConfigError(
            "this node is already a member of that cluster, but its data files are missing, so it has lost its vote "
            f"and its log. Remove it first ({format_command('cluster remove', id)}), then join it as a new node"
        )
    return LogPosition(int(state["term"]), int(state["commit_index"]))


def reject_changed_address(
    config: Config, address: NodeAddress, contact: tuple[str, int], access: ClientCredentials
) -> None:
    """Raise `ConfigError` if the cluster knows this node by another address, as it could lead yet be unreachable."""
    _, members = read_latest_members(config.raft_file(address.id))
    known = members.get(address.id)
    if known is None or not _addresses_differ(known, address):
        return  # do not contact the cluster, which may be waiting for this node to start
    with contextlib.closing(LeaderClient([contact], access=access)) as client:
        is_member = address.id in wait_for_stable_members(client, MEMBERSHIP_CHANGE_TIMEOUT_S)
        if is_member and (registered := _find_conflicting_address(client, address)):
            raise ConfigError(
                f"this node is registered at {registered}, not {address}. Start it at the registered address, or "
                f"remove it ({format_command('cluster remove', address.id)}) and join again"
            )


def _find_conflicting_address(client: LeaderClient, address: NodeAddress) -> str:
    """Return the member's registered address if it differs from `address`, or else ""."""
    with contextlib.suppress(GlassraftError):
        _, members = fetch_members(client)
        registered, _ = members[address.id]
        if _addresses_differ(host_port.parse_address(registered), address):
            return registered
    return ""


def _addresses_differ(known: tuple[str, int], address: NodeAddress) -> bool:
    """Return True if two addresses resolve to different endpoints, and False if either cannot be resolved."""
    with contextlib.suppress(OSError, UnicodeError):
        return _resolve_addresses(*known).isdisjoint(_resolve_addresses(address.host, address.port))
    return False


def _resolve_addresses(host: str, port: int) -> set[Any]:
    return {found[4] for found in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)}


def start_join_thread(
    address: NodeAddress, cluster_id: str, contact: tuple[str, int], access: ClientCredentials
) -> None:
    """Start a thread that requests membership until this node is a voter. It has no effect on an existing voter.

    A removed member can rejoin with its old files, because it has kept its Raft state like a node that was offline.
    """

    def request_membership() -> None:
        client = LeaderClient([contact], access=access)
        client.refresh_members()  # the contact node may be about to leave
        try:
            if fetch_cluster_id(contact, JOIN_TIMEOUT_S, access, log) != cluster_id:
                raise ConfigError(
                    f"this node's data files belong to a different cluster than {host_port.format_address(*contact)}: "
                    "move them away first"
                )
            add_server(client, address.id, (address.host, address.port), JOIN_TIMEOUT_S, log)
            log("joined the cluster as a voting member")
        except GlassraftError as error:
            if not (isinstance(error, Fault) and error.name == "already_member"):
                log(f"could not join the cluster: {error}")
        finally:
            client.close()

    def log(text: str) -> None:
        log_info(f"{address.name}: {text}")

    threading.Thread(target=request_membership, name="join", daemon=True).start()
