"""Run one node of a Glassraft cluster: an XML-RPC server that takes part in Raft and serves the job queue.

To learn how a node works, read examples/minimal_node.py first. It is a whole node in 250 lines, and
docs/tutorials/minimal-node.md lists what this production node adds to it.

    python node.py --id 1                  start the node that has ID 1 in config.json
    python node.py --id 1 --new            start the node for the first time and create its files
    python node.py --id 1 --new --from FILE
                                           as --new, but restore a backup; give every node the same file
    python node.py --id 1 --new-addresses  the members have moved to the addresses that config.json now lists
    python node.py --id 2 --recover 1,3    n1 and n3 are permanently lost: form a new cluster from n2's data
    python node.py --id 2 --accept-damage  every node is suspect: verify n2's data as far as possible, and use it
    python node.py --id 6 --join 127.0.0.1:7401 --port 7406
                                           add a new node to the cluster that has a member at that address
    python node.py --id 1 --raft FILE      run a Raft from the lab, with its own data directory next to FILE

`python cluster.py` starts all nodes. This file assembles one of them. `Node._create_rpc_server` creates the
XML-RPC server and registers RequestVote, AppendEntries and the other methods. The RPC handlers are in
glassraft/service/, the Raft loop is in glassraft/replica/ and the Raft algorithm is in glassraft/raft/. If a
file turns out to be damaged, the node stops, repairs it (glassraft/node/repair.py) and starts again in this process.

Exit status: 0 clean stop; 2 invalid arguments or config.json, or data files that this node must not use; 3 the
port is in use or the address is not available (yet); 4 disk failure; 70 a bug, such as a violated invariant.
"""

import glassraft.startup_guard  # noqa: F401  # must be first: it checks the Python version

# isort: split
import argparse
import os
import random
import shutil
import sys
import threading
import time
from collections.abc import Mapping
from contextlib import nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import Any

from glassraft import __version__
from glassraft.auth.credentials import (
    load_access_policy,
    load_peer_credentials,
    load_server_tls_context,
    load_user_credentials,
)
from glassraft.config import Config, NodeAddress
from glassraft.config.reader import load_with_student_raft
from glassraft.errors import ConfigError, GlassraftError, StorageError
from glassraft.events.writer import EventWriter
from glassraft.node.accept_damage import accept_damage
from glassraft.node.address_change import apply_new_addresses_option, warn_if_addresses_are_ignored
from glassraft.node.bootstrap import bootstrap_node
from glassraft.node.data_owner import run_as_data_owner
from glassraft.node.forced_recovery import parse_lost_nodes, recover_as_single_node
from glassraft.node.os_limits import configure_malloc, raise_open_file_limit
from glassraft.node.post_recovery_fencing import start_fencing_old_nodes
from glassraft.node.repair import NodeRepair
from glassraft.node.scrubber import Scrubber
from glassraft.node.shutdown import (
    EXIT_REJECTED,
    ShutdownRequest,
    exit_status_for,
    install_signal_handlers,
    shut_down_with_parent,
)
from glassraft.node.student_raft import describe_raft, refusing_rpc_handlers, reject_options
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings
from glassraft.replica.cluster_clock import ClusterClock
from glassraft.replica.disk_space_monitor import DiskSpace, DiskSpaceMonitor
from glassraft.replica.event_recorder import EventRecorder
from glassraft.replica.network_fault_injection import InjectedNetworkFaults
from glassraft.replica.node_status_reports import node_state_for_event_log
from glassraft.replica.peer_connections import MAX_SMALL_MESSAGE_BYTES, Peer, PeerNetwork
from glassraft.replica.raft_loop_threads import RaftLoopDriver
from glassraft.replica.replica import Replica
from glassraft.replica.snapshots import BackgroundThread, SnapshotManager
from glassraft.rpc.authorization import AccessPolicy
from glassraft.rpc.server import RpcServer, ServerLimits
from glassraft.service.leader_failure_detector import LeaderFailureDetector
from glassraft.service.service import NodeService
from glassraft.storage import node_files
from glassraft.storage.address_overrides import load_address_overrides
from glassraft.storage.forced_recovery import format_cluster_replaced_message, read_excluded_nodes
from glassraft.storage.snapshot_file import SnapshotPaths, remove_database
from glassraft.util import host_port
from glassraft.util.build_id import compute_build_id
from glassraft.util.non_raising_logging import disable_info_logging, log_info, log_warning

