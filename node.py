"""Run one node of a Glassraft cluster: an XML-RPC server that takes part in Raft and serves the job queue.

    python node.py --id 1                  start the node that has ID 1 in config.json
    python node.py --id 1 --new            start the node for the first time and create its files
    python node.py --id 1 --new --from FILE
                                           as --new, but restore a backup; give every node the same file
    python node.py --id 2 --recover 1,3    n1 and n3 are permanently lost: form a new cluster from n2's data
    python node.py --id 6 --join 127.0.0.1:7401 --port 7406
                                           add a new node to the cluster that has a member at that address

`python cluster.py` starts all nodes. This file assembles one of them. `Node._create_rpc_server` creates the
XML-RPC server and registers RequestVote, AppendEntries and the other methods. The RPC handlers are in
glassraft/service/, the Ready loop is in glassraft/replica/ and the Raft algorithm is in glassraft/raft/.

Exit status: 0 clean stop; 2 invalid arguments or config.json, or data files that this node must not use; 3 the
port is in use or the address is not available (yet); 4 disk failure; 70 a bug, such as a violated invariant.
"""

import glassraft.loading  # noqa: F401  # must be first: it checks the Python version

# isort: split
import argparse
import os
import random
import shutil
import sqlite3
import sys
import time
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

from glassraft import __version__
from glassraft.auth.credentials import guard_of, own_access, peer_access, server_tls
from glassraft.config import Config, NodeAddress, load
from glassraft.errors import ConfigError, GlassraftError, StorageError
from glassraft.events.writer import EventWriter
from glassraft.node.bootstrap_server import found_cluster, identity_of
from glassraft.node.fencing import tell_left_behind
from glassraft.node.join import (
    address_for_join,
    as_a_member,
    ask_to_be_added,
    contact_named,
    make_joining_files,
    refuse_lost_member,
    refuse_moved_member,
)
from glassraft.node.recovery import lost_nodes, recover
from glassraft.node.resources import give_memory_back, raise_limits
from glassraft.node.shutdown import Ending, end_on_signals, end_with_parent
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings
from glassraft.replica.cluster_clock import ClusterClock
from glassraft.replica.disk_space import DiskSpace, Room
from glassraft.replica.driver import Driver
from glassraft.replica.link_faults import Links
from glassraft.replica.peers import Peer, PeerNetwork
from glassraft.replica.recorder import Recorder
from glassraft.replica.replica import Replica
from glassraft.replica.snapshots import OwnThread, SnapshotKeeper
from glassraft.replica.state import event_state
from glassraft.rpc.authorization import Guard
from glassraft.rpc.server import RpcServer, ServerLimits
from glassraft.rpc.sockets import AddressInUse, AddressMissing
from glassraft.service.leader_watch import LeaderWatch
from glassraft.service.service import Service
from glassraft.storage import node_files
from glassraft.storage.identity import DiskFailed, FileInUse
from glassraft.storage.recovery import left_behind, what_to_do_when_retired
from glassraft.storage.snapshot_file import SnapshotNames
from glassraft.supervisor.admin_client import cluster_of
from glassraft.util import host_port
from glassraft.util.diagnostics import be_quiet, log_info, log_warning

EXIT_REFUSED = 2
EXIT_NO_ADDRESS = 3
EXIT_DISK_FAILED = 4
EXIT_BUG = 70

EVENTS_IN_MEMORY = 16_384
"""Number of recent events that a node keeps in memory to serve the Events RPC."""

CONTACT_TIMEOUT_S = 10.0
"""Seconds for which a joining node tries to reach the member named by `--join`."""

