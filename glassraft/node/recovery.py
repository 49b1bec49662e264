"""A majority is lost for good: the survivor that knows most goes on as a new cluster of one, which others join.

`python node.py --id 2 --recover 1,3` on its machine. Only whoever gives the command can know that nodes are lost; what
can be checked is checked here. Next: storage/recovery.py, what is stored; retiring.py, who keeps the old nodes out.
"""

import contextlib
import time
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Final

from glassraft.auth.credentials import own_access
from glassraft.config import Config
from glassraft.errors import ConfigError, GlassraftError
from glassraft.jobqueue.machine.initial_state import restored_cluster_id
from glassraft.node.bootstrap_server import identity_of
from glassraft.raft.configuration import Address
from glassraft.raft.messages import LogPosition
from glassraft.rpc.client import ConnectionFailed, call_once
from glassraft.rpc.client_credentials import Access
from glassraft.rpc.faults import Fault
from glassraft.storage import node_files, recovery
from glassraft.storage.identity import Identity, read_identity
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.snapshot_file import SnapshotNames
from glassraft.util import host_port
from glassraft.util.diagnostics import log_info

ASK_TIMEOUT_S: Final = 2.0


def lost_nodes(text: str) -> set[int]:
    """The ids in "1,3". Raises ConfigError."""
    try:
        return {int(id.strip().removeprefix("n")) for id in text.split(",")}
    except ValueError:
        raise ConfigError(
            f"--recover takes the ids of the nodes that are lost, such as 1,3, not {text!r}"
        ) from None


def recover(config: Config, id: int, lost: Collection[int], host: str = "", port: int = 0) -> None:
    """Make this node's files those of a new cluster, which has all that they hold, and forget nothing before that.

    It serves at `host` and `port`, at what config.json says instead of that, or where it did. Raises ConfigError where
    the old cluster may still go on, or another survivor knows more.
    """
    raft_file, access = config.raft_file(id), own_access(config)
    stored = read_identity(raft_file)
    identity = replace(identity_of(config, id, ""), members=stored.members if stored else {})
    with contextlib.closing(node_files.open_files(raft_file, identity)) as files:
        old = files.raft.identity.cluster_id
        voters = set(files.raft.load_history()[-1][1].voters)
        addresses = files.raft.load_addresses()
        given_up = {node.node_id for node in recovery.left_behind(files.raft.connection)}
        if given_up - voters >= set(lost):
            raise ConfigError(f"n{id} has been recovered already: start it without --recover")
        _check_lost(id, voters, lost)
        for each in sorted(voters - {id}):
            if each in lost:
                _refuse_if_there(each, addresses[each], old, access)
            else:
                _refuse_if_ahead(each, addresses[each], old, files.log.last, access)
        _apply_all(files)
        log_info(_what_may_be_lost(id, lost, files))
        now_ms = time.time_ns() // 1_000_000
        served = addresses[id]
        if files.raft.identity.members:  # of which config.json has a say
            served = config.node(id).host, config.node(id).port
        members = {id: host_port.to_text(host or served[0], port or served[1])}
        identity = Identity(restored_cluster_id(old), config.cluster, id, members)
        base, queue_file = recovery.copy_queue(files.queue.path, SnapshotNames(raft_file), identity, now_ms)
        files.raft.go_on_alone(identity, base, queue_file)


def _check_lost(id: int, voters: Collection[int], lost: Collection[int]) -> None:
    strangers = sorted(set(lost) - set(voters))
    if id not in voters or id in lost or strangers:
        others = ", ".join(f"n{each}" for each in sorted(voters))
        raise ConfigError(
            f"n{id} goes on without voters of its cluster, which are {others}: name those that are lost"
        )
    left = len(voters) - len(lost)
    if left > len(voters) // 2:
        raise ConfigError(
            f"{left} of {len(voters)} nodes are left, which is a majority: start them, and they go on by themselves"
        )


def _refuse_if_there(id: int, address: Address, cluster: str, access: Access) -> None:
    """Whoever accepts a connection there, and does not say that he belongs to another cluster, may be the lost node."""
    try:
        if call_once(address, "Ping", timeout_s=ASK_TIMEOUT_S, access=access)["cluster"] != cluster:
            return
    except ConnectionFailed as failure:
        if not failure.sent:
            return
    except Fault:
        pass
    raise ConfigError(
        f"n{id} is not lost: something answers at {host_port.to_text(*address)}. If it is to be given up, stop it first"
    )


def _refuse_if_ahead(id: int, address: Address, cluster: str, last: LogPosition, access: Access) -> None:
    """Another survivor runs, and says where its log ends."""
    name = f"n{id} at {host_port.to_text(*address)}"
    try:
        state: Mapping[str, int | str]
        state = call_once(address, "State", timeout_s=ASK_TIMEOUT_S, access=access)
    except GlassraftError as error:
        raise ConfigError(
            f"{name} is not named as lost, and does not say what it has ({error}): start it, or name it, too"
        ) from error
    if state["cluster"] != cluster:
        raise ConfigError(f"{name} belongs to another cluster: name n{id} as lost")
    theirs = LogPosition(int(state["last_log_term"]), int(state["last_log_index"]))
    if theirs > last:
        raise ConfigError(
            f"{name} knows more: its log ends with entry {theirs.index} of term {theirs.term}, and this one with "
            f"{last.index} of {last.term}. Recover there"
        )


def _apply_all(files: NodeFiles) -> None:
    """Also what was not known to be committed: it may have been acknowledged."""
    last = files.log.last.index
    while files.queue.machine.applied_index < last:
        files.queue.apply(files.raft.read_some(files.queue.machine.applied_index + 1, last))
        files.queue.commit()


def _what_may_be_lost(id: int, lost: Collection[int], files: NodeFiles) -> str:
    seen = time.strftime("%Y-%m-%d %H:%M:%S %z", time.localtime(files.queue.machine.now_ms / 1_000))
    names = " and ".join(f"n{each}" for each in sorted(lost))
    return (
        f"n{id} goes on without {names}, as a new cluster. Its log ends with entry {files.log.last.index}, of {seen}: "
        f"what only {names} had is lost, though it may have been acknowledged"
    )