EVENTS_IN_MEMORY = 16_384
"""Number of recent events that a node keeps in memory to serve the Events RPC."""

CLOCK_SAMPLE_TTL_HEARTBEATS = 5
TRANSFER_TIMEOUT_S = 2.0
"""Maximum seconds that a stopping leader waits for a successor, regardless of the configured timings."""
STOP_GRACE_S = 1.0

MAX_PIPELINED_BATCHES = 8
"""Batches in flight to a follower on a slow link. An entry waits for at most this fraction of a round trip."""

DEFERRED_REPLICATION_INTERVAL_S = 0.03
"""With `raft.fewer_messages`, seconds between batches for followers that the majority does not need.

The interval spans many commits but is short compared with an election.
"""
THREAD_SWITCH_INTERVAL_S = 0.001
"""Python's thread switch interval. With the default of 5 ms, one switch can take as long as five commits."""


class SystemClock:
    """The host's real clocks. The simulator substitutes virtual ones."""

    monotonic = staticmethod(time.monotonic)

    @staticmethod
    def wall_ms() -> int:
        """Return the milliseconds since the Unix epoch."""
        return time.time_ns() // 1_000_000


class Node:
    """One node: its data files, Raft replica, peer connections and XML-RPC server."""

    def __init__(
        self,
        config: Config,
        id: int,
        shutdown: ShutdownRequest,
        address: NodeAddress | None = None,
        bootstrap_info: Mapping[str, Any] | None = None,
        *,
        repair: NodeRepair | None = None,
        files: node_files.NodeFiles | None = None,
        server_class: type[Server] = Server,
    ) -> None:
        """Open and lock the data files and create the components. Nothing runs until `start` is called.

        `address` overrides the address in the data files and in config.json. `bootstrap_info` is the response to
        the Founders RPC, which other initial members need while they are still bootstrapping. To keep one `repair`
        across restarts, pass it with the `files` that it has opened.
        """
        repair = repair or NodeRepair(config, id, shutdown, address, None)
        files = files or repair.open_files()
        if files is None:
            raise GlassraftError(f"n{id} was stopped while it waited for its repair")
        self.config = config
        self.files = files
        self.server_class = server_class
        self.repair = repair
        self.shutdown = shutdown
        self.bootstrap_info = bootstrap_info
        self.address = repair.address
        self.id = id
        self.failure: BaseException | None = None
        """The first error after which this node cannot continue with its open files."""
        self._first_failure = threading.Lock()
        try:
            self.addresses = files.raft.load_addresses()
            self.nodes_to_retire = read_excluded_nodes(files.raft.connection)
            self._create_components()
        except BaseException:
            files.close()
            raise

    def _create_components(self) -> None:
        self.cluster_id = self.files.raft.identity.cluster_id
        self._access = load_peer_credentials(self.config)
        links, guard = InjectedNetworkFaults(allow_faults=self.config.allow_faults), load_access_policy(self.config)
        self.network = self._create_network(links)
        self.service = NodeService(
            self.id, self.cluster_id, links, self.bootstrap_info, guard, self._retire, self.repair.status, self._access
        )
        # Bind the port before using anything else that a second process for this node would compete for.
        self.rpc_server = self._create_rpc_server(guard)
        self.event_writer = self._create_event_writer(links)
        self.background_thread = BackgroundThread(lambda item: self.driver.enqueue(item))
        self.snapshots = SnapshotManager(
            SnapshotPaths(self.config.raft_file(self.id)),
            self.files.raft.identity,
            self.files.queue,
            self.background_thread.submit,
            self.files.suspect_queue,
        )
        self.replica = self._create_replica()
        self.driver = RaftLoopDriver(self.replica, self._on_failure)
        self.leader_watch = LeaderFailureDetector(self.replica, self.driver.enqueue, links, self._access)
        self.service.attach_replica_and_storage(self.replica, self.driver, self.files.queue, self.event_writer)
        self.scrubber = Scrubber(
            self.files, self.driver, self.repair.status.scrub, self.config.disk.scrub_interval_s, self._on_failure
        )
        self.files.queue.on_damage = self.service.serving.on_failure = self._on_failure
        self.replica.on_state_mismatch = self.service.serving.verify_queue = self._verify_queue_file

    def _create_network(self, links: InjectedNetworkFaults) -> PeerNetwork:
        return PeerNetwork(
            links=links,
            make_peer=lambda id, address: Peer(
                id,
                *address,
                node=self.id,
                cluster_id=self.cluster_id,
                enqueue=lambda item: self.driver.enqueue(item),
                links=links,
                access=self._access,
            ),
        )

    def _create_rpc_server(self, guard: AccessPolicy | None) -> RpcServer:
        """Create the XML-RPC server and register RequestVote, AppendEntries and all other methods.

        `RpcServer` is a threaded subclass of the standard library's `SimpleXMLRPCServer`.
        """
        limits = self.config.limits
        server = RpcServer(
            self.address.host,
            self.address.port,
            limits=ServerLimits(max_body=limits.max_body_bytes, max_connections=limits.max_connections),
            name=self.address.name,
            priority_methods=("RequestVote", "AppendEntries", "TimeoutNow"),
            pages=self.service.http_pages(),
            access_policy=guard,
            tls=load_server_tls_context(self.config, self.id),
        )
        raft = self.service.raft_methods
        server.register_function(raft.request_vote, "RequestVote")
        server.register_function(raft.append_entries, "AppendEntries")
        server.register_function(raft.install_snapshot, "InstallSnapshot")
        server.register_function(raft.timeout_now, "TimeoutNow")
        handlers = self.service.rpc_handlers()  # Submit, Take, Get, State and so on
        for name, function in {**handlers, **refusing_rpc_handlers(self.config, handlers)}.items():
            server.register_function(function, name)
        return server

    def _create_event_writer(self, links: InjectedNetworkFaults) -> EventWriter:
        limits = self.config.limits
        return EventWriter(
            self.id,
            self.config.log_file(self.id) if self.config.log_events else None,
            max_bytes=limits.event_file_bytes,
            keep=limits.event_files_kept,
            ring=EVENTS_IN_MEMORY,
            whole_state=lambda: (
                node_state_for_event_log(self.replica)
                | {
                    "cut": sorted(links.disconnected_peers),
                    "ways": links.to_event_log_rows(self.id),
                    "cluster_id": self.cluster_id,
                    "repair": self.repair.status.summary,
                }
            ),
        )

    def _create_replica(self) -> Replica:
        """Create the Raft server and connect it to the disk, the job queue, the network and the clocks."""
        clock = SystemClock()
        return Replica(
            make_server=partial(
                self.server_class,
                self.id,
                (),
                random=random.Random(),
                now=clock.monotonic(),
                hard_state=self.files.raft.hard_state,
                log=self.files.log,
                applied=self.files.queue.machine.applied_index,
                history=self.files.raft.load_configurations(),
                settings=raft_settings(self.config),
                read_chunk=self.snapshots.read_outgoing_chunk,
                needs_snapshot=self.files.needs_snapshot,
                joined_after=self.files.raft.joined_after,
            ),
            disk=self.files.raft,
            queue=self.files.queue,
            network=self.network,
            clock=clock,
            cluster_clock=ClusterClock(
                self.id, (), CLOCK_SAMPLE_TTL_HEARTBEATS * self.config.timings.heartbeat_s + 1.0
            ),
            make_recorder=lambda replica: EventRecorder(
                self.id, self.event_writer, lambda: replica.server.current_term, incarnation=f"{clock.wall_ms():x}"
            ),
            job_notifier=self.service.job_waiters,
            snapshots=self.snapshots,
            addresses=self.addresses,
            read_addresses=load_address_overrides(self.files.raft.path, self.cluster_id).parse_addresses,
            set_peers=self.network.set_peers,
            disk_monitor=DiskSpaceMonitor(
                self._measure_disk_space, self.config.disk.min_free_bytes, self.config.disk.min_free_percent
            ),
        )

    def _measure_disk_space(self) -> DiskSpace:
        disk = shutil.disk_usage(self.files.queue.database_path.parent)
        files = self.files
        reusable = files.queue.free_bytes() + files.raft.free_bytes()
        return DiskSpace(files.queue.used_bytes(), disk.free, disk.total, reusable)

    def _verify_queue_file(self) -> None:
        for _ in self.files.queue.scrub():
            pass

    def _on_failure(self, error: BaseException) -> None:
        """Stop serving after an error in the Raft loop or damage to a file, and let `run` restart or end the node."""
        self.service.serving.fail_all_requests()
        if self._first_failure.acquire(blocking=False):
            self.repair.report_failure(error)
            self.failure = error
            self.shutdown.wake()

    def _retire(self, successor: str) -> None:
        """Record on disk that a recovered cluster at the address `successor` has replaced this one, then exit."""
        self.driver.inspect_replica(lambda replica: self.files.raft.mark_cluster_replaced(successor))
        self.shutdown.request_shutdown(EXIT_REJECTED, f"retired: {format_cluster_replaced_message(self.id, successor)}")

    def start(self) -> None:
        """Log the start event, connect to the peers, and start the RPC server and the Raft timers."""
        members = self.replica.server.members
        addresses = {
            str(id): host_port.format_address(*address) for id, address in self.addresses.items() if id in members
        }
        self.event_writer.write(
            "start",
            self.replica.server.current_term,
            pid=os.getpid(),
            version=__version__,
            host=self.address.host,
            port=self.address.port,
            cluster=self.config.cluster,
            members=list(self.replica.server.configuration.voters),
            names=addresses,
            reason="started",
        )
        self.repair.start(self.replica, self.event_writer, self._on_failure)
        self.background_thread.start()
        self.replica.update_peers()
        self.rpc_server.start()
        self.driver.start()
        if self.config.raft.quick_elections:
            self.leader_watch.start()
        log_info(f"{self.address.name} serves {self.address} (pid {os.getpid()})")
        self.scrubber.start()

    def wait_and_stop(self) -> BaseException | None:
        """Run until shutdown is requested or the node fails, then stop it. Return the failure, if any."""
        self.shutdown.wait(or_until=lambda: self.failure)
        self.stop(self.shutdown.reason)
        return self.failure

    def stop(self, reason: str) -> None:
        """Transfer leadership, finish the current batch, respond to waiting clients and close the files."""
        self.scrubber.stop()
        self.repair.stop()
        self.leader_watch.stop()
        self.driver.transfer_leadership(TRANSFER_TIMEOUT_S)
        self.driver.stop_serving_clients()
        self.service.close()
        self.rpc_server.stop(STOP_GRACE_S if self.failure is None else 0.1 * STOP_GRACE_S)
        self.network.stop()
        self.driver.stop()
        self.background_thread.stop()
        self.repair.status.set_event_logger(None)
        if self.failure is None or self.config.student_raft:  # otherwise the process may continue after a repair
            self.event_writer.write("stop", self.replica.server.current_term, reason=reason)
        self.event_writer.close()
        with suppress(StorageError) if self.failure else nullcontext():  # reopening them reports any problem
            self.files.close()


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