CLOCKS_HEARD_FOR_HEARTBEATS = 5
HAND_OVER_S = 2.0
"""Maximum seconds that a stopping leader waits for a successor, regardless of the configured timings."""
STOP_GRACE_S = 1.0
REST_EVERY_S = 0.03
"""With `raft.fewer_messages`, seconds between batches for followers that the majority does not need.

The interval spans many commits but is short compared with an election.
"""
SWITCH_INTERVAL_S = 0.001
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
        ending: Ending,
        address: NodeAddress | None = None,
        founders: Mapping[str, Any] | None = None,
    ) -> None:
        """Open and lock the data files and create the components. Nothing runs until `start` is called.

        `address` overrides the address in the data files and in config.json. `bootstrap_info` is the response to
        the Founders RPC, which other initial members need while they are still bootstrapping.
        """
        self.config = config
        self.id = id
        self.ending = ending
        self.founders = founders
        self.files = node_files.open_files(config.raft_file(id), identity_of(config, id, ""))
        try:
            self.addresses = self.files.raft.load_addresses()
            self.left_behind = left_behind(self.files.raft.connection)
            known = self.addresses.get(id)
            self.address = address or (NodeAddress(id, *known) if known else config.node(id))
            self._put_together()
        except BaseException:
            self.files.close()
            raise

    def _put_together(self) -> None:
        self.cluster_id = self.files.raft.identity.cluster_id
        self._access = peer_access(self.config)
        links, guard = Links(may_be_cut=self.config.allow_faults), guard_of(self.config)
        self.network = self._make_network(links)
        self.service = Service(self.id, self.cluster_id, links, self.founders, guard, self._retire)
        # Bind the port before using anything else that a second process for this node would compete for.
        self.rpc = self._make_rpc(guard)
        self.writer = self._make_writer(links)
        self.own_thread = OwnThread(lambda arrival: self.driver.enqueue(arrival))
        self.snapshots = SnapshotKeeper(
            SnapshotNames(self.config.raft_file(self.id)),
            self.files.raft.identity,
            self.files.queue,
            self.own_thread.later,
        )
        self.replica = self._make_replica()
        self.driver = Driver(self.replica, self._failed)
        self.leader_watch = LeaderWatch(self.replica, self.driver.enqueue, links, self._access)
        self.service.serve(self.replica, self.driver, self.files.queue, self.writer)

    def _make_network(self, links: Links) -> PeerNetwork:
        return PeerNetwork(
            links=links,
            make_peer=lambda id, address: Peer(
                id,
                *address,
                node=self.id,
                cluster_id=self.cluster_id,
                bring=lambda arrival: self.driver.enqueue(arrival),
                links=links,
                access=self._access,
            ),
        )

    def _make_rpc(self, guard: Guard | None) -> RpcServer:
        """Create the XML-RPC server and register RequestVote, AppendEntries and all other methods.

        `RpcServer` is a threaded subclass of the standard library's `SimpleXMLRPCServer`.
        """
        limits = self.config.limits
        rpc = RpcServer(
            self.address.host,
            self.address.port,
            limits=ServerLimits(max_body=limits.max_body_bytes, max_connections=limits.max_connections),
            name=self.address.name,
            vital=("RequestVote", "AppendEntries", "TimeoutNow"),
            pages=self.service.pages(),
            guard=guard,
            tls=server_tls(self.config, self.id),
        )
        paper = self.service.peer_calls
        rpc.register_function(paper.request_vote, "RequestVote")
        rpc.register_function(paper.append_entries, "AppendEntries")
        rpc.register_function(paper.install_snapshot, "InstallSnapshot")
        rpc.register_function(paper.timeout_now, "TimeoutNow")
        for name, function in self.service.methods().items():  # Submit, Take, Get, State and so on
            rpc.register_function(function, name)
        return rpc

    def _make_writer(self, links: Links) -> EventWriter:
        limits = self.config.limits
        return EventWriter(
            self.id,
            self.config.log_file(self.id) if self.config.log_events else None,
            max_bytes=limits.event_file_bytes,
            keep=limits.event_files_kept,
            ring=EVENTS_IN_MEMORY,
            whole_state=lambda: (
                event_state(self.replica)
                | {"cut": sorted(links.cut), "ways": links.rows(self.id), "cluster_id": self.cluster_id}
            ),
        )

    def _make_replica(self) -> Replica:
        """Create the Raft server and connect it to the disk, the job queue, the network and the clocks."""
        clock = SystemClock()
        return Replica(
            make_server=partial(
                Server,
                self.id,
                (),
                random=random.Random(),
                now=clock.monotonic(),
                hard_state=self.files.raft.hard_state,
                log=self.files.log,
                applied=self.files.queue.machine.applied_index,
                history=self.files.raft.load_history(),
                settings=settings_of(self.config),
                read_chunk=self.snapshots.read,
            ),
            disk=self.files.raft,
            queue=self.files.queue,
            network=self.network,
            clock=clock,
            cluster_clock=ClusterClock(
                self.id, (), CLOCKS_HEARD_FOR_HEARTBEATS * self.config.timings.heartbeat_s + 1.0
            ),
            make_recorder=lambda replica: Recorder(
                self.id, self.writer, lambda: replica.server.current_term, life=f"{clock.wall_ms():x}"
            ),
            watchers=self.service.finished,
            snapshots=self.snapshots,
            addresses=self.addresses,
            meet=self.network.meet,
            room=Room(self._disk_space, self.config.disk.min_free_bytes, self.config.disk.min_free_percent),
        )

    def _disk_space(self) -> DiskSpace:
        disk = shutil.disk_usage(self.files.queue.path.parent)
        files = self.files
        reusable = files.queue.free_bytes() + files.raft.free_bytes()
        return DiskSpace(files.queue.used_bytes(), disk.free, disk.total, reusable)

    def _failed(self, error: BaseException) -> None:
        """Exit after an error in the Ready loop, since the node can no longer keep Raft's guarantees."""
        if isinstance(error, StorageError | sqlite3.Error):
            self.ending.tell(EXIT_DISK_FAILED, str(error))
        else:
            self.ending.tell(
                EXIT_BUG, f"stopped rather than carry on wrongly: {type(error).__name__}: {error}"
            )
            if not isinstance(error, GlassraftError):
                sys.excepthook(type(error), error, error.__traceback__)

    def _retire(self, successor: str) -> None:
        """Record on disk that a recovered cluster at the address `successor` has replaced this one, then exit."""
        self.driver.look(lambda replica: self.files.raft.retire(successor))
        self.ending.tell(EXIT_REFUSED, f"retired: {what_to_do_when_retired(self.id, successor)}")

    def start(self) -> None:
        """Log the start event, connect to the peers, and start the RPC server and the Raft timers."""
        members = self.replica.server.members
        addresses = {
            str(id): host_port.to_text(*address) for id, address in self.addresses.items() if id in members
        }
        self.writer.write(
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
        self.own_thread.start()
        self.replica.meet_members()
        self.rpc.start()
        self.driver.start()
        if self.config.raft.quick_elections:
            self.leader_watch.start()
        log_info(f"{self.address.name} serves {self.address} (pid {os.getpid()})")
        tell_left_behind(self.left_behind, str(self.address), self._access)

    def stop(self, reason: str) -> None:
        """Transfer leadership, finish the current batch, respond to waiting clients and close the files."""
        self.leader_watch.stop()
        self.driver.hand_over(HAND_OVER_S)
        self.driver.shut_down()
        self.service.finished.close()
        self.rpc.stop(STOP_GRACE_S)
        self.network.stop()
        self.driver.stop()
        self.own_thread.stop()
        self.writer.write("stop", self.replica.server.current_term, reason=reason)
        self.writer.close()
        self.files.close()


def settings_of(config: Config) -> Settings:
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
        lease_reads=config.raft.lease_reads,
        rest_every_s=REST_EVERY_S if config.raft.fewer_messages else 0.0,
    )


