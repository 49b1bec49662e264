"""Forced recovery after a majority is permanently lost: the most up-to-date survivor becomes a one-node cluster.

The operator runs `python node.py --id 2 --recover 1,3` on that survivor's host, and other nodes then join it. Only
the operator can know that nodes are lost, but this module checks what it can. storage/forced_recovery.py rewrites the
files, and post_recovery_fencing.py stops old nodes that return.
"""

import contextlib
import time
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any, Final

from glassraft.auth.credentials import load_user_credentials
from glassraft.config import Config
from glassraft.errors import ConfigError, GlassraftError
from glassraft.jobqueue.machine.cluster_ids import make_new_cluster_id_for_restore
from glassraft.node.bootstrap import node_identity_from_config
from glassraft.raft.configuration import Address
from glassraft.raft.messages import LogPosition
from glassraft.rpc.client import ConnectionFailed, call_once
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.storage import forced_recovery, node_files
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.node_identity import DamagedFile, Identity, read_identity_from_file
from glassraft.storage.snapshot_file import SnapshotPaths
from glassraft.util import host_port
from glassraft.util.non_raising_logging import log_info, log_warning
from glassraft.util.suggested_commands import format_command

RPC_TIMEOUT_S: Final = 2.0


def parse_lost_nodes(text: str) -> set[int]:
    """Parse a list of node IDs such as "1,3", or raise `ConfigError`."""
    try:
        return {int(id.strip().removeprefix("n")) for id in text.split(",")}
    except ValueError:
        raise ConfigError(f"--recover expects the IDs of the lost nodes, such as 1,3, not {text!r}") from None


def recover_as_single_node(config: Config, id: int, lost: Collection[int], host: str = "", port: int = 0) -> None:
    """Convert this node's files into those of a new one-node cluster. No data is discarded until that is complete.

    The node's address is `host` and `port` if given, or else the one in config.json, or else its previous
    address. Raise `ConfigError` if the old cluster could still make progress or another survivor's log is more up
    to date.
    """
    raft_file, access = config.raft_file(id), load_user_credentials(config)
    with contextlib.closing(_open_intact_files(config, id)) as files:
        old_cluster_id = files.raft.identity.cluster_id
        voters = set(files.raft.load_configurations()[-1][1].voters)
        addresses = files.raft.load_addresses()
        abandoned = {node.node_id for node in forced_recovery.read_excluded_nodes(files.raft.connection)}
        if abandoned - voters >= set(lost):
            raise ConfigError(f"n{id} has already been recovered: start it without --recover")
        _check_majority_lost(id, voters, lost)
        for voter in sorted(voters - {id}):
            if voter in lost:
                for address in sorted({addresses[voter], config.addresses().get(voter, addresses[voter])}):
                    check_node_unreachable(voter, address, old_cluster_id, access)
            else:
                _check_peer_log_not_ahead_of_ours(voter, addresses[voter], old_cluster_id, files.log.last, access)
        _apply_log_including_uncommitted(files)
        _warn_of_possible_data_loss(id, lost, files)
        now_ms = time.time_ns() // 1_000_000
        address = addresses[id]
        if files.raft.identity.members:  # an initial member, whose address comes from config.json
            address = config.node(id).host, config.node(id).port
        members = {id: host_port.format_address(host or address[0], port or address[1])}
        identity = Identity(make_new_cluster_id_for_restore(old_cluster_id), config.cluster, id, members)
        base, queue_file = forced_recovery.copy_queue_for_new_cluster(
            files.queue.database_path, SnapshotPaths(raft_file), identity, now_ms
        )
        files.raft.force_new_cluster(identity, base, queue_file)


def _open_intact_files(config: Config, id: int) -> NodeFiles:
    """Open and verify all of a node's files, or raise `ConfigError`. Every later member would inherit any damage."""
    remedy = (
        "recover another survivor (list this one as lost), restore a backup, or add --accept-damage. "
        f"`{format_command('inspect', config.folders.data, '--id', id, '--export')}` prints the jobs that are readable"
    )
    if config.repair_file(id).exists():
        raise ConfigError(f"--recover cannot use n{id}, which is being repaired: {remedy}")
    try:
        stored = read_identity_from_file(config.raft_file(id))
        identity = replace(node_identity_from_config(config, id, ""), members=stored.members if stored else {})
        return node_files.open_files(config.raft_file(id), identity, thorough=True)
    except DamagedFile as damage:
        raise ConfigError(
            f"--recover cannot use n{id}: {damage}. Start it once without --recover, in case it can repair itself. "
            f"Otherwise {remedy}"
        ) from damage