def parse_arguments(arguments: list[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="Run one node of a Glassraft cluster.")
    parser.add_argument("--id", type=int, required=True, help="ID of this node in the configuration")
    parser.add_argument("--config", type=Path, metavar="FILE", help="configuration file (default: config.json)")
    parser.add_argument(
        "--new",
        nargs="?",
        const="",
        metavar="CLUSTER_ID",
        help="create this node's data files; only for a node that has never run",
    )
    parser.add_argument(
        "--from", dest="backup", type=Path, metavar="FILE", help="with --new: restore the queue from this backup file"
    )
    parser.add_argument(
        "--recover",
        metavar="IDS",
        help="disaster recovery: start a new cluster from this node's data, because the nodes IDS (such as 1,3) are "
        "permanently lost and no majority remains",
    )
    parser.add_argument(
        "--accept-damage",
        action="store_true",
        help="resume service from this node's suspect files, because no other node has a better copy",
    )
    parser.add_argument(
        "--join",
        metavar="HOST:PORT",
        help="join the cluster of the node at this address; not needed once this node is a member",
    )
    parser.add_argument("--host", help="host to listen on, with --join or --recover (default: from the configuration)")
    parser.add_argument(
        "--port", type=int, help="port to listen on, with --join or --recover (default: from the configuration)"
    )
    parser.add_argument(
        "--new-once", action="store_true", help="like --new if this node has no data files yet; otherwise ignored"
    )
    parser.add_argument(
        "--new-addresses",
        action="store_true",
        help="the members have moved to the addresses in the configuration; needed once on every node",
    )
    parser.add_argument(
        "--raft", type=Path, metavar="FILE", help="run your own Raft from the lab, with its data next to FILE"
    )
    parser.add_argument("--r", dest="recover", help=argparse.SUPPRESS)  # a released abbreviation
    parser.add_argument("--quiet", action="store_true", help="log only warnings and errors")
    parser.add_argument("--supervised", action="store_true", help="exit when standard input is closed")
    return parser.parse_args(arguments)


def choose_raft(config: Config) -> tuple[type[Server], type[NodeRepair]]:
    """Return the class that makes the Raft decisions, and the one that opens the files and handles a failure."""
    if config.student_raft is None:
        return Server, NodeRepair
    from glassraft.lab import real_cluster  # lazy: a production node never loads the lab

    return real_cluster.load_server_class(config), real_cluster.NoRepair


def run(options: argparse.Namespace, shutdown: ShutdownRequest) -> int:
    """Prepare the data files, run the node until it is asked to stop, and return the exit status."""
    config = load_with_student_raft(options.config, options.raft)
    reject_options(
        config,
        {
            "--join": options.join,
            "--recover": options.recover,
            "--from": options.backup,
            "--accept-damage": options.accept_damage,
        },
    )
    compute_build_id()  # now, so that no Ping waits for it and it describes the code that was loaded
    run_as_data_owner(config, options.id, backup=options.backup, port=options.port)
    server_class, repair_class = choose_raft(config)
    for warning in () if options.supervised else config.warnings:  # cluster.py has already logged them
        log_warning(f"n{options.id}: {warning}")
    if options.new_once and not config.has_run_before(options.id):
        options.new = options.new or ""
    if options.backup and (options.join or (options.new is None and not options.new_once)):
        raise ConfigError(
            "--from creates a new cluster from a backup: it requires --new and cannot be combined with --join"
        )
    if options.accept_damage and (options.join or options.new is not None):
        raise ConfigError("--accept-damage needs this node's existing files: omit --new and --join")
    apply_new_addresses_option(config, options)
    address = contact = None
    if options.join:
        from glassraft.node import join  # lazy: only a joining node needs a client and the supervisor package

        address, contact = join.resolve_listen_address(config, options), join.parse_join_address(options.join)
        join.prepare_to_join(config, address, contact)
    if options.accept_damage or options.recover:
        recover = accept_damage if options.accept_damage else recover_as_single_node
        lost = parse_lost_nodes(options.recover) if options.recover else set()
        recover(config, options.id, lost, options.host or "", options.port or 0)
    bootstrap = None
    if options.new is not None and not options.join:
        bootstrap = bootstrap_node(config, options.id, options.new, shutdown, options.backup)
        if bootstrap is None:
            return shutdown.status
    raise_open_file_limit(config)
    repair = repair_class(config, options.id, shutdown, address, contact)
    bootstrap_info = bootstrap.handshake_response() if bootstrap else describe_raft(config)
    create_node = partial(
        Node, config, options.id, shutdown, address, bootstrap_info, repair=repair, server_class=server_class
    )
    try:
        files = repair.open_files()
        if files is None:
            return shutdown.status
        if not options.join:
            warn_if_addresses_are_ignored(config, files.raft)
        node = create_node(files=files)
    except GlassraftError:
        # Undo the bootstrap, so that the node can start as a new one again. The others wait for it.
        if bootstrap is not None and not bootstrap.peer_may_have_finished_handshake():
            remove_database(config.queue_file(options.id))
            remove_database(config.raft_file(options.id))
        raise
    must_join = not repair.is_rejoining
    node.start()
    start_fencing_old_nodes(node.nodes_to_retire, str(node.address), load_peer_credentials(config))
    if contact and must_join:
        join.start_join_thread(node.address, node.cluster_id, contact, load_user_credentials(config))
    while True:
        failure = node.wait_and_stop()
        files = repair.open_files(failure) if failure else None
        if files is None:
            return shutdown.status
        node = create_node(files=files)
        node.start()


def main() -> int:
    """Parse the command line, install the signal handlers, run the node and return the exit status."""
    options = parse_arguments()
    shutdown = ShutdownRequest()
    if options.quiet and not options.supervised:  # the supervisor waits for the startup message
        disable_info_logging()
    if options.supervised:
        shut_down_with_parent(shutdown)
    install_signal_handlers(shutdown)
    sys.setswitchinterval(THREAD_SWITCH_INTERVAL_S)
    configure_malloc()
    name = f"n{options.id}"
    try:
        status = run(options, shutdown)
    except GlassraftError as error:
        log_warning(f"{name}: {error}")
        return exit_status_for(error)
    if status:
        log_warning(f"{name}: {shutdown.reason}")
    return status


if __name__ == "__main__":
    sys.exit(main())
