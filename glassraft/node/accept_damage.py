"""`node.py --accept-damage`: resuming service from a suspect node, because no node can repair it.

The node asks the others for their copies, and continues only if its own is the best. If only its queue file is suspect
and it can win an election, it uses that file, and sends snapshots to the others. Otherwise it may have forgotten a
vote, so it starts a new cluster, as in forced_recovery.py. storage/salvage.py changes the files.
"""

import time
from collections.abc import Collection, Mapping
from typing import Any

from glassraft.auth.credentials import load_user_credentials
from glassraft.config import Config
from glassraft.errors import ConfigError
from glassraft.jobqueue.machine.cluster_ids import make_new_cluster_id_for_restore
from glassraft.node.forced_recovery import check_node_unreachable, fetch_survivor_state
from glassraft.node.repair_record import delete_repair_record
from glassraft.raft.messages import LogPosition
from glassraft.service.repair_status import is_suspect, parse_copy_position
from glassraft.storage import salvage
from glassraft.storage.node_files_copy import NodeFilesCopy, copy_node_files, read_row
from glassraft.storage.node_identity import DamagedFile, Identity
from glassraft.storage.repair import SalvagedCluster, salvage_cluster
from glassraft.util import host_port
from glassraft.util.non_raising_logging import log_warning
from glassraft.util.suggested_commands import format_command

States = Mapping[int, Mapping[str, Any]]


def accept_damage(config: Config, id: int, lost: Collection[int], host: str = "", port: int = 0) -> None:
    """Verify a suspect node's files as far as possible, and make them usable. Raises `ConfigError`.

    Every other voter must respond or be listed in `lost`. `host` and `port` override the address in a new cluster.
    """
    raft_file, record_file = config.raft_file(id), config.repair_file(id)
    cluster = salvage_cluster(raft_file)
    if cluster is None:
        raise ConfigError(f"{config.folders.data} has no readable files of n{id}: use another node or a backup")
    own_address = cluster.addresses.get(id) or config.addresses()[config.node(id).id]
    states = _fetch_states(config, id, cluster, lost)
    with copy_node_files(config.folders.data, id) as copy:
        has_intact_raft_file = not copy.raft.has_problem and not record_file.exists()
        if copy.retired_by is not None or (has_intact_raft_file and not copy.queue.has_problem):
            raise ConfigError(f"n{id} has no damage to accept: start it without --accept-damage")
        doubts: list[str] = []
        try:
            verified, position = salvage.verify_copy(copy, doubts.append)
        except DamagedFile as damage:
            export = format_command("inspect", config.folders.data, "--id", id, "--export")
            raise ConfigError(
                f"n{id} has no usable copy of the queue ({copy.describe_error(damage)}): use another node and add "
                f"--recover {id}, or restore a backup. `{export}` prints the readable jobs"
            ) from damage
        _check_copy_is_best(id, position, states, cluster.voters)
        _report(id, copy, position, doubts)
        if has_intact_raft_file and _can_lead_with_own_queue(copy, position, states, cluster.voters):
            return salvage.accept_queue_file(config.folders.data / copy.queue.name)
        members = {each: host_port.format_address(*address) for each, address in cluster.addresses.items()}
        address = host_port.format_address(host or own_address[0], port or own_address[1])
        old = Identity(cluster.cluster_id, config.cluster, id, members)
        new = Identity(make_new_cluster_id_for_restore(cluster.cluster_id), config.cluster, id, {id: address})
        kept_in = salvage.rebuild_as_new_cluster(raft_file, verified, old, new, time.time_ns() // 1_000_000)
    delete_repair_record(record_file)
    log_warning(
        f"n{id} continues as a new cluster, and its old files are kept in {kept_in}. To add another node, move that "
        f"node's files away and run {format_command('node --id N --join', address)}"
    )
    return None


def _fetch_states(config: Config, id: int, cluster: SalvagedCluster, lost: Collection[int]) -> States:
    """Return the responses to State of the other voters. This node and the lost ones must not be running."""
    access, states = load_user_credentials(config), {}
    for node, address in sorted(cluster.addresses.items()):
        if node == id:
            try:
                check_node_unreachable(id, address, cluster.cluster_id, access)
            except ConfigError:
                raise ConfigError(f"n{id} is running: stop it first") from None
        elif node in lost:
            check_node_unreachable(node, address, cluster.cluster_id, access)
        elif node in cluster.voters:
            states[node] = fetch_survivor_state(node, address, cluster.cluster_id, access)
    return states


def _check_copy_is_best(id: int, position: LogPosition, states: States, voters: Collection[int]) -> None:
    intact = [node for node, state in states.items() if not is_suspect(state)]
    if 2 * len(intact) > len(voters) or any(state["leader_id"] not in (0, id) for state in states.values()):
        raise ConfigError(f"the other nodes can repair n{id}: start it without --accept-damage")
    for node, state in sorted(states.items(), key=lambda item: parse_copy_position(item[1]), reverse=True):
        theirs = parse_copy_position(state)
        if theirs > position or (theirs == position and node in intact):
            option = ("--recover", "IDS") if node in intact else ("--accept-damage",)
            raise ConfigError(
                f"n{node} has a better copy, which ends at entry {theirs.index} of term {theirs.term}: start n{id} "
                f"without --accept-damage. If no leader is elected, stop n{node} and run "
                + format_command("node --id", node, *option)
            )


def _can_lead_with_own_queue(
    copy: NodeFilesCopy, position: LogPosition, states: States, voters: Collection[int]
) -> bool:
    """Return whether the queue file continues into the log, and a majority would vote for that log."""
    (base,) = read_row(copy.raft_file, "SELECT idx FROM snapshot", int)
    supporters = [
        state
        for state in states.values()
        if state["repair"].get("stage", "snapshot") == "snapshot"
        and (state["last_log_term"], state["last_log_index"]) <= position
    ]
    return base <= position.index and 2 * (len(supporters) + 1) > len(voters)


def _report(id: int, copy: NodeFilesCopy, position: LogPosition, doubts: list[str]) -> None:
    problems = [f"{file.name}: {file.problem}" for file in (copy.raft, copy.queue) if file.problem]
    log_warning(
        f"n{id} resumes from entry {position.index} of term {position.term}. The queue's structure and the task name, "
        "arguments and result of each of its jobs are verified"
    )
    for text in (*problems, *doubts):
        log_warning(f"n{id}: not verified: {text}")