def _check_majority_lost(id: int, voters: Collection[int], lost: Collection[int]) -> None:
    non_voters = sorted(set(lost) - set(voters))
    if id not in voters or id in lost or non_voters:
        voter_names = ", ".join(f"n{each}" for each in sorted(voters))
        raise ConfigError(
            f"--recover must run on a voter and list only other voters, but the voters of n{id}'s cluster are "
            f"{voter_names}: list the ones that are lost"
        )
    survivors = len(voters) - len(lost)
    if survivors > len(voters) // 2:
        raise ConfigError(
            f"{survivors} of {len(voters)} nodes remain, which is a majority: start them, and the cluster resumes "
            "without --recover"
        )


def check_node_unreachable(id: int, address: Address, cluster: str, access: ClientCredentials) -> None:
    """Raise `ConfigError` if a node that the operator declared lost still accepts connections for this cluster."""
    try:
        if call_once(address, "Ping", timeout_s=RPC_TIMEOUT_S, access=access)["cluster"] != cluster:
            return
    except ConnectionFailed as failure:
        if not failure.sent:
            return
    except Fault:
        pass
    raise ConfigError(
        f"n{id} is not lost: a process responds at {host_port.format_address(*address)}. To abandon that node, stop "
        "it first"
    )


def fetch_survivor_state(id: int, address: Address, cluster: str, access: ClientCredentials) -> Mapping[str, Any]:
    """Return the response to State of a node that is not listed as lost, or raise `ConfigError`."""
    name = f"n{id} at {host_port.format_address(*address)}"
    try:
        state: Mapping[str, Any] = call_once(address, "State", timeout_s=RPC_TIMEOUT_S, access=access)
    except GlassraftError as error:
        raise ConfigError(
            f"{name} is not listed as lost, but did not report its log ({error}): start it, or add it to --recover"
        ) from error
    if state["cluster"] != cluster:
        raise ConfigError(f"{name} belongs to another cluster: add n{id} to --recover")
    return state


def _check_peer_log_not_ahead_of_ours(
    id: int, address: Address, cluster: str, last: LogPosition, access: ClientCredentials
) -> None:
    """Raise `ConfigError` if another surviving node does not respond, or has a more up-to-date log than this node."""
    name, state = f"n{id} at {host_port.format_address(*address)}", fetch_survivor_state(id, address, cluster, access)
    peer_last = LogPosition(int(state["last_log_term"]), int(state["last_log_index"]))
    if peer_last > last:
        raise ConfigError(
            f"{name} has a more up-to-date log: it ends at index {peer_last.index} in term {peer_last.term}, and this "
            f"node's log ends at index {last.index} in term {last.term}. Run --recover on that node instead"
        )


def _apply_log_including_uncommitted(files: NodeFiles) -> None:
    """Apply every log entry, including those that are not known to be committed.

    The lost majority may have committed and acknowledged them.
    """
    last = files.log.last.index
    while files.queue.machine.applied_index < last:
        files.queue.apply_entries(files.raft.read_entries_up_to_size(files.queue.machine.applied_index + 1, last))
        files.queue.commit_transaction()


def _warn_of_possible_data_loss(id: int, lost: Collection[int], files: NodeFiles) -> None:
    last_time = time.strftime("%Y-%m-%d %H:%M:%S %z", time.localtime(files.queue.machine.now_ms / 1_000))
    names = " and ".join(f"n{each}" for each in sorted(lost))
    last = files.log.last
    log_info(f"n{id} continues as a new cluster without {names}. Its log ends at index {last.index} ({last_time})")
    log_warning(
        f"n{id}: its log ends at entry {last.index} of term {last.term}. Entries stored only on {names} are lost, even "
        f"if they were acknowledged. If their files are still readable, `{format_command('inspect DATA_DIRECTORY')}` "
        "shows whether their logs go further, and --export prints their jobs"
    )