def parse_arguments(arguments: list[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="One node of a Glassraft cluster.")
    parser.add_argument("--id", type=int, required=True, help="which of config.json's nodes this is")
    parser.add_argument("--config", type=Path, default=Path(__file__).parent / "config.json", metavar="FILE")
    parser.add_argument(
        "--new",
        nargs="?",
        const="",
        metavar="CLUSTER_ID",
        help="make this node's files: only for a node that has never run",
    )
    parser.add_argument(
        "--from", dest="backup", type=Path, metavar="FILE", help="with --new: begin with a backup's queue"
    )
    parser.add_argument(
        "--recover",
        metavar="IDS",
        help="these nodes, a majority with them, are lost for good: make a new cluster of this one",
    )
    parser.add_argument(
        "--join",
        metavar="HOST:PORT",
        help="make this a member of the cluster of which a node serves there; once it is one, not needed",
    )
    parser.add_argument(
        "--host", help="where a new server serves, or one that recovers (default: as in config.json)"
    )
    parser.add_argument("--port", type=int, help="its port, unless config.json lists it")
    parser.add_argument(
        "--new-once", action="store_true", help="as --new where this node has no files yet, and else nothing"
    )
    parser.add_argument("--quiet", action="store_true", help="say only what people should see to")
    parser.add_argument("--supervised", action="store_true", help="stop when standard input ends")
    return parser.parse_args(arguments)


def run(options: argparse.Namespace, ending: Ending) -> int:
    """Prepare the data files, run the node until it is asked to stop, and return the exit status."""
    config = load(options.config)
    for warning in () if options.supervised else config.warnings:  # cluster.py has already logged them
        log_warning(f"n{options.id}: {warning}")
    if options.new_once and not config.raft_file(options.id).exists():
        options.new = options.new or ""
    if options.backup and (options.join or (options.new is None and not options.new_once)):
        raise ConfigError("--from makes a new cluster of a backup: it goes with --new, and not with --join")
    address = address_for_join(config, options) if options.join else None
    if address is not None:
        contact, access = contact_named(options.join), own_access(config)
        if config.raft_file(options.id).exists():
            refuse_moved_member(config, address, contact, access)
        else:
            with as_a_member(config):
                refuse_lost_member(options.id, contact, access)
                make_joining_files(config, options.id, cluster_of(contact, CONTACT_TIMEOUT_S, access))
    if options.recover:
        recover(config, options.id, lost_nodes(options.recover), options.host or "", options.port or 0)
    founding = None
    if options.new is not None and not options.join:
        founding = found_cluster(config, options.id, options.new, ending, options.backup)
        if founding is None:
            return ending.status
    raise_limits(config)
    try:
        node = Node(config, options.id, ending, address, founding.founders() if founding else None)
    except GlassraftError:
        # Undo the bootstrap, so that the node can start as a new one again. The others wait for it.
        if founding is not None and not founding.is_counted_on():
            config.raft_file(options.id).unlink()
        raise
    node.start()
    if address is not None:
        ask_to_be_added(node.address, node.cluster_id, contact, access)
    while not ending.told.wait(1.0):  # on Windows, a wait without a timeout would block signals
        pass
    node.stop(ending.reason)
    return ending.status


def status_of(error: GlassraftError) -> int:
    """Return the exit status for an error that prevented the node from starting."""
    if isinstance(error, AddressInUse | AddressMissing):
        return EXIT_NO_ADDRESS
    is_the_disks = isinstance(error, DiskFailed) and not isinstance(error, FileInUse)
    return EXIT_DISK_FAILED if is_the_disks else EXIT_REFUSED


def main() -> int:
    """Parse the command line, install the signal handlers, run the node and return the exit status."""
    options = parse_arguments()
    ending = Ending()
    if options.quiet and not options.supervised:  # the supervisor waits for the startup message
        be_quiet()
    if options.supervised:
        end_with_parent(ending)
    end_on_signals(ending)
    sys.setswitchinterval(SWITCH_INTERVAL_S)
    give_memory_back()
    name = f"n{options.id}"
    try:
        status = run(options, ending)
    except GlassraftError as error:
        log_warning(f"{name}: {error}")
        return status_of(error)
    if status:
        log_warning(f"{name}: {ending.reason}")
    return status


if __name__ == "__main__":
    sys.exit(main())
