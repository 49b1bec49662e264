"""One server of the cluster: a process that keeps its part of the log and answers calls.

    python node.py --id 1                  start the node that config.json lists as 1
    python node.py --id 1 --new            the same, for the first time: makes its files
    python node.py --id 1 --new --from FILE
                                           the same with the queue of a backup, which all nodes must be given
    python node.py --id 2 --recover 1,3    n1 and n3 are lost for good: go on with what n2 has, as a new cluster
    python node.py --id 6 --join 127.0.0.1:7401 --port 7406
                                           a new server for the cluster of which a node serves there

`python cluster.py` starts all of them. Here one process is put together: its files, its
server with the driver around it, its peers, the methods it serves, its signals and its end.
The methods are in glassraft/service/service.py, the algorithm in glassraft/raft/.

Exit status: 0 stopped as asked; 2 refused (arguments, config.json, or files that are not this
node's); 3 the port is in use, or the address not there (yet); 4 the disk failed; 70 a bug: what
must hold did not.
"""

import glassraft.loading  # noqa: F401 - first: it says where this cannot run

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
"""How many of its latest events a node can tell a watcher without reading its file."""

CONTACT_TIMEOUT_S = 10.0
"""How long a new server tries to reach the node that it was told of."""

CLOCKS_HEARD_FOR_HEARTBEATS = 5
HAND_OVER_S = 2.0
"""How long a leader that stops may wait for another one, whatever config.json's timings are."""
STOP_GRACE_S = 1.0
REST_EVERY_S = 0.03
"""With `raft.fewer_messages`: many commits long, and little beside the time that an election takes."""
SWITCH_INTERVAL_S = 0.001
"""A hand-over between two busy threads costs up to this; Python's default of 5 ms is five commits."""


class SystemClock:
    """The clocks of this machine."""

    monotonic = staticmethod(time.monotonic)

    @staticmethod
    def wall_ms() -> int:
        """UTC in whole milliseconds."""
        return time.time_ns() // 1_000_000


class Node:
    """Everything of one node, put together but not yet started. Opening its files locks them."""

    def __init__(
        self,
        config: Config,
        id: int,
        ending: Ending,
        address: NodeAddress | None = None,
        founders: Mapping[str, Any] | None = None,
    ) -> None:
        """`address` is where it serves, where neither its files nor config.json say so.

        `founders`: with whom it has just founded its cluster, for those who are about to.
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
        # Bound before anything else that another start of the same node would fight over.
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
        """What answers calls: the paper's four, and the service's."""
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
        for name, function in self.service.methods().items():  # Submit, Take, Get, State and all the others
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
        """The server that decides, with all that it acts by."""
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
        """A turn could not be finished: nothing may be promised any more, so the process ends."""
        if isinstance(error, StorageError | sqlite3.Error):
            self.ending.tell(EXIT_DISK_FAILED, str(error))
        else:
            self.ending.tell(
                EXIT_BUG, f"stopped rather than carry on wrongly: {type(error).__name__}: {error}"
            )
            if not isinstance(error, GlassraftError):
                sys.excepthook(type(error), error, error.__traceback__)

    def _retire(self, successor: str) -> None:
        """The cluster goes on without this node: that is stored, and then the process ends."""
        self.driver.look(lambda replica: self.files.raft.retire(successor))
        self.ending.tell(EXIT_REFUSED, f"retired: {what_to_do_when_retired(self.id, successor)}")

    def start(self) -> None:
        """Serve, and take part."""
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
        """Hand the lead over, finish the batch under way, answer those who wait, close the files; a last event."""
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
    """What the algorithm may know of config.json."""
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
    """See the head of this file."""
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
    """From the files to the end; the exit status."""
    config = load(options.config)
    for warning in () if options.supervised else config.warnings:  # else cluster.py has told them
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
        # So that its next start is a new node's, too, for which the others wait.
        if founding is not None and not founding.is_counted_on():
            config.raft_file(options.id).unlink()
        raise
    node.start()
    if address is not None:
        ask_to_be_added(node.address, node.cluster_id, contact, access)
    while not ending.told.wait(1.0):  # on Windows, a wait without an end would not see signals
        pass
    node.stop(ending.reason)
    return ending.status


def status_of(error: GlassraftError) -> int:
    """The exit status of a node that could not start."""
    if isinstance(error, AddressInUse | AddressMissing):
        return EXIT_NO_ADDRESS
    is_the_disks = isinstance(error, DiskFailed) and not isinstance(error, FileInUse)
    return EXIT_DISK_FAILED if is_the_disks else EXIT_REFUSED


def main() -> int:
    """Run one node until it is told to stop."""
    options = parse_arguments()
    ending = Ending()
    if options.quiet and not options.supervised:  # who supervises waits for a line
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
