"""Functions that create the components of a node from its configuration and its files. node.py connects them."""

import os
import random
import shutil
import time
from collections.abc import Callable
from functools import partial

from glassraft import __version__
from glassraft.config import Config, NodeAddress
from glassraft.events.writer import EventWriter
from glassraft.node.node_event_writer import NodeEventWriter
from glassraft.node.repair import NodeRepair
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings
from glassraft.replica.cluster_clock import ClusterClock
from glassraft.replica.disk_space_monitor import DiskSpace, DiskSpaceMonitor
from glassraft.replica.event_recorder import EventRecorder
from glassraft.replica.job_completion_waiters import JobWaiters
from glassraft.replica.loop_inputs import Input
from glassraft.replica.network_fault_injection import InjectedNetworkFaults
from glassraft.replica.node_status_reports import node_state_for_event_log
from glassraft.replica.peer_connections import MAX_SMALL_MESSAGE_BYTES, Peer, PeerNetwork
from glassraft.replica.replica import Replica
from glassraft.replica.snapshots import BackgroundThread, SnapshotManager
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.storage.address_overrides import load_address_overrides
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.snapshot_file import SnapshotPaths
from glassraft.util import host_port

EVENTS_IN_MEMORY = 16_384
"""Number of recent events that a node keeps in memory to serve the Events RPC."""

CLOCK_SAMPLE_TTL_HEARTBEATS = 5

MAX_PIPELINED_BATCHES = 8
"""Batches in flight to a follower on a slow link. An entry waits for at most this fraction of a round trip."""

DEFERRED_REPLICATION_INTERVAL_S = 0.03
"""With `raft.fewer_messages`, seconds between batches for followers that the majority does not need.

The interval spans many commits but is short compared with an election.
"""


class SystemClock:
    """The host's real clocks. The simulator substitutes virtual ones."""

    monotonic = staticmethod(time.monotonic)

    @staticmethod
    def wall_ms() -> int:
        """Return the milliseconds since the Unix epoch."""
        return time.time_ns() // 1_000_000


def create_replica(
    config: Config,
    server_class: type[Server],
    files: NodeFiles,
    network: PeerNetwork,
    snapshots: SnapshotManager,
    event_writer: EventWriter,
    job_waiters: JobWaiters,
) -> Replica:
    """Create the Raft server and connect it to the disk, the job queue, the network and the clocks."""
    id, clock = files.raft.identity.node_id, SystemClock()
    return Replica(
        make_server=partial(
            server_class,
            id,
            (),
            random=random.Random(),
            now=clock.monotonic(),
            hard_state=files.raft.hard_state,
            log=files.log,
            applied=files.queue.machine.applied_index,
            history=files.raft.load_configurations(),
            settings=raft_settings(config),
            read_chunk=snapshots.read_outgoing_chunk,
            needs_snapshot=files.needs_snapshot,
            joined_after=files.raft.joined_after,
        ),
        disk=files.raft,
        queue=files.queue,
        network=network,
        clock=clock,
        cluster_clock=ClusterClock(id, (), CLOCK_SAMPLE_TTL_HEARTBEATS * config.timings.heartbeat_s + 1.0),
        make_recorder=lambda replica: EventRecorder(
            id, event_writer, lambda: replica.server.current_term, incarnation=f"{clock.wall_ms():x}"
        ),
        job_notifier=job_waiters,
        snapshots=snapshots,
        addresses=files.raft.load_addresses(),
        read_addresses=load_address_overrides(files.raft.path, files.raft.identity.cluster_id).parse_addresses,
        set_peers=network.set_peers,
        disk_monitor=DiskSpaceMonitor(
            partial(_measure_disk_space, files), config.disk.min_free_bytes, config.disk.min_free_percent
        ),
    )


def raft_settings(config: Config) -> Settings:
    """Return the Raft settings that correspond to the cluster configuration."""
    shortest_s, longest_s = config.timings.election_timeout_s
    return Settings(
        heartbeat_s=config.timings.heartbeat_s,
        election_shortest_s=shortest_s,
        election_longest_s=longest_s,
        batch_entries=config.limits.max_batch_entries,
        batch_bytes=config.limits.max_batch_bytes,
        kept_entries=config.limits.kept_log_entries,
        kept_for_snapshot=config.limits.kept_for_snapshot_entries,
        compact_entries=min(Settings().compact_entries, max(1, config.limits.kept_log_entries // 10)),
        chunk_bytes=min(Settings().chunk_bytes, config.limits.max_batch_bytes),
        pre_vote=config.raft.pre_vote,
        lease_reads=config.raft.lease_reads,
        pipeline_batches=MAX_PIPELINED_BATCHES,
        pipeline_bytes=MAX_SMALL_MESSAGE_BYTES,
        rest_every_s=DEFERRED_REPLICATION_INTERVAL_S if config.raft.fewer_messages else 0.0,
    )


def _measure_disk_space(files: NodeFiles) -> DiskSpace:
    disk = shutil.disk_usage(files.queue.database_path.parent)
    reusable = files.queue.free_bytes() + files.raft.free_bytes()
    return DiskSpace(files.queue.used_bytes(), disk.free, disk.total, reusable)


def create_network(
    files: NodeFiles, links: InjectedNetworkFaults, access: ClientCredentials, enqueue: Callable[[Input], None]
) -> PeerNetwork:
    """Create the connections to the peers. They pass each reply to `enqueue`."""
    identity = files.raft.identity
    connect = partial(
        Peer, node=identity.node_id, cluster_id=identity.cluster_id, enqueue=enqueue, links=links, access=access
    )
    return PeerNetwork(links=links, make_peer=lambda id, address: connect(id, *address))


def create_snapshot_manager(files: NodeFiles, thread: BackgroundThread) -> SnapshotManager:
    paths = SnapshotPaths(files.raft.path)
    return SnapshotManager(paths, files.raft.identity, files.queue, thread.submit, files.suspect_queue)


def create_event_writer(
    config: Config, files: NodeFiles, links: InjectedNetworkFaults, repair: NodeRepair, replica: Callable[[], Replica]
) -> EventWriter:
    """Create the node's event log. `replica` is a function because the replica is created later, with this log."""
    id = files.raft.identity.node_id
    return NodeEventWriter(
        config,
        id,
        ring=EVENTS_IN_MEMORY,
        whole_state=lambda: (
            node_state_for_event_log(replica())
            | {
                "cut": sorted(links.disconnected_peers),
                "ways": links.to_event_log_rows(id),
                "cluster_id": files.raft.identity.cluster_id,
                "repair": repair.status.summary,
            }
        ),
    )


def log_start_event(
    event_writer: EventWriter, config: Config, address: NodeAddress, replica: Replica, repair: NodeRepair
) -> None:
    server = replica.server
    names = {str(id): host_port.format_address(*at) for id, at in replica.addresses.items() if id in server.members}
    event_writer.write(
        "start",
        server.current_term,
        pid=os.getpid(),
        version=__version__,
        host=address.host,
        port=address.port,
        cluster=config.cluster,
        members=list(server.configuration.voters),
        names=names,
        reason="started",
        **repair.begin_run(),
    )
