"""`--new-addresses`: moving some or all members of a cluster to the addresses in config.json.

Raft's safety does not depend on addresses. A request is valid for whichever member receives it, and a node discards
a reply that comes from a different member than it expected. A wrong or swapped address therefore only makes a member
unreachable. The set of members does matter, so it must stay the same. storage/address_overrides.py explains how the
new addresses take precedence over those in the log.
"""

import argparse
import contextlib
import ssl
import time
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import NamedTuple

from glassraft.auth.credentials import load_server_tls_context
from glassraft.config import Config
from glassraft.errors import ConfigError, StorageError
from glassraft.node.bootstrap import reject_loopback_address
from glassraft.node.repair_record import find_repair_record
from glassraft.raft.configuration import Address, parse_addresses
from glassraft.rpc.sockets import strip_ipv6_zone
from glassraft.rpc.tls import CA_FILE_NAME, make_client_context
from glassraft.storage.address_overrides import (
    AddressOverrides,
    load_address_overrides,
    parse_configuration_time_ms,
    save_address_overrides,
)
from glassraft.storage.node_identity import DamagedFile, MissingOrMismatchedFile
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.repair import salvage_cluster
from glassraft.storage.stored_membership import read_stored_membership
from glassraft.util import host_port
from glassraft.util.non_raising_logging import log_info, log_warning
from glassraft.util.suggested_commands import format_command


class KnownCluster(NamedTuple):
    """A node's cluster ID, the members that it knows, and the cluster time of the last membership change, or 0."""

    cluster_id: str
    members: Collection[int]
    changed_ms: int = 0


def apply_new_addresses_option(config: Config, options: argparse.Namespace) -> None:
    """Check and store the addresses in config.json if node.py has `--new-addresses`. Raises `ConfigError`."""
    id = options.id
    if not options.new_addresses:
        return
    if options.join or options.recover or options.host or options.port or (options.new is not None):
        raise ConfigError(
            "--new-addresses is for a member with existing files, and takes the addresses from the configuration: "
            "omit --new, --join, --recover, --host and --port"
        )
    known = read_known_cluster(config, id)
    if known is None:
        raise ConfigError(
            f"{config.folders.data} has no readable files of n{id}, so it has no addresses to change: move its data "
            f"directory there, or correct folders.data in {config.path}"
        )
    if not _has_stored_addresses(config, id, known.cluster_id):  # The members may have changed since then.
        check_same_members(config, known.members)
    check_new_address(config, id)
    store_new_addresses(config, id, known)
    log_info(f"n{id} uses the addresses in {config.path}; later starts do not need --new-addresses")


def read_known_cluster(config: Config, id: int) -> KnownCluster | None:
    """Return the cluster ID and the members that a stopped node's files record.

    The node may be in the middle of a repair, and its files may be damaged. Return None if it has no files.
    """
    raft_file = config.raft_file(id)
    if record := find_repair_record(config, id):
        return KnownCluster(record.cluster_id, {id, *map(int, record.addresses)})
    with contextlib.suppress(DamagedFile, MissingOrMismatchedFile):  # The node reports these when it opens the file.
        if raft_file.exists():
            stored = read_stored_membership(raft_file)
            members = parse_addresses(stored.configuration)
            return KnownCluster(stored.cluster_id, members, parse_configuration_time_ms(stored.configuration))
    salvaged = salvage_cluster(raft_file)
    return None if salvaged is None else KnownCluster(salvaged.cluster_id, salvaged.addresses)


def _has_stored_addresses(config: Config, id: int, cluster_id: str) -> bool:
    with contextlib.suppress(StorageError):
        return load_address_overrides(config.raft_file(id), cluster_id).addresses == config.addresses()
    return False


def check_same_members(config: Config, members: Collection[int]) -> None:
    """Raise `ConfigError` unless config.json lists exactly the nodes `members`."""
    if not members:
        raise ConfigError("this node has not joined its cluster yet: start it with --join instead of --new-addresses")
    if set(members) != set(config.members()):
        stored, listed = (", ".join(f"n{id}" for id in sorted(ids)) for ids in (members, config.members()))
        raise ConfigError(
            f"--new-addresses changes only addresses, but the stored members are {stored}, and {config.path} lists "
            f"{listed}: list exactly the stored members. If this node has missed a membership change, repeat "
            "--new-addresses with the current members once it has caught up"
        )


def check_new_address(config: Config, id: int) -> None:
    """Raise `ConfigError` if the other nodes could not connect to a node at its address in config.json."""
    reject_loopback_address(config, id)
    host = config.node(id).host
    if config.tls is not None and (problem := _find_certificate_problem(config, config.tls, id)):
        command = format_command("certs", config.tls, "--node", f"{id}={host}", "--config", config.path)
        raise ConfigError(
            f"the other nodes would reject {config.tls / f'node-{id}.pem'} ({problem}): create a certificate for "
            f"{host} with `{command}` on the host that has authority.key"
        )


def _find_certificate_problem(config: Config, directory: Path, id: int) -> str:
    """Verify a node's certificate as a peer would, in a handshake in memory. Return "" if it is accepted."""
    server_context = load_server_tls_context(config, id)
    assert server_context is not None
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    try:
        host = strip_ipv6_zone(config.node(id).host)
        client = make_client_context(directory / CA_FILE_NAME).wrap_bio(to_client, to_server, server_hostname=host)
        server = server_context.wrap_bio(to_server, to_client, server_side=True)
        for side in (client, server) * 3:
            with contextlib.suppress(ssl.SSLWantReadError):
                side.do_handshake()
    except ssl.SSLCertVerificationError as error:
        return error.verify_message.rstrip(".")
    except OSError:
        pass  # The node reports an unusable authority.pem when it starts.
    return ""


def store_new_addresses(config: Config, id: int, known: KnownCluster) -> None:
    """Make the addresses in config.json override all that a stopped node has stored or will get from older entries."""
    changed_ms = max(time.time_ns() // 1_000_000, known.changed_ms + 1)  # This host's clock may be behind.
    save_address_overrides(config.raft_file(id), known.cluster_id, AddressOverrides(config.addresses(), changed_ms))


def warn_if_addresses_are_ignored(config: Config, raft: RaftStore) -> None:
    """Warn if config.json lists a member at an address other than the stored one.

    The node keeps using the stored addresses. Until the first membership change, such a difference is an error instead,
    which `check_addresses_unchanged` raises when the node opens its files.
    """
    addresses = raft.load_addresses()
    members = {id: addresses[id] for id in raft.load_configurations()[-1][1].members if id in addresses}
    if moved := describe_moved_members(config, members):
        log_warning(
            f"n{raft.identity.node_id}: {config.path} lists {moved}. The stored addresses remain in use. If the "
            "members have moved, start every node once with --new-addresses"
        )


def describe_moved_members(config: Config, stored: Mapping[int, Address]) -> str:
    """Describe the addresses in config.json that differ from the `stored` ones. Return "" if the members differ."""
    if stored.keys() != set(config.members()):
        return ""
    old = {id: host_port.format_address(*address) for id, address in stored.items()}
    return ", ".join(
        f"{node.name} at {node} instead of {old[node.id]}"
        for node in config.nodes
        if host_port.normalise_address(str(node)) != host_port.normalise_address(old[node.id])
    )
